//! Puts the input of a refused form back into its page, and brings the reason into view.

use html_escape::encode_text;

use crate::forms::markup::{Changes, Field, Form, Kind, Page, Tag};

/// The page from which the form came, with its input and the reason. None if the page no longer has the form.
pub(super) fn with_reason(html: &str, path: &str, fields: &[Field], reason: &str) -> Option<String> {
    let page = Page::parse(html);
    let form = page.sender(path, fields)?;
    let mut changes = Changes::default();
    fill(&mut changes, form, fields);
    // Only a click opens a dialog.
    let position = form.dialog.unwrap_or(form.tag.span.end);
    let reason = encode_text(reason);
    let note = format!(r#"<p class="refusal note bad" role="alert" tabindex="-1" autofocus>{reason}</p>"#);
    changes.replace(position..position, note);
    Some(changes.apply(html))
}

/// The page with which a handler has refused the form, with its input.
pub(super) fn own(html: &str, path: &str, fields: &[Field]) -> String {
    let (page, mut changes) = (Page::parse(html), Changes::default());
    if let Some(form) = page.sender(path, fields) {
        fill(&mut changes, form, fields);
    }
    if let Some((alert, folds)) = page.alert.as_ref().filter(|_| !page.has_autofocus) {
        changes.set(alert, &[("tabindex", Some("-1")), ("autofocus", Some(""))]);
        open(&mut changes, folds);
    }
    changes.apply(html)
}

fn fill(changes: &mut Changes, form: &Form, fields: &[Field]) {
    open(changes, &form.folds);
    // Updates of the page leave this form alone.
    changes.set(&form.tag, &[("data-refused", Some(""))]);
    for control in form.controls.iter().filter(|control| !control.is_secret()) {
        let mut values = fields.iter().filter(|(name, _)| *name == control.name).map(|(_, value)| value);
        match control.kind {
            Kind::Checkbox | Kind::Radio | Kind::Option => {
                let attribute = if control.kind == Kind::Option { "selected" } else { "checked" };
                let is_on = values.any(|value| *value == control.value);
                changes.set(&control.tag, &[(attribute, is_on.then_some(""))]);
            }
            Kind::Text => {
                if let Some(value) = values.next() {
                    changes.set(&control.tag, &[("value", Some(value.as_str()))]);
                }
            }
            Kind::TextArea => {
                if let Some(value) = values.next() {
                    // Browsers drop the first line break.
                    changes
                        .replace(control.tag.span.end..control.text_end, format!("\n{}", encode_text(value)));
                }
            }
            Kind::Hidden | Kind::Password | Kind::Button => {}
        }
    }
}

fn open(changes: &mut Changes, folds: &[Tag]) {
    for fold in folds {
        changes.set(fold, &[("open", Some(""))]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_refused_form_opens_with_its_input_and_without_its_secrets() {
        let form = |id: u32| {
            format!(
                r#"<details><form action="/a#b" method="post" id="f{id}"><input type="hidden" name="id" value="{id}">
                <textarea name="text">old</textarea><input type="password" name="password"><input name="key" data-secret>
                <input type="checkbox" name="box" checked></form></details><input name="title" form="f{id}">"#
            )
        };
        let fields = [
            ("id", "2"),
            ("text", "</textarea>"),
            ("password", "swordfish"),
            ("key", "swordfish"),
            ("title", "\"><b>"),
        ];
        let fields = fields.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let html = with_reason(&format!("{}{}", form(1), form(2)), "/a", &fields, "<Why>").unwrap();
        assert!(html.starts_with(&form(1)) && html.contains("<details open=\"\">"), "{html}");
        assert!(html.contains("autofocus>&lt;Why&gt;</p>") && !html.contains("swordfish"), "{html}");
        let page = Page::parse(&html);
        let sent = page.forms[1].controls.iter().filter(|control| control.is_on);
        let values: Vec<_> = sent.map(|control| control.value.as_str()).collect();
        assert_eq!(values, ["2", "</textarea>", "", "", "\"><b>"]);
        assert_eq!(with_reason(&form(1), "/a", &fields, "Why"), None);
    }

    #[test]
    fn a_form_that_has_lost_a_box_keeps_the_other_input_but_gets_none_of_another_button() {
        let html = r#"<form action="/a" method="post"><input name="text"><button name="do" value="save"></button></form>"#;
        let refill = |name: &str, value: &str| {
            let fields = [("text", "typed"), ("box", "on"), (name, value)];
            with_reason(html, "/a", &fields.map(|(name, value)| (name.to_owned(), value.to_owned())), "Why")
        };
        assert!(refill("do", "save").unwrap().contains("typed"));
        assert_eq!([refill("do", "remove"), refill("undo", "yes")], [None, None]);
    }
}
