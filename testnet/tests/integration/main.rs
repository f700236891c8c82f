//! All integration tests. They use Horahora like users and programs do. They are one program, so that it is linked only
//! once.
//!
//! Tests in a module named `clients` need outside programs, and those in `system` need root. `testnet/test.sh` selects them by
//! these names. Of the other tests, `testnet/default-suite.txt` lists those that run without options, and
//! `testnet/long-suite.txt` the costly ones that only `--long` runs.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod support;

mod archiving {
    mod approval;
    mod archive;
    mod bilibili;
    mod catching_up;
    mod completeness;
    mod copy_from_peers;
    mod dead_links;
    mod filters;
    mod follow;
    mod group_listing;
    mod group_work;
    mod large_requests;
    mod list_checks;
    mod overview;
    mod pause;
    mod rate_limits;
    mod recheck;
    mod requests;
    mod site_access;
    mod site_failures;
    mod site_sums;
    mod sources;
    mod subscriptions;
    mod video_history;
    mod wanted;
    mod web_archives;
    mod youtube;
    mod youtube_lists;
    mod youtube_parts;
}

mod browser {
    mod first_day;
    mod forms;
    mod playback;
}

mod clients {
    mod containers;
    mod jellyfin;
    mod quality;
    mod share_target;
}

mod http {
    mod access;
    mod api;
    mod forms;
    mod https;
    mod jellyfin_access;
    mod jellyfin_lists;
    mod languages;
    mod large_inputs;
    mod malicious_input;
    mod one_address;
    mod reverse_proxy;
    mod visibility;
}

mod import {
    mod car;
    mod clips;
    mod export_folder;
    mod folders;
    mod home_videos;
    mod listed;
    mod uploads;
}

mod media {
    mod download;
    mod extras;
    mod full_node;
    mod malicious_files;
    mod on_demand;
    mod players;
    mod renditions;
    mod repair;
    mod reproducibility;
    mod unpackaged;
    mod unusual_files;
}

mod network {
    mod announcements;
    mod claims;
    mod community;
    mod copy_reasons;
    mod follow_links;
    mod generations;
    mod group_blocks;
    mod group_mirrors;
    mod groups;
    mod handovers;
    mod malicious_peers;
    mod many_feeds;
    mod mesh;
    mod mirror_recovery;
    mod outdated_members;
    mod private_friends;
    mod private_groups;
    mod reply_codes;
    mod rolling_upgrade;
    mod succession;
    mod takeover;
    mod tickets;
    mod two_nodes;
    mod volunteers;
}

mod operations {
    mod cli;
    mod earlier_names;
    mod host;
    mod manual;
    mod notifications;
    mod platforms;
    mod released;
    mod sample_groups;
    mod settings;
    mod start;
    mod terminal;
    mod tools;
    mod traces;
    mod without_shell;
}

mod repository {
    mod conventions;
    mod document_links;
    mod fuzz;
    mod python;
    mod reference;
    mod release;
}

mod storage {
    mod absence;
    mod audience;
    mod bucket;
    mod budgets;
    mod chaos;
    mod cleanup;
    mod copying;
    mod crash;
    mod damage;
    mod defaults;
    mod deleted_videos;
    pub(crate) mod encrypted;
    mod exits;
    mod failure_domains;
    mod file_versions;
    mod files_at_hand;
    mod folder_audiences;
    mod folder_sums;
    mod in_place;
    mod late_members;
    mod lost_revisions;
    mod neighbours;
    mod old_backups;
    mod older_versions;
    mod ordinary_files;
    mod out_of_date;
    mod peer_backups;
    mod pending;
    mod proofs;
    mod read_once;
    mod rebuild;
    mod recovery;
    mod rejections;
    mod repeated_imports;
    mod replication;
    mod restore;
    mod restore_sources;
    mod safe_defaults;
    mod scrub;
    mod storage_checks;
    mod taken_back;
    mod undecided;
    mod watched_folders;
    mod whole_collection;
}

mod system {
    mod compose;
    mod homes;
    mod lan;
    mod nat;
    mod ownership;
    mod uplink;
}

mod users {
    mod accounts;
    mod adult_videos;
    mod blocklists;
    mod browsing;
    mod comments;
    mod corrections;
    mod donations;
    mod from_outside;
    mod governance;
    mod group_lists;
    mod group_rules;
    mod household;
    mod library;
    mod links_and_ids;
    mod lists;
    mod moderation;
    mod narrowed_links;
    mod proxies;
    mod public_face;
    mod search;
    mod search_texts;
    mod selections;
    mod share_links;
    mod wanted_list;
}
