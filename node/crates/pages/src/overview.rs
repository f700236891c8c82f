//! The Overview page. It gathers the facts from which `rules` derives the verdict and the things to do.

use axum::extract::Query;
use horahora_accounts::Rank;
use horahora_archive::{
    deletion::Gate,
    safety::{Pending, SafetyState, Summary},
};
use horahora_ledger::groups::Groups;
use horahora_net::bandwidth::QuietHours;
use horahora_replication::{copies::Planner, statistics::History};
use horahora_storage::blobs::Blobs;
use horahora_system::{disk::size, tools::Tools};
use horahora_user_actions::{
    config::Config,
    services::{names::Names, node_records::NodeRecords, visibility::VisibilityRules},
};
use horahora_web::{DiskView, OverviewPage, SafetySection, StateView, tr};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::date,
    services::{
        archiving::Archiving,
        budgets::Budgets,
        copies::{Copies, disk_advice},
        deletions::proof_text,
        encrypted_copies::EncryptedCopies,
        file_versions::FileVersions,
        governance::Governance,
        health::Health,
        memberships::Memberships,
        remedy::{Remedies, Remedy},
        reports::Reports,
        takeovers::Takeovers,
        totals::Totals,
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    PageResult, blocking,
    downloads::{self, DownloadCounter},
    extract::Visit,
    reports,
    safety::{self, SafetyList},
    show,
};

mod charts;
mod rules;

use rules::{Facts, Risk};

#[derive(Debug, Deserialize)]
pub(crate) struct OverviewQuery {
    fragment: Option<String>,
    /// Set to test the tools again, which takes seconds.
    test: Option<String>,
}

horahora_web_services::services! {
    /// Gathers the facts of the Overview page.
    pub(crate) struct NodeOverview {
        archiving: Service<Archiving>,
        blobs: Service<Blobs>,
        budgets: Service<Budgets>,
        config: Service<Config>,
        copies: Service<Copies>,
        encrypted_copies: Service<EncryptedCopies>,
        file_versions: Service<FileVersions>,
        gate: Service<Gate>,
        governance: Service<Governance>,
        groups: Service<Groups>,
        health: Service<Health>,
        history: Service<History>,
        memberships: Service<Memberships>,
        planner: Service<Planner>,
        names: Service<Names>,
        node_records: Service<NodeRecords>,
        quiet_hours: Service<QuietHours>,
        reports: Service<Reports>,
        takeovers: Service<Takeovers>,
        tools: Service<Tools>,
        visibility: Service<VisibilityRules>,
        download_counter: DownloadCounter,
        frames: Frames,
        remedies: Remedies,
        safety_list: SafetyList,
    }
}

/// `GET /overview`
pub(crate) async fn page(
    services: NodeOverview,
    visit: Visit,
    Query(query): Query<OverviewQuery>,
    Query(selection): Query<safety::Selection>,
) -> PageResult {
    if selection.is_set() {
        return safety::list(&services.safety_list, &visit, &selection).await;
    }
    let is_admin = visit.viewer.is(Rank::Admin);
    let is_full = query.fragment.is_none();
    let is_tested = is_admin && is_full && query.test.is_some();
    if is_tested {
        services.tools.test().await;
    }
    let totals = services.archiving.counter.totals().await;
    let mut page = OverviewPage {
        frame: page_frame(&services.frames, &visit.headers),
        is_tested,
        ..OverviewPage::default()
    };
    let mut facts = Facts {
        is_admin,
        is_moderator: visit.viewer.is(Rank::Moderator),
        has_friend: services.copies.members().await.len() > 1,
        stored_bytes: stored_bytes(&services),
        is_paused: services.quiet_hours.now().is_some(),
        ..Facts::default()
    };
    if let Some(totals) = &totals {
        facts.videos = Some((totals.safety.count(SafetyState::Safe), totals.safety.total()));
        facts.freeable = totals.safety.freeable;
        facts.has_only_copies = has_only_copies(&services.groups, &totals.safety);
        facts.pending = Pending::ALL.map(|kind| (kind, totals.safety.pending.count(kind))).into();
        facts.pending.retain(|(_, videos)| *videos > 0);
        facts.risks = risks(&services.copies, &services.remedies, &totals.safety).await;
        add_copies(&services, &totals.safety, &mut page).await;
        let (videos, bytes) = totals.safety.leftovers;
        let text = || tr("leftovers-count").with("n", videos).with("size", size(bytes)).into();
        page.leftovers = (is_admin && videos > 0).then(text);
    }
    let page = blocking(move || {
        if is_admin && is_full {
            add_disk(&services, totals.as_deref(), &mut page);
        }
        add_facts(&services, &visit, totals.as_deref(), &mut facts)?;
        facts.drop_early_warnings();
        page.todos = rules::todos(&facts);
        page.lede = rules::verdict(&facts, &page.todos);
        page.has_missing = facts.downloads.is_some_and(|counts| counts.has_missing);
        page.findings = facts.findings;
        Ok(page)
    });
    let render = if is_full { horahora_web::overview } else { horahora_web::overview_live };
    show(render(&page.await?))
}

/// The page must also open with a damaged database, which the health checks then report.
fn add_facts(
    services: &NodeOverview,
    visit: &Visit,
    totals: Option<&Totals>,
    facts: &mut Facts,
) -> Result<(), ApiError> {
    facts.downloads =
        totals.and_then(|totals| downloads::counts(&services.download_counter, visit, totals).ok());
    facts.needs_backup_file = facts.is_admin && services.copies.needs_backup_file()?;
    facts.awaited_groups = services.copies.awaited_groups();
    facts.unsent_changes = services.copies.unsent_changes().unwrap_or_default();
    if facts.is_moderator {
        facts.reports = reports::open_count(&services.reports, visit.viewer).unwrap_or(0);
    }
    if facts.is_admin {
        let summary = totals.map(|totals| totals.safety.clone()).unwrap_or_default();
        facts.space = crate::budgets::todos(&services.budgets, &services.groups, &services.planner, &summary)
            .unwrap_or_default();
        facts.handovers = crate::handover::todos(&services.memberships, &services.groups, &services.names)
            .unwrap_or_default();
        facts.versions =
            crate::file_versions::todos(&services.file_versions, &services.visibility, visit.viewer)
                .unwrap_or_default();
        facts.takeovers = crate::group_mirrors::todos(&services.takeovers).unwrap_or_default();
        facts.out_of_date = services.health.out_of_date_todos().unwrap_or_default();
        facts.takedowns = services.governance.recent_takedowns();
        facts.findings = services.health.quick_findings(&summary)?;
        match totals {
            Some(totals) => facts.findings.extend(services.health.check_followed(&totals.failing_sources)?),
            None => facts.findings.retain(|finding| finding.name != "Copies"),
        }
    }
    Ok(())
}

/// The size of the videos and encrypted copies. A node with only parts of watched videos stores nothing for anybody.
fn stored_bytes(services: &NodeOverview) -> u64 {
    let totals = services.node_records.totals();
    services.encrypted_copies.stored_bytes() + if totals.whole > 0 { totals.bytes } else { 0 }
}

/// Whether all videos belong to groups that this node only follows.
fn has_only_copies(groups: &Groups, summary: &Summary) -> bool {
    let videos: u64 = summary.groups.values().map(|totals| totals.videos).sum();
    let has_own =
        groups.joined().iter().chain([&groups.local()]).any(|group| summary.groups.contains_key(group));
    !has_own && videos >= summary.total()
}

async fn risks(copies: &Copies, remedies: &Remedies, summary: &Summary) -> Vec<Risk> {
    let mut risks = Vec::new();
    for safety in SafetyState::ALL {
        if let Ok(Some(remedy)) = Remedy::for_state(remedies, summary, safety).await {
            risks.push(Risk { safety, sentence: safety::sentence(copies, summary, safety), remedy });
        }
    }
    risks
}

async fn add_copies(services: &NodeOverview, summary: &Summary, page: &mut OverviewPage) {
    if summary.pending.total() > 0 {
        page.sections.push(SafetySection {
            name: safety::PENDING,
            state: safety::pending_state(),
            meaning: tr("safety-means-pending").into(),
            count: summary.pending.total(),
        });
    }
    let meanings = ["safety-means-lost", "safety-means-last", "safety-means-few", "safety-means-safe"];
    for (safety, meaning) in SafetyState::ALL.into_iter().zip(meanings) {
        page.sections.push(SafetySection {
            name: safety.name(),
            state: StateView::of(safety.name()),
            meaning: tr(meaning).into(),
            count: summary.count(safety),
        });
    }
    let remaining = services.planner.remaining();
    page.copying = remaining.iter().map(|one| services.copies.remaining_text(one)).collect();
    page.copying.extend(disk_advice(&remaining));
    let encrypted = services.encrypted_copies.status();
    let is_sending = encrypted.is_on() && encrypted.copied_videos < encrypted.videos;
    page.copying.extend((is_sending && !encrypted.at_friends.is_empty()).then(|| encrypted.summary()));
    let notes = [
        (summary.rescued > 0).then(|| tr("safety-rescued").with("n", summary.rescued)),
        (summary.blocked > 0).then(|| tr("safety-blocked").with("n", summary.blocked)),
        (summary.deleted > 0).then(|| tr("safety-deleted").with("n", summary.deleted)),
    ];
    page.notes = notes.into_iter().flatten().map(Into::into).collect();
    let proofs = services.gate.prover.running();
    page.notes.extend(proofs.into_iter().map(|(_, progress)| proof_text(progress).into()));
    for view in services.memberships.joined_groups().await {
        if let Some(free) = services.planner.free(&view) {
            page.notes.push(tr("safety-free").with("name", &view.name).with("free", size(free)).into());
        }
        for node in view.group.members.keys().filter(|node| services.node_records.is_withheld(&view.id, node))
        {
            page.notes.push(
                tr("safety-withheld")
                    .with("name", services.names.node(node))
                    .with("group", &view.name)
                    .into(),
            );
        }
    }
}

/// Current figures need the totals, so the last sample stands in until they are counted.
fn add_disk(services: &NodeOverview, totals: Option<&Totals>, page: &mut OverviewPage) {
    let mut samples = services.history.all().unwrap_or_default();
    samples.extend(totals.map(|totals| services.history.sample(&totals.safety)));
    let (Some(first), Some(last)) = (samples.first(), samples.last()) else { return };
    let used = last.held + services.encrypted_copies.stored_bytes();
    page.disk = services.blobs.room().map(|disk| {
        let limit = services.config.space.usage().map_or(u64::MAX, |limit| limit.left());
        let left = disk.free.saturating_sub(disk.keep_free).min(limit);
        DiskView {
            text: tr("overview-disk").with("used", size(used)).with("left", size(left)).into(),
            share: used as f64 / used.saturating_add(left).max(1) as f64,
        }
    });
    page.since = date(first.at.0);
    page.charts = charts::charts(&samples);
}
