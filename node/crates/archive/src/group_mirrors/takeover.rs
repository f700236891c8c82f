//! Takes over the subscriptions and decisions of a mirror's source. The mirror continues, so that nothing is downloaded that
//! can still be copied.
//!
//! `survey` finds what the group still lacks, and only that is written. So a takeover can be repeated, and continues after a crash.

use std::sync::Arc;

use horahora_ledger::{
    curation,
    events::Event,
    feeds::{MembershipError, membership},
    group_mirrors::{
        self, Mirror, index,
        rows::{self, PENDING_TAKEOVERS, PENDING_TAKEOVERS_PREFIX, TAKEN_SUBSCRIPTIONS},
        takeover::{announcement, last_activity, subscription_mark, successor},
    },
};
use horahora_protocol::{
    Timestamp,
    entry::Body,
    group::{GroupId, Role},
    group_mirror::MirrorChange,
};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, clock, tasks::spawn_blocking};
use thiserror::Error;
use tokio::sync::{Mutex, oneshot};

use crate::{
    jobs::Deps,
    requests::{RequestError, Requests},
};

mod missing;
mod rules;
mod survey;

pub(super) use missing::may_request;
pub use rules::Omission;
pub use survey::{Size, Takeover};

/// The reason why a takeover did not start or end.
#[derive(Debug, Error)]
pub enum TakeoverError {
    #[error("the group does not mirror this source, or this node is not its admin")]
    NoMirror,
    #[error("this node has no entries of the source")]
    Unreadable,
    #[error("the private source has not consented to the mirror")]
    NoConsent,
    /// Members that cannot read a private source would download this number of videos again.
    #[error("{0} videos of the private source must be copied first")]
    StillCopying(u64),
    #[error("the node is stopping")]
    Interrupted,
    #[error(transparent)]
    Membership(#[from] MembershipError),
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Handle to the takeovers of this node. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Takeovers {
    deps: Arc<Deps>,
    requests: Requests,
    /// Held during a takeover, so that a second one sees its entries.
    running: Arc<Mutex<()>>,
}

impl Takeovers {
    /// Creates the handle, and continues the takeovers that were interrupted.
    #[must_use]
    pub fn start(deps: &Deps, requests: &Requests) -> Self {
        let takeovers =
            Self { deps: Arc::new(deps.clone()), requests: requests.clone(), running: Arc::default() };
        let resuming = takeovers.clone();
        deps.tasks.spawn("takeovers", async move {
            if let Err(error) = resuming.resume().await {
                tracing::error!("could not continue the takeover of a group: {error}; repeat the takeover");
            }
        });
        takeovers
    }

    /// Finds out what a takeover would do now.
    ///
    /// # Errors
    /// If the takeover cannot start.
    #[boxed]
    pub async fn preview(&self, group: GroupId, source: GroupId) -> Result<Takeover, TakeoverError> {
        let takeover = self.survey(group, source).await?;
        match takeover.must_be_copied {
            0 => Ok(takeover),
            videos => Err(TakeoverError::StillCopying(videos)),
        }
    }

    /// Takes over a source, and returns what that has added. It continues if the caller stops waiting.
    ///
    /// # Errors
    /// If the takeover cannot start, or the disk fails.
    #[boxed]
    pub async fn run(&self, group: GroupId, source: GroupId) -> Result<Takeover, TakeoverError> {
        let (sender, result) = oneshot::channel();
        let takeovers = self.clone();
        self.deps.tasks.spawn("takeover", async move {
            let _one = takeovers.running.lock().await;
            let done = async {
                let takeover = takeovers.preview(group, source).await?;
                takeovers.write(group, source, &takeover).await.map(|()| takeover)
            };
            _ = sender.send(done.await);
        });
        result.await.unwrap_or(Err(TakeoverError::Interrupted))
    }

    /// The time of a source's last entry, if the source has been silent for so long that a takeover is offered.
    pub fn silent_since(&self, source: &GroupId) -> Result<Option<Timestamp>, StoreError> {
        let Deps { feeds, catalogue, fetch, .. } = &*self.deps;
        let Some(view) = catalogue.groups().get(source) else { return Ok(None) };
        let mut admins = view.group.members.iter().filter(|(_, member)| member.role == Role::Admin);
        let has_admin = admins.any(|(node, _)| *node == catalogue.me() || fetch.is_connected(node));
        let last = last_activity(feeds, catalogue, source)?;
        Ok(last.filter(|last| rules::is_silent(*last, has_admin, clock::now())))
    }

    async fn resume(&self) -> Result<(), TakeoverError> {
        let store = &self.deps.store;
        let _one = self.running.lock().await;
        for (key, (group, source)) in
            store.scan(&PENDING_TAKEOVERS, PENDING_TAKEOVERS_PREFIX, None, usize::MAX)?
        {
            match self.survey(group, source).await {
                Ok(takeover) => self.write(group, source, &takeover).await?,
                Err(TakeoverError::Store(error)) => return Err(error.into()),
                Err(cause) => {
                    tracing::warn!(%group, %source, "an interrupted takeover cannot continue: {cause}");
                    store.remove(&PENDING_TAKEOVERS, &key)?;
                }
            }
        }
        Ok(())
    }

    #[boxed]
    async fn survey(&self, group: GroupId, source: GroupId) -> Result<Takeover, TakeoverError> {
        index::catch_up(&self.deps.feeds, &self.deps.catalogue).await?;
        let mirror = self.mirror(&group, &source)?;
        let deps = Arc::clone(&self.deps);
        let found = spawn_blocking(move || survey::run(&deps, &mirror)).await;
        Ok(found.map_err(|_| TakeoverError::Interrupted)??)
    }

    /// The mirror, if this node may take over its source.
    fn mirror(&self, group: &GroupId, source: &GroupId) -> Result<Mirror, TakeoverError> {
        let Deps { feeds, catalogue, .. } = &*self.deps;
        let groups = catalogue.groups();
        let mirror =
            group_mirrors::active(catalogue, group)?.into_iter().find(|one| one.start.source == *source);
        let mirror =
            mirror.filter(|_| groups.role(group) == Some(Role::Admin)).ok_or(TakeoverError::NoMirror)?;
        let is_readable = groups.counts(source, &catalogue.me())
            || (groups.is_public(source) && !feeds.remote_heads(source)?.is_empty());
        if !is_readable {
            return Err(TakeoverError::Unreadable);
        }
        let is_allowed = groups.is_public(source)
            || (!groups.is_public(group) && group_mirrors::consents(catalogue, source)?.contains(group));
        if is_allowed { Ok(mirror) } else { Err(TakeoverError::NoConsent) }
    }

    /// The subscriptions and missing videos come last, so no member ever lists a video before it knows
    /// the decisions about it.
    #[boxed]
    async fn write(&self, group: GroupId, source: GroupId, takeover: &Takeover) -> Result<(), TakeoverError> {
        let Deps { feeds, catalogue, store, events, .. } = &*self.deps;
        let pending = rows::pending_takeover_key(&group, &source);
        store.put(&PENDING_TAKEOVERS, &pending, &(group, source))?;
        store.durable().await?;
        tracing::info!(%group, %source, "started the takeover of a mirrored group");
        // A block overrides the approvals before it.
        for block in &takeover.blocks {
            self.requests.block(group, block.clone()).await?;
        }
        for verdict in &takeover.verdicts {
            self.requests.judge(group, verdict.clone()).await?;
        }
        for measure in &takeover.measures {
            feeds
                .publish(&[group], Body::Measure(measure.clone()), |_, _| ())
                .await
                .map_err(MembershipError::from)?;
        }
        if let Some(rules) = &takeover.rules {
            membership::set_rules(feeds, &group, rules.clone()).await?;
        }
        curation::inherit(feeds, &group, &source).await.map_err(MembershipError::from)?;
        if successor(catalogue, &source)?.is_none() || !takeover.is_repeated {
            feeds
                .publish(&[group], announcement(source).into(), |_, _| ())
                .await
                .map_err(MembershipError::from)?;
            index::catch_up(feeds, catalogue).await?;
        }
        for subscription in &takeover.subscriptions {
            let mark = subscription_mark(&subscription.url);
            let key = rows::taken_subscription_key(&group, &mark);
            store.put(&TAKEN_SUBSCRIPTIONS, &key, &false)?;
            let change = MirrorChange::Keep { captures: vec![mark] };
            feeds.publish(&[group], change.into(), |_, _| ()).await.map_err(MembershipError::from)?;
            self.requests.take_over(group, subscription).await?;
            store.put(&TAKEN_SUBSCRIPTIONS, &key, &true)?;
        }
        missing::inherit(&self.deps, &self.requests, &self.mirror(&group, &source)?).await?;
        store.remove(&PENDING_TAKEOVERS, &pending)?;
        store.durable().await?;
        tracing::info!(%group, %source, "took over the subscriptions and decisions of a mirrored group");
        events.emit(Event::Nodes);
        Ok(())
    }
}
