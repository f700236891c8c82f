//! Writes the facts that other nodes cannot find out: which mirrored videos their source hides, and which captures of this node a
//! private mirror may copy.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::{
    feeds::FeedsError,
    group_mirrors::{
        self, index,
        rows::{self, HOLDS, OBJECTED, OFFERS, Topic},
        rules::allowed_since,
        selection::is_objected,
    },
};
use horahora_protocol::{Cid, group::GroupId, group_mirror::MirrorChange};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::CAPTURES,
};

use super::{PAGE, Parts, blocking, each_copy, publish_in_parts};
use crate::{audience::Protection, jobs::Deps};

/// Captures by their group, and by whether they are hidden now.
type Holds = BTreeMap<(GroupId, bool), Vec<Cid>>;

/// Captures by their group, their mirror, and whether they are personal.
type Offers = BTreeMap<(GroupId, GroupId, bool), Vec<Cid>>;

pub(super) async fn publish(parts: &Arc<Parts>, writable: &[GroupId]) -> Result<(), FeedsError> {
    let (Deps { feeds, catalogue, store, .. }, groups) = (&parts.deps, writable.to_vec());
    let find = move |parts: &Parts| {
        let (mut holds, observed) = holds(&parts.deps, &groups)?;
        let offers = offers(&parts.deps, &groups, &mut holds)?;
        Ok::<_, StoreError>((holds, observed, offers))
    };
    let (holds, observed, offers) = blocking(parts, find).await?;
    for ((group, held), captures) in holds {
        publish_in_parts(feeds, &group, &captures, |captures| MirrorChange::Hold { captures, held }).await?;
    }
    if !observed.is_empty() {
        store.write(observed)?;
    }
    for ((group, mirror, personal), captures) in offers {
        let offer = |captures| MirrorChange::Offer { mirror, captures, personal };
        publish_in_parts(feeds, &group, &captures, offer).await?;
    }
    Ok(index::catch_up(feeds, catalogue).await?)
}

/// A member writes only a change that it has seen itself. Members with different entries would otherwise correct each other for ever.
fn holds(deps: &Deps, writable: &[GroupId]) -> Result<(Holds, Batch), StoreError> {
    let (mut holds, mut observed) = (Holds::new(), Batch::default());
    each_copy(&deps.catalogue, |copy, row| {
        let Some(terms) = copy.adoption.terms.filter(|_| writable.contains(&copy.group)) else {
            return Ok(());
        };
        let Some(video) = deps.catalogue.video(&row.video)? else { return Ok(()) };
        let Some(is_held) = is_objected(&deps.catalogue, &video, &terms)? else { return Ok(()) };
        let capture = copy.adoption.capture;
        if deps.store.get(&OBJECTED, &rows::objected_key(&capture))?.unwrap_or(false) != is_held {
            observed.put(&OBJECTED, &rows::objected_key(&capture), &is_held);
            let stated = deps.store.get(&HOLDS, &rows::hold_key(&copy.group, &capture))?;
            if stated.is_some_and(|hold| hold.is_held) != is_held {
                holds.entry((copy.group, is_held)).or_default().push(capture);
            }
        }
        Ok(())
    })?;
    Ok((holds, observed))
}

/// An offer cannot be undone, so captures that are marked private afterwards are added to `holds`.
fn offers(deps: &Deps, writable: &[GroupId], holds: &mut Holds) -> Result<Offers, StoreError> {
    let (Deps { catalogue, store, audience, .. }, me) = (deps, deps.catalogue.me());
    let (mut consents, mut offers) = (Vec::new(), Offers::new());
    for group in writable {
        for mirror in group_mirrors::consents(catalogue, group)? {
            let own = group_mirrors::decisions(catalogue, group, Topic::PersonalConsent(me), &mirror)?;
            consents.push((*group, mirror, allowed_since(&own).is_some()));
        }
    }
    if consents.is_empty() {
        return Ok(offers);
    }
    for page in store.pages(&CAPTURES, b"", PAGE) {
        for (key, row) in page?.into_iter().filter(|(_, row)| row.by.is_none() && !row.revisions.is_empty()) {
            let Ok(capture) = Cid::from_bytes(&key) else { continue };
            for (group, mirror, allows_personal) in
                consents.iter().filter(|(group, ..)| row.groups.contains(group))
            {
                if store.get(&OFFERS, &rows::offer_key(group, mirror, &capture, &me))?.is_some() {
                    let is_marked = audience.records().protection(&row.video)? >= Protection::MarkedPrivate;
                    let stated = store.get(&HOLDS, &rows::hold_key(group, &capture))?;
                    if stated.is_some_and(|hold| hold.is_held) != is_marked
                        && !catalogue.captures.is_mirrored_here(&capture)?
                    {
                        holds.entry((*group, is_marked)).or_default().push(capture);
                    }
                    continue;
                }
                let is_personal = match audience.records().protection(&row.video)? {
                    Protection::None => false,
                    Protection::Personal if *allows_personal => true,
                    Protection::Personal | Protection::MarkedPrivate | Protection::OnlyMe => continue,
                };
                offers.entry((*group, *mirror, is_personal)).or_default().push(capture);
            }
        }
    }
    Ok(offers)
}
