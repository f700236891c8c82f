//! Makes objects, and their ciphertexts on request. Only the encrypted manifests are stored. A lost one is fetched or made again.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs,
    path::PathBuf,
    sync::Arc,
};

use anyhow::{Context, Result};
use bytes::Bytes;
use horahora_ledger::catalogue::Catalogue;
use horahora_net::{bandwidth::QuietHours, fetch::Piece};
use horahora_protocol::{
    Cid, NodeId,
    audit::proof,
    encrypted::{Contents, EncryptedManifest, Keys, Kind, Layout, message::Object},
    manifest::{Blob, Manifest},
};
use horahora_replication::decisions::DecisionLog;
use horahora_system::{
    clock,
    file_system::{Readers, create_folder_durably, write_durably},
    tasks::spawn_blocking,
};
use parking_lot::Mutex;

use super::{needs::Need, proofs::Expected};
use crate::Deps;

/// In the data folder.
const FOLDER: &str = "encrypted-manifests";
/// Number of opened objects in memory. One of 10 GB takes about 1 MB.
const MAX_CACHED: usize = 16;

/// An object of this node.
pub(super) struct Opened {
    block: Bytes,
    layout: Arc<Layout>,
    pub blobs: Vec<Blob>,
    indexes: BTreeMap<Cid, usize>,
}

pub(super) struct Objects {
    folder: PathBuf,
    keys: Keys,
    catalogue: Catalogue,
    log: DecisionLog,
    quiet_hours: QuietHours,
    /// The last one used is first.
    cache: Mutex<VecDeque<(Cid, Arc<Opened>)>>,
    /// The objects of which a keeper has requested something that this node could not make.
    broken: Mutex<BTreeSet<Cid>>,
    /// Held while a video is read, because a slow disk reads two at once more slowly than one after the other.
    pub turn: tokio::sync::Mutex<()>,
}

impl Objects {
    pub(super) fn new(deps: &Deps) -> Self {
        Self {
            folder: deps.dir.join(FOLDER),
            keys: Keys::new(&deps.key),
            catalogue: deps.catalogue.clone(),
            log: deps.log.clone(),
            quiet_hours: deps.quiet_hours.clone(),
            cache: Mutex::default(),
            broken: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
        }
    }

    /// The contents of the object for a capture.
    pub(super) async fn contents(&self, need: &Need) -> Result<Contents> {
        let (blobs, mut revisions) = (self.catalogue.blobs(), Vec::new());
        let mut earlier = self.catalogue.captures.revisions(&need.capture)?;
        earlier.truncate(earlier.iter().position(|cid| *cid == need.manifest).unwrap_or(0));
        for cid in earlier.into_iter().chain([need.manifest]) {
            let block = match blobs.read_verified(cid).await {
                Ok(block) => block,
                // A node that has copied a capture may lack its first revisions.
                Err(_) if cid != need.manifest => continue,
                Err(error) => {
                    self.catalogue.damage.suspect(&cid, cid).await;
                    return Err(error.into());
                }
            };
            revisions.push((Blob { cid, bytes: block.len() as u64 }, Manifest::decode(&block)?));
        }
        let start = blobs.read_verified(need.capture).await.ok();
        let start = start.map(|block| Blob { cid: need.capture, bytes: block.len() as u64 });
        let revisions: Vec<_> = revisions.iter().map(|(block, manifest)| (*block, manifest)).collect();
        Contents::of_capture(&revisions, start.as_slice()).context("the video has no original file")
    }

    /// Reads and encrypts everything once, which also gives the proofs that `keeper` must send. The parts that it has proved in
    /// the object `earlier` are neither read nor proved again.
    pub(super) async fn make(
        &self,
        contents: Contents,
        keeper: NodeId,
        earlier: Option<Cid>,
    ) -> Result<(Object, Expected)> {
        let (layout, nonce) = (Arc::new(Layout::new(contents)?), clock::random());
        let (mut ciphertexts, mut proofs) = (Vec::new(), Vec::new());
        if let Some(earlier) = earlier
            && let Ok(earlier) = self.open(earlier).await
        {
            let pairs = earlier.layout.contents().parts.iter().zip(&layout.contents().parts);
            let same = layout.first_of_part(pairs.take_while(|(old, new)| old == new).count());
            ciphertexts.extend(earlier.blobs.iter().take(same).map(|blob| blob.cid));
        }
        for index in ciphertexts.len()..layout.count() {
            self.quiet_hours.over().await;
            let digest =
                move |data: Vec<u8>| (EncryptedManifest::address(&data), proof(&nonce, &keeper, &data));
            let (cid, expected) = self.encrypt(&layout, index, digest).await?;
            ciphertexts.push(cid);
            proofs.push((cid, layout.size(index), expected));
        }
        let manifest = EncryptedManifest::new(&self.keys, &layout, &ciphertexts);
        let block = manifest.encode();
        let (of, block_bytes) = (EncryptedManifest::address(&block), block.len() as u64);
        proofs.push((of, block_bytes, proof(&nonce, &keeper, &block)));
        self.save(of, block.into()).await?;
        let object = Object {
            manifest: of,
            name: manifest.name,
            kind: manifest.kind,
            bytes: manifest.bytes() + block_bytes,
        };
        let (pieces, proofs) =
            proofs.into_iter().map(|(cid, bytes, proof)| (Piece { of, cid, bytes }, proof)).unzip();
        Ok((object, Expected { nonce, pieces, proofs }))
    }

    /// Stores the encrypted manifest of an object.
    pub(super) async fn save(&self, of: Cid, block: Bytes) -> Result<()> {
        let (folder, file) = (self.folder.clone(), self.file(&of));
        let save = move || {
            create_folder_durably(&folder).and_then(|()| write_durably(&file, &block, Readers::OwnerOnly))
        };
        spawn_blocking(save).await?.context("could not save an encrypted manifest")?;
        self.broken.lock().remove(&of);
        Ok(())
    }

    pub(super) async fn ciphertext(&self, of: Cid, cid: Cid) -> Option<Bytes> {
        let made = async {
            let opened = self.open(of).await?;
            match opened.indexes.get(&cid) {
                Some(index) => self.encrypt(&opened.layout, *index, Bytes::from).await.map(Some),
                None => Ok((cid == of).then(|| opened.block.clone())),
            }
        };
        let made = made.await;
        let mut broken = self.broken.lock();
        match made {
            Ok(data) => {
                // A disk that was missing may be back.
                if data.is_some() && cid != of {
                    broken.remove(&of);
                }
                data
            }
            Err(error) => {
                if broken.insert(of) {
                    tracing::info!(
                        "could not make a part of an encrypted copy; the node tries again: {error:#}"
                    );
                }
                None
            }
        }
    }

    /// Whether a keeper waits in vain for a part of an object.
    pub(super) fn is_broken(&self, of: &Cid) -> bool {
        self.broken.lock().contains(of)
    }

    pub(super) async fn open(&self, of: Cid) -> Result<Arc<Opened>> {
        let cached = {
            let mut cache = self.cache.lock();
            cache.iter().position(|(known, _)| *known == of).and_then(|at| cache.remove(at))
        };
        let opened = if let Some((_, opened)) = cached {
            opened
        } else {
            let (file, keys) = (self.file(&of), self.keys.clone());
            let read = move || {
                let block = fs::read(file).context("could not read its encrypted manifest")?;
                let manifest = EncryptedManifest::decode(&block)?;
                let layout = Arc::new(manifest.open(&keys)?);
                let indexes =
                    manifest.blobs.iter().enumerate().map(|(index, blob)| (blob.cid, index)).collect();
                anyhow::Ok(Arc::new(Opened { block: block.into(), layout, blobs: manifest.blobs, indexes }))
            };
            spawn_blocking(read).await??
        };
        let mut cache = self.cache.lock();
        cache.truncate(MAX_CACHED - 1);
        cache.push_front((of, Arc::clone(&opened)));
        Ok(opened)
    }

    /// Deletes the manifest of an object, unless a keeper has the object.
    pub(super) fn forget_unused(&self, of: &Cid) {
        if !self.catalogue.encrypted.has_object(of) {
            // An object that is only known from a list has no file.
            _ = fs::remove_file(self.file(of));
            self.cache.lock().retain(|(known, _)| known != of);
            self.broken.lock().remove(of);
        }
    }

    /// Makes a ciphertext, and passes it to `finish` on the same thread. A file that has changed or vanished counts as damage.
    async fn encrypt<T: Send + 'static>(
        &self,
        layout: &Arc<Layout>,
        index: usize,
        finish: impl FnOnce(Vec<u8>) -> T + Send + 'static,
    ) -> Result<T> {
        let mut sources = Vec::new();
        for Blob { cid, .. } in layout.sources(index) {
            if layout.contents().kind == Kind::Records {
                sources.push(self.log.read(cid).await?.into());
                continue;
            }
            let read = self.catalogue.blobs().read_verified(cid).await;
            if let (Err(error), Some(manifest)) = (&read, layout.contents().manifests.last())
                && error.is_loss()
            {
                self.catalogue.damage.suspect(manifest, cid).await;
            }
            sources.push(read?);
        }
        let layout = Arc::clone(layout);
        let keys = self.keys.clone();
        let encrypt = move || {
            let sources: Vec<&[u8]> = sources.iter().map(|source| &source[..]).collect();
            layout.encrypt(&keys, index, &sources).map(finish)
        };
        Ok(spawn_blocking(encrypt).await??)
    }

    fn file(&self, of: &Cid) -> PathBuf {
        self.folder.join(of.to_string())
    }
}
