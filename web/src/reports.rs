//! Reports of users about videos and comments.

#[derive(Debug, Clone, Default)]
pub struct Reports {
    /// Reports without an answer.
    pub open: Vec<ReportView>,
    pub answered: Vec<ReportView>,
}

#[derive(Debug, Clone, Default)]
pub struct ReportView {
    pub id: String,
    /// Link to the video or the comment.
    pub href: Option<String>,
    pub title: String,
    /// Text of the reported comment. None for a reported video.
    pub comment: Option<String>,
    /// The selected reason.
    pub kind: String,
    /// The details that the user wrote.
    pub text: String,
    pub by: String,
    /// A visitor cannot read an answer.
    pub is_from_visitor: bool,
    pub when: String,
    /// Name of the moderator, and the answer.
    pub answer: Option<(String, String)>,
}
