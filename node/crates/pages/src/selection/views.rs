//! The contents of the confirmation page and the progress page of a selection.

use axum::http::HeaderMap;
use horahora_accounts::Accounts;
use horahora_protocol::VideoId;
use horahora_system::disk::size;
use horahora_user_actions::services::visibility::VisibilityRules;
use horahora_web::{BulkProgressPage, ConfirmationPage, OmissionView, SomeVideos, StateView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        deletions::{Deletions, proof_text},
        memberships::Memberships,
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
        selections::{BulkAction, BulkState, Omission, Progress, Selection},
    },
};

use crate::watch_path;

/// Maximum number of titles in one list.
const MAX_TITLES: usize = 10;

horahora_web_services::services! {
    /// Fills the page that confirms an action for many videos.
    pub(crate) struct Confirmation {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        memberships: Service<Memberships>,
        visibility: Service<VisibilityRules>,
        frames: Frames,
    }
}

pub(super) async fn confirmation(
    services: &Confirmation,
    headers: &HeaderMap,
    selection: &Selection,
) -> Result<ConfirmationPage, ApiError> {
    let preview = &selection.preview;
    let mut page = ConfirmationPage {
        frame: page_frame(&services.frames, headers),
        href: super::path(&selection.id),
        back: selection.back.clone(),
        title: title(selection),
        size: size(preview.bytes),
        videos: some_videos(
            &services.auth,
            &services.visibility,
            headers,
            preview.videos.iter().map(|video| &video.id),
        ),
        ..ConfirmationPage::default()
    };
    if preview.beyond_limit > 0 {
        let text = if preview.frees_blocked { tr("free-blocked-further") } else { tr("bulk-beyond-limit") };
        page.warnings.push(text.with("n", preview.beyond_limit).into());
    }
    let (button, consequence, unaffected) = texts(selection.action);
    (page.button, page.consequence) = (tr(button).into(), tr(consequence).into());
    if preview.unaffected > 0 {
        page.warnings.push(tr(unaffected).with("n", preview.unaffected).into());
    }
    match selection.action {
        BulkAction::Keep => {}
        BulkAction::Hide => page.needs_reason = true,
        BulkAction::Tag => page.needs_tags = true,
        BulkAction::Delete => {
            page.needs_reason = true;
            if preview.in_place > 0 {
                page.warnings.push(tr("bulk-in-place").with("n", preview.in_place).into());
            }
            if preview.frees_blocked {
                (page.consequence, page.reason) =
                    (tr("free-blocked-about").into(), tr("free-blocked-reason").into());
            }
            if preview.last_copies > 0 {
                page.warnings.push(tr("bulk-last-copies").with("n", preview.last_copies).into());
                page.boxes.push(("last_copies", tr("bulk-box-last-copies").into()));
            }
            if preview.gone > 0 {
                page.warnings.push(tr("bulk-gone").with("n", preview.gone).into());
                page.boxes.push(("gone", tr("bulk-box-gone").into()));
            }
            page.boxes.push(("wanted", tr("bulk-box-wanted").into()));
        }
        BulkAction::List => {
            page.lists.push(("later".to_owned(), tr("own-later").into()));
            page.lists.push(("favourites".to_owned(), tr("own-favourites").into()));
            let own = services.accounts.playlists.owned_by(&services.auth.who(headers).account()?.id)?;
            page.lists.extend(own.into_iter().map(|(id, list)| (id, list.name)));
        }
        BulkAction::Move => {
            let joined = services.memberships.joined_groups().await;
            for view in &joined {
                let label = if view.group.public {
                    tr("audience-public-group")
                } else {
                    tr("audience-private-group")
                };
                page.groups.push((view.id.to_string(), label.with("name", &view.name).into()));
            }
            let unshare = tr("bulk-only-node").with("audience", services.memberships.household_label());
            page.groups.push(("private".to_owned(), unshare.into()));
            page.groups.push(("public".to_owned(), tr("audience-publish").into()));
            if joined.iter().any(|view| !view.group.public) {
                page.boxes.push(("keep_public", tr("bulk-box-keep-public").into()));
            }
            let household = preview.personal.len() + preview.marked_private.len();
            if household > 0 {
                page.warnings.push(tr("bulk-personal").with("n", household).into());
                page.boxes.push(("personal", tr("bulk-box-personal").into()));
            }
        }
        BulkAction::Export => {
            page.download = Some(format!("/api/v1/selections/{}/archive.car", selection.id));
            page.command = selection.export_query.as_deref().map(folder_command);
        }
    }
    page.is_possible = preview.unaffected < preview.videos.len() as u64;
    Ok(page)
}

horahora_web_services::services! {
    /// Fills the page with the progress of an action.
    pub(crate) struct ProgressReport {
        auth: Service<Auth>,
        deletions: Service<Deletions>,
        visibility: Service<VisibilityRules>,
        frames: Frames,
    }
}

pub(super) fn progress(
    services: &ProgressReport,
    headers: &HeaderMap,
    selection: &Selection,
    progress: &Progress,
) -> BulkProgressPage {
    let (done, skipped, failed) = (progress.done, progress.skipped(), progress.failed());
    let (all, processed) = (selection.preview.videos.len() as u64, done + skipped + failed);
    let mut notes: Vec<String> = Vec::new();
    let status = match progress.state {
        BulkState::Finished if done == all => StateView::new("ok", "okc", tr("bulk-finished")),
        BulkState::Finished => StateView::new("warn", "warn", tr("bulk-finished-partly")),
        BulkState::Stopped => {
            notes.push(tr("bulk-stopped-rest").with("n", all.saturating_sub(processed)).into());
            StateView::new("warn", "pause", tr("bulk-stopped"))
        }
        _ if selection.is_stopping() => StateView::new("busy", "spin", tr("bulk-stopping")),
        BulkState::Preview | BulkState::Running => {
            notes.push(tr("bulk-background").into());
            StateView::new("busy", "spin", tr("bulk-running"))
        }
    };
    let proof = progress.proving.as_ref().and_then(|video| services.deletions.progress(video));
    notes.extend(proof.map(|proof| proof_text(proof).into()));
    if progress.freed_bytes > 0 {
        notes.push(tr("bulk-freed").with("size", size(progress.freed_bytes)).into());
    }
    if selection.preview.frees_blocked && selection.preview.beyond_limit > 0 {
        notes.push(tr("free-blocked-further").with("n", selection.preview.beyond_limit).into());
    }
    if selection.action == BulkAction::Keep && done > 0 {
        notes.push(tr("bulk-keep-about").into());
    }
    let omission = |omission: &Omission| {
        let label = if omission.is_failure() { tr("bulk-failed") } else { tr("bulk-skipped") };
        OmissionView {
            label: label.with("n", omission.videos.len()).into(),
            reason: omission.reason(),
            videos: some_videos(&services.auth, &services.visibility, headers, omission.videos.iter()),
        }
    };
    BulkProgressPage {
        frame: page_frame(&services.frames, headers),
        href: super::path(&selection.id),
        back: selection.back.clone(),
        title: title(selection),
        status,
        is_running: progress.state == BulkState::Running,
        share: processed as f64 / all as f64,
        counts: tr("bulk-counts").with("done", done).with("skipped", skipped).with("failed", failed).into(),
        notes,
        omissions: progress.omissions.iter().map(omission).collect(),
    }
}

fn title(selection: &Selection) -> String {
    let key = match selection.action {
        BulkAction::Keep => "bulk-keep-title",
        BulkAction::Delete => "bulk-delete-title",
        BulkAction::Hide => "bulk-hide-title",
        BulkAction::Tag => "bulk-tag-title",
        BulkAction::List => "bulk-list-title",
        BulkAction::Move => "bulk-move-title",
        BulkAction::Export => "bulk-export-title",
    };
    tr(key)
        .with("videos", horahora_web_services::format::count(selection.preview.videos.len(), "videos"))
        .into()
}

/// The keys of the button, of the consequences, and of the note about videos to which the action does not apply.
fn texts(action: BulkAction) -> (&'static str, &'static str, &'static str) {
    match action {
        BulkAction::Keep => ("bulk-keep", "bulk-keep-about", "bulk-taken-down"),
        BulkAction::Delete => ("delete-go", "bulk-delete-about", "bulk-not-stored"),
        BulkAction::Hide => ("watch-hide", "bulk-hide-about", "bulk-taken-down"),
        BulkAction::Tag => ("tags-edit", "tags-what", "bulk-taken-down"),
        BulkAction::List => ("bulk-list", "bulk-list-about", "bulk-taken-down"),
        BulkAction::Move => ("bulk-move", "bulk-move-about", "bulk-not-own"),
        BulkAction::Export => ("bulk-download", "bulk-export-about", "bulk-incomplete"),
    }
}

/// The first titles that the sender may see now.
pub(crate) fn some_videos<'a>(
    auth: &Auth,
    visibility: &VisibilityRules,
    headers: &HeaderMap,
    ids: impl ExactSizeIterator<Item = &'a VideoId>,
) -> SomeVideos {
    let (viewer, all) = (auth.viewer(headers), ids.len());
    let mut links = Vec::new();
    for row in ids.take(MAX_TITLES).filter_map(|id| visibility.video(viewer, id).ok()?) {
        let title = if row.title.is_empty() { row.id.to_string() } else { row.title.clone() };
        links.push((watch_path(&row), title));
    }
    SomeVideos { more: all - links.len(), links }
}

fn folder_command(query: &str) -> String {
    let command = "horahora export --folder videos";
    if query.is_empty() {
        command.to_owned()
    } else {
        format!("{command} --query='{}'", query.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_text_is_quoted_for_the_shell() {
        assert_eq!(folder_command("it's $1"), r"horahora export --folder videos --query='it'\''s $1'");
    }
}
