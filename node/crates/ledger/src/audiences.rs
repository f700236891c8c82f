//! The stored audience of each own video. `archive::audience` changes it, and [`crate::permits`] checks each entry against it.

use horahora_protocol::{VideoId, group::GroupId, withdrawal::PrivateMark};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

use crate::groups::Visibility;

/// Under the video's ID, or under the hash in a [`PrivateMark`] until the video's record is written again.
pub const AUDIENCES: Table<Facts> = Table::named("audiences");

/// The record of one video.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// Whether it is an upload, a file without a public original, or not public on its site. A video that was marked private
    /// before any group had it is personal too.
    pub is_personal: bool,
    pub choice: Choice,
    /// Whether it moved from this node's own groups to another one. It still counts among this node's own videos.
    pub has_moved: bool,
    /// Whether a group keeps it, because this node was no longer a member when a user withdrew it.
    #[serde(default)]
    pub is_in_former_group: bool,
    /// These groups. Releases did not record them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_groups: Vec<GroupId>,
    /// Whether this node may have downloaded it with an account. `None` if that was not recorded.
    #[serde(default)]
    pub used_account: Option<bool>,
    /// The last action for each group. Releases recorded none, so a published capture counts as a grant too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub actions: Vec<(GroupId, Action)>,
    /// The widest audience on this node, while groups have a video whose file is in a narrower folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Visibility>,
    /// Whether its audience is known to be a person's choice. Releases also shared personal videos through their defaults.
    #[serde(default)]
    pub is_settled: bool,
    /// Whether [`Choice::Private`] comes only from imports that named no audience. The mark then protects the household's files
    /// like any other, but not the captures that groups get from elsewhere.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub marks_only_files: bool,
}

/// An action that grants a video to a group, or ends that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// A user shared the video, with all its captures.
    Sharing,
    /// A user handed in a file for the group. Other files of the video may be private.
    Import,
    /// A request of the group lists the video. That covers its downloads, and the captures that are public anyway.
    Request,
    Withdrawal,
    /// A withdrawal after which the members delete their copies.
    TakeBack,
}

/// The state of a video in one group, as this node's entries show it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Publication {
    pub is_published: bool,
    pub is_withdrawn: bool,
}

impl Action {
    #[must_use]
    pub fn is_grant(self) -> bool {
        matches!(self, Self::Sharing | Self::Import | Self::Request)
    }
}

impl Facts {
    #[must_use]
    pub fn action_for(&self, group: &GroupId) -> Option<Action> {
        self.actions.iter().find(|(known, _)| known == group).map(|(_, action)| *action)
    }

    /// Records an action. A grant for some captures does not replace an earlier grant.
    pub fn record(&mut self, group: GroupId, action: Action) {
        if !(matches!(action, Action::Import | Action::Request) && self.is_granted(&group)) {
            self.actions.retain(|(known, _)| *known != group);
            self.actions.push((group, action));
        }
    }

    #[must_use]
    pub fn is_granted(&self, group: &GroupId) -> bool {
        self.action_for(group).is_some_and(Action::is_grant)
    }

    /// Whether a user withdrew the video from a group as a former member, which cannot write that entry.
    #[must_use]
    pub fn is_withdrawn_only_here(&self, group: &GroupId) -> bool {
        self.former_groups.contains(group) && !self.is_granted(group)
    }

    /// Marks the video private. The grants that are not in effect yet end, so that no later action revives them.
    pub fn mark_private(&mut self, published: &[GroupId]) {
        self.choice = Choice::Private;
        self.marks_only_files = false;
        self.actions.retain(|(group, action)| !action.is_grant() || published.contains(group));
    }

    /// Marks the household's files private. A user's narrower decision about the whole video stays.
    pub fn mark_files_private(&mut self, published: &[GroupId]) {
        let is_undecided = self.marks_only_files || matches!(self.choice, Choice::None | Choice::Shared);
        self.mark_private(published);
        self.marks_only_files = is_undecided;
    }

    /// Adds a user's narrower decision that was unknown when imports and requests granted the video. A take-back needs a verified
    /// copy, so this only marks the video private. A user who has shared the video since has made the later decision.
    pub(crate) fn yield_to(&mut self, decided: &Self) {
        let is_shared_since = |(group, action): &(GroupId, Action)| {
            *action == Action::Sharing && decided.action_for(group) != Some(Action::Sharing)
        };
        if self.actions.iter().any(is_shared_since) {
            return;
        }
        for (group, action) in &mut self.actions {
            if action.is_grant() && decided.action_for(group) == Some(Action::Withdrawal) {
                *action = Action::Withdrawal;
            }
        }
        if matches!(decided.choice, Choice::Private | Choice::Unpublished) {
            self.marks_only_files &= decided.marks_only_files;
            if self.choice != Choice::Private {
                self.choice = decided.choice;
            }
        }
        self.is_personal |= decided.is_personal;
        self.limit = self.limit.max(decided.limit);
    }

    /// Whether a capture of the video may be published in a group.
    #[must_use]
    pub fn allows(&self, group: &GroupId, standing: Publication) -> bool {
        // While a video is marked, a request is granted only for a download.
        let is_download = self.marks_only_files && self.action_for(group) == Some(Action::Request);
        let is_marked = self.choice == Choice::Private && !is_download;
        standing.is_published || (self.is_granted(group) && !standing.is_withdrawn && !is_marked)
    }

    /// The action for a group that the entries do not show yet. Jobs carry out the other grants.
    #[must_use]
    pub fn unfinished(&self, group: &GroupId, standing: Publication) -> Option<Action> {
        self.action_for(group).filter(|action| match action {
            Action::Sharing => !standing.is_published && self.allows(group, standing),
            // A later capture ends the withdrawal, also if a restored record does not know of it.
            Action::Withdrawal | Action::TakeBack if standing.is_withdrawn => standing.is_published,
            // A rebuild without the old database applies the capture before it knows this record.
            Action::Withdrawal => standing.is_published && self.is_withdrawn_only_here(group),
            Action::TakeBack | Action::Import | Action::Request => false,
        })
    }
}

/// The last decision of a user about the audience of a video.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Choice {
    /// The defaults decided.
    #[default]
    None,
    /// It was sent to a group or to the public.
    Shared,
    /// It was kept from the public together with all other videos.
    Unpublished,
    /// It was marked private.
    Private,
}

/// The record of a video as it will be once the batch is written.
pub fn get(store: &Store, batch: &Batch, video: &VideoId) -> Result<Option<Facts>, StoreError> {
    let stored = store.get_after(batch, &AUDIENCES, video.as_str().as_bytes())?;
    let mut is_marked = false;
    for key in mark_keys(video) {
        is_marked |= store.get_after(batch, &AUDIENCES, &key)?.is_some();
    }
    Ok(if is_marked { Some(marked(stored.unwrap_or_default())) } else { stored })
}

/// The widest audience of a video on this node, whatever its groups are.
pub(crate) fn limit_of(store: &Store, video: &VideoId) -> Result<Visibility, StoreError> {
    let limit = store.get(&AUDIENCES, video.as_str().as_bytes())?.and_then(|facts| facts.limit);
    Ok(limit.unwrap_or(Visibility::Public))
}

/// The videos that are marked private, or personal and not shared by choice.
pub fn unshared(store: &Store) -> Result<Vec<VideoId>, StoreError> {
    let is_unshared = |facts: &Facts| {
        facts.choice == Choice::Private || (facts.is_personal && facts.choice != Choice::Shared)
    };
    let rows = store.readable(&AUDIENCES)?.into_iter().filter(|(_, facts)| is_unshared(facts));
    Ok(rows.filter_map(|(key, _)| str::from_utf8(&key).ok()?.parse().ok()).collect())
}

/// Adds the record of a video to the batch.
pub fn put(video: &VideoId, facts: &Facts, batch: &mut Batch) {
    batch.put(&AUDIENCES, video.as_str().as_bytes(), facts);
    for key in mark_keys(video) {
        batch.remove(&AUDIENCES, &key);
    }
}

/// Adds the removal of a record to the batch, so that the video counts as new again.
pub fn remove(video: &VideoId, batch: &mut Batch) {
    batch.remove(&AUDIENCES, video.as_str().as_bytes());
}

/// Applies an entry of this node that a restored database lacks. The node may not know the video until its file is imported again.
pub(crate) fn note_mark(mark: &PrivateMark, batch: &mut Batch) {
    batch.put(&AUDIENCES, &mark.video.to_bytes(), &marked(Facts::default()));
    crate::sole_viewers::note_mark(mark, batch);
}

fn mark_keys(video: &VideoId) -> [Vec<u8>; 2] {
    [PrivateMark::of(video), PrivateMark::only_me(video)].map(|mark| mark.video.to_bytes())
}

fn marked(facts: Facts) -> Facts {
    Facts { is_personal: true, choice: Choice::Private, marks_only_files: false, ..facts }
}
