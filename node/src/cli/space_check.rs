//! The question before a list that does not fit into its group.

use anyhow::{Result, ensure};
use horahora_api::types::requests::Inspected;
use horahora_sources::{Kind, of_link, standard_link};

use super::{
    Global,
    client::Client,
    print,
    show::in_query,
    terminal::{ask_default_no, is_interactive},
};

/// Returns an error if a person declines. Scripts are not asked.
pub(super) async fn confirm(global: &Global, client: &Client, url: &str, group: &str) -> Result<()> {
    if global.json || !is_interactive() || of_link(&standard_link(url)).is_some() {
        return Ok(());
    }
    let path = format!("/api/v1/inspect?url={}&group={}", in_query(url), in_query(group));
    // The request reports failures better. Only a list is worth a further request to its site.
    let offline = client.get_as::<Inspected>(&format!("{path}&offline=true")).await;
    if !offline.is_ok_and(|found| found.kind == Kind::Playlist) {
        return Ok(());
    }
    let Some(shortage) = client.get_as::<Inspected>(&path).await.ok().and_then(|found| found.shortage) else {
        return Ok(());
    };
    print(shortage.text());
    ensure!(
        ask_default_no("Add the list anyway?")?,
        "nothing was added; `horahora archive URL --newest N` adds a part"
    );
    Ok(())
}
