//! Recognises the titles of a DVD or Blu-ray disc. Each title is stored in consecutive parts of at most 1 GB.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{
    Scan,
    file::{File, folder_name},
    group::Video,
    walk::Folder,
};

/// Folder with the files of a DVD. The film's name is that of the folder above it.
const DISC_FOLDER: &str = "VIDEO_TS";

/// Removes the files of a DVD from a folder and returns its titles.
pub(super) fn take(folder: &mut Folder, scan: &mut Scan) -> Vec<Video> {
    let mut titles = BTreeMap::<u32, Vec<(u32, File)>>::new();
    for file in folder.files.extract_if(.., |file| part_of(file).is_some()) {
        match part_of(&file) {
            Some((title, part @ 1..)) => titles.entry(title).or_default().push((part, file)),
            _ => scan.ignore(file.path, "it is the menu of a DVD"),
        }
    }
    let name = folder_name(&folder.path);
    let above = folder.path.parent().map(folder_name).filter(|name| !name.is_empty());
    let name = above.filter(|_| name.eq_ignore_ascii_case(DISC_FOLDER)).unwrap_or(name);
    let is_only = titles.len() == 1;
    let video = |(title, mut parts): (u32, Vec<(u32, File)>)| {
        parts.sort_by_key(|(part, _)| *part);
        let stem = if is_only { name.clone() } else { format!("{name} {title:02}") };
        let copy = parts.into_iter().map(|(_, file)| file).collect();
        Video { stem, copies: vec![copy], ..Video::default() }
    };
    titles.into_iter().map(video).collect()
}

/// Names a title of a Blu-ray disc after the folder of the disc: `Film/BDMV/STREAM/00001.m2ts`.
pub(super) fn blu_ray_name(folder: &Path, stem: &str) -> Option<String> {
    let disc =
        folder.parent().filter(|disc| folder_name(folder) == "STREAM" && folder_name(disc) == "BDMV")?;
    let title = folder_name(disc.parent()?);
    (!title.is_empty()).then(|| format!("{title} {stem}"))
}

/// Returns the numbers of the title and the part in a name like `VTS_01_2.VOB`. Part 0 is a menu.
fn part_of(file: &File) -> Option<(u32, u32)> {
    let stem = file.stem.to_ascii_uppercase();
    if file.extension != "vob" {
        return None;
    }
    if stem == DISC_FOLDER {
        return Some((0, 0));
    }
    let (title, part) = stem.strip_prefix("VTS_")?.split_once('_')?;
    Some((title.parse().ok()?, part.parse().ok()?))
}

/// Whether the files are consecutive parts of a video that are joined byte by byte.
pub fn are_title(media: &[PathBuf]) -> bool {
    let is_part =
        |path: &PathBuf| path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("vob"));
    media.len() > 1 && media.iter().all(is_part)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::scan;

    #[test]
    fn titles_of_a_blu_ray_disc_have_its_name() {
        let name = |folder: &str| blu_ray_name(Path::new(folder), "00001");
        assert_eq!(name("/films/Summer at sea/BDMV/STREAM").as_deref(), Some("Summer at sea 00001"));
        assert_eq!((name("/films/STREAM"), name("/BDMV/STREAM")), (None, None));
    }

    #[test]
    fn the_parts_of_a_title_are_one_video() {
        let dir = tempfile::tempdir().unwrap();
        let disc = dir.path().join("Summer at sea/VIDEO_TS");
        fs::create_dir_all(&disc).unwrap();
        for name in ["VIDEO_TS.VOB", "VTS_01_0.VOB", "VTS_01_2.VOB", "VTS_01_10.VOB", "VTS_01_1.VOB"] {
            fs::write(disc.join(name), [b"\0\0\x01\xba".as_slice(), name.as_bytes()].concat()).unwrap();
        }
        let found = scan(dir.path()).unwrap();
        assert_eq!((found.videos.len(), found.ignored.len()), (1, 2), "{found:?}");
        assert_eq!(found.videos[0].title, "Summer at sea");
        let parts = ["VTS_01_1.VOB", "VTS_01_2.VOB", "VTS_01_10.VOB"].map(|name| disc.join(name));
        assert_eq!(found.videos[0].files.media, parts);
        assert!(are_title(&parts) && !are_title(&parts[..1]));
        fs::write(disc.join("VTS_02_1.VOB"), b"\0\0\x01\xba").unwrap();
        let titles: Vec<_> = scan(dir.path()).unwrap().videos.into_iter().map(|found| found.title).collect();
        assert_eq!(titles, ["Summer at sea 01", "Summer at sea 02"]);
    }
}
