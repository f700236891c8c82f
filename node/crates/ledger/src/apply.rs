//! Applies feed entries to the catalogue, and reverts them when they no longer count.

use horahora_protocol::{
    Cid, NodeId, Timestamp, Verified, VideoId,
    entry::{Body, Capture, Entry, Listing, Origin},
    group::{GroupId, Role},
    growing::CaptureProgress,
    request::{RequestChange, RequestStatus},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{
        CAPTURES, CaptureRow, ELSEWHERE, JOBS, JobKey, JobRow, MANIFESTS, ManifestRow, ManifestSummary,
        PROFILES, SUMMARIES, State, VIDEOS, VideoRow, summary_key,
    },
};
use horahora_system::clock;

use super::{
    audiences,
    catalogue::{
        Captures, Catalogue, Transaction,
        creators::{describe, introduce},
        site_states::{
            SiteState, {self},
        },
        tags,
    },
    charter,
    events::Event,
    group_viewers,
    groups::{View, feed_of},
    handovers, losses, measures, missing_parts, sole_viewers,
    withdrawals::Withdrawn,
};

pub mod admission;
pub mod comments;
pub mod early;
pub mod recall;
pub mod renditions;
pub mod request_owners;
pub mod requests;
pub mod withdrawal;

impl Catalogue {
    /// Adds the effects of another node's entry to the transaction.
    pub fn apply(
        &self,
        view: &View,
        entry: &Verified<Entry>,
        body: &Body,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        // All members work on requests of a member; claims distribute the jobs.
        let shares = view.group.counts(&entry.node) && self.groups.takes_part(view);
        // An entry from a clock that runs ahead must not override later ones.
        let at = entry.at.min(clock::now());
        charter::record(entry, body, at, tx);
        match body {
            Body::Profile(profile) => tx.put(&PROFILES, entry.node.public_key(), &profile.name),
            Body::Request(request) if shares => {
                requests::apply_request(&self.store, entry, request, tx)?;
                early::apply(self, &entry.block().0, tx)?;
            }
            Body::RequestChange(change)
                if view.group.charter_number() > 0 && self.groups.takes_part(view) =>
            {
                if request_owners::counts(&self.store, tx, view, (&feed_of(entry), entry.seq), change)? {
                    self.apply_request_change((entry, body), at, change, tx)?;
                } else if requests::find_after(&self.store, tx, &change.request)?.is_none() {
                    early::keep(entry, body, &change.request, tx);
                }
            }
            Body::RequestChange(change) if shares => {
                self.apply_request_change((entry, body), at, change, tx)?;
            }
            Body::Listing(listing) if shares => {
                if !self.apply_listing(entry, listing, tx)? {
                    early::keep(entry, body, &listing.request, tx);
                }
            }
            Body::Verdict(verdict) if view.group.counts(&entry.node) => {
                let stamp = (at, entry.node);
                admission::apply_verdict(&self.store, &self.approvals, &entry.group, stamp, verdict, tx)?;
                self.events.emit(Event::Approvals);
            }
            Body::Rendition(stamp) if view.group.counts(&entry.node) => {
                renditions::apply(self, entry, stamp, tx)?;
            }
            Body::Origin(stamp) if view.group.counts(&entry.node) => {
                self.apply_origin((at, entry.node), stamp, tx)?;
                let state = SiteState { at: entry.at, group: entry.group, is_gone: stamp.gone };
                site_states::record(&self.store, &stamp.video, state, tx)?;
            }
            Body::Said(_) | Body::Removal(_) | Body::Views(_) if view.group.counts(&entry.node) => {
                let admin = view.group.role(&entry.node) == Some(Role::Admin);
                let source = comments::Source { group: entry.group, node: entry.node, admin };
                for video in comments::apply_post(&self.store, source, body, tx)? {
                    self.events.emit(Event::Posts(Some(video)));
                }
            }
            Body::Measure(measure) if view.group.counts(&entry.node) => {
                measures::record(&self.store, entry.node, measure, tx)?;
            }
            Body::Tags(stamp) if view.group.counts(&entry.node) => {
                tags::apply(self, (at, entry.node), Some(entry.group), stamp, tx)?;
            }
            Body::Viewers(body) => {
                group_viewers::apply(&self.store, view, (at, entry.node), body.allowed, tx)?
            }
            Body::Owners(body) if entry.group == self.groups.local() => sole_viewers::apply(body, tx),
            Body::Handover(handover)
                if handover.node == entry.node || view.group.may_rule(&entry.node, &handover.node) =>
            {
                handovers::apply(&entry.group, (at, entry.node), handover, tx);
            }
            Body::Withdrawal(body) => withdrawal::apply(self, (&entry.group, &entry.node), body, tx)?,
            Body::AcceptedLoss(loss) => losses::apply(view, (at, entry.node), loss, tx),
            Body::Recall(body) => recall::apply(self, (&entry.group, &entry.node), body, tx)?,
            Body::MissingParts(body) => missing_parts::apply(&entry.node, body, tx),
            Body::PrivateMark(mark) if entry.node == self.me => audiences::note_mark(mark, tx),
            Body::Handover(_)
            | Body::PrivateMark(_)
            | Body::Request(_)
            | Body::Tags(_)
            | Body::Owners(_)
            | Body::Measure(_)
            | Body::Said(_)
            | Body::Removal(_)
            | Body::Views(_)
            | Body::Origin(_)
            | Body::Verdict(_)
            | Body::RequestChange(_)
            | Body::Listing(_)
            | Body::Failure(_)
            | Body::Rendition(_)
            | Body::Confirmation(_) => {}
            // Captures of followers do not count for the group.
            Body::Capture(_) if view.group.role(&entry.node) == Some(Role::Follower) => {}
            Body::Capture(capture) => {
                renditions::apply_capture(self, entry, capture, shares, tx)?;
                self.apply_capture(entry, capture.clone(), tx)?;
            }
            // `group_mirrors::index` reads these entries after they are stored.
            Body::Mirror(_) => {}
            // `groups` handles these entries.
            Body::Group(_) | Body::Charter(_) => {}
        }
        Ok(())
    }

    fn apply_request_change(
        &self,
        (entry, body): (&Verified<Entry>, &Body),
        at: Timestamp,
        change: &RequestChange,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let stamp = (at, entry.node, entry.group);
        if entry.node != self.me
            && let Some((_, row)) = requests::find_after(&self.store, tx, &change.request)?
            && row.by == Some(self.me)
            && row.changed < Some((at, entry.node))
        {
            let (member, request, status) = (entry.node, row.id, change.stand);
            tracing::info!(%member, %request, ?status, "another member changed a download of this node");
        }
        let known = requests::apply_change(&self.store, &self.approvals, stamp, change, tx)?;
        if !known {
            early::keep(entry, body, &change.request, tx);
        }
        self.events.emit(Event::Request(change.request));
        Ok(())
    }

    /// Records whether an archived video is still available on its original site.
    pub fn apply_origin(
        &self,
        (at, by): (Timestamp, NodeId),
        origin: &Origin,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let row: Option<VideoRow> = self.store.get_after(tx, &VIDEOS, origin.video.as_str().as_bytes())?;
        let Some(mut video) = row.filter(|row| row.origin_said < Some((at, by))) else { return Ok(()) };
        let since = at.min(clock::now());
        video.gone = origin.gone.then(|| video.gone.unwrap_or(since));
        video.origin_said = Some((at, by));
        self.put_video(tx, &video);
        Ok(())
    }

    /// Applies the listing of a request by another member: this node then also wants its videos. Returns false if the
    /// request is not known yet.
    fn apply_listing(
        &self,
        entry: &Verified<Entry>,
        listing: &Listing,
        tx: &mut Transaction,
    ) -> Result<bool, StoreError> {
        let group = &entry.group;
        let Some((key, mut row)) = requests::find_after(&self.store, tx, &listing.request)? else {
            return Ok(false);
        };
        if row.group.is_some_and(|of| of != *group) {
            return Ok(true);
        }
        let now = clock::now();
        row.title = listing.title.clone().or(row.title);
        if row.stand == RequestStatus::Removed {
            return Ok(true);
        }
        let before = row.count;
        // Files on this node's disk are not available to other nodes.
        for item in listing.items.iter().filter(|item| !requests::is_local(&item.url)) {
            let id = item.video.as_str().as_bytes();
            let video: Option<VideoRow> = self.store.get_after(tx, &VIDEOS, id)?;
            let title = item.title.clone().unwrap_or_else(|| item.video.to_string());
            let mut video = video.unwrap_or_else(|| {
                VideoRow::queued(item.video.clone(), title.clone(), item.url.clone(), now)
            });
            if !video.groups.contains(group) {
                video.groups.push(*group);
            }
            requests::add_video(&self.store, &mut row, &mut video, tx)?;
            introduce(&self.store, &mut video, item.title.as_deref(), item.about.as_ref(), tx)?;
            self.put_video(tx, &video);
            let job = JobKey::Capture { video: item.video.clone() };
            let job_known = self.store.get_after(tx, &JOBS, job.text().as_bytes())?;
            if job_known.as_ref().is_none_or(crate::group_mirrors::gives_way)
                && !self.captures.has_in(&video, group, tx)?
            {
                JobRow::queued(job, Some(item.video.clone()), item.url.clone(), title, now).put(tx);
            }
            admission::update_video(&self.store, &self.approvals, tx, Some(&row), &item.video)?;
        }
        row.news |= row.count > before;
        if listing.last {
            row.listings = row.listings.max(listing.n.saturating_add(1));
            let news = std::mem::take(&mut row.news);
            requests::schedule_next_listing(&mut row, entry.at.min(clock::now()), news);
        }
        requests::put(tx, &key, &row);
        if listing.last {
            self.close(tx, &JobKey::List { request: listing.request, n: listing.n })?;
        }
        self.events.emit(Event::Request(listing.request));
        Ok(true)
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
        entry: &Verified<Entry>,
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
        if row.by.unwrap_or(self.me) != entry.node || row.video != body.video {
            tracing::warn!(node = %entry.node, capture = %body.capture, "ignored an entry about another node's capture");
            return Ok(());
        }
        let summary = ManifestSummary::of(&body);
        row.rungs = body.missing;
        if !row.revisions.contains(&body.manifest) {
            row.revisions.push(body.manifest);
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
        // An error only means that there are no receivers.
        let _ = self.new_manifests.send(body.manifest);
        if let Some(shown) = changed.filter(|shown| *shown != body.manifest) {
            let _ = self.new_manifests.send(shown);
        }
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

    /// Adds the changes to the transaction that undo an entry which no longer counts for its group.
    pub fn revert(
        &self,
        group: &GroupId,
        body: &Capture,
        disputed: bool,
        tx: &mut Transaction,
    ) -> Result<(), StoreError> {
        let key = body.capture.to_bytes();
        let Some(mut row) = self.store.get_after(tx, &CAPTURES, &key)? else { return Ok(()) };
        if disputed {
            row.disputed = true;
            tx.put(&CAPTURES, &key, &row);
            return self.update_shown(&row.video, tx);
        }
        tx.remove(&SUMMARIES, &summary_key(&body.capture, &body.manifest));
        row.revisions.retain(|revision| *revision != body.manifest);
        if row.revisions.is_empty() {
            row.groups.retain(|known| known != group);
        }
        if row.revisions.is_empty() && row.groups.is_empty() && row.by.is_some() {
            return self.drop_capture(&key, &row, &[body.manifest], tx);
        }
        tx.put(&CAPTURES, &key, &row);
        self.update_shown(&row.video, tx)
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
            requests::note_dropped(&video, tx);
            tx.remove_video(&video);
            self.events.emit(Event::VideoState { id: video.id, state: State::Gone, manifest: None });
        }
        Ok(())
    }

    /// Removes the captures of a group, except those that are partly stored here or also belong to another group.
    pub fn forget(&self, group: &GroupId) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.store);
        for (key, mut row) in self.store.scan(&CAPTURES, b"", None, usize::MAX)? {
            let stored = row.revisions.last().map(|last| self.holdings.get(last)).transpose()?;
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
            } else if stored.is_none_or(|stored| stored.blobs == 0) {
                self.drop_capture(&key, &row, &row.revisions, &mut tx)?;
            }
        }
        tx.commit()
    }
}

fn new_video(id: &VideoId, url: &str, added: Timestamp) -> VideoRow {
    VideoRow::queued(id.clone(), id.to_string(), url.to_owned(), added)
}
