//! Locks for uploads, so that only one request writes to a file. A client that lost its connection may send the next part
//! before the node notices that the previous request is dead.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// Time limit for the next data of a request after another one wants the lock.
pub(super) const SHORT_TIMEOUT: Duration = Duration::from_secs(2);

/// A lock, as seen by requests that wait for it.
#[derive(Debug, Default)]
struct Holder {
    asked: Notify,
    ended: CancellationToken,
}

/// The locks of all uploads.
#[derive(Debug, Default)]
pub(super) struct Holds(Mutex<BTreeMap<String, Arc<Holder>>>);

impl Holds {
    /// Locks an upload until the result is dropped. None if it is locked.
    pub(super) fn take(&self, id: &str) -> Option<Hold<'_>> {
        let mut held = self.0.lock();
        if held.contains_key(id) {
            return None;
        }
        let holder = Arc::default();
        held.insert(id.to_owned(), Arc::clone(&holder));
        Some(Hold { holds: self, id: id.to_owned(), holder })
    }

    /// Like [`Self::take`], but first asks the current owner of the lock to give up, and waits for a short time.
    pub(super) async fn take_over(&self, id: &str) -> Option<Hold<'_>> {
        let holder = self.0.lock().get(id).cloned();
        if let Some(holder) = holder {
            holder.asked.notify_one();
            // A request that still receives data keeps the lock.
            let _ = tokio::time::timeout(2 * SHORT_TIMEOUT, holder.ended.cancelled()).await;
        }
        self.take(id)
    }
}

/// The lock of an upload. Dropping it releases the lock.
#[derive(Debug)]
pub(super) struct Hold<'a> {
    holds: &'a Holds,
    id: String,
    holder: Arc<Holder>,
}

impl Hold<'_> {
    /// Completes when another request wants the lock.
    pub(super) async fn wanted(&self) {
        self.holder.asked.notified().await;
    }
}

impl Drop for Hold<'_> {
    fn drop(&mut self) {
        self.holds.0.lock().remove(&self.id);
        self.holder.ended.cancel();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_dead_request_gives_up_the_lock() {
        let holds = Holds::default();
        let first = holds.take("a").unwrap();
        assert!(holds.take("a").is_none() && holds.take("b").is_some());
        let hanging = async {
            first.wanted().await;
            drop(first);
        };
        let ((), second) = tokio::join!(hanging, holds.take_over("a"));
        assert!(second.is_some() && holds.take("a").is_none());
        drop(second);
        assert!(holds.take_over("a").await.is_some());
    }
}
