//! Signs that a user still wants a video. They protect it from deletion.

use std::sync::Arc;

use horahora_accounts::{Accounts, PersonalList};
use horahora_archive::deletion::{Interest, UserInterest};
use horahora_protocol::VideoId;
use horahora_storage::{
    db::{Store, StoreError},
    tables::LISTS,
};

/// Returns the function with which the gate for deletions asks about users.
#[must_use]
pub fn of_users(store: Store, accounts: Accounts) -> UserInterest {
    UserInterest(Arc::new(move |video| find(&store, &accounts, video)))
}

fn find(store: &Store, accounts: &Accounts, video: &VideoId) -> Result<Option<Interest>, StoreError> {
    for user in accounts.all()? {
        if accounts.lists.contains(&user.id, PersonalList::Favourites, video)? {
            return Ok(Some(Interest::Listed));
        }
        if accounts.lists.contains(&user.id, PersonalList::Later, video)? {
            return Ok(Some(Interest::WatchLater));
        }
        if accounts.positions.get(&user.id, video)?.is_some_and(|progress| progress.resume_ms() > 0) {
            return Ok(Some(Interest::Unfinished));
        }
    }
    let lists = store.scan(&LISTS, b"", None, usize::MAX)?;
    Ok(lists.iter().any(|(_, list)| list.videos.contains(video)).then_some(Interest::Listed))
}
