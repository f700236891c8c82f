//! Finds the video that a file belongs to by comparing their names.

use std::collections::HashMap;

use super::{file::File, group::info_stem, ids::token, is_number, kinds::Kind, text_tracks};

/// Suffixes that the names of a video's images have.
const IMAGE_SUFFIXES: [&str; 11] = [
    "backdrop",
    "banner",
    "clearlogo",
    "cover",
    "fanart",
    "landscape",
    "logo",
    "poster",
    "thumb",
    "thumbnail",
    "preview",
];
/// Suffixes from old programs for Niconico: `Film[Owner].xml`.
const BRACKETED: [&str; 6] =
    ["[comment]", "[ichibainfo]", "[nicowari]", "[owner]", "[thumbimg]", "[thumbinfo]"];
/// Finds videos whose names are the start of another file's name.
#[derive(Debug, Default)]
pub(super) struct Stems {
    /// Numbers of the videos by name. `None` if several videos have the name.
    exact: HashMap<String, Option<usize>>,
    /// The same numbers by names in lower case, because case does not matter on all systems.
    lower: HashMap<String, Option<usize>>,
}

impl Stems {
    pub(super) fn of<'a>(stems: impl Iterator<Item = &'a str>) -> Self {
        let mut all = Self::default();
        for (number, stem) in stems.enumerate() {
            let add = |map: &mut HashMap<String, Option<usize>>, name: String| {
                map.entry(name).and_modify(|known| *known = None).or_insert(Some(number));
            };
            add(&mut all.exact, stem.to_owned());
            add(&mut all.lower, stem.to_lowercase());
        }
        all
    }

    /// Returns the video with the longest name that the file's name starts with, and the rest of the file's name.
    pub(super) fn find(&self, file: &File) -> Option<(usize, String)> {
        if let Some((name, role)) = with_copy_number(&file.stem)
            && let Some(number) = self.exact.get(&name).copied().flatten()
        {
            return Some((number, role));
        }
        let lower = || Self::longest(&self.lower, &file.stem.to_lowercase(), file.kind);
        let (number, length) = Self::longest(&self.exact, &file.stem, file.kind).or_else(lower)?;
        Some((number, file.stem.get(length..).unwrap_or_default().to_owned()))
    }

    fn longest(names: &HashMap<String, Option<usize>>, stem: &str, kind: Kind) -> Option<(usize, usize)> {
        let marks = stem.rmatch_indices(['.', '-', '_', '[', ' ', '(']).map(|(at, _)| at);
        std::iter::once(stem.len()).chain(marks).find_map(|at| {
            let (name, rest) = stem.split_at(at);
            let fits = match rest.as_bytes().first() {
                None | Some(b'.') => true,
                Some(b'[') => BRACKETED.contains(&rest.to_lowercase().as_str()),
                Some(_) => is_mark(rest, kind) || is_id(rest),
            };
            let number = names.get(name).copied().flatten().filter(|_| fits)?;
            Some((number, at))
        })
    }
}

/// Returns the name of the video and the rest for `Film.info (1)`, which belongs to `Film (1)`. Systems number files like this
/// if a folder already has one with the same name. macOS writes `Film.info 2`.
fn with_copy_number(stem: &str) -> Option<(String, String)> {
    let (rest, copy) = stem.rsplit_once(' ')?;
    let number = copy.strip_prefix('(').and_then(|copy| copy.strip_suffix(')')).unwrap_or(copy);
    let (name, role) = rest.rsplit_once('.').filter(|_| is_number(number))?;
    Some((format!("{name} {copy}"), format!(".{role}")))
}

/// Whether the end of a name is an id: ` [dQw4w9WgXcQ].info`. People remove it from the name of the video, but not from those
/// of its other files.
fn is_id(rest: &str) -> bool {
    let rest = info_stem(rest).unwrap_or(rest);
    let parts = rest.strip_prefix(" [").and_then(|rest| rest.split_once(']'));
    parts.is_some_and(|(id, end)| {
        let has_digit = id.bytes().any(|letter| letter.is_ascii_digit());
        has_digit && token(&format!("[{id}]")) == Some(id) && (end.is_empty() || end.starts_with('.'))
    })
}

/// Whether the end of a name, with its separator, describes the role of the file. Otherwise it may belong to the name of
/// another video.
fn is_mark(rest: &str, kind: Kind) -> bool {
    let word = rest.trim_start_matches([' ', '-', '_']);
    match kind {
        Kind::Image => {
            rest.len() - word.len() == 1
                && IMAGE_SUFFIXES.iter().any(|known| word.eq_ignore_ascii_case(known))
        }
        Kind::Subtitles => text_tracks::is_role(rest),
        // TwitchDownloader writes `Film_chat.json`.
        Kind::Data => word.eq_ignore_ascii_case("chat"),
        _ => false,
    }
}
