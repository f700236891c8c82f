//! Decides what a scan does with each file, as functions of plain facts.

use horahora_system::clock::DAY_MS;
use serde::{Deserialize, Serialize};

use crate::audience::FileAudience;

/// A shared folder takes in this number of new files per day without a question. A day's recordings are fewer, and a folder
/// that somebody has copied in by mistake has more.
pub const MAX_NEW_FILES: usize = 20;
/// Number of files that may change or vanish per day without a question. A person edits a few, and a faulty program all.
pub const MAX_CHANGED_FILES: usize = 10;
/// Time without a change after which a closed file is complete.
pub(crate) const FILE_QUIET_MS: u64 = 5_000;
/// Time without any change after which a folder shares its new files. A copy of many files is then over, so all are counted
/// before the first one is shared. It also applies to each file where the file system reports nothing.
pub(super) const FOLDER_QUIET_MS: u64 = 60_000;
/// Time without a change after which a file that looks unfinished is imported as it is.
pub(super) const UNFINISHED_QUIET_MS: u64 = 15 * 60_000;
const MAX_DOUBLINGS: usize = 5;

/// The reason why a new file of a shared folder stays in the household until the admin confirms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hold {
    ManyFiles,
    /// A new link leads out of the folder.
    Link,
    OtherDisk,
    /// A subfolder with a narrower audience is gone, and the file is in a new one.
    MissingSubfolder,
    /// The database is older than the folder, so it may lack a decision.
    Restored,
    /// A name in its path begins with a dot. Programs keep deleted files in such places.
    Hidden,
    /// The folder got its group from a default of a release.
    Unconfirmed,
}

impl Hold {
    /// The name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ManyFiles => "many-files",
            Self::Link => "link",
            Self::OtherDisk => "other-disk",
            Self::MissingSubfolder => "missing-subfolder",
            Self::Restored => "restored",
            Self::Hidden => "hidden",
            Self::Unconfirmed => "unconfirmed",
        }
    }
}

/// The difference between a video's files and their last scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    New,
    Media,
    SideFiles,
    /// The media has changed before its import.
    Unfinished,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct FileFacts {
    pub(super) change: Change,
    pub(super) is_complete: bool,
    /// Time for which the file has been as it is.
    pub(super) waited_ms: u64,
    /// Whether other nodes would get it.
    pub(super) is_shared: bool,
    /// A reason in the file's path to keep it in the household.
    pub(super) doubt: Option<Hold>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct FolderFacts {
    pub(super) takes_files: bool,
    /// Whether anything in it has changed within [`needed_quiet_ms`].
    pub(super) is_busy: bool,
    /// The reason why earlier files still wait for the admin.
    pub(super) hold: Option<Hold>,
    /// Numbers of the files that were shared, and of those that were replaced, within the last day.
    pub(super) recent_new: usize,
    pub(super) recent_changed: usize,
    /// Whether earlier changes still wait for the admin.
    pub(super) has_question: bool,
    /// Whether the admin has just confirmed the changes.
    pub(super) is_confirmed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The file is imported. With a hold, it stays in the household.
    Import(Option<Hold>),
    /// It is still being written, or more files may follow.
    Wait,
    /// The admin has not agreed to later files.
    Leave,
    /// The admin must confirm the change.
    Ask,
}

pub(super) fn decide(files: &[FileFacts], folder: &FolderFacts) -> Vec<Verdict> {
    let new = files.iter().filter(|file| file.change == Change::New && file.is_shared).count();
    let changed = files.iter().filter(|file| file.change == Change::Media).count();
    let hold = folder.hold.or((new + folder.recent_new > MAX_NEW_FILES).then_some(Hold::ManyFiles));
    let is_mass = folder.has_question || is_mass_change(changed + folder.recent_changed);
    let verdict = |file: &FileFacts| {
        let doubt = file.doubt.filter(|_| file.is_shared);
        // A folder that a program fills all the time is never quiet.
        let may_follow = file.is_shared && folder.is_busy && file.waited_ms < DAY_MS;
        match (file.change, doubt.or(hold).filter(|_| file.is_shared)) {
            _ if !folder.takes_files => Verdict::Leave,
            _ if !file.is_complete => Verdict::Wait,
            (Change::New, Some(hold)) => Verdict::Import(Some(hold)),
            (Change::Unfinished, _) => Verdict::Import(doubt),
            (Change::Media | Change::SideFiles, _) if folder.is_confirmed => Verdict::Import(None),
            (Change::Media | Change::SideFiles, _) if doubt.is_some() => Verdict::Ask,
            (Change::Media, _) if is_mass => Verdict::Ask,
            (Change::New | Change::Media, _) if may_follow => Verdict::Wait,
            _ => Verdict::Import(None),
        }
    };
    files.iter().map(verdict).collect()
}

/// The quiet time of a folder that has shared new files on this number of occasions within the last day. It doubles with each,
/// so that a copy with long pauses shares only its first files.
pub(super) fn needed_quiet_ms(occasions: usize) -> u64 {
    FOLDER_QUIET_MS << occasions.min(MAX_DOUBLINGS)
}

pub(crate) fn is_mass_change(files: usize) -> bool {
    files > MAX_CHANGED_FILES
}

/// The limit for a file that comes from a place with the audience `origin`. `None` if its new place is no wider.
pub(super) fn limit_from(origin: FileAudience, here: FileAudience) -> Option<FileAudience> {
    (here.within(origin) != here).then(|| origin.within(FileAudience::Household))
}

/// The audience that a stored video gets when its file moves from a place with the audience `origin`. `None` if its new place is
/// no narrower. `is_public`: strangers can see the video.
pub(super) fn narrowed_by_move(
    origin: FileAudience,
    here: FileAudience,
    is_public: bool,
) -> Option<FileAudience> {
    let is_narrower = match (here, origin) {
        (_, FileAudience::OnlyMe) | (FileAudience::Everybody(_) | FileAudience::Unchosen, _) => false,
        (FileAudience::OnlyMe | FileAudience::Household, _) => here != origin,
        (FileAudience::Friends(_), _) => {
            is_public && matches!(origin, FileAudience::Everybody(_) | FileAudience::Unchosen)
        }
    };
    is_narrower.then(|| here.within(FileAudience::Household))
}

/// The signs that a folder is an imported one under a new name.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Resemblance {
    pub(super) has_inode: bool,
    /// Whether the file system also has a time of creation, which shows that the inode was not used again.
    pub(super) has_birth: bool,
    /// Whether the imported folder has left its path.
    pub(super) is_gone: bool,
    /// Number of the files that have the name, size and place of one in the imported folder.
    pub(super) matches: usize,
    /// Numbers of the files in the new folder, and in the imported one.
    pub(super) files: usize,
    pub(super) earlier_files: usize,
}

/// Whether a new folder gets the audience of an imported one. A narrower audience needs only a sign, and a wider one proof.
pub(super) fn follows(signs: &Resemblance, is_narrower: bool) -> bool {
    if is_narrower {
        (signs.has_inode && (signs.has_birth || signs.is_gone))
            || (signs.matches > 0 && 2 * signs.matches >= signs.files.min(signs.earlier_files))
    } else {
        signs.has_inode && signs.is_gone && (signs.has_birth || signs.matches > 0)
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::{Change::*, Hold::*, Verdict::*, *};

    const SHARED: FileFacts =
        FileFacts { change: New, is_complete: true, waited_ms: 0, is_shared: true, doubt: None };

    #[test]
    fn only_a_move_into_a_narrower_folder_narrows_a_video() {
        use FileAudience::{Everybody, Friends, Household, OnlyMe, Unchosen};
        let group = horahora_protocol::Cid::of(horahora_protocol::Codec::DagCbor, b"group");
        let places = [OnlyMe, Household, Friends(group), Everybody(group), Unchosen];
        // One letter for each new place: `m` for Only me, `h` for Household, and `p` for Household if the video is public.
        for (origin, expected) in places.into_iter().zip(["-----", "m----", "mh---", "mhp--", "mhp--"]) {
            let letter = |here| match [false, true].map(|is_public| narrowed_by_move(origin, here, is_public))
            {
                [Some(OnlyMe), Some(OnlyMe)] => 'm',
                [Some(Household), Some(Household)] => 'h',
                [None, Some(Household)] => 'p',
                [None, None] => '-',
                other => panic!("{other:?}"),
            };
            assert_eq!(String::from_iter(places.map(letter)), expected, "{origin:?}");
        }
    }

    fn folder() -> FolderFacts {
        FolderFacts { takes_files: true, ..FolderFacts::default() }
    }

    #[test]
    fn new_files_are_shared_only_if_they_are_few_and_expected() {
        let private = FileFacts { is_shared: false, ..SHARED };
        let busy = FolderFacts { is_busy: true, ..folder() };
        for (file, count, folder, expected) in [
            (SHARED, 20, folder(), Import(None)),
            (SHARED, 21, folder(), Import(Some(ManyFiles))),
            (SHARED, 1, FolderFacts { recent_new: 20, ..folder() }, Import(Some(ManyFiles))),
            (SHARED, 1, FolderFacts { hold: Some(Restored), ..folder() }, Import(Some(Restored))),
            (SHARED, 21, FolderFacts { is_confirmed: true, ..folder() }, Import(Some(ManyFiles))),
            (SHARED, 20, busy, Wait),
            (SHARED, 21, busy, Import(Some(ManyFiles))),
            (FileFacts { waited_ms: DAY_MS, ..SHARED }, 1, busy, Import(None)),
            (FileFacts { doubt: Some(Link), ..SHARED }, 1, folder(), Import(Some(Link))),
            (FileFacts { is_complete: false, ..SHARED }, 21, folder(), Wait),
            (private, 500, busy, Import(None)),
            (FileFacts { doubt: Some(OtherDisk), ..private }, 1, folder(), Import(None)),
            (private, 1, FolderFacts::default(), Leave),
        ] {
            assert_eq!(
                decide(&vec![file; count], &folder),
                vec![expected; count],
                "{count} of {file:?} in {folder:?}"
            );
        }
        let mut copy = vec![FileFacts { is_complete: false, ..SHARED }; 20];
        copy.push(SHARED);
        assert_eq!(decide(&copy, &folder()).last(), Some(&Import(Some(ManyFiles))), "unfinished files count");
    }

    #[test]
    fn a_copy_with_long_pauses_shares_only_its_first_files() {
        let shared = |pause_s: u64| {
            (0..MAX_NEW_FILES).take_while(|shared| needed_quiet_ms(*shared) <= pause_s * 1_000).count()
        };
        assert_eq!([30, 90, 300, 1_800, 3_600].map(shared), [0, 1, 3, 5, MAX_NEW_FILES]);
    }

    #[test]
    fn many_or_doubtful_changes_wait_for_the_admin() {
        let changed = FileFacts { change: Media, ..SHARED };
        let sides = FileFacts { change: SideFiles, ..SHARED };
        for (file, count, folder, expected) in [
            (changed, 10, folder(), Import(None)),
            (changed, 11, folder(), Ask),
            (FileFacts { is_shared: false, ..changed }, 11, folder(), Ask),
            (changed, 1, FolderFacts { recent_changed: 10, ..folder() }, Ask),
            (changed, 1, FolderFacts { has_question: true, ..folder() }, Ask),
            (changed, 11, FolderFacts { is_confirmed: true, has_question: true, ..folder() }, Import(None)),
            (changed, 1, FolderFacts { is_busy: true, ..folder() }, Wait),
            (FileFacts { doubt: Some(OtherDisk), ..changed }, 1, folder(), Ask),
            (sides, 500, folder(), Import(None)),
            (FileFacts { doubt: Some(Link), ..sides }, 1, folder(), Ask),
            (FileFacts { change: Unfinished, doubt: Some(Link), ..SHARED }, 1, folder(), Import(Some(Link))),
        ] {
            assert_eq!(
                decide(&vec![file; count], &folder),
                vec![expected; count],
                "{count} of {file:?} in {folder:?}"
            );
        }
    }

    #[test]
    fn a_moved_file_gets_no_wider_audience() {
        use FileAudience::{Everybody, Friends, Household, OnlyMe, Unchosen};
        let [family, club] = [b"a", b"b"].map(|name| Cid::of(Codec::DagCbor, name));
        for (origin, here, expected) in [
            (OnlyMe, Household, Some(OnlyMe)),
            (Household, Friends(club), Some(Household)),
            (Friends(family), Friends(club), Some(Household)),
            (Friends(family), Everybody(club), Some(Household)),
            (Friends(club), Friends(club), None),
            (Everybody(club), Friends(family), None),
            (Household, OnlyMe, None),
            (Unchosen, Friends(club), None),
        ] {
            assert_eq!(limit_from(origin, here), expected, "{origin:?} to {here:?}");
        }
    }

    #[test]
    fn a_wider_audience_follows_only_a_proven_rename() {
        let renamed =
            Resemblance { has_inode: true, has_birth: true, is_gone: true, ..Resemblance::default() };
        let copied = Resemblance { matches: 1, files: 1, earlier_files: 50, ..Resemblance::default() };
        for (signs, narrower, wider) in [
            (renamed, true, true),
            (Resemblance { has_birth: false, ..renamed }, true, false),
            (Resemblance { has_birth: false, matches: 1, ..renamed }, true, true),
            (Resemblance { has_birth: false, is_gone: false, ..renamed }, false, false),
            (copied, true, false),
            (Resemblance { is_gone: true, ..copied }, true, false),
            (Resemblance { files: 9, ..copied }, false, false),
            (Resemblance::default(), false, false),
        ] {
            assert_eq!([follows(&signs, true), follows(&signs, false)], [narrower, wider], "{signs:?}");
        }
    }
}
