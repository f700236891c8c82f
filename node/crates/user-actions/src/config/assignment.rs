//! Changes any setting in `config.toml`, for users who have access to the data folder.

use std::path::{Path, PathBuf};

use serde::de::value::{Error, StrDeserializer};
use toml_edit::{Item, Value};

use super::{
    Config, ConfigError, RunOptions,
    declaration::{self, Declaration, flag, variable},
    edit, file,
    settings::Kind,
    template,
};

/// A setting with a valid new value.
#[derive(Debug)]
pub struct Assignment {
    setting: &'static Declaration,
    /// None restores the default.
    value: Option<Value>,
}

impl Assignment {
    /// Reads a value in any notation that the file accepts. An empty text restores the default.
    ///
    /// # Errors
    /// If the setting is unknown or the value is invalid.
    pub fn parse(name: &str, text: &str) -> Result<Self, ConfigError> {
        let name = name.trim_start_matches('-').replace('-', "_").to_lowercase();
        let Some(setting) = declaration::all().find(|known| known.name == name) else {
            return Err(ConfigError::Key(if template::site_keys().any(|key| key == name) {
                format!("{name} applies to a single site; set it in that site's section of config.toml")
            } else if let Some(setting) = declaration::renamed(&name) {
                format!("{name} is now called {}", setting.name)
            } else {
                file::unknown_setting(&name, declaration::all().map(|known| known.name))
            }));
        };
        let value =
            value(setting, text.trim()).map_err(|why| ConfigError::Value { label: setting.name, why })?;
        Ok(Self { setting, value })
    }

    /// Sets a list of folders. Unlike a text, their names may contain commas.
    ///
    /// # Errors
    /// If the setting is unknown.
    pub fn of_folders(name: &str, folders: &[PathBuf]) -> Result<Self, ConfigError> {
        let list = folders.iter().map(|folder| folder.display().to_string());
        let value = (!folders.is_empty()).then(|| Value::Array(list.collect()));
        Ok(Self { value, ..Self::parse(name, "")? })
    }

    /// Takes a setting as it is written in the `config.toml` of a data folder. As a text, it would lose empty values and be
    /// split at commas.
    ///
    /// # Errors
    /// If the setting is unknown or the file is invalid.
    pub fn of_file(name: &str, data_dir: &Path) -> Result<Self, ConfigError> {
        let unset = Self::parse(name, "")?;
        let path = data_dir.join("config.toml");
        let document = file::document(&path, &file::read(&path)?)?;
        Ok(Self { value: document.get(unset.key()).and_then(Item::as_value).cloned(), ..unset })
    }

    /// Writes all assignments, or none if a node could not start with them.
    ///
    /// # Errors
    /// If the settings do not fit together, or the file cannot be written.
    pub fn save(data_dir: &Path, given: &RunOptions, all: &[Self]) -> Result<(), ConfigError> {
        let path = data_dir.join("config.toml");
        let before = if path.exists() { file::read(&path)? } else { template::template() };
        let mut document = file::document(&path, &before)?;
        for assignment in all {
            match &assignment.value {
                Some(value) => edit::replace(&mut document, assignment.key(), value.clone()),
                None => edit::remove(&mut document, assignment.key()),
            }
        }
        let after = document.to_string();
        // The file wins here, because a variable must not hide an invalid value.
        Config::of(data_dir, file::options(&path, &after)?.or(given.clone()), &after)?;
        if after == before { Ok(()) } else { file::write(&path, &after) }
    }

    /// The key in the file and in the API.
    #[must_use]
    pub fn key(&self) -> &'static str {
        self.setting.name
    }

    /// The option and the variable that take precedence over the file.
    #[must_use]
    pub fn overrides(&self) -> String {
        format!("--{} or {}", flag(self.setting.name), variable(self.setting.name))
    }
}

impl std::fmt::Display for Assignment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.value {
            Some(value) => write!(f, "{} = {value}", self.setting.name),
            None => write!(f, "{} has its default", self.setting.name),
        }
    }
}

/// The value with the type of the setting's example.
fn value(setting: &Declaration, text: &str) -> Result<Option<Value>, String> {
    let mut options = RunOptions::default();
    if !text.is_empty() {
        options.read_key(setting.name, StrDeserializer::<Error>::new(text)).map_err(|why| why.to_string())?;
    }
    let Some(text) = (setting.text)(&options) else { return Ok(None) };
    let entry = |text: &str| -> Result<Value, String> {
        match (setting.form, setting.value_name) {
            (Some((_, Kind::One(notation) | Kind::Lines(notation))), _) => notation.read(text),
            // The node may start in another folder.
            (_, Some("FILE" | "DIR")) => std::path::absolute(text)
                .map(|path| path.display().to_string().into())
                .map_err(|why| why.to_string()),
            _ if setting.example.starts_with(['"', '[']) => Ok(text.into()),
            _ => text.parse().map_err(|_| format!("{text:?} is too large")),
        }
    };
    if setting.example.starts_with('[') {
        text.lines().map(entry).collect::<Result<_, _>>().map(|list| Some(Value::Array(list)))
    } else {
        entry(&text).map(Some)
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt};

    use super::*;

    #[test]
    fn values_are_stored_in_their_standard_form() {
        for (name, text, line) in [
            ("total-gb", "1.5 TB", "total_gb = 1500"),
            ("cache_gb", "500 MB", "cache_gb = 0.5"),
            ("name", "1984", "name = \"1984\""),
            ("quiet_hours", "6pm-11pm", "quiet_hours = \"18:00-23:00\""),
            ("hosts", "a.example, b.example", "hosts = [\"a.example\", \"b.example\"]"),
            ("no_mdns", "yes", "no_mdns = true"),
            ("no_mdns", "off", "no_mdns has its default"),
            ("proxy", "", "proxy has its default"),
        ] {
            assert_eq!(Assignment::parse(name, text).unwrap().to_string(), line);
        }
        assert!(Assignment::parse("tools_dir", "tools").unwrap().to_string().starts_with("tools_dir = \"/"));
    }

    #[test]
    fn every_setting_accepts_its_example() {
        for setting in declaration::all() {
            Assignment::parse(setting.name, &setting.example.replace(['"', '[', ']'], "")).unwrap();
        }
    }

    #[test]
    fn errors_name_the_cause() {
        for (name, text, cause) in [
            ("quiet_hour", "1-2", "did you mean quiet_hours?"),
            ("rest_hours", "1-2", "now called quiet_hours"),
            ("pause_s", "3", "single site"),
            ("av1", "maybe", "neither true nor false"),
            ("publish", "all", "public-videos"),
        ] {
            let error = Assignment::parse(name, text).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }

    #[test]
    fn only_valid_changes_are_saved_and_comments_and_permissions_stay() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("config.toml");
        fs::write(&path, "# mine\nname = \"attic\" # old\n").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        let given = RunOptions { traces: Some("http://127.0.0.1:4318".to_owned()), ..RunOptions::default() };
        let save =
            |name, text| Assignment::save(dir.path(), &given, &[Assignment::parse(name, text).unwrap()]);
        save("name", "cellar").unwrap();
        assert!(save("traces", "nowhere").is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "# mine\nname = \"cellar\" # old\n");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
