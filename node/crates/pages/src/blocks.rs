//! The blocks of groups: the form for a new one, the list of all, and undoing one.

use axum::{
    Extension,
    extract::{Query, RawQuery},
    response::{Html, IntoResponse},
};
use bytes::Bytes;
use horahora_accounts::Rank;
use horahora_protocol::{VideoId, approval::Subject, group::GroupId};
use horahora_user_actions::services::{names::Names, visibility::VisibilityRules};
use horahora_web::{Action, BlockPage, BlockRow, BlocksPage, tr};
use horahora_web_services::{
    Service,
    auth::{audit::LoggedByService, client::local},
    error::ApiError,
    services::{
        approvals::CreatorName,
        blocks::{BlockPreview, BlockReason, BlockUndoing, Blocks, NewBlock},
        bulk::{self, Bulk},
    },
    state::{
        auth::Auth,
        frame::{Frames, page_frame},
    },
};
use serde::Deserialize;
use url::form_urlencoded::Serializer;

use crate::{
    PageResult, creators,
    extract::{Fields, Visit},
    moderate::{standing_row, subject_field, subject_name},
    redirect_audited,
    selection::{referring_page, views::some_videos},
    sharing::offered,
    show, video_path,
};

/// Number of blocks on one page of the list.
const PER_PAGE: usize = 100;

horahora_web_services::services! {
    /// Fills the pages about blocks.
    pub(crate) struct BlockPages {
        auth: Service<Auth>,
        names: Service<Names>,
        visibility: Service<VisibilityRules>,
        blocks: Blocks,
        bulk: Bulk,
        frames: Frames,
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ListQuery {
    group: String,
    /// Number of the newer blocks that are skipped.
    skip: usize,
}

/// `GET /blocks`
pub(crate) async fn list(services: BlockPages, visit: Visit, Query(query): Query<ListQuery>) -> PageResult {
    let all = services.blocks.list(visit.viewer, &query.group).await?;
    let path = |skip: usize| format!("/blocks?group={}&skip={skip}", query.group);
    let rows = all.iter().skip(query.skip).take(PER_PAGE).map(|(view, vote)| {
        let (href, scope) = match &vote.subject {
            Subject::Video(id) => (Some(video_path(id)), None),
            Subject::Creator { site, id } => (Some(creators::path(site, id)), Some(vote.covers_earlier)),
            Subject::Tag(tag) => (Some(horahora_web::tag_search(tag)), Some(vote.covers_earlier)),
        };
        let scope = scope.map(|all| if all { tr("blocks-all-videos") } else { tr("blocks-new-videos") });
        let effect = [view.name.clone(), BlockReason::of(vote.reach).label().into()];
        let may_undo = visit.viewer.is(Rank::Admin) && services.blocks.administers(&view.id);
        BlockRow {
            decision: standing_row(&services.names, &services.visibility, visit.viewer, vote),
            href,
            effect: effect.into_iter().chain(scope.map(String::from)).collect::<Vec<_>>().join(" · "),
            undo: may_undo.then(|| undo_button(&view.id, &vote.subject, path(query.skip))),
        }
    });
    let next = query.skip.saturating_add(PER_PAGE);
    show(horahora_web::blocks(&BlocksPage {
        frame: page_frame(&services.frames, &visit.headers),
        total: all.len(),
        rows: rows.collect(),
        newer: (query.skip > 0).then(|| path(query.skip.saturating_sub(PER_PAGE))),
        older: (next < all.len()).then(|| path(next)),
    }))
}

/// `GET /blocks/new`
pub(crate) async fn form(services: BlockPages, visit: Visit, RawQuery(query): RawQuery) -> PageResult {
    show(form_page(&services, &visit, &Fields::parse(query.unwrap_or_default().as_bytes())).await?)
}

/// `POST /blocks/new`: the same for the selection bar. It changes nothing, so the moderation log leaves it out.
pub(crate) async fn form_of_selection(services: BlockPages, visit: Visit, body: Bytes) -> PageResult {
    let page = form_page(&services, &visit, &Fields::parse(&body)).await?;
    Ok((Extension(LoggedByService), Html(page)).into_response())
}

/// `POST /blocks`
pub(crate) async fn block(blocks: Blocks, body: Bytes) -> PageResult {
    let fields = Fields::parse(&body);
    let mut new = NewBlock {
        reason: serde_json::from_value(fields.first("reason").into()).ok(),
        note: fields.first("note"),
        earlier: fields.first("earlier") == "yes",
        identical: Some(false),
        ..subjects(&fields)
    };
    // The identical files of a creator or a tag are those of its earlier videos.
    if new.earlier || !new.videos.is_empty() {
        new.videos.extend(fields.all("identical"));
    }
    let (plan, done) = blocks.block(&new).await?;
    redirect_audited(done, &format!("/blocks?group={}", plan.group.id))
}

/// `POST /blocks/undo`
pub(crate) async fn undo(blocks: Blocks, body: Bytes) -> PageResult {
    let fields = Fields::parse(&body);
    let NewBlock { group, videos, creators, tags, .. } = subjects(&fields);
    let (_, _, done) = blocks.undo(&BlockUndoing { group, videos, creators, tags }).await?;
    redirect_audited(done, local(Some(&fields.first("back"))))
}

/// The address of the form that blocks a subject. Without a group, the form finds one.
pub(super) fn form_path(subject: &Subject, group: Option<&GroupId>) -> String {
    let fields = std::iter::once(subject_field(subject)).chain(group.map(|id| ("group", id.to_string())));
    format!("/blocks/new?{}", Serializer::new(String::new()).extend_pairs(fields).finish())
}

pub(super) fn undo_button(group: &GroupId, subject: &Subject, back: String) -> Action {
    Action {
        label: tr("block-undo").into(),
        href: "/blocks/undo".to_owned(),
        fields: vec![("group", group.to_string()), subject_field(subject), ("back", back)],
    }
}

async fn form_page(services: &BlockPages, visit: &Visit, fields: &Fields) -> Result<String, ApiError> {
    let Visit { headers, caller, viewer } = visit;
    let search = fields.all("search").pop();
    let (ids, beyond_limit) =
        bulk::selected(&services.bulk, caller, &fields.all("video"), search.as_deref()).await?;
    let videos = ids.iter().map(VideoId::to_string).collect();
    let new = NewBlock { videos, earlier: true, ..subjects(fields) };
    let back = fields
        .all("back")
        .pop()
        .map_or_else(|| referring_page(headers), |back| local(Some(&back)).to_owned());
    let mut page = BlockPage { frame: page_frame(&services.frames, headers), back, ..BlockPage::default() };
    match services.blocks.preview(&new).await? {
        BlockPreview::Groups(groups) => {
            page.title = tr("block-in-a-group").into();
            page.groups = groups.iter().map(|view| (view.id.to_string(), view.name.clone())).collect();
            for name in ["search", "video", "creator", "tag"] {
                page.fields.extend(fields.all(name).into_iter().map(|value| (name, value)));
            }
        }
        BlockPreview::Plan(plan) => {
            page.title = tr("block-in").with("group", &plan.group.name).into();
            page.fields = plan.subjects.iter().map(subject_field).collect();
            page.fields.push(("group", plan.group.id.to_string()));
            let mut videos = Vec::new();
            for subject in &plan.subjects {
                match subject {
                    Subject::Video(id) => videos.push(id),
                    wide => {
                        page.wide.push(subject_name(&services.names, &services.visibility, *viewer, wide))
                    }
                }
            }
            page.videos = some_videos(&services.auth, &services.visibility, headers, videos.into_iter());
            page.earlier = plan.earlier;
            page.identical =
                services.visibility.videos(*viewer, &plan.identical)?.iter().map(offered).collect();
            page.warnings
                .extend((beyond_limit > 0).then(|| tr("bulk-beyond-limit").with("n", beyond_limit).into()));
            let outside = plan.outside.len();
            page.warnings.extend((outside > 0).then(|| tr("block-outside").with("n", outside).into()));
        }
    }
    Ok(horahora_web::block(&page))
}

fn subjects(fields: &Fields) -> NewBlock {
    NewBlock {
        group: fields.first("group"),
        videos: fields.all("video"),
        creators: fields.all("creator").iter().filter_map(|creator| CreatorName::of(creator)).collect(),
        tags: fields.all("tag"),
        ..NewBlock::default()
    }
}
