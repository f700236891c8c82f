//! The routes of the node, read from their declarations in the source files.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::stored::files_in;

/// Method and path of every route in the router, such as `GET /watch/{video}`.
#[must_use]
pub fn routes() -> Vec<String> {
    let file = |name: &str| read(&node_dir().join("crates").join(name).join("src/routes.rs"));
    declared_in(&["pages", "api", "web-services"].map(file).concat())
}

/// The same with the routes for Jellyfin apps, and any other that is declared beside its handler.
#[must_use]
pub fn all_routes() -> Vec<String> {
    let mut files = files_in(&node_dir());
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs"));
    let sources = files.iter().map(|file| read(file)).filter(|text| text.contains("Routes"));
    let mut all: Vec<_> = sources.flat_map(|text| declared_in(&text)).chain(routes()).collect();
    all.sort();
    all.dedup();
    all
}

fn node_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../node")
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).expect("the tests run beside their sources")
}

fn declared_in(source: &str) -> Vec<String> {
    let text: String = source.split_whitespace().collect();
    let mut all = Vec::new();
    for (at, _) in text.match_indices("\"/") {
        let path = text[at + 1..].split('"').next().unwrap_or_default();
        for method in ["GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS"] {
            let calls = [format!("{}(", method.to_lowercase()), format!("Method::{method},")];
            if calls.iter().any(|call| text[..at].ends_with(call)) {
                all.push(format!("{method} {path}"));
            }
        }
    }
    all
}
