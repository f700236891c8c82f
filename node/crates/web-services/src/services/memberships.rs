//! The groups of this node: lookup, tickets and rules.

use std::{str::FromStr, sync::Arc};

use axum::http::StatusCode;
use horahora_archive::{
    audience::Audience,
    safety::Safety,
    sharing::{Added, Replies, Sharing},
};
use horahora_ledger::{
    catalogue::Catalogue,
    events::Event,
    feeds::{Feeds, FeedsError, MembershipError, drop_group, membership, unfollow},
    group_mirrors::takeover,
    group_viewers::{
        Choices, {self},
    },
    groups::{Groups, View},
    reuse::{Freshness, archive_rows},
};
use horahora_net::{FeedSync, Joining, Net, NoPreview, for_ticket, is_public, join_group, preview_group};
use horahora_protocol::{
    Cid, NodeId, Timestamp,
    group::{GroupId, Role, fold::Gone},
    rendezvous::ReplyCode,
};
use horahora_replication::{
    copies::{Outlook, Planner, outlook},
    handover::Handovers,
};
use horahora_storage::{
    db::StoreError,
    tables::{GROUPS, GroupRow},
};
use horahora_system::{boxed, clock, settings::Publish};
use horahora_user_actions::config::Config;
use horahora_web::{Text, tr};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    services::{
        encrypted_copies::EncryptedSizes,
        link_destinations::LinkDestination,
        reachability::{open_port_note, ticket_warnings},
        reused::Reused,
        succession::group_warning,
        volunteering::{NewOffer, Volunteering},
    },
    state::NodeParts,
};

mod departures;
mod handovers;

pub use departures::{DepartureChoices, verdicts_undecided};
pub use handovers::HandoverStatus;

/// Number of other members whose addresses a ticket has. If this node is offline, new nodes can join through them.
const MORE_NODES: usize = 3;
const MAX_TICKET_S: u64 = 366 * 24 * 3600;
/// The name of the audience that consists of one user and the admins.
pub const ONLY_ME: &str = "me";

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct TicketPreview {
    pub name: String,
    pub group: Option<GroupSize>,
    pub declined: bool,
    pub encrypted_copies: Option<EncryptedSizes>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct GroupSize {
    pub private: bool,
    pub members: u64,
    pub videos: u64,
    pub bytes: u64,
    pub copies: u64,
    pub share_bytes: u64,
    pub free_bytes: u64,
}

/// A new ticket.
#[derive(Debug)]
pub struct IssuedTicket {
    pub text: String,
    pub link: String,
    pub expires: Timestamp,
    /// Changes that the node has made on the router.
    pub notes: Vec<String>,
    /// Reasons why the ticket may not work, and the next steps.
    pub warnings: Vec<String>,
}

/// Result of a ticket that was not refused.
#[derive(Debug)]
pub enum Admission {
    Joined(GroupId),
    /// The reason why no member could admit this node yet. The attempt is repeated automatically.
    Waiting(String),
}

/// Finds and changes the groups of this node.
#[derive(Debug, Clone)]
pub struct Memberships {
    pub volunteering: Volunteering,
    audience: Audience,
    catalogue: Catalogue,
    config: Config,
    feeds: Feeds,
    forecast: Arc<Reused<Forecast>>,
    handovers: Handovers,
    planner: Planner,
    net: Net,
    safety: Safety,
    sharing: Sharing,
    sync: FeedSync,
}

/// The outlook of a group for one number of copies.
#[derive(Debug)]
struct Forecast {
    group: GroupId,
    copies: u32,
    outlook: Arc<Outlook>,
}

impl Memberships {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            volunteering: Volunteering::new(parts),
            audience: parts.audience.clone(),
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            feeds: parts.feeds.clone(),
            forecast: Arc::default(),
            handovers: parts.handovers.clone(),
            planner: parts.planner.clone(),
            net: parts.net.clone(),
            safety: parts.safety.clone(),
            sharing: parts.sharing.clone(),
            sync: parts.sync.clone(),
        }
    }

    pub fn group(&self, id: &str) -> Result<Arc<View>, ApiError> {
        let found = Cid::from_str(id).ok().and_then(|id| self.catalogue.groups().get(&id));
        found.ok_or_else(|| MembershipError::UnknownGroup.into())
    }

    /// The group with this id, or the node's own group if the id is empty.
    pub fn group_or_own(&self, id: &str) -> Result<Arc<View>, ApiError> {
        if id.is_empty() { self.group(&self.feeds.home().to_string()) } else { self.group(id) }
    }

    /// The group for new videos that a user named: an id, `private` for only this node, or `public` for the node's own public group.
    /// An empty text leaves it to the setting `publish`.
    pub fn destination(&self, named: &str) -> Result<Option<GroupId>, ApiError> {
        Ok(match named {
            "" => None,
            "private" => Some(self.catalogue.groups().local()),
            "public" => Some(self.feeds.home()),
            ONLY_ME => {
                return Err(ApiError::bad("bad-option", tr("audience-only-me-files"))
                    .with_text(tr("audience-only-me-files")));
            }
            id => Some(self.group(id)?.id),
        })
    }

    /// The same for uploads and imports, which can also be for [`ONLY_ME`].
    pub fn destination_of_files(&self, named: &str) -> Result<Option<GroupId>, ApiError> {
        self.destination(if named == ONLY_ME { "private" } else { named })
    }

    /// The same for links in the API. A name that is missing or empty stands for a default.
    pub fn destination_of_links(&self, named: Option<&str>) -> Result<LinkDestination, ApiError> {
        let default = match named {
            None => self.audience.link_default().group()?,
            Some(named) => match self.destination(named)? {
                Some(group) => return Ok(LinkDestination::named(group)),
                None => None,
            },
        };
        let mut destination = LinkDestination::by_default(&self.audience, default);
        destination.needs_choice =
            self.audience.link_default().needs_choice()? && !self.config.set.sets("publish");
        Ok(destination)
    }

    /// The same for a form, which always sends a name. `preselected` is its first choice if that can be another one than the
    /// default, such as the group of the last link.
    pub fn destination_in_form(
        &self,
        named: Option<&str>,
        preselected: Option<&str>,
    ) -> Result<LinkDestination, ApiError> {
        let destination = self.destination_of_links(named)?;
        let default = self.audience.link_default().group()?;
        // Without a default, forms show the audience that the setting `publish` gives.
        let stays_here = default.is_none() && self.audience.publishes() == Publish::Nothing;
        if stays_here && destination.chosen == Some(self.audience.local()) {
            return self.destination_of_links(None);
        }
        if destination.chosen == default || named == preselected {
            return Ok(LinkDestination::by_default(&self.audience, destination.chosen));
        }
        Ok(destination)
    }

    /// Whether a new group becomes the default for links, unless the user declines.
    pub fn new_group_takes_links(&self) -> Result<bool, ApiError> {
        Ok(self.audience.link_default().goes_to_new_group()?)
    }

    /// Makes the named group the default for links.
    #[boxed]
    pub async fn set_link_default(&self, named: &str) -> Result<(), ApiError> {
        let group = self.destination(named)?;
        if let Some(group) = group.filter(|group| *group != self.audience.local())
            && !self.feeds.writable().await.contains(&group)
        {
            return Err(MembershipError::Feeds(FeedsError::NotAMember).into());
        }
        self.audience.link_default().set(group)?;
        Ok(self.catalogue.store.durable().await?)
    }

    /// Creates a group. `takes_links` is the answer whether it becomes the default for links.
    #[boxed]
    pub async fn create(
        &self,
        name: &str,
        is_private: bool,
        copies: u32,
        takes_links: Option<bool>,
    ) -> Result<GroupId, ApiError> {
        let links = self.audience.link_default();
        let takes_links = takes_links.map_or_else(|| links.goes_to_new_group(), Ok)?;
        let group = membership::create(&self.feeds, name, is_private, copies).await?;
        links.answer(group, takes_links)?;
        self.catalogue.events.emit(Event::Nodes);
        Ok(group)
    }

    /// The time at which this node joined a group.
    pub fn joined_at(&self, group: &GroupId) -> Option<Timestamp> {
        let row: Option<GroupRow> = self.catalogue.store.get(&GROUPS, &group.to_bytes()).ok().flatten();
        row.map(|row| row.since)
    }

    /// The groups that this node has created or joined and can add videos to, without its own ones. A group that this node has
    /// taken over gives its place to its successor.
    #[boxed]
    pub async fn joined_groups(&self) -> Vec<Arc<View>> {
        let mut groups = self.in_order_of_joining().await;
        let places: Vec<_> = groups.iter().map(|view| self.successor(&view.id).unwrap_or(view.id)).collect();
        groups.sort_by_key(|view| places.iter().position(|id| *id == view.id).unwrap_or(usize::MAX));
        groups
    }

    /// The name of the audience Household that suits this node's groups.
    #[must_use]
    pub fn household_label(&self) -> Text {
        household_label(self.catalogue.groups())
    }

    /// The group that replaces this one as a default, because this node has taken it over.
    pub fn successor(&self, group: &GroupId) -> Option<GroupId> {
        takeover::successor(&self.catalogue, group).ok().flatten()
    }

    /// The joined groups, whatever was taken over.
    #[boxed]
    pub(super) async fn in_order_of_joining(&self) -> Vec<Arc<View>> {
        let own = [self.feeds.home(), self.catalogue.groups().local()];
        let writable = self.feeds.writable().await.into_iter().filter(|id| !own.contains(id));
        let mut groups: Vec<_> = writable.filter_map(|id| self.catalogue.groups().get(&id)).collect();
        groups.sort_by_key(|view| self.joined_at(&view.id));
        groups
    }

    /// This node's role in a group: `admin`, `member`, `follower`, `left`, `removed` or `void`. Public groups without a role count as
    /// `follower`, even after a void admission.
    pub fn role_in(&self, view: &View) -> &'static str {
        let me = self.catalogue.me();
        match (view.group.role(&me), view.group.gone.get(&me)) {
            (Some(role), _) => role.name(),
            (None, Some(Gone::Left)) => "left",
            (None, Some(Gone::Removed)) => "removed",
            (None, None) if !view.group.public && self.catalogue.groups().has_void_admission(view) => "void",
            (None, None) => "follower",
        }
    }

    /// The problem of a group with its next step, if there is one.
    pub fn warning(&self, view: &View) -> Option<String> {
        group_warning(self.catalogue.groups(), view)
    }

    /// Creates a ticket for `uses` nodes. `base` is the address of this node's web interface.
    #[boxed]
    pub async fn ticket(
        &self,
        group: &GroupId,
        role: Role,
        expires_s: u64,
        uses: u32,
        base: &str,
    ) -> Result<IssuedTicket, ApiError> {
        if !(1..=MAX_TICKET_S).contains(&expires_s) {
            return Err(ApiError::bad(
                "bad-invitation",
                "A ticket must be valid for one second to one year.",
            ));
        }
        let expires = clock::now().plus_ms(expires_s * 1000);
        let view = self.catalogue.groups().get(group).ok_or(MembershipError::UnknownGroup)?;
        let mut ticket = membership::invite(&self.feeds, group, role, expires, uses, Vec::new())?;
        let waits_for_review = self.reach_out().await?;
        let own = for_ticket(&self.net.addresses());
        let peers = self.net.peers();
        let is_helper = |node: &NodeId| {
            peers.get(node).is_some_and(|peer| peer.outgoing && !peer.relayed && is_public(&peer.address))
        };
        let mut fellows: Vec<_> = view.group.members.keys().filter(|node| peers.contains_key(node)).collect();
        fellows.sort_by_key(|node| !is_helper(node));
        fellows.truncate(MORE_NODES);
        let mut warnings = ticket_warnings(&self.net, &own, fellows.iter().any(|node| is_helper(node)));
        if waits_for_review && !warnings.is_empty() {
            warnings.insert(1, tr("ticket-review").into());
        }
        ticket.addresses = own;
        // Each member gets one address before any gets a second one.
        for index in 0..2 {
            for node in &fellows {
                let known = self.net.book().get(node).unwrap_or_default();
                ticket.addresses.extend(known.addresses.get(index).map(|address| {
                    let is_complete = address.ends_with(&format!("/p2p/{node}"));
                    if is_complete { address.clone() } else { format!("{address}/p2p/{node}") }
                }));
            }
        }
        ticket.addresses.truncate(horahora_protocol::limits::ADDRESSES);
        self.sync.rendezvous().remember(&ticket)?;
        Ok(IssuedTicket {
            text: ticket.to_string(),
            link: format!("{base}/groups/ticket#{ticket}"),
            expires,
            notes: open_port_note(&self.net).into_iter().collect(),
            warnings,
        })
    }

    /// Opens the port and finds the public address. Returns whether the port stays closed until the admin has reviewed the
    /// videos that an earlier version made public, because strangers could copy them.
    async fn reach_out(&self) -> Result<bool, ApiError> {
        let needs_review = self.sharing.needs_review()?;
        if !needs_review {
            self.net.allow_port_mapping();
        }
        self.net.reach_out().await;
        Ok(needs_review && self.net.diagnosis().may_map)
    }

    /// Joins the group of a ticket, or connects to the node of a reply code. A refusal is an error. `takes_links` is the
    /// answer whether the group becomes the default for links.
    #[boxed]
    pub async fn join(&self, ticket: &str, takes_links: bool) -> Result<Admission, ApiError> {
        if ReplyCode::is_meant(ticket) {
            let attempt = self.sync.rendezvous().accept(ticket).await?;
            return Ok(Admission::Waiting(super::reply_codes::attempt_text(attempt.state).into()));
        }
        let invite = membership::read_ticket(ticket)?.1.invite().map_err(MembershipError::from)?;
        self.reach_out().await?;
        let admission = match join_group(&self.sync, ticket).await? {
            Joining::Joined(group) => Admission::Joined(group),
            Joining::Waiting(reason) => Admission::Waiting(reason),
            Joining::Refused(reason) => {
                return Err(ApiError::new(StatusCode::CONFLICT, "ticket-refused", reason));
            }
        };
        self.audience.link_default().answer(invite.group, takes_links && invite.role >= Role::Member)?;
        Ok(admission)
    }

    /// The group of a ticket, without joining it.
    #[boxed]
    pub async fn preview(&self, ticket: &str) -> Result<TicketPreview, ApiError> {
        let (ticket, preview) = preview_group(&self.sync, ticket).await?;
        let keeps_copies = ticket.invite().is_ok_and(|invite| invite.role >= Role::Member);
        let declined = preview == Err(NoPreview::Unsupported);
        let group = preview.ok().map(|preview| GroupSize {
            private: preview.private,
            members: preview.members.into(),
            videos: preview.videos,
            bytes: preview.bytes,
            copies: preview.copies.into(),
            share_bytes: if keeps_copies { preview.share_bytes() } else { 0 },
            free_bytes: self.config.share.room(self.catalogue.holdings.totals().bytes),
        });
        Ok(TicketPreview { name: ticket.name, group, declined, encrypted_copies: None })
    }

    /// The forecast for a number of copies. It plans all videos, so all viewers share a recent one, and only admins may
    /// replace that with one for another group or number.
    #[boxed]
    pub async fn outlook(&self, view: &View, copies: u32, is_admin: bool) -> Result<Arc<Outlook>, ApiError> {
        // Other members announce their free space without a write to the database.
        let announced = self.catalogue.events.last_of(&["node"]);
        let revision = self.safety.revision()?.with(&announced.0.to_be_bytes());
        let revision = revision.with(&view.id.to_bytes()).with(&copies.to_be_bytes());
        let (catalogue, planner, own_view) = (self.catalogue.clone(), self.planner.clone(), view.clone());
        let read = move || -> Result<(Forecast, usize), StoreError> {
            let outlook = Arc::new(outlook(&planner, &own_view, copies)?);
            Ok((Forecast { group: own_view.id, copies, outlook }, archive_rows(&catalogue)?))
        };
        let is_other = |latest: &Forecast| (latest.group, latest.copies) != (view.id, copies);
        let mut latest = self.forecast.get(Freshness::Recent, revision, read.clone()).await?;
        if is_admin && is_other(&latest) {
            latest = self.forecast.get(Freshness::Current, revision, read).await?;
        }
        if is_other(&latest) {
            let message = "The node has just made another forecast. Try again in a few minutes.";
            return Err(ApiError::new(StatusCode::TOO_MANY_REQUESTS, "too-much", message));
        }
        Ok(Arc::clone(&latest.outlook))
    }

    /// Moves this node's own videos, follows and open requests to a group.
    #[boxed]
    pub async fn add_own_videos(
        &self,
        view: &View,
        keep_public: bool,
        replies: Replies,
    ) -> Result<Added, ApiError> {
        Ok(self.sharing.add_all(view.id, keep_public, replies).await.map_err(MembershipError::Feeds)?)
    }

    /// The choices that decide whether viewers see the videos of a group.
    pub fn viewers(&self, view: &View) -> Result<Choices, ApiError> {
        Ok(group_viewers::of(&self.catalogue.store, &view.id)?)
    }

    /// Sets whether viewers see the videos of a private group: on the nodes of all members, or on this one.
    #[boxed]
    pub async fn set_viewers(
        &self,
        group: &str,
        everywhere: Option<bool>,
        here: Option<bool>,
    ) -> Result<(), ApiError> {
        let view = self.group(group)?;
        let store = &self.catalogue.store;
        let refused = |text: fn() -> Text| {
            ApiError::new(StatusCode::FORBIDDEN, "not-allowed", text()).with_text(text())
        };
        if view.group.public || view.id == self.catalogue.groups().local() {
            return Err(refused(|| tr("group-viewers-public")));
        }
        if here == Some(true) && everywhere.or(self.viewers(&view)?.group) == Some(false) {
            return Err(refused(|| tr("group-viewers-refused")));
        }
        if let Some(allowed) = everywhere {
            group_viewers::set_for_group(&self.feeds, &view, allowed).await?;
        }
        if let Some(allowed) = here {
            group_viewers::set_for_node(store, &view.id, allowed)?;
            store.durable().await?;
        }
        self.catalogue.events.emit(Event::Nodes);
        Ok(())
    }

    /// Sets whether members can invite nodes.
    #[boxed]
    pub async fn set_policy(&self, group: &str, members_invite: bool) -> Result<(), ApiError> {
        Ok(membership::set_policy(&self.feeds, &self.group(group)?.id, members_invite).await?)
    }

    /// The name of a group of this node whose mirror needs the entries of a followed group.
    pub fn mirrored_by(&self, source: &GroupId) -> Result<Option<String>, ApiError> {
        let mirror = horahora_ledger::group_mirrors::needing_entries(&self.catalogue, source)?;
        Ok(mirror.and_then(|mirror| self.catalogue.groups().get(&mirror.group)).map(|view| view.name.clone()))
    }

    /// Removes a group that this node is not in.
    #[boxed]
    pub async fn forget_group(&self, group: &str) -> Result<(), ApiError> {
        let view = self.group(group)?;
        if self.catalogue.groups().role(&view.id).is_some() {
            let message = "This node is a member of the group. Leave the group first.";
            return Err(ApiError::new(StatusCode::CONFLICT, "still-a-member", message));
        }
        if let Some(name) = self.mirrored_by(&view.id)? {
            let text = || tr("followed-mirrored").with("name", &name);
            return Err(super::list_checks::refusal(StatusCode::CONFLICT, "still-mirrored", text));
        }
        if self.volunteering.own(&view.id).is_some() {
            self.volunteering.set_unasked(Arc::clone(&view), NewOffer::default()).await?;
        }
        drop_group(&self.feeds, &view.id).await?;
        self.catalogue.events.emit(Event::Videos);
        Ok(())
    }

    #[boxed]
    pub async fn forget_node(&self, node: &str) -> Result<(), ApiError> {
        let unknown = || ApiError::not_found("unknown-node", "There is no known node with this ID.");
        let node: NodeId = node.parse().map_err(|_| unknown())?;
        self.net.book().get(&node).ok_or_else(unknown)?;
        self.net.forget(&node).await;
        unfollow(&self.feeds, &node).await?;
        self.catalogue.events.emit(Event::Nodes);
        self.catalogue.events.emit(Event::Videos);
        Ok(())
    }
}

/// The name of the audience Household. A node whose groups are all public serves a community, which has no household.
#[must_use]
pub fn household_label(groups: &Groups) -> Text {
    let mut joined = groups.joined();
    // The last one is the node's own public group.
    joined.pop();
    joined.retain(|group| *group != groups.local());
    if !joined.is_empty() && joined.iter().all(|group| groups.is_public(group)) {
        tr("audience-only-node")
    } else {
        tr("audience-private")
    }
}
