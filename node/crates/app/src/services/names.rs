//! Names of nodes and videos, for pages, responses and the moderation log.

use horahora_ledger::catalogue::Catalogue;
use horahora_net::{FeedSync, Net};
use horahora_protocol::{NodeId, VideoId};

/// Finds the name to show for an ID.
#[derive(Debug, Clone)]
pub struct Names {
    pub catalogue: Catalogue,
    pub name: String,
    pub net: Net,
    pub sync: FeedSync,
}

impl Names {
    /// The name of a node: the one that it reports, or else the end of its id.
    pub fn node(&self, node: &NodeId) -> String {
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

    pub fn video(&self, id: &VideoId) -> String {
        self.catalogue.video(id).ok().flatten().map_or_else(|| id.to_string(), |row| row.title)
    }
}
