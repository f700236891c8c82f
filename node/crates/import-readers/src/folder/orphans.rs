//! Assigns files whose names match no video in their own folder. Examples are subtitles in a separate folder, and the
//! poster of a film that has its own folder. yt-dlp can also be told to write files elsewhere.

use std::{
    collections::HashMap,
    path::{Component, Path, PathBuf},
};

use super::{
    file::{File, folder_name},
    group::{Sidecar, Video, info_stem},
    ids::{has_id, token},
    kinds::Kind,
    stems::Stems,
    text_tracks,
    walk::is_subtitles,
};

/// File names that are used for the files of a film in a folder of its own.
const ALONE: [&str; 17] = [
    "captions",
    "comments",
    "cover",
    "danmaku",
    "default",
    "folder",
    "info",
    "landscape",
    "metadata",
    "movie",
    "poster",
    "subtitle",
    "subtitles",
    "thumb",
    "thumbnail",
    "video",
    "video_ts",
];

/// Ends of the names of short videos about a film. Media centres expect them in its folder.
const EXTRAS: [&str; 9] =
    ["behindthescenes", "deleted", "featurette", "interview", "other", "sample", "scene", "short", "trailer"];

/// Names of folders for files that belong to videos, which programs create next to those with the videos.
const ROLES: [&str; 36] = [
    "art",
    "artwork",
    "ass",
    "captions",
    "cc",
    "chat",
    "chats",
    "comments",
    "cover",
    "covers",
    "danmaku",
    "description",
    "descriptions",
    "images",
    "info",
    "infojson",
    "infos",
    "json",
    "meta",
    "metadata",
    "nfo",
    "pics",
    "pictures",
    "posters",
    "srt",
    "sub",
    "subs",
    "subtitle",
    "subtitles",
    "thumb",
    "thumbnail",
    "thumbnails",
    "thumbs",
    "vtt",
    "字幕",
    "弹幕",
];

const SEPARATORS: [char; 4] = ['-', '_', ' ', '.'];

struct Library {
    /// The only main video in each folder that has one. Short videos about it do not count.
    main_videos: HashMap<PathBuf, usize>,
    /// The videos of each folder: their numbers, in the order of the stems.
    folders: HashMap<PathBuf, (Vec<usize>, Stems)>,
    /// The names of all videos, and their folders.
    stems: Stems,
    places: Vec<PathBuf>,
    /// Videos by the ids in their names. `None` if several names contain the id.
    tokens: HashMap<String, Option<usize>>,
}

/// Assigns files to the videos that they belong to. Returns the others.
pub(super) fn assign(videos: &mut [Video], files: Vec<File>) -> Vec<File> {
    let library = Library::of(videos);
    let mut rest = Vec::new();
    for file in files {
        match library.find(&file) {
            Some((number, end)) => videos[number].sidecars.push(Sidecar { file, rest: end }),
            None => rest.push(file),
        }
    }
    rest
}

fn is_extra(stem: &str) -> bool {
    stem.rsplit_once(['-', '.']).is_some_and(|(_, end)| EXTRAS.contains(&end.to_lowercase().as_str()))
}

impl Library {
    fn of(videos: &[Video]) -> Self {
        let mut numbers = HashMap::<PathBuf, Vec<usize>>::new();
        let mut tokens = HashMap::new();
        for (number, video) in videos.iter().enumerate() {
            if let Some(folder) = video.folder() {
                numbers.entry(folder.to_owned()).or_default().push(number);
            }
            if let Some(token) = token(&video.stem) {
                tokens.entry(token.to_owned()).and_modify(|known| *known = None).or_insert(Some(number));
            }
        }
        let is_main = |number: &&usize| !is_extra(&videos[**number].stem);
        let only = |(path, numbers): (&PathBuf, &Vec<usize>)| {
            let main_videos: Vec<usize> = numbers.iter().filter(is_main).copied().collect();
            let main_videos = if main_videos.is_empty() { numbers } else { &main_videos };
            if let [video] = main_videos.as_slice() { Some((path.clone(), *video)) } else { None }
        };
        let main_videos = numbers.iter().filter_map(only).collect();
        let stems = |numbers: &[usize]| Stems::of(numbers.iter().map(|number| videos[*number].stem.as_str()));
        let folders = numbers.into_iter().map(|(path, numbers)| {
            let stems = stems(&numbers);
            (path, (numbers, stems))
        });
        Self {
            main_videos,
            folders: folders.collect(),
            places: videos
                .iter()
                .map(|video| video.folder().map(Path::to_owned).unwrap_or_default())
                .collect(),
            stems: Stems::of(videos.iter().map(|video| video.stem.as_str())),
            tokens,
        }
    }

    fn find(&self, file: &File) -> Option<(usize, String)> {
        if !matches!(file.kind, Kind::Image | Kind::Subtitles | Kind::Data | Kind::Note) {
            return None;
        }
        self.among_subtitles(file).or_else(|| self.alone(file)).or_else(|| self.elsewhere(file))
    }

    /// Matches `Subs/Film.en.srt`, `Subs/Film/2_English.srt`, and `Subs/English.srt` if there is only one main video.
    fn among_subtitles(&self, file: &File) -> Option<(usize, String)> {
        let folder = file.folder();
        let above = folder.parent()?;
        if is_subtitles(&folder_name(folder)) {
            let found = self.in_folder(above, file);
            return found.or_else(|| Some((self.only(above)?, format!(".{}", file.stem))));
        }
        if !is_subtitles(&folder_name(above)) {
            return None;
        }
        let (numbers, stems) = self.folders.get(above.parent()?)?;
        let video = File { stem: folder_name(folder), ..file.clone() };
        let number = stems.find(&video).map(|(at, _)| numbers[at]).or_else(|| self.only(above.parent()?))?;
        Some((number, format!(".{}", file.stem)))
    }

    fn in_folder(&self, folder: &Path, file: &File) -> Option<(usize, String)> {
        let (numbers, stems) = self.folders.get(folder)?;
        stems.find(file).map(|(at, rest)| (numbers[at], rest))
    }

    /// Returns the video of a folder that contains only one.
    fn only(&self, folder: &Path) -> Option<usize> {
        self.main_videos.get(folder).copied()
    }

    fn alone(&self, file: &File) -> Option<(usize, String)> {
        let number = self.only(file.folder())?;
        if file.kind == Kind::Subtitles && text_tracks::is_language(&file.stem) {
            return Some((number, format!(".{}", file.stem)));
        }
        // `info.json` means the same as `X.info.json`.
        if file.name().eq_ignore_ascii_case("info.json") {
            return Some((number, ".info".to_owned()));
        }
        let is_named =
            |name: &str| ALONE.contains(&name.to_lowercase().as_str()) || name == folder_name(file.folder());
        if is_named(&file.stem) {
            return Some((number, String::new()));
        }
        // yt-dlp can be told to use fixed names: `metadata.info.json`, `subtitles.en.vtt`.
        let (name, rest) = file.stem.split_once('.')?;
        let is_role = info_stem(&file.stem).is_some() || text_tracks::is_language(rest);
        (is_named(name) && is_role).then(|| (number, format!(".{rest}")))
    }

    /// Matches files by the id in the name, even if the title changed. Otherwise matches the same name in a folder next
    /// to or inside the video's folder.
    fn elsewhere(&self, file: &File) -> Option<(usize, String)> {
        let stem = info_stem(&file.stem).unwrap_or(&file.stem);
        if let Some(number) = token(stem).and_then(|token| self.tokens.get(token).copied().flatten()) {
            return Some((number, file.stem.rsplit_once(']').map_or("", |(_, rest)| rest).to_owned()));
        }
        let Some((number, rest)) = self.stems.find(file) else { return self.in_mirror(file) };
        let has_videos = self.folders.contains_key(file.folder());
        let is_near =
            || !has_videos && self.places.get(number).is_some_and(|place| is_mirror(place, file.folder()));
        (has_id(&file.stem[..file.stem.len() - rest.len()]) || is_near()).then_some((number, rest))
    }

    /// Several folders can have a video with the same name. The file belongs to the one whose folder matches its own.
    fn in_mirror(&self, file: &File) -> Option<(usize, String)> {
        if self.folders.contains_key(file.folder()) {
            return None;
        }
        let near = self.folders.keys().filter(|place| is_mirror(place, file.folder()));
        let mut found = near.filter_map(|place| self.in_folder(place, file));
        found.next().filter(|_| found.next().is_none())
    }
}

/// Whether the path of a file differs from that of a video only in a folder for its kind. This happens if yt-dlp writes
/// subtitles to `subs/Creator` and videos to `Creator`. Folders of two creators can contain videos with the same name.
fn is_mirror(place: &Path, file: &Path) -> bool {
    let (one, other): (Vec<_>, Vec<_>) = (place.components().collect(), file.components().collect());
    let start = one.iter().zip(&other).take_while(|(a, b)| a == b).count();
    let (one, other) = (&one[start..], &other[start..]);
    let end = one.iter().rev().zip(other.iter().rev()).take_while(|(a, b)| a == b).count();
    match (&one[..one.len() - end], &other[..other.len() - end]) {
        ([_], [folder]) => is_role(folder),
        ([], [folder, languages @ ..]) => is_role(folder) && languages.iter().all(is_role_or_language),
        (one, other) => one.len() + other.len() <= 1,
    }
}

/// Whether a folder has the name of a role, perhaps with a language: `subs-en`, `info_json`. A language alone can be the name of a
/// creator, such as `Bob`.
fn is_role(folder: &Component<'_>) -> bool {
    let name = folder.as_os_str().to_string_lossy().to_lowercase();
    is_role_or_language(folder) && name.split(SEPARATORS).any(|part| ROLES.contains(&part))
}

fn is_role_or_language(folder: &Component<'_>) -> bool {
    let name = folder.as_os_str().to_string_lossy().to_lowercase();
    let mut parts = name.split(SEPARATORS).filter(|part| !part.is_empty());
    parts.all(|part| ROLES.contains(&part) || text_tracks::is_language(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_of_one_download_are_recognised() {
        for (video, file, expected) in [
            ("/a/One", "/a/subs/One", true),
            ("/a", "/a/thumbs", true),
            ("/a/videos/One", "/a/info/One", true),
            ("/a/One", "/a/One", true),
            ("/a/Season 01", "/a/Season 02", false),
            ("/a/Alice", "/a/Bob", false),
            ("/a/Alice", "/a/Alice/subs-en", true),
            ("/a", "/a/subs/en", true),
            ("/a/One", "/a/Two/subs", false),
        ] {
            assert_eq!(is_mirror(Path::new(video), Path::new(file)), expected, "{video} {file}");
        }
    }
}
