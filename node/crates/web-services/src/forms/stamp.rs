//! The two fields that each form gets. They grant nothing, so they need no signature.

use std::collections::BTreeSet;

use axum::http::Uri;
use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use horahora_system::clock;
use serde::{Deserialize, Serialize};
use url::form_urlencoded::{self, Serializer};

use crate::{
    auth::client::local,
    forms::{
        changes,
        files::Start,
        markup::{Changes, Field, Form, Page},
    },
};

/// A random value that tells a repeat from the same input on a later page. Scripts renew it after each success.
const ONCE: &str = "_once";
const STAMP: &str = "_form";
const CONFIRMED: &str = "_confirmed";
const LOGIN_LINK: &str = r#"href="/login""#;

/// The facts about a form that its fields do not show.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Stamp {
    pub(super) source: Source,
    pub(super) account: Option<String>,
    pub(super) edits: Option<Edits>,
    questions: Vec<Question>,
    /// The names of the fields with passwords or with `data-secret`.
    secrets: Vec<String>,
    /// The names of the fields for files, and whether each takes several.
    pub(super) file_fields: Vec<(String, bool)>,
}

/// Where the page of a form can be found again.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Source {
    Address(String),
    /// The answer to the submission with this ID.
    Answer(String),
    Unknown,
}

/// The stored values at the time of a form with `data-edits`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Edits {
    pub(super) address: String,
    #[serde(default)]
    pub(super) subject: String,
    /// The random value with which the page was rendered.
    pub(super) page: String,
    pub(super) shown: BTreeSet<String>,
}

/// A button with `data-question`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Question {
    button: Field,
    pub(super) label: String,
    pub(super) text: String,
}

/// A stamped form as a browser has sent it.
#[derive(Debug)]
pub(super) struct Submission {
    pub(super) stamp: Stamp,
    /// The fields for the handler.
    pub(super) fields: Vec<Field>,
    /// The same with those of the stamp.
    all: Vec<Field>,
    /// The digest of the files, if the form has a field for them.
    pub(super) files: Option<String>,
}

impl Source {
    /// A fragment belongs to the page at the same address.
    pub(super) fn of(uri: &Uri) -> Self {
        let parts = uri.query().unwrap_or_default().split('&');
        let query: Vec<_> = parts.filter(|part| !part.is_empty() && !part.starts_with("fragment=")).collect();
        let mark = if query.is_empty() { "" } else { "?" };
        Self::Address(format!("{}{mark}{}", uri.path(), query.join("&")))
    }

    pub(super) fn address(&self) -> Option<&str> {
        match self {
            Self::Address(address) => Some(local(Some(address))),
            Self::Answer(_) | Self::Unknown => None,
        }
    }
}

impl Submission {
    /// None without a stamp.
    pub(super) fn parse(body: &[u8]) -> Option<Self> {
        let all: Vec<Field> = form_urlencoded::parse(body).into_owned().collect();
        let (_, stamp) = all.iter().find(|(name, _)| name == STAMP)?;
        let stamp = serde_json::from_slice(&BASE64URL_NOPAD.decode(stamp.as_bytes()).ok()?).ok()?;
        let fields = all.iter().filter(|(name, _)| ![ONCE, STAMP, CONFIRMED].contains(&name.as_str()));
        Some(Self { stamp, fields: fields.cloned().collect(), all, files: None })
    }

    /// Adds the body to a stamp that came in the address.
    pub(super) fn with_files(mut self, Start { fields, files }: Start) -> Self {
        self.all.extend(fields.iter().cloned());
        Self { fields, files: Some(files), ..self }
    }

    /// Equal for a form and its repeat, although a script orders the fields and ends their lines differently, and an update
    /// of the page renews the stamp.
    pub(super) fn id(&self, uri: &Uri) -> String {
        let input = self.all.iter().filter(|(name, _)| ![STAMP, CONFIRMED].contains(&name.as_str()));
        let input: BTreeSet<_> = input.map(|(name, value)| (name, value.replace("\r\n", "\n"))).collect();
        digest(&(uri.to_string(), input, &self.files))
    }

    /// The question of the clicked button, until the user has confirmed it.
    pub(super) fn open_question(&self) -> Option<&Question> {
        let is_clicked = |button: &Field| button.0.is_empty() || self.fields.contains(button);
        let question = self.stamp.questions.iter().find(|question| is_clicked(&question.button));
        question.filter(|_| self.all.iter().all(|(name, _)| name != CONFIRMED))
    }

    pub(super) fn confirmed(&self) -> Vec<Field> {
        let mut fields = self.without_secrets();
        fields.push((CONFIRMED.to_owned(), "yes".to_owned()));
        fields
    }

    /// All fields. Secret ones are empty, because handlers expect their names.
    pub(super) fn without_secrets(&self) -> Vec<Field> {
        let public = |(name, value): &Field| {
            (name.clone(), if self.stamp.secrets.contains(name) { String::new() } else { value.clone() })
        };
        // A form with files has its stamp in its address.
        let fields = if self.files.is_some() { &self.fields } else { &self.all };
        fields.iter().map(public).collect()
    }
}

/// Whether a page has a form besides that for the language. This is much faster than parsing it.
pub(super) fn has_forms(html: &str) -> bool {
    html.matches(r#"method="post""#).count() > html.matches(r#"action="/language" method="post""#).count()
}

/// Stamps the forms of a page, and lets its Log in links return to it.
pub(super) fn add(html: &str, page: &Page, source: &Source, account: Option<&str>) -> String {
    let (mut changes, once) = (Changes::default(), HEXLOWER.encode(&clock::random::<16>()));
    for form in page.forms.iter().filter(|form| needs_stamp(form)) {
        let stamp = BASE64URL_NOPAD.encode(&json(&stamp_of(form, source, account, &once)));
        if form.tag.get("enctype").is_some() {
            // Handlers read these bodies as they arrive, so nothing can remove a field from them.
            let action = format!("{}?{ONCE}={once}&{STAMP}={stamp}", form.action());
            changes.set(&form.tag, &[("action", Some(action.as_str()))]);
        } else {
            let fields = [(ONCE, &once), (STAMP, &stamp)]
                .map(|(name, value)| format!(r#"<input type="hidden" name="{name}" value="{value}">"#));
            changes.replace(form.end..form.end, fields.concat());
        }
    }
    let is_destination = |address: &&str| {
        *address != "/" && !["/login", "/sign-up"].iter().any(|path| address.starts_with(path))
    };
    if let Some(address) = source.address().filter(is_destination) {
        let href = format!("/login?{}", encode(&[("next".to_owned(), address.to_owned())]));
        // A user's text can have the same characters, but not inside a tag.
        let is_in_tag = |at: &usize| html[..*at].rfind('<') > html[..*at].rfind('>');
        for at in html.match_indices(LOGIN_LINK).map(|(at, _)| at).filter(is_in_tag) {
            changes.replace(at..at + LOGIN_LINK.len(), format!(r#"href="{href}""#));
        }
    }
    changes.apply(html)
}

pub(super) fn encode(fields: &[Field]) -> String {
    Serializer::new(String::new()).extend_pairs(fields).finish()
}

/// A hash of 128 bits.
pub(super) fn digest(value: &impl Serialize) -> String {
    BASE64URL_NOPAD.encode(&blake3::hash(&json(value)).as_bytes()[..16])
}

/// A change of the language can be repeated, and is part of every page.
fn needs_stamp(form: &Form) -> bool {
    form.action() != "/language" && form.controls.iter().all(|control| control.name != STAMP)
}

fn stamp_of(form: &Form, source: &Source, account: Option<&str>, once: &str) -> Stamp {
    let questions = form.controls.iter().filter_map(|control| {
        Some(Question {
            text: control.tag.get("data-question")?.to_owned(),
            button: (control.name.clone(), control.value.clone()),
            label: control.text.split_whitespace().collect::<Vec<_>>().join(" "),
        })
    });
    let secrets = form.controls.iter().filter(|control| control.is_secret());
    let sends_files = form.tag.get("enctype").is_some();
    let files = form.controls.iter().filter(|control| sends_files && control.tag.get("type") == Some("file"));
    Stamp {
        source: source.clone(),
        account: account.map(str::to_owned),
        edits: form.edits().map(|address| Edits {
            address: address.to_owned(),
            subject: form.subject().to_owned(),
            page: once.to_owned(),
            shown: changes::shown(form.stored.as_ref().unwrap_or(&form.controls)),
        }),
        questions: questions.collect(),
        secrets: secrets.map(|control| control.name.clone()).collect(),
        file_fields: files
            .map(|control| (control.name.clone(), control.tag.get("multiple").is_some()))
            .collect(),
    }
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("texts and their lists are valid JSON")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_with_only_the_language_form_gets_its_login_link_and_keeps_its_text() {
        let rest = r#"<p>href="/login"</p><form action="/language" method="post"></form>"#;
        let html = format!(r#"<a href="/login">Log in</a>{rest}"#);
        assert!(!has_forms(&html) && has_forms(&format!(r#"{html}<form method="post"></form>"#)));
        let html = add(&html, &Page::default(), &Source::Address("/a".to_owned()), None);
        assert_eq!(html, format!(r#"<a href="/login?next=%2Fa">Log in</a>{rest}"#));
    }

    #[test]
    fn only_the_marked_button_asks_and_no_secret_is_carried_on() {
        let html = r#"<a href="/login">Log in</a><form action="/a" method="post"><input type="password" name="p">
            <button name="do" value="keep">Keep</button>
            <button name="do" value="remove" data-question="Ada is lost.">Remove <b>Ada</b></button></form>"#;
        let source = Source::of(&Uri::from_static("/watch/a?fragment=live&t=5"));
        let html = add(html, &Page::parse(html), &source, None);
        assert!(html.starts_with(r#"<a href="/login?next=%2Fwatch%2Fa%3Ft%3D5">"#), "{html}");
        let page = Page::parse(&html);
        let stamp = &page.forms[0].controls.last().unwrap().value;
        let click =
            |value: &str| Submission::parse(format!("p=secret&do={value}&_form={stamp}").as_bytes()).unwrap();
        assert!(click("keep").open_question().is_none());
        let sent = click("remove");
        assert_eq!(sent.open_question().unwrap().label, "Remove Ada");
        let confirmed = Submission::parse(encode(&sent.confirmed()).as_bytes()).unwrap();
        assert!(confirmed.open_question().is_none());
        assert_eq!(encode(&confirmed.fields), "p=&do=remove");
        let repeat = Submission::parse(format!("_form={stamp}&do=remove&p=secret").as_bytes()).unwrap();
        let id = |sent: &Submission| sent.id(&Uri::from_static("/a"));
        assert!(id(&repeat) == id(&sent) && id(&click("keep")) != id(&sent));
    }
}
