//! Finds the forms in a rendered page, and changes parts of its source.

use std::{collections::BTreeMap, ops::Range};

use html_escape::encode_double_quoted_attribute;
use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};

const FORM_END: &str = "</form>";

/// A name and its value.
pub(super) type Field = (String, String);

#[derive(Debug, Default)]
pub(super) struct Page {
    /// The forms that change something.
    pub(super) forms: Vec<Form>,
    /// The first error message, with the `<details>` around it.
    pub(super) alert: Option<(Tag, Vec<Tag>)>,
    pub(super) has_autofocus: bool,
}

#[derive(Debug)]
pub(super) struct Form {
    pub(super) tag: Tag,
    /// Position of `</form>`.
    pub(super) end: usize,
    pub(super) controls: Vec<Control>,
    /// The controls with the stored values, if the form may show others.
    pub(super) stored: Option<Vec<Control>>,
    /// The `<details>` around the form.
    pub(super) folds: Vec<Tag>,
    /// Position of the `<dialog>` around the form.
    pub(super) dialog: Option<usize>,
}

/// A field, a button, or one option of a `<select>`.
#[derive(Debug, Clone)]
pub(super) struct Control {
    pub(super) tag: Tag,
    pub(super) kind: Kind,
    pub(super) name: String,
    pub(super) value: String,
    /// Whether a browser sends the value, unless the user changes the form.
    pub(super) is_on: bool,
    /// The text of a button or a text area.
    pub(super) text: String,
    /// Position of the end tag of a text area.
    pub(super) text_end: usize,
    /// The index of the form around it, and the ID of the form that it names instead.
    owner: (Option<usize>, Option<String>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Hidden,
    Password,
    Text,
    TextArea,
    Checkbox,
    Radio,
    Option,
    Button,
}

#[derive(Debug, Clone)]
pub(super) struct Tag {
    name: String,
    attributes: BTreeMap<String, String>,
    pub(super) span: Range<usize>,
}

/// Replacements by the start and end of the source that they replace.
#[derive(Debug, Default)]
pub(super) struct Changes(BTreeMap<(usize, usize), String>);

impl Page {
    pub(super) fn parse(html: &str) -> Self {
        let mut reader = Reader::default();
        reader.read(html, 0..html.len());
        reader.finish()
    }

    /// Finds the forms and their controls, but nothing around them. Parsing all of a page takes longer than rendering it.
    pub(super) fn parse_forms(html: &str) -> Self {
        // A control can name a form that is elsewhere.
        if html.contains(" form=\"") {
            return Self::parse(html);
        }
        let mut reader = Reader::default();
        // Templates escape this character in texts and attributes.
        for (start, _) in html.match_indices("<form") {
            let end = html[start..].find(FORM_END).map_or(html.len(), |at| start + at + FORM_END.len());
            reader.read(html, start..end);
        }
        reader.finish()
    }

    /// The form that edits stored values through this path.
    pub(super) fn editing_form(&self, path: &str, subject: &str) -> Option<&Form> {
        self.forms
            .iter()
            .find(|form| form.edits().is_some() && form.action() == path && form.subject() == subject)
    }

    /// The form that can send these fields to this path, or else one that has only lost some of them since.
    pub(super) fn sender(&self, path: &str, fields: &[Field]) -> Option<&Form> {
        let forms = || self.forms.iter().filter(|form| form.sends_to(path));
        let complete = forms().find(|form| fields.iter().all(|field| form.can_send(field)));
        complete.or_else(|| forms().find(|form| form.can_send_rest(fields)))
    }
}

impl Form {
    pub(super) fn action(&self) -> &str {
        path_of(self.tag.get("action").unwrap_or_default())
    }

    /// The address of the page on which this form has the stored values, if it edits them.
    pub(super) fn edits(&self) -> Option<&str> {
        self.tag.get("data-edits")
    }

    /// Distinguishes the forms of a page that edit stored values through the same path.
    pub(super) fn subject(&self) -> &str {
        self.tag.get("data-subject").unwrap_or_default()
    }

    fn sends_to(&self, path: &str) -> bool {
        let mut others = self.controls.iter().filter_map(|control| control.tag.get("formaction"));
        self.action() == path || others.any(|address| path_of(address) == path)
    }

    fn can_send(&self, field: &Field) -> bool {
        self.controls.iter().any(|control| control.can_send(field))
    }

    /// Whether the form has the clicked button, and can send the fields whose names it still has.
    fn can_send_rest(&self, fields: &[Field]) -> bool {
        let is_known = |(name, _): &&Field| self.controls.iter().any(|control| control.name == *name);
        let rest: Vec<_> = fields.iter().filter(is_known).collect();
        let mut buttons = self.controls.iter().filter(|control| control.kind == Kind::Button);
        !rest.is_empty()
            && rest.iter().all(|field| self.can_send(field))
            && buttons.any(|button| button.name.is_empty() || rest.iter().any(|field| button.can_send(field)))
    }
}

impl Control {
    /// Whether the value must not appear in a page.
    pub(super) fn is_secret(&self) -> bool {
        self.kind == Kind::Password || self.tag.has("data-secret")
    }

    fn can_send(&self, (name, value): &Field) -> bool {
        *name == self.name
            && (matches!(self.kind, Kind::Password | Kind::Text | Kind::TextArea) || *value == self.value)
    }
}

impl Tag {
    /// `offset` is the position at which the tokenizer began.
    fn of(tag: &StartTag<usize>, offset: usize) -> Self {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let attributes = tag.attributes.iter().map(|(name, value)| (text(&name.0), text(&value.value.0)));
        Self {
            name: text(&tag.name.0),
            attributes: attributes.collect(),
            span: offset + tag.span.start..offset + tag.span.end,
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(String::as_str)
    }

    fn has(&self, name: &str) -> bool {
        self.attributes.contains_key(name)
    }
}

impl Changes {
    pub(super) fn replace(&mut self, span: Range<usize>, html: String) {
        self.0.insert((span.start, span.end), html);
    }

    /// Sets attributes of a tag, and removes those without a value.
    pub(super) fn set(&mut self, tag: &Tag, changed: &[(&str, Option<&str>)]) {
        let mut attributes: BTreeMap<_, _> =
            tag.attributes.iter().map(|(name, value)| (name.as_str(), Some(value.as_str()))).collect();
        attributes.extend(changed.iter().copied());
        let attributes = attributes.into_iter().filter_map(|(name, value)| {
            Some(format!(" {name}=\"{}\"", encode_double_quoted_attribute(value?)))
        });
        self.replace(tag.span.clone(), format!("<{}{}>", tag.name, attributes.collect::<String>()));
    }

    pub(super) fn apply(self, html: &str) -> String {
        let (mut changed, mut done) = (String::with_capacity(html.len()), 0);
        for ((start, end), new) in self.0 {
            changed.push_str(html.get(done..start).unwrap_or_default());
            changed.push_str(&new);
            done = end;
        }
        changed + html.get(done..).unwrap_or_default()
    }
}

/// The elements that are open at a position of the page.
#[derive(Default)]
struct Reader {
    page: Page,
    controls: Vec<Control>,
    folds: Vec<Tag>,
    dialog: Option<usize>,
    form: Option<usize>,
    /// With the index of its first option.
    select: Option<(Tag, usize)>,
    /// Whether text belongs to the last control.
    is_in_control: bool,
}

impl Reader {
    fn read(&mut self, html: &str, part: Range<usize>) {
        let (mut emitter, offset) = (DefaultEmitter::<usize>::new_with_span(), part.start);
        emitter.naively_switch_states(true);
        for token in Tokenizer::new_with_emitter(&html[part], emitter).flatten() {
            match token {
                Token::StartTag(tag) => self.start(Tag::of(&tag, offset)),
                Token::EndTag(tag) => self.end(&tag.name, offset + tag.span.start),
                Token::String(text) => self.text(&text.value),
                _ => {}
            }
        }
    }

    fn start(&mut self, tag: Tag) {
        self.page.has_autofocus |= tag.has("autofocus");
        if tag.get("role") == Some("alert") && self.page.alert.is_none() {
            self.page.alert = Some((tag.clone(), self.folds.clone()));
        }
        let kind = match (tag.name.as_str(), tag.get("type").unwrap_or_default()) {
            ("input", "hidden") => Kind::Hidden,
            ("input", "password") => Kind::Password,
            ("input", "checkbox") => Kind::Checkbox,
            ("input", "radio") => Kind::Radio,
            ("input", _) => Kind::Text,
            ("textarea", _) => Kind::TextArea,
            ("option", _) => Kind::Option,
            ("button", "" | "submit") => Kind::Button,
            _ => return self.start_other(tag),
        };
        let named = self.select.as_ref().map_or(&tag, |(select, _)| select);
        if named.has("disabled") {
            return;
        }
        let name = named.get("name").unwrap_or_default().to_owned();
        let owner = (self.form, named.get("form").map(str::to_owned));
        let (is_on, default) = match kind {
            Kind::Checkbox | Kind::Radio => (tag.has("checked"), "on"),
            Kind::Option => (tag.has("selected"), ""),
            _ => (kind != Kind::Button, ""),
        };
        let value = tag.get("value").unwrap_or(default).to_owned();
        let text_end = tag.span.end;
        self.is_in_control = matches!(kind, Kind::TextArea | Kind::Button);
        self.controls.push(Control { tag, kind, name, value, is_on, text: String::new(), text_end, owner });
    }

    fn start_other(&mut self, tag: Tag) {
        match tag.name.as_str() {
            "details" => self.folds.push(tag),
            "dialog" => self.dialog = Some(tag.span.start),
            "select" => self.select = Some((tag, self.controls.len())),
            "form" if tag.get("method") == Some("post") => {
                self.form = Some(self.page.forms.len());
                let (end, folds, dialog) = (tag.span.end, self.folds.clone(), self.dialog);
                self.page.forms.push(Form { tag, end, controls: Vec::new(), stored: None, folds, dialog });
            }
            _ => {}
        }
    }

    fn text(&mut self, text: &[u8]) {
        if self.is_in_control
            && let Some(control) = self.controls.last_mut()
        {
            control.text.push_str(&String::from_utf8_lossy(text));
        }
    }

    fn end(&mut self, name: &[u8], position: usize) {
        match name {
            b"details" => self.folds.truncate(self.folds.len().saturating_sub(1)),
            b"dialog" => self.dialog = None,
            b"button" => self.is_in_control = false,
            b"textarea" => {
                if std::mem::take(&mut self.is_in_control)
                    && let Some(control) = self.controls.last_mut()
                {
                    // Browsers drop a line break after the start tag.
                    control.value = control.text.strip_prefix('\n').unwrap_or(&control.text).to_owned();
                    control.text_end = position;
                }
            }
            b"select" => {
                let first = self.select.take().map_or(self.controls.len(), |(_, first)| first);
                if let Some((first, others)) = self.controls[first..].split_first_mut() {
                    first.is_on = others.iter().all(|option| !option.is_on);
                }
            }
            b"form" => {
                if let Some(index) = self.form.take() {
                    self.page.forms[index].end = position;
                }
            }
            _ => {}
        }
    }

    fn finish(mut self) -> Page {
        for control in self.controls {
            let owner = match &control.owner {
                (_, Some(id)) => {
                    self.page.forms.iter().position(|form| form.tag.get("id") == Some(id.as_str()))
                }
                (around, None) => *around,
            };
            if let Some(index) = owner {
                self.page.forms[index].controls.push(control);
            }
        }
        self.page
    }
}

fn path_of(address: &str) -> &str {
    address.split(['?', '#']).next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_alone_have_the_same_controls_and_positions() {
        let forms = r#"<p>弹幕</p><form action="/search"><input name="q"></form>
            <form method="post" action="/a"><textarea name="t">x</textarea><button>Send</button></form>
            <input name="free"><form method="post" id="b"><input name="n" value="1"></form>"#;
        for html in [forms.to_owned(), format!(r#"{forms}<input name="far" form="b">"#)] {
            let [whole, alone] = [Page::parse(&html), Page::parse_forms(&html)];
            assert_eq!(whole.forms.len(), 2);
            assert_eq!(format!("{:?}", alone.forms), format!("{:?}", whole.forms));
        }
    }
}
