//! Repeats the guest checks that a site has blocked, and gives the videos that are public to their default groups.

use std::{collections::BTreeSet, fs, path::PathBuf};

use horahora_net::bandwidth::QuietHours;
use horahora_protocol::VideoId;
use horahora_storage::{db::StoreError, tables::VideoRow};
use horahora_system::clock;
use tokio::time::sleep;

use super::{PAGE, RETRY_INTERVAL, Sharing};
use crate::{
    audience::{
        Confirmed, Consent,
        guest_checks::{self, GuestCheck},
        questions::{self, Question},
    },
    requests::RequestError,
};

/// Keeps running the checks that are due.
pub(super) async fn follow(sharing: Sharing, quiet_hours: QuietHours, work_dir: PathBuf) {
    let checker = Checker { sharing, quiet_hours, dir: work_dir.join("guest-check") };
    loop {
        if let Err(error) = Box::pin(checker.run_due()).await {
            tracing::error!("could not check which downloads are public; the node tries again: {error}");
        }
        sleep(RETRY_INTERVAL).await;
    }
}

struct Checker {
    sharing: Sharing,
    quiet_hours: QuietHours,
    /// The folder for the details that a guest gets.
    dir: PathBuf,
}

impl Checker {
    /// A site that still refuses guests gets one request per round.
    async fn run_due(&self) -> Result<(), RequestError> {
        let (store, ingest) = (&self.sharing.store, self.sharing.requests.ingest());
        let mut blocked = BTreeSet::<String>::new();
        let mut after: Option<VideoId> = None;
        loop {
            let page = guest_checks::page(store, after.as_ref(), PAGE.get())?;
            let Some(last) = page.last() else { return Ok(()) };
            after = Some(last.video.clone());
            for check in &page {
                let is_due = check.not_before <= clock::now()
                    && !blocked.contains(check.video.site())
                    && self.quiet_hours.now().is_none()
                    && ingest.closed(&check.url).is_none();
                if is_due && !self.run(check).await? {
                    blocked.insert(check.video.site().to_owned());
                }
            }
        }
    }

    /// Returns false if the site has given no response about the video.
    async fn run(&self, check: &GuestCheck) -> Result<bool, RequestError> {
        let (sharing, id) = (&self.sharing, &check.video);
        guest_checks::postpone(&sharing.store, id)?;
        if let Some(video) = sharing.catalogue.video(id)? {
            if !sharing.is_complete(&video)? {
                return Ok(true);
            }
            let is_open = sharing.requests.ingest().works_without_login(&check.url, &self.dir).await;
            _ = fs::remove_dir_all(&self.dir);
            let Ok(is_open) = is_open else { return Ok(false) };
            if is_open {
                self.share(id).await?;
            }
        }
        guest_checks::end(&sharing.store, id)?;
        Ok(true)
    }

    /// Reads the records again, because a user may have decided during the check.
    async fn share(&self, id: &VideoId) -> Result<(), RequestError> {
        let sharing = &self.sharing;
        let writable = sharing.feeds.writable().await;
        let Some(check) = guest_checks::of(&sharing.store, id)? else { return Ok(()) };
        let Some(video) = sharing.catalogue.video(id)? else { return Ok(()) };
        if self.has_further_capture(&video)? {
            return Ok(());
        }
        guest_checks::note_public(&sharing.audience, id)?;
        if !matches!(questions::of(&sharing.store, id)?, Some(Question::Share(_))) {
            return Ok(());
        }
        let served = sharing.audience.records().own_groups(&video)?;
        let mut groups = check.groups;
        groups.retain(|group| writable.contains(group) && !served.contains(group));
        for group in groups {
            // This consent moves no video that is personal or private.
            sharing.add(std::slice::from_ref(&video), group, Consent::Many(Confirmed::default())).await?;
        }
        Ok(())
    }

    /// Sharing covers all captures of a video, and a further one may be a user's own file.
    fn has_further_capture(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let captures = self.sharing.catalogue.captures.authored(video)?;
        Ok(captures.iter().filter(|(_, row)| !row.revisions.is_empty()).count() > 1)
    }
}
