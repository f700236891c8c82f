//! The videos that strangers can see, and the choice of an audience in other pages.

use axum::{Form, extract::State, http::HeaderMap};
use horahora_accounts::Rank;
use horahora_app::services::visibility::{Viewer, VisibleVideo};
use horahora_archive::audience::Protection;
use horahora_http::{
    error::ApiError,
    services::{memberships::ONLY_ME, publishing::NewAudience},
    state::{AppState, Shared, viewer::PathVideo},
};
use horahora_ledger::groups::Visibility;
use horahora_system::settings::Publish;
use horahora_web::{AudienceView, GroupChoice, PublicVideos, Text, tr};
use serde::Deserialize;

use crate::{
    PageResult, extract::Visit, group_mark, measures::MeasuresQuery, people::people_page, redirect,
    selection::views::some_videos, show, watch_path,
};

/// `GET /sharing`
pub(crate) async fn page() -> PageResult {
    redirect("/people#public")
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
    if decision.action == "resume" {
        state.sharing.public_pause().end()?;
        return redirect("/people#public");
    }
    if !matches!(decision.action.as_str(), "all" | "personal") {
        state.sharing.mark_reviewed()?;
        return redirect("/");
    }
    let videos = state.publishing.withdraw_all(decision.action == "personal").await?;
    let mut page = people_page(&state, &headers, &MeasuresQuery::default()).await?;
    if let Some(public) = &mut page.public {
        public.done = Some(tr("sharing-withdrawn").with("n", videos).into());
    }
    show(horahora_web::people(&page))
}

/// `POST /watch/{video}/visibility`
pub(crate) async fn change(
    State(state): Shared,
    PathVideo(video): PathVideo,
    Form(chosen): Form<NewAudience>,
) -> PageResult {
    state.publishing.set_audience(&video, &chosen.group).await?;
    redirect(&watch_path(&video))
}

/// The audiences for the select field of a form for links or for `files`. `named` is preselected, or else the default.
pub(super) async fn choices(state: &AppState, named: Option<&str>, files: bool) -> Vec<GroupChoice> {
    let mut all = Vec::new();
    for view in state.memberships.joined_groups().await {
        let label =
            if view.group.public { tr("audience-public-group") } else { tr("audience-private-group") };
        all.push(choice(&view.id.to_string(), label.with("name", &view.name), view.group.public));
    }
    let has_default = !all.is_empty() || named == Some("private");
    all.extend(node_choices(state.audience.publishes(), has_default, files));
    all.extend(files.then(|| choice(ONLY_ME, tr("audience-only-me"), false)));
    let chosen = all.iter().position(|choice| Some(choice.id.as_str()) == named).unwrap_or(0);
    all[chosen].chosen = true;
    all
}

/// The audiences that need no group. Without `has_default`, the first one is preselected.
fn node_choices(publish: Publish, has_default: bool, files: bool) -> Vec<GroupChoice> {
    let household = |id| choice(id, tr("audience-only-node"), false);
    let public = choice("public", tr("audience-everybody"), true);
    match publish {
        Publish::Everything => vec![public, household("private")],
        Publish::PublicVideos if !files => {
            vec![choice("", tr("audience-if-public"), true), household("private")]
        }
        // A preselected "private" would mark every video, although the user chose nothing.
        Publish::Nothing if !has_default => {
            vec![household(""), choice("private", tr("audience-marked-choice"), false), public]
        }
        // With `PublicVideos`, an empty choice would publish the files of a folder that are public on their site.
        Publish::PublicVideos | Publish::Nothing => vec![household("private"), public],
    }
}

fn choice(id: &str, label: Text, public: bool) -> GroupChoice {
    GroupChoice { id: id.to_owned(), label: label.into(), public, chosen: false }
}

/// The audience of a video, and the viewer's options to change it.
pub(super) async fn audience(
    state: &AppState,
    viewer: Viewer,
    video: &VisibleVideo,
) -> Result<AudienceView, ApiError> {
    let (groups, is_public) =
        (state.video_records.groups(video)?, state.video_records.visibility(video)? == Visibility::Public);
    let shown = groups.iter().filter(|group| state.visibility.shows_group(viewer, group));
    let names: Vec<_> = shown.filter_map(|group| group_mark(state, group)).map(|mark| mark.name).collect();
    let local = state.groups.local();
    let is_limited = state.video_records.visibility(video)? == Visibility::Owner;
    let is_in_group = groups.iter().any(|group| *group != local);
    let (short, sentence): (String, String) = if is_public {
        (tr("audience-public").into(), tr("audience-public-long").into())
    } else if is_limited {
        (tr("audience-owner").into(), tr("audience-owner-long").into())
    } else if is_in_group {
        let short = tr("audience-group");
        let named = tr("audience-group-long").with("names", names.join(", "));
        (short.into(), if names.is_empty() { tr("audience-group-unnamed") } else { named }.into())
    } else {
        (tr("audience-private").into(), tr("audience-private-long").into())
    };
    let (mut changes, mut note, mut withdrawal) = (Vec::new(), None, None);
    if viewer.is(Rank::Admin) && state.video_records.has_own_capture(video)? {
        let protection = state.audience.records().protection(&video.id)?;
        if state.sharing.can_take_back(video)? {
            withdrawal = Some(tr("audience-take-back").into());
            note = Some(tr("audience-take-back-limits").into());
        } else if !state.sharing.public_groups_of(video)?.is_empty() {
            withdrawal = Some(tr("audience-withdraw").into());
            note = Some(tr("sharing-limits").into());
        } else if protection >= Protection::MarkedPrivate {
            note = Some(tr("audience-marked").into());
        } else if !is_in_group || protection == Protection::Personal {
            changes.push(("private".to_owned(), tr("audience-mark").into()));
        }
        if is_limited {
            changes.push(("private".to_owned(), tr("audience-show-to-node").into()));
        } else if !is_in_group {
            changes.push((ONLY_ME.to_owned(), tr("audience-limit").into()));
        }
        for view in state.memberships.joined_groups().await.iter().filter(|view| !groups.contains(&view.id)) {
            let label = if view.group.public { tr("audience-add-public") } else { tr("audience-add") };
            changes.push((view.id.to_string(), label.with("name", &view.name).into()));
        }
        changes.extend((!is_public).then(|| ("public".to_owned(), tr("audience-publish").into())));
    }
    Ok(AudienceView { is_public, short, sentence, note, changes, withdrawal })
}

pub(super) async fn public_videos(state: &AppState, headers: &HeaderMap) -> Result<PublicVideos, ApiError> {
    let (content, is_current) = state.public_count.content().await?;
    let new_videos = match state.audience.publishes() {
        Publish::Nothing => tr("sharing-new-nothing"),
        Publish::PublicVideos => tr("sharing-new-public"),
        Publish::Everything => tr("sharing-new-everything"),
    };
    Ok(PublicVideos {
        done: None,
        is_counting: !is_current,
        videos: content.archived as u64,
        personal: content.personal.len() as u64,
        requests: content.requests.len() as u64,
        examples: some_videos(state, headers, content.personal.iter()),
        all_href: format!("/search?group={}", state.feeds.home()),
        new_videos: new_videos.into(),
        is_paused: state.sharing.public_pause().is_on(),
        needs_review: state.sharing.needs_review()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_choice_reads_household_and_publishes_nothing() {
        for publish in [Publish::Nothing, Publish::PublicVideos, Publish::Everything] {
            for (has_default, files) in [(false, false), (false, true), (true, false), (true, true)] {
                let all = node_choices(publish, has_default, files);
                assert_eq!(all.iter().filter(|choice| choice.label.contains("Household")).count(), 1);
                assert!(all.iter().any(|choice| choice.id == "private"));
                let mut defaults = all.iter().filter(|choice| choice.id.is_empty());
                assert!(defaults.all(|choice| choice.public == (publish != Publish::Nothing)));
            }
        }
    }
}
