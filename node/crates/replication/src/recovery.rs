//! Watches the safety of the archive: fetches lost videos from volunteers or downloads them again,
//! and announces changes to pages and notifications.

use std::time::Duration;

use horahora_archive::{
    jobs::Jobs,
    safety::{Safety, SafetyState, VersionCopies},
};
use horahora_ledger::{catalogue::Catalogue, events::Event, feeds::Feeds};
use horahora_net::fetch::Fetch;
use horahora_protocol::VideoId;
use horahora_storage::db::StoreError;
use horahora_system::{
    disk::{Disk, StorageQuota},
    tasks::{Tasks, spawn_blocking},
};
use tokio::{sync::watch, time::sleep};

mod followers;
mod rescue;

pub use followers::FollowerCopies;
pub use rescue::Rescues;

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
    pub safety: Safety,
    pub disk: Disk,
    pub fetch: Fetch,
    /// Disk space that this node provides for copies.
    pub share: StorageQuota,
    pub rescues: Rescues,
    pub followers: FollowerCopies,
}

impl Recovery {
    /// Starts the background task. The returned channel has the number of lost videos.
    #[must_use]
    pub fn start(self, tasks: &Tasks) -> watch::Receiver<u64> {
        let (sender, lost) = watch::channel(0);
        tasks.keep("recovery", async move {
            let (mut entries, mut reports) = (self.feeds.moved(), self.catalogue.copies().others_changed());
            let (mut own, mut before) = (self.catalogue.copies().own_changed(), [0; 4]);
            let mut volunteers = self.catalogue.volunteers.changed();
            let mut encrypted = self.catalogue.encrypted.changed();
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
                let has_found = self.followers.search(&self.catalogue, &self.fetch).await;
                sleep(Duration::from_millis(pause_ms)).await;
                if has_found {
                    continue;
                }
                tokio::select! {
                    () = sleep(CHECK_INTERVAL) => {}
                    _ = entries.changed() => {}
                    _ = reports.changed() => {}
                    _ = own.changed() => {}
                    _ = volunteers.changed() => {}
                    _ = encrypted.changed() => {}
                }
            }
        });
        lost
    }

    /// Returns the number of videos in each state, and the time until the next check may start.
    fn check(&self) -> Result<([u64; 4], u64), StoreError> {
        let summary = self.safety.summary()?;
        self.followers.set_lost(&summary.irreplaceable);
        if self.disk.missing().is_none() {
            self.rescues.update(self, &summary.rescuable)?;
        }
        for video in summary.recoverable.iter().filter(|video| {
            self.disk.missing().is_none() && !self.catalogue.blobs().packs().is_unmounted(video)
        }) {
            if !self.rescues.is_awaited(video)
                && self.is_accident(video)?
                && self.jobs.download_again(video, false)?
            {
                tracing::warn!(%video, "the last copy of a video is gone; downloading it again");
            }
        }
        Ok((SafetyState::ALL.map(|state| summary.count(state)), summary.reuse_ms()))
    }

    /// Whether there is evidence that a video was lost by accident. Nodes report only their latest deletions, so the lack of
    /// such a report is not enough.
    fn is_accident(&self, video: &VideoId) -> Result<bool, StoreError> {
        let Some(row) = self.catalogue.video(video)? else { return Ok(false) };
        // A withdrawal that is still to arrive would not cover the new capture.
        if self.catalogue.public_pause.is_on() && self.catalogue.is_public(&row)? {
            return Ok(false);
        }
        let Some(assessment) = self.safety.assess(&row)? else { return Ok(false) };
        Ok(assessment.versions.iter().any(|copies| copies.on_site && self.is_lost_by_accident(copies)))
    }

    fn is_lost_by_accident(&self, copies: &VersionCopies) -> bool {
        let (safety, groups) = (&self.safety, self.catalogue.groups());
        let version = &copies.version;
        // A member that has not reported yet, or refuses to, may have a copy.
        let awaits_report = version.groups.iter().filter_map(|group| groups.get(group)).any(|view| {
            let (census, reports) = (safety.census(), self.catalogue.copies().nodes(&view.id));
            let mut others = view.group.members.keys().filter(|node| **node != self.catalogue.me());
            others.any(|node| {
                reports.get(node).map_or_else(|| census.counts(&view.id, node), |report| report.is_withheld)
            })
        });
        let has_left = |node| !version.groups.iter().any(|group| groups.counts(group, node));
        let is_own = version.captures.iter().any(|capture| capture.author == self.catalogue.me());
        let evidence = match &copies.former_holders {
            holders if holders.iter().any(has_left) => Evidence::HolderLeft,
            holders if !holders.is_empty() => Evidence::HolderAbsent,
            _ if is_own => Evidence::OwnCopyGone,
            _ => Evidence::None,
        };
        copies.deleted_by.is_empty() && evidence.proves_accident(awaits_report, safety.uptime_ms())
    }
}

/// The strongest sign that a version without copies was not deleted on purpose.
#[derive(Debug, Clone, Copy)]
enum Evidence {
    /// A node with a copy is no longer a member.
    HolderLeft,
    /// A member with a copy no longer counts.
    HolderAbsent,
    /// This node archived the version.
    OwnCopyGone,
    None,
}

impl Evidence {
    fn proves_accident(self, awaits_report: bool, uptime_ms: u64) -> bool {
        !awaits_report
            && match self {
                Self::HolderLeft => true,
                Self::HolderAbsent | Self::OwnCopyGone => uptime_ms > SETTLE_MS,
                Self::None => false,
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_download_needs_evidence_and_all_reports() {
        for (evidence, expected) in [
            (Evidence::HolderLeft, [true, true]),
            (Evidence::HolderAbsent, [false, true]),
            (Evidence::OwnCopyGone, [false, true]),
            (Evidence::None, [false, false]),
        ] {
            let by_uptime = |awaits_report| {
                [SETTLE_MS, SETTLE_MS + 1].map(|ms| evidence.proves_accident(awaits_report, ms))
            };
            assert_eq!([by_uptime(false), by_uptime(true)], [expected, [false; 2]], "{evidence:?}");
        }
    }
}
