//! Parameters in the addresses of apps. Names can have any case, and lists are written as `a,b` or repeated.

use std::{convert::Infallible, str::FromStr};

use axum::{extract::FromRequestParts, http::request::Parts};
use url::form_urlencoded;

use crate::apps::ids::ItemId;

/// Maximum number of values in a list. Apps ask for at most 100 items at once.
const VALUES: usize = 1_000;

/// The parameters of a request. Unknown and unreadable ones are ignored, as in Jellyfin.
#[derive(Debug, Clone, Default)]
pub struct Params(Vec<(String, String)>);

impl Params {
    /// Reads the part of an address after the question mark.
    pub fn read(query: Option<&str>) -> Self {
        let pairs = form_urlencoded::parse(query.unwrap_or_default().as_bytes());
        Self(pairs.map(|(name, value)| (name.to_ascii_lowercase(), value.into_owned())).collect())
    }

    /// Adds a value, which counts if the address has none of that name.
    pub fn with_default(mut self, name: &str, value: String) -> Self {
        self.0.push((name.to_owned(), value));
        self
    }

    /// A text. None if it is missing or empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.values(name).find(|value| !value.is_empty())
    }

    /// A number or another value with a simple form.
    pub fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.text(name)?.parse().ok()
    }

    /// A choice between yes and no.
    pub fn flag(&self, name: &str) -> Option<bool> {
        match self.text(name)? {
            yes if yes.eq_ignore_ascii_case("true") => Some(true),
            no if no.eq_ignore_ascii_case("false") => Some(false),
            _ => None,
        }
    }

    /// A list of words in lower case.
    pub fn list(&self, name: &str) -> Vec<String> {
        self.split(name, ',').map(str::to_ascii_lowercase).collect()
    }

    /// A list of names. They can contain commas, so apps put `|` between them.
    pub fn names(&self, name: &str) -> Vec<String> {
        self.split(name, '|').map(str::to_owned).collect()
    }

    /// A list of IDs.
    pub fn ids(&self, name: &str) -> Vec<ItemId> {
        self.split(name, ',').filter_map(ItemId::parse).collect()
    }

    /// An ID. Apps send zeros for none.
    pub fn id(&self, name: &str) -> Option<ItemId> {
        self.text(name).and_then(ItemId::parse).filter(|id| !id.is_nothing())
    }

    fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(move |(known, _)| known.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim())
    }

    fn split(&self, name: &str, between: char) -> impl Iterator<Item = &str> {
        let values = self.values(name).flat_map(move |value| value.split(between));
        values.map(str::trim).filter(|value| !value.is_empty()).take(VALUES)
    }
}

/// The large parts of items that an app wants.
#[derive(Debug, Clone, Default)]
pub enum Fields {
    #[default]
    All,
    /// Names in lower case.
    Only(Vec<String>),
}

impl Fields {
    pub fn has(&self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(names) => names.iter().any(|wanted| wanted == name),
        }
    }

    pub fn need_manifest(&self) -> bool {
        ["overview", "mediastreams", "mediasources", "chapters", "trickplay"]
            .iter()
            .any(|name| self.has(name))
    }
}

impl<S: Sync> FromRequestParts<S> for Params {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self::read(parts.uri.query()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_read_in_all_forms_that_apps_send() {
        let params = Params::read(Some(
            "IncludeItemTypes=Movie,BoxSet&includeItemTypes=Video&Limit=20&startindex=x&Recursive=True&isPlayed=\
             &genres=a%2C%20b%7Cc&searchTerm=%E5%A4%9C&parentId=00000000-0000-0000-0000-000000000000",
        ));
        assert_eq!(params.list("includeItemTypes"), ["movie", "boxset", "video"]);
        assert_eq!((params.number::<u32>("limit"), params.number::<u32>("startIndex")), (Some(20), None));
        assert_eq!((params.flag("recursive"), params.flag("isPlayed")), (Some(true), None));
        assert_eq!(params.names("Genres"), ["a, b", "c"]);
        assert_eq!((params.text("SearchTerm"), params.id("parentId")), (Some("夜"), None));
    }
}
