//! The disk space of a group on its page.

/// The needed and the offered space of a group, and the budget of this node.
#[derive(Debug, Clone, Default)]
pub struct BudgetView {
    /// The budget as the form shows it. Empty if there is none.
    pub typed: String,
    pub facts: Vec<String>,
    pub warnings: Vec<String>,
}
