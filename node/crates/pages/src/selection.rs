//! The form with which moderators hide several videos at once or edit their tags.

use axum::http::HeaderMap;
use bytes::Bytes;
use horahora_app::moderation::Decision;
use horahora_http::{
    auth::{
        audit::{ActionText, why},
        client::local,
    },
    error::ApiError,
    state::AppState,
};
use horahora_protocol::moderation::{Action, Target};
use horahora_web::tr;

use crate::{
    PageResult,
    extract::{Fields, Visit},
    redirect_audited,
};

/// `POST /moderate/several`: forms of the search page and the watch page. Fields can occur several times, so the body is parsed here.
pub(crate) async fn form(Visit { state, headers, .. }: Visit, body: Bytes) -> PageResult {
    let fields = Fields::parse(&body);
    let (videos, tags) = (fields.all("video"), |name: &str| tags_of(&fields.all(name).join(",")));
    let done = match fields.first("do").as_str() {
        "tags" => state.decisions.retag(&videos, tags("add"), tags("remove")).await?,
        "hide" => hide_all(&state, &headers, &videos, &fields.first("reason")).await?,
        _ => return Err(ApiError::bad("bad-change", "`do` must be tags or hide.")),
    };
    redirect_audited(done, local(Some(&fields.first("back"))))
}

/// Splits a text of tags at its commas.
fn tags_of(text: &str) -> Vec<String> {
    text.split([',', '、']).map(|tag| tag.trim().to_owned()).filter(|tag| !tag.is_empty()).collect()
}

async fn hide_all(
    state: &AppState,
    headers: &HeaderMap,
    videos: &[String],
    reason: &str,
) -> Result<ActionText, ApiError> {
    let ids = state.videos.selected(videos)?;
    let (by, reason) = (state.auth.sender_name(headers), reason.trim().to_owned());
    let done = ActionText::new(|| {
        tr("did-hide").with("what", state.videos.describe_selection(&ids)).with("why", why(&reason))
    });
    for id in ids {
        let (target, action) = (Target::Video(id), Action::Hide);
        let decision = Decision { target, action, reason: reason.clone(), by: by.clone(), tell: false };
        state.measures.decide(decision).await?;
    }
    Ok(done)
}
