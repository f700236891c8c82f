//! Adds the picture and the description of a followed creator to the details of their videos.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use horahora_ledger::apply::requests::{find, options_of};
use horahora_protocol::Timestamp;
use horahora_sources::{CreatorProfile, Login};
use horahora_storage::tables::{Failure, VideoRow};
use horahora_system::clock::{self, DAY_MS};
use parking_lot::Mutex;

use super::{Deps, local_io};

/// Times for which a profile and a failure to read it are reused.
const PROFILE_MS: u64 = 7 * DAY_MS;
const FAILURE_MS: u64 = 3_600_000;
/// A profile has up to 130 kB.
const MAX_CACHED: usize = 200;

#[derive(Debug, Clone)]
struct Cached {
    until: Timestamp,
    profile: Option<CreatorProfile>,
}

#[derive(Debug)]
pub(super) struct CreatorProfiles {
    deps: Arc<Deps>,
    /// By the link of the creator's page.
    cached: Mutex<BTreeMap<String, Cached>>,
}

impl CreatorProfiles {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), cached: Mutex::default() }
    }

    /// Adds the profile to the info.json of a download. If the site does not give it, a later check of the newest video tries again.
    pub(super) async fn add(&self, video: &VideoRow, info: Option<&Path>) -> Result<(), Failure> {
        let Some((page, path)) = self.followed_page(video)?.zip(info) else { return Ok(()) };
        let Some(profile) = self.read(&page).await else { return Ok(()) };
        let mut fields = serde_json::from_slice(&std::fs::read(path).map_err(local_io)?).unwrap_or_default();
        if profile.add_to(&mut fields) {
            std::fs::write(path, fields.to_string()).map_err(local_io)?;
        }
        Ok(())
    }

    /// The same in a check. Otherwise a new picture would cause a revision of every video.
    pub(super) async fn add_if_newest(&self, video: &VideoRow, info: Option<&Path>) -> Result<(), Failure> {
        let Some(creator) = &video.creator_id else { return Ok(()) };
        let newest = self.deps.catalogue.creators.videos(video.id.site(), creator, None, 1)?;
        if newest.iter().any(|(_, row)| row.id == video.id) { self.add(video, info).await } else { Ok(()) }
    }

    fn followed_page(&self, video: &VideoRow) -> Result<Option<String>, Failure> {
        for request in &video.requests {
            if let Some((_, row)) = find(&self.deps.store, request)?
                && options_of(&row).follow
                && CreatorProfile::is_page(&row.url)
            {
                return Ok(Some(row.url));
            }
        }
        Ok(None)
    }

    async fn read(&self, page: &str) -> Option<CreatorProfile> {
        let known = self.cached.lock().get(page).cloned();
        if let Some(known) = known.filter(|known| clock::steady() < known.until) {
            return known.profile;
        }
        let read = CreatorProfile::read(&self.deps.ingest.with_login(Login::Guest), page).await;
        let profile = read
            .inspect_err(|failure| tracing::warn!("could not read the page of a creator: {failure}"))
            .ok();
        let until = clock::steady().plus_ms(if profile.is_some() { PROFILE_MS } else { FAILURE_MS });
        let mut cached = self.cached.lock();
        if cached.len() >= MAX_CACHED {
            cached.clear();
        }
        cached.insert(page.to_owned(), Cached { until, profile: profile.clone() });
        profile
    }
}
