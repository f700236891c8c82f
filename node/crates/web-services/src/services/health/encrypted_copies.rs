//! Health checks of this node's encrypted copies, and of those that it stores for friends.

use horahora_web::{
    Finding,
    Severity::{Good, Warning},
    Text, tr,
};

use super::finding;
use crate::services::encrypted_copies::{CopiesAtFriend, CopiesForFriend, EncryptedStatus, FriendState};

/// Maximum number of sentences about friends in a message. The Groups page has all.
const MAX_SENTENCES: usize = 5;
/// A deletion is large from this number of copies, if they are also a tenth of the friend's data.
const LARGE_DELETION: u64 = 10;

pub(super) fn check(status: &EncryptedStatus) -> Vec<Finding> {
    let (large, other): (Vec<_>, Vec<_>) =
        status.for_friends.iter().partition(|friend| has_large_deletion(friend));
    let questions = status.for_friends.iter().filter(|_| status.enabled.is_none());
    let questions = joined(questions.filter_map(CopiesForFriend::question));
    let large = joined(large.into_iter().filter_map(CopiesForFriend::pending_deletions));
    let advice = joined(other.into_iter().flat_map(|friend| {
        let is_open = friend.bytes > 0 && friend.ends_at.is_none();
        let deletions = friend.pending_deletions().filter(|_| friend.has_new_deletions());
        [friend.shortage(), deletions, friend.rights().filter(|_| is_open)].into_iter().flatten()
    }));
    let warning = |title, message: String, todo: Option<Text>| Finding {
        message,
        ..finding(Warning, title, tr(title), todo)
    };
    [
        restore(status),
        own_copies(status),
        questions.map(|message| warning("health-consent", message, Some(tr("health-consent-do")))),
        large.map(|message| warning("health-large-deletion", message, None)),
        advice.map(|message| warning("health-stored", message, None)),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn restore(status: &EncryptedStatus) -> Option<Finding> {
    let summary = status.restores.iter().min_by_key(|summary| summary.is_complete())?;
    let severity = if summary.is_complete() { Good } else { Warning };
    let message = summary.sentences().join(" ");
    let title = "health-restored-videos";
    Some(Finding { message, title: summary.title(), ..finding(severity, title, tr(title), None) })
}

/// Names the friends that take no copies. That is a warning only if a copy is at risk, or no other friend takes the missing ones.
fn own_copies(status: &EncryptedStatus) -> Option<Finding> {
    let friends = &status.at_friends;
    let has_space = friends.iter().any(|friend| friend.state == FriendState::Ok);
    // A friend who is off at night must not raise an alarm about the others.
    let has_friend =
        has_space || friends.iter().any(|one| one.state == FriendState::Offline && one.videos > 0);
    let is_incomplete = status.is_on() && status.copied_videos < status.videos;
    let is_replaced = |friend: &CopiesAtFriend| status.copied_videos >= status.videos.max(friend.videos);
    let is_serious = |friend: &&CopiesAtFriend| match friend.state {
        FriendState::Ok | FriendState::Offline => false,
        FriendState::Frozen | FriendState::Ending => {
            (friend.videos > 0 && !is_replaced(friend)) || (is_incomplete && !has_friend)
        }
        FriendState::Full => is_incomplete && !has_space,
        FriendState::UpgradeNeeded | FriendState::NotAgreed | FriendState::Former => {
            is_incomplete && !has_friend
        }
    };
    let (severity, obstacles) =
        match joined(friends.iter().filter(is_serious).filter_map(CopiesAtFriend::obstacle)) {
            Some(obstacles) => (Warning, Some(obstacles)),
            None if status.is_on() => (Good, joined(friends.iter().filter_map(CopiesAtFriend::obstacle))),
            None => return None,
        };
    let message = obstacles.into_iter().fold(status.summary(), |summary, more| format!("{summary} {more}"));
    Some(Finding { message, ..finding(severity, "health-encrypted", tr("health-encrypted"), None) })
}

/// A thief deletes everything. This has its own check, so that an earlier small deletion does not suppress the notification.
fn has_large_deletion(friend: &CopiesForFriend) -> bool {
    let is_many = friend.new_deletions >= LARGE_DELETION && friend.new_deletion_bytes >= friend.bytes / 10;
    let is_all = friend.new_deletions > 1 && friend.deletions >= friend.copies;
    !friend.is_locked() && (is_many || is_all)
}

fn joined(texts: impl Iterator<Item = Text>) -> Option<String> {
    let texts: Vec<String> = texts.take(MAX_SENTENCES).map(Into::into).collect();
    (!texts.is_empty()).then(|| texts.join(" "))
}

#[cfg(test)]
mod tests {
    use super::{FriendState::*, *};
    use crate::services::encrypted_copies::FriendStanding;

    fn warnings(status: &EncryptedStatus) -> Vec<&'static str> {
        check(status)
            .iter()
            .filter(|finding| finding.severity == Warning)
            .map(|finding| finding.name)
            .collect()
    }

    #[test]
    fn a_friend_without_copies_is_a_warning_only_if_nobody_else_takes_them() {
        for (friends, copied_videos, is_warning) in [
            (&[(Full, 4)][..], 4, true),
            (&[(Full, 9)], 9, false),
            (&[(UpgradeNeeded, 0)], 0, true),
            (&[(UpgradeNeeded, 0), (Ok, 4)], 4, false),
            (&[(NotAgreed, 0), (Offline, 4)], 4, false),
            (&[(NotAgreed, 0), (Offline, 0)], 0, true),
            (&[(Ending, 9), (Ok, 0)], 0, true),
            (&[(Ending, 9), (Ok, 9)], 9, false),
            // Three videos are being restored from the friend who ends.
            (&[(Ending, 12), (Ok, 9)], 9, true),
            (&[(Former, 9)], 0, true),
            (&[(Frozen, 0), (Ok, 9)], 9, false),
        ] {
            let friend = |(state, videos): &(FriendState, u64)| CopiesAtFriend {
                name: "Attic".into(),
                state: *state,
                videos: *videos,
                ..CopiesAtFriend::default()
            };
            let status = EncryptedStatus {
                enabled: Some(true),
                videos: 9,
                copied_videos,
                at_friends: friends.iter().map(friend).collect(),
                ..EncryptedStatus::default()
            };
            assert_eq!(!warnings(&status).is_empty(), is_warning, "{friends:?}");
            assert!(check(&status)[0].message.contains("Attic"), "{friends:?}");
        }
    }

    #[test]
    fn the_admin_is_asked_once_and_warned_of_large_deletions() {
        let stored = CopiesForFriend { copies: 100, bytes: 1_000, ..CopiesForFriend::default() };
        let deleted = |deletions| CopiesForFriend {
            deletions,
            new_deletions: deletions,
            new_deletion_bytes: deletions * 10,
            ..stored.clone()
        };
        let asking = CopiesForFriend { wanted_bytes: 1, ..CopiesForFriend::default() };
        for (enabled, friend, expected) in [
            (None, asking.clone(), &["Consent to copies"][..]),
            (Some(false), asking, &[]),
            (Some(true), stored.clone(), &[]),
            (Some(true), deleted(9), &["Copies for friends"]),
            (Some(true), deleted(10), &["Large deletion"]),
            (Some(true), CopiesForFriend { deletions: 50, ..deleted(0) }, &[]),
            (Some(true), CopiesForFriend { deletions: 50, ..deleted(1) }, &["Copies for friends"]),
            (
                Some(true),
                CopiesForFriend { standing: FriendStanding::Frozen, ..deleted(100) },
                &["Copies for friends"],
            ),
        ] {
            let status = EncryptedStatus { enabled, for_friends: vec![friend], ..EncryptedStatus::default() };
            assert_eq!(warnings(&status), expected, "{status:?}");
        }
    }
}
