//! Narrows the audience of a video whose file has moved into a narrower folder, and carries out the admin's answer about its groups.

use horahora_files::{
    folders::exposed::{self, ExposedVideo},
    library,
};
use horahora_ledger::{
    audiences::Action,
    catalogue::{Catalogue, Transaction},
    events::Event,
    feeds::{Feeds, FeedsError},
    groups::Visibility,
    sole_viewers,
};
use horahora_storage::db::{Batch, StoreError};

use crate::{
    audience::{Audience, Consent, FileAudience},
    jobs::Deps,
    sharing::{Sharing, TakeBackError},
};

#[derive(Debug, Clone)]
pub(super) struct Exposures {
    audience: Audience,
    catalogue: Catalogue,
    feeds: Feeds,
    sharing: Sharing,
}

impl Exposures {
    pub(super) fn new(deps: &Deps, sharing: &Sharing) -> Self {
        let Deps { audience, catalogue, feeds, .. } = deps.clone();
        Self { audience, catalogue, feeds, sharing: sharing.clone() }
    }

    /// Applies the moves that scans have recorded. Only the videos that other nodes have remain a question.
    pub(super) async fn narrow(&self) -> Result<(), FeedsError> {
        let store = &self.catalogue.store;
        let records = self.audience.records();
        for one in exposed::all(store)? {
            let is_only_me = one.narrower == Some(FileAudience::OnlyMe);
            if is_only_me && sole_viewers::of(store, &one.video)?.is_none() {
                sole_viewers::set(&self.feeds, std::slice::from_ref(&one.video), Some(Vec::new())).await?;
                library::queue_if_archived(&self.catalogue, &one.video)?;
            }
            let mut tx = Transaction::begin(store);
            let is_shared = records.is_shared(&one.video)?;
            // A further move or an answer may have come meanwhile.
            if exposed::of(store, &one.video, &tx)?.as_ref() != Some(&one)
                || (is_shared && one.narrower.is_none())
            {
                continue;
            }
            if one.narrower.is_some() {
                records.mark_private(&one.video, &mut tx)?;
            }
            if is_shared {
                let limit = if is_only_me { Visibility::Owner } else { Visibility::Accounts };
                records.set_limit(&one.video, records.facts(&one.video)?.limit.max(Some(limit)), &mut tx)?;
                exposed::add(&one.video, &one.file(), None, &mut tx);
            } else {
                exposed::end(store, &one.video, &mut tx)?;
            }
            tx.commit()?;
            self.catalogue.events.emit(Event::Video(one.video));
        }
        Ok(())
    }

    /// Takes the videos out of their groups. One that fails stays a question, and does not stop the others.
    pub(super) async fn take_back(&self, videos: &[ExposedVideo]) -> Result<(), TakeBackError> {
        let store = &self.catalogue.store;
        let mut result = Ok(());
        for one in videos {
            let done = async {
                if let Some(video) = self.catalogue.video(&one.video)? {
                    self.sharing.check_copy_for_withdrawal(&video).await?;
                    self.sharing.make_private(&video).await?;
                }
                let mut batch = Batch::default();
                exposed::end(store, &one.video, &mut batch)?;
                Ok(store.write(batch)?)
            };
            result = done.await.and(result);
        }
        result
    }

    /// Confirms the groups that the videos have, which then decide again who sees them on this node.
    pub(super) fn keep_shared(&self, videos: &[ExposedVideo]) -> Result<(), StoreError> {
        let records = self.audience.records();
        for one in videos {
            let mut tx = Transaction::begin(&self.catalogue.store);
            let groups =
                self.catalogue.video(&one.video)?.map(|video| records.own_groups(&video)).transpose()?;
            for group in groups.iter().flatten().filter(|group| **group != self.audience.local()) {
                records.widen(&one.video, group, (Action::Import, Consent::Named), &mut tx)?;
            }
            exposed::end(&self.catalogue.store, &one.video, &mut tx)?;
            tx.commit()?;
        }
        Ok(())
    }
}
