//! CAR files: many blocks in one file, which IPFS tools can read.
//!
//! Source: CARv1 specification (ipld.io/specs/transport/car/carv1). A file has a DAG-CBOR header and then sections
//! with one block each. Before the header and before each section is its length as an unsigned LEB128 number.

use serde::{Deserialize, Serialize};
use thiserror::Error;
use unsigned_varint::{decode, encode};

use crate::{codec::Cid, limits};

/// Media type of CAR files.
pub const MEDIA_TYPE: &str = "application/vnd.ipld.car";

#[derive(Debug, Serialize, Deserialize)]
struct Header {
    #[serde(default)]
    roots: Vec<cid::Cid>,
    version: u64,
}

/// Why a CAR file could not be read.
#[derive(Debug, Error, PartialEq, Eq)]
pub enum CarError {
    /// Not a CAR file.
    #[error("this is not a CAR file")]
    Malformed,
    /// A CAR file of another version.
    #[error("this is a CAR file of version {0}; only version 1 can be read")]
    Version(u64),
    /// A block is larger than any that Horahora uses.
    #[error("a block of the CAR file is too large: {0} bytes")]
    TooLarge(u64),
    /// The file ends within a section.
    #[error("the CAR file is incomplete")]
    Cut,
}

/// The start of a CAR file with these roots.
#[must_use]
pub fn header(roots: &[Cid]) -> Vec<u8> {
    let roots = roots.iter().copied().map(Into::into).collect();
    let header = crate::codec::encode(&Header { roots, version: 1 });
    [length(header.len()), header].concat()
}

/// The start of a section: its length and the block's address. The block's bytes follow.
#[must_use]
pub fn section(cid: &Cid, bytes: usize) -> Vec<u8> {
    let cid = cid.to_bytes();
    [length(cid.len() + bytes), cid].concat()
}

fn length(bytes: usize) -> Vec<u8> {
    encode::usize(bytes, &mut encode::usize_buffer()).to_vec()
}

/// A part of a CAR file.
#[derive(Debug, PartialEq, Eq)]
pub enum Part {
    /// The roots that the header names. Addresses of kinds that Horahora does not use are left out.
    Roots(Vec<Cid>),
    /// A block whose bytes match its address.
    Block(Cid, Vec<u8>),
    /// A block whose bytes do not match its address.
    Damaged(Cid),
}

/// Reads a CAR file that arrives in pieces of any size. Skips blocks with addresses of kinds that Horahora does not
/// use.
#[derive(Debug, Default)]
pub struct Reader {
    bytes: Vec<u8>,
    begun: bool,
}

impl Reader {
    /// Adds the next piece of the file.
    pub fn push(&mut self, piece: &[u8]) {
        self.bytes.extend_from_slice(piece);
    }

    /// The next part of the file, or `None` until more of the file is pushed.
    ///
    /// # Errors
    /// If the data is not a valid CAR file.
    pub fn next_part(&mut self) -> Result<Option<Part>, CarError> {
        while let Some(section) = self.section()? {
            if !self.begun {
                self.begun = true;
                return roots(&section).map(Some);
            }
            let mut rest = section.as_slice();
            let cid = cid::Cid::read_bytes(&mut rest).map_err(|_| CarError::Malformed)?;
            let Ok(cid) = Cid::try_from(cid) else { continue };
            return Ok(Some(match cid.matches(rest) {
                true => Part::Block(cid, rest.to_vec()),
                false => Part::Damaged(cid),
            }));
        }
        Ok(None)
    }

    /// Checks that the file is complete. Call it after the last piece.
    ///
    /// # Errors
    /// [`CarError::Cut`] if more data is expected.
    pub fn end(&self) -> Result<(), CarError> {
        if self.begun && self.bytes.is_empty() { Ok(()) } else { Err(CarError::Cut) }
    }

    fn section(&mut self) -> Result<Option<Vec<u8>>, CarError> {
        let (length, rest) = match decode::u64(&self.bytes) {
            Ok((length, rest)) => (length, rest.len()),
            Err(decode::Error::Insufficient) => return Ok(None),
            Err(_) => return Err(CarError::Malformed),
        };
        let max = if self.begun { limits::BLOB_BYTES + limits::CID_BYTES } else { limits::CAR_HEADER_BYTES };
        let length = match usize::try_from(length) {
            Ok(length) if length <= max => length,
            _ if self.begun => return Err(CarError::TooLarge(length)),
            // A file of another format can begin with any number, so a large one here does not mean a large block.
            _ => return Err(CarError::Malformed),
        };
        if rest < length {
            return Ok(None);
        }
        let begins = self.bytes.len() - rest;
        let after = self.bytes.split_off(begins + length);
        let mut section = std::mem::replace(&mut self.bytes, after);
        section.drain(..begins);
        Ok(Some(section))
    }
}

fn roots(header: &[u8]) -> Result<Part, CarError> {
    let header: Header = serde_ipld_dagcbor::from_slice(header).map_err(|_| CarError::Malformed)?;
    if header.version != 1 {
        return Err(CarError::Version(header.version));
    }
    Ok(Part::Roots(header.roots.into_iter().filter_map(|cid| cid.try_into().ok()).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Codec;

    fn parts(file: &[u8], step: usize) -> Result<Vec<Part>, CarError> {
        let (mut reader, mut parts) = (Reader::default(), Vec::new());
        for piece in file.chunks(step) {
            reader.push(piece);
            while let Some(part) = reader.next_part()? {
                parts.push(part);
            }
        }
        reader.end().map(|()| parts)
    }

    #[test]
    fn files_are_read_in_pieces_of_any_size() {
        let (one, two) = (vec![7; 300], Vec::new());
        let [first, second] = [&one, &two].map(|bytes| Cid::of(Codec::Raw, bytes));
        let mut file = header(&[second]);
        for (cid, bytes) in [(&first, &one), (&second, &two), (&second, &one)] {
            file.extend([section(cid, bytes.len()), bytes.clone()].concat());
        }
        let wanted =
            || vec![Part::Roots(vec![second]), Part::Block(first, one.clone()), Part::Block(second, vec![])];
        for step in [1, 100, 10_000] {
            let read = parts(&file, step).unwrap();
            assert_eq!(read[..3], wanted());
            assert_eq!(read[3], Part::Damaged(second));
        }
        assert_eq!(parts(&file[..file.len() - 1], 64), Err(CarError::Cut));
        assert_eq!(parts(b"", 1), Err(CarError::Cut));
    }

    #[test]
    fn files_of_other_programs_are_read_or_rejected_with_a_reason() {
        // The specification's example of an empty file: `{"roots": [], "version": 1}`.
        let header = b"\xa2eroots\x80gversion\x01";
        let file = [&[u8::try_from(header.len()).unwrap()], header.as_slice()].concat();
        assert_eq!(parts(&file, 3).unwrap(), [Part::Roots(vec![])]);
        // A raw block with a SHA-256 hash, as IPFS uses it.
        let hash = [&[0x01, 0x55, 0x12, 0x20], [9; 32].as_slice()].concat();
        let foreign = [file.clone(), vec![38], hash, b"hi".to_vec()].concat();
        assert_eq!(parts(&foreign, 3).unwrap(), [Part::Roots(vec![])]);
        assert_eq!(parts(b"\x0a\xa1gversion\x02", 64), Err(CarError::Version(2)));
        assert_eq!(parts(b"RIFF....WAVE", 64), Err(CarError::Cut));
        assert_eq!(parts(&[0xff; 64], 64), Err(CarError::Malformed));
        let endless = [file, vec![0xff, 0xff, 0xff, 0xff, 0x0f]].concat();
        assert!(matches!(parts(&endless, 64), Err(CarError::TooLarge(_))));
    }
}
