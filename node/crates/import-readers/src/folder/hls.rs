//! Recognises streams that were saved as a playlist (`.m3u8`) with one file for every few seconds. Without this, each of
//! these files would become a video.

use std::collections::BTreeSet;

use horahora_system::read_text;

use super::{Scan, walk::Folder};

/// Maximum size of a playlist. A day in pieces of two seconds has about 3 MB.
const PLAYLIST_BYTES: u64 = 16 << 20;
/// Line that every playlist of pieces has. Other playlists list whole videos.
const MARK: &str = "#EXT-X-TARGETDURATION";

/// Removes the pieces of streams from a folder, and reports each stream with a command that joins it.
pub(super) fn take(folder: &mut Folder, scan: &mut Scan) {
    let playlists: Vec<_> = folder.files.iter().filter(|file| file.extension == "m3u8").cloned().collect();
    for playlist in playlists {
        let text = read_text::read_file(&playlist.path, PLAYLIST_BYTES).unwrap_or_default();
        if !text.contains(MARK) {
            continue;
        }
        let lines = text.lines().map(str::trim);
        let names: BTreeSet<&str> = lines
            .filter_map(|line| if line.starts_with('#') { first_piece(line) } else { Some(line) })
            .filter_map(file_name)
            .collect();
        let is_listed = |name: &str| names.contains(name);
        let count =
            folder.files.iter().filter(|file| file.kind.is_media() && is_listed(&file.name())).count();
        if count < 2 {
            continue;
        }
        folder.files.retain(|file| file.path != playlist.path);
        for piece in folder.files.extract_if(.., |file| is_listed(&file.name())) {
            scan.ignore(piece.path, "it is a piece of the stream next to it");
        }
        let name = playlist.name();
        let reason = format!(
            "its stream is saved in {count} pieces; join them with `ffmpeg -allowed_extensions ALL -i {name} -c copy film.mkv`, then \
             import the folder again"
        );
        scan.skip(playlist.path, reason);
    }
}

/// Streams in MP4 have a first piece without frames, which a line of its own names.
fn first_piece(line: &str) -> Option<&str> {
    line.strip_prefix("#EXT-X-MAP:")?.split_once("URI=\"")?.1.split('"').next()
}

/// The name of the file that a line of a playlist refers to.
fn file_name(line: &str) -> Option<&str> {
    let path = line.split(['?', '#']).next()?;
    path.rsplit('/').next().filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use crate::scan;

    #[test]
    fn the_pieces_of_a_stream_are_not_separate_videos() {
        let dir = tempfile::tempdir().unwrap();
        let playlist = "#EXTM3U\n#EXT-X-TARGETDURATION:10\n#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF:10,\nseg-0.ts?x=1\n#EXTINF:10,\nhttps://a.example/seg-1.ts\n";
        for (name, content) in [
            ("index.m3u8", playlist),
            ("init.mp4", "x"),
            ("seg-0.ts", "G\0"),
            ("seg-1.ts", "G\0"),
            ("film.mp4", "x"),
            ("other.mp4", "x"),
            ("films.m3u8", "#EXTM3U\nfilm.mp4\nother.mp4\n"),
        ] {
            fs::write(dir.path().join(name), content).unwrap();
        }
        let found = scan(dir.path()).unwrap();
        let titles: Vec<_> = found.videos.iter().map(|found| found.title.as_str()).collect();
        assert_eq!((titles, found.skipped.len()), (vec!["film", "other"], 1), "{found:?}");
        assert!(
            found.skipped[0].path.ends_with("index.m3u8") && found.skipped[0].reason.contains("in 3 pieces")
        );
    }
}
