//! Signs that a user still wants a video. They protect it from deletion.

use std::sync::Arc;

use horahora_accounts::{People, Shelf};
use horahora_archive::deletion::{Interest, UserInterest};
use horahora_protocol::VideoId;
use horahora_storage::{
    db::{Store, StoreError},
    tables::LISTS,
};

/// Returns the function with which the gate for deletions asks about users.
#[must_use]
pub fn of_users(store: Store, people: People) -> UserInterest {
    UserInterest(Arc::new(move |video| find(&store, &people, video)))
}

fn find(store: &Store, people: &People, video: &VideoId) -> Result<Option<Interest>, StoreError> {
    for user in people.all()? {
        if people.is_on(&user.id, Shelf::Favourites, video)? {
            return Ok(Some(Interest::Listed));
        }
        if people.is_on(&user.id, Shelf::Later, video)? {
            return Ok(Some(Interest::WatchLater));
        }
        if people.progress(&user.id, video)?.is_some_and(|progress| progress.resume_ms() > 0) {
            return Ok(Some(Interest::Unfinished));
        }
    }
    let lists = store.scan(&LISTS, b"", None, usize::MAX)?;
    Ok(lists.iter().any(|(_, list)| list.videos.contains(video)).then_some(Interest::Listed))
}
