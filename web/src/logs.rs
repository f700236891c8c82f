//! The page of the node's log.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct LogPage {
    pub frame: Frame,
    /// Minimum level of the lines, such as `info`.
    pub level: String,
    /// Keywords of the search.
    pub search: String,
    /// Newest first.
    pub lines: Vec<LogRow>,
    pub older: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct LogRow {
    pub level: String,
    /// The module of the code that wrote the line.
    pub module: String,
    pub text: String,
    pub when: String,
}

impl LogPage {
    /// The levels with their names.
    fn levels(&self) -> [(&'static str, String); 4] {
        [
            ("error", "logs-errors"),
            ("warn", "logs-warnings"),
            ("info", "logs-happens"),
            ("debug", "logs-details"),
        ]
        .map(|(level, key)| (level, crate::tr(key).to_string()))
    }
}

impl LogRow {
    fn mark(&self) -> &'static str {
        match self.level.as_str() {
            "error" => "bad",
            "warn" => "warn",
            _ => "",
        }
    }
}

#[derive(Template)]
#[template(path = "logs.html")]
struct Full<'a> {
    page: &'a LogPage,
    here: &'static str,
}

pub fn logs(page: &LogPage) -> String {
    crate::render(&Full { page, here: "settings" })
}
