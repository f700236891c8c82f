//! The form that deletes a video from this node, and the notice that it was deleted.

use axum::{Form, extract::Path};
use horahora_archive::deletion::Interest;
use horahora_http::{
    auth::audit::{CLEANUP, REBUILD, actor},
    error::ApiError,
    format::{date, translated},
    services::{cleaner::Deletion, copies::version_name},
    state::AppState,
};
use horahora_storage::tables::{DroppedRow, Holding, VideoRow};
use horahora_system::disk::size;
use horahora_web::{Deleted, tr};

use crate::{PageResult, extract::Visit, redirect_audited, watch_path};

/// `POST /watch/{video}/delete`
pub(crate) async fn form(
    Visit { state, headers, .. }: Visit,
    Path(id): Path<String>,

    Form(fields): Form<Vec<(String, String)>>,
) -> PageResult {
    let row = state.videos.get(&id)?;
    let all =
        |name: &'static str| fields.iter().filter(move |(known, value)| known == name && !value.is_empty());
    let deletion = Deletion {
        reason: all("reason").map(|(_, reason)| reason.as_str()).collect(),
        last: all("last").next().is_some(),
        versions: all("version").map(|(_, version)| version.clone()).collect(),
        wanted: all("wanted").next().is_some(),
    };
    let (_, done) = state.cleaner.delete_video(&row, &headers, &deletion).await?;
    redirect_audited(done, &watch_path(&row))
}

/// The size of the local data that can be deleted, or a note about who deleted it.
pub(super) fn deletion(state: &AppState, row: &VideoRow) -> Result<Deleted, ApiError> {
    let gate = state.jobs.gate();
    let (mut bytes, mut is_complete, mut others, mut last_versions) = (0, false, None::<usize>, Vec::new());
    for copies in gate.stored_versions(row)? {
        let held =
            copies.version.captures.iter().map(|capture| state.catalogue.holdings.get(&capture.manifest));
        let held = held.collect::<Result<Vec<_>, _>>()?;
        bytes += held.iter().map(|held| held.bytes).max().unwrap_or(0);
        is_complete |= held.iter().any(Holding::is_whole);
        let members = gate.staying_holders(&copies)?.len();
        others = Some(others.map_or(members, |fewest| fewest.min(members)));
        last_versions
            .extend((members == 0).then(|| (copies.version.id().to_string(), version_name(&copies.version))));
    }
    let wanted = gate.user_interest(&row.id)?.map(|interest| match interest {
        Interest::WatchLater => tr("delete-wanted-later"),
        Interest::Unfinished => tr("delete-wanted-unfinished"),
        Interest::Listed | Interest::Pinned => tr("delete-wanted-listed"),
    });
    let said = |row: DroppedRow| {
        let reason =
            if [CLEANUP, REBUILD].contains(&row.by.as_str()) { translated(&row.reason) } else { row.reason };
        let said = tr("deleted-by").with("by", actor(&row.by)).with("date", date(row.at.0));
        said.with("reason", reason).to_string()
    };
    let here = state.videos.deleted(&row.id)?.map(said);
    // After a deletion only data that other videos share is left. If all data is left, a crash interrupted the deletion.
    let size = (bytes > 0 && (here.is_none() || is_complete)).then(|| size(bytes));
    Ok(Deleted { here, size, others: others.unwrap_or(0), last_versions, wanted: wanted.map(Into::into) })
}
