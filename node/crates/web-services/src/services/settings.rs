//! Changes that admins make to the node: settings, its own pages, and pauses.

use std::{collections::BTreeMap, path::PathBuf};

use horahora_accounts::{ABOUT_PAGES, Accounts, RegistrationPolicy};
use horahora_archive::jobs::Jobs;
use horahora_ledger::events::{Event, Events};
use horahora_net::bandwidth::QuietHours;
use horahora_system::boxed;
use horahora_user_actions::config::{Assignment, Config, settings};
use horahora_web::tr;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{auth::audit::ActionText, error::ApiError, state::NodeParts};

/// Maximum size of a page in bytes.
const MAX_PAGE_BYTES: usize = 100_000;

const HOUR_MS: f64 = 3_600_000.0;
/// Maximum length of a pause. Without a length it has no end.
const MAX_PAUSE_HOURS: f64 = 24.0 * 365.0;

#[derive(Debug, Default, Deserialize, ToSchema)]
#[schema(as = NewPage)]
pub struct PageText {
    #[serde(default)]
    #[schema(required = true)]
    pub text: String,
}

/// Validates and applies an admin's changes.
#[derive(Debug, Clone)]
pub struct Settings {
    config: Config,
    jobs: Jobs,
    events: Events,
    accounts: Accounts,
    quiet_hours: QuietHours,
}

impl Settings {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            config: parts.config.clone(),
            jobs: parts.jobs.clone(),
            events: parts.events.clone(),
            accounts: parts.accounts.clone(),
            quiet_hours: parts.quiet_hours.clone(),
        }
    }

    pub fn set(&self, new: &BTreeMap<String, String>) -> Result<Option<ActionText>, ApiError> {
        new.keys().try_for_each(|key| self.check_not_fixed(key))?;
        let before = settings::read(&self.config.data_dir)?;
        let changed = settings::change(&self.config.data_dir, &self.config.given, new)?;
        // The file may also have been edited by hand.
        self.config.reload()?;
        if !changed {
            return Ok(None);
        }
        let after = settings::read(&self.config.data_dir)?;
        let all = settings::all();
        let changed: Vec<_> =
            all.map(|setting| setting.key).filter(|key| before.get(key) != after.get(key)).collect();
        Ok(Some(ActionText::new(|| tr("did-settings").with("keys", changed.join(", ")))))
    }

    /// Lets visitors watch public videos.
    #[boxed]
    pub async fn admit_visitors(&self) -> Result<(), ApiError> {
        let policy = RegistrationPolicy { visitors: true, ..self.accounts.access_policy()? };
        Ok(self.accounts.set_access_policy(policy).await?)
    }

    /// Replaces the folders whose videos get no encrypted copies.
    pub fn set_left_out(&self, folders: &[PathBuf]) -> Result<(), ApiError> {
        let assignment = Assignment::of_folders("encrypted_copies_except", folders)?;
        self.check_not_fixed(assignment.key())?;
        Assignment::save(&self.config.data_dir, &self.config.given, &[assignment])?;
        Ok(self.config.reload()?)
    }

    fn check_not_fixed(&self, key: &str) -> Result<(), ApiError> {
        if self.config.given.sets(key) {
            let message =
                format!("{key} was set on the command line or in the environment. Change it there.");
            return Err(ApiError::bad("bad-setting", message));
        }
        Ok(())
    }

    #[boxed]
    pub async fn set_page(&self, name: &str, text: &str) -> Result<ActionText, ApiError> {
        if text.len() > MAX_PAGE_BYTES {
            return Err(ApiError::bad(
                "bad-text",
                format!("A page can have at most {MAX_PAGE_BYTES} bytes."),
            ));
        }
        self.accounts.about_pages.set(name, text.trim()).await?;
        Ok(ActionText::new(|| tr("did-page").with("name", name)))
    }

    /// The default text of a page.
    pub fn default_page(&self, name: &str) -> String {
        match name {
            "about" => {
                format!("**{}** {}\n\n{}", self.config.name, tr("house-about"), tr("house-about-more"))
            }
            "terms" => format!("{}\n\n{}", tr("house-terms"), tr("house-terms-more")),
            _ => format!(
                "{}\n\n- {}\n- {}\n- {}\n\n{}",
                tr("house-privacy"),
                tr("house-privacy-none"),
                tr("house-privacy-account"),
                tr("house-privacy-said"),
                tr("house-privacy-cookies"),
            ),
        }
    }

    pub fn pause(&self, hours: Option<f64>) -> Result<ActionText, ApiError> {
        if hours.is_some_and(|hours| !(hours > 0.0 && hours <= MAX_PAUSE_HOURS)) {
            return Err(ApiError::bad("bad-change", "`hours` must be more than 0 and at most a year."));
        }
        self.quiet_hours.begin(hours.map(|hours| (hours * HOUR_MS) as u64))?;
        self.events.emit(Event::Jobs);
        Ok(ActionText::new(|| tr("did-rest")))
    }

    pub fn resume(&self) -> Result<ActionText, ApiError> {
        self.quiet_hours.end()?;
        self.jobs.wake();
        self.events.emit(Event::Jobs);
        Ok(ActionText::new(|| tr("did-rest-end")))
    }
}

pub fn known_page(name: &str) -> Result<(&'static str, &'static str), ApiError> {
    let found = ABOUT_PAGES.into_iter().find(|(known, _)| *known == name);
    found.ok_or_else(|| ApiError::not_found("unknown-path", "The pages are about, terms and privacy."))
}
