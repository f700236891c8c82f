//! The watch page of a video, with the player, the details and the stored copies.

use axum::{
    Form,
    extract::{Path, Query},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{Accounts, Rank};
use horahora_archive::{
    jobs::{Jobs, is_unpackaged},
    requests::Requests,
};
use horahora_files::corrections::has_no_site;
use horahora_ledger::{
    events::Events,
    feeds::Feeds,
    groups::Groups,
    in_progress::{CapturesInProgress, Elsewhere},
};
use horahora_net::claims::Claims;
use horahora_protocol::{
    NodeId, NodeKey,
    group::GroupId,
    manifest::{self, Manifest, MediaKind, Storyboard},
};
use horahora_storage::{
    blobs::Blobs,
    tables::{CaptureRow, JobKey, JobRow, State as JobState, VersionTag},
};
use horahora_subtitles::{danmaku::READER, track_names::track_names};
use horahora_system::{disk::size, secrets};
use horahora_user_actions::{
    comments::Community,
    moderation::{KINDS, Measures},
    services::{
        names::Names,
        video_records::VideoRecords,
        visibility::{Viewer, VisibilityRules, VisibleVideo},
    },
};
use horahora_web::{
    Chapter, Fact, GroupMark, Player, RenditionRow, StoryboardView, Talk, Track, WatchPage, tr,
};
use horahora_web_services::{
    Service,
    apps::{
        ids::ItemId,
        videos::{AppVideos, app_video},
    },
    error::ApiError,
    format::{count, date, reason_details, reason_text, step_text},
    media::is_playable,
    services::{
        decisions::Decisions,
        file_versions::FileVersions,
        finding::Finding,
        link_sharing::LinkSharing,
        listed_files::ListedFiles,
        media_files::MediaFiles,
        missing_parts::MissingParts,
        video_details::{NewDetails, VideoDetails},
        video_history::VideoHistory,
        video_links::VideoLinks,
        videos::{ShownCapture, Videos},
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
        passes::{Passes, Purpose},
        replies::Replies,
        viewer::PathVideo,
    },
};

use crate::{
    PageOptions, PageResult,
    comments::{Discussion, chosen_danmaku, talk},
    creator_path,
    deletion::{DeletionNotice, deletion},
    extract::Visit,
    following::{FollowButtons, follow_video},
    group_mark,
    holders::{self, CopyReason, HolderList, KeepButton, approves, holder_rows, reason_for_copy},
    jobs::{JobRows, job_view, rung_label},
    library::{self, is_favourite},
    library_share_links::ShareLinkOffer,
    lists::list_choices,
    measures::{governed_groups, hidden},
    redirect,
    replies::origin,
    reports::kind_words,
    share::share,
    sharing::{AudienceMenu, audience},
    show,
    watch::{
        copies::{OtherCopies, other_copies},
        files::{complete, downloads, missing, original},
        next::OtherVideos,
        queue::QueueOptions,
        risk::RiskNotice,
    },
    watch_path,
};

mod blocks;
mod contact;
mod copies;
mod corrections;
mod files;
mod first;
mod history;
mod mentions;
mod missing_parts;
mod next;
mod parts;
pub(crate) mod queue;
mod risk;

/// Danmaku files above this size in bytes usually have more comments than the page can list without scrolling.
const FEW_DANMAKU: u64 = 3_000;

horahora_web_services::services! {
    /// Finds the video of a request, and what belongs around its page.
    pub(crate) struct Watching {
        auth: Service<Auth>,
        blobs: Service<Blobs>,
        decisions: Service<Decisions>,
        file_versions: Service<FileVersions>,
        donations: Service<horahora_web_services::services::donations::Donations>,
        finding: Service<Finding>,
        link_sharing: Service<LinkSharing>,
        listed_files: Service<ListedFiles>,
        public_archives: Service<horahora_web_services::services::public_archives::PublicArchives>,
        replies: Service<Replies>,
        video_details: Service<VideoDetails>,
        video_links: Service<VideoLinks>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
        block_notice: blocks::BlockNotice,
        frames: Frames,
        other_videos: OtherVideos,
        linking: corrections::Linking,
        risk_notice: RiskNotice,
        share_link_offer: ShareLinkOffer,
        indexing: crate::share::preview::Indexing,
        video_presentation: VideoPresentation,
    }
}

/// `GET /watch/{id}`
pub(crate) async fn watch(
    services: Watching,
    Visit { headers, viewer, .. }: Visit,
    Path(id): Path<String>,
    Query(view): Query<PageOptions>,
    Query(queue): Query<QueueOptions>,
) -> PageResult {
    let row = match services.videos.get(viewer, &id) {
        Ok(row) => row,
        Err(error) if error.status == StatusCode::NOT_FOUND => {
            return crate::listed::page(
                &services.listed_files,
                &services.frames,
                &headers,
                viewer,
                &id,
                view.fragment.is_some(),
            );
        }
        Err(error) => return Err(error),
    };
    let chosen =
        view.copy.as_deref().map_or(Ok(None), |copy| services.visibility.with_capture(viewer, &row, copy))?;
    let other_copy = chosen.is_some();
    let row = match chosen {
        Some(row) => row,
        None => services.videos.available_version(viewer, row).await?,
    };
    let mut page =
        WatchPage { other_copy, ..watch_page(&services.video_presentation, &row, &headers).await? };
    risk::add(&services.risk_notice, viewer, &row, &mut page).await?;
    blocks::add(&services.block_notice, viewer, &row, &mut page)?;
    page.versions = crate::file_versions::notes(&services.file_versions, viewer, &row)?;
    next::add_list(&services.other_videos, &queue, &row, viewer, &mut page).await?;
    if view.fragment.is_none() {
        next::add_related(&services.other_videos, &row, viewer, &mut page).await?;
    }
    page.is_editable = services.video_details.check(viewer, &row).is_ok();
    page.retags_only_here = viewer.is(Rank::Moderator)
        && services.video_presentation.measures.retags_only_here(&row, viewer.is(Rank::Admin))?;
    contact::add(&services.public_archives, &row, &mut page)?;
    let adult = services.decisions.adult_state(viewer, &row)?;
    page.is_adult = adult.is_adult;
    page.may_change_adult = adult.may_change;
    page.adult_effect = crate::restrictions::adult_effect(services.visibility.adult_effect(&row)?);
    if let Some(first) = page.first.as_mut().filter(|_| view.t.is_some()) {
        first.segments.clear();
    }
    page.unverified = page.player.is_some() && services.finding.is_unverified(&row).await;
    page.donation = crate::donations::note(&services.donations, viewer, &row)?;
    page.web_archive = services.finding.web_archive(&row).await;
    let is_missing = page.player.is_none() && row.code.is_some_and(horahora_archive::lookup::is_withheld);
    if (is_missing || page.unverified) && viewer.is_insider() {
        page.find = Some(horahora_web_services::services::finding::find_path(&row.id));
    }
    page.awaits_import = viewer.is_insider() && services.listed_files.is_waiting(&row)?;
    page.talk.danmaku =
        chosen_danmaku(&services.video_presentation.discussion, viewer, &row, view.danmaku.as_deref())?;
    page.share_links = crate::library_share_links::video_menu(
        &services.auth,
        &services.link_sharing,
        &services.share_link_offer,
        &headers,
        &row,
    )?;
    if view.replies.is_some() {
        let manifest = services.videos.capture(&row).await?.manifest;
        let manifest = manifest.as_ref().map(|(_, manifest)| &**manifest);
        page.talk.origin = origin(&services.blobs, &services.replies, &row, manifest, true).await?;
    }
    corrections::add(&services.linking, viewer, &row, &mut page).await?;
    mentions::add(&services.video_links, viewer, &mut page)?;
    crate::share::preview::complete(&services.indexing, &row, &mut page)?;
    let render = if view.fragment.is_some() { horahora_web::watch_live } else { horahora_web::watch };
    show(render(&page))
}

/// `POST /watch/{id}/details`
pub(crate) async fn correct(
    video_details: Service<VideoDetails>,
    Visit { viewer, .. }: Visit,
    PathVideo(row): PathVideo,
    Form(details): Form<NewDetails>,
) -> PageResult {
    video_details.correct(viewer, &row, details).await?;
    redirect(&watch_path(&row))
}

/// `POST /watch/{id}/keep`
pub(crate) async fn keep(videos: Service<Videos>, PathVideo(row): PathVideo) -> PageResult {
    videos.keep(&row).await?;
    redirect(&watch_path(&row))
}

/// `POST /watch/{id}/let-go`
pub(crate) async fn let_go(jobs: Service<Jobs>, PathVideo(row): PathVideo) -> PageResult {
    jobs.pins().unpin(&row).await?;
    redirect(&watch_path(&row))
}

/// `POST /watch/{id}/look`
pub(crate) async fn look(jobs: Service<Jobs>, PathVideo(row): PathVideo) -> PageResult {
    jobs.look_again(&row)?;
    redirect(&watch_path(&row))
}

horahora_web_services::services! {
    /// Fills the watch page of a video.
    pub(crate) struct VideoPresentation {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        blobs: Service<Blobs>,
        claims: Service<Claims>,
        community: Service<Community>,
        events: Service<Events>,
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        in_progress: Service<CapturesInProgress>,
        jobs: Service<Jobs>,
        key: Service<NodeKey>,
        measures: Service<Measures>,
        names: Service<Names>,
        passes: Service<Passes>,
        replies: Service<Replies>,
        requests: Service<Requests>,
        corrected: Service<horahora_search::Search>,
        video_history: Service<VideoHistory>,
        video_records: Service<VideoRecords>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
        app_videos: AppVideos,
        audience_menu: AudienceMenu,
        copy_reason: CopyReason,
        deletion_notice: DeletionNotice,
        discussion: Discussion,
        follow_buttons: FollowButtons,
        frames: Frames,
        holder_list: HolderList,
        job_rows: JobRows,
        keep_button: KeepButton,
        list_menu: crate::lists::ListMenu,
        missing_parts: MissingParts,
        other_copies: OtherCopies,
        playback: Playback,
    }
}

pub(super) async fn watch_page(
    services: &VideoPresentation,
    row: &VisibleVideo,
    headers: &HeaderMap,
) -> Result<WatchPage, ApiError> {
    let mut page = uncorrected_page(services, row, headers).await?;
    corrections::apply(&services.corrected, row, &mut page);
    Ok(page)
}

async fn uncorrected_page(
    services: &VideoPresentation,
    row: &VisibleVideo,
    headers: &HeaderMap,
) -> Result<WatchPage, ApiError> {
    let VideoPresentation { blobs, in_progress, key, measures, names, replies, videos, .. } = services;
    let ShownCapture { capture, manifest } = videos.capture(row).await?;
    let shown = manifest.as_ref().map(|(cid, _)| *cid).or(row.manifest);
    let row = &row.with_manifest(shown);
    let manifest = manifest.as_ref().map(|(_, manifest)| &**manifest);
    let elsewhere = row.capture.and_then(|capture| in_progress.elsewhere(&capture));
    let elsewhere = elsewhere.filter(|_| row.manifest.is_none());
    let renditions = match (&capture, manifest) {
        (Some((cid, capture)), Some(manifest)) => rendition_rows(services, *cid, capture, manifest).await?,
        _ => Vec::new(),
    };
    let maker = capture.as_ref().and_then(|(_, capture)| capture.by).unwrap_or(key.node_id());
    let is_away = row.manifest.is_some() && manifest.is_none();
    let (reason, doing, progress) = progress(services, row, elsewhere.as_ref(), is_away.then_some(&maker))?;
    let words_only =
        manifest.is_some_and(|manifest| manifest.renditions.is_empty() && manifest.original.is_empty());
    let is_unpackaged = manifest.is_some_and(is_unpackaged) && videos.deleted(&row.id)?.is_none();
    let encoding =
        row.capture.filter(|_| is_unpackaged).and_then(|capture| in_progress.made_by(&capture, &maker));
    let reason = reason.or(is_unpackaged.then(|| unplayable_reason(key, names, &maker, encoding.is_some())));
    let reason = videos.deleted(&row.id)?.map(|_| tr("deleted-here").into()).or(reason);
    let reason = if words_only { Some(tr("watch-words-only").into()) } else { reason };
    let viewer = services.auth.viewer(headers);
    let groups = services.video_records.groups(row)?;
    let own = library::own(&row.id);
    let missing_parts = missing_parts::note(&services.missing_parts, row)?;
    let talk = talk(&services.discussion, row, headers)?;
    let audience = audience(&services.audience_menu, viewer, row).await?;
    Ok(WatchPage {
        is_home_video: has_no_site(&row.id) && !audience.is_public && maker == key.node_id(),
        audience,
        frame: page_frame(&services.frames, headers),
        id: row.id.to_string(),
        href: watch_path(row),
        title: row.title.clone(),
        state: missing_parts::state_of(row, missing_parts.as_ref(), is_unpackaged),
        missing_parts,
        details: reason_details(row.code, row.reason.as_ref())
            .filter(|_| reason == reason_text(row.code, row.reason.as_ref())),
        reason,
        progress,
        doing,
        words_only,
        is_unpackaged,
        player: match player(&services.playback, row, manifest, elsewhere.or(encoding)).await? {
            Some(player) => {
                let player = with_said(&services.auth, &services.community, player, row, headers);
                Some(with_elsewhere(services, player, row, headers).await)
            }
            None => None,
        },
        creator: row.creator.clone(),
        missing: manifest.and_then(|m| m.renditions.iter().find_map(missing)),
        gone: row.gone.filter(|_| row.manifest.is_some()).map(|at| date(at.0)),
        creator_href: creator_path(row),
        creator_url: manifest.and_then(|manifest| manifest.meta.creator.as_ref()?.url.clone()),
        published: row.published_at.map(|at| date(at.0)),
        site: row.id.site().to_owned(),
        origin_url: Some(secrets::hide(&row.url).into_owned()),
        description: manifest.map(|manifest| manifest.meta.description.clone()).unwrap_or_default(),
        tags: match manifest {
            Some(manifest) => services.video_records.corrected_tags(row, &manifest.meta.tags)?,
            None => row.tags.clone(),
        },
        renditions,
        holders: holder_rows(&services.holder_list, viewer, row, manifest).await?,
        keep: holders::keep(&services.keep_button, row, manifest)?,
        deleted: deletion(&services.deletion_notice, row)?,
        copy_reason: reason_for_copy(&services.copy_reason, row)?,
        facts: match manifest {
            Some(manifest) => facts(services, row, manifest, &maker, viewer)?,
            None => Vec::new(),
        },
        history: history::history(&services.video_history, viewer, row, manifest).await?,
        look: services.video_records.has_own_capture(row)? && row.url.starts_with("http"),
        stands_in: services.jobs.stands_in_for_author(row)?,
        downloads: manifest.map(|manifest| downloads(row, manifest)).unwrap_or_default(),
        groups: group_marks(services, viewer, &groups),
        share: share(row, manifest, headers),
        talk: Talk { origin: origin(blobs, replies, row, manifest, false).await?, ..talk },
        hidden: measures.in_effect().of_video(row)?.map(|measure| hidden(&services.groups, videos, &measure)),
        governed_groups: governed_groups(&services.groups, measures, viewer, &groups),
        unseen: row.unseen.as_ref().and_then(|hold| reason_text(Some(hold.code), Some(&hold.reason))),
        approver: groups.iter().find(|group| approves(&services.groups, group)).map(ToString::to_string),
        favourite: is_favourite(&services.accounts, &services.auth, row, headers)?,
        lists: list_choices(&services.list_menu, row, headers)?,
        wrongs: KINDS.iter().map(|(kind, _)| ((*kind).to_owned(), kind_words(kind))).collect(),
        first: manifest
            .zip(row.manifest)
            .and_then(|(manifest, cid)| first::first(&format!("/media/{cid}"), manifest, own.left_s == 0.0)),
        own,
        follow: follow_video(&services.follow_buttons, headers, row)?,
        download: manifest.and_then(|manifest| download_path(row, manifest)),
        ..WatchPage::default()
    })
}

fn group_marks(services: &VideoPresentation, viewer: Viewer, groups: &[GroupId]) -> Vec<GroupMark> {
    let shown = groups.iter().filter(|group| services.visibility.shows_group(viewer, group));
    shown.filter_map(|group| group_mark(&services.feeds, &services.groups, group)).collect()
}

fn download_path(row: &VisibleVideo, manifest: &Manifest) -> Option<String> {
    row.manifest.filter(|_| !manifest.original.is_empty()).map(|cid| format!("/media/{cid}/download"))
}

/// Why the video cannot be played or is not complete, the current step, and the progress from 0 to 1. `away` is the node that
/// archived the video, if no connected node has it.
fn progress(
    services: &VideoPresentation,
    row: &VisibleVideo,
    elsewhere: Option<&Elsewhere>,
    away: Option<&NodeId>,
) -> Result<(Option<String>, String, Option<f64>), ApiError> {
    if let Some(made) = elsewhere {
        let percent = format!("{:.0}", made.progress * 100.0);
        let doing = tr("watch-makes").with("name", services.names.node(&made.node)).with("percent", percent);
        return Ok((None, doing.into(), Some(made.progress)));
    }
    if let Some(maker) = away {
        let who = services.names.node(maker);
        return Ok((Some(tr("watch-no-holder").with("who", who).into()), String::new(), None));
    }
    let job: Option<JobRow> = services.jobs.queue().get(&JobKey::Capture { video: row.id.clone() })?;
    let now = job.and_then(|job| services.events.of(&job.key.text()));
    let progress = (!row.state.ended()).then(|| services.requests.video_progress(row)).transpose()?;
    let reason = reason_text(row.code, row.reason.as_ref());
    Ok((reason, now.map(|now| step_text(&now.step)).unwrap_or_default(), progress))
}

/// Why a capture has no renditions. Only its maker knows the cause of a failure.
fn unplayable_reason(key: &NodeKey, names: &Names, maker: &NodeId, is_encoding: bool) -> String {
    match (is_encoding, *maker == key.node_id()) {
        (true, _) => tr("reason-awaits-encoding").into(),
        (false, true) => tr("reason-unplayable").into(),
        (false, false) => tr("watch-awaits-maker").with("who", names.node(maker)).into(),
    }
}

/// Adds the address of the users' danmaku, if there are any or the viewer can write some.
fn with_said(
    auth: &Auth,
    community: &Community,
    player: Player,
    row: &VisibleVideo,
    headers: &HeaderMap,
) -> Player {
    let some = community.tally(&row.id).is_ok_and(|tally| tally.danmaku > 0);
    let said = some || auth.who(headers).person.is_some();
    let user_danmaku = said.then(|| format!("/api/v1/videos/{}/danmaku", row.id.in_path()));
    Player { user_danmaku, has_user_danmaku: some, ..player }
}

/// Adds an address with which a television can play the video. It has no session, so the address contains a pass. It is
/// relative, because a reverse proxy can serve the node below a path.
async fn with_elsewhere(
    services: &VideoPresentation,
    player: Player,
    row: &VisibleVideo,
    headers: &HeaderMap,
) -> Player {
    let (id, who) = (ItemId::of_video(&row.id).to_string(), services.auth.who(headers));
    let Some(owner) = who.owner().filter(|_| !player.live) else { return player };
    // Apps find a new video only after the search does, which takes some seconds.
    if app_video(&services.app_videos, who.viewer(), &id).await.is_err() {
        return player;
    }
    let pass = services.passes.issue(owner, Purpose::Playback, &row.id);
    // Nothing is known about the codecs of that device.
    let address = format!("../videos/{id}/master.m3u8?tag={pass}&VideoCodec=h264&AudioCodec=aac");
    Player { elsewhere: Some(address), ..player }
}

horahora_web_services::services! {
    /// Makes the player of a video.
    pub(crate) struct Playback {
        jobs: Service<Jobs>,
        media: Service<MediaFiles>,
        videos: Service<Videos>,
    }
}

pub(super) async fn player(
    services: &Playback,
    row: &VisibleVideo,
    manifest: Option<&Manifest>,
    elsewhere: Option<Elsewhere>,
) -> Result<Option<Player>, ApiError> {
    let duration_s = row.duration_ms as f64 / 1000.0;
    let base = Player { audio_only: row.audio_only, duration_s, ..Player::default() };
    let has_no_renditions = manifest.is_some_and(|manifest| manifest.renditions.is_empty());
    if (has_no_renditions && elsewhere.is_none()) || services.videos.deleted(&row.id)?.is_some() {
        return Ok(None);
    }
    if let (Some(cid), Some(manifest), false) = (row.manifest, manifest, has_no_renditions) {
        return Ok(Some(Player {
            mpd: format!("/media/{cid}/manifest.mpd{}", first::query(manifest)),
            poster: row.poster.then(|| format!("/media/{cid}/poster.jpg")),
            tracks: tracks(&format!("/media/{cid}"), manifest),
            chapters: chapters(manifest),
            danmaku: manifest.all_danmaku().next().map(|_| format!("/media/{cid}/danmaku.json?{READER}")),
            many_danmaku: manifest.all_danmaku().map(|(_, track)| track.file.bytes).sum::<u64>()
                > FEW_DANMAKU,
            several_sounds: manifest.renditions.iter().filter(|r| r.kind == MediaKind::Audio).count() > 1,
            board: manifest.storyboard.as_ref().map(|board| board_of(&format!("/media/{cid}"), board)),
            lufs: manifest
                .renditions
                .iter()
                .find_map(|r| r.loudness)
                .map(|l| f64::from(l.integrated) / 100.0),
            ..base
        }));
    }
    let Some(capture) = row.capture.filter(|_| row.manifest.is_none() || has_no_renditions) else {
        return Ok(None);
    };
    let base_path = format!("/media/live/{capture}");
    let base = Player { mpd: format!("{base_path}/manifest.mpd"), live: true, ..base };
    if let Some(made) = elsewhere {
        let poster = made.summary.poster.map(|_| format!("{base_path}/poster.jpg"));
        let published = manifest.zip(row.manifest);
        let tracks = published.map(|(manifest, cid)| tracks(&format!("/media/{cid}"), manifest));
        let (tracks, chapters) = (tracks.unwrap_or_default(), manifest.map(chapters).unwrap_or_default());
        return Ok(is_playable(&made.renditions).then_some(Player { poster, tracks, chapters, ..base }));
    }
    if !is_playable(&services.jobs.renditions_in_progress(&capture)?) {
        return Ok(None);
    }
    let draft = services.media.draft(&capture.to_string()).await?;
    let poster = draft.poster.is_some().then(|| format!("{base_path}/poster.jpg"));
    Ok(Some(Player { poster, tracks: tracks(&base_path, &draft), chapters: chapters(&draft), ..base }))
}

async fn rendition_rows(
    services: &VideoPresentation,
    capture: horahora_protocol::Cid,
    row: &CaptureRow,
    manifest: &Manifest,
) -> Result<Vec<RenditionRow>, ApiError> {
    let made = |id: &str| manifest.renditions.iter().any(|rendition| rendition.id == id);
    let mut rows: Vec<_> = manifest.renditions.iter().map(complete).collect();
    let key = |rung: &String| JobKey::Rendition { capture, rung: rung.clone() };
    let missing: Vec<_> = row.rungs.iter().filter(|rung| !made(rung)).collect();
    let claims = services.claims.views(missing.iter().map(|rung| key(rung).text()).collect()).await;
    for rung in missing {
        let Some(job) = services.jobs.queue().get(&key(rung))?.filter(|job| job.state != JobState::Done)
        else {
            continue;
        };
        let view = job_view(&services.job_rows, &job, claims.get(&job.key.text()));
        rows.push(RenditionRow {
            name: rung_label(rung),
            detail: if job.state.ended() {
                reason_text(job.code, job.reason.as_ref()).unwrap_or_default()
            } else {
                view.doing
            },
            progress: view.progress,
            state: view.state,
        });
    }
    Ok(rows)
}

fn facts(
    services: &VideoPresentation,
    row: &VisibleVideo,
    manifest: &Manifest,
    maker: &NodeId,
    viewer: Viewer,
) -> Result<Vec<Fact>, ApiError> {
    let fact = |label: String, value: String| Fact { label, value, href: None, mono: false };
    let mut facts = vec![Fact {
        href: Some(secrets::hide(&row.url).into_owned()),
        ..fact(tr("fact-origin").into(), row.id.to_string())
    }];
    let day = date(manifest.fetched_at.0);
    let mut captured = tr("fact-captured-by").with("date", &day).with("name", services.names.node(maker));
    if let Some(first) = manifest.adopted {
        let from =
            services.video_records.manifest(&first)?.filter(|made| services.names.shows(viewer, &made.by));
        let from = from.map(|made| services.names.node(&made.by));
        let from = from.unwrap_or_else(|| tr("fact-another-node").into());
        captured = tr("fact-mirrored")
            .with("date", &day)
            .with("from", from)
            .with("name", services.names.node(maker));
    }
    facts.push(fact(tr("fact-captured").into(), captured.into()));
    facts.extend(other_copies(&services.other_copies, viewer, row)?);
    if let Some(last) = manifest.looks.last() {
        let times = count(manifest.looks.len(), "count-times");
        let value = tr("fact-changed-last").with("times", times).with("date", date(last.at.0));
        facts.push(fact(tr("fact-changed").into(), value.into()));
    }
    if !viewer.is(Rank::Admin) {
        return Ok(facts);
    }
    for (number, file) in manifest.original.iter().enumerate() {
        let name = file.chunks.first().map(|chunk| chunk.cid.to_string()).unwrap_or_default();
        let here = file.chunks.first().filter(|chunk| services.blobs.has(&chunk.cid));
        let href = here.map(|chunk| format!("/blobs/{}", chunk.cid));
        let pieces = count(file.chunks.len(), "count-pieces");
        let value = tr("fact-file").with("name", name).with("size", size(file.bytes)).with("pieces", pieces);
        facts.push(Fact { mono: true, href, ..fact(original(manifest, number), value.into()) });
    }
    let tools = manifest.tools.iter().filter(|(tool, _)| *tool != VersionTag::KEY);
    let made: Vec<_> = tools.map(|(tool, version)| format!("{tool} {version}")).collect();
    facts.push(fact(tr("fact-made-with").into(), made.join(", ")));
    if let Some(cid) = row.manifest {
        let href = Some(format!("/blobs/{cid}"));
        facts.push(Fact { mono: true, href, ..fact(tr("fact-manifest").into(), cid.to_string()) });
    }
    Ok(facts)
}

fn chapters(manifest: &Manifest) -> Vec<Chapter> {
    let chapter =
        |part: &manifest::Chapter| Chapter { at_s: part.at_ms as f64 / 1000.0, title: part.title.clone() };
    manifest.chapters.iter().map(chapter).collect()
}

fn board_of(base_path: &str, board: &Storyboard) -> StoryboardView {
    StoryboardView {
        src: format!("{base_path}/storyboard/"),
        width: board.width,
        height: board.height,
        columns: board.columns,
        rows: board.rows,
        every_ms: board.every_ms,
        pictures: board.pictures,
    }
}

/// Subtitles in the format that browsers support (WebVTT).
fn tracks(base_path: &str, manifest: &Manifest) -> Vec<Track> {
    let [unknown, automatic] = [tr("language-unknown"), tr("subtitles-automatic")].map(String::from);
    let tracks = track_names(&manifest.subtitles, &unknown, &automatic).into_iter().map(|track| Track {
        src: format!("{base_path}/subtitles/{}", track.number),
        lang: track.lang,
        label: track.label,
    });
    tracks.collect()
}
