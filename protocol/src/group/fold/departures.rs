//! The entries that count of nodes that have left, and the nodes whose verdicts outlast their roles.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use super::{Fact, Facts, Place, ruling::counts, standing::Standing};
use crate::{
    id::NodeId,
    succession::{Clause, Succession},
};

/// The last entry that counts, by incarnation.
type Ends = BTreeMap<u64, u64>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Departures {
    /// Each `leave` by node and incarnation, with the ends of the earlier incarnations if they were stated.
    ends: BTreeMap<(NodeId, u64), Option<Ends>>,
    /// The incarnations of each node's first and latest admission.
    admissions: BTreeMap<NodeId, RangeInclusive<u64>>,
    lasting_verdicts: BTreeSet<NodeId>,
}

impl Departures {
    pub(super) fn of(
        facts: &Facts,
        standing: &Standing<'_>,
        admissions: BTreeMap<NodeId, RangeInclusive<u64>>,
    ) -> Self {
        let ends = standing.left.keys().map(|leave| (*leave, None)).collect();
        let mut departures = Self { ends, admissions, lasting_verdicts: BTreeSet::new() };
        let clauses = || {
            facts.iter().filter_map(|(place, fact)| match fact {
                Fact::Succession(Succession { node, clause, .. }) => Some((place, *node, clause)),
                _ => None,
            })
        };
        let own = |place: &Place, leave: (NodeId, u64)| {
            (place.node, place.incarnation) == leave && standing.is_valid(place)
        };
        departures.close(stated_ends(clauses(), own));
        // A former admin must not state ends in an incarnation that nobody has closed.
        let of_admin = |place: &Place, _| {
            standing.is_from_admin(place)
                && departures.allows(place)
                && departures.later_ends(place).all(Option::is_some)
        };
        departures.close(stated_ends(clauses(), of_admin));
        let mut choices = BTreeMap::new();
        for (place, node, clause) in clauses() {
            if let Clause::Verdicts { stay } = clause
                && standing.is_from_admin(place)
                && departures.allows(place)
            {
                let choice = (Reverse((standing.ranks[&place.node], place.node)), *place, *stay);
                let known = choices.entry(node).or_insert(choice);
                *known = choice.max(*known);
            }
        }
        departures
            .lasting_verdicts
            .extend(choices.iter().filter(|(_, (.., stay))| *stay).map(|(node, _)| node));
        departures
    }

    /// Whether no `leave` in another incarnation excludes an entry.
    pub(super) fn allows(&self, place: &Place) -> bool {
        let admissions = self.admissions.get(&place.node);
        let earlier_leave = self.ends.range((place.node, 0)..(place.node, place.incarnation)).next_back();
        let has_returned =
            earlier_leave.is_none_or(|((_, left_in), _)| admissions.is_some_and(|all| all.end() > left_in));
        has_returned
            && self.later_ends(place).all(|ends| match ends {
                Some(ends) => counts(Some(ends), place),
                None => admissions.is_none_or(|all| *all.start() <= place.incarnation),
            })
    }

    /// The node and the incarnation of each `leave` whose earlier incarnations have no stated ends.
    pub(super) fn open(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.ends.iter().filter(|(_, ends)| ends.is_none()).map(|(leave, _)| *leave)
    }

    pub(super) fn keeps_verdicts(&self, node: &NodeId) -> bool {
        self.lasting_verdicts.contains(node)
    }

    fn later_ends(&self, place: &Place) -> impl Iterator<Item = &Option<Ends>> {
        let leaves = self.ends.range((place.node, place.incarnation)..=(place.node, u64::MAX));
        leaves.filter(|((_, left_in), _)| *left_in > place.incarnation).map(|(_, ends)| ends)
    }

    /// Gives each `leave` that has no ends yet the stated ones.
    fn close(&mut self, stated: BTreeMap<(NodeId, u64), Ends>) {
        for (leave, ends) in stated {
            if let Some(known) = self.ends.get_mut(&leave) {
                known.get_or_insert(ends);
            }
        }
    }
}

/// The ends that the clauses of some writers state for each `leave`. Writers may have known different parts of a feed, so the
/// latest end counts.
fn stated_ends<'a>(
    clauses: impl Iterator<Item = (&'a Place, NodeId, &'a Clause)>,
    may_state: impl Fn(&Place, (NodeId, u64)) -> bool,
) -> BTreeMap<(NodeId, u64), Ends> {
    let mut stated = BTreeMap::<_, Ends>::new();
    for (place, node, clause) in clauses {
        if let Clause::Ends { left_in, last } = clause
            && may_state(place, (node, *left_in))
        {
            let ends = stated.entry((node, *left_in)).or_default();
            for (incarnation, seq) in last {
                let known = ends.entry(*incarnation).or_default();
                *known = (*known).max(*seq);
            }
        }
    }
    stated
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Cid, Codec, Timestamp,
        group::{Forks, Genesis, Group, Role, fold},
    };

    fn node(number: u8) -> NodeId {
        NodeId::from_public_key([number; 32])
    }

    fn place(writer: u8, incarnation: u64, seq: u64) -> Place {
        Place { node: node(writer), incarnation, seq }
    }

    fn admit(incarnation: u64) -> Fact {
        let id = Cid::of(Codec::DagCbor, &incarnation.to_be_bytes());
        Fact::Admit {
            invite: id,
            issuer: node(1),
            role: Role::Member,
            uses: 1,
            node: node(2),
            incarnation,
            redemption: id,
        }
    }

    fn rule(role: Option<Role>) -> Fact {
        Fact::Rule { node: node(2), role, last: [(10, 4)].into() }
    }

    fn clause(clause: Clause) -> Fact {
        Fact::Succession(Succession { v: 1, node: node(2), clause })
    }

    fn ends(seq: u64) -> Fact {
        clause(Clause::Ends { left_in: 30, last: vec![(10, seq)] })
    }

    /// A group with the founder 1, and the node 2 that has joined in incarnation 10.
    fn group(facts: impl IntoIterator<Item = (Place, Fact)>) -> Group {
        let genesis = Genesis {
            v: 1,
            founder: node(1),
            name: String::new(),
            public: true,
            at: Timestamp(1),
            nonce: Vec::new(),
        };
        fold(&genesis, &[(place(1, 1, 0), admit(10))].into_iter().chain(facts).collect(), &Forks::new())
    }

    #[test]
    fn entries_keep_their_role_up_to_its_end() {
        let appointment = (place(1, 1, 1), rule(Some(Role::Admin)));
        for (role, later) in
            [(Some(Role::Member), Some(Role::Member)), (Some(Role::Follower), None), (None, None)]
        {
            let group = group([appointment.clone(), (place(1, 1, 2), rule(role))]);
            let roles = [(10, 4), (10, 5), (9, 0)].map(|(life, seq)| group.role_at(&place(2, life, seq)));
            assert_eq!(roles, [Some(Role::Admin), later, later], "{role:?}");
        }
    }

    #[test]
    fn a_node_that_has_left_cannot_continue_or_open_another_incarnation() {
        let leave = (place(2, 30, 1), Fact::Leave);
        let places = [(9, 0), (10, 4), (10, 5), (20, 0), (30, 1), (30, 2), (40, 0)];
        for (facts, expected) in [
            (vec![], [false, true, true, true, true, false, false]),
            (vec![(place(2, 30, 0), ends(4))], [false, true, false, false, true, false, false]),
            (vec![(place(1, 1, 1), ends(4))], [false, true, false, false, true, false, false]),
            (
                vec![(place(2, 30, 0), ends(4)), (place(2, 20, 0), ends(9))],
                [false, true, false, false, true, false, false],
            ),
            (
                vec![(place(2, 30, 0), ends(4)), (place(1, 1, 1), admit(40))],
                [false, true, false, false, true, false, true],
            ),
        ] {
            let group = group(facts.iter().cloned().chain([leave.clone()]));
            assert_eq!(
                places.map(|(life, seq)| group.role_at(&place(2, life, seq)).is_some()),
                expected,
                "{facts:?}"
            );
        }
    }

    #[test]
    fn a_return_as_a_follower_keeps_the_entries_before_the_leave() {
        // The IDs of the tickets decide which role a node gets on its return.
        let mut roles = BTreeSet::new();
        for incarnation in 40..50 {
            let mut ticket = admit(incarnation);
            if let Fact::Admit { role, .. } = &mut ticket {
                *role = Role::Follower;
            }
            let group = group([(place(2, 30, 1), Fact::Leave), (place(1, 1, 1), ticket)]);
            assert_eq!(group.role_at(&place(2, 10, 4)), Some(Role::Member));
            assert_eq!(group.role_at(&place(2, incarnation, 0)).is_some(), group.counts(&node(2)));
            roles.extend(group.role(&node(2)));
        }
        assert!(roles.contains(&Role::Follower));
    }

    #[test]
    fn verdicts_outlast_a_leave_but_a_removal_only_by_choice() {
        let appointment = (place(1, 1, 1), rule(Some(Role::Admin)));
        let choice = |writer, seq, stay| (place(writer, 1, seq), clause(Clause::Verdicts { stay }));
        for (facts, expected) in [
            (vec![(place(2, 10, 5), Fact::Leave)], Some(Role::Admin)),
            (vec![(place(1, 1, 5), rule(None))], None),
            (vec![(place(1, 1, 5), rule(Some(Role::Member)))], Some(Role::Member)),
            (vec![choice(1, 4, true), (place(1, 1, 5), rule(None))], Some(Role::Admin)),
            (vec![choice(1, 3, true), choice(1, 4, false), (place(1, 1, 5), rule(None))], None),
            (vec![choice(3, 4, true), (place(1, 1, 5), rule(None))], None),
        ] {
            let group = group(facts.iter().cloned().chain([appointment.clone()]));
            assert_eq!(group.verdict_role(&node(2), Role::Admin), expected, "{facts:?}");
        }
    }
}
