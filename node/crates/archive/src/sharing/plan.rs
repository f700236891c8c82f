//! Finds the videos and requests that "add all videos to a group" moves, and queues them.

use std::collections::BTreeSet;

use horahora_ledger::{
    apply::requests::{is_local, options_of},
    audiences::Choice,
    catalogue::Transaction,
    keeping,
};
use horahora_protocol::{
    Cid, VideoId, approval::Step, belonging::Belonging, group::GroupId, request::RequestStatus,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{RequestRow, State, VideoRow},
};
use horahora_system::secrets::has_secret;

use super::{Sharing, moves};
use crate::audience::{Confirmed, Consent, Protection, Target, has_public_original};

/// The videos that a user has confirmed for a group.
#[derive(Debug, Clone)]
pub enum Replies {
    /// The options of the API and the shell.
    Options(Confirmed),
    /// The answers on a page, which can also name single videos.
    Page(PageReplies),
}

#[derive(Debug, Clone, Default)]
pub struct PageReplies {
    pub from_sites: bool,
    pub personal: bool,
    pub subscriptions: bool,
    /// The IDs of single videos and subscriptions.
    pub selected: BTreeSet<String>,
}

/// The result of adding this node's videos to a group. Videos that only one account sees are not mentioned.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Added {
    /// Number of archived videos that are new in the group.
    pub videos: usize,
    /// Number of follows and open requests that move to the group.
    pub requests: usize,
    /// The videos that the group has rejected. It hides them, and the household keeps them.
    pub rejected: Vec<VideoId>,
    /// The personal videos that move through a confirmation.
    pub personal: Vec<VideoId>,
    /// The personal videos that stay.
    pub kept_personal: Vec<VideoId>,
    /// Number of home videos, with which `kept_personal` begins. They have no site, or a user chose Household for them.
    pub home_videos: usize,
    /// The videos that stay because they are marked private, or because the group is public and they are not.
    pub kept_private: Vec<VideoId>,
    /// The videos that stay because their new version is not confirmed.
    pub kept_unconfirmed: Vec<VideoId>,
    /// For pages: the household's videos from sites that stay. The other videos that stay count as personal.
    pub kept_from_sites: Vec<VideoId>,
    /// The household's subscriptions and open lists that stay, with their titles.
    pub kept_subscriptions: Vec<(Cid, String)>,
}

impl Added {
    /// Number of videos that stay.
    #[must_use]
    pub fn left_out(&self) -> usize {
        self.kept_personal.len()
            + self.kept_private.len()
            + self.kept_unconfirmed.len()
            + self.kept_from_sites.len()
    }
}

pub(super) fn queue_all(sharing: &Sharing, group: GroupId, replies: Replies) -> Result<Added, StoreError> {
    let wanted = sharing.wanted.page(None, usize::MAX)?;
    let wanted = wanted.iter().flat_map(|one| &one.requests).map(|request| request.id).collect();
    let mut plan = Plan { sharing, group, replies, wanted, kept: BTreeSet::new(), added: Added::default() };
    sharing.each_video(|video| plan.add_video(&video))?;
    let mut batch = Batch::default();
    for request in sharing.own_requests(&plan.own_groups())? {
        if plan.is_open(&request)? && plan.may_move(&request)? {
            plan.added.requests +=
                usize::from(moves::queue_request(&sharing.store, &group, request.id, &mut batch)?);
        }
    }
    sharing.store.write(batch)?;
    Ok(plan.added)
}

struct Plan<'a> {
    sharing: &'a Sharing,
    group: GroupId,
    replies: Replies,
    /// The requests with videos on the wanted list.
    wanted: BTreeSet<Cid>,
    /// The requests with videos that stay.
    kept: BTreeSet<Cid>,
    added: Added,
}

impl Plan<'_> {
    fn add_video(&mut self, video: &VideoRow) -> Result<(), StoreError> {
        if !self.is_offered(video)? {
            // The group may have only an older version.
            let versions = self.sharing.versions().of(video)?;
            if versions.iter().any(|one| one.is_stored && one.waiting_groups.contains(&self.group)) {
                self.added.kept_unconfirmed.push(video.id.clone());
            }
            return Ok(());
        }
        let (sharing, id) = (self.sharing, video.id.clone());
        let mut tx = Transaction::begin(&sharing.store);
        let protection = sharing.audience.records().protection(&id)?;
        let facts = sharing.audience.records().facts(&id)?;
        let is_personal = facts.is_personal;
        let is_home_video = !has_public_original(&id, &video.url)
            || (facts.choice == Choice::Private && !facts.marks_only_files);
        let needs_answer = protection != Protection::None
            || self.would_publish(&sharing.audience.records().own_groups(video)?);
        let consent = match &self.replies {
            Replies::Options(confirmed) => {
                let is_confirmed = confirmed.marked_private || protection != Protection::None;
                (!needs_answer || is_confirmed).then_some(Consent::Many(*confirmed))
            }
            Replies::Page(replies) => {
                let is_confirmed = replies.selected.contains(id.as_str())
                    || if is_personal { replies.personal } else { replies.from_sites };
                let all = Consent::Many(Confirmed { personal: true, marked_private: true });
                (!needs_answer || is_confirmed).then_some(all)
            }
        };
        if let Some(consent) = consent
            && sharing.enter(&id, self.group, consent, &mut tx)?
        {
            let belonging = sharing.catalogue.approvals().belonging(&tx, Step::Show, &self.group, video)?;
            if matches!(belonging, Belonging::Rejected(_)) {
                self.added.rejected.push(id);
                return tx.commit();
            }
            let is_new =
                video.manifest.is_some() && !sharing.catalogue.captures.has_in(video, &self.group, &tx)?;
            self.added.videos += usize::from(is_new);
            self.added.personal.extend((is_personal && protection != Protection::None).then_some(id));
            return tx.commit();
        }
        self.kept.extend(&video.requests);
        if protection != Protection::OnlyMe && sharing.versions().is_withheld(video)? {
            self.added.kept_unconfirmed.push(id);
            return Ok(());
        }
        match (&self.replies, protection) {
            (_, Protection::OnlyMe) => {}
            (Replies::Page(_), _) if !is_personal => self.added.kept_from_sites.push(id),
            (Replies::Options(confirmed), Protection::MarkedPrivate | Protection::None)
                if !confirmed.marked_private =>
            {
                self.added.kept_private.push(id)
            }
            _ if is_home_video => {
                self.added.kept_personal.insert(self.added.home_videos, id);
                self.added.home_videos += 1;
            }
            _ => self.added.kept_personal.push(id),
        }
        Ok(())
    }

    /// Whether a video is this node's own, new for the group, and complete or still to come.
    fn is_offered(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let (sharing, audience) = (self.sharing, &self.sharing.audience);
        let groups = audience.records().own_groups(video)?;
        let is_own = self.own_groups().iter().any(|own| groups.contains(own))
            || audience.records().facts(&video.id)?.has_moved;
        // An unfinished download with a secret link gets its group from its request.
        let is_coming =
            video.manifest.is_none() && !video.state.ended() && audience.secret_links(video)?.is_empty();
        Ok(is_own
            && !groups.contains(&self.group)
            && !moves::is_queued(&sharing.store, &self.group, video)?
            && (is_coming || sharing.is_complete(video)?)
            && !keeping::is_deleted(&sharing.store, &video.id)?
            && !sharing.catalogue.measures().is_taken_down(&video.id)?)
    }

    /// Whether a request can still lead to downloads or recoveries.
    fn is_open(&self, row: &RequestRow) -> Result<bool, StoreError> {
        if row.stand == RequestStatus::Removed || is_local(&row.url) {
            return Ok(false);
        }
        let Some(view) = self.sharing.requests.get(&row.id)? else { return Ok(false) };
        let is_over = matches!(view.state, State::Gone | State::Refused)
            || (view.state == State::Done && view.counts.failed == 0);
        Ok(!is_over || (row.is_list() && options_of(row).follow) || self.wanted.contains(&row.id))
    }

    /// A request that is marked private moves only with a confirmation that covers its future videos. Only pages ask for one.
    fn may_move(&mut self, row: &RequestRow) -> Result<bool, StoreError> {
        let audience = &self.sharing.audience;
        let placement = audience.placement_of(row)?;
        let is_marked = placement.is_private(audience);
        let (personal, household) = match &self.replies {
            Replies::Options(confirmed) => (confirmed.personal, confirmed.marked_private && !is_marked),
            Replies::Page(replies) if row.is_list() => {
                (replies.personal, replies.subscriptions || replies.selected.contains(&row.id.to_string()))
            }
            Replies::Page(replies) => (replies.personal, replies.from_sites && !is_marked),
        };
        if !row.is_list() && self.kept.contains(&row.id) {
            return Ok(false);
        }
        if has_secret(&row.url) {
            return Ok(personal && !is_marked);
        }
        let stays =
            !household && (is_marked || self.would_publish(&[placement.default.unwrap_or(placement.group)]));
        let title = row.title.clone().unwrap_or_else(|| row.url.clone());
        self.added.kept_subscriptions.extend((stays && row.is_list()).then_some((row.id, title)));
        Ok(!stays)
    }

    /// Whether the move would show everybody something that is only in these groups, of which none is public.
    fn would_publish(&self, groups: &[GroupId]) -> bool {
        let is_public = |group| matches!(self.sharing.audience.target(group), Target::Home | Target::Public);
        is_public(&self.group) && !groups.iter().any(is_public)
    }

    fn own_groups(&self) -> [GroupId; 2] {
        [self.sharing.feeds.home(), self.sharing.catalogue.groups().local()]
    }
}
