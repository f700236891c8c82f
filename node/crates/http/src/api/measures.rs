//! Moderation measures: those in force, the blocklists of other nodes, and their weights.

use std::str::FromStr;

use axum::{
    Json,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use horahora_app::moderation::Decision;
use horahora_ledger::measures::EffectiveMeasure;
use horahora_protocol::{
    NodeId,
    moderation::{Action, Target},
};
use horahora_storage::tables::MeasureRow;
use horahora_web::tr;
use serde::Deserialize;

use crate::{
    api::types::{
        Items,
        measures::{
            Against, MeasureAction, MeasureStanding, Measures, ModerationList, Threshold, Weight, Word,
        },
    },
    auth::audit::{ActionText, why},
    error::ApiError,
    state::{AppState, Shared},
};

/// A new measure, from a form or from JSON.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct New {
    /// Type of the target: `video`, `creator`, `person` or `node`.
    pub(crate) kind: String,
    /// Id of the target: a video id, `site/id`, or a key.
    pub(crate) id: String,
    /// Action: `hide`, `take-down` or `lift`.
    pub(crate) action: String,
    pub(crate) reason: String,
    pub(crate) tell: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Hide {
    /// Action: `hide`, `take-down` or `show`.
    #[serde(rename = "do")]
    pub(crate) what: String,
    pub(crate) reason: String,
    /// Not empty if the measure is shared with other nodes.
    pub(crate) tell: String,
}

/// `GET /api/v1/measures`
pub(crate) async fn list(State(state): Shared) -> Result<Json<Measures>, ApiError> {
    let mut lists = Vec::new();
    for list in state.measures.lists()? {
        lists.push(ModerationList {
            node: list.node.to_string(),
            name: state.name_of(&list.node),
            here: list.node == state.key.node_id(),
            weight: list.weight,
            words: list.words as u64,
        });
    }
    let standings = state.catalogue.standings();
    let standing = standings.all().into_iter().map(Into::into).collect();
    Ok(Json(Measures { threshold: standings.threshold()?, lists, standing }))
}

/// `POST /api/v1/measures`
pub(crate) async fn decide(
    State(state): Shared,
    headers: HeaderMap,
    Json(new): Json<New>,
) -> Result<Response, ApiError> {
    let done = state.decide(&headers, &new).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

/// `GET /api/v1/measures/lists/{node}`
pub(crate) async fn words(
    State(state): Shared,
    Path(node): Path<String>,
) -> Result<Json<Items<Word>>, ApiError> {
    let words = state.measures.words(&node_of(&node)?, usize::MAX)?;
    let word = |row: MeasureRow| Word {
        kind: (&row.target).into(),
        id: spelled(&row.target).1,
        action: row.action.into(),
        reason: row.reason,
        at: row.at.0,
    };
    Ok(Json(Items { items: words.into_iter().map(word).collect() }))
}

/// `PUT /api/v1/measures/lists/{node}` `{"weight"}`
pub(crate) async fn weigh(
    State(state): Shared,
    Path(node): Path<String>,
    Json(Weight { weight }): Json<Weight>,
) -> Result<Response, ApiError> {
    let done = state.weigh(&node, weight).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

/// `PUT /api/v1/measures/threshold` `{"threshold"}`
pub(crate) async fn threshold(
    State(state): Shared,
    Json(Threshold { threshold }): Json<Threshold>,
) -> Result<Response, ApiError> {
    state.measures.set_threshold(threshold).await?;
    let done = threshold_text(threshold);
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

pub(crate) fn threshold_text(threshold: u32) -> ActionText {
    ActionText::new(|| tr("did-threshold").with("n", threshold.to_string()))
}

/// `POST /api/v1/videos/{video}/hidden` `{"reason"}`
pub(crate) async fn hide(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(form): Json<Hide>,
) -> Result<Response, ApiError> {
    let new = New {
        kind: "video".to_owned(),
        id,
        action: "hide".to_owned(),
        reason: form.reason,
        ..New::default()
    };
    let done = state.decide(&headers, &new).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

/// `DELETE /api/v1/videos/{video}/hidden`
pub(crate) async fn show(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let new = New { kind: "video".to_owned(), id, action: "lift".to_owned(), ..New::default() };
    let done = state.decide(&headers, &new).await?;
    Ok((StatusCode::NO_CONTENT, axum::Extension(done)).into_response())
}

impl AppState {
    pub(crate) async fn decide(&self, headers: &HeaderMap, new: &New) -> Result<ActionText, ApiError> {
        let target = target_of(&new.kind, new.id.trim())?;
        let action = match new.action.as_str() {
            "hide" => Action::Hide,
            "take-down" => Action::TakeDown,
            "lift" => Action::Lift,
            _ => return Err(ApiError::bad("bad-change", "The action must be hide, take-down or lift.")),
        };
        if let Target::Video(id) = &target {
            self.video_row(id.as_str())?;
        }
        let by = self.sender_name(headers);
        let reason = new.reason.trim().to_owned();
        let key = match (action, new.tell) {
            (Action::Lift, false) => "did-show",
            (Action::Lift, true) => "did-show-told",
            (Action::Hide, false) => "did-hide",
            (Action::Hide, true) => "did-hide-told",
            (Action::TakeDown, false) => "did-take-down",
            (Action::TakeDown, true) => "did-take-down-told",
        };
        let done =
            ActionText::new(|| tr(key).with("what", self.target_name(&target)).with("why", why(&reason)));
        let decision = Decision { target, action, reason, by, tell: new.tell };
        self.measures.decide(decision).await?;
        Ok(done)
    }

    pub(crate) async fn weigh(&self, node: &str, weight: u32) -> Result<ActionText, ApiError> {
        let node = node_of(node)?;
        self.measures.set_weight(node, weight).await?;
        Ok(ActionText::new(|| {
            tr("did-weight").with("name", self.name_of(&node)).with("weight", weight.to_string())
        }))
    }

    pub(crate) fn target_name(&self, target: &Target) -> String {
        match target {
            Target::Video(id) => match self.catalogue.video(id).ok().flatten() {
                Some(row) if row.title != id.as_str() => format!("{} ({id})", row.title),
                Some(_) | None => id.to_string(),
            },
            Target::Creator { site, id } => {
                let names = self.catalogue.creator_names(site, id).unwrap_or_default();
                let name = names.first().map_or_else(|| id.clone(), |row| row.name.clone());
                tr("measure-creator").with("name", name).with("site", site).with("id", id).to_string()
            }
            Target::Person(key) => tr("measure-person").with("key", key.to_string()).to_string(),
            Target::Node(node) => {
                tr("measure-node").with("name", self.name_of(node)).with("key", node.to_string()).to_string()
            }
        }
    }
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

impl From<&Target> for Against {
    fn from(target: &Target) -> Self {
        match target {
            Target::Video(_) => Self::Video,
            Target::Creator { .. } => Self::Creator,
            Target::Person(_) => Self::Person,
            Target::Node(_) => Self::Node,
        }
    }
}

impl From<Action> for MeasureAction {
    fn from(action: Action) -> Self {
        match action {
            Action::Lift => Self::Lift,
            Action::Hide => Self::Hide,
            Action::TakeDown => Self::TakeDown,
        }
    }
}

pub(crate) fn node_of(text: &str) -> Result<NodeId, ApiError> {
    NodeId::from_str(text.trim()).map_err(|_| {
        ApiError::bad("bad-node-id", "This is not the key of a node or user. Keys begin with 12D3KooW.")
    })
}

fn target_of(kind: &str, id: &str) -> Result<Target, ApiError> {
    match kind {
        "video" => match id.parse() {
            Ok(id) => Ok(Target::Video(id)),
            Err(_) => Err(ApiError::bad("bad-video-id", "This is not a video ID such as niconico:sm9.")),
        },
        "creator" => match id.split_once('/').filter(|(site, id)| !site.is_empty() && !id.is_empty()) {
            Some((site, id)) => Ok(Target::Creator { site: site.to_owned(), id: id.to_owned() }),
            None => {
                Err(ApiError::bad("bad-creator", "Name the creator by site and ID, such as niconico/12345."))
            }
        },
        "person" => Ok(Target::Person(node_of(id)?)),
        "node" => Ok(Target::Node(node_of(id)?)),
        _ => Err(ApiError::bad("bad-change", "`kind` must be video, creator, person or node.")),
    }
}

/// Type and id of a target, as in forms and JSON.
pub(crate) fn spelled(target: &Target) -> (&'static str, String) {
    match target {
        Target::Video(id) => ("video", id.to_string()),
        Target::Creator { site, id } => ("creator", format!("{site}/{id}")),
        Target::Person(key) => ("person", key.to_string()),
        Target::Node(node) => ("node", node.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_survive_a_round_trip() {
        let node = horahora_protocol::NodeKey::from_secret(&[7; 32]).node_id().to_string();
        for (kind, id) in
            [("video", "niconico:sm9"), ("creator", "bilibili/7/8"), ("person", &node), ("node", &node)]
        {
            assert_eq!(spelled(&target_of(kind, id).unwrap()), (kind, id.to_owned()));
        }
        for (kind, id) in
            [("video", "sm9 "), ("creator", "/7"), ("creator", "x/"), ("node", "x"), ("all", "")]
        {
            assert_eq!(target_of(kind, id).unwrap_err().status, StatusCode::BAD_REQUEST, "{kind} {id}");
        }
    }
}
