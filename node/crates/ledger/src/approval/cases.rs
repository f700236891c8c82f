//! Gathers the facts about a video in a group for [`belonging`].

use std::{collections::BTreeSet, sync::Arc};

use horahora_protocol::{
    Cid, Timestamp,
    approval::{Approve, Ruling, Step, Subject},
    belonging::{Belonging, Case, History, Vote, belonging},
    group::GroupId,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{
        CAPTURES, CREATORS, CaptureRow, SUMMARIES, VIDEOS, VideoRow, creator_key, subject_key, summary_key,
    },
};

use super::{Approvals, VERDICTS, judged::normalised};
use crate::{apply::publications, groups::View};

/// Maximum number of a creator's videos searched for one that the group already has.
const CREATOR_VIDEOS: usize = 200;

impl Approvals {
    /// The state of a video in a group, as it will be once `batch` is written.
    pub fn belonging(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<Belonging, StoreError> {
        self.belonging_since(batch, step, group, video, None)
    }

    /// The same with the time at which a capture entered that has left the group since.
    pub(super) fn belonging_since(
        &self,
        batch: &Batch,
        step: Step,
        group: &GroupId,
        video: &VideoRow,
        entered: Option<Timestamp>,
    ) -> Result<Belonging, StoreError> {
        let is_judged = self.judged.read().has_group(group);
        let view =
            self.groups.get(group).filter(|view| is_judged || view.group.rules.at(step) != Approve::Never);
        let Some(view) = view else { return Ok(Belonging::Belongs { since: Timestamp::default() }) };
        let history = self.history(&view)?;
        let mut case = self.case(batch, &view, video)?;
        case.entered = case.entered.into_iter().chain(entered).min();
        if step == Step::Fetch && case.entered.is_none() && history.current().approve == Approve::NewCreators
        {
            case.creator_fetched = self.creator_known(batch, Step::Fetch, (&view, &history), video, None)?;
        }
        if case.entered.is_some() && history.0.iter().any(|period| period.show == Approve::NewCreators) {
            let is_needed = !case.votes.is_empty() || history.current().show != Approve::Never;
            if is_needed {
                case.creator_shown =
                    self.creator_known(batch, Step::Show, (&view, &history), video, case.entered)?;
            }
        }
        Ok(belonging(&history, &case, step))
    }

    /// The subjects that concern a video in a group: itself, and its creator and tags on the site.
    pub fn subjects(
        &self,
        batch: &Batch,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<BTreeSet<Subject>, StoreError> {
        let (mut subjects, mut is_described) = (BTreeSet::from([Subject::Video(video.id.clone())]), false);
        for (capture, row) in self.captures_in(batch, group, video)? {
            let Some(manifest) = row.revisions.last() else { continue };
            let Some(found) = self.store.get_after(batch, &SUMMARIES, &summary_key(&capture, manifest))?
            else {
                continue;
            };
            let creator = found.summary.creator.and_then(|creator| creator.id);
            is_described |= creator.is_some() || !found.summary.tags.is_empty();
            subjects.extend(Subject::of(&video.id, creator.as_deref(), &found.summary.tags));
        }
        // The row has the main ID of a creator with several, and the tags from a listing or from another group's capture.
        let tags = if is_described { &[] } else { video.site_tags() };
        subjects.extend(Subject::of(&video.id, video.creator_id.as_deref(), tags));
        Ok(subjects.iter().map(normalised).collect())
    }

    /// Whether a tag may have a verdict in any group.
    #[must_use]
    pub fn is_judged_tag(&self, tag: &str) -> bool {
        self.judged.read().has_subject(&Subject::tag(tag))
    }

    /// The published captures of a video in a group.
    pub(super) fn captures_in(
        &self,
        batch: &Batch,
        group: &GroupId,
        video: &VideoRow,
    ) -> Result<Vec<(Cid, CaptureRow)>, StoreError> {
        let mut found = Vec::new();
        for capture in video.all_captures() {
            let row: Option<CaptureRow> = self.store.get_after(batch, &CAPTURES, &capture.to_bytes())?;
            let row = row.filter(|row| !row.revisions.is_empty() && row.groups.contains(group));
            found.extend(row.map(|row| (capture, row)));
        }
        Ok(found)
    }

    /// The signed time at which a capture entered a group.
    pub(super) fn entry_time(
        &self,
        batch: &Batch,
        group: &GroupId,
        (capture, row): &(Cid, CaptureRow),
    ) -> Result<Option<Timestamp>, StoreError> {
        publications::entered(&self.store, batch, (group, &row.by.unwrap_or(self.groups.me())), capture)
    }

    /// The votes on a subject that count, in both steps and all spellings.
    pub(super) fn votes(
        &self,
        batch: &Batch,
        view: &Arc<View>,
        subject: &Subject,
    ) -> Result<Vec<Vote>, StoreError> {
        let spellings = self.judged.read().spellings(&view.id, subject);
        let mut all = Vec::new();
        for spelling in spellings {
            for step in [Step::Fetch, Step::Show] {
                let row = self.store.get_after(batch, &VERDICTS, &subject_key(&view.id, step, &spelling))?;
                let Some(row) = row else { continue };
                let timeline = self.timeline(view)?;
                let votes = row.counting(&view.group, &timeline.appointments, step);
                all.extend(votes.map(|vote| Vote { subject: subject.clone(), ..vote }));
            }
        }
        Ok(all)
    }

    fn case(&self, batch: &Batch, view: &Arc<View>, video: &VideoRow) -> Result<Case, StoreError> {
        let mut case = Case::default();
        let has_creators_or_tags = self.judged.read().has_creators_or_tags(&view.id);
        let subjects = match has_creators_or_tags {
            true => self.subjects(batch, &view.id, video)?,
            false => BTreeSet::from([Subject::Video(video.id.clone())]),
        };
        for subject in &subjects {
            case.votes.extend(self.votes(batch, view, subject)?);
        }
        super::later_tags::drop_votes_on_later_tags(self, batch, &view.id, video, &mut case.votes)?;
        if let Some(on_site) = video.id.recorded_under() {
            // An approval lifts the rejection of the site's ID, but nobody has watched this recording.
            let without_approval = |vote: Vote| match vote.ruling {
                Ruling::Approved => Vote { ruling: Ruling::Open, ..vote },
                _ => vote,
            };
            case.votes
                .extend(self.votes(batch, view, &Subject::Video(on_site))?.into_iter().map(without_approval));
        }
        for capture in self.captures_in(batch, &view.id, video)? {
            // A restore from a friend can return a capture before its entry.
            let at = self.entry_time(batch, &view.id, &capture)?.unwrap_or(capture.1.started);
            case.entered = Some(case.entered.map_or(at, |first| first.min(at)));
        }
        Ok(case)
    }

    /// The time since which another video of the same creator belongs in the group. Any time up to `early_enough` is as good as
    /// the first.
    fn creator_known(
        &self,
        batch: &Batch,
        step: Step,
        (view, history): (&Arc<View>, &History),
        video: &VideoRow,
        early_enough: Option<Timestamp>,
    ) -> Result<Option<Timestamp>, StoreError> {
        let Some(creator) = &video.creator_id else { return Ok(None) };
        let mut first = None::<Timestamp>;
        for (_, id) in
            self.store.scan(&CREATORS, &creator_key(video.id.site(), creator), None, CREATOR_VIDEOS)?
        {
            let row: Option<VideoRow> = self.store.get_after(batch, &VIDEOS, id.as_str().as_bytes())?;
            let Some(row) = row.filter(|row| row.id != video.id) else { continue };
            let mut case = self.case(batch, view, &row)?;
            // The approval of a tag is no judgement of a creator.
            case.votes
                .retain(|vote| vote.ruling != Ruling::Approved || !matches!(vote.subject, Subject::Tag(_)));
            if (case.entered.is_some() || case.votes.iter().any(|vote| vote.ruling == Ruling::Approved))
                && let Belonging::Belongs { since } = belonging(history, &case, step)
            {
                first = Some(first.map_or(since, |first| first.min(since)));
                if early_enough.is_none_or(|time| since <= time) {
                    break;
                }
            }
        }
        Ok(first)
    }
}
