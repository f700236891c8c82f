//! Removes the names of folders from the output of programs. This output can become part of error messages that other people
//! and nodes read. They must not learn where files are stored on this computer.

use std::{ffi::OsStr, path::Path};

/// Known folders, with a `/` at the end. The longest comes first.
#[derive(Debug, Default)]
pub struct Folders(Vec<String>);

impl Folders {
    /// Collects the folders from the absolute paths in a program's arguments.
    #[must_use]
    pub fn of<'a>(args: impl IntoIterator<Item = &'a OsStr>) -> Self {
        let paths = args.into_iter().map(Path::new).filter(|path| path.is_absolute());
        let mut folders: Vec<String> = paths
            .flat_map(|path| path.ancestors().take(2))
            .filter(|folder| folder.parent().is_some())
            .map(|folder| format!("{}/", folder.to_string_lossy()))
            .collect();
        folders.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        folders.dedup();
        Self(folders)
    }

    /// Replaces paths in `text` by file names. URLs stay unchanged.
    #[must_use]
    pub fn hide(&self, text: &str) -> String {
        let (mut out, mut rest, mut in_link) = (String::with_capacity(text.len()), text, false);
        while let Some(letter) = rest.chars().next() {
            in_link = in_link && !letter.is_whitespace() && !"'\"`<>".contains(letter);
            in_link |= rest.starts_with("://") && !out.ends_with("file");
            let may_begin = out.ends_with("file://") || out.chars().next_back().is_none_or(may_precede);
            let begins = may_begin && !in_link && letter == '/' && !rest.starts_with("//");
            let folder = if begins { self.folder(rest) } else { 0 };
            if folder == 0 {
                out.push(letter);
            }
            rest = &rest[folder.max(letter.len_utf8())..];
        }
        out
    }

    /// The length of the folder part of a path at the start of `text`. Folder names with spaces are recognised only if they are
    /// known.
    fn folder(&self, text: &str) -> usize {
        let known = self.0.iter().find(|folder| text.starts_with(folder.as_str())).map_or(0, String::len);
        let path = text[known..].split(ends_path).next().unwrap_or_default().trim_end_matches('/');
        path.rfind('/').filter(|last| known + last > 0).map_or(known, |last| known + last + 1)
    }
}

/// Whether a path in a sentence ends before this character.
fn ends_path(letter: char) -> bool {
    letter.is_whitespace() || "'\"`,;:()<>|".contains(letter)
}

/// Whether a path can start after this character. `and/or` and `1/2` are not paths.
fn may_precede(letter: char) -> bool {
    !letter.is_alphanumeric() && !"./_-~%".contains(letter)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_replaced_by_file_names() {
        let args = ["-i", "/media/ada/My Videos/夏 祭り.mp4", "/srv/horahora/jobs/a1", "/film.mkv", "pipe:1"];
        let folders = Folders::of(args.map(OsStr::new));
        for (said, told) in [
            (
                "/media/ada/My Videos/夏 祭り.mp4: Invalid data found when processing input",
                "夏 祭り.mp4: Invalid data found when processing input",
            ),
            (
                "[in#0 @ 0x5588] Error opening input file /media/ada/My Videos/other one.mkv.",
                "[in#0 @ 0x5588] Error opening input file other one.mkv.",
            ),
            ("unable to open '/srv/horahora/jobs/a1/x/film.mp4.part'", "unable to open 'film.mp4.part'"),
            ("/srv/horahora/jobs/a1 is full", "a1 is full"),
            ("File \"/opt/venv/lib/site.py\", line 3: /film.mkv", "File \"site.py\", line 3: /film.mkv"),
            ("Permission denied: /etc/horahora/", "Permission denied: horahora/"),
            ("file:///media/ada/My Videos/a.mp4", "file://a.mp4"),
        ] {
            assert_eq!(folders.hide(said), told);
        }
        for same in [
            "HTTP Error 404: https://example.org/media/ada/My?next=/srv/horahora/jobs (and/or 1/2 of 30000/1001)",
            "// nothing / at all /",
            "",
        ] {
            assert_eq!(folders.hide(same), same);
        }
    }
}
