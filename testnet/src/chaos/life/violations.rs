//! The violations of the rules that a run has found.

use crate::chaos::Figures;

/// The names of the figures, in the order of the rules.
const FIGURES: [&str; 8] = [
    "violations of rule 1",
    "violations of rule 2",
    "violations of rule 3",
    "violations of rule 4",
    "violations of rule 5",
    "violations of rule 6",
    "violations of rule 7",
    "violations of rule 8",
];

#[derive(Debug, Default)]
pub(super) struct Violations {
    /// Title of the current step.
    step: String,
    found: Vec<Violation>,
}

#[derive(Debug)]
struct Violation {
    rule: u8,
    step: String,
    problem: String,
}

impl Violations {
    pub(super) fn begin(&mut self, step: &str) {
        step.clone_into(&mut self.step);
    }

    /// Records a violation, unless an earlier step already found it.
    pub(super) fn report(&mut self, rule: u8, problem: String) {
        if !self.is_reported(&problem) {
            eprintln!("         violation of rule {rule}: {problem}");
            self.found.push(Violation { rule, step: self.step.clone(), problem });
        }
    }

    pub(super) fn is_reported(&self, problem: &str) -> bool {
        self.found.iter().any(|violation| violation.problem == problem)
    }

    pub(super) fn count(&self, figures: &mut Figures) {
        figures.insert("violations", self.found.len() as u64);
        for violation in &self.found {
            *figures.entry(FIGURES[usize::from(violation.rule) - 1]).or_default() += 1;
        }
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let line = |Violation { rule, step, problem }: &Violation| format!("rule {rule}, {step}: {problem}");
        self.found.iter().map(line).collect()
    }
}
