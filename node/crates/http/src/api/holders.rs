//! Nodes with a copy of a video, and the reason why this node stores one.

use std::time::Duration;

use horahora_protocol::{NodeId, manifest::Manifest};
use horahora_replication::mirror::Why;
use horahora_storage::tables::VideoRow;
use horahora_web::{Text, tr};

use crate::{api::types::videos, error::ApiError, state::AppState};

/// Time limit for answers of other nodes, so that the page does not wait longer.
const PATIENCE: Duration = Duration::from_millis(700);

/// A node with a full or partial copy of a video.
pub(crate) struct Holder {
    pub(crate) node: NodeId,
    pub(crate) name: String,
    pub(crate) here: bool,
    pub(crate) blobs: u64,
    pub(crate) of: u64,
}

impl Holder {
    pub(crate) fn is_whole(&self) -> bool {
        self.blobs >= self.of
    }
}

impl AppState {
    /// Nodes with a copy: this node first, then connected nodes that report one.
    pub(crate) async fn holders(
        &self,
        row: &VideoRow,
        manifest: Option<&Manifest>,
    ) -> Result<Vec<Holder>, ApiError> {
        let me = self.key.node_id();
        let (Some(cid), Some(manifest)) = (row.manifest, manifest) else { return Ok(Vec::new()) };
        let held = self.catalogue.holding(&cid)?;
        let of = manifest.blobs().len() as u64;
        let here = Holder { node: me, name: self.name.clone(), here: true, blobs: held.blobs, of };
        let others = tokio::time::timeout(PATIENCE, self.fetch.holders(cid)).await.unwrap_or_default();
        let others = others.into_iter().map(|(node, held)| Holder {
            node,
            name: self.name_of(&node),
            here: false,
            blobs: held.blobs,
            of,
        });
        let mut all: Vec<_> = (held.blobs > 0).then_some(here).into_iter().chain(others).collect();
        all.sort_by_key(|holder| (!holder.here, !holder.is_whole(), holder.name.clone()));
        Ok(all)
    }

    /// The same list as the API returns it.
    pub(super) async fn holders_for(
        &self,
        row: &VideoRow,
        manifest: Option<&Manifest>,
    ) -> Result<Vec<videos::Holder>, ApiError> {
        let one = |holder: Holder| videos::Holder {
            node: holder.node.to_string(),
            held: if holder.is_whole() { "whole" } else { "part" }.to_owned(),
            name: holder.name,
            blobs: holder.blobs,
            of_blobs: holder.of,
        };
        Ok(self.holders(row, manifest).await?.into_iter().map(one).collect())
    }

    /// The highest number of additional copies that the video's groups want.
    pub(crate) fn copies_wanted(&self, row: &VideoRow) -> Result<u32, ApiError> {
        let groups = self.groups_of(row)?;
        let views = groups.iter().filter_map(|group| self.groups.get(group));
        let wanted = views.map(|view| self.catalogue.copies_of(&view.group.rules, row));
        Ok(wanted.collect::<Result<Vec<_>, _>>()?.into_iter().max().unwrap_or(0))
    }

    /// Explains why this node does or does not store a copy.
    pub(crate) fn why_here(&self, row: &VideoRow) -> Result<Text, ApiError> {
        Ok(match self.mirror.why(row)? {
            Why::NoPolicy | Why::NoHolder
                if self.jobs.safety().assess(row)?.is_some_and(|found| !found.has_any_copy()) =>
            {
                tr("mirror-lost")
            }
            Why::NoHolder => tr("mirror-no-holder"),
            Why::NoPolicy => tr("mirror-free"),
            Why::Deleted => tr("mirror-deleted"),
            Why::Here => match self.copies_wanted(row)? {
                0 => tr("mirror-free"),
                wanted => tr("mirror-here").with("wanted", wanted + 1),
            },
            Why::Enough(there, wanted) => tr("mirror-enough").with("there", there).with("wanted", wanted),
            Why::Others => tr("mirror-others"),
            Why::Placed => tr("mirror-placed"),
            Why::NoRoom => tr("mirror-no-room"),
        })
    }

    /// The copy on this node: `whole`, `part` or `none`.
    pub(super) fn held(&self, row: &VideoRow) -> Result<&'static str, ApiError> {
        let held = row.manifest.map(|cid| self.catalogue.holding(&cid)).transpose()?;
        Ok(match (held, &row.capture) {
            (Some(held), _) if held.is_whole() => "whole",
            (Some(held), _) if held.blobs > 0 => "part",
            (None, Some(capture)) if !self.jobs.growing(capture)?.is_empty() => "part",
            _ => "none",
        })
    }
}
