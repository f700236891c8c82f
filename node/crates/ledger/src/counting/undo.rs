//! Removes the effects of an entry that no longer counts.

use horahora_protocol::{
    entry::Body,
    filter::RequestFilter,
    group_mirror::{GroupMirror, MirrorChange, TakeBack},
    message::EntryBlocks,
    request::RequestChange,
};
use horahora_storage::db::StoreError;

use crate::{
    adult_marks,
    apply::{admission, comments, listings, publications, request_rows},
    catalogue::{Catalogue, Transaction, site_states},
    curation,
    events::Event,
    failures,
    feeds::repeats,
    group_measures,
    group_mirrors::index,
    group_viewers,
    groups::{View, feed_of},
    list_counts, list_positions, losses, measures, ratings,
    stored_entries::StoredEntry,
    subscriptions, void_captures, void_copies,
};

/// Whether an entry may have replaced the effect of another one. The entries of its kind must then be applied again.
pub(super) fn overwrites(body: &Body) -> bool {
    !matches!(
        body,
        Body::Request(_)
            | Body::RequestChange(_)
            | Body::RequestFilter(_)
            | Body::Listing(_)
            | Body::Capture(_)
            | Body::Rendition(_)
    )
}

pub(super) fn undo(
    catalogue: &Catalogue,
    view: &View,
    stored: &StoredEntry,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let StoredEntry { id, entry, body } = stored;
    match body {
        Body::Request(_) => request_rows::remove(catalogue, view, id, tx)?,
        Body::RequestChange(RequestChange { request, .. })
        | Body::RequestFilter(RequestFilter { request, .. }) => {
            subscriptions::forget_change(entry, request, tx);
            request_rows::update(catalogue, view, request, tx)?;
        }
        Body::Listing(listing) => listings::undo(catalogue, entry, listing, tx)?,
        Body::ListCount(count) => list_counts::undo(entry, count, tx),
        Body::ListPosition(position) => list_positions::undo(entry, position, tx),
        Body::Capture(capture) => {
            publications::forget_capture(store, entry, &capture.capture, tx)?;
            // Captures in a conflicting history can still be verified. They stay visible but do not count.
            let is_forked = view.is_forked(&feed_of(entry));
            void_captures::revert(catalogue, &entry.group, &entry.node, capture, is_forked, tx)?;
        }
        Body::Verdict(_) | Body::Block(_) => {
            catalogue.approvals.forget(entry, body, tx)?;
            admission::update_subjects(catalogue, body, tx)?;
        }
        Body::Origin(origin) => site_states::undo(catalogue, entry, origin, tx)?,
        Body::Said(_) | Body::Removal(_) | Body::Views(_) => {
            let source = comments::Source { group: entry.group, node: entry.node, admin: true };
            comments::undo_post(store, source, body, tx)?;
            catalogue.events.emit(Event::Posts(None));
        }
        Body::Measure(measure) => {
            group_measures::undo(entry, tx);
            if entry.node != catalogue.me {
                measures::forget(entry.node, measure, tx);
            }
        }
        Body::Tags(body) => curation::tag_edits::undo(catalogue, entry, body, tx)?,
        Body::Curation(body) => curation::rows::undo(entry, body, tx),
        Body::AdultMark(mark) => adult_marks::undo(store, entry, mark, tx)?,
        Body::Failure(failure) => failures::undo(failure, tx),
        Body::Ratings(body) => ratings::undo(store, entry, body, tx)?,
        Body::Viewers(_) => group_viewers::forget_choice(store, &entry.group, tx)?,
        Body::VoidCopy(body) => void_copies::revert(entry, body, tx),
        Body::AcceptedLoss(loss) => losses::revert(entry, loss, tx),
        Body::Mirror(GroupMirror { change: MirrorChange::Hold { captures, .. }, .. }) => {
            index::forget_holds(catalogue, &entry.group, captures, tx)?;
        }
        Body::Mirror(GroupMirror { change: MirrorChange::Forward { entry: signed, body }, .. }) => {
            if TakeBack::decode(signed, body).is_some_and(|found| found.entry.group == view.id) {
                repeats::note_cut_off(
                    &view.id,
                    &EntryBlocks { entry: signed.clone(), body: Some(body.clone()) },
                    tx,
                );
            }
        }
        // Readers check the writers of these entries, or the entries need no role.
        Body::Mirror(_)
        | Body::Handover(_)
        | Body::Rendition(_)
        | Body::Profile(_)
        | Body::Confirmation(_)
        | Body::Owners(_)
        | Body::Withdrawal(_)
        | Body::Recall(_)
        | Body::MissingParts(_)
        | Body::PrivateMark(_)
        | Body::Group(_)
        | Body::Charter(_)
        | Body::Succession(_) => {}
    }
    Ok(())
}
