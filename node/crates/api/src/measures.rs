//! Moderation measures: those in force, the blocklists of other nodes, and their weights. Also tag corrections, adult marks and the
//! moderation log.

use axum::{
    Json,
    extract::{Path, Query},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_ledger::measures::EffectiveMeasure;
use horahora_protocol::NodeKey;
use horahora_storage::tables::{ActionRow, MeasureRow};
use horahora_user_actions::{
    moderation::{Measures as MeasuresService, Moderation},
    services::{names::Names, visibility::VisibilityRules},
};
use horahora_web_services::{
    Service,
    error::ApiError,
    params::{Paging, cursor_text},
    services::decisions::{Decisions, NewMeasure, node_of, spelled},
    state::{
        auth::Caller,
        viewer::{CurrentViewer, PathVideo},
    },
};

use crate::types::{
    Items, Page,
    bodies::{Corrected, Hide},
    measures::{MeasureStanding, Measures, ModerationList, Threshold, Weight, Word},
    people::Action,
};

pub(crate) async fn list(
    key: Service<NodeKey>,
    measures: Service<MeasuresService>,
    names: Service<Names>,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
) -> Result<Json<Measures>, ApiError> {
    let mut lists = Vec::new();
    for list in measures.lists()? {
        lists.push(ModerationList {
            node: list.node.to_string(),
            name: names.reported(&list.node),
            here: list.node == key.node_id(),
            weight: list.weight,
            words: list.words as u64,
        });
    }
    let standings = measures.in_effect();
    let standing = standings
        .all()
        .into_iter()
        .filter(|row| visibility.shows_target(viewer, &row.target))
        .map(Into::into)
        .collect();
    Ok(Json(Measures { threshold: standings.threshold()?, lists, standing }))
}

pub(crate) async fn decide(
    decisions: Service<Decisions>,
    caller: Caller,
    Json(new): Json<NewMeasure>,
) -> Result<Response, ApiError> {
    let done = decisions.decide(&caller, &new).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn words(
    measures: Service<MeasuresService>,
    visibility: Service<VisibilityRules>,
    CurrentViewer(viewer): CurrentViewer,
    Path(node): Path<String>,
) -> Result<Json<Items<Word>>, ApiError> {
    let mut words = measures.words(&node_of(&node)?, usize::MAX)?;
    words.retain(|row| visibility.shows_target(viewer, &row.target));
    let word = |row: MeasureRow| Word {
        kind: (&row.target).into(),
        id: spelled(&row.target).1,
        action: row.action.into(),
        reason: row.reason,
        at: row.at.0,
    };
    Ok(Json(Items { items: words.into_iter().map(word).collect() }))
}

pub(crate) async fn weigh(
    decisions: Service<Decisions>,
    Path(node): Path<String>,
    Json(Weight { weight }): Json<Weight>,
) -> Result<Response, ApiError> {
    let done = decisions.weigh(&node, weight).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn threshold(
    decisions: Service<Decisions>,
    Json(Threshold { threshold }): Json<Threshold>,
) -> Result<Response, ApiError> {
    let done = decisions.set_threshold(threshold).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn hide(
    decisions: Service<Decisions>,
    Path(id): Path<String>,
    caller: Caller,
    Json(form): Json<Hide>,
) -> Result<Response, ApiError> {
    let new = NewMeasure {
        kind: "video".to_owned(),
        id,
        action: "hide".to_owned(),
        reason: form.reason,
        ..NewMeasure::default()
    };
    decide(decisions, caller, Json(new)).await
}

pub(crate) async fn show(
    decisions: Service<Decisions>,
    Path(id): Path<String>,
    caller: Caller,
) -> Result<Response, ApiError> {
    let new = NewMeasure { kind: "video".to_owned(), id, action: "lift".to_owned(), ..NewMeasure::default() };
    decide(decisions, caller, Json(new)).await
}

pub(crate) async fn mark_adult(
    decisions: Service<Decisions>,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(video): PathVideo,
) -> Result<Response, ApiError> {
    let done = decisions.set_adult(viewer, &video, true).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn clear_adult(
    decisions: Service<Decisions>,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(video): PathVideo,
) -> Result<Response, ApiError> {
    let done = decisions.set_adult(viewer, &video, false).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

impl From<EffectiveMeasure> for MeasureStanding {
    fn from(measure: EffectiveMeasure) -> Self {
        Self {
            kind: (&measure.target).into(),
            id: spelled(&measure.target).1,
            action: measure.action.into(),
            reason: measure.reason,
            at: measure.at.0,
            nodes: measure.nodes.iter().map(ToString::to_string).collect(),
            by: measure.by,
            told: measure.told,
        }
    }
}

pub(crate) async fn correct_tags(
    decisions: Service<Decisions>,
    CurrentViewer(viewer): CurrentViewer,
    Json(said): Json<Corrected>,
) -> Result<Response, ApiError> {
    let done = decisions.retag(viewer, &said.videos, said.add, said.remove).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) async fn log(
    moderation: Service<Moderation>,
    Query(query): Query<Paging>,
) -> Result<Json<Page<Action>>, ApiError> {
    let (after, limit) = query.read()?;
    let rows = moderation.log(after.as_deref(), limit)?;
    let next = (rows.len() == limit).then(|| rows.last().map(|(key, _)| cursor_text(key))).flatten();
    let item = |(_, row): &(Vec<u8>, ActionRow)| Action {
        at: row.at.0,
        who: row.who.clone(),
        what: row.what.clone(),
    };
    Ok(Json(Page { items: rows.iter().map(item).collect(), next }))
}
