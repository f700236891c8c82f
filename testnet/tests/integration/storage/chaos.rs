//! Short versions of the tests of `testnet chaos`: nodes recover from faults.

use horahora_testnet::chaos::{Options, Scenario, run};

async fn holds(scenario: Scenario, times: usize) {
    let options = Options { names: vec![scenario], seed: 1, times: Some(times), ..Options::default() };
    let outcomes = run(&options, |_| ()).await;
    assert!(outcomes.iter().all(|outcome| outcome.passed()), "{}", outcomes[0]);
}

#[tokio::test]
async fn a_node_that_is_killed_again_and_again_loses_nothing() {
    holds(Scenario::Kill, 5).await;
}

#[tokio::test]
async fn what_a_node_said_survives_the_power() {
    holds(Scenario::Power, 5).await;
}

#[tokio::test]
async fn a_node_goes_on_by_itself_after_its_disk_was_full() {
    holds(Scenario::Disk, 1).await;
}

#[tokio::test]
async fn what_a_disk_lost_comes_back_with_a_new_database() {
    holds(Scenario::Rot, 3).await;
}

#[tokio::test]
async fn nothing_is_fetched_twice_when_clocks_jump() {
    holds(Scenario::Clock, 10).await;
}

#[tokio::test]
async fn everything_reaches_a_bucket_that_goes_and_comes() {
    holds(Scenario::Bucket, 2).await;
}

#[tokio::test]
async fn a_site_that_means_harm_does_none() {
    holds(Scenario::Sites, 1).await;
}

#[tokio::test]
async fn nodes_on_a_network_that_fails_agree_in_the_end() {
    holds(Scenario::Churn, 3).await;
}

#[tokio::test]
async fn connections_that_say_nothing_keep_nobody_waiting() {
    holds(Scenario::Connections, 500).await;
}

#[tokio::test]
async fn a_group_with_default_settings_loses_and_leaks_nothing() {
    holds(Scenario::Life, 0).await;
}
