//! The moderation log.

use axum::extract::Query;
use horahora_http::{
    auth::audit::actor,
    format::ago,
    params::{cursor, cursor_text},
    state::frame::page_frame,
};
use horahora_storage::tables::ActionRow;
use horahora_web::{ActionView, AuditPage, Lang};

use crate::{PageOptions, PageResult, extract::Visit, reports::desk, show};

/// Number of rows per page.
const SHOWN: usize = 100;

/// `GET /moderate/log`
pub(crate) async fn page(Visit { state, headers, .. }: Visit, Query(view): Query<PageOptions>) -> PageResult {
    let after = view.after.as_deref().map(cursor).transpose()?;
    let rows = state.moderation.log(after.as_deref(), SHOWN)?;
    let older = (rows.len() == SHOWN).then(|| rows.last().map(|(key, _)| cursor_text(key))).flatten();
    let lang = Lang::now().code();
    let action = |(_, mut row): (Vec<u8>, ActionRow)| {
        let what = row.said.remove(lang).unwrap_or(row.what);
        ActionView { who: actor(&row.who), what, when: ago(row.at.0) }
    };
    let page = AuditPage {
        frame: page_frame(&state, &headers),
        desk: desk(&state, &headers, "log")?,
        actions: rows.into_iter().map(action).collect(),
        older: older.map(|cursor| format!("/moderate/log?after={cursor}")),
    };
    show(horahora_web::audit(&page))
}
