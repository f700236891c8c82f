//! Selects the videos of a request that are looked up after a listing. Each selection continues after the previous one, so videos
//! whose lookups change nothing do not take the turns of the others.

use horahora_ledger::{apply::requests::videos_of, catalogue::Catalogue};
use horahora_protocol::{Cid, VideoId, step_limit::StepLimit};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{Block, VideoRow},
};

/// The key of the last selected video, under `local/turns/ ‖ purpose ‖ request`, while others wait for their turn.
const LAST_SELECTED: Table<Block> = Table::named("meta");
/// Number of videos to look up after one listing.
const LOOKUPS: StepLimit = StepLimit::new("lookups after a listing", 50, 3..=6);
const PAGE: StepLimit = StepLimit::new("videos searched for lookups", 1_000, 1..=4);

/// Returns the next videos of a request that need a lookup for this purpose.
pub(in crate::jobs) fn next_videos(
    catalogue: &Catalogue,
    request: &Cid,
    purpose: &str,
    needs_lookup: impl Fn(&VideoRow) -> bool,
) -> Result<Vec<VideoRow>, StoreError> {
    next(&catalogue.store, request, purpose, |id| Ok(catalogue.video(id)?.filter(&needs_lookup)))
}

fn next<T>(
    store: &Store,
    request: &Cid,
    purpose: &str,
    select: impl Fn(&VideoId) -> Result<Option<T>, StoreError>,
) -> Result<Vec<T>, StoreError> {
    let name = [b"local/turns/".as_slice(), purpose.as_bytes(), &request.to_bytes()].concat();
    let last = store.get(&LAST_SELECTED, &name)?.map(|Block(key)| key);
    let mut selected = Vec::new();
    let from_start = last.as_ref().map(|last| (None, Some(last)));
    for (mut after, end) in [(last.clone(), None)].into_iter().chain(from_start) {
        loop {
            let mut page = videos_of(store, request, after.as_deref(), PAGE.get())?;
            page.retain(|(key, _)| end.is_none_or(|end| key <= end));
            let Some((key, _)) = page.last() else { break };
            after = Some(key.clone());
            for (key, id) in page {
                selected.extend(select(&id)?);
                if selected.len() == LOOKUPS.get() {
                    store.put(&LAST_SELECTED, &name, &Block(key))?;
                    return Ok(selected);
                }
            }
        }
    }
    if last.is_some() {
        store.remove(&LAST_SELECTED, &name)?;
    }
    Ok(selected)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use horahora_protocol::{Codec, step_limit::shrink_in_thread};
    use horahora_storage::tables::{REQUEST_VIDEOS, request_video_key};

    use super::*;

    #[test]
    fn every_video_gets_its_turn_although_all_keep_needing_a_lookup() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        for seed in 0..20_u64 {
            let _shrunk = shrink_in_thread(seed);
            let request = Cid::of(Codec::DagCbor, &seed.to_le_bytes());
            let ids: Vec<_> = (0..=seed).map(|number| VideoId::generic(&number.to_string())).collect();
            for (number, id) in (0..).zip(&ids) {
                store.put(&REQUEST_VIDEOS, &request_video_key(&request, number), id).unwrap();
            }
            let mut seen = BTreeSet::new();
            for _ in 0..ids.len().div_ceil(LOOKUPS.get()) {
                let turn = next(&store, &request, "test", |id| Ok(Some(id.clone()))).unwrap();
                assert_eq!(
                    turn.iter().collect::<BTreeSet<_>>().len(),
                    ids.len().min(LOOKUPS.get()),
                    "{seed}"
                );
                seen.extend(turn);
            }
            assert_eq!(seen.len(), ids.len(), "{seed}");
        }
    }
}
