//! Lists of videos by their safety, the actions that help them, and the words about safety on other pages.

use axum::Form;
use horahora_accounts::Rank;
use horahora_archive::{
    jobs::Jobs,
    safety::{
        ArchiveState, Assessment, Census, List, Safety, SafetyState, Summary,
        undecided::{Cause, Undecided},
    },
    sharing::Sharing,
};
use horahora_ledger::{
    feeds::{Feeds, MembershipError},
    reuse::Freshness,
};
use horahora_protocol::NodeId;
use horahora_storage::tables::VideoRow;
use horahora_system::disk::size;
use horahora_user_actions::services::{
    names::Names,
    visibility::{Viewer, VisibilityRules, VisibleVideo},
};
use horahora_web::{Action, GiveUpButton, SafetyPage, SafetyRow, StateView, UndecidedRow, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    params::{cursor, cursor_text, node_id},
    services::{
        copies::{Copies, SafetyAction, version_name},
        finding::find_path,
        remedy::Remedy,
        videos::{Videos, unknown_video},
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{PageResult, extract::Visit, redirect, show, watch_path};

/// The value of `state` for videos that are not stored yet.
pub(super) const PENDING: &str = "pending";
/// The value of `state` for the remains of others' videos.
const LEFTOVER: &str = "leftover";
const LOST_PATH: &str = "/overview?state=lost";
/// Number of videos on one page of a list.
const PAGE: usize = 100;

#[derive(Debug, Deserialize)]
pub(crate) struct Selection {
    /// The state whose videos are listed.
    state: Option<String>,
    /// The node whose sole copies are listed.
    node: Option<String>,
    /// The group that would lose them with that node.
    group: Option<String>,
    after: Option<String>,
}

impl Selection {
    pub(super) fn is_set(&self) -> bool {
        self.state.is_some() || self.node.is_some()
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Change {
    #[serde(rename = "do")]
    action: String,
    /// The video. Without it, the action applies to all videos in `state`.
    video: String,
    state: String,
}

/// `POST /safety`
pub(crate) async fn change(
    copies: Service<Copies>,
    video_service: Service<Videos>,
    Visit { viewer, .. }: Visit,
    Form(change): Form<Change>,
) -> PageResult {
    if change.action == "give-up-unrestored" {
        copies.give_up_unrestored().await?;
        return redirect("/overview");
    }
    if let "get-back" | "give-up-for-group" = change.action.as_str() {
        let keep = change.action == "get-back";
        let videos = if keep && change.video.is_empty() {
            let all = copies.undecided(viewer).await?;
            all.into_iter().filter(can_get_back).map(|one| one.video).collect()
        } else {
            vec![change.video.parse().map_err(|_| unknown_video())?]
        };
        copies.decide(viewer, &videos, keep).await?;
        return redirect(LOST_PATH);
    }
    let videos = if change.video.is_empty() {
        let safety = parse_state(&change.state)?;
        let matches = move |found: &Assessment| found.is_counted() && found.state() == safety;
        let lists = (vec![List::State(safety)], Freshness::Current);
        copies
            .videos_where(viewer, lists, None, usize::from(u16::MAX), move |_, _, found| matches(found))
            .await?
            .0
    } else {
        vec![video_service.get(viewer, &change.video)?]
    };
    let action = match change.action.as_str() {
        "download" => SafetyAction::DownloadAgain,
        "give-up" => SafetyAction::GiveUp,
        "keep" => SafetyAction::Keep,
        _ => return redirect("/overview"),
    };
    copies.apply(action, &videos).await?;
    let back =
        videos.first().filter(|_| !change.video.is_empty() && change.action != "give-up").map(watch_path);
    redirect(back.as_deref().unwrap_or("/overview"))
}

/// The line on the home page. `None` for an empty archive.
pub(super) fn home_line(
    copies: &Copies,
    feeds: &Feeds,
    sharing: &Sharing,
    summary: &Summary,
) -> Option<(StateView, String)> {
    if feeds.key_use().is_shared() {
        return Some((
            StateView::of("needs-operator"),
            format!("{} {}", tr("health-key-said"), tr("health-key-do")),
        ));
    }
    let worst = SafetyState::ALL.into_iter().find(|safety| summary.count(*safety) > 0)?;
    if worst == SafetyState::Safe {
        let lost = sharing.versions().waiting().ok()?.iter().filter(|one| one.has_lost_version).count();
        if lost > 0 {
            return Some((
                StateView::of("needs-operator"),
                tr("health-overwritten-said").with("n", lost).into(),
            ));
        }
    }
    let share = tr("safety-share").with("n", summary.count(SafetyState::Safe)).with("all", summary.total());
    let line = sentence(copies, summary, worst);
    Some(match worst {
        SafetyState::Safe if summary.pending.total() > 0 => (pending_state(), share.into()),
        SafetyState::Safe if summary.is_disproved() => {
            (StateView::new("busy", "clock", tr("overview-in-progress")), tr("downloads-counting").into())
        }
        SafetyState::Safe if copies.needs_backup_file().ok()? => {
            (StateView::of("needs-operator"), tr("health-backup-unreachable").into())
        }
        SafetyState::Safe => match copies.unsent_changes().ok()? {
            0 => (StateView::of(worst.name()), line),
            changes => (
                StateView::new("busy", "clock", tr("overview-in-progress")),
                format!("{line} {}", tr("home-unsent").with("n", changes)),
            ),
        },
        SafetyState::LastCopy if summary.restoring == summary.count(worst) => {
            (restoring_state(), format!("{line} {share}"))
        }
        _ => (StateView::of(worst.name()), format!("{line} {share}")),
    })
}

/// The label of videos that are not stored yet.
pub(super) fn pending_state() -> StateView {
    StateView::new("", "clock", tr("safety-pending"))
}

/// The label of a video that comes back from an encrypted copy.
pub(super) fn restoring_state() -> StateView {
    StateView::new("warn", "clock", tr("safety-restoring-label"))
}

/// The label of a video without any copy.
pub(super) fn lost_state(assessment: &Assessment) -> StateView {
    StateView::of(match assessment.archive_state() {
        ArchiveState::Blocked => "blocked",
        ArchiveState::Deleted => "deleted",
        // One of several versions can be lost.
        ArchiveState::Archived if assessment.is_deleted => "deleted",
        ArchiveState::Archived | ArchiveState::Lost => "lost",
    })
}

/// The copies of the version of a video that is in the greatest danger, or the cause of its loss.
pub(super) fn copies_text(copy_service: &Copies, name_service: &Names, assessment: &Assessment) -> String {
    let copies = assessment.worst();
    let names =
        |nodes: &[NodeId]| nodes.iter().map(|node| name_service.node(node)).collect::<Vec<_>>().join(", ");
    let plain = match (copies.holders.len(), copies.former_holders.as_slice()) {
        (0, _) if assessment.blocked_since.is_some() => tr("copy-blocked"),
        (0, _) if assessment.is_deleted => tr("safety-copies-deleted"),
        (0, _) if !copies.deleted_by.is_empty() => {
            let members: Vec<_> = copies.deleted_by.iter().map(|(_, node)| *node).collect();
            tr("undecided-deleted").with("names", names(&members))
        }
        (0, []) => tr("safety-copies-none"),
        (0, former) => tr("safety-copies-former").with("names", names(former)),
        (1, _) => tr("safety-copies-one").with("names", names(&copies.holders)),
        _ if copies.basis.holders.is_empty() => tr("safety-copies-none"),
        _ => tr("safety-copies")
            .with("n", copies.basis.holders.len())
            .with("wanted", copies.basis.wanted)
            .with("names", names(&copies.basis.holders)),
    };
    let text = match copy_service.encrypted_text(copies) {
        Some(encrypted) if copies.holders.is_empty() || copies.keepers().next().is_some() => encrypted.into(),
        Some(encrypted) => format!("{plain} {encrypted}"),
        None => plain.into(),
    };
    match assessment.versions.len() {
        1 => text,
        _ => {
            tr("safety-of-version").with("version", version_name(&copies.version)).with("copies", text).into()
        }
    }
}

/// The button for a remedy. `target` is the field that selects the videos.
pub(super) fn action(remedy: &Remedy, target: (&'static str, String)) -> Option<Action> {
    let link = |label: String, href: String| Action { label, href, fields: Vec::new() };
    let form = |label: String, action: &str| Action {
        label,
        href: "/safety".to_owned(),
        fields: vec![("do", action.to_owned()), target.clone()],
    };
    Some(match remedy {
        Remedy::Download => form(tr("remedy-download-go").into(), "download"),
        Remedy::Decide => link(tr("todo-show").into(), LOST_PATH.to_owned()),
        Remedy::KeepHere => form(tr("keep-here").into(), "keep"),
        Remedy::FindFile | Remedy::ImportAgain | Remedy::ImportNewer => {
            link(tr("remedy-find-file-go").into(), "/add?kind=files".to_owned())
        }
        Remedy::CreateGroup => link(tr("group-invite").into(), "/groups/invite".to_owned()),
        Remedy::Invite(view) => link(tr("group-invite").into(), format!("/groups/invite?group={}", view.id)),
        // The group's page explains what the members will see.
        Remedy::AddToGroup(view) => link(tr("group-bring").into(), format!("/groups/{0}#bring-{0}", view.id)),
        Remedy::CreatePrivateGroup => link(tr("group-invite").into(), "/groups/invite".to_owned()),
        Remedy::TurnOnEncrypted | Remedy::IncludeFolder | Remedy::FindKeeper | Remedy::UndoDeletion => {
            link(tr("remedy-encrypted-go").into(), "/friends/encrypted".to_owned())
        }
        Remedy::SavePhrase => link(tr("todo-phrase").into(), "/settings?section=backup".to_owned()),
        Remedy::AddSpace(view) => {
            link(tr("budget-change").into(), format!("/groups/{0}#budget-{0}", view.id))
        }
        Remedy::KeepTwoCopies(view) => Action {
            label: tr("group-two-copies").into(),
            href: format!("/groups/{}/copies", view.id),
            fields: vec![("total_copies", "2".to_owned())],
        },
        Remedy::MountDisk
        | Remedy::AnswerQuestion
        | Remedy::AwaitImport
        | Remedy::Unshare
        | Remedy::ConfirmVersion
        | Remedy::AwaitDisk(_)
        | Remedy::AddAgain
        | Remedy::Encrypting
        | Remedy::AwaitAudience
        | Remedy::Restoring
        | Remedy::Unfreeze(_)
        | Remedy::Separate
        | Remedy::Reconnect(_)
        | Remedy::Unblock(_)
        | Remedy::Paused
        | Remedy::Wait
        | Remedy::Copying => {
            return None;
        }
    })
}

/// The sentence about the number of videos in a state.
pub(super) fn sentence(copies: &Copies, summary: &Summary, safety: SafetyState) -> String {
    let text = match safety {
        SafetyState::Lost => return copies.loss(summary).map(Into::into).unwrap_or_default(),
        SafetyState::LastCopy if summary.restoring > 0 => {
            let restoring = tr("safety-restoring").with("n", summary.restoring);
            return match summary.count(safety) - summary.restoring {
                0 => restoring.into(),
                others => format!("{restoring} {}", tr("safety-last").with("n", others)),
            };
        }
        SafetyState::LastCopy => tr("safety-last"),
        SafetyState::TooFew => tr("safety-few"),
        SafetyState::Safe => tr("safety-all"),
    };
    text.with("n", summary.count(safety)).into()
}

horahora_web_services::services! {
    /// Lists videos by their safety.
    pub(crate) struct SafetyList {
        copies: Service<Copies>,
        jobs: Service<Jobs>,
        names: Service<Names>,
        safety: Service<Safety>,
        visibility: Service<VisibilityRules>,
        frames: Frames,
    }
}

/// `GET /overview` with `state` or `node`.
pub(super) async fn list(services: &SafetyList, visit: &Visit, selection: &Selection) -> PageResult {
    let viewer = visit.viewer;
    if selection.state.as_deref() == Some(PENDING) {
        return redirect("/downloads");
    }
    if selection.state.as_deref() == Some(LEFTOVER) && viewer.is(Rank::Admin) {
        return leftovers(services, visit, selection).await;
    }
    let safety = selection.state.as_deref().map(parse_state).transpose()?;
    let node = selection.node.as_deref().map(node_id).transpose()?;
    let visible = services.visibility.groups_for(viewer);
    let find = |id: &String| {
        let found = visible.iter().find(|view| view.id.to_string() == *id).map(|view| view.id);
        found.ok_or(MembershipError::UnknownGroup)
    };
    let group = selection.group.as_ref().map(find).transpose()?;
    let matches = move |census: &Census<'_>, video: &VideoRow, found: &Assessment| {
        let is_in_state = safety.is_none_or(|safety| found.state() == safety);
        let is_only_on = |node| found.versions.iter().any(|copies| copies.sole_holder() == Some(node));
        is_in_state
            && match group.zip(node) {
                Some(member) => census.sole_copies(video, found).is_ok_and(|all| all.contains_key(&member)),
                None => found.is_counted() && node.is_none_or(is_only_on),
            }
    };
    let after = selection.after.as_deref().map(cursor).transpose()?;
    let list = match (node, group) {
        (Some(node), Some(group)) => List::OnlyWith(group, node),
        (Some(node), None) => List::OnlyOn(node),
        (None, _) => List::State(safety.unwrap_or(SafetyState::Safe)),
    };
    let lists = (vec![list], Freshness::Latest);
    let (mut videos, next) = services.copies.videos_where(viewer, lists, after, PAGE, matches).await?;
    let (title, query) = match (node, safety.unwrap_or(SafetyState::Safe).name()) {
        (Some(node), _) => {
            let in_group = group.map(|group| format!("&group={group}")).unwrap_or_default();
            let title = tr("safety-only-on").with("name", services.names.node(&node));
            (title.into(), format!("node={node}{in_group}"))
        }
        (None, name) => (StateView::of(name).word, format!("state={name}")),
    };
    let mut unrestored = Vec::new();
    if safety == Some(SafetyState::Lost) && node.is_none() && selection.after.is_none() {
        for video in services.copies.unrestored(viewer).await? {
            unrestored.push((video.title, Some(video.url).filter(|url| url.starts_with("http"))));
        }
        unrestored.sort();
    }
    let mut undecided = Vec::new();
    if safety == Some(SafetyState::Lost) && node.is_none() {
        undecided = services.copies.undecided(viewer).await?;
        videos.retain(|video| undecided.iter().all(|one| one.video != video.id));
    }
    let is_admin = viewer.is(Rank::Admin);
    let shown = undecided.iter().take(if selection.after.is_none() { PAGE } else { 0 });
    show(horahora_web::safety(&SafetyPage {
        undecided: shown
            .map(|one| undecided_row(&services.copies, one, is_admin))
            .collect::<Result<_, _>>()?,
        more_undecided: undecided.len().saturating_sub(PAGE),
        can_get_all_back: is_admin && undecided.iter().filter(|one| can_get_back(one)).count() > 1,
        frame: page_frame(&services.frames, &visit.headers),
        title,
        about: None,
        unrestored,
        rows: rows(services, viewer, &videos)?,
        next: next.map(|key| format!("/overview?{query}&after={}", cursor_text(&key))),
    }))
}

async fn leftovers(services: &SafetyList, visit: &Visit, selection: &Selection) -> PageResult {
    let after = selection.after.as_deref().map(cursor).transpose()?;
    let lists = (vec![List::Leftovers], Freshness::Latest);
    let (videos, next) = services
        .copies
        .videos_where(visit.viewer, lists, after, PAGE, |_, _, found| found.is_leftover())
        .await?;
    let bytes = |video: &VisibleVideo| Some(services.safety.assess(video).ok()??.worst().version.bytes);
    let row = |video: &VisibleVideo| SafetyRow {
        title: video.title.clone(),
        href: watch_path(video),
        copies: bytes(video).map(size).unwrap_or_default(),
        find: None,
        action: action(&Remedy::KeepHere, ("video", video.id.to_string())),
        question: None,
    };
    show(horahora_web::safety(&SafetyPage {
        frame: page_frame(&services.frames, &visit.headers),
        title: tr("leftovers").into(),
        about: Some(tr("leftovers-about").into()),
        rows: videos.iter().map(row).collect(),
        next: next.map(|key| format!("/overview?state={LEFTOVER}&after={}", cursor_text(&key))),
        ..SafetyPage::default()
    }))
}

fn rows(services: &SafetyList, viewer: Viewer, videos: &[VisibleVideo]) -> Result<Vec<SafetyRow>, ApiError> {
    let (census, mut rows) = (services.safety.census(), Vec::new());
    for video in videos {
        let Some(assessment) = census.assess(video)? else { continue };
        let mut copies = copies_text(&services.copies, &services.names, &assessment);
        let is_lost = assessment.state() == SafetyState::Lost;
        if is_lost && services.jobs.queue().is_capturing(&video.id)? {
            copies = format!("{copies} {}", tr("safety-downloading"));
        }
        let fields = vec![("do", "give-up".to_owned()), ("video", video.id.to_string())];
        let give_up = Action { label: tr("safety-give-up").into(), href: "/safety".to_owned(), fields };
        let action = (is_lost && viewer.is(Rank::Admin)).then_some(give_up);
        let find = action.is_some().then(|| find_path(&video.id));
        let question = Some(tr("question-give-up").with("title", &video.title).into());
        rows.push(SafetyRow {
            title: video.title.clone(),
            href: watch_path(video),
            copies,
            find,
            action,
            question,
        });
    }
    Ok(rows)
}

fn undecided_row(copies: &Copies, one: &Undecided, is_admin: bool) -> Result<UndecidedRow, ApiError> {
    let (get_back, give_up, effect) = match one.cause {
        Cause::Deleted(_) => {
            (tr("undecided-get-back"), tr("undecided-confirm"), tr("undecided-confirm-effect"))
        }
        Cause::Void(_) => (tr("undecided-accept"), tr("undecided-discard"), tr("undecided-discard-effect")),
    };
    Ok(UndecidedRow {
        video: one.video.to_string(),
        title: one.title.clone(),
        reason: copies.undecided_text(one)?,
        get_back: (is_admin && can_get_back(one)).then(|| get_back.into()),
        give_up: (is_admin && one.may_decide)
            .then(|| GiveUpButton { label: give_up.into(), effect: effect.into() }),
    })
}

fn can_get_back(one: &Undecided) -> bool {
    one.may_decide
        && !matches!(&one.cause, Cause::Void(copy) if copy.holders.is_empty() || copy.decision.is_some())
}

fn parse_state(name: &str) -> Result<SafetyState, ApiError> {
    name.parse()
        .map_err(|()| ApiError::bad("bad-safety", "`safety` must be lost, last-copy, too-few or safe."))
}
