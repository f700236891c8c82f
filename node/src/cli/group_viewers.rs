//! `horahora group viewers`: whether the household sees the videos of a private group.

use anyhow::Result;
use horahora_api::types::groups::GroupViewers;
use serde_json::{Value, json};

use super::client::Client;

/// Applies the choices, if there are any, and returns the result.
pub(super) async fn change(
    client: &Client,
    group: &str,
    here: Option<bool>,
    everywhere: Option<bool>,
) -> Result<Value> {
    let path = format!("/api/v1/groups/{group}/viewers");
    if here.or(everywhere).is_none() {
        return client.get(&path).await;
    }
    client.post(&path, &json!({ "here": here, "everywhere": everywhere })).await
}

pub(super) fn describe(viewers: &GroupViewers) -> &'static str {
    if viewers.allowed {
        "Everybody with an account on this node sees the group's videos."
    } else if viewers.everywhere == Some(false) {
        "Only trusted accounts see the group's videos. An admin of the group can change this with `--everywhere yes`."
    } else {
        "Viewers on this node do not see the group's videos. Allow it with `--here yes`."
    }
}
