//! Subtitles and danmaku that are uploaded with a video. They wait in its folder.

use std::{fs, path::Path};

use horahora_import_readers::text_track;
use horahora_sources::TrackFile;

use super::{UploadError, metadata::clean};

/// Maximum size of all subtitles of an upload. A request holds them in memory.
pub const SUBTITLES_BYTES: usize = 32 << 20;
/// Enough for every language of a film.
const MAX_FILES: usize = 50;
/// Fits every file system.
const NAME_BYTES: usize = 120;
/// No upload has this name, because it has no extension.
const FOLDER: &str = "subtitles";
/// Replaces the video's name, which may have been shortened.
const STEM: &str = "video";

/// The video with the longest name that begins the name of a subtitle file, or else the only video. Returns its index, and the
/// rest of the name.
#[must_use]
pub fn subtitles_owner<'a>(name: &'a str, videos: &[&str]) -> Option<(usize, &'a str)> {
    let named = videos.iter().enumerate().filter_map(|(index, video)| {
        let suffix = name.strip_prefix(video.rsplit_once('.')?.0)?;
        suffix.starts_with(['.', '-', '_', ' ']).then_some((index, suffix))
    });
    named.min_by_key(|(_, suffix)| suffix.len()).or((videos.len() == 1).then_some((0, name)))
}

pub(super) fn store(upload: &Path, suffix: &str, bytes: &[u8]) -> Result<(), UploadError> {
    let suffix = suffix.trim_start_matches(['.', '-', '_', ' ']).replace(['/', '\\'], "_");
    let path = upload.join(FOLDER).join(clean(&format!("{STEM}.{suffix}"), NAME_BYTES));
    let others = tracks(upload).into_iter().filter(|track| track.path != path);
    let sizes: Vec<_> = others.map(|track| track.path.metadata().map_or(0, |file| file.len())).collect();
    if bytes.is_empty() {
        return Err(UploadError::Empty);
    }
    if sizes.len() >= MAX_FILES || sizes.iter().sum::<u64>() + bytes.len() as u64 > SUBTITLES_BYTES as u64 {
        return Err(UploadError::Subtitles);
    }
    fs::create_dir_all(upload.join(FOLDER))?;
    fs::write(&path, bytes)?;
    if text_track(&path, STEM).is_none() {
        fs::remove_file(path)?;
        return Err(UploadError::Beside);
    }
    Ok(fs::File::open(path)?.sync_all()?)
}

pub(super) fn tracks(upload: &Path) -> Vec<TrackFile> {
    let entries = fs::read_dir(upload.join(FOLDER)).into_iter().flatten().flatten();
    let mut tracks: Vec<_> = entries.filter_map(|entry| text_track(&entry.path(), STEM)).collect();
    tracks.sort_by(|a, b| a.path.cmp(&b.path));
    tracks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subtitles_belong_to_the_video_with_the_longest_matching_name() {
        let videos = ["Part 1.mp4", "Part 1.5.mkv"];
        assert_eq!(subtitles_owner("Part 1.en.srt", &videos), Some((0, ".en.srt")));
        assert_eq!(subtitles_owner("Part 1.5.srt", &videos), Some((1, ".srt")));
        assert_eq!(subtitles_owner("Part 10.srt", &videos), None);
        assert_eq!(subtitles_owner("English.srt", &videos[..1]), Some((0, "English.srt")));
    }

    #[test]
    fn only_subtitles_within_the_limits_are_stored() {
        let dir = tempfile::tempdir().unwrap();
        let add = |suffix: &str| store(dir.path(), suffix, b"1\n00:00:00,000 --> 00:00:01,000\nHello\n");
        for suffix in ["English.srt", ".ja.srt", ".ja.srt"] {
            add(suffix).unwrap();
        }
        for suffix in [".info.json", ".mp4", "", "/../../metadata"] {
            assert!(matches!(add(suffix), Err(UploadError::Beside)), "{suffix}");
        }
        let large = store(dir.path(), ".de.srt", &vec![0; SUBTITLES_BYTES]);
        assert!(matches!(large, Err(UploadError::Subtitles)));
        let languages: Vec<_> = tracks(dir.path()).into_iter().map(|track| track.lang).collect();
        assert_eq!(languages, ["en", "ja"]);
        assert_eq!(fs::read_dir(dir.path().join(FOLDER)).unwrap().count(), 2);
    }
}
