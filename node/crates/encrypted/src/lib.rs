//! Encrypted copies: friends store this node's private videos without being able to see them, and this node stores theirs.
//!
//! Every node is both an [`Owner`] and a [`Keeper`]. This file passes the requests of other nodes to one of them.

use std::{path::PathBuf, sync::Arc};

use anyhow::Result;
use bytes::Bytes;
use futures::future::BoxFuture;
use horahora_archive::{jobs::Jobs, safety::Safety};
use horahora_ledger::{catalogue::Catalogue, feeds::Feeds};
use horahora_net::{
    Net,
    bandwidth::QuietHours,
    encrypted::{Handler, Purpose},
    fetch::Fetch,
};
use horahora_protocol::{
    Cid, NodeId, NodeKey,
    encrypted::{
        message::{Refusal, Request, Response},
        padded,
    },
};
use horahora_replication::{decisions::DecisionLog, preview};
use horahora_system::{boxed, disk::StorageQuota, opaque::Opaque, settings::LiveSettings, tasks::Tasks};

mod handover;
pub mod keeper;
pub mod owner;
pub mod restore;

use keeper::Keeper;
use owner::Owner;
use restore::Restore;

/// The parts of the node that encrypted copies need.
#[derive(Debug, Clone)]
pub struct Deps {
    /// The data folder.
    pub dir: PathBuf,
    pub key: Arc<NodeKey>,
    pub catalogue: Catalogue,
    pub feeds: Feeds,
    pub log: DecisionLog,
    pub net: Net,
    pub fetch: Fetch,
    pub safety: Safety,
    pub jobs: Jobs,
    pub settings: LiveSettings,
    pub quota: StorageQuota,
    pub quiet_hours: QuietHours,
    pub tasks: Tasks,
}

/// Handle to both sides. Cheap to clone.
#[derive(Debug, Clone)]
pub struct EncryptedCopies {
    pub owner: Owner,
    pub keeper: Keeper,
    pub restore: Restore,
    deps: Opaque<Deps>,
}

impl EncryptedCopies {
    /// Starts both sides, and responds to other nodes from now on.
    ///
    /// # Errors
    /// If the stored state cannot be read.
    pub fn start(deps: Deps) -> Result<Self> {
        let restore = Restore::start(deps.clone())?;
        let owner = Owner::start(deps.clone());
        let keeper = Keeper::start(deps.clone());
        let copies = Self { owner, keeper, restore, deps: Opaque::new(deps) };
        copies.deps.net.serve_encrypted(Arc::new(copies.clone()), &copies.deps.tasks);
        Ok(copies)
    }

    /// Rough size of the videos for which a connected node wants encrypted copies. `invite` is from its ticket.
    #[boxed]
    pub async fn ask_size(&self, node: &NodeId, invite: &[u8]) -> Option<u64> {
        match self.deps.net.ask_encrypted(node, &Request::Size { invite: invite.to_vec() }).await {
            Ok(Response::Size(bytes)) => Some(bytes),
            _ => None,
        }
    }

    fn size_for(&self, node: &NodeId, invite: &[u8]) -> Response {
        let group = preview::of_invitation(self.deps.catalogue.groups(), &self.deps.safety, node, invite);
        if !group.is_some_and(|group| group.private) {
            return Response::Refused(Refusal::NotMember);
        }
        if !self.deps.settings.now().encrypted_copies.is_on() {
            return Response::Refused(Refusal::NoConsent);
        }
        let bytes = self.owner.status().wanted.bytes;
        Response::Size(if bytes == 0 { 0 } else { padded(bytes) })
    }
}

impl Handler for EncryptedCopies {
    fn answer(&self, from: NodeId, request: Request) -> BoxFuture<'_, Response> {
        Box::pin(async move {
            match request {
                Request::Notice(_) => {
                    self.owner.notice(&from);
                    Response::Done
                }
                Request::Needed => handover::answer(self, &from).await,
                Request::Size { invite } => self.size_for(&from, &invite),
                request => self.keeper.answer(from, request).await,
            }
        })
    }

    fn read(&self, node: NodeId, of: Cid, cid: Cid, purpose: Purpose) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(async move {
            if purpose == Purpose::Send && self.owner.may_pull(&node, &of) {
                return self.owner.ciphertext(of, cid).await;
            }
            self.keeper.read(node, of, cid).await
        })
    }

    fn is_frozen(&self, node: &NodeId) -> bool {
        self.keeper.is_frozen(node)
    }

    fn expected(&self, of: Cid, cid: Cid) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(self.owner.ciphertext(of, cid))
    }
}
