//! Follow links of public groups: creation, preview and following.

use std::net::IpAddr;

use axum::http::StatusCode;
use horahora_archive::safety::Safety;
use horahora_ledger::{
    catalogue::Catalogue,
    events::Event,
    feeds::{Feeds, MembershipError},
    groups::{View, Visibility},
};
use horahora_net::{AddressScope, FeedSync, NoPreview, follow_group, nodes_for_link, preview_link};
use horahora_protocol::{
    follow_link::{FollowLink, FollowLinkError, MAX_NODES, Nodes},
    group::GroupId,
    preview::{PREVIEW_TITLE_BYTES, PREVIEW_VIDEOS, PreviewVideo, PublicPreview},
};
use horahora_search::{Page, Query, Search, Sort};
use horahora_storage::tables::FOLLOW_LINKS;
use horahora_system::boxed;
use horahora_user_actions::services::visibility::{Viewer, VisibleVideo};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    format::host,
    services::{public_archives::PublicArchive, videos::Videos},
    state::NodeParts,
};

/// Number of search results from which a preview takes its videos. Some of them may not be archived yet.
const CANDIDATES: usize = 100;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct MadeFollowLink {
    pub link: String,
    pub name: String,
    pub reach: String,
    pub page_is_public: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FollowPreview {
    pub id: String,
    pub name: String,
    pub is_known: bool,
    pub state: String,
    pub group: Option<FollowContent>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FollowContent {
    pub members: u64,
    pub videos: u64,
    pub bytes: u64,
    pub newest: Vec<FollowVideo>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FollowVideo {
    pub id: String,
    pub title: String,
    pub duration_ms: u64,
}

/// Creates, previews and follows the links of public groups.
#[derive(Debug, Clone)]
pub struct FollowLinks {
    catalogue: Catalogue,
    feeds: Feeds,
    safety: Safety,
    search: Search,
    sync: FeedSync,
    videos: Videos,
}

impl FollowLinks {
    pub fn new(parts: &NodeParts, videos: &Videos) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            feeds: parts.feeds.clone(),
            safety: parts.safety.clone(),
            search: parts.search.clone(),
            sync: parts.sync.clone(),
            videos: videos.clone(),
        }
    }

    /// Creates the link of a group. `base` is the address of this node's web interface.
    pub fn create(&self, view: &View, base: &str) -> Result<MadeFollowLink, ApiError> {
        if !view.group.public {
            return Err(FollowLinkError::Private.into());
        }
        let Some((nodes, scope)) = nodes_for_link(&self.sync, &view.group) else {
            let message = "This node has no address of a member yet. Try again when a member is connected.";
            return Err(ApiError::new(StatusCode::CONFLICT, "no-member-address", message));
        };
        let link = FollowLink::new(view.genesis.clone(), nodes)?;
        let reach = match scope {
            AddressScope::Computer => "computer",
            AddressScope::Network => "network",
            AddressScope::Internet => "internet",
        };
        Ok(MadeFollowLink {
            link: format!("{base}/groups/follow?link={link}"),
            name: view.name.clone(),
            reach: reach.to_owned(),
            page_is_public: is_public_host(&host(base)),
        })
    }

    /// The code of the link for a page that visitors see. `None` without an address.
    ///
    /// A mirror offers its own link, which works without the source. A follower adds itself to the link that the group has
    /// published, whose members may have left. Other links name only this node, whose address visitors know.
    pub fn for_visitors(&self, archive: &PublicArchive) -> Result<Option<String>, ApiError> {
        let groups = self.catalogue.groups();
        let mut candidates = [Some(archive.group), archive.mirror].into_iter().flatten();
        if let Some(own) = candidates.find_map(|id| groups.get(&id).filter(|view| groups.takes_part(view))) {
            return Ok(self.through_this_node(&own, &own, Vec::new()));
        }
        let published = self.catalogue.store.get(&FOLLOW_LINKS, &archive.group.to_bytes())?;
        let link = published.as_deref().and_then(|code| code.parse::<FollowLink>().ok());
        let named = link.map_or_else(Vec::new, |link| link.nodes().to_vec());
        let views = groups.get(&archive.group).zip(groups.get(&self.feeds.home()));
        Ok(views.and_then(|(followed, home)| self.through_this_node(&followed, &home, named)).or(published))
    }

    /// `own` is any group of which this node is a member. `named` are the nodes of the published link.
    fn through_this_node(&self, view: &View, own: &View, named: Nodes) -> Option<String> {
        let mut group = own.group.clone();
        group.members.retain(|node, _| *node == self.catalogue.me());
        let (this_node, scope) = nodes_for_link(&self.sync, &group)?;
        let link = FollowLink::new(view.genesis.clone(), with_this_node(named, this_node, scope)).ok()?;
        Some(link.to_string())
    }

    /// The group of a link, without following it. Other nodes are contacted unless this node has videos of the group.
    #[boxed]
    pub async fn preview(&self, link: &FollowLink) -> Result<FollowPreview, ApiError> {
        let id = link.group();
        let is_member = self.catalogue.groups().role(&id).is_some();
        let preview = match self.own_preview(id).await? {
            Some(preview) if is_member || preview.videos > 0 => Ok(preview),
            _ => preview_link(&self.sync, link).await,
        };
        let state = match &preview {
            Ok(_) => "ready",
            Err(NoPreview::Offline) => "offline",
            Err(NoPreview::Unsupported) => "unsupported",
        };
        Ok(FollowPreview {
            id: id.to_string(),
            name: link.name().to_owned(),
            is_known: self.catalogue.groups().get(&id).is_some(),
            state: state.to_owned(),
            group: preview.ok().map(FollowContent::from),
        })
    }

    /// The preview of a group as a visitor of this node sees it. `None` if the group is unknown or private.
    #[boxed]
    pub async fn own_preview(&self, group: GroupId) -> Result<Option<PublicPreview>, ApiError> {
        let Some(view) = self
            .catalogue
            .groups()
            .get(&group)
            .filter(|view| view.group.public && !self.catalogue.public_pause.is_on())
        else {
            return Ok(None);
        };
        let query = Query {
            group: Some(group.to_string()),
            sees: Visibility::Public,
            shown: true,
            sort: Sort::Added,
            ..Query::default()
        };
        let found = self.search.find(query, Page { skip: 0, limit: CANDIDATES }).await?;
        let rows = self.videos.found_rows(Viewer::VISITOR, &found)?;
        let newest = rows
            .into_iter()
            .map(VisibleVideo::into_row)
            .filter(|row| row.manifest.is_some())
            .take(PREVIEW_VIDEOS)
            .map(|row| {
                let title = row.title[..row.title.floor_char_boundary(PREVIEW_TITLE_BYTES)].to_owned();
                PreviewVideo { id: row.id, title, duration_ms: row.duration_ms }
            });
        let summary = self.safety.quick_summary()?;
        Ok(Some(PublicPreview {
            group,
            members: view.group.members.keys().filter(|node| view.group.counts(node)).count() as u64,
            videos: found.total,
            bytes: summary.groups.get(&group).map_or(0, |totals| totals.bytes),
            newest: newest.collect(),
        }))
    }

    /// Follows the group of a link, and no other group of its nodes.
    #[boxed]
    pub async fn follow(&self, link: &FollowLink) -> Result<(), ApiError> {
        if !follow_group(&self.sync, link).await? {
            return Err(MembershipError::TooMany.into());
        }
        self.catalogue.events.emit(Event::Nodes);
        Ok(())
    }
}

impl From<PublicPreview> for FollowContent {
    fn from(preview: PublicPreview) -> Self {
        let newest = preview.newest.into_iter().map(|video| FollowVideo {
            id: video.id.to_string(),
            // Control characters of other nodes must not reach a terminal.
            title: video.title.replace(char::is_control, " "),
            duration_ms: video.duration_ms,
        });
        Self {
            members: preview.members,
            videos: preview.videos,
            bytes: preview.bytes,
            newest: newest.collect(),
        }
    }
}

impl From<FollowLinkError> for ApiError {
    fn from(error: FollowLinkError) -> Self {
        match error {
            FollowLinkError::Damaged => Self::bad(
                "bad-follow-link",
                "The follow link is incomplete or damaged. Copy the whole link again.",
            ),
            FollowLinkError::Private => Self::new(
                StatusCode::CONFLICT,
                "group-is-private",
                "A private group cannot have a follow link. Invite nodes with a ticket instead.",
            ),
        }
    }
}

/// Whether a web address with this host can work outside the local network.
fn is_public_host(host: &str) -> bool {
    let address = match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(IpAddr::V4(ip)) => format!("/ip4/{ip}"),
        Ok(IpAddr::V6(ip)) => format!("/ip6/{ip}"),
        Err(_) => {
            let local = ["local", "localhost", "lan", "home", "internal", "arpa"];
            return host.rsplit_once('.').is_some_and(|(_, last)| !local.contains(&last));
        }
    };
    AddressScope::of(&address) == Some(AddressScope::Internet)
}

/// This node takes the last place of a link, so that the first members stay however often the link is passed on. It is left out
/// if fewer visitors can reach it than the named nodes.
fn with_this_node(mut named: Nodes, this_node: Nodes, scope: AddressScope) -> Nodes {
    let addresses = named.iter().flat_map(|(_, addresses)| addresses);
    if addresses.filter_map(|address| AddressScope::of(address)).max() <= Some(scope) {
        named.retain(|(node, _)| this_node.iter().all(|(me, _)| me != node));
        named.truncate(MAX_NODES - this_node.len());
        named.extend(this_node);
    }
    named
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    fn nodes(numbers: &[u8]) -> Nodes {
        let node = |number: &u8| NodeKey::from_secret(&[*number; 32]).node_id();
        numbers.iter().map(|number| (node(number), vec!["/ip4/192.168.1.2/tcp/4001".to_owned()])).collect()
    }

    #[test]
    fn follower_takes_the_last_place_of_a_link() {
        let passed_on = |named: &[u8]| with_this_node(nodes(named), nodes(&[9]), AddressScope::Network);
        assert_eq!(passed_on(&[]), nodes(&[9]));
        assert_eq!(passed_on(&[1]), nodes(&[1, 9]));
        assert_eq!(passed_on(&[9, 1]), nodes(&[1, 9]));
        assert_eq!(passed_on(&[1, 2, 3]), nodes(&[1, 2, 9]));
    }

    #[test]
    fn follower_with_a_narrower_scope_replaces_no_member() {
        let named = nodes(&[1, 2, 3]);
        assert_eq!(with_this_node(named.clone(), nodes(&[9]), AddressScope::Computer), named);
    }
}
