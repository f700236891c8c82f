//! The place at which an interrupted listing continues, on this node or on another member. A large list takes longer than a lease,
//! and longer than most nodes are on.

use horahora_ledger::list_positions;
use horahora_protocol::{
    Cid, Timestamp, entry::Body, group::GroupId, request::ListPosition, step_limit::StepLimit,
};
use horahora_sources::Item;
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{Failure, RequestRow},
};
use url::Url;

use super::extent::{Extent, is_replaced};
use crate::jobs::{
    Deps,
    listed::{ListedVideos, ListingParts},
    local_io,
};

/// This node's position in each list that continues by date, under [`PREFIX`] and the request. [`RequestRow::reached`] can be ahead
/// of the published videos, and a date has too little overlap to make up for that.
const DATED: Table<ListPosition> = Table::named("meta");
const PREFIX: &[u8] = b"local/list_position/";
/// Number of videos that are listed again when an interrupted listing continues, because some may have been deleted
/// meanwhile.
const OVERLAP: u64 = 200;
/// The same for a list that continues by date. This is one page of Bilibili's search.
const DATED_OVERLAP: u64 = 20;
/// Number of videos between two published positions.
const STEP: StepLimit = StepLimit::new("videos between list positions", 500, 20..=50);

/// The position of a running listing.
#[derive(Debug)]
pub(super) struct Position<'a> {
    deps: &'a Deps,
    group: GroupId,
    current: ListPosition,
    saved_videos: u64,
    /// Other members would read the whole list after any position.
    is_whole: bool,
    has_read_alone: bool,
}

impl<'a> Position<'a> {
    /// The position at which listing `n` starts.
    pub(super) fn of(deps: &'a Deps, row: &RequestRow, n: u32, extent: Extent) -> Result<Self, StoreError> {
        let group = row.group.unwrap_or_else(|| deps.feeds.home());
        let current = start(&deps.store, row, n)?;
        let (saved_videos, is_whole) = (current.videos, extent.is_whole);
        Ok(Self { deps, group, current, saved_videos, is_whole, has_read_alone: false })
    }

    /// The number of videos to skip. Sites may skip less than that.
    pub(super) fn skip(&self) -> usize {
        let overlap = if self.current.before.is_some() { DATED_OVERLAP } else { OVERLAP };
        usize::try_from(self.current.videos.saturating_sub(overlap)).unwrap_or(0)
    }

    /// The link that leads to the rest of a list.
    pub(super) fn link(&self, url: String) -> String {
        self.current.before.and_then(|before| continued(&url, before)).unwrap_or(url)
    }

    /// Records that the videos up to this place are stored.
    pub(super) fn advance(&mut self, videos: u64, before: Option<Timestamp>, has_read_alone: bool) {
        self.current = ListPosition { videos, before: before.or(self.current.before), ..self.current };
        self.has_read_alone = has_read_alone;
    }

    /// Publishes the waiting videos and then the position, at intervals and if the `next` page has failed.
    pub(super) async fn save(
        &mut self,
        next: &Result<Vec<Item>, Failure>,
        listed: &ListedVideos,
        parts: &mut ListingParts,
    ) -> Result<(), Failure> {
        let (deps, current) = (self.deps, self.current);
        let progress = current.videos.saturating_sub(self.saved_videos);
        if progress == 0 || next.as_ref().is_ok_and(Vec::is_empty) {
            return Ok(());
        }
        if deps.catalogue.members(&self.group) > 1 {
            if next.is_ok() && progress < STEP.get() as u64 {
                return Ok(());
            }
            if let Some(part) = parts.take() {
                listed.publish_listing(&self.group, part).await?;
            }
            if self.is_whole && !self.has_read_alone {
                let body = Body::ListPosition(current);
                deps.feeds.publish(&[self.group], body, |_, _| ()).await.map_err(local_io)?;
            }
        }
        self.saved_videos = current.videos;
        if current.before.is_some()
            && let Some((_, row)) = horahora_ledger::apply::requests::find(&deps.store, &current.request)?
            && !is_replaced(&deps.store, &row, current.n)?
        {
            deps.store.put(&DATED, &key(&current.request), &current)?;
        }
        Ok(())
    }
}

/// Returns the row with the group's position in listing `n`, if that saves work.
pub(super) fn furthest(store: &Store, row: &RequestRow, n: u32) -> Result<RequestRow, StoreError> {
    let shared = row.group.map(|group| list_positions::of(store, &group, &row.id)).transpose()?.flatten();
    shared.map_or_else(|| Ok(row.clone()), |shared| adopt(store, row, n, shared))
}

/// Returns the row for an interrupted listing that has to start again.
pub(super) fn from_start(store: &Store, row: &RequestRow) -> Result<RequestRow, StoreError> {
    store.remove(&DATED, &key(&row.id))?;
    Ok(RequestRow { reached: OVERLAP, ..row.clone() })
}

fn adopt(store: &Store, row: &RequestRow, n: u32, shared: ListPosition) -> Result<RequestRow, StoreError> {
    // The group lacks the videos that this node has read alone.
    if shared.n != n || (shared.videos <= row.reached && !row.has_read_alone) {
        return Ok(row.clone());
    }
    store.put(&DATED, &key(&row.id), &shared)?;
    Ok(RequestRow { reached: shared.videos, has_read_alone: false, ..row.clone() })
}

fn start(store: &Store, row: &RequestRow, n: u32) -> Result<ListPosition, StoreError> {
    if let Some(dated) = store.get(&DATED, &key(&row.id))? {
        // A listing that skips nothing counts as complete, so it must not leave out its start.
        if row.reached > 0 && dated.before.is_some() && dated.videos > DATED_OVERLAP {
            return Ok(ListPosition { n, ..dated });
        }
        store.remove(&DATED, &key(&row.id))?;
    }
    Ok(ListPosition { v: 1, request: row.id, n, videos: row.reached, before: None })
}

/// `None` unless the link is a search on Bilibili. `bilibili_search.py` reads the parameter.
fn continued(url: &str, before: Timestamp) -> Option<String> {
    let mut url = Url::parse(url).ok().filter(|url| url.host_str() == Some("search.bilibili.com"))?;
    url.query_pairs_mut().append_pair("continue_before", &(before.0 / 1_000).to_string());
    Some(url.into())
}

fn key(request: &Cid) -> Vec<u8> {
    [PREFIX, &request.to_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use horahora_ledger::apply::requests::default_options;
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    const SEARCH: &str = "https://search.bilibili.com/all?keyword=a";

    fn row(reached: u64, has_read_alone: bool) -> RequestRow {
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let row = RequestRow::new(id, SEARCH, Timestamp(100), id, by, default_options());
        RequestRow { reached, has_read_alone, ..row }
    }

    fn shared() -> ListPosition {
        ListPosition { v: 1, request: row(0, false).id, n: 10, videos: 900, before: Some(Timestamp(5_000)) }
    }

    #[test]
    fn a_listing_continues_at_the_furthest_published_position() {
        for (own, n, videos) in [
            (row(0, false), 10, 900),
            (row(400, false), 10, 900),
            (row(2_000, false), 10, 2_000),
            (row(2_000, true), 10, 900),
            (row(0, false), 11, 0),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let store = Store::open(dir.path()).unwrap();
            let adopted = adopt(&store, &own, n, shared()).unwrap();
            let position = start(&store, &adopted, n).unwrap();
            assert_eq!((position.videos, position.before.is_some()), (videos, videos == 900), "{own:?}");
            assert!(!adopted.has_read_alone);
        }
    }

    #[test]
    fn a_listing_that_starts_again_forgets_its_date() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let adopted = adopt(&store, &row(0, false), 10, shared()).unwrap();
        assert_eq!(start(&store, &from_start(&store, &adopted).unwrap(), 10).unwrap().before, None);
        adopt(&store, &row(0, false), 10, shared()).unwrap();
        assert_eq!(start(&store, &row(0, false), 20).unwrap().before, None);
        assert_eq!(start(&store, &row(300, false), 20).unwrap().before, None);
    }

    #[test]
    fn only_a_search_on_bilibili_continues_by_date() {
        assert_eq!(continued(SEARCH, Timestamp(5_000)), Some(format!("{SEARCH}&continue_before=5")));
        assert_eq!(continued("https://www.nicovideo.jp/tag/a", Timestamp(5_000)), None);
    }
}
