//! Exchanges facts about jobs with the feeds: reads what other members report, and publishes what happened on this node.

use horahora_ledger::{apply::requests::job_key, failures, feeds::AppliedEntry};
use horahora_net::claims::Ended;
use horahora_protocol::{
    NodeId, Timestamp,
    claim::{ClaimState, Fact, Input, JobNo, Place, Verdict},
    entry::{self, Body, Outcome},
    group::GroupId,
    limits,
};
use horahora_storage::{
    db::StoreError,
    tables::{Code, JobKey, State},
};
use horahora_system::clock;
use tokio::sync::broadcast;

use super::{Deps, check, group_claims::NEVER, on_steady_clock, outputs::Machines};

/// Handles a job of this node that ended without a result, and reports the reason to the group.
pub(super) async fn end_own_job(
    deps: &Deps,
    machines: &mut Machines,
    now: Timestamp,
    ended: Ended,
) -> Result<(), StoreError> {
    let me = deps.key.node_id();
    machines.withhold_workers(now);
    for group in machines.group_ids() {
        let Some(claims) = machines.groups.get_mut(&group) else { continue };
        let Some(job) = claims.number(&ended.job) else { continue };
        machines.saved.forget_own(&group, claims, job)?;
        if ended.state == State::Done {
            let fact = if machines.saved.has_result(&group, &ended.job)? {
                // The entry with the result was published before.
                Fact::Delivered { job, by: me }
            } else {
                // The download stayed out of this group, for example as a private video. No entry tells the members why.
                Fact::Failed { job, by: me, verdict: Verdict::NotHere }
            };
            claims.apply_fact(now, fact);
            machines.perform_outputs(group).await?;
            continue;
        }
        // No failure is reported, because the other members would take it as final. They get the video's details instead.
        // A deletion concerns only this node.
        let is_code = |code: Code| ended.failure.as_ref().is_some_and(|(name, _)| *name == code.name());
        if is_code(Code::Disapproved) || is_code(Code::Filtered) || is_code(Code::Deleted) {
            claims.give_back(now, job, NEVER);
            machines.perform_outputs(group).await?;
            continue;
        }
        let until = on_steady_clock(now, ended.not_before);
        let (outcome, verdict) = match ended.state {
            State::Gone
                if ended.failure.as_ref().is_some_and(|(code, reason)| may_be_regional(code, reason)) =>
            {
                (Outcome::NotHere, Verdict::NotHere)
            }
            State::Gone | State::Refused => (Outcome::Gone, Verdict::Gone),
            State::NeedsOperator | State::Failed => (Outcome::NotHere, Verdict::NotHere),
            State::Queued | State::Running | State::Waiting | State::Done => {
                (Outcome::Later, Verdict::Until(until))
            }
        };
        claims.apply_fact(now, Fact::Failed { job, by: me, verdict });
        let alone = claims.members.len() <= 1;
        if let Some((code, mut reason)) = ended.failure.clone().filter(|_| !alone) {
            reason.truncate(reason.floor_char_boundary(limits::REASON_BYTES));
            let news = claims.note_failure(job, me, code.clone(), reason.clone());
            // Entries are permanent, so not every retry gets one. A paused site would give one to each video of the queue.
            if (news && !is_code(Code::Budget) && !is_code(Code::Outage)) || outcome != Outcome::Later {
                let body =
                    Body::Failure(entry::Failure { v: 1, job: ended.job.clone(), code, reason, outcome });
                publish_entry(deps, group, body);
            }
        }
        machines.perform_outputs(group).await?;
    }
    Ok(())
}

/// Whether a member in another country may get a missing video. A legal block often covers only one country, and Bilibili has the
/// same page for deleted videos and for those that it restricts to a region.
fn may_be_regional(code: &str, reason: &str) -> bool {
    code == Code::Legal.name() || reason.contains("deleted or geo-restricted")
}

/// Publishes an entry in a separate task, because the feed may have to wait until another member vouches for it.
fn publish_entry(deps: &Deps, group: GroupId, body: Body) {
    let feeds = deps.feeds.clone();
    deps.tasks.spawn("claims-entry", async move {
        if let Err(error) = feeds.publish(&[group], body, |_, _| ()).await {
            tracing::warn!(%group, "could not publish an entry about a job: {error}");
        }
    });
}

/// Records that a member finished a job. Other members then check the result.
fn apply_delivery(
    machines: &mut Machines,
    me: NodeId,
    now: Timestamp,
    group: &GroupId,
    job: JobNo,
    by: NodeId,
) -> Result<(), StoreError> {
    if by == me {
        machines.withhold_workers(now);
    }
    let Some(claims) = machines.groups.get_mut(group) else { return Ok(()) };
    claims.apply_fact(now, Fact::Delivered { job, by });
    if by == me {
        machines.saved.forget_own(group, claims, job)
    } else {
        machines.saved.forget_if_over(group, claims, job)
    }
}

/// Passes a claim of another member to the state machine, and its result if only the database has that. The entry with the result
/// may have arrived before this node knew the job, or before a restart. Its author renews the claim until a member confirms it.
pub(super) async fn apply_claim(
    deps: &Deps,
    machines: &mut Machines,
    now: Timestamp,
    group: &GroupId,
    claim: ClaimState,
) -> Result<(), StoreError> {
    let (job, by) = (claim.job, claim.claimant);
    if let Some(claims) = machines.groups.get(group).filter(|claims| claims.lacks_result_of(&claim))
        && let Some(JobKey::Capture { video }) = job_key(claims.name(job))
        && check::known(&deps.catalogue, group, &video, &by).is_some()
    {
        apply_delivery(machines, deps.key.node_id(), now, group, job, by)?;
    }
    machines.handle_input(group, now, Input::Heard(claim)).await
}

/// Passes the facts in a feed entry to the state machine of its group. Returns whether there were any.
pub(super) async fn apply_entry(
    deps: &Deps,
    machines: &mut Machines,
    applied: Result<AppliedEntry, broadcast::error::RecvError>,
) -> Result<bool, StoreError> {
    // If this task is too slow, it misses some entries. That is harmless: `apply_claim` and the start of a job read the database.
    let Ok(AppliedEntry { group, node, body }) = applied else { return Ok(false) };
    let (me, now) = (deps.key.node_id(), clock::steady());
    let Some(claims) = machines.groups.get_mut(&group) else { return Ok(false) };
    match &*body {
        Body::Capture(capture) => {
            let text = JobKey::Capture { video: capture.video.clone() }.text();
            failures::forget(&deps.catalogue.store, &text)?;
            let rungs = claims.renditions_of(&capture.capture).into_iter();
            let made = rungs.filter(|(rung, _)| !capture.missing.contains(rung)).map(|(_, job)| job);
            let jobs: Vec<_> = claims.number(&text).into_iter().chain(made).collect();
            if jobs.is_empty() {
                return Ok(false);
            }
            for job in jobs {
                apply_delivery(machines, me, now, &group, job, node)?;
            }
        }
        Body::Rendition(applied) => {
            let key = JobKey::Rendition { capture: applied.capture, rung: applied.id.clone() };
            let Some(job) = claims.number(&key.text()) else { return Ok(false) };
            apply_delivery(machines, me, now, &group, job, node)?;
        }
        Body::Listing(listing) if listing.last => {
            let text = JobKey::List { request: listing.request, n: listing.n }.text();
            let Some(job) = claims.number(&text) else { return Ok(false) };
            apply_delivery(machines, me, now, &group, job, node)?;
        }
        Body::Confirmation(applied) if node != me || applied.good => {
            let text = JobKey::Capture { video: applied.video.clone() }.text();
            let Some(job) = claims.number(&text) else { return Ok(false) };
            // Members cannot confirm their own results.
            let made = deps.catalogue.captures.manifest(&applied.manifest)?;
            if applied.good && made.is_some_and(|made| made.by == node) {
                return Ok(false);
            }
            let fact = if applied.good { Fact::Confirmed { job } } else { Fact::Refuted { job, by: node } };
            claims.apply_fact(now, fact);
            machines.saved.forget_if_over(&group, claims, job)?;
        }
        Body::Failure(failure) if node != me => {
            let Some(job) = claims.number(&failure.job) else { return Ok(false) };
            let verdict = match failure.outcome {
                Outcome::Later => Verdict::Until(Timestamp::default()),
                Outcome::NotHere => Verdict::NotHere,
                Outcome::Gone => Verdict::Gone,
            };
            claims.note_failure(job, node, failure.code.clone(), failure.reason.clone());
            claims.apply_fact(now, Fact::Failed { job, by: node, verdict });
            if matches!(claims.machine.job(job), Some((Place::Gone, _))) {
                deps.jobs.group_jobs().end_as_gone(&group, failure)?;
            }
            machines.saved.forget_if_over(&group, claims, job)?;
        }
        _ => return Ok(false),
    }
    machines.perform_outputs(group).await?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_abroad_do_not_end_a_download_for_everybody() {
        let reason = |message: &str| format!("This video is no longer on the original site. ({message})");
        assert!(may_be_regional("gone", &reason("BV1: This video may be deleted or geo-restricted.")));
        assert!(may_be_regional("legal", &reason("HTTP Error 451")));
        assert!(!may_be_regional("gone", &reason("sm9: Removed by rights-holder request")));
    }
}
