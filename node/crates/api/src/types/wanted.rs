//! Response bodies for the wanted list. The descriptions of types and fields are in `web/locales/api`.

use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct WantedVideo {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) creator: Option<String>,
    pub(crate) duration_s: Option<f64>,
    pub(crate) published_at: Option<u64>,
    pub(crate) reason: Option<String>,
    pub(crate) requests: Vec<String>,
    pub(crate) since: u64,
    pub(crate) looked_at: Option<u64>,
    pub(crate) offers: usize,
}
