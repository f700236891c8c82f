//! The parameters of the lists of creators, tags and archived playlists.

use url::form_urlencoded;

use super::search::{GRID, bad, name_of, named, number};
use crate::{error::ApiError, params::LARGEST_PAGE};

/// Maximum length of the name filter in characters.
const MAX_TEXT_CHARS: usize = 256;

/// The order of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CollectionSort {
    /// Most videos first.
    #[default]
    Videos,
    /// Largest first.
    Size,
    Name,
}

impl CollectionSort {
    /// All orders with their names.
    pub const ALL: [(&'static str, Self); 3] =
        [("videos", Self::Videos), ("size", Self::Size), ("name", Self::Name)];
}

/// The filter, order and page of a list.
#[derive(Debug, Clone)]
pub struct CollectionQuery {
    /// A part of the name.
    pub text: String,
    pub sort: CollectionSort,
    pub page: usize,
    pub limit: usize,
}

impl CollectionQuery {
    pub fn read(raw: Option<&str>) -> Result<Self, ApiError> {
        let mut query = Self { text: String::new(), sort: CollectionSort::default(), page: 1, limit: GRID };
        for (name, value) in form_urlencoded::parse(raw.unwrap_or_default().as_bytes()) {
            let value = value.trim();
            match &*name {
                _ if value.is_empty() => {}
                "q" if value.chars().count() > MAX_TEXT_CHARS => return Err(bad("q", "at most 256 letters")),
                "q" => value.clone_into(&mut query.text),
                "sort" => query.sort = named("sort", value, &CollectionSort::ALL)?,
                "page" => query.page = number("page", value)?,
                "limit" => query.limit = number("limit", value)?.min(LARGEST_PAGE),
                _ => {}
            }
        }
        Ok(query)
    }

    /// Address of a page of the list with this path.
    pub fn at(&self, path: &str, page: usize) -> String {
        let mut address = form_urlencoded::Serializer::new(String::new());
        if !self.text.is_empty() {
            address.append_pair("q", &self.text);
        }
        if self.sort != CollectionSort::default() {
            address.append_pair("sort", name_of(self.sort, &CollectionSort::ALL));
        }
        format!("{path}?{}", address.append_pair("page", &page.to_string()).finish())
    }
}
