//! Stores in the row of an archived video which of its groups do not show it. Lists ask that for every video.

use std::{collections::BTreeSet, sync::atomic::Ordering};

use horahora_protocol::{
    Cid, Timestamp,
    approval::{Reach, Step},
    belonging::{Belonging, Vote},
    group::{GroupId, Role},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{ApprovalHold, CAPTURES, CaptureRow, Code, Exclusion, VideoRow},
};

use super::Approvals;
use crate::{
    audiences::{self, Action},
    group_mirrors, leftovers,
};

impl Approvals {
    /// A number that grows whenever a group begins or ceases to reject an archived video.
    #[must_use]
    pub fn rejections_changed(&self) -> u64 {
        self.rejections_changed.load(Ordering::Relaxed)
    }

    pub(crate) fn update_exclusions(&self, batch: &Batch, video: &mut VideoRow) -> Result<(), StoreError> {
        let rejections =
            |video: &VideoRow| video.exclusions.iter().filter_map(|one| one.rejected_since).count();
        let before = rejections(video);
        video.exclusions = self.exclusions(batch, video)?;
        self.rejections_changed.fetch_add(u64::from(rejections(video) != before), Ordering::Relaxed);
        Ok(())
    }

    /// The groups of a video's captures that do not show it, as they will be once `batch` is written.
    pub(crate) fn exclusions(&self, batch: &Batch, video: &VideoRow) -> Result<Vec<Exclusion>, StoreError> {
        let mut groups = BTreeSet::new();
        for capture in video.all_captures().filter(|_| self.may_exclude()) {
            let row: Option<CaptureRow> = self.store.get_after(batch, &CAPTURES, &capture.to_bytes())?;
            groups.extend(row.into_iter().filter(|row| !row.revisions.is_empty()).flat_map(|row| row.groups));
        }
        groups.remove(&self.groups.local());
        let mut all = Vec::new();
        for group in &groups {
            let mut found = self.exclusion(batch, group, video)?;
            // Groups that mirror each other follow each other, and the other one's copy must not bring a rejected video back.
            if self.groups.role(group) < Some(Role::Member)
                && found.as_ref().is_none_or(|one| one.rejected_since.is_none())
            {
                let own = self.own_rejection(batch, video)?;
                found = own.map(|own| Exclusion { group: *group, stays_at_home: false, ..own }).or(found);
            }
            all.extend(found);
        }
        // A video that moves to a public group also stays in the group with which this node started. Users do not see that
        // group, so it must not show the video after a takedown.
        if let Some(takedown) = self.takedown_of_shared(batch, video, &all)?
            && let Some(home) = self.groups.home().filter(|home| groups.contains(home))
            && all.iter().all(|one| one.group != home)
        {
            all.push(Exclusion { group: home, stays_at_home: false, ..takedown });
        }
        Ok(all)
    }

    /// The reason why only moderators see an archived video: no group of its shown capture shows it.
    pub fn unseen(&self, batch: &Batch, video: &VideoRow) -> Result<Option<ApprovalHold>, StoreError> {
        if let Some(hold) = group_mirrors::hold(&self.store, batch, video, self.groups.me())? {
            return Ok(Some(hold));
        }
        let Some(capture) = video.capture.filter(|_| self.may_exclude()) else { return Ok(None) };
        let Some(row) = self.store.get_after(batch, &CAPTURES, &capture.to_bytes())? else { return Ok(None) };
        if let Some(hold) = self.leftover_hold(batch, video, (&capture, &row))? {
            return Ok(Some(hold));
        }
        if video.exclusions.is_empty() || (row.by.is_none() && video.stays_at_home()) {
            return Ok(None);
        }
        let groups = leftovers::deciding_groups(&self.store, &self.groups, (&capture, &row))?;
        let closed: Option<Vec<_>> = groups.iter().map(|group| video.exclusion(group)).collect();
        // A group that may still approve the video comes first.
        Ok(closed.into_iter().flatten().min_by_key(|one| one.rejected_since).map(|one| one.hold.clone()))
    }

    /// The reason why only moderators see a leftover: a group that it has left would not show it. One such group is enough,
    /// because it may have been the last one.
    pub(crate) fn leftover_hold(
        &self,
        batch: &Batch,
        video: &VideoRow,
        capture: (&Cid, &CaptureRow),
    ) -> Result<Option<ApprovalHold>, StoreError> {
        for (group, entered) in leftovers::former_groups(&self.store, batch, &self.groups, capture)? {
            let belonging = self.belonging_since(batch, Step::Show, &group, video, Some(entered))?;
            if let Some(hold) = self.hold_of(&belonging, Step::Show, &group) {
                return Ok(Some(hold));
            }
        }
        Ok(None)
    }

    /// The reason why only moderators see a capture that is still being made for these groups.
    pub fn unfinished_hold(
        &self,
        video: &VideoRow,
        groups: &[GroupId],
    ) -> Result<Option<ApprovalHold>, StoreError> {
        let mut held = None;
        for group in groups {
            held = match self.belonging(&Batch::default(), Step::Show, group, video)? {
                Belonging::Belongs { .. } => return Ok(None),
                Belonging::Waits { .. } => Some(ApprovalHold {
                    code: Code::Approval,
                    reason: "The video is still being processed. Then it waits until a member approves it."
                        .to_owned(),
                }),
                rejected => held.or(self.hold_of(&rejected, Step::Show, group)),
            };
        }
        Ok(held)
    }

    fn exclusion(
        &self,
        batch: &Batch,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<Option<Exclusion>, StoreError> {
        let belonging = self.belonging(batch, Step::Show, group, video)?;
        let Some(hold) = self.hold_of(&belonging, Step::Show, group) else { return Ok(None) };
        let mut exclusion =
            Exclusion { group: *group, decided_in: *group, hold, rejected_since: None, stays_at_home: false };
        if let Belonging::Rejected(rejection) = belonging {
            let mut first = None::<Timestamp>;
            for capture in self.captures_in(batch, group, video)? {
                let at = self.entry_time(batch, group, &capture)?.unwrap_or(capture.1.started);
                first = Some(first.map_or(at, |first| first.min(at)));
                exclusion.stays_at_home |= at >= rejection.at && self.is_from_home(batch, group, &capture)?;
            }
            exclusion.rejected_since = Some(rejection.at).max(first);
        }
        Ok(Some(exclusion))
    }

    /// The rejection of a video by a group of which this node is a member.
    fn own_rejection(&self, batch: &Batch, video: &VideoRow) -> Result<Option<Exclusion>, StoreError> {
        for view in self.groups.all() {
            if view.group.role(&self.groups.me()) >= Some(Role::Member)
                && let Some(found) = self.exclusion(batch, &view.id, video)?
                && found.rejected_since.is_some()
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The exclusion with which an admin of a public group has stopped a video everywhere, after this node gave it to the group.
    fn takedown_of_shared(
        &self,
        batch: &Batch,
        video: &VideoRow,
        exclusions: &[Exclusion],
    ) -> Result<Option<Exclusion>, StoreError> {
        for one in exclusions {
            if one.group == one.decided_in
                && self.groups.is_public(&one.group)
                && self.captures_in(batch, &one.group, video)?.iter().any(|(_, row)| row.by.is_none())
                && let Belonging::Rejected(Vote { is_admin: true, reach: Reach::Everywhere, at, .. }) =
                    self.belonging(batch, Step::Show, &one.group, video)?
                && one.rejected_since == Some(at)
            {
                return Ok(Some(one.clone()));
            }
        }
        Ok(None)
    }

    /// Whether a user of this node has handed a capture in, or had it before the group did. Other own captures are work for the
    /// group.
    fn is_from_home(
        &self,
        batch: &Batch,
        group: &GroupId,
        capture: &(Cid, CaptureRow),
    ) -> Result<bool, StoreError> {
        let (id, row) = capture;
        if row.by.is_some() || group_mirrors::mirror_of(&self.store, id, &self.groups.me())?.is_some() {
            return Ok(false);
        }
        let action =
            audiences::get(&self.store, batch, &row.video)?.and_then(|facts| facts.action_for(group));
        Ok(matches!(action, Some(Action::Sharing | Action::Import))
            || self.entry_time(batch, &self.groups.local(), capture)?.is_some())
    }
}
