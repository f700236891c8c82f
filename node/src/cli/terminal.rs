//! The output of all commands. Titles, names and file names come from others, and must not control the terminal.

use std::{
    fmt::{self, Display, Write as _},
    io::{self, IsTerminal, Write},
};

use tracing_subscriber::{
    field::RecordFields,
    fmt::{
        FormatFields,
        format::{DefaultFields, Writer},
    },
};

/// Replaces the standard macro in all commands, so that none can forget the escaping.
macro_rules! eprint {
    ($($arguments:tt)*) => { $crate::cli::terminal::print_to_stderr(format_args!($($arguments)*)) };
}

/// The same with a line break.
macro_rules! eprintln {
    () => { eprint!("\n") };
    ($($arguments:tt)*) => { eprint!("{}\n", format_args!($($arguments)*)) };
}

/// Prints a line to standard output. Exits if the reader has closed the pipe, as `head` does.
pub(super) fn print(line: impl Display) {
    print_raw(&escaped(line));
}

pub(super) fn print_black_on_white(line: &str) {
    print_raw(&format!("\x1b[30;107m{}\x1b[0m", escaped(line)));
}

pub(super) fn print_to_stderr(text: impl Display) {
    let _ = io::stderr().write_all(escaped(text).as_bytes());
}

/// Shows a line that replaces the previous one on a terminal. In other outputs, each line is kept.
pub(super) fn progress(line: &str) {
    let (mut out, line) = (io::stderr(), escaped(line.replace('\n', " ")));
    let _ = if out.is_terminal() { write!(out, "\r\x1b[K{line}") } else { writeln!(out, "{line}") };
}

/// Whether a person types the command, who can be asked.
pub(super) fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

pub(super) fn ask_default_no(question: &str) -> io::Result<bool> {
    Ok(matches!(ask(question, "y/N")?.as_str(), "y" | "yes"))
}

pub(super) fn ask_default_yes(question: &str) -> io::Result<bool> {
    Ok(matches!(ask(question, "Y/n")?.as_str(), "" | "y" | "yes"))
}

fn ask(question: &str, choices: &str) -> io::Result<String> {
    write!(io::stdout(), "{} [{choices}] ", escaped(question))?;
    io::stdout().flush()?;
    let mut reply = String::new();
    io::stdin().read_line(&mut reply)?;
    Ok(reply.trim().to_lowercase())
}

/// Formats the fields of log lines.
pub(super) struct LogFields;

impl<'writer> FormatFields<'writer> for LogFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        writer.write_str(&escaped(text))
    }
}

/// Writes control characters and overrides of the text direction in JSON's notation, so JSON output keeps its values.
pub(super) fn escaped(text: impl Display) -> String {
    let mut safe = String::new();
    for letter in text.to_string().chars() {
        if (letter.is_control() && !matches!(letter, '\n' | '\t'))
            || matches!(letter, '\u{202d}' | '\u{202e}')
        {
            let _ = write!(safe, "\\u{:04x}", u32::from(letter));
        } else {
            safe.push(letter);
        }
    }
    safe
}

fn print_raw(line: &str) {
    if writeln!(io::stdout(), "{line}").is_err() {
        std::process::exit(0);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const TITLE: &str = "音\x1b[2J\r\x07\u{9b}\u{202e}\n";

    #[test]
    fn terminal_codes_become_visible_text() {
        assert_eq!(escaped(TITLE), "音\\u001b[2J\\u000d\\u0007\\u009b\\u202e\n");
    }

    #[test]
    fn json_keeps_its_values() {
        assert_eq!(serde_json::from_str::<Value>(&escaped(json!(TITLE))).unwrap(), TITLE);
    }
}
