//! The powers of a group's admins: its charter, its tickets, and the contributions of a member that is removed.

use std::time::Duration;

use axum::http::StatusCode;
use horahora_archive::requests::Requests;
use horahora_ledger::{
    catalogue::Catalogue,
    charter,
    events::Event,
    feeds::{Feeds, MembershipError, membership},
    groups::View,
    handovers::Departure,
};
use horahora_net::{FeedSync, rendezvous::OpenTicket};
use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    group::{GroupId, Ticket},
    moderation::{Action, Target},
    request::RequestStatus,
};
use horahora_storage::{
    db::StoreError,
    tables::{REQUESTS, VIDEOS},
};
use horahora_system::{boxed, clock, tasks::spawn_blocking};
use horahora_user_actions::moderation::{Decision, Measures};
use horahora_web::tr;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    services::memberships::{DepartureChoices, Memberships},
    state::{NodeParts, auth::Caller},
};

/// Number of rows that are read at once.
const PAGE: usize = 500;
/// Time for which a takedown counts as recent. It covers a holiday of the node's admin.
const RECENT_MS: u64 = 14 * clock::DAY_MS;
const UPLOAD_REASON: &str = "The member that uploaded this video was removed from the group.";

#[derive(Debug, Clone, Copy, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ContributionChoice {
    pub subscriptions: bool,
    pub uploads: bool,
    pub invitees: bool,
    pub force: bool,
    pub keep_verdicts: Option<bool>,
}

/// The contributions of a member to its group.
#[derive(Debug, Default)]
pub struct Contributions {
    /// Requests that no other member wants.
    pub requests: Vec<Cid>,
    pub uploads: Vec<VideoId>,
    pub invitees: Vec<NodeId>,
}

/// The recent hides and takedowns that admins on other nodes have shared in one group.
#[derive(Debug, Clone)]
pub struct RecentTakedowns {
    /// Name of the group.
    pub group: String,
    pub count: usize,
    pub latest_admin: NodeId,
    /// Whether they apply on this node.
    pub are_binding: bool,
}

#[derive(Debug, Clone)]
pub struct Governance {
    catalogue: Catalogue,
    feeds: Feeds,
    measures: Measures,
    memberships: Memberships,
    requests: Requests,
    sync: FeedSync,
}

impl Governance {
    pub fn new(parts: &NodeParts, memberships: &Memberships) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            feeds: parts.feeds.clone(),
            measures: parts.measures.clone(),
            memberships: memberships.clone(),
            requests: parts.requests.clone(),
            sync: parts.sync.clone(),
        }
    }

    /// Whether this node applies the hides and takedowns of a group's admins while they govern.
    pub fn applies_takedowns(&self, group: &GroupId) -> Result<bool, ApiError> {
        Ok(!self.catalogue.measures().admins().has_opted_out(group)?)
    }

    /// The recent takedowns in the groups that this node is a member of, follows or mirrors.
    #[must_use]
    pub fn recent_takedowns(&self) -> Vec<RecentTakedowns> {
        let (admins, since) =
            (self.catalogue.measures().admins(), Timestamp(clock::now().0.saturating_sub(RECENT_MS)));
        let mut all = Vec::new();
        for view in self.catalogue.groups().all() {
            let mut found = admins.since(&view.id, since);
            found.retain(|one| one.admin != self.feeds.me());
            all.extend(found.iter().max_by_key(|one| one.measure.at).map(|latest| RecentTakedowns {
                group: view.name.clone(),
                count: found.len(),
                latest_admin: latest.admin,
                are_binding: admins.is_binding(&view.id),
            }));
        }
        all
    }

    /// Sets whether the admins govern a group, and whether this node applies their takedowns.
    #[boxed]
    pub async fn change(
        &self,
        group: &str,
        admins_decide: Option<bool>,
        applies_takedowns: Option<bool>,
    ) -> Result<(), ApiError> {
        let view = self.memberships.group(group)?;
        if view.id == self.catalogue.groups().local() {
            return Err(MembershipError::UnknownGroup.into());
        }
        if let Some(admins_decide) = admins_decide {
            charter::set_governed(&self.feeds, &view, admins_decide).await?;
        }
        if let Some(applies) = applies_takedowns {
            self.measures.set_opted_out(&view.id, !applies).await?;
        }
        self.catalogue.events.emit(Event::Nodes);
        Ok(())
    }

    /// The tickets of this node that can still admit a node, newest first.
    pub fn tickets(&self) -> Vec<OpenTicket> {
        self.sync.rendezvous().open_tickets()
    }

    /// Revokes a ticket, given its text or link, or the ID of one of this node. Returns its group.
    #[boxed]
    pub async fn revoke(&self, ticket: &str) -> Result<GroupId, ApiError> {
        let (group, invite, issuer) = if let Ok(id) = ticket.trim().parse::<Cid>() {
            let unknown =
                || ApiError::not_found("unknown-ticket", "This ticket is not in the list any more.");
            let open = self.tickets().into_iter().find(|open| open.invite == id).ok_or_else(unknown)?;
            (open.group, id, self.feeds.me())
        } else {
            let invite = ticket.parse::<Ticket>().and_then(|ticket| ticket.invite());
            let invite = invite.map_err(MembershipError::from)?;
            (invite.group, invite.block().0, invite.issuer)
        };
        let view = self.catalogue.groups().get(&group).ok_or(MembershipError::UnknownGroup)?;
        charter::revoke(&self.feeds, &view, invite, &issuer).await?;
        self.catalogue.events.emit(Event::Nodes);
        Ok(group)
    }

    /// The invitees of a member that this node may remove.
    pub fn invitees(&self, view: &View, node: &NodeId) -> Vec<NodeId> {
        let mut invitees = view.invitees(node);
        invitees.retain(|invitee| view.group.may_rule(&self.feeds.me(), invitee));
        invitees
    }

    /// The contributions of a member. With `with_invitees`, the requests and uploads of its invitees are included.
    #[boxed]
    pub async fn contributions(
        &self,
        group: &str,
        node: &str,
        with_invitees: bool,
    ) -> Result<Contributions, ApiError> {
        let ((group, node), view) =
            (self.memberships.other_member(group, node)?, self.memberships.group(group)?);
        if !view.group.may_rule(&self.feeds.me(), &node) {
            let message = "Only an admin who is closer to the group's founder than that node can remove it.";
            return Err(ApiError::new(StatusCode::FORBIDDEN, "not-allowed", message)
                .with_text(tr("error-not-allowed")));
        }
        let invitees = self.invitees(&view, &node);
        let leaving: Vec<_> = invitees.iter().copied().filter(|_| with_invitees).chain([node]).collect();
        let catalogue = self.catalogue.clone();
        let found = spawn_blocking(move || {
            Ok::<_, StoreError>((
                requests_of(&catalogue, &view, &leaving)?,
                uploads_of(&catalogue, &group, &leaving)?,
            ))
        });
        let (requests, uploads) = found.await.map_err(ApiError::ours)??;
        Ok(Contributions { requests, uploads, invitees })
    }

    /// Removes the chosen contributions of a member, and returns them. Uploads are taken down, and no data is deleted.
    #[boxed]
    pub async fn remove_contributions(
        &self,
        caller: &Caller,
        (group, node): (&str, &str),
        choice: ContributionChoice,
    ) -> Result<Contributions, ApiError> {
        let all = self.contributions(group, node, choice.invitees).await?;
        let view = self.memberships.group(group)?;
        let removed = Contributions {
            requests: if choice.subscriptions { all.requests } else { Vec::new() },
            uploads: if choice.uploads { all.uploads } else { Vec::new() },
            invitees: if choice.invitees { all.invitees } else { Vec::new() },
        };
        // No contribution goes if a removal is refused.
        membership::check_rule(&self.feeds, &view, &self.memberships.other_member(group, node)?.1, None)?;
        let choices =
            DepartureChoices { force: choice.force, anyway: false, keep_verdicts: choice.keep_verdicts };
        for invitee in &removed.invitees {
            self.memberships.check_departure((view.id, *invitee), Departure::Exit, choices)?;
        }
        for request in &removed.requests {
            self.requests.change(request, Some(RequestStatus::Removed), None).await?;
        }
        let take_down = |video: &VideoId| Decision {
            target: Target::Video(video.clone()),
            action: Action::TakeDown,
            reason: UPLOAD_REASON.to_owned(),
            by: caller.name(),
            tell: true,
        };
        self.measures.decide_all(removed.uploads.iter().map(take_down).collect()).await?;
        for invitee in &removed.invitees {
            self.memberships
                .begin_handover((view.id, *invitee), Departure::Exit, choices, Duration::ZERO)
                .await?;
        }
        Ok(removed)
    }
}

fn requests_of(catalogue: &Catalogue, view: &View, leaving: &[NodeId]) -> Result<Vec<Cid>, StoreError> {
    let mut found = Vec::new();
    for page in catalogue.store.pages(&REQUESTS, b"", PAGE) {
        for (_, row) in page? {
            let requesters = || row.by.iter().chain(&row.subscribers);
            if row.group == Some(view.id)
                && row.stand != RequestStatus::Removed
                && requesters().any(|node| leaving.contains(node))
                && requesters().all(|node| leaving.contains(node) || !view.group.counts(node))
            {
                found.push(row.id);
            }
        }
    }
    Ok(found)
}

/// The group's uploads of which only these nodes have a capture.
fn uploads_of(
    catalogue: &Catalogue,
    group: &GroupId,
    leaving: &[NodeId],
) -> Result<Vec<VideoId>, StoreError> {
    let mut found = Vec::new();
    for page in catalogue.store.pages(&VIDEOS, b"upload:", PAGE) {
        for (_, video) in page? {
            let captures = catalogue.captures.of(&video)?;
            let is_theirs = captures.iter().all(|(_, row)| row.by.is_some_and(|by| leaving.contains(&by)));
            if is_theirs
                && captures.iter().any(|(_, row)| row.groups.contains(group))
                && !catalogue.measures().is_taken_down(&video.id)?
            {
                found.push(video.id);
            }
        }
    }
    Ok(found)
}
