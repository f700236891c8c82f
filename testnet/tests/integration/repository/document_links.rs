//! Checks that links between the documents lead to existing files and headings.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use crate::support::repository::{assert_no_violations, read, tracked};

/// Headings that released programs, their alerts and other websites link to.
const LINKED_FROM_OUTSIDE: [(&str, &str); 7] = [
    ("docs/reference/API.md", "apiv1groupsgrouprules"),
    ("docs/reference/API.md", "failure-codes"),
    ("docs/reference/API.md", "metrics"),
    ("docs/reference/API.md", "settings"),
    ("docs/reference/API.md", "single-sites"),
    ("docs/development/CONTRIBUTING.md", "a-release"),
    ("docs/SECURITY.md", "when-a-video-has-to-go"),
];

/// The anchor of a heading, as on GitHub and GitLab.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.collect::<String>().trim().to_lowercase().replace(' ', "-")
}

fn anchors(document: &str) -> BTreeSet<String> {
    let headings = document.lines().filter(|line| line.starts_with('#'));
    headings.map(|line| anchor(line.trim_start_matches('#'))).collect()
}

/// Targets of all links in a document, except for those in code.
fn links(document: &str) -> Vec<String> {
    let prose: String = document.split('`').step_by(2).collect();
    let targets =
        prose.split("](").skip(1).filter_map(|rest| rest.split([')', ' ']).next().map(str::to_owned));
    targets.filter(|target| !target.contains("://") && !target.starts_with("mailto:")).collect()
}

#[test]
fn links_lead_to_files_and_headings() {
    let files = tracked();
    let documents: BTreeMap<&str, String> =
        files.iter().filter(|file| file.ends_with(".md")).map(|file| (file.as_str(), read(file))).collect();
    let mut broken = vec![];
    for (file, document) in &documents {
        for link in links(document) {
            let (path, heading) = link.split_once('#').unwrap_or((&link, ""));
            let mut target = Path::new(file).parent().unwrap_or(Path::new("")).to_path_buf();
            for part in path.split('/').filter(|part| !part.is_empty()) {
                match part {
                    ".." => _ = target.pop(),
                    part => target.push(part),
                }
            }
            let target = if path.is_empty() { (*file).to_owned() } else { target.display().to_string() };
            let exists =
                files.iter().any(|known| *known == target || known.starts_with(&format!("{target}/")));
            let has_heading = |document: &String| heading.is_empty() || anchors(document).contains(heading);
            if !exists || !documents.get(target.as_str()).is_none_or(has_heading) {
                broken.push(format!("{file}: the link {link} leads nowhere"));
            }
        }
    }
    for (file, heading) in LINKED_FROM_OUTSIDE {
        if !documents.get(file).is_some_and(|document| anchors(document).contains(heading)) {
            broken.push(format!("{file}: keep the heading #{heading}, because others link to it"));
        }
    }
    assert_no_violations(&broken);
}
