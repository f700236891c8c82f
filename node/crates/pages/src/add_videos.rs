//! Adds this node's videos to a group. Personal videos stay, and the response asks about them.

use axum::http::HeaderMap;
use horahora_app::services::visibility::Viewer;
use horahora_archive::{
    audience::{Confirmed, Consent},
    sharing::Added,
};
use horahora_http::{error::ApiError, state::AppState};
use horahora_ledger::groups::View;
use horahora_protocol::VideoId;
use horahora_storage::tables::VideoRow;
use horahora_web::{GroupForms, KeptVideos, tr};
use serde::Deserialize;

use crate::watch_path;

/// Maximum number of videos in one question. The search is the better way to choose among more.
const MAX_LISTED: usize = 50;

/// The videos that the user has confirmed.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Replies {
    personal: bool,
    marked_private: bool,
    /// The IDs of single videos of either kind.
    #[serde(skip)]
    pub(crate) selected: Option<Vec<String>>,
}

/// Returns the forms with the result and the open questions.
pub(crate) async fn add_videos(
    state: &AppState,
    headers: &HeaderMap,
    group: &str,
    replies: Replies,
    mut forms: GroupForms,
) -> Result<GroupForms, ApiError> {
    let view = state.memberships.group(group)?;
    let viewer = state.auth.viewer(headers);
    let added = match add(state, viewer, &view, &replies).await {
        Ok(added) => added,
        Err(error) => return Ok(GroupForms { problem: Some(error.said()), ..forms }),
    };
    for (videos, text, reply) in [
        (&added.kept_personal, tr("group-kept-personal"), "personal"),
        (&added.kept_private, tr("group-kept-private"), "marked_private"),
    ] {
        let label = if view.group.public { tr("audience-add-public") } else { tr("audience-add") };
        let rows = videos.iter().take(MAX_LISTED).filter_map(|id| state.visibility.video(viewer, id).ok()?);
        let listed: Vec<_> = rows
            .map(|row| {
                let title = if row.title.is_empty() { row.id.to_string() } else { row.title.clone() };
                (row.id.to_string(), watch_path(&row), title)
            })
            .collect();
        forms.kept.extend((!videos.is_empty()).then(|| KeptVideos {
            text: text.with("n", videos.len()).into(),
            more: videos.len() - listed.len(),
            videos: listed,
            action: format!("/groups/{}/bring", view.id),
            reply,
            label: label.with("name", &view.name).into(),
        }));
    }
    if replies.selected.is_some_and(|selected| selected.is_empty()) {
        forms.problem = Some(tr("group-none-selected").into());
    }
    Ok(GroupForms { done: result(&added, &view.name), ..forms })
}

async fn add(state: &AppState, viewer: Viewer, view: &View, replies: &Replies) -> Result<Added, ApiError> {
    let confirmed = Confirmed { personal: Some(replies.personal), marked_private: replies.marked_private };
    let mut added = state.memberships.add_own_videos(view, false, confirmed).await?;
    let Some(selected) = &replies.selected else { return Ok(added) };
    let is_selected = |id: &VideoId| selected.iter().any(|one| one == id.as_str());
    // Only offered videos count: an old form must not share a video that is now for "Only me".
    let mut videos = Vec::new();
    for kept in [&mut added.kept_personal, &mut added.kept_private] {
        for id in kept.iter().filter(|id| is_selected(id)) {
            videos.extend(state.visibility.video(viewer, id)?.map(|video| VideoRow::clone(&video)));
        }
        kept.retain(|id| !is_selected(id));
    }
    let consent = Consent::Many(Confirmed { personal: Some(true), marked_private: true });
    state.sharing.add(&videos, view.id, consent).await?;
    added.videos += videos.len();
    Ok(added)
}

fn result(added: &Added, group: &str) -> Option<String> {
    let message = tr(if added.videos == 0 { "group-brought-none" } else { "group-brought" });
    let sentences = [
        (added.videos > 0 || added.left_out() == 0)
            .then(|| message.with("videos", tr("videos").with("n", added.videos)).with("name", group)),
        (added.requests > 0).then(|| tr("group-brought-requests").with("n", added.requests)),
    ];
    let sentences: Vec<_> = sentences.into_iter().flatten().map(String::from).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}
