//! The facts about groups that mirror each other: which mirrors exist, and where each copied capture comes from.
//!
//! `index` reads them from the stored entries into `rows`. `rules` has the decisions, `selection` finds the capture that a mirror
//! still needs, and `removal` takes captures out of the catalogue. `posts` has the comments that come along. `takeover`
//! knows which sources a group has taken over.

pub use horahora_plan::mirror as rules;
use horahora_protocol::{
    Cid, NodeId, Timestamp,
    group::{GroupId, Role},
    group_mirror::{Adoption, Start, Terms},
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{
        ApprovalHold, CAPTURES, CaptureRow, Code, JobKey, JobRow, SUMMARIES, State, VideoRow, summary_key,
    },
};

use crate::{
    apply::requests,
    catalogue::{Catalogue, Transaction},
    scopes,
};

pub mod index;
pub mod origins;
pub mod posts;
pub mod removal;
pub mod reports;
pub mod revocations;
pub mod rows;
pub mod selection;
pub mod sources;
pub mod takeover;

use rows::{ADOPTIONS, AdoptionRow, DECISIONS, DecisionRow, HOLDS, MARKS, Mark, OBJECTED, TAKE_BACKS, Topic};
use rules::{Choice, Decision, Fate, FateFacts};

/// Start of the link of a capture job that copies a video for a mirror. The ID of the mirroring group follows.
const JOB_SCHEME: &str = "mirror:";

const HELD: &str = "The group from which this video was mirrored does not show it.";

/// A mirror that has not ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mirror {
    /// The group that gets the copies.
    pub group: GroupId,
    pub start: Start,
    /// Time of the entry that started it.
    pub started: Timestamp,
}

impl Mirror {
    /// Whether the mirror's tags and creators include a video.
    #[must_use]
    pub fn includes(&self, video: &VideoRow) -> bool {
        self.start.scopes.is_empty()
            || self.start.scopes.iter().any(|scope| scopes::includes(scope, video, 0))
    }
}

/// The mirrors that fill a group.
pub fn active(catalogue: &Catalogue, group: &GroupId) -> Result<Vec<Mirror>, StoreError> {
    let rows = rows::decisions(&catalogue.store, &rows::topic_key(group, Topic::Mirror))?;
    let mut mirrors = Vec::new();
    for of_source in rows.chunk_by(|one, other| one.other == other.other) {
        let started = rules::allowed_since(&weigh(catalogue, group, of_source));
        let row = of_source.iter().rfind(|row| Some(row.at) == started && row.start.is_some());
        mirrors.extend(
            row.and_then(|row| Some(Mirror { group: *group, start: row.start.clone()?, started: row.at })),
        );
    }
    Ok(mirrors)
}

/// The groups that a group mirrors or has mirrored.
pub fn all_sources(catalogue: &Catalogue, group: &GroupId) -> Result<Vec<GroupId>, StoreError> {
    let rows = rows::decisions(&catalogue.store, &rows::topic_key(group, Topic::Mirror))?;
    let is_start = |one: &Decision| one.is_entitled && one.choice == Choice::Allow;
    let by_source = rows.chunk_by(|one, other| one.other == other.other);
    let started = by_source.filter(|rows| weigh(catalogue, group, rows).iter().any(is_start));
    Ok(started.map(|rows| rows[0].other).collect())
}

/// A mirror for which this node has to keep the entries of a public group. A takeover needs them, and nobody may be left to
/// send them again.
pub fn needing_entries(catalogue: &Catalogue, source: &GroupId) -> Result<Option<Mirror>, StoreError> {
    let groups = catalogue.groups();
    if !catalogue.mirror_sources.contains(source) || !groups.is_public(source) {
        return Ok(None);
    }
    for view in groups.all().iter().filter(|view| groups.takes_part(view)) {
        if let Some(mirror) = active(catalogue, &view.id)?.into_iter().find(|one| one.start.source == *source)
        {
            return Ok(Some(mirror));
        }
    }
    Ok(None)
}

/// Whether a group has ever started a mirror.
pub fn has_mirrored(store: &Store, group: &GroupId) -> Result<bool, StoreError> {
    Ok(!store.scan(&DECISIONS, &rows::topic_key(group, Topic::Mirror), None, 1)?.is_empty())
}

/// The private groups that may mirror a private group.
pub fn consents(catalogue: &Catalogue, source: &GroupId) -> Result<Vec<GroupId>, StoreError> {
    let rows = rows::decisions(&catalogue.store, &rows::topic_key(source, Topic::Consent))?;
    let by_mirror = rows.chunk_by(|one, other| one.other == other.other);
    let allowed = by_mirror.filter(|rows| rules::allowed_since(&weigh(catalogue, source, rows)).is_some());
    Ok(allowed.map(|rows| rows[0].other).collect())
}

/// The decisions in `group` about another group, oldest first.
pub fn decisions(
    catalogue: &Catalogue,
    group: &GroupId,
    topic: Topic,
    other: &GroupId,
) -> Result<Vec<Decision>, StoreError> {
    let rows = rows::decisions(&catalogue.store, &rows::subject_key(group, topic, other))?;
    Ok(weigh(catalogue, group, &rows))
}

/// The history of a capture, if its author has declared it a copy.
pub fn adoption(store: &Store, capture: &Cid, author: &NodeId) -> Result<Option<AdoptionRow>, StoreError> {
    store.get(&ADOPTIONS, &rows::adoption_key(capture, author))
}

/// The group for which a node has made this capture as a part of a mirror.
pub fn mirror_of(store: &Store, capture: &Cid, author: &NodeId) -> Result<Option<GroupId>, StoreError> {
    Ok(adoption(store, capture, author)?.filter(|row| row.adoption.terms.is_some()).map(|row| row.group))
}

/// Whether a node has made this capture for a mirror or as a continuation. The video is then not that node's own.
pub fn is_made_for_others(store: &Store, capture: &Cid, author: &NodeId) -> Result<bool, StoreError> {
    let Some(copy) = adoption(store, capture, author)? else { return Ok(false) };
    Ok(copy.adoption.terms.is_some() || is_continuation(store, capture)?)
}

fn is_continuation(store: &Store, capture: &Cid) -> Result<bool, StoreError> {
    let row: Option<CaptureRow> = store.get(&CAPTURES, &capture.to_bytes())?;
    let Some(last) = row.and_then(|row| row.revisions.last().copied()) else { return Ok(false) };
    Ok(store
        .get(&SUMMARIES, &summary_key(capture, &last))?
        .is_some_and(|summary| summary.continues.is_some()))
}

/// Whether this node stores a complete copy that a mirror has made of the capture with this manifest.
pub fn has_mirrored_copy(catalogue: &Catalogue, manifest: &Cid) -> Result<bool, StoreError> {
    if catalogue.mirror_sources.is_empty() {
        return Ok(false);
    }
    let Some(made) = catalogue.captures.manifest(manifest)? else { return Ok(false) };
    let Some(video) = catalogue.video(&made.video)? else { return Ok(false) };
    for (capture, row) in catalogue.captures.of(&video)? {
        let copy = adoption(&catalogue.store, &capture, &row.by.unwrap_or(catalogue.me()))?;
        if copy.and_then(|copy| copy.adoption.terms).is_some_and(|terms| terms.copied == made.capture)
            && catalogue.holdings.complete_revision(&capture)?.is_some()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The adoption of a capture whose mirror has ended, until the capture has left the mirroring group.
pub fn ended_copy(
    catalogue: &Catalogue,
    capture: &Cid,
    row: &CaptureRow,
) -> Result<Option<AdoptionRow>, StoreError> {
    match adoption(&catalogue.store, capture, &row.by.unwrap_or(catalogue.me()))? {
        Some(copy) if row.groups.contains(&copy.group) && fate(catalogue, &copy)? == Fate::Ended => {
            Ok(Some(copy))
        }
        _ => Ok(None),
    }
}

/// Whether a group has a video only from a mirror that has ended. Its members are deleting their copies.
pub fn has_ended(catalogue: &Catalogue, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    let mut has_ended = false;
    for (capture, row) in catalogue.captures.of(video)?.iter().filter(|(_, row)| row.groups.contains(group)) {
        has_ended = ended_copy(catalogue, capture, row)?.is_some();
        if !has_ended {
            break;
        }
    }
    Ok(has_ended)
}

/// The future of a copied capture.
pub fn fate(catalogue: &Catalogue, row: &AdoptionRow) -> Result<Fate, StoreError> {
    let Adoption { capture, original, terms } = row.adoption;
    let store = &catalogue.store;
    let take_backs = store.get(&TAKE_BACKS, &rows::take_back_key(&original))?.unwrap_or_default();
    let mut facts = FateFacts {
        is_recalled: take_backs.recall.is_some_and(|recall| recall.at > original.after),
        is_withdrawn: take_backs.withdrawal.is_some_and(|withdrawal| withdrawal.at > original.after),
        is_mirrored: terms.is_some(),
        is_continuation: terms.is_none() && is_continuation(store, &capture)?,
        ..FateFacts::default()
    };
    // In the group of its original, a continuation must not keep what would have left without it.
    if facts.is_withdrawn
        && (facts.is_mirrored || original.group != row.group)
        && let Some(copy) = catalogue.captures.row(&capture)?
        && let Some(video) = catalogue.video(&copy.video)?
    {
        facts.is_upload = video.id.site() == "upload";
        facts.is_requested = is_requested(store, &row.group, &video)?;
    }
    let Some(Terms { source, started, consent, personal_consent, .. }) = terms else {
        return Ok(rules::fate(facts));
    };
    facts.end = rules::end_after(&decisions(catalogue, &row.group, Topic::Mirror, &source)?, started);
    if facts.end == Some(Choice::End) && is_marked(catalogue, Mark::Kept, row)? {
        facts.end = Some(Choice::Keep);
    }
    facts.is_revoked = consent.is_some()
        && (is_cut_off(catalogue, row, &source) || is_marked(catalogue, Mark::Revoked, row)?);
    for (topic, since) in
        [(Topic::Consent, consent), (Topic::PersonalConsent(original.author), personal_consent)]
    {
        let Some(since) = since else { continue };
        facts.is_revoked |=
            rules::end_after(&decisions(catalogue, &source, topic, &row.group)?, since).is_some();
    }
    Ok(rules::fate(facts))
}

/// Whether an admin of the mirroring group has marked a copy.
pub fn is_marked(catalogue: &Catalogue, mark: Mark, copy: &AdoptionRow) -> Result<bool, StoreError> {
    has_mark(catalogue, mark, &copy.group, &copy.adoption.capture)
}

/// Whether the take-backs of a private source would no longer reach a mirror if this node left `group`, which is one of the two.
pub fn connects_mirror(catalogue: &Catalogue, group: &GroupId) -> Result<bool, StoreError> {
    let (groups, me) = (catalogue.groups(), catalogue.me());
    let has_others = groups.get(group).is_some_and(|view| view.group.members.len() > 1);
    for source in groups.all().iter().filter(|view| view.group.counts(&me)).map(|view| view.id) {
        for mirror in consents(catalogue, &source)? {
            let history = decisions(catalogue, &mirror, Topic::Mirror, &source)?;
            let mut starts = history.iter().filter(|one| one.is_entitled && one.choice == Choice::Allow);
            if (source == *group || (mirror == *group && has_others))
                && starts.any(|start| rules::end_after(&history, start.at) != Some(Choice::End))
                && groups.counts(&mirror, &me)
                && !has_other_admin_in(catalogue, &mirror, &source)
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Records whether a source objects to a capture, as this node sees it, and hides or shows the video.
pub fn set_objected(catalogue: &Catalogue, capture: &Cid, is_objected: bool) -> Result<(), StoreError> {
    let mut tx = Transaction::begin(&catalogue.store);
    tx.put(&OBJECTED, &rows::objected_key(capture), &is_objected);
    if let Some(row) = catalogue.captures.row(capture)? {
        catalogue.update_shown(&row.video, &mut tx)?;
    }
    tx.commit()
}

/// The source of a capture that `group` has only because of a mirror.
pub fn source_of(
    catalogue: &Catalogue,
    group: &GroupId,
    capture: &Cid,
) -> Result<Option<GroupId>, StoreError> {
    let Some(author) = catalogue.captures.maker(capture)? else { return Ok(None) };
    let Some(row) = adoption(&catalogue.store, capture, &author)?.filter(|row| row.group == *group) else {
        return Ok(None);
    };
    let is_own = fate(catalogue, &row)? == Fate::Own;
    Ok(row.adoption.terms.filter(|_| !is_own).map(|terms| terms.source))
}

/// Whether a capture gets its changes from the source of a mirror instead of its site. A takeover ends that.
pub fn relies_on_source(catalogue: &Catalogue, group: &GroupId, capture: &Cid) -> Result<bool, StoreError> {
    let Some(source) = source_of(catalogue, group, capture)? else { return Ok(false) };
    Ok(!takeover::is_taken_over(catalogue, group, &source)?)
}

/// Whether a group has or wants a video only because of a mirror. After a takeover, the source's videos are its own.
pub fn is_mirrored(catalogue: &Catalogue, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    Ok(sources_of(catalogue, group, video)?.is_some())
}

/// The sources from which a group has a video, if it [`is_mirrored`].
pub fn sources_of(
    catalogue: &Catalogue,
    group: &GroupId,
    video: &VideoRow,
) -> Result<Option<Vec<GroupId>>, StoreError> {
    if !has_mirrored(&catalogue.store, group)? || is_requested(&catalogue.store, group, video)? {
        return Ok(None);
    }
    let mut sources = Vec::new();
    for (capture, _) in catalogue.captures.of(video)?.iter().filter(|(_, row)| row.groups.contains(group)) {
        match source_of(catalogue, group, capture)? {
            Some(source) if !takeover::is_taken_over(catalogue, group, &source)? => sources.push(source),
            _ => return Ok(None),
        }
    }
    Ok(Some(sources))
}

/// Whether a request of a group lists a video.
pub fn is_requested(store: &Store, group: &GroupId, video: &VideoRow) -> Result<bool, StoreError> {
    for request in &video.requests {
        if requests::find(store, request)?.is_some_and(|(_, row)| row.group == Some(*group)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The link of a capture job that copies its video for this group.
#[must_use]
pub fn job_link(group: &GroupId) -> String {
    format!("{JOB_SCHEME}{group}")
}

/// The group for whose mirror a job copies a video.
#[must_use]
pub fn group_of_job(job: &JobRow) -> Option<GroupId> {
    let group = job.url.strip_prefix(JOB_SCHEME).filter(|_| matches!(job.key, JobKey::Capture { .. }));
    group?.parse().ok()
}

/// Whether a request may replace a job. A video has only one capture job, and that of a mirror may wait for ever.
#[must_use]
pub fn gives_way(job: &JobRow) -> bool {
    group_of_job(job).is_some() && job.state != State::Running
}

/// The reason to hide a video whose shown capture is mirrored from a group that does not show it.
pub(crate) fn hold(
    store: &Store,
    batch: &Batch,
    video: &VideoRow,
    me: NodeId,
) -> Result<Option<ApprovalHold>, StoreError> {
    let Some(capture) = video.capture else { return Ok(None) };
    let row: Option<CaptureRow> = store.get_after(batch, &CAPTURES, &capture.to_bytes())?;
    let Some(row) = row else { return Ok(None) };
    let is_held = is_held_here(store, batch, video, (&capture, &row.by.unwrap_or(me)))?;
    Ok(is_held.then(|| ApprovalHold { code: Code::Disapproved, reason: HELD.to_owned() }))
}

/// Whether a source keeps this node from showing one capture of a video. It has no say over the others.
pub fn is_held_here(
    store: &Store,
    batch: &Batch,
    video: &VideoRow,
    (capture, author): (&Cid, &NodeId),
) -> Result<bool, StoreError> {
    let is_objected = store.get_after(batch, &OBJECTED, &rows::objected_key(capture))? == Some(true);
    let copy = adoption(store, capture, author)?;
    let Some((group, terms)) = copy.and_then(|copy| Some((copy.group, copy.adoption.terms?))) else {
        return Ok(is_objected);
    };
    let stated = store.get_after(batch, &HOLDS, &rows::hold_key(&group, capture))?;
    let is_held = is_objected || stated.is_some_and(|row| row.is_held);
    // Only the members of a private source can tell the mark of an author from an objection.
    Ok(is_held && rules::hides(true, terms.consent.is_some(), is_requested(store, &group, video)?))
}

fn has_mark(catalogue: &Catalogue, mark: Mark, group: &GroupId, subject: &Cid) -> Result<bool, StoreError> {
    let Some(view) = catalogue.groups().get(group) else { return Ok(false) };
    let marks = catalogue.store.scan(&MARKS, &rows::mark_prefix(mark, group, subject), None, usize::MAX)?;
    Ok(marks.iter().any(|(_, written)| written.is_from_admin(&view)))
}

/// Whether this node was removed from the private source of a copy, and no other node can apply the source's take-backs to it.
fn is_cut_off(catalogue: &Catalogue, copy: &AdoptionRow, source: &GroupId) -> bool {
    let (groups, me) = (catalogue.groups(), catalogue.me());
    let is_removed = groups.get(source).is_some_and(|view| view.group.gone.contains_key(&me))
        && groups.joined().contains(source);
    is_removed
        && (copy.author == me || groups.role(&copy.group) == Some(Role::Admin))
        && !(groups.counts(source, &copy.author) && groups.counts(&copy.group, &copy.author))
        && !has_other_admin_in(catalogue, &copy.group, source)
}

fn has_other_admin_in(catalogue: &Catalogue, mirror: &GroupId, source: &GroupId) -> bool {
    catalogue.groups().get(mirror).is_some_and(|view| {
        let mut others = view.group.members.keys().filter(|node| **node != catalogue.me());
        others
            .any(|node| view.group.role(node) == Some(Role::Admin) && catalogue.groups().counts(source, node))
    })
}

fn weigh(catalogue: &Catalogue, group: &GroupId, rows: &[DecisionRow]) -> Vec<Decision> {
    let view = catalogue.groups().get(group);
    let decision = |row: &DecisionRow| Decision {
        at: row.at,
        choice: row.choice,
        is_entitled: row.is_personal || view.as_ref().is_some_and(|view| row.written.is_from_admin(view)),
    };
    // An author's refusal of its personal videos needs no role.
    let counts = |row: &&DecisionRow| {
        (row.is_personal && row.choice != Choice::Allow)
            || view.as_ref().is_none_or(|view| row.written.counts(view))
    };
    rows.iter().filter(counts).map(decision).collect()
}
