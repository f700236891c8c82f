//! The state of each section of the settings, in a few sentences.

use horahora_archive::{audience::Audience, requests::Requests, safety::Summary};
use horahora_system::{
    disk::{SpaceLimit, size},
    settings::Publish,
};
use horahora_user_actions::config::Config;
use horahora_web::{Finding, SectionStatus, SettingsSection, Severity, Text, tr};
use horahora_web_services::{Service, services::health::Health};

use super::layout::settings_in;

horahora_web_services::services! {
    /// Describes the state of a section.
    pub(crate) struct SectionSummary {
        audience: Service<Audience>,
        config: Service<Config>,
        health: Service<Health>,
        requests: Service<Requests>,
    }
}

pub(super) fn of(services: &SectionSummary, sections: &[SettingsSection]) -> Vec<SectionStatus> {
    // No section shows the checks of copies. The page must also open with a damaged database.
    let findings = services.health.quick_findings(&Summary::default()).unwrap_or_default();
    sections.iter().map(|section| status(services, *section, &findings)).collect()
}

fn status(services: &SectionSummary, section: SettingsSection, findings: &[Finding]) -> SectionStatus {
    let (text, checks): (Option<Text>, &[&str]) = match section {
        SettingsSection::General => (Some(audience(&services.audience, &services.config)), &["Messages"]),
        SettingsSection::Storage => (Some(usage(&services.config)), &["Disk", "Imported folders"]),
        SettingsSection::Sites => (Some(sites(&services.requests)), &["Cookies"]),
        SettingsSection::Remote if services.config.http.ip().is_loopback() => {
            (services.config.https.is_none().then(|| tr("settings-state-local")), &["HTTPS", "Reverse proxy"])
        }
        SettingsSection::Remote => (Some(tr("settings-state-network")), &["HTTPS", "Reverse proxy"]),
        SettingsSection::Backup => (None, &["Backup", "Recovery phrase"]),
        SettingsSection::Advanced => {
            let saved = super::saved_values(&services.config).unwrap_or_default();
            let changed = settings_in(Some(section))
                .filter(|setting| saved.contains_key(setting.key) || services.config.given.sets(setting.key));
            (Some(tr("settings-state-advanced").with("n", changed.count())), &["The line"])
        }
        SettingsSection::Logs => (Some(tr("settings-state-logs")), &[]),
    };
    let findings = || findings.iter().filter(|finding| checks.contains(&finding.name));
    let mut sentences: Vec<String> = text.into_iter().map(Into::into).collect();
    sentences.extend(findings().map(|finding| finding.message.clone()));
    // The check of a full disk has the same text as the usage.
    sentences.dedup();
    let problems = || findings().filter(|finding| finding.severity != Severity::Good);
    SectionStatus {
        section,
        text: sentences.join(" "),
        needs_attention: problems().next().is_some(),
        // The backup section consists of its remedies.
        remedies: problems()
            .filter(|_| section != SettingsSection::Backup)
            .filter_map(|finding| finding.todo.clone())
            .collect(),
    }
}

fn audience(audience: &Audience, config: &Config) -> Text {
    let text = match audience.publishes() {
        Publish::Nothing => tr("settings-state-private"),
        Publish::PublicVideos => tr("settings-state-public"),
        Publish::Everything => tr("settings-state-all-public"),
    };
    text.with("name", &config.name)
}

fn usage(config: &Config) -> Text {
    match (config.space.usage(), config.space.limit()) {
        (Some(SpaceLimit { used, most }), _) => {
            let text = if used < most { tr("settings-usage") } else { tr("settings-usage-full") };
            text.with("used", size(used)).with("most", size(most))
        }
        (None, Some(_)) => tr("settings-state-measuring"),
        (None, None) => tr("settings-state-no-limit"),
    }
}

fn sites(requests: &Requests) -> Text {
    let sites = requests.ingest().sites();
    tr("settings-state-sites")
        .with("used", sites.len())
        .with("paused", sites.iter().filter(|site| site.reason.is_some()).count())
}
