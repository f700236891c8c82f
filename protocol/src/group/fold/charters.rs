//! The clauses of a group's charter that count.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use super::{Fact, Facts, Place, departures::Departures, standing::Standing};
use crate::{charter::Clause, codec::Cid, id::NodeId};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Charters {
    /// The current period first.
    periods: Vec<Period>,
    /// Each invitation with the node that revoked it, or with `None` for an admin.
    revoked: BTreeSet<(Cid, Option<NodeId>)>,
}

/// The entries from one clause about governing to the next.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Period {
    number: u32,
    admins_decide: bool,
    /// The last entry of each feed before the period.
    last: BTreeMap<(NodeId, u64), u64>,
}

impl Charters {
    pub(super) fn of(facts: &Facts, standing: &Standing<'_>, departures: &Departures) -> Self {
        let is_from_admin = |place: &Place| standing.is_from_admin(place) && departures.allows(place);
        let mut periods = BTreeMap::new();
        let mut revoked = BTreeSet::new();
        for (place, fact) in facts {
            match fact {
                Fact::Charter(Clause::Govern { number, admins_decide, last }) if is_from_admin(place) => {
                    let last = last.iter().map(|(node, life, seq)| ((*node, *life), *seq)).collect();
                    let precedence = (Reverse(*number), standing.ranks[&place.node], *place);
                    periods
                        .insert(precedence, Period { number: *number, admins_decide: *admins_decide, last });
                }
                Fact::Charter(Clause::Revoke { invite }) => {
                    revoked.insert((*invite, (!is_from_admin(place)).then_some(place.node)));
                }
                _ => {}
            }
        }
        Self { periods: periods.into_values().collect(), revoked }
    }

    pub(super) fn number(&self) -> u32 {
        self.periods.first().map_or(0, |period| period.number)
    }

    pub(super) fn is_governed(&self) -> bool {
        self.periods.first().is_some_and(|period| period.admins_decide)
    }

    pub(super) fn is_governed_at(&self, place: &Place) -> bool {
        let has_begun = |period: &&Period| {
            period.last.get(&(place.node, place.incarnation)).is_none_or(|last| place.seq > *last)
        };
        self.periods.iter().find(has_begun).is_some_and(|period| period.admins_decide)
    }

    pub(super) fn is_revoked(&self, invite: &Cid, issuer: &NodeId) -> bool {
        [None, Some(*issuer)].into_iter().any(|by| self.revoked.contains(&(*invite, by)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Codec, Timestamp,
        group::{Forks, Genesis, Group, Role, fold},
    };

    fn node(number: u8) -> NodeId {
        NodeId::from_public_key([number; 32])
    }

    fn place(writer: u8, seq: u64) -> Place {
        Place { node: node(writer), incarnation: 1, seq }
    }

    fn govern(number: u32, admins_decide: bool, last_of_member: u64) -> Fact {
        Fact::Charter(Clause::Govern { number, admins_decide, last: vec![(node(3), 1, last_of_member)] })
    }

    /// A group with the founder 1, the admin 2 and the member 3.
    fn group(facts: impl IntoIterator<Item = (Place, Fact)>) -> Group {
        let rule = |number, role| Fact::Rule { node: node(number), role: Some(role), last: BTreeMap::new() };
        let roles = [(place(1, 0), rule(2, Role::Admin)), (place(1, 1), rule(3, Role::Member))];
        let (name, nonce) = (String::new(), Vec::new());
        let genesis = Genesis { v: 1, founder: node(1), name, public: true, at: Timestamp(0), nonce };
        fold(&genesis, &roles.into_iter().chain(facts).collect(), &Forks::new())
    }

    #[test]
    fn highest_clause_of_an_admin_counts() {
        for (clauses, is_governed) in [
            (vec![], false),
            (vec![(3, 1, true)], false),
            (vec![(2, 1, true), (3, 9, false)], true),
            (vec![(1, 1, true), (2, 2, false)], false),
            (vec![(1, 1, true), (2, 1, false)], true),
        ] {
            let facts = clauses.iter().map(|&(by, number, on)| (place(by, 5), govern(number, on, 0)));
            assert_eq!(group(facts).is_governed(), is_governed, "{clauses:?}");
        }
    }

    #[test]
    fn clause_applies_only_to_later_entries() {
        let group = group([(place(1, 5), govern(1, true, 10)), (place(1, 6), govern(2, false, 20))]);
        let governed = [10, 11, 20, 21].map(|seq| group.is_governed_at(&place(3, seq)));
        assert_eq!(governed, [false, true, true, false]);
    }

    #[test]
    fn admins_revoke_any_ticket_and_members_their_own() {
        let invite = Cid::of(Codec::DagCbor, b"invitation");
        for (by, issuer, is_revoked) in [(2, 3, true), (3, 3, true), (3, 2, false)] {
            let group = group([(place(by, 5), Fact::Charter(Clause::Revoke { invite }))]);
            assert_eq!(group.is_revoked(&invite, &node(issuer)), is_revoked, "{by} revokes for {issuer}");
        }
    }

    #[test]
    fn charter_leaves_the_digest_of_earlier_versions() {
        assert_eq!(group([(place(1, 5), govern(1, true, 0))]).digest(), group([]).digest());
    }
}
