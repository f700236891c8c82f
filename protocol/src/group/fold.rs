//! Computes a group's members, roles and rules from the changes in its feeds.
//!
//! The result depends only on the set of facts, not on a clock or the order of arrival. Facts that do not count have
//! no influence. All nodes that know the same facts therefore compute the same group. Merging two sets of facts is
//! commutative, associative and idempotent.
//!
//! Admins are ordered by their distance from the founder, then by id. The decisions of an admin cannot be overruled
//! by admins that come later in this order. If two admins remove each other, the one closer to the founder wins.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use serde::Serialize;

use self::{
    charters::Charters,
    departures::Departures,
    ruling::{Ruling, counts},
    standing::Standing,
};
use super::{Genesis, GroupKey, Role};
use crate::{
    approval::Rules,
    codec::{self, Cid},
    feed::FeedId,
    id::NodeId,
};

mod charters;
mod departures;
mod fact;
mod ruling;
mod standing;

pub use fact::{Fact, Facts, Forks, Place};

/// The part of a feed that counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// All entries.
    Open,
    /// Entries up to this `seq`.
    UpTo(u64),
    /// No entry.
    Nothing,
}

impl Limit {
    /// Whether the entry with this `seq` counts.
    #[must_use]
    pub fn allows(self, seq: u64) -> bool {
        match self {
            Self::Open => true,
            Self::UpTo(last) => seq <= last,
            Self::Nothing => false,
        }
    }

    fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Nothing, _) | (_, Self::Nothing) => Self::Nothing,
            (Self::UpTo(one), Self::UpTo(two)) => Self::UpTo(one.min(two)),
            (Self::Open, limit) | (limit, Self::Open) => limit,
        }
    }
}

/// A member's role and how it came into the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Member {
    /// The member's role.
    pub role: Role,
    /// The node that admitted it or gave it its role. For the founder, the founder itself.
    pub via: NodeId,
}

/// The state of a group, as computed by [`fold`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Group {
    /// The node that created the group.
    pub founder: NodeId,
    /// Whether nodes outside the group may read its feeds and blobs.
    pub public: bool,
    /// The current members.
    pub members: BTreeMap<NodeId, Member>,
    /// The former members, and whether they left or were removed.
    pub gone: BTreeMap<NodeId, Gone>,
    /// The nodes with a proven conflicting history, and the first conflicting entry of each.
    pub forks: Forks,
    /// Whether members who are not admins may invite.
    pub members_invite: bool,
    /// Number of the current policy, 0 for the default.
    pub policy: u32,
    /// Which videos need approval, how videos are sorted, and how many copies are kept.
    pub rules: Rules,
    /// Number of the current rules, 0 for the default.
    pub rules_number: u32,
    /// By node and incarnation: the last entry that admitted a node.
    pub admitted: BTreeMap<(NodeId, u64), u64>,
    /// By invitation: the nodes that it admitted.
    pub used: BTreeMap<Cid, BTreeSet<NodeId>>,
    /// The current key, if the group is private and has one.
    pub key: Option<GroupKey>,
    ranks: BTreeMap<NodeId, u32>,
    rulings: BTreeMap<NodeId, Ruling>,
    left: BTreeMap<(NodeId, u64), u64>,
    charters: Charters,
    departures: Departures,
    /// The nodes that are or were at least members, with the last incarnation before a return as a follower.
    writers: BTreeMap<NodeId, u64>,
}

/// Why a node is no longer in a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gone {
    /// An admin removed it.
    Removed,
    /// It left by its own decision.
    Left,
}

impl Group {
    /// The role of a node, or `None` if it is not in the group.
    #[must_use]
    pub fn role(&self, node: &NodeId) -> Option<Role> {
        self.members.get(node).map(|member| member.role)
    }

    /// Whether a node may read the group's feeds and blobs.
    #[must_use]
    pub fn may_read(&self, node: &NodeId) -> bool {
        self.public || self.members.contains_key(node)
    }

    /// Whether the copies and the new entries of a node count: it is a member or an admin.
    #[must_use]
    pub fn counts(&self, node: &NodeId) -> bool {
        self.role(node) >= Some(Role::Member)
    }

    /// Whether a node may invite others.
    #[must_use]
    pub fn may_invite(&self, node: &NodeId) -> bool {
        match self.role(node) {
            Some(Role::Admin) => !self.forks.contains_key(node),
            Some(Role::Member) => self.members_invite && !self.forks.contains_key(node),
            Some(Role::Follower) | None => false,
        }
    }

    /// Whether a decision of `admin` about `node` would count.
    #[must_use]
    pub fn may_rule(&self, admin: &NodeId, node: &NodeId) -> bool {
        let Some(rank) = self.ranks.get(admin).map(|depth| (*depth, *admin)) else { return false };
        let above = self.ranks.get(node).is_none_or(|depth| rank < (*depth, *node));
        let first = self.rulings.get(node).is_none_or(|ruling| rank <= ruling.by);
        self.role(admin) == Some(Role::Admin) && !self.forks.contains_key(admin) && above && first
    }

    /// Whether a node is or was a member or an admin.
    #[must_use]
    pub fn has_been_member(&self, node: &NodeId) -> bool {
        self.writers.contains_key(node)
    }

    /// The role with which an entry counts: admin, member, or `None` if it does not count. A promotion also covers earlier
    /// entries, and a lost role ends at a position in each feed. The role therefore never rises within a feed.
    #[must_use]
    pub fn role_at(&self, place: &Place) -> Option<Role> {
        if !self.limit_of(&place.node, &place.incarnation).allows(place.seq) || !self.departures.allows(place)
        {
            return None;
        }
        let standing =
            Standing { ranks: &self.ranks, rulings: &self.rulings, forks: &self.forks, left: &self.left };
        if standing.is_from_admin(place) {
            return Some(Role::Admin);
        }
        let last = self.rulings.get(&place.node).and_then(|ruling| ruling.invited.as_ref());
        let is_writer = self.writers.get(&place.node).is_some_and(|end| place.incarnation <= *end);
        (is_writer && counts(last, place)).then_some(Role::Member)
    }

    /// Whether an entry counts as one of an admin. Earlier entries of an admin do, and those after the end of its role do not.
    #[must_use]
    pub fn is_from_admin(&self, place: &Place) -> bool {
        self.role_at(place) == Some(Role::Admin)
    }

    /// The role with which a verdict counts whose entry has the role `written_as`. Unlike other entries, verdicts lapse with a
    /// role that an admin takes away, unless an admin lets them stay.
    #[must_use]
    pub fn verdict_role(&self, node: &NodeId, written_as: Role) -> Option<Role> {
        let ruling = self.rulings.get(node).filter(|_| !self.keeps_verdicts(node));
        let role = ruling.map_or(Some(written_as), |ruling| ruling.role.min(Some(written_as)));
        role.filter(|role| *role >= Role::Member)
    }

    /// Whether an admin has decided that the verdicts of a node outlast its role.
    #[must_use]
    pub fn keeps_verdicts(&self, node: &NodeId) -> bool {
        self.departures.keeps_verdicts(node)
    }

    /// The node and the incarnation of each `leave` for which nobody has stated where the earlier incarnations end.
    pub fn open_departures(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.departures.open()
    }

    /// Whether the admins govern the group now.
    #[must_use]
    pub fn is_governed(&self) -> bool {
        self.charters.is_governed()
    }

    /// Whether the admins governed the group when an entry was written.
    #[must_use]
    pub fn is_governed_at(&self, place: &Place) -> bool {
        self.charters.is_governed_at(place)
    }

    /// Number of the current clause about governing, 0 if the group never had one.
    #[must_use]
    pub fn charter_number(&self) -> u32 {
        self.charters.number()
    }

    /// Whether an admin or the inviting member has revoked an invitation.
    #[must_use]
    pub fn is_revoked(&self, invite: &Cid, issuer: &NodeId) -> bool {
        self.charters.is_revoked(invite, issuer)
    }

    /// The part of a feed that nodes store. [`Self::role_at`] decides which of these entries count.
    #[must_use]
    pub fn limit(&self, feed: &FeedId) -> Limit {
        self.limit_of(&feed.node, &feed.incarnation)
    }

    fn limit_of(&self, node: &NodeId, incarnation: &u64) -> Limit {
        let mut limit = match (self.members.contains_key(node), self.gone.get(node)) {
            (true, _) | (false, Some(Gone::Left)) => Limit::Open,
            (false, Some(Gone::Removed)) => {
                let last = self.rulings.get(node).and_then(|ruling| ruling.last.get(incarnation));
                last.map_or(Limit::Nothing, |last| Limit::UpTo(*last))
            }
            (false, None) => Limit::Nothing,
        };
        if let Some(left) = self.left.get(&(*node, *incarnation)) {
            limit = limit.and(Limit::UpTo(*left));
        }
        if let Some((forked, seq)) = self.forks.get(node)
            && forked == incarnation
        {
            limit = limit.and(seq.checked_sub(1).map_or(Limit::Nothing, Limit::UpTo));
        }
        limit
    }

    /// A hash of the members, policy, rules, key and forks. Nodes that know the same facts get the same hash.
    #[must_use]
    pub fn digest(&self) -> [u8; 32] {
        let members: Vec<_> = self.members.iter().collect();
        let gone: Vec<_> = self.gone.iter().collect();
        let forks: Vec<_> = self.forks.iter().collect();
        let key = self.key.as_ref().map(|key| (key.number, Cid::of(codec::Codec::Raw, &key.secret)));
        let rules = (self.rules_number, &self.rules);
        let agreed = (self.founder, self.public, self.policy, self.members_invite, key, rules);
        *blake3::hash(&codec::encode(&(agreed, members, gone, forks))).as_bytes()
    }
}

/// Computes the state of a group from its facts.
#[must_use]
pub fn fold(genesis: &Genesis, facts: &Facts, forks: &Forks) -> Group {
    let mut state = Folding::new(genesis.founder, facts, forks);
    state.apply_admin_decisions();
    state.choose_settings();
    state.seat_members();
    state.finish(genesis)
}

/// A node's admission: its first role, the node that admitted it, and the incarnation from its ticket, if it had one.
#[derive(Debug, Clone, Copy)]
struct Seat {
    role: Role,
    via: NodeId,
    incarnation: Option<u64>,
}

/// The precedence of a setting: the higher number wins, then the admin closer to the founder.
type Precedence = (u32, std::cmp::Reverse<(u32, Place)>);
/// A policy: its precedence, whether members may invite, and the last admissions before it that stay valid.
type ChosenPolicy<'a> = (Precedence, bool, &'a BTreeMap<(NodeId, u64), u64>);

struct Folding<'a> {
    founder: NodeId,
    facts: &'a Facts,
    forks: &'a Forks,
    left: BTreeMap<(NodeId, u64), u64>,
    ranks: BTreeMap<NodeId, u32>,
    rulings: BTreeMap<NodeId, Ruling>,
    policy: (u32, bool),
    invited_before: BTreeMap<(NodeId, u64), u64>,
    rules: (u32, Rules),
    key: Option<GroupKey>,
    seats: BTreeMap<NodeId, Seat>,
    admitted: BTreeMap<(NodeId, u64), u64>,
    used: BTreeMap<Cid, BTreeSet<NodeId>>,
    /// The incarnations of each node's first and latest admission.
    admissions: BTreeMap<NodeId, RangeInclusive<u64>>,
    /// The incarnation of each node's latest admission as a member.
    member_admissions: BTreeMap<NodeId, u64>,
}

impl<'a> Folding<'a> {
    fn new(founder: NodeId, facts: &'a Facts, forks: &'a Forks) -> Self {
        let mut left = BTreeMap::new();
        let before_fork = |place: &Place| {
            let fork = forks.get(&place.node);
            fork.is_none_or(|(life, seq)| place.incarnation != *life || place.seq < *seq)
        };
        for (place, _) in facts.iter().filter(|(place, fact)| **fact == Fact::Leave && before_fork(place)) {
            let first = left.entry((place.node, place.incarnation)).or_insert(place.seq);
            *first = place.seq.min(*first);
        }
        Self {
            founder,
            facts,
            forks,
            left,
            ranks: BTreeMap::new(),
            rulings: BTreeMap::new(),
            policy: (0, true),
            invited_before: BTreeMap::new(),
            rules: Default::default(),
            key: None,
            seats: BTreeMap::new(),
            admitted: BTreeMap::new(),
            used: BTreeMap::new(),
            admissions: BTreeMap::new(),
            member_admissions: BTreeMap::new(),
        }
    }

    fn facts_by(&self, node: NodeId) -> impl Iterator<Item = (&'a Place, &'a Fact)> {
        let place = |incarnation, seq| Place { node, incarnation, seq };
        self.facts.range(place(0, 0)..=place(u64::MAX, u64::MAX))
    }

    fn standing(&self) -> Standing<'_> {
        Standing { ranks: &self.ranks, rulings: &self.rulings, forks: self.forks, left: &self.left }
    }

    fn is_from_admin(&self, place: &Place) -> bool {
        self.standing().is_from_admin(place)
    }

    /// Applies the admins' decisions about roles, beginning with the founder's.
    fn apply_admin_decisions(&mut self) {
        let mut queue = BTreeSet::from([(0, self.founder)]);
        while let Some((depth, admin)) = queue.pop_first() {
            if self.ranks.contains_key(&admin) {
                continue;
            }
            self.ranks.insert(admin, depth);
            let (mut words, mut raised) = (BTreeMap::new(), BTreeSet::new());
            for (place, fact) in self.facts_by(admin) {
                if let Fact::Rule { node, role, last } = fact
                    && self.is_from_admin(place)
                    && !self.ranks.contains_key(node)
                {
                    if *role == Some(Role::Admin) {
                        raised.insert(*node);
                    }
                    let word = Ruling::new((depth, admin), *role, last);
                    let word = match words.get(node) {
                        Some(before) => word.after(before),
                        None => word,
                    };
                    words.insert(*node, word);
                }
            }
            for (node, word) in words {
                let word = match self.rulings.remove(&node) {
                    Some(nearer) => nearer.over(&word),
                    None => word,
                };
                self.rulings.insert(node, word);
                if raised.contains(&node) {
                    queue.insert((depth + 1, node));
                }
            }
        }
    }

    fn precedence(&self, number: u32, place: &Place) -> Precedence {
        (number, std::cmp::Reverse((self.ranks[&place.node], *place)))
    }

    /// Chooses the policy, the rules and the key with the highest precedence.
    fn choose_settings(&mut self) {
        let (mut best, mut newest): (Option<ChosenPolicy<'_>>, Option<&GroupKey>) = (None, None);
        let mut rules: Option<(Precedence, &Rules)> = None;
        for (place, fact) in self.facts.iter().filter(|(place, _)| self.is_from_admin(place)) {
            match fact {
                Fact::Policy { number, members_invite, last } => {
                    let this = self.precedence(*number, place);
                    if best.as_ref().is_none_or(|(known, ..)| *known < this) {
                        best = Some((this, *members_invite, last));
                    }
                }
                Fact::Rules { number, rules: said } => {
                    let this = self.precedence(*number, place);
                    if rules.is_none_or(|(known, _)| known < this) {
                        rules = Some((this, said));
                    }
                }
                Fact::Key(key) => newest = newest.max(Some(key)),
                Fact::Admit { .. }
                | Fact::Rule { .. }
                | Fact::Leave
                | Fact::Charter(_)
                | Fact::Succession(_) => {}
            }
        }
        self.key = newest.cloned();
        if let Some(((number, _), said)) = rules {
            self.rules = (number, said.clone());
        }
        if let Some(((number, _), members_invite, last)) = best {
            self.policy = (number, members_invite);
            self.invited_before.clone_from(last);
        }
    }

    /// Whether the writer of an admission was allowed to admit.
    fn may_admit(&self, place: &Place) -> bool {
        let Some(seat) = self.seats.get(&place.node) else { return false };
        let invited = self.rulings.get(&place.node).and_then(|ruling| ruling.invited.as_ref());
        let standing = seat.role >= Role::Member && counts(invited, place);
        let before = self.invited_before.get(&(place.node, place.incarnation));
        let (_, members_invite) = self.policy;
        let policy =
            members_invite || self.is_from_admin(place) || before.is_some_and(|last| place.seq <= *last);
        let back =
            !self.standing().left_between(&place.node, seat.incarnation.unwrap_or(0), place.incarnation);
        standing && policy && back && self.standing().is_valid(place)
    }

    /// Adds admitted nodes in rounds, because new members may admit further ones.
    fn seat_members(&mut self) {
        let founder = Seat { role: Role::Admin, via: self.founder, incarnation: None };
        self.seats.insert(self.founder, founder);
        for (node, ruling) in &self.rulings {
            if let Some(role) = ruling.was {
                self.seats.insert(*node, Seat { role, via: ruling.by.1, incarnation: None });
            }
        }
        let mut waiting: BTreeMap<(Cid, Cid, Place), &Fact> = BTreeMap::new();
        for (place, fact) in self.facts {
            if let Fact::Admit { invite, redemption, .. } = fact {
                waiting.insert((*invite, *redemption, *place), fact);
            }
        }
        loop {
            let ready: Vec<_> = waiting
                .iter()
                .filter(|((.., place), fact)| {
                    let issuer =
                        matches!(fact, Fact::Admit { issuer, .. } if self.seats.contains_key(issuer));
                    issuer && self.may_admit(place)
                })
                .map(|(key, fact)| (*key, *fact))
                .collect();
            if ready.is_empty() {
                return;
            }
            for (key, fact) in ready {
                waiting.remove(&key);
                let Fact::Admit { invite, role, uses, node, incarnation, .. } = fact else { continue };
                let comers = self.used.entry(*invite).or_default();
                if !comers.contains(node) && comers.len() >= *uses as usize {
                    continue;
                }
                comers.insert(*node);
                let last = self.admitted.entry((key.2.node, key.2.incarnation)).or_insert(key.2.seq);
                *last = key.2.seq.max(*last);
                let all = self.admissions.entry(*node).or_insert(*incarnation..=*incarnation);
                *all = *all.start().min(incarnation)..=*all.end().max(incarnation);
                if *role >= Role::Member {
                    let latest = self.member_admissions.entry(*node).or_default();
                    *latest = (*latest).max(*incarnation);
                }
                let came = Seat { role: *role, via: key.2.node, incarnation: Some(*incarnation) };
                let seat = self.seats.entry(*node).or_insert(came);
                if seat.incarnation < Some(*incarnation) {
                    *seat = Seat { role: seat.role.max(*role), incarnation: Some(*incarnation), ..*seat };
                }
            }
        }
    }

    /// The last incarnation in which a node is at least a member by its admissions.
    fn last_as_member(&self, node: NodeId, seat: &Seat) -> Option<u64> {
        if seat.role >= Role::Member {
            return Some(u64::MAX);
        }
        let admitted = *self.member_admissions.get(&node)?;
        let leave = self.left.range((node, admitted)..=(node, u64::MAX)).next();
        let before_return = seat.incarnation?.checked_sub(1)?;
        Some(leave.map_or(before_return, |((_, left_in), _)| before_return.min(*left_in)))
    }

    fn finish(mut self, genesis: &Genesis) -> Group {
        let mut members = BTreeMap::new();
        let mut gone = BTreeMap::new();
        for (node, seat) in &self.seats {
            let ruling = self.rulings.get(node);
            let first = seat.incarnation.unwrap_or(0);
            let mut leaves = self.left.range((*node, first)..=(*node, u64::MAX));
            let role = ruling.map_or(Some(seat.role), |ruling| ruling.role);
            // A node that left and returned with a ticket is never an admin. Its new decisions could not be distinguished from
            // those before it left.
            let left = self.left.range((*node, 0)..=(*node, u64::MAX)).next().is_some();
            let role = role.map(|role| if left { role.min(Role::Member) } else { role });
            match role {
                None => _ = gone.insert(*node, Gone::Removed),
                Some(_) if leaves.next().is_some() => _ = gone.insert(*node, Gone::Left),
                Some(role) => _ = members.insert(*node, Member { role, via: seat.via }),
            }
        }
        let mut admissions = std::mem::take(&mut self.admissions);
        let returned = admissions.get(&self.founder).map_or(0, |all| *all.end());
        admissions.insert(self.founder, genesis.at.0..=returned);
        let departures = Departures::of(self.facts, &self.standing(), admissions);
        let charters = Charters::of(self.facts, &self.standing(), &departures);
        let writers: BTreeMap<_, _> = self
            .seats
            .iter()
            .filter_map(|(node, seat)| Some((*node, self.last_as_member(*node, seat)?)))
            .collect();
        Group {
            founder: genesis.founder,
            public: genesis.public,
            members,
            gone,
            forks: self.forks.clone(),
            members_invite: self.policy.1,
            policy: self.policy.0,
            rules_number: self.rules.0,
            rules: self.rules.1,
            admitted: self.admitted,
            used: self.used,
            key: self.key,
            ranks: self.ranks,
            rulings: self.rulings,
            left: self.left,
            charters,
            departures,
            writers,
        }
    }
}
