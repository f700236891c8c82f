//! The requests to one keeper, and the rows that follow from its responses.

use std::collections::BTreeSet;

use anyhow::{Result, bail, ensure};
use horahora_ledger::{
    encrypted_copies::{CopyRow, CopyState, EncryptedCopies, Standing},
    events::Event,
};
use horahora_protocol::{
    Cid, NodeId,
    encrypted::message::{OBJECTS, Object, Request, Response, State, Status},
    step_limit::StepLimit,
};
use horahora_system::clock::DAY_MS;

use super::Shared;

/// Objects per request.
const REQUEST_OBJECTS: StepLimit = StepLimit::new("objects of a request", OBJECTS, 1..=4);
/// Maximum number of objects in a list: several revisions of 200,000 videos.
const MAX_LISTED: u64 = 1_000_000;

#[derive(Clone, Copy)]
pub(super) struct Contact<'a> {
    pub shared: &'a Shared,
    pub keeper: NodeId,
}

impl<'a> Contact<'a> {
    pub(super) fn copies(self) -> &'a EncryptedCopies {
        &self.shared.deps.catalogue.encrypted
    }

    pub(super) async fn status(self) -> Result<Standing> {
        let old = self.copies().keeper(&self.keeper).unwrap_or_default().standing;
        let (standing, free_bytes) =
            match self.shared.deps.net.ask_encrypted(&self.keeper, &Request::Status).await {
                Ok(Response::Status(status)) => (standing_of(&status, old), status.free_bytes),
                other => bail!("no status: {other:?}"),
            };
        if standing != old {
            self.shared.friends.forgive(&self.keeper);
        }
        self.copies()
            .set_keeper(self.keeper, |row| (row.standing, row.free_bytes) = (standing, free_bytes))?;
        Ok(standing)
    }

    /// Makes the rows agree with the keeper's list, and returns its length. A row that goes only means that the object is offered again.
    pub(super) async fn list(self) -> Result<u64> {
        let (owner, mut after) = (self.shared.deps.catalogue.me(), None);
        let mut missing: BTreeSet<_> = self.copies().at(&self.keeper).iter().map(|row| row.object).collect();
        let (mut length, mut unknown) = (0, 0);
        loop {
            let response = self.ask(Request::List { owner, after }).await?;
            let Response::List { objects, next, .. } = response else { bail!("no list: {response:?}") };
            length += objects.len() as u64;
            unknown += objects.iter().filter(|one| !missing.remove(&one.object.manifest)).count();
            ensure!(length <= MAX_LISTED && (next.is_none() || !objects.is_empty()), "the list does not end");
            self.copies().note_listed(self.keeper, &objects)?;
            objects.iter().for_each(|one| self.shared.needs.recount(&one.object.name));
            after = next;
            if after.is_none() {
                break;
            }
        }
        if unknown > 0 {
            self.shared.resurvey.notify_one();
        }
        // A list need not contain unfinished objects.
        let missing: Vec<_> =
            missing.iter().filter_map(|object| self.copies().get(&self.keeper, object)).collect();
        self.send(Request::Query, &missing).await.map(|()| length)
    }

    /// Sends a request about objects, and records their new states. A refusal changes nothing.
    pub(super) async fn send(self, request: fn(Vec<Cid>) -> Request, rows: &[CopyRow]) -> Result<()> {
        for rows in rows.chunks(REQUEST_OBJECTS.get()) {
            let response = self.ask(request(rows.iter().map(|row| row.object).collect())).await?;
            let Response::States(states) = response else { break };
            for (row, state) in rows.iter().zip(states) {
                self.set(row, row.reported(state))?;
            }
        }
        Ok(())
    }

    /// Offers an object, and returns whether the keeper has it or fetches it. `revision` is the newest thing in it.
    pub(super) async fn offer(self, object: Object, revision: Cid, backlog: u64) -> Result<bool> {
        let known = self.copies().get(&self.keeper, &object.manifest);
        let row = known.unwrap_or_else(|| CopyRow::offered(self.keeper, &object, None));
        let row = CopyRow { revision: Some(revision), ..row };
        // The row permits the keeper to fetch the object.
        self.set(&row, Some(row))?;
        if row.is_complete() {
            return Ok(true);
        }
        let state = match self.ask(Request::Offer { objects: vec![object], backlog }).await? {
            Response::States(states) if states.len() == 1 => states[0],
            _ if known.is_some() => return Ok(false),
            _ => State::Absent,
        };
        self.set(&row, row.reported(state))?;
        self.status().await?;
        Ok(matches!(state, State::Pulling | State::Stored | State::Damaged))
    }

    /// Announces the size of the videos that wait, so that the keeper can show it and set space aside.
    pub(super) async fn announce(self, backlog: u64) -> Result<()> {
        self.ask(Request::Offer { objects: Vec::new(), backlog }).await.map(drop)
    }

    /// Replaces or removes the row of an object.
    pub(super) fn set(self, row: &CopyRow, new: Option<CopyRow>) -> Result<()> {
        let old = self.copies().get(&self.keeper, &row.object);
        if old == new {
            return Ok(());
        }
        self.copies().set(self.keeper, row.object, new)?;
        self.shared.needs.recount(&row.name);
        if new.is_none() {
            self.shared.objects.forget_unused(&row.object);
        }
        if [old, new].iter().flatten().any(|row| row.state != CopyState::Offered)
            && let Some(entry) = self.shared.needs.get(&row.name)
        {
            self.shared.deps.catalogue.events.emit(Event::Video(entry.need.video));
        }
        Ok(())
    }

    async fn ask(self, request: Request) -> Result<Response> {
        Ok(self.shared.deps.net.ask_encrypted(&self.keeper, &request).await?)
    }
}

fn standing_of(status: &Status, old: Standing) -> Standing {
    match (status.ends_at, old) {
        _ if status.frozen => Standing::Frozen,
        // The keeper's estimate moves with its clock.
        (Some(new), Standing::Ending { at }) if at <= new && new.ms_since(at) < DAY_MS => old,
        (Some(at), _) => Standing::Ending { at },
        (None, _) if status.consent => Standing::Accepts,
        (None, _) => Standing::NotAgreed,
    }
}
