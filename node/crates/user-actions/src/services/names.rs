//! Names of nodes and videos, for pages, responses and the moderation log.

use horahora_ledger::{
    apply::requests,
    catalogue::{Catalogue, NameRow, source_names},
    sole_viewers,
};
use horahora_net::{FeedSync, Net};
use horahora_protocol::{NodeId, VideoId};
use horahora_storage::{db::StoreError, tables::RequestRow};

use super::visibility::{Viewer, VisibleVideo};

/// Stands for a title in every language.
pub const UNNAMED: &str = "…";
/// Maximum number of nodes that a message names.
const MAX_NAMED: usize = 10;

/// Finds the name to show for an ID.
#[derive(Debug, Clone)]
pub struct Names {
    pub catalogue: Catalogue,
    pub name: String,
    pub net: Net,
    pub sync: FeedSync,
}

impl Names {
    /// The name of a node for people. Host names are often equal, so a namesake of a member also gets the end of its ID.
    pub fn node(&self, node: &NodeId) -> String {
        let (name, me) = (self.reported(node), self.catalogue.me());
        if *node == me {
            return name;
        }
        let others = self.catalogue.groups().fellows().into_iter().chain([me]).filter(|other| other != node);
        distinct(name, &node.to_string(), others.map(|other| self.reported(&other)))
    }

    /// The name that a node reports, or else the end of its ID. The API returns this one, beside the ID.
    pub fn reported(&self, node: &NodeId) -> String {
        if *node == self.catalogue.me() {
            return self.name.clone();
        }
        let said = self.sync.presence(node).map(|presence| presence.name);
        let said =
            said.or_else(|| self.net.book().get(node).map(|row| row.name)).filter(|name| !name.is_empty());
        said.or_else(|| self.catalogue.name(node).ok().flatten()).unwrap_or_else(|| {
            let id = node.to_string();
            format!("node …{}", &id[id.len() - 8..])
        })
    }

    /// Whether a viewer may learn of a node. Visitors do not learn of those that are known only from private groups.
    pub fn shows(&self, viewer: Viewer, node: &NodeId) -> bool {
        viewer.role.is_some() || !self.net.introductions().is_private(node)
    }

    /// This node's addresses, as far as the viewer may learn of their relays.
    pub fn addresses(&self, viewer: Viewer) -> Vec<String> {
        let mut addresses = self.net.addresses();
        addresses
            .retain(|address| viewer.role.is_some() || !self.net.introductions().has_private_relay(address));
        addresses
    }

    /// The names of some nodes, for a message.
    pub fn nodes(&self, nodes: &[NodeId]) -> String {
        let mut names: Vec<_> = nodes.iter().take(MAX_NAMED).map(|node| self.node(node)).collect();
        names.sort();
        names.extend((nodes.len() > MAX_NAMED).then(|| "…".to_owned()));
        names.join(", ")
    }

    /// The title of a video for the moderation log. Moderators read the log, so it does not name "only me" videos.
    pub fn video(&self, id: &VideoId) -> String {
        if !matches!(sole_viewers::of(&self.catalogue.store, id), Ok(None)) {
            return UNNAMED.to_owned();
        }

        self.catalogue.video(id).ok().flatten().map_or_else(|| id.to_string(), |row| row.title)
    }

    /// The name of a request: that of its source, or else its link.
    pub fn request(&self, request: &RequestRow) -> String {
        source_names::of_request(&self.catalogue.store, request)
            .ok()
            .flatten()
            .unwrap_or_else(|| request.url.clone())
    }

    /// The name of the first request that asked for a video.
    pub fn first_request(&self, video: &VisibleVideo) -> Option<String> {
        let (_, request) = requests::find(&self.catalogue.store, video.requests.first()?).ok()??;
        Some(self.request(&request))
    }

    /// The name of the source at a link, for which the site gives this title.
    pub fn link(&self, link: &str, title: Option<&str>) -> Result<Option<String>, StoreError> {
        source_names::of_link(&self.catalogue.store, link, title)
    }

    /// All names that a creator has had.
    pub fn creator(&self, site: &str, id: &str) -> Result<Vec<NameRow>, StoreError> {
        self.catalogue.creators.names(site, id)
    }
}

fn distinct(name: String, id: &str, mut others: impl Iterator<Item = String>) -> String {
    if others.any(|other| other.eq_ignore_ascii_case(&name)) {
        format!("{name} ({})", &id[id.len() - 4..])
    } else {
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equal_names_get_the_end_of_the_id() {
        let beside = |other: &str| distinct("nas".to_owned(), "12D3KooWab3x", [other.to_owned()].into_iter());
        assert_eq!(["attic", "nas", "NAS"].map(beside), ["nas", "nas (ab3x)", "nas (ab3x)"]);
    }
}
