//! Response bodies for the preview of an import. The descriptions of types and fields are in `web/locales/api`.

use serde::Serialize;
use utoipa::ToSchema;

use crate::types::requests::LeftOutPart;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ImportPreview {
    pub(crate) videos: Vec<FoundVideo>,
    pub(crate) left_out: Vec<LeftOutPart>,
    pub(crate) ignored: Vec<LeftOutPart>,
    pub(crate) reason: Option<&'static str>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct FoundVideo {
    pub(crate) id: Option<String>,
    pub(crate) title: String,
    pub(crate) files: Vec<String>,
    pub(crate) beside: Vec<String>,
    pub(crate) bytes: u64,
    pub(crate) archived: Archived,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Archived {
    /// Not archived.
    No,
    /// These files are archived.
    Same,
    /// These files are archived, but not everything next to them.
    Incomplete,
    /// The archived copy has a lower resolution.
    Worse,
    /// Another copy is archived, with the same or a higher resolution.
    Better,
}
