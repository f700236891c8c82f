//! Applies feed entries to the catalogue. `counting` decides with which role, and undoes them when they no longer count.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, Timestamp, Verified, VideoId,
    entry::{Body, Capture, Entry},
    group::{GroupId, Role},
    group_mirror::{GroupMirror, MirrorChange, TakeBack, decode_post},
    growing::CaptureProgress,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{
        CAPTURES, CaptureRow, ELSEWHERE, JOBS, JobKey, JobRow, MANIFESTS, ManifestRow, ManifestSummary,
        PROFILES, SUMMARIES, State, VIDEOS, VideoRow,
    },
};
use horahora_system::clock;

use super::{
    adult_marks, audiences,
    catalogue::{Captures, Catalogue, Transaction, creators::describe, site_states},
    counting, curation, donations,
    events::Event,
    failures, group_measures,
    group_mirrors::takeover,
    group_viewers,
    groups::View,
    handovers, list_counts, list_positions, losses, measures, missing_parts, ratings, sole_viewers,
    stored_entries::StoredEntry,
    subscriptions, void_captures, void_copies,
    withdrawals::Withdrawn,
};

pub mod admission;
pub mod comments;
pub mod listings;
pub(crate) mod publications;
pub mod recall;
pub mod renditions;
pub(crate) mod request_rows;
pub mod requests;
pub mod withdrawal;

impl Catalogue {
    /// Adds the effects of a new entry to the transaction.
    pub fn apply(
        &self,
        view: &View,
        entry: &Verified<Entry>,
        body: &Body,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let role = counting::role_of_stored(self, view, entry, tx)?;
        self.apply_as(view, (&entry.block().0, entry), body, role, tx)
    }

    /// Adds those effects of an entry that this node has just written which its caller does not add itself.
    pub(crate) fn apply_own(
        &self,
        entry: &Verified<Entry>,
        body: &Body,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let Some(view) = self.groups.get(&entry.group) else { return Ok(()) };
        let role = counting::role_of_stored(self, &view, entry, tx)?;
        match body {
            Body::Capture(_) | Body::Listing(_) | Body::Tags(_) if role.is_none() => Ok(()),
            Body::Capture(capture) => {
                publications::record(&self.store, entry, body, tx)?;
                donations::apply_capture(self, capture, tx)?;
                admission::update_visibility(self, tx, &capture.video)
            }
            Body::Withdrawal(_) | Body::Recall(_) => publications::record(&self.store, entry, body, tx),
            Body::Listing(listing) => listings::apply_own(self, entry, listing, tx),
            Body::Tags(_) => {
                curation::tag_edits::record(entry, tx);
                Ok(())
            }
            Body::Profile(_)
            | Body::Rendition(_)
            | Body::Owners(_)
            | Body::Handover(_)
            | Body::MissingParts(_)
            | Body::PrivateMark(_) => Ok(()),
            _ => self.apply_as(&view, (&entry.block().0, entry), body, role, tx),
        }
    }

    pub(crate) fn apply_stored(
        &self,
        view: &View,
        StoredEntry { id, entry, body }: &StoredEntry,
        role: Option<Role>,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        self.apply_as(view, (id, entry), body, role, tx)
    }

    /// Adds the effects of an entry that counts with this role. Applying it a second time changes nothing.
    pub(crate) fn apply_as(
        &self,
        view: &View,
        (id, entry): (&Cid, &Entry),
        body: &Body,
        role: Option<Role>,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let store = &self.store;
        match (body, role) {
            (Body::Profile(profile), _) => tx.put(&PROFILES, entry.node.public_key(), &profile.name),
            (Body::Withdrawal(_) | Body::Recall(_), _) => publications::take_back(self, entry, body, tx)?,
            (Body::MissingParts(body), _) => missing_parts::apply(&entry.node, body, tx),
            (Body::PrivateMark(mark), _) if entry.node == self.me => audiences::note_mark(mark, tx),
            (Body::Owners(body), _) if entry.group == self.groups.local() => sole_viewers::apply(body, tx),
            (_, None) => {}
            (Body::Request(request), _) => {
                subscriptions::record_request(store, (id, entry), request, tx)?;
                request_rows::update(self, view, id, tx)?;
            }
            (Body::RequestChange(change), _) => request_rows::apply_change(self, view, entry, change, tx)?,
            (Body::RequestFilter(filter), _) => request_rows::apply_filter(self, view, entry, filter, tx)?,
            (Body::Listing(listing), _) => listings::apply(self, view, entry, listing, tx)?,
            (Body::ListCount(count), _) => list_counts::apply(store, entry, count, tx)?,
            (Body::ListPosition(position), _) => list_positions::apply(store, entry, position, tx)?,
            (Body::Capture(capture), _) => {
                publications::record(store, entry, body, tx)?;
                self.apply_capture(view, entry, capture.clone(), tx)?;
                publications::take_back_again(self, entry, capture, tx)?;
                donations::apply_capture(self, capture, tx)?;
            }
            (Body::Verdict(_) | Body::Block(_), Some(role)) => {
                self.approvals.apply(entry, role, body, tx)?;
                admission::update_subjects(self, body, tx)?;
                self.events.emit(Event::Approvals);
            }
            (Body::Rendition(rendered), _) => renditions::apply(self, entry, rendered, tx)?,
            (Body::Origin(origin), _) => site_states::apply(self, entry, origin, tx)?,
            (Body::Said(_) | Body::Removal(_) | Body::Views(_), Some(role)) => {
                let source =
                    comments::Source { group: entry.group, node: entry.node, admin: role == Role::Admin };
                for video in comments::apply_post(store, source, body, tx)? {
                    self.events.emit(Event::Posts(Some(video)));
                }
            }
            (Body::Measure(measure), _) => {
                group_measures::record(entry, measure, tx);
                measures::record(store, entry.node, measure, tx)?;
            }
            (Body::Tags(body), _) => curation::tag_edits::apply(self, entry, body, tx)?,
            (Body::Curation(body), _) => {
                curation::rows::record(entry, body, tx);
                donations::apply_statement(self, (&entry.group, role), body, tx)?;
            }
            (Body::AdultMark(mark), Some(role)) => adult_marks::apply(store, entry, role, mark, tx)?,
            (Body::Ratings(body), _) => ratings::apply(store, entry, body, tx)?,
            (Body::Failure(failure), _) if entry.node != self.me => {
                failures::apply(store, entry, failure, tx)?
            }
            (Body::Viewers(body), Some(role)) => {
                group_viewers::apply(store, view, (entry.at, role), body.allowed, tx)?
            }
            (Body::Handover(handover), _)
                if handovers::may_start(&view.group, &entry.node, &handover.node) =>
            {
                handovers::apply(&entry.group, (entry.at.min(clock::now()), entry.node), handover, tx);
            }
            (Body::AcceptedLoss(loss), _) => losses::apply(entry, loss, tx),
            (Body::VoidCopy(body), _) => void_copies::apply(self, entry, body, tx)?,
            (Body::Mirror(GroupMirror { change: MirrorChange::Forward { entry, body }, .. }), _) => {
                self.apply_forwarded(view, entry, body, tx)?;
            }
            (Body::Mirror(GroupMirror { change: MirrorChange::Keep { captures }, .. }), _)
                if entry.node == self.me =>
            {
                takeover::apply_marks(store, &entry.group, captures, tx)?;
            }
            // `group_mirrors::index` reads the other entries of mirrors after they are stored, and `groups` reads the facts.
            (Body::Mirror(_) | Body::Group(_) | Body::Charter(_) | Body::Succession(_), _) => {}
            (
                Body::Handover(_)
                | Body::PrivateMark(_)
                | Body::Owners(_)
                | Body::Failure(_)
                | Body::Confirmation(_),
                _,
            ) => {}
        }
        Ok(())
    }

    /// Applies a take-back in this group that a removal has cut off from its feed, or an own post that its group withholds.
    fn apply_forwarded(
        &self,
        view: &View,
        entry: &[u8],
        body: &[u8],
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        if view.id == self.groups.local()
            && let Some((entry, post)) = decode_post(entry, body)
        {
            let source = comments::Source { group: entry.group, node: entry.node, admin: false };
            return comments::apply_post(&self.store, source, &Body::Said(post), tx).map(drop);
        }
        let found = TakeBack::decode(entry, body)
            .filter(|found| found.entry.group == view.id && found.entry.node != self.me);
        let Some(TakeBack { entry, .. }) = found else { return Ok(()) };
        Body::decode(&entry.kind, body)
            .map_or(Ok(()), |body| publications::take_back(self, &entry, &body, tx))
    }

    /// Marks a job as done because another node did it.
    pub(super) fn close(&self, batch: &mut Batch, key: &JobKey) -> Result<(), StoreError> {
        let job: Option<JobRow> = self.store.get_after(batch, &JOBS, key.text().as_bytes())?;
        let is_open = |job: &JobRow| !job.state.ended() && job.state != State::Running;
        if let Some(job) = job.filter(|job| is_open(job) && !requests::is_local(&job.url)) {
            job.done(clock::now()).put(batch);
        }
        Ok(())
    }

    fn apply_capture(
        &self,
        view: &View,
        entry: &Entry,
        body: Capture,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let key = body.capture.to_bytes();
        let mut row = self.store.get_after(tx, &CAPTURES, &key)?.unwrap_or_else(|| CaptureRow {
            video: body.video.clone(),
            started: body.fetched_at,
            draft: None,
            rungs: body.missing.clone(),
            revisions: Vec::new(),
            // After a restore the node may receive its own entries from others, or find them in its blobs.
            by: Some(entry.node).filter(|node| *node != self.me),
            groups: Vec::new(),
            disputed: false,
        });
        let is_current = publications::is_current(&self.store, entry, &body.capture, tx)?;
        let later = publications::count_later_revisions(self, entry, &body.capture, &row.revisions, tx)?
            .max(usize::from(!is_current));
        let is_latest = later == 0;
        if is_latest {
            // Only the author can add a rendition to its capture.
            let shares = view.group.counts(&entry.node) && self.groups.takes_part(view);
            renditions::apply_capture(self, entry, &body, shares, tx)?;
        }
        if row.by.unwrap_or(self.me) != entry.node || row.video != body.video {
            tracing::warn!(node = %entry.node, capture = %body.capture, "ignored an entry about another node's capture");
            return Ok(());
        }
        void_captures::clear(&self.store, &entry.group, &body, tx)?;
        let summary = ManifestSummary::of(&body);
        if is_latest {
            row.rungs = body.missing;
        }
        if !row.revisions.contains(&body.manifest) {
            row.revisions.insert(row.revisions.len().saturating_sub(later), body.manifest);
        }
        if !row.groups.contains(&entry.group) {
            row.groups.push(entry.group);
            self.copies().move_own(&body.capture, &row.groups);
        }
        withdrawal::repeat_move(self, &mut row, tx)?;
        row.disputed = false;
        tx.put(&CAPTURES, &key, &row);
        self.copies().note_published(&entry.group, &entry.node, &body.capture, entry.at);
        Withdrawn::of(&self.store, &entry.group, &entry.node).set_video(&body.video, false, tx);
        recall::forget(&body.capture, &entry.node, tx);
        tx.remove(&ELSEWHERE, &key);
        let made = ManifestRow { capture: body.capture, video: body.video.clone(), by: entry.node };
        tx.put(&MANIFESTS, &body.manifest.to_bytes(), &made);
        let known: Option<VideoRow> = self.store.get_after(tx, &VIDEOS, body.video.as_str().as_bytes())?;
        let fresh = || new_video(&body.video, &body.source_url, entry.at.min(clock::now()));
        let mut video = known.clone().unwrap_or_else(fresh);
        // The link of a video that was archived from a file can become known later.
        if requests::is_local(&video.url) && !requests::is_local(&body.source_url) {
            video.url.clone_from(&body.source_url);
        }
        Captures::note(&mut video, body.capture, &body.manifest, &summary, tx);
        let before = video.manifest;
        self.captures.show(&mut video, tx)?;
        let changed = video.manifest.filter(|shown| before != Some(*shown));
        if changed.is_some() && !self.is_worked_on(&video.id)? {
            (video.state, video.code, video.reason) = (State::Done, None, None);
        }
        self.put_video(tx, &video);
        // A capture in another group does not satisfy the groups that want the video; they mirror it.
        let wanted = known.as_ref().map(|video| video.groups.as_slice()).unwrap_or_default();
        if wanted.is_empty() || wanted.contains(&entry.group) {
            self.close(tx, &JobKey::Capture { video: body.video.clone() })?;
        }
        self.new_manifests.put_back(changed.iter().chain([&body.manifest]).map(Cid::to_bytes).collect());
        Ok(())
    }

    /// Shows a video that another node is capturing, unless something better is known.
    pub fn show_in_progress(&self, record: &CaptureProgress) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.store);
        let known: Option<VideoRow> = self.store.get(&VIDEOS, record.video.as_str().as_bytes())?;
        if known.as_ref().is_some_and(|video| video.manifest.is_some())
            || self.is_worked_on(&record.video)?
            || self.store.get(&CAPTURES, &record.capture.to_bytes())?.is_some()
        {
            return Ok(());
        }
        let fresh = || new_video(&record.video, &record.source_url, record.run.min(clock::now()));
        let mut video = known.unwrap_or_else(fresh);
        describe(&self.store, &mut video, &record.summary, &mut tx)?;
        video.capture = Some(record.capture);
        if !video.groups.contains(&record.group) {
            video.groups.push(record.group);
        }
        (video.state, video.code, video.reason) = (State::Running, None, None);
        tx.put(&ELSEWHERE, &record.capture.to_bytes(), &video.id);
        self.put_video(&mut tx, &video);
        tx.commit()
    }

    /// Marks a capture of another node as abandoned, after no update arrived for a while.
    pub fn mark_abandoned(&self, capture: &Cid, video: &VideoId, who: &str) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.store);
        tx.remove(&ELSEWHERE, &capture.to_bytes());
        if let Some(mut video) = self.store.get(&VIDEOS, video.as_str().as_bytes())?
            && video.capture == Some(*capture)
            && video.manifest.is_none()
            && !self.is_worked_on(&video.id)?
        {
            video.state = State::Waiting;
            video.reason = Some(format!(
                "{who} is offline or has stopped. The download continues when that node does; to download it here, \
                 paste the video's link into “Add”."
            ));
            self.put_video(&mut tx, &video);
        }
        tx.commit()
    }

    /// Chooses the shown capture of a video again after its captures changed.
    pub(super) fn update_shown(&self, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
        if let Some(mut video) = self.store.get_after(tx, &VIDEOS, video.as_str().as_bytes())? {
            self.captures.show(&mut video, tx)?;
            self.put_video(tx, &video);
        }
        Ok(())
    }

    pub(super) fn drop_capture(
        &self,
        key: &[u8],
        row: &CaptureRow,
        revisions: &[Cid],
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        tx.remove(&CAPTURES, key);
        crate::catalogue::capture_blobs::CaptureBlobs::forget(key, tx);
        missing_parts::forget(key, &row.by.unwrap_or(self.me), tx);
        renditions::close_all(self, key, row, tx)?;
        for revision in revisions {
            tx.remove(&MANIFESTS, &revision.to_bytes());
            tx.remove(&SUMMARIES, &[key, &revision.to_bytes()].concat());
        }
        let known: Option<VideoRow> = self.store.get_after(tx, &VIDEOS, row.video.as_str().as_bytes())?;
        let Some(mut video) = known else { return Ok(()) };
        let was_shown = video.capture.is_some_and(|capture| capture.to_bytes() == key);
        video.captures.retain(|capture| capture.to_bytes() != key);
        video.capture = video.capture.filter(|_| !was_shown);
        if self.captures.show(&mut video, tx)? || !was_shown || self.is_worked_on(&video.id)? {
            self.put_video(tx, &video);
        } else {
            requests::note_dropped(&video.requests, &video.id, tx);
            tx.remove_video(&video);
            self.events.emit(Event::VideoState { id: video.id, state: State::Gone, manifest: None });
        }
        Ok(())
    }

    /// Removes the captures of a group, except those that have media on this node or also belong to another group.
    pub async fn forget(&self, group: &GroupId) -> Result<(), StoreError> {
        let captures = self.store.scan(&CAPTURES, b"", None, usize::MAX)?;
        let mut with_media = BTreeSet::new();
        for (key, row) in captures {
            if !row.groups.contains(group) {
                continue;
            }
            for revision in row.revisions {
                if self.holdings.has_media(revision).await? {
                    with_media.insert(key);
                    break;
                }
            }
        }
        self.forget_except(group, &with_media)
    }

    fn forget_except(&self, group: &GroupId, with_media: &BTreeSet<Vec<u8>>) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.store);
        for (key, mut row) in self.store.scan(&CAPTURES, b"", None, usize::MAX)? {
            if !row.groups.contains(group) || row.by.is_none() {
                continue;
            }
            if row.groups.len() == 1 {
                renditions::close_all(self, &key, &row, &mut tx)?;
            }
            if row.groups.len() > 1 {
                row.groups.retain(|known| known != group);
                tx.put(&CAPTURES, &key, &row);
                self.update_shown(&row.video, &mut tx)?;
            } else if !with_media.contains(&key) {
                self.drop_capture(&key, &row, &row.revisions, &mut tx)?;
            }
        }
        tx.commit()
    }
}

pub(crate) fn new_video(id: &VideoId, url: &str, added: Timestamp) -> VideoRow {
    VideoRow::queued(id.clone(), id.to_string(), url.to_owned(), added)
}
