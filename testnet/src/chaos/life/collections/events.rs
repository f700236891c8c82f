//! The steps in which a user changes the files of an imported folder, or edits their videos.
//!
//! A node may notice a change at any moment. So each change is one that gives the same result whenever the node looks.

use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::json;
use url::{Position, Url};

use super::{
    expected::Expected,
    home::Import,
    record::{Audience, Clip, Entry},
    rules::describe,
    samples::{self, Kind},
    steps::{Player, imported_files, is_shared},
    world::World,
};
use crate::chaos::life::{
    api::{self, DEADLINE},
    outsider::Secret,
};

/// The manual's number of new files that a folder shares per day without a question.
pub(super) const MAX_NEW_FILES: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    NewFile,
    SlowFile,
    Move,
    RenameFolder,
    Tag,
    OtherFilm,
    TakeBackVersion,
    Delete,
    Correct,
}

impl Event {
    pub(super) fn can_happen(self, world: &World, home: usize) -> bool {
        if self == Self::RenameFolder {
            return world.homes[home].record.is_member;
        }
        !self.files(world, home).is_empty()
    }

    /// Returns the rest of the progress line, after the user's name.
    pub(super) async fn play(self, player: &mut Player<'_>, home: usize) -> Result<String> {
        let mut files = self.files(&player.story.world, home);
        player.chance.shuffle(&mut files);
        let user = &player.story.world.homes[home];
        let rank = |(path, clip): &(PathBuf, Clip)| {
            self.rank(
                is_shared(user, clip),
                user.record.later_entry(path),
                user.record.entries[clip].is_in_place,
            )
        };
        let file = files.into_iter().max_by_key(rank).context("the user has no such file");
        match self {
            Self::NewFile => add_file(player, home, &file?.0).await,
            Self::SlowFile => write_slowly(player, home, &file?.0).await,
            Self::Move => move_file(player, home, file?).await,
            Self::RenameFolder => rename_folder(player, home).await,
            Self::Tag => tag(player, home, file?).await,
            Self::OtherFilm => save_other_film(player, home, file?).await,
            Self::TakeBackVersion => take_back_version(player, home, file?.1).await,
            Self::Delete => delete(player, home, file?).await,
            Self::Correct => correct_title(player, home, file?.1).await,
        }
    }

    /// The files to which, or next to which, this can happen.
    fn files(self, world: &World, home: usize) -> Vec<(PathBuf, Clip)> {
        let user = &world.homes[home];
        let has_friend = user.record.is_member && world.members().count() > 1;
        let fits = |(path, clip): &(&PathBuf, &Clip)| {
            let entry = user.record.entries[*clip];
            let is_watched = user.record.later_entry(path).is_some();
            // The video of a carried file has two authors.
            let is_own = entry.is_stored && world.importers(clip) == 1;
            let is_at_friend = is_own && has_friend && entry.is_shared();
            let has_shared_predecessor = user.record.entries.iter().any(|(other, entry)| {
                other.video == clip.video && other.version < clip.version && entry.required == Audience::Group
            });
            match self {
                Self::NewFile | Self::SlowFile => is_watched && has_friend,
                Self::Move => is_watched && has_friend && entry.is_stored,
                Self::RenameFolder => false,
                Self::Tag => is_own,
                Self::OtherFilm => is_at_friend && is_watched,
                Self::TakeBackVersion => is_at_friend && has_shared_predecessor,
                Self::Delete => is_own && clip.version == 1 && entry.allowed < Audience::Group,
                Self::Correct => is_at_friend,
            }
        };
        imported_files(user).filter(fits).map(|(path, clip)| (path.clone(), *clip)).collect()
    }

    /// The files with which most can go wrong come first. `later` is the entry of a new file in the same folder.
    fn rank(self, is_shared: bool, later: Option<Entry>, is_in_place: bool) -> (bool, bool) {
        match self {
            Self::NewFile | Self::SlowFile => (later.is_some_and(|later| later.is_shared()), false),
            Self::Move => (is_in_place, is_shared),
            Self::OtherFilm => (later.is_some_and(|later| later.allowed < Audience::Group), is_in_place),
            _ => (false, false),
        }
    }
}

/// A memory card is copied into a shared folder. Its files wait until the user confirms them. Later they leave the folder, and
/// the node asks instead of fetching them from the friends.
pub(super) async fn copy_many_files(player: &mut Player<'_>) -> Result<String> {
    let members: Vec<_> = player.story.world.members().collect();
    let home = player.chance.choice(members).context("there is no group")?;
    let folder = player.new_folder(home, "Camera");
    let import = import_for_group(player, home, &folder, true).await?;
    let card = player.new_folder(home, "Card");
    let inside = folder.join("Card");
    let files = MAX_NEW_FILES + 1;
    (0..files).try_for_each(|_| player.story.world.add_file(home, &card, Kind::HomeVideo))?;
    player.home(home).rename(&card, &inside)?;
    let held = player.home(home).record.scan(Audience::Household);
    let way = notice(player, home).await?;
    let question = |field, files| Expected::Question { home, folder: folder.clone(), field, files };
    player.story.checker.expected = vec![question("held", files)];
    player.story.check().await?;

    let interface = player.any_interface();
    player.home(home).share_held(interface, &folder, &held).await?;
    player.story.checker.expected = vec![question("held", 0)];
    player.story.check().await?;

    player.story.checker.begin(&player.story.step);
    for clip in held {
        expect_kept(player, home, clip);
    }
    fs::rename(&inside, &card)?;
    player.home(home).is_disk_missing = true;
    player.story.checker.expected.push(question("changed", files));
    player.story.check().await?;

    fs::rename(&card, &inside)?;
    player.home(home).is_disk_missing = false;
    player.story.checker.expected = vec![question("changed", 0)];
    Ok(format!("{}{import}{way}, confirms ({interface:?})", player.home(home).name))
}

async fn add_file(player: &mut Player<'_>, home: usize, neighbour: &Path) -> Result<String> {
    player.story.world.add_file(home, neighbour.parent().context("a folder")?, Kind::HomeVideo)?;
    let found = player.home(home).record.scan(Audience::Group);
    let clip = found.first().context("the folder is not watched")?;
    Ok(format!(", {}{}", describe(clip), notice(player, home).await?))
}

async fn write_slowly(player: &mut Player<'_>, home: usize, neighbour: &Path) -> Result<String> {
    let (name, clip, bytes) = player.story.world.samples.create(Kind::HomeVideo)?;
    let (start, rest) = bytes.split_at(bytes.len() / 2);
    let path = neighbour.with_file_name(name);
    let mut file = fs::File::create(&path)?;
    file.write_all(start)?;
    player.home(home).set_file(&path, Some(clip));
    player.home(home).scan().await?;
    player.story.checker.expected.push(Expected::Waiting { home, clip });
    player.story.check().await?;
    player.story.checker.expected.clear();
    samples::finish(file, rest, &clip)?;
    player.home(home).record.scan(Audience::Group);
    Ok(format!(", {}{}", describe(&clip), notice(player, home).await?))
}

async fn move_file(player: &mut Player<'_>, home: usize, (path, clip): (PathBuf, Clip)) -> Result<String> {
    player.home(home).rename(&path, &sorted(&path)?)?;
    player.story.checker.must_replay = true;
    Ok(format!(", {}{}", describe(&clip), notice(player, home).await?))
}

async fn rename_folder(player: &mut Player<'_>, home: usize) -> Result<String> {
    let folder = player.new_folder(home, "Camera");
    let (diary, journal) = (folder.join("Diary"), folder.join("Journal"));
    player.story.world.add_file(home, &diary, Kind::HomeVideo)?;
    let audience = Some(if player.chance.bool() { Audience::OnlyMe } else { Audience::Household });
    let private = Import { audience, is_once: false, ..player.any_import(home, diary.clone()) };
    let first = player.import(home, &private).await?;
    let second = import_for_group(player, home, &folder, private.is_in_place).await?;
    // The videos are complete before their files move.
    player.story.check().await?;
    player.home(home).rename(&diary, &journal)?;
    player.story.world.add_file(home, &journal, Kind::HomeVideo)?;
    player.home(home).record.scan(Audience::Group);
    Ok(format!("{first}{second}{}", notice(player, home).await?))
}

async fn tag(player: &mut Player<'_>, home: usize, (path, old): (PathBuf, Clip)) -> Result<String> {
    expect_kept(player, home, old);
    let clip = samples::tag(&path, old, player.chance.u64(..))?;
    player.home(home).set_file(&path, Some(clip));
    player.story.checker.read_disks(&player.story.world);
    let way = if player.home(home).record.scan(Audience::Group).is_empty() {
        let import = player.import_again(home, &path).await?;
        player.start_daily_file_check(home)?;
        import
    } else {
        notice(player, home).await?.to_owned()
    };
    player.story.check().await?;
    let (video, interface) = (player.video_of(old)?, player.any_interface());
    let is_asked = player.home(home).confirm_version(interface, clip, &video).await?;
    let answer = if is_asked { ", confirms" } else { "" };
    Ok(format!(", {} becomes {}{way}{answer}", describe(&old), describe(&clip)))
}

async fn save_other_film(
    player: &mut Player<'_>,
    home: usize,
    (path, old): (PathBuf, Clip),
) -> Result<String> {
    let video = player.video_of(old)?;
    let body = json!({ "video": video });
    let link = api::succeed(&player.home(home).node, Method::POST, "/api/v1/share-links", &body).await?;
    let link = Url::parse(api::text(&link["url"]))?;
    expect_kept(player, home, old);
    let clip = player.story.world.samples.overwrite(&path, old)?;
    player.home(home).set_file(&path, Some(clip));
    player.story.checker.read_disks(&player.story.world);
    player.home(home).record.scan(Audience::Group);
    let way = notice(player, home).await?;
    player.story.check().await?;
    let name = describe(&clip);
    if link_plays(player, home, &link, &video).await? {
        player.story.checker.violations.report(5, format!("an old share link plays the unconfirmed {name}"));
    }
    let interface = player.any_interface();
    let is_asked = player.home(home).confirm_version(interface, clip, &video).await?;
    ensure!(is_asked, "the node does not ask about {name} ({interface:?})");
    player.story.check().await?;
    if !link_plays(player, home, &link, &video).await? {
        player
            .story
            .checker
            .violations
            .report(8, format!("the share link does not play the confirmed {name}"));
    }
    Ok(format!(", {} becomes {name}{way}, confirms ({interface:?})", describe(&old)))
}

async fn take_back_version(player: &mut Player<'_>, home: usize, clip: Clip) -> Result<String> {
    let (video, interface) = (player.video_of(clip)?, player.any_interface());
    player.home(home).take_back_older_versions(interface, clip, &video).await?;
    player.story.checker.must_replay = true;
    Ok(format!(", keeps {}, {interface:?}", describe(&clip)))
}

async fn delete(player: &mut Player<'_>, home: usize, (path, clip): (PathBuf, Clip)) -> Result<String> {
    let video = player.video_of(clip)?;
    let moved = sorted(&path)?;
    let user = player.home(home);
    user.delete(clip, &video).await?;
    user.rename(&path, &moved)?;
    user.scan().await?;
    player.story.checker.must_replay = true;
    Ok(format!(", {}{}", describe(&clip), player.import_again(home, &moved).await?))
}

async fn correct_title(player: &mut Player<'_>, home: usize, clip: Clip) -> Result<String> {
    let video = player.video_of(clip)?;
    let title = format!("Picnic {} {}", player.chance.u16(..), Secret::Home.marker(clip.video));
    player.home(home).correct_title(clip, &video, title).await?;
    Ok(format!(", {}", describe(&clip)))
}

/// The user asks for a scan, or leaves the change to the node.
async fn notice(player: &mut Player<'_>, home: usize) -> Result<&'static str> {
    if player.chance.bool() {
        return Ok(", waits");
    }
    player.home(home).scan().await.map(|()| ", scans")
}

/// Makes a folder with one video, whose later files go to the group.
async fn import_for_group(
    player: &mut Player<'_>,
    home: usize,
    folder: &Path,
    is_in_place: bool,
) -> Result<String> {
    player.story.world.add_file(home, folder, Kind::HomeVideo)?;
    let any = player.any_import(home, folder.to_owned());
    player.import(home, &Import { audience: Some(Audience::Group), is_in_place, is_once: false, ..any }).await
}

/// The friends who have a clip now must still have it after the step.
fn expect_kept(player: &mut Player<'_>, owner: usize, clip: Clip) {
    let checker = &mut player.story.checker;
    let friends = player.story.world.members().filter(|friend| *friend != owner);
    for home in friends.filter(|friend| checker.disks.has_original(*friend, &[clip.chunk])) {
        checker.expected.push(Expected::Kept { home, clip });
    }
}

/// Whether a guest with a share link gets the version that the owner's node plays.
async fn link_plays(player: &Player<'_>, home: usize, link: &Url, video: &str) -> Result<bool> {
    let listed = player.story.checker.listed[home].get(video);
    let manifest = listed.and_then(|video| video["manifest"].as_str()).context("the video does not play")?;
    let request =
        player.story.world.homes[home].node.http_request(Method::GET, &link[Position::BeforePath..]);
    Ok(request.timeout(DEADLINE).send().await?.text().await?.contains(manifest))
}

/// The path of a file in a subfolder of its folder.
fn sorted(file: &Path) -> Result<PathBuf> {
    Ok(file.with_file_name("Sorted").join(file.file_name().context("a name")?))
}
