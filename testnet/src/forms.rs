//! Reads the forms of a page and sends them like a browser without scripts, so that a step gets the page's own defaults.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use reqwest::{Method, RequestBuilder, header};
use url::form_urlencoded::Serializer;

use crate::cluster::{Node, deadline};

/// The session of a user.
#[derive(Debug, Default)]
pub struct Browser {
    cookie: String,
}

#[derive(Debug)]
pub struct Page {
    /// The address after all redirects.
    pub address: String,
    pub html: String,
}

/// A button with the state of its form.
#[derive(Debug, Clone, Default)]
pub struct Button {
    pub action: String,
    /// The names and values that a click sends.
    pub fields: Vec<(String, String)>,
    /// The names of the controls, each with an option's value, or with none for typed text.
    controls: Vec<(String, Option<String>)>,
    /// The names of the fields for typed text, except secrets.
    pub texts: Vec<String>,
    /// The names of the fields with passwords or with `data-secret`.
    pub secrets: Vec<String>,
    /// The names of the fields for files.
    pub files: Vec<String>,
    pub sends_files: bool,
    /// The attributes of the button itself.
    pub attributes: BTreeMap<String, String>,
}

type Attributes = BTreeMap<String, String>;

impl Browser {
    pub async fn open(&mut self, node: &Node, path: &str) -> Result<Page> {
        self.follow(node, path, node.http_request(Method::GET, path)).await
    }

    pub async fn click(&mut self, node: &Node, button: &Button) -> Result<Page> {
        let request = node
            .http_request(Method::POST, &button.action)
            .header(header::ORIGIN, node.url(""))
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        let body = Serializer::new(String::new()).extend_pairs(&button.fields).finish();
        self.follow(node, &button.action, request.body(body)).await
    }

    async fn follow(&mut self, node: &Node, path: &str, mut request: RequestBuilder) -> Result<Page> {
        let mut address = path.to_owned();
        loop {
            let sent = request.header(header::COOKIE, &self.cookie).header(header::ACCEPT, "text/html");
            let response = sent.timeout(deadline()).send().await?;
            let value = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
            if let Some((cookie, _)) = value(header::SET_COOKIE).and_then(|cookie| cookie.split_once(';')) {
                cookie.clone_into(&mut self.cookie);
            }
            let status = response.status();
            let Some(next) = value(header::LOCATION).filter(|_| status.is_redirection()) else {
                let page = Page { address, html: response.text().await? };
                ensure!(status.is_success(), "{} returned {status}: {}", page.address, page.text());
                return Ok(page);
            };
            address = next.to_owned();
            request = node.http_request(Method::GET, &address);
        }
    }
}

impl Page {
    /// The first button whose click sends all these parts: ends of its address, or fields such as `do=show`.
    pub fn button(&self, parts: &[&str]) -> Result<Button> {
        let found = self.buttons().into_iter().find(|button| parts.iter().all(|part| button.sends(part)));
        found.with_context(|| format!("{} has no button for {parts:?}: {}", self.address, self.text()))
    }

    /// The source between the first `start` and the next `end`.
    pub fn between(&self, start: &str, end: &str) -> Result<&str> {
        let found = self.html.split_once(start).and_then(|(_, rest)| rest.split_once(end));
        Ok(found.with_context(|| format!("{} has no {start}: {}", self.address, self.text()))?.0)
    }

    /// The start of the main text, for messages.
    pub fn text(&self) -> String {
        let main = self.html.split_once("<main").map_or(&*self.html, |(_, main)| main);
        words(main).take(120).collect::<Vec<_>>().join(" ")
    }

    pub fn buttons(&self) -> Vec<Button> {
        let forms = self.html.split("<form").skip(1).filter_map(|rest| rest.split_once("</form>"));
        forms.flat_map(|(form, _)| buttons_of(&format!("form{form}"))).collect()
    }
}

impl Button {
    /// Types a text or chooses an option.
    pub fn with(mut self, name: &str, value: &str) -> Result<Self> {
        let accepts = |option: &Option<String>| option.as_ref().is_none_or(|option| option == value);
        let is_offered = self.controls.iter().any(|(control, option)| control == name && accepts(option));
        ensure!(is_offered, "the form for {} does not offer {name}={value}", self.action);
        self.fields.retain(|(field, _)| field != name);
        self.fields.push((name.to_owned(), value.to_owned()));
        Ok(self)
    }

    /// Unticks a box.
    #[must_use]
    pub fn without(mut self, name: &str) -> Self {
        self.fields.retain(|(field, _)| field != name);
        self
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|(field, _)| field == name).map(|(_, value)| value.as_str())
    }

    fn sends(&self, part: &str) -> bool {
        match part.split_once('=') {
            Some((name, value)) => self.value(name) == Some(value) || self.action.contains(part),
            None => self.action.split('?').next().is_some_and(|path| path.ends_with(part)),
        }
    }
}

/// The words outside the tags. The source begins inside a tag.
pub(crate) fn words(html: &str) -> impl Iterator<Item = &str> {
    html.split('<').filter_map(|part| part.split_once('>')).flat_map(|(_, text)| text.split_whitespace())
}

fn buttons_of(html: &str) -> Vec<Button> {
    let mut form = Button::default();
    let mut buttons = Vec::new();
    let mut select = String::new();
    for (tag, attributes) in html.split('<').filter_map(|part| Some(parse_tag(part.split_once('>')?.0))) {
        let get = |name: &str| attributes.get(name).cloned().unwrap_or_default();
        let name = get("name");
        match (tag, get("type").as_str()) {
            ("form", _) if get("method") != "post" => return Vec::new(),
            ("form", _) => {
                form.action = get("action");
                form.sends_files = attributes.contains_key("enctype");
            }
            _ if attributes.contains_key("disabled") => {}
            ("button", "" | "submit") => buttons.push(attributes),
            ("select", _) => select = name,
            ("option", _) => {
                form.controls.push((select.clone(), Some(get("value"))));
                if attributes.contains_key("selected") || form.value(&select).is_none() {
                    form.fields.retain(|(field, _)| *field != select);
                    form.fields.push((select.clone(), get("value")));
                }
            }
            ("input", "radio" | "checkbox") => {
                form.controls.push((name.clone(), Some(get("value"))));
                form.fields.extend(attributes.contains_key("checked").then(|| (name, get("value"))));
            }
            ("input", "file") => form.files.push(name),
            ("input" | "textarea", kind) => {
                match kind {
                    "hidden" => {}
                    _ if kind == "password" || attributes.contains_key("data-secret") => {
                        form.secrets.push(name.clone())
                    }
                    _ if name.is_empty() => {}
                    _ => form.texts.push(name.clone()),
                }
                form.controls.push((name.clone(), None));
                form.fields.push((name, get("value")));
            }
            _ => {}
        }
    }
    let with_form = |mut button: Attributes| {
        let mut form = Button { attributes: button.clone(), ..form.clone() };
        form.action = button.remove("formaction").unwrap_or(form.action);
        form.fields.extend(button.remove("name").zip(button.remove("value")));
        form
    };
    buttons.into_iter().map(with_form).collect()
}

/// The templates put all values in double quotes, and escape the quotes in them.
fn parse_tag(source: &str) -> (&str, Attributes) {
    let (tag, rest) = source.split_once(char::is_whitespace).unwrap_or((source, ""));
    let mut attributes = Attributes::new();
    let mut parts = rest.split('"');
    while let Some(names) = parts.next() {
        for name in names.split_whitespace() {
            let value = if name.ends_with('=') { parts.next().unwrap_or_default() } else { "" };
            attributes.insert(
                name.trim_end_matches('=').to_owned(),
                value.replace("&#38;", "&").replace("&amp;", "&"),
            );
        }
    }
    (tag, attributes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_click_sends_the_defaults_of_its_form() {
        let html = r#"<form action="/a" method="post"><input type="radio" name="r" value="1">
            <input type="radio" name="r" value="2" checked><input type="checkbox" name="c" value="1">
            <select name="s"><option value="1">1</option><option value="7" selected>7</option></select>
            <button name="do" value="go">Go</button><button formaction="/a?all=true">All</button></form>"#;
        let page = Page { address: String::new(), html: html.to_owned() };
        let go = page.button(&["/a", "do=go"]).unwrap();
        assert_eq!(["r", "c", "s"].map(|name| go.value(name)), [Some("2"), None, Some("7")]);
        assert_eq!(page.button(&["all=true"]).unwrap().value("do"), None);
        assert!(go.clone().with("r", "1").is_ok() && go.with("r", "3").is_err());
    }
}
