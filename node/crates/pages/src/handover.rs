//! The forms that leave a group or remove a member, and the progress of their handovers.

use std::time::Duration;

use axum::{Form, extract::Path, http::StatusCode};
use horahora_archive::proofs::ProofProgress;
use horahora_protocol::{NodeKey, group::GroupId};
use horahora_replication::handover::{Handovers, Stage};
use horahora_system::disk::size;
use horahora_user_actions::services::names::Names;
use horahora_web::{HandoverView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    params::node_id,
    services::{
        deletions::proof_text,
        governance::{ContributionChoice, Governance},
        memberships::{Memberships, handover_failure, handover_obstacle},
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
pub(crate) struct Departure {
    node: String,
    /// Not empty if the handover is skipped.
    force: String,
    /// Not empty if the last admin confirms that it leaves.
    last_admin: String,
    /// Each of these is not empty if that contribution is removed with the member.
    subscriptions: String,
    uploads: String,
    invitees: String,
    keep_verdicts: Option<bool>,
}

/// `POST /groups/{group}/leave`
pub(crate) async fn leave(
    key: Service<NodeKey>,
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,

    Form(form): Form<Departure>,
) -> PageResult {
    let (force, is_confirmed) = (!form.force.is_empty(), !form.last_admin.is_empty());
    let begin = async {
        let member = (memberships.group(&group)?.id, key.node_id());
        // The other admins may have left since the page was loaded.
        if !is_confirmed
            && !memberships.has_handover(member)
            && let Some(warning) = memberships.departure_warning(member)?
        {
            return Err(ApiError::new(StatusCode::CONFLICT, "last-admin", warning.clone()).with_text(warning));
        }
        memberships.begin_handover(member, force, None, Duration::ZERO).await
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

    Form(form): Form<Departure>,
) -> PageResult {
    let begin = async {
        let member = memberships.other_member(&group, &form.node)?;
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
        memberships.begin_handover(member, force, form.keep_verdicts, Duration::ZERO).await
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

    Form(form): Form<Departure>,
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
        let copying = || {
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
            text: sentences.join(" "),
            progress: (progress.stage == Stage::Copying).then(|| {
                progress.proof.map_or(1.0 - bytes as f64 / progress.bytes.max(1) as f64, ProofProgress::share)
            }),
            remaining: left as u64,
        });
    }
    views
}
