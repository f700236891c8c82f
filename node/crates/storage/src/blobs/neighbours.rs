//! Neighbours: other nodes that use this node's folder or bucket, files that have hard links here, or its disk.
//!
//! Each node leaves a mark with its ID in its folder and in its bucket. In a folder with neighbours, deleting a blob only
//! leaves a tombstone beside it. The last node that deletes the blob removes the file.

use std::{
    collections::BTreeSet,
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::OnceLock,
};

use horahora_protocol::{Cid, NodeId};
use horahora_system::{clock, linux::disks};
use parking_lot::Mutex;

use super::{BlobError, Blobs, blocking, verified::Stamp, write_synced};

/// Start of the name of a node's mark in the folder that it uses.
const USER: &str = "node-";
/// The same for a node whose files have hard links in this folder. The links outlive the setting that created them.
const LINKED: &str = "linked-";
/// The same for a node that has a media file in common with this one, because one of them imported it in place.
const IN_PLACE: &str = "in-place-";
/// The same for a node with a folder of its own on this disk.
const SAME_DISK: &str = "same-disk-";
/// Age from which the time of a folder shows every further change. FAT has steps of two seconds.
const SETTLED_S: i64 = 3;

/// The nodes that use the folder.
#[derive(Debug, Default)]
pub(super) struct Users {
    pub(super) me: OnceLock<NodeId>,
    others: Mutex<BTreeSet<NodeId>>,
    /// The state of the folder in which `share_storage` read the marks last.
    listed: Mutex<Option<Stamp>>,
}

/// The neighbours of a blob store.
#[derive(Debug, Clone, Copy)]
pub struct Neighbours<'a>(pub(super) &'a Blobs);

impl Neighbours<'_> {
    /// Marks the folder as used by this node. The bucket gets its mark before the first upload.
    pub fn register(self, me: NodeId) -> Result<(), BlobError> {
        let _ = self.0.users.me.set(me);
        match self.on_disk().map_err(BlobError::from) {
            // The node must start so that its admin can free space. The next search writes the mark.
            Ok(_) | Err(BlobError::Full(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Finds all neighbours, and writes this node's marks again if they are gone.
    ///
    /// # Errors
    /// When the disk or the bucket is unavailable.
    pub async fn find(self) -> Result<BTreeSet<NodeId>, BlobError> {
        let blobs = self.0.clone();
        let mut found = blocking(move || Ok(blobs.neighbours().on_disk()?)).await?;
        if let (Some(bucket), Some(me)) = (&self.0.bucket, self.0.users.me.get()) {
            found.extend(bucket.marks().others(me).await?);
        }
        Ok(found)
    }

    /// Removes the marks of a node that does not use this storage. They were copied with the blobs, or the node has moved.
    pub async fn remove(self, node: &NodeId) -> Result<(), BlobError> {
        let mark = self.mark(USER, node);
        match fs::metadata(&mark) {
            // The folder was copied with hard links.
            Ok(found) if found.nlink() > 1 => fs::rename(mark, self.mark(LINKED, node))?,
            Ok(_) => fs::remove_file(mark)?,
            Err(_) => {}
        }
        match &self.0.bucket {
            Some(bucket) => bucket.marks().remove(node).await,
            None => Ok(()),
        }
    }

    /// Saves whether a node has a media file in common with this one.
    pub fn set_shares_files(self, node: &NodeId, is_shared: bool) -> io::Result<()> {
        self.set_mark(IN_PLACE, node, is_shared)
    }

    /// Saves whether a node has its folder on this node's disk.
    pub fn set_shares_disk(self, node: &NodeId, is_shared: bool) -> io::Result<()> {
        self.set_mark(SAME_DISK, node, is_shared)
    }

    /// The disks of this computer that store the blobs. With a bucket, the folder is only a cache.
    pub fn disks(self) -> io::Result<BTreeSet<String>> {
        match self.0.bucket {
            _ if self.0.is_disk_missing() => Err(io::ErrorKind::NotFound.into()),
            Some(_) => Ok(BTreeSet::new()),
            None => disks::below(&self.0.dir),
        }
    }

    /// Reads the marks of the other nodes that use the folder.
    pub(super) fn read_users(self) -> io::Result<BTreeSet<NodeId>> {
        let Some(me) = self.0.users.me.get() else { return Ok(BTreeSet::new()) };
        let mut others = marks(&self.0.dir, USER)?;
        others.remove(me);
        self.0.users.others.lock().clone_from(&others);
        Ok(others)
    }

    /// Leaves a blob to the neighbours that have not deleted it. Returns false if there are none.
    pub(super) fn leave(self, cid: &Cid) -> io::Result<bool> {
        let Some(own) = self.own_tombstone(cid) else { return Ok(false) };
        let others: Vec<_> =
            self.0.users.others.lock().iter().map(|node| self.tombstone(cid, node)).collect();
        if !self.have_all_left(cid) {
            return fs::write(own, "").map(|()| true);
        }
        others.iter().try_for_each(fs::remove_file).map(|()| false)
    }

    /// Whether another node uses the same folder or bucket now.
    pub async fn share_storage(self) -> Result<bool, BlobError> {
        match &self.0.bucket {
            Some(bucket) => bucket.has_neighbours(self.0).await,
            None => Ok(self.share_folder()?),
        }
    }

    /// Lists the folder, which has a thousand entries, only if it has changed. Deletions always list it.
    fn share_folder(self) -> io::Result<bool> {
        let (folder, mut listed) = (fs::metadata(&*self.0.dir)?, self.0.users.listed.lock());
        if *listed != Some(Stamp::of(&folder)) {
            let is_settled = folder.ctime() + SETTLED_S < (clock::now().0 / 1_000).cast_signed();
            self.read_users()?;
            *listed = (is_settled && self.0.users.me.get().is_some()).then(|| Stamp::of(&folder));
        }
        Ok(self.are_known())
    }

    /// Whether the folder had other users when their marks were last read.
    pub(super) fn are_known(self) -> bool {
        !self.0.users.others.lock().is_empty()
    }

    pub(super) fn have_all_left(self, cid: &Cid) -> bool {
        self.0.users.others.lock().iter().all(|node| self.tombstone(cid, node).exists())
    }

    /// Whether this node has deleted a blob that stays for its neighbours.
    pub(super) fn has_left(self, cid: &Cid) -> bool {
        self.own_tombstone(cid).is_some_and(|tombstone| tombstone.exists())
    }

    /// Uses a blob again that this node had left to its neighbours.
    pub(super) fn reclaim(self, cid: &Cid) {
        if let Some(tombstone) = self.own_tombstone(cid) {
            let _ = fs::remove_file(tombstone);
        }
    }

    fn on_disk(self) -> io::Result<BTreeSet<NodeId>> {
        let Some(me) = self.0.users.me.get() else { return Ok(BTreeSet::new()) };
        if self.0.is_disk_missing() {
            return Err(io::ErrorKind::NotFound.into());
        }
        let mut found = self.read_users()?;
        self.write_mark(USER, me)?;
        for node in self.linked_folders().flat_map(|folder| marks(folder, USER).unwrap_or_default()) {
            self.write_mark(LINKED, &node)?;
        }
        for kind in [LINKED, IN_PLACE, SAME_DISK] {
            found.extend(marks(&self.0.dir, kind)?);
        }
        found.remove(me);
        Ok(found)
    }

    /// The shared folders on this node's file system. Blobs from other disks, and those in a bucket, are real copies.
    fn linked_folders(&self) -> impl Iterator<Item = &PathBuf> {
        let device = |folder: &Path| fs::metadata(folder).ok().map(|found| found.dev());
        let own = device(&self.0.dir).filter(|_| self.0.bucket.is_none());
        self.0.shared.iter().filter(move |folder| own.is_some() && device(folder) == own)
    }

    fn set_mark(self, kind: &str, node: &NodeId, is_set: bool) -> io::Result<()> {
        match (is_set, self.mark(kind, node)) {
            (true, _) => self.write_mark(kind, node),
            (false, mark) if mark.exists() => fs::remove_file(mark),
            _ => Ok(()),
        }
    }

    fn write_mark(self, kind: &str, node: &NodeId) -> io::Result<()> {
        let mark = self.mark(kind, node);
        if mark.exists() { Ok(()) } else { write_synced(&mark, b"") }
    }

    fn mark(self, kind: &str, node: &NodeId) -> PathBuf {
        self.0.dir.join(format!("{kind}{node}"))
    }

    fn own_tombstone(self, cid: &Cid) -> Option<PathBuf> {
        let me = self.0.users.me.get().filter(|_| !self.0.users.others.lock().is_empty())?;
        Some(self.tombstone(cid, me))
    }

    fn tombstone(self, cid: &Cid, node: &NodeId) -> PathBuf {
        self.0.path(cid).with_extension(format!("not-{node}"))
    }
}

fn marks(dir: &Path, kind: &str) -> io::Result<BTreeSet<NodeId>> {
    let mut nodes = BTreeSet::new();
    for entry in fs::read_dir(dir)? {
        nodes.extend(
            entry?.file_name().to_str().and_then(|name| name.strip_prefix(kind)?.parse::<NodeId>().ok()),
        );
    }
    Ok(nodes)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    fn node(number: u8) -> NodeId {
        NodeKey::from_secret(&[number; 32]).node_id()
    }

    fn open(dir: &Path, number: u8) -> Blobs {
        let blobs = Blobs::open(dir).unwrap();
        blobs.neighbours().register(node(number)).unwrap();
        blobs
    }

    #[tokio::test]
    async fn a_file_stays_until_every_node_in_the_folder_has_deleted_it() {
        let dir = tempfile::tempdir().unwrap();
        let first = open(dir.path(), 1);
        fs::write(dir.path().join("tmp/7"), "half").unwrap();
        let second = open(dir.path(), 2);
        assert!(dir.path().join("tmp/7").exists(), "the first node is still writing it");
        let put = async || first.put(Codec::Raw, Bytes::from_static(b"bytes"), None).await.unwrap();
        let cid = put().await;
        let delete = |blobs: &Blobs| {
            blobs.mark_for_deletion(&[cid].into());
            (blobs.delete_marked(&cid), first.has(&cid), second.has(&cid))
        };
        assert_eq!(delete(&first), (0, false, true));
        assert!(first.find(cid).is_err() && first.read_verified(cid).await.is_err());
        put().await;
        assert_eq!(delete(&second), (0, true, false));
        assert_eq!(delete(&first), (5, false, false));
        assert_eq!(first.files().count(), 1, "only the temporary file is left");
    }

    #[tokio::test]
    async fn hard_links_make_a_neighbour_and_copies_do_not() {
        let [theirs, linked, copied] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let mark = open(theirs.path(), 1).neighbours().mark(USER, &node(1));
        fs::hard_link(&mark, linked.path().join(mark.file_name().unwrap())).unwrap();
        fs::copy(&mark, copied.path().join(mark.file_name().unwrap())).unwrap();
        for (dir, expected) in [(linked, 1), (copied, 0)] {
            let blobs = open(dir.path(), 2);
            blobs.neighbours().remove(&node(1)).await.unwrap();
            assert_eq!(blobs.neighbours().find().await.unwrap().len(), expected);
        }
    }
}
