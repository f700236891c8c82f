//! Source sites: request counts, pauses and cookies.

use axum::{Json, extract::Path, http::StatusCode};
use horahora_archive::requests::Requests;
use horahora_sources::SiteView;
use horahora_web_services::{Service, error::ApiError, services::archiving::Archiving};

use crate::{
    body::Body,
    types::{
        Items,
        bodies::Cookies,
        requests::{Site, SiteTest, SiteTestStep},
    },
};

pub(crate) async fn list(requests: Service<Requests>) -> Json<Items<Site>> {
    Json(Items { items: requests.ingest().sites().into_iter().map(Into::into).collect() })
}

pub(crate) async fn keep_cookies(
    archiving: Service<Archiving>,
    Path(site): Path<String>,
    body: Body<Cookies>,
) -> Result<StatusCode, ApiError> {
    archiving.save_cookies(&site, &body.read("bad-cookies")?.cookies)?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) async fn forget_cookies(
    requests: Service<Requests>,
    Path(site): Path<String>,
) -> Result<StatusCode, ApiError> {
    requests.ingest().forget_cookies(&site)?;
    Ok(StatusCode::NO_CONTENT)
}

/// Ends the pause of a site now.
pub(crate) async fn resume(
    archiving: Service<Archiving>,
    Path(site): Path<String>,
) -> Result<StatusCode, ApiError> {
    archiving.resume_site(&site);
    Ok(StatusCode::NO_CONTENT)
}

/// Tries a well-known video without archiving it.
pub(crate) async fn test(
    requests: Service<Requests>,
    Path(site): Path<String>,
) -> Result<Json<SiteTest>, ApiError> {
    let test = horahora_sources::SiteTest::run(requests.ingest(), &site).await;
    let no_test =
        || ApiError::bad("bad-site", "Only youtube.com, nicovideo.jp and bilibili.com can be tested.");
    Ok(Json(test.ok_or_else(no_test)?.into()))
}

impl From<horahora_sources::SiteTest> for SiteTest {
    fn from(test: horahora_sources::SiteTest) -> Self {
        let horahora_sources::SiteTest { site, url, ok, steps, warnings, settings, versions } = test;
        let step = |horahora_sources::SiteTestStep { step, state, code, message }| SiteTestStep {
            step,
            state,
            code,
            message,
        };
        Self { site, url, ok, steps: steps.into_iter().map(step).collect(), warnings, settings, versions }
    }
}

impl From<SiteView> for Site {
    fn from(view: SiteView) -> Self {
        Self {
            site: view.site,
            requests_minute: view.requests_minute,
            requests_per_minute: view.requests_per_minute,
            requests_today: view.requests_today,
            requests_per_day: view.requests_per_day,
            bytes_today: view.bytes_today,
            bytes_per_day: view.bytes_per_day,
            hours: view.hours,
            closed_until: view.closed_until.map(|at| at.0),
            code: view.code,
            reason: view.reason,
            cookies: view.cookies.map(|state| state.text("are there")),
        }
    }
}
