//! Watches the safety of the archive: downloads lost videos again, and announces changes to pages and notifications.

use std::time::Duration;

use horahora_archive::{jobs::Jobs, safety::SafetyState};
use horahora_ledger::{catalogue::Catalogue, events::Event, feeds::Feeds};
use horahora_protocol::VideoId;
use horahora_storage::db::StoreError;
use horahora_system::{disk::Disk, tasks::Tasks};
use tokio::{sync::watch, task::spawn_blocking, time::sleep};

/// Interval between two checks without a change. Members stop counting as time passes.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Minimum pause between two checks.
const MIN_PAUSE_MS: u64 = 2_000;
/// Time after a start in which members can still connect and report their copies.
const SETTLE_MS: u64 = 120_000;

/// The parts of the node that recovery needs.
#[derive(Debug, Clone)]
pub struct Recovery {
    pub catalogue: Catalogue,
    /// Entries of all members.
    pub feeds: Feeds,
    pub jobs: Jobs,
    pub disk: Disk,
}

impl Recovery {
    /// Starts the background task. The returned channel has the number of lost videos.
    #[must_use]
    pub fn start(self, tasks: &Tasks) -> watch::Receiver<u64> {
        let (sender, lost) = watch::channel(0);
        tasks.keep("recovery", async move {
            let (mut entries, mut reports) = (self.feeds.moved(), self.catalogue.copies().others_changed());
            let (mut own, mut before) = (self.catalogue.copies().own_changed(), [0; 4]);
            loop {
                let recovery = self.clone();
                let mut pause_ms = MIN_PAUSE_MS;
                match spawn_blocking(move || recovery.check()).await {
                    Ok(Ok((counts, reuse_ms))) => {
                        pause_ms = pause_ms.max(reuse_ms);
                        sender.send_if_modified(|lost| std::mem::replace(lost, counts[0]) < counts[0]);
                        if std::mem::replace(&mut before, counts) != counts {
                            self.catalogue.events.emit(Event::Copies(None));
                        }
                    }
                    Ok(Err(error)) => tracing::error!("could not check the safety of the archive: {error}"),
                    Err(_) => {}
                }
                sleep(Duration::from_millis(pause_ms)).await;
                tokio::select! {
                    () = sleep(CHECK_INTERVAL) => {}
                    _ = entries.changed() => {}
                    _ = reports.changed() => {}
                    _ = own.changed() => {}
                }
            }
        });
        lost
    }

    /// Returns the number of videos in each state, and the time until the next check may start.
    fn check(&self) -> Result<([u64; 4], u64), StoreError> {
        let summary = self.jobs.safety().summary()?;
        for video in summary.recoverable.iter().filter(|_| self.disk.missing().is_none()) {
            if self.is_accident(video)? && self.jobs.download_again(video, false)? {
                tracing::warn!(%video, "the last copy of a video is gone; downloading it again");
            }
        }
        Ok((SafetyState::ALL.map(|state| summary.count(state)), summary.reuse_ms()))
    }

    /// Whether there is evidence that a video was lost by accident. Nodes report only their latest deletions, so the lack of
    /// such a report is not enough.
    fn is_accident(&self, video: &VideoId) -> Result<bool, StoreError> {
        let (safety, groups) = (self.jobs.safety(), self.catalogue.groups());
        let Some(row) = self.catalogue.video(video)? else { return Ok(false) };
        let Some(assessment) = safety.assess(&row)? else { return Ok(false) };
        let is_settled = safety.uptime_ms() > SETTLE_MS;
        Ok(assessment.versions.iter().filter(|copies| copies.on_site).any(|copies| {
            let version = &copies.version;
            // A member that has not reported yet may have a copy.
            let awaits_report = version.groups.iter().filter_map(|group| groups.get(group)).any(|view| {
                let (census, reports) = (safety.census(), self.catalogue.copies().nodes(&view.id));
                let mut others = view.group.members.keys().filter(|node| **node != self.catalogue.me());
                others.any(|node| census.counts(&view.id, node) && !reports.contains_key(node))
            });
            let has_left = |node| !version.groups.iter().any(|group| groups.counts(group, node));
            let is_own = version.captures.iter().any(|capture| capture.author == self.catalogue.me());
            let is_known = is_settled && (is_own || !copies.former_holders.is_empty());
            !awaits_report && (is_known || copies.former_holders.iter().any(has_left))
        }))
    }
}
