//! The archived comments from the original site, below the player.

use std::collections::BTreeMap;

use horahora_protocol::manifest::{File, Manifest};
use horahora_storage::blobs::Blobs;
use horahora_subtitles::replies::Reply;
use horahora_user_actions::{services::visibility::VisibleVideo, text_files::reply_files};
use horahora_web::{Comment, Origin, tr};
use horahora_web_services::{
    error::ApiError,
    format::date,
    media,
    state::replies::{Replies, read_replies},
};

/// Number of threads that the page shows at first.
const THREADS: usize = 20;

/// The archived comments. Only data on this node is read, so that the page does not wait for other nodes.
pub(super) async fn origin(
    blobs: &Blobs,
    reply_service: &Replies,
    video: &VisibleVideo,
    manifest: Option<&Manifest>,
    all: bool,
) -> Result<Option<Origin>, ApiError> {
    let (Some(cid), Some(manifest)) = (video.manifest, manifest) else { return Ok(None) };
    let replies = match reply_service.get(&cid) {
        Some(replies) => replies,
        None => {
            let mut infos = Vec::new();
            for file in reply_files(manifest) {
                infos.extend(read_here(blobs, file).await);
            }
            read_replies(reply_service, cid, infos).await?
        }
    };
    let max = if all { usize::MAX } else { THREADS };
    let threads = threads(&replies);
    Ok((!replies.is_empty()).then(|| Origin {
        site: video.id.site().to_owned(),
        count: replies.len() as u64,
        more: threads.len().saturating_sub(max) as u64,
        comments: threads.into_iter().take(max).collect(),
    }))
}

async fn read_here(blobs: &Blobs, file: &File) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for chunk in file.chunks.iter().take_while(|_| file.bytes <= media::LARGEST_READ) {
        bytes.extend_from_slice(&blobs.read_verified(chunk.cid).await.ok()?);
    }
    Some(bytes)
}

/// Comments with their replies, in the site's order.
fn threads(replies: &[Reply]) -> Vec<Comment> {
    let known: BTreeMap<&str, &Reply> = replies.iter().map(|reply| (reply.id.as_str(), reply)).collect();
    let parent = |reply: &Reply| reply.parent.clone().filter(|parent| known.contains_key(parent.as_str()));
    let mut answers: BTreeMap<String, Vec<Comment>> = BTreeMap::new();
    for reply in replies {
        if let Some(parent) = parent(reply) {
            answers.entry(parent).or_default().push(comment(reply));
        }
    }
    let first = replies.iter().filter(|reply| parent(reply).is_none());
    first
        .map(|reply| Comment { replies: answers.remove(&reply.id).unwrap_or_default(), ..comment(reply) })
        .collect()
}

fn comment(reply: &Reply) -> Comment {
    let likes = reply.likes.map(|likes| tr("reply-likes").with("count", likes).to_string());
    let creator = reply.by_creator.then(|| tr("reply-by-creator").to_string());
    Comment {
        name: reply.author.clone(),
        from: creator.into_iter().chain(likes).collect::<Vec<_>>().join(", "),
        when: reply.at.map(|at| date(at.0)).unwrap_or_default(),
        text: reply.text.clone(),
        ..Comment::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_below_their_comment_and_none_is_lost() {
        let reply = |id: &str, parent: Option<&str>| Reply {
            id: id.to_owned(),
            parent: parent.map(str::to_owned),
            author: "a".to_owned(),
            text: id.to_owned(),
            at: None,
            likes: None,
            by_creator: false,
        };
        let all = [reply("1", None), reply("3", Some("1")), reply("2", Some("gone")), reply("4", Some("1"))];
        let threads = threads(&all);
        let texts = |comments: &[Comment]| comments.iter().map(|one| one.text.clone()).collect::<Vec<_>>();
        assert_eq!(texts(&threads), ["1", "2"]);
        assert_eq!(texts(&threads[0].replies), ["3", "4"]);
    }
}
