//! Writes the facts that other nodes cannot find out: which mirrored videos their source hides, which posts it has on
//! them, and which captures of this node a private mirror may copy.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::{
    catalogue::Catalogue,
    changed_videos::Scope,
    events::Event,
    feeds::FeedsError,
    group_mirrors::{
        self, index, posts,
        rows::{self, HOLDS, OBJECTED, OFFERS, Topic},
        rules::{Fate, allowed_since, hides},
        selection::{is_held, is_objected, lifted_at},
    },
    source_rules::{may_withhold, withheld_capture},
};
use horahora_protocol::{
    Cid,
    group::{GroupId, Role},
    group_mirror::MirrorChange,
    step_limit::StepLimit,
};
use horahora_storage::db::{Batch, StoreError};

use super::{Parts, blocking, each_copy, publish_in_parts};
use crate::{audience::Protection, jobs::Deps};

/// Number of entries about posts after which a round leaves the rest to the next one.
const MAX_POSTS: StepLimit = StepLimit::new("mirrored posts", 2_000, 1..=4);

/// Captures by their group, and by whether they are hidden now.
type Holds = BTreeMap<(GroupId, bool), Vec<Cid>>;

/// Captures by their group, their mirror, and whether they are personal.
type Offers = BTreeMap<(GroupId, GroupId, bool), Vec<Cid>>;

/// The statements of one round.
#[derive(Default)]
struct Statements {
    holds: Holds,
    /// The captures whose objection has changed, each with its new state.
    observed: Vec<(Cid, bool)>,
    offers: Offers,
}

pub(super) async fn publish(
    parts: &Arc<Parts>,
    scope: &Arc<Scope>,
    writable: &[GroupId],
) -> Result<(), FeedsError> {
    let Deps { feeds, catalogue, events, .. } = &parts.deps;
    let groups = writable.to_vec();
    let scope = Arc::clone(scope);
    let find = move |parts: &Parts| {
        let mut due = holds(&parts.deps, &scope, &groups)?;
        due.observed.extend(objections_beside_own(&parts.deps.catalogue, &scope, &groups)?);
        due.offers = offers(&parts.deps, &scope, &groups, &mut due.holds)?;
        Ok::<_, StoreError>(due)
    };
    let Statements { holds, observed, offers } = blocking(parts, find).await?;
    for ((group, held), captures) in holds {
        publish_in_parts(feeds, &group, &captures, |captures| MirrorChange::Hold { captures, held }).await?;
    }
    if !observed.is_empty() {
        let record = move |parts: &Parts| {
            let catalogue = &parts.deps.catalogue;
            observed
                .iter()
                .try_for_each(|(capture, is_held)| group_mirrors::set_objected(catalogue, capture, *is_held))
        };
        blocking(parts, record).await?;
        events.emit(Event::Videos);
    }
    for ((group, mirror, personal), captures) in offers {
        let offer = |captures| MirrorChange::Offer { mirror, captures, personal };
        publish_in_parts(feeds, &group, &captures, offer).await?;
    }
    Ok(index::catch_up(feeds, catalogue).await?)
}

/// Repeats the source's comments and danmaku on the videos that this node has copied, and their deletions. Returns false if more
/// are due.
pub(super) async fn publish_posts(
    parts: &Arc<Parts>,
    scope: &Arc<Scope>,
    writable: &[GroupId],
) -> Result<bool, FeedsError> {
    let Deps { feeds, catalogue, .. } = &parts.deps;
    let groups = writable.to_vec();
    let scope = Arc::clone(scope);
    let due = blocking(parts, move |parts| due_posts(&parts.deps, &scope, &groups)).await?;
    let is_done = due.len() < MAX_POSTS.get();
    for (group, change) in due {
        feeds.publish(&[group], change.into(), |_, _| ()).await?;
    }
    index::catch_up(feeds, catalogue).await?;
    Ok(is_done)
}

fn due_posts(
    deps: &Deps,
    scope: &Scope,
    writable: &[GroupId],
) -> Result<Vec<(GroupId, MirrorChange)>, StoreError> {
    let catalogue = &deps.catalogue;
    let mut due = Vec::new();
    each_copy(catalogue, scope, |copy, row| {
        let is_own = row.by.is_none() && writable.contains(&copy.group) && row.groups.contains(&copy.group);
        let Some(terms) = copy.adoption.terms.filter(|_| is_own && due.len() < MAX_POSTS.get()) else {
            return Ok(());
        };
        let Some(video) = catalogue.video(&row.video)? else { return Ok(()) };
        let may_add = group_mirrors::fate(catalogue, &copy)? == Fate::Mirrored
            && is_objected(catalogue, &video, &terms)? == Some(false)
            && (catalogue.groups().is_public(&terms.source)
                || group_mirrors::consents(catalogue, &terms.source)?.contains(&copy.group));
        due.extend(
            posts::due(catalogue, &copy, &video.id, may_add)?.into_iter().map(|one| (copy.group, one)),
        );
        Ok(())
    })?;
    Ok(due)
}

/// The holds to write, and the changes that this node has seen. Only these are written, and only by an admin or the maker of the
/// copy. Members with different entries would otherwise correct each other for ever. A lift that is later than the hold counts as
/// such a change, also if this node has missed the hide.
fn holds(deps: &Deps, scope: &Scope, writable: &[GroupId]) -> Result<Statements, StoreError> {
    let mut due = Statements::default();
    each_copy(&deps.catalogue, scope, |copy, row| {
        let Some(terms) = copy.adoption.terms.filter(|_| writable.contains(&copy.group)) else {
            return Ok(());
        };
        let Some(video) = deps.catalogue.video(&row.video)? else { return Ok(()) };
        let capture = copy.adoption.capture;
        let was_held = deps.store.get(&OBJECTED, &rows::objected_key(&capture))?.unwrap_or(false);
        let is_marked = terms.consent.is_some() && is_held(&deps.catalogue, &terms.source, &terms.copied)?;
        let is_requested = group_mirrors::is_requested(&deps.store, &copy.group, &video)?;
        let is_objected = is_objected(&deps.catalogue, &video, &terms)?;
        let is_held = is_objected.map_or(was_held, |is_objected| hides(is_objected, is_marked, is_requested));
        // A request ends a hold without an entry about the mirror.
        if is_held != was_held
            || deps.catalogue.approvals().unseen(&Batch::default(), &video)? != video.unseen
        {
            due.observed.push((capture, is_held));
        }
        if row.by.is_some() && deps.catalogue.groups().role(&copy.group) != Some(Role::Admin) {
            return Ok(());
        }
        let stated = deps.store.get(&HOLDS, &rows::hold_key(&copy.group, &capture))?;
        let held_since = stated.filter(|hold| hold.is_held).map(|hold| hold.at);
        if held_since.is_some() != is_held
            && (is_held != was_held
                || (is_objected == Some(false) && lifted_at(&deps.catalogue, &video, &terms)? > held_since))
        {
            due.holds.entry((copy.group, is_held)).or_default().push(capture);
        }
        Ok(())
    })?;
    Ok(due)
}

/// The changed objections to the captures of sources, for videos that this node also has in its own groups or household.
fn objections_beside_own(
    catalogue: &Catalogue,
    scope: &Scope,
    writable: &[GroupId],
) -> Result<Vec<(Cid, bool)>, StoreError> {
    let mut observed = Vec::new();
    if !may_withhold(catalogue) {
        return Ok(observed);
    }
    let is_own = |group: &GroupId| writable.contains(group) || *group == catalogue.groups().local();
    scope.each(catalogue, &mut |video| {
        let (own, others): (Vec<_>, Vec<_>) =
            catalogue.captures.of(&video)?.into_iter().partition(|(_, row)| row.groups.iter().any(is_own));
        for (capture, _) in others {
            let is_objected = !own.is_empty() && withheld_capture(catalogue, &video, &capture)?.is_some();
            let was_objected =
                catalogue.store.get(&OBJECTED, &rows::objected_key(&capture))?.unwrap_or(false);
            observed.extend((is_objected != was_objected).then_some((capture, is_objected)));
        }
        Ok(())
    })?;
    Ok(observed)
}

/// An offer cannot be undone, so captures that are marked private afterwards are added to `holds`.
fn offers(deps: &Deps, scope: &Scope, writable: &[GroupId], holds: &mut Holds) -> Result<Offers, StoreError> {
    let Deps { catalogue, store, audience, .. } = deps;
    let me = deps.catalogue.me();
    let mut consents = Vec::new();
    let mut offers = Offers::new();
    for group in writable {
        for mirror in group_mirrors::consents(catalogue, group)? {
            let own = group_mirrors::decisions(catalogue, group, Topic::PersonalConsent(me), &mirror)?;
            consents.push((*group, mirror, allowed_since(&own).is_some()));
        }
    }
    if consents.is_empty() {
        return Ok(offers);
    }
    scope.each(catalogue, &mut |video| {
        for (capture, row) in catalogue.captures.own(&video)? {
            for (group, mirror, allows_personal) in
                consents.iter().filter(|(group, ..)| row.groups.contains(group))
            {
                let protection = audience.records().protection_without_files(&row.video)?;
                if store.get(&OFFERS, &rows::offer_key(group, mirror, &capture, &me))?.is_some() {
                    let is_marked = protection >= Protection::MarkedPrivate;
                    let stated = store.get(&HOLDS, &rows::hold_key(group, &capture))?;
                    if stated.is_some_and(|hold| hold.is_held) != is_marked
                        && !catalogue.captures.is_made_for_others(&capture)?
                    {
                        holds.entry((*group, is_marked)).or_default().push(capture);
                    }
                    continue;
                }
                let is_personal = match protection {
                    Protection::None => false,
                    Protection::Personal if *allows_personal => true,
                    Protection::Personal | Protection::MarkedPrivate | Protection::OnlyMe => continue,
                };
                offers.entry((*group, *mirror, is_personal)).or_default().push(capture);
            }
        }
        Ok(())
    })?;
    Ok(offers)
}
