//! Short versions of the tests of `testnet chaos`: nodes recover from faults.

use horahora_testnet::chaos::{Options, Part, Scenario, run};

async fn holds(scenario: Scenario, times: usize) {
    // `testnet/test.sh --long` also plays the other parts of `life`.
    let part = (scenario == Scenario::Life).then_some(Part::Group);
    let options = Options { names: vec![scenario], seed: 1, times: Some(times), part, ..Options::default() };
    let outcomes = run(&options, |_| ()).await;
    assert!(outcomes.iter().all(|outcome| outcome.passed()), "{}", outcomes[0]);
}

#[tokio::test]
async fn repeated_kills_lose_no_data() {
    holds(Scenario::Kill, 5).await;
}

#[tokio::test]
async fn corrupted_data_is_recovered_with_a_new_database() {
    holds(Scenario::Rot, 3).await;
}

#[tokio::test]
async fn nothing_is_downloaded_twice_when_clocks_jump() {
    holds(Scenario::Clock, 5).await;
}

#[tokio::test]
#[cfg_attr(not(feature = "bucket"), ignore = "needs the feature `bucket`")]
async fn all_blobs_reach_a_bucket_despite_outages() {
    holds(Scenario::Bucket, 2).await;
}

#[tokio::test]
async fn idle_connections_do_not_delay_other_clients() {
    holds(Scenario::Connections, 500).await;
}

#[tokio::test]
async fn a_group_with_default_settings_loses_and_leaks_nothing() {
    holds(Scenario::Life, 0).await;
}

#[tokio::test]
#[ignore = "imports and copies 300 videos; `testnet/test.sh --long` runs it"]
async fn the_steps_of_the_readme_are_safe_and_private_a_month_later() {
    holds(Scenario::Readme, 300).await;
}

mod system {
    use super::*;

    #[tokio::test]
    async fn acknowledged_writes_survive_a_power_cut() {
        holds(Scenario::Power, 5).await;
    }

    #[tokio::test]
    async fn node_resumes_automatically_after_a_full_disk() {
        holds(Scenario::Disk, 1).await;
    }

    #[tokio::test]
    async fn malicious_site_cannot_harm_the_node() {
        holds(Scenario::Sites, 1).await;
    }

    #[tokio::test]
    async fn nodes_converge_on_an_unreliable_network() {
        holds(Scenario::Churn, 3).await;
    }
}
