//! Asks about the videos and links whose audience no person has chosen.

use horahora_archive::{audience::Audience, sharing::Sharing};
use horahora_storage::db::StoreError;
use horahora_user_actions::config::Config;
use horahora_web::{Finding, Severity::Warning, tr};

use super::finding;

pub(super) fn check(
    audience: &Audience,
    sharing: &Sharing,
    config: &Config,
) -> Result<Vec<Finding>, StoreError> {
    let questions = sharing.questions()?;
    let kept: usize = questions.kept_at_home.values().map(Vec::len).sum();
    let shared = questions.shared_by_default.len() + questions.shared_by_others.len();
    let asks_about_links = audience.link_default().needs_choice()? && !config.set.sets("publish");
    let findings = [
        (kept > 0).then(|| {
            finding(Warning, "health-kept", tr("sharing-kept").with("n", kept), Some(tr("health-kept-do")))
        }),
        (shared > 0).then(|| {
            let text = tr("sharing-by-default").with("n", shared);
            finding(Warning, "health-by-default", text, Some(tr("health-by-default-do")))
        }),
        asks_about_links
            .then(|| finding(Warning, "health-links", tr("health-links-said"), Some(tr("health-links-do")))),
    ];
    Ok(findings.into_iter().flatten().collect())
}
