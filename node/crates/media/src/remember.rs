//! Remembers the latest answers of ffprobe, because the jobs of a video ask the same questions.

use std::{
    os::unix::fs::MetadataExt as _,
    path::Path,
    sync::{Arc, LazyLock},
};

use lru::LruCache;
use parking_lot::Mutex;

/// Memory for all answers. An import lists all of its files before it stores the first, and makes previews after the last.
/// This is enough for about 2,000 files. Further ones are probed again for each step.
const MEMORY_BYTES: usize = 8 << 20;
/// Estimated memory for a question and its place in the cache.
const QUESTION_BYTES: usize = 512;
/// Maximum size of an answer. Longer ones list the frames of long videos.
const MAX_OUTPUT_BYTES: usize = 64 << 10;

static LATEST: LazyLock<Mutex<Answers>> = LazyLock::new(|| Mutex::new(Answers::new()));

struct Answers {
    cache: LruCache<Question, Arc<[u8]>>,
    bytes: usize,
}

impl Answers {
    fn new() -> Self {
        Self { cache: LruCache::unbounded(), bytes: 0 }
    }

    fn put(&mut self, question: Question, answer: Arc<[u8]>) {
        let size = |answer: &[u8]| answer.len() + QUESTION_BYTES;
        self.bytes += size(&answer);
        self.bytes -= self.cache.put(question, answer).map_or(0, |replaced| size(&replaced));
        while self.bytes > MEMORY_BYTES
            && let Some((_, oldest)) = self.cache.pop_lru()
        {
            self.bytes -= size(&oldest);
        }
    }
}

/// A question about a file in its current state.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Question {
    words: Vec<String>,
    device: u64,
    inode: u64,
    bytes: u64,
    /// Time of the latest change in seconds and nanoseconds. Programs cannot set it.
    changed: (i64, i64),
}

/// Returns the remembered answer to `args` about a file, or gets it from `ask`.
pub(super) async fn remembered<E>(
    args: &[&str],
    file: &Path,
    ask: impl Future<Output = Result<Vec<u8>, E>>,
) -> Result<Arc<[u8]>, E> {
    let question = tokio::fs::metadata(file).await.ok().map(|found| Question {
        words: args.iter().map(|word| (*word).to_owned()).collect(),
        device: found.dev(),
        inode: found.ino(),
        bytes: found.len(),
        changed: (found.ctime(), found.ctime_nsec()),
    });
    if let Some(response) = question.as_ref().and_then(|question| LATEST.lock().cache.get(question).cloned())
    {
        return Ok(response);
    }
    let response: Arc<[u8]> = ask.await?.into();
    if let Some(question) = question.filter(|_| response.len() <= MAX_OUTPUT_BYTES) {
        LATEST.lock().put(question, Arc::clone(&response));
    }
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_answers_make_room() {
        let question = |inode| Question { words: Vec::new(), device: 0, inode, bytes: 0, changed: (0, 0) };
        let mut answers = Answers::new();
        for inode in [1, 2, 3, 3] {
            answers.put(question(inode), vec![0_u8; MEMORY_BYTES / 3].into());
        }
        assert_eq!([1, 2, 3].map(|inode| answers.cache.contains(&question(inode))), [false, true, true]);
    }

    #[tokio::test]
    async fn only_new_questions_are_asked() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.mp4");
        let ask = async |word: &str, response: &str| {
            let response = response.as_bytes().to_vec();
            let found = remembered(&[word], &file, async { Ok::<_, ()>(response) }).await.unwrap();
            String::from_utf8_lossy(&found).into_owned()
        };
        // A missing file may be created at any time.
        assert_eq!([ask("length", "1").await, ask("length", "2").await], ["1", "2"]);
        std::fs::write(&file, "a").unwrap();
        assert_eq!([ask("length", "3").await, ask("length", "4").await], ["3", "3"]);
        assert_eq!(ask("width", "5").await, "5");
        std::fs::write(&file, "ab").unwrap();
        assert_eq!(ask("length", "6").await, "6");
        let failed = remembered(&["height"], &file, async { Err::<Vec<u8>, _>("no") }).await;
        assert_eq!((failed, ask("height", "7").await), (Err("no"), "7".to_owned()));
    }
}
