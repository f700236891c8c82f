//! Chooses the audience of each file that the listing of a folder finds.

use std::{
    collections::{BTreeMap, HashSet},
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_archive::{
    audience::{Admission, FileAudience, FileChoice, NewFile, moved_files, removed_imports},
    jobs::{Deps, for_imports::local_io},
};
use horahora_files::{
    folders::{self, exposed, held, rules::Hold},
    imports::left_out::{DELETED, GIVEN_UP},
    library::overwritten::first_chunk,
    places,
};
use horahora_import_readers::{FoundVideo, Mark};
use horahora_ledger::{
    audiences::Choice,
    catalogue::Transaction,
    keeping::{self, Request},
    losses, sole_viewers,
};
use horahora_protocol::{Cid, VideoId, group::GroupId};
use horahora_storage::{
    db::Batch,
    tables::{Failure, RequestRow, SUMMARIES, summary_key},
};
use horahora_system::tasks::spawn_blocking;
use parking_lot::Mutex;

use super::identify::Identified;
use crate::local::first_file;

const UNCONFIRMED: &str = "its video is shared; confirm the folder's audience, and import the folder again";
pub(super) const SHARED_ELSEWHERE: &str = "this file has a narrower audience, but its video is shared; import the video's file with its group to add it";

/// The audiences within one import.
#[derive(Debug)]
pub(super) struct FolderAudiences {
    deps: Arc<Deps>,
    choice: FileChoice,
    /// Whether the folder was public before this import.
    was_public: bool,
    /// Whether only a default kept the folder in the household before this import.
    was_kept_by_default: bool,
    id: Cid,
    /// Whether the import is of one file.
    is_single: bool,
    request: Request,
    /// Whether a scan has started it.
    is_automatic: bool,
    /// Whether the admin has yet to confirm the folder's group.
    is_unconfirmed: bool,
    /// The files that stay in the household only until the admin confirms.
    held: Mutex<BTreeMap<PathBuf, Hold>>,
    /// The stored files that only the folder's default has kept in the household.
    kept: Mutex<HashSet<PathBuf>>,
}

impl FolderAudiences {
    pub(super) fn new(deps: &Arc<Deps>, request: &RequestRow, dir: &Path) -> Result<Self, Failure> {
        let audience = deps.audience.admissions().of_import(request)?;
        let is_automatic = request.by_itself;
        let is_named =
            !is_automatic && folders::is_named_by(&deps.store, dir.components().as_path(), &request.id)?;
        let is_single = !request.url.ends_with('/');
        Ok(Self {
            deps: deps.clone(),
            choice: FileChoice { audience, is_named },
            was_public: folders::was_public(&deps.store, dir.components().as_path())?,
            was_kept_by_default: folders::was_kept_by_default(&deps.store, dir.components().as_path())?,
            id: request.id,
            is_single,
            request: keeping::request_of(request, deps.me()),
            is_automatic,
            is_unconfirmed: deps
                .audience
                .admissions()
                .is_unconfirmed(dir.components().as_path(), audience)?,
            held: Mutex::default(),
            kept: Mutex::default(),
        })
    }

    /// A node with an older database learns only from a member which files its user has taken back since.
    pub(super) async fn await_take_backs(&self, group: &GroupId) -> Result<(), Failure> {
        if self.is_single && self.choice.is_named {
            return Ok(());
        }
        super::group_wait::wait(&self.deps.catalogue, group, self.is_automatic).await
    }

    /// The import as it concerns one file. A user names a video by importing its file, or a folder from which it did not come.
    fn request_for(&self, file: &Path, video: &VideoId) -> Result<Request, Failure> {
        let is_named = self.is_single
            || !(self.is_later(file)? || folders::video_at(&self.deps.store, file)?.as_ref() == Some(video));
        Ok(if is_named { self.request } else { Request::AUTOMATIC })
    }

    /// Takes the videos out that stay deleted or given up, and names them. Returns their number.
    pub(super) fn skip_deleted(
        &self,
        videos: &mut Vec<Identified>,
        leave_out: &mut impl FnMut(&Path, &str),
    ) -> Result<usize, Failure> {
        let store = &self.deps.store;
        let before = videos.len();
        let mut batch = Batch::default();
        for mut video in std::mem::take(videos) {
            let catalogue = &self.deps.catalogue;
            // The files must not complete a capture that an admin has given up.
            if let Some(capture) = video.original
                && losses::is_given_up_in(catalogue, &video.id, &catalogue.captures.groups_of(&capture)?)?
            {
                (video.original, video.is_archived) = (None, false);
            }
            let file = first_file(&video.found);
            let group = self.deps.audience.admissions().group_for(self.file(&video, self.choice));
            if losses::is_given_up_in(catalogue, &video.id, group.as_slice())? {
                leave_out(file, GIVEN_UP);
                folders::note_taken(store, file, &mut batch)?;
            } else if let Some(deletion) = keeping::deletion(store, &video.id)?
                && !self.request_for(file, &video.id)?.ends_deletion(deletion.at)
            {
                leave_out(file, DELETED);
                self.note_narrowing(&video)?;
                folders::note_taken(store, file, &mut batch)?;
                folders::set_video_at(file, &video.id, &mut batch);
            } else {
                videos.push(video);
            }
        }
        if !batch.is_empty() {
            store.write(batch)?;
        }
        Ok(before - videos.len())
    }

    /// Returns the choice for each video. It limits those for "Only me" before they are stored, and narrows shared ones.
    pub(super) async fn choose(&self, videos: &[Identified]) -> Result<Vec<FileChoice>, Failure> {
        removed_imports::forget_paused(&self.deps.audience, videos.iter().map(|video| &video.id))?;
        let media: Vec<_> = videos.iter().map(|video| video.found.files.media.clone()).collect();
        let paths = spawn_blocking(move || media.into_iter().map(with_targets).collect::<Vec<_>>());
        let mut choices = Vec::new();
        let mut limited = Vec::new();
        let mut narrowed = Vec::new();
        for (video, paths) in videos.iter().zip(paths.await.map_err(local_io)?) {
            let choice = self.choose_one(video, &paths)?;
            let file = first_file(&video.found);
            let is_handed_in = !self.is_automatic && !self.is_later(file)?;
            let has_moved = self.may_have_moved(video, choice, is_handed_in)?
                && exposed::note_arrival(&self.deps.catalogue, &video.id, file, is_handed_in)?;
            if self.note_narrowing(video)? || has_moved {
                narrowed.push(video.id.clone());
            }
            if self.deps.audience.admissions().limits_to_admins(self.file(video, choice))? {
                limited.push(video.id.clone());
            }
            choices.push(choice);
        }
        self.narrow(&limited, &narrowed).await?;
        Ok(choices)
    }

    /// Limits videos to the admins, and applies the audiences that are recorded for the `narrowed` ones.
    async fn narrow(&self, limited: &[VideoId], narrowed: &[VideoId]) -> Result<(), Failure> {
        if !limited.is_empty() {
            sole_viewers::set(&self.deps.feeds, limited, Some(Vec::new())).await.map_err(local_io)?;
            for video in limited {
                horahora_files::library::queue_if_archived(&self.deps.catalogue, video)?;
            }
        }
        moved_files::narrow_videos(&self.deps.audience, narrowed).await.map_err(local_io)
    }

    /// Narrows the videos of a folder whose files are gone, such as those of a formatted card. No listing reads them. Returns
    /// whether there were any to narrow.
    pub(super) async fn narrow_gone(&self, dir: &Path, found: &[FoundVideo]) -> Result<bool, Failure> {
        if !self.choice.is_named
            || self.is_single
            || matches!(self.choice.audience, FileAudience::Everybody(_))
        {
            return Ok(false);
        }
        let found: HashSet<_> = found.iter().map(|found| first_file(found).to_owned()).collect();
        let (store, dir) = (self.deps.store.clone(), dir.to_owned());
        let gone =
            spawn_blocking(move || places::gone_from(&store, &dir, &found)).await.map_err(local_io)??;
        let is_only_me = self.choice.audience == FileAudience::OnlyMe;
        let (mut limited, mut narrowed) = (Vec::new(), Vec::new());
        for (video, file) in gone {
            if self.note_named_audience(&video, &file)? {
                narrowed.push(video);
            } else if is_only_me && sole_viewers::of(&self.deps.store, &video)?.is_none() {
                limited.push(video);
            }
        }
        self.narrow(&limited, &narrowed).await?;
        Ok(!limited.is_empty() || !narrowed.is_empty())
    }

    /// The audience of a file whose video is not known yet. It decides only who sees the listed file, and how that is counted.
    pub(super) fn of_unread(&self, found: &FoundVideo, paths: &[PathBuf]) -> Result<FileAudience, Failure> {
        let mut choice = self.choice_for(found)?;
        let mut videos = Vec::from_iter(found.id.clone());
        for path in paths {
            choice = self.deps.audience.admissions().at_path(path, choice)?;
            videos.extend(folders::video_at(&self.deps.store, path)?);
        }
        let (limit, hold) = self.limits_of(first_file(found), paths)?;
        choice = limit.or(hold.map(|_| FileAudience::Household)).map_or(choice, |limit| choice.within(limit));
        for video in &videos {
            if sole_viewers::of(&self.deps.store, video)?.is_some() {
                return Ok(FileAudience::OnlyMe);
            }
        }
        Ok(choice.audience)
    }

    /// Keeps side files out of a capture that has a wider audience.
    pub(super) fn withhold_side_files(
        &self,
        video: &mut Identified,
        choice: FileChoice,
        leave_out: &mut impl FnMut(&Path, &str),
    ) -> Result<(), Failure> {
        let Some(capture) = video.original.filter(|_| !video.is_archived) else { return Ok(()) };
        let groups = self.deps.catalogue.captures.groups_of(&capture)?;
        let is_wider = self.deps.audience.admissions().is_wider(&groups, choice.audience);
        let awaits_confirmation = self.is_unconfirmed && groups != [self.deps.audience.local()];
        if is_wider || awaits_confirmation || self.is_private_copy(video, choice)? {
            let why = if awaits_confirmation { UNCONFIRMED } else { SHARED_ELSEWHERE };
            let files = &video.found.files;
            let tracks = files.text_tracks.iter().map(|track| &track.path);
            files.info.iter().chain(tracks).for_each(|file| leave_out(file, why));
            video.is_archived = true;
        }
        Ok(())
    }

    /// Records the audience of a video, and its path.
    pub(super) fn admit(
        &self,
        video: &Identified,
        choice: FileChoice,
        tx: &mut Transaction,
    ) -> Result<Admission, Failure> {
        if !self.is_private_copy(video, choice)? {
            video.found.files.media.iter().for_each(|path| folders::set_video_at(path, &video.id, tx));
        }
        let store = &self.deps.store;
        let file = first_file(&video.found);
        let (admissions, new_file) = (self.deps.audience.admissions(), self.file(video, choice));
        let was_kept = self.kept.lock().remove(file);
        let admission =
            if was_kept { admissions.admit_kept(new_file, tx)? } else { admissions.admit(new_file, tx)? };
        folders::note_taken(store, file, tx)?;
        match self.held.lock().get(file) {
            Some(hold) => held::add(&video.id, file, *hold, tx),
            None if choice.audience.is_private() => held::end(store, &video.id, tx)?,
            None => {}
        }
        Ok(admission)
    }

    /// Records that the user has named a narrower audience than a shared video has. Returns whether that is so.
    fn note_narrowing(&self, video: &Identified) -> Result<bool, Failure> {
        let file = first_file(&video.found);
        Ok(self.choice.is_named && !self.is_later(file)? && self.note_named_audience(&video.id, file)?)
    }

    fn note_named_audience(&self, video: &VideoId, file: &Path) -> Result<bool, Failure> {
        let narrower = match self.choice.audience {
            named @ (FileAudience::OnlyMe | FileAudience::Household) => named,
            FileAudience::Friends(_) if self.is_published_by_folder(video, file)? => FileAudience::Household,
            _ => return Ok(false),
        };
        Ok(moved_files::note_choice(&self.deps.audience, video, file, narrower)?)
    }

    /// Whether strangers see a personal video whose folder was imported for everybody. Otherwise a group adds to an audience.
    fn is_published_by_folder(&self, video: &VideoId, file: &Path) -> Result<bool, Failure> {
        let is_in_public_folder = self.was_public
            || matches!(folders::audience_at(&self.deps.store, file)?, FileAudience::Everybody(_));
        let Some(row) = self.deps.catalogue.video(video)? else { return Ok(false) };
        Ok(is_in_public_folder
            && !self.is_single
            && self.deps.catalogue.is_public(&row)?
            && self.deps.audience.records().facts(video)?.is_personal)
    }

    /// Whether a stored video has appeared at a path, and the user has named neither this file nor a group for it.
    fn may_have_moved(
        &self,
        video: &Identified,
        choice: FileChoice,
        is_handed_in: bool,
    ) -> Result<bool, Failure> {
        let file = first_file(&video.found);
        let is_decided = choice.is_named && (self.is_single || !choice.audience.is_private());
        let is_repeated =
            is_handed_in && folders::video_at(&self.deps.store, file)?.as_ref() == Some(&video.id);
        Ok(video.original.is_some() && !is_decided && !is_repeated)
    }

    /// Whether a file is private, while a group has or awaits its video from another path.
    fn is_private_copy(&self, video: &Identified, choice: FileChoice) -> Result<bool, Failure> {
        let Some(path) = video.found.files.media.first().filter(|_| choice.audience.is_private()) else {
            return Ok(false);
        };
        let is_shared = match video.original {
            Some(capture) => {
                self.deps.catalogue.captures.groups_of(&capture)? != [self.deps.audience.local()]
            }
            None => self.deps.audience.records().facts(&video.id)?.choice == Choice::Shared,
        };
        Ok(is_shared && folders::video_at(&self.deps.store, path)?.as_ref() != Some(&video.id))
    }

    fn choose_one(&self, video: &Identified, paths: &[PathBuf]) -> Result<FileChoice, Failure> {
        let admissions = self.deps.audience.admissions();
        if self.is_single && self.choice.is_named {
            return Ok(self.choice);
        }
        let mut choice = self.choice_for(&video.found)?;
        for path in paths {
            choice = admissions.at_path(path, choice)?;
            if let Some(earlier) = folders::video_at(&self.deps.store, path)? {
                choice = admissions.replacing(&earlier, self.file(video, choice))?;
            }
        }
        let store = &self.deps.store;
        let file = first_file(&video.found);
        let (limit, hold) = self.limits_of(file, paths)?;
        choice = limit.map_or(choice, |limit| choice.within(limit));
        if hold.is_none() && choice.is_named && self.is_kept_by_default(video)? {
            self.kept.lock().insert(file.to_owned());
        }
        // A file that adds nothing, or that no group would get, needs no question.
        if let Some(hold) = hold.filter(|_| !video.is_archived && !choice.audience.is_private()) {
            let is_held = held::of(store, &video.id)?.is_some();
            let has_video =
                matches!(hold, Hold::Unconfirmed | Hold::Restored) && self.is_in_its_group(video, choice)?;
            if !has_video && (is_held || admissions.would_share(self.file(video, choice))?) {
                self.held.lock().insert(file.to_owned(), hold);
                choice = choice.within(FileAudience::Household);
            }
        }
        Ok(choice)
    }

    /// Whether a file was stored from its path while the folder had only its default audience.
    fn is_kept_by_default(&self, video: &Identified) -> Result<bool, Failure> {
        let Deps { catalogue, store, .. } = &*self.deps;
        Ok(self.was_kept_by_default
            && video.original.is_some()
            && folders::video_at(store, first_file(&video.found))?.as_ref() == Some(&video.id)
            && held::of(store, &video.id)?.is_none()
            // If an earlier run of this import has left the video in the household, the default was not the reason.
            && catalogue.video(&video.id)?.is_some_and(|row| !row.requests.contains(&self.id)))
    }

    /// Whether the group that would get a file has it already from this node.
    fn is_in_its_group(&self, video: &Identified, choice: FileChoice) -> Result<bool, Failure> {
        let Deps { audience, catalogue, store, .. } = &*self.deps;
        let Some(group) = audience.admissions().group_for(self.file(video, choice)) else { return Ok(false) };
        if let Some(capture) = video.original {
            return Ok(catalogue.captures.groups_of(&capture)?.contains(&group));
        }
        // After a restore, the entry of a capture can return long before its manifest.
        let Some(row) = catalogue.video(&video.id)? else { return Ok(false) };
        for (capture, made) in catalogue.captures.authored(&row)? {
            if let Some(last) = made.revisions.last().filter(|_| made.groups.contains(&group))
                && let Some(announced) = store.get(&SUMMARIES, &summary_key(&capture, last))?
                && first_chunk(first_file(&video.found))
                    .is_ok_and(|first| announced.original.contains(&first))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The widest audience of a file with these paths, and the reason why it stays in the household for now.
    fn limits_of(
        &self,
        file: &Path,
        paths: &[PathBuf],
    ) -> Result<(Option<FileAudience>, Option<Hold>), Failure> {
        let (limit, mut hold) = folders::limits_of(&self.deps.store, file)?;
        for path in paths.iter().filter(|_| !self.is_single) {
            hold = hold.or(folders::is_hidden(&self.deps.store, path)?.then_some(Hold::Hidden));
        }
        Ok((limit, hold.or(self.is_unconfirmed.then_some(Hold::Unconfirmed))))
    }

    /// A user who names the audience of an import does not name it for the files that arrive while it runs.
    fn choice_for(&self, found: &FoundVideo) -> Result<FileChoice, Failure> {
        let is_named = self.choice.is_named && !self.is_later(first_file(found))?;
        Ok(within_mark(FileChoice { is_named, ..self.choice }, found.mark))
    }

    fn is_later(&self, file: &Path) -> Result<bool, Failure> {
        Ok(!self.is_single && folders::is_later(&self.deps.store, file)?)
    }

    fn file<'a>(&self, video: &'a Identified, choice: FileChoice) -> NewFile<'a> {
        let url = video.found.url.as_deref().unwrap_or_default();
        NewFile {
            video: &video.id,
            url,
            choice,
            is_single: self.is_single,
            has_new_content: video.original.is_none(),
        }
    }
}

fn within_mark(choice: FileChoice, mark: Option<Mark>) -> FileChoice {
    match mark {
        Some(Mark::OnlyMe) => choice.within(FileAudience::OnlyMe),
        Some(Mark::Household) => choice.within(FileAudience::Household),
        None => choice,
    }
}

/// A link can lead into a private folder.
pub(super) fn with_targets(mut paths: Vec<PathBuf>) -> Vec<PathBuf> {
    let mut targets: Vec<_> = paths.iter().filter_map(|path| path.canonicalize().ok()).collect();
    targets.retain(|target| !paths.contains(target));
    paths.extend(targets);
    paths
}
