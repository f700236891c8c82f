//! `horahora logs`: the latest log lines of a running node.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_api::types::measures::{Log, LogLine};
use horahora_protocol::Timestamp;
use horahora_system::clock;
use horahora_web_services::format::date;
use serde_json::json;

use super::{Global, POLL_INTERVAL, client::Client, labels::one_line, print, show::in_query};

#[derive(Debug, Args)]
pub(super) struct Logs {
    /// Only lines that contain this text
    text: Option<String>,
    /// Number of lines. The node keeps the last 5,000 since its start
    #[arg(long, short = 'n', visible_alias = "limit", value_name = "N", default_value_t = 50)]
    lines: usize,
    /// Minimum severity. The node records debug and trace only if `HORAHORA_LOG` includes them
    #[arg(long, default_value = "info", value_parser = ["error", "warn", "info", "debug", "trace"])]
    level: String,
    /// Keep printing new lines until Ctrl-C. With --json, each line is one object
    #[arg(long, short)]
    follow: bool,
}

pub(super) async fn logs(global: &Global, args: &Logs) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let filter = args.text.as_deref().unwrap_or_default();
    let path = format!("/api/v1/logs?level={}&q={}", args.level, in_query(filter));
    // The newest line marks the start for --follow, even if no line is printed.
    let mut lines = fetch(&client, &path, args.lines.max(1), None).await?;
    let mut newest = lines.last().cloned();
    lines.truncate(args.lines);
    if global.json && !args.follow {
        print(json!({ "items": lines }));
        return Ok(ExitCode::SUCCESS);
    }
    if newest.is_none() && !args.follow {
        eprintln!("No log lines match. The log begins at the last start of the node.");
    }
    loop {
        lines.iter().for_each(|line| global.report(json!(line), as_text(line)));
        if !args.follow {
            return Ok(ExitCode::SUCCESS);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        lines = fetch(&client, &path, usize::MAX, newest.as_ref()).await?;
        newest = lines.last().cloned().or(newest);
    }
}

/// Fetches the last lines that are newer than `printed`, oldest first.
async fn fetch(client: &Client, path: &str, limit: usize, printed: Option<&LogLine>) -> Result<Vec<LogLine>> {
    let (mut lines, mut before) = (Vec::new(), String::new());
    loop {
        let page = client.get_as::<Log>(&format!("{path}{before}")).await?;
        let (all, count) = (&page.items, lines.len());
        let new = all.iter().take_while(|line| printed.is_none_or(|printed| is_newer(line, printed)));
        lines.extend(new.take(limit - count).cloned());
        match page.next {
            Some(next) if lines.len() == count + all.len() => before = format!("&before={next}"),
            _ => break,
        }
    }
    lines.reverse();
    Ok(lines)
}

/// Numbers begin at 0 again after a restart, so the time counts too.
fn is_newer(line: &LogLine, other: &LogLine) -> bool {
    line.number > other.number || line.at > other.at
}

fn as_text(line: &LogLine) -> String {
    let at = line.at;
    let seconds = clock::local(Timestamp(at)).ms / 1000;
    let time = format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
    let [level, module, message] = [one_line(&line.level), one_line(&line.room), one_line(&line.text)];
    format!("{} {time} {level:<5} {module}: {message}", date(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_after_a_restart_are_new() {
        let line = |number: u64, at: u64| LogLine { number, at, ..LogLine::default() };
        assert!(is_newer(&line(8, 100), &line(7, 100)) && is_newer(&line(0, 200), &line(7, 100)));
        assert!(!is_newer(&line(7, 100), &line(7, 100)) && !is_newer(&line(6, 99), &line(7, 100)));
    }
}
