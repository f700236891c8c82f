//! The rules for the destination of a post, as pure functions.

use data_encoding::HEXLOWER;
use horahora_protocol::group::GroupId;

/// The readers of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupKind {
    /// The local group, which no other node reads.
    Node,
    /// This node's own first group, which is public.
    Own,
    Public,
    Private,
}

/// Whether this node can send a post to a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Open,
    /// The group has turned such posts off, or this node has withdrawn the video from it.
    Closed,
    /// This node follows the group, or has left it.
    NotAMember,
}

/// A group of a video or of a post.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Group {
    pub name: String,
    pub kind: GroupKind,
    pub(super) id: GroupId,
    pub(super) access: Access,
    /// Whether the viewer may see the group.
    pub(super) is_visible: bool,
}

/// The groups that get a post, and those that do not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    /// Never empty.
    groups: Vec<Group>,
    skipped: Vec<Group>,
}

impl Destination {
    /// Whether no other node gets the post.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.groups.iter().all(|group| group.kind == GroupKind::Node)
    }

    /// The groups that get the post, and that the viewer may see. Only views and deletions also go to others.
    #[must_use]
    pub fn named(&self) -> Vec<&Group> {
        self.groups.iter().filter(|group| group.is_visible && group.kind != GroupKind::Node).collect()
    }

    /// The visible groups that do not get the post, because this node is not their member.
    #[must_use]
    pub fn unreached(&self) -> Vec<&Group> {
        self.skipped.iter().filter(|group| group.is_visible && group.access == Access::NotAMember).collect()
    }

    /// A form sends this value back, so that a post cannot go to other groups than the form has named.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        let ids = self.groups.iter().filter(|group| group.is_visible).map(|group| group.id.to_bytes());
        let mut ids: Vec<_> = ids.collect();
        ids.sort_unstable();
        HEXLOWER.encode(&blake3::hash(&ids.concat()).as_bytes()[..8])
    }

    pub(crate) fn ids(&self) -> Vec<GroupId> {
        self.groups.iter().map(|group| group.id).collect()
    }
}

/// The groups that could get a post on a video.
#[derive(Debug, Clone)]
pub(super) struct Facts {
    /// The groups of the video.
    pub(super) groups: Vec<Group>,
    /// This node's own group, if the video is public and the node publishes videos.
    pub(super) own: Option<Group>,
    /// The local group.
    pub(super) node: Group,
}

/// A post goes to those groups of its video that its author may see, because a form can name no others. `parent` has the
/// groups of the comment to which it replies.
pub(super) fn for_post(mut facts: Facts, parent: Option<&[Group]>) -> Destination {
    facts.groups.retain(|group| group.is_visible);
    if let Some(parent) = parent {
        // A reply can reveal the comment, so it goes to other groups only if that comment is public.
        let has_parent = |group: &Group| parent.iter().any(|other| other.id == group.id);
        let is_in = |kind: GroupKind| parent.iter().any(|group| group.kind == kind);
        let can_follow = facts.groups.iter().any(|group| group.access == Access::Open && has_parent(group));
        if can_follow || !is_in(GroupKind::Public) {
            facts.groups.retain(|group| group.access != Access::Open || has_parent(group));
        }
        facts.own = facts.own.filter(|_| is_in(GroupKind::Public) || is_in(GroupKind::Own));
    }
    open_groups(facts)
}

/// A number of views has no author, and goes to all groups of its video.
pub(super) fn for_views(facts: Facts) -> Destination {
    open_groups(facts)
}

/// A deletion goes where the post is, whatever groups its video has now.
pub(super) fn for_deletion(groups: Vec<Group>, node: Group) -> Destination {
    open_groups(Facts { groups, own: None, node })
}

/// The groups that this node can write to. Without any, its own group, or else only this node.
fn open_groups(Facts { groups, own, node }: Facts) -> Destination {
    let is_open = |group: &Group| group.access == Access::Open;
    let (mut groups, skipped): (Vec<_>, Vec<_>) = groups.into_iter().partition(is_open);
    if groups.is_empty() {
        groups.push(own.filter(is_open).unwrap_or(node));
    }
    Destination { groups, skipped }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    fn group(name: &str) -> Group {
        let (kind, access) = match name {
            "node" => (GroupKind::Node, Access::Open),
            "own" => (GroupKind::Own, Access::Open),
            "own-closed" => (GroupKind::Own, Access::Closed),
            "public" => (GroupKind::Public, Access::Open),
            "closed" => (GroupKind::Public, Access::Closed),
            "source" => (GroupKind::Public, Access::NotAMember),
            "private" | "hidden" => (GroupKind::Private, Access::Open),
            "private-source" | "hidden-source" => (GroupKind::Private, Access::NotAMember),
            _ => panic!("unknown group {name}"),
        };
        let id = Cid::of(Codec::DagCbor, name.as_bytes());
        Group { id, name: name.to_owned(), kind, access, is_visible: !name.starts_with("hidden") }
    }

    fn groups(names: &str) -> Vec<Group> {
        names.split_whitespace().map(group).collect()
    }

    fn facts(video: &str, own: &str) -> Facts {
        Facts { groups: groups(video), own: groups(own).pop(), node: group("node") }
    }

    #[test]
    fn posts_go_to_visible_groups_of_which_the_node_is_a_member() {
        for (video, own, parent, expected, unreached) in [
            ("public private", "own", None, "public private", ""),
            ("public hidden hidden-source", "own", None, "public", ""),
            ("source", "own", None, "own", "source"),
            ("source", "", None, "node", "source"),
            ("source", "own-closed", None, "node", "source"),
            ("source private", "own", None, "private", "source"),
            ("source node", "own", None, "node", "source"),
            ("private-source", "", None, "node", "private-source"),
            ("closed private", "own", None, "private", ""),
            ("public private", "own", Some("private"), "private", ""),
            ("public private", "own", Some("public"), "public", ""),
            ("public private", "own", Some("node"), "node", ""),
            ("public private-source", "own", Some("private-source"), "node", "private-source"),
            ("public", "own", Some("own"), "own", ""),
            ("source", "own", Some("source"), "own", "source"),
            ("source private", "own", Some("source"), "private", "source"),
        ] {
            let destination = for_post(facts(video, own), parent.map(groups).as_deref());
            assert_eq!(destination.groups, groups(expected), "{video}, reply to {parent:?}");
            assert_eq!(destination.unreached(), groups(unreached).iter().collect::<Vec<_>>(), "{video}");
        }
    }

    #[test]
    fn views_also_go_to_hidden_groups_without_naming_them() {
        let destination = for_views(facts("public hidden source", "own"));
        assert_eq!(destination.groups, groups("public hidden"));
        assert_eq!(destination.named(), [&group("public")]);
    }

    #[test]
    fn deletions_go_only_to_the_groups_of_the_post() {
        for (post, expected) in [("own", "own"), ("hidden source", "hidden"), ("source", "node")] {
            assert_eq!(for_deletion(groups(post), group("node")).groups, groups(expected), "{post}");
        }
    }
}
