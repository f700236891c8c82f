//! The rules of the audience, as functions of plain facts.

use horahora_ledger::audiences::{Action, Choice, Facts};
use horahora_protocol::group::GroupId;

/// The care that a video needs before more people get it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protection {
    /// It is public, on its site or on this node.
    None,
    Personal,
    MarkedPrivate,
    /// Only one account sees it.
    OnlyMe,
}

/// A user's replies to the questions of an action for many videos.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Confirmed {
    /// Whether personal videos move.
    pub personal: bool,
    /// Whether videos that are marked private move.
    pub marked_private: bool,
}

/// The action of a user that sends a video to a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consent {
    /// The user named this video, its file or its link.
    Named,
    /// The user moves a selection, or all videos.
    Many(Confirmed),
    /// The user named a list, folder or archive that contains it.
    List,
}

/// The kinds of groups, as this node sees them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    Local,
    /// The node's own public group.
    Home,
    Private,
    Public,
}

pub(super) fn protection(facts: &Facts, is_public: bool, has_sole_viewer: bool) -> Protection {
    match facts.choice {
        _ if has_sole_viewer => Protection::OnlyMe,
        Choice::Private => Protection::MarkedPrivate,
        _ if is_public => Protection::None,
        Choice::None | Choice::Shared if !facts.is_personal => Protection::None,
        Choice::None | Choice::Shared | Choice::Unpublished => Protection::Personal,
    }
}

/// The protection of the captures that are not the household's files: new downloads, and those that a group has.
pub(super) fn protection_without_files(facts: &Facts, is_public: bool, has_sole_viewer: bool) -> Protection {
    let choice = if facts.marks_only_files { Choice::None } else { facts.choice };
    protection(&Facts { choice, ..facts.clone() }, is_public, has_sole_viewer)
}

/// Whether a video may enter a group. `is_withdrawn`: it was taken out of that group before.
pub(crate) fn may_widen(
    protection: Protection,
    is_personal: bool,
    is_withdrawn: bool,
    consent: Consent,
) -> bool {
    match (consent, protection) {
        (Consent::Named, _) | (Consent::Many(_), Protection::None) => true,
        (Consent::Many(confirmed), Protection::Personal) => confirmed.personal,
        (Consent::Many(confirmed), Protection::MarkedPrivate) => {
            confirmed.marked_private && (confirmed.personal || !is_personal)
        }
        (Consent::Many(_), Protection::OnlyMe) => false,
        (Consent::List, _) => !is_withdrawn && protection == Protection::None,
    }
}

/// Records that a video enters a further group through an action. `before` are its groups so far.
pub(super) fn widen(facts: &mut Facts, before: &[Target], (group, action): (GroupId, Action)) {
    facts.is_personal |=
        facts.choice == Choice::Private && before.iter().all(|group| *group == Target::Local);
    facts.has_moved |= before.iter().any(|group| matches!(group, Target::Local | Target::Home));
    facts.choice = Choice::Shared;
    facts.marks_only_files = false;
    facts.limit = None;
    facts.record(group, action);
}

/// Whether a group gets a capture through its request alone, without an action of this node's users. `is_download`: the capture is new, and
/// comes from a site or another node.
pub(super) fn serves_request(protection: Protection, is_download: bool, is_public: bool) -> bool {
    protection < Protection::MarkedPrivate && (is_download || is_public)
}

/// The effect on one group when a user marks a video private.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Narrowing {
    /// The group keeps the video.
    Stay,
    /// The video leaves the group. Copies stay.
    Withdraw,
    /// The video leaves the group, and its members delete their copies.
    Recall,
}

/// `has_members`: whether the group has other members than this node.
pub(crate) fn narrowing(target: Target, is_personal: bool, has_members: bool) -> Narrowing {
    match target {
        Target::Local => Narrowing::Stay,
        Target::Private if !is_personal => Narrowing::Stay,
        _ if is_personal && has_members => Narrowing::Recall,
        Target::Home | Target::Private | Target::Public => Narrowing::Withdraw,
    }
}

/// The traces of a decision about an archived video that has no record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trace {
    /// Other nodes may have the video.
    InGroup,
    /// It is only on this node, although its request was for the public or has a secret link.
    KeptByDefault,
    /// It is only on this node, through `--private`, a withdrawal or the setting `publish`.
    Kept,
    /// It is only on this node, and the database with the reason is lost.
    Lost,
}

/// The choice to record for such a video. In doubt it is private, because a user can still confirm a move.
pub(super) fn earlier_choice(trace: Trace) -> Choice {
    match trace {
        Trace::InGroup | Trace::KeptByDefault => Choice::None,
        Trace::Kept | Trace::Lost => Choice::Private,
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Target::{Home, Local, Private, Public},
        *,
    };

    const PROTECTIONS: [Protection; 4] =
        [Protection::None, Protection::Personal, Protection::MarkedPrivate, Protection::OnlyMe];

    #[test]
    fn protection_follows_from_the_record() {
        let [none, personal, marked, only_me] = PROTECTIONS;
        for (choice, is_personal, if_private, if_public) in [
            (Choice::None, false, none, none),
            (Choice::None, true, personal, none),
            (Choice::Shared, false, none, none),
            (Choice::Shared, true, personal, none),
            (Choice::Unpublished, false, personal, none),
            (Choice::Unpublished, true, personal, none),
            (Choice::Private, false, marked, marked),
            (Choice::Private, true, marked, marked),
        ] {
            let facts = Facts { is_personal, choice, ..Facts::default() };
            for (is_public, expected) in [(false, if_private), (true, if_public)] {
                assert_eq!(protection(&facts, is_public, false), expected, "{facts:?} {is_public}");
                assert_eq!(protection(&facts, is_public, true), only_me);
            }
        }
    }

    #[test]
    fn each_consent_moves_only_its_videos() {
        let many = |personal, marked_private| Consent::Many(Confirmed { personal, marked_private });
        // One letter per protection.
        for (consent, expected, ends_withdrawal) in [
            (Consent::Named, "yyyy", true),
            (many(false, false), "y---", true),
            (many(false, true), "y-y-", true),
            (many(true, false), "yy--", true),
            (many(true, true), "yyy-", true),
            (Consent::List, "y---", false),
        ] {
            for (protection, letter) in PROTECTIONS.into_iter().zip(expected.chars()) {
                let moves = [false, true].map(|withdrawn| may_widen(protection, false, withdrawn, consent));
                let expected = [letter == 'y', letter == 'y' && ends_withdrawal];
                assert_eq!(moves, expected, "{consent:?} {protection:?}");
            }
        }
        let moves_personal = |consent| may_widen(Protection::MarkedPrivate, true, false, consent);
        assert_eq!(
            [many(false, true), many(true, false), many(true, true)].map(moves_personal),
            [false, false, true]
        );
    }

    #[test]
    fn a_move_keeps_the_facts_that_later_moves_need() {
        let grant =
            (horahora_protocol::Cid::of(horahora_protocol::Codec::DagCbor, b"group"), Action::Sharing);
        let widened = |mut facts: Facts, before| {
            widen(&mut facts, before, grant);
            assert_eq!(std::mem::take(&mut facts.actions), [grant]);
            facts
        };
        for (before, is_only_here, has_moved) in [
            (&[][..], true, false),
            (&[Local], true, true),
            (&[Home], false, true),
            (&[Private], false, false),
            (&[Public], false, false),
            (&[Local, Private], false, true),
        ] {
            for choice in [Choice::None, Choice::Shared, Choice::Unpublished, Choice::Private] {
                let is_personal = is_only_here && choice == Choice::Private;
                let expected = Facts { is_personal, choice: Choice::Shared, has_moved, ..Facts::default() };
                assert_eq!(widened(Facts { choice, ..Facts::default() }, before), expected);
                let all = Facts { is_personal: true, choice, has_moved: true, ..Facts::default() };
                assert_eq!(widened(all.clone(), before), Facts { choice: Choice::Shared, ..all });
            }
        }
    }

    #[test]
    fn members_delete_only_personal_videos() {
        use Narrowing::{Recall, Stay, Withdraw};
        for (target, expected) in [
            (Local, [Stay, Stay, Stay, Stay]),
            (Private, [Stay, Stay, Withdraw, Recall]),
            (Home, [Withdraw, Withdraw, Withdraw, Recall]),
            (Public, [Withdraw, Withdraw, Withdraw, Recall]),
        ] {
            let cases = [(false, false), (false, true), (true, false), (true, true)];
            assert_eq!(cases.map(|(personal, members)| narrowing(target, personal, members)), expected);
        }
    }

    #[test]
    fn videos_without_a_record_are_private_in_doubt() {
        let choices = [Trace::InGroup, Trace::KeptByDefault, Trace::Kept, Trace::Lost].map(earlier_choice);
        assert_eq!(choices, [Choice::None, Choice::None, Choice::Private, Choice::Private]);
    }
}
