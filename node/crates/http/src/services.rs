//! Actions that pages, the API and Jellyfin share. Each service holds the parts of the node that it needs.
//!
//! These services return HTTP errors or translated text. Those that need neither are in the crate `app`.

pub(crate) mod accounts;
pub(crate) mod approvals;
pub(crate) mod archiving;
pub(crate) mod cleaner;
pub(crate) mod comments;
pub(crate) mod copies;
pub(crate) mod creators;
pub(crate) mod decisions;
pub(crate) mod following;
pub(crate) mod health;
pub(crate) mod hidden_blobs;
pub(crate) mod job_status;
pub(crate) mod media_files;
pub(crate) mod memberships;
pub(crate) mod missing_parts;
pub(crate) mod notifier;
pub(crate) mod publishing;
pub(crate) mod remedy;
pub(crate) mod reports;
pub(crate) mod settings;
pub(crate) mod user_uploads;
pub(crate) mod videos;
