//! Sends the progress of mirrors to the members of their sources, which do not read the mirroring groups.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_net::volunteers::{connect_to_members, report_mirror};
use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp,
    group::{GroupId, Role},
    group_mirror::{MirrorReport, Progress},
};
use horahora_system::clock;
use tokio::time::timeout;

use super::Parts;
use crate::jobs::Deps;

/// Interval at which new members of a source are found.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// Interval at which all members are contacted and unchanged reports are repeated. A member forgets them when it restarts.
const REPEAT_INTERVAL_MS: u64 = 10 * 60_000;

/// Reports by their source, their mirror and their receiver.
type Reports = BTreeMap<(GroupId, GroupId, NodeId), MirrorReport>;

pub(super) async fn keep_reporting(parts: Arc<Parts>) {
    let mut progress = parts.progress.subscribe();
    let mut sent = Reports::new();
    let mut repeated = None::<Timestamp>;
    loop {
        let counted = progress.borrow_and_update().clone();
        let due = reports(&parts.deps, &counted);
        let repeats =
            !due.is_empty() && repeated.is_none_or(|at| clock::steady().ms_since(at) > REPEAT_INTERVAL_MS);
        if repeats {
            repeated = Some(clock::steady());
            for &(_, source) in
                counted.keys().filter(|(_, source)| parts.deps.catalogue.groups().role(source).is_none())
            {
                let sync = parts.sync.clone();
                parts
                    .deps
                    .tasks
                    .spawn("mirror-connect", async move { connect_to_members(&sync, source).await });
            }
        }
        for (key @ (source, _, member), report) in &due {
            if sent.remove(key).is_none_or(|known| known != *report) || repeats {
                report_mirror(&parts.sync, *member, *source, report.clone());
            }
        }
        for ((source, _, member), ended) in std::mem::replace(&mut sent, due) {
            report_mirror(&parts.sync, member, source, MirrorReport { progress: None, ..ended });
        }
        let _ = timeout(CHECK_INTERVAL, progress.changed()).await;
    }
}

/// The reports about the mirrors in which this node is a member.
fn reports(deps: &Deps, counted: &BTreeMap<(GroupId, GroupId), Progress>) -> Reports {
    let groups = deps.catalogue.groups();
    let mut reports = Reports::new();
    for ((mirror, source), progress) in counted {
        let own = groups.get(mirror).filter(|_| groups.role(mirror) >= Some(Role::Member));
        let Some((mirror, source)) = own.zip(groups.get(source)) else { continue };
        // Strangers must learn neither the name nor the ID of a private group.
        let (id, name) = if source.group.public && !mirror.group.public {
            (Cid::of(Codec::DagCbor, &[mirror.id.to_bytes(), source.id.to_bytes()].concat()), None)
        } else {
            (mirror.id, Some(mirror.name.clone()))
        };
        let report = MirrorReport { mirror: id, name, progress: Some(*progress) };
        for member in source
            .group
            .members
            .keys()
            .filter(|node| source.group.counts(node) && **node != deps.catalogue.me())
        {
            reports.insert((source.id, id, *member), report.clone());
        }
    }
    reports
}
