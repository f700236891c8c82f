//! Plays seeded histories of one video against the rules of its audience. Jobs try to publish it at any moment, and crashes leave
//! actions unfinished. The user's own notes say who may get it.

use std::collections::BTreeSet;

use fastrand::Rng;
use horahora_ledger::audiences::{Action, Facts, Publication};
use horahora_protocol::{Cid, Codec, group::GroupId};

use super::rules::{self, Confirmed, Consent, Narrowing, Protection, Target};

const HISTORIES: u64 = 10_000;
const STEPS: usize = 30;
const TARGETS: [Target; 4] = [Target::Home, Target::Public, Target::Private, Target::Private];

#[derive(Debug, Clone, Copy)]
enum Step {
    /// A user sends the video to a group.
    Share(usize, Consent),
    /// A member's request lists the video, and this node may download it for that group.
    Request {
        group: usize,
        is_download: bool,
    },
    /// The user chooses Household or Only me. A crash may come before any group has changed.
    MakePrivate {
        is_only_me: bool,
        crashes: bool,
    },
    /// An import that names no audience adds a file of the video for the household.
    ImportFile,
    /// A late job, a restore or a new feature tries to publish the video.
    Attempt(usize),
    Worker,
    /// The record is lost, and the entries stay.
    LoseRecord,
}

#[derive(Debug, Default)]
struct Video {
    facts: Facts,
    is_only_me: bool,
    groups: [Publication; 4],
}

/// The audience as the user understands it.
#[derive(Debug, Default)]
struct Notes {
    /// The groups that an action has named since the last narrowing.
    named: BTreeSet<usize>,
    is_private: bool,
    /// Whether the household has a file that no action has shared.
    has_private_file: bool,
    /// The groups from which the user has withdrawn the video.
    left: BTreeSet<usize>,
}

fn id(group: usize) -> GroupId {
    Cid::of(Codec::DagCbor, &group.to_be_bytes())
}

impl Step {
    fn draw(chance: &mut Rng) -> Self {
        let group = chance.usize(..TARGETS.len());
        let personal = chance.bool();
        match chance.u8(..17) {
            0 => Self::Share(group, Consent::Named),
            1 | 2 => Self::Share(group, Consent::Many(Confirmed { personal, marked_private: chance.bool() })),
            3 | 4 => Self::Share(group, Consent::List),
            5 | 6 => Self::Request { group, is_download: chance.bool() },
            7 | 8 => Self::MakePrivate { is_only_me: chance.bool(), crashes: chance.bool() },
            9..=12 => Self::Attempt(group),
            13 | 14 => Self::Worker,
            15 => Self::ImportFile,
            _ => Self::LoseRecord,
        }
    }
}

impl Video {
    fn published(&self) -> BTreeSet<usize> {
        (0..TARGETS.len()).filter(|group| self.groups[*group].is_published).collect()
    }

    fn is_public(&self) -> bool {
        self.published().iter().any(|group| TARGETS[*group] != Target::Private)
    }

    fn protection(&self) -> Protection {
        rules::protection(&self.facts, self.is_public(), self.is_only_me)
    }

    fn take(&mut self, step: Step) {
        match step {
            Step::Share(group, consent) => {
                if rules::may_widen(
                    self.protection(),
                    self.facts.is_personal,
                    self.groups[group].is_withdrawn,
                    consent,
                ) {
                    let before: Vec<_> = self.published().iter().map(|group| TARGETS[*group]).collect();
                    rules::widen(&mut self.facts, &before, (id(group), Action::Sharing));
                    self.groups[group].is_withdrawn = false;
                    self.is_only_me = false;
                }
            }
            Step::Request { group, is_download } => {
                let protection = if is_download {
                    rules::protection_without_files(&self.facts, self.is_public(), self.is_only_me)
                } else {
                    self.protection()
                };
                if rules::serves_request(protection, is_download, self.is_public())
                    && !self.groups[group].is_withdrawn
                {
                    self.facts.record(id(group), Action::Request);
                }
            }
            Step::MakePrivate { is_only_me, crashes } => self.make_private(is_only_me, crashes),
            Step::ImportFile => {
                let published = Vec::from_iter(self.published().into_iter().map(id));
                self.facts.mark_files_private(&published);
            }
            Step::Attempt(group) => {
                self.groups[group].is_published |= self.facts.allows(&id(group), self.groups[group]);
            }
            Step::Worker => {
                for (group, standing) in self.groups.iter_mut().enumerate() {
                    if let Some(action) = self.facts.unfinished(&id(group), *standing) {
                        standing.is_published = action.is_grant();
                    }
                }
            }
            Step::LoseRecord => self.facts.actions.clear(),
        }
    }

    fn make_private(&mut self, is_only_me: bool, crashes: bool) {
        let published = self.published();
        self.is_only_me = is_only_me;
        self.facts.mark_private(&Vec::from_iter(published.iter().copied().map(id)));
        for group in published {
            let action = match rules::narrowing(TARGETS[group], self.facts.is_personal, true) {
                Narrowing::Stay => continue,
                Narrowing::Withdraw => Action::Withdrawal,
                Narrowing::Recall => Action::TakeBack,
            };
            self.facts.record(id(group), action);
            self.groups[group] = Publication { is_published: crashes, is_withdrawn: true };
        }
    }
}

impl Notes {
    /// Notes a step that the video is about to take.
    fn note(&mut self, step: Step, video: &Video) {
        let is_marked = self.is_private || self.has_private_file;
        let is_open = !video.facts.is_personal || (video.is_public() && !is_marked);
        let group = match step {
            Step::Share(group, Consent::Named) => group,
            Step::Share(group, Consent::Many(confirmed)) if !video.is_only_me => {
                if (is_marked && !confirmed.marked_private) || !(is_open || confirmed.personal) {
                    return;
                }
                group
            }
            Step::Share(group, Consent::List) if is_open && !is_marked && !self.left.contains(&group) => {
                group
            }
            Step::Request { group, is_download }
                if (is_download || (video.is_public() && !is_marked)) && self.may_download_for(group) =>
            {
                self.named.insert(group);
                return;
            }
            Step::ImportFile => {
                self.has_private_file = true;
                return;
            }
            Step::MakePrivate { .. } => {
                let stays = |group: &usize| TARGETS[*group] == Target::Private && !video.facts.is_personal;
                self.left.extend(video.published().into_iter().filter(|group| !stays(group)));
                self.named = video.published().into_iter().filter(stays).collect();
                self.is_private = true;
                return;
            }
            _ => return,
        };
        (self.is_private, self.has_private_file) = (false, false);
        self.left.remove(&group);
        self.named.insert(group);
    }

    fn may_download_for(&self, group: usize) -> bool {
        !self.is_private && !self.left.contains(&group)
    }
}

#[test]
fn only_a_step_that_names_a_group_gives_it_a_video_and_only_a_recorded_one_removes_it() {
    let mut publications = 0;
    for seed in 0..HISTORIES {
        let mut chance = Rng::with_seed(seed);
        let facts = Facts { is_personal: chance.bool(), ..Facts::default() };
        let mut video = Video { facts, ..Video::default() };
        let mut notes = Notes::default();
        let mut steps = Vec::new();
        for _ in 0..STEPS {
            let step = Step::draw(&mut chance);
            let before = video.published();
            steps.push(step);
            notes.note(step, &video);
            video.take(step);
            let after = video.published();
            publications += after.difference(&before).count();
            assert!(
                after.difference(&before).all(|group| notes.named.contains(group)),
                "seed {seed}: {steps:?}"
            );
            assert!(
                before.difference(&after).all(|group| notes.left.contains(group)),
                "seed {seed}: {steps:?}"
            );
            assert!(
                !notes.has_private_file || video.protection() >= Protection::MarkedPrivate,
                "the household's file is unprotected, seed {seed}: {steps:?}"
            );
            if let Step::Request { group, is_download: true } = step {
                assert!(
                    !notes.may_download_for(group) || video.facts.allows(&id(group), video.groups[group]),
                    "a download is withheld, seed {seed}: {steps:?}"
                );
            }
            if matches!(step, Step::Worker) {
                let is_open =
                    |group: usize| video.facts.unfinished(&id(group), video.groups[group]).is_some();
                assert!(!(0..TARGETS.len()).any(is_open), "seed {seed}: {steps:?}");
            }
        }
    }
    assert!(publications > 10_000, "{publications}");
}
