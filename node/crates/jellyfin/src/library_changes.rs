//! The changes of the library as one user sees them. Kodi keeps its own copy of the library and updates it with these.

use std::collections::BTreeSet;

use horahora_accounts::{Accounts, Rank};
use horahora_ledger::groups::Visibility;
use horahora_protocol::{Timestamp, step_limit::StepLimit};
use horahora_search::{Cursor, Listing, Search};
use horahora_storage::db::StoreError;
use horahora_system::clock;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web_services::{
    Service,
    apps::{
        ids::ItemId,
        videos::{AppVideos, creator_item},
    },
};

use crate::asker::AppUser;

/// Number of changes that are read at once.
const PORTION: StepLimit = StepLimit::new("library changes", 500, 1..=4);

horahora_web_services::services! {
    /// The log of changes, and what decides which of them a user sees.
    pub(super) struct Library {
        pub(super) accounts: Service<Accounts>,
        app_videos: AppVideos,
        pub(super) search: Service<Search>,
        pub(super) visibility: Service<VisibilityRules>,
    }
}

/// IDs of changed items.
#[derive(Debug, Default)]
pub(super) struct LibraryChanges {
    pub(super) added: Vec<ItemId>,
    updated: Vec<ItemId>,
    pub(super) removed: Vec<ItemId>,
    /// Creators of all these videos.
    creators: BTreeSet<ItemId>,
}

impl LibraryChanges {
    pub(super) fn is_empty(&self) -> bool {
        self.added.is_empty() && self.updated.is_empty() && self.removed.is_empty()
    }

    /// Kodi changes the videos and the image of a creator's collection only when the collection is updated.
    pub(super) fn updated_with_creators(&self) -> Vec<ItemId> {
        self.updated.iter().chain(&self.creators).copied().collect()
    }

    pub(super) fn extend(&mut self, more: Self) {
        self.added.extend(more.added);
        self.updated.extend(more.updated);
        self.removed.extend(more.removed);
        self.creators.extend(more.creators);
    }
}

/// Reads the changes for one user.
#[derive(Debug)]
pub(super) struct ChangeReader {
    cursor: Cursor,
    /// Time up to which the app knows the library.
    since: Timestamp,
    viewer: Viewer,
    /// Time until which the user saw private groups, if the role was lowered since then.
    was_insider_until: Option<Timestamp>,
    /// Time of the sign-up. Videos that disappeared earlier are none of the user's business.
    signed_up: Timestamp,
}

impl ChangeReader {
    /// Starts at a time. After a later change of the user's role, all videos count as changed: the user sees other ones, and
    /// the passes for their images have ended.
    pub(super) fn new(accounts: &Accounts, user: &AppUser, since: Timestamp) -> Result<Self, StoreError> {
        let role_changed = accounts.role_changed(user.me())?.filter(|changed| *changed >= since);
        let cursor = Cursor::at(if role_changed.is_some() { Timestamp(0) } else { since });
        // Every role above that of a viewer sees private groups. A token can have a viewer's rights although no role was lowered.
        let was_insider_until = role_changed.filter(|_| user.person.rank == Rank::Viewer);
        Ok(Self { cursor, since, viewer: user.viewer, was_insider_until, signed_up: user.person.since })
    }

    /// Lets all videos count as changed.
    pub(super) fn rewind(&mut self) {
        self.cursor = Cursor::at(Timestamp(0));
    }

    /// The next portion, which can be empty. None when all changes so far have been read.
    pub(super) fn next(&mut self, library: &Library) -> Result<Option<LibraryChanges>, StoreError> {
        let listings = library.search.change_log().read(&mut self.cursor, PORTION.get())?;
        if listings.is_empty() {
            self.since = clock::now();
            return Ok(None);
        }
        let mut changes = LibraryChanges::default();
        for (video, listing) in listings {
            let id = ItemId::of_video(&video);
            if listing.current.is_some() && library.visibility.video(self.viewer, &video)?.is_some() {
                if listing.added >= self.since { &mut changes.added } else { &mut changes.updated }.push(id);
            } else if self.could_see(&listing) {
                changes.removed.push(id);
            } else {
                continue;
            }
            changes.creators.extend(creator_item(&library.app_videos, &video)?);
        }

        Ok(Some(changes))
    }

    /// Whether the user could ever see a video. Anyone can compute the ID of a video, so it would reveal a private one.
    fn could_see(&self, listing: &Listing) -> bool {
        (listing.widest <= self.viewer.sees() && listing.changed >= self.signed_up)
            || (listing.widest <= Visibility::Trusted
                && self.was_insider_until.is_some_and(|until| listing.added <= until))
    }
}
