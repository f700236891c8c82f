//! Actions that pages, the API and Jellyfin share. Each service holds the parts of the node that it needs.
//!
//! These services return HTTP errors or translated text. Those that need neither are in the crate `app`.

pub mod approvals;
pub mod archiving;
pub(crate) mod blob_index;
pub mod browsing;
pub mod bulk;
pub mod cleaner;
pub mod comments;
pub mod copies;
pub mod creators;
pub mod decisions;
pub mod deletions;
pub mod file_audiences;
pub mod finding;
pub mod follow_links;
pub mod following;
pub mod health;
pub(crate) mod hidden_blobs;
pub mod job_status;
pub mod link_base;
pub mod link_sharing;
pub mod link_suggestions;
pub mod list_checks;
pub mod logins;
pub mod media_files;
pub mod memberships;
pub mod missing_parts;
pub mod notifier;
pub mod public_count;
pub mod publishing;
pub mod reachability;
pub mod remedy;
pub mod reply_codes;
pub mod reports;
pub mod settings;
pub mod storage;
pub mod subscriptions;
pub mod totals;
pub mod transcoder;
pub mod user_lists;
pub mod user_uploads;
pub mod video_history;
pub mod video_links;
pub mod videos;
pub mod wanted;
