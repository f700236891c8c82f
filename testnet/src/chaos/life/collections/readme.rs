//! The README's steps with two empty nodes and a mixed collection: import, invite, 35 days, new files, a dead disk and a restore.

use std::path::Path;

use anyhow::{Result, ensure};

use super::{
    Story,
    days::Files,
    events::MAX_NEW_FILES,
    home::{Import, Interface},
    record::Audience,
    rules,
    samples::Kind,
};

pub(super) const NAMES: [&str; 2] = ["anna", "ben"];
const OWNER: usize = 0;
const FRIEND: usize = 1;
const DAYS: usize = 35;
/// Maximum traffic of the restore, in hundredths of a per cent of the shared files.
const MAX_RESTORE_TRAFFIC: u64 = 200;
const PRIVATE: &str = "Private";
/// The subfolders with their kinds of files. New files go to them in turn.
const FOLDERS: [(&str, Kind); 10] = [
    (PRIVATE, Kind::HomeVideo),
    ("Downloads/Rabbit", Kind::Download),
    ("Home videos/2019", Kind::HomeVideo),
    ("Show/Season 01", Kind::Episode),
    ("Downloads/Rabbit", Kind::Download),
    ("Home videos/2020", Kind::HomeVideo),
    ("Downloads", Kind::Download),
    ("Home videos", Kind::HomeVideo),
    ("Show/Season 01", Kind::Episode),
    ("Downloads", Kind::Download),
];

pub(super) async fn play(story: &mut Story, videos: usize) -> Result<()> {
    ensure!(videos >= 2, "the collection needs at least two videos");
    // Each addition has a private file and others, and too few for a question.
    let more = (videos / 30).clamp(4, MAX_NEW_FILES);
    let collection = story.world.homes[OWNER].disk.join("Videos");
    let on_page = Import {
        folder: collection.clone(),
        audience: None,
        is_in_place: true,
        is_once: false,
        interface: Interface::Page,
    };
    let private =
        Import { folder: collection.join(PRIVATE), audience: Some(Audience::OnlyMe), ..on_page.clone() };
    let in_shell = Import { interface: Interface::Shell, ..on_page.clone() };
    let for_friends = Import { audience: Some(Audience::Group), ..on_page.clone() };

    story.begin("set up and import");
    for home in &mut story.world.homes {
        home.set_up().await?;
    }
    add_files(story, &collection, videos)?;
    story.world.homes[OWNER].import(&private).await?;
    import(story, &on_page).await?;

    story.begin("invite a friend and add the videos");
    let ticket = story.world.homes[OWNER].invite(Interface::Page, true).await?;
    story.world.homes[FRIEND].join(Interface::Page, &ticket).await?;
    story.world.homes[OWNER].save_phrase().await?;
    story.end(Ok(String::new())).await?;

    story.begin("days pass");
    for _ in 0..DAYS {
        story.pass_days(1, Files::Intact).await?;
    }
    story.end(Ok(String::new())).await?;

    for (title, again) in
        [("add files for the friend", &for_friends), ("add files without an option", &in_shell)]
    {
        story.begin(title);
        story.world.homes[OWNER].import(again).await?;
        add_files(story, &collection, more)?;
        story.world.homes[OWNER].record.scan(Audience::Group);
        story.end(Ok(String::new())).await?;
    }

    story.begin("a day passes");
    story.pass_days(1, Files::Intact).await?;
    story.end(Ok(String::new())).await?;

    story.begin("lose the data folder, restore, and import again");
    story.lose_and_restore(OWNER, None).await?;
    story.check().await?;
    import(story, &in_shell).await?;
    let restore_bytes = story.checker.traffic[&OWNER].received;

    story.begin("a day passes");
    story.pass_days(1, Files::Intact).await?;
    story.end(Ok(String::new())).await?;
    report(story, restore_bytes + story.checker.traffic[&OWNER].received)
}

fn add_files(story: &mut Story, collection: &Path, count: usize) -> Result<()> {
    let mut folders = FOLDERS.iter().cycle().take(count);
    folders.try_for_each(|(folder, kind)| story.world.add_file(OWNER, &collection.join(folder), *kind))
}

async fn import(story: &mut Story, import: &Import) -> Result<()> {
    let imported = story.world.homes[OWNER].import(import).await;
    story.end(imported.map(|()| String::new())).await
}

/// Counts the result. The checker has already compared each video with the record.
fn report(story: &mut Story, restore_bytes: u64) -> Result<()> {
    let checker = &story.checker;
    let (shared, kept): (Vec<_>, Vec<_>) =
        rules::clips(&story.world).into_iter().partition(|clip| story.world.must_share(clip));
    let safe = shared.iter().filter_map(|clip| rules::version(&checker.disks, clip)).filter(|version| {
        let mut states =
            checker.listed.iter().map(|listed| listed.get(&version.video).map(|video| &video["safety"]));
        checker.disks.copies(version).len() == NAMES.len()
            && states.all(|state| state.is_some_and(|state| state == "safe"))
    });
    let safe = safe.count();
    let leaked = kept.iter().filter(|clip| checker.disks.has_original(FRIEND, &[clip.chunk])).count();
    let shared_bytes: u64 = shared.iter().map(|clip| clip.bytes).sum();
    story.figures.extend([
        ("shared videos", shared.len() as u64),
        ("shared videos safe on both nodes", safe as u64),
        ("other videos", kept.len() as u64),
        ("other videos at the friend", leaked as u64),
        ("kB of shared files", shared_bytes / 1000),
        ("kB received for the restore", restore_bytes / 1000),
    ]);
    ensure!(
        safe == shared.len() && leaked == 0,
        "{safe} of {} shared videos are safe, and {leaked} leaked",
        shared.len()
    );
    ensure!(
        restore_bytes * 10_000 < shared_bytes * MAX_RESTORE_TRAFFIC,
        "the restore received {restore_bytes} bytes for {shared_bytes} bytes of files that were present"
    );
    Ok(())
}
