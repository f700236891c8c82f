//! Adds this node's videos to a group. The household's videos and subscriptions stay, and the response asks about them.

use axum::http::HeaderMap;
use horahora_archive::sharing::{self, Added, PageReplies};
use horahora_protocol::VideoId;
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web::{GroupForms, KeptVideos, tr};
use horahora_web_services::{error::ApiError, services::memberships::Memberships, state::auth::Auth};
use serde::Deserialize;

use crate::watch_path;

/// Maximum number of videos in one question, unless they are home videos. The search is the better way to choose among more.
const MAX_LISTED: usize = 50;

/// The videos that the user has confirmed.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Replies {
    personal: bool,
    from_sites: bool,
    subscriptions: bool,
    /// The IDs of single videos and subscriptions.
    #[serde(skip)]
    pub(crate) selected: Option<Vec<String>>,
    /// Whether the response omits the question about personal videos.
    #[serde(skip)]
    pub(crate) skips_personal: bool,
}

impl Replies {
    /// Encrypted copies protect personal videos, so a new group or ticket is no reason to ask about sharing them.
    pub(crate) fn for_new_members() -> Self {
        Self { skips_personal: true, ..Self::default() }
    }
}

/// Returns the forms with the result and the open questions.
pub(crate) async fn add_videos(
    auth: &Auth,
    memberships: &Memberships,
    visibility: &VisibilityRules,
    headers: &HeaderMap,
    group: &str,
    replies: Replies,
    mut forms: GroupForms,
) -> Result<GroupForms, ApiError> {
    let view = memberships.group(group)?;
    let viewer = auth.viewer(headers);
    let confirmed = PageReplies {
        from_sites: replies.from_sites,
        personal: replies.personal,
        subscriptions: replies.subscriptions,
        selected: replies.selected.iter().flatten().cloned().collect(),
    };
    let added = match memberships.add_own_videos(&view, false, sharing::Replies::Page(confirmed)).await {
        Ok(added) => added,
        Err(error) => return Ok(GroupForms { problem: Some(error.page_text()), ..forms }),
    };
    let rows_of = |videos: &[VideoId], limit: usize| -> Vec<_> {
        let rows = videos.iter().take(limit).filter_map(|id| visibility.video(viewer, id).ok()?);
        rows.map(|row| {
            let title = if row.title.is_empty() { row.id.to_string() } else { row.title.clone() };
            (row.id.to_string(), watch_path(&row), title)
        })
        .collect()
    };
    let subscriptions = added.kept_subscriptions.iter().take(MAX_LISTED);
    let subscriptions =
        subscriptions.map(|(id, title)| (id.to_string(), format!("/archive/{id}"), title.clone()));
    let personal: &[VideoId] = if replies.skips_personal { &[] } else { &added.kept_personal };
    // "Add all" must not share a home video that the page has not shown.
    let listed_personal = rows_of(personal, MAX_LISTED.max(added.home_videos));
    for (count, listed, text, reply) in [
        (
            added.kept_from_sites.len(),
            rows_of(&added.kept_from_sites, MAX_LISTED),
            tr("group-kept-from-sites"),
            "from_sites",
        ),
        (
            added.kept_subscriptions.len(),
            subscriptions.collect(),
            tr("group-kept-subscriptions"),
            "subscriptions",
        ),
        (personal.len(), listed_personal, tr("group-kept-personal"), "personal"),
    ] {
        let label = if view.group.public { tr("audience-add-public") } else { tr("audience-add") };
        let why = if view.group.public { tr("group-kept-why-public") } else { tr("group-kept-why") };
        forms.kept.extend((count > 0).then(|| KeptVideos {
            text: text.with("n", count).into(),
            why: why.into(),
            more: count - listed.len(),
            videos: listed,
            action: format!("/groups/{}/bring", view.id),
            reply,
            label: label.with("name", &view.name).into(),
        }));
    }
    let changed: Vec<_> =
        rows_of(&added.kept_unconfirmed, MAX_LISTED).into_iter().map(|(_, _, title)| title).collect();
    if !changed.is_empty() {
        forms.problem = Some(tr("group-kept-unconfirmed").with("titles", changed.join(", ")).into());
    }
    if replies.selected.is_some_and(|selected| selected.is_empty()) {
        forms.problem = Some(tr("group-none-selected").into());
    }
    Ok(GroupForms { done: result(&added, &view.name), ..forms })
}

fn result(added: &Added, group: &str) -> Option<String> {
    let message = tr(if added.videos == 0 { "group-brought-none" } else { "group-brought" });
    let sentences = [
        (added.videos > 0 || added.left_out() + added.rejected.len() == 0)
            .then(|| message.with("videos", tr("videos").with("n", added.videos)).with("name", group)),
        (!added.rejected.is_empty()).then(|| tr("group-brought-rejected").with("n", added.rejected.len())),
        (added.requests > 0).then(|| tr("group-brought-requests").with("n", added.requests)),
    ];
    let sentences: Vec<_> = sentences.into_iter().flatten().map(String::from).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}
