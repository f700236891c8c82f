//! The creators and tags that have a verdict, in memory. Each video asks for all of its tags, and few of them have one.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{approval::Subject, group::GroupId};
use horahora_system::text::fold;

/// Has the groups with any verdict. It only grows, so it may name verdicts that were undone.
#[derive(Debug, Default)]
pub(super) struct Judged(BTreeMap<GroupId, BTreeMap<Subject, BTreeSet<Subject>>>);

impl Judged {
    pub(super) fn add_group(&mut self, group: GroupId) {
        self.0.entry(group).or_default();
    }

    pub(super) fn add(&mut self, group: GroupId, subject: &Subject) {
        let subjects = self.0.entry(group).or_default();
        if !matches!(subject, Subject::Video(_)) {
            subjects.entry(normalised(subject)).or_default().insert(subject.clone());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn has_group(&self, group: &GroupId) -> bool {
        self.0.contains_key(group)
    }

    pub(super) fn has_creators_or_tags(&self, group: &GroupId) -> bool {
        self.0.get(group).is_some_and(|subjects| !subjects.is_empty())
    }

    pub(super) fn has_subject(&self, subject: &Subject) -> bool {
        let subject = normalised(subject);
        self.0.values().any(|subjects| subjects.contains_key(&subject))
    }

    /// The forms in which a subject may have verdicts. Tags that differ only in case, width or kana are the same.
    pub(super) fn spellings(&self, group: &GroupId, subject: &Subject) -> Vec<Subject> {
        let Some(subjects) = self.0.get(group) else { return Vec::new() };
        match subject {
            Subject::Video(_) => vec![subject.clone()],
            _ => subjects.get(&normalised(subject)).into_iter().flatten().cloned().collect(),
        }
    }
}

/// The same value for all spellings of a subject.
#[must_use]
pub fn normalised(subject: &Subject) -> Subject {
    match subject {
        Subject::Tag(tag) => Subject::Tag(fold(tag)),
        Subject::Video(_) | Subject::Creator { .. } => subject.clone(),
    }
}
