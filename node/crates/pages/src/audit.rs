//! The moderation log.

use axum::{
    extract::{Query, RawQuery},
    http::HeaderMap,
};
use horahora_accounts::Rank;
use horahora_storage::tables::ActionRow;
use horahora_user_actions::moderation::Moderation;
use horahora_web::{ActionView, AuditPage, Lang};
use horahora_web_services::{
    Service,
    auth::audit::actor,
    format::ago,
    params::{cursor, cursor_text},
    state::frame::{Frames, page_frame},
};

use crate::{PageOptions, PageResult, extract::Visit, settings::redirect_to, show};

/// Number of rows per page.
const SHOWN: usize = 100;

/// `GET /moderate/log`: the log for moderators, who cannot open the settings.
pub(crate) async fn page(
    moderation: Service<Moderation>,
    frames: Frames,
    Visit { headers, viewer, .. }: Visit,
    Query(view): Query<PageOptions>,
    RawQuery(query): RawQuery,
) -> PageResult {
    if viewer.is(Rank::Admin) {
        return redirect_to("/settings?section=logs&log=moderation", query.as_deref());
    }
    show_log(&moderation, &frames, &headers, view.after.as_deref(), "/moderate/log?")
}

/// `address` is the page's own, ready for another parameter.
pub(super) fn show_log(
    moderation: &Moderation,
    frames: &Frames,
    headers: &HeaderMap,
    after: Option<&str>,
    address: &str,
) -> PageResult {
    let after = after.map(cursor).transpose()?;
    let rows = moderation.log(after.as_deref(), SHOWN)?;
    let older = (rows.len() == SHOWN).then(|| rows.last().map(|(key, _)| cursor_text(key))).flatten();
    let lang = Lang::now().code();
    let action = |(_, mut row): (Vec<u8>, ActionRow)| {
        let what = row.said.remove(lang).unwrap_or(row.what);
        ActionView { who: actor(&row.who), what, when: ago(row.at.0) }
    };
    let page = AuditPage {
        frame: page_frame(frames, headers),
        actions: rows.into_iter().map(action).collect(),
        older: older.map(|cursor| format!("{address}after={cursor}")),
    };
    show(horahora_web::audit(&page))
}
