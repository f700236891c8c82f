//! Generates the tables of commands in the manual, and compares them with the file.

use std::fs;

use clap::{Arg, Command, CommandFactory};

use super::{
    Cli,
    help::{TASKS, about, names},
};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/COMMANDS.md");

#[test]
fn the_reference_has_the_declared_commands() {
    let text = fs::read_to_string(FILE).unwrap();
    let head = text.split_inclusive(" -->\n\n").next().unwrap();
    let wanted = format!("{head}{}{}", tables(), &text[text.find("<!-- End of the generated").unwrap()..]);
    if std::env::var_os("HORAHORA_WRITE_GOLDEN").is_some() {
        fs::write(FILE, wanted).unwrap();
    } else {
        assert!(text == wanted, "{FILE} is outdated; run this test with HORAHORA_WRITE_GOLDEN=1");
    }
}

fn tables() -> String {
    let program = Cli::command();
    let mut text = String::new();
    for (task, summaries) in TASKS {
        text += &format!("## {task}\n\n| Command | Purpose | Options |\n|---|---|---|\n");
        for name in names(summaries) {
            text += &rows("", program.find_subcommand(name).unwrap());
        }
        text.push('\n');
    }
    text
}

fn rows(parent: &str, command: &Command) -> String {
    let name = format!("{parent}{}", command.get_name());
    let arguments: String = command.get_positionals().map(argument).collect();
    let options: Vec<_> =
        command.get_arguments().filter_map(Arg::get_long).map(|long| format!("`--{long}`")).collect();
    let options = if name == "run" { "[Settings](CONFIGURATION.md)".to_owned() } else { options.join(" ") };
    let mut text = String::new();
    if !command.is_subcommand_required_set() {
        text = format!("| `{name}{arguments}` | {} | {options} |\n", about(command));
    }
    for inner in command.get_subcommands() {
        text += &rows(&format!("{name} "), inner);
    }
    text
}

fn argument(arg: &Arg) -> String {
    let name = &arg.get_value_names().unwrap()[0];
    let more = if matches!(arg.get_action(), clap::ArgAction::Append) { "…" } else { "" };
    if arg.is_required_set() { format!(" {name}{more}") } else { format!(" [{name}{more}]") }
}
