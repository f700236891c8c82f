//! Asks about the videos and links whose audience no person has chosen, and warns if strangers can join the household.

use horahora_accounts::{Accounts, SignUp};
use horahora_archive::{audience::Audience, sharing::Sharing};
use horahora_ledger::groups::Visibility;
use horahora_search::Search;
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

/// Sign-up may have been opened long before the first video that is not public, so the form's text is not enough.
pub(super) fn open_sign_up(accounts: &Accounts, search: &Search) -> Option<Finding> {
    let is_exposed = accounts.access_policy().ok()?.sign_up == SignUp::Open
        && search.total(Visibility::Accounts).ok()? > search.total(Visibility::Public).ok()?;
    is_exposed
        .then(|| finding(Warning, "health-sign-up", tr("health-sign-up-open"), Some(tr("health-sign-up-do"))))
}
