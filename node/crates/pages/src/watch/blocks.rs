//! The groups that reject a video, and those in which the viewer can block it.

use horahora_accounts::Rank;
use horahora_ledger::{feeds::Feeds, groups::Groups};
use horahora_protocol::approval::Subject;
use horahora_storage::tables::Code;
use horahora_user_actions::services::{
    video_records::VideoRecords,
    visibility::{Viewer, VisibilityRules, VisibleVideo},
};
use horahora_web::{BlockNote, WatchPage, tr};
use horahora_web_services::{Service, error::ApiError, format::reason_text, services::blocks::Blocks};

use crate::{
    blocks::{form_path, undo_button},
    watch_path,
};

horahora_web_services::services! {
    /// Describes the blocks of a video.
    pub(crate) struct BlockNotice {
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        video_records: Service<VideoRecords>,
        visibility: Service<VisibilityRules>,
        blocks: Blocks,
    }
}

pub(super) fn add(
    services: &BlockNotice,
    viewer: Viewer,
    video: &VisibleVideo,
    page: &mut WatchPage,
) -> Result<(), ApiError> {
    let subject = Subject::Video(video.id.clone());
    let may_block = |group| viewer.is(Rank::Admin) && services.blocks.administers(group);
    let is_hidden = video.unseen.as_ref().is_some_and(|hold| hold.code == Code::Disapproved);
    for exclusion in video.rejections() {
        let may_read = viewer.is(Rank::Moderator) || (exclusion.stays_at_home && viewer.role.is_some());
        let Some(view) = services.groups.get(&exclusion.decided_in).filter(|_| may_read) else { continue };
        let title = match (exclusion.stays_at_home, is_hidden) {
            (true, _) => tr("watch-stays-at-home"),
            (false, true) => tr("watch-blocked"),
            (false, false) => tr("watch-blocked-in-one"),
        };
        let name = if services.visibility.shows_group(viewer, &view.id) { view.name.as_str() } else { "…" };
        page.block_notes.push(BlockNote {
            title: title.with("group", name).into(),
            reason: reason_text(Some(exclusion.hold.code), Some(&exclusion.hold.reason)).unwrap_or_default(),
            undo: may_block(&exclusion.decided_in)
                .then(|| undo_button(&view.id, &subject, watch_path(video))),
        });
    }
    // The other note repeats the reason. It stays where its buttons let a member change its verdict in a review.
    let may_undo = page.block_notes.iter().any(|note| note.undo.is_some());
    if is_hidden && !page.block_notes.is_empty() && (may_undo || page.approver.is_none()) {
        page.unseen = None;
    }
    let groups = services.video_records.groups(video)?;
    // Pages do not mention the group with which each node starts.
    let administered: Vec<_> =
        groups.iter().filter(|group| **group != services.feeds.home() && may_block(group)).collect();
    page.administers_groups = !groups.is_empty() && administered.len() == groups.len();
    for group in administered.into_iter().filter(|group| !video.is_rejected_in(group)) {
        let view = services.groups.get(group);
        page.block_forms.extend(view.map(|view| (view.name.clone(), form_path(&subject, Some(group)))));
    }
    Ok(())
}
