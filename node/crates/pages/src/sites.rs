//! The settings of video sites, with their request limits, their cookies and a form that tests a link.

use axum::Form;
use horahora_archive::requests::Requests;
use horahora_sources::{CookieState, Kind, SiteView};
use horahora_system::source_url::pasted_one;
use horahora_web::{SettingsSection, SiteRow, StateView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::{self, size},
    services::archiving::Archiving,
};
use serde::Deserialize;

use crate::{PageResult, redirect};

#[derive(Debug, Deserialize)]
pub(crate) struct SitesForm {
    /// `keep` or `forget` the site's cookies, or `resume` requests to the site.
    #[serde(rename = "do")]
    what: String,
    site: String,
    #[serde(default)]
    cookies: String,
}

/// `POST /sites`: the forms of the page.
pub(crate) async fn change(
    archiving: Service<Archiving>,
    requests: Service<Requests>,
    Form(change): Form<SitesForm>,
) -> PageResult {
    match change.what.as_str() {
        "keep" => archiving.save_cookies(&change.site, &change.cookies)?,
        "forget" => requests.ingest().forget_cookies(&change.site)?,
        "resume" => archiving.resume_site(&change.site),
        _ => return Err(ApiError::bad("bad-change", "`do` must be keep, forget or resume.")),
    }
    redirect(&SettingsSection::Sites.href())
}

/// Opens a link with the node's cookies and proxy. Returns whether it works, and a text with the result.
pub(super) async fn try_link(requests: &Requests, text: &str) -> (bool, String) {
    let link = match pasted_one(text) {
        Ok(link) => link,
        Err(error) => return (false, ApiError::from(error).page_text()),
    };
    match requests.inspect(&link, false).await {
        Ok(Some(found)) if found.kind == Kind::Unsupported => (false, tr("site-nothing").into()),
        Ok(Some(found)) => {
            let what = found.title.or(found.id).unwrap_or(link);
            (true, tr("site-had").with("what", what).into())
        }
        Ok(None) => (false, tr("site-tools").into()),
        Err(error) => (false, ApiError::from(error).page_text()),
    }
}

pub(super) fn rows(requests: &Requests) -> Vec<SiteRow> {
    requests.ingest().sites().iter().map(row).collect()
}

fn row(site: &SiteView) -> SiteRow {
    let of = |n: String, max: Option<String>| match max {
        Some(max) => tr("site-of").with("n", n).with("most", max).into(),
        None => n,
    };
    let minute = site.requests_per_minute.map_or_else(String::new, |max| {
        let minute =
            tr("site-minute").with("n", site.requests_minute.to_string()).with("most", max.to_string());
        format!("{minute} ")
    });
    let hours =
        site.hours.as_ref().map(|hours| tr("site-hours").with("hours", hours.to_string()).to_string());
    let today = tr("site-today")
        .with(
            "requests",
            of(site.requests_today.to_string(), site.requests_per_day.map(|max| max.to_string())),
        )
        .with("bytes", of(size(site.bytes_today), site.bytes_per_day.map(size)));
    let state = match (&site.reason, &site.cookies) {
        (Some(_), _) => StateView::of("waiting"),
        (None, Some(cookies)) if *cookies != CookieState::Valid => StateView::of("needs-operator"),
        (None, _) => StateView { word: tr("site-open").into(), ..StateView::of("done") },
    };
    SiteRow {
        name: site.site.clone(),
        usage: format!("{minute}{today}{}", hours.unwrap_or_default()),
        state,
        reason: format::reason_text(site.code, site.reason.as_ref()),
        cookies: site.cookies.as_ref().map(|cookies| {
            let state = format::translated(&cookies.text("are saved"));
            tr("site-cookies").with("state", state).into()
        }),
        resumes: site.code == Some(horahora_storage::tables::Code::RateLimited),
    }
}
