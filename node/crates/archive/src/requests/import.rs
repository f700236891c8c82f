//! Imports folders of videos as requests. Other nodes do not see these requests, because only this node can read the
//! files.

use std::path::{Path, PathBuf};

use horahora_ledger::apply::requests::{find, list_job, put};
use horahora_protocol::{
    Cid, Codec, codec,
    group::GroupId,
    request::{Options, Stand},
};
use horahora_storage::{
    db::Batch,
    tables::{Block, Code, JobRow, REQUEST_KEYS, REQUESTS, RequestRow, aged_key},
};
use horahora_system::{clock, read_text};
use url::Url;

use super::{RequestError, Requests};
use crate::{
    audience::{Audience, Placement},
    jobs::Preview,
};

impl Requests {
    /// Imports a folder of videos, or a single file, into a group's archive. Returns the id of the request. The same
    /// folder keeps its request: new files are added, and failed ones are retried.
    ///
    /// # Errors
    /// If the path cannot be read, this node may not write in the group, or the disk fails.
    pub async fn import(&self, dir: &Path, group: Option<GroupId>) -> Result<Cid, RequestError> {
        let (dir, placement) = self.folder(dir, group).await?;
        let group = placement.group;
        let url = if dir.is_dir() { Url::from_directory_path(&dir) } else { Url::from_file_path(&dir) };
        let url = url.map_err(|()| unreadable_path(&dir))?.to_string();
        let id = Cid::of(Codec::DagCbor, &codec::encode(&("import", &url, group)));
        let mut choice = Batch::default();
        Audience::remember(&id, placement, &mut choice);
        self.store.write(choice)?;
        // The request was paused or removed, and is wanted again.
        if find(&self.store, &id)?.is_some_and(|(_, row)| row.stand != Stand::Active) {
            self.change(&id, Some(Stand::Active), None).await?;
        }
        let _one = self.submitting.lock().await;
        if let Some((key, row)) = find(&self.store, &id)? {
            let listing: Option<JobRow> = self.jobs.get(&list_job(&row).key)?;
            if listing.is_none_or(|job| job.state.ended()) {
                self.list_again(&key, false)?;
            } else {
                self.retry_or_relist(&key, row)?;
            }
            return Ok(id);
        }
        let (at, me) = (clock::now(), self.feeds.me());
        let mut row = RequestRow::new(id, &url, at, group, me, Options::default());
        let name = dir.file_name().map_or_else(|| url.clone(), |name| read_text::path(Path::new(name)));
        (row.title, row.list) = (Some(name), true);
        let key = aged_key(at, &id.to_bytes());
        let mut batch = Batch::default();
        put(&mut batch, &key, &row);
        batch.put(&REQUEST_KEYS, &id.to_bytes(), &Block(key.clone()));
        list_job(&row).put(&mut batch);
        self.store.write(batch)?;
        self.store.durable().await?;
        debug_assert!(self.store.get(&REQUESTS, &key).is_ok_and(|row| row.is_some()), "it was just written");
        self.jobs.wake();
        self.live.tell("request", serde_json::json!({ "id": id.to_string() }));
        Ok(id)
    }

    /// Returns what [`Requests::import`] would do, without changing anything.
    ///
    /// # Errors
    /// If the folder cannot be read, this node may not write in the group, or the database fails.
    pub async fn preview_import(&self, dir: &Path, group: Option<GroupId>) -> Result<Preview, RequestError> {
        let (dir, placement) = self.folder(dir, group).await?;
        let preview = self.jobs.preview_import(&dir, &placement.group).await;
        preview.map_err(|failure| match failure.code {
            Code::Gone => unreadable_path(&dir),
            _ => failure.into(),
        })
    }

    /// Resolves the path of a local folder or file, and the group to import it into.
    async fn folder(&self, dir: &Path, group: Option<GroupId>) -> Result<(PathBuf, Placement), RequestError> {
        let placement = self.jobs.audience().place("", group).await?;
        Ok((dir.canonicalize().map_err(|_| unreadable_path(dir))?, placement))
    }
}

fn unreadable_path(dir: &Path) -> RequestError {
    RequestError::Folder(dir.display().to_string())
}
