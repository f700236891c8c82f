//! `horahora doctor --sites`: tests the real video sites, and prints a report for a bug report.

use std::{io::IsTerminal, pin::pin, process::ExitCode, time::Duration};

use anyhow::{Context, Result, bail};
use horahora_sources::{Ingest, SCRIPTS, SiteTest, TESTED_SITES};
use horahora_storage::{data_usage::DataUsage, db::Store};
use horahora_system::{
    tasks::Tasks,
    tools::{Tools, hardware::Choice},
};
use horahora_user_actions::config::{Config, RunOptions};
use serde_json::json;
use tokio::signal;

use super::{Global, client::Client, print, terminal::progress, tools::follow};

/// Tests all sites. The exit code is a failure if one of them does not work.
pub(super) async fn test_sites(global: &Global, options: RunOptions) -> Result<ExitCode> {
    let client = Client::new(global)?;
    // Only the running node has the options that it was started with, and its current request counts.
    let uses_node = global.api.is_some() || (client.is_named && client.answers().await);
    let tests = if uses_node {
        let path = |site: &str| format!("/api/v1/sites/{site}/test");
        each_site(global, async |site| {
            Ok(serde_json::from_value(client.post(&path(site), &json!({})).await?)?)
        })
        .await?
    } else {
        let tasks = Tasks::default();
        let tests = tokio::select! {
            tests = without_node(global, options, &tasks) => tests,
            _ = signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
        };
        tasks.stop().await;
        tests?
    };
    let ok = tests.iter().all(|test| test.ok);
    if global.json {
        print(json!({ "ok": ok, "node_running": uses_node, "sites": tests }));
    } else {
        print_summary(&tests, uses_node);
    }
    Ok(if ok { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Uses the settings and cookies of the data folder. The database is a temporary one, so a node can start meanwhile.
async fn without_node(global: &Global, options: RunOptions, tasks: &Tasks) -> Result<Vec<SiteTest>> {
    let config = Config::load(&global.data_dir(), options)?;
    super::tools::create_data_folder(&config)?;
    let tools =
        Tools::open(config.tools_dir.clone(), &config.data_dir, &SCRIPTS, false, Choice::Never, tasks);
    tokio::select! {
        biased;
        _ = tools.ready() => {}
        reason = follow(tools.status()) => bail!("{}: {reason}", config.tools_dir.display()),
    }
    let dir =
        tempfile::TempDir::with_prefix("horahora-doctor-").context("could not create a temporary folder")?;
    let store = Store::open(&dir.path().join("db"))?;
    let ingest = Ingest::open(tools, config.settings, DataUsage::open(store.clone())?, store, dir.path())?;
    each_site(global, async |site| SiteTest::run(&ingest, site).await.context("this site has no test")).await
}

async fn each_site(global: &Global, run: impl AsyncFn(&str) -> Result<SiteTest>) -> Result<Vec<SiteTest>> {
    let mut tests = Vec::new();
    for (number, (site, _)) in (1..).zip(TESTED_SITES) {
        let label = format!("Testing {site} ({number} of {})", TESTED_SITES.len());
        let test = with_progress(&label, run(site)).await?;
        if !global.json {
            print_test(&test);
        }
        tests.push(test);
    }
    Ok(tests)
}

/// Shows a line on standard error during the work. A terminal also shows the seconds, as request limits can cause long waits.
async fn with_progress<T>(label: &str, work: impl Future<Output = T>) -> T {
    if !std::io::stderr().is_terminal() {
        progress(label);
        return work.await;
    }
    let (mut work, mut seconds) = (pin!(work), 0_u64);
    loop {
        progress(&format!("{label}: {seconds} s "));
        if let Ok(done) = tokio::time::timeout(Duration::from_secs(1), &mut work).await {
            progress("");
            return done;
        }
        seconds += 1;
    }
}

fn print_test(test: &SiteTest) {
    print(format_args!("{}: {}", test.site, test.url));
    for step in &test.steps {
        let code = step.code.map(|code| format!("[{}] ", json!(code).as_str().unwrap_or_default()));
        let line = format!("  {:<9}{:<9}{}{}", step.step, step.state, code.unwrap_or_default(), step.message);
        print(line.trim_end());
    }
    for warning in &test.warnings {
        print(format_args!("  warning  {warning}"));
    }
    let settings: Vec<_> = test.settings.iter().map(|(name, value)| format!("{name}: {value}")).collect();
    print(format_args!("  settings {}\n", settings.join("; ")));
}

fn print_summary(tests: &[SiteTest], uses_node: bool) {
    let versions = tests.iter().take(1).flat_map(|test| &test.versions);
    let versions: Vec<_> = versions.map(|(name, version)| format!("{name} {version}")).collect();
    print(format_args!("Versions: {}", versions.join(", ")));
    print(if uses_node {
        "Tested by the running node."
    } else {
        "Tested without a running node, with the settings of config.toml and the environment."
    });
    let failed: Vec<_> = tests.iter().filter(|test| !test.ok).map(|test| test.site.as_str()).collect();
    if failed.is_empty() {
        print("All sites work. Nothing was archived.");
    } else {
        print(format_args!(
            "Failed: {}. Follow the advice above, or run `horahora tools --update` and test again.\n\
             You can paste this text into a bug report. Cookies, passwords, IP addresses and paths are hidden.",
            failed.join(", ")
        ));
    }
}
