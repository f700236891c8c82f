//! A hundred simulated nodes share their jobs despite faults and malicious nodes. In addition, every possible run of a very
//! small group is checked, up to a limit.

use horahora_sim::{
    claims::{Coordination, Cut, Options, run, shrink, table},
    model::{Bound, check},
};

/// A case of the table in docs/development/BENCHMARKS.md with fewer jobs. `testnet sim claims-table` creates the complete table.
fn reaches(case: &table::Case, jobs: u32) {
    let options = Options { jobs, ..case.options.clone() };
    let case = table::Case { options: options.clone(), ..case.clone() };
    let report = run(&options);
    let missed = case.missed(&report);
    assert!(missed.is_empty(), "{}: {missed:?}\n{}\n{}", case.name, options.replay(), report.table());
    assert_eq!(report.behind, 0, "{}", options.replay());
}

#[test]
fn same_seed_gives_the_same_run() {
    let options = Options {
        nodes: 30,
        jobs: 300,
        loss: 5,
        crash_every_s: 600,
        cut: Cut { fraction: 0.3, seconds: 100 },
        ..Options::default()
    };
    let (first, again) = (run(&options), run(&options));
    assert_eq!(first, again);
    assert_ne!(first.digest, run(&Options { seed: 2, ..options }).digest);
}

#[test]
fn a_hundred_nodes_do_each_job_once() {
    let cases = table::hundred();
    reaches(&cases[0], 2_000);
}

#[test]
fn a_hundred_nodes_take_over_the_jobs_of_crashed_nodes() {
    reaches(&table::hundred()[1], 2_000);
}

#[test]
#[ignore = "simulates 10,000 jobs; `testnet/test.sh --long` runs it"]
fn a_hundred_nodes_tolerate_a_partition() {
    // This case needs all jobs: the cost of a split network does not depend on their number, but its limit is a share of all
    // jobs.
    reaches(&table::hundred()[2], 10_000);
}

#[test]
fn a_hundred_nodes_tolerate_ten_malicious_nodes() {
    for case in &table::hundred()[3..] {
        reaches(case, 500);
    }
}

#[test]
fn each_mechanism_of_the_claim_protocol_improves_the_result() {
    let options = Options { nodes: 50, jobs: 500, loss: 5, ..Options::default() };
    let [gossip, sync, witness] = [Coordination::Gossip, Coordination::Sync, Coordination::Witness]
        .map(|coordination| run(&Options { coordination, ..options.clone() }));
    assert!(gossip.work_wasted > sync.work_wasted, "{}\n{}", gossip.table(), sync.table());
    assert!(sync.work_wasted > witness.work_wasted, "{}\n{}", sync.table(), witness.table());
}

#[test]
fn failing_run_is_shrunk_to_a_minimal_case() {
    // This invented error occurs with more than three jobs, message loss and at least ten nodes.
    let mut fails = |options: &Options| options.jobs > 3 && options.loss > 0 && options.nodes >= 10;
    let options =
        Options { jobs: 1_000, loss: 20, crash_every_s: 60, liars: 10, seed: 7, ..Options::default() };
    let smallest = shrink::shrink(&options, &mut fails, &mut |_| {});
    assert_eq!((smallest.jobs <= 8, smallest.loss, smallest.crash_every_s, smallest.liars), (true, 1, 0, 0));
    assert!(
        smallest.nodes <= 12 && smallest.seed == 7 && smallest.replay().contains("--seed 7"),
        "{}",
        smallest.replay()
    );
}

#[test]
fn claim_invariants_hold_in_every_run_of_three_nodes() {
    let small =
        Bound { jobs: 1, workers: 2, losses: 0, crashes: 0, ends: 0, horizon_ms: 1_000, ..Bound::default() };
    for bound in [
        // Any order of messages, and one lost message.
        Bound { losses: 1, ..small.clone() },
        // One member more than a job has witnesses.
        Bound { nodes: 4, ..small.clone() },
        // Longer than a lease, and jobs can end at any time.
        Bound { ends: 1, horizon_ms: 61_000, delay_ms: 0, ..small.clone() },
    ] {
        let findings = check(&bound);
        assert!(findings.broken.is_none() && findings.complete, "{}", findings.text());
    }
    // Two jobs, with lost messages, crashes and early ends, for a few seconds.
    let findings = check(&Bound { states: 20_000, ..Bound::default() });
    assert!(findings.broken.is_none() && findings.depth >= 2, "{}", findings.text());
}

#[test]
fn model_checker_detects_witnesses_that_lose_their_state() {
    let bound =
        Bound { jobs: 1, workers: 2, losses: 0, ends: 0, horizon_ms: 0, forgetful: true, ..Bound::default() };
    let findings = check(&bound);
    let (what, way) = findings.broken.clone().unwrap();
    assert!(what.contains("each witnessed") && way.len() == 5, "{}", findings.text());
}
