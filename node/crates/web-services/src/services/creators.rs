//! Creators: their archived videos, and how much they upload.

use horahora_ledger::catalogue::{Catalogue, NameRow};
use horahora_system::clock::DAY_MS;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};

use crate::{error::ApiError, state::NodeParts};

/// Number of a creator's latest videos that estimates are based on.
const SAMPLE: usize = 30;
/// Shortest time between the first and the last of them for an estimate of the uploads per month.
const SPAN_MS: u64 = 7 * DAY_MS;
/// Average length of a month.
const MONTH_MS: f64 = 30.44 * DAY_MS as f64;

/// An estimate from the archived videos of a creator. A value is `None` if there are too few videos.
#[derive(Debug)]
pub struct UploadEstimate {
    pub per_month: Option<f64>,
    pub mean_bytes: Option<u64>,
}

/// A creator's names and videos, as far as the viewer may see them.
#[derive(Debug)]
pub struct CreatorVideos {
    pub names: Vec<NameRow>,
    pub videos: Vec<VisibleVideo>,
    pub next: Option<Vec<u8>>,
}

/// Lists the videos of a creator.
#[derive(Debug, Clone)]
pub struct Creators {
    catalogue: Catalogue,
    visibility: VisibilityRules,
}

impl Creators {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self { catalogue: parts.catalogue.clone(), visibility: visibility.clone() }
    }

    pub fn get(
        &self,
        viewer: Viewer,
        site: &str,
        id: &str,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<CreatorVideos, ApiError> {
        let (videos, next) = self.shown_by(viewer, (site, id), after, limit)?;
        // An empty page after the last video is not an error if the creator has videos.
        if videos.is_empty() && (after.is_none() || self.shown_by(viewer, (site, id), None, 1)?.0.is_empty())
        {
            let message = "No videos of this creator are archived here.";
            return Err(ApiError::not_found("unknown-creator", message));
        }
        let names = self.catalogue.creators.names(site, id)?;
        Ok(CreatorVideos { names, videos, next })
    }

    /// A creator's videos that the viewer may see, and the key of the next page. The key is from a visible video, so it reveals
    /// nothing.
    fn shown_by(
        &self,
        viewer: Viewer,
        (site, id): (&str, &str),
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<VisibleVideo>, Option<Vec<u8>>), ApiError> {
        let (mut videos, mut after) = (Vec::new(), after.map(<[u8]>::to_vec));
        while videos.len() < limit {
            let found = self.catalogue.creators.videos(site, id, after.as_deref(), limit - videos.len())?;
            let Some((last, _)) = found.last() else { return Ok((videos, None)) };
            after = Some(last.clone());
            let shown = found.into_iter().map(|(_, row)| row);
            videos.extend(self.visibility.admit_all(viewer, shown)?);
        }
        Ok((videos, after))
    }

    /// The newest video of a creator that the viewer may see.
    pub(super) fn newest(
        &self,
        viewer: Viewer,
        site: &str,
        id: &str,
    ) -> Result<Option<VisibleVideo>, ApiError> {
        Ok(self.shown_by(viewer, (site, id), None, 1)?.0.pop())
    }

    /// Estimates how much a creator uploads.
    pub fn estimate_uploads(&self, viewer: Viewer, site: &str, id: &str) -> Result<UploadEstimate, ApiError> {
        let (videos, _) = self.shown_by(viewer, (site, id), None, SAMPLE)?;
        let published: Vec<_> = videos.iter().filter_map(|video| video.published_at).collect();
        let span = published.iter().max().zip(published.iter().min());
        let span = span.map_or(0, |(last, first)| last.ms_since(*first));
        let per_month = (published.len() > 2 && span >= SPAN_MS)
            .then(|| (published.len() - 1) as f64 * MONTH_MS / span as f64);
        let mut sizes = Vec::new();
        for manifest in videos.iter().filter_map(|video| video.manifest) {
            sizes.push(self.catalogue.holdings.get(&manifest)?.complete_bytes());
        }
        sizes.retain(|bytes| *bytes > 0);
        let mean_bytes = sizes.iter().sum::<u64>().checked_div(sizes.len() as u64);
        Ok(UploadEstimate { per_month, mean_bytes })
    }
}
