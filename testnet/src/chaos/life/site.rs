//! Steps in which the site cuts, hides or deletes an archived video.

use anyhow::{Result, ensure};
use fastrand::Rng;
use reqwest::{Method, StatusCode};
use serde_json::json;

use super::{Life, api, plan::SiteChange, world::Source};

impl Life {
    pub(super) async fn change_site(&mut self, change: SiteChange, chance: &mut Rng) -> Result<String> {
        let unchanged = self.world.videos.iter_mut().filter(|(_, video)| video.source == Source::Site);
        let stored: Vec<_> = unchanged.filter(|(id, _)| !self.checker.disks.holders(id).is_empty()).collect();
        let Some((id, video)) = chance.choice(stored) else { return Ok("no video is left".to_owned()) };
        let (id, fixture) = (id.clone(), &self.world.fixture);
        let site_id = id.trim_start_matches("fixtube:");
        match change {
            SiteChange::Cut => {
                fixture.shorten(site_id);
                video.source = Source::CutOnSite;
            }
            SiteChange::Hide => {
                fixture.set_error(site_id, Some("private"));
                video.source = Source::HiddenOnSite;
            }
            SiteChange::Delete => {
                fixture.vanish(site_id);
                video.source = Source::DeletedOnSite;
                // Without a check, the nodes find out only after days, and a clean-up in between must not rely on old news.
                return Ok(id);
            }
        }
        self.recheck(&id).await?;
        Ok(id)
    }

    /// Starts a check of the site on each node that downloaded the video.
    async fn recheck(&self, id: &str) -> Result<()> {
        let path = format!("{}/look", api::video_path(id));
        for peer in self.world.nodes.values() {
            let (status, body) = api::send(&peer.node, Method::POST, &path, &json!({})).await?;
            let is_other_node = [StatusCode::CONFLICT, StatusCode::NOT_FOUND].contains(&status);
            ensure!(status.is_success() || is_other_node, "{path} returned {status}: {body}");
        }
        Ok(())
    }
}
