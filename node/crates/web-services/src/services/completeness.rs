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
    #[serde(default)]
    pub left_out: u64,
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
        let left_out = (self.left_out > 0).then(|| tr("left-out-on-purpose").with("n", self.left_out));
        // The size is unknown before the first download.
        let space = (self.needed_bytes > 0).then(|| {
            tr("completeness-space")
                .with("needed", size(self.needed_bytes))
                .with("offered", size(self.offered_bytes))
        });
        [Some(videos), left_out, space].into_iter().flatten().map(String::from).collect::<Vec<_>>().join(" ")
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
            left_out,
            needed_bytes,
            offered_bytes,
        } = counted;
        Self { on_site, gone, archived, safe, waiting, missing, left_out, needed_bytes, offered_bytes }
    }
}
