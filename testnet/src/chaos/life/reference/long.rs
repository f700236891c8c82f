//! Twelve members archive a growing tag through a year. Videos are deleted, members are off at night, and some leave and join.

use std::collections::BTreeSet;

use anyhow::Result;
use fastrand::Rng;
use horahora_system::clock::steady;
use tempfile::TempDir;

use super::{ADMIN, Community, site_id};
use crate::{
    chaos::{
        Figures, Options,
        life::{conclude, violations::Violations},
    },
    repeated::DOWNLOADS_AT_ONCE,
};

const MEMBERS: usize = 12;
const VIDEOS: usize = 600;
const MONTHS: usize = 12;
/// The tag starts with the uploads of this number of months.
const EARLIER_MONTHS: usize = 3;
const MONTH_HOURS: i64 = 730;
const NIGHT_HOURS: i64 = 10;
/// The month in which all nodes are off while the uploads appear.
const OUTAGE_MONTH: usize = 6;
/// Every third member gives only this, which is full after some months.
const SMALL_BUDGET: [&str; 2] = ["--budget", "20MB"];

/// The site's side of the year.
#[derive(Default)]
struct Tag {
    /// Every video that the site has ever listed.
    listed: BTreeSet<usize>,
    /// Those that it has offered for download. It blocks the others in this country.
    offered: BTreeSet<usize>,
}

pub(in crate::chaos) async fn run(chance: Rng, options: &Options, figures: &mut Figures) -> Result<()> {
    let folder = TempDir::with_prefix("horahora-long-")?;
    let monthly = (options.times.unwrap_or(VIDEOS) / (EARLIER_MONTHS + MONTHS)).max(2);
    let mut community = Community::found(folder.path(), options, EARLIER_MONTHS * monthly).await?;
    let played = play(&mut community, monthly, chance, figures).await;
    drop(community);
    conclude(&Violations::default(), played, folder, figures)
}

async fn play(
    community: &mut Community,
    monthly: usize,
    mut chance: Rng,
    figures: &mut Figures,
) -> Result<()> {
    let begun = steady();
    for number in 1..MEMBERS {
        community.invite(if number % 3 == 0 { &SMALL_BUDGET } else { &[] }).await?;
    }
    let earlier: BTreeSet<_> = (0..EARLIER_MONTHS * monthly).collect();
    let mut tag = Tag { listed: earlier.clone(), offered: earlier };
    community.follow_tag().await?;
    check(community, &tag).await?;
    let mut interrupted = 0;
    for month in 1..=MONTHS {
        if let Some(deleted) = chance.choice(&tag.offered) {
            community.fixture.vanish(&site_id(*deleted));
        }
        interrupted += pass_month(community, &mut tag, month, monthly, &mut chance).await?;
        if month % 4 == 0 {
            replace_member(community, &mut chance).await?;
        }
        check(community, &tag).await?;
        eprintln!("{:>5} s, month {month}: {} videos", steady().ms_since(begun) / 1_000, tag.offered.len());
    }
    figures.extend([("videos", tag.listed.len() as u64), ("members ever", community.nodes.len() as u64)]);
    community.conclude(&tag.offered, interrupted, figures).await
}

/// The month's uploads appear, and a third of the members goes off while they are downloaded. Returns the number of downloads
/// that this may have interrupted.
async fn pass_month(
    community: &mut Community,
    tag: &mut Tag,
    month: usize,
    monthly: usize,
    chance: &mut Rng,
) -> Result<u64> {
    let members: Vec<_> = community.members.iter().copied().collect();
    let off = if month == OUTAGE_MONTH { members } else { chance.choose_multiple(members, MEMBERS / 3) };
    if month == OUTAGE_MONTH {
        for number in &off {
            community.switch_off(*number).await?;
        }
    }
    let new = tag.listed.len()..tag.listed.len() + monthly;
    let blocked = (month.is_multiple_of(3)).then(|| chance.usize(new.clone()));
    if let Some(place) = blocked {
        community.fixture.set_error(&site_id(place), Some("geo"));
    }
    tag.listed.extend(new.clone());
    tag.offered.extend(new.clone().filter(|place| Some(*place) != blocked));
    community.fixture.grow(&community.tag, monthly as u64);
    community.pass_hours(MONTH_HOURS - NIGHT_HOURS)?;
    if month != OUTAGE_MONTH {
        community
            .until_none("months without a first download", async |community| {
                let has_begun = new.clone().any(|place| community.fixture.served(&site_id(place)) > 0);
                Ok(Vec::from_iter((!has_begun).then(|| format!("month {month}"))))
            })
            .await?;
        for number in &off {
            community.switch_off(*number).await?;
        }
        community.until_stored(&tag.offered, 1).await?;
    }
    community.pass_hours(NIGHT_HOURS)?;
    for number in &off {
        community.nodes[*number].restart().await?;
    }
    Ok(if month == OUTAGE_MONTH { 0 } else { off.len() as u64 * DOWNLOADS_AT_ONCE })
}

/// A member hands over its videos and leaves, and a stranger joins.
async fn replace_member(community: &mut Community, chance: &mut Rng) -> Result<()> {
    let others: Vec<_> = community.members.iter().copied().filter(|number| *number != ADMIN).collect();
    let leaving = others[chance.usize(..others.len())];
    community.run(leaving, &["group", "leave"]).await?;
    community.switch_off(leaving).await?;
    community.members.remove(&leaving);
    community.invite(&[]).await
}

/// Every video that the site has offered has two copies, and every member names the others as missing.
async fn check(community: &mut Community, tag: &Tag) -> Result<()> {
    community.until_stored(&tag.offered, 2).await?;
    community.until_all_agree(&tag.listed, &tag.offered).await?;
    let blocked = tag.listed.len() - tag.offered.len();
    community
        .until_none("members that do not name the missing videos", async |community| {
            let mut wrong = Vec::new();
            for (number, node) in community.online() {
                let missing = Community::progress(node, "missing").await?;
                wrong.extend(
                    (missing != blocked).then(|| format!("member {number} names {missing} of {blocked}")),
                );
            }
            Ok(wrong)
        })
        .await
}
