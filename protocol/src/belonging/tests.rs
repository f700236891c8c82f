//! Tests of the rule, with examples and with seeded histories.

use Approve::{Always, Never, NewCreators};
use Ruling::{Approved, Open, Refused};
use Step::{Fetch, Show};

use super::{
    Approve, Belonging, Case, History, NodeId, Period, Reach, Ruling, Step, Subject, Timestamp, Vote,
    belonging, decision,
};

const ADMIN: u8 = 1;
const MEMBER: u8 = 2;

fn video() -> Subject {
    Subject::Video("niconico:sm9".parse().unwrap())
}

fn creator() -> Subject {
    Subject::Creator { site: "niconico".to_owned(), id: "7".to_owned() }
}

fn tag() -> Subject {
    Subject::tag("gore")
}

fn vote(at: u64, by: u8, ruling: Ruling, subject: Subject, step: Step) -> Vote {
    let (is_admin, by) = (by == ADMIN, NodeId::from_public_key([by; 32]));
    let (at, reason) = (Timestamp(at), String::new());
    Vote { subject, step, by, is_admin, at, ruling, reason, reach: Reach::Everywhere, covers_earlier: false }
}

fn review(since: u64, show: Approve, needed: usize) -> Period {
    Period { since: Timestamp(since), show, needed, is_governed: true, ..Period::FIRST }
}

fn state(periods: &[Period], entered: Option<u64>, votes: &[Vote], step: Step) -> &'static str {
    let case = Case { votes: votes.to_vec(), entered: entered.map(Timestamp), ..Case::default() };
    name(&belonging(&History(periods.to_vec()), &case, step))
}

fn name(belonging: &Belonging) -> &'static str {
    match belonging {
        Belonging::Belongs { .. } => "belongs",
        Belonging::Waits { .. } => "waits",
        Belonging::Rejected(_) => "rejected",
    }
}

#[test]
fn a_rejection_covers_every_video_that_enters_later() {
    for (by, subject, step) in [(ADMIN, tag(), Fetch), (MEMBER, creator(), Fetch), (MEMBER, video(), Show)] {
        let votes = [vote(5, by, Refused, subject, step)];
        assert_eq!(state(&[], None, &votes, Fetch), "rejected");
        assert_eq!(state(&[], Some(6), &votes, Show), "rejected");
    }
}

#[test]
fn only_an_admin_hides_a_shown_video() {
    let earlier = |by| Vote { covers_earlier: true, ..vote(5, by, Refused, tag(), Fetch) };
    for (rejection, expected) in [
        (vote(5, ADMIN, Refused, video(), Fetch), "rejected"),
        (vote(5, ADMIN, Refused, tag(), Fetch), "belongs"),
        (earlier(ADMIN), "rejected"),
        (vote(5, MEMBER, Refused, video(), Fetch), "belongs"),
        (earlier(MEMBER), "belongs"),
    ] {
        assert_eq!(state(&[], Some(1), std::slice::from_ref(&rejection), Show), expected, "{rejection:?}");
    }
    assert_eq!(state(&[], Some(1), &[vote(5, MEMBER, Refused, video(), Fetch)], Fetch), "rejected");
    let votes = [vote(3, MEMBER, Approved, tag(), Show), vote(5, 3, Refused, tag(), Show)];
    assert_eq!(state(&[review(0, Always, 1)], Some(1), &votes, Show), "belongs");
    assert_eq!(state(&[review(0, Always, 1)], Some(1), &votes[1..], Show), "rejected");
}

#[test]
fn a_narrower_approval_is_an_exception() {
    let rejection = vote(5, ADMIN, Refused, tag(), Fetch);
    let block = Vote { covers_earlier: true, ..rejection.clone() };
    for (rejection, approval, expected) in [
        (&rejection, vote(2, ADMIN, Approved, video(), Fetch), "belongs"),
        (&rejection, vote(9, ADMIN, Approved, video(), Show), "belongs"),
        (&rejection, vote(9, ADMIN, Approved, creator(), Fetch), "belongs"),
        (&rejection, vote(9, ADMIN, Approved, Subject::tag("other"), Fetch), "rejected"),
        (&rejection, vote(9, MEMBER, Approved, video(), Show), "rejected"),
        (&block, vote(2, ADMIN, Approved, video(), Fetch), "rejected"),
        (&block, vote(9, ADMIN, Approved, video(), Fetch), "belongs"),
    ] {
        let votes = [rejection.clone(), approval];
        assert_eq!(state(&[review(0, Never, 1)], Some(6), &votes, Show), expected, "{votes:?}");
    }
}

#[test]
fn a_review_covers_the_videos_that_enter_during_it() {
    let periods = [review(5, Always, 1), review(10, Never, 1), review(15, Always, 1)];
    let states = [1, 6, 11, 16].map(|entered| state(&periods, Some(entered), &[], Show));
    assert_eq!(states, ["belongs", "belongs", "belongs", "waits"]);
}

#[test]
fn a_higher_number_applies_to_later_approvals() {
    let periods = [review(0, Always, 1), review(5, Always, 2)];
    let approval = |at, by| vote(at, by, Approved, video(), Show);
    assert_eq!(state(&periods, Some(1), &[approval(2, ADMIN)], Show), "belongs");
    assert_eq!(state(&periods, Some(1), &[approval(2, ADMIN), approval(7, ADMIN)], Show), "belongs");
    assert_eq!(state(&periods, Some(1), &[approval(6, ADMIN)], Show), "waits");
    assert_eq!(state(&periods, Some(1), &[approval(6, ADMIN), approval(7, MEMBER)], Show), "belongs");
}

#[test]
fn the_wider_reach_of_two_rejections_counts() {
    let junk = Vote { reach: Reach::Group, ..vote(9, ADMIN, Refused, video(), Fetch) };
    let case = Case { votes: vec![junk, vote(5, ADMIN, Refused, tag(), Fetch)], ..Case::default() };
    let found = belonging(&History::default(), &case, Show);
    assert!(matches!(found, Belonging::Rejected(Vote { reach: Reach::Everywhere, .. })), "{found:?}");
}

#[test]
fn blocking_again_shortens_the_reach_only_after_an_undoing() {
    let ruled = |at, by, ruling| vote(at, by, ruling, video(), Fetch);
    let junk = |at| Vote { reach: Reach::Group, ..ruled(at, ADMIN, Refused) };
    for (votes, reach) in [
        (vec![ruled(5, ADMIN, Refused), junk(6), junk(7)], Reach::Everywhere),
        (vec![junk(5), ruled(6, ADMIN, Refused)], Reach::Everywhere),
        (vec![ruled(5, ADMIN, Refused), ruled(6, ADMIN, Open), junk(7)], Reach::Group),
        (vec![ruled(5, MEMBER, Refused), junk(6)], Reach::Group),
    ] {
        let listed = decision(&History::default(), &votes).unwrap();
        assert_eq!(listed.reach, reach, "{votes:?}");
        let case = Case { votes, entered: Some(Timestamp(1)), ..Case::default() };
        assert_eq!(belonging(&History::default(), &case, Show), Belonging::Rejected(listed));
    }
}

/// Plays random votes, changes of rules and the entry of the video, one per millisecond.
#[test]
fn no_change_of_the_rules_shows_a_rejected_video_or_hides_a_shown_one() {
    let mut seen = std::collections::BTreeSet::new();
    for seed in 0..3_000 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (mut history, mut case) = (History::default(), Case::default());
        for at in 1..14 {
            let before = [Fetch, Show].map(|step| name(&belonging(&history, &case, step)));
            let (is_rule_change, had_entered) = (rng.u8(..3) == 0, case.entered.is_some());
            let mut is_of_member = false;
            if is_rule_change {
                let [approve, show] = [(); 2].map(|()| [Never, NewCreators, Always][rng.usize(..3)]);
                let (needed, is_governed) = (rng.usize(1..3), rng.bool());
                history.0.push(Period { since: Timestamp(at), approve, show, needed, is_governed });
            } else if rng.u8(..4) == 0 {
                case.entered.get_or_insert(Timestamp(at));
            } else {
                let subject = [video, creator, tag][rng.usize(..3)]();
                let (ruling, step) =
                    ([Approved, Refused, Open][rng.usize(..3)], [Fetch, Show][rng.usize(..2)]);
                let new =
                    Vote { covers_earlier: rng.bool(), ..vote(at, rng.u8(1..4), ruling, subject, step) };
                is_of_member = !new.is_admin && ruling == Refused;
                case.votes.insert(rng.usize(..=case.votes.len()), new);
            }
            let after = [Fetch, Show].map(|step| name(&belonging(&history, &case, step)));
            seen.extend(after);
            let place = format!("seed {seed} at {at}: {before:?}, then {after:?}");
            if is_rule_change {
                assert!(
                    (0..2).all(|step| before[step] != "rejected" || after[step] == "rejected"),
                    "{place}"
                );
            }
            if had_entered && before[1] == "belongs" && (is_rule_change || is_of_member) {
                assert_eq!(after[1], "belongs", "{place}");
            }
            if !had_entered && case.entered.is_some() && before[0] == "rejected" {
                assert_eq!(after[1], "rejected", "{place}");
            }
        }
    }
    assert_eq!(seen.len(), 3);
}
