//! A group's rules: which videos need approval, how videos are sorted and how many copies are kept. Also the verdicts
//! of its members on videos, creators and tags.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{community::Feature, copying::Exception, id::VideoId, limits, time::Timestamp};

/// The rules of a group. Any admin can change them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rules {
    /// Which videos need approval before they are downloaded.
    pub approve: Approve,
    /// Categories for sorting videos. The first one that matches a video's tags counts. At most
    /// [`limits::CATEGORIES`].
    pub categories: Vec<Category>,
    /// Which downloaded videos need approval before everybody can see them. Until then only moderators do.
    #[serde(default, skip_serializing_if = "Approve::is_never")]
    pub show: Approve,
    /// Start of the rule in `show`. Readers take it from the times of the entries with rules.
    #[serde(default, skip_serializing_if = "is_never")]
    pub show_since: Timestamp,
    /// Number of members that must approve in addition to the first one. If the group is smaller, all must.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub further: u32,
    /// Number of members that keep a copy of each capture, in addition to the one that made it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub copies: u32,
    /// Other numbers of copies for some videos. The first one that matches counts. At most [`limits::EXCEPTIONS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exceptions: Vec<Exception>,
    /// Features that are switched off for people who watch the group's videos.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub off: BTreeSet<Feature>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_never(at: &Timestamp) -> bool {
    *at == Timestamp::default()
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// Which videos need approval, before they are downloaded or before they are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Approve {
    /// No videos.
    #[default]
    Never,
    /// Videos of creators that are new to the group.
    NewCreators,
    /// All videos.
    Always,
}

/// A category of videos.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Category {
    /// Display name, at most [`limits::NAME_BYTES`].
    pub name: String,
    /// Keywords. A video belongs to the category if one of its tags contains one of them, in upper or lower case. At
    /// most [`limits::CATEGORY_WORDS`], each at most [`limits::NAME_BYTES`].
    pub words: Vec<String>,
}

/// The body of a feed entry of the kind `verdict`: a member approves or rejects videos, creators or tags.
///
/// [`crate::belonging`] has the rules for its effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Verdict {
    /// Format version: 1.
    pub v: u8,
    /// The subjects of the verdict, at most [`limits::SUBJECTS`].
    pub subjects: Vec<Subject>,
    /// The decision, which is the same for all subjects.
    pub ruling: Ruling,
    /// The reason, for the person who requested the video; at most [`limits::REASON_BYTES`].
    pub reason: String,
    /// Whether the verdict is about downloading or about showing.
    #[serde(default, skip_serializing_if = "Step::is_fetch")]
    pub step: Step,
}

/// The body of a feed entry of the kind `block`: a rejection in the step [`Step::Fetch`] that also names its reach. A verdict
/// lifts it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupBlock {
    /// Format version: 1.
    pub v: u8,
    /// The subjects, at most [`limits::SUBJECTS`].
    pub subjects: Vec<Subject>,
    /// The reason, at most [`limits::REASON_BYTES`].
    pub reason: String,
    /// The nodes that it binds.
    pub reach: Reach,
    /// Whether it also covers the videos of a creator or a tag that the group has already.
    pub covers_earlier: bool,
}

/// The nodes that a rejection binds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reach {
    /// The video does not belong in the group. Mirrors keep showing their copies.
    Group,
    /// The video must not be shown, also not by mirrors. Every verdict has this reach.
    #[default]
    Everywhere,
}

/// The step that needs approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Downloading a video.
    #[default]
    Fetch,
    /// Showing a downloaded video to everybody.
    Show,
}

/// The subject of a verdict.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    /// One video.
    Video(VideoId),
    /// All videos of a creator.
    Creator {
        /// The site, at most [`limits::SITE_ID_BYTES`].
        site: String,
        /// The site's id of the creator, at most [`limits::NAME_BYTES`].
        id: String,
    },
    /// All videos with this tag. In lower case, at most [`limits::NAME_BYTES`].
    Tag(String),
}

/// The decision in a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ruling {
    /// Approved.
    Approved,
    /// Rejected.
    Refused,
    /// Withdraws an earlier decision.
    Open,
}

impl Step {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
    fn is_fetch(&self) -> bool {
        *self == Self::Fetch
    }

    /// The step's name in JSON and in forms.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Fetch => "fetch",
            Self::Show => "show",
        }
    }
}

impl Approve {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes the field by reference")]
    fn is_never(&self) -> bool {
        *self == Self::Never
    }

    /// The name in JSON and on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Never => "never",
            Self::NewCreators => "new-creators",
            Self::Always => "always",
        }
    }
}

impl Rules {
    /// Adds the changes from `base` to `mine` to these rules, where these rules still have the value of `base`.
    #[must_use]
    pub fn merged(&self, base: &Self, mine: &Self) -> Self {
        fn pick<T: Clone + PartialEq>(now: &T, base: &T, mine: &T) -> T {
            if now == base { mine.clone() } else { now.clone() }
        }
        Self {
            approve: pick(&self.approve, &base.approve, &mine.approve),
            categories: pick(&self.categories, &base.categories, &mine.categories),
            show: pick(&self.show, &base.show, &mine.show),
            show_since: pick(&self.show_since, &base.show_since, &mine.show_since),
            further: pick(&self.further, &base.further, &mine.further),
            copies: pick(&self.copies, &base.copies, &mine.copies),
            exceptions: pick(&self.exceptions, &base.exceptions, &mine.exceptions),
            off: pick(&self.off, &base.off, &mine.off),
        }
    }

    /// The videos that need approval for a step.
    #[must_use]
    pub fn at(&self, step: Step) -> Approve {
        match step {
            Step::Fetch => self.approve,
            Step::Show => self.show,
        }
    }

    /// The number of approvals that a video needs in a group of this size.
    #[must_use]
    pub fn needed(&self, members: usize) -> usize {
        let wanted = usize::try_from(self.further).unwrap_or(usize::MAX).saturating_add(1);
        wanted.min(members.max(1))
    }

    /// Whether all lists and texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        let name = |text: &String| text.len() <= limits::NAME_BYTES;
        let fits = |category: &Category| {
            name(&category.name)
                && category.words.len() <= limits::CATEGORY_WORDS
                && category.words.iter().all(name)
        };
        let exceptions = self.exceptions.len() <= limits::EXCEPTIONS
            && self.exceptions.iter().all(|exception| exception.of.is_bounded());
        exceptions && self.categories.len() <= limits::CATEGORIES && self.categories.iter().all(fits)
    }

    /// Whether the rules ask for copies of any video.
    #[must_use]
    pub fn wants_copies(&self) -> bool {
        self.copies > 0 || self.exceptions.iter().any(|exception| exception.copies > 0)
    }

    /// The category for a video with these tags, if one matches.
    #[must_use]
    pub fn category(&self, tags: &[String]) -> Option<&str> {
        let tags: Vec<_> = tags.iter().map(|tag| tag.to_lowercase()).collect();
        let fits = |word: &String| tags.iter().any(|tag| tag.contains(&word.to_lowercase()));
        self.categories.iter().find(|category| category.words.iter().any(fits)).map(|c| c.name.as_str())
    }
}

impl Verdict {
    /// Whether all lists and texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        are_bounded(&self.subjects, &self.reason)
    }
}

impl GroupBlock {
    /// The kind of its entries.
    pub const KIND: &'static str = "block";

    /// Whether all lists and texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        are_bounded(&self.subjects, &self.reason)
    }
}

impl Subject {
    /// The subject for a tag in upper or lower case.
    #[must_use]
    pub fn tag(tag: &str) -> Self {
        Self::Tag(tag.trim().to_lowercase())
    }

    /// All subjects that apply to a video, in order of precedence: the video itself, its creator, its tags.
    pub fn of<'a>(
        video: &'a VideoId,
        creator: Option<&'a str>,
        tags: &'a [String],
    ) -> impl Iterator<Item = Self> + 'a {
        let creator = creator.map(|id| Self::Creator { site: video.site().to_owned(), id: id.to_owned() });
        let tags = tags.iter().map(|tag| Self::tag(tag));
        std::iter::once(Self::Video(video.clone())).chain(creator).chain(tags)
    }
}

fn are_bounded(subjects: &[Subject], reason: &str) -> bool {
    let fits = |subject: &Subject| match subject {
        Subject::Video(_) => true,
        Subject::Creator { site, id } => {
            site.len() <= limits::SITE_ID_BYTES && id.len() <= limits::NAME_BYTES
        }
        Subject::Tag(tag) => tag.len() <= limits::NAME_BYTES,
    };
    subjects.len() <= limits::SUBJECTS && reason.len() <= limits::REASON_BYTES && subjects.iter().all(fits)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tags(tags: &[&str]) -> Vec<String> {
        tags.iter().map(|&tag| tag.to_owned()).collect()
    }

    #[test]
    fn the_first_category_with_a_keyword_in_a_tag_counts() {
        let category = |name: &str, words: &[&str]| Category { name: name.to_owned(), words: tags(words) };
        let categories = vec![category("Music", &["音mad", "vocaloid"]), category("Games", &["RTA", "mad"])];
        let rules = Rules { categories, ..Rules::default() };
        assert_eq!(rules.category(&tags(&["おすすめ", "VOCALOID曲"])), Some("Music"));
        assert_eq!(rules.category(&tags(&["rta", "音MAD"])), Some("Music"));
        assert_eq!(rules.category(&tags(&["MADness"])), Some("Games"));
        assert_eq!(rules.category(&tags(&["踊ってみた"])), None);
        assert_eq!(Rules::default().category(&tags(&["rta"])), None);
    }

    #[test]
    fn a_small_group_needs_at_most_one_approval_per_member() {
        let needed = |further, members| Rules { further, ..Rules::default() }.needed(members);
        assert_eq!([needed(0, 0), needed(0, 9), needed(1, 9), needed(u32::MAX, 3)], [1, 1, 2, 3]);
    }
}
