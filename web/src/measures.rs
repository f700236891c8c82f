//! Blocks and takedowns, with shared blocklists. The code calls both measures.

#[derive(Debug, Clone, Default)]
pub struct Measures {
    /// Name of the node whose blocklist is shown. None for the decisions that apply on this node.
    pub of: Option<String>,
    /// Total trust that the blocklists with an entry need, so that the entry applies here.
    pub threshold: u32,
    pub lists: Vec<ModerationList>,
    pub shown: Vec<MeasureView>,
    pub form: MeasureForm,
    pub error: Option<String>,
}

/// The shared blocklist of a node.
#[derive(Debug, Clone, Default)]
pub struct ModerationList {
    pub node: String,
    pub name: String,
    /// Whether it is this node's own blocklist.
    pub here: bool,
    /// Trust in the list, from 0 to 100.
    pub weight: u32,
    /// Number of entries.
    pub measures: usize,
}

/// A block or takedown.
#[derive(Debug, Clone, Default)]
pub struct MeasureView {
    /// Kind of target: `video`, `creator`, `person` or `node`.
    pub kind: String,
    pub id: String,
    /// Name of the target.
    pub what: String,
    pub href: Option<String>,
    /// `hide`, `take-down` or `lift`.
    pub action: String,
    pub reason: String,
    /// `by hinoki, 3 min ago`
    pub summary: String,
    /// Whether it applies on this node.
    pub stands: bool,
}

/// The form for a new block or takedown.
#[derive(Debug, Clone, Default)]
pub struct MeasureForm {
    pub kind: String,
    pub id: String,
    pub action: String,
    pub reason: String,
    /// Whether it is added to the node's shared blocklist.
    pub announce: bool,
}

impl MeasureView {
    pub(crate) fn word(&self) -> String {
        crate::tr(match (self.stands, self.action.as_str()) {
            (false, _) => "measure-counts-not",
            (true, "take-down") => "measure-taken-down",
            (true, "lift") => "measure-shown",
            (true, _) => "measure-hidden",
        })
        .to_string()
    }
}
