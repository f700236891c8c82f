//! The question before links whose videos do not fit into their group.

use anyhow::{Result, ensure};
use horahora_api::types::requests::{Request, SpaceEstimate};
use horahora_protocol::filter::FilteredOptions;
use horahora_web_services::services::{
    archiving::apply_options,
    space_check::{is_video_link, widens_to_whole_list},
};
use serde_json::{Value, json};

use super::{
    Global,
    client::Client,
    print,
    sharing::with_group,
    terminal::{ask_default_no, is_interactive},
};

/// Maximum number of links in one check, because the size of a body is limited. Further ones count as one video each.
const MAX_LINKS: usize = 1_000;

/// Returns an error if a person declines. Scripts are not asked.
pub(super) async fn confirm(
    global: &Global,
    client: &Client,
    links: &[&String],
    group: Option<&str>,
) -> Result<()> {
    if global.json || !is_interactive() {
        return Ok(());
    }
    let lists: Vec<_> = links.iter().filter(|link| !is_video_link(link)).take(MAX_LINKS).collect();
    let body = with_group(json!({ "links": lists, "videos": links.len() - lists.len() }), group);
    // The request reports failures better.
    let estimate = client.post_as::<SpaceEstimate>("/api/v1/estimate", &body).await;
    let Some(shortage) = estimate.ok().and_then(|estimate| estimate.shortage) else { return Ok(()) };
    print(shortage.text());
    ensure!(
        ask_default_no("Add the videos anyway?")?,
        "nothing was added; `horahora archive URL --newest N` adds a part of a list"
    );
    Ok(())
}

/// The same before a change of a download's options.
pub(super) async fn confirm_change(
    global: &Global,
    client: &Client,
    request: &Request,
    change: &Value,
) -> Result<()> {
    let widens = apply_options(&json!(request.options), FilteredOptions::default()).and_then(|before| {
        Ok(widens_to_whole_list(&before.options, &apply_options(change, before.clone())?.options))
    });
    if widens.unwrap_or(false) {
        confirm(global, client, &[&request.url], Some(&request.group)).await?;
    }
    Ok(())
}
