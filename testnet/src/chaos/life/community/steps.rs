//! The things that happen in a community.

use std::fs;

use anyhow::{Context, Result};
use fastrand::Rng;
use reqwest::Method;
use serde_json::json;

use super::world::{ADMIN, AUTHOR, CARELESS, FAMILY, Fate, GROUP, NAMES, VOLUNTEER, Video, World};
use crate::chaos::life::api;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Archive,
    Upload,
    SiteDeletes,
    TakeBack,
    /// The admin takes a video down, or lifts a takedown.
    Moderate,
    /// The volunteer lowers its offer to nearly nothing, or raises it again.
    ChangeOffer,
    Restart,
    Careless(Mistake),
}

/// An action of the careless member. The node may refuse it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mistake {
    MakePrivate,
    WithdrawAll,
    MoveToFamily,
    RemoveRequest,
    TakeDown,
    Delete,
    ChangeBudget,
}

const OPENING: [Step; 5] = [Step::Archive, Step::Archive, Step::Archive, Step::Upload, Step::SiteDeletes];
const ALL: [Step; 15] = [
    Step::Archive,
    Step::Upload,
    Step::SiteDeletes,
    Step::TakeBack,
    Step::Moderate,
    Step::Moderate,
    Step::ChangeOffer,
    Step::Restart,
    Step::Careless(Mistake::MakePrivate),
    Step::Careless(Mistake::WithdrawAll),
    Step::Careless(Mistake::MoveToFamily),
    Step::Careless(Mistake::RemoveRequest),
    Step::Careless(Mistake::TakeDown),
    Step::Careless(Mistake::Delete),
    Step::Careless(Mistake::ChangeBudget),
];

impl Step {
    /// After the opening, every step comes once, and `times` further ones are drawn.
    pub(super) fn plan(chance: &mut Rng, times: usize) -> Vec<Self> {
        let mut steps = ALL.to_vec();
        steps.extend((0..times).filter_map(|_| chance.choice(ALL)));
        chance.shuffle(&mut steps);
        [&OPENING, &steps[..]].concat()
    }

    /// Returns the subject of the step, for the progress line.
    pub(super) async fn act(self, world: &mut World, chance: &mut Rng) -> Result<String> {
        match self {
            Self::Archive => archive(world).await,
            Self::Upload => upload(world).await,
            Self::SiteDeletes => {
                let video =
                    pick(world, chance, |video| video.request.is_some()).context("no video of a site")?;
                let id = world.videos[video].id.clone();
                world.fixture.vanish(id.trim_start_matches("fixtube:"));
                Ok(id)
            }
            Self::TakeBack => {
                let is_shared = |video: &Video| video.request.is_none() && video.fate == Fate::Kept;
                let Some(video) = pick(world, chance, is_shared) else { return Ok(String::new()) };
                world.run(AUTHOR, &["audience", &world.videos[video].id, "--household"]).await?;
                world.videos[video].fate = Fate::TakenBack;
                Ok(world.videos[video].id.clone())
            }
            Self::Moderate => moderate(world, chance).await,
            Self::ChangeOffer => {
                world.has_volunteer_space = !world.has_volunteer_space;
                let size = if world.has_volunteer_space { "1GB" } else { "1kB" };
                world
                    .run(VOLUNTEER, &["group", "follow", GROUP, "--keep", size, "--delete-last-copies"])
                    .await?;
                Ok(size.to_owned())
            }
            Self::Restart => {
                let node = chance.usize(..NAMES.len());
                world.nodes[node].kill().await?;
                world.nodes[node].restart().await?;
                Ok(NAMES[node].to_owned())
            }
            Self::Careless(mistake) => mistake.make(world, chance).await,
        }
    }
}

impl Mistake {
    async fn make(self, world: &World, chance: &mut Rng) -> Result<String> {
        let video = pick(world, chance, |video| video.request.is_some()).context("no video of a site")?;
        let Video { id, request, .. } = &world.videos[video];
        let arguments = match self {
            Self::MakePrivate => vec!["audience", id, "--household"],
            Self::WithdrawAll => vec!["audience", "--withdraw", "all"],
            Self::MoveToFamily => vec!["group", "add-videos", FAMILY],
            Self::RemoveRequest => vec!["downloads", "remove", request.as_deref().unwrap_or_default()],
            Self::Delete => vec!["delete", id, "--reason", "A mistake", "--yes"],
            Self::ChangeBudget => {
                vec!["group", "budget", GROUP, "--set", if chance.bool() { "0" } else { "1GB" }]
            }
            Self::TakeDown => {
                decide(world, CARELESS, id, "take-down").await?;
                return Ok(id.clone());
            }
        };
        let is_refused = world.run(CARELESS, &arguments).await.is_err();
        Ok(format!("{}{}", arguments.join(" "), if is_refused { ", refused" } else { "" }))
    }
}

async fn archive(world: &mut World) -> Result<String> {
    let name = format!("fxt{}", world.videos.len() + 1);
    let admin = &world.nodes[ADMIN];
    let link = format!("{}/fixtube/watch/{name}", world.fixture.site());
    let body = json!({ "url": link, "group": admin.group(GROUP).await?["id"] });
    let request = api::succeed(admin, Method::POST, "/api/v1/requests", &body).await?;
    let request = api::text(&request["id"]).to_owned();
    admin.settled(&request, &["done"]).await?;
    world.videos.push(Video { id: format!("fixtube:{name}"), request: Some(request), fate: Fate::Kept });
    Ok(name)
}

async fn upload(world: &mut World) -> Result<String> {
    let name = format!("film{}", world.videos.len() + 1);
    let file = world.folder.join(format!("{name}.mp4"));
    let bytes = world.fixture.tiny_file(&name).await?;
    fs::write(&file, &bytes)?;
    world.run(AUTHOR, &["import", &file.to_string_lossy(), "--group", GROUP]).await?;
    world.videos.push(Video {
        id: format!("upload:{}", blake3::hash(&bytes)),
        request: None,
        fate: Fate::Kept,
    });
    Ok(name)
}

async fn moderate(world: &mut World, chance: &mut Rng) -> Result<String> {
    let taken_down = pick(world, chance, |video| video.fate == Fate::TakenDown);
    let (action, fate) =
        if taken_down.is_some() { ("lift", Fate::Kept) } else { ("take-down", Fate::TakenDown) };
    let video =
        taken_down.or_else(|| pick(world, chance, |video| video.fate == Fate::Kept)).context("no video")?;
    decide(world, ADMIN, &world.videos[video].id, action).await?;
    world.videos[video].fate = fate;
    Ok(format!("{action} {}", world.videos[video].id))
}

async fn decide(world: &World, node: usize, video: &str, action: &str) -> Result<()> {
    let body = json!({ "kind": "video", "id": video, "action": action, "reason": "A letter", "tell": true });
    api::succeed(&world.nodes[node], Method::POST, "/api/v1/measures", &body).await.map(drop)
}

/// The number of a random video that meets a condition.
fn pick(world: &World, chance: &mut Rng, is_wanted: impl Fn(&Video) -> bool) -> Option<usize> {
    let numbers: Vec<_> =
        (0..world.videos.len()).filter(|number| is_wanted(&world.videos[*number])).collect();
    chance.choice(numbers)
}
