//! Request and response bodies for lookups of copies. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct CopyLookup {
    pub(crate) at: Option<u64>,
    pub(crate) asked_everyone: bool,
    pub(crate) copies: Vec<FoundCopy>,
    pub(crate) problem: Option<String>,
    pub(crate) web_archives_missed_at: Option<u64>,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct NewListCheck {
    pub(crate) source: String,
    pub(crate) links: Vec<String>,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct CheckRecovery {
    pub(crate) group: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct FoundCopy {
    pub(crate) node: String,
    pub(crate) manifest: String,
    pub(crate) title: String,
    pub(crate) creator: Option<String>,
    pub(crate) duration_s: f64,
    pub(crate) bytes: u64,
    pub(crate) unverified: bool,
    pub(crate) independent_nodes: usize,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct NewRecovery {
    pub(crate) manifest: Option<String>,
    pub(crate) web_archives: bool,
}
