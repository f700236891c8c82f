//! All integration tests. They use Horahora like users and programs do. They are one program, so that it is linked only
//! once.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod support;

mod archiving {
    mod approval;
    mod archive;
    mod bilibili;
    mod copy_from_peers;
    mod dead_links;
    mod follow;
    mod group_listing;
    mod list_checks;
    mod pause;
    mod rate_limits;
    mod recheck;
    mod requests;
    mod site_access;
    mod site_failures;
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
    mod playback;
    mod quality;
    mod share_target;
}

mod http {
    mod access;
    mod api;
    mod https;
    mod jellyfin;
    mod jellyfin_access;
    mod jellyfin_lists;
    mod languages;
    mod large_inputs;
    mod malicious_input;
    mod reverse_proxy;
}

mod import {
    mod car;
    mod clips;
    mod export_folder;
    mod folders;
    mod uploads;
}

mod media {
    mod download;
    mod extras;
    mod malicious_files;
    mod players;
    mod renditions;
    mod reproducibility;
    mod unusual_files;
}

mod network {
    mod claims;
    mod claims_sim;
    mod follow_links;
    mod groups;
    mod homes;
    mod lan;
    mod malicious_peers;
    mod mesh;
    mod nat;
    mod private_groups;
    mod reply_codes;
    mod tickets;
    mod two_nodes;
}

mod operations {
    mod cli;
    mod containers;
    mod notifications;
    mod platforms;
    mod released;
    mod settings;
    mod start;
    mod tools;
    mod traces;
}

mod repository {
    mod conventions;
    mod document_links;
    mod fuzz;
}

mod storage {
    mod bucket;
    mod chaos;
    mod cleanup;
    mod crash;
    mod delta_compression;
    mod failure_domains;
    mod rebuild;
    mod replication;
    mod restore;
    mod safe_defaults;
    mod scrub;
    mod storage_checks;
}

mod users {
    mod accounts;
    mod blocklists;
    mod browsing;
    mod comments;
    mod group_rules;
    mod library;
    mod links_and_ids;
    mod lists;
    mod moderation;
    mod search;
    mod search_texts;
    mod selections;
    mod share_links;
}
