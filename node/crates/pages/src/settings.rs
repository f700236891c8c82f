//! The settings page: an index, a form for each section, and a button that restarts the node.

use std::collections::BTreeMap;

use axum::{
    extract::Query,
    http::{HeaderMap, StatusCode},
    response::{Html, IntoResponse},
};
use bytes::Bytes;
use horahora_app::config::{
    Notation,
    settings::{
        Kind, Setting, {self},
    },
};
use horahora_http::{
    auth::audit::ActionText,
    error::ApiError,
    format::translated,
    queries::logs::LogQuery,
    services::notifier::TestResult,
    setting_names::{expected, help, words},
    state::{AppState, frame::page_frame},
};
use horahora_system::settings::written;
use horahora_web::{Choice, Field, FieldKind, SettingsPage, SettingsSection, settings as view, tr};
use serde::Deserialize;

use crate::{
    PageResult, audit, cleanup::cleanup_form, extract::Visit, logs, messages::restart_page, redirect, show,
    show_error, sites, storage,
};

pub(crate) mod backup;
mod layout;
mod status;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SettingsQuery {
    section: String,
    /// A link to test with the node's cookies and proxy.
    r#try: String,
    /// `moderation` for the moderation log.
    log: String,
    after: Option<String>,
}

/// `GET /settings`
pub(crate) async fn page(
    Visit { state, headers, .. }: Visit,
    Query(query): Query<SettingsQuery>,
    Query(log_query): Query<LogQuery>,
) -> PageResult {
    match SettingsSection::of(&query.section) {
        None => {
            let statuses = status::of(&state, &SettingsSection::ALL);
            show(view(&SettingsPage { statuses, ..empty_page(&state, &headers) }))
        }
        Some(SettingsSection::Logs) if query.log == "moderation" => audit::show_log(
            &state,
            &headers,
            query.after.as_deref(),
            "/settings?section=logs&log=moderation&",
        ),
        Some(SettingsSection::Logs) => logs::show_log(&state, &headers, &log_query),
        Some(section) => {
            let mut page = section_page(&state, &headers, section).await?;
            if section == SettingsSection::Sites && !query.r#try.trim().is_empty() {
                page.sites.outcome = Some(sites::try_link(&state, query.r#try.trim()).await);
                page.sites.tried = query.r#try;
            }
            show(view(&page))
        }
    }
}

/// Redirects a released address to the address of a section, with its query.
pub(super) fn redirect_to(section: &str, query: Option<&str>) -> PageResult {
    redirect(&query.map_or_else(|| section.to_owned(), |query| format!("{section}&{query}")))
}

/// `POST /settings`: saves the settings of a section or else all, sends a test notification, or restarts the node.
pub(crate) async fn change(Visit { state, headers, .. }: Visit, body: Bytes) -> PageResult {
    let mut typed: BTreeMap<String, String> = url::form_urlencoded::parse(&body).into_owned().collect();
    let what = typed.remove("do").unwrap_or_default();
    if what == "restart" {
        let page = restart_page(&state, &headers, "/settings");
        return Ok((axum::Extension(ActionText::new(|| tr("did-again"))), page).into_response());
    }
    if !["save", "notify"].contains(&what.as_str()) {
        return Err(ApiError::bad("bad-change", "`do` must be save, notify or restart."));
    }
    let unknown = || ApiError::bad("bad-change", "`section` is not a section of the settings.");
    let section =
        typed.get("section").map(|name| SettingsSection::of(name).ok_or_else(unknown)).transpose()?;
    // Browsers do not send checkboxes that are off. Settings from the command line cannot be changed here.
    let new: BTreeMap<String, String> = layout::settings_in(section)
        .filter(|setting| !state.config.given.sets(setting.key))
        .map(|setting| (setting.key.to_owned(), typed.get(setting.key).cloned().unwrap_or_default()))
        .collect();
    let wrong = settings::mistakes(&new).into_keys().filter_map(settings::setting);
    let errors = wrong.map(|setting| (setting.key, expected(&setting))).collect();
    let mut remarks = Remarks { errors, ..Remarks::default() };
    // Show the form with its input again, so that nothing is lost.
    if !remarks.errors.is_empty() {
        let error = Some(tr("settings-wrong").with("n", remarks.errors.len()).into());
        let page =
            SettingsPage { error, ..form_page(&state, &headers, section, &shown(&new), &remarks).await };
        return show_error(StatusCode::BAD_REQUEST, view(&page));
    }
    let before = state.config.settings.now().notify;
    let mut to = written::list(new.get("notify").map_or("", String::as_str));
    if what == "notify" {
        if to.is_empty() {
            to.clone_from(&before);
        }
        remarks.note_sent(state.notifier.send_test(&to).await);
        return show(view(&form_page(&state, &headers, section, &shown(&new), &remarks).await));
    }
    to.retain(|address| !before.contains(address));
    to.iter().for_each(|address| state.notify.forget(address));
    let done = match state.settings.set(&new) {
        Ok(done) => done,
        Err(error) if error.status == StatusCode::BAD_REQUEST => {
            let page = form_page(&state, &headers, section, &shown(&new), &remarks).await;
            let page = SettingsPage { error: Some(error.said()), ..page };
            return show_error(error.status, view(&page));
        }
        Err(error) => return Err(error),
    };
    remarks.note_sent(state.notifier.test_results(&to).await);
    let now = saved_values(&state)?;
    let (saved, unsent) = (done.is_some(), remarks.errors.contains_key("notify"));
    let page = SettingsPage { saved, unsent, ..form_page(&state, &headers, section, &now, &remarks).await };
    Ok((done.map(axum::Extension), Html(view(&page))).into_response())
}

/// Texts below single fields, by key.
#[derive(Debug, Default)]
struct Remarks {
    errors: BTreeMap<&'static str, String>,
    notes: BTreeMap<&'static str, String>,
}

impl Remarks {
    /// Shows the results of test notifications at their field.
    fn note_sent(&mut self, results: Vec<TestResult>) {
        let text = |result: &TestResult| match &result.error {
            None => tr("notice-sent").with("to", &result.to).to_string(),
            Some(why) => {
                tr("notice-not-sent").with("to", &result.to).with("why", translated(why)).to_string()
            }
        };
        let (failed, sent): (Vec<_>, Vec<_>) = results.iter().partition(|result| result.error.is_some());
        for (texts, results) in [(&mut self.errors, failed), (&mut self.notes, sent)] {
            if !results.is_empty() {
                texts.insert("notify", results.into_iter().map(text).collect::<Vec<_>>().join(" "));
            }
        }
    }
}

/// The values of the configuration file, by key.
fn saved_values(state: &AppState) -> Result<BTreeMap<String, String>, ApiError> {
    let values = settings::read(&state.config.data_dir)?;
    Ok(values.into_iter().map(|(key, text)| (key.to_owned(), text)).collect())
}

/// A section with the values of the configuration file.
pub(super) async fn section_page(
    state: &AppState,
    headers: &HeaderMap,
    section: SettingsSection,
) -> Result<SettingsPage, ApiError> {
    // A mistake in the file must not hide the backup.
    let values = if section == SettingsSection::Backup { BTreeMap::new() } else { saved_values(state)? };
    Ok(form_page(state, headers, Some(section), &values, &Remarks::default()).await)
}

/// The form of a section, or of all settings, with these values.
async fn form_page(
    state: &AppState,
    headers: &HeaderMap,
    section: Option<SettingsSection>,
    now: &BTreeMap<String, String>,
    remarks: &Remarks,
) -> SettingsPage {
    let field = |setting: Setting| {
        let fixed = state.config.given.text_of(setting.key);
        let value = fixed.clone().or_else(|| now.get(setting.key).cloned()).unwrap_or_default();
        let (kind, choices) = match setting.kind {
            Kind::One(Notation::Number) => (FieldKind::Number, &[][..]),
            // Not `FieldKind::Number`: the number keyboard of phones has no letters for units.
            Kind::One(_) => (FieldKind::Text, &[][..]),
            Kind::Lines(_) => (FieldKind::Lines, &[][..]),
            Kind::Switch | Kind::InvertedSwitch => (FieldKind::Switch, &[][..]),
            Kind::OneOf(choices) => (FieldKind::Choice, choices),
        };
        let choices = choices.iter().map(|(key, label)| Choice {
            value: (*key).to_owned(),
            label: words(&format!("choice-{}-{key}", setting.key), label),
            chosen: *key == value,
        });
        Field {
            key: setting.key.to_owned(),
            label: words(setting.key, setting.label),
            help: help(&setting),
            kind,
            choices: choices.collect(),
            value: match setting.kind {
                Kind::InvertedSwitch => (value != "true").to_string(),
                _ => value,
            },
            fixed: fixed.is_some(),
            error: remarks.errors.get(setting.key).cloned(),
            note: remarks.notes.get(setting.key).cloned(),
        }
    };
    let (folded, fields) =
        layout::settings_in(section).map(field).partition(|field| layout::is_folded(&field.key));
    let statuses = status::of(state, section.as_slice());
    let mut page = SettingsPage { section, statuses, fields, folded, ..empty_page(state, headers) };
    match section {
        // The page must also open with a damaged database.
        Some(SettingsSection::Storage) => {
            page.folders = crate::imported_folders::rows(state).unwrap_or_default();
            page.storage = storage::rows(state).await.unwrap_or_default();
            page.cleanup = state.cleaner.cleanup.rules().map(cleanup_form).unwrap_or_default();
        }
        Some(SettingsSection::Sites) => page.sites.rows = sites::rows(state),
        Some(SettingsSection::Backup) => {
            page.backup.has_friends = !state.groups.fellows().is_empty();
            page.backup.is_stored =
                matches!(state.peer_backups.left(), Ok(Some(sent)) if !sent.with.is_empty());
        }
        _ => {}
    }
    page
}

fn empty_page(state: &AppState, headers: &HeaderMap) -> SettingsPage {
    let waiting = state.config.waiting().map_err(ApiError::from);
    SettingsPage {
        frame: page_frame(state, headers),
        file: state.config.data_dir.join("config.toml").display().to_string(),
        error: waiting.as_ref().err().map(ApiError::said),
        waiting: waiting.map(|keys| labels(&keys)).unwrap_or_default(),
        ..SettingsPage::default()
    }
}

/// The submitted values in the form of the configuration file.
fn shown(new: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let one = |(key, text): (&String, &String)| {
        let unless = settings::setting(key).is_some_and(|setting| setting.kind == Kind::InvertedSwitch);
        (key.clone(), if unless { (text != "true").to_string() } else { text.clone() })
    };
    new.iter().map(one).collect()
}

/// The names of settings on the page. Settings that are not on the page have their key.
fn labels(keys: &[&str]) -> String {
    let label =
        |key: &&str| settings::setting(key).map_or((*key).to_owned(), |known| words(key, known.label));
    keys.iter().map(label).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use horahora_http::setting_names::key;
    use horahora_web::tr_find;

    use super::*;

    #[test]
    fn every_setting_has_texts_in_the_locale_files() {
        for setting in settings::all() {
            for name in [setting.key.to_owned(), format!("{}-help", setting.key)] {
                assert!(tr_find(&key(&name)).is_some(), "{name}");
            }
            if !matches!(setting.kind, Kind::Switch | Kind::InvertedSwitch | Kind::One(Notation::Text)) {
                assert!(!expected(&setting).is_empty(), "{}", setting.key);
            }
        }
        assert_eq!(words("name", "another name"), "Name");
        assert_eq!(words("choice-hardware-qsv", "Quick Sync (Intel)"), "Quick Sync (Intel)");
    }
}
