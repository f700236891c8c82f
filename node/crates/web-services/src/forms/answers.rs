//! The answers to the latest forms, for a browser that sends one of them again.

use std::{num::NonZeroUsize, sync::Arc};

use axum::http::{Response, header};
use lru::LruCache;
use parking_lot::Mutex;

use crate::state::auth::COOKIE;

/// A repeat follows its form within seconds or minutes, in which even a busy node gets fewer forms.
const MAX_ANSWERS: NonZeroUsize = NonZeroUsize::new(1024).expect("it is not zero");
/// Most answers are redirects. This is enough for about a hundred pages.
const MAX_BYTES: usize = 8 << 20;

pub(super) type Answer = Response<String>;
/// Locked while its form is carried out. A refusal leaves it empty, so that the form can be sent again.
pub(super) type Slot = Arc<tokio::sync::Mutex<Option<Answer>>>;

/// The slots with the sizes of their pages, by the hash of the submission and the session.
#[derive(Debug)]
pub(super) struct Answers(Mutex<LruCache<blake3::Hash, (Slot, usize)>>);

impl Default for Answers {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(MAX_ANSWERS)))
    }
}

impl Answers {
    pub(super) fn slot(&self, id: &str, session: &str) -> Slot {
        Arc::clone(&self.0.lock().get_or_insert(key(id, session), Default::default).0)
    }

    /// Counts the answer in a slot towards the limit, and drops the oldest ones beyond it.
    pub(super) fn count(&self, id: &str, session: &str, slot: &Slot, answer: &Answer) {
        let mut slots = self.0.lock();
        // A repeat can already carry the session that this answer starts.
        for session in [Some(session), started_session(answer)].into_iter().flatten() {
            slots.put(key(id, session), (Arc::clone(slot), answer.body().len()));
        }
        let mut total: usize = slots.iter().map(|(_, (_, bytes))| bytes).sum();
        while total > MAX_BYTES
            && let Some((_, (_, bytes))) = slots.pop_lru()
        {
            total -= bytes;
        }
    }
}

fn key(id: &str, session: &str) -> blake3::Hash {
    blake3::hash(format!("{id} {session}").as_bytes())
}

pub(super) fn started_session(answer: &Answer) -> Option<&str> {
    let cookie = answer.headers().get(header::SET_COOKIE)?.to_str().ok()?;
    cookie.strip_prefix(COOKIE)?.strip_prefix('=')?.split(';').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_sender_and_its_new_session_share_an_answer() {
        let answers = Answers::default();
        let slot = answers.slot("form", "");
        let answer = Response::builder().header(header::SET_COOKIE, format!("{COOKIE}=new; Path=/"));
        answers.count("form", "", &slot, &answer.body(String::new()).unwrap());
        let is_shared =
            ["", "new", "other"].map(|session| Arc::ptr_eq(&slot, &answers.slot("form", session)));
        assert_eq!(is_shared, [true, true, false]);
    }

    #[test]
    fn large_answers_replace_the_oldest() {
        let answers = Answers::default();
        let answer = Answer::new("x".repeat(MAX_BYTES / 2));
        let slots = ["a", "b", "c"].map(|id| {
            let slot = answers.slot(id, "");
            answers.count(id, "", &slot, &answer);
            (id, slot)
        });
        assert_eq!(slots.map(|(id, slot)| Arc::ptr_eq(&slot, &answers.slot(id, ""))), [false, true, true]);
    }
}
