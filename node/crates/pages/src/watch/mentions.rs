//! Links from ids in the description and the comments to the videos and lists in the archive.

use std::collections::HashSet;

use horahora_sources::sites;
use horahora_user_actions::services::visibility::Viewer;
use horahora_web::{WatchPage, possible_mentions};
use horahora_web_services::{error::ApiError, services::video_links::VideoLinks};

use crate::watch_path;

/// Number of videos and lists that are looked up for one page. Uploaders and other users write these texts.
const MAX_MENTIONS: usize = 200;

/// Adds the addresses of the mentioned videos and lists that the viewer may see.
pub(super) fn add(video_links: &VideoLinks, viewer: Viewer, page: &mut WatchPage) -> Result<(), ApiError> {
    let archived = page.talk.origin.iter().flat_map(|origin| &origin.comments);
    let threads = page.talk.comments.iter().chain(archived);
    let comments = threads.flat_map(|thread| std::iter::once(thread).chain(&thread.replies));
    let texts = std::iter::once(page.description.as_str()).chain(comments.map(|one| one.text.as_str()));
    let (mut seen, mut found, mut words, mut lists) = (HashSet::new(), Vec::new(), Vec::new(), Vec::new());
    for word in texts.flat_map(possible_mentions) {
        if seen.len() == MAX_MENTIONS {
            break;
        }
        if let Some(list) = sites::niconico_list(word) {
            if seen.insert(word) {
                words.push(word.to_owned());
                lists.push(list);
            }
        } else if let Some(id) = sites::of_text(word)
            && seen.insert(word)
            && let Some(row) = video_links.known(viewer, &id)?
            && row.manifest.is_some()
        {
            found.push((word.to_owned(), watch_path(&row)));
        }
    }
    let requests = video_links.niconico_lists(viewer, &lists)?;
    for (word, list) in words.into_iter().zip(&lists) {
        found.extend(requests.get(list).map(|request| (word, format!("/archive/{request}"))));
    }
    page.talk.mentions = found.into_iter().collect();
    Ok(())
}
