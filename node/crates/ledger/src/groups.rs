//! Groups according to their feeds: members, roles and read access.
//!
//! The state of each group is kept in memory and recomputed when a feed has a change. The rules are in the `protocol`
//! crate.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp, Verified,
    approval::Rules,
    community::Feature,
    entry::{Body, Entry},
    feed::FeedId,
    group::{Fact, Facts, Fork, Forks, Genesis, Group, GroupId, Limit, Place, Role, fold},
    message::Names,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{
        Block, CHANGES, FORKS, GROUPS, OWN_FEED, OWN_FEED_KEY, OWN_FEEDS, PEERS, PROFILES, entry_key,
        entry_of,
    },
};
use horahora_system::clock;
use parking_lot::Mutex;

use super::group_viewers::{
    Choices, {self},
};

/// Copies of the changes with which this node has removed a member, under [`REMOVAL_PREFIX`] and the key of their entry. They are in
/// the log of decisions, because a restored node may get the group's entries from a node that lacks them, such as that member.
const REMOVALS: Table<Block> = Table::named("meta");
const REMOVAL_PREFIX: &[u8] = b"removal/";

/// The widest audience of some content. Earlier variants are wider. It has no default, so that a missing row never counts as public.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Visibility {
    /// Every node and every visitor.
    Public,
    /// Every user with an account on this node.
    Accounts,
    /// The same without the accounts from which adult videos are hidden. Groups never have this audience.
    Adults,
    /// Users of this node who have at least the role `trusted`.
    Trusted,
    /// The users who added the video for themselves, and the admins of this node.
    Owner,
}

impl Visibility {
    /// Number of variants.
    pub const COUNT: usize = 5;
    /// All variants, the widest first.
    pub const ALL: [Self; Self::COUNT] =
        [Self::Public, Self::Accounts, Self::Adults, Self::Trusted, Self::Owner];
}

/// Genesis of the group for content that stays on one node. It depends only on the key, so that the group keeps its id after
/// every kind of restore.
pub(super) fn local_genesis(key: &NodeKey) -> Verified<Genesis> {
    key.sign(Genesis {
        v: 1,
        founder: key.node_id(),
        name: "Only this node".to_owned(),
        public: false,
        at: Timestamp::default(),
        nonce: b"horahora/local/1".to_vec(),
    })
}

/// End of the nonce of a node's own public group.
const OWN_GROUP_MARK: &[u8] = b"horahora/own/1";

/// Genesis of a node's own public group. It can never change, so it lacks the node's name.
pub(super) fn own_genesis(key: &NodeKey) -> Verified<Genesis> {
    key.sign(Genesis {
        v: 1,
        founder: key.node_id(),
        name: "Public videos".to_owned(),
        public: true,
        at: clock::now(),
        nonce: [&clock::random::<16>(), OWN_GROUP_MARK].concat(),
    })
}

/// The ID of the local group.
#[must_use]
pub fn local_group(key: &NodeKey) -> GroupId {
    local_genesis(key).block().0
}

/// Handle to all known groups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Groups {
    me: NodeId,
    local: GroupId,
    store: Store,
    known: Arc<Mutex<BTreeMap<GroupId, Arc<View>>>>,
}

/// State of a group according to the feeds known here.
#[derive(Debug, Clone)]
pub struct View {
    pub id: GroupId,
    pub name: String,
    /// Signed genesis.
    pub genesis: Vec<u8>,
    /// Members, roles and policy.
    pub group: Group,
    /// Encoded proofs of forks.
    pub proofs: Vec<Vec<u8>>,
    first: Genesis,
    facts: Facts,
}

impl View {
    fn new(genesis: &[u8]) -> Option<Self> {
        let first: Genesis = (*Genesis::decode(genesis).ok()?).clone();
        let (facts, forks) = (Facts::new(), Forks::new());
        Some(Self {
            id: Cid::of(horahora_protocol::Codec::DagCbor, genesis),
            name: first.name.clone(),
            genesis: genesis.to_vec(),
            group: fold(&first, &facts, &forks),
            proofs: Vec::new(),
            first,
            facts,
        })
    }

    fn fold(&mut self) {
        self.group = fold(&self.first, &self.facts, &self.group.forks);
    }

    /// The group as it would be with one more fact.
    pub(crate) fn fold_with(&self, place: Place, fact: Fact) -> Group {
        let mut facts = self.facts.clone();
        facts.insert(place, fact);
        fold(&self.first, &facts, &self.group.forks)
    }

    pub(crate) fn facts(&self) -> &Facts {
        &self.facts
    }

    /// The admins whose decisions count. Those of a node with a conflicting history do not.
    pub fn admins(&self) -> impl Iterator<Item = &NodeId> {
        let Group { members, forks, .. } = &self.group;
        members.keys().filter(|node| members[*node].role == Role::Admin && !forks.contains_key(*node))
    }

    /// The node that created the group.
    #[must_use]
    pub fn founder(&self) -> NodeId {
        self.first.founder
    }

    /// Whether this is a node's own public group whose genesis lacks the node's name.
    #[must_use]
    pub fn is_unnamed(&self) -> bool {
        self.first.nonce.ends_with(OWN_GROUP_MARK)
    }

    /// DHT names for the content of this group. `None` for a private group whose key is unknown.
    #[must_use]
    pub fn names(&self) -> Option<Names<'_>> {
        match (&self.group.key, self.group.public) {
            (_, true) => Some(Names::public()),
            (Some(key), false) => Some(Names::private(key)),
            (None, false) => None,
        }
    }

    /// Last entry in each feed that admitted a node. Needed for a new policy.
    #[must_use]
    pub fn admissions(&self) -> Vec<(NodeId, u64, u64)> {
        let last = self.group.admitted.iter();
        last.map(|((node, incarnation), seq)| (*node, *incarnation, *seq)).collect()
    }

    /// The latest rules that `admin` wrote, if another admin changed the rules at the same time: their number, the rules
    /// that both started from, and the rules of `admin`.
    #[must_use]
    pub fn contested_rules(&self, admin: &NodeId) -> Option<(u32, Rules, &Rules)> {
        let all = self.facts.iter().filter_map(|(place, fact)| match fact {
            Fact::Rules { number, rules } => Some((place, *number, rules)),
            _ => None,
        });
        let (own, others): (Vec<_>, Vec<_>) = all.partition(|(place, ..)| place.node == *admin);
        let is_contested =
            |number: &u32| [&own, &others].iter().all(|side| side.iter().any(|one| one.1 == *number));
        let (_, latest, mine) = own.iter().max_by_key(|one| one.1).filter(|one| is_contested(&one.1))?;
        let first = (1..=*latest).rev().take_while(is_contested).last()?;
        let mut earlier = self.facts.clone();
        earlier.retain(|_, fact| !matches!(fact, Fact::Rules { number, .. } if *number >= first));
        Some((*latest, fold(&self.first, &earlier, &self.group.forks).rules, mine))
    }

    /// The members that joined with a ticket of `issuer`, and those that joined through them. Admins are left out, because
    /// another admin has trusted them since.
    #[must_use]
    pub fn invitees(&self, issuer: &NodeId) -> Vec<NodeId> {
        let (mut found, mut next) = (vec![*issuer], 0);
        while let Some(inviter) = found.get(next).copied() {
            for fact in self.facts.values() {
                if let Fact::Admit { invite, issuer, node, .. } = fact
                    && *issuer == inviter
                    && self.used(invite, node).1
                    && self.group.role(node) != Some(Role::Admin)
                    && !found.contains(node)
                {
                    found.push(*node);
                }
            }
            next += 1;
        }
        found.into_iter().skip(1).filter(|node| self.group.role(node).is_some()).collect()
    }

    /// Whether a node has left the group, even if it has returned since.
    pub(crate) fn has_ever_left(&self, node: &NodeId) -> bool {
        self.facts.iter().any(|(place, fact)| place.node == *node && *fact == Fact::Leave)
    }

    /// Whether the writer has signed two entries with the same number in this feed.
    pub(crate) fn is_forked(&self, feed: &FeedId) -> bool {
        self.group.forks.get(&feed.node).is_some_and(|(incarnation, _)| *incarnation == feed.incarnation)
    }

    /// The part of a feed that the node `me` stores. It keeps all that it has written, which counts again if it gets a role.
    pub(crate) fn stored_part(&self, feed: &FeedId, me: &NodeId) -> Limit {
        if feed.node == *me && !self.is_forked(feed) { Limit::Open } else { self.group.limit(feed) }
    }

    /// Whether a node has redeemed a ticket for a later incarnation than this one.
    pub(crate) fn has_later_admission(&self, comer: &NodeId, current: u64) -> bool {
        self.facts.values().any(
            |fact| matches!(fact, Fact::Admit { node, incarnation, .. } if node == comer && *incarnation > current),
        )
    }

    /// Number of nodes that used an invitation, and whether `comer` is one of them.
    #[must_use]
    pub fn used(&self, invitation: &Cid, comer: &NodeId) -> (usize, bool) {
        let comers = self.group.used.get(invitation);
        (comers.map_or(0, |comers| comers.len()), comers.is_some_and(|comers| comers.contains(comer)))
    }
}

impl Groups {
    /// Loads all known groups from the database.
    pub fn open(store: Store, key: &NodeKey) -> Result<Self, StoreError> {
        let groups = Self { me: key.node_id(), local: local_group(key), store, known: Arc::default() };
        for (_, row) in groups.store.scan(&GROUPS, b"", None, usize::MAX)? {
            groups.add(&row.genesis.0)?;
        }
        let joined = groups.store.scan(&OWN_FEEDS, b"", None, usize::MAX)?.into_iter().map(|(_, own)| own);
        for own in joined.chain(groups.store.get(&OWN_FEED, OWN_FEED_KEY)?) {
            groups.add(&own.genesis.0)?;
            // The backup at other members has no entries, and without them a founder would still be the admin.
            if own.left && groups.role(&own.group).is_some() {
                let place = Place { node: groups.me, incarnation: own.incarnation, seq: u64::MAX };
                groups.apply(&own.group, vec![(place, Fact::Leave)]);
            }
        }
        Ok(groups)
    }

    /// Adds a group with its stored changes.
    pub fn add(&self, genesis: &[u8]) -> Result<(), StoreError> {
        let Some(mut view) = View::new(genesis) else { return Ok(()) };
        let changes = self.store.scan(&CHANGES, &view.id.to_bytes(), None, usize::MAX)?;
        for (key, Block(body)) in self.removals(&view.id)?.into_iter().chain(changes) {
            let Some((feed, seq)) = entry_of(&key) else { continue };
            if let Some(body) = Body::FACTS.iter().find_map(|kind| Body::decode(kind, &body).ok())
                && let Some(fact) = fact_of(&view.id, &body)
            {
                view.facts.insert(place(&feed, seq), fact);
            }
        }
        for (_, Block(proof)) in self.store.scan(&FORKS, &view.id.to_bytes(), None, usize::MAX)? {
            note_fork(&mut view, &proof);
        }
        view.fold();
        if view.is_unnamed() {
            let founder = view.founder();
            let reported = self.store.get(&PEERS, founder.public_key()).ok().flatten().map(|row| row.name);
            let published = || self.store.get(&PROFILES, founder.public_key()).ok().flatten();
            view.name = reported.filter(|name| !name.is_empty()).or_else(published).unwrap_or(view.name);
        }
        self.known.lock().entry(view.id).or_insert_with(|| Arc::new(view));
        Ok(())
    }

    /// Shows the own public group of another node under that node's present name.
    pub fn name_own_group(&self, node: &NodeId, name: &str) {
        for view in
            self.all().iter().filter(|view| view.is_unnamed() && view.founder() == *node && view.name != name)
        {
            self.rename(&view.id, name);
        }
    }

    pub(super) fn rename(&self, group: &GroupId, name: &str) {
        self.change(group, |view| name.clone_into(&mut view.name));
    }

    pub fn remove(&self, group: &GroupId) {
        self.known.lock().remove(group);
    }

    #[must_use]
    pub fn get(&self, group: &GroupId) -> Option<Arc<View>> {
        self.known.lock().get(group).cloned()
    }

    #[must_use]
    pub fn all(&self) -> Vec<Arc<View>> {
        self.known.lock().values().cloned().collect()
    }

    /// Whether a condition holds for any group.
    pub fn any(&self, is_so: impl Fn(&View) -> bool) -> bool {
        self.known.lock().values().any(|view| is_so(view))
    }

    /// Whether a node may read the content of a group.
    #[must_use]
    pub fn may_read(&self, group: &GroupId, node: &NodeId) -> bool {
        self.get(group).is_some_and(|view| view.group.may_read(node))
    }

    #[must_use]
    pub fn is_public(&self, group: &GroupId) -> bool {
        self.get(group).is_some_and(|view| view.group.public)
    }

    /// Id of the local group: the private group for content that stays on this node. It is created when it is first needed.
    #[must_use]
    pub fn local(&self) -> GroupId {
        self.local
    }

    /// The widest audience of content in these groups. A row without a group was made before groups existed and is public.
    /// Never pass the empty list for a row that is missing.
    #[must_use]
    pub fn visibility(&self, groups: &[GroupId]) -> Visibility {
        let of = |group: &GroupId| match self.is_public(group) {
            true => Visibility::Public,
            false if *group == self.local => Visibility::Accounts,
            false if group_viewers::of(&self.store, group).is_ok_and(Choices::are_allowed) => {
                Visibility::Accounts
            }
            false => Visibility::Trusted,
        };
        groups.iter().map(of).min().unwrap_or(Visibility::Public)
    }

    /// Whether the copies and the new entries of a node count for a group.
    #[must_use]
    pub fn counts(&self, group: &GroupId, node: &NodeId) -> bool {
        self.get(group).is_some_and(|view| view.group.counts(node))
    }

    /// The public group with which this node started.
    pub(crate) fn home(&self) -> Option<GroupId> {
        self.store.get(&OWN_FEED, OWN_FEED_KEY).ok().flatten().map(|own| own.group)
    }

    /// Groups that this node created or joined. Its own public one is the last.
    #[must_use]
    pub fn joined(&self) -> Vec<GroupId> {
        let rows = self.store.scan(&OWN_FEEDS, b"", None, usize::MAX).unwrap_or_default();
        rows.into_iter().filter(|(_, own)| !own.left).map(|(_, own)| own.group).chain(self.home()).collect()
    }

    /// Whether any of these groups allows this type of interaction with its videos. Without groups it is allowed.
    #[must_use]
    pub fn let_talk(&self, groups: &[GroupId], feature: Feature) -> bool {
        groups.is_empty() || groups.iter().any(|group| self.lets_talk(group, feature))
    }

    /// Whether a group allows this type of interaction with its videos.
    #[must_use]
    pub fn lets_talk(&self, group: &GroupId, feature: Feature) -> bool {
        self.get(group).is_none_or(|view| !view.group.rules.off.contains(&feature))
    }

    #[must_use]
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// Role of this node in a group.
    #[must_use]
    pub fn role(&self, group: &GroupId) -> Option<Role> {
        self.get(group)?.group.role(&self.me)
    }

    /// Whether this node is a member and chose to join. The founder of a group can add any node to it.
    #[must_use]
    pub fn takes_part(&self, view: &View) -> bool {
        view.group.role(&self.me) >= Some(Role::Member) && self.has_own_feed(view)
    }

    /// Whether this node chose to join a group and has not left it, whatever role it has now.
    pub(crate) fn has_own_feed(&self, view: &View) -> bool {
        let own = || self.store.get(&OWN_FEEDS, &view.id.to_bytes()).ok().flatten();
        own().is_some_and(|own| !own.left) || self.home() == Some(view.id)
    }

    /// Whether this node has joined a group and is known to have no place in it, although it neither left nor was removed.
    #[must_use]
    pub fn has_void_admission(&self, view: &View) -> bool {
        let Group { members, gone, .. } = &view.group;
        let key = view.id.to_bytes();
        if members.contains_key(&self.me) || gone.contains_key(&self.me) {
            return false;
        }
        let Some(own) = self.store.get(&OWN_FEEDS, &key).ok().flatten().filter(|own| !own.left) else {
            return false;
        };
        let admits = |fact: &Fact| matches!(fact, Fact::Admit { node, .. } if *node == self.me);
        // The later entries of a removed member are dropped with their facts. A node writes only after its admission has counted.
        own.head.is_some()
            || view.facts.values().any(admits)
            || self.store.get(&GROUPS, &key).ok().flatten().is_some_and(|row| gone.contains_key(&row.via))
    }

    /// Whether this node and another one are members of the same group.
    #[must_use]
    pub fn is_fellow(&self, node: &NodeId) -> bool {
        self.any(|view| view.group.counts(&self.me) && view.group.counts(node))
    }

    /// All other members of this node's groups.
    #[must_use]
    pub fn fellows(&self) -> Vec<NodeId> {
        let all = self.all();
        let mine = all.iter().filter(|view| view.group.members.contains_key(&self.me));
        let mut nodes: Vec<_> = mine.flat_map(|view| view.group.members.keys().copied()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.retain(|node| *node != self.me);
        nodes
    }

    /// Adds a change of a group to the batch. Returns the fact that must be applied once the batch is written.
    pub fn note(entry: &Entry, body: &Body, block: &[u8], batch: &mut Batch) -> Option<(Place, Fact)> {
        let fact = fact_of(&entry.group, body)?;
        batch.put(&CHANGES, &key_of(entry), &Block(block.to_vec()));
        Some((place(&feed_of(entry), entry.seq), fact))
    }

    /// Adds to the batch that an entry of this node removes a member.
    pub(crate) fn note_removal(entry: &Entry, body: &Body, batch: &mut Batch) {
        batch.put(&REMOVALS, &[REMOVAL_PREFIX, &key_of(entry)].concat(), &Block(body.block().1));
    }

    /// Drops the copies of the removals whose members have returned, which a restored node would otherwise remove again.
    pub(crate) fn forget_ended_removals(&self, view: &View) -> Result<(), StoreError> {
        for (key, Block(body)) in self.removals(&view.id)? {
            let fact = Body::decode(Body::GROUP, &body).ok().and_then(|body| fact_of(&view.id, &body));
            // Without its entry, a restored node may also lack those that give the removal its effect.
            if matches!(fact, Some(Fact::Rule { node, .. }) if view.group.role(&node).is_some())
                && self.store.get(&CHANGES, &key)?.is_some()
            {
                self.store.remove(&REMOVALS, &[REMOVAL_PREFIX, &key].concat())?;
            }
        }
        Ok(())
    }

    /// The copies of this node's removals in a group, under the keys of their entries.
    fn removals(&self, group: &GroupId) -> Result<Vec<(Vec<u8>, Block)>, StoreError> {
        let prefix = [REMOVAL_PREFIX, &group.to_bytes()].concat();
        let rows = self.store.scan(&REMOVALS, &prefix, None, usize::MAX)?;
        Ok(rows.into_iter().map(|(key, body)| (key[REMOVAL_PREFIX.len()..].to_vec(), body)).collect())
    }

    /// Applies facts to a group. Returns its states before and after.
    pub fn apply(&self, group: &GroupId, facts: Vec<(Place, Fact)>) -> Option<(Arc<View>, Arc<View>)> {
        self.change(group, |view| view.facts.extend(facts))
    }

    /// Removes the facts at these places, because their entries no longer count.
    pub fn revert(&self, group: &GroupId, places: &[Place]) {
        self.change(group, |view| places.iter().for_each(|place| _ = view.facts.remove(place)));
    }

    /// Adds the proof of a fork to a group and to the batch. Returns the states before and after if the fork is new.
    pub fn apply_fork(
        &self,
        group: &GroupId,
        proof: &[u8],
        batch: &mut Batch,
    ) -> Option<(Arc<View>, Arc<View>)> {
        let fork = Fork::decode(proof)?;
        let (feed, seq) = fork.proven(group)?;
        let known = self.get(group)?;
        let first = known.group.forks.get(&feed.node);
        // Ignore nodes that were never in the group: anyone could create such keys without limit.
        let inside =
            known.group.members.contains_key(&feed.node) || known.group.gone.contains_key(&feed.node);
        if !inside || first.is_some_and(|first| *first <= (feed.incarnation, seq)) {
            return None;
        }
        batch.put(&FORKS, &entry_key(&feed, seq), &Block(proof.to_vec()));
        self.change(group, |view| note_fork(view, proof))
    }

    fn change(&self, group: &GroupId, change: impl FnOnce(&mut View)) -> Option<(Arc<View>, Arc<View>)> {
        let mut known = self.known.lock();
        let before = known.get(group)?.clone();
        let mut view = (*before).clone();
        change(&mut view);
        view.fold();
        let after = Arc::new(view);
        known.insert(*group, Arc::clone(&after));
        Some((before, after))
    }
}

fn note_fork(view: &mut View, proof: &[u8]) {
    let Some((feed, seq)) = Fork::decode(proof).and_then(|fork| fork.proven(&view.id)) else { return };
    let first = view.group.forks.entry(feed.node).or_insert((feed.incarnation, seq));
    if (feed.incarnation, seq) <= *first {
        *first = (feed.incarnation, seq);
        view.proofs.push(proof.to_vec());
    }
}

fn fact_of(group: &GroupId, body: &Body) -> Option<Fact> {
    match body {
        Body::Group(record) => Fact::of(group, &record.change),
        Body::Charter(charter) => Some(Fact::Charter(charter.clause.clone())),
        Body::Succession(succession) => Some(Fact::Succession(succession.clone())),
        _ => None,
    }
}

pub(crate) fn feed_of(entry: &Entry) -> FeedId {
    FeedId { group: entry.group, node: entry.node, incarnation: entry.incarnation }
}

/// The key under which an entry is stored.
pub(crate) fn key_of(entry: &Entry) -> Vec<u8> {
    entry_key(&feed_of(entry), entry.seq)
}

pub(crate) fn place(feed: &FeedId, seq: u64) -> Place {
    Place { node: feed.node, incarnation: feed.incarnation, seq }
}
