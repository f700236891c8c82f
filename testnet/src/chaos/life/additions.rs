//! Steps that add videos: links, a followed creator, a paid feed, uploads and imports.

use std::fs;

use anyhow::{Context, Result, ensure};
use data_encoding::BASE64;
use fastrand::Rng;
use reqwest::{Method, header};
use serde_json::{Value, json};

use super::{
    Life,
    api::{self, DEADLINE},
    outsider::Secret,
    world::{FOUNDER, Source, Video},
};

/// The followed creator. The name gives the number of videos at the start.
const CREATOR: &str = "t_3";
const CREATOR_VIDEOS: usize = 3;
/// Videos that are requested alone have numbers from this one on, above those of the creator.
const FIRST_SINGLE: usize = 5_000;

impl Life {
    pub(super) async fn archive(&mut self, chance: &mut Rng) -> Result<String> {
        let number = self.world.actor(chance);
        let url =
            format!("{}/fixtube/watch/fxt{}", self.world.fixture.site(), FIRST_SINGLE + self.world.step);
        self.world.node(number).request(&url).await?;
        self.await_videos(number, 1, Source::Site).await
    }

    pub(super) async fn archive_paid_feed(&mut self, chance: &mut Rng) -> Result<String> {
        let (number, step) = (self.world.actor(chance), self.world.step);
        let (show, key) = (Secret::Feed.marker(step), Secret::Key.marker(step));
        let url =
            format!("{}/paid/{show}/feed.xml?auth={key}-{:016x}", self.world.fixture.site(), chance.u64(..));
        let body = self.with_group(number, json!({ "url": url }));
        api::succeed(self.world.node(number), Method::POST, "/api/v1/requests", &body).await?;
        self.await_videos(number, 1, Source::PaidFeed).await
    }

    pub(super) async fn follow(&mut self) -> Result<String> {
        let url = format!("{}/fixtube/user/{CREATOR}", self.world.fixture.site());
        let body = json!({ "url": url, "options": { "follow": true } });
        api::succeed(self.world.node(FOUNDER), Method::POST, "/api/v1/requests", &body).await?;
        self.await_videos(FOUNDER, CREATOR_VIDEOS, Source::Site).await
    }

    /// The creator publishes a video, and the nodes find it with the next day's check.
    pub(super) async fn await_new_upload(&mut self) -> Result<String> {
        self.world.fixture.grow(CREATOR, 1);
        // A check that began before the upload and ends after the jump would count as that of the next day.
        for number in self.world.members() {
            let node = self.world.node(number);
            let has_ended = async || {
                let jobs = node.get_as_admin("/api/v1/jobs").await?;
                Ok(api::array(&jobs["items"]).all(|job| job["state"] != "running"))
            };
            node.until_within(DEADLINE, "no job runs", has_ended).await?;
        }
        self.world.pass_days(1)?;
        self.await_videos(FOUNDER, 1, Source::Site).await
    }

    pub(super) async fn upload(&mut self, number: usize) -> Result<String> {
        self.start_upload(number, &[]).await?;
        self.await_videos(number, 1, Source::Home).await
    }

    /// Sends a home video with `padding` at its end. Returns the path of the upload.
    pub(super) async fn start_upload(&self, number: usize, padding: &[u8]) -> Result<String> {
        let name = Secret::Home.marker(self.world.step);
        let (node, file) = (self.world.node(number), self.world.fixture.tiny_file(&name).await?);
        let file = [&file[..], padding].concat();
        let [filename, title] = [format!("{name}.mp4"), name].map(|text| BASE64.encode(text.as_bytes()));
        let group =
            self.world.named_group(number).map(|id| format!(",group {}", BASE64.encode(id.as_bytes())));
        let request = node
            .http_request(Method::POST, "/api/v1/uploads")
            .bearer_auth(node.token())
            .header("tus-resumable", "1.0.0")
            .header("upload-length", file.len())
            .header(
                "upload-metadata",
                format!("filename {filename},title {title}{}", group.unwrap_or_default()),
            )
            .header(header::CONTENT_TYPE, "application/offset+octet-stream");
        let response = request.body(file).send().await?;
        ensure!(response.status().is_success(), "the upload was refused: {}", response.text().await?);
        let location = response.headers().get(header::LOCATION).context("the upload has no address")?;
        Ok(format!("/api/v1/uploads/{}", location.to_str()?.rsplit('/').next().unwrap_or_default()))
    }

    pub(super) async fn import(&mut self, chance: &mut Rng) -> Result<String> {
        let number = self.world.actor(chance);
        self.start_import(number).await?;
        self.await_videos(number, 1, Source::Home).await
    }

    /// Requests the import of a folder with one home video. Returns the ID of the request.
    pub(super) async fn start_import(&self, number: usize) -> Result<String> {
        let name = Secret::Home.marker(self.world.step);
        let folder = self.world.folder.join(&name);
        fs::create_dir(&folder)?;
        fs::write(folder.join(format!("{name}.mp4")), self.world.fixture.tiny_file(&name).await?)?;
        let body = self.with_group(number, json!({ "dir": folder }));
        let request = api::succeed(self.world.node(number), Method::POST, "/api/v1/imports", &body).await?;
        Ok(api::text(&request["id"]).to_owned())
    }

    /// Names the group in a member's request for a personal video.
    pub(super) fn with_group(&self, number: usize, mut body: Value) -> Value {
        if let Some(group) = self.world.named_group(number) {
            body["group"] = json!(group);
        }
        body
    }

    /// Waits for new videos, and names them for the progress line.
    pub(super) async fn await_videos(
        &mut self,
        number: usize,
        count: usize,
        source: Source,
    ) -> Result<String> {
        let ids = self.await_new_videos(number, count, source).await?;
        let names: Vec<_> = ids.iter().map(|id| format!("{id:.20}")).collect();
        Ok(format!("node {number}, {}", names.join(", ")))
    }

    /// Waits until a node lists this number of new complete videos, and records who may see them. Returns their IDs.
    pub(super) async fn await_new_videos(
        &mut self,
        number: usize,
        count: usize,
        source: Source,
    ) -> Result<Vec<String>> {
        let (node, mut ids) = (self.world.node(number), Vec::new());
        let is_new = |video: &&Value| {
            let is_complete = video["state"] == "done" && video["manifest"].is_string();
            is_complete && !self.world.videos.contains_key(api::text(&video["id"]))
        };
        let archived = async || {
            let videos = api::videos(node, "").await?;
            ids = videos.iter().filter(is_new).map(|video| api::text(&video["id"]).to_owned()).collect();
            Ok(ids.len() >= count)
        };
        node.until_within(DEADLINE, &format!("node {number} lists the new videos"), archived).await?;
        let is_member = self.world.nodes[&number].is_member;
        let owner = (!is_member).then_some(number);
        let video = Video { source, owner, is_private: is_member || source != Source::Site };
        self.world.videos.extend(ids.iter().map(|id| (id.clone(), video)));
        Ok(ids)
    }
}
