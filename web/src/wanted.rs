//! The missing videos on the Downloads page.

#[derive(Debug, Clone, Default)]
pub struct MissingVideos {
    /// The reason why lookups do not reach the open network.
    pub network: Option<String>,
    pub news: Vec<WantedNews>,
    pub rows: Vec<WantedRow>,
    /// Cursor of the next page.
    pub next: Option<String>,
}

/// A video that was recovered, or of which a copy is offered.
#[derive(Debug, Clone, Default)]
pub struct WantedNews {
    pub title: String,
    pub href: String,
    pub is_recovered: bool,
}

#[derive(Debug, Clone, Default)]
pub struct WantedRow {
    /// The video's id, encoded for a path.
    pub id: String,
    pub title: String,
    /// ID, creator, length and date.
    pub facts: String,
    /// The start of the search, and the last lookup.
    pub times: String,
    pub reason: String,
    /// Id and name of the requested lists that contain the video.
    pub lists: Vec<(String, String)>,
    /// Number of nodes that offer a copy.
    pub offers: usize,
}
