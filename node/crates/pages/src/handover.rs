//! The forms that leave a group or remove a member, and the progress of their handovers.

use std::time::Duration;

use axum::{Form, extract::Path};
use horahora_archive::proofs::ProofProgress;
use horahora_ledger::handovers::Departure;
use horahora_protocol::{NodeKey, group::GroupId};
use horahora_replication::handover::{Handovers, Stage};
use horahora_system::disk::size;
use horahora_user_actions::services::names::Names;
use horahora_web::{HandoverView, tr};
use horahora_web_services::{
    Service,
    params::node_id,
    services::{
        deletions::proof_text,
        governance::{ContributionChoice, Governance},
        memberships::{DepartureChoices, Memberships, handover_failure, handover_obstacle},
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    groups::{GroupResponse, respond},
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct DepartureForm {
    node: String,
    /// Not empty if the handover is skipped.
    force: String,
    /// Not empty if the warning is confirmed.
    anyway: String,
    /// Each of these is not empty if that contribution is removed with the member.
    subscriptions: String,
    uploads: String,
    invitees: String,
    keep_verdicts: Option<bool>,
}

impl DepartureForm {
    fn choices(&self) -> DepartureChoices {
        let (force, anyway) = (!self.force.is_empty(), !self.anyway.is_empty());
        DepartureChoices { force, anyway, keep_verdicts: self.keep_verdicts }
    }
}

/// `POST /groups/{group}/leave`
pub(crate) async fn leave(
    key: Service<NodeKey>,
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<DepartureForm>,
) -> PageResult {
    let begin = async {
        let member = (memberships.group(&group)?.id, key.node_id());
        memberships.begin_handover(member, Departure::Exit, form.choices(), Duration::ZERO).await
    };
    let done = begin.await.map(|_| ());
    respond(&group_response, &headers, &group, done).await
}

/// `POST /groups/{group}/remove`
pub(crate) async fn remove(
    governance: Service<Governance>,
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, caller, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<DepartureForm>,
) -> PageResult {
    let begin = async {
        let member = memberships.other_member(&group, &form.node)?;
        memberships.check_departure(member, Departure::Exit, form.choices())?;
        let [subscriptions, uploads, invitees, force] =
            [&form.subscriptions, &form.uploads, &form.invitees, &form.force].map(|field| !field.is_empty());
        if subscriptions || uploads || invitees {
            let choice = ContributionChoice {
                subscriptions,
                uploads,
                invitees,
                force,
                keep_verdicts: form.keep_verdicts,
            };
            governance.remove_contributions(&caller, (&group, &form.node), choice).await?;
        }
        memberships.begin_handover(member, Departure::Exit, form.choices(), Duration::ZERO).await
    };
    let done = begin.await.map(|_| ());
    respond(&group_response, &headers, &group, done).await
}

/// `POST /groups/{group}/stay`
pub(crate) async fn cancel(
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<DepartureForm>,
) -> PageResult {
    let member = (memberships.group(&group)?.id, node_id(&form.node)?);
    let done = memberships.cancel_handover(member).await;
    respond(&group_response, &headers, &group, done).await
}

/// The handovers of a group for its card.
pub(super) fn views(
    handovers: &Handovers,
    key: &NodeKey,
    names: &Names,
    group: &GroupId,
) -> Vec<HandoverView> {
    let mut views = Vec::new();
    for (node, progress) in handovers.of(group) {
        let (left, bytes) = (progress.remaining.len(), progress.remaining_bytes());
        let is_demotion = matches!(handovers.departure((*group, node)), Ok(Some(Departure::Demotion)));
        let copying = || {
            if is_demotion {
                let text = tr("handover-demoting").with("name", names.node(&node)).with("size", size(bytes));
                return text.with("done", progress.videos.saturating_sub(left)).with("all", progress.videos);
            }
            if let Some(proof) = progress.proof {
                return tr("handover-proving")
                    .with("name", names.node(&node))
                    .with("progress", proof_text(proof).to_string());
            }
            if left == 0 && !progress.owners.is_empty() {
                return tr("handover-leaving").with("name", names.node(&node));
            }
            let text = tr("handover-copying").with("name", names.node(&node)).with("size", size(bytes));
            text.with("done", progress.videos.saturating_sub(left)).with("all", progress.videos)
        };
        let mut sentences = vec![handover_failure(&progress).unwrap_or_else(copying).to_string()];
        sentences.extend(handover_obstacle(&progress, names));
        views.push(HandoverView {
            node: node.to_string(),
            here: node == key.node_id(),
            is_demotion,
            text: sentences.join(" "),
            progress: (progress.stage == Stage::Copying).then(|| {
                progress.proof.map_or(1.0 - bytes as f64 / progress.bytes.max(1) as f64, ProofProgress::share)
            }),
            remaining: left as u64,
        });
    }
    views
}
