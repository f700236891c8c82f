//! The videos, uploads and links that wait for approval on the Downloads page, and the moderators' decisions.

use std::sync::Arc;

use axum::{
    Extension,
    response::{Html, IntoResponse},
};
use bytes::Bytes;
use horahora_accounts::Rank;
use horahora_archive::requests::{Filter, Queue, Requests};
use horahora_ledger::{
    feeds::Feeds,
    groups::{Groups, View},
};
use horahora_protocol::{
    approval::{Approve, Rules, Ruling, Step, Subject},
    belonging::Vote,
    group::{GroupId, Role},
};
use horahora_system::secrets;
use horahora_user_actions::{
    services::{
        names::Names,
        visibility::{Viewer, VisibilityRules, VisibleVideo},
    },
    uploads::Uploads,
};
use horahora_web::{
    Action, Approvals, Choice, DownloadFilter, NextStep, StandingRow, StillShownPage, UploadRow, WaitingRow,
    tr,
};
use horahora_web_services::{
    Service,
    auth::audit::ActionText,
    error::ApiError,
    format::{ago, duration},
    services::{
        approvals::{Approvals as ApprovalsService, ApprovalsQuery, CreatorName, Judged, Judgement, SHOWN},
        archiving::{Archiving, without_path},
        link_suggestions::LinkSuggestions,
        memberships::Memberships,
        totals::Totals,
        user_uploads::UserUploads,
        videos::Videos,
    },
    state::frame::{Frames, page_frame},
};

use crate::{
    PageResult, creator_path,
    downloads::{DownloadList, show_problem},
    extract::{Fields, Visit},
    group_rules::RuleChange,
    redirect_audited, suggested_links,
    uploads::upload_row,
    watch_path,
};

/// `POST /moderate`. Fields can occur several times, so the body is parsed here.
pub(crate) async fn change(
    approvals: Service<ApprovalsService>,
    memberships: Service<Memberships>,
    download_list: DownloadList,
    frames: Frames,
    rule_change: RuleChange,
    visit: Visit,
    body: Bytes,
) -> PageResult {
    let fields = Fields::parse(&body);
    let action = fields.first("do");
    if matches!(action.as_str(), "rules" | "outlook") {
        return crate::group_rules::change(&rule_change, &visit.headers, &fields).await;
    }
    let query = ApprovalsQuery {
        group: fields.first("group"),
        step: fields.first("step"),
        ..ApprovalsQuery::default()
    };
    match judge_form(&approvals, &memberships, visit.viewer, &query.group, &action, &fields).await {
        Ok(judged) => {
            let back = queue_path(&memberships.group_or_own(&query.group)?.id, query.step()?);
            if judged.still_shown == 0 {
                return redirect_audited(judged.done, &back);
            }
            let page = StillShownPage {
                frame: page_frame(&frames, &visit.headers),
                videos: judged.still_shown,
                block: judged.may_block.then(|| with_earlier(&fields)),
                back,
            };
            Ok((Extension(judged.done), Html(horahora_web::still_shown(&page))).into_response())
        }
        Err(error) => show_problem(&download_list, &visit, DownloadFilter::Approval, query, error).await,
    }
}

/// The button that repeats a rejection for the earlier videos.
fn with_earlier(form: &Fields) -> Action {
    let mut fields = vec![("earlier", "yes".to_owned())];
    for name in ["do", "group", "step", "reason", "video", "creator", "tag"] {
        fields.extend(form.all(name).into_iter().map(|value| (name, value)));
    }
    Action { label: tr("block-earlier-yes").into(), href: "/moderate".to_owned(), fields }
}

/// `POST /moderate/uploads`
pub(crate) async fn judge_upload(
    user_uploads: Service<UserUploads>,
    download_list: DownloadList,
    visit: Visit,
    body: Bytes,
) -> PageResult {
    let fields = Fields::parse(&body);
    let is_approved = match fields.first("do").as_str() {
        "take" => true,
        "refuse" => false,
        _ => return Err(ApiError::bad("bad-change", "`do` must be take or refuse.")),
    };
    let (upload, reason) = (fields.first("upload"), fields.first("reason"));
    let judged = user_uploads.judge(&visit.caller, &upload, is_approved, &reason).await;
    after_decision(&download_list, &visit, judged.map(|(_, done)| done)).await
}

/// The response to a decision on an upload or a suggested link.
pub(super) async fn after_decision(
    download_list: &DownloadList,
    visit: &Visit,
    result: Result<ActionText, ApiError>,
) -> PageResult {
    match result {
        Ok(done) => redirect_audited(done, &DownloadFilter::Approval.href()),
        Err(error) => {
            show_problem(download_list, visit, DownloadFilter::Approval, ApprovalsQuery::default(), error)
                .await
        }
    }
}

/// The number of decisions that the viewer can make.
pub(super) fn waiting_count(
    link_suggestions: &LinkSuggestions,
    user_uploads: &UserUploads,
    moderated_groups: &ModeratedGroups,
    visit: &Visit,
    totals: &Totals,
) -> Result<u64, ApiError> {
    let Visit { viewer, caller, .. } = visit;
    if !viewer.is(Rank::Moderator) {
        return Ok(0);
    }
    let videos: u64 =
        queues(&groups(moderated_groups, *viewer), &totals.approvals).iter().map(|(.., count)| count).sum();
    let others = user_uploads.waiting(caller)?.len() + link_suggestions.waiting()?.len();
    Ok(videos + others as u64)
}

horahora_web_services::services! {
    /// Finds the groups in which a viewer approves videos.
    pub(crate) struct ModeratedGroups {
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        memberships: Service<Memberships>,
        visibility: Service<VisibilityRules>,
    }
}

/// The groups in which the viewer can decide. The first is the one that other pages preselect.
fn groups(services: &ModeratedGroups, viewer: Viewer) -> Vec<Arc<View>> {
    let mut groups = services.visibility.groups_for(viewer);
    groups.retain(|view| services.groups.role(&view.id) >= Some(Role::Member));
    groups.sort_by_key(|view| {
        let is_replaced = services.memberships.successor(&view.id).is_some();
        (view.id == services.feeds.home(), is_replaced, services.memberships.joined_at(&view.id))
    });
    groups
}

/// The queues of these groups that have videos, with their lengths.
fn queues(groups: &[Arc<View>], approvals: &[(GroupId, Step, u64)]) -> Vec<(Arc<View>, Step, u64)> {
    let known = |id: &GroupId| groups.iter().find(|view| view.id == *id).cloned();
    approvals.iter().filter_map(|(group, step, count)| Some((known(group)?, *step, *count))).collect()
}

fn queue_path(group: &GroupId, step: Step) -> String {
    format!("/downloads?filter=approval&group={group}&step={}", step.name())
}

fn queue_link((view, step, count): &(Arc<View>, Step, u64)) -> NextStep {
    let name = tr(if *step == Step::Show { "desk-show" } else { "desk-fetch" });
    NextStep { text: format!("{} · {name} ({count})", view.name), href: queue_path(&view.id, *step) }
}

async fn judge_form(
    approvals: &ApprovalsService,
    memberships: &Memberships,
    viewer: Viewer,
    group: &str,
    word: &str,
    fields: &Fields,
) -> Result<Judged, ApiError> {
    let judgement = Judgement {
        group: group.to_owned(),
        ruling: word.to_owned(),
        videos: fields.all("video"),
        creators: fields.all("creator").iter().filter_map(|creator| CreatorName::of(creator)).collect(),
        tags: fields.all("tag").into_iter().filter(|tag| !tag.trim().is_empty()).collect(),
        earlier: fields.first("earlier") == "yes",
        reason: fields.first("reason"),
        step: fields.first("step"),
    };
    if judgement.videos.is_empty() && judgement.creators.is_empty() && judgement.tags.is_empty() {
        return Err(ApiError::bad("bad-verdict", "Select at least one video, creator or tag first."));
    }
    let view = memberships.group_or_own(group)?;
    approvals.judge(viewer, &view, judgement).await
}

horahora_web_services::services! {
    /// Lists what waits for approval.
    pub(crate) struct ApprovalQueue {
        archiving: Service<Archiving>,
        link_suggestions: Service<LinkSuggestions>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        requests: Service<Requests>,
        uploads: Service<Uploads>,
        user_uploads: Service<UserUploads>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
        moderated_groups: ModeratedGroups,
    }
}

/// Everything that waits for a moderator. Unless the query names a queue of videos, the first with any is shown.
pub(super) fn approvals(
    services: &ApprovalQueue,
    visit: &Visit,
    totals: Option<&Totals>,
    query: &ApprovalsQuery,
) -> Result<Approvals, ApiError> {
    let viewer = visit.viewer;
    let groups = groups(&services.moderated_groups, viewer);
    let mut queues = match totals {
        Some(totals) => queues(&groups, &totals.approvals),
        None => queues(&groups, &services.archiving.counter.approvals()?),
    };
    let (view, step) = match (queues.first(), groups.first()) {
        (Some((view, step, _)), _) if query.group.is_empty() && query.step.is_empty() => {
            (Arc::clone(view), *step)
        }
        (_, Some(view)) if query.group.is_empty() => (Arc::clone(view), query.step()?),
        _ => (services.memberships.group_or_own(&query.group)?, query.step()?),
    };
    queues.retain(|(other, other_step, _)| (other.id, *other_step) != (view.id, step));
    let (filter, uploads) = (query.filter(), services.user_uploads.waiting(&visit.caller)?);
    let queue = services.archiving.waiting(viewer, &view.id, step, &filter, SHOWN)?;
    let needed = services.requests.approvals().needed(&view.id);
    let group = |known: &Arc<View>| Choice {
        value: known.id.to_string(),
        label: known.name.clone(),
        chosen: known.id == view.id,
    };
    let standing = services.requests.approvals().standing(&view.id, step, query.max_standing())?;
    Ok(Approvals {
        uploads: uploads
            .iter()
            .map(|upload| UploadRow {
                audience: services.user_uploads.planned_audience(upload).map(String::from),
                ..upload_row(&services.uploads, &services.videos, viewer, upload)
            })
            .collect(),
        links: services.link_suggestions.waiting()?.into_iter().map(suggested_links::view).collect(),
        other_queues: queues.iter().map(queue_link).collect(),
        is_filtered: filter.category.is_some() || !filter.words.is_empty(),
        step: step.name().to_owned(),
        group: view.id.to_string(),
        groups: groups.iter().map(group).collect(),
        lead: lead(&queue),
        policy: policy(&view.group.rules, step, needed, &view.name),
        categories: categories(&queue, &filter),
        search: query.q.clone(),
        creators: queue.creators.iter().map(creator_choice).collect(),
        tags: queue
            .tags
            .iter()
            .map(|(tag, count)| Choice {
                value: tag.clone(),
                label: format!("{tag} ({count})"),
                chosen: false,
            })
            .collect(),
        found: queue.found,
        more: queue.found > queue.videos.len() as u64,
        videos: queue
            .videos
            .iter()
            .map(|(video, category)| waiting_row(&services.names, video, category.as_deref()))
            .map(|row| with_approvals(&services.requests, row, &view.id, step, needed))
            .collect::<Result<_, _>>()?,
        all_decisions: (standing.len() >= query.max_standing())
            .then(|| format!("{}&all_standing=true#decisions", queue_path(&view.id, step))),
        decisions: standing
            .iter()
            .map(|row| standing_row(&services.names, &services.visibility, viewer, row))
            .collect(),
    })
}

/// Adds the number of approvals, if the group requires more than one.
fn with_approvals(
    requests: &Requests,
    mut row: WaitingRow,
    group: &GroupId,
    step: Step,
    needed: usize,
) -> Result<WaitingRow, ApiError> {
    if let (2.., Ok(id)) = (needed, row.id.parse()) {
        let approve = requests.approvals().approvals(group, step, &id)?;
        row.approvals = Some(tr("mod-approved-by").with("n", approve).with("needed", needed).into());
    }
    Ok(row)
}

fn waiting_row(names: &Names, video: &VisibleVideo, category: Option<&str>) -> WaitingRow {
    let asked_by = names.first_request(video).map(|name| without_path(&name));
    WaitingRow {
        id: video.id.to_string(),
        title: video.title.clone(),
        href: watch_path(video),
        origin: secrets::hide(&video.url).into_owned(),
        site: video.id.site().to_owned(),
        creator: video
            .creator
            .clone()
            .or_else(|| video.creator_id.as_ref().map(|id| tr("mod-creator-id").with("id", id).into())),
        creator_href: creator_path(video),
        creator_value: video.creator_id.as_ref().map(|id| format!("{}/{id}", video.id.site())),
        duration: (video.duration_ms > 0).then(|| duration(video.duration_ms)),
        category: category.map_or_else(|| tr("mod-general").into(), str::to_owned),
        tags: video.tags.clone(),
        approvals: None,
        requested: asked_by
            .map(|title| tr("mod-found-in").with("title", title).with("when", ago(video.added.0)).into())
            .unwrap_or_else(|| ago(video.added.0)),
    }
}

/// The name and value of the form field that stands for a subject.
pub(super) fn subject_field(subject: &Subject) -> (&'static str, String) {
    match subject {
        Subject::Video(id) => ("video", id.to_string()),
        Subject::Creator { site, id } => ("creator", format!("{site}/{id}")),
        Subject::Tag(tag) => ("tag", tag.clone()),
    }
}

pub(super) fn subject_name(
    names: &Names,
    visibility: &VisibilityRules,
    viewer: Viewer,
    subject: &Subject,
) -> String {
    match subject {
        Subject::Video(id) => {
            let title = visibility.video(viewer, id).ok().flatten().map(|video| video.into_row().title);
            title.filter(|title| !title.is_empty()).unwrap_or_else(|| id.to_string())
        }
        Subject::Creator { site, id } => {
            let names = names.creator(site, id).unwrap_or_default();
            let name = names.first().map_or_else(|| id.clone(), |row| row.name.clone());
            tr("mod-by-creator").with("name", name).with("site", site).into()
        }
        Subject::Tag(tag) => tr("mod-by-tag").with("tag", tag).into(),
    }
}

pub(super) fn standing_row(
    name_service: &Names,
    visibility: &VisibilityRules,
    viewer: Viewer,
    row: &Vote,
) -> StandingRow {
    let (name, value) = subject_field(&row.subject);
    let what = subject_name(name_service, visibility, viewer, &row.subject);
    let approved = row.ruling == Ruling::Approved;
    let reason = if row.reason.is_empty() { String::new() } else { format!(": {}", row.reason) };
    StandingRow {
        name: name.to_owned(),
        value,
        what,
        approved,
        summary: tr("mod-by")
            .with("name", name_service.node(&row.by))
            .with("when", ago(row.at.0))
            .with("reason", reason)
            .into(),
    }
}

fn lead(queue: &Queue<VisibleVideo>) -> Option<String> {
    let since = queue.since.filter(|_| queue.waiting > 0)?;
    Some(tr("mod-lead").with("n", queue.waiting).with("since", ago(since.0)).into())
}

fn policy(rules: &Rules, step: Step, needed: usize, group: &str) -> String {
    let key = match (step, rules.at(step)) {
        (Step::Fetch, Approve::Never) => "mod-policy-free",
        (Step::Fetch, Approve::NewCreators) => "mod-policy-new",
        (Step::Fetch, Approve::Always) => "mod-policy-always",
        (Step::Show, Approve::Never) => "mod-policy-shown",
        (Step::Show, Approve::NewCreators) => "mod-policy-show-new",
        (Step::Show, Approve::Always) => "mod-policy-show-always",
    };
    let message = tr(key).with("group", group).to_string();
    match needed {
        2.. if rules.at(step) != Approve::Never => {
            format!("{message} {}", tr("mod-policy-needed").with("n", needed))
        }
        _ => message,
    }
}

fn categories(queue: &Queue<VisibleVideo>, filter: &Filter) -> Vec<Choice> {
    let general = || tr("mod-general").to_string();
    let one = |(name, count): (&Option<String>, &u64)| Choice {
        value: name.clone().unwrap_or_default(),
        label: format!("{} ({count})", name.clone().unwrap_or_else(general)),
        chosen: filter.category.as_deref() == Some(name.as_deref().unwrap_or_default()),
    };
    let all =
        Choice { value: "*".to_owned(), label: tr("mod-every").into(), chosen: filter.category.is_none() };
    std::iter::once(all).chain(queue.categories.iter().map(one)).collect()
}

fn creator_choice((video, count): &(VisibleVideo, u64)) -> Choice {
    let id = video.creator_id.clone().unwrap_or_default();
    let name = video.creator.clone().unwrap_or_else(|| tr("mod-creator-id").with("id", &id).into());
    Choice { value: format!("{}/{id}", video.id.site()), label: format!("{name} ({count})"), chosen: false }
}
