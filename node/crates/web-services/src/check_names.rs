//! Fixed names of the health checks.

use horahora_web::tr;

/// Key of the title of each check, and its fixed name. Metrics and the list of known problems use the name, so it stays
/// the same when the title changes.
const NAMES: &[(&str, &str)] = &[
    ("health-absent", "Absent members"),
    ("health-admins", "Group admins"),
    ("health-backup", "Backup"),
    ("health-bucket", "Bucket"),
    ("health-by-default", "Personal videos in groups"),
    ("health-bytes", "What is on it"),
    ("health-changes", "Changed files in folders"),
    ("health-clock", "Clock"),
    ("health-consent", "Consent to copies"),
    ("health-cookies", "Cookies"),
    ("health-copies", "Copies"),
    ("health-database", "Database"),
    ("health-decisions", "Later decisions"),
    ("health-disk", "Disk"),
    ("health-encrypted", "Encrypted copies"),
    ("health-folders", "Imported folders"),
    ("health-followed", "Followed sources"),
    ("health-https", "HTTPS"),
    ("health-kept", "Videos kept on this node"),
    ("health-key", "Key"),
    ("health-large-deletion", "Large deletion"),
    ("health-later", "Files to import"),
    ("health-links", "New links"),
    ("health-lost", "Lost videos"),
    ("health-month", "The line"),
    ("health-neighbours", "Shared storage"),
    ("health-net", "Other nodes"),
    ("health-no-admin", "Group without an admin"),
    ("health-notices", "Messages"),
    ("health-overwritten", "Overwritten videos"),
    ("health-permissions", "Permissions"),
    ("health-phrase", "Recovery phrase"),
    ("health-proxy", "Reverse proxy"),
    ("health-reach", "From outside"),
    ("health-refill", "Space for a restore"),
    ("health-remote", "Remote access"),
    ("health-requests", "Requests"),
    ("health-restore", "Restore"),
    ("health-restored-videos", "Restored videos"),
    ("health-search", "Search"),
    ("health-stalled", "Stalled work"),
    ("health-stored", "Copies for friends"),
    ("health-tools", "Tools"),
    ("health-exposed", "Videos to take back"),
    ("health-unconfirmed", "Unconfirmed videos"),
    ("health-unwatched", "Unwatched folders"),
    ("health-upgrade", "Upgrade needed"),
    ("health-void", "Void admission"),
];

/// The fixed name of the check whose title has this key.
pub(super) fn name_of(title: &'static str) -> &'static str {
    NAMES.iter().find(|(known, _)| *known == title).map_or(title, |(_, name)| name)
}

/// The title of the check with this fixed name.
#[must_use]
pub fn title_of(name: &str) -> String {
    NAMES
        .iter()
        .find(|(_, known)| *known == name)
        .map_or_else(|| name.to_owned(), |(title, _)| tr(title).into())
}
