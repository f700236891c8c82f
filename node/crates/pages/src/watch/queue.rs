//! The list that plays next to a video: a user's list, a playlist, a folder or a tag, in its own order or shuffled.
//!
//! The address has the whole state, so a shuffled list needs no storage and plays each video once.

use horahora_protocol::VideoId;
use horahora_search::number;
use horahora_system::clock;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web::{Card, PlayList, PlaySwitch, Text, tr};
use horahora_web_services::error::ApiError;
use serde::Deserialize;

use crate::{Cards, card, card_rows, watch_path};

/// Maximum number of videos before and after the current one, next to the player. A list can have thousands.
const NEIGHBOURS: usize = 30;
/// The part of a seed that names the first video. The rest is random.
const FIRST_BITS: u64 = 0xffff_ffff;

/// The parameters of a watch page that choose the list and its order.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct QueueOptions {
    /// ID of a user's list or of a playlist.
    pub(crate) list: Option<String>,
    /// Path of a folder.
    pub(crate) folder: Option<String>,
    pub(crate) tag: Option<String>,
    /// The order of a tag's videos, as in a search.
    pub(crate) sort: Option<String>,
    /// The seed of a shuffled order, in hexadecimal.
    shuffle: Option<String>,
    /// Set if the first video follows the last one.
    repeat: Option<String>,
}

/// A list of videos that can play.
pub(crate) struct Queue {
    pub(crate) name: String,
    /// Address of the list's page.
    pub(crate) href: String,
    /// The parameters that choose this list: `list=later`.
    pub(crate) parameters: String,
    pub(crate) ids: Vec<VideoId>,
    /// The text that replaces the position in a long list, if the number of `ids` would reveal hidden videos.
    pub(crate) label: Option<Text>,
}

/// The part of a list around a video. None if the video is not in the list.
pub(super) fn playing(
    (visibility, card_maker): (&VisibilityRules, &Cards),
    Queue { name, href, parameters, mut ids, label }: Queue,
    options: &QueueOptions,
    video: &VisibleVideo,
    viewer: Viewer,
) -> Result<Option<PlayList>, ApiError> {
    let seed = options.shuffle.as_deref().and_then(|seed| u64::from_str_radix(seed, 16).ok());
    let repeats = options.repeat.is_some();
    if let Some(seed) = seed {
        shuffle(&mut ids, seed);
    }
    let Some(at) = ids.iter().position(|id| *id == video.id) else { return Ok(None) };
    let before = playable(visibility, viewer, ids[..at].iter().rev(), NEIGHBOURS)?;
    let after = playable(visibility, viewer, ids[at + 1..].iter(), NEIGHBOURS)?;
    let address = |video: &VisibleVideo, seed: Option<u64>, repeats: bool| {
        let shuffle = seed.map(|seed| format!("&shuffle={seed:x}")).unwrap_or_default();
        format!("{}?{parameters}{shuffle}{}", watch_path(video), if repeats { "&repeat=1" } else { "" })
    };
    let in_list =
        |video: &VisibleVideo| Card { href: address(video, seed, repeats), ..card(card_maker, video) };
    let mut cards: Vec<Card> = before.iter().rev().chain([video]).chain(&after).map(in_list).collect();
    card_rows::label(viewer, &mut cards);
    let place = |at: usize, all: usize| tr("list-place").with("at", at + 1).with("all", all);
    let place = match before.len().max(after.len()) {
        NEIGHBOURS => label.unwrap_or_else(|| place(at, ids.len())),
        _ => place(before.len(), cards.len()),
    };
    let mut restart = None;
    if repeats && after.is_empty() {
        let seed = seed.map(|seed| next_round(&mut ids, seed, &video.id));
        restart = playable(visibility, viewer, ids.iter(), 1)?.first().map(|first| {
            let seed = seed.map(|seed| starting_with(seed, first.id.as_str()));
            Card { href: address(first, seed, repeats), ..card(card_maker, first) }
        });
    }
    let other_seed = seed.is_none().then(|| new_seed(video.id.as_str()));
    Ok(Some(PlayList {
        href,
        name,
        place: place.into(),
        at: before.len(),
        cards,
        restart,
        shuffle: Some(PlaySwitch { is_on: seed.is_some(), href: address(video, other_seed, repeats) }),
        repeat: Some(PlaySwitch { is_on: repeats, href: address(video, seed, !repeats) }),
    }))
}

/// The address that plays a list shuffled, from one of these cards. Their links must play the list.
pub(crate) fn shuffled<'a>(cards: impl IntoIterator<Item = &'a Card>) -> Option<String> {
    let cards: Vec<_> = cards.into_iter().filter(|card| !card.is_listed && card.state.is_none()).collect();
    let first = cards.get(usize::from(u16::from_be_bytes(clock::random())).checked_rem(cards.len())?)?;
    Some(format!("{}&shuffle={:x}", first.href, new_seed(&first.id)))
}

/// The first of these videos that the viewer can watch.
pub(crate) fn playable<'a>(
    visibility: &VisibilityRules,
    viewer: Viewer,
    ids: impl Iterator<Item = &'a VideoId>,
    limit: usize,
) -> Result<Vec<VisibleVideo>, ApiError> {
    let mut rows = Vec::new();
    for id in ids {
        rows.extend(visibility.video(viewer, id)?.filter(|row| row.manifest.is_some()));
        if rows.len() == limit {
            break;
        }
    }
    Ok(rows)
}

/// The seed of a random order that begins with this video.
fn new_seed(first: &str) -> u64 {
    starting_with(u64::from_be_bytes(clock::random()), first)
}

fn starting_with(seed: u64, first: &str) -> u64 {
    (seed & !FIRST_BITS) | (number(first.as_bytes()) & FIRST_BITS)
}

/// Shuffles a list again, so that it does not begin with the `last` video. The new seed follows from the old one, which keeps
/// the next video the same while the page updates.
fn next_round(ids: &mut [VideoId], seed: u64, last: &VideoId) -> u64 {
    let seed = number(&seed.to_be_bytes());
    shuffle(ids, seed);
    ids.sort_by_key(|id| id == last);
    seed
}

/// Sorts by a hash, so that videos keep their order when others are added or removed.
fn shuffle(ids: &mut [VideoId], seed: u64) {
    ids.sort_by_cached_key(|id| {
        let key = number(id.as_str().as_bytes());
        (key & FIRST_BITS != seed & FIRST_BITS, number(&(key ^ seed).to_be_bytes()))
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shuffled_list_begins_with_the_current_video_and_survives_a_removal() {
        let all: Vec<VideoId> = (1..=50).map(|id| format!("niconico:sm{id}").parse().unwrap()).collect();
        let (seed, mut shuffled, mut shorter) = (new_seed("niconico:sm7"), all.clone(), all[1..].to_vec());
        shuffle(&mut shuffled, seed);
        shuffle(&mut shorter, seed);
        assert_eq!(shuffled[0].as_str(), "niconico:sm7");
        shuffled.retain(|id| *id != all[0]);
        assert_eq!(shuffled, shorter);
        assert_ne!(shuffled[6..], all[7..]);
    }

    #[test]
    fn each_round_has_another_order_and_no_video_plays_twice_in_a_row() {
        let mut ids: Vec<VideoId> = (1..=50).map(|id| format!("niconico:sm{id}").parse().unwrap()).collect();
        let mut seed = 1;
        for _ in 0..200 {
            let earlier = ids.clone();
            seed = starting_with(next_round(&mut ids, seed, &earlier[49]), ids[0].as_str());
            shuffle(&mut ids, seed);
            assert!(ids[0] != earlier[49] && ids != earlier);
        }
    }
}
