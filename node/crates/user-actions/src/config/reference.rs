//! The tables of settings in the manual.

use super::{
    SECTIONS, Section,
    declaration::{Declaration, flag, variable},
};

/// All settings as Markdown, with a heading for each section.
#[must_use]
pub fn reference() -> String {
    SECTIONS.iter().map(table).collect()
}

fn table(section: &Section) -> String {
    let rows: String = section.settings.iter().map(row).collect();
    format!(
        "## {}\n\n| Key and variable | Flag | Default | Meaning |\n|---|---|---|---|\n{rows}\n",
        section.title
    )
}

fn row(setting: &Declaration) -> String {
    let Declaration { name, value_name, example, .. } = setting;
    let list = if example.starts_with('[') { " (list)" } else { "" };
    let live = if setting.is_live { " ●" } else { "" };
    let value = value_name.map(|name| format!(" {name}")).unwrap_or_default();
    let default = setting.default.unwrap_or(if value_name.is_some() { "none" } else { "false" });
    let details = setting.details.map(|text| format!(". {text}")).unwrap_or_default();
    let (variable, flag, meaning) = (variable(name), flag(name), setting.meaning());
    format!("| `{name}`{list}{live}<br>`{variable}` | `--{flag}{value}` | {default} | {meaning}{details} |\n")
}
