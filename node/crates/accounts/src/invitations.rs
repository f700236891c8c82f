//! Invitations to sign up. An admin creates a code and gives it to a new user.

use horahora_protocol::{NodeId, Timestamp};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::session_key,
};
use horahora_system::{clock, identity};
use serde::{Deserialize, Serialize};

use super::{AccountError, INVITATIONS, Rank, SignUp, USERS};

/// Length of a code in characters, which is 80 bits.
const CODE: usize = 20;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InvitationRow {
    /// Role of the new users.
    pub rank: Rank,
    /// Number of people who can still use it.
    pub uses: u32,
    /// Time at which it expires.
    pub until: Timestamp,
    /// The admin who created it. None for the operator without an account.
    pub by: Option<NodeId>,
}

#[derive(Debug, Clone)]
pub struct Invitations {
    pub(super) store: Store,
}

impl Invitations {
    /// Creates an invitation and returns its code.
    pub fn create(&self, rank: Rank, uses: u32, days: u64, by: Option<NodeId>) -> Result<String, StoreError> {
        let code = identity::token()[..CODE].to_owned();
        let until = clock::now().plus_ms(days.saturating_mul(clock::DAY_MS));
        self.store.put(&INVITATIONS, &session_key(&code), &InvitationRow { rank, uses, until, by })?;
        Ok(code)
    }

    /// All valid invitations with their IDs.
    pub fn valid(&self) -> Result<Vec<(String, InvitationRow)>, StoreError> {
        let mut valid = Vec::new();
        for (key, row) in self.store.scan(&INVITATIONS, b"", None, usize::MAX)? {
            if self.is_valid(&row)? {
                valid.push((id_of(&key), row));
            }
        }
        Ok(valid)
    }

    /// An invitation works only while its creator is an admin. A removed admin could otherwise return with a code of its own.
    fn is_valid(&self, row: &InvitationRow) -> Result<bool, StoreError> {
        let role = match &row.by {
            Some(creator) => self.store.get(&USERS, creator.public_key())?.and_then(|user| user.allowed()),
            None => Some(Rank::Admin),
        };
        Ok(role == Some(Rank::Admin) && row.until > clock::now() && row.uses > 0)
    }

    /// Revokes an invitation, given its ID or its code. Returns whether there was one.
    pub fn revoke(&self, id_or_code: &str) -> Result<bool, StoreError> {
        let given = id_or_code.trim().to_ascii_lowercase();
        let _changing = self.store.changing();
        let mut keys = self.store.scan(&INVITATIONS, b"", None, usize::MAX)?.into_iter().map(|(key, _)| key);
        let found = keys.find(|key| id_of(key) == given || *key == session_key(&given));
        found.map_or(Ok(false), |key| self.store.remove(&INVITATIONS, &key).map(|()| true))
    }

    /// Checks an invitation code, uses it once as part of the batch, and returns the role that it gives. The code can be
    /// empty if sign-up is open.
    pub(super) fn redeem(
        &self,
        code: &str,
        sign_up: SignUp,
        batch: &mut Batch,
    ) -> Result<Rank, AccountError> {
        let code = code.trim().to_ascii_lowercase();
        match sign_up {
            SignUp::Closed => {
                return Err(AccountError::SignUpRefused(
                    "Sign-up is closed on this node. Ask its admin for an account.",
                ));
            }
            SignUp::Open if code.is_empty() => return Ok(Rank::Viewer),
            SignUp::Invited if code.is_empty() => {
                return Err(AccountError::SignUpRefused(
                    "You need an invitation to sign up on this node. Ask its admin for one.",
                ));
            }
            SignUp::Open | SignUp::Invited => {}
        }
        let key = session_key(&code);
        let row = match self.store.get(&INVITATIONS, &key)? {
            Some(row) if self.is_valid(&row)? => Some(row),
            _ => None,
        };
        let row = row.ok_or(AccountError::SignUpRefused(
            "This invitation is invalid or has expired. Ask for a new one.",
        ))?;
        match row.uses {
            1 => batch.remove(&INVITATIONS, &key),
            uses => batch.put(&INVITATIONS, &key, &InvitationRow { uses: uses - 1, ..row.clone() }),
        }
        Ok(row.rank)
    }
}

/// The key is a hash of the code, so the ID does not reveal the code.
fn id_of(key: &[u8]) -> String {
    format!("{:012x}", key.iter().rev().take(6).fold(0_u64, |id, byte| (id << 8) | u64::from(*byte)))
}
