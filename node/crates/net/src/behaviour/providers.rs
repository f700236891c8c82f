//! DHT provider records of this node and of others, stored in a fixed amount of memory.
//!
//! libp2p's own store can be filled by whoever comes first, and removes expired records only when they are requested.
//! This store limits the records per node. When it is full, the node with the most records loses its oldest one, and
//! members of this node's groups never lose records to strangers. Nobody can therefore crowd out the others.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet, HashMap},
    iter::{Empty, empty},
};

use horahora_ledger::announce::BUDGET;
use horahora_system::clock;
use libp2p::{
    Multiaddr, PeerId,
    kad::{
        K_VALUE, ProviderRecord, Record, RecordKey,
        store::{Error, RecordStore, Result},
    },
};

use super::RECORD_LIFE;

/// Maximum number of records: 20 nodes with the maximum number of keys. Each record takes about 100 bytes.
const MAX_RECORDS: usize = 20 * BUDGET;
/// Maximum number and length of the addresses of one node, so that 20 nodes fit into one answer.
pub(crate) const ADDRESSES: usize = 6;
const ADDRESS_BYTES: usize = 200;
/// Interval for removing expired records, in seconds.
const CLEANUP_INTERVAL: u32 = 600;

/// Hash of a key, because keys can have any length.
type Hash = [u8; 16];
/// Local number of a node, which is shorter than its id.
type Number = u32;
/// Time of the steady clock in seconds.
type Seconds = u32;

/// Store of provider records.
pub(crate) struct Providers {
    most: usize,
    numbers: HashMap<PeerId, Number>,
    nodes: BTreeMap<Number, Node>,
    /// Expiry time of each record by key.
    by_key: BTreeMap<(Hash, Number), Seconds>,
    /// The same records by node, ordered by expiry time.
    by_node: BTreeSet<(Number, Seconds, Hash)>,
    next: Number,
    swept: Seconds,
}

struct Node {
    peer: PeerId,
    addresses: Vec<Multiaddr>,
    records: usize,
    /// Whether this is a member of this node's groups, or this node itself.
    is_fellow: bool,
}

impl Providers {
    pub(crate) fn new(me: PeerId) -> Self {
        Self::with(me, MAX_RECORDS)
    }

    fn with(me: PeerId, most: usize) -> Self {
        let mut providers = Self {
            most,
            numbers: HashMap::new(),
            nodes: BTreeMap::new(),
            by_key: BTreeMap::new(),
            by_node: BTreeSet::new(),
            next: 0,
            swept: 0,
        };
        providers.number(me);
        providers.set_fellows(&BTreeSet::new());
        providers
    }

    /// Sets the members of this node's groups, whose records are protected from strangers.
    pub(crate) fn set_fellows(&mut self, fellows: &BTreeSet<PeerId>) {
        for (number, node) in &mut self.nodes {
            node.is_fellow = *number == 0 || fellows.contains(&node.peer);
        }
        let numbers: Vec<_> = self.nodes.keys().copied().collect();
        numbers.into_iter().for_each(|number| self.forget_if_empty(number));
        for peer in fellows {
            let number = self.number(*peer);
            self.nodes.get_mut(&number).into_iter().for_each(|node| node.is_fellow = true);
        }
    }

    fn number(&mut self, peer: PeerId) -> Number {
        if let Some(number) = self.numbers.get(&peer) {
            return *number;
        }
        let number = self.next;
        self.next = self.next.wrapping_add(1);
        self.numbers.insert(peer, number);
        self.nodes.insert(number, Node { peer, addresses: Vec::new(), records: 0, is_fellow: false });
        number
    }

    fn add(&mut self, record: ProviderRecord, now: Seconds) -> Result<()> {
        if now.saturating_sub(self.swept) >= CLEANUP_INTERVAL {
            self.sweep(now);
        }
        let (number, key) = (self.number(record.provider), hash(&record.key));
        self.remove(number, key);
        let records = self.nodes.get(&number).map_or(0, |node| node.records);
        let is_full = self.by_key.len() >= self.most;
        let loses = if records >= BUDGET {
            Some(number)
        } else {
            is_full.then(|| self.choose_loser(number)).flatten()
        };
        if is_full && loses.is_none() {
            self.forget_if_empty(number);
            return Err(Error::MaxProvidedKeys);
        }
        if let Some(loses) = loses {
            self.remove_first(loses);
        }
        let expires = now.saturating_add(u32::try_from(RECORD_LIFE.as_secs()).unwrap_or(u32::MAX));
        self.by_key.insert((key, number), expires);
        self.by_node.insert((number, expires, key));
        if let Some(node) = self.nodes.get_mut(&number) {
            let short = record.addresses.into_iter().filter(|address| address.len() <= ADDRESS_BYTES);
            node.addresses = short.take(ADDRESSES).collect();
            node.records += 1;
        }
        Ok(())
    }

    /// Chooses the node that loses a record to `newcomer`: the one with the most records, strangers before members.
    /// `None` if all records belong to members and the newcomer is a stranger.
    fn choose_loser(&self, newcomer: Number) -> Option<Number> {
        let is_fellow = self.nodes.get(&newcomer).is_some_and(|node| node.is_fellow);
        let with_records = self.nodes.iter().filter(|(_, node)| node.records > 0);
        let (number, node) = with_records.max_by_key(|(_, node)| (!node.is_fellow, node.records))?;
        (is_fellow || !node.is_fellow).then_some(*number)
    }

    fn remove_first(&mut self, number: Number) {
        let first = self.by_node.range((number, 0, Hash::default())..).next().copied();
        if let Some((_, _, key)) = first.filter(|(of, ..)| *of == number) {
            self.remove(number, key);
            self.forget_if_empty(number);
        }
    }

    fn remove(&mut self, number: Number, key: Hash) {
        if let Some(expires) = self.by_key.remove(&(key, number)) {
            self.by_node.remove(&(number, expires, key));
            self.nodes.get_mut(&number).into_iter().for_each(|node| node.records -= 1);
        }
    }

    fn forget_if_empty(&mut self, number: Number) {
        if let Some(node) = self.nodes.get(&number).filter(|node| node.records == 0 && !node.is_fellow) {
            self.numbers.remove(&node.peer);
            self.nodes.remove(&number);
        }
    }

    fn sweep(&mut self, now: Seconds) {
        self.swept = now;
        let expired: Vec<_> =
            self.by_node.iter().filter(|(_, expires, _)| *expires <= now).copied().collect();
        for (number, _, key) in expired {
            self.remove(number, key);
            self.forget_if_empty(number);
        }
    }

    fn of(&self, key: &RecordKey, now: Seconds) -> Vec<ProviderRecord> {
        let hashed = hash(key);
        let found = self.by_key.range((hashed, 0)..=(hashed, Number::MAX));
        let mut found: Vec<_> = found
            .filter(|(_, expires)| **expires > now)
            .filter_map(|((_, number), expires)| Some((self.nodes.get(number)?, *expires)))
            .collect();
        found.sort_by_key(|(node, expires)| std::cmp::Reverse((node.is_fellow, *expires)));
        let record =
            |(node, _): (&Node, _)| ProviderRecord::new(key.clone(), node.peer, node.addresses.clone());
        found.into_iter().take(K_VALUE.get()).map(record).collect()
    }
}

/// Stores only provider records. Another task renews those of this node.
impl RecordStore for Providers {
    type RecordsIter<'a> = Empty<Cow<'a, Record>>;
    type ProvidedIter<'a> = Empty<Cow<'a, ProviderRecord>>;

    fn get(&self, _: &RecordKey) -> Option<Cow<'_, Record>> {
        None
    }

    fn put(&mut self, _: Record) -> Result<()> {
        Err(Error::MaxRecords)
    }

    fn remove(&mut self, _: &RecordKey) {}

    fn records(&self) -> Self::RecordsIter<'_> {
        empty()
    }

    fn add_provider(&mut self, record: ProviderRecord) -> Result<()> {
        self.add(record, seconds())
    }

    fn providers(&self, key: &RecordKey) -> Vec<ProviderRecord> {
        self.of(key, seconds())
    }

    fn provided(&self) -> Self::ProvidedIter<'_> {
        empty()
    }

    fn remove_provider(&mut self, key: &RecordKey, provider: &PeerId) {
        if let Some(number) = self.numbers.get(provider).copied() {
            self.remove(number, hash(key));
            self.forget_if_empty(number);
        }
    }
}

fn hash(key: &RecordKey) -> Hash {
    let mut short = Hash::default();
    short.copy_from_slice(&blake3::hash(key.as_ref()).as_bytes()[..16]);
    short
}

/// Time of the steady clock in seconds since 2020.
fn seconds() -> Seconds {
    u32::try_from((clock::steady().0 / 1_000).saturating_sub(1_577_836_800)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(provider: PeerId, key: u32) -> ProviderRecord {
        let address = "/ip4/192.0.2.1/tcp/4150".parse::<Multiaddr>().unwrap();
        ProviderRecord::new(RecordKey::new(&key.to_be_bytes()), provider, vec![address; 50])
    }

    #[test]
    fn strangers_cannot_fill_the_store_or_displace_members() {
        let (me, member, flood, stranger) =
            (PeerId::random(), PeerId::random(), PeerId::random(), PeerId::random());
        let mut store = Providers::with(me, 100);
        store.set_fellows(&[member].into());
        (0..10).for_each(|key| store.add(record(me, key), 1).unwrap());
        (0..40).for_each(|key| store.add(record(member, key), 1).unwrap());
        (0..5_000).for_each(|key| store.add(record(flood, key), 2).unwrap());
        assert_eq!((store.by_key.len(), store.by_node.len()), (100, 100));
        (0..20).for_each(|key| store.add(record(stranger, key), 3).unwrap());
        let stored = |store: &Providers, peer| {
            let keys = 0..5_000_u32;
            let of = |key: &u32| store.of(&RecordKey::new(&key.to_be_bytes()), 4);
            keys.filter(|key| of(key).iter().any(|record| record.provider == peer)).count()
        };
        assert_eq!([me, member, flood, stranger].map(|peer| stored(&store, peer)), [10, 40, 30, 20]);
        (40..1_000).for_each(|key| store.add(record(member, key), 4).unwrap());
        assert_eq!([me, member, flood, stranger].map(|peer| stored(&store, peer)), [10, 90, 0, 0]);
        assert!(store.add(record(stranger, 7), 4).is_err(), "all records belong to members");
        assert_eq!(store.nodes.len(), 2, "strangers without records are removed");
        assert_eq!(store.of(&RecordKey::new(&0_u32.to_be_bytes()), 4)[0].addresses.len(), ADDRESSES);
    }

    #[test]
    fn records_expire_without_being_requested() {
        let (me, other) = (PeerId::random(), PeerId::random());
        let mut store = Providers::new(me);
        (0..50).for_each(|key| store.add(record(other, key), 0).unwrap());
        let later = u32::try_from(RECORD_LIFE.as_secs()).unwrap();
        assert!(store.of(&RecordKey::new(&0_u32.to_be_bytes()), later).is_empty());
        store.add(record(me, 1), later).unwrap();
        assert_eq!((store.by_key.len(), store.nodes.len()), (1, 1));
    }

    #[test]
    fn the_number_of_records_per_node_is_limited() {
        let (me, other) = (PeerId::random(), PeerId::random());
        let mut store = Providers::new(me);
        let keys = u32::try_from(BUDGET).unwrap() + 100;
        (0..keys).for_each(|key| store.add(record(other, key), 0).unwrap());
        assert_eq!(store.by_key.len(), BUDGET);
    }
}
