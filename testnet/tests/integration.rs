//! All integration tests. They use Horahora like users and programs do. They are one program, so that it is linked only
//! once.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod adopt;
mod again;
mod altered_tools;
mod api;
mod approval;
mod archive;
mod attacks;
mod audits;
mod below;
mod beside;
mod bilibili;
mod browser;
mod bucket;
mod carry;
mod chaos;
mod claims;
mod claims_sim;
mod cleanup;
mod clips;
mod command_line;
mod community;
mod containers;
mod crash;
mod document_links;
mod doors;
mod download;
mod evil;
mod export_folder;
mod first_day;
mod follow;
mod fuzz;
mod groups;
mod hostile;
mod houses;
mod import;
mod inputs;
mod jellyfin;
mod jellyfin_access;
mod jellyfin_lists;
mod keeping;
mod lan;
mod languages;
mod large_inputs;

mod library;
mod lists;
mod machines;
mod measures;
mod mesh;
mod moderation;
mod nat;
mod notices;
mod outsiders;
mod pace;
mod people;
mod players;
mod pooled;
mod promise;
mod quality;
mod rebuild;
mod recipes;
mod released;
mod renditions;
mod requests;
mod rest;
mod restore;
mod scrub;
mod search;
mod settings;
mod sharing;
mod shown;
mod site_access;
mod sources;
mod start;
mod tidy;
mod tools;
mod traces;
mod two_nodes;
mod uploads;
mod weave;
mod youtube;
mod youtube_lists;
mod youtube_parts;
mod zoo;

/// A number that an environment variable can change.
fn set<T: std::str::FromStr>(name: &str, usual: T) -> T {
    std::env::var(name).ok().and_then(|size| size.parse().ok()).unwrap_or(usual)
}
