//! Response bodies for the preview of an import. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::types::requests::LeftOutPart;

#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ImportPreview {
    pub videos: Vec<FoundVideo>,
    pub left_out: Vec<LeftOutPart>,
    pub ignored: Vec<LeftOutPart>,
    pub reason: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ImportAudience {
    pub visibility: String,
    pub group: Option<String>,
    pub narrower: Vec<FolderAudience>,
    #[serde(default)]
    #[schema(required = true)]
    pub watch: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FolderAudience {
    pub dir: String,
    pub visibility: String,
    pub group: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FoundVideo {
    pub id: Option<String>,
    pub title: String,
    pub files: Vec<String>,
    pub beside: Vec<String>,
    pub bytes: u64,
    pub archived: Archived,
}

#[derive(Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Archived {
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
