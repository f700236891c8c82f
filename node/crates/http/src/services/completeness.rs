//! The numbers of a subscription in the form of the API, and in the words of pages and commands.

use horahora_archive::requests;
use horahora_web::tr;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::format::size;

#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct Completeness {
    pub on_site: u64,
    pub gone: u64,
    pub archived: u64,
    pub safe: u64,
    pub waiting: u64,
    pub missing: u64,
    pub needed_bytes: u64,
    pub offered_bytes: u64,
}

impl Completeness {
    #[must_use]
    pub fn text(&self) -> String {
        let videos = tr("completeness-videos")
            .with("site", self.on_site)
            .with("gone", self.gone)
            .with("archived", self.archived)
            .with("safe", self.safe)
            .with("waiting", self.waiting)
            .with("missing", self.missing);
        // The size is unknown before the first download.
        if self.needed_bytes == 0 {
            return videos.into();
        }
        let space = tr("completeness-space").with("needed", size(self.needed_bytes));
        format!("{videos} {}", space.with("offered", size(self.offered_bytes)))
    }
}

impl From<requests::Completeness> for Completeness {
    fn from(counted: requests::Completeness) -> Self {
        let requests::Completeness {
            on_site,
            gone,
            archived,
            safe,
            waiting,
            missing,
            needed_bytes,
            offered_bytes,
        } = counted;
        Self { on_site, gone, archived, safe, waiting, missing, needed_bytes, offered_bytes }
    }
}
