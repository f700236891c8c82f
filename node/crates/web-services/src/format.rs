//! Formats dates, durations, sizes and failure reasons in the reader's language.

use horahora_ledger::events::Step;
use horahora_protocol::Timestamp;
use horahora_storage::tables::Code;
use horahora_system::{clock, process::Folders};
use horahora_web::{Lang, tr, tr_find, translate};
use jiff::{Span, civil::Date};

/// Makes the first letter a capital.
pub fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// An approximate size: "1 MB", "12 GB", "1.3 TB". The smallest result is 1 MB.
pub fn size(bytes: u64) -> String {
    match bytes / 1_000_000 {
        megabytes if megabytes < 1_000 => format!("{} MB", megabytes.max(1)),
        megabytes if megabytes < 1_000_000 => format!("{} GB", megabytes / 1_000),
        megabytes => format!("{:.1} TB", megabytes as f64 / 1e6),
    }
}

/// An approximate duration: "1 min", "3 h", "4 days".
pub fn time(seconds: u64) -> String {
    match seconds / 60 {
        minutes if minutes < 90 => tr("says-minutes").with("n", minutes.max(1)),
        minutes if minutes < 48 * 60 => tr("says-hours").with("n", minutes / 60),
        minutes => tr("says-days").with("n", minutes / 60 / 24),
    }
    .into()
}

/// The size of the files that an import has yet to store, and its time left if that is known.
pub fn import_left(bytes: u64, seconds: Option<u64>) -> String {
    match seconds {
        Some(seconds) => tr("listed-left-time").with("size", size(bytes)).with("time", time(seconds)),
        None => tr("listed-left").with("size", size(bytes)),
    }
    .into()
}

/// A message that the node wrote in English, in the reader's language. Messages of programs, sites and users stay as they are.
pub fn translated(message: &str) -> String {
    translate(message).unwrap_or_else(|| message.to_owned())
}

/// The reason of a failure in the reader's language, without the raw text of a site or tool.
///
/// Stored reasons are English. Those of nodes with another version may be unknown here, and get the text of their code. English
/// readers get unknown reasons without raw text unchanged.
pub fn reason_text(code: Option<Code>, reason: Option<&String>) -> Option<String> {
    let (message, details) = split_reason(code, &without_folders(reason?));
    if let Some(text) = translate(&message) {
        return Some(text);
    }
    let text = code.and_then(|code| tr_find(&format!("failure-{}", code.name())));
    Some(text.filter(|_| details.is_some() || Lang::now() != Lang::En).unwrap_or(message))
}

/// The raw text of a site or tool in the reason of a failure. Pages show it under "Details".
pub fn reason_details(code: Option<Code>, reason: Option<&String>) -> Option<String> {
    split_reason(code, &without_folders(reason?)).1
}

/// Replaces paths in a reason by file names. Rows of older versions and reasons of other nodes can contain paths.
pub fn without_folders(reason: &str) -> String {
    Folders::default().hide(&horahora_system::secrets::hide(reason))
}

/// Splits a reason into its message and the raw text in brackets: `It is gone. (sm9: removed)`, or for files
/// `ffmpeg cannot read it (moov atom not found).`
fn split_reason(code: Option<Code>, reason: &str) -> (String, Option<String>) {
    let after_sentence = reason.find(". (").map(|at| at + 1);
    let in_sentence = || reason.find(" (").filter(|_| code == Some(Code::Damaged) && reason.ends_with(")."));
    // The brackets of a rejection contain the words of a member.
    let start = after_sentence.or_else(in_sentence).filter(|_| code != Some(Code::Disapproved));
    let parts = start.and_then(|at| Some((&reason[..at], reason[at + 2..].rsplit_once(')')?)));
    let Some((before, (details, after))) = parts else { return (reason.to_owned(), None) };
    // Released versions stored this advice, which no longer fits the pages.
    let message = format!("{before}{after}").replace("the cause in brackets", "the cause in the details");
    (message, Some(details.to_owned()).filter(|details| !details.is_empty()))
}

/// The current step of a job, such as `downloading, 41.0 of 96.0 MB`.
pub fn step_text(step: &Step) -> String {
    let Some(name) = step_name(&step.name()) else { return step.to_string() };
    let is_english = Lang::now() == Lang::En;
    match step.amount(is_english) {
        None => name,
        Some(amount) if is_english => format!("{name}, {amount}"),
        Some(amount) => format!("{name} {amount}"),
    }
}

/// The translation of [`Step::name`].
pub fn step_name(name: &str) -> Option<String> {
    tr_find(&format!("doing-{}", name.replace(' ', "-")))
}

/// The name of a user's role.
pub fn rank(name: &str) -> String {
    tr_find(&format!("rank-name-{name}")).unwrap_or_else(|| name.to_owned())
}

/// A number with its noun: "1 video", "3 videos". The key has both forms.
pub fn count(number: usize, what: &'static str) -> String {
    tr(what).with("n", number).to_string()
}

pub fn host(url: &str) -> String {
    url::Url::parse(url).ok().and_then(|url| url.host_str().map(str::to_owned)).unwrap_or_default()
}

/// The length of a video: "4:12", "1:02:03".
pub fn duration(ms: u64) -> String {
    let seconds = ms.div_ceil(1000);
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    if hours > 0 { format!("{hours}:{minutes:02}:{seconds:02}") } else { format!("{minutes}:{seconds:02}") }
}

/// A date in the time zone of this computer: "2009-03-14". Midnight in UTC means that a site gave only a day, so that day is used.
pub fn date(ms: u64) -> String {
    let whole = ms.is_multiple_of(clock::DAY_MS);
    let day = if whole { (ms / clock::DAY_MS).cast_signed() } else { clock::local(Timestamp(ms)).day };
    let epoch = Date::constant(1970, 1, 1);
    // Sites can report dates that are too large for a calendar.
    Span::new().try_days(day).map_or(Date::MAX, |days| epoch.saturating_add(days)).to_string()
}

/// A past time: "just now", "3 min ago".
pub fn ago(ms: u64) -> String {
    match clock::now().0.saturating_sub(ms) / 60_000 {
        0 => tr("ago-now"),
        minutes if minutes < 120 => tr("ago-minutes").with("n", minutes),
        minutes if minutes < 48 * 60 => tr("ago-hours").with("n", minutes / 60),
        _ => tr("ago-date").with("date", date(ms)),
    }
    .into()
}

/// A future time: "now", "in 40 s", "in 3 min".
pub fn until(ms: u64) -> String {
    match ms.saturating_sub(clock::now().0) / 1000 {
        0 => tr("until-now"),
        seconds if seconds < 120 => tr("until-seconds").with("n", seconds),
        seconds if seconds < 7200 => tr("until-minutes").with("n", seconds / 60),
        seconds => tr("until-hours").with("n", seconds / 3600),
    }
    .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_durations_are_readable() {
        assert_eq!(date(0), "1970-01-01");
        assert_eq!(date(951_782_400_000), "2000-02-29");
        assert_eq!(date(1_258_156_800_000), "2009-11-14");
        assert_eq!(date(u64::MAX / clock::DAY_MS * clock::DAY_MS), "9999-12-31");
        assert_eq!(duration(5_280), "0:06");
        assert_eq!(duration(3_723_000), "1:02:03");
    }

    #[test]
    fn steps_of_jobs_are_translated() {
        let download = Step::Download { bytes: 41_000_000, total: Some(96_000_000) };
        horahora_web::scope(Lang::Ja, || {
            assert!(step_text(&download).ends_with(" 41.0 / 96.0 MB"));
            assert_eq!(step_text(&Step::Paused { message: "Paused.".into() }), "Paused.");
        });
        assert_eq!(step_text(&download), "downloading, 41.0 of 96.0 MB");
        assert_eq!(download.to_string(), "downloads, 41.0 of 96.0 MB");
    }

    #[test]
    fn reasons_have_the_text_of_their_code_and_the_raw_text_as_details() {
        let text = |code, reason: &str| reason_text(Some(code), Some(&reason.to_owned())).unwrap();
        let gone = "This video is no longer on the original site.";
        let limited = "The site is limiting requests. The node will retry automatically.";
        let advice = "Adding an account's cookies on the Sites page often helps.";
        let damaged = "The file is damaged: ffmpeg cannot read it";
        for (code, reason, message, details) in [
            (
                Code::Gone,
                "It is gone. (sm9: removed (2019))".to_owned(),
                gone.to_owned(),
                "sm9: removed (2019)",
            ),
            (
                Code::RateLimited,
                format!("{limited} (x: bot.) {advice}"),
                format!("{limited} {advice}"),
                "x: bot.",
            ),
            (Code::Damaged, format!("{damaged} (no atom)."), format!("{damaged}."), "no atom"),
        ] {
            assert_eq!(text(code, &reason), message);
            assert_eq!(reason_details(Some(code), Some(&reason)).as_deref(), Some(details));
        }
        assert_eq!(text(Code::DiskFull, "2 GB are missing."), "2 GB are missing.");
        horahora_web::scope(Lang::Ja, || {
            assert_ne!(text(Code::DiskFull, "2 GB are missing."), "2 GB are missing.")
        });
    }
}
