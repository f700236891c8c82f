//! The videos that strangers can see, and the choice of an audience in other pages.

use axum::{Form, http::HeaderMap};
use horahora_accounts::Rank;
use horahora_archive::{
    audience::{Audience, FileAudience, Protection},
    sharing::{DownloadOfOthers, Retraction, Sharing},
};
use horahora_ledger::{
    feeds::Feeds,
    groups::{Groups, Visibility},
};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_system::settings::Publish;
use horahora_user_actions::services::{
    names::Names,
    video_records::VideoRecords,
    visibility::{Viewer, VisibilityRules, VisibleVideo},
};
use horahora_web::{
    AudienceView, GroupChoice, MessagePage, OfferedVideo, PublicVideos, PublishPage, ShareOffer, SharedGroup,
    StateView, Text, VideosOfOthers, tr,
};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        file_audiences::FileAudiences,
        health::Health,
        memberships::{Memberships, ONLY_ME, household_label},
        public_count::PublicCount,
        publishing::Publishing,
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
        viewer::PathVideo,
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    group_mark,
    measures::MeasuresQuery,
    people::{PeopleOverview, people_page},
    redirect,
    selection::views::some_videos,
    show, watch_path,
};

/// Number of videos in one offer. The next ones appear after its answer.
const OFFERED_AT_ONCE: usize = 50;

/// `GET /sharing`
pub(crate) async fn page() -> PageResult {
    redirect("/people#public")
}

#[derive(Debug, Default)]
struct Decision {
    action: String,
    /// The new default for links, or the group of an offer.
    group: String,
    /// The videos that an offer has listed.
    shown: Vec<VideoId>,
    /// The ticked ones among them.
    videos: Vec<VideoId>,
}

impl Decision {
    fn of(fields: Vec<(String, String)>) -> Self {
        let mut decision = Self::default();
        for (name, value) in fields {
            match name.as_str() {
                "do" => decision.action = value,
                "group" => decision.group = value,
                "shown" => decision.shown.extend(value.parse().ok()),
                "video" => decision.videos.extend(value.parse().ok()),
                _ => {}
            }
        }
        decision
    }
}

/// `POST /sharing`
pub(crate) async fn withdraw(
    health: Service<Health>,
    memberships: Service<Memberships>,
    publishing: Service<Publishing>,
    sharing: Service<Sharing>,
    people_overview: PeopleOverview,
    Visit { headers, .. }: Visit,
    Form(fields): Form<Vec<(String, String)>>,
) -> PageResult {
    let decision = Decision::of(fields);
    if decision.action == "links" {
        memberships.set_link_default(&decision.group).await?;
        return redirect("/people#public");
    }
    if matches!(decision.action.as_str(), "share" | "keep-at-home") {
        let group = memberships.group(&decision.group)?.id;
        if decision.action == "share" {
            sharing.answer_offer(group, &decision.videos, true).await?;
        }
        // An unticked video would otherwise return ticked.
        sharing.answer_offer(group, &decision.shown, false).await?;
        return redirect("/people#public");
    }
    if matches!(decision.action.as_str(), "take-back" | "keep-shared") {
        sharing.answer_take_back(decision.action == "take-back").await?;
        return redirect("/people#public");
    }
    if matches!(decision.action.as_str(), "withdraw-links" | "keep-others") {
        sharing.answer_downloads_of_others(decision.action == "withdraw-links").await?;
        return redirect("/people#public");
    }
    if decision.action == "resume" {
        sharing.public_pause().end()?;
        health.stop_waiting()?;
        return redirect("/people#public");
    }
    if decision.action == "stop-waiting" {
        health.stop_waiting()?;
        return redirect("/overview");
    }
    if decision.action == "accept-gaps" {
        health.accept_gaps()?;
        return redirect("/overview");
    }
    if !matches!(decision.action.as_str(), "all" | "personal") {
        sharing.mark_reviewed()?;
        return redirect("/");
    }
    let videos = publishing.withdraw_all(decision.action == "personal").await?;
    let mut page = people_page(&people_overview, &headers, &MeasuresQuery::default()).await?;
    if let Some(public) = &mut page.public {
        public.done = Some(tr("sharing-withdrawn").with("n", videos).into());
    }
    show(horahora_web::people(&page))
}

#[derive(Debug, Deserialize)]
pub(crate) struct AudienceForm {
    group: String,
    /// Whether the user has confirmed that a personal video becomes public.
    #[serde(default)]
    confirmed: bool,
}

horahora_web_services::services! {
    /// Changes who can see a video.
    pub(crate) struct AudienceChange {
        audience: Service<Audience>,
        groups: Service<Groups>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        publishing: Service<Publishing>,
        frames: Frames,
    }
}

/// `POST /watch/{video}/visibility`
pub(crate) async fn change(
    services: AudienceChange,
    Visit { headers, .. }: Visit,
    PathVideo(video): PathVideo,
    Form(form): Form<AudienceForm>,
) -> PageResult {
    let records = services.audience.records();
    let group = services.memberships.destination_of_files(&form.group)?;
    let publishes = group.is_some_and(|group| services.groups.is_public(&group));
    let is_personal =
        records.facts(&video.id)?.is_personal || records.protection(&video.id)? == Protection::OnlyMe;
    if publishes && is_personal && !form.confirmed {
        let frame = page_frame(&services.frames, &headers);
        let page =
            PublishPage { frame, title: video.title.clone(), href: watch_path(&video), group: form.group };
        return show(horahora_web::publish(&page));
    }
    let change = services.publishing.set_audience(&video, &form.group).await?;
    if change.offline_members.is_empty() {
        return redirect(&watch_path(&video));
    }
    show(horahora_web::message(&MessagePage {
        frame: page_frame(&services.frames, &headers),
        title: tr("audience-take-back-waits").into(),
        message: tr("audience-offline-members")
            .with("names", services.names.nodes(&change.offline_members))
            .into(),
        action: Some((tr("audience-back").into(), watch_path(&video))),
        state: StateView::of("waiting"),
        again: None,
    }))
}

/// The audiences for the select field of a form for links or for `files`. `named` is preselected, or else the default.
pub(super) async fn choices(
    audience: &Audience,
    memberships: &Memberships,
    named: Option<&str>,
    files: bool,
) -> Vec<GroupChoice> {
    let mut all = Vec::new();
    for view in memberships.joined_groups().await {
        let label =
            if view.group.public { tr("audience-public-group") } else { tr("audience-private-group") };
        all.push(choice(&view.id.to_string(), label.with("name", &view.name), view.group.public));
    }
    let without_group = node_choices(audience.publishes(), files, memberships.household_label());
    let unnamed = without_group[0].id.clone();
    all.extend(without_group);
    all.extend(files.then(|| choice(ONLY_ME, tr("audience-only-me"), false)));
    let default = match audience.link_default().group().unwrap_or(Some(audience.local())) {
        None => unnamed,
        Some(group) if group == audience.local() => "private".to_owned(),
        Some(group) => group.to_string(),
    };
    let position = |name: &str| all.iter().position(|choice| choice.id == name);
    let chosen = named.and_then(position).or_else(|| position(&default)).unwrap_or(0);
    all[chosen].chosen = true;
    // A public group already reaches everybody.
    let is_for_node = |choice: &GroupChoice| matches!(choice.id.as_str(), "" | "public");
    if all.iter().any(|choice| choice.public && !is_for_node(choice)) {
        all.retain(|choice| choice.chosen || !is_for_node(choice));
        if let Some(public) = all.iter_mut().find(|choice| choice.id == "public") {
            public.label = tr("audience-everybody-no-group").into();
        }
    }
    all
}

/// The audiences that need no group.
fn node_choices(publish: Publish, files: bool, household: Text) -> Vec<GroupChoice> {
    let household = choice("private", household, false);
    let public = choice("public", tr("audience-everybody"), true);
    match publish {
        Publish::Everything if !files => vec![public, household],
        Publish::PublicVideos if !files => vec![choice("", tr("audience-if-public"), true), household],
        // With `PublicVideos`, an empty choice would publish the files of a folder that are public on their site.
        _ => vec![household, public],
    }
}

fn choice(id: &str, label: Text, public: bool) -> GroupChoice {
    GroupChoice { id: id.to_owned(), label: label.into(), public, chosen: false }
}

/// The audience of a video in one word, unless everybody can see it.
pub(super) fn private_audience(
    groups: &Groups,
    video_records: &VideoRecords,
    video: &VisibleVideo,
) -> Result<Option<Text>, ApiError> {
    Ok(match video_records.visibility(video)? {
        Visibility::Public => None,
        Visibility::Owner => Some(tr("audience-owner")),
        _ if video_records.groups(video)? == [groups.local()] => Some(household_label(groups)),
        _ => Some(tr("audience-group")),
    })
}

horahora_web_services::services! {
    /// Says who can see a video, and offers other audiences.
    pub(crate) struct AudienceMenu {
        audience: Service<Audience>,
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        publishing: Service<Publishing>,
        sharing: Service<Sharing>,
        video_records: Service<VideoRecords>,
        visibility: Service<VisibilityRules>,
    }
}

/// The audience of a video, and the viewer's options to change it.
pub(super) async fn audience(
    services: &AudienceMenu,
    viewer: Viewer,
    video: &VisibleVideo,
) -> Result<AudienceView, ApiError> {
    let groups = services.video_records.groups(video)?;
    let is_public = services.video_records.visibility(video)? == Visibility::Public;
    let shown = groups.iter().filter(|group| services.visibility.shows_group(viewer, group));
    let names: Vec<_> = shown
        .filter_map(|group| group_mark(&services.feeds, &services.groups, group))
        .map(|mark| mark.name)
        .collect();
    let local = services.groups.local();
    let is_limited = services.video_records.visibility(video)? == Visibility::Owner;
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
        (household_label(&services.groups).into(), tr("audience-private-long").into())
    };
    let mut changes = Vec::new();
    let mut note = None;
    let mut withdrawal = None;
    if viewer.is(Rank::Admin) && services.video_records.has_own_capture(video)? {
        if let Some(reason) = services.publishing.stays_public(video, Retraction::MakePrivate)? {
            note = Some(reason.into());
        } else if !services.sharing.groups_to_take_back(video)?.is_empty() {
            withdrawal = Some(tr("audience-take-back").into());
            note = Some(tr("audience-take-back-limits").into());
        } else if !services.sharing.public_groups_of(video)?.is_empty() {
            withdrawal = Some(tr("audience-withdraw").into());
            note = Some(tr("sharing-limits").into());
        } else if is_in_group && !is_public {
            note = Some(tr("audience-stays").into());
            // A group without other members has nothing to take back.
            if !services.video_records.has_other_members(video)?
                && services.audience.records().facts(&video.id)?.is_personal
            {
                note = None;
                changes.push(("private".to_owned(), tr("audience-show-to-node").into()));
            }
        }
        if services.audience.records().facts(&video.id)?.limit.is_some() {
            note = Some(tr("audience-moved").into());
        }
        let holders = services.sharing.remaining_holders(video)?;
        if !is_public && services.audience.records().is_in_former_group(video)? {
            let warning = String::from(tr("audience-former-group"));
            // The dialog of a withdrawal from another group needs its own note too.
            let limits = note.filter(|_| withdrawal.is_some());
            note = Some(limits.into_iter().chain([warning]).collect::<Vec<_>>().join(" "));
        } else if !holders.is_empty() {
            note = Some(tr("audience-holders").with("names", services.names.nodes(&holders)).into());
        }
        if is_limited {
            changes.push(("private".to_owned(), tr("audience-show-to-node").into()));
        } else if !is_in_group {
            changes.push((ONLY_ME.to_owned(), tr("audience-limit").into()));
        }
        let joined = services.memberships.joined_groups().await;
        for view in joined.iter().filter(|view| !groups.contains(&view.id) && !video.is_rejected_in(&view.id))
        {
            let label = if view.group.public { tr("audience-add-public") } else { tr("audience-add") };
            changes.push((view.id.to_string(), label.with("name", &view.name).into()));
        }
        let needs_own_group = !is_public && !joined.iter().any(|view| view.group.public);
        changes.extend(needs_own_group.then(|| ("public".to_owned(), tr("audience-publish").into())));
    }
    let view = AudienceView { is_public, is_restricted: false, short, sentence, note, changes, withdrawal };
    Ok(crate::restrictions::narrow(view, services.visibility.restriction(video)?))
}

horahora_web_services::services! {
    /// Describes what strangers can see.
    pub(crate) struct PublicSummary {
        audience: Service<Audience>,
        auth: Service<Auth>,
        feeds: Service<Feeds>,
        file_audiences: Service<FileAudiences>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        public_count: Service<PublicCount>,
        sharing: Service<Sharing>,
        visibility: Service<VisibilityRules>,
    }
}

pub(super) async fn public_videos(
    services: &PublicSummary,
    headers: &HeaderMap,
) -> Result<PublicVideos, ApiError> {
    let (content, is_current) = services.public_count.content().await?;
    let groups = content.groups.iter().map(|(id, counted)| {
        let audience = services.audience.of_group(*id);
        SharedGroup {
            audience: services.file_audiences.label(audience).into(),
            is_public: matches!(audience, FileAudience::Everybody(_)),
            videos: counted.videos,
            personal: counted.personal,
            requests: counted.requests,
            href: format!("/search?group={id}"),
        }
    });
    let mut link_choices = choices(&services.audience, &services.memberships, None, false).await;
    // As a default, the node's own public group gets only what its setting allows.
    link_choices
        .retain(|choice| choice.id != "public" || services.audience.publishes() == Publish::Everything);
    let files = services.file_audiences.choose("").await?.audience;
    let open = services.sharing.questions()?;
    Ok(PublicVideos {
        done: None,
        is_counting: !is_current,
        videos: content.archived as u64,
        personal: content.personal.len() as u64,
        requests: content.requests.len() as u64,
        examples: some_videos(&services.auth, &services.visibility, headers, content.personal.iter()),
        all_href: format!("/search?group={}", services.feeds.home()),
        groups: groups.collect(),
        shared_by_default: some_videos(
            &services.auth,
            &services.visibility,
            headers,
            open.shared_by_default.iter(),
        ),
        shared_by_others: videos_of_others(services, headers, &open.shared_by_others),
        offers: open
            .kept_at_home
            .iter()
            .map(|(group, videos)| offer(services, headers, *group, videos))
            .collect(),
        link_choices,
        file_audience: services.file_audiences.label(files).into(),
        is_paused: services.sharing.public_pause().is_on(),
        needs_review: services.sharing.needs_review()?,
    })
}

fn offer(services: &PublicSummary, headers: &HeaderMap, group: GroupId, videos: &[VideoId]) -> ShareOffer {
    let viewer = services.auth.viewer(headers);
    let rows = videos.iter().filter_map(|id| services.visibility.video(viewer, id).ok()?);
    let shown = rows.take(OFFERED_AT_ONCE).map(|row| offered(&row));
    ShareOffer {
        group: group.to_string(),
        audience: services.file_audiences.label(services.audience.of_group(group)).into(),
        videos: shown.collect(),
        total: videos.len(),
    }
}

fn videos_of_others(
    services: &PublicSummary,
    headers: &HeaderMap,
    all: &[DownloadOfOthers],
) -> VideosOfOthers {
    let viewer = services.auth.viewer(headers);
    let rows = all.iter().filter_map(|download| {
        let video = services.visibility.video(viewer, &download.video).ok()??;
        let step = if download.is_kept {
            tr("sharing-by-others-kept")
        } else if download.links.is_empty() {
            tr("sharing-by-others-ask")
        } else {
            tr("sharing-by-others-link")
        };
        Some((offered(&video), step.with("names", services.names.nodes(&download.nodes)).to_string()))
    });
    VideosOfOthers {
        videos: rows.take(OFFERED_AT_ONCE).collect(),
        total: all.len(),
        has_links: all.iter().any(|download| !download.links.is_empty()),
    }
}

pub(super) fn offered(video: &VisibleVideo) -> OfferedVideo {
    OfferedVideo {
        id: video.id.to_string(),
        href: watch_path(video),
        title: if video.title.is_empty() { video.id.to_string() } else { video.title.clone() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn household_always_marks_its_videos() {
        for publish in [Publish::Nothing, Publish::PublicVideos, Publish::Everything] {
            for files in [false, true] {
                let all = node_choices(publish, files, tr("audience-private"));
                let household: Vec<_> = all.iter().filter(|choice| !choice.public).collect();
                assert_eq!((all.len(), household.len()), (2, 1));
                assert_eq!((household[0].id.as_str(), household[0].label.as_str()), ("private", "Household"));
            }
        }
    }
}
