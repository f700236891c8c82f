//! Reads and changes the stored audience of videos. [`Records::widen`] is the only way to a wider one.

use horahora_files::{
    folders::{exposed, held},
    library,
};
use horahora_import_readers::Mark;
use horahora_ledger::{
    audiences::{self, Action, Choice, Facts},
    catalogue::Transaction,
    groups::Visibility,
    keeping, narrowings, permits, sole_viewers,
};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::VideoRow,
};

use super::{
    Audience, earlier, questions,
    rules::{self, Consent, Protection, Target},
};

/// The records of all videos.
#[derive(Debug, Clone, Copy)]
pub struct Records<'a>(pub(super) &'a Audience);

impl Records<'_> {
    /// The facts about a video.
    pub fn facts(self, video: &VideoId) -> Result<Facts, StoreError> {
        self.facts_after(&Batch::default(), video)
    }

    /// The care that a video needs.
    pub fn protection(self, video: &VideoId) -> Result<Protection, StoreError> {
        self.protection_by(video, rules::protection)
    }

    /// The care that a new download of a video needs, or a capture that a group has. Never use it for the household's files.
    pub fn protection_without_files(self, video: &VideoId) -> Result<Protection, StoreError> {
        self.protection_by(video, rules::protection_without_files)
    }

    fn protection_by(
        self,
        video: &VideoId,
        rule: fn(&Facts, bool, bool) -> Protection,
    ) -> Result<Protection, StoreError> {
        let is_public =
            self.targets(video)?.iter().any(|group| matches!(group, Target::Home | Target::Public));
        let has_sole_viewer = sole_viewers::of(&self.0.catalogue.store, video)?.is_some();
        Ok(rule(&self.facts(video)?, is_public, has_sole_viewer))
    }

    /// Whether [`Records::widen`] would succeed.
    pub fn may_widen(self, video: &VideoId, group: &GroupId, consent: Consent) -> Result<bool, StoreError> {
        let is_withdrawn = self.0.withdrawn(group).has_video(video)?;
        Ok(rules::may_widen(self.protection(video)?, self.facts(video)?.is_personal, is_withdrawn, consent))
    }

    /// Grants a video to a group, if the consent is enough for it. Only then can its private captures be published.
    pub fn widen(
        self,
        video: &VideoId,
        group: &GroupId,
        (action, consent): (Action, Consent),
        tx: &mut Transaction,
    ) -> Result<bool, StoreError> {
        if !self.may_widen(video, group, consent)? {
            return Ok(false);
        }
        let before = self.targets(video)?;
        self.change(video, tx, |facts| rules::widen(facts, &before, (*group, action)))?;
        self.settle(video, tx)?;
        self.0.withdrawn(group).set_video(video, false, tx);
        sole_viewers::clear(video, tx);
        held::end(&self.0.catalogue.store, video, tx)?;
        exposed::end(&self.0.catalogue.store, video, tx)?;
        Ok(true)
    }

    /// Records that a person has decided about the audience of a video.
    pub(crate) fn settle(self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        questions::end(&self.0.catalogue.store, video, tx)?;
        self.change(video, tx, |facts| facts.is_settled = true)
    }

    /// Records an action for a group that needs no consent. A grant of this kind ends neither a mark nor a withdrawal.
    pub(crate) fn record(
        self,
        video: &VideoId,
        group: GroupId,
        action: Action,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let stored = audiences::get(&self.0.catalogue.store, batch, video)?;
        let mut facts = stored.clone().map_or_else(|| self.facts_after(batch, video), Ok)?;
        if !action.is_grant()
            && group != self.0.local()
            && facts.action_for(&group).is_none_or(Action::is_grant)
        {
            narrowings::note(video, batch);
        }
        facts.record(group, action);
        if group != self.0.local() && stored.as_ref() != Some(&facts) {
            audiences::put(video, &facts, batch);
        }
        Ok(())
    }

    /// Whether a capture of a video may be published in a group, once the batch is written.
    pub(super) fn allows(self, video: &VideoRow, group: &GroupId, batch: &Batch) -> Result<bool, StoreError> {
        let catalogue = &self.0.catalogue;
        let facts = audiences::get(&catalogue.store, batch, &video.id)?.unwrap_or_default();
        Ok(*group == self.0.local() || facts.allows(group, permits::standing(catalogue, video, group)?))
    }

    /// The recorded action for a group that is still to be carried out.
    pub(crate) fn unfinished(self, video: &VideoId, group: &GroupId) -> Result<Option<Action>, StoreError> {
        let catalogue = &self.0.catalogue;
        let Some(row) = catalogue.video(video)? else { return Ok(None) };
        Ok(self.facts(video)?.unfinished(group, permits::standing(catalogue, &row, group)?))
    }

    /// Sets who sees a video on this node at most, whatever its groups are.
    pub fn set_limit(
        self,
        video: &VideoId,
        limit: Option<Visibility>,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let before = self.facts_after(tx, video)?.limit;
        if before == limit {
            return Ok(());
        }
        if limit > before {
            narrowings::note(video, tx);
        }
        self.change(video, tx, |facts| facts.limit = limit)
    }

    /// Confirms the groups that a video has, which then decide again who sees it on this node.
    pub fn keep_shared(self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        let groups = self.0.catalogue.video(video)?.map(|row| self.own_groups(&row)).transpose()?;
        for group in groups.iter().flatten().filter(|group| **group != self.0.local()) {
            self.widen(video, group, (Action::Import, Consent::Named), tx)?;
        }
        exposed::end(&self.0.catalogue.store, video, tx)
    }

    /// Whether a user has both narrowed a shared video and deleted it. Only its take-back is then left to do.
    pub fn is_narrowed_and_deleted(self, video: &VideoId) -> Result<bool, StoreError> {
        Ok(keeping::is_deleted(&self.0.catalogue.store, video)?
            && self.facts(video)?.limit.is_some()
            && self.is_shared(video)?)
    }

    /// Whether other nodes get an archived video from this one.
    pub fn is_shared(self, video: &VideoId) -> Result<bool, StoreError> {
        Ok(self.targets(video)?.iter().any(|group| *group != Target::Local))
    }

    /// Records that a user wants no further group to get a video.
    pub fn mark_private(self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        self.mark_by(video, Facts::mark_private, tx)
    }

    /// Records that a file of a video stays in the household, although no user has decided about the video.
    pub(super) fn mark_files_private(self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        self.mark_by(video, Facts::mark_files_private, tx)
    }

    fn mark_by(
        self,
        video: &VideoId,
        mark: fn(&mut Facts, &[GroupId]),
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        held::end(&self.0.catalogue.store, video, tx)?;
        // A take-back that fails must be offered again.
        if matches!(questions::of(&self.0.catalogue.store, video)?, Some(questions::Question::Share(_))) {
            self.settle(video, tx)?;
        }
        let row = self.0.catalogue.video(video)?;
        let published = row.map(|row| self.0.groups_of_own_captures(&row)).transpose()?.unwrap_or_default();
        self.change(video, tx, |facts| mark(facts, &published))
    }

    /// Records that a user withdrew a video together with all others.
    pub(crate) fn mark_unpublished(self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        self.change(video, tx, |facts| {
            facts.marks_only_files = false;
            if facts.choice != Choice::Private {
                facts.choice = Choice::Unpublished;
            }
        })
    }

    /// Whether a group may keep a video that a user withdrew.
    pub fn is_in_former_group(self, video: &VideoRow) -> Result<bool, StoreError> {
        permits::is_in_former_group(&self.0.catalogue, video)
    }

    /// Records whether a group keeps a video which a user withdrew, because this node can no longer write there.
    pub(crate) fn set_in_former_group(
        self,
        video: &VideoId,
        group: GroupId,
        is_kept: bool,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        self.change(video, tx, |facts| {
            facts.is_in_former_group =
                is_kept || (facts.is_in_former_group && facts.former_groups != [group]);
            facts.former_groups.retain(|former| *former != group);
            facts.former_groups.extend(is_kept.then_some(group));
        })
    }

    /// Creates the record of a video that a user hands in.
    pub(super) fn begin(self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        self.change(video, tx, |_| {})
    }

    /// The mark that the side files of a video carry. Only this node's own videos have one.
    pub(crate) fn mark(self, video: &VideoId) -> Result<Option<Mark>, StoreError> {
        let is_unshared =
            self.facts(video)?.choice != Choice::Shared && self.targets(video)? == [Target::Local];
        Ok(match self.protection(video)? {
            Protection::OnlyMe => Some(Mark::OnlyMe),
            Protection::MarkedPrivate => Some(Mark::Household),
            Protection::Personal if is_unshared => Some(Mark::Household),
            Protection::None | Protection::Personal => None,
        })
    }

    /// Stores the record of a video that gets a new capture. `is_personal`: nothing shows that it is public on its site.
    pub(crate) fn store(self, video: &VideoId, is_personal: bool) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.0.catalogue.store);
        let row = self.0.catalogue.video(video)?;
        let is_first =
            row.map_or(Ok(true), |row| self.0.groups_of_own_captures(&row).map(|groups| groups.is_empty()))?;
        self.change(video, &mut tx, |facts| {
            facts.is_personal |= is_personal;
            facts.is_settled |= is_first;
        })?;
        tx.commit()
    }

    /// Records whether a download may have used an account of this node.
    pub(crate) fn note_download(self, video: &VideoId, used_account: bool) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.0.catalogue.store);
        self.change(video, &mut tx, |facts| facts.used_account = facts.used_account.max(Some(used_account)))?;
        tx.commit()
    }

    /// The groups of this node's captures of a video. Before there is a capture, the groups that want it.
    pub fn own_groups(self, video: &VideoRow) -> Result<Vec<GroupId>, StoreError> {
        let mut groups = if video.manifest.is_none() { video.groups.clone() } else { Vec::new() };
        for (_, row) in self.0.catalogue.captures.authored(video)? {
            groups.extend(row.groups.is_empty().then(|| self.0.feeds.home()));
            groups.extend(row.groups);
        }
        groups.sort_unstable();
        groups.dedup();
        Ok(groups)
    }

    fn targets(self, video: &VideoId) -> Result<Vec<Target>, StoreError> {
        let Some(video) = self.0.catalogue.video(video)? else { return Ok(Vec::new()) };
        Ok(self.own_groups(&video)?.iter().map(|group| self.0.target(group)).collect())
    }

    pub(super) fn change(
        self,
        video: &VideoId,
        tx: &mut Transaction,
        change: impl FnOnce(&mut Facts),
    ) -> Result<(), StoreError> {
        let mut facts = self.facts_after(tx, video)?;
        let before = facts.choice;
        change(&mut facts);
        let catalogue = &self.0.catalogue;
        // The side files carry the mark.
        if facts.choice != before && catalogue.video(video)?.is_some_and(|row| row.manifest.is_some()) {
            library::queue_in(tx, video.clone());
        }
        audiences::put(video, &facts, tx);
        Ok(())
    }

    pub(super) fn facts_after(self, batch: &Batch, id: &VideoId) -> Result<Facts, StoreError> {
        let catalogue = &self.0.catalogue;
        let stored = audiences::get(&catalogue.store, batch, id)?;
        let Some(video) = catalogue.video(id)? else { return Ok(stored.unwrap_or_default()) };
        if !catalogue.captures.authored(&video)?.is_empty() {
            return stored.map_or_else(|| earlier::facts(self.0, &video), Ok);
        }
        // The record is complete when the first capture is published.
        let mut facts = stored.unwrap_or_default();
        facts.is_personal |= self.0.has_personal_link(&video)?;
        Ok(facts)
    }
}
