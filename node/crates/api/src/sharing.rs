//! The videos that strangers can see, and changes to who sees a video.

use axum::{Json, extract::Path};
use horahora_archive::{
    audience::Audience as AudienceService,
    sharing::{GroupContent, Sharing},
};
use horahora_ledger::groups::{Groups, Visibility};
use horahora_user_actions::services::{
    names::Names,
    video_records::VideoRecords,
    visibility::{VisibilityRules, VisibleVideo},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        file_audiences::FileAudiences,
        memberships::Memberships,
        public_count::PublicCount,
        publishing::{AudienceChange, NewAudience, Publishing},
        videos::Videos,
    },
    state::viewer::CurrentViewer,
};

use crate::{
    safety::named,
    types::blocks::Rejection,
    types::safety::{
        Audience, LinkAudience, PublicContent, SharedContent, VideoOfOthers, Withdrawal, Withdrawn,
    },
};

/// Maximum number of videos that a response names.
const MAX_NAMED: usize = 50;

pub(crate) async fn show(
    known: Service<Groups>,
    names: Service<Names>,
    public_count: Service<PublicCount>,
    sharing: Service<Sharing>,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<PublicContent>, ApiError> {
    let content = public_count.exact().await?;
    let groups = content.groups.iter().filter_map(|(id, counted)| {
        let view = known.get(id)?;
        let GroupContent { videos, personal, requests } = *counted;
        Some(SharedContent {
            id: id.to_string(),
            name: view.name.clone(),
            private: !view.group.public,
            videos,
            personal,
            requests,
        })
    });
    let questions = sharing.questions()?;
    let of_others = questions.shared_by_others.iter().filter_map(|download| {
        let video = named(&visibility, viewer, [&download.video]).pop()?;
        Some(VideoOfOthers {
            id: video.id,
            title: video.title,
            downloaded_by: download.nodes.iter().map(|node| names.node(node)).collect(),
            has_link: !download.links.is_empty(),
            kept: download.is_kept,
        })
    });
    Ok(Json(PublicContent {
        shared_by_others: of_others.collect(),
        kept_at_home: named(&visibility, viewer, questions.kept_at_home.values().flatten()),
        shared_by_default: named(&visibility, viewer, &questions.shared_by_default),
        groups: groups.collect(),
        videos: content.archived as u64,
        personal: content.personal.len() as u64,
        requests: content.requests.len() as u64,
        examples: named(&visibility, viewer, content.personal.iter().take(MAX_NAMED)),
    }))
}

pub(crate) async fn link_default(
    file_audiences: Service<FileAudiences>,
    memberships: Service<Memberships>,
) -> Result<Json<LinkAudience>, ApiError> {
    let (visibility, group) = file_audiences.names(file_audiences.of_links()?);
    let goes_to_new_group = memberships.new_group_takes_links()?;
    Ok(Json(LinkAudience { goes_to_new_group, visibility: visibility.to_owned(), group }))
}

pub(crate) async fn set_link_default(
    file_audiences: Service<FileAudiences>,
    memberships: Service<Memberships>,
    Json(body): Json<NewAudience>,
) -> Result<Json<LinkAudience>, ApiError> {
    memberships.set_link_default(&body.group).await?;
    link_default(file_audiences, memberships).await
}

pub(crate) async fn withdraw(
    publishing: Service<Publishing>,
    Json(body): Json<Withdrawal>,
) -> Result<Json<Withdrawn>, ApiError> {
    Ok(Json(Withdrawn { videos: publishing.withdraw_all(body.only_personal).await? as u64 }))
}

horahora_web_services::services! {
    /// Changes who sees a video, and describes the result.
    pub(crate) struct AudienceChanger {
        audience: Service<AudienceService>,
        groups: Service<Groups>,
        names: Service<Names>,
        publishing: Service<Publishing>,
        sharing: Service<Sharing>,
        video_records: Service<VideoRecords>,
        videos: Service<Videos>,
    }
}

pub(crate) async fn set(
    changer: AudienceChanger,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
    Json(body): Json<NewAudience>,
) -> Result<Json<Audience>, ApiError> {
    let video = changer.videos.get(viewer, &id)?;
    let change = changer.publishing.set_audience(&video, &body.group).await?;
    describe(&changer, &changer.videos.get(viewer, &id)?, &change)
}

pub(crate) async fn of_video(
    changer: AudienceChanger,
    CurrentViewer(viewer): CurrentViewer,
    Path(id): Path<String>,
) -> Result<Json<Audience>, ApiError> {
    describe(&changer, &changer.videos.get(viewer, &id)?, &AudienceChange::default())
}

fn describe(
    changer: &AudienceChanger,
    video: &VisibleVideo,
    change: &AudienceChange,
) -> Result<Json<Audience>, ApiError> {
    let facts = changer.audience.records().facts(&video.id)?;
    let rejections = video.rejections().filter_map(|exclusion| {
        Some(Rejection {
            group: exclusion.decided_in.to_string(),
            group_name: changer.groups.get(&exclusion.decided_in)?.name.clone(),
            reason: exclusion.hold.reason.clone(),
            stays_at_home: exclusion.stays_at_home,
        })
    });
    Ok(Json(Audience {
        rejections: rejections.collect(),
        blocked: video
            .unseen
            .as_ref()
            .is_some_and(|hold| hold.code == horahora_storage::tables::Code::Disapproved),
        limited: facts.limit.is_some() && changer.audience.records().is_shared(&video.id)?,
        taken_back: change.is_taken_back,
        offline_members: change.offline_members.iter().map(|node| changer.names.node(node)).collect(),
        holders: changer
            .sharing
            .remaining_holders(video)?
            .iter()
            .map(|node| changer.names.node(node))
            .collect(),
        in_former_group: changer.audience.records().is_in_former_group(video)?,
        visibility: visibility_name(&changer.groups, &changer.video_records, video)?.to_owned(),
    }))
}

/// The audience of a video: `public`, `group` for the members of private groups, `private` for only this node, or `me`.
pub(crate) fn visibility_name(
    groups: &Groups,
    video_records: &VideoRecords,
    video: &VisibleVideo,
) -> Result<&'static str, ApiError> {
    let is_in_group = video_records.groups(video)?.iter().any(|group| *group != groups.local());
    Ok(match video_records.visibility(video)? {
        Visibility::Public => "public",
        Visibility::Owner => "me",
        _ if is_in_group => "group",
        _ => "private",
    })
}
