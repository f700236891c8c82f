//! Errors of user accounts.

use horahora_storage::db::StoreError;
use thiserror::Error;

/// An error of a request about user accounts.
#[derive(Debug, Error)]
pub enum AccountError {
    /// The name is invalid.
    #[error(
        "A name must have 2 to 32 letters or digits. Single spaces, dots, hyphens and underscores are allowed between them."
    )]
    Name,
    #[error("This name or a very similar one is already taken.")]
    Taken,
    /// The password is too short, too long or the same as the name.
    #[error("A password must have 8 to 256 characters, and must not be your name.")]
    Password,
    #[error("Wrong name or password.")]
    Wrong,
    /// There were too many failed attempts.
    #[error("Too many failed attempts. Try again in {}.", minutes(*.0))]
    TooMany(u64),
    #[error("This account is locked: {0}")]
    Banned(String),
    /// The node does not allow this sign-up.
    #[error("{0}")]
    SignUpRefused(&'static str),
    #[error("This is not an exported account. Choose the file horahora-account.json.")]
    NotAnExport,
    #[error("This account already exists on this node. Log in with its name and password.")]
    Here,
    #[error("There is no account with this ID on this node.")]
    Unknown,
    /// The last admin cannot be deleted, locked or given a lower role.
    #[error("This is the only admin. Make another user an admin first.")]
    LastAdmin,
    /// The list of favourites or a video list is full.
    #[error("The list is full: it can have {0} videos. Remove some first.")]
    Full(usize),
    /// The user follows too many searches.
    #[error("You have subscribed to {0} searches, which is the limit. Unsubscribe from one first.")]
    FollowsMany(usize),
    /// The list does not exist, or it is another user's private list.
    #[error("This list does not exist, or it is not shared.")]
    UnknownList,
    /// The list has no name.
    #[error("Enter a name for the list.")]
    ListName,
    /// The user has too many lists.
    #[error("You have {0} lists, which is the limit. Delete one first.")]
    ManyLists(usize),
    /// The token has no name, or its lifetime is invalid.
    #[error("A token needs a name and a lifetime of 1 to 3,650 days.")]
    Token,
    /// The user has too many tokens.
    #[error("You have {0} tokens, which is the limit. Revoke one first.")]
    ManyTokens(usize),
    /// The token does not exist.
    #[error("You do not have this token.")]
    UnknownToken,
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A password could not be hashed because of an internal error.
    #[error("The password could not be processed. Try again.")]
    Hash,
}

fn minutes(ms: u64) -> String {
    match ms.div_ceil(60_000) {
        1 => "a minute".to_owned(),
        minutes => format!("{minutes} minutes"),
    }
}
