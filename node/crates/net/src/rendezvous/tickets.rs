//! The tickets that this node created. The rows cannot redeem them.

use horahora_ledger::groups::Groups;
use horahora_protocol::{
    Cid, Timestamp,
    group::{GroupId, Ticket},
    rendezvous::ticket_secret,
};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;
use serde::{Deserialize, Serialize};

/// Tickets by the CID of their invitation.
const ISSUED_TICKETS: Table<IssuedTicket> = Table::named("issued_tickets");
/// Number of rows beyond which expired tickets are removed. They stay until then, so that a late reply gets the right error.
const MAX_TICKETS: usize = 256;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct IssuedTicket {
    group: GroupId,
    pub(super) secret: [u8; 32],
    pub(super) uses: u32,
    created: Timestamp,
    expires: Timestamp,
}

/// A ticket of this node that can still admit a node.
#[derive(Debug, Clone, Copy)]
pub struct OpenTicket {
    pub invite: Cid,
    pub group: GroupId,
    pub uses_left: u32,
    pub created: Timestamp,
    pub expires: Timestamp,
}

impl IssuedTicket {
    pub(super) fn describe(&self, invite: Cid, groups: &Groups) -> OpenTicket {
        let used = groups.get(&self.group).map_or(0, |view| view.used(&invite, &groups.me()).0);
        let uses_left = self.uses.saturating_sub(u32::try_from(used).unwrap_or(u32::MAX));
        OpenTicket { invite, group: self.group, uses_left, created: self.created, expires: self.expires }
    }

    /// Whether the ticket can still admit a node.
    pub(super) fn is_open(&self, invite: &Cid, groups: &Groups) -> bool {
        let Some(view) = groups.get(&self.group) else { return false };
        let used = view.group.used.get(invite).map_or(0, |nodes| nodes.len());
        !view.group.is_revoked(invite, &groups.me())
            && clock::now() <= self.expires
            && used < self.uses as usize
            && groups.role(&self.group).is_some()
    }
}

pub(super) fn remember(store: &Store, ticket: &Ticket) -> Result<(), StoreError> {
    let Ok(invite) = ticket.invite() else { return Ok(()) };
    let rows = store.scan(&ISSUED_TICKETS, b"", None, usize::MAX)?;
    let mut batch = Batch::default();
    for key in surplus(rows.iter().map(|(key, row)| (key, row.expires)).collect(), clock::now()) {
        batch.remove(&ISSUED_TICKETS, key);
    }
    let row = IssuedTicket {
        group: invite.group,
        secret: ticket_secret(ticket),
        uses: invite.uses,
        created: clock::now(),
        expires: invite.expires,
    };
    batch.put(&ISSUED_TICKETS, &invite.block().0.to_bytes(), &row);
    store.write(batch)
}

/// The keys of the rows that make space for a new one, from all keys with their times of expiry.
fn surplus<K>(mut rows: Vec<(K, Timestamp)>, now: Timestamp) -> impl Iterator<Item = K> {
    rows.sort_by_key(|(_, expires)| std::cmp::Reverse(*expires));
    rows.into_iter().skip(MAX_TICKETS - 1).filter(move |(_, expires)| *expires < now).map(|(key, _)| key)
}

pub(super) fn get(store: &Store, invite: &Cid) -> Result<Option<IssuedTicket>, StoreError> {
    store.get(&ISSUED_TICKETS, &invite.to_bytes())
}

/// The tickets that can still admit a node, newest first.
pub(super) fn open(store: &Store, groups: &Groups) -> Vec<(Cid, IssuedTicket)> {
    let rows = store.scan(&ISSUED_TICKETS, b"", None, usize::MAX).unwrap_or_default();
    let mut all: Vec<_> =
        rows.into_iter().filter_map(|(key, row)| Some((Cid::from_bytes(&key).ok()?, row))).collect();
    all.retain(|(invite, row)| row.is_open(invite, groups));
    all.sort_by_key(|(_, row)| std::cmp::Reverse(row.created));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_valid_ticket_is_never_removed() {
        let rows = (0..300).map(|number| (number, Timestamp(number))).collect();
        assert_eq!(surplus::<u64>(rows, Timestamp(3)).collect::<Vec<_>>(), [2, 1, 0]);
    }
}
