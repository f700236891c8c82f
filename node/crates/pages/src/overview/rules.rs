//! Derives the things to do and the verdict from facts about the node.

use horahora_archive::safety::{Pending, SafetyState};
use horahora_system::disk::size;
use horahora_web::{Action, DownloadCounts, Finding, Lede, Severity, StateView, Text, Todo, Urgency, tr};
use horahora_web_services::services::{
    governance::RecentTakedowns,
    remedy::{Remedy, pending_texts},
};

use crate::safety;

/// Checks that other facts replace. A friend who is offline for a night needs no action.
const REPLACED_CHECKS: [&str; 4] = ["Copies", "Lost videos", "Other nodes", "Overwritten videos"];
/// Checks whose warnings are only advice.
const ADVICE_CHECKS: [&str; 5] =
    ["Videos kept on this node", "Unwatched folders", "From outside", "Copies for friends", "Reverse proxy"];
/// Checks that warn on every new node, although it has nothing to lose yet.
const CHECKS_FOR_VIDEOS: [&str; 3] = ["Other nodes", "Backup", "Recovery phrase"];

/// The facts that one viewer may know. `None` means unknown.
#[derive(Debug, Default)]
pub(super) struct Facts {
    pub(super) is_admin: bool,
    /// Whether the viewer can retry and remove downloads. Admins can too.
    pub(super) is_moderator: bool,
    pub(super) has_friend: bool,
    /// The size of all videos and encrypted copies on this node. Those of others are reason enough to run it.
    pub(super) stored_bytes: u64,
    /// Whether all videos of this node belong to groups of which it is no member.
    pub(super) has_only_copies: bool,
    pub(super) is_paused: bool,
    /// The number of safe videos, and of all that users have added.
    pub(super) videos: Option<(u64, u64)>,
    /// The numbers of videos that are not stored yet, without zeros.
    pub(super) pending: Vec<(Pending, u64)>,
    /// The worst first.
    pub(super) risks: Vec<Risk>,
    pub(super) downloads: Option<DownloadCounts>,
    pub(super) reports: usize,
    /// Number of the changes that no friend has yet.
    pub(super) unsent_changes: usize,
    /// Number of the groups in which a restored node waits for a member.
    pub(super) awaited_groups: usize,
    /// Whether the recovery phrase alone would restore nothing.
    pub(super) needs_backup_file: bool,
    pub(super) findings: Vec<Finding>,
    /// The things to do about the disk space of groups.
    pub(super) space: Vec<Todo>,
    /// The members that wait to leave.
    pub(super) handovers: Vec<Todo>,
    /// The number of blocked videos whose space can be freed, and their size in bytes.
    pub(super) freeable: (u64, u64),
    /// The changed files that wait for a confirmation.
    pub(super) versions: Vec<Todo>,
    /// The offers to take over a silent source.
    pub(super) takeovers: Vec<Todo>,
    pub(super) takedowns: Vec<RecentTakedowns>,
    /// The waits and questions of a node that may lack later decisions.
    pub(super) out_of_date: Vec<Todo>,
}

/// The videos in one state other than safe.
#[derive(Debug)]
pub(super) struct Risk {
    pub(super) safety: SafetyState,
    pub(super) sentence: String,
    pub(super) remedy: Remedy,
}

impl Facts {
    /// Whether nobody has added a video to this node.
    fn is_empty(&self) -> bool {
        self.videos == Some((0, 0))
    }

    /// Whether the node only stores the videos of others.
    fn only_helps(&self) -> bool {
        self.stored_bytes > 0 && (self.is_empty() || self.has_only_copies)
    }

    /// Turns the warnings that need videos into plain results, while the node has none of its own.
    pub(super) fn drop_early_warnings(&mut self) {
        let is_early = self.is_empty() || self.only_helps();
        for finding in &mut self.findings {
            if is_early && finding.severity == Severity::Warning && CHECKS_FOR_VIDEOS.contains(&finding.name)
            {
                finding.severity = Severity::Good;
            }
        }
    }
}

/// The things to do, the most urgent first.
pub(super) fn todos(facts: &Facts) -> Vec<Todo> {
    let mut todos = Vec::<Todo>::new();
    for todo in facts.risks.iter().map(|risk| for_risk(risk, facts.is_admin)) {
        match todos.iter_mut().find(|known| known.text == todo.text && known.action == todo.action) {
            Some(known) => known.title = format!("{} {}", known.title, todo.title),
            None => todos.push(todo),
        }
    }
    todos.extend(facts.pending.iter().map(|(pending, videos)| for_pending(*pending, *videos, facts)));
    let lists_active = facts
        .pending
        .iter()
        .any(|(pending, _)| matches!(pending, Pending::Paused | Pending::Unlisted | Pending::Waiting));
    let DownloadCounts { active, failed, approvals, .. } = facts.downloads.unwrap_or_default();
    let invites =
        facts.risks.iter().any(|risk| matches!(risk.remedy, Remedy::CreateGroup | Remedy::Invite(_)));
    let mut add = |urgency, title: Text, text: &'static str, action| {
        todos.push(Todo { urgency, title: title.into(), text: tr(text).into(), action });
    };
    // Both lines lead to the same list.
    let lists_failed = facts.pending.iter().any(|(pending, _)| *pending == Pending::Failed);
    if failed > 0 && facts.is_moderator && !lists_failed {
        let title = tr("downloads-failed-count").with("n", failed);
        add(Urgency::Soon, title, "todo-failed", link("todo-show", "/downloads?filter=failed"));
    }
    if approvals > 0 {
        let title = tr("downloads-approval-count").with("n", approvals);
        add(Urgency::Soon, title, "todo-approvals", link("step-review", "/downloads?filter=approval"));
    }
    if facts.reports > 0 {
        let title = tr("todo-reports").with("n", facts.reports);
        add(Urgency::Soon, title, "todo-reports-why", link("step-review", "/people#reports"));
    }
    if active > 0 && !lists_active {
        let text = if facts.is_paused { "todo-paused" } else { "todo-active" };
        let title = tr("downloads-active-count").with("n", active);
        add(Urgency::Automatic, title, text, link("todo-show", "/downloads?filter=active"));
    } else if facts.is_empty() && facts.stored_bytes == 0 {
        add(Urgency::Advice, tr("safety-empty"), "todo-empty", link("todo-add", "/add"));
    }
    if facts.unsent_changes > 0 {
        let title = tr("todo-unsent").with("n", facts.unsent_changes);
        add(Urgency::Automatic, title, "todo-unsent-why", link("todo-show", "/friends"));
    }
    if facts.is_admin && !facts.has_friend && !invites && !facts.only_helps() {
        add(
            if facts.is_empty() { Urgency::Advice } else { Urgency::Soon },
            tr("todo-no-friend"),
            "remedy-create-group",
            link("group-invite", "/groups/invite"),
        );
    }
    if let (true, (videos @ 1.., bytes)) = (facts.is_admin, facts.freeable) {
        let title = tr("free-blocked-count").with("n", videos).with("size", size(bytes));
        let fields = vec![("do", "delete".to_owned()), ("blocked", "yes".to_owned())];
        add(
            Urgency::Advice,
            title,
            "free-blocked-why",
            Action { fields, ..link("free-blocked-go", "/selection") },
        );
    }
    todos.extend(facts.out_of_date.iter().chain(&facts.handovers).cloned());
    todos.extend(facts.space.iter().cloned());
    todos.extend(facts.versions.iter().cloned());
    todos.extend(facts.takeovers.iter().cloned());
    todos.extend(facts.takedowns.iter().map(for_takedowns));
    // The line about the videos that wait for the phrase has the same button as the check.
    let lists_phrase = facts.risks.iter().any(|risk| matches!(risk.remedy, Remedy::SavePhrase));
    let findings = facts.findings.iter().filter(|finding| match finding.name {
        "Recovery phrase" => !lists_phrase,
        // A closed port matters only while it may be the reason for missing copies.
        "From outside" => !facts.risks.is_empty(),
        // Every founder starts as the only admin, and a mirror can replace a group that has lost its admin.
        "Group admins" => false,
        _ => true,
    });
    todos.extend(findings.filter_map(for_finding));
    todos.sort_by_key(|todo| todo.urgency);
    todos
}

/// The verdict is about the videos, unless something is urgent. Green also needs that nothing is missing and only advice is left.
pub(super) fn verdict(facts: &Facts, todos: &[Todo]) -> Lede {
    let has = |urgency| todos.iter().any(|todo| todo.urgency == urgency);
    let videos = facts.videos.filter(|_| facts.downloads.is_some());
    let needs_action = match videos {
        Some((_, 0)) => has(Urgency::Soon),
        _ => {
            facts.risks.iter().any(|risk| urgency_of(risk) == Urgency::Soon)
                || facts.pending.iter().any(|(pending, _)| needs_user(*pending))
                || !facts.space.is_empty()
                || (facts.needs_backup_file && !facts.only_helps())
        }
    };
    let state = match videos {
        _ if has(Urgency::Now) => StateView::new("bad", "warn", tr("overview-urgent")),
        None => StateView::new("", "clock", tr("overview-unknown")),
        _ if needs_action => StateView::of("needs-operator"),
        Some((safe, all))
            if safe == all && all > 0 && facts.unsent_changes == 0 && facts.awaited_groups == 0 =>
        {
            let DownloadCounts { active, failed, has_missing, .. } = facts.downloads.unwrap_or_default();
            let is_complete = active + failed == 0 && !has_missing && !has(Urgency::Soon);
            StateView::new(if is_complete { "ok" } else { "" }, "shield", tr("state-safe"))
        }
        Some((_, 0)) if !has(Urgency::Automatic) => StateView::new("", "okc", tr("overview-ready")),
        _ => StateView::new("busy", "clock", tr("overview-in-progress")),
    };
    let lead = match (todos.iter().filter(|todo| todo.urgency <= Urgency::Soon).count(), videos) {
        (0, None) => tr("overview-no-verdict"),
        (0, Some((safe, all))) if safe < all || has(Urgency::Automatic) => tr("overview-automatic"),
        (0, Some((_, 0))) if has(Urgency::Advice) && facts.stored_bytes == 0 => tr("overview-next-steps"),
        (0, _) => tr("overview-nothing"),
        (open, _) => tr("overview-todos").with("n", open),
    };
    let rest = match videos {
        None => tr("downloads-counting").into(),
        Some((_, 0)) if facts.stored_bytes > 0 => {
            tr("overview-for-others").with("size", size(facts.stored_bytes)).into()
        }
        Some((_, 0)) => String::new(),
        Some((safe, all)) if safe == all => tr("safety-all").with("n", all).into(),
        Some((safe, all)) => tr("safety-share").with("n", safe).with("all", all).into(),
    };
    Lede { state, lead: lead.into(), rest }
}

fn urgency_of(risk: &Risk) -> Urgency {
    match (risk.safety, &risk.remedy) {
        (SafetyState::Lost, _) => Urgency::Now,
        (_, remedy) if remedy.is_automatic() => Urgency::Automatic,
        _ => Urgency::Soon,
    }
}

fn for_risk(risk: &Risk, is_admin: bool) -> Todo {
    let name = risk.safety.name();
    let action = safety::action(&risk.remedy, ("state", name.to_owned())).filter(|_| is_admin);
    Todo {
        urgency: urgency_of(risk),
        title: risk.sentence.clone(),
        text: risk.remedy.advice().into(),
        action: action.unwrap_or_else(|| link("todo-show", &format!("/overview?state={name}"))),
    }
}

fn needs_user(pending: Pending) -> bool {
    matches!(pending, Pending::Failed | Pending::Paused | Pending::Upload)
}

fn for_pending(pending: Pending, videos: u64, facts: &Facts) -> Todo {
    let (title, advice) = pending_texts(pending, videos);
    let href = match pending {
        Pending::Failed => "/downloads?filter=failed",
        Pending::Upload => "/add?kind=files",
        Pending::Searched => "/friends",
        Pending::Paused | Pending::Unlisted | Pending::Waiting => "/downloads?filter=active",
    };
    Todo {
        urgency: if needs_user(pending) { Urgency::Soon } else { Urgency::Automatic },
        title: title.into(),
        text: if facts.is_paused && !needs_user(pending) { tr("todo-paused") } else { advice }.into(),
        action: link("todo-show", href),
    }
}

fn for_takedowns(takedowns: &RecentTakedowns) -> Todo {
    let (text, href) = if takedowns.are_binding {
        (tr("todo-takedowns-apply"), "/people#blocks".to_owned())
    } else {
        (tr("todo-takedowns-ignored"), format!("/people?of={}#blocks", takedowns.latest_admin))
    };
    Todo {
        urgency: Urgency::Advice,
        title: tr("todo-takedowns").with("group", &takedowns.group).with("n", takedowns.count).into(),
        text: text.into(),
        action: link("todo-show", &href),
    }
}

fn for_finding(finding: &Finding) -> Option<Todo> {
    let urgency = match finding.severity {
        _ if REPLACED_CHECKS.contains(&finding.name) => return None,
        Severity::Good => return None,
        Severity::Warning if ADVICE_CHECKS.contains(&finding.name) => Urgency::Advice,
        Severity::Warning => Urgency::Soon,
        Severity::Bad => Urgency::Now,
    };
    let (label, href) = match finding.name {
        "Backup" => ("todo-backup", "/settings?section=backup"),
        "Recovery phrase" => ("todo-phrase", "/settings?section=backup"),
        "Absent members" | "Shared storage" | "Upgrade needed" => ("todo-members", "/friends"),
        "Group without an admin" | "Void admission" => ("todo-show", "/friends"),
        "Restored videos" => ("todo-show", "/friends/encrypted"),
        "Encrypted copies" | "Consent to copies" | "Large deletion" | "Copies for friends" => {
            ("step-review", "/friends/encrypted")
        }
        "From outside" => ("todo-show", "/friends/connections"),
        "Disk" | "Bucket" | "Imported folders" => ("todo-settings", "/settings?section=storage"),
        "Changed files in folders"
        | "Unconfirmed videos"
        | "Videos to take back"
        | "Files to import"
        | "Unwatched folders"
        | "Space for a restore" => ("step-review", "/settings?section=storage#imported-folders"),
        "HTTPS" | "Remote access" | "Reverse proxy" => ("todo-settings", "/settings?section=remote"),
        "Messages" => ("todo-settings", "/settings?section=general"),
        "The line" => ("todo-settings", "/settings?section=advanced"),
        "Cookies" => ("step-cookies", "/settings?section=sites#cookies"),
        "Followed sources" => ("todo-show", "/downloads?filter=subscriptions"),
        "Stalled work" => ("todo-show", "/downloads?filter=active"),
        "Restore" | "Videos kept on this node" | "Personal videos in groups" | "New links" => {
            ("step-review", "/people#public")
        }
        _ => ("todo-log", "/settings?section=logs"),
    };
    let text = format!("{} {}", finding.message, finding.todo.as_deref().unwrap_or_default());
    Some(Todo { urgency, title: finding.title.clone(), text, action: link(label, href) })
}

fn link(label: &'static str, href: &str) -> Action {
    Action { label: tr(label).into(), href: href.to_owned(), fields: Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn safe() -> Facts {
        let downloads = Some(DownloadCounts::default());
        Facts {
            is_admin: true,
            is_moderator: true,
            has_friend: true,
            videos: Some((9, 9)),
            downloads,
            ..Facts::default()
        }
    }

    fn at_risk(states: &[SafetyState], remedy: &Remedy) -> Facts {
        let risk =
            |safety: &SafetyState| Risk { safety: *safety, sentence: String::new(), remedy: remedy.clone() };
        Facts { videos: Some((4, 9)), risks: states.iter().map(risk).collect(), ..safe() }
    }

    fn finding(name: &'static str, severity: Severity) -> Finding {
        Finding { name, severity, title: name.into(), message: "Attic".into(), todo: None }
    }

    /// The colour of the verdict, and the addresses of the buttons.
    fn outcome(facts: &Facts) -> String {
        let todos = todos(facts);
        let class = verdict(facts, &todos).state.class;
        todos.iter().fold(class, |text, todo| format!("{text} {}", todo.action.href))
    }

    fn lead(facts: &Facts) -> String {
        verdict(facts, &todos(facts)).lead
    }

    fn new_node(videos: u64, stored_bytes: u64) -> Facts {
        let findings = CHECKS_FOR_VIDEOS.map(|name| finding(name, Severity::Warning)).into();
        let mut facts =
            Facts { has_friend: false, videos: Some((videos, videos)), stored_bytes, findings, ..safe() };
        facts.drop_early_warnings();
        facts
    }

    #[test]
    fn only_a_known_and_safe_archive_is_green() {
        assert_eq!(outcome(&safe()), "ok");
        let downloads = Some(DownloadCounts { has_missing: true, ..DownloadCounts::default() });
        assert_eq!(outcome(&Facts { downloads, ..safe() }), "");
        assert_eq!(outcome(&Facts { videos: None, ..safe() }), "");
        assert_eq!(outcome(&Facts { downloads: None, ..safe() }), "");
        assert_eq!(outcome(&Facts { videos: Some((8, 9)), ..safe() }), "busy");
        assert_eq!(outcome(&Facts { awaited_groups: 1, ..safe() }), "busy");
        let unrestorable = Facts { needs_backup_file: true, ..safe() };
        assert_eq!(verdict(&unrestorable, &[]).state, StateView::of("needs-operator"));
        assert_eq!(outcome(&Facts { unsent_changes: 1, ..safe() }), "busy /friends");
    }

    #[test]
    fn an_empty_node_has_next_steps_and_no_warnings() {
        let facts = new_node(0, 0);
        assert_eq!(outcome(&facts), " /add /groups/invite");
        assert!(todos(&facts).iter().all(|todo| todo.urgency == Urgency::Advice));
    }

    #[test]
    fn the_first_video_needs_a_friend_a_backup_and_the_phrase() {
        assert_eq!(
            outcome(&new_node(1, 5)),
            " /groups/invite /settings?section=backup /settings?section=backup"
        );
    }

    #[test]
    fn a_node_that_only_stores_for_others_has_nothing_to_do() {
        let mut volunteer = Facts { has_only_copies: true, ..new_node(3, 5) };
        volunteer.drop_early_warnings();
        assert_eq!(outcome(&volunteer), "ok");
        let facts = new_node(0, 5);
        assert_eq!((outcome(&facts).as_str(), lead(&facts).as_str()), ("", "Nothing to do."));
    }

    #[test]
    fn failures_approvals_and_reports_leave_videos_safe_but_not_green() {
        let downloads = Some(DownloadCounts { failed: 1, approvals: 2, ..DownloadCounts::default() });
        let facts = Facts { downloads, reports: 1, ..safe() };
        assert_eq!(outcome(&facts), " /downloads?filter=failed /downloads?filter=approval /people#reports");
        assert_eq!(verdict(&facts, &todos(&facts)).state.word, "Safe");
    }

    #[test]
    fn only_moderators_must_handle_failed_downloads() {
        let downloads = Some(DownloadCounts { failed: 1, ..DownloadCounts::default() });
        assert_eq!(outcome(&Facts { is_admin: false, is_moderator: false, downloads, ..safe() }), "");
    }

    #[test]
    fn advice_is_listed_under_a_green_verdict() {
        let with = |name| Facts { findings: vec![finding(name, Severity::Warning)], ..safe() };
        assert_eq!(outcome(&with("Group admins")), "ok");
        assert_eq!(outcome(&with("From outside")), "ok");
        assert_eq!(lead(&with("Reverse proxy")), "Nothing to do.");
        assert_eq!(outcome(&with("Reverse proxy")), "ok /settings?section=remote");
        assert_eq!(outcome(&with("Recovery phrase")), " /settings?section=backup");
    }

    #[test]
    fn an_empty_archive_is_not_safe() {
        let downloads = Some(DownloadCounts { active: 1, ..DownloadCounts::default() });
        assert_eq!(
            outcome(&Facts { videos: Some((0, 0)), downloads, ..safe() }),
            "busy /downloads?filter=active"
        );
    }

    #[test]
    fn videos_that_are_not_stored_yet_are_not_safe() {
        let downloads = Some(DownloadCounts { active: 1, ..DownloadCounts::default() });
        for (pending, expected) in [
            (Pending::Waiting, "busy /downloads?filter=active"),
            (Pending::Unlisted, "busy /downloads?filter=active"),
            (Pending::Paused, "warn /downloads?filter=active"),
            (Pending::Failed, "warn /downloads?filter=failed /downloads?filter=active"),
            (Pending::Upload, "warn /add?kind=files /downloads?filter=active"),
        ] {
            let facts =
                Facts { videos: Some((122, 10_000)), pending: vec![(pending, 9_878)], downloads, ..safe() };
            assert_eq!(outcome(&facts), expected);
            assert_eq!(verdict(&facts, &todos(&facts)).rest, "Safe: 122 of 10,000.");
        }
    }

    #[test]
    fn one_remedy_appears_once() {
        let facts = at_risk(&[SafetyState::LastCopy, SafetyState::TooFew], &Remedy::CreateGroup);
        assert_eq!(outcome(&Facts { has_friend: false, ..facts }), "warn /groups/invite");
    }

    #[test]
    fn an_unsaved_phrase_appears_once() {
        let findings = vec![finding("Recovery phrase", Severity::Warning)];
        let facts = Facts { findings, ..at_risk(&[SafetyState::LastCopy], &Remedy::SavePhrase) };
        assert_eq!(outcome(&facts), "warn /settings?section=backup");
    }

    #[test]
    fn running_copies_need_no_action() {
        for remedy in [Remedy::Wait, Remedy::Copying, Remedy::Encrypting, Remedy::Restoring] {
            assert_eq!(outcome(&at_risk(&[SafetyState::TooFew], &remedy)), "busy /overview?state=too-few");
        }
    }

    #[test]
    fn only_a_long_absence_needs_action() {
        let with = |name| Facts { findings: vec![finding(name, Severity::Warning)], ..safe() };
        assert_eq!(outcome(&with("Other nodes")), "ok");
        assert_eq!(outcome(&with("Absent members")), " /friends");
        assert!(todos(&with("Absent members"))[0].text.contains("Attic"));
    }

    #[test]
    fn any_failed_check_comes_first() {
        let facts = Facts { reports: 1, findings: vec![finding("New check", Severity::Bad)], ..safe() };
        assert_eq!(outcome(&facts), "bad /settings?section=logs /people#reports");
    }

    #[test]
    fn only_admins_get_buttons_that_change_copies() {
        let facts = at_risk(&[SafetyState::Lost], &Remedy::Download);
        assert_eq!(outcome(&facts), "bad /safety");
        assert_eq!(outcome(&Facts { is_admin: false, ..facts }), "bad /overview?state=lost");
    }
}
