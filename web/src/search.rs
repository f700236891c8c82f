//! The search page, with results, search terms and filters.

use askama::Template;

use crate::{Card, Choice, Follow, Frame, Lede, NamedVideo};

#[derive(Debug, Clone, Default)]
pub struct SearchPage {
    pub frame: Frame,
    pub lede: Lede,
    /// The video that the text of the search names.
    pub named: Option<NamedVideo>,
    /// The terms of the search.
    pub terms: Vec<Term>,
    pub sites: Vec<Check>,
    pub lengths: Vec<Check>,
    /// First and last year, as entered.
    pub from: String,
    pub to: String,
    /// Whether only videos are shown that are no longer on their original site.
    pub gone: bool,
    /// `site/id` of a creator.
    pub by: String,
    pub sorts: Vec<Choice>,
    pub videos: Vec<Card>,
    pub pages: Vec<PageLink>,
    pub next: Option<String>,
    /// Address of the results as a feed.
    pub feed: String,
    /// ID of the group whose videos are shown. Empty for all groups.
    pub group: String,
    /// Address of this page.
    pub at: String,
    /// The follow button. None without an account, or for a search without terms and filters.
    pub follow: Option<Follow>,
    /// Number of active filters.
    pub filters: usize,
    /// Whether the search has no terms and filters.
    pub plain: bool,
}

/// A term of the search, with a link that removes it.
#[derive(Debug, Clone, Default)]
pub struct Term {
    /// Whether the results must not contain the term.
    pub not: bool,
    /// `tag: 音MAD`
    pub text: String,
    /// Address of the search without this term.
    pub without: String,
}

/// An option of a filter, with the number of results.
#[derive(Debug, Clone, Default)]
pub struct Check {
    pub value: String,
    pub label: String,
    pub count: Option<String>,
    pub on: bool,
}

#[derive(Debug, Clone, Default)]
pub struct PageLink {
    pub number: usize,
    pub href: String,
    pub here: bool,
}

#[derive(Template)]
#[template(path = "search.html")]
struct Full<'a> {
    page: &'a SearchPage,
    here: &'static str,
}

pub fn search(page: &SearchPage) -> String {
    crate::render(&Full { page, here: "search" })
}
