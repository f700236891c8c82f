//! Finds the texts in a file: the file itself, or the content of a ZIP or tar archive, a database or a binary property list.
//! Python's standard library reads the last two, and every node has Python for yt-dlp.

use std::{
    cell::Cell,
    fs::File,
    io::{self, BufReader, ErrorKind, Read, Seek, SeekFrom},
    path::PathBuf,
    time::Duration,
};

use flate2::read::MultiGzDecoder;
use horahora_protocol::Timestamp;
use horahora_system::{
    clock,
    process::{Invocation, ProcessError},
    read_text::TextStream,
};
use tempfile::NamedTempFile;
use tokio::runtime::Handle;
use zip::{ZipArchive, result::ZipError};

use super::error::{FileError, MAX_FILE_BYTES, MAX_READ_MINUTES};

const SCRIPT: &str = include_str!("packed.py");
/// Maximum size of a property list, and of the text from Python. This is enough for a history of 200,000 videos.
const MAX_CONVERTED_BYTES: usize = 32 << 20;
/// Maximum number of files in an archive, and the size of a ZIP archive's list of them, which has to be in memory.
const MAX_FILES: usize = 50_000;
const MAX_ZIP_LIST_BYTES: u64 = 8 << 20;
/// The last record of a ZIP archive, and its maximum distance from the end (APPNOTE.TXT, section 4.3.16).
const ZIP_END: &[u8] = b"PK\x05\x06";
const ZIP_END_BYTES: u64 = 22 + 0xffff;
/// Maximum size of the record with a long name in a tar archive.
const MAX_NAME_BYTES: u64 = 8 << 10;
/// Number of bytes that show the format of a file: one block of a tar archive.
const START_BYTES: u64 = 512;
const TEXT_EXTENSIONS: [&str; 9] = ["csv", "db", "html", "json", "opml", "plist", "txt", "webloc", "xml"];

const TOO_MANY_FILES: FileError = FileError::TooMany { what: "files", limit: MAX_FILES };

/// The means to read databases and property lists.
#[derive(Debug)]
pub struct Unpacker {
    /// Python, if it is installed.
    pub python: Option<PathBuf>,
    /// Folder for temporary files.
    pub folder: PathBuf,
}

/// Receives a text, with its name if it is part of an archive.
type Visit<'a> = dyn FnMut(Option<&str>, &mut TextStream<'_>) -> Result<(), FileError> + 'a;

#[derive(PartialEq)]
enum Format {
    Zip,
    Gzip,
    Tar,
    Database,
    PropertyList,
    Text,
}

impl Format {
    fn of(start: &[u8]) -> Self {
        match start {
            [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] => Self::Zip,
            [0x1f, 0x8b, ..] => Self::Gzip,
            _ if start.get(257..263).is_some_and(|mark| mark == b"ustar\0" || mark == b"ustar ") => Self::Tar,
            _ if start.starts_with(b"SQLite format 3\0") => Self::Database,
            _ if start.starts_with(b"bplist") => Self::PropertyList,
            _ => Self::Text,
        }
    }
}

/// Whether a file that begins with these bytes is not a text.
pub(super) fn is_packed(start: &[u8]) -> bool {
    Format::of(start) != Format::Text
}

/// Calls `visit` with each text in a file. Returns the names of the damaged files of an archive. Blocks the thread.
pub(super) fn each_text(
    mut file: File,
    unpacker: &Unpacker,
    visit: &mut Visit<'_>,
) -> Result<Vec<String>, FileError> {
    let file_bytes = file.metadata()?.len();
    file.rewind()?;
    let format = Format::of(&read_start(&mut file)?);
    file.rewind()?;
    let deadline = clock::steady().plus_ms(MAX_READ_MINUTES * 60_000);
    let mut walk =
        Walk { unpacker, visit, remaining: Cell::new(MAX_FILE_BYTES), deadline, damaged: Vec::new() };
    match format {
        Format::Zip => walk.zip(file, file_bytes)?,
        Format::Tar => walk.tar(&mut file, file_bytes)?,
        Format::Gzip => {
            let mut unpacked = MultiGzDecoder::new(file);
            let start = read_start(&mut unpacked)?;
            let mut whole = start.as_slice().chain(unpacked);
            if Format::of(&start) == Format::Tar {
                // Videos are skipped. They hardly shrink, so only a manipulated archive unpacks to more than this.
                walk.tar(&mut whole, MAX_FILE_BYTES + 2 * file_bytes)?;
            } else {
                walk.text(None, &mut whole)?;
            }
        }
        _ if file_bytes > MAX_FILE_BYTES => return Err(FileError::TooLarge),
        _ => walk.text(None, &mut file)?,
    }
    Ok(walk.damaged)
}

/// The state while one file is read.
struct Walk<'a, 'b> {
    unpacker: &'a Unpacker,
    visit: &'a mut Visit<'b>,
    /// Number of bytes that all further texts may have together.
    remaining: Cell<u64>,
    deadline: Timestamp,
    damaged: Vec<String>,
}

impl Walk<'_, '_> {
    fn zip(&mut self, mut file: File, file_bytes: u64) -> Result<(), FileError> {
        let mut end = Vec::new();
        file.seek(SeekFrom::Start(file_bytes.saturating_sub(ZIP_END_BYTES)))?;
        file.read_to_end(&mut end)?;
        if !end.windows(ZIP_END.len()).any(|bytes| bytes == ZIP_END) {
            return Err(FileError::Damaged("the end of the ZIP archive is missing".to_owned()));
        }
        let remaining = Cell::new(MAX_ZIP_LIST_BYTES);
        let opened = ZipArchive::new(Limited {
            input: BufReader::new(file),
            remaining: &remaining,
            deadline: self.deadline,
        });
        let mut archive =
            opened.map_err(|error| if remaining.get() == 0 { TOO_MANY_FILES } else { zip_error(error) })?;
        if archive.len() > MAX_FILES {
            return Err(TOO_MANY_FILES);
        }
        remaining.set(u64::MAX);
        let mut texts = Vec::new();
        for (index, name) in archive.file_names().enumerate() {
            let name = name.map_err(zip_error)?;
            texts.extend(is_text(&name).then(|| (index, name.into_owned())));
        }
        let sizes = texts.iter().filter_map(|(index, _)| Some(archive.by_index_raw(*index).ok()?.size()));
        if sizes.fold(0, u64::saturating_add) > MAX_FILE_BYTES {
            return Err(FileError::UNPACKS_TOO_LARGE);
        }
        for (index, name) in texts {
            let read = archive
                .by_index(index)
                .map_err(zip_error)
                .and_then(|mut entry| self.text(Some(&name), &mut entry));
            self.note_damage(name, read)?;
        }
        Ok(())
    }

    fn tar(&mut self, input: &mut dyn Read, max_bytes: u64) -> Result<(), FileError> {
        let remaining = Cell::new(max_bytes.saturating_add(1));
        let mut archive =
            tar::Archive::new(Limited { input, remaining: &remaining, deadline: self.deadline });
        let mut long_name = None;
        // The crate would read long names of any size into memory.
        for (number, entry) in archive.entries()?.raw(true).enumerate() {
            // Each file can have a second record for its name.
            if number >= 2 * MAX_FILES {
                return Err(TOO_MANY_FILES);
            }
            let mut entry = entry?;
            let kind = entry.header().entry_type();
            if kind.is_gnu_longname() || kind.is_pax_local_extensions() {
                let mut record = Vec::new();
                entry.take(MAX_NAME_BYTES).read_to_end(&mut record)?;
                let record = String::from_utf8_lossy(&record);
                let path = || record.lines().find_map(|line| line.split_once(' ')?.1.strip_prefix("path="));
                let name = if kind.is_gnu_longname() { Some(record.trim_end_matches('\0')) } else { path() };
                long_name = name.map(str::to_owned);
                continue;
            }
            let name =
                long_name.take().unwrap_or_else(|| String::from_utf8_lossy(&entry.path_bytes()).into_owned());
            let is_wanted = kind.is_file() && is_text(&name);
            if is_wanted && entry.size() > self.remaining.get() {
                return Err(FileError::UNPACKS_TOO_LARGE);
            }
            if is_wanted {
                let read = self.text(Some(&name), &mut entry);
                self.note_damage(name, read)?;
            }
        }
        // The checksum of gzip follows the last file.
        io::copy(&mut archive.into_inner(), &mut io::sink())?;
        Ok(())
    }

    fn text(&mut self, name: Option<&str>, input: &mut dyn Read) -> Result<(), FileError> {
        // One more byte, so that the end of a text of exactly the maximum size can be read.
        let remaining = Cell::new(self.remaining.get() + 1);
        let mut input = Limited { input, remaining: &remaining, deadline: self.deadline };
        let start = read_start(&mut input)?;
        let mut whole = start.as_slice().chain(input);
        let read = match Format::of(&start) {
            format @ (Format::Database | Format::PropertyList) => self
                .unpacker
                .convert(&mut whole, &format)
                .and_then(|text| (self.visit)(name, &mut TextStream::new(&mut text.as_slice())?)),
            _ => TextStream::new(&mut whole)
                .map_err(FileError::from)
                .and_then(|mut text| (self.visit)(name, &mut text)),
        };
        self.remaining.set(remaining.get().saturating_sub(1));
        read
    }

    /// One damaged file of an archive does not affect the others.
    fn note_damage(&mut self, name: String, read: Result<(), FileError>) -> Result<(), FileError> {
        let Err(FileError::Damaged(_)) = read else { return read };
        self.damaged.push(name);
        Ok(())
    }
}

impl Unpacker {
    fn convert(&self, input: &mut dyn Read, format: &Format) -> Result<Vec<u8>, FileError> {
        let too_large = FileError::UnpacksTooLarge { limit_mb: MAX_CONVERTED_BYTES as u64 >> 20 };
        let python = self.python.as_ref().ok_or(FileError::NoPython)?;
        let mut file = NamedTempFile::new_in(&self.folder).map_err(FileError::Io)?;
        if io::copy(input, file.as_file_mut())? > MAX_CONVERTED_BYTES as u64
            && *format == Format::PropertyList
        {
            return Err(too_large);
        }
        let script = Invocation::new(python).args(["-I", "-X", "utf8", "-c", SCRIPT]).args([file.path()]);
        let output = script.output(Duration::from_secs(MAX_READ_MINUTES * 60), MAX_CONVERTED_BYTES);
        Handle::current().block_on(output).map_err(|error| match error {
            ProcessError::TooMuchOutput(_) => too_large,
            ProcessError::TimedOut(_) => FileError::TimedOut,
            ProcessError::Start { .. } => FileError::NoPython,
            ProcessError::Failed { tail, .. } => {
                FileError::Damaged(tail.lines().last().unwrap_or_default().to_owned())
            }
            error => FileError::Io(io::Error::other(error)),
        })
    }
}

/// A reader that fails when its bytes or its time are used up. The sizes that an archive states can be wrong.
struct Limited<'a, R> {
    input: R,
    remaining: &'a Cell<u64>,
    deadline: Timestamp,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.remaining.get() == 0 {
            return Err(ErrorKind::FileTooLarge.into());
        }
        if clock::steady() > self.deadline {
            return Err(ErrorKind::TimedOut.into());
        }
        let bytes = self.input.read(into)?;
        self.remaining.set(self.remaining.get().saturating_sub(bytes as u64));
        Ok(bytes)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.input.seek(to)
    }
}

fn read_start(input: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    input.take(START_BYTES).read_to_end(&mut start)?;
    Ok(start)
}

/// Whether a file in an archive can contain links. macOS adds binary files whose names begin with `._`.
fn is_text(path: &str) -> bool {
    let name = path.rsplit(['/', '\\']).next().unwrap_or(path).to_lowercase();
    let has_extension =
        name.rsplit_once('.').is_none_or(|(_, extension)| TEXT_EXTENSIONS.contains(&extension));
    has_extension && !name.is_empty() && !name.starts_with("._")
}

fn zip_error(error: ZipError) -> FileError {
    match error {
        ZipError::Io(error) => error.into(),
        error => FileError::Damaged(error.to_string()),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::io::{Cursor, Write};

    use flate2::{Compression, write::GzEncoder};
    use zip::{ZipWriter, write::SimpleFileOptions};

    use super::*;

    pub(crate) fn zip(files: &[(&str, &str)]) -> Vec<u8> {
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in files {
            archive.start_file(*name, SimpleFileOptions::default()).unwrap();
            archive.write_all(text.as_bytes()).unwrap();
        }
        archive.finish().unwrap().into_inner()
    }

    pub(crate) fn opened(bytes: &[u8]) -> (File, Unpacker) {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(bytes).unwrap();
        (file, Unpacker { python: Some("python3".into()), folder: std::env::temp_dir() })
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
        packed.write_all(bytes).unwrap();
        packed.finish().unwrap()
    }

    fn tar(name: &str, stated_bytes: u64, text: &str) -> Vec<u8> {
        let (mut archive, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_gnu());
        header.set_size(stated_bytes);
        archive.append_data(&mut header, name, text.as_bytes()).unwrap();
        archive.into_inner().unwrap()
    }

    /// Returns `name=text` for each text, and then the names of damaged files.
    fn texts(bytes: &[u8]) -> Result<Vec<String>, FileError> {
        let ((file, unpacker), mut all) = (opened(bytes), Vec::new());
        let damaged = each_text(file, &unpacker, &mut |name, text| {
            all.push(format!("{}={}", name.unwrap_or_default(), text.peek(1_000)?.0));
            Ok(())
        })?;
        Ok([all, damaged].concat())
    }

    #[test]
    fn texts_are_found_in_all_kinds_of_archives() {
        let name =
            format!("Takeout/{}/再生履歴.json", "YouTube と YouTube Music/".repeat(5).trim_end_matches('/'));
        let zipped = zip(&[("a.mp4", "video"), ("__MACOSX/._a.json", "x"), (&name, "[1]")]);
        for archive in [zipped, tar(&name, 3, "[1]"), gzip(&tar(&name, 3, "[1]"))] {
            assert_eq!(texts(&archive).unwrap(), [format!("{name}=[1]")]);
        }
        assert_eq!(texts(&gzip(b"[1]")).unwrap(), ["=[1]"]);
    }

    #[test]
    fn archives_that_state_too_much_content_are_refused_before_unpacking() {
        let mut zipped = zip(&[("a.json", "[1]")]);
        let listed = zipped.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap();
        zipped[listed + 24..listed + 28].copy_from_slice(&(300_u32 << 20).to_le_bytes());
        for archive in [zipped, gzip(&tar("a.json", MAX_FILE_BYTES + 1, "[1]"))] {
            assert!(matches!(texts(&archive), Err(FileError::UnpacksTooLarge { limit_mb: 256 })));
        }
    }

    #[test]
    fn content_beyond_the_limit_is_refused_whatever_the_archive_states() {
        let (file, unpacker) = opened(&gzip(&[b' '; 1 << 20]).repeat(257));
        let read = each_text(file, &unpacker, &mut |_, text| {
            while let length @ 1.. = text.peek(1 << 20)?.0.len() {
                text.replace_start(length, "");
            }
            Ok(())
        });
        assert!(matches!(read, Err(FileError::UnpacksTooLarge { limit_mb: 256 })), "{read:?}");
    }

    #[test]
    fn damage_is_named() {
        let mut zipped = zip(&[("a.json", "[1]"), ("b.json", "[2]")]);
        let tgz = gzip(&tar("a.json", 3, "[1]"));
        for cut in [&zipped[..zipped.len() / 2], &tgz[..tgz.len() - 4]] {
            assert!(matches!(texts(cut), Err(FileError::Damaged(_))));
        }
        // The content of the first file follows its header of 30 bytes and its name.
        zipped[30 + "a.json".len() + 1] ^= 0xff;
        assert_eq!(texts(&zipped).unwrap(), ["b.json=[2]", "a.json"]);
    }
}
