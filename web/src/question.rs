//! The page that asks before an action that cannot be undone, or that has effects on a whole group.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct QuestionPage {
    pub frame: Frame,
    pub title: String,
    /// The effects, one paragraph each.
    pub texts: Vec<String>,
    /// The titles that the last paragraph introduces.
    pub names: Vec<String>,
    /// Address to which the form is sent.
    pub action: String,
    /// Names and values of the form's hidden fields.
    pub fields: Vec<(&'static str, String)>,
    pub button: String,
    pub is_destructive: bool,
    /// Address of the page from which the viewer came.
    pub back: String,
}

#[derive(Template)]
#[template(path = "question.html")]
struct Full<'a> {
    page: &'a QuestionPage,
    input: &'a [(String, String)],
    file_fields: &'a [(String, bool)],
    needs_login: bool,
    here: &'static str,
}

pub fn question(page: &QuestionPage) -> String {
    question_with_input(page, &[], &[], false)
}

/// A question whose button sends the input of another form again. No page can keep a chosen file, so it has the
/// `file_fields` of that form: their names, and whether each takes several files.
pub fn question_with_input(
    page: &QuestionPage,
    input: &[(String, String)],
    file_fields: &[(String, bool)],
    needs_login: bool,
) -> String {
    crate::render(&Full { page, input, file_fields, needs_login, here: "" })
}
