//! The missing videos on the Downloads page.

use axum::extract::Path;
use horahora_archive::{sharing::Sharing, wanted::WantedVideo};
use horahora_net::Net;
use horahora_user_actions::{
    config::Config,
    services::{names::Names, visibility::VisibleVideo},
};
use horahora_web::{MissingVideos, WantedNews, WantedRow, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{ago, date, duration, reason_text},
    params::{cursor, cursor_text},
    services::{
        archiving::without_path,
        finding::{find_path, video_id},
        wanted::Wanted,
    },
};

use crate::{PageResult, downloads::PAGE, extract::Visit, redirect, watch_path};

/// Maximum number of lists that a row names.
const LISTS: usize = 3;

horahora_web_services::services! {
    /// Lists the missing videos.
    pub(crate) struct MissingList {
        config: Service<Config>,
        names: Service<Names>,
        net: Service<Net>,
        sharing: Service<Sharing>,
        wanted: Service<Wanted>,
    }
}

pub(super) fn missing_videos(
    services: &MissingList,
    visit: &Visit,
    after: Option<&str>,
) -> Result<MissingVideos, ApiError> {
    let after = after.map(cursor).transpose()?;
    let (found, next) = services.wanted.page(visit.viewer, after.as_deref(), PAGE)?;
    Ok(MissingVideos {
        network: crate::find::network_text(&services.config, &services.net, &services.sharing)?,
        news: services.wanted.news(&visit.caller)?.iter().map(news_row).collect(),
        rows: found.iter().map(|wanted| wanted_row(&services.names, wanted)).collect(),
        next: next.as_deref().map(cursor_text),
    })
}

/// `POST /wanted`: marks the news as read.
pub(crate) async fn mark_read(wanted: Service<Wanted>, Visit { caller, .. }: Visit) -> PageResult {
    wanted.clear_news(&caller)?;
    redirect("/downloads?filter=missing")
}

/// `POST /wanted/{video}/remove`
pub(crate) async fn remove(
    wanted: Service<Wanted>,
    Visit { viewer, .. }: Visit,
    Path(id): Path<String>,
) -> PageResult {
    wanted.remove(viewer, &video_id(&id)?)?;
    redirect("/downloads?filter=missing")
}

fn news_row(video: &VisibleVideo) -> WantedNews {
    let is_recovered = video.manifest.is_some();
    let href = if is_recovered { watch_path(video) } else { find_path(&video.id) };
    WantedNews { title: video.title.clone(), href, is_recovered }
}

fn wanted_row(names: &Names, wanted: &WantedVideo) -> WantedRow {
    let video = &wanted.video;
    // A video without a title has its ID as the heading.
    let mut facts: Vec<String> =
        (video.title != video.id.as_str()).then(|| video.id.to_string()).into_iter().collect();
    facts.extend(video.creator.clone());
    facts.extend((video.duration_ms > 0).then(|| duration(video.duration_ms)));
    facts.extend(video.published_at.map(|at| date(at.0)));
    let mut times = vec![tr("wanted-since").with("date", date(wanted.since().0)).to_string()];
    let looked = wanted.lookup.as_ref().map(|lookup| ago(lookup.at.0));
    times.extend(looked.map(|when| tr("wanted-looked").with("when", when).to_string()));
    if wanted.lookup.as_ref().is_some_and(|lookup| !lookup.asked_everyone && lookup.copies.is_empty()) {
        times.push(tr("wanted-not-asked").into());
    }
    let lists = wanted.requests.iter().filter(|request| request.is_list()).take(LISTS);
    WantedRow {
        id: video.id.in_path().to_string(),
        title: video.title.clone(),
        facts: facts.join(" · "),
        times: times.join(" · "),
        reason: reason_text(video.code, video.reason.as_ref()).unwrap_or_else(|| tr("find-working").into()),
        lists: lists.map(|request| (request.id.to_string(), without_path(&names.request(request)))).collect(),
        offers: wanted.offers(),
    }
}
