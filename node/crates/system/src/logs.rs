//! Keeps the last log lines for the web interface, because a node at home usually has no open terminal.

use std::{
    collections::VecDeque,
    fmt::{self, Write as _},
    sync::Arc,
};

use horahora_protocol::Timestamp;
use parking_lot::Mutex;
use serde::Serialize;
use tracing::{
    Event, Level, Subscriber,
    field::{Field, Visit},
    span::{Attributes, Id},
};
use tracing_subscriber::{Layer, layer::Context, registry::LookupSpan};

use super::clock;

pub mod names;

/// Number of lines that are kept. Older ones are only in the standard error output.
const KEPT: usize = 5_000;
/// Maximum length of a line in bytes.
const LINE_BYTES: usize = 2_000;

#[derive(Debug, Clone, Serialize)]
pub struct Line {
    /// Sequence number since the start of the node.
    pub number: u64,
    pub at: Timestamp,
    /// `error`, `warn`, `info`, `debug` or `trace`.
    pub level: &'static str,
    /// The module that wrote the line, for example `jobs`.
    pub room: String,
    /// Message and fields.
    pub text: String,
}

/// Filter for log lines.
#[derive(Debug, Clone)]
pub struct Wanted {
    /// Minimum severity.
    pub level: Level,
    /// Text that must occur in the module's name or the message. Case is ignored.
    pub words: String,
    /// Only lines before this number.
    pub before: Option<u64>,
}

/// Handle to the last log lines. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Logs(Arc<Mutex<VecDeque<Line>>>);

impl Logs {
    /// The last lines that match the filter, newest first.
    #[must_use]
    pub fn last(&self, wanted: &Wanted, limit: usize) -> Vec<Line> {
        let words = wanted.words.trim().to_lowercase();
        let fits = |line: &&Line| {
            line.level.parse::<Level>().is_ok_and(|level| level <= wanted.level)
                && wanted.before.is_none_or(|before| line.number < before)
                && (words.is_empty()
                    || format!("{} {}", line.room, line.text).to_lowercase().contains(&words))
        };
        self.0.lock().iter().rev().filter(fits).take(limit).cloned().collect()
    }

    fn add(&self, level: Level, module: &str, mut text: String) {
        text.truncate(text.floor_char_boundary(LINE_BYTES));
        let mut lines = self.0.lock();
        let number = lines.back().map_or(0, |line| line.number + 1);
        if lines.len() == KEPT {
            lines.pop_front();
        }
        lines.push_back(Line { number, at: clock::now(), level: name(level), room: module.to_owned(), text });
    }
}

fn name(level: Level) -> &'static str {
    match level {
        Level::ERROR => "error",
        Level::WARN => "warn",
        Level::INFO => "info",
        Level::DEBUG => "debug",
        Level::TRACE => "trace",
    }
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for Logs {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        // Task spans are skipped: the line already shows the module.
        if let Some(span) = context.span(id).filter(|span| span.name() != "task") {
            let mut words = EventText::default();
            attributes.record(&mut words);
            span.extensions_mut().insert(Within(words.fields));
        }
    }

    fn on_event(&self, event: &Event<'_>, context: Context<'_, S>) {
        let mut words = EventText::default();
        event.record(&mut words);
        let target = event.metadata().target();
        let module = names::name_of(target);
        let mut text = words.message + &words.fields;
        for span in context.event_scope(event).into_iter().flatten() {
            if let Some(Within(work)) = span.extensions().get() {
                text += work;
            }
        }
        self.add(*event.metadata().level(), &module, text);
    }
}

/// The fields of a span, which name a job or a request.
struct Within(String);

/// Formats an event as `message key=value …`, like the log in the terminal.
#[derive(Debug, Default)]
struct EventText {
    message: String,
    fields: String,
}

impl Visit for EventText {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing to a String cannot fail.
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    fn texts(logs: &Logs, level: Level, words: &str, before: Option<u64>) -> Vec<String> {
        let wanted = Wanted { level, words: words.to_owned(), before };
        logs.last(&wanted, 3).into_iter().map(|line| format!("{} {}", line.level, line.text)).collect()
    }

    #[test]
    fn the_last_lines_are_filtered_by_level_and_text() {
        let logs = Logs::default();
        let subscriber = tracing_subscriber::registry().with(logs.clone());
        tracing::subscriber::with_default(subscriber, || {
            tracing::info!(job = "capture/niconico:sm9", "job started");
            tracing::warn!(count = 3, "the site is limiting requests");
            tracing::debug!("not important");
            let _request = tracing::info_span!("request", path = "/about").entered();
            tracing::error!("failed");
        });
        assert_eq!(
            texts(&logs, Level::INFO, "", None),
            [
                "error failed path=/about",
                "warn the site is limiting requests count=3",
                "info job started job=capture/niconico:sm9"
            ]
        );
        assert_eq!(texts(&logs, Level::TRACE, "SM9", None), ["info job started job=capture/niconico:sm9"]);
        assert_eq!(texts(&logs, Level::TRACE, "", Some(1)), ["info job started job=capture/niconico:sm9"]);
        for number in 0..KEPT {
            logs.add(Level::INFO, "jobs", format!("{number}"));
        }
        assert_eq!(texts(&logs, Level::TRACE, "started", None), Vec::<String>::new());
        logs.add(Level::INFO, "jobs", "あ".repeat(LINE_BYTES));
        assert!(
            logs.last(&Wanted { level: Level::INFO, words: String::new(), before: None }, 1)[0].text.len()
                <= LINE_BYTES
        );
    }
}
