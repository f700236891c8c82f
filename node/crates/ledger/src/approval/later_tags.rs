//! Keeps a site's edit from removing a video. Viewers edit tags on some sites, so the rejection of a tag covers only the videos
//! that had the tag at that time, or that entered the group with it.

use std::collections::BTreeMap;

use horahora_protocol::{
    Timestamp,
    approval::{Ruling, Subject},
    belonging::Vote,
    group::GroupId,
    limits,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{SUMMARIES, VideoRow, summary_key},
};

use super::{Approvals, judged::normalised};
use crate::apply::publications;

/// The signed time and the tags of each revision of one capture that has details from the site, the earliest first.
type TagHistory = Vec<(Timestamp, Vec<String>)>;

/// Removes the rejections of tags that the video got later. The votes before such a rejection go too, because an approval
/// that it has replaced must not count again.
pub(super) fn drop_votes_on_later_tags(
    approvals: &Approvals,
    batch: &Batch,
    group: &GroupId,
    video: &VideoRow,
    votes: &mut Vec<Vote>,
) -> Result<(), StoreError> {
    if !votes.iter().any(rejects_tag) {
        return Ok(());
    }
    let histories = tag_histories(approvals, batch, group, video)?;
    let mut dropped_until = BTreeMap::<Subject, Timestamp>::new();
    for vote in votes.iter() {
        if rejects_tag(vote) && !had_tag(&histories, &vote.subject, vote.at) {
            let until = dropped_until.entry(vote.subject.clone()).or_default();
            *until = vote.at.max(*until);
        }
    }
    votes.retain(|vote| dropped_until.get(&vote.subject).is_none_or(|until| vote.at > *until));
    Ok(())
}

/// Reads only the entries of this group, because its other readers lack the revisions in other groups.
fn tag_histories(
    approvals: &Approvals,
    batch: &Batch,
    group: &GroupId,
    video: &VideoRow,
) -> Result<Vec<TagHistory>, StoreError> {
    let mut histories = Vec::new();
    for (capture, row) in approvals.captures_in(batch, group, video)? {
        let author = row.by.unwrap_or(approvals.groups.me());
        let mut history = TagHistory::new();
        for (manifest, at) in publications::revisions(&approvals.store, batch, (group, &author), &capture)? {
            let found = approvals.store.get_after(batch, &SUMMARIES, &summary_key(&capture, &manifest))?;
            let Some(summary) = found.map(|found| found.summary) else { continue };
            if !summary.tags.is_empty() || summary.creator.is_some_and(|creator| creator.id.is_some()) {
                history.push((at, summary.tags));
            }
        }
        histories.push(history);
    }
    Ok(histories)
}

fn rejects_tag(vote: &Vote) -> bool {
    vote.ruling == Ruling::Refused && matches!(vote.subject, Subject::Tag(_))
}

/// Whether a capture has had a normalised tag ever since a time, or since the group first learnt the video's tags.
fn had_tag(histories: &[TagHistory], tag: &Subject, at: Timestamp) -> bool {
    let first = histories.iter().filter_map(|history| history.first()).map(|(since, _)| *since).min();
    let Some(first) = first else { return true };
    // An entry with the maximum number of tags may have left this one out.
    let may_have = |tags: &[String]| {
        tags.len() >= limits::TAGS || tags.iter().any(|one| normalised(&Subject::tag(one)) == *tag)
    };
    histories.iter().any(|history| {
        let mut with_tag = history.iter().rev().take_while(|(_, tags)| may_have(tags.as_slice()));
        with_tag.any(|(since, _)| *since <= at.max(first))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a rejection at the time 5 covers a video with these captures.
    fn is_covered(captures: &[&[(u64, &str)]]) -> bool {
        let revision = |(at, tag): &(u64, &str)| (Timestamp(*at), vec![(*tag).to_owned()]);
        let histories: Vec<TagHistory> =
            captures.iter().map(|revisions| revisions.iter().map(revision).collect()).collect();
        had_tag(&histories, &normalised(&Subject::tag("gore")), Timestamp(5))
    }

    #[test]
    fn rejection_covers_the_tags_of_its_time_and_of_the_entry() {
        assert!(is_covered(&[&[(1, "piano"), (4, "Gore"), (8, "gore")]]));
        assert!(is_covered(&[&[(7, "gore")]]), "the video enters later");
        assert!(is_covered(&[&[], &[(7, "gore")]]), "the first capture has no details");
        assert!(is_covered(&[]), "only a listing has the tag");
    }

    #[test]
    fn rejection_does_not_cover_a_later_tag() {
        assert!(!is_covered(&[&[(1, "piano"), (8, "gore")]]));
        assert!(!is_covered(&[&[(7, "piano"), (8, "gore")]]), "the video enters later");
        assert!(!is_covered(&[&[(1, "piano")], &[(8, "gore")]]), "another member continues the capture");
        assert!(!is_covered(&[&[(1, "gore"), (6, "piano"), (8, "gore")]]), "the tag returns");
    }
}
