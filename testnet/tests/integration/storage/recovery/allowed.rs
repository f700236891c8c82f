//! The differences that the manual allows after a restore.

use std::collections::{BTreeMap, BTreeSet};

use crate::support::repository::read;

const MANUAL: &str = "docs/reference/FILES.md";
const HEADING: &str = "### What a restore does not return\n";
const ROUTES: &str = "testnet/testdata/restore-differences.txt";
const ANY_ROUTE: &str = "*";
/// As a field, it means that the address may be gone.
pub(super) const STATUS: &str = "status";

/// The fields that may differ, by route.
pub(super) struct Allowed(BTreeMap<String, BTreeSet<String>>);

impl Allowed {
    pub(super) fn read() -> Self {
        let (manual, routes) = (read(MANUAL), read(ROUTES));
        let section = manual.split_once(HEADING).unwrap().1.split("\n#").next().unwrap();
        let listed: Vec<_> =
            section.lines().filter_map(|line| line.strip_prefix("- **")?.split(":**").next()).collect();
        let headings: Vec<_> = routes.lines().filter_map(|line| line.strip_prefix("# ")).collect();
        assert_eq!(headings, listed, "{ROUTES} has the items of {MANUAL}");
        let rules = routes.lines().filter(|line| line.starts_with(['/', '*'])).map(|line| {
            let mut words = line.split(' ').map(str::to_owned);
            (words.next().unwrap(), words.collect())
        });
        Self(rules.collect())
    }

    pub(super) fn has_field(&self, route: &str, field: &str) -> bool {
        [route, ANY_ROUTE].iter().any(|route| self.0.get(*route).is_some_and(|fields| fields.contains(field)))
    }

    pub(super) fn has_content(&self, route: &str) -> bool {
        self.0.get(route).is_some_and(|fields| fields.is_empty() || fields.contains(STATUS))
    }
}
