//! Decisions of moderators: measures, shared blocklists, tags and adult marks.

use std::str::FromStr;

use axum::http::StatusCode;
use horahora_accounts::Rank;
use horahora_ledger::{adult_marks, catalogue::Catalogue, feeds::Feeds, ratings};
use horahora_protocol::{
    NodeId,
    moderation::{Action, Target},
};
use horahora_system::boxed;
use horahora_user_actions::{
    moderation::{Decision, MeasureError, Measures},
    services::{
        names::{Names, UNNAMED},
        visibility::{Viewer, VisibleVideo},
    },
};
use horahora_web::tr;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    auth::audit::{ActionText, why},
    error::ApiError,
    schemas::{Against, MeasureAction},
    services::videos::Videos,
    state::{NodeParts, auth::Caller},
};

#[derive(Debug, Default, Deserialize, ToSchema)]
pub struct NewMeasure {
    #[serde(default)]
    #[schema(required = true, value_type = Against)]
    pub kind: String,
    // A video ID, `site/id`, or a key.
    #[serde(default)]
    #[schema(required = true)]
    pub id: String,
    #[serde(default)]
    #[schema(required = true, value_type = MeasureAction)]
    pub action: String,
    #[serde(default)]
    pub reason: String,
    #[serde(default)]
    pub tell: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Hide {
    /// Action: `hide`, `take-down` or `show`.
    #[serde(rename = "do")]
    pub what: String,
    pub reason: String,
    /// Not empty if the measure is shared with other nodes.
    pub tell: String,
}

/// Applies a moderator's decision and describes it for the moderation log.
#[derive(Debug, Clone)]
pub struct Decisions {
    catalogue: Catalogue,
    feeds: Feeds,
    measures: Measures,
    names: Names,
    videos: Videos,
}

/// Whether a video is adult, and whether the viewer can change that.
#[derive(Debug, Clone, Copy)]
pub struct AdultState {
    pub is_adult: bool,
    pub may_change: bool,
}

impl Decisions {
    pub fn new(parts: &NodeParts, names: &Names, videos: &Videos) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            feeds: parts.feeds.clone(),
            measures: parts.measures.clone(),
            names: names.clone(),
            videos: videos.clone(),
        }
    }

    #[boxed]
    pub async fn decide(&self, caller: &Caller, new: &NewMeasure) -> Result<ActionText, ApiError> {
        let target = target_of(&new.kind, new.id.trim())?;
        let action = match new.action.as_str() {
            "hide" => Action::Hide,
            "take-down" => Action::TakeDown,
            "lift" => Action::Lift,
            _ => return Err(ApiError::bad("bad-change", "The action must be hide, take-down or lift.")),
        };
        let mut targets = vec![target.clone()];
        if let Target::Video(id) = &target {
            self.videos.get(caller.viewer(), id.as_str())?;
            // A block covers the other parts of a video on Bilibili. It never weakens their own blocks, so a lift covers none.
            let is_weaker = |part: &Target| {
                self.measures.in_effect().of(part).map_or(Action::Lift, |measure| measure.action) < action
            };
            let parts = self.videos.parts(caller.viewer(), id)?;
            let parts = parts.iter().map(|part| Target::Video(part.id.clone()));
            targets.extend(parts.filter(|part| *part != target && is_weaker(part)));
        }
        let by = caller.name();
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
        let decision =
            |target| Decision { target, action, reason: reason.clone(), by: by.clone(), tell: new.tell };
        let decisions: Vec<_> = targets.into_iter().map(decision).collect();
        self.measures.decide_all(decisions).await?;
        Ok(done)
    }

    #[boxed]
    pub async fn weigh(&self, node: &str, weight: u32) -> Result<ActionText, ApiError> {
        let node = node_of(node)?;
        self.measures.set_weight(node, weight).await?;
        Ok(ActionText::new(|| {
            tr("did-weight").with("name", self.names.node(&node)).with("weight", weight.to_string())
        }))
    }

    #[boxed]
    pub async fn set_threshold(&self, threshold: u32) -> Result<ActionText, ApiError> {
        self.measures.set_threshold(threshold).await?;
        Ok(ActionText::new(|| tr("did-threshold").with("n", threshold.to_string())))
    }

    #[boxed]
    pub async fn retag(
        &self,
        viewer: Viewer,
        videos: &[String],
        add: Vec<String>,
        remove: Vec<String>,
    ) -> Result<ActionText, ApiError> {
        let ids = self.videos.selected(viewer, videos)?;
        let more = add.join(", ");
        let less = remove.join(", ");
        let key = match (add.is_empty(), remove.is_empty()) {
            (_, true) => "did-tags-add",
            (true, false) => "did-tags-remove",
            (false, false) => "did-tags-both",
        };
        let done = ActionText::new(|| {
            tr(key).with("add", &more).with("remove", &less).with("of", self.videos.describe_selection(&ids))
        });
        self.measures.retag(ids, add, remove, viewer.role == Some(Rank::Admin)).await?;
        Ok(done)
    }

    pub fn adult_state(&self, viewer: Viewer, video: &VisibleVideo) -> Result<AdultState, ApiError> {
        if ratings::of_video(&self.catalogue.store, &video.id)? == Some(true) {
            return Ok(AdultState { is_adult: true, may_change: false });
        }
        let is_marked = adult_marks::is_marked(&self.catalogue, &video.id)?;
        Ok(AdultState {
            is_adult: is_marked,
            may_change: check_adult_change(viewer, video, !is_marked).is_ok(),
        })
    }

    /// Marks a video as adult, or clears its marks. The mark of the original site stays.
    #[boxed]
    pub async fn set_adult(
        &self,
        viewer: Viewer,
        video: &VisibleVideo,
        is_adult: bool,
    ) -> Result<ActionText, ApiError> {
        check_adult_change(viewer, video, is_adult)?;
        let key = if is_adult { "did-adult-mark" } else { "did-adult-clear" };
        let done =
            ActionText::new(|| tr(key).with("what", self.target_name(&Target::Video(video.id.clone()))));
        adult_marks::decide(&self.feeds, &self.catalogue, video, is_adult)
            .await
            .map_err(MeasureError::from)?;
        Ok(done)
    }

    pub fn target_name(&self, target: &Target) -> String {
        match target {
            Target::Video(id) => match self.names.video(id) {
                title if title == UNNAMED || title == id.as_str() => title,
                title => format!("{title} ({id})"),
            },
            Target::Creator { site, id } => {
                let names = self.catalogue.creators.names(site, id).unwrap_or_default();
                let name = names.first().map_or_else(|| id.clone(), |row| row.name.clone());
                tr("measure-creator").with("name", name).with("site", site).with("id", id).to_string()
            }
            Target::Person(key) => tr("measure-person").with("key", key.to_string()).to_string(),
            Target::Node(node) => tr("measure-node")
                .with("name", self.names.node(node))
                .with("key", node.to_string())
                .to_string(),
        }
    }
}

pub fn node_of(text: &str) -> Result<NodeId, ApiError> {
    NodeId::from_str(text.trim()).map_err(|_| {
        ApiError::bad("bad-node-id", "This is not the key of a node or user. Keys begin with 12D3KooW.")
    })
}

/// An uploader cannot clear, because that would undo the decision of a moderator.
fn check_adult_change(viewer: Viewer, video: &VisibleVideo, is_adult: bool) -> Result<(), ApiError> {
    let is_uploader = viewer.user.is_some_and(|user| video.creator_id == Some(user.to_string()));
    if viewer.is(Rank::Moderator) || (is_adult && is_uploader) {
        return Ok(());
    }
    let message =
        "Only moderators and the uploader can mark a video as adult, and only moderators can clear a mark.";
    Err(ApiError::new(StatusCode::FORBIDDEN, "rank-needed", message))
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
pub fn spelled(target: &Target) -> (&'static str, String) {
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
