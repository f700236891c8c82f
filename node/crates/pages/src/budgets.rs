//! The disk space of a group on its page and on Overview.

use axum::{Form, extract::Path};
use horahora_archive::safety::Summary;
use horahora_ledger::{
    feeds::Feeds,
    groups::{Groups, View},
};
use horahora_replication::copies::Planner;
use horahora_system::disk::size;
use horahora_web::{Action, BudgetView, Text, Todo, Urgency, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        budgets::{Budgets, parse_budget},
        memberships::Memberships,
    },
};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    groups::{GroupResponse, respond},
};

#[derive(Debug, Deserialize)]
pub(crate) struct BudgetForm {
    budget: String,
}

/// `POST /groups/{group}/budget`
pub(crate) async fn set(
    budgets: Service<Budgets>,
    memberships: Service<Memberships>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(form): Form<BudgetForm>,
) -> PageResult {
    let set = async {
        let (view, bytes) = (memberships.group(&group)?, parse_budget(&form.budget)?);
        budgets.set(&view, bytes).await
    };
    let done = set.await;
    respond(&group_response, &headers, &group, done).await
}

/// `None` for a follower, and for the unused group that every node starts with.
pub(crate) fn view(
    budgets: &Budgets,
    feeds: &Feeds,
    groups: &Groups,
    view: &View,
    summary: &Summary,
) -> Result<Option<BudgetView>, ApiError> {
    let status = budgets.status(&view.id, summary)?;
    let is_unused = view.id == feeds.home() && view.group.members.len() < 2 && status.own.budget.is_none();
    if is_unused || !groups.takes_part(view) {
        return Ok(None);
    }
    let own = status.own;
    let lacking = status.demand.lacking();
    let usage = match own.budget {
        Some(budget) => tr("budget-used").with("budget", size(budget)),
        None => tr("budget-none").with("room", size(own.room)),
    };
    let mirror = status.mirror_room.filter(|_| own.budget.is_none());
    let facts = [
        (summary.is_counted && (status.demand.needed > 0 || status.demand.waiting_videos > 0))
            .then(|| status.demand_text()),
        Some(usage.with("used", size(own.used))),
        (status.taken_down_bytes > 0)
            .then(|| tr("budget-taken-down").with("size", size(status.taken_down_bytes))),
        mirror.map(|room| tr("budget-mirror").with("room", size(room))),
    ];
    let warnings = [
        (lacking > 0).then(|| tr("budget-lacking").with("size", size(lacking))),
        (own.excess() > 0).then(|| tr("budget-excess").with("size", size(own.excess()))),
    ];
    Ok(Some(BudgetView {
        typed: typed(own.budget),
        facts: facts.into_iter().flatten().map(String::from).collect(),
        warnings: warnings.into_iter().flatten().map(String::from).collect(),
    }))
}

/// A budget in a form. The number is exact, because saving the form again must not change the budget.
pub(crate) fn typed(budget: Option<u64>) -> String {
    budget.map(|bytes| format!("{} GB", bytes as f64 / 1e9)).unwrap_or_default()
}

/// The things that an admin can do about disk space.
pub(crate) fn todos(
    budgets: &Budgets,
    groups: &Groups,
    planner: &Planner,
    summary: &Summary,
) -> Result<Vec<Todo>, ApiError> {
    let mut todos = Vec::new();
    let mut add = |title: Text, text: String, label: Text, href: String| {
        let action = Action { label: label.into(), href, fields: Vec::new() };
        todos.push(Todo { urgency: Urgency::Soon, title: title.into(), text, action });
    };
    for view in groups.all().iter().filter(|view| groups.takes_part(view)) {
        let status = budgets.status(&view.id, summary)?;
        let href = format!("/groups/{0}#budget-{0}", view.id);
        let lacking = status.demand.lacking();
        // Without a queue, the videos that lack copies have their own line.
        if lacking > 0 && status.demand.waiting_videos > 0 && view.id != groups.local() {
            let text =
                format!("{} {}", status.demand_text(), tr("budget-lacking").with("size", size(lacking)));
            add(tr("budget-todo-full").with("name", &view.name), text, tr("budget-change"), href);
        } else if status.mirror_needs_budget() {
            let text = tr("budget-mirror").with("room", size(status.mirror_room.unwrap_or(0))).into();
            add(tr("budget-todo-mirror").with("name", &view.name), text, tr("budget-change"), href);
        }
    }
    if let Some(last) = planner.last_copies() {
        let text = tr("budget-last-copies").with("n", last.videos).with("size", size(last.bytes)).into();
        let href = format!("/watch/{}", last.largest.in_path());
        add(tr("budget-todo-last-copies"), text, tr("budget-show-largest"), href);
    }
    Ok(todos)
}
