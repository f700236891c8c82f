//! Detects MP4 files whose end is missing, as after an interrupted copy. Players show the part that is there, so nothing else
//! reveals it.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
};

/// The parts of an MP4 file that contain its data. Other programs may append anything else.
const DATA: [&[u8]; 3] = [b"mdat", b"moof", b"moov"];

/// Whether an MP4 file ends before its last part does. Files in other formats are never reported.
pub fn is_cut_off(path: &Path) -> io::Result<bool> {
    Ok(end_of(path)? == End::CutOff)
}

/// The same, or the file has no index yet. Cameras write that last.
pub fn is_incomplete(path: &Path) -> io::Result<bool> {
    Ok(end_of(path)? != End::Complete)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Complete,
    CutOff,
    /// No player can open the file.
    WithoutIndex,
}

fn end_of(path: &Path) -> io::Result<End> {
    let mut file = File::open(path)?;
    let size = file.metadata()?.len();
    let mut at = 0_u64;
    let mut is_mp4 = false;
    let mut has_index = false;
    while at.saturating_add(16) <= size {
        let mut head = [0; 16];
        file.seek(SeekFrom::Start(at))?;
        file.read_exact(&mut head)?;
        is_mp4 |= head[4..8] == *b"ftyp";
        let [.., a, b, c, d, e, f, g, h] = head;
        let length = match u32::from_be_bytes([head[0], head[1], head[2], head[3]]) {
            1 => u64::from_be_bytes([a, b, c, d, e, f, g, h]),
            length => u64::from(length),
        };
        // A length of 0 reaches to the end of the file, and smaller ones than a header are invalid.
        if !is_mp4 || length < 8 {
            break;
        }
        at = at.saturating_add(length);
        if at > size {
            if has_index && DATA.contains(&&head[4..8]) {
                return Ok(End::CutOff);
            }
            break;
        }
        has_index |= head[4..8] == *b"moov";
    }
    Ok(if is_mp4 && !has_index { End::WithoutIndex } else { End::Complete })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(kind: &[u8], bytes: usize) -> Vec<u8> {
        let length = u32::try_from(bytes + 8).unwrap().to_be_bytes();
        [&length[..], kind, &vec![0; bytes]].concat()
    }

    #[test]
    fn only_files_that_end_within_their_data_are_cut_off() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.mp4");
        let whole = [part(b"ftyp", 16), part(b"moov", 100), part(b"mdat", 1_000)].concat();
        for (bytes, expected) in [
            (&whole[..], false),
            (&whole[..600], true),
            (&whole[..60], false),
            (&[&whole[..], b"a program appended this text"].concat(), false),
            (b"\x1aE\xdf\xa3 another format, which is longer", false),
            (b"", false),
        ] {
            std::fs::write(&file, bytes).unwrap();
            assert_eq!(is_cut_off(&file).unwrap(), expected, "{} bytes", bytes.len());
        }
    }
}
