//! The description that an app sends with each request: its name and version, and the device.

use std::{collections::BTreeMap, fmt};

use axum::http::{HeaderMap, HeaderValue};
use percent_encoding::percent_decode_str;

use crate::apps::{paths::APP, query::Params};

/// Maximum length of each text in characters. IDs of browsers have about 200, and differ only at their end.
const MAX_CHARS: usize = 500;

/// An app on a device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Device {
    /// Name of the app.
    pub app: String,
    pub version: String,
    /// Name of the device.
    pub name: String,
    /// ID that the app chose for the device.
    pub id: String,
}

impl Device {
    /// Reads the description from the headers, and the ID also from the address.
    pub fn of(headers: &HeaderMap, params: &Params) -> Self {
        let mut found = headers.get(APP).map(fields).unwrap_or_default();
        let mut take = |name: &str| found.remove(name).filter(|value| !value.is_empty());
        let (app, name) = (take("client"), take("device"));
        let id = take("deviceid")
            .or_else(|| params.text("deviceId").or(params.text("device_id")).map(str::to_owned));
        Self {
            id: id.unwrap_or_default(),
            version: take("version").unwrap_or_default(),
            app: app.unwrap_or_else(|| "Jellyfin app".to_owned()),
            name: name.unwrap_or_default(),
        }
    }
}

impl fmt::Display for Device {
    /// The names of the app and the device.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = if self.name.is_empty() { String::new() } else { format!(", {}", self.name) };
        write!(f, "{}{name}", self.app)
    }
}

/// Reads `MediaBrowser Client="…", Token="…"`. Commas and equals signs within quotes belong to the value. Values can be
/// percent-encoded. The names are in lower case.
pub(crate) fn fields(header: &HeaderValue) -> BTreeMap<String, String> {
    // Some apps send names in UTF-8.
    let text = String::from_utf8_lossy(header.as_bytes());
    let Some((scheme, list)) = text.trim().split_once(' ') else { return BTreeMap::new() };
    if !["mediabrowser", "emby"].iter().any(|known| scheme.eq_ignore_ascii_case(known)) {
        return BTreeMap::new();
    }
    let mut quoted = false;
    let parts = list.split(|letter: char| {
        quoted ^= letter == '"';
        letter == ',' && !quoted
    });
    let field = |part: &str| {
        let (name, value) = part.split_once('=')?;
        let value = percent_decode_str(value.trim().trim_matches('"')).decode_utf8_lossy().into_owned();
        let value = value.chars().filter(|letter| !letter.is_control()).take(MAX_CHARS).collect();
        Some((name.trim().to_ascii_lowercase(), value))
    };
    parts.filter_map(field).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn device(value: &str) -> Device {
        let headers = HeaderMap::from_iter([(APP, HeaderValue::from_bytes(value.as_bytes()).unwrap())]);
        Device::of(&headers, &Params::read(Some("deviceId=q")))
    }

    #[test]
    fn descriptions_are_read_with_and_without_quotes() {
        let parsed = device(
            r#"MediaBrowser Client="Jellyfin Web", Device="Ada%27s TV, left=1", DeviceId=a1, Version="10.11""#,
        );
        assert_eq!(
            (parsed.app.as_str(), parsed.version.as_str(), parsed.id.as_str()),
            ("Jellyfin Web", "10.11", "a1")
        );
        assert_eq!(parsed.name, "Ada's TV, left=1");
        assert_eq!(device("Emby Device=居間").name, "居間");
        let long = format!("{}1", "a".repeat(300));
        assert_eq!(device(&format!("MediaBrowser DeviceId={long}")).id, long);
        for text in ["", "MediaBrowser", "Bearer x=y", "MediaBrowser ,,=\",\"=", "Basic a=b"] {
            let parsed = device(text);
            assert_eq!((parsed.app.as_str(), parsed.id.as_str()), ("Jellyfin app", "q"), "{text}");
        }
    }
}
