//! Decides whether a mirror needs a video, and which captures of its source it may copy.

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    group::GroupId,
    group_mirror::{Original, Terms},
    limits,
    moderation::{Action, Target},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CaptureRow, ManifestSummary, VideoRow},
};

use super::{
    Mirror, adoption, decisions, fate,
    rows::{self, HOLDS, OFFERS, TAKE_BACKS, Topic},
    rules::{Choice, Fate, allowed_since},
    takeover::is_taken_over,
};
use crate::{
    catalogue::{Catalogue, is_same_length},
    donations,
    group_measures::wider_targets,
    objections::{Objection, objection, objection_for_mirrors},
    source_rules::refusal,
    withdrawals::{GroupWithdrawals, Withdrawn},
};

/// The state of a video in a mirror.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// The source has no media of it, or the mirror includes only other tags and creators.
    Outside,
    /// The mirroring group has it, from any source. After a takeover, it has each version that it may copy.
    Present,
    /// One of the two groups, or the author, does not allow the copy.
    Withheld,
    /// The captures that may be copied, the shown one first; never empty.
    Needed(Vec<Candidate>),
}

/// A capture that a mirror may copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate {
    /// The revision to copy. [`select`] names the latest one.
    pub manifest: Cid,
    pub author: NodeId,
    pub original: Original,
    pub terms: Terms,
}

/// The state of a video in a mirror.
pub fn select(catalogue: &Catalogue, mirror: &Mirror, video: &VideoRow) -> Result<Selection, StoreError> {
    let takes_all_versions = is_taken_over(catalogue, &mirror.group, &mirror.start.source)?;
    select_versions(catalogue, mirror, video, takes_all_versions)
}

/// The state that a video has once the group has taken over the mirror's source.
pub fn select_for_takeover(
    catalogue: &Catalogue,
    mirror: &Mirror,
    video: &VideoRow,
) -> Result<Selection, StoreError> {
    select_versions(catalogue, mirror, video, true)
}

/// One version is enough while the source stores the others. After a takeover, they would end with the source.
fn select_versions(
    catalogue: &Catalogue,
    mirror: &Mirror,
    video: &VideoRow,
    takes_all_versions: bool,
) -> Result<Selection, StoreError> {
    let source = &mirror.start.source;
    if !mirror.includes(video) {
        return Ok(Selection::Outside);
    }
    let mut offered = Vec::new();
    for (capture, row) in catalogue.captures.without_clips(video)? {
        let Some(last) = row.revisions.last().filter(|_| row.groups.contains(source) && !row.disputed) else {
            continue;
        };
        if !catalogue.captures.original_of(&capture, last)?.is_empty() {
            offered.push((capture, *last, row));
        }
    }
    if offered.is_empty() {
        return Ok(Selection::Outside);
    }
    let mut replaces_donation = false;
    if let Some(verified) = donations::verified_in(catalogue, video, source)? {
        let donated = donations::of_video(catalogue, video)?;
        replaces_donation = !verified.is_empty();
        offered.retain(|(capture, ..)| {
            if replaces_donation {
                verified.contains(capture)
            } else {
                donated.iter().any(|one| one.id == *capture)
            }
        });
    }
    let is_present = catalogue.captures.has_in(video, &mirror.group, &Batch::default())?
        && !(replaces_donation && donations::awaits_verified_in(catalogue, video, &mirror.group)?);
    if is_present {
        let missing =
            if takes_all_versions { missing_versions(catalogue, mirror, video)? } else { Vec::new() };
        if missing.is_empty() {
            return Ok(Selection::Present);
        }
        offered.retain(|(capture, ..)| missing.contains(capture));
    }
    let is_rejected = objection(catalogue, &mirror.group, video)? >= Some(Objection::Unwanted);
    // A mirror keeps the first version that it copies, so it waits until it may have the newest.
    let lineage = catalogue.captures.file_versions().lineage(video, &Batch::default())?;
    offered.retain(|(capture, ..)| !is_rejected && !lineage.is_replaced(capture));
    let mut candidates = Vec::new();
    for (capture, manifest, row) in offered {
        let author = row.by.unwrap_or(catalogue.me());
        if !is_held(catalogue, source, &capture)?
            && refusal(catalogue, source, video)?.is_none()
            && let Some(original) = original_of(catalogue, &capture, &row, source)?
            && !would_return(catalogue, mirror, video, &original)?
            && let Some(terms) = terms(catalogue, mirror, capture, author)?
        {
            candidates.push(Candidate { manifest, author, original, terms });
        }
    }
    Ok(match (candidates.is_empty(), is_present) {
        (false, _) => Selection::Needed(candidates),
        (true, true) => Selection::Present,
        (true, false) => Selection::Withheld,
    })
}

/// The verified captures of the source's current versions that have a holder, and whose files the mirroring group lacks.
fn missing_versions(
    catalogue: &Catalogue,
    mirror: &Mirror,
    video: &VideoRow,
) -> Result<Vec<Cid>, StoreError> {
    // A further capture would be ignored, and copied again for ever.
    if video.captures.len() >= limits::CAPTURES_SHOWN {
        return Ok(Vec::new());
    }
    let (mut own, mut others) = (Vec::new(), Vec::new());
    for (capture, row) in catalogue.captures.of(video)? {
        let summary = catalogue.captures.last_summary(&capture, &row)?;
        if row.groups.contains(&mirror.group) {
            own.push(summary);
        } else if summary.donation.is_none() && !summary.is_unverified {
            others.push((capture, summary));
        }
    }
    // The files are compared, because a copy can have another standing than its original, and then is a version of its own.
    others.retain(|(_, other)| !own.iter().any(|one| has_same_files(one, other)));
    let mut missing = Vec::new();
    if others.is_empty() {
        return Ok(missing);
    }
    for version in catalogue.captures.versions(video)? {
        if catalogue.holdings.is_stored(&version)? || !catalogue.reported_holders(&version).is_empty() {
            missing.extend(others.iter().map(|(capture, _)| *capture).filter(|capture| version.has(capture)));
        }
    }
    Ok(missing)
}

/// A file that was cut off can have the same first blob as the complete one.
fn has_same_files(one: &ManifestSummary, other: &ManifestSummary) -> bool {
    one.original == other.original && is_same_length(one.summary.duration_ms, other.summary.duration_ms)
}

/// The first capture of the chain of copies that ends with this capture of `group`. `None` if it must not be copied further.
pub fn original_of(
    catalogue: &Catalogue,
    capture: &Cid,
    row: &CaptureRow,
    group: &GroupId,
) -> Result<Option<Original>, StoreError> {
    let author = row.by.unwrap_or(catalogue.me());
    if let Some(copy) = adoption(&catalogue.store, capture, &author)? {
        let is_private = copy.adoption.terms.is_some_and(|terms| terms.consent.is_some());
        let stays = matches!(fate(catalogue, &copy)?, Fate::Mirrored | Fate::Own);
        return Ok((stays && !is_private).then_some(copy.adoption.original));
    }
    let first = Original { group: *group, capture: *capture, author, after: Timestamp::default() };
    let Some(known) = catalogue.store.get(&TAKE_BACKS, &rows::take_back_key(&first))? else {
        return Ok(Some(first));
    };
    let after = known.recall.max(known.withdrawal).map(|proof| proof.at).unwrap_or_default();
    Ok((known.published > after).then_some(Original { after, ..first }))
}

/// Whether the source of a mirrored capture has hidden, taken down or rejected its video. `None` if this node cannot tell.
pub fn is_objected(
    catalogue: &Catalogue,
    video: &VideoRow,
    terms: &Terms,
) -> Result<Option<bool>, StoreError> {
    let is_known = catalogue.groups().get(&terms.source).is_some()
        && catalogue.captures.groups_of(&terms.copied)?.contains(&terms.source);
    if !is_known {
        return Ok(None);
    }
    let is_held = is_held(catalogue, &terms.source, &terms.copied)?;
    Ok(Some(is_held || objection_for_mirrors(catalogue, &terms.source, video)?.is_some()))
}

/// The latest time at which the source of a mirrored capture has lifted a measure against its video, or a hold of its own.
pub fn lifted_at(
    catalogue: &Catalogue,
    video: &VideoRow,
    terms: &Terms,
) -> Result<Option<Timestamp>, StoreError> {
    let hold = catalogue.store.get(&HOLDS, &rows::hold_key(&terms.source, &terms.copied))?;
    let maker = catalogue.captures.maker(&terms.copied)?;
    let measures = wider_targets(video, maker)
        .chain([Target::Video(video.id.clone())])
        .filter_map(|target| catalogue.measures().admins().against(&target).remove(&terms.source));
    let lifts = measures.filter(|one| one.measure.action == Action::Lift).map(|one| one.measure.at);
    Ok(lifts.chain(hold.filter(|hold| !hold.is_held).map(|hold| hold.at)).max())
}

/// Whether a group hides a capture because of its own source.
pub fn is_held(catalogue: &Catalogue, group: &GroupId, capture: &Cid) -> Result<bool, StoreError> {
    Ok(catalogue.store.get(&HOLDS, &rows::hold_key(group, capture))?.is_some_and(|hold| hold.is_held))
}

/// Whether a copy would bring back a video that has left the group.
fn would_return(
    catalogue: &Catalogue,
    mirror: &Mirror,
    video: &VideoRow,
    original: &Original,
) -> Result<bool, StoreError> {
    let group = &mirror.group;
    let Some(view) = catalogue.groups().get(group).filter(|_| original.group != *group) else {
        return Ok(true);
    };
    // The video may have left because of a take-back or a revocation that has ended.
    let mut consents = decisions(catalogue, &mirror.start.source, Topic::Consent, group)?;
    consents.extend(decisions(
        catalogue,
        &mirror.start.source,
        Topic::PersonalConsent(original.author),
        group,
    )?);
    if original.after > Timestamp::default() || consents.iter().any(|one| one.choice == Choice::End) {
        return Ok(false);
    }
    for node in view.group.members.keys().chain(view.group.gone.keys()) {
        if Withdrawn::of(&catalogue.store, group, node).has_video(&video.id)? {
            // The source may have withdrawn one member's capture, and still have that of another.
            return Ok(!GroupWithdrawals::of(catalogue, &mirror.start.source)?.has_video(&video.id)?);
        }
    }
    Ok(false)
}

/// `None` if the source is private, and a consent is missing.
fn terms(
    catalogue: &Catalogue,
    mirror: &Mirror,
    copied: Cid,
    author: NodeId,
) -> Result<Option<Terms>, StoreError> {
    let (source, group) = (mirror.start.source, &mirror.group);
    let mut terms = Terms { source, copied, started: mirror.started, consent: None, personal_consent: None };
    if catalogue.groups().is_public(&source) {
        return Ok(Some(terms));
    }
    let offer = catalogue.store.get(&OFFERS, &rows::offer_key(&source, group, &copied, &author))?;
    let Some(is_personal) = offer.filter(|_| !catalogue.groups().is_public(group)) else { return Ok(None) };
    terms.consent = allowed_since(&decisions(catalogue, &source, Topic::Consent, group)?);
    if is_personal {
        terms.personal_consent =
            allowed_since(&decisions(catalogue, &source, Topic::PersonalConsent(author), group)?);
    }
    Ok((terms.consent.is_some() && terms.personal_consent.is_some() == is_personal).then_some(terms))
}
