//! The steps of three users with folders of home videos. A run plays each step of a list once, in a random order.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use fastrand::Rng;

use super::{
    Story,
    days::Files,
    events::{self, Event},
    expected::Expected,
    home::{Home, Import, Interface},
    record::{Audience, Clip, Entry, Fate},
    rules,
    samples::{self, Kind},
    world::DAY_S,
};
use crate::chaos::life::api;

pub(super) const NAMES: [&str; 3] = ["anna", "ben", "cleo"];
/// Each user's collection and its subfolders.
const COLLECTION: &str = "Videos";
const PRIVATE: &str = "Videos/Private";
const FOLDERS: [&str; 3] = [COLLECTION, "Videos/Trips", PRIVATE];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Import,
    PrivateFolder,
    AddFile,
    Event(Event),
    PausedImport,
    SameFile,
    CarryFolder,
    DeleteCopiedFiles,
    Invite,
    AddExisting,
    Share,
    TakeBack,
    MissingDisk,
    Restore,
    Month,
}

/// The steps, how often a run plays each, and their titles.
const STEPS: [(Step, usize, &str); 23] = [
    (Step::Import, 2, "import"),
    (Step::PrivateFolder, 1, "private folder in a wider import"),
    (Step::AddFile, 1, "add a file and import again"),
    (Step::Event(Event::NewFile), 1, "add a file to a watched folder"),
    (Step::Event(Event::SlowFile), 1, "write a file slowly"),
    (Step::Event(Event::Move), 1, "move a file"),
    (Step::Event(Event::RenameFolder), 1, "rename a private subfolder"),
    (Step::Event(Event::Tag), 2, "tag a file"),
    (Step::Event(Event::OtherFilm), 1, "save another film under an old name"),
    (Step::Event(Event::TakeBackVersion), 1, "take back an older version"),
    (Step::Event(Event::Delete), 1, "delete a video, move its file and import again"),
    (Step::Event(Event::Correct), 1, "correct a title"),
    (Step::PausedImport, 1, "import during a pause"),
    (Step::SameFile, 1, "import a shared file, which its owner then takes back"),
    (Step::CarryFolder, 1, "import a carried folder"),
    (Step::DeleteCopiedFiles, 1, "delete the files after an import as a copy"),
    (Step::Invite, 2, "invite"),
    (Step::AddExisting, 1, "add existing videos"),
    (Step::Share, 2, "share"),
    (Step::TakeBack, 2, "take back"),
    (Step::MissingDisk, 1, "a disk is missing"),
    (Step::Restore, 1, "lose the data folder and restore"),
    (Step::Month, 1, "a month passes"),
];

/// Plays all steps and `times` further ones.
pub(super) async fn play(story: &mut Story, mut chance: Rng, times: usize) -> Result<()> {
    for number in 0..NAMES.len() {
        for folder in FOLDERS {
            story.world.add_file(number, &story.world.homes[number].disk.join(folder), Kind::HomeVideo)?;
        }
        if chance.u8(..3) > 0 {
            story.world.homes[number].set_up().await?;
        }
    }
    let all = STEPS.iter().flat_map(|(step, count, title)| std::iter::repeat_n((*step, *title), *count));
    let mut left: Vec<_> = all.collect();
    let further: Vec<_> = (0..times).map(|_| left[chance.usize(..left.len())]).collect();
    left.extend(further);
    chance.shuffle(&mut left);
    // Other steps can take back all videos that have an older version.
    let mut spare = STEPS.iter().filter(|(step, ..)| *step == Step::Event(Event::OtherFilm));
    loop {
        // Each step has its own random numbers, so that its choices do not change later steps.
        let mut player = Player { story, chance: chance.fork() };
        let next = left.iter().enumerate().find_map(|(at, (step, _))| Some((at, player.actor(*step)?)));
        let Some((at, home)) = next else {
            let lacks_version = left.iter().any(|(step, _)| *step == Step::Event(Event::TakeBackVersion));
            let Some((step, _, title)) = spare.next().filter(|_| lacks_version) else { break };
            left.push((*step, *title));
            continue;
        };
        let (step, title) = left.remove(at);
        player.story.begin(title);
        let subject = player.act(step, home).await;
        story.end(subject.map(|subject| format!("{}{subject}", NAMES[home]))).await?;
    }
    story.figures.insert("steps that nobody could play", left.len() as u64);
    for (_, title) in left {
        eprintln!("         nobody can play: {title}");
    }
    // These videos would slow down the check of each later step.
    story.begin("many files arrive, vanish and return");
    let subject = events::copy_many_files(&mut Player { story, chance }).await;
    story.end(subject).await?;
    story.begin("the last day passes");
    let passed = story.pass_days(1, Files::Intact).await;
    story.end(passed.map(|()| String::new())).await
}

pub(super) struct Player<'a> {
    pub(super) story: &'a mut Story,
    pub(super) chance: Rng,
}

impl Player<'_> {
    /// Picks a user who can play a step now.
    fn actor(&mut self, step: Step) -> Option<usize> {
        let world = &self.story.world;
        let has_friend = |home: &Home| home.record.is_member && world.members().count() > 1;
        let can_play = |number: &usize| {
            let home = &world.homes[*number];
            let has = |wanted: fn(&Entry) -> bool| stored(home, wanted).next().is_some();
            match step {
                Step::Import | Step::PrivateFolder => true,
                Step::AddFile => imported_files(home).next().is_some(),
                Step::Event(event) => event.can_happen(world, *number),
                Step::SameFile => {
                    self.foreign_files(*number).any(|(owner, _, clip)| is_shared(&world.homes[owner], &clip))
                }
                Step::CarryFolder => self.foreign_files(*number).next().is_some(),
                Step::DeleteCopiedFiles => has(|entry| !entry.is_in_place),
                Step::Invite => !home.record.is_member,
                Step::AddExisting => {
                    home.record.is_member && has(|entry| entry.allowed == Audience::Household)
                }
                Step::Share => home.record.is_member && has(|entry| entry.required < Audience::Group),
                Step::TakeBack => has_friend(home) && has(|entry| entry.required == Audience::Group),
                Step::MissingDisk => {
                    has_friend(home) && has(|entry| entry.is_in_place && entry.required == Audience::Group)
                }
                Step::Restore => has_friend(home) && has(|_| true),
                Step::PausedImport | Step::Month => has_friend(home),
            }
        };
        let possible: Vec<_> = (0..NAMES.len()).filter(can_play).collect();
        // Faults need several steps of one user, so the first user is the most active one.
        let at = self.chance.usize(..possible.len() + 1).saturating_sub(1);
        possible.get(at).copied()
    }

    /// Returns the rest of the progress line, after the user's name.
    async fn act(&mut self, step: Step, home: usize) -> Result<String> {
        let disk = self.home(home).disk.clone();
        match step {
            Step::Import => {
                let folder = disk
                    .join([COLLECTION, FOLDERS[self.chance.usize(..FOLDERS.len())]][self.chance.usize(..2)]);
                self.add_file(home, &folder).await?;
                let import = self.any_import(home, folder);
                self.import(home, &import).await
            }
            Step::PrivateFolder => self.import_private_folder(home, &disk).await,
            Step::AddFile => {
                let file = self.any_imported_file(home)?;
                self.add_file(home, file.parent().context("a folder")?).await?;
                self.import_again(home, &file).await
            }
            Step::Event(event) => event.play(self, home).await,
            Step::PausedImport => self.import_during_pause(home).await,
            Step::SameFile => self.import_same_file(home).await,
            Step::CarryFolder => self.carry_folder(home).await,
            Step::DeleteCopiedFiles => self.delete_copied_files(home).await,
            Step::Invite => self.invite(home).await,
            Step::AddExisting => {
                let interface = self.any_interface();
                self.home(home).add_existing_videos(interface).await?;
                Ok(format!(", {interface:?}"))
            }
            Step::Share => self.set_audience(home, Audience::Group).await,
            Step::TakeBack => self.set_audience(home, Audience::Household).await,
            Step::MissingDisk => self.remove_disk(home, &disk).await,
            Step::Restore => self.restore(home).await,
            Step::Month => self.story.pass_days(31, Files::Intact).await.map(|()| String::new()),
        }
    }

    async fn import_private_folder(&mut self, home: usize, disk: &Path) -> Result<String> {
        self.add_file(home, &disk.join(PRIVATE)).await?;
        let audience = Some(if self.chance.bool() { Audience::OnlyMe } else { Audience::Household });
        let private = Import { audience, ..self.any_import(home, disk.join(PRIVATE)) };
        let first = self.import(home, &private).await?;
        let audience = self.home(home).record.is_member.then_some(Audience::Group);
        let wider = Import { audience, ..self.any_import(home, disk.join(COLLECTION)) };
        Ok(first + &self.import(home, &wider).await?)
    }

    /// Adds a file before an import. A watched folder may take it in at any moment, so the user waits for that.
    async fn add_file(&mut self, home: usize, folder: &Path) -> Result<()> {
        self.story.world.add_file(home, folder, Kind::HomeVideo)?;
        if !self.home(home).record.scan(Audience::Group).is_empty() {
            self.home(home).scan().await?;
            self.story.check().await?;
        }
        Ok(())
    }

    /// A path on the user's disk that no step has used.
    pub(super) fn new_folder(&self, home: usize, name: &str) -> PathBuf {
        self.story.world.homes[home].disk.join(format!("{name} {}", self.story.figures["steps"]))
    }

    /// The ID of the video of a clip.
    pub(super) fn video_of(&self, clip: Clip) -> Result<String> {
        let version = rules::version(&self.story.checker.disks, &clip).context("the video is on no disk")?;
        Ok(version.video.clone())
    }

    /// Files that wait for their import have no copy.
    async fn import_during_pause(&mut self, home: usize) -> Result<String> {
        let folder = self.new_folder(home, "Phone");
        self.story.world.add_file(home, &folder, Kind::HomeVideo)?;
        let import = Import { interface: Interface::Page, ..self.any_import(home, folder) };
        let user = &mut self.story.world.homes[home];
        api::command(&user.node, &["pause", "2"]).await?;
        let request = user.start_import(&import).await?;
        if api::command(&user.node, &["safety"]).await?.contains("The archive is safe") {
            let problem =
                format!("the archive of {} is shown as safe while a file waits for its import", user.name);
            self.story.checker.violations.report(2, problem);
        }
        api::command(&user.node, &["resume"]).await?;
        user.await_import(&request)
            .await
            .or_else(|error| if user.has_damaged_files { Ok(()) } else { Err(error) })?;
        Ok(describe(user, &import))
    }

    async fn import_same_file(&mut self, home: usize) -> Result<String> {
        let homes = &self.story.world.homes;
        let shared: Vec<_> =
            self.foreign_files(home).filter(|(owner, _, clip)| is_shared(&homes[*owner], clip)).collect();
        let (owner, path, clip) = self.chance.choice(shared).context("no other user shares a file")?;
        let import = self.carry(owner, home, &[(path, clip)]).await?;
        self.story.check().await?;
        Ok(import + &self.set_audience_of(owner, clip, Audience::Household).await?)
    }

    async fn carry_folder(&mut self, home: usize) -> Result<String> {
        let files: Vec<_> = self.foreign_files(home).collect();
        let owner = self.chance.choice(&files).context("no other user has a file")?.0;
        let files = files.into_iter().filter(|file| file.0 == owner).map(|(_, path, clip)| (path, clip));
        self.carry(owner, home, &files.collect::<Vec<_>>()).await
    }

    /// Copies files of another user, and imports the copies.
    async fn carry(&mut self, owner: usize, home: usize, files: &[(PathBuf, Clip)]) -> Result<String> {
        let source = self.home(owner).disk.clone();
        let folder = self.new_folder(home, &format!("From {}", NAMES[owner]));
        for (path, clip) in files {
            let copy = folder.join(path.strip_prefix(&source)?);
            fs::create_dir_all(copy.parent().context("a folder")?)?;
            samples::finish(fs::File::create(&copy)?, &fs::read(path)?, clip)?;
            self.home(home).set_file(&copy, Some(*clip));
        }
        self.story.checker.read_disks(&self.story.world);
        let import = self.any_import(home, folder);
        let import = self.import(home, &import).await?;
        self.start_daily_file_check(home)?;
        Ok(format!(", {} files{import}", files.len()))
    }

    async fn delete_copied_files(&mut self, home: usize) -> Result<String> {
        let user = self.home(home);
        let copied: Vec<_> = stored(user, |entry| !entry.is_in_place).collect();
        let mut files = user.record.files.clone();
        files.retain(|_, clip| copied.contains(clip));
        for path in files.keys() {
            fs::remove_file(path)?;
            user.set_file(path, None);
        }
        // A scan that also found the file of a later step would suspect another disk.
        user.scan().await?;
        self.story.checker.must_replay = true;
        Ok(format!(", {} files", files.len()))
    }

    async fn invite(&mut self, guest: usize) -> Result<String> {
        let inviter = self.story.world.members().next().unwrap_or(0);
        let guest = if guest == inviter { guest + 1 } else { guest };
        let adds_videos = self.chance.bool();
        let invitation = self.any_interface();
        let ticket = self.home(inviter).invite(invitation, adds_videos).await?;
        let joining = self.any_interface();
        self.home(guest).join(joining, &ticket).await?;
        if self.story.world.members().count() == 2 {
            self.home(inviter).save_phrase().await?;
        }
        let videos = if adds_videos { "with" } else { "without" };
        Ok(format!(
            ": {} invites ({invitation:?}, {videos} videos), {} joins ({joining:?})",
            NAMES[inviter], NAMES[guest]
        ))
    }

    async fn set_audience(&mut self, home: usize, audience: Audience) -> Result<String> {
        let world = &self.story.world;
        let is_sharing = audience == Audience::Group;
        let mut clips: Vec<_> =
            stored(&world.homes[home], |entry| (entry.required == Audience::Group) != is_sharing).collect();
        self.chance.shuffle(&mut clips);
        // A clip that several users have imported is the easiest one to lose.
        let clip = clips.into_iter().max_by_key(|clip| world.importers(clip));
        let clip = clip.context("the user has no such video")?;
        self.set_audience_of(home, clip, audience).await
    }

    async fn set_audience_of(&mut self, home: usize, clip: Clip, audience: Audience) -> Result<String> {
        let video = self.video_of(clip)?;
        let interface = self.any_interface();
        let interface = self.home(home).set_audience(interface, clip, &video, audience).await?;
        self.story.checker.must_replay = true;
        Ok(format!(", {}, {interface:?}", rules::describe(&clip)))
    }

    /// The disk with the user's files is away for a day.
    async fn remove_disk(&mut self, home: usize, disk: &Path) -> Result<String> {
        let away = disk.with_extension("away");
        fs::rename(disk, &away)?;
        self.home(home).is_disk_missing = true;
        self.story.check().await?;
        self.story.pass_days(1, Files::Missing).await?;
        self.story.check().await?;
        fs::rename(&away, disk)?;
        self.home(home).is_disk_missing = false;
        self.story.checker.must_replay = true;
        self.story.check().await?;
        self.story.pass_days(1, Files::Intact).await.map(|()| String::new())
    }

    async fn restore(&mut self, home: usize) -> Result<String> {
        self.home(home).save_phrase().await?;
        self.story.check().await?;
        let mut subject = String::new();
        if self.chance.bool()
            && stored(self.home(home), |entry| entry.required == Audience::Group).next().is_some()
        {
            subject = format!(
                ", takes back before the loss{}",
                self.set_audience(home, Audience::Household).await?
            );
            self.story.check().await?;
        }
        let user = &self.story.world.homes[home];
        let files = imported_files(user).filter(|(_, clip)| clip.version == 1);
        let (shared, mut private): (Vec<_>, Vec<_>) =
            files.map(|(path, clip)| (path.clone(), *clip)).partition(|(_, clip)| is_shared(user, clip));
        private.retain(|(_, clip)| {
            user.record.entries[clip].is_stored && self.story.checker.encrypted.has(home, clip)
        });
        let lost: Vec<_> =
            [shared, private].into_iter().filter_map(|files| self.chance.choice(files)).collect();
        let paths: Vec<_> = lost.iter().map(|(path, _)| path.clone()).collect();
        self.story.lose_and_restore(home, &paths).await?;
        for (path, clip) in lost {
            subject = format!("{subject}, also loses the file of {}", rules::describe(&clip));
            self.story.checker.expected.push(Expected::Restored { home, clip, path });
        }
        self.story.check().await?;
        if let Ok(file) = self.any_imported_file(home) {
            subject += &self.import_again(home, &file).await?;
        }
        Ok(subject)
    }

    /// A node may notice a changed file only with its daily check.
    pub(super) fn start_daily_file_check(&mut self, home: usize) -> Result<()> {
        if self.home(home).has_damaged_files { self.story.world.suspend(DAY_S) } else { Ok(()) }
    }

    /// Repeats the widest import that covers a file: with the same options, as the manual's command, or with other options.
    pub(super) async fn import_again(&mut self, home: usize, file: &Path) -> Result<String> {
        let covering = self.home(home).imports.iter().rev().filter(|import| file.starts_with(&import.folder));
        let last =
            covering.min_by_key(|import| import.folder.components().count()).context("an import")?.clone();
        let import = match self.chance.u8(..3) {
            0 => last,
            1 => Import { audience: None, interface: Interface::Shell, ..last },
            _ => self.any_import(home, last.folder),
        };
        self.import(home, &import).await
    }

    pub(super) async fn import(&mut self, home: usize, import: &Import) -> Result<String> {
        let user = self.home(home);
        let subject = describe(user, import);
        user.import(import).await.with_context(|| format!("{}{subject}", user.name))?;
        Ok(subject)
    }

    pub(super) fn any_import(&mut self, home: usize, folder: PathBuf) -> Import {
        let group = self.home(home).record.is_member.then_some(Audience::Group);
        let audiences = [None, None, Some(Audience::Household), Some(Audience::OnlyMe), group, group, group];
        Import {
            folder,
            audience: audiences[self.chance.usize(..audiences.len())],
            is_in_place: self.chance.u8(..3) > 0,
            is_once: self.chance.u8(..4) == 0,
            interface: self.any_interface(),
        }
    }

    pub(super) fn any_interface(&mut self) -> Interface {
        if self.chance.bool() { Interface::Page } else { Interface::Shell }
    }

    fn any_imported_file(&mut self, home: usize) -> Result<PathBuf> {
        let files: Vec<_> =
            imported_files(&self.story.world.homes[home]).map(|(path, _)| path.clone()).collect();
        self.chance.choice(files).context("the user has imported no file")
    }

    /// The imported files of other users that this user has never had, with their owners. An edited video is not among them,
    /// because its copy would be a video with another ID or title.
    fn foreign_files(&self, home: usize) -> impl Iterator<Item = (usize, PathBuf, Clip)> {
        let homes = &self.story.world.homes;
        let files = homes.iter().enumerate().flat_map(|(owner, other)| {
            let is_unedited =
                |clip: &Clip| clip.version == 1 && !other.record.titles.contains_key(&clip.video);
            imported_files(other)
                .filter(move |(_, clip)| is_unedited(clip))
                .map(move |(path, clip)| (owner, path.clone(), *clip))
        });
        files.filter(move |(_, _, clip)| !homes[home].record.entries.contains_key(clip))
    }

    pub(super) fn home(&mut self, number: usize) -> &mut Home {
        &mut self.story.world.homes[number]
    }
}

fn stored(home: &Home, is_wanted: impl Fn(&Entry) -> bool) -> impl Iterator<Item = Clip> {
    home.record
        .entries
        .iter()
        .filter(move |(_, entry)| entry.is_stored && entry.fate == Fate::Current && is_wanted(entry))
        .map(|(clip, _)| *clip)
}

pub(super) fn is_shared(home: &Home, clip: &Clip) -> bool {
    home.record.entries.get(clip).is_some_and(|entry| entry.is_stored && entry.is_shared())
}

pub(super) fn imported_files(home: &Home) -> impl Iterator<Item = (&PathBuf, &Clip)> {
    let entries = &home.record.entries;
    home.record
        .files
        .iter()
        .filter(move |(_, clip)| entries.get(clip).is_some_and(|entry| entry.fate == Fate::Current))
}

fn describe(home: &Home, import: &Import) -> String {
    let folder = import.folder.strip_prefix(&home.disk).unwrap_or(&import.folder).display();
    let audience = import.audience.map_or_else(|| "default".to_owned(), |audience| format!("{audience:?}"));
    let storage = if import.is_in_place { "in place" } else { "copy" };
    let once = if import.is_once { ", once" } else { "" };
    format!(", imports {folder} ({audience}, {storage}{once}, {:?})", import.interface)
}
