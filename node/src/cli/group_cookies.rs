//! `horahora group cookies`: whether a group may use this node's cookies.

use anyhow::Result;
use horahora_web_services::services::lending::GroupCookies;
use serde_json::{Value, json};

use super::client::Client;

/// Applies the choice, if there is one, and returns the result.
pub(super) async fn change(client: &Client, group: &str, lend: Option<bool>) -> Result<Value> {
    let path = format!("/api/v1/groups/{group}/cookies");
    match lend {
        Some(lent) => client.post(&path, &json!({ "lent": lent })).await,
        None => client.get(&path).await,
    }
}

pub(super) fn describe(cookies: GroupCookies) -> &'static str {
    if cookies.lent {
        "This node lends its cookies to the group. Everybody who sees the group gets the paid and age-restricted videos that \
         members add, but never your lists or videos that are private on the original site. `--lend no` ends that."
    } else {
        "This node uses its cookies only for its own downloads. `--lend yes` lends them to the group."
    }
}
