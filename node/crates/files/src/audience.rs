//! The audience that a user gives to files, as plain values.

use horahora_protocol::group::GroupId;
use serde::{Deserialize, Serialize};

/// The audience of the new files of an import or an upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileAudience {
    OnlyMe,
    Household,
    /// A private group.
    Friends(GroupId),
    /// A public group.
    Everybody(GroupId),
    /// Nobody chose one, so the setting `publish` decides.
    Unchosen,
}

impl FileAudience {
    /// Whether no other node gets the files.
    #[must_use]
    pub fn is_private(self) -> bool {
        matches!(self, Self::OnlyMe | Self::Household)
    }

    /// The group that shares the files.
    #[must_use]
    pub fn group(self) -> Option<GroupId> {
        match self {
            Self::Friends(group) | Self::Everybody(group) => Some(group),
            Self::OnlyMe | Self::Household | Self::Unchosen => None,
        }
    }

    /// The audience of a file for which a user chose `limit` earlier. It is never wider than `limit`.
    #[must_use]
    pub fn within(self, limit: Self) -> Self {
        match (self, limit) {
            (Self::OnlyMe, _) | (_, Self::OnlyMe) => Self::OnlyMe,
            (Self::Household, _) | (_, Self::Household) | (Self::Unchosen, Self::Friends(_)) => {
                Self::Household
            }
            (_, Self::Friends(_)) => limit,
            (_, Self::Everybody(_) | Self::Unchosen) => self,
        }
    }
}

/// The audience of an import or an upload, and its origin.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileChoice {
    pub audience: FileAudience,
    /// Whether the user named it. A default applies only to videos that are new.
    pub is_named: bool,
}

impl FileChoice {
    /// The choice for a file with a narrower audience of its own. The user did not name that one.
    #[must_use]
    pub fn within(self, limit: FileAudience) -> Self {
        let audience = self.audience.within(limit);
        Self { audience, is_named: self.is_named && audience == self.audience }
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::{FileAudience::*, *};

    #[test]
    fn an_earlier_choice_only_narrows() {
        let [family, club, public] = [b"a", b"b", b"c"].map(|name| Cid::of(Codec::DagCbor, name));
        let limits = [OnlyMe, Household, Friends(family), Everybody(public), Unchosen];
        for (audience, expected) in [
            (OnlyMe, [OnlyMe; 5]),
            (Household, [OnlyMe, Household, Household, Household, Household]),
            (Friends(club), [OnlyMe, Household, Friends(family), Friends(club), Friends(club)]),
            (Everybody(public), [OnlyMe, Household, Friends(family), Everybody(public), Everybody(public)]),
            (Unchosen, [OnlyMe, Household, Household, Unchosen, Unchosen]),
        ] {
            let found: [FileAudience; 5] = limits.map(|limit| audience.within(limit));
            assert_eq!(found, expected, "{audience:?}");
        }
    }
}
