//! The parameters of a user's favourites, history and other personal lists.

use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct ShelfQuery {
    /// `history`, `later` or `unfinished`. Otherwise the favourites.
    pub of: String,
    /// Number of videos to skip.
    pub from: usize,
}
