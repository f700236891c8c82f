//! The personal videos that other members downloaded for this node's links. Only those members can take them back, and only after
//! this node has withdrawn its link. All members then delete their copies, so this node first makes a capture of its own.

use std::collections::BTreeSet;

use horahora_ledger::{apply::requests::find, catalogue::Transaction};
use horahora_protocol::{
    Cid, NodeId, VideoId,
    group::{GroupId, Role},
};
use horahora_storage::{db::StoreError, tables::VideoRow};

use super::Sharing;
use crate::jobs::{RecoverError, RecoverySource};

/// A video that is in a group through the captures of other members.
#[derive(Debug)]
pub struct DownloadOfOthers {
    pub video: VideoId,
    /// The members that downloaded it.
    pub nodes: Vec<NodeId>,
    /// Whether a group also wants it through a request that this node cannot withdraw for this video alone.
    pub is_kept: bool,
    /// This node's requests for only this video, with their groups.
    pub links: Vec<(GroupId, Cid)>,
}

/// `None` if no group has such a capture, or the video is taken down.
pub(super) fn of(sharing: &Sharing, video: &VideoRow) -> Result<Option<DownloadOfOthers>, StoreError> {
    let (catalogue, me) = (&sharing.catalogue, sharing.feeds.me());
    let (mut nodes, mut groups) = (BTreeSet::new(), BTreeSet::new());
    for (_, row) in catalogue.captures.of(video)? {
        let Some(author) = row.by else { continue };
        for group in row.groups.into_iter().filter(|group| *group != sharing.audience.local()) {
            nodes.insert(author);
            groups.insert(group);
        }
    }
    if nodes.is_empty() || catalogue.measures().is_taken_down(&video.id)? {
        return Ok(None);
    }
    let (mut is_kept, mut links) = (false, Vec::new());
    for request in &video.requests {
        let Some((_, row)) = find(&sharing.store, request)? else { continue };
        let Some(group) = row.group.filter(|group| groups.contains(group)) else { continue };
        let is_own = row.by.iter().chain(&row.subscribers).all(|node| *node == me);
        if is_own && !row.is_list() && catalogue.groups().role(&group) >= Some(Role::Member) {
            links.push((group, row.id));
        } else {
            is_kept = true;
        }
    }
    Ok(Some(DownloadOfOthers { video: video.id.clone(), nodes: nodes.into_iter().collect(), is_kept, links }))
}

/// Starts copying a member's capture into one for the household.
pub(super) fn start_own_capture(sharing: &Sharing, video: &VideoRow) -> Result<(), StoreError> {
    {
        let mut tx = Transaction::begin(&sharing.store);
        sharing.audience.records().mark_private(&video.id, &mut tx)?;
        tx.commit()?;
    }
    let mut captures = sharing.catalogue.captures.of(video)?;
    captures.sort_by_key(|(capture, _)| Some(*capture) != video.capture);
    let source = captures.iter().find_map(|(_, row)| row.by.zip(row.revisions.last().copied()));
    let Some((node, manifest)) = source else { return Ok(()) };
    match sharing.jobs.recover(&video.id, RecoverySource::Member { node, manifest }) {
        Err(RecoverError::Store(error)) => Err(error),
        // The caller finds that the capture is missing.
        _ => Ok(()),
    }
}
