//! The page with the videos that strangers can see, and the choice of an audience in other pages.

use axum::{
    Form,
    extract::{Path, State},
    http::HeaderMap,
};
use horahora_accounts::Rank;
use horahora_app::services::visibility::Viewer;
use horahora_http::{
    error::ApiError,
    services::publishing::NewAudience,
    state::{AppState, Shared, frame::page_frame},
};
use horahora_ledger::groups::Visibility;
use horahora_storage::tables::VideoRow;
use horahora_system::settings::Publish;
use horahora_web::{AudienceView, GroupChoice, SafetyRow, SharingPage, Text, tr};
use serde::Deserialize;

use crate::{PageResult, extract::Visit, group_mark, redirect, show, watch_path};

/// Maximum number of personal videos that the page names.
const MAX_NAMED: usize = 50;

/// `GET /sharing`
pub(crate) async fn page(Visit { state, headers, .. }: Visit) -> PageResult {
    render(&state, &headers, None).await
}

#[derive(Debug, Deserialize)]
pub(crate) struct Decision {
    #[serde(rename = "do")]
    action: String,
}

/// `POST /sharing`
pub(crate) async fn withdraw(
    Visit { state, headers, .. }: Visit,

    Form(decision): Form<Decision>,
) -> PageResult {
    if !matches!(decision.action.as_str(), "all" | "personal") {
        state.sharing.mark_reviewed()?;
        return redirect("/");
    }
    let videos = state.publishing.withdraw_all(decision.action == "personal").await?;
    render(&state, &headers, Some(tr("sharing-withdrawn").with("n", videos).into())).await
}

/// `POST /watch/{video}/visibility`
pub(crate) async fn change(
    State(state): Shared,
    Path(id): Path<String>,
    Form(chosen): Form<NewAudience>,
) -> PageResult {
    let video = state.videos.get(&id)?;
    state.publishing.set_audience(&video, &chosen.group).await?;
    redirect(&watch_path(&video))
}

/// The audiences for the select field of a form for links or for `files`. `named` is preselected, or else the default.
pub(super) async fn choices(state: &AppState, named: &str, files: bool) -> Vec<GroupChoice> {
    let choice = |id: &str, label: Text, public| GroupChoice {
        id: id.to_owned(),
        label: label.into(),
        public,
        chosen: false,
    };
    let mut all = Vec::new();
    for view in state.memberships.joined_groups().await {
        let label =
            if view.group.public { tr("audience-public-group") } else { tr("audience-private-group") };
        all.push(choice(&view.id.to_string(), label.with("name", &view.name), view.group.public));
    }
    let (private, public) = (
        choice("private", tr("audience-only-node"), false),
        choice("public", tr("audience-everybody"), true),
    );
    all.extend(match state.jobs.audience().publishes() {
        Publish::Everything => [public, private],
        Publish::PublicVideos if !files => [choice("", tr("audience-if-public"), true), private],
        Publish::PublicVideos | Publish::Nothing => [private, public],
    });
    let chosen = all.iter().position(|choice| !named.is_empty() && choice.id == named).unwrap_or(0);
    all[chosen].chosen = true;
    all
}

/// The audience of a video, and the viewer's options to change it.
pub(super) async fn audience(
    state: &AppState,
    viewer: Viewer,
    video: &VideoRow,
) -> Result<AudienceView, ApiError> {
    let (groups, is_public) =
        (state.catalogue.groups_of_video(video)?, state.catalogue.visibility(video)? == Visibility::Public);
    let shown = groups.iter().filter(|group| state.visibility.shows_group(viewer, group));
    let names: Vec<_> = shown.filter_map(|group| group_mark(state, group)).map(|mark| mark.name).collect();
    let (short, sentence): (String, String) = match names.is_empty() {
        _ if is_public => (tr("audience-public").into(), tr("audience-public-long").into()),
        true => (tr("audience-private").into(), tr("audience-private-long").into()),
        false => {
            (tr("audience-group").into(), tr("audience-group-long").with("names", names.join(", ")).into())
        }
    };
    let mut changes = Vec::new();
    if viewer.is(Rank::Admin) && !state.catalogue.captures.own(video)?.is_empty() {
        if !state.sharing.public_groups_of(video)?.is_empty() {
            changes.push(("private".to_owned(), tr("audience-withdraw").into()));
        }
        for view in state.memberships.joined_groups().await.iter().filter(|view| !groups.contains(&view.id)) {
            let label = if view.group.public { tr("audience-add-public") } else { tr("audience-add") };
            changes.push((view.id.to_string(), label.with("name", &view.name).into()));
        }
        changes.extend((!is_public).then(|| ("public".to_owned(), tr("audience-publish").into())));
    }
    Ok(AudienceView { is_public, short, sentence, changes })
}

async fn render(state: &AppState, headers: &HeaderMap, done: Option<String>) -> PageResult {
    let content = state.sharing.public_content().await?;
    let videos = content.personal.iter().take(MAX_NAMED).filter_map(|id| state.catalogue.video(id).ok()?);
    let row =
        |video: VideoRow| SafetyRow { href: watch_path(&video), title: video.title, ..SafetyRow::default() };
    let new_videos = match state.jobs.audience().publishes() {
        Publish::Nothing => tr("sharing-new-nothing"),
        Publish::PublicVideos => tr("sharing-new-public"),
        Publish::Everything => tr("sharing-new-everything"),
    };
    let page = SharingPage {
        frame: page_frame(state, headers),
        done,
        videos: content.archived as u64,
        personal: content.personal.len() as u64,
        requests: content.requests.len() as u64,
        examples: videos.map(row).collect(),
        all_href: format!("/search?group={}", state.feeds.home()),
        new_videos: new_videos.into(),
        needs_review: state.sharing.needs_review()?,
    };
    show(horahora_web::sharing(&page))
}
