//! The format in which the files of a download are stored. File names can contain any bytes. A path that is not UTF-8 is
//! therefore stored as a `file:` URL, and all others as they are.

use std::path::PathBuf;

use horahora_protocol::missing::MissingPart;
use serde::{Deserialize, Serialize};
use url::Url;

use super::{Fetched, TrackFile};

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredFetched {
    media: Vec<String>,
    info: Option<String>,
    thumbnail: Option<String>,
    texts: Vec<(String, String, String)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    missing: Vec<MissingPart>,
}

impl From<Fetched> for StoredFetched {
    fn from(files: Fetched) -> Self {
        let Fetched { media, info, thumbnail, text_tracks, missing } = files;
        Self {
            media: media.into_iter().map(to_text).collect(),
            info: info.map(to_text),
            thumbnail: thumbnail.map(to_text),
            texts: text_tracks
                .into_iter()
                .map(|track| (track.lang, track.format, to_text(track.path)))
                .collect(),
            missing,
        }
    }
}

impl From<StoredFetched> for Fetched {
    fn from(stored: StoredFetched) -> Self {
        let StoredFetched { media, info, thumbnail, texts, missing } = stored;
        let track = |(lang, format, path)| TrackFile { lang, format, path: to_path(path) };
        Self {
            media: media.into_iter().map(to_path).collect(),
            info: info.map(to_path),
            thumbnail: thumbnail.map(to_path),
            text_tracks: texts.into_iter().map(track).collect(),
            missing,
        }
    }
}

/// Converts a path to text for [`to_path`].
pub fn to_text(path: PathBuf) -> String {
    path.into_os_string().into_string().unwrap_or_else(|name| {
        let url = Url::from_file_path(&name).map(String::from);
        url.unwrap_or_else(|()| name.to_string_lossy().into_owned())
    })
}

/// Converts a text back to a path. It is either the path itself or a `file:` URL.
pub fn to_path(text: String) -> PathBuf {
    let url = text.strip_prefix("file:").and_then(|_| Url::parse(&text).ok());
    url.and_then(|url| url.to_file_path().ok()).unwrap_or_else(|| text.into())
}

#[cfg(test)]
mod tests {
    use std::{ffi::OsStr, os::unix::ffi::OsStrExt};

    use super::*;

    #[test]
    fn paths_keep_their_stored_format_and_all_bytes() {
        let files = |media: &[u8]| Fetched {
            media: vec![PathBuf::from(OsStr::from_bytes(media))],
            info: Some("/srv/夏 100%.info.json".into()),
            thumbnail: None,
            text_tracks: vec![TrackFile {
                lang: "ja".into(),
                format: "vtt".into(),
                path: "/srv/a.ja.vtt".into(),
            }],
            missing: Vec::new(),
        };
        let text = r#"{"media":["/srv/夏 100%.mp4"],"info":"/srv/夏 100%.info.json","thumbnail":null,"texts":[["ja","vtt","/srv/a.ja.vtt"]]}"#;
        let plain = files("/srv/夏 100%.mp4".as_bytes());
        assert_eq!(serde_json::to_string(&plain).unwrap(), text);
        assert_eq!(serde_json::from_str::<Fetched>(text).unwrap(), plain);
        // "夏%.mp4" in Shift-JIS.
        for name in [b"/srv/\x89\xc4%.mp4".as_slice(), b"/srv/\xff\xfe/\\ #?.mkv"] {
            let stored = serde_ipld_dagcbor::to_vec(&files(name)).unwrap();
            assert_eq!(serde_ipld_dagcbor::from_slice::<Fetched>(&stored).unwrap(), files(name));
        }
    }
}
