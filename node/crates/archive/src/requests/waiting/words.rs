//! The search for words among the videos that wait for approval. The search index has only archived videos.

use horahora_protocol::VideoId;
use horahora_sources::of_link;
use horahora_storage::tables::VideoRow;
use horahora_system::text::fold;

/// The start of a link's hash. It takes less memory than the link.
type LinkHash = [u8; 8];

/// The parts of a video in which words are searched.
#[derive(Debug)]
pub(super) struct Text {
    folded: Box<str>,
    link: LinkHash,
}

impl Text {
    pub(super) fn of(video: &VideoRow) -> Self {
        let parts = [video.title.as_str(), video.creator.as_deref().unwrap_or_default()];
        let parts: Vec<_> = parts.into_iter().chain(video.tags.iter().map(String::as_str)).collect();
        Self { folded: fold(&parts.join("\n")).into(), link: link_hash(&video.url) }
    }
}

/// The words that a video must all have.
#[derive(Debug)]
pub(super) struct Words(Vec<Word>);

#[derive(Debug)]
struct Word {
    /// The word itself, or the video that it links to.
    id: String,
    link: LinkHash,
    folded: String,
}

impl Words {
    pub(super) fn of(query: &str) -> Self {
        let word = |word: &str| {
            let id = of_link(word)
                .or_else(|| of_link(&format!("https://{word}")))
                .map_or_else(|| word.to_owned(), |id| id.to_string());
            Word { link: link_hash(&id), id, folded: fold(word) }
        };
        Self(query.split_whitespace().map(word).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn are_in(&self, id: &VideoId, text: &Text) -> bool {
        self.0.iter().all(|word| {
            // A part of an ID, such as a number, would match unrelated videos.
            let is_id = word.link == text.link || word.id == id.as_str() || word.id == id.site_id();
            is_id || text.folded.contains(word.folded.as_str())
        })
    }
}

fn link_hash(link: &str) -> LinkHash {
    let hash = blake3::hash(link.as_bytes());
    std::array::from_fn(|at| hash.as_bytes()[at])
}
