//! The plan keeps the videos of simulated groups, and the rules find planted faults.

use clap::ValueEnum;
use horahora_plan::mirror::Choice;
use horahora_sim::copies::{
    Event::{self, *},
    Fault, Figures, Options, Rule, play, run, shifts,
};

/// Nodes 0 to 2 are in group 0, and nodes 3 to 5 in group 1. Nodes 7 and 8 are in none.
const UPLOAD: Event = Add { node: 0, video: 0, bytes: 20, is_upload: true, is_household: false };
const DOWNLOAD: Event = Add { node: 0, video: 0, bytes: 20, is_upload: false, is_household: false };
const MIRROR: Event = Mirror { group: 1, source: 0, choice: Choice::Allow };

fn rule_of(fault: Fault) -> Rule {
    match fault {
        Fault::CountsMirror | Fault::CountsVanished | Fault::AdoptedManifestStaysLost => Rule::SafetyIsTrue,
        Fault::SourceHidesRequest | Fault::EndDeletesFavourite | Fault::NoSecondPlan => Rule::ReasonsHold,
        Fault::AdoptsLeftover
        | Fault::ForgetsDeletion
        | Fault::EarlierRequestEndsDeletion
        | Fault::OthersRequestEndsDeletion => Rule::RemovedStaysRemoved,
        Fault::GivesWayWithoutSource | Fault::TrustsReports | Fault::VolunteerDeletesLastCopy => {
            Rule::NothingIsLost
        }
        Fault::NoRescue
        | Fault::OnlyCopierKeepsManifest
        | Fault::WaitsForPaused
        | Fault::AwaitsWithheldReport => Rule::CopiesAreMade,
        Fault::FetchesWhileFreeing => Rule::WorkEnds,
        Fault::IgnoresFullDisk | Fault::KeepsOwnDownloads => Rule::CopiesLeaveFullDisks,
        Fault::RemovesSource => Rule::TakeoverIsPossible,
    }
}

/// Plays a history without a fault, and checks that it breaks the fault's rule with it.
fn figures_of(events: &[Event], fault: Fault) -> Figures {
    assert_eq!(play(0, events, Some(fault)).err().map(|violation| violation.rule), Some(rule_of(fault)));
    play(0, events, None).expect("the history breaks no rule without the fault")
}

#[test]
fn seeded_histories_break_no_rule() {
    let options = Options { histories: 300, seed: 0, fault: None };
    let figures = run(&options).unwrap_or_else(|failure| panic!("{failure}"));
    let covered = [
        figures.rescues,
        figures.downloads,
        figures.deletions,
        figures.encrypted_copies,
        figures.returns_from_mirrors,
        figures.remade_manifests,
        figures.stand_ins,
        figures.volunteered_copies,
        figures.replacements,
        figures.ended_deletions,
        figures.takeovers,
    ];
    assert!(!covered.contains(&0), "{figures:?}");
}

#[test]
fn members_in_shifts_and_volunteers_count_the_copies_that_exist() {
    let first_failure = |fault| (0..100).find_map(|seed| Some((seed, shifts::play(seed, fault).err()?)));
    let failure = first_failure(None);
    assert!(failure.is_none(), "{failure:?}");
    for fault in [shifts::Fault::IgnoresPassedReports, shifts::Fault::CountsUnmetAuthor] {
        assert!(first_failure(Some(fault)).is_some(), "{fault:?} breaks no rule");
    }
}

#[test]
fn each_planted_fault_breaks_its_rule_in_a_short_history() {
    for fault in Fault::value_variants().iter().copied() {
        let Err(failure) = run(&Options { histories: 1_000, seed: 0, fault: Some(fault) }) else {
            panic!("{fault:?} breaks no rule");
        };
        // A video that gets no copy can also show a wrong cause.
        let rule = failure.violation.rule;
        let is_copy_missing = matches!(rule_of(fault), Rule::CopiesAreMade | Rule::SafetyIsTrue);
        assert!(
            (rule == rule_of(fault) || (is_copy_missing && rule == Rule::ActionOrCause))
                && failure.events.len() <= 12,
            "{fault:?}: {failure}"
        );
    }
}

#[test]
fn a_source_gets_a_video_back_from_a_mirror_whose_copier_has_gone() {
    let full = |node| Budget { node, bytes: 0 };
    let mut events = vec![full(4), full(5), UPLOAD, MIRROR, Calm, Budget { node: 4, bytes: 200 }, Calm];
    events.push(Vanish { node: 3 });
    events.extend([0, 1, 2].map(|node| DeadDisk { node }));
    assert!(figures_of(&events, Fault::OnlyCopierKeepsManifest).returns_from_mirrors > 0);
}

#[test]
fn the_copies_of_a_mirror_count_again_after_they_gave_way() {
    let budgets = |bytes| [3, 4, 5].map(|node| Budget { node, bytes });
    let events = [&[UPLOAD, MIRROR, Calm][..], &budgets(0), &[Calm], &budgets(200)].concat();
    let figures = figures_of(&events, Fault::AdoptedManifestStaysLost);
    assert!(figures.deletions >= 2 && figures.remade_manifests > 0, "{figures:?}");
}

#[test]
fn a_dead_source_can_be_taken_over_after_a_user_tried_to_remove_it() {
    let mut events = vec![UPLOAD, MIRROR, Calm];
    events.extend([0, 1, 2].map(|node| Vanish { node }));
    events.extend([RemoveSource { node: 3, source: 0 }, TakeOver { group: 1, source: 0 }]);
    assert_eq!(figures_of(&events, Fault::RemovesSource).takeovers, 1);
}

#[test]
fn requested_downloads_leave_a_full_disk() {
    let events = [DOWNLOAD, Calm, FullDisk { node: 0, is_full: true }];
    assert_eq!(figures_of(&events, Fault::KeepsOwnDownloads).deletions, 1);
}

#[test]
fn a_lost_video_returns_after_a_member_forgot_the_group() {
    let budget = |bytes| Budget { node: 2, bytes };
    let events = [budget(0), UPLOAD, MIRROR, Calm, Forget { node: 0 }, Vanish { node: 1 }, budget(200)];
    assert!(figures_of(&events, Fault::AwaitsWithheldReport).returns_from_mirrors > 0);
}

#[test]
fn others_stand_in_for_a_paused_member_of_an_old_release() {
    let mut events = vec![OldRelease { node: 1 }, Pause { node: 1 }];
    events.extend((0..8).map(|video| Add {
        node: 0,
        video,
        bytes: 20,
        is_upload: true,
        is_household: false,
    }));
    assert!(figures_of(&events, Fault::WaitsForPaused).stand_ins > 0);
}

#[test]
fn only_a_later_request_on_the_same_node_ends_a_deletion() {
    let deletion = [DOWNLOAD, Calm, Delete { node: 0, video: 0 }];
    for (request, fault) in [
        (RepeatRequests { node: 0, video: 0 }, Fault::EarlierRequestEndsDeletion),
        (RequestAgain { node: 1, video: 0 }, Fault::OthersRequestEndsDeletion),
    ] {
        assert_eq!(figures_of(&[&deletion[..], &[request]].concat(), fault).ended_deletions, 0);
    }
    let events = [&deletion[..], &[RequestAgain { node: 0, video: 0 }]].concat();
    assert_eq!(play(0, &events, None).unwrap().ended_deletions, 1);
}

#[test]
fn two_members_beyond_their_budgets_come_to_rest_while_the_third_is_offline() {
    // The size changes the order of the members.
    for bytes in 16..24 {
        let upload = Add { node: 0, video: 0, bytes, is_upload: true, is_household: false };
        let mut events = vec![Policy { group: 0, extra_copies: 2 }, upload, Calm];
        events.extend([Policy { group: 0, extra_copies: 1 }, Calm, Vanish { node: 0 }]);
        events.extend([1, 2].map(|node| Budget { node, bytes: 0 }));
        play(0, &events, None).unwrap();
    }
}

#[test]
fn a_volunteer_keeps_a_last_copy_that_no_longer_fits() {
    let offer = |bytes| Volunteer { node: 7, group: 0, bytes };
    for shortage in [Budget { node: 7, bytes: 0 }, offer(0)] {
        let mut events = vec![UPLOAD, offer(200), Calm];
        events.extend([0, 1, 2].map(|node| Vanish { node }));
        events.push(shortage);
        let figures = figures_of(&events, Fault::VolunteerDeletesLastCopy);
        assert_eq!((figures.volunteered_copies, figures.deletions), (1, 0));
    }
}

#[test]
fn a_full_volunteer_replaces_a_video_of_a_site_with_an_upload() {
    let upload = Add { node: 1, video: 1, bytes: 20, is_upload: true, is_household: false };
    let figures =
        play(0, &[DOWNLOAD, Volunteer { node: 7, group: 0, bytes: 20 }, Calm, upload], None).unwrap();
    assert_eq!((figures.volunteered_copies, figures.replacements), (2, 1));
}
