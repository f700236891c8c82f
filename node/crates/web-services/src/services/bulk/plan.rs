//! The options of an action for many videos. They are checked once, before the work starts.

use horahora_accounts::{Accounts, ListChange, PersonalList, Rank};
use horahora_protocol::{NodeId, limits};
use serde::Deserialize;
use utoipa::ToSchema;

use super::{BulkWork, moving::Move};
use crate::{
    error::ApiError,
    state::{auth::Caller, selections::BulkAction},
};

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub struct BulkOptions {
    pub reason: String,
    pub last_copies: bool,
    pub gone: bool,
    pub wanted: bool,
    pub add: Vec<String>,
    pub remove: Vec<String>,
    pub list: String,
    pub list_name: String,
    pub group: String,
    pub keep_public: bool,
    pub personal: bool,
    pub marked_private: bool,
    // A page has asked about personal videos, so an empty box keeps them.
}

/// An action whose options are valid.
#[derive(Debug)]
pub(super) enum CheckedAction {
    Keep,
    Delete,
    Hide,
    Tag { is_admin: bool },
    PersonalList(PersonalList),
    Playlist { owner: NodeId, id: String },
    Move(Move),
}

/// Checks the options, and creates the new list if they name one.
pub(super) async fn plan(
    work: &BulkWork,
    caller: &Caller,
    action: BulkAction,
    options: &BulkOptions,
) -> Result<CheckedAction, ApiError> {
    let reason = options.reason.trim();
    match action {
        BulkAction::Delete | BulkAction::Hide if reason.is_empty() || reason.len() > limits::REASON_BYTES => {
            Err(ApiError::bad("reason-needed", "Enter a reason of at most 1,024 bytes."))
        }
        BulkAction::Keep => Ok(CheckedAction::Keep),
        BulkAction::Delete => work.cleaner.check_disk().map(|()| CheckedAction::Delete),
        BulkAction::Hide => Ok(CheckedAction::Hide),
        BulkAction::Tag => {
            // Without videos, this only checks the tags.
            work.measures.retag(Vec::new(), options.add.clone(), options.remove.clone(), false).await?;
            Ok(CheckedAction::Tag { is_admin: caller.rank == Some(Rank::Admin) })
        }
        BulkAction::List => list(&work.accounts, caller, options).await,
        BulkAction::Move => Ok(CheckedAction::Move(Move::new(&work.mover, options).await?)),
        BulkAction::Export => {
            Err(ApiError::bad("bad-change", "An export has no start. Download its CAR file."))
        }
    }
}

async fn list(
    accounts: &Accounts,
    caller: &Caller,
    options: &BulkOptions,
) -> Result<CheckedAction, ApiError> {
    let (me, playlists) = (caller.account()?, &accounts.playlists);
    let id = match options.list.as_str() {
        id if id.is_empty() || !options.list_name.trim().is_empty() => {
            let new = ListChange { name: Some(options.list_name.clone()), ..ListChange::default() };
            playlists.create(&me, new).await?
        }
        "later" => return Ok(CheckedAction::PersonalList(PersonalList::Later)),
        "favourites" => return Ok(CheckedAction::PersonalList(PersonalList::Favourites)),
        id => {
            // An empty change fails for the lists of others.
            playlists.change(&me.id, id, ListChange::default()).await?;
            id.to_owned()
        }
    };
    Ok(CheckedAction::Playlist { owner: me.id, id })
}
