//! Bodies for subscriptions. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Subscription {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) creator: Option<String>,
    pub(crate) search: Option<String>,
    pub(crate) url: Option<String>,
    pub(crate) request: Option<String>,
    pub(crate) picture: Option<String>,
    pub(crate) videos: u64,
    pub(crate) bytes: u64,
    pub(crate) partial: bool,
    pub(crate) archives_new: bool,
    pub(crate) checked_at: Option<u64>,
    pub(crate) problem: Option<String>,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct NewSubscription {
    #[schema(example = "https://www.nicovideo.jp/user/4")]
    pub(crate) url: String,
    pub(crate) group: Option<String>,
    pub(crate) existing: Option<bool>,
}
