//! The check of a list for videos that are gone from their sites.

use axum::{Form, http::HeaderMap};
use horahora_web::{CheckSection, DownloadFilter, ListCheckView, NextStep, Text, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::ago,
    services::{
        approvals::ApprovalsQuery,
        finding::{find_path, video_id},
        list_checks::{CheckedVideo, ListCheck, ListChecks, MAX_VIDEOS, Outcome},
        memberships::Memberships,
    },
    state::auth::Auth,
};
use serde::Deserialize;

use crate::{
    PageResult, bad_input,
    downloads::{DownloadList, show_problem},
    extract::Visit,
    redirect,
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct CheckForm {
    /// `start`, `resume`, `cancel`, `recover` or `delete`.
    #[serde(rename = "do")]
    action: String,
    source: String,
    group: String,
}

/// `POST /check`
pub(crate) async fn change(
    auth: Service<Auth>,
    list_checks: Service<ListChecks>,
    memberships: Service<Memberships>,
    download_list: DownloadList,
    visit: Visit,
    Form(form): Form<CheckForm>,
) -> PageResult {
    match apply(&auth, &list_checks, &memberships, &visit.headers, &form) {
        Ok(()) => redirect(&DownloadFilter::Missing.href()),
        Err(error) => {
            show_problem(&download_list, &visit, DownloadFilter::Missing, ApprovalsQuery::default(), error)
                .await
        }
    }
}

fn apply(
    auth: &Auth,
    list_checks: &ListChecks,
    memberships: &Memberships,
    headers: &HeaderMap,
    form: &CheckForm,
) -> Result<(), ApiError> {
    let (checks, owner) = (list_checks, list_checks.owner(&auth.who(headers)));
    match form.action.as_str() {
        "start" => checks.start(owner, &form.source, &[]),
        "resume" => checks.resume(owner),
        "recover" => checks.recover(owner, memberships.destination(&form.group)?),
        "delete" => checks.delete(owner),
        "cancel" => {
            checks.cancel(owner);
            Ok(())
        }
        _ => Err(bad_input("bad-change", || tr("list-check-none"))),
    }
}

/// The viewer's latest check, and the offer to check `source`.
pub(super) fn view(
    list_checks: &ListChecks,
    visit: &Visit,
    source: String,
) -> Result<ListCheckView, ApiError> {
    let source_name = match source.split(':').next().unwrap_or_default() {
        "history" => tr("list-check-of-history").into(),
        "favourites" | "later" | "list" | "request" => tr("list-check-of-list").into(),
        _ => source.clone(),
    };
    let mut page = ListCheckView { source, source_name, ..ListCheckView::default() };
    let checks = list_checks;
    if let Some(check) = checks.report(checks.owner(&visit.caller))? {
        describe(&mut page, check)?;
    }
    Ok(page)
}

fn describe(page: &mut ListCheckView, check: ListCheck) -> Result<(), ApiError> {
    let with = |outcome: Outcome| check.videos.iter().filter(move |video| video.result == outcome.name());
    let open = |outcome: Outcome| with(outcome).filter(|video| !video.requested).count();
    let (unverified, wanted) = (open(Outcome::Unverified), open(Outcome::NoCopy));
    let copies = open(Outcome::Recoverable) + unverified;
    let recoverable = with(Outcome::Recoverable).count() + with(Outcome::Unverified).count();
    let gone = recoverable + with(Outcome::NoCopy).count() + with(Outcome::GoneArchived).count();
    let all = check.videos.len();
    let checked = all - with(Outcome::NotChecked).count();
    let status = match check.state.as_str() {
        "checking" if all == 0 => tr("list-check-reading"),
        "checking" => tr("list-check-progress").with("done", checked).with("all", all),
        "recovering" => tr("list-check-recovering").with("n", copies + wanted),
        "cancelled" => tr("list-check-cancelled"),
        "interrupted" => tr("list-check-interrupted"),
        _ => tr("list-check-done").with("when", ago(check.at)),
    };
    page.status = Some(status.into());
    page.is_running = matches!(check.state.as_str(), "checking" | "recovering");
    page.may_resume = !check.complete;
    let summary = tr("list-check-summary").with("done", checked).with("all", all);
    page.notes.push(summary.with("gone", gone).with("n", recoverable).into());
    if check.truncated {
        page.notes.push(tr("list-check-truncated").with("n", MAX_VIDEOS).into());
    }
    page.recovery = (copies + wanted > 0).then(|| {
        tr("list-check-plan").with("n", copies).with("unverified", unverified).with("rest", wanted).into()
    });
    for outcome in Outcome::ALL {
        let videos = with(outcome).map(video_link).collect::<Result<Vec<_>, _>>()?;
        if !videos.is_empty() {
            let is_open = matches!(outcome, Outcome::Recoverable | Outcome::Unverified | Outcome::NoCopy);
            page.sections.push(CheckSection { title: heading(outcome).into(), is_open, videos });
        }
    }
    page.problem = check.problem;
    Ok(())
}

fn video_link(video: &CheckedVideo) -> Result<NextStep, ApiError> {
    let name = video.title.as_ref().unwrap_or(&video.id);
    let text =
        if video.requested { tr("list-check-requested").with("title", name).into() } else { name.clone() };
    Ok(NextStep { text, href: find_path(&video_id(&video.id)?) })
}

fn heading(outcome: Outcome) -> Text {
    match outcome {
        Outcome::Recoverable => tr("list-check-recoverable"),
        Outcome::Unverified => tr("list-check-unverified"),
        Outcome::NoCopy => tr("list-check-no-copy"),
        Outcome::GoneArchived => tr("list-check-gone-archived"),
        Outcome::NotChecked => tr("list-check-not-checked"),
        Outcome::Archived => tr("list-check-archived"),
        Outcome::OnSite => tr("list-check-on-site"),
    }
}
