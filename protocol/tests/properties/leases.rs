//! Old messages cannot extend a lease, no lease lasts forever, and of two claims exactly one wins.

use horahora_protocol::{
    NodeId, Timestamp,
    claim::{
        ClaimState, Claims, Fact, Input, JobNo, Kind, Lease, Output, Place, Rules, Standing, Task, Vote,
        claim_lot,
    },
    limits,
    rank::{self, Subject},
};
use proptest::{
    collection::vec,
    prelude::{Just, Strategy, prop_oneof},
    prop_assert, prop_assert_eq, proptest,
};

use crate::values::tries;

const SPENT_MS: u64 = limits::LEASE_MS * limits::LEASE_ESTIMATES;

fn claim() -> impl Strategy<Value = ClaimState> {
    let standing = prop_oneof![Just(Standing::Asked), Just(Standing::Told), Just(Standing::Witnessed)];
    (0..4_u8, 1..4_u32, 0..6_u32, 0..2 * limits::LEASE_MS, standing).prop_map(
        |(node, epoch, beat, remaining_ms, standing)| {
            let claimant = NodeId::from_public_key([node; 32]);
            ClaimState {
                job: JobNo(0),
                claimant,
                epoch,
                beat,
                remaining_ms,
                estimate_ms: 1_000,
                progress: 0,
                standing,
                released: false,
                lot: claim_lot(Subject::named("capture/niconico:sm9"), &claimant, epoch),
            }
        },
    )
}

proptest! {
    #![proptest_config(tries(512))]

    #[test]
    fn repeated_or_old_messages_never_extend_a_lease(first in claim(), beat in 0..6_u32, later_ms in 0..100_000_u64) {
        let opened = Timestamp(1_000_000);
        let mut lease = Lease::open(opened, first.clone(), 1_000);
        let until = lease.until;
        prop_assert!(until <= opened.plus_ms(limits::LEASE_MS));
        let word = ClaimState { beat: beat.min(first.beat), remaining_ms: limits::LEASE_MS, ..first };
        lease.hear(opened.plus_ms(later_ms), &word);
        prop_assert_eq!(lease.until, until);
    }

    #[test]
    fn no_message_extends_a_lease_past_its_longest_duration(first in claim(), pauses in vec(0..30_000_u64, 1..60)) {
        let opened = Timestamp(1_000_000);
        let (mut lease, mut now) = (Lease::open(opened, first.clone(), 1_000), opened);
        for (pause_ms, beat) in pauses.into_iter().zip(first.beat + 1..) {
            let before = lease.until;
            now = now.plus_ms(pause_ms);
            lease.hear(now, &ClaimState { beat, remaining_ms: u64::MAX, estimate_ms: u64::MAX, ..first.clone() });
            prop_assert!(lease.until >= before && lease.until <= opened.plus_ms(SPENT_MS));
        }
        prop_assert!(!lease.holds(opened.plus_ms(SPENT_MS)) && lease.is_spent(opened.plus_ms(SPENT_MS)));
    }

    #[test]
    fn the_standing_of_a_claim_never_decreases(first in claim(), words in vec(claim(), 0..8)) {
        let mut lease = Lease::open(Timestamp(0), first.clone(), 1_000);
        for word in words.into_iter().filter(|word| word.continues(&first)) {
            let before = lease.said.standing;
            lease.hear(Timestamp(1), &word);
            prop_assert!(lease.said.standing >= before.max(word.standing));
        }
    }

    #[test]
    fn exactly_one_of_two_claims_wins(a in claim(), b in claim(), c in claim()) {
        prop_assert!(!a.beats(&a));
        prop_assert!(!(a.beats(&b) && b.beats(&a)));
        if !a.continues(&b) {
            prop_assert!(a.beats(&b) || b.beats(&a), "neither counts: {:?} {:?}", a, b);
        }
        if a.beats(&b) && b.beats(&c) {
            prop_assert!(a.beats(&c));
        }
        // A higher epoch alone does not make a claim stronger.
        if a.standing == Standing::Told && b.standing == Standing::Witnessed {
            prop_assert!(b.beats(&a));
        }
    }
}

#[test]
fn idle_claimants_cannot_block_a_job_by_taking_turns() {
    let node = |number: u8| NodeId::from_public_key(*blake3::hash(&[number]).as_bytes());
    let (me, liars) = (node(0), [node(1), node(2)]);
    let (job, subject) = (JobNo(0), Subject::named("capture/niconico:sm9"));
    let mut now = Timestamp(1_000_000);
    let mut machine = Claims::new(me, Rules::default(), 0, now, Some(Vec::new()));
    let members = [me, liars[0], liars[1]].map(|node| (node, rank::ORDINARY));
    machine.handle(now, Input::Members(members.into()));
    let task = Task { job, subject, kind: Kind::Capture, request: 0, estimate_ms: 60_000 };
    machine.handle(now, Input::Task(task));
    // This node takes no jobs itself, so only the other claimants matter.
    let mut held = [0; 2];
    for beat in 0..200 {
        now = now.plus_ms(limits::BEAT_MS);
        for (claimant, epoch) in liars.into_iter().zip([1, 2]) {
            let lot = claim_lot(subject, &claimant, epoch);
            let (remaining_ms, standing) = (limits::LEASE_MS, Standing::Witnessed);
            let estimate_ms = 60_000;
            let state = ClaimState {
                job,
                claimant,
                epoch,
                beat,
                remaining_ms,
                estimate_ms,
                progress: 0,
                standing,
                released: false,
                lot,
            };
            machine.handle(now, Input::Heard(state));
        }
        if let Some((Place::Leased, Some(state))) = machine.job(job) {
            held[state.epoch as usize - 1] = beat;
        }
    }
    let max = 2 * limits::LEASE_ESTIMATES * 60_000 / limits::BEAT_MS + 10;
    assert!(held.iter().all(|beat| u64::from(*beat) <= max), "{held:?} of 200 beats, {max} allowed");
}

/// The time in milliseconds until a node starts a job for which one witness always answers "finished" and the other
/// does not answer.
fn start_despite_witness(over: impl Fn(u64) -> bool) -> Option<u64> {
    let node = |number: u8| NodeId::from_public_key(*blake3::hash(&[number]).as_bytes());
    let (me, witness, job) = (node(0), node(1), JobNo(0));
    let begun = Timestamp(1_000_000);
    let mut machine = Claims::new(me, Rules::default(), 0, begun, Some(Vec::new()));
    let members = [me, witness, node(2)].map(|node| (node, rank::ORDINARY));
    machine.handle(begun, Input::Members(members.into()));
    let subject = Subject::named("capture/niconico:sm9");
    let task = Task { job, subject, kind: Kind::Capture, request: 0, estimate_ms: 60_000 };
    machine.handle(begun, Input::Task(task));
    machine.handle(begun, Input::Workers { kind: Kind::Capture, count: 1 });
    for ms in (0..120_000).step_by(100) {
        let now = begun.plus_ms(ms);
        if over(ms) {
            machine.handle(now, Input::Fact(Fact::Delivered { job, by: witness }));
        }
        machine.handle(now, Input::Tick);
        while let Some(output) = machine.poll_output() {
            match output {
                Output::Start { .. } => return Some(ms),
                Output::Ask { to, said } if !said.released => {
                    let vote = if to == witness { Vote::Over } else { Vote::Abstain };
                    machine.handle(now, Input::Voted { by: to, job, epoch: said.epoch, vote });
                }
                _ => {}
            }
        }
    }
    None
}

#[test]
fn a_false_report_of_a_finished_job_delays_it_only_briefly() {
    let entries_after_ms = 4_000;
    assert_eq!(start_despite_witness(|ms| ms >= entries_after_ms), None);
    let lied_to = start_despite_witness(|_| false).expect("a false report should not stop the job");
    let waits: u64 = (0..limits::OVERS).map(|times| limits::OVER_MS << times).sum();
    assert!((waits..waits + 15_000).contains(&lied_to), "started after {lied_to} ms");
}
