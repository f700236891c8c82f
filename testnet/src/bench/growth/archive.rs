//! A public group with many stored videos, and as many that wait for approval.

use std::{fs, time::Duration};

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::{Value, json};

use crate::{
    bench::{
        page::until_quiet,
        prepared::{Origin, Prepared},
    },
    cluster::{Node, fixture},
    jellyfin_app::App,
    large_archive::{FIRST_PUBLIC_VIDEO, PUBLIC_GROUP, indexing_limit},
};

const PASSWORD: &str = "correct horse battery";
/// Single links are requests of their own, so they burden other code than a list. One is added for this many videos.
const VIDEOS_PER_LINK: usize = 100;
/// Above the videos of a tag, and below the stored ones.
const FIRST_LINK: usize = FIRST_PUBLIC_VIDEO / 2;
/// The progress of a large list is costly.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// The logins of one account.
pub(super) struct Account {
    pub(super) cookie: String,
    pub(super) app: App,
}

/// A stopped node that follows one tag.
pub(super) async fn with_waiting_videos(videos: usize, prepared: &Prepared) -> Result<Node> {
    let make = Box::pin(async {
        let (mut node, fixture) = (prepared.public_archive(videos).await?, fixture().await?);
        fs::write(node.data().join("config.toml"), "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0\n")?;
        node.replace_option("--proxy", &fixture.proxy());
        node.restart().await?;
        add_waiting_videos(&node, videos).await?;
        until_quiet(&node).await?;
        anyhow::Ok((node, Origin::default()))
    });
    Ok(prepared.copy(&format!("waiting-archive-{videos}"), make).await?.0)
}

/// The request of the subscription, as the API lists it.
pub(super) async fn subscription(node: &Node) -> Result<Value> {
    let mut after = String::new();
    loop {
        let page = node.get_as_admin(&format!("/api/v1/requests?limit=200{after}")).await?;
        let is_tag = |request: &&Value| request["url"].as_str().is_some_and(|url| url.contains("/tag/"));
        if let Some(request) = page["items"].as_array().into_iter().flatten().find(is_tag) {
            return Ok(request.clone());
        }
        after = format!("&after={}", page["next"].as_str().context("the node has the subscription")?);
    }
}

/// Creates an account that is named like its role.
pub(super) async fn account(node: &Node, role: &str) -> Result<Account> {
    let invitation = node.post("/api/v1/invitations", &json!({ "rank": role })).await?;
    let invitation: Value = invitation.error_for_status()?.json().await?;
    let person = json!({ "name": role, "password": PASSWORD, "code": invitation["code"] });
    let request = node.http_request(Method::POST, "/api/v1/people").header("origin", node.url(""));
    let created = request.json(&person).send().await?.error_for_status()?;
    let cookie =
        created.headers().get("set-cookie").and_then(|cookie| cookie.to_str().ok()?.split(';').next());
    let cookie = cookie.context("a session")?.to_owned();
    Ok(Account { cookie, app: App::log_in(node, role, PASSWORD).await? })
}

async fn add_waiting_videos(node: &Node, videos: usize) -> Result<()> {
    let run = async |args: &[&str]| {
        let done = node.cli(args).await?;
        ensure!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
        anyhow::Ok(())
    };
    run(&["group", "policy", PUBLIC_GROUP, "--approve", "always"]).await?;
    run(&[
        "follow",
        &format!("https://www.nicovideo.jp/tag/waiting_{videos}"),
        "--all",
        "--group",
        PUBLIC_GROUP,
    ])
    .await?;
    let request = subscription(node).await?;
    let path = format!("/api/v1/requests/{}", request["id"].as_str().context("an ID")?);
    let all_wait = async || {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        Ok(node.get_as_admin(&path).await?["completeness"]["waiting"].as_u64() >= Some(videos as u64))
    };
    node.until_within(indexing_limit(), "all videos of the tag wait", all_wait).await?;
    run(&["pause"]).await?;
    for number in 0..videos / VIDEOS_PER_LINK {
        node.request(&format!("https://www.nicovideo.jp/watch/sm{}", FIRST_LINK + number)).await?;
    }
    Ok(())
}
