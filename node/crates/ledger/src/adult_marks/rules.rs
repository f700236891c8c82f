//! Computes from the entries about one video which marks are in effect, and which this node must repeat. The order of the entries
//! has no influence.

use horahora_protocol::{
    NodeId, Timestamp, VideoId,
    group::{GroupId, Role},
    moderation::AdultMark,
};
use serde::{Deserialize, Serialize};

/// The latest time of each statement about one video, sorted by statement.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Marks(Vec<(Statement, Timestamp)>);

/// The node that computes the result. Its own decisions count as entries of its local group.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reader {
    pub(super) me: NodeId,
    pub(super) local: GroupId,
}

/// The origins of the marks that this node carries into one group.
#[derive(Debug, Default)]
pub(super) struct Sources {
    /// Whether the group gets the node's own mark.
    pub(super) has_own_capture: bool,
    /// Groups that give all their marks. A copy is younger than its source, so these never form a ring.
    pub(super) copied_from: Vec<GroupId>,
    /// Groups that give only the marks that are no repetitions. Otherwise two nodes could keep a cleared mark alive.
    pub(super) joined: Vec<GroupId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Statement {
    writer: Writer,
    effect: Effect,
}

/// A node's repetitions and its own decisions do not replace each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Writer {
    group: GroupId,
    node: NodeId,
    is_repeated: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Effect {
    Mark,
    ClearOwn,
    ClearAll,
}

impl Marks {
    pub(super) fn record(&mut self, group: GroupId, node: NodeId, role: Role, mark: &AdultMark) {
        let effect = match (mark.is_adult, role == Role::Admin && !mark.is_repeated) {
            (true, _) => Effect::Mark,
            (false, false) => Effect::ClearOwn,
            (false, true) => Effect::ClearAll,
        };
        let statement = Statement { writer: Writer { group, node, is_repeated: mark.is_repeated }, effect };
        self.insert(statement, mark.at);
    }

    /// Limits each clearing from before its writer's appointment to the writer's own mark, so that a promotion shows no adult video.
    pub(super) fn narrow_early_clearings<E>(
        &mut self,
        appointed_at: impl Fn(&GroupId, &NodeId) -> Result<Option<Timestamp>, E>,
    ) -> Result<(), E> {
        for (Statement { writer, effect }, at) in std::mem::take(&mut self.0) {
            let is_early =
                effect == Effect::ClearAll && Some(at) < appointed_at(&writer.group, &writer.node)?;
            self.insert(Statement { writer, effect: if is_early { Effect::ClearOwn } else { effect } }, at);
        }
        Ok(())
    }

    fn insert(&mut self, statement: Statement, at: Timestamp) {
        match self.0.binary_search_by_key(&statement, |(known, _)| *known) {
            Ok(index) => self.0[index].1 = self.0[index].1.max(at),
            Err(index) => self.0.insert(index, (statement, at)),
        }
    }

    pub(super) fn forget(&mut self, group: GroupId, node: NodeId) {
        self.0.retain(|(one, _)| (one.writer.group, one.writer.node) != (group, node));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn has_group(&self, group: GroupId) -> bool {
        self.0.iter().any(|(one, _)| one.writer.group == group)
    }

    /// The time for a new decision. The clocks of earlier writers may have run ahead.
    pub(super) fn next_time(&self, now: Timestamp) -> Timestamp {
        self.0.iter().map(|(_, at)| at.plus_ms(1)).fold(now, Ord::max)
    }

    pub(super) fn is_marked(&self, reader: Reader) -> bool {
        let cleared = self.cleared(reader.writer_in(reader.local));
        self.own_mark(reader).is_some()
            || self.standing().any(|(writer, at)| writer.group != reader.local && Some(at) > cleared)
    }

    pub(super) fn is_marked_since(&self, reader: Reader, since: Timestamp) -> bool {
        self.is_marked(reader) && self.standing().any(|(_, at)| at >= since)
    }

    /// The time of the reader's own mark, if it is in effect. Once groups have the mark, their admins can clear it here too.
    pub(super) fn own_mark(&self, reader: Reader) -> Option<Timestamp> {
        let local = reader.writer_in(reader.local);
        let (_, marked) = self.standing().find(|(writer, _)| *writer == local)?;
        let is_sent = |(writer, at): (Writer, Timestamp)| {
            writer != local && writer == reader.writer_in(writer.group) && at >= marked
        };
        (!self.marks().any(is_sent) || self.standing().any(is_sent)).then_some(marked)
    }

    /// Whether a clearing by this node would end a mark in a group.
    pub(super) fn can_clear(&self, group: GroupId, node: NodeId, is_admin: bool) -> bool {
        let own = Writer { group, node, is_repeated: false };
        self.standing().any(|(writer, _)| writer == own || (is_admin && writer.group == group))
    }

    /// The entries that the reader still has to write in a group. A clearing on its node alone changes nothing for the group.
    pub(super) fn due_in(
        &self,
        reader: Reader,
        group: GroupId,
        sources: &Sources,
        video: &VideoId,
    ) -> Vec<AdultMark> {
        let entry =
            |at, is_adult, is_repeated| AdultMark { v: 1, at, video: video.clone(), is_adult, is_repeated };
        let own = reader.writer_in(group);
        let unsent = self
            .own_mark(reader)
            .filter(|at| sources.has_own_capture && Some(*at) > self.time_of(own, Effect::Mark));
        let is_source = |writer: &Writer| {
            let is_foreign_decision = !writer.is_repeated && writer.node != reader.me;
            writer.group != group
                && (sources.copied_from.contains(&writer.group)
                    || (is_foreign_decision && sources.joined.contains(&writer.group)))
        };
        let repetition = self.repetition(Writer { is_repeated: true, ..own }, &is_source);
        let unsent = unsent.map(|at| entry(at, true, false));
        unsent
            .into_iter()
            .chain(repetition.map(|Repetition { at, is_adult }| entry(at, is_adult, true)))
            .collect()
    }

    /// A repetition has the time of its mark, so it cannot outrank a clearing that followed that mark.
    fn repetition(&self, repeater: Writer, is_source: &dyn Fn(&Writer) -> bool) -> Option<Repetition> {
        let marked = self.time_of(repeater, Effect::Mark);
        let withdrawn = self.time_of(repeater, Effect::ClearOwn);
        let current = marked.filter(|at| Some(*at) > withdrawn);
        match self.standing().filter(|(writer, _)| is_source(writer)).map(|(_, at)| at).max() {
            Some(wanted) => {
                let at = withdrawn.map_or(wanted, |withdrawn| wanted.max(withdrawn.plus_ms(1)));
                (Some(at) > current.max(withdrawn)).then_some(Repetition { at, is_adult: true })
            }
            // After a restore, the entries of a source can be missing. That must not end its mark.
            None => current
                .filter(|current| self.marks().any(|(writer, at)| is_source(&writer) && at >= *current))
                .map(|at| Repetition { at, is_adult: false }),
        }
    }

    fn marks(&self) -> impl Iterator<Item = (Writer, Timestamp)> {
        self.0.iter().filter(|(one, _)| one.effect == Effect::Mark).map(|(one, at)| (one.writer, *at))
    }

    /// The marks that neither their writer nor an admin of their group has cleared.
    fn standing(&self) -> impl Iterator<Item = (Writer, Timestamp)> {
        self.marks().filter(move |(writer, at)| Some(*at) > self.cleared(*writer))
    }

    /// The time of the latest clearing that applies to a writer's mark.
    fn cleared(&self, writer: Writer) -> Option<Timestamp> {
        let applies = |one: &Statement| match one.effect {
            Effect::Mark => false,
            Effect::ClearOwn => one.writer == writer,
            Effect::ClearAll => one.writer.group == writer.group,
        };
        self.0.iter().filter(|(one, _)| applies(one)).map(|(_, at)| *at).max()
    }

    fn time_of(&self, writer: Writer, effect: Effect) -> Option<Timestamp> {
        self.0.iter().find(|(one, _)| *one == Statement { writer, effect }).map(|(_, at)| *at)
    }
}

/// A mark of a source, or its end, that is still to be repeated in a group.
struct Repetition {
    at: Timestamp,
    is_adult: bool,
}

impl Reader {
    fn writer_in(self, group: GroupId) -> Writer {
        Writer { group, node: self.me, is_repeated: false }
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    const ME: u8 = 0;
    const ADMIN: u8 = 1;
    const MEMBER: u8 = 2;
    const LOCAL: u8 = 0;
    const SOURCE: u8 = 1;
    const TARGET: u8 = 2;

    /// Group, node, time, and whether the entry is a mark.
    type Written = (u8, u8, u64, bool);

    fn group(number: u8) -> GroupId {
        Cid::of(Codec::DagCbor, &[number])
    }

    fn node(number: u8) -> NodeId {
        NodeId::from_public_key([number; 32])
    }

    fn reader() -> Reader {
        Reader { me: node(ME), local: group(LOCAL) }
    }

    fn video() -> VideoId {
        "niconico:sm9".parse().unwrap()
    }

    fn add(marks: &mut Marks, entries: &[Written]) {
        for &(place, writer, at, is_adult) in entries {
            let role = if writer == ADMIN || place == LOCAL { Role::Admin } else { Role::Member };
            let mark = AdultMark { v: 1, at: Timestamp(at), video: video(), is_adult, is_repeated: false };
            marks.record(group(place), node(writer), role, &mark);
        }
    }

    fn marks(entries: &[Written]) -> Marks {
        let mut marks = Marks::default();
        add(&mut marks, entries);
        marks
    }

    /// Writes the due entries as an admin, and returns whether the target group then has a mark.
    fn repeat(marks: &mut Marks, sources: &Sources) -> bool {
        for mark in marks.due_in(reader(), group(TARGET), sources, &video()) {
            marks.record(group(TARGET), node(ME), Role::Admin, &mark);
        }
        assert!(marks.due_in(reader(), group(TARGET), sources, &video()).is_empty(), "{marks:?}");
        marks.standing().any(|(writer, _)| writer.group == group(TARGET))
    }

    #[test]
    fn marks_are_cleared_by_their_writer_an_admin_or_locally() {
        for (clearing, stays) in [
            ((SOURCE, MEMBER, 6, false), false),
            ((SOURCE, ADMIN, 6, false), false),
            ((LOCAL, ME, 6, false), false),
            ((SOURCE, 3, 6, false), true),
            ((TARGET, ADMIN, 6, false), true),
            ((SOURCE, ADMIN, 4, false), true),
            ((LOCAL, ME, 4, false), true),
        ] {
            assert_eq!(
                marks(&[(SOURCE, MEMBER, 5, true), clearing]).is_marked(reader()),
                stays,
                "{clearing:?}"
            );
        }
        let own = [(LOCAL, ME, 5, true), (SOURCE, ME, 5, true), (SOURCE, ADMIN, 6, false)];
        assert_eq!([1, 2, 3].map(|count| marks(&own[..count]).is_marked(reader())), [true, true, false]);
    }

    #[test]
    fn a_clearing_before_an_appointment_ends_only_the_own_mark() {
        for (marker, appointed, stays) in [(MEMBER, 7, true), (MEMBER, 6, false), (ADMIN, 7, false)] {
            let mut marks = marks(&[(SOURCE, marker, 5, true), (SOURCE, ADMIN, 6, false)]);
            marks.narrow_early_clearings(|_, _| Ok::<_, ()>(Some(Timestamp(appointed)))).unwrap();
            assert_eq!(marks.is_marked(reader()), stays, "{marker} {appointed}");
        }
    }

    #[test]
    fn order_and_duplicates_of_entries_have_no_influence() {
        for seed in 0..500 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let mut entries: Vec<Written> =
                (0..rng.usize(1..12)).map(|_| (rng.u8(..3), rng.u8(..4), rng.u64(..6), rng.bool())).collect();
            let expected = marks(&entries);
            entries.extend_from_within(..rng.usize(..entries.len()));
            rng.shuffle(&mut entries);
            assert_eq!(marks(&entries), expected, "seed {seed}");
        }
    }

    #[test]
    fn repetitions_follow_their_source() {
        let sources = Sources { copied_from: vec![group(SOURCE)], ..Sources::default() };
        let mut marks = Marks::default();
        for (entry, is_marked) in [
            ((SOURCE, MEMBER, 5, true), true),
            ((LOCAL, ME, 6, false), true),
            ((SOURCE, ADMIN, 7, false), false),
            ((SOURCE, MEMBER, 8, true), true),
            ((TARGET, ADMIN, 9, false), false),
            ((TARGET, MEMBER, 10, true), true),
            ((SOURCE, MEMBER, 11, true), true),
            ((SOURCE, MEMBER, u64::MAX, true), true),
            // The end of a repetition leaves the group's own mark.
            ((SOURCE, MEMBER, u64::MAX, false), true),
            ((SOURCE, 3, 12, true), true),
        ] {
            add(&mut marks, &[entry]);
            assert_eq!(repeat(&mut marks, &sources), is_marked, "{entry:?}");
        }
    }

    #[test]
    fn repetitions_stay_while_their_source_is_unknown() {
        let sources = Sources { copied_from: vec![group(SOURCE)], ..Sources::default() };
        let mut marks = marks(&[(SOURCE, MEMBER, 5, true)]);
        assert!(repeat(&mut marks, &sources));
        marks.forget(group(SOURCE), node(MEMBER));
        assert!(repeat(&mut marks, &sources));
    }

    #[test]
    fn shared_videos_get_the_marks_of_this_node_and_its_groups() {
        let sources = Sources { has_own_capture: true, joined: vec![group(SOURCE)], ..Sources::default() };
        for (entry, follows) in
            [((LOCAL, ME, 5, true), true), ((SOURCE, MEMBER, 5, true), true), ((3, MEMBER, 5, true), false)]
        {
            assert_eq!(repeat(&mut marks(&[entry]), &sources), follows, "{entry:?}");
        }
    }
}
