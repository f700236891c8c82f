//! Checks the reports of volunteers by downloading one random blob of one reported video. Only volunteers that pass are
//! shown, and counted for other volunteers.

use std::time::Duration;

use horahora_ledger::{catalogue::Catalogue, events::Event, volunteer_reports::RETRY_MS};
use horahora_net::fetch::Fetch;
use horahora_protocol::{NodeId, group::GroupId};
use horahora_system::{clock, tasks::Tasks};
use tokio::time::{sleep, timeout};

/// Pause after each check, which limits the traffic that strangers can cause.
const PAUSE: Duration = Duration::from_secs(2);
/// Time limit for one check.
const TIME_LIMIT: Duration = Duration::from_secs(60);

pub fn start(catalogue: Catalogue, fetch: Fetch, tasks: &Tasks) {
    tasks.keep("volunteer-checks", async move {
        let reports = &catalogue.volunteers;
        let mut changes = reports.changed();
        loop {
            let has_reports =
                reports.expire(|group, node| catalogue.groups().counts(group, node), clock::steady());
            let next = reports.next_check(|node| fetch.is_connected(node), random(), clock::steady());
            if let Some((group, node, mark)) = next {
                let found = timeout(TIME_LIMIT, read_sample(&catalogue, &fetch, &group, node, mark)).await;
                reports.set_checked(&group, node, matches!(found, Ok(Some(()))), clock::steady());
                catalogue.events.emit(Event::Nodes);
                sleep(PAUSE).await;
            } else {
                tokio::select! {
                    () = sleep(Duration::from_millis(RETRY_MS)), if has_reports => {}
                    _ = changes.changed() => {}
                }
            }
        }
    });
}

/// `None` if the mark is no capture of the group, or the volunteer does not send the blob.
async fn read_sample(
    catalogue: &Catalogue,
    fetch: &Fetch,
    group: &GroupId,
    node: NodeId,
    mark: u64,
) -> Option<()> {
    let capture = catalogue.captures.with_mark(mark).ok()??;
    let manifest = *capture.revisions.last().filter(|_| capture.groups.contains(group))?;
    let blobs = fetch.manifest(manifest).await.ok()?.blobs();
    let blob = blobs.get(random() % blobs.len().max(1))?;
    fetch.read_from(node, blob.cid, manifest, Some(blob.bytes)).await.ok().map(drop)
}

fn random() -> usize {
    usize::from_le_bytes(clock::random())
}
