//! The form that pauses and resumes the node, and the notice on the Downloads page.

use axum::Form;
use horahora_net::bandwidth::{QuietHours, QuietPeriod, Why};
use horahora_system::clock;
use horahora_web::{Lede, StateView, tr};
use horahora_web_services::{Service, error::ApiError, services::settings::Settings};
use serde::Deserialize;

use crate::{PageResult, redirect_audited};

/// The fields of the form.
#[derive(Debug, Deserialize)]
pub(crate) struct QuietHoursForm {
    /// `begin` or `end`.
    r#do: String,
    /// Number of hours. Empty to pause until someone resumes the node.
    #[serde(default)]
    hours: String,
}

/// `POST /settings/rest`
pub(crate) async fn change(settings: Service<Settings>, Form(form): Form<QuietHoursForm>) -> PageResult {
    let done = match (form.r#do.as_str(), form.hours.as_str()) {
        ("begin", "") => settings.pause(None)?,
        ("begin", hours) => settings.pause(Some(
            hours.parse().map_err(|_| ApiError::bad("bad-change", "`hours` must be a number."))?,
        ))?,
        ("end", _) => settings.resume()?,
        _ => return Err(ApiError::bad("bad-change", "`do` must be begin or end.")),
    };
    redirect_audited(done, "/downloads")
}

/// The first sentence of the Downloads page while the node is paused.
pub(super) fn rest_lede(quiet_hours: &QuietHours) -> Option<Lede> {
    let QuietPeriod { until, why } = quiet_hours.now()?;
    let rest = match why {
        Why::Said => tr("rest-what"),
        Why::Hours => tr("rest-what-hours"),
        Why::Month => tr("rest-what-month"),
    };
    let lead = match until.map(|until| clock::local(until).ms / 60_000) {
        _ if why == Why::Month => tr("rest-until-month"),
        Some(minute) => tr("rest-until").with("time", format!("{:02}:{:02}", minute / 60, minute % 60)),
        None => tr("rest-until-said"),
    };
    Some(Lede { state: StateView::of("paused"), lead: lead.into(), rest: rest.into() })
}
