//! Membership in groups: creating a group, inviting, admitting, changing roles and leaving.

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    approval::{Approve, Rules},
    entry::Body,
    group::{
        Change, Fact, Genesis, GroupChange, GroupId, GroupKey, Invite, Place, Role, Ticket, TicketError,
        fold::Gone, invite::Admission,
    },
    limits,
    sign::NodeKey,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Block, FEEDS, GROUPS, GroupRow, JOINS, JoinRow, OwnFeed, feed_key},
};
use horahora_system::{boxed, clock};
use serde_bytes::ByteBuf;
use thiserror::Error;

use super::{Feeds, FeedsError, confirmation, feed_id, new_genesis, own_feed, repeats};
use crate::{
    charter, counting, departures, group_viewers,
    groups::{View, local_genesis},
};

/// Copies that a new group keeps of each video in addition to the first one.
pub const DEFAULT_EXTRA_COPIES: u32 = 1;

/// Key prefix of the tickets in [`JOINS`] that have admitted this node. The ID of the group follows.
const REDEEMED_PREFIX: &[u8] = b"redeemed/";

/// Reason why a change to a group failed.
#[derive(Debug, Error)]
pub enum MembershipError {
    /// The group is unknown here, or this node may not know it.
    #[error("no group with this ID on this node")]
    UnknownGroup,
    /// The role of this node does not allow the change.
    #[error("{0}")]
    NotAllowed(&'static str),
    /// The name is empty, too long or has control characters.
    #[error("the name of a group must have 1 to {} bytes", limits::NAME_BYTES)]
    BadName,
    #[error("a node can be in at most {} groups; leave one first", limits::GROUPS)]
    TooMany,
    /// The text is not a valid ticket.
    #[error(transparent)]
    Ticket(#[from] TicketError),
    #[error("the ticket has expired; ask for a new one")]
    Expired,
    /// The change could not be written.
    #[error(transparent)]
    Feeds(#[from] FeedsError),
}

impl From<StoreError> for MembershipError {
    fn from(error: StoreError) -> Self {
        Self::Feeds(error.into())
    }
}

/// Reason why a node was not admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinRefusal {
    /// The group is unknown, or the requesting node may not know of it.
    Unknown,
    /// The ticket has expired.
    Expired,
    /// The ticket was used the maximum number of times.
    UsedUp,
    /// The issuer may no longer invite, the node was removed from the group, or it has admitted others and has a follower's ticket.
    NotAllowed,
    /// The ticket was revoked, or its issuer is no longer in the group.
    Revoked,
    /// This node may not admit, or its information about the issuer may be outdated. Another member may admit the node.
    NotHere,
    /// A signature is invalid.
    Forged,
    /// This node's disk or database failed.
    Failed,
}

/// Creates a group with this node as its founder. It keeps `copies` copies of each video in addition to the first one.
/// The admins govern a public group.
///
/// # Errors
/// When the name is invalid or the disk fails.
#[boxed]
pub async fn create(
    feeds: &Feeds,
    name: &str,
    private: bool,
    copies: u32,
) -> Result<GroupId, MembershipError> {
    let name = name.trim();
    if name.is_empty() || name.len() > limits::NAME_BYTES || name.chars().any(char::is_control) {
        return Err(MembershipError::BadName);
    }
    let genesis = new_genesis(&feeds.key, name, !private);
    let own = own_feed(&genesis);
    check_group_limit(feeds).await?;
    enter(feeds, &own, &genesis, feeds.key.node_id()).await?;
    if copies > 0 {
        set_rules(feeds, &own.group, Rules { copies, ..Rules::default() }).await?;
    }
    if private {
        publish_change(feeds, &own.group, Change::Key(new_key(0))).await?;
        group_viewers::set_for_group(feeds, &*view(feeds, &own.group)?, true).await?;
    } else {
        charter::set_governed(feeds, &*view(feeds, &own.group)?, true).await?;
    }
    feeds.publish(&[own.group], feeds.profile(), |_, _| ()).await?;
    Ok(own.group)
}

/// Returns the id of the local group, and creates the group if necessary.
#[boxed]
pub async fn local_group(feeds: &Feeds) -> Result<GroupId, FeedsError> {
    let _one = feeds.accepting.lock().await;
    let local = feeds.groups.local();
    if !feeds.own.lock().await.contains_key(&local) {
        let genesis = local_genesis(&feeds.key);
        enter(feeds, &own_feed(&genesis), &genesis, feeds.key.node_id()).await?;
        feeds.publish(&[local], feeds.profile(), |_, _| ()).await?;
    }
    Ok(local)
}

async fn check_group_limit(feeds: &Feeds) -> Result<(), MembershipError> {
    let local = feeds.groups.local();
    let joined = feeds.own.lock().await.keys().filter(|group| **group != local).count();
    if joined < limits::GROUPS { Ok(()) } else { Err(MembershipError::TooMany) }
}

/// Records that this node now writes to a group.
pub(super) async fn enter(
    feeds: &Feeds,
    own: &OwnFeed,
    genesis: &Genesis,
    via: NodeId,
) -> Result<(), FeedsError> {
    let mut owns = feeds.own.lock().await;
    let row = GroupRow {
        genesis: own.genesis.clone(),
        name: genesis.name.clone(),
        founder: genesis.founder,
        since: clock::now(),
        via,
    };
    let mut batch = Batch::default();
    // A node that returns keeps offering the feed in which it has left.
    if let Some((earlier, head)) = owns.get(&own.group).and_then(|earlier| Some((earlier, earlier.head?))) {
        batch.put(&FEEDS, &feed_key(&feed_id(&feeds.key, earlier)), &head);
    }
    feeds.put_own(&mut batch, own);
    batch.put(&GROUPS, &own.group.to_bytes(), &row);
    crate::lending::set(&own.group, false, &mut batch);
    feeds.store.write(batch)?;
    feeds.store.durable().await?;
    feeds.groups.add(&own.genesis.0)?;
    owns.insert(own.group, own.clone());
    drop(owns);
    counting::settle(&feeds.catalogue, &own.group)?;
    feeds.keep(own.group, own.genesis.0.clone()).await?;
    feeds.moved.send_replace(());
    Ok(())
}

pub(super) async fn publish_change(feeds: &Feeds, group: &GroupId, change: Change) -> Result<(), FeedsError> {
    let is_removal = matches!(change, Change::Rule { role: None, .. });
    let (groups, body) = ([*group], Body::Group(GroupChange { v: 1, change }));
    let publish = feeds.publish(&groups, body.clone(), |entry, tx| {
        if let Some(entry) = entry.filter(|_| is_removal) {
            crate::groups::Groups::note_removal(entry, &body, tx);
        }
    });
    publish.await.map(|_| ())
}

fn view(feeds: &Feeds, group: &GroupId) -> Result<std::sync::Arc<View>, MembershipError> {
    // The local group has no other members and no rules.
    let view = feeds.groups.get(group).filter(|view| view.id != feeds.groups.local());
    view.ok_or(MembershipError::UnknownGroup)
}

/// Creates a ticket.
///
/// # Errors
/// When this node may not invite.
pub fn invite(
    feeds: &Feeds,
    group: &GroupId,
    role: Role,
    expires: Timestamp,
    uses: u32,
    addresses: Vec<String>,
) -> Result<Ticket, MembershipError> {
    let view = view(feeds, group)?;
    if !view.group.may_invite(&feeds.key.node_id()) {
        return Err(MembershipError::NotAllowed(
            "this node may not invite to that group: it is not a member, or only admins may invite",
        ));
    }
    if role == Role::Admin || uses == 0 {
        return Err(MembershipError::NotAllowed(
            "a ticket is for members or followers, at least one; to add an admin, change a member's role afterwards",
        ));
    }
    let secret = clock::random::<32>();
    let holder = NodeKey::from_secret(&secret).node_id();
    let issuer = feeds.key.node_id();
    let invite = feeds.key.sign(Invite { v: 1, group: *group, issuer, holder, role, uses, expires });
    Ok(Ticket {
        v: 1,
        invite: ByteBuf::from(invite.block().1),
        secret: secret.to_vec(),
        name: view.name.clone(),
        addresses,
    })
}

/// Admits a node that presents a ticket, and returns the group's genesis. The same redemption may be repeated.
#[boxed]
pub async fn admit(
    feeds: &Feeds,
    from: &NodeId,
    invite: &[u8],
    redemption: &[u8],
) -> Result<Vec<u8>, JoinRefusal> {
    let unread = horahora_protocol::codec::decode::<horahora_protocol::Signed<Invite>>;
    let read = unread(invite, limits::INVITE_BYTES).map_err(|_| JoinRefusal::Forged)?;
    let group = read.verify().map_err(|_| JoinRefusal::Forged)?.group;
    let shown = Admission::decode(&group, invite, redemption).ok_or(JoinRefusal::Forged)?;
    if shown.redemption.node != *from {
        return Err(JoinRefusal::Forged);
    }
    let view = feeds.groups.get(&group).ok_or(JoinRefusal::Unknown)?;
    let me = feeds.key.node_id();
    if view.group.role(&me) < Some(Role::Member) {
        // The holder of this node's own ticket knows of the group anyway.
        return Err(if shown.invite.issuer == me { JoinRefusal::Revoked } else { JoinRefusal::Unknown });
    }
    // An invitation by an outsider gets the same answer as one to an unknown group, so that it reveals nothing.
    let issuer = &shown.invite.issuer;
    if !view.group.members.contains_key(issuer) && !view.group.gone.contains_key(issuer) {
        return Err(JoinRefusal::Unknown);
    }
    let (used, came) = view.used(&shown.invite.block().0, from);
    let inside = view.group.members.contains_key(from);
    if came && inside {
        return Ok(view.genesis.clone());
    }
    if shown.invite.expires < clock::now() {
        return Err(JoinRefusal::Expired);
    }
    if used >= shown.invite.uses as usize {
        return Err(JoinRefusal::UsedUp);
    }
    let removed = view.group.gone.get(from) == Some(&Gone::Removed);
    // The order of the tickets' IDs would decide whether the node is a member again, or its entries and admissions become void.
    let lowers_role = shown.invite.role < Role::Member && view.group.has_been_member(from);
    if removed || lowers_role {
        return Err(JoinRefusal::NotAllowed);
    }
    if view.group.gone.contains_key(issuer) || view.group.is_revoked(&shown.invite.block().0, issuer) {
        return Err(JoinRefusal::Revoked);
    }
    if !view.group.may_invite(issuer) || !view.group.may_invite(&me) {
        return Err(if *issuer == me { JoinRefusal::NotAllowed } else { JoinRefusal::NotHere });
    }
    let change = Change::Admit { invite: ByteBuf::from(invite), redemption: ByteBuf::from(redemption) };
    match publish_change(feeds, &group, change).await {
        Ok(()) => Ok(view.genesis.clone()),
        Err(error) => {
            tracing::error!("could not admit a node to the group: {error}");
            Err(JoinRefusal::Failed)
        }
    }
}

/// Reads a ticket without redeeming it.
///
/// # Errors
/// If it is incomplete, invalid or expired.
pub fn read_ticket(text: &str) -> Result<(Cid, Ticket), MembershipError> {
    let ticket: Ticket = text.parse()?;
    let invite = ticket.invite()?;
    if invite.expires < clock::now() {
        return Err(MembershipError::Expired);
    }
    Ok((invite.block().0, ticket))
}

/// Stores a ticket for redemption. The node retries until it succeeds or the ticket becomes invalid.
///
/// # Errors
/// When the text is not a valid ticket, the ticket has expired, or the disk fails.
#[boxed]
pub async fn redeem(feeds: &Feeds, text: &str) -> Result<(Cid, Ticket), MembershipError> {
    let (id, ticket) = read_ticket(text)?;
    let known: Option<JoinRow> = feeds.store.get(&JOINS, &id.to_bytes())?;
    let Timestamp(incarnation) = clock::now();
    let row = JoinRow {
        ticket: text.trim().to_owned(),
        incarnation: known.map_or(incarnation, |row| row.incarnation),
        since: clock::now(),
        reason: None,
        ended: false,
    };
    feeds.store.put(&JOINS, &id.to_bytes(), &row)?;
    feeds.store.durable().await?;
    Ok((id, ticket))
}

/// Tickets that are being redeemed or have failed.
pub fn joins(feeds: &Feeds) -> Result<Vec<(Cid, JoinRow)>, StoreError> {
    let rows = feeds.store.scan(&JOINS, b"", None, usize::MAX)?;
    Ok(rows.into_iter().filter_map(|(key, row)| Some((Cid::from_bytes(&key).ok()?, row))).collect())
}

/// Records why a ticket was not redeemed yet. `ended` means that there will be no further attempt.
pub fn not_joined(feeds: &Feeds, id: &Cid, reason: &str, ended: bool) -> Result<(), StoreError> {
    let Some(row) = feeds.store.get(&JOINS, &id.to_bytes())? else { return Ok(()) };
    feeds.store.put(&JOINS, &id.to_bytes(), &JoinRow { reason: Some(reason.to_owned()), ended, ..row })
}

/// Removes a ticket.
#[boxed]
pub async fn forget_join(feeds: &Feeds, id: &Cid) -> Result<(), StoreError> {
    feeds.store.remove(&JOINS, &id.to_bytes())?;
    feeds.store.durable().await
}

/// Completes a join after a member admitted this node, which may now write to the group.
///
/// # Errors
/// When the genesis does not match the ticket, or the disk fails.
#[boxed]
pub async fn joined(
    feeds: &Feeds,
    id: &Cid,
    ticket: &Ticket,
    genesis: &[u8],
    via: NodeId,
) -> Result<GroupId, MembershipError> {
    let group = ticket.invite()?.group;
    let fits = Cid::of(horahora_protocol::Codec::DagCbor, genesis) == group;
    let read = Genesis::decode(genesis).ok().filter(|_| fits).ok_or(MembershipError::UnknownGroup)?;
    let Some(row) = feeds.store.get(&JOINS, &id.to_bytes())? else { return Ok(group) };
    let known = feeds.own.lock().await.get(&group).cloned();
    if known.is_none_or(|own| own.left) {
        let own = OwnFeed {
            group,
            genesis: Block(genesis.to_vec()),
            group_name: read.name.clone(),
            incarnation: row.incarnation,
            head: None,
            left: false,
        };
        check_group_limit(feeds).await?;
        enter(feeds, &own, &read, via).await?;
    }
    feeds.store.put(&JOINS, &redeemed_key(&group), &row)?;
    let is_for_group =
        |text: &str| text.parse::<Ticket>().and_then(|one| one.invite()).is_ok_and(|one| one.group == group);
    for (refused, _) in joins(feeds)?.into_iter().filter(|(_, one)| one.ended && is_for_group(&one.ticket)) {
        feeds.store.remove(&JOINS, &refused.to_bytes())?;
    }
    forget_join(feeds, id).await?;
    Ok(group)
}

fn redeemed_key(group: &GroupId) -> Vec<u8> {
    [REDEEMED_PREFIX, &group.to_bytes()].concat()
}

/// Redeems the tickets again whose admissions have become void. A member may admit a node before it learns that it has lost that right.
pub fn retry_void_admissions(feeds: &Feeds) -> Result<(), StoreError> {
    for (key, row) in feeds.store.scan(&JOINS, REDEEMED_PREFIX, None, usize::MAX)? {
        let group = &key[REDEEMED_PREFIX.len()..];
        let view = Cid::from_bytes(group).ok().and_then(|group| feeds.groups.get(&group));
        let Some(view) = view else {
            feeds.store.remove(&JOINS, &key)?;
            continue;
        };
        if feeds.groups.has_void_admission(&view)
            && let Ok(invite) = row.ticket.parse::<Ticket>().and_then(|ticket| ticket.invite())
        {
            tracing::info!(group = %view.id, "the admission of this node is void; redeeming its ticket again");
            let mut batch = Batch::default();
            batch.remove(&JOINS, &key);
            batch.put(
                &JOINS,
                &invite.block().0.to_bytes(),
                &JoinRow { since: clock::now(), reason: None, ..row },
            );
            feeds.store.write(batch)?;
        }
    }
    Ok(())
}

/// Publishes this node's profile in groups where it has not done so yet. This requires that its admission has
/// arrived here.
#[boxed]
pub async fn introduce(feeds: &Feeds) {
    let own = feeds.own.lock().await.clone();
    for own in own.values().filter(|own| own.head.is_none() && !own.left) {
        if feeds.groups.role(&own.group).is_some()
            && let Err(error) = feeds.publish(&[own.group], feeds.profile(), |_, _| ()).await
        {
            tracing::error!("could not publish this node's profile: {error}");
        }
    }
}

/// Sets the role of a node, or removes the node from the group if `role` is `None`.
///
/// # Errors
/// When this node may not do that.
#[boxed]
pub async fn rule(
    feeds: &Feeds,
    group: &GroupId,
    node: &NodeId,
    role: Option<Role>,
) -> Result<(), MembershipError> {
    let view = view(feeds, group)?;
    check_rule(feeds, &view, node, role)?;
    let last = departures::ends_for_rule(feeds, &view, node)?;
    publish_change(feeds, group, Change::Rule { node: *node, role, last }).await?;
    if role.is_none() && !view.group.public {
        let number = view.group.key.as_ref().map_or(0, |key| key.number);
        publish_change(feeds, group, Change::Key(new_key(number))).await?;
    }
    Ok(())
}

/// Checks that this node may give a role or remove a node, and that this would have its effect.
///
/// # Errors
/// With the cause, if not.
pub fn check_rule(
    feeds: &Feeds,
    view: &View,
    node: &NodeId,
    role: Option<Role>,
) -> Result<(), MembershipError> {
    // This comes first, because a founder that has returned still outranks every admin.
    if role == Some(Role::Admin) && view.has_ever_left(node) {
        return Err(MembershipError::NotAllowed(
            "that node has left the group before, so it can never be an admin; choose another member",
        ));
    }
    if !view.group.may_rule(&feeds.key.node_id(), node) {
        return Err(MembershipError::NotAllowed(
            "only an admin who is closer to the group's founder than that node can change its role; a lost admin node can be restored with its recovery phrase",
        ));
    }
    let known = view.group.members.contains_key(node) || view.group.gone.contains_key(node);
    if !known && role.is_none() {
        return Err(MembershipError::NotAllowed("that node is not in the group"));
    }
    // The rule lists the last entries that count, as far as this node has them.
    if role < view.group.role(node) && feeds.catalogue.out_of_date.awaits_entries_in(&view.id) {
        return Err(MembershipError::NotAllowed(
            "this node was restored or rebuilt and may lack entries of that node, which would become void; wait until a member connects, or end the wait under Overview",
        ));
    }
    if role == Some(Role::Admin) && view.group.forks.contains_key(node) {
        return Err(MembershipError::NotAllowed(
            "that node has a conflicting history, so its decisions as an admin would not count; choose another member",
        ));
    }
    if role < Some(Role::Member)
        && crate::group_mirrors::revocations::last_connecting(&feeds.catalogue, view)?.contains(node)
    {
        return Err(MembershipError::NotAllowed(
            "only that node brings the take-backs of a private group to this mirror; first end the mirror and delete its videos",
        ));
    }
    // The rule would follow all entries of this node.
    let place = Place { node: feeds.me(), incarnation: u64::MAX, seq: u64::MAX };
    let after = view.fold_with(place, Fact::Rule { node: *node, role, last: [].into() });
    Err(MembershipError::NotAllowed(match after.role(node) {
        given if given == role => return Ok(()),
        None if after.gone.get(node) == Some(&Gone::Left) => {
            "that node has left the group, so it cannot get a role; it needs a new ticket"
        }
        _ => {
            "the decision of another admin about that node takes precedence; ask the admin who is closest to the group's founder"
        }
    }))
}

/// Sets whether members without the admin role may invite.
///
/// # Errors
/// When this node is not an admin of the group.
#[boxed]
pub async fn set_policy(feeds: &Feeds, group: &GroupId, members_invite: bool) -> Result<(), MembershipError> {
    let view = view(feeds, group)?;
    if view.group.role(&feeds.key.node_id()) != Some(Role::Admin) {
        return Err(MembershipError::NotAllowed("only an admin can change who may invite"));
    }
    let number = view.group.policy.saturating_add(1);
    let change = Change::Policy { number, members_invite, last: view.admissions() };
    Ok(publish_change(feeds, group, change).await?)
}

/// Sets the rules of a group: approval, categories, permissions and copies.
///
/// # Errors
/// When this node is not an admin of the group, a list is too long, or the disk fails.
#[boxed]
pub async fn set_rules(feeds: &Feeds, group: &GroupId, rules: Rules) -> Result<(), MembershipError> {
    let view = view(feeds, group)?;
    if view.group.role(&feeds.key.node_id()) != Some(Role::Admin) {
        return Err(MembershipError::NotAllowed(
            "only an admin can change the rules of the group; a lost admin node can be restored with its recovery phrase",
        ));
    }
    if !rules.is_bounded() {
        return Err(MembershipError::NotAllowed(
            "a group can have at most 64 categories with 64 keywords each",
        ));
    }
    let show_since = match (view.group.rules.show, rules.show) {
        (_, Approve::Never) => Timestamp::default(),
        (Approve::Never, _) => clock::now(),
        _ => view.group.rules.show_since,
    };
    let number = view.group.rules_number.saturating_add(1);
    let rules = Rules { show_since, ..rules };
    Ok(publish_change(feeds, group, Change::Rules { number, rules }).await?)
}

/// Leaves a group. Its stored videos stay on this node.
///
/// # Errors
/// When this node is not in the group, or the group is its own first one.
#[boxed]
pub async fn leave(feeds: &Feeds, group: &GroupId) -> Result<(), MembershipError> {
    check_may_leave(feeds, group).await?;
    // A member that redeems a further ticket keeps its feed. An entry there would count as older than that admission.
    let incarnation = feeds.own.lock().await.get(group).map_or(0, |own| own.incarnation);
    if view(feeds, group)?.has_later_admission(&feeds.me(), incarnation) {
        feeds.reincarnate(group).await?;
    }
    repeats::write_due(feeds).await?;
    confirmation::wait(feeds, group).await?;
    feeds.use_latest_incarnation(group).await?;
    // A restored node may not have its earlier feeds yet. An admin then states their ends.
    if !feeds.catalogue.out_of_date.lacks_entries_in(group) {
        let left_in = feeds.own.lock().await.get(group).map_or(0, |own| own.incarnation);
        departures::state_ends(feeds, group, feeds.me(), left_in).await?;
    }
    write_leave(feeds, group).await
}

pub(super) async fn write_leave(feeds: &Feeds, group: &GroupId) -> Result<(), MembershipError> {
    publish_change(feeds, group, Change::Leave).await?;
    let mut own = feeds.own.lock().await;
    if let Some(known) = own.get(group).cloned() {
        let next = OwnFeed { left: true, ..known };
        let mut batch = Batch::default();
        feeds.put_own(&mut batch, &next);
        // If the admission turns out void, the group has no record that this node left.
        batch.remove(&JOINS, &redeemed_key(group));
        feeds.store.write(batch)?;
        feeds.store.durable().await?;
        own.insert(*group, next);
    }
    drop(own);
    feeds.moved.send_replace(());
    Ok(())
}

/// Checks that this node can leave a group.
///
/// # Errors
/// When this node is not in the group, or the group is its own first one.
#[boxed]
pub async fn check_may_leave(feeds: &Feeds, group: &GroupId) -> Result<(), MembershipError> {
    if *group == feeds.home {
        return Err(MembershipError::NotAllowed("a node cannot leave its own first group"));
    }
    if crate::group_mirrors::connects_mirror(&feeds.catalogue, group)? {
        return Err(MembershipError::NotAllowed(
            "only this node brings the take-backs of a private group to its mirror; first end the mirror and delete its videos, or ask the admin of the mirrored group to revoke the consent",
        ));
    }
    let inside = feeds.own.lock().await.get(group).is_some_and(|own| !own.left);
    let has_role = view(feeds, group)?.group.role(&feeds.me()).is_some();
    if inside && has_role { Ok(()) } else { Err(MembershipError::UnknownGroup) }
}

fn new_key(last: u32) -> GroupKey {
    GroupKey { number: last.saturating_add(1), secret: clock::random::<32>().to_vec() }
}

#[cfg(test)]
mod tests {
    use horahora_storage::db::Table;

    use super::*;
    use crate::{feeds::remote::tests::feeds, lending};

    #[tokio::test]
    async fn joining_removes_the_refused_tickets_of_that_group() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let club = create(&feeds, "Club", true, 1).await.unwrap();
        let other = create(&feeds, "Other", true, 1).await.unwrap();
        let mut tickets = Vec::new();
        for (group, is_refused) in [(club, true), (other, true), (club, false)] {
            let expires = clock::now().plus_ms(clock::DAY_MS);
            let text = invite(&feeds, &group, Role::Member, expires, 1, Vec::new()).unwrap().to_string();
            let (id, ticket) = redeem(&feeds, &text).await.unwrap();
            not_joined(&feeds, &id, "a reason", is_refused).unwrap();
            tickets.push((id, ticket));
        }
        let genesis = view(&feeds, &club).unwrap().genesis.clone();
        joined(&feeds, &tickets[2].0, &tickets[2].1, &genesis, feeds.key.node_id()).await.unwrap();
        let listed: Vec<_> = joins(&feeds).unwrap().into_iter().map(|(id, _)| id).collect();
        assert_eq!(listed, [tickets[1].0]);
    }

    #[tokio::test]
    async fn a_private_group_gets_cookies_only_by_choice() {
        let dir = tempfile::tempdir().unwrap();
        let feeds = feeds(dir.path()).await;
        let group = create(&feeds, "Family", true, 1).await.unwrap();
        // The groups of early releases have no row.
        feeds.store.remove(&Table::<bool>::named("lent_cookies"), &group.to_bytes()).unwrap();
        assert!(!lending::is_lent(&feeds.catalogue, &group).unwrap());
        let mut batch = Batch::default();
        lending::set(&group, true, &mut batch);
        feeds.store.write(batch).unwrap();
        assert!(lending::is_lent(&feeds.catalogue, &group).unwrap());
    }
}
