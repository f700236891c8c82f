//! Compares downloads with the length that their site announces. A short one is kept, named as a gap, and downloaded again.

use std::{sync::Arc, time::Duration};

use horahora_ledger::{
    catalogue::is_same_length,
    missing_parts::{ANNOUNCED_LENGTH, TOO_SHORT, is_too_short},
};
use horahora_protocol::{
    Cid, VideoId,
    manifest::{Manifest, Rendition},
    missing::{MissingPart, Part},
    step_limit::StepLimit,
};
use horahora_storage::{
    db::Table,
    tables::{CAPTURES, CaptureRow, Failure},
};
use horahora_system::{clock, tasks::Tasks};
use serde_json::Value;

use super::{
    Deps,
    files::{last_manifest, read_json},
    local::is_imported,
    part_retries::PartRetries,
    queue::Queue,
    recheck::schedule::RecheckSchedule,
    rows::video_row,
};

/// Sites round their lengths, and formats differ by a few frames. The tolerance is a hundredth, within these bounds.
const TOLERANCE_MS: (u64, u64) = (2_000, 20_000);
/// If a download after this time is as short as the archived one, the site has no longer version.
const FINAL_AFTER_MS: u64 = 7 * clock::DAY_MS;
/// The key of the last capture that was compared after the upgrade. `None` after the last of all.
const COMPARED: Table<Option<Vec<u8>>> = Table::named("meta");
const COMPARED_KEY: &[u8] = b"local/lengths_compared";
const PAGE: StepLimit = StepLimit::new("compared downloads", 100, 1..=4);
/// Pause after each manifest, so that a slow disk can serve viewers.
const PAUSE: Duration = Duration::from_millis(20);

/// The gap of a download with this info.json and length.
pub(super) fn gap(info: &Value, received_ms: u64) -> Option<MissingPart> {
    // The length of a bare file comes from its feed, and advertisements change it.
    let announced_ms = (info["duration"].as_f64().filter(|_| info["direct"] != true)? * 1000.0) as u64;
    (received_ms > 0 && is_short(announced_ms, received_ms)).then(|| MissingPart {
        part: Part::Formats,
        language: None,
        code: Some(TOO_SHORT.to_owned()),
        details: format!(
            "The site announces {} s, and the node received {} s.",
            announced_ms / 1000,
            received_ms / 1000
        ),
    })
}

fn is_short(announced_ms: u64, received_ms: u64) -> bool {
    announced_ms.saturating_sub(received_ms) > (announced_ms / 100).clamp(TOLERANCE_MS.0, TOLERANCE_MS.1)
}

/// The length that a capture really has. Earlier releases wrote the announced one into its details.
fn stored_ms(manifest: &Manifest) -> u64 {
    let end_ms = |made: &Rendition| {
        (made.start + made.ticks()).saturating_mul(1000) / u64::from(made.timescale.max(1))
    };
    manifest
        .renditions
        .iter()
        .map(end_ms)
        .max()
        .map_or(manifest.meta.duration_ms, |end| end.min(manifest.meta.duration_ms))
}

/// The short captures of this node.
#[derive(Debug, Clone)]
pub(super) struct ShortDownloads {
    deps: Arc<Deps>,
    part_retries: Arc<PartRetries>,
}

impl ShortDownloads {
    pub(super) fn new(deps: &Arc<Deps>, part_retries: &Arc<PartRetries>) -> Self {
        Self { deps: deps.clone(), part_retries: part_retries.clone() }
    }

    /// Whether a short download is longer than all captures of this node. If it equals one after a week, the attempts end.
    pub(super) async fn is_gain(&self, video: &VideoId, received_ms: u64) -> Result<bool, Failure> {
        let mut is_gain = true;
        for (capture, row) in self.deps.catalogue.captures.own(&video_row(&self.deps.store, video)?)? {
            let manifest = last_manifest(&self.deps.blobs, &row).await?;
            let is_equal = is_same_length(received_ms, stored_ms(&manifest));
            is_gain &= manifest.original.is_empty() || (received_ms > stored_ms(&manifest) && !is_equal);
            if is_equal && clock::now().ms_since(manifest.fetched_at) >= FINAL_AFTER_MS {
                let mut missing = self.part_retries.missing(&capture)?;
                for part in missing.iter_mut().filter(|part| is_too_short(part)) {
                    part.code = Some(ANNOUNCED_LENGTH.to_owned());
                }
                self.part_retries.report(capture, &missing).await?;
            }
        }
        Ok(is_gain)
    }

    /// Compares the captures of earlier releases once. Only the short ones cause requests to their sites.
    pub(super) fn start(self, queue: &Arc<Queue>, rechecks: &Arc<RecheckSchedule>, tasks: &Tasks) {
        let queue = queue.clone();
        let rechecks = rechecks.clone();
        tasks.spawn("lengths", async move {
            if let Err(failure) = Box::pin(self.compare_all(&queue, &rechecks)).await {
                tracing::error!("could not compare the lengths of archived videos: {failure}");
            }
        });
    }

    async fn compare_all(&self, queue: &Queue, rechecks: &RecheckSchedule) -> Result<(), Failure> {
        let store = &self.deps.store;
        while let Some(last) = store.get(&COMPARED, COMPARED_KEY)?.unwrap_or(Some(Vec::new())) {
            let page = store.scan(
                &CAPTURES,
                b"",
                Some(last.as_slice()).filter(|last| !last.is_empty()),
                PAGE.get(),
            )?;
            for (key, row) in page.iter().filter(|(_, row)| row.by.is_none() && row.video.site() != "upload")
            {
                if let Ok(capture) = Cid::from_bytes(key)
                    && !is_imported(store, queue, &row.video)?
                    && self.compare(capture, row).await?
                {
                    rechecks.queue_in_turn(&[video_row(store, &row.video)?])?;
                }
                tokio::time::sleep(PAUSE).await;
            }
            store.put(&COMPARED, COMPARED_KEY, &page.last().map(|(key, _)| key.clone()))?;
        }
        Ok(())
    }

    /// Names the gap of a capture. Returns whether it has one.
    async fn compare(&self, capture: Cid, row: &CaptureRow) -> Result<bool, Failure> {
        let Ok(manifest) = last_manifest(&self.deps.blobs, row).await else { return Ok(false) };
        if manifest.adopted.is_some() || !is_short(manifest.meta.duration_ms, stored_ms(&manifest)) {
            return Ok(false);
        }
        let info = read_json(&self.deps.blobs, manifest.info.as_ref()).await;
        let Some(gap) = gap(&info, stored_ms(&manifest)) else { return Ok(false) };
        self.part_retries
            .report(capture, &[vec![gap], self.part_retries.missing(&capture)?].concat())
            .await?;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn rounding_is_no_gap_but_a_minute_of_a_long_stream_is() {
        for (announced_s, received_ms, has_gap) in [
            (60, 4_000, true),
            (60, 58_500, false),
            (60, 90_000, false),
            (36_000, 35_940_000, true),
            (600, 595_000, false),
            (60, 0, false),
        ] {
            assert_eq!(
                gap(&json!({ "duration": announced_s }), received_ms).is_some(),
                has_gap,
                "{announced_s} {received_ms}"
            );
        }
        assert_eq!(gap(&json!({ "duration": 60, "direct": true }), 4_000), None);
    }
}
