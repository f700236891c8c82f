//! Decides where comments, danmaku, votes and views go. Forms show the same answer that the writing uses.

use horahora_ledger::withdrawals::Withdrawn;
use horahora_protocol::{VideoId, community::Feature, group::GroupId};
use horahora_storage::db::StoreError;
use horahora_system::settings::Publish;

use crate::services::visibility::{Viewer, VisibilityRules};

mod rules;

use rules::{Access, Facts};
pub use rules::{Destination, Group, GroupKind};

/// The thing that is sent.
#[derive(Debug, Clone, Copy)]
pub enum Subject<'a> {
    /// A comment that starts a thread, a danmaku comment, a vote or a number of views.
    New(Feature),
    /// A reply to a comment that is in these groups.
    Reply(&'a [GroupId]),
    /// The deletion of a post that is in these groups.
    Deletion(&'a [GroupId]),
}

/// Gathers the facts for the rules.
#[derive(Debug, Clone)]
pub struct Destinations {
    visibility: VisibilityRules,
}

impl Destinations {
    pub(super) fn new(visibility: VisibilityRules) -> Self {
        Self { visibility }
    }

    /// The destination of something that a viewer sends about a video. `None` if the video's groups have turned it off.
    pub fn of(
        &self,
        viewer: Viewer,
        video: &VideoId,
        subject: Subject<'_>,
    ) -> Result<Option<Destination>, StoreError> {
        let (feature, parent) = match subject {
            Subject::New(feature) => (feature, None),
            Subject::Reply(parent) => (Feature::Comments, Some(self.groups(viewer, parent))),
            Subject::Deletion(post) => {
                return Ok(Some(rules::for_deletion(self.groups(viewer, post), self.node())));
            }
        };
        let facts = self.facts(viewer, video, feature)?;
        Ok(facts.map(|facts| match feature {
            Feature::Views => rules::for_views(facts),
            Feature::Comments | Feature::Danmaku | Feature::Votes => {
                rules::for_post(facts, parent.as_deref())
            }
        }))
    }

    fn facts(&self, viewer: Viewer, video: &VideoId, feature: Feature) -> Result<Option<Facts>, StoreError> {
        let VisibilityRules { catalogue, feeds, audience } = &self.visibility;
        // A page may show another capture, which has other groups. The stored row is the same for every caller.
        let Some(row) = catalogue.video(video)? else { return Ok(None) };
        let ids = catalogue.groups_keeping(&row)?;
        if !catalogue.groups().let_talk(&ids, feature) {
            return Ok(None);
        }
        let may_use_own =
            catalogue.is_public(&row)? && !row.stays_at_home() && audience.publishes() != Publish::Nothing;
        let mut own = self.group(viewer, feeds.home()).filter(|_| may_use_own);
        let mut groups = self.groups(viewer, &ids);
        for group in groups.iter_mut().chain(&mut own).filter(|group| group.access == Access::Open) {
            // Other nodes get no bodies of this node's entries about a video that it has withdrawn.
            if !catalogue.groups().lets_talk(&group.id, feature)
                || Withdrawn::of(&catalogue.store, &group.id, &feeds.me()).has_video(video)?
            {
                group.access = Access::Closed;
            }
        }
        Ok(Some(Facts { groups, own, node: self.node() }))
    }

    fn groups(&self, viewer: Viewer, ids: &[GroupId]) -> Vec<Group> {
        ids.iter().filter_map(|id| self.group(viewer, *id)).collect()
    }

    fn group(&self, viewer: Viewer, id: GroupId) -> Option<Group> {
        let groups = self.visibility.catalogue.groups();
        if id == groups.local() {
            return Some(self.node());
        }
        let view = groups.get(&id)?;
        let kind = match view.group.public {
            true if id == self.visibility.feeds.home() => GroupKind::Own,
            true => GroupKind::Public,
            false => GroupKind::Private,
        };
        Some(Group {
            id,
            name: view.name.clone(),
            kind,
            access: if groups.takes_part(&view) { Access::Open } else { Access::NotAMember },
            is_visible: self.visibility.shows_group(viewer, &id),
        })
    }

    /// The local group, which may not exist yet.
    fn node(&self) -> Group {
        let id = self.visibility.catalogue.groups().local();
        Group { id, name: String::new(), kind: GroupKind::Node, access: Access::Open, is_visible: true }
    }
}
