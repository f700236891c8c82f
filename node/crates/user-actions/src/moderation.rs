//! Moderation on this node: blocks and takedowns, trust in the lists of other nodes, reports by users, and the moderation log.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::Timestamp;
use horahora_storage::{
    db::{Store, StoreError},
    tables::{ACTIONS, ActionRow, aged_key},
};
use horahora_system::clock;

mod measures;
mod reports;

pub use measures::{Decision, List, MAX_TRUST, MeasureError, Measures};
pub use reports::{About, KINDS, ReportError, Reporter};

/// Maximum length of a reason or log entry in characters.
const LETTERS: usize = 500;

/// Handle to the reports and the moderation log. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Moderation {
    store: Store,
    visitors: Arc<reports::Visitors>,
}

impl Moderation {
    #[must_use]
    pub fn new(store: Store) -> Self {
        Self { store, visitors: Arc::new(reports::Visitors::new()) }
    }

    /// Adds an entry to the moderation log. `said` contains the text in each language, by language code.
    pub fn note(&self, who: &str, said: BTreeMap<String, String>) -> Result<(), StoreError> {
        self.note_at(clock::now(), clock::random(), who, said)
    }

    /// Adds an entry, or replaces the one with the same time and `suffix`.
    pub fn note_at(
        &self,
        at: Timestamp,
        suffix: [u8; 4],
        who: &str,
        said: BTreeMap<String, String>,
    ) -> Result<(), StoreError> {
        let mut said: BTreeMap<_, _> = said.into_iter().map(|(lang, what)| (lang, cut(&what))).collect();
        let row = ActionRow { at, who: who.to_owned(), what: said.remove("en").unwrap_or_default(), said };
        self.store.put(&ACTIONS, &aged_key(row.at, &suffix), &row)
    }

    /// Entries of the moderation log with their keys, newest first. Starts after the key `after`.
    pub fn log(&self, after: Option<&[u8]>, limit: usize) -> Result<Vec<(Vec<u8>, ActionRow)>, StoreError> {
        self.store.scan(&ACTIONS, b"", after, limit)
    }
}

fn cut(text: &str) -> String {
    let letters = text.trim().chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    letters.take(LETTERS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_are_in_the_moderation_log() {
        let dir = tempfile::tempdir().unwrap();
        let book = Moderation::new(Store::open(dir.path()).unwrap());
        for what in ["one", "two", "three"] {
            let message =
                [("en", what), ("ja", "何か")].map(|(lang, what)| (lang.to_owned(), what.to_owned()));
            book.note("ada", message.into()).unwrap();
        }
        let log = book.log(None, 2).unwrap();
        assert_eq!(log.len(), 2);
        assert!(log.iter().all(|(_, row)| row.what.is_ascii() && row.said["ja"] == "何か"));
        assert_eq!(book.log(Some(&log[1].0), 5).unwrap().len(), 1);
    }
}
