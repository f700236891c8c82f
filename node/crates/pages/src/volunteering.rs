//! The form with which an admin gives disk space to a followed group, and the question about last known copies.

use axum::{Form, extract::Path, http::HeaderMap};
use horahora_ledger::groups::Groups;
use horahora_protocol::group::GroupId;
use horahora_web::{LastCopiesPage, OfferForm, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{memberships::Memberships, volunteering::NewOffer},
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    groups::{GroupResponse, respond},
    show,
};

const GB: f64 = 1e9;
/// Maximum number of last known copies that the page names.
const MAX_NAMED: usize = 1_000;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct KeepForm {
    pub(crate) keep_gb: String,
    pub(crate) uploads: Option<String>,
    pub(crate) confirmation: Option<String>,
    /// Whether to stop following the group afterwards.
    pub(crate) forget: Option<String>,
}

impl KeepForm {
    /// An empty size counts as 0.
    pub(crate) fn offer(&self) -> Result<NewOffer, ApiError> {
        let text = self.keep_gb.trim();
        let gb = if text.is_empty() { Some(0.0) } else { text.parse::<f64>().ok() };
        let Some(gb) = gb.filter(|gb| gb.is_finite() && *gb >= 0.0) else {
            return Err(
                ApiError::bad("bad-option", tr("volunteer-bad-size")).with_text(tr("volunteer-bad-size"))
            );
        };
        let (uploads, confirmation) = (Some(self.uploads.is_some()), self.confirmation.clone());
        Ok(NewOffer { keep_bytes: (gb * GB).round() as u64, uploads, confirmation })
    }
}

/// `POST /groups/{group}/keep`
pub(crate) async fn keep(
    memberships: Service<Memberships>,
    frames: Frames,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(form): Form<KeepForm>,
) -> PageResult {
    apply(&memberships, &frames, &group_response, &headers, &group, form).await
}

pub(crate) async fn apply(
    memberships: &Memberships,
    frames: &Frames,
    group_response: &GroupResponse,
    headers: &HeaderMap,
    group: &str,
    form: KeepForm,
) -> PageResult {
    let changed = async { memberships.volunteering.set(memberships.group(group)?, form.offer()?).await };
    let done = match changed.await {
        Ok(change) if !change.done => {
            return show(horahora_web::last_copies(&LastCopiesPage {
                frame: page_frame(frames, headers),
                group: group.to_owned(),
                count: change.last_copies.len(),
                videos: change
                    .last_copies
                    .into_iter()
                    .take(MAX_NAMED)
                    .map(|one| (one.id, one.title))
                    .collect(),
                keep_gb: form.keep_gb,
                uploads: form.uploads.is_some(),
                forget: form.forget.is_some(),
                confirmation: change.confirmation,
            }));
        }
        Ok(_) if form.forget.is_some() => memberships.forget_group(group).await,
        other => other.map(drop),
    };
    respond(group_response, headers, group, done).await
}

/// The form with this node's present offer. `None` if it cannot volunteer for the group.
pub(crate) fn offer_form(groups: &Groups, memberships: &Memberships, group: &GroupId) -> Option<OfferForm> {
    let volunteering = &memberships.volunteering;
    groups.get(group).filter(|view| volunteering.is_possible(view))?;
    Some(volunteering.own(group).map_or_else(OfferForm::default, |own| OfferForm {
        keep_gb: (own.keep_bytes as f64 / GB).to_string(),
        uploads: own.uploads,
        needs_attention: own.withheld > 0 || own.state == "no-space",
        status: Some(own.text()),
    }))
}
