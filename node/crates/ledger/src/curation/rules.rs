//! Decides which statements of one group count, and which of them is in effect for each key. The result depends only on the set
//! of statements and on the group's facts.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    curation::{CreatorId, ListId, Statement},
    group::{Group, Place, Role},
};
use horahora_system::text::fold;
use serde::Serialize;

use super::rows::StatementRow;

/// The subject of a statement.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) enum Key {
    About,
    /// It has a key of its own, so that a group can set its contact and keep the inherited description.
    InheritedAbout,
    Curator(NodeId),
    Revert(NodeId),
    Tag(String),
    Creator(CreatorId),
    Title(VideoId),
    List(ListId),
    ListItem(ListId, VideoId),
    Donation(VideoId, Cid),
    Wanted(VideoId),
}

/// The last undone entry of each feed, by node.
pub(super) type Reverts = BTreeMap<NodeId, Vec<(u64, u64)>>;

/// The statements of one group that count.
#[derive(Debug, Default)]
pub(super) struct Decided {
    /// The statement in effect for each key. Its value may be empty.
    pub(super) latest: BTreeMap<Key, StatementRow>,
    /// The number of each node's statements that a revert would undo.
    pub(super) writers: BTreeMap<NodeId, usize>,
    /// The number of each node's statements that a revert has undone.
    pub(super) reverted: BTreeMap<NodeId, usize>,
    pub(super) reverts: Reverts,
    /// The statements in effect among the inherited ones alone.
    pub(super) inherited: BTreeMap<Key, Statement>,
}

/// The admins' statements about members.
#[derive(Default)]
struct Rights {
    /// The namings of each member and their ends, oldest first.
    namings: BTreeMap<NodeId, Vec<Naming>>,
    reverts: Reverts,
}

struct Naming {
    is_named: bool,
    last: Vec<(u64, u64)>,
}

/// The form in which two spellings of a tag are compared.
#[must_use]
pub fn tag_key(tag: &str) -> String {
    fold(tag.trim())
}

impl Key {
    pub(super) fn of(statement: &Statement, is_inherited: bool) -> Self {
        match statement {
            Statement::About { .. } if is_inherited => Self::InheritedAbout,
            Statement::About { .. } => Self::About,
            Statement::Curator { node, .. } => Self::Curator(*node),
            Statement::Revert { node, .. } => Self::Revert(*node),
            Statement::SameTag { tag, .. } => Self::Tag(tag_key(tag)),
            Statement::SameCreator { creator, .. } => Self::Creator(creator.clone()),
            Statement::Title { video, .. } => Self::Title(video.clone()),
            Statement::List { list, .. } => Self::List(*list),
            Statement::ListItem { list, video, .. } => Self::ListItem(*list, video.clone()),
            Statement::Donation { video, capture, .. } => Self::Donation(video.clone(), *capture),
            Statement::Wanted { video, .. } => Self::Wanted(video.clone()),
        }
    }

    /// Whether a mirror takes the key from its source as it is.
    pub(super) fn is_inheritable(&self) -> bool {
        !matches!(self, Self::About | Self::InheritedAbout | Self::Curator(_) | Self::Revert(_))
    }
}

impl Decided {
    pub(super) fn curators(&self) -> BTreeSet<NodeId> {
        let named = |row: &StatementRow| match row.statement {
            Statement::Curator { node, is_named: true, .. } => Some(node),
            _ => None,
        };
        self.latest.values().filter_map(named).collect()
    }
}

/// Sorts the statements of one group: a later one replaces an earlier one.
pub(super) fn precedence(row: &StatementRow) -> (bool, Timestamp, Place) {
    (!row.is_inherited, row.at, row.place())
}

pub(super) fn decide(group: &Group, mut rows: Vec<StatementRow>) -> Decided {
    rows.retain(|row| has_role(group, row));
    rows.sort_by_key(precedence);
    let rights = Rights::of(&rows);
    let mut decided = Decided::default();
    for row in rows {
        let key = Key::of(&row.statement, row.is_inherited);
        if row.is_inherited {
            decided.inherited.insert(key.clone(), row.statement.clone());
        } else if is_revertible(&row) {
            let place = row.place();
            let needs_naming = group.is_governed_at(&place)
                && !group.is_from_admin(&place)
                && !matches!(key, Key::Wanted(_));
            if needs_naming && !rights.is_named_at(&place) {
                continue;
            }
            if is_reverted(&rights.reverts, &row) {
                *decided.reverted.entry(row.node).or_default() += 1;
                continue;
            }
            *decided.writers.entry(row.node).or_default() += 1;
        }
        decided.latest.insert(key, row);
    }
    Decided { reverts: rights.reverts, ..decided }
}

pub(super) fn is_reverted(reverts: &Reverts, row: &StatementRow) -> bool {
    is_revertible(row) && is_within(reverts, &row.place())
}

/// Whether the revert of an entry's writer covers the entry.
pub(super) fn is_within(reverts: &Reverts, place: &Place) -> bool {
    reverts.get(&place.node).is_some_and(|last| covers(last, place))
}

impl Rights {
    fn of(sorted: &[StatementRow]) -> Self {
        let mut rights = Self::default();
        for row in sorted {
            match &row.statement {
                Statement::Curator { node, is_named, last } => {
                    let naming = Naming { is_named: *is_named, last: last.clone() };
                    rights.namings.entry(*node).or_default().push(naming);
                }
                Statement::Revert { node, last } => {
                    rights.reverts.insert(*node, last.clone());
                }
                _ => {}
            }
        }
        rights
    }

    /// A naming and its end apply only to the entries after those that the admin had, so neither changes earlier work.
    fn is_named_at(&self, place: &Place) -> bool {
        let namings = self.namings.get(&place.node).map(Vec::as_slice).unwrap_or_default();
        namings.iter().rfind(|naming| !covers(&naming.last, place)).is_some_and(|naming| naming.is_named)
    }
}

pub(super) fn has_role(group: &Group, row: &StatementRow) -> bool {
    let needed = if row.is_inherited || row.statement.needs_admin() { Role::Admin } else { Role::Member };
    group.role_at(&row.place()) >= Some(needed) && !(row.is_inherited && row.statement.is_about_member())
}

/// A donation also moves a capture, which a revert cannot move back. All that are excluded here need an admin.
fn is_revertible(row: &StatementRow) -> bool {
    !(row.is_inherited
        || row.statement.is_about_member()
        || matches!(row.statement, Statement::Donation { .. }))
}

fn covers(last: &[(u64, u64)], place: &Place) -> bool {
    last.iter().any(|(incarnation, seq)| *incarnation == place.incarnation && place.seq <= *seq)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        charter::Clause,
        group::{Fact, Forks, Genesis},
    };

    use super::*;

    const ADMIN: u8 = 1;
    const MEMBER: u8 = 2;
    const FOLLOWER: u8 = 3;

    fn node(number: u8) -> NodeId {
        NodeId::from_public_key([number; 32])
    }

    /// The admin governs from the member's entry after `governed_after`.
    fn group(governed_after: Option<u64>) -> Group {
        let rule = |number, role| Fact::Rule { node: node(number), role: Some(role), last: BTreeMap::new() };
        let govern = |seq| {
            Fact::Charter(Clause::Govern {
                number: 1,
                admins_decide: true,
                last: vec![(node(MEMBER), 1, seq)],
            })
        };
        let facts = [rule(MEMBER, Role::Member), rule(FOLLOWER, Role::Follower)]
            .into_iter()
            .chain(governed_after.map(govern));
        let places = (0..).map(|seq| Place { node: node(ADMIN), incarnation: 1, seq });
        let (name, nonce) = (String::new(), Vec::new());
        let genesis = Genesis { v: 1, founder: node(ADMIN), name, public: true, at: Timestamp(0), nonce };
        horahora_protocol::group::fold(&genesis, &places.zip(facts).collect(), &Forks::new())
    }

    fn row(writer: u8, seq: u64, statement: Statement) -> StatementRow {
        StatementRow {
            node: node(writer),
            incarnation: 1,
            seq,
            at: Timestamp(seq),
            is_inherited: false,
            statement,
        }
    }

    fn title(writer: u8, seq: u64) -> StatementRow {
        row(writer, seq, Statement::Title { video: "a:1".parse().unwrap(), title: Some("title".to_owned()) })
    }

    fn naming(writer: u8, seq: u64, is_named: bool, last: u64) -> StatementRow {
        row(writer, seq, Statement::Curator { node: node(MEMBER), is_named, last: vec![(1, last)] })
    }

    fn revert(writer: u8, seq: u64, last: &[(u64, u64)]) -> StatementRow {
        row(writer, seq, Statement::Revert { node: node(MEMBER), last: last.to_vec() })
    }

    /// The `seq` of the title in effect, which must not depend on the order of the rows.
    fn shown(group: &Group, rows: &[StatementRow]) -> Option<u64> {
        let key = Key::Title("a:1".parse().unwrap());
        let [forwards, backwards] = [rows.to_vec(), rows.iter().rev().cloned().collect()]
            .map(|rows| decide(group, rows).latest.get(&key).map(|row| row.seq));
        assert_eq!(forwards, backwards);
        forwards
    }

    #[test]
    fn every_member_and_no_follower_curates_an_ungoverned_group() {
        assert_eq!(
            shown(&group(None), &[title(ADMIN, 10), title(MEMBER, 11), title(FOLLOWER, 12)]),
            Some(11)
        );
    }

    #[test]
    fn governing_and_naming_apply_only_to_later_entries() {
        let group = group(Some(10));
        let counts = |seq| {
            shown(&group, &[naming(ADMIN, 5, true, 20), naming(ADMIN, 6, false, 30), title(MEMBER, seq)])
                .is_some()
        };
        assert_eq!([10, 11, 20, 21, 30, 31].map(counts), [true, false, false, true, true, false]);
    }

    #[test]
    fn member_cannot_name_itself_or_end_a_revert() {
        assert_eq!(shown(&group(Some(0)), &[naming(MEMBER, 5, true, 0), title(MEMBER, 6)]), None);
        let rows = [title(MEMBER, 6), revert(ADMIN, 7, &[(1, 6)]), revert(MEMBER, 8, &[])];
        assert_eq!(shown(&group(None), &rows), None);
    }

    #[test]
    fn revert_returns_the_overwritten_value_and_can_be_undone() {
        let mut rows = vec![title(ADMIN, 10), StatementRow { at: Timestamp(u64::MAX), ..title(MEMBER, 11) }];
        for (next, expected) in
            [(revert(ADMIN, 12, &[(1, 11)]), 10), (title(MEMBER, 13), 13), (revert(ADMIN, 14, &[]), 11)]
        {
            rows.push(next);
            assert_eq!(shown(&group(None), &rows), Some(expected));
        }
    }

    #[test]
    fn inherited_statement_needs_an_admin_and_yields_to_own_ones() {
        let inherited = |writer| StatementRow { is_inherited: true, ..title(writer, 20) };
        assert_eq!(shown(&group(None), &[inherited(MEMBER)]), None);
        assert_eq!(shown(&group(None), &[inherited(ADMIN)]), Some(20));
        assert_eq!(shown(&group(None), &[inherited(ADMIN), title(MEMBER, 10)]), Some(10));
    }
}
