//! Removes the secrets from an info.json that yt-dlp has attached to a Matroska file. Whoever gets a video gets its original,
//! and any audience can widen later, so an archived original never has them.
//!
//! The attachment keeps its length. No other byte moves, so the index and all streams stay as they are.

use std::{
    fs::{File, OpenOptions},
    io::{self, BufRead, BufReader, Read, Seek},
    os::unix::fs::FileExt,
    path::Path,
};

use horahora_system::{damaged_json, tracking};

use super::info::{INFO_BYTES, without_secrets};

// Element IDs of RFC 8794 and RFC 9559.
const EBML: u64 = 0x1A45_DFA3;
const SEGMENT: u64 = 0x1853_8067;
const ATTACHMENTS: u64 = 0x1941_A469;
const ATTACHED_FILE: u64 = 0x61A7;
const FILE_DATA: u64 = 0x465C;
const CRC: u64 = 0xBF;
const VOID: u8 = 0xEC;
/// An info.json has at least one of these fields.
const INFO_FIELDS: [&str; 3] = ["extractor", "extractor_key", "webpage_url"];

/// Bytes that replace as many bytes of a file.
#[derive(Debug)]
pub(super) struct Patch {
    offset: u64,
    bytes: Vec<u8>,
}

/// Returns the changes that remove the secrets of a file. Empty if it has none.
pub(super) fn find_patches(path: &Path) -> io::Result<Vec<Patch>> {
    let file = File::open(path)?;
    let file_bytes = file.metadata()?.len();
    let mut reader = BufReader::new(file);
    let (mut patches, mut checksums) = (Vec::new(), Vec::new());
    let (mut offset, mut attachments_end) = (0_u64, 0_u64);
    while let Some((id, size)) = read_header(&mut reader)? {
        if offset == 0 && id != EBML {
            break;
        }
        let start = reader.stream_position()?;
        let mut next = start + size;
        match id {
            SEGMENT | ATTACHED_FILE => next = start,
            ATTACHMENTS => (attachments_end, next) = (next, start),
            // A checksum of the old content would be wrong.
            CRC if offset < attachments_end => checksums.push(Patch { offset, bytes: vec![VOID] }),
            FILE_DATA if reader.fill_buf()?.starts_with(b"{") => {
                let mut json = Vec::new();
                reader.by_ref().take(size.min(INFO_BYTES)).read_to_end(&mut json)?;
                patches.extend(cleaned(&json).map(|bytes| Patch { offset: start, bytes }));
            }
            _ => {}
        }
        // The sizes in a damaged file can exceed the largest offset of its file system.
        if next >= file_bytes {
            break;
        }
        let distance = next - reader.stream_position()?;
        reader.seek_relative(i64::try_from(distance).map_err(io::Error::other)?)?;
        offset = next;
    }
    if !patches.is_empty() {
        patches.extend(checksums);
    }
    Ok(patches)
}

/// Writes a changed copy of a file. If both paths are equal, the file itself changes.
pub(super) fn write_patched(file: &Path, copy: &Path, patches: &[Patch]) -> io::Result<()> {
    if file != copy {
        io::copy(&mut File::open(file)?, &mut File::create(copy)?)?;
    }
    let copy = OpenOptions::new().write(true).open(copy)?;
    patches.iter().try_for_each(|patch| copy.write_all_at(&patch.bytes, patch.offset))
}

/// Returns an info.json of the same length without secrets. `None` for other data, and if there is nothing to remove.
fn cleaned(json: &[u8]) -> Option<Vec<u8>> {
    let (fields, damage) = damaged_json::object(json).ok()?;
    if damage.is_none() && !INFO_FIELDS.iter().any(|name| fields.contains_key(*name)) {
        return None;
    }
    let clean = without_secrets(fields.clone());
    if damage.is_none() && clean.as_object() == Some(&fields) {
        return None;
    }
    let bytes = clean.to_string().into_bytes();
    let mut bytes = tracking::remove_in_json(&bytes).unwrap_or(bytes);
    if bytes.len() > json.len() {
        bytes = b"{}".to_vec();
    }
    bytes.resize(json.len(), b' ');
    Some(bytes)
}

/// Reads the ID and the size of an element. An unknown size, as in recordings, counts as 0, so that the children are read next.
fn read_header(reader: &mut impl BufRead) -> io::Result<Option<(u64, u64)>> {
    let Some(id) = read_number(reader)? else { return Ok(None) };
    let Some(size) = read_number(reader)? else { return Ok(None) };
    let marker = 1_u64 << size.ilog2();
    let size = size - marker;
    Ok(Some((id, if size == marker - 1 { 0 } else { size })))
}

/// Reads a number of variable length, including the bit that marks its length. `None` at the end, and for an invalid number.
fn read_number(reader: &mut impl BufRead) -> io::Result<Option<u64>> {
    let Some(first) = reader.fill_buf()?.first().copied().filter(|first| *first != 0) else {
        return Ok(None);
    };
    let mut bytes = [0_u8; 8];
    match reader.read_exact(&mut bytes[7 - first.leading_zeros() as usize..]) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        read => read.map(|()| Some(u64::from_be_bytes(bytes))),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const INFO: &str = r#"{"extractor": "b", "formats": [{"ext": "mp4", "cookies": "SECRET"}], "id": "a", "playlist_id": "SECRET"}"#;
    const CLUSTER: &[u8] = b"\x1f\x43\xb6\x75\x83\xa3\x81\x01";
    const OPEN_CLUSTER: &[u8] = b"\x1f\x43\xb6\x75\xff\xa3\x81\x01";

    fn element(id: &[u8], content: &[u8]) -> Vec<u8> {
        let size = 0x4000_u16 + u16::try_from(content.len()).unwrap();
        [id, &size.to_be_bytes()[..], content].concat()
    }

    fn matroska(before: &[u8], checksum_id: u8, attachment: &str) -> Vec<u8> {
        let file = element(b"\x61\xa7", &element(b"\x46\x5c", attachment.as_bytes()));
        let attachments = element(b"\x19\x41\xa4\x69", &[element(&[checksum_id], b"1234"), file].concat());
        [&b"\x1a\x45\xdf\xa3\x80\x18\x53\x80\x67\xff"[..], before, &attachments[..], CLUSTER].concat()
    }

    /// `None` if the file needs no change.
    fn patched(bytes: &[u8]) -> Option<Vec<u8>> {
        let dir = tempfile::tempdir().unwrap();
        let (file, copy) = (dir.path().join("a.mkv"), dir.path().join("b.mkv"));
        fs::write(&file, bytes).unwrap();
        let patches = find_patches(&file).unwrap();
        write_patched(&file, &copy, &patches).unwrap();
        assert_eq!(fs::read(file).unwrap(), bytes, "the user's file is not changed");
        (!patches.is_empty()).then(|| fs::read(copy).unwrap())
    }

    #[test]
    fn only_the_secrets_and_their_checksum_change() {
        let clean = r#"{"extractor":"b","formats":[{"ext":"mp4"}],"id":"a"}"#;
        let clean = format!("{clean:width$}", width = INFO.len());
        for before in [&b""[..], CLUSTER, OPEN_CLUSTER] {
            assert_eq!(patched(&matroska(before, 0xBF, INFO)), Some(matroska(before, VOID, &clean)));
        }
    }

    #[test]
    fn files_without_secrets_are_not_copied() {
        for attachment in ["a font", r#"{"url": "a"}"#, r#"{"id": "a", "extractor": "b"}"#] {
            assert_eq!(patched(&matroska(b"", 0xBF, attachment)), None, "{attachment}");
        }
        assert_eq!(patched(b"\0\0\0\x18ftypisom"), None);
    }

    #[test]
    fn a_file_that_is_cut_off_keeps_no_secret() {
        let whole = matroska(CLUSTER, 0xBF, INFO);
        for length in 0..whole.len() {
            let stored = patched(&whole[..length]).unwrap_or_else(|| whole[..length].to_vec());
            assert_eq!(stored.len(), length);
            assert!(!String::from_utf8_lossy(&stored).contains("SECRET"), "{length}");
        }
    }
}
