//! The default audience of new links. Until a person has chosen one, the setting `publish` decides.

use horahora_ledger::group_mirrors::takeover;
use horahora_protocol::group::{GroupId, Role};
use horahora_storage::{
    db::{StoreError, Table},
    tables::{GROUPS, VideoRow},
};
use horahora_system::settings::Publish;
use serde::{Deserialize, Serialize};

use super::{Audience, FileAudience, Target};

const CHOICE: Table<Row> = Table::named("meta");
const CHOICE_KEY: &[u8] = b"link_default";

#[derive(Debug, Serialize, Deserialize)]
struct Row {
    group: Option<GroupId>,
}

/// The default of this node. Wherever its group is `None`, the setting `publish` decides.
#[derive(Debug, Clone, Copy)]
pub struct LinkDefault<'a>(pub(super) &'a Audience);

impl LinkDefault<'_> {
    /// The group for a new link. If this node cannot write in the chosen one, links stay in the household.
    pub fn group(self) -> Result<Option<GroupId>, StoreError> {
        let joined = self.joined()?;
        let chosen = self.0.catalogue.store.get(&CHOICE, CHOICE_KEY)?;
        let Some(group) = chosen.and_then(|row| row.group) else { return Ok(None) };
        let successor = takeover::successor(&self.0.catalogue, &group)?;
        let writable = successor.into_iter().chain([group]).find(|group| joined.contains(group));
        Ok(Some(writable.unwrap_or_else(|| self.0.local())))
    }

    /// The audience of the links for a group.
    #[must_use]
    pub fn audience_of(self, group: Option<GroupId>) -> FileAudience {
        group.map_or(FileAudience::Unchosen, |group| self.0.of_group(group))
    }

    /// Sets the default. As a default, the node's own public group gets only what the setting `publish` allows.
    pub fn set(self, group: Option<GroupId>) -> Result<(), StoreError> {
        let group = group.filter(|group| *group != self.0.feeds.home());
        self.0.catalogue.store.put(&CHOICE, CHOICE_KEY, &Row { group })
    }

    /// Whether a group that this node creates becomes the default, unless the user declines. It replaces no earlier choice.
    pub fn goes_to_new_group(self) -> Result<bool, StoreError> {
        Ok(self.group()?.is_none())
    }

    /// Stores the answer whether a new group becomes the default.
    pub fn answer(self, group: GroupId, takes_links: bool) -> Result<(), StoreError> {
        if takes_links || !self.is_chosen()? { self.set(takes_links.then_some(group)) } else { Ok(()) }
    }

    /// The group for more videos like this one: the default, but no wider than the video's audience.
    pub fn group_like(self, video: &VideoRow) -> Result<Option<GroupId>, StoreError> {
        let catalogue = &self.0.catalogue;
        let default = self.group()?;
        if catalogue.is_public(video)? {
            return Ok(default);
        }
        let stays_here =
            default.map_or(self.0.publishes() == Publish::Nothing, |group| group == self.0.local());
        let joined = self.joined()?;
        let mut groups = catalogue.groups_of_video(video)?;
        groups
            .retain(|group| !stays_here && joined.contains(group) && self.0.target(group) == Target::Private);
        let known = default.filter(|group| groups.contains(group)).or(groups.first().copied());
        Ok(Some(known.unwrap_or_else(|| self.0.local())))
    }

    /// The groups that can get links, without the node's own ones, in the order in which it joined them.
    pub fn joined(self) -> Result<Vec<GroupId>, StoreError> {
        let catalogue = &self.0.catalogue;
        let mut all = Vec::new();
        for group in catalogue.groups().joined() {
            if matches!(self.0.target(&group), Target::Private | Target::Public)
                && catalogue.groups().role(&group) >= Some(Role::Member)
            {
                all.push((catalogue.store.get(&GROUPS, &group.to_bytes())?.map(|row| row.since), group));
            }
        }
        all.sort_unstable();
        Ok(all.into_iter().map(|(_, group)| group).collect())
    }

    /// Whether links stay in the household only because nobody has chosen a default, although this node has readers. Releases sent
    /// links to these readers unasked.
    pub fn needs_choice(self) -> Result<bool, StoreError> {
        Ok(!self.is_chosen()?
            && self.0.publishes() == Publish::Nothing
            && (!self.joined()?.is_empty()
                || self.0.catalogue.holdings.totals_in(&self.0.feeds.home()).whole > 0))
    }

    /// Whether a person has decided about the default.
    pub fn is_chosen(self) -> Result<bool, StoreError> {
        Ok(self.0.catalogue.store.get(&CHOICE, CHOICE_KEY)?.is_some())
    }
}
