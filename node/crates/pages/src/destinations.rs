//! The sentences with which the watch page says where comments, danmaku, votes and views go.

use horahora_protocol::{VideoId, community::Feature, group::GroupId};
use horahora_user_actions::{
    comments::{
        Community,
        destinations::{Destination, Group, GroupKind, Subject},
    },
    services::visibility::Viewer,
};
use horahora_web::{DestinationNote, tr};
use horahora_web_services::error::ApiError;

/// Describes the destinations for one viewer and one video. A note is empty if the video's groups have turned its subject off.
pub(super) struct Notes<'a> {
    pub(super) community: &'a Community,
    pub(super) viewer: Viewer,
    pub(super) video: &'a VideoId,
}

impl Notes<'_> {
    /// The note for a form with which a user posts.
    pub(super) fn post(&self, subject: Subject<'_>) -> Result<DestinationNote, ApiError> {
        let Some(destination) = self.destination(subject)? else { return Ok(DestinationNote::default()) };
        let groups = destination.named();
        let text = if destination.is_local() {
            tr("destination-node")
        } else if groups.iter().all(|group| group.kind == GroupKind::Private) {
            tr("destination-private").with("groups", names(&groups))
        } else {
            tr("destination-public").with("groups", names(&groups))
        };
        let text = with_unreached(text.into(), &destination);
        Ok(DestinationNote { text, fingerprint: destination.fingerprint() })
    }

    pub(super) fn views(&self) -> Result<String, ApiError> {
        let Some(destination) = self.destination(Subject::New(Feature::Views))? else {
            return Ok(String::new());
        };
        let text = if destination.is_local() {
            tr("destination-views-node")
        } else if destination.named().iter().any(|group| group.kind == GroupKind::Own) {
            tr("destination-views-own")
        } else {
            tr("destination-views-groups")
        };
        Ok(with_unreached(text.into(), &destination))
    }

    /// A warning if the deletion of a post in these groups cannot reach all of them.
    pub(super) fn deletion(&self, groups: &[GroupId]) -> Result<String, ApiError> {
        let Some(destination) = self.destination(Subject::Deletion(groups))? else {
            return Ok(String::new());
        };
        let unreached = destination.unreached();
        if unreached.is_empty() {
            return Ok(String::new());
        }
        Ok(tr("destination-deletion").with("groups", names(&unreached)).into())
    }

    fn destination(&self, subject: Subject<'_>) -> Result<Option<Destination>, ApiError> {
        Ok(self.community.destinations().of(self.viewer, self.video, subject)?)
    }
}

fn with_unreached(sentence: String, destination: &Destination) -> String {
    let unreached = destination.unreached();
    if unreached.is_empty() {
        return sentence;
    }
    tr("destination-unreached").with("sentence", sentence).with("groups", names(&unreached)).into()
}

fn names(groups: &[&Group]) -> String {
    let name = |group: &&Group| match group.kind {
        GroupKind::Own => String::from(tr("destination-own-group")),
        GroupKind::Public => tr("destination-public-group").with("name", &group.name).into(),
        GroupKind::Private | GroupKind::Node => {
            tr("destination-private-group").with("name", &group.name).into()
        }
    };
    groups.iter().map(name).collect::<Vec<_>>().join(", ")
}
