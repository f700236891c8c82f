//! A group's rules as a form.

use crate::Choice;

#[derive(Debug, Clone, Default)]
pub struct RulesForm {
    /// `never`, `new-creators` or `always`.
    pub approve: String,
    /// Approval before publishing: `never`, `new-creators` or `always`.
    pub show: String,
    /// Number of nodes that must approve.
    pub needed: String,
    /// Number of copies of each video.
    pub copies: String,
    /// Exceptions to the number of copies, one per line: `3 tag:音MAD`.
    pub exceptions: String,
    /// Estimate of the disk space and time for these copies. Empty until requested.
    pub outlook: Vec<String>,
    /// Functions that users can have, such as comments.
    pub talk: Vec<Choice>,
    /// Categories, one per line: `Music: vocaloid, utau`.
    pub categories: String,
    pub error: Option<String>,
}

impl RulesForm {
    /// Whether the form has the user's input instead of the stored rules.
    pub(crate) fn is_submitted(&self) -> bool {
        self.error.is_some() || !self.outlook.is_empty()
    }
}
