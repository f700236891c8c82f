//! Makes a further rendition of a captured video. The node that made the capture publishes it in the next revision of the
//! manifest. Any other member only announces where the rendition is.

use std::sync::Arc;

use horahora_ledger::catalogue::note_rendered;
use horahora_media::recipe::is_framed;
use horahora_net::fetch::Source;
use horahora_protocol::{
    Cid, Codec, codec,
    entry::{Body, Rendered},
    manifest::{Manifest, Rendition},
};
use horahora_storage::{
    blobs::journal::Journal,
    tables::{CaptureRow, Code, Failure, JobRow, picture},
};
use horahora_system::clock;

use super::{Inner, disk, fetch_blobs::failure, source_media::Probed};

impl Inner {
    pub(super) async fn rendition(&self, capture: Cid, rung: &str, job: &JobRow) -> Result<(), Failure> {
        let tools = self.deps.tools.ready().await;
        let (dir, journal) = self.open_folder(&capture)?;
        let text = job.key.text();
        self.deps.live.progress(&text, 0.0, "reads the original");
        let row = self.capture_row(&capture)?;
        let manifest = match row.by {
            None => self.last_manifest(&row).await?,
            Some(_) => self.bring_original(&row, &text).await?,
        };
        let files = self.restore_originals(&dir, &manifest.original).await?;
        // If the requested rendition is AV1, the node that made the capture wants AV1.
        let av1 = self.deps.av1 || picture(rung).is_some_and(|(_, av1)| av1);
        let info = self.read_json(manifest.info.as_ref()).await;
        let probed = Probed::of_files(&tools, &files, || ()).await?.with_info(&info);
        // Nodes of the first release stretch all parts of a video to one aspect ratio. They compare renditions of other
        // nodes with their own result.
        let keeps_shapes = manifest.renditions.iter().any(|made| is_framed(&made.recipe.args));
        let probed = if row.by.is_none() || keeps_shapes { probed } else { probed.in_one_shape() };
        let sources = probed.plan(av1);
        let Some(planned) = sources.plan.all().find(|planned| planned.id == rung) else {
            // For a capture of this node, the plan was made by other tool versions. Another node may ask for anything.
            let code = if row.by.is_none() { Code::ToolBroken } else { Code::Damaged };
            return Err(Failure::new(code, format!("The rendition {rung} cannot be made from this video.")));
        };
        if row.by.is_none()
            && let Some(made) =
                self.received_rendition(&tools, (&capture, &manifest), &sources, planned, &dir, job).await?
        {
            return self.publish_next(made, &capture, &journal, job).await;
        }
        let report = |done: f64| {
            self.deps.live.progress(&text, done * 0.98, &format!("transcodes, {:.0} %", done * 100.0));
        };
        let made = self.make_rendition(&tools, capture, &journal, &sources, planned, report).await?;
        self.deps.live.progress(&text, 0.99, "publishes");
        match row.by {
            None => self.publish_next(made, &capture, &journal, job).await,
            Some(_) => self.publish_rendered(made, (&capture, &row), &journal, job).await,
        }
    }

    /// Fetches the last manifest of another member's capture, and its original files.
    #[tracing::instrument(skip_all)]
    async fn bring_original(&self, row: &CaptureRow, text: &str) -> Result<Manifest, Failure> {
        let last = *row.revisions.last().ok_or_else(|| disk("the capture has no manifest"))?;
        let manifest = self.deps.fetch.manifest(last).await.map_err(failure)?;
        let bytes = manifest.original.iter().map(|file| file.bytes).sum::<u64>();
        // The data needs space twice: as blobs, and as files for ffmpeg.
        self.has_room(bytes.saturating_mul(2))?;
        let chunks = manifest.original.iter().flat_map(|file| file.chunks.iter().copied()).collect();
        let source = Source { manifest: Some(last), capture: None, maker: row.by };
        self.fetch_blobs(text, source, chunks, || Ok(true)).await?;
        Ok(Arc::unwrap_or_clone(manifest))
    }

    /// Announces a rendition of another member's capture in the group.
    async fn publish_rendered(
        &self,
        made: Rendition,
        (capture, row): (&Cid, &CaptureRow),
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let block = codec::encode(&made);
        let rendition =
            self.deps.blobs.put(Codec::DagCbor, block.into(), Some(journal)).await.map_err(disk)?;
        self.deps.blobs.sync().await.map_err(disk)?;
        let said = Rendered { v: 1, capture: *capture, id: made.id, rendition };
        let writable = self.deps.feeds.writable().await;
        let groups: Vec<_> = row.groups.iter().copied().filter(|group| writable.contains(group)).collect();
        let done = job.clone().done(clock::now());
        let me = self.deps.key.node_id();
        let body = Body::Rendition(said.clone());
        let write = |_: Option<&_>, batch: &mut _| {
            note_rendered(row, &said, me, batch);
            done.put(batch);
        };
        self.deps.feeds.publish(&groups, body, write).await.map(|_| ()).map_err(disk)
    }
}
