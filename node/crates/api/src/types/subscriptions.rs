//! Bodies for subscriptions. The descriptions of types and fields are in `web/locales/api`.

use horahora_web_services::services::completeness::Completeness;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Subscription {
    pub id: String,
    pub name: String,
    pub creator: Option<String>,
    pub search: Option<String>,
    pub url: Option<String>,
    pub request: Option<String>,
    pub picture: Option<String>,
    pub videos: u64,
    pub bytes: u64,
    pub partial: bool,
    pub completeness: Option<Completeness>,
    pub groups: Vec<SubscriptionInGroup>,
    pub archives_new: bool,
    pub checked_at: Option<u64>,
    pub problem: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SubscriptionInGroup {
    pub request: String,
    pub visibility: String,
    pub group: Option<String>,
    pub completeness: Option<Completeness>,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct NewSubscription {
    #[schema(example = "https://www.nicovideo.jp/user/4")]
    pub(crate) url: String,
    pub(crate) group: Option<String>,
    pub(crate) existing: Option<bool>,
    #[schema(value_type = Option<super::bodies::WantedOptions>)]
    pub(crate) options: Option<serde_json::Value>,
}
