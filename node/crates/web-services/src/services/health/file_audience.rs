//! Warns if scripts publish personal files, because the node has no default for them.

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::group::GroupId;
use horahora_storage::tables::GROUPS;
use horahora_system::settings::SettingValues;
use horahora_web::{Finding, Severity::Warning, tr};

use super::finding;

pub(super) fn check(catalogue: &Catalogue, home: GroupId, settings: &SettingValues) -> Option<Finding> {
    let groups = catalogue.groups();
    let joined = groups.joined().into_iter().filter(|group| ![home, groups.local()].contains(group));
    let since =
        |group: &GroupId| catalogue.store.get(&GROUPS, &group.to_bytes()).ok().flatten().map(|row| row.since);
    let first = groups.get(&joined.min_by_key(since)?)?;
    let message = tr("health-files-said").with("group", &first.name);
    (first.group.public && settings.file_audience.is_none())
        .then(|| finding(Warning, "health-files", message, Some(tr("health-files-do"))))
}
