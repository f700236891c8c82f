//! The plan keeps the videos of simulated groups, and the rules find planted faults.

use horahora_sim::copies::{Fault, Options, Rule, run};

#[test]
fn seeded_histories_break_no_rule() {
    let options = Options { histories: 300, seed: 0, fault: None };
    let figures = run(&options).unwrap_or_else(|failure| panic!("{failure}"));
    let covered = [figures.rescues, figures.downloads, figures.deletions, figures.encrypted_copies];
    assert!(!covered.contains(&0), "{figures:?}");
}

#[test]
fn each_planted_fault_breaks_its_rule_in_a_short_history() {
    for (fault, rule) in [
        (Fault::CountsMirror, Rule::SafetyIsTrue),
        (Fault::SourceHidesRequest, Rule::ReasonsHold),
        (Fault::AdoptsLeftover, Rule::RemovedStaysRemoved),
        (Fault::EndDeletesFavourite, Rule::ReasonsHold),
        (Fault::GivesWayWithoutSource, Rule::NothingIsLost),
        (Fault::NoRescue, Rule::CopiesAreMade),
        (Fault::ForgetsDeletion, Rule::RemovedStaysRemoved),
        (Fault::NoSecondPlan, Rule::ReasonsHold),
        (Fault::CountsVanished, Rule::SafetyIsTrue),
        (Fault::FetchesWhileFreeing, Rule::WorkEnds),
        (Fault::TrustsReports, Rule::NothingIsLost),
    ] {
        let failure = run(&Options { histories: 300, seed: 0, fault: Some(fault) }).unwrap_err();
        assert!(failure.violation.rule == rule && failure.events.len() <= 12, "{fault:?}: {failure}");
    }
}
