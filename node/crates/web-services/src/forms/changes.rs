//! Tells the fields that a user changed from those that only repeat what the page showed.

use std::collections::BTreeSet;

use crate::forms::{
    markup::{Control, Field, Form, Kind},
    stamp::digest,
};

/// The digests of the values that these controls show.
pub(super) fn shown(controls: &[Control]) -> BTreeSet<String> {
    let fields = defaults(controls);
    editable(controls).map(|control| state(control, &fields)).collect()
}

/// The submitted fields, in which the stored values replace those that the user did not change.
pub(super) fn merge(sent: &[Field], shown: &BTreeSet<String>, stored: &Form) -> Vec<Field> {
    let (mut merged, fields) = (sent.to_vec(), defaults(&stored.controls));
    for control in editable(&stored.controls).filter(|control| shown.contains(&state(control, sent))) {
        merged.retain(|field| !belongs_to(field, control));
        merged.extend(fields.iter().filter(|field| belongs_to(field, control)).cloned());
    }
    merged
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
        assert_eq!(encode(&merge(&sent, &shown, &page(3, "", "c").forms[0])), "do=save&copies=3&text=c");
    }
}
