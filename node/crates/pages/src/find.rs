//! The page that looks for a video on other nodes, and plays or keeps their copies.

use std::collections::BTreeMap;

use axum::{Extension, Form, extract::Path, response::IntoResponse};
use horahora_accounts::Rank;
use horahora_app::services::visibility::Viewer;
use horahora_archive::{
    jobs::RecoverySource,
    lookup::{FoundCopy, Lookup, is_withheld},
    requests::RequestView,
};
use horahora_http::{
    error::ApiError,
    format::{ago, date, duration, reason_text, translated},
    services::finding::{find_path, video_id},
    state::{AppState, frame::page_frame},
};
use horahora_net::open_network;
use horahora_protocol::manifest::MediaKind;
use horahora_sources::{link_of, web_archives::MISS};
use horahora_storage::tables::{Code, State};
use horahora_system::disk::size;
use horahora_web::{FindPage, FoundRow, NextStep, Player, WatchPage, tr};
use serde::Deserialize;
use url::form_urlencoded;

use crate::{PageResult, extract::Visit, redirect, show, watch_path};

#[derive(Debug, Deserialize)]
pub(crate) struct KeepForm {
    /// The manifest of the chosen copy. None for the original site.
    manifest: Option<String>,
    /// Present if the web archives are searched instead.
    web_archives: Option<String>,
}

/// `GET /find/{video}`: the last lookup. No node is asked for copies.
pub(crate) async fn page(Visit { state, headers, viewer, .. }: Visit, Path(id): Path<String>) -> PageResult {
    let video = video_id(&id)?;
    let row = state.visibility.video(viewer, &video)?;
    let may_archive = viewer.is(Rank::Trusted);
    let mut page = FindPage {
        frame: page_frame(&state, &headers),
        href: find_path(&video),
        title: video.to_string(),
        may_archive,
        network: network_text(&state)?,
        may_join: viewer.is(Rank::Admin) && !state.config.settings.now().open_network,
        ..FindPage::default()
    };
    if let Some(row) = &row {
        if state.jobs.is_held(&video)? {
            // An unverified copy can still be replaced.
            if !may_archive || !state.finding.is_unverified(row).await {
                return redirect(&watch_path(row));
            }
            page.unverified = Some(watch_path(row));
            page.is_from_item = state.finding.web_archive(row).await.is_some();
        }
        page.title.clone_from(&row.title);
        page.reason = reason_text(row.code, row.reason.as_ref());
        page.working = matches!(row.state, State::Queued | State::Running).then(|| watch_path(row));
        page.may_keep = may_archive && state.jobs.is_requested(row);
        page.is_private =
            page.may_keep && state.lookup.is_private(row) && !state.lookup.is_only_unpublished(row);
        let problem = state.jobs.recovery_problem(&video)?.filter(|problem| may_archive && problem != MISS);
        let missed_at = state.jobs.web_archives_missed_at(&video)?.filter(|_| may_archive);
        page.web_archives_miss = missed_at.map(|at| tr("find-web-miss").with("date", date(at.0)).into());
        page.problem = problem.map(|problem| translated(&problem));
    }
    if may_archive && !page.may_keep {
        page.archive = Some(link_of(&video).map_or_else(
            || "/add".to_owned(),
            |link| {
                format!("/add?text={}", form_urlencoded::byte_serialize(link.as_bytes()).collect::<String>())
            },
        ));
    }
    if let Some(lookup) = state.finding.last(viewer, &video)? {
        let has_group = row
            .as_ref()
            .is_some_and(|row| state.lookup.is_private(row) && row.groups != [state.audience.local()]);
        page.result = Some(result_text(&lookup, has_group));
        // No moderator has seen the titles that strangers send.
        if may_archive {
            page.copies = lookup.copies.iter().map(|copy| found_row(&state, &lookup, copy)).collect();
        }
    }
    show(horahora_web::find(&page))
}

/// `POST /find/{video}`
pub(crate) async fn look_up(Visit { state, viewer, .. }: Visit, Path(id): Path<String>) -> PageResult {
    let video = video_id(&id)?;
    state.finding.look_up(viewer, &video).await?;
    redirect(&find_path(&video))
}

/// `POST /find/{video}/open-network`: joins the open network, and looks for the video there.
pub(crate) async fn join_open_network(
    Visit { state, viewer, .. }: Visit,
    Path(id): Path<String>,
) -> PageResult {
    let video = video_id(&id)?;
    let done = state.settings.set(&BTreeMap::from([("open_network".to_owned(), "true".to_owned())]))?;
    if !state.sharing.needs_review()? {
        open_network::joined(&state.net).await;
        state.finding.look_up(viewer, &video).await?;
    }
    Ok((done.map(Extension), redirect(&find_path(&video))?).into_response())
}

/// `POST /find/{video}/keep`
pub(crate) async fn keep(
    Visit { state, viewer, caller, .. }: Visit,
    Path(id): Path<String>,
    Form(form): Form<KeepForm>,
) -> PageResult {
    let video = video_id(&id)?;
    if form.web_archives.is_some() {
        state.finding.recover(viewer, &video, RecoverySource::WebArchives)?;
    } else {
        let user = caller.person.as_ref().map(|user| user.id);
        state.finding.by(user).keep(viewer, &video, form.manifest.as_deref()).await?;
    }
    redirect(&find_path(&video))
}

/// `GET /find/{video}/{manifest}/watch`
pub(crate) async fn watch(
    Visit { state, headers, viewer, .. }: Visit,
    Path((id, manifest)): Path<(String, String)>,
) -> PageResult {
    let video = video_id(&id)?;
    let copy = state.finding.copy(viewer, &video, &manifest)?;
    state.lookup.reconnect(&video, &copy).await;
    let manifest = state.lookup.manifest(&copy).await?;
    let href = find_path(&video);
    let player = Player {
        mpd: format!("{href}/{}/manifest.mpd", copy.manifest),
        audio_only: manifest.renditions.iter().all(|rendition| rendition.kind == MediaKind::Audio),
        duration_s: copy.duration_ms as f64 / 1000.0,
        ..Player::default()
    };
    let title: String = if copy.is_unverified() {
        tr("find-watch-title").with("title", &copy.title).into()
    } else {
        copy.title
    };
    let frame = page_frame(&state, &headers);
    let page =
        WatchPage { frame, id: video.to_string(), href, title, player: Some(player), ..WatchPage::default() };
    show(horahora_web::embed(&page))
}

/// The link from a request for one video that its site does not give.
pub(super) fn request_step(
    state: &AppState,
    request: &RequestView,
    viewer: Viewer,
) -> Result<Option<NextStep>, ApiError> {
    let [id] = request.videos.as_slice() else { return Ok(None) };
    if !request.code.is_some_and(|code| is_withheld(code) || code == Code::NoHolder) {
        return Ok(None);
    }
    let video = video_id(id)?;
    let text = match state.finding.last(viewer, &video)?.map_or(0, |lookup| lookup.nodes()) {
        0 => tr("find-look"),
        nodes => tr("find-offer").with("n", nodes),
    };
    Ok(Some(NextStep { text: text.into(), href: find_path(&video) }))
}

/// The reason why lookups do not reach the open network.
pub(super) fn network_text(state: &AppState) -> Result<Option<String>, ApiError> {
    Ok(if !state.config.settings.now().open_network {
        Some(tr("open-network-off").into())
    } else if open_network::has_nodes(&state.net) {
        None
    } else if state.sharing.needs_review()? {
        Some(tr("open-network-review").into())
    } else {
        Some(tr("open-network-alone").into())
    })
}

fn result_text(lookup: &Lookup, has_private_group: bool) -> String {
    let when = ago(lookup.at.0);
    match lookup.nodes() {
        0 if lookup.asked_everyone => tr("find-none").with("when", when).into(),
        0 if has_private_group => tr("find-none-private").with("when", when).into(),
        0 => tr("find-nobody").into(),
        nodes => tr("find-some").with("n", nodes).with("when", when).into(),
    }
}

fn found_row(state: &AppState, lookup: &Lookup, copy: &FoundCopy) -> FoundRow {
    let facts = copy.creator.clone().into_iter().chain([duration(copy.duration_ms), size(copy.bytes)]);
    FoundRow {
        manifest: copy.manifest.to_string(),
        title: copy.title.clone(),
        facts: facts.collect::<Vec<_>>().join(" · "),
        node: state.names.node(&copy.node),
        is_unverified: copy.is_unverified(),
        independent_nodes: lookup.independent_nodes(copy),
    }
}
