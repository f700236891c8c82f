//! Moderation decisions that a node shares with others. All measures of a node together are its shared blocklist.
//! Each node chooses the lists that it trusts and how many of them must agree.

use serde::{Deserialize, Serialize};

use crate::{
    codec::{self, Cid},
    id::{NodeId, VideoId},
    limits,
    time::Timestamp,
};

/// The body of a feed entry of the kind `measure`: a moderator of the writing node hides or takes down something. A
/// node's latest measure against a target counts, and of equally late ones the stronger one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measure {
    /// Format version: 1.
    pub v: u8,
    /// Time of the decision.
    pub at: Timestamp,
    /// The video, creator, person or node that it affects.
    pub target: Target,
    /// The action.
    pub action: Action,
    /// The reason, at most [`limits::REASON_BYTES`].
    pub reason: String,
}

/// The target of a measure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Target {
    /// One video.
    Video(VideoId),
    /// All videos of a creator.
    Creator {
        /// The site, at most [`limits::SITE_ID_BYTES`].
        site: String,
        /// The site's id of the creator, at most [`limits::NAME_BYTES`].
        id: String,
    },
    /// Everything that a person writes.
    Person(NodeId),
    /// Everything that a node archives, and everything that people with an account there write.
    Node(NodeId),
}

/// The action against a target, from weakest to strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// No action. Withdraws an earlier one.
    Lift,
    /// Only moderators can see it.
    Hide,
    /// Nobody can see it, and it is not sent to other nodes.
    TakeDown,
}

/// The body of a feed entry of the kind `tags`: moderators correct the tags of videos. The latest change of each tag
/// of a video counts, and of equally late ones that of the greater node id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tags {
    /// Format version: 1.
    pub v: u8,
    /// The videos, at most [`limits::SUBJECTS`].
    pub videos: Vec<VideoId>,
    /// Tags to add; at most [`limits::TAGS`], each at most [`limits::NAME_BYTES`].
    pub add: Vec<String>,
    /// Tags to remove, with the same limits.
    pub remove: Vec<String>,
}

/// The body of a feed entry of the kind `adult-mark`: a node marks a video as adult, or clears marks. A clearing ends the
/// writer's marks that are not later. That of an admin ends those of all members, unless it is a repetition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdultMark {
    /// Format version: 1.
    pub v: u8,
    /// Time of the decision.
    pub at: Timestamp,
    /// The video.
    pub video: VideoId,
    /// False for a clearing.
    pub is_adult: bool,
    /// Whether the writer only repeats the state of another group. Its own decisions count separately.
    pub is_repeated: bool,
}

/// The body of a feed entry of the kind `ratings`: a member has read the metadata of captures of the group. It names no video, so
/// it need not be withheld after a withdrawal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ratings {
    /// Format version: 1.
    pub v: u8,
    /// The captures of videos that their site marks as adult.
    pub adult: Vec<Cid>,
    /// The captures of other videos. Both lists together have at most [`limits::RATED`].
    pub general: Vec<Cid>,
}

impl Ratings {
    /// The kind of the entry.
    pub const KIND: &'static str = "ratings";

    /// The body for captures, each with whether it is adult.
    #[must_use]
    pub fn of(captures: &[(Cid, bool)]) -> Self {
        let with = |is_adult| captures.iter().filter(|one| one.1 == is_adult).map(|one| one.0).collect();
        Self { v: 1, adult: with(true), general: with(false) }
    }

    /// All captures, each with whether it is adult.
    pub fn captures(&self) -> impl Iterator<Item = (Cid, bool)> {
        let adult = self.adult.iter().map(|capture| (*capture, true));
        adult.chain(self.general.iter().map(|capture| (*capture, false)))
    }

    /// Whether the lists are within their limit.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        self.adult.len() + self.general.len() <= limits::RATED
    }
}

impl Tags {
    /// Whether all lists and texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        let tags = |tags: &Vec<String>| {
            tags.len() <= limits::TAGS && tags.iter().all(|tag| tag.len() <= limits::NAME_BYTES)
        };
        self.videos.len() <= limits::SUBJECTS && tags(&self.add) && tags(&self.remove)
    }
}

impl Measure {
    /// Whether all texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        let target = match &self.target {
            Target::Creator { site, id } => {
                site.len() <= limits::SITE_ID_BYTES && id.len() <= limits::NAME_BYTES
            }
            Target::Video(_) | Target::Person(_) | Target::Node(_) => true,
        };
        target && self.reason.len() <= limits::REASON_BYTES
    }
}

impl Target {
    /// A short unique id of the target: the address of its encoded form.
    #[must_use]
    pub fn address(&self) -> Cid {
        codec::block(self).0
    }
}

impl Action {
    /// The action's name in JSON and in forms.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lift => "lift",
            Self::Hide => "hide",
            Self::TakeDown => "take-down",
        }
    }
}

/// The action that follows for a target from the trusted blocklists, each with its weight. It is the strongest action
/// for which the weights of all lists that ask for at least this action reach the threshold.
#[must_use]
pub fn outcome(words: impl IntoIterator<Item = (Action, u32)>, threshold: u32) -> Action {
    let (mut hide, mut take_down) = (0_u32, 0_u32);
    for (action, weight) in words {
        if action >= Action::Hide {
            hide = hide.saturating_add(weight);
        }
        if action >= Action::TakeDown {
            take_down = take_down.saturating_add(weight);
        }
    }
    match threshold.max(1) {
        threshold if take_down >= threshold => Action::TakeDown,
        threshold if hide >= threshold => Action::Hide,
        _ => Action::Lift,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_strongest_action_with_enough_weight_counts() {
        let [lift, hide, down] = [Action::Lift, Action::Hide, Action::TakeDown];
        for (reports, threshold, expected) in [
            (vec![], 1, lift),
            (vec![(hide, 1)], 2, lift),
            (vec![(hide, 1), (lift, 5)], 2, lift),
            (vec![(hide, 1), (hide, 1)], 2, hide),
            (vec![(hide, 1), (down, 1)], 2, hide),
            (vec![(down, 1), (down, 1), (hide, 1)], 2, down),
            (vec![(down, 2)], 2, down),
            (vec![(hide, u32::MAX), (down, u32::MAX)], u32::MAX, down),
            (vec![(hide, 0)], 0, lift),
        ] {
            assert_eq!(outcome(reports.clone(), threshold), expected, "{reports:?} of {threshold}");
        }
    }
}
