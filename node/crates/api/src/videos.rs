//! Videos: details, copies on this node, checks of the original site, and re-encoding.

use axum::{Json, extract::Query, http::StatusCode};
use horahora_accounts::Rank;
use horahora_archive::{
    jobs::Jobs,
    requests::Requests,
    safety::{Assessment, List, Safety, SafetyState, VersionCopies},
};
use horahora_ledger::{
    catalogue::Footprint, events::Events, groups::Groups, in_progress::CapturesInProgress, reuse::Freshness,
};
use horahora_plan::{Action, Plan};
use horahora_protocol::{
    Cid, NodeKey,
    manifest::{self, Manifest, MediaKind},
    missing,
};
use horahora_replication::copies::Planner;
use horahora_storage::tables::CaptureRow;
use horahora_subtitles::texts;
use horahora_system::{secrets, tracking};
use horahora_user_actions::services::{
    video_records::VideoRecords,
    visibility::{Viewer, VisibilityRules, VisibleVideo},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::without_folders,
    params::{Paging, cursor_text},
    services::{
        browsing::Browsing,
        copies::{self, Copies},
        decisions::Decisions,
        media_files::MediaFiles,
        missing_parts::{Missing, MissingParts, reason},
        video_details::{NewDetails, VideoDetails},
        videos::Videos,
    },
    state::viewer::{CurrentViewer, PathVideo},
};

use crate::{
    jobs::job_response,
    safety::SafetyFilter,
    sharing::visibility_name,
    types::{
        Id, Page,
        videos::{
            Capture, CaptureInfo, CaptureOrigin, Chapter, CopyPlan, FurtherDetails, Holder, Loudness,
            MissingPart, Recheck, Recipe, Rendition, Storyboard, Video, VideoContent, VideoInFull,
        },
    },
};

pub(crate) async fn videos(
    copies: Service<Copies>,
    videos: Service<Videos>,
    views: VideoViews,
    CurrentViewer(viewer): CurrentViewer,
    Query(query): Query<Paging>,
    Query(filter): Query<SafetyFilter>,
) -> Result<Json<Page<Video>>, ApiError> {
    let (after, limit) = query.read()?;
    let (rows, next) = match filter.read()? {
        Some(safety) => {
            let lists = (vec![List::State(safety), List::Uncounted(safety)], Freshness::Latest);
            copies
                .videos_where(viewer, lists, after, limit, move |_, _, found| state_of(found) == Some(safety))
                .await?
        }
        None => videos.page(viewer, after.as_deref(), limit)?,
    };
    Ok(Json(Page { items: videos_for(&views, viewer, &rows)?, next: next.as_deref().map(cursor_text) }))
}

horahora_web_services::services! {
    /// Describes a video with its captures and copies.
    pub(crate) struct FullVideoViews {
        donations: Service<horahora_web_services::services::donations::Donations>,
        copies: Service<Copies>,
        decisions: Service<Decisions>,
        events: Service<Events>,
        jobs: Service<Jobs>,
        key: Service<NodeKey>,
        missing: MissingParts,
        planner: Service<Planner>,
        video_records: Service<VideoRecords>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
    }
}

pub(crate) async fn video(
    full: FullVideoViews,
    views: VideoViews,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(row): PathVideo,
) -> Result<Json<VideoInFull>, ApiError> {
    let row = full.videos.available_version(viewer, row).await?;
    // Count the stored blobs first. The next step may fetch the manifest, and then blobs shared with other videos would count
    // as well.
    let video = video_for(&views, viewer, &row)?;
    let shown = full.videos.capture(&row).await?;
    let manifest = shown.manifest.map(|(_, manifest)| manifest);
    let mut captures = Vec::new();
    if let Some((cid, capture)) = &shown.capture {
        let origin = manifest.as_deref().map(origin).unwrap_or_default();
        captures.push(CaptureInfo { capture: capture_for(&full.key, cid, capture), origin: Some(origin) });
    }
    for (cid, capture) in full.visibility.further_captures(viewer, &row)? {
        captures.push(CaptureInfo { capture: capture_for(&full.key, &cid, &capture), origin: None });
    }
    let told = manifest.as_deref().filter(|_| shown.capture.is_some());
    let plan = full.planner.plan(&row)?.zip(full.copies.of_shown_version(&row)?);
    let footprint = full.video_records.footprint(&row)?.unwrap_or_default();
    let credit = full.donations.credit(viewer, &row)?;
    let kept = full.jobs.pins().job_of(&row.id)?.map(|mut job| {
        // The job may have begun with a copy that the viewer may not see.
        job.title.clone_from(&row.title);
        job_response(&full.events, &job)
    });
    let more = FurtherDetails {
        captures,
        renditions: told.iter().flat_map(|manifest| &manifest.renditions).map(rendition).collect(),
        why: full.copies.why_here(&row)?.to_string(),
        holders: holders_for(&full.copies, viewer, &row, manifest.as_deref()).await?,
        kept,
        unverified: manifest.as_deref().is_some_and(horahora_archive::lookup::is_unverified),
        donated: credit.is_some(),
        donor: credit.and_then(|credit| credit.donor),
        adult: full.decisions.adult_state(viewer, &row)?.is_adult,
        web_archive: manifest
            .as_deref()
            .and_then(horahora_archive::web_archives::source_of)
            .map(str::to_owned),
        missing_parts: missing_parts(Missing::of(&full.missing, &row)?),
        plan: plan.map(|(plan, copies)| copy_plan(&plan, &copies, footprint)),
    };
    let tags =
        told.map(|manifest| full.video_records.corrected_tags(&row, &manifest.meta.tags)).transpose()?;
    let content = told.zip(tags).map(|(manifest, tags)| content(manifest, tags));
    Ok(Json(VideoInFull { video, more, content }))
}

pub(crate) async fn correct(
    video_details: Service<VideoDetails>,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(row): PathVideo,
    Json(body): Json<NewDetails>,
) -> Result<Json<Id>, ApiError> {
    video_details.correct(viewer, &row, body).await?;
    Ok(Json(Id { id: row.id.to_string() }))
}

pub(crate) async fn look(
    jobs: Service<Jobs>,
    PathVideo(row): PathVideo,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    if !jobs.look_again(&row)? {
        let message = "This node did not download this video. Only the node that did can check the original site. If that node is no longer a member, a member that stores the video can.";
        return Err(ApiError::new(StatusCode::CONFLICT, "not-captured-here", message));
    }
    Ok((StatusCode::ACCEPTED, Json(Id { id: row.id.to_string() })))
}

pub(crate) async fn redo(
    jobs: Service<Jobs>,
    PathVideo(row): PathVideo,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    queued(jobs.redo(&row)?, row.id.to_string())
}

pub(crate) async fn prepare(
    jobs: Service<Jobs>,
    PathVideo(row): PathVideo,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    queued(jobs.prepare(&row)?, row.id.to_string())
}

fn queued(captures: usize, id: String) -> Result<(StatusCode, Json<Id>), ApiError> {
    if captures == 0 {
        let message = "This node did not archive this video. Only the node that did can re-encode it.";
        return Err(ApiError::new(StatusCode::CONFLICT, "not-captured-here", message));
    }
    Ok((StatusCode::ACCEPTED, Json(Id { id })))
}

pub(crate) async fn keep(
    videos: Service<Videos>,
    PathVideo(row): PathVideo,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    videos.keep(&row).await?;
    Ok((StatusCode::ACCEPTED, Json(Id { id: row.id.to_string() })))
}

pub(crate) async fn let_go(jobs: Service<Jobs>, PathVideo(row): PathVideo) -> Result<Json<Id>, ApiError> {
    jobs.pins().unpin(&row).await?;
    Ok(Json(Id { id: row.id.to_string() }))
}

fn missing_parts(Missing { parts, retry_at }: Missing) -> Vec<MissingPart> {
    let convert = |part: missing::MissingPart| MissingPart {
        part: part.part.name().to_owned(),
        reason: reason(&part),
        language: part.language,
        code: part.code,
        details: part.details,
        retry_at: retry_at.map(|at| at.0),
    };
    parts.into_iter().map(convert).collect()
}

fn origin(manifest: &Manifest) -> CaptureOrigin {
    CaptureOrigin {
        fetched_at: Some(manifest.fetched_at.0),
        tools: Some(manifest.tools.clone()),
        adopted: manifest.adopted.map(|cid| cid.to_string()),
    }
}

fn content(manifest: &Manifest, tags: Vec<String>) -> VideoContent {
    let chapter =
        |chapter: &manifest::Chapter| Chapter { at_ms: chapter.at_ms, title: chapter.title.clone() };
    VideoContent {
        description: manifest.meta.description.clone(),
        tags,
        original_bytes: manifest.original.iter().map(|file| file.bytes).sum(),
        subtitles: manifest.subtitles.iter().map(|track| track.lang.clone()).collect(),
        subtitles_not_shown: texts::not_shown(&manifest.subtitles).map(|number| number as u64).collect(),
        danmaku: manifest.all_danmaku().map(|(_, track)| track.lang.clone()).collect(),
        chapters: manifest.chapters.iter().map(chapter).collect(),
        storyboard: manifest.storyboard.as_ref().map(storyboard),
        looks: manifest.looks.iter().map(recheck).collect(),
    }
}

fn rendition(rendition: &manifest::Rendition) -> Rendition {
    let kind = match rendition.kind {
        MediaKind::Video => "video",
        MediaKind::Audio => "audio",
    };
    let recipe = &rendition.recipe;
    Rendition {
        id: rendition.id.clone(),
        kind: kind.to_owned(),
        codecs: rendition.codecs.clone(),
        width: rendition.width.into(),
        height: rendition.height.into(),
        channels: rendition.channels.into(),
        lang: rendition.lang.clone(),
        name: rendition.name.clone(),
        missing_ms: rendition.missing_ms,
        bandwidth: rendition.bandwidth,
        bytes: rendition.bytes,
        segments: rendition.segments.len() as u64,
        loudness: rendition.loudness.map(|sound| Loudness {
            lufs: f64::from(sound.integrated) / 100.0,
            peak_db: f64::from(sound.peak) / 100.0,
        }),
        recipe: Some(Recipe { tool: recipe.tool.clone(), args: recipe.args.clone() }),
    }
}

fn storyboard(board: &manifest::Storyboard) -> Storyboard {
    Storyboard {
        width: board.width.into(),
        height: board.height.into(),
        columns: board.columns.into(),
        rows: board.rows.into(),
        every_ms: board.every_ms,
        pictures: board.pictures.into(),
        sheets: board.sheets.len() as u64,
    }
}

fn recheck(look: &manifest::Recheck) -> Recheck {
    let info = look.info.as_ref().and_then(|file| file.chunks.first());
    Recheck {
        at: look.at.0,
        info: info.map(|chunk| chunk.cid.to_string()),
        danmaku: look.danmaku.len() as u64,
    }
}

fn capture_for(key: &NodeKey, cid: &Cid, capture: &CaptureRow) -> Capture {
    Capture {
        id: cid.to_string(),
        node: capture.by.unwrap_or(key.node_id()).to_string(),
        started_at: capture.started.0,
        revisions: capture.revisions.iter().map(ToString::to_string).collect(),
    }
}

horahora_web_services::services! {
    /// Describes videos as they appear in lists.
    pub(crate) struct VideoViews {
        search: Service<horahora_search::Search>,
        browsing: Service<Browsing>,
        groups: Service<Groups>,
        in_progress: Service<CapturesInProgress>,
        jobs: Service<Jobs>,
        media: Service<MediaFiles>,
        missing: MissingParts,
        requests: Service<Requests>,
        safety: Service<Safety>,
        video_records: Service<VideoRecords>,
        visibility: Service<VisibilityRules>,
    }
}

/// Videos as they appear in lists.
pub(super) fn videos_for(
    views: &VideoViews,
    viewer: Viewer,
    rows: &[VisibleVideo],
) -> Result<Vec<Video>, ApiError> {
    rows.iter().map(|row| video_for(views, viewer, row)).collect()
}

/// Converts a video for a viewer. Only groups that the viewer may see are included.
fn video_for(views: &VideoViews, viewer: Viewer, row: &VisibleVideo) -> Result<Video, ApiError> {
    let held = held(&views.jobs, &views.video_records, row)?;
    let mut groups = views.video_records.groups(row)?;
    groups.retain(|group| *group != views.groups.local() && views.visibility.shows_group(viewer, group));
    let growing = |capture: &Cid| held == "part" || views.in_progress.elsewhere(capture).is_some();
    let live = row.capture.filter(|capture| {
        if row.manifest.is_some() { views.media.is_being_encoded(capture) } else { growing(capture) }
    });
    let counts = views.video_records.site_counts(row)?;
    let place = views.browsing.folders.places(viewer, row)?.into_iter().next();
    let shown = views.search.shown(row);
    Ok(Video {
        id: row.id.to_string(),
        title: row.title.clone(),
        creator: row.creator.clone(),
        creator_id: row.creator_id.clone(),
        shown_title: Some(shown.title).filter(|title| *title != row.title),
        shown_creator: shown
            .creator
            .map(|creator| creator.name)
            .filter(|name| Some(name) != row.creator.as_ref()),
        shown_tags: Some(shown.tags).filter(|tags| tags.as_slice() != row.site_tags()),
        duration_s: row.duration_ms as f64 / 1000.0,
        manifest: row.manifest.map(|cid| cid.to_string()),
        live: live.map(|cid| cid.to_string()),
        state: row.state,
        code: row.code,
        reason: match &row.reason {
            Some(reason) => Some(without_folders(reason)),
            None => Missing::of(&views.missing, row)?.about_formats(),
        },
        progress: views.requests.video_progress(row)?,
        held: held.to_owned(),
        deleted: views.safety.is_deleted(row)?,
        safety: views.safety.assess(row)?.as_ref().and_then(state_of).map(|state| state.name().to_owned()),
        visibility: visibility_name(&views.groups, &views.video_records, row)?.to_owned(),
        hidden: views.visibility.held_back(row)?.is_some(),
        groups: groups.iter().map(ToString::to_string).collect(),
        url: if viewer.is(Rank::Admin) { tracking::remove(&row.url) } else { secrets::hide(&row.url) }
            .into_owned(),
        added_at: row.added.0,
        published_at: row.published_at.map(|at| at.0),
        file_time: place.as_ref().map(|place| place.modified.0),
        file_path: place.map(|place| place.path),
        gone_at: row.gone.filter(|_| row.manifest.is_some()).map(|at| at.0),
        site_views: counts.views,
        site_likes: counts.likes,
        poster: row.manifest.filter(|_| row.poster).map(|cid| format!("/media/{cid}/poster.jpg")),
    })
}

/// A leftover is not part of the archive, and has no state.
fn state_of(assessment: &Assessment) -> Option<SafetyState> {
    (!assessment.is_leftover()).then(|| assessment.state())
}

fn copy_plan(plan: &Plan, copies: &VersionCopies, footprint: Footprint) -> CopyPlan {
    CopyPlan {
        copies: copies.copies() as u64,
        wanted: copies.basis.wanted as u64,
        bytes: copies.version.bytes,
        disk_bytes: footprint.disk_bytes,
        in_place_bytes: footprint.in_place_bytes,
        reasons: plan.reasons.iter().map(|reason| reason.name().to_owned()).collect(),
        action: plan.action.name().to_owned(),
        cause: if let Action::Wait(cause) = plan.action { Some(cause.name().to_owned()) } else { None },
    }
}

async fn holders_for(
    copies: &Copies,
    viewer: Viewer,
    row: &VisibleVideo,
    manifest: Option<&Manifest>,
) -> Result<Vec<Holder>, ApiError> {
    let one = |holder: copies::Holder| Holder {
        node: holder.node.to_string(),
        held: if holder.is_whole() { "whole" } else { "part" }.to_owned(),
        name: holder.name,
        blobs: holder.blobs,
        of_blobs: holder.of,
    };
    Ok(copies.holders(viewer, row, manifest).await?.into_iter().map(one).collect())
}

/// The copy on this node: `whole`, `part` or `none`.
fn held(jobs: &Jobs, video_records: &VideoRecords, row: &VisibleVideo) -> Result<&'static str, ApiError> {
    let held = row.manifest.map(|_| video_records.stored_of_shown(row)).transpose()?;
    Ok(match (held, &row.capture) {
        (Some(held), _) if held.is_whole() => "whole",
        (Some(held), _) if held.blobs > 0 || video_records.has_complete_revision(row)? => "part",
        (None, Some(capture)) if !jobs.renditions_in_progress(capture)?.is_empty() => "part",
        _ => "none",
    })
}
