//! States of videos and jobs, shown as a colour, an icon and a word.

use crate::tr;

/// The colour, icon and word of a state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateView {
    /// CSS class for the colour: `ok`, `warn`, `bad`, `busy`, or empty for a neutral state.
    pub class: String,
    /// ID of a symbol in icons.svg.
    pub icon: String,
    pub word: String,
}

impl StateView {
    /// The view of a stored state. Unknown states of newer versions are shown unchanged.
    pub fn of(state: &str) -> StateView {
        let (class, icon, word) = match state {
            "queued" => ("", "clock", tr("state-queued")),
            "running" => ("busy", "spin", tr("state-running")),
            "waiting" => ("", "clock", tr("state-waiting")),
            "paused" => ("", "pause", tr("state-paused")),
            "needs-operator" => ("warn", "warn", tr("state-needs-operator")),
            "done" => ("ok", "okc", tr("state-done")),
            "parts-missing" => ("warn", "warn", tr("state-parts-missing")),
            "unplayable" => ("warn", "warn", tr("state-unplayable")),
            "failed" => ("bad", "warn", tr("state-failed")),
            "gone" => ("bad", "gone", tr("state-gone")),
            "refused" => ("bad", "x", tr("state-refused")),
            "lost" => ("bad", "gone", tr("state-lost")),
            "last-copy" => ("warn", "warn", tr("state-last-copy")),
            "too-few" => ("", "copy", tr("state-too-few")),
            "safe" => ("ok", "shield", tr("state-safe")),
            "blocked" => ("", "hide", tr("state-blocked")),
            "deleted" => ("", "x", tr("state-deleted")),
            other => return StateView::new("", "info", other),
        };
        StateView::new(class, icon, word)
    }

    /// A view with a CSS class and the name of an icon.
    pub fn new(class: &str, icon: &str, word: impl Into<String>) -> StateView {
        StateView { class: class.to_owned(), icon: icon.to_owned(), word: word.into() }
    }

    /// CSS class of the notice with the reason.
    pub(crate) fn note(&self) -> &'static str {
        match self.class.as_str() {
            "ok" => "ok",
            "warn" => "warn",
            "bad" => "bad",
            _ => "info",
        }
    }

    pub(crate) fn symbol(&self) -> &str {
        if self.icon.is_empty() { "info" } else { &self.icon }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_state_has_a_word_and_an_existing_icon() {
        let icons = include_str!("../assets/icons.svg");
        let cases = [
            ("queued", "", "Queued"),
            ("running", "busy", "Running"),
            ("waiting", "", "Waiting"),
            ("needs-operator", "warn", "Action needed"),
            ("done", "ok", "Complete"),
            ("failed", "bad", "Failed"),
            ("gone", "bad", "Missing"),
            ("refused", "bad", "Skipped"),
            ("held-back", "", "held-back"),
        ];
        for (state, class, word) in cases {
            let view = StateView::of(state);
            assert_eq!((view.class.as_str(), view.word.as_str()), (class, word));
            assert!(icons.contains(&format!("id=\"{}\"", view.icon)), "no icon {} for {state}", view.icon);
        }
    }
}
