//! Names of settings in the languages of the web interface.

use horahora_user_actions::config::settings::{self, Kind, Setting};
use horahora_web::{tr, tr_find};

/// The text for pages of an error that names a setting by its English label.
pub(super) fn page_error(label: &str) -> Option<String> {
    let setting = settings::all().find(|setting| setting.label == label)?;
    let name = words(setting.key, setting.label);
    Some(tr("error-bad-setting").with("name", name).with("why", expected(&setting)).into())
}

/// The explanation below the field of a setting.
pub fn help(setting: &Setting) -> String {
    words(&format!("{}-help", setting.key), "")
}

/// Describes the valid values of a setting.
pub fn expected(setting: &Setting) -> String {
    let notation = match setting.kind {
        Kind::One(notation) | Kind::Lines(notation) => notation.name(),
        _ => "choice",
    };
    tr_find(&key(&format!("wrong-{notation}"))).unwrap_or_default()
}

/// The text of the locale files. Names of products, such as encoders, have none and are the same in all languages.
pub fn words(name: &str, english: &str) -> String {
    tr_find(&key(name)).unwrap_or_else(|| english.to_owned())
}

pub fn key(name: &str) -> String {
    format!("setting-{}", name.replace('_', "-"))
}
