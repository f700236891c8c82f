//! Tells the fields that a user changed from those that only repeat what the page showed.

use std::{collections::BTreeSet, num::NonZeroUsize};

use lru::LruCache;
use parking_lot::Mutex;

use crate::forms::{
    markup::{Control, Field, Form, Kind},
    stamp::{Edits, digest},
};

/// A page sends its form again within minutes, in which even a busy node has fewer pages that save settings.
const MAX_PAGES: NonZeroUsize = NonZeroUsize::new(1024).expect("it is not zero");

/// The controls that the latest pages have sent changed. After Back, a page still has the stamp with its first values, so
/// the return to such a value would look like no change.
#[derive(Debug)]
pub(super) struct Touched(Mutex<LruCache<String, BTreeSet<String>>>);

impl Default for Touched {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(MAX_PAGES)))
    }
}

impl Touched {
    /// The submitted fields, in which the stored values replace those that the user has never changed on this page.
    pub(super) fn merge(&self, sent: &[Field], edits: &Edits, stored: &Form) -> Vec<Field> {
        let mut pages = self.0.lock();
        let touched =
            pages.get_or_insert_mut(digest(&(&edits.page, stored.action(), stored.subject())), BTreeSet::new);
        let (mut merged, fields) = (sent.to_vec(), defaults(&stored.controls));
        for control in editable(&stored.controls) {
            // The state without any value names the control.
            let name = state(control, &[]);
            if !edits.shown.contains(&state(control, sent)) {
                touched.insert(name);
            } else if !touched.contains(&name) {
                merged.retain(|field| !belongs_to(field, control));
                merged.extend(fields.iter().filter(|field| belongs_to(field, control)).cloned());
            }
        }
        merged
    }
}

/// The digests of the values that these controls show.
pub(super) fn shown(controls: &[Control]) -> BTreeSet<String> {
    let fields = defaults(controls);
    editable(controls).map(|control| state(control, &fields)).collect()
}

fn editable(controls: &[Control]) -> impl Iterator<Item = &Control> {
    controls.iter().filter(|control| !matches!(control.kind, Kind::Hidden | Kind::Password | Kind::Button))
}

fn defaults(controls: &[Control]) -> Vec<Field> {
    let sent = editable(controls).filter(|control| control.is_on && !control.name.is_empty());
    sent.map(|control| (control.name.clone(), control.value.clone())).collect()
}

fn state(control: &Control, fields: &[Field]) -> String {
    let own = fields.iter().filter(|field| belongs_to(field, control));
    // Browsers send each line break as CR LF.
    let values: Vec<_> = own.map(|(_, value)| value.replace("\r\n", "\n")).collect();
    digest(&(&control.name, (control.kind == Kind::Checkbox).then_some(&control.value), values))
}

/// Boxes with the same name are separate choices.
fn belongs_to((name, value): &Field, control: &Control) -> bool {
    *name == control.name && (control.kind != Kind::Checkbox || *value == control.value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::{markup::Page, stamp::encode};

    #[test]
    fn two_users_keep_each_others_changes() {
        let page = |copies: u32, comments: &str, text: &str| {
            Page::parse(&format!(
                r#"<form method="post"><input name="copies" value="{copies}"><textarea name="text">{text}</textarea>
                <input type="checkbox" name="talk" value="comments" {comments}>
                <input type="checkbox" name="talk" value="votes" checked></form>"#
            ))
        };
        let shown = shown(&page(2, "checked", "a\nb").forms[0].controls);
        let sent = [("copies", "2"), ("text", "a\r\nb"), ("talk", "comments"), ("do", "save")];
        let sent = sent.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let edits = Edits { address: String::new(), subject: String::new(), page: String::new(), shown };
        let merged = Touched::default().merge(&sent, &edits, &page(3, "", "c").forms[0]);
        assert_eq!(encode(&merged), "do=save&copies=3&text=c");
    }

    #[test]
    fn a_page_can_take_its_own_change_back() {
        let page = |state: &str| {
            Page::parse(&format!(
                r#"<form method="post"><input type="checkbox" name="visitors" {state}></form>"#
            ))
        };
        let (closed, open, touched) = (page(""), page("checked"), Touched::default());
        let edits = |id: &str| Edits {
            address: String::new(),
            subject: String::new(),
            page: id.to_owned(),
            shown: shown(&closed.forms[0].controls),
        };
        let ticked = [("visitors".to_owned(), "on".to_owned())];
        assert_eq!(touched.merge(&ticked, &edits("own"), &closed.forms[0]), ticked);
        assert_eq!(touched.merge(&[], &edits("other"), &open.forms[0]), ticked);
        assert!(touched.merge(&[], &edits("own"), &open.forms[0]).is_empty());
    }
}
