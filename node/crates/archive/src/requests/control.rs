//! Pauses, resumes, changes and removes requests, and regularly checks followed sources for new videos.

use horahora_ledger::apply::{
    admission::change_request,
    requests::{LONGEST_MS, find, is_local, list_job, options_of, put},
};
use horahora_protocol::{
    Cid, Timestamp,
    entry::Body,
    request::{Options, RequestChange, Stand},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{JOBS, JobRow, REQUESTS, RequestRow},
};
use horahora_system::{
    clock::{self, DAY_MS},
    tasks::Tasks,
};

use super::{RequestError, Requests, archives_new};

impl Requests {
    /// Changes the state or the options of a request, and publishes the change in the group.
    ///
    /// # Errors
    /// If the request is unknown, this node may not write in its group, or the disk fails.
    pub async fn change(
        &self,
        id: &Cid,
        stand: Option<Stand>,
        options: Option<Options>,
    ) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (key, row) = find(&self.store, id)?.ok_or(RequestError::Unknown)?;
        let change = RequestChange {
            v: 1,
            request: row.id,
            stand: stand.unwrap_or(row.stand),
            options: options.unwrap_or_else(|| options_of(&row)),
        };
        if !change.options.is_bounded() {
            return Err(RequestError::TooLong);
        }
        let group = row.group.unwrap_or_else(|| self.feeds.home());
        let mut written = Ok(());
        let body = Body::RequestChange(change.clone());
        // Imports of local files concern only this node, so nothing is published.
        let told = if is_local(&row.url) { Vec::new() } else { vec![group] };
        self.feeds
            .publish(&told, body, |entry, batch| {
                written = (|| {
                    // Read again, because listings of other members may have arrived meanwhile.
                    let mut row: RequestRow = self.store.get(&REQUESTS, &key)?.unwrap_or_else(|| row.clone());
                    let now = entry.map_or_else(clock::now, |entry| entry.at);
                    row.changed = entry.map(|entry| (now, entry.node));
                    change_request(&self.store, &self.approvals, &key, &mut row, &change, batch)
                })();
            })
            .await?;
        written?;
        self.jobs.wake();
        self.live.tell("request", serde_json::json!({ "id": id.to_string() }));
        Ok(())
    }

    /// Retries everything in a request that ended without success. If no videos were found, the source is listed again.
    ///
    /// # Errors
    /// If the request is unknown, or the database fails.
    pub async fn retry(&self, id: &Cid) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (key, row) = find(&self.store, id)?.ok_or(RequestError::Unknown)?;
        Ok(self.retry_or_relist(&key, row)?)
    }

    /// Starts the tasks that check followed sources for new videos and apply approvals.
    pub fn start(&self, tasks: &Tasks) {
        self.follow_approvals(tasks);
        let requests = self.clone();
        tasks.keep("follow", async move {
            let mut ticks = tokio::time::interval(requests.checks.tick());
            loop {
                ticks.tick().await;
                if let Err(error) = requests.follow(clock::now()).await {
                    tracing::error!("could not check which followed sources are due: {error}");
                }
            }
        });
    }

    /// Adds a listing or a quick check for each followed source that is due.
    async fn follow(&self, now: Timestamp) -> Result<(), StoreError> {
        let mut listed = Vec::new();
        for (key, row) in self.store.scan(&REQUESTS, b"", None, usize::MAX)? {
            if !is_followed(&row) {
                continue;
            }
            let job: Option<JobRow> = self.store.get(&JOBS, list_job(&row).key.text().as_bytes())?;
            // If another member listed the source first, this node has no job for it yet.
            if job.is_some_and(|job| !job.state.ended()) {
                continue;
            }
            if is_due(&row, now) {
                self.list_again(&key, true)?;
            } else {
                listed.push(row);
            }
        }
        self.check_due(&listed, now).await
    }

    /// Lists a source again, because it is followed or because somebody asked for it.
    pub(super) fn list_again(&self, key: &[u8], by_itself: bool) -> Result<(), StoreError> {
        let _changing = self.store.changing();
        let Some(mut row): Option<RequestRow> = self.store.get(&REQUESTS, key)? else { return Ok(()) };
        row.listings += 1;
        row.by_itself = by_itself;
        if row.next_at.0 > 0 {
            // If this listing fails, the next one is at least a day away, because the source may be gone for good.
            row.next_at = clock::now().plus_ms(row.interval_ms.clamp(DAY_MS, LONGEST_MS));
        }
        let (mut batch, listing) = (Batch::default(), list_job(&row));
        put(&mut batch, key, &row);
        if let Some(check) = self.jobs.get(&listing.key)? {
            // The listing replaces a quick check that waits.
            check.done(clock::now()).put(&mut batch);
        }
        listing.put(&mut batch);
        self.store.write(batch)?;
        self.jobs.wake();
        Ok(())
    }
}

/// Whether the list of a request was read once and is followed since.
pub(super) fn is_followed(row: &RequestRow) -> bool {
    row.next_at.0 > 0 && row.is_list() && archives_new(row)
}

/// Whether a followed source is due for a new listing.
fn is_due(row: &RequestRow, now: Timestamp) -> bool {
    // A time further away than the longest interval was set while the clock was wrong.
    let is_time = row.next_at <= now || row.next_at.ms_since(now) > LONGEST_MS + DAY_MS;
    is_time && is_followed(row)
}

#[cfg(test)]
mod tests {
    use horahora_ledger::apply::requests::schedule_next_listing;
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    fn row() -> RequestRow {
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let options = Options { follow: true, ..Options::default() };
        RequestRow::new(id, "https://example.org/tag", Timestamp(1), id, by, options)
    }

    #[test]
    fn a_source_without_new_videos_is_listed_less_often() {
        let mut row = row();
        let days = |row: &RequestRow| row.next_at.0 / DAY_MS;
        for (news, day) in [(true, 1), (false, 2), (false, 4), (false, 8), (false, 8), (true, 1), (false, 2)]
        {
            schedule_next_listing(&mut row, Timestamp(0), news);
            assert_eq!(days(&row), day);
        }
    }

    #[test]
    fn only_active_followed_lists_are_listed_again_when_due() {
        let day = Timestamp(DAY_MS);
        let mut due = row();
        assert!(!is_due(&due, day), "it was never listed");
        schedule_next_listing(&mut due, Timestamp(0), true);
        assert!(!is_due(&due, day), "a single video");
        due.list = true;
        assert!(is_due(&due, day) && !is_due(&due, Timestamp(DAY_MS - 1)));
        let wrong = RequestRow { next_at: Timestamp(1_501 * DAY_MS), ..due.clone() };
        assert!(is_due(&wrong, day), "the clock was years ahead when it was set");
        assert!(!is_due(&RequestRow { stand: Stand::Paused, ..due.clone() }, day));
        assert!(!is_due(&RequestRow { options: Some(Options::default()), ..due }, day));
    }
}
