//! The mirrors of a group, and the questions before a mirror starts, ends or takes over its source.

use askama::Template;

use crate::{Frame, StateView};

#[derive(Debug, Clone, Default)]
pub struct MirrorsView {
    /// The groups that this one mirrors.
    pub sources: Vec<MirrorRow>,
    /// The groups that mirror this one, or report that.
    pub mirrors: Vec<MirrorRow>,
    pub consents: Vec<ConsentRow>,
    /// One title for each revocation that its mirror has not confirmed.
    pub unconfirmed: Vec<String>,
}

/// The other group of a mirror.
#[derive(Debug, Clone, Default)]
pub struct MirrorRow {
    pub id: String,
    pub name: String,
    /// The included tags and creators. Empty for all videos.
    pub scope: String,
    pub state: StateView,
    /// The explanation of the state.
    pub why: String,
    pub is_taken_over: bool,
}

/// A group that may mirror a private group.
#[derive(Debug, Clone, Default)]
pub struct ConsentRow {
    pub id: String,
    pub name: String,
    /// Whether it also gets the personal videos of this node.
    pub personal: bool,
    /// Its mirror, if it has started one. `MirrorsView::mirrors` then lacks it.
    pub mirror: Option<MirrorRow>,
}

#[derive(Debug, Clone, Default)]
pub struct StartMirrorPage {
    pub frame: Frame,
    /// ID of the mirroring group.
    pub group: String,
    /// Name of the source.
    pub name: String,
    /// The fields of the first form, as typed.
    pub source: String,
    pub tag: String,
    pub creator: String,
    /// Labels and figures.
    pub facts: Vec<(String, String)>,
    pub warnings: Vec<String>,
    /// The present or the suggested budget of the mirroring group.
    pub budget: String,
    pub budget_hint: String,
}

#[derive(Debug, Clone, Default)]
pub struct EndMirrorPage {
    pub frame: Frame,
    /// ID of the mirroring group.
    pub group: String,
    /// ID of the source.
    pub source: String,
    /// Name of the source.
    pub name: String,
    /// Number of videos that would be deleted.
    pub videos: u64,
    /// Number of those without another known copy.
    pub last_copies: u64,
    /// The first titles of these.
    pub titles: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub struct TakeOverPage {
    pub frame: Frame,
    /// ID of the mirroring group.
    pub group: String,
    /// ID of the source.
    pub source: String,
    /// Name of the source.
    pub name: String,
    /// Labels and figures.
    pub facts: Vec<(String, String)>,
    /// Links and their states.
    pub subscriptions: Vec<(String, String)>,
}

impl MirrorsView {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
            && self.mirrors.is_empty()
            && self.consents.is_empty()
            && self.unconfirmed.is_empty()
    }
}

#[derive(Template)]
#[template(path = "start_mirror.html")]
struct StartMirror<'a> {
    page: &'a StartMirrorPage,
    here: &'static str,
}

pub fn start_mirror(page: &StartMirrorPage) -> String {
    crate::render(&StartMirror { page, here: "friends" })
}

#[derive(Template)]
#[template(path = "end_mirror.html")]
struct EndMirror<'a> {
    page: &'a EndMirrorPage,
    here: &'static str,
}

pub fn end_mirror(page: &EndMirrorPage) -> String {
    crate::render(&EndMirror { page, here: "friends" })
}

#[derive(Template)]
#[template(path = "take_over.html")]
struct TakeOver<'a> {
    page: &'a TakeOverPage,
    here: &'static str,
}

pub fn take_over(page: &TakeOverPage) -> String {
    crate::render(&TakeOver { page, here: "friends" })
}
