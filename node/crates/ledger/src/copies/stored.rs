//! Set of the captures of which a node has complete copies in a group. The parent module explains marks, shelves and
//! prints.

use horahora_protocol::{
    Cid,
    holdings::{PRINT, SHELVES, mark, print, read, shelf, write},
    limits,
    step_limit::StepLimit,
};
use serde_bytes::ByteBuf;

/// Shelf as sent to another node: its number and its marks.
pub type SentShelf = (u8, ByteBuf);

/// Sorted marks of each shelf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StoredCaptures(Vec<Vec<u64>>);

impl Default for StoredCaptures {
    fn default() -> Self {
        Self(vec![Vec::new(); SHELVES])
    }
}

impl StoredCaptures {
    /// Reads the form stored in the database. An unreadable shelf becomes empty; the node's next report restores it.
    pub(super) fn from_stored(shelves: &[ByteBuf]) -> Self {
        let read = |(number, marks): (usize, &ByteBuf)| read(number, marks).unwrap_or_default();
        let mut shelves: Vec<_> = shelves.iter().enumerate().map(read).collect();
        shelves.resize(SHELVES, Vec::new());
        Self(shelves)
    }

    pub(super) fn to_stored(&self) -> Vec<ByteBuf> {
        self.0.iter().map(|shelf| ByteBuf::from(write(shelf))).collect()
    }

    pub(super) fn contains(&self, capture: &Cid) -> bool {
        let mark = mark(capture);
        self.0[shelf(mark)].binary_search(&mark).is_ok()
    }

    /// Adds or removes a capture. Returns whether anything changed.
    pub(super) fn set(&mut self, capture: &Cid, is_stored: bool) -> bool {
        let mark = mark(capture);
        let shelf = &mut self.0[shelf(mark)];
        match (shelf.binary_search(&mark), is_stored) {
            // Captures beyond the limit are not reported. The group then makes one copy more than necessary.
            (Err(_), true) if shelf.len() >= limits::SHELF_BYTES / PRINT => return false,
            (Err(place), true) => shelf.insert(place, mark),
            (Ok(place), false) => _ = shelf.remove(place),
            (Ok(_), true) | (Err(_), false) => return false,
        }
        true
    }

    /// The marks that only one of the two sets has.
    pub(super) fn difference(&self, other: &Self) -> Vec<u64> {
        let mut marks = Vec::new();
        for (one, other) in self.0.iter().zip(&other.0).filter(|(one, other)| one != other) {
            marks.extend(one.iter().filter(|mark| other.binary_search(mark).is_err()));
            marks.extend(other.iter().filter(|mark| one.binary_search(mark).is_err()));
        }
        marks
    }

    pub(super) fn count(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }

    /// Prints of all shelves, concatenated.
    pub(super) fn prints(&self) -> Vec<u8> {
        self.0.iter().flat_map(|shelf| print(shelf)).collect()
    }

    /// Shelves whose prints differ from these, until their bytes reach the limit.
    pub(super) fn shelves_unlike(&self, prints: &[u8], limit: &StepLimit) -> Vec<SentShelf> {
        let (mut bytes, mut told) = (0, Vec::new());
        for (number, shelf) in (0..=u8::MAX).zip(&self.0) {
            let known = prints.get(place_of(number)).unwrap_or(&[0; PRINT]);
            if known != print(shelf) && bytes < limit.get() {
                let marks = write(shelf);
                bytes += marks.len();
                told.push((number, ByteBuf::from(marks)));
            }
        }
        told
    }

    /// Returns a copy with these shelves replaced, or `None` if the print of one does not match.
    pub(super) fn with_shelves(&self, shelves: &[SentShelf], prints: &[u8]) -> Option<Self> {
        let mut next = self.clone();
        for (number, marks) in shelves {
            let at = usize::from(*number);
            let marks = read(at, marks)?;
            if prints.get(place_of(*number))? != print(&marks) {
                return None;
            }
            next.0[at] = marks;
        }
        Some(next)
    }
}

/// Position of a shelf's print in the list of all prints.
fn place_of(shelf: u8) -> std::ops::Range<usize> {
    let at = usize::from(shelf) * PRINT;
    at..at + PRINT
}
