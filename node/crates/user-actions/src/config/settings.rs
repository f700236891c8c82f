//! The settings of the web interface. They are stored in `config.toml`, whose comments and other settings stay unchanged.

use std::{collections::BTreeMap, path::Path};

use horahora_system::settings::written;
use toml_edit::{Array, DocumentMut, Item, Value};

use super::{
    Config, ConfigError, Notation, RunOptions, SECTIONS, Section, declaration,
    edit::{remove, replace},
    file,
};

/// Input type of a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// One value.
    One(Notation),
    /// List with one entry per line.
    Lines(Notation),
    /// Checkbox.
    Switch,
    /// Checkbox for a key that switches something off: checked means that the key is not set.
    InvertedSwitch,
    /// Choice of one value. Each has a value and a label. The first is the default, which a form shows for an unset key.
    OneOf(&'static [(&'static str, &'static str)]),
}

/// A setting in the web interface.
#[derive(Debug, Clone, Copy)]
pub struct Setting {
    /// Key in `config.toml`.
    pub key: &'static str,
    pub label: &'static str,

    /// Input type.
    pub kind: Kind,
}

impl Section {
    /// The settings of this section that the web interface shows.
    pub fn form(&self) -> impl Iterator<Item = Setting> {
        self.settings.iter().filter_map(|setting| {
            setting.form.map(|(label, kind)| Setting { key: setting.name, label, kind })
        })
    }
}

impl RunOptions {
    /// Whether a key is set.
    #[must_use]
    pub fn sets(&self, key: &str) -> bool {
        self.text_of(key).is_some()
    }

    /// The value of a key in the notation of `config.toml`. Lists have one entry per line.
    #[must_use]
    pub fn text_of(&self, key: &str) -> Option<String> {
        (declaration::all().find(|setting| setting.name == key)?.text)(self)
    }
}

/// The setting with this key.
#[must_use]
pub fn setting(key: &str) -> Option<Setting> {
    all().find(|setting| setting.key == key)
}

/// All settings, without sections.
pub fn all() -> impl Iterator<Item = Setting> {
    SECTIONS.iter().flat_map(Section::form)
}

/// Reads the settings in `config.toml` as text. Lists have one entry per line, checkboxes are `true` or `false`.
///
/// # Errors
/// If the file cannot be read.
pub fn read(data_dir: &Path) -> Result<BTreeMap<&'static str, String>, ConfigError> {
    let document = document(data_dir)?;
    let text = |item: &Item| match item {
        Item::Value(Value::Array(lines)) => {
            lines.iter().filter_map(Value::as_str).map(|line| format!("{line}\n")).collect()
        }
        item => item.as_str().map_or_else(|| bare(item), str::to_owned),
    };
    Ok(all().filter_map(|setting| Some((setting.key, text(document.get(setting.key)?)))).collect())
}

/// The settings whose new values are invalid, with the reasons.
#[must_use]
pub fn mistakes(new: &BTreeMap<String, String>) -> BTreeMap<&'static str, ConfigError> {
    let wrong = |(key, text): (&String, &String)| {
        let setting = setting(key)?;
        Some((setting.key, value(setting, text.trim()).err()?))
    };
    new.iter().filter_map(wrong).collect()
}

/// Changes settings. An empty text removes a setting. The file is written only if a node can start with all its settings.
/// Returns whether it changed.
///
/// # Errors
/// If a value is invalid or the file cannot be written.
pub fn change(
    data_dir: &Path,
    given: &RunOptions,
    new: &BTreeMap<String, String>,
) -> Result<bool, ConfigError> {
    let mut document = document(data_dir)?;
    let before = document.to_string();
    for (key, text) in new {
        let Some(setting) = setting(key) else { return Err(ConfigError::Unknown(key.clone())) };
        match value(setting, text.trim())? {
            Some(value) if same(document.get(key), &value) => {}
            Some(value) => replace(&mut document, key, value),
            None => remove(&mut document, key),
        }
    }
    let after = document.to_string();
    if after == before {
        return Ok(false);
    }
    Config::of(data_dir, given.clone(), &after)?;
    file::write(&data_dir.join("config.toml"), &after)?;
    Ok(true)
}

fn document(data_dir: &Path) -> Result<DocumentMut, ConfigError> {
    let path = data_dir.join("config.toml");
    file::document(&path, &file::read(&path)?)
}

fn value(setting: Setting, text: &str) -> Result<Option<Value>, ConfigError> {
    let wrong = |why: String| ConfigError::Value { label: setting.label, why };
    Ok(match setting.kind {
        Kind::Switch => (text == "true").then(|| true.into()),
        Kind::InvertedSwitch => (text != "true").then(|| true.into()),
        _ if text.is_empty() => None,
        // The first choice is the default. An untouched form sends it.
        Kind::OneOf(choices) if choices.first().is_some_and(|(first, _)| *first == text) => None,
        Kind::One(notation) => Some(notation.read(text).map_err(wrong)?),
        Kind::Lines(notation) => {
            let entries = written::list(text).into_iter().map(|entry| notation.read(&entry));
            Some(Value::Array(entries.collect::<Result<Array, _>>().map_err(wrong)?))
        }
        Kind::OneOf(all) if all.iter().any(|(known, _)| *known == text) => {
            Some(text.parse::<bool>().map_or_else(|_| text.into(), Value::from))
        }
        Kind::OneOf(_) => return Err(wrong("it is not one of the choices".to_owned())),
    })
}

/// The text of a value without comments and spaces around it.
fn bare(item: &Item) -> String {
    item.as_value().map_or_else(String::new, |value| value.clone().decorated("", "").to_string())
}

fn same(now: Option<&Item>, value: &Value) -> bool {
    now.is_some_and(|now| bare(now) == value.to_string().trim())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn new(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, text)| ((*key).to_owned(), (*text).to_owned())).collect()
    }

    #[test]
    fn changes_are_written_and_the_rest_stays() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("config.toml");
        let text = "# mine\nname = \"attic\" # old\nhosts = [\"a.local\"]\n\n[sites.\"nicovideo.jp\"]\npause_s = 3.0\n";
        fs::write(&file, text).unwrap();
        let given = RunOptions::default();
        let same = new(&[("name", "attic"), ("no_mdns", "true"), ("av1", "false"), ("proxy", " ")]);
        assert!(!change(dir.path(), &given, &same).unwrap());
        assert_eq!(fs::read_to_string(&file).unwrap(), text);
        let other = new(&[
            ("name", "倉"),
            ("hosts", "a.local\n\n b.local"),
            ("keep_free_mb", "500"),
            ("no_mdns", "false"),
        ]);
        assert!(change(dir.path(), &given, &other).unwrap());
        let written = fs::read_to_string(&file).unwrap();
        assert!(
            written.starts_with("# mine\n") && written.contains("[sites.\"nicovideo.jp\"]\npause_s = 3.0"),
            "{written}"
        );
        let config = Config::load(dir.path(), given.clone()).unwrap();
        assert_eq!((config.name.as_str(), config.hosts.len(), config.mdns), ("倉", 2, false));
        let values = read(dir.path()).unwrap();
        assert_eq!((values["hosts"].as_str(), values["no_mdns"].as_str()), ("a.local\nb.local\n", "true"));
        assert!(change(dir.path(), &given, &new(&[("hosts", ""), ("no_mdns", "true")])).unwrap());
        assert!(!fs::read_to_string(&file).unwrap().contains("hosts"));
    }

    #[test]
    fn common_notations_are_stored_in_their_standard_form() {
        let dir = tempfile::tempdir().unwrap();
        let typed = new(&[
            ("quiet_hours", "6 PM – 11 PM"),
            ("total_gb", "1.5TB"),
            ("keep_free_mb", "500 GB"),
            ("up_kb_s", "2,000"),
            ("http", "localhost:8081"),
            ("hosts", "a.local, b.local"),
        ]);
        assert!(mistakes(&typed).is_empty() && change(dir.path(), &RunOptions::default(), &typed).unwrap());
        let written = fs::read_to_string(dir.path().join("config.toml")).unwrap();
        for line in [
            "quiet_hours = \"18:00-23:00\"\n",
            "total_gb = 1500\n",
            "keep_free_mb = 500000\n",
            "up_kb_s = 2000\n",
            "http = \"127.0.0.1:8081\"\n",
            "hosts = [\"a.local\", \"b.local\"]\n",
        ] {
            assert!(written.contains(line), "{line}: {written}");
        }
        let wrong = mistakes(&new(&[
            ("quiet_hours", "evening"),
            ("up_kb_s", "fast"),
            ("name", "x"),
            ("av1", "true"),
        ]));
        assert_eq!(wrong.keys().copied().collect::<Vec<_>>(), ["quiet_hours", "up_kb_s"]);
        assert!(wrong["quiet_hours"].to_string().contains("6pm-11pm"), "{wrong:?}");
    }

    #[test]
    fn invalid_values_are_not_written() {
        let dir = tempfile::tempdir().unwrap();
        for (key, text) in [
            ("http", "nowhere"),
            ("keep_free_mb", "much"),
            ("keep_free_mb", "-1"),
            ("adopt", "everything"),
            ("proxy", "no url"),
            ("ytdlp_args", "--exec id"),
            ("listen", "4150"),
            ("data_dir", "/"),
        ] {
            assert!(
                change(dir.path(), &RunOptions::default(), &new(&[(key, text)])).is_err(),
                "{key} = {text}"
            );
        }
        assert!(!dir.path().join("config.toml").exists());
    }

    #[test]
    fn first_choices_are_the_defaults() {
        use clap::ValueEnum;
        use horahora_system::settings::{Adopt, Publish};

        use crate::config::options::{ADOPT, PUBLISH};
        assert_eq!(Publish::from_str(PUBLISH[0].0, false), Ok(Publish::default()));
        assert_eq!(Adopt::from_str(ADOPT[0].0, false), Ok(Adopt::default()));
    }
}
