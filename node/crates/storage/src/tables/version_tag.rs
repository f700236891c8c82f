//! The mark of a capture that was made from a changed file. Signed formats take no new field, so it is an entry among the tools.

use std::collections::BTreeMap;

use horahora_protocol::Cid;
use serde::{Deserialize, Serialize};

/// The place of a capture among the versions of one file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionTag {
    /// The file as it was first imported has the number 1.
    pub number: u32,
    /// Number of the version with which video and audio last changed.
    pub edit: u32,
    /// The capture of the file as it was first imported.
    pub first: Cid,
}

impl VersionTag {
    /// The name of the entry.
    pub const KEY: &'static str = "file-version";

    /// The place of a capture without a tag.
    #[must_use]
    pub fn of_first(capture: Cid) -> Self {
        Self { number: 1, edit: 1, first: capture }
    }

    /// Reads the tag from the tools of a manifest or an entry. An invalid one counts as none.
    #[must_use]
    pub fn read(tools: &BTreeMap<String, String>) -> Option<Self> {
        let mut parts = tools.get(Self::KEY)?.split(' ');
        let number = parts.next()?.parse().ok()?;
        let edit = parts.next()?.parse().ok()?;
        let first = parts.next()?.parse().ok()?;
        (number > 1 && (1..=number).contains(&edit)).then_some(Self { number, edit, first })
    }

    pub fn write(self, tools: &mut BTreeMap<String, String>) {
        tools.insert(Self::KEY.to_owned(), format!("{} {} {}", self.number, self.edit, self.first));
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn only_valid_tags_are_read() {
        let first = Cid::of(Codec::DagCbor, b"first");
        let tag = VersionTag { number: 3, edit: 2, first };
        let mut tools = BTreeMap::new();
        assert_eq!(VersionTag::read(&tools), None);
        tag.write(&mut tools);
        assert_eq!(VersionTag::read(&tools), Some(tag));
        for numbers in ["1 1", "2 3", "2 0", "2", "-2 1", "99999999999 1"] {
            tools.insert(VersionTag::KEY.to_owned(), format!("{numbers} {first}"));
            assert_eq!(VersionTag::read(&tools), None, "{numbers}");
        }
    }
}
