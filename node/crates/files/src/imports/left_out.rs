//! Separates the missing videos in an import's list of left-out files from notes about side files and stored videos.

use horahora_import_readers::{WITHOUT_VIDEO, may_be_video};
use horahora_storage::tables::LeftOut;

/// Reason for listing a damaged file on its request although the video is archived.
pub const END_MISSING: &str = "its end is missing; the part before it is imported";
/// The same for a file without renditions, which may be destroyed.
pub const UNPLAYABLE: &str =
    "it is stored, but ffmpeg could not convert it; check that it plays in a video player";
pub const DELETED: &str = "its video was deleted from this node; import this file alone to bring it back";
/// Reason for a file whose video only an admin may add to the group again.
pub const GIVEN_UP: &str =
    "an admin of the group has given its video up; import it for the household to keep it";
/// Note for the files with an attached info.json. Their videos are stored.
pub const EMBEDDED_SECRETS: &str = "it can contain cookies, a playlist and an IP address, so the node stores its own copy of each such file without them; your files are unchanged, so do not pass them on";

/// Number of the videos that an import has not stored.
pub fn missing_videos(left: &LeftOut) -> u64 {
    let named = left.first.iter().filter(|(name, why)| is_missing_video(name, why)).count();
    named as u64 + left.unnamed().saturating_sub(left.unnamed_notes)
}

/// Whether the import is complete all the same: it has only left out subtitles that belong to none of its videos, secrets,
/// and videos that a user has deleted.
#[must_use]
pub fn has_only_notes(left: &LeftOut) -> bool {
    left.first
        .iter()
        .all(|(_, why)| [WITHOUT_VIDEO, DELETED, GIVEN_UP, EMBEDDED_SECRETS].contains(&why.as_str()))
        && missing_videos(left) == 0
}

/// Adds a file like [`LeftOut::add`].
pub fn add(left: &mut LeftOut, name: &str, why: &str) {
    record(left, name, why, LeftOut::add);
}

/// Adds a file or replaces its reason, like [`LeftOut::set`].
pub fn set(left: &mut LeftOut, name: &str, why: &str) {
    record(left, name, why, LeftOut::set);
}

fn record(left: &mut LeftOut, name: &str, why: &str, write: fn(&mut LeftOut, &str, &str)) {
    let before = left.unnamed();
    write(left, name, why);
    left.unnamed_notes += u64::from(left.unnamed() > before && !is_missing_video(name, why));
}

/// Removes a file that is listed with a fault.
pub fn remove_fault(left: &mut LeftOut, name: &str) {
    let before = left.first.len();
    left.first.retain(|(known, why)| known != name || !is_fault(why));
    left.count = left.count.saturating_sub((before - left.first.len()) as u64);
}

/// Whether a file with this reason is imported all the same.
#[must_use]
pub fn is_fault(why: &str) -> bool {
    why == END_MISSING || why == UNPLAYABLE
}

/// One sentence about the files that are left out, and one about those with a fault. `None` if there are neither.
#[must_use]
pub fn summary(left: &LeftOut) -> Option<String> {
    let (faults, others): (Vec<_>, Vec<_>) = left.first.iter().cloned().partition(|(_, why)| is_fault(why));
    let faults = LeftOut { count: faults.len() as u64, first: faults, unnamed_notes: 0 };
    let others = LeftOut { count: left.count.saturating_sub(faults.count), first: others, unnamed_notes: 0 };
    let with_faults = faults.names().map(|names| format!("{} imported with a fault: {names}.", faults.count));
    let sentences = others.sentence().into_iter().chain(with_faults);
    sentences.reduce(|first, second| format!("{first} {second}"))
}

fn is_missing_video(name: &str, why: &str) -> bool {
    !is_fault(why) && ![DELETED, GIVEN_UP, EMBEDDED_SECRETS].contains(&why) && may_be_video(name, why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_with_a_fault_is_not_called_left_out() {
        let mut left = LeftOut::default();
        set(&mut left, "a.mp4", END_MISSING);
        set(&mut left, "b.mp4", "it cannot be read");
        let skipped = "1 left out: b.mp4 (it cannot be read).";
        assert_eq!(
            summary(&left),
            Some(format!("{skipped} 1 imported with a fault: a.mp4 ({END_MISSING})."))
        );
        remove_fault(&mut left, "a.mp4");
        remove_fault(&mut left, "b.mp4");
        assert_eq!(summary(&left).as_deref(), Some(skipped));
    }

    #[test]
    fn side_files_and_stored_videos_are_not_missing() {
        let mut left = LeftOut::default();
        add(&mut left, "2020", "the folder cannot be read");
        for number in 0..130 {
            add(&mut left, &format!("2019/{number}.en.srt"), "no video has this name");
            add(&mut left, &format!("{number}.jpg"), "it is not an image");
            set(&mut left, &format!("{number}.mp4"), END_MISSING);
        }
        set(&mut left, "zeroed.mp4", UNPLAYABLE);
        assert_eq!(missing_videos(&left), 1);
        add(&mut left, "c.mp4", "it cannot be read");
        add(&mut left, "films.zip", "it is packed");
        assert_eq!(missing_videos(&left), 3);
    }
}
