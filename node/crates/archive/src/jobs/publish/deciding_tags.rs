//! Chooses the tags that a listing or a capture announces. Entries have only [`limits::TAGS`] tags, and every member must find
//! those with a verdict or a filter among them.

use std::collections::BTreeSet;

use horahora_ledger::apply::requests;
use horahora_protocol::{Cid, VideoId, limits, manifest::Manifest, summary::Summary};
use horahora_storage::{
    db::StoreError,
    tables::{SUMMARIES, summary_key},
};
use horahora_system::text::fold;

use crate::jobs::Deps;

/// The summary for an entry about the manifest `cid`. The manifest keeps the order of the site.
pub(super) fn summary(deps: &Deps, manifest: &Manifest, cid: &Cid) -> Result<Summary, StoreError> {
    let mut summary = Summary::of(manifest);
    if manifest.meta.tags.len() <= limits::TAGS {
        return Ok(summary);
    }
    // Nodes store one summary for each manifest, so entries with different tags would make their order matter.
    let announced = deps.store.get(&SUMMARIES, &summary_key(&manifest.capture, cid))?;
    summary.tags = announced.map(|announced| announced.summary.tags).unwrap_or_default();
    if summary.tags.is_empty() {
        let mut tags = manifest.meta.tags.clone();
        move_forward(deps, &manifest.video, &mut tags)?;
        tags.truncate(limits::TAGS);
        for tag in &mut tags {
            tag.truncate(tag.floor_char_boundary(limits::NAME_BYTES));
        }
        summary.tags = tags;
    }
    Ok(summary)
}

/// Moves the tags with a verdict or a filter to the front, if an entry would otherwise lack one.
pub(in crate::jobs) fn move_forward(
    deps: &Deps,
    video: &VideoId,
    tags: &mut [String],
) -> Result<(), StoreError> {
    if tags.len() > limits::TAGS {
        let (filtered, approvals) = (filtered_tags(deps, video)?, deps.catalogue.approvals());
        sort_deciding_first(tags, |tag| filtered.contains(&fold(tag.trim())) || approvals.is_judged_tag(tag));
    }
    Ok(())
}

/// The folded tags that the requests of a video leave out.
fn filtered_tags(deps: &Deps, video: &VideoId) -> Result<BTreeSet<String>, StoreError> {
    let mut tags = BTreeSet::new();
    let Some(video) = deps.catalogue.video(video)? else { return Ok(tags) };
    for request in &video.requests {
        let Some((_, row)) = requests::find(&deps.store, request)? else { continue };
        tags.extend(row.filters.without_tags.iter().map(|tag| fold(tag)));
    }
    Ok(tags)
}

fn sort_deciding_first(tags: &mut [String], is_deciding: impl Fn(&str) -> bool) {
    if tags.iter().skip(limits::TAGS).any(|tag| is_deciding(tag)) {
        tags.sort_by_cached_key(|tag| !is_deciding(tag));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed_tags(deciding: &[&str]) -> Vec<String> {
        let mut tags: Vec<_> = (0..2 * limits::TAGS).map(|number| number.to_string()).collect();
        sort_deciding_first(&mut tags, |tag| deciding.contains(&tag));
        tags.truncate(limits::TAGS);
        tags
    }

    #[test]
    fn a_deciding_tag_is_listed_from_any_position() {
        for position in 0..2 * limits::TAGS {
            let tag = position.to_string();
            let listed = listed_tags(&[tag.as_str(), "31", "63"]);
            assert!(
                [tag.as_str(), "31", "63"].iter().all(|tag| listed.contains(&(*tag).to_owned())),
                "{listed:?}"
            );
        }
    }

    #[test]
    fn tags_keep_their_order_if_no_deciding_one_is_cut() {
        assert_eq!(listed_tags(&["7"]), listed_tags(&[]));
    }
}
