//! Declares a Markdown table by the paths of its figures in a benchmark's results.
//!
//! A path has steps with dots between them. A step is a field, an index, or texts that an item of a list has, joined by `+`.
//! The `*` in a column's path stands for the path of the row.

use anyhow::{Context, Result};
use serde_json::Value;

#[derive(Debug, Clone, Copy)]
pub struct Table {
    /// Title of the first column.
    pub title: &'static str,
    /// Titles and paths.
    pub rows: &'static [(&'static str, &'static str)],
    pub columns: &'static [Column],
}

#[derive(Debug, Clone, Copy)]
pub struct Column {
    title: &'static str,
    path: &'static str,
    decimals: usize,
    factor: f64,
    aim: Option<Aim>,
}

#[derive(Debug, Clone, Copy)]
enum Aim {
    AtMost(f64),
    AtLeast(f64),
}

#[must_use]
pub const fn column(title: &'static str, path: &'static str, decimals: usize) -> Column {
    Column { title, path, decimals, factor: 1.0, aim: None }
}

impl Column {
    /// Converts the figures to the unit of the title.
    #[must_use]
    pub const fn times(self, factor: f64) -> Self {
        Self { factor, ..self }
    }

    /// Names the aim in the title, and makes larger figures bold.
    #[must_use]
    pub const fn at_most(self, aim: f64) -> Self {
        Self { aim: Some(Aim::AtMost(aim)), ..self }
    }

    /// Names the aim in the title, and makes smaller figures bold.
    #[must_use]
    pub const fn at_least(self, aim: f64) -> Self {
        Self { aim: Some(Aim::AtLeast(aim)), ..self }
    }

    fn head(&self) -> String {
        match self.aim {
            Some(Aim::AtMost(aim)) => format!("{}, aim ≤ {aim}", self.title),
            Some(Aim::AtLeast(aim)) => format!("{}, aim ≥ {aim}", self.title),
            None => self.title.to_owned(),
        }
    }

    fn cell(&self, results: &Value, row: &str) -> Result<String> {
        let path = self.path.replace('*', row);
        let found = path.split('.').try_fold(results, step);
        let number = match found.with_context(|| format!("the results have no {path}"))? {
            Value::Null => return Ok("–".to_owned()),
            Value::String(text) => return Ok(format!("`{text}`")),
            Value::Array(items) => items.len() as f64,
            other => other.as_f64().with_context(|| format!("{path} is no number"))? * self.factor,
        };
        let is_missed = self.aim.is_some_and(|aim| match aim {
            Aim::AtMost(aim) => number > aim,
            Aim::AtLeast(aim) => number < aim,
        });
        let (bold, decimals) = (if is_missed { "**" } else { "" }, self.decimals);
        Ok(format!("{bold}{number:.decimals$}{bold}"))
    }
}

impl Table {
    /// The table with these results. A list stands for its length.
    ///
    /// # Errors
    /// When the results lack a path.
    pub fn markdown(&self, results: &Value) -> Result<String> {
        let heads: Vec<_> = self.columns.iter().map(Column::head).collect();
        let mut text =
            format!("| {} | {} |\n|---|{}\n", self.title, heads.join(" | "), "---|".repeat(heads.len()));
        for (title, row) in self.rows {
            let cells = self.columns.iter().map(|column| column.cell(results, row));
            text += &format!("| {title} | {} |\n", cells.collect::<Result<Vec<_>>>()?.join(" | "));
        }
        Ok(text)
    }
}

fn step<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    let items = match value {
        Value::Array(items) => items,
        // A part that was not measured has none of its figures.
        Value::Null => return Some(value),
        other => return other.get(name),
    };
    let has = |item: &Value, text: &str| {
        item.as_object().is_some_and(|fields| fields.values().any(|field| field == text))
    };
    match name.parse::<usize>() {
        Ok(index) => items.get(index),
        Err(_) => items.iter().find(|item| name.split('+').all(|text| has(item, text))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Table, column};

    const TABLE: Table = Table {
        title: "Work",
        rows: &[("Import", "vp9+Import"), ("First", "0")],
        columns: &[
            column("Time (s)", "*.ms", 1).times(0.001).at_most(2.0),
            column("Rate", "*.rate", 2).at_least(0.5),
            column("Faults", "*.faults", 0),
        ],
    };

    #[test]
    fn figures_are_found_by_name_and_missed_aims_are_bold() {
        let results = json!([
            { "source": "h264", "way": "Import", "ms": 2000, "rate": 0.25, "faults": [] },
            { "source": "vp9", "way": "Import", "ms": 2460, "rate": null, "faults": ["late"] },
        ]);
        assert_eq!(
            TABLE.markdown(&results).unwrap(),
            "| Work | Time (s), aim ≤ 2 | Rate, aim ≥ 0.5 | Faults |\n|---|---|---|---|\n\
             | Import | **2.5** | – | 1 |\n| First | 2.0 | **0.25** | 0 |\n"
        );
    }

    #[test]
    fn texts_are_shown_and_a_part_that_was_not_measured_is_empty() {
        let table = Table {
            title: "Place",
            rows: &[("1", "0"), ("2", "1")],
            columns: const { &[column("Name", "*.name", 0)] },
        };
        let text = table.markdown(&json!([{ "name": "/search" }, null])).unwrap();
        assert!(text.ends_with("| 1 | `/search` |\n| 2 | – |\n"), "{text}");
    }

    #[test]
    fn a_path_without_a_figure_is_an_error() {
        let error = TABLE.markdown(&json!([{ "source": "vp9", "way": "Import" }])).unwrap_err();
        assert_eq!(error.to_string(), "the results have no vp9+Import.ms");
    }
}
