//! The page of a file that waits for its import, and the row of such files on the home page.

use axum::{
    extract::Path,
    http::{HeaderMap, HeaderValue, header},
};
use horahora_ledger::listed_files::is_provisional;
use horahora_protocol::VideoId;
use horahora_search::{ListedFiles, Page, Query, Search, Sort};
use horahora_user_actions::services::visibility::Viewer;
use horahora_web::{Card, ListedPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{date, duration, reason_text},
    services::{listed_files::ListedFiles as ListedFilesService, videos::Videos},
    state::frame::{Frames, no_such_video, page_frame},
};

use crate::{Cards, PageResult, card, extract::Visit, redirect, show, video_path, watch_path};

/// Number of files on the home page.
const SHOWN: usize = 12;

/// `GET /watch/{id}` for an ID that is not that of a video.
pub(crate) fn page(
    listed_files: &ListedFilesService,
    frames: &Frames,
    headers: &HeaderMap,
    viewer: Viewer,
    id: &str,
    is_fragment: bool,
) -> PageResult {
    let Some(id) = id.parse::<VideoId>().ok().filter(is_provisional) else {
        return Ok(no_such_video(frames, headers));
    };
    let mut page = ListedPage { href: video_path(&id), ..ListedPage::default() };
    if let Some(listed) = listed_files.get(viewer, &id)? {
        let file = &listed.file;
        page.title.clone_from(&file.title);
        page.facts.extend((file.duration_ms > 0).then(|| duration(file.duration_ms)));
        page.facts.extend(file.published_at.map(|at| date(at.0)));
        page.import = listed.request.map(|request| format!("/archive/{request}"));
        page.message = match &listed.obstacle {
            Some(why) => reason_text(Some(why.code), Some(&why.reason)).unwrap_or_default(),
            None => tr("listed-is-next").into(),
        };
    } else {
        page.video = listed_files.successor(viewer, &id)?.as_ref().map(watch_path);
        page.message = tr(if page.video.is_some() { "listed-is-next" } else { "listed-gone" }).into();
        if !is_fragment {
            return page.video.map_or_else(|| Ok(no_such_video(frames, headers)), |video| redirect(&video));
        }
    }
    page.frame = page_frame(frames, headers);
    let render = if is_fragment { horahora_web::listed_live } else { horahora_web::listed };
    let mut response = show(render(&page))?;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// `POST /watch/{id}/import-next`
pub(crate) async fn import_next(
    listed_files: Service<ListedFilesService>,
    Visit { viewer, .. }: Visit,
    Path(id): Path<String>,
) -> PageResult {
    redirect(&video_path(&listed_files.import_next(viewer, &id)?))
}

/// The first files that wait, in the order of their names, and the number of all.
pub(crate) async fn cards(
    search: &Search,
    videos: &Videos,
    card_maker: &Cards,
    viewer: Viewer,
) -> Result<(Vec<Card>, usize), ApiError> {
    if !viewer.is_insider() {
        return Ok((Vec::new(), 0));
    }
    let query = Query {
        listed: ListedFiles::Only,
        sees: viewer.sees(),
        sort: Sort::Name,
        only_total: true,
        ..Query::default()
    };
    let found = search.find(query, Page { skip: 0, limit: SHOWN }).await?;
    let mut rows = videos.found_rows(viewer, &found)?;
    rows.retain(|video| video.manifest.is_none());
    let cards = rows.iter().map(|video| card(card_maker, video)).collect();
    Ok((cards, usize::try_from(found.total).unwrap_or(usize::MAX)))
}
