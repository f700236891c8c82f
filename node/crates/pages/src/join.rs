//! The page that shows the group of a ticket before the node joins it.

use axum::{http::HeaderMap, response::Html};
use horahora_ledger::feeds::membership;
use horahora_net::{Net, Situation};
use horahora_protocol::{follow_link::FollowLink, group::Role};
use horahora_system::disk::size;
use horahora_web::{JoinPage, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{encrypted_copies::EncryptedCopies, file_audiences::FileAudiences, follow_links::FollowLinks},
    state::frame::{Frames, page_frame},
};

use crate::follow_links::FollowPreview;

horahora_web_services::services! {
    /// Shows the group of a ticket.
    pub(crate) struct JoinPreview {
        encrypted_copies: Service<EncryptedCopies>,
        file_audiences: Service<FileAudiences>,
        follow_links: Service<FollowLinks>,
        net: Service<Net>,
        follow_preview: FollowPreview,
        frames: Frames,
    }
}

/// Asks the group for its figures, and renders them. Ticket fields also accept follow links.
pub(super) async fn preview(
    services: &JoinPreview,
    headers: &HeaderMap,
    ticket: &str,
) -> Result<Html<String>, ApiError> {
    if FollowLink::find(ticket).is_some() {
        return crate::follow_links::preview(
            &services.follow_links,
            &services.follow_preview,
            headers,
            ticket,
        )
        .await;
    }
    let preview = services.encrypted_copies.preview(ticket).await?;
    let mut page = JoinPage {
        frame: page_frame(&services.frames, headers),
        name: preview.name,
        ticket: ticket.to_owned(),
        has_budget: membership::read_ticket(ticket)
            .is_ok_and(|(_, ticket)| ticket.invite().is_ok_and(|invite| invite.role >= Role::Member)),
        links_audience: services.file_audiences.label(services.file_audiences.of_links()?).into(),
        encrypted: preview
            .encrypted_copies
            .as_ref()
            .filter(|_| !preview.declined)
            .map(|sizes| crate::encrypted_copies::question(&services.encrypted_copies, sizes)),
        ..JoinPage::default()
    };
    let found = services.net.diagnosis();
    if found.may_map
        && !found.asks_router
        && matches!(found.situation, Situation::Unknown | Situation::BehindRouter)
    {
        page.warnings.push(tr("preview-port").into());
    }
    let Some(group) = preview.group else {
        let cause = if preview.declined { tr("preview-declined") } else { tr("preview-offline") };
        page.warnings.extend([cause, tr("preview-unknown")].map(String::from));
        return Ok(Html(horahora_web::join(&page)));
    };
    let encrypted_bytes = preview.encrypted_copies.and_then(|sizes| sizes.friend_bytes).unwrap_or(0);
    let needed_bytes = group.share_bytes.saturating_add(encrypted_bytes);
    let share = if encrypted_bytes > 0 { tr("preview-share-encrypted") } else { tr("preview-share") };
    let videos = tr("videos").with("n", group.videos);
    // A new group of friends has no videos, and its whole size consists of encrypted copies.
    if group.videos > 0 || encrypted_bytes == 0 {
        page.facts.push((tr("request-videos").into(), format!("{videos}, {}", size(group.bytes))));
    }
    page.facts.extend([
        (tr("safety-members").into(), group.members.to_string()),
        (
            tr("group-read").into(),
            if group.private { tr("group-read-members") } else { tr("group-read-all") }.into(),
        ),
        (tr("mod-copies").into(), (group.copies + 1).to_string()),
        (
            tr("preview-space").into(),
            share
                .with("size", size(needed_bytes))
                .with("encrypted", size(encrypted_bytes))
                .with("free", size(group.free_bytes))
                .into(),
        ),
    ]);
    let warnings = [
        (needed_bytes > group.free_bytes).then(|| tr("preview-too-large")),
        (!group.private).then(|| tr("preview-public")),
        (group.copies == 0).then(|| tr("group-no-copies")),
    ];
    page.warnings.extend(warnings.into_iter().flatten().map(String::from));
    Ok(Html(horahora_web::join(&page)))
}
