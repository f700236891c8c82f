//! Names of all tables, and how each is restored after the database is lost.

/// Place of a table's records outside the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// In the feeds of all nodes, or derived from them.
    Feeds,
    /// Nowhere, or not completely. Every backup and rebuild must include them.
    Database,
    /// Nowhere, but they only matter to this data folder, or are too many for the small backup that members keep.
    Machine,
    /// In the blobs: the groups that this node is in. A rebuild reads them from there. A backup has no blobs and
    /// therefore includes them.
    Blobs,
}

use Origin::{Blobs, Database, Feeds, Machine};

/// Rows of `meta` that every database creates itself. The other rows are settings and facts that a rebuild must copy.
const NOT_CARRIED: [&[u8]; 3] = [b"own_feed", b"restored", b"schema"];

/// All tables. The names are on disk and must never change.
pub(super) const TREES: [(&str, Origin); 136] = [
    ("meta", Blobs),
    ("entries", Feeds),
    ("bodies", Feeds),
    ("requests", Feeds),
    ("request_urls", Feeds),
    ("jobs", Feeds),
    ("open_jobs", Feeds),
    ("videos", Feeds),
    ("videos_by_age", Feeds),
    ("captures", Feeds),
    ("segments", Feeds),
    ("groups", Blobs),
    ("feeds", Feeds),
    ("profiles", Feeds),
    ("peers", Database),
    ("manifests", Feeds),
    ("holdings", Feeds),
    ("kept", Database),
    ("elsewhere", Feeds),
    ("own_feeds", Blobs),
    ("changes", Feeds),
    ("forks", Feeds),
    ("joins", Database),
    ("claims", Feeds),
    ("told", Feeds),
    ("request_videos", Feeds),
    ("imports", Machine),
    ("sites", Machine),
    ("creators", Feeds),
    ("creator_names", Feeds),
    ("verdicts", Feeds),
    ("looks", Machine),
    ("rendered", Feeds),
    ("people", Database),
    ("names", Database),
    ("sessions", Machine),
    ("invitations", Database),
    ("said", Feeds),
    ("said_keys", Feeds),
    ("votes", Feeds),
    ("tallies", Feeds),
    ("erased", Feeds),
    ("shelves", Database),
    ("hidden", Database),
    ("actions", Database),
    ("uploads", Machine),
    ("reports", Database),
    ("lists", Database),
    ("tokens", Database),
    ("measures", Database),
    ("trust", Database),
    ("tags", Database),
    ("copies", Feeds),
    ("mirrored", Database),
    ("dropped", Database),
    ("history", Machine),
    ("brought", Machine),
    ("audits", Machine),
    ("left_out", Machine),
    ("creator_ids", Feeds),
    ("import_copies", Machine),
    ("import_files", Machine),
    ("progress", Database),
    ("upload_names", Database),
    ("app_settings", Database),
    ("handovers", Feeds),
    ("withdrawn", Database),
    ("request_groups", Database),
    ("planned_groups", Machine),
    ("episodes", Machine),
    ("own_titles", Machine),
    ("missing_parts", Feeds),
    ("part_retries", Machine),
    ("listings", Machine),
    ("listing_changes", Machine),
    ("role_changes", Machine),
    ("site_states", Feeds),
    ("follow_links", Database),
    ("copy_lookups", Machine),
    ("recoveries", Machine),
    ("withheld", Feeds),
    ("wanted_notes", Database),
    ("user_requests", Database),
    ("list_checks", Machine),
    ("issued_tickets", Machine),
    ("site_counts", Feeds),
    ("share_links", Database),
    ("share_links_by_user", Database),
    ("suggested_links", Database),
    ("suggested_links_waiting", Database),
    ("audiences", Database),
    ("sharing_moves", Database),
    ("recalls", Feeds),
    ("copy_proofs", Machine),
    ("accepted_losses", Database),
    ("pending_deletions", Machine),
    ("stores", Machine),
    ("damaged_copies", Machine),
    ("group_viewers", Database),
    ("sole_viewers", Database),
    ("library_queue", Machine),
    ("in_place_imports", Machine),
    ("imported_folders", Database),
    ("imported_paths", Database),
    ("volunteering", Database),
    ("group_mirrors", Feeds),
    ("budgets", Database),
    ("moved_copies", Database),
    ("lent_cookies", Database),
    ("request_updates", Feeds),
    ("dropped_listings", Feeds),
    ("group_measures", Feeds),
    ("request_authors", Feeds),
    ("request_changes", Feeds),
    ("checked_captures", Machine),
    ("listed_files", Machine),
    ("listed_totals", Machine),
    ("listed_videos", Machine),
    ("file_places", Database),
    ("folder_videos", Machine),
    ("corrections", Database),
    ("capture_blobs", Feeds),
    ("scanned_files", Machine),
    ("folder_scans", Machine),
    ("held_videos", Machine),
    ("file_versions", Database),
    ("encrypted_copies", Machine),
    ("encrypted_keepers", Machine),
    ("encrypted_deletions", Machine),
    ("encrypted_records", Machine),
    ("restored_objects", Machine),
    ("counted_feeds", Feeds),
    ("subscriptions", Feeds),
    ("publications", Feeds),
    ("hidden_copies", Database),
    ("void_copies", Feeds),
];

/// Index of a table in [`TREES`]. A constant with an unknown table name does not compile.
pub(super) const fn index_of(name: &str) -> usize {
    let mut index = 0;
    while index < TREES.len() {
        if same(TREES[index].0.as_bytes(), name.as_bytes()) {
            return index;
        }
        index += 1;
    }
    panic!("no such table: append its name to TREES")
}

const fn same(a: &[u8], b: &[u8]) -> bool {
    if a.len() != b.len() {
        return false;
    }
    let mut at = 0;
    while at < a.len() {
        if a[at] != b[at] {
            return false;
        }
        at += 1;
    }
    true
}

/// Names of the tables whose records have one of these origins.
pub fn tables_from(origins: &[Origin]) -> Vec<&'static str> {
    TREES.iter().filter(|(_, origin)| origins.contains(origin)).map(|(name, _)| *name).collect()
}

/// Whether a rebuild copies a record of this table from the old database.
pub(super) fn is_carried(table: &str, origin: Origin, key: &[u8]) -> bool {
    match origin {
        Feeds => false,
        Database | Machine => true,
        Blobs => table == "meta" && !NOT_CARRIED.contains(&key),
    }
}
