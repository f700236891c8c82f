//! Checks that a group's archive is a function of its entries.
//!
//! Five nodes with real databases play a seeded history of `steps`, and exchange parts of their feeds in between. A newcomer, a
//! follower and a rebuilt node then get the entries in other orders, and `archive` compares what they all compute. A failure is
//! shrunk to the fewest steps. Entries pass through the exchange of heads, with tiny limits.
//! Times and IDs of groups are real, so a history with ties between clocks may need a second run.
//! All nodes can also agree on a wrong result, so `decisions` checks the effects of verdicts, blocks and measures.
//!
//! `PROPTEST_CASES` sets the number of histories, and `PROPTEST_RNG_SEED` chooses other ones.

use std::cell::RefCell;

use horahora_protocol::{
    approval::{self, Ruling},
    entry::Body,
    feed::FeedId,
    group::{Limit, Role},
    request::RequestStatus,
    step_limit::shrink_in_thread,
};
use proptest::{
    collection::vec,
    prelude::{TestCaseError, any},
    test_runner::{Config, RngSeed, TestRunner},
};

use self::{
    archive::{Archive, Reader},
    steps::{Clock, Membership, Step, Write, Writers},
    world::{FOLLOWER, NEWCOMER, Nodes, OLD_MEMBER, REBUILT, VIDEOS, WRITERS, World},
};
use crate::{feeds::verified_entry, withdrawals::Withdrawn};

mod archive;
mod audience;
mod curation;
mod decisions;
mod steps;
mod world;

const DEFAULT_HISTORIES: u32 = 40;
const MAX_STEPS: usize = 60;
/// Opening the databases takes longer than a history, so each has a new group on the same nodes.
const HISTORIES_PER_DATABASE: u64 = 20;

#[test]
fn every_node_computes_the_same_archive() {
    let is_set = |name: &str| std::env::var_os(name).is_some();
    let default = Config::default();
    let config = Config {
        cases: if is_set("PROPTEST_CASES") { default.cases } else { DEFAULT_HISTORIES },
        rng_seed: if is_set("PROPTEST_RNG_SEED") { default.rng_seed } else { RngSeed::Fixed(1) },
        failure_persistence: None,
        max_shrink_iters: 400,
        ..default
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let state = RefCell::new((0, None::<Nodes>));
    let histories = (any::<bool>(), vec(steps::any_step(), 0..MAX_STEPS), any::<u64>());
    let result = TestRunner::new(config).run(&histories, |(is_private, steps, seed)| {
        let (number, nodes) = &mut *state.borrow_mut();
        *number += 1;
        let _shrunk = shrink_in_thread(seed);
        let reused = nodes.take().filter(|_| *number % HISTORIES_PER_DATABASE != 0);
        runtime.block_on(async {
            let fresh = match reused {
                Some(nodes) => nodes,
                None => Nodes::open().await,
            };
            let mut world = World::new(fresh, *number, is_private).await;
            let checked = play(&mut world, &steps, seed).await;
            *nodes = Some(world.end().await);
            checked.map_err(TestCaseError::fail)
        })
    });
    if let Err(failure) = result {
        panic!("{failure}");
    }
}

#[tokio::test]
async fn every_node_computes_the_same_archive_after_many_starts() {
    let mut nodes = Nodes::open().await;
    for seed in 0..2 {
        let _shrunk = shrink_in_thread(seed);
        let starts = (0..8).map(|start| start % 4).zip((0..VIDEOS).cycle()).flat_map(|(node, video)| {
            [Step::StartsAlone(node, 3), Step::Write(node, Write::Capture(video), Clock::Right)]
        });
        // The new member's feeds count only after one of the last feeds of the founder.
        let joins = Step::Membership(4, Membership::Join { via: 0, role: Role::Member });
        let leaves = Step::Membership(3, Membership::Leave);
        let steps: Vec<_> = starts.chain([joins, Step::StartsAlone(4, 6), leaves]).collect();
        let mut world = World::new(nodes, seed, seed == 1).await;
        assert_eq!(play(&mut world, &steps, seed).await, Ok(()), "seed {seed}");
        assert!(world.stored(NEWCOMER).len() > 30);
        nodes = world.end().await;
    }
}

/// Only one of some thousand generated histories is like each of these.
#[tokio::test]
async fn every_node_computes_the_same_archive_in_rare_histories() {
    let write = |node: usize, write: Write| Step::Write(node, write, Clock::Right);
    let request = |node: usize, follow: bool| write(node, Write::Request { source: 0, follow });
    let list = |node: usize| write(node, Write::Listing { pick: 0, videos: 0b1100 });
    let withdraw = write(OLD_MEMBER, Write::WithdrawRequest(1));
    let pause = write(0, Write::Change { pick: 1, status: RequestStatus::Paused, comments: false });
    let set_role = |role: Option<Role>| Membership::SetRole { node: 2, role, keeps_verdicts: false };
    let demote = set_role(Some(Role::Follower));
    let refuse_tag =
        Write::Verdict { videos: 1, has_tag: true, ruling: Ruling::Refused, step: approval::Step::Fetch };
    let histories = [
        vec![request(OLD_MEMBER, false), request(OLD_MEMBER, true), withdraw.clone()],
        vec![request(0, false), Step::SyncAll, request(OLD_MEMBER, false), withdraw.clone()],
        vec![request(OLD_MEMBER, false), request(OLD_MEMBER, false), withdraw, pause],
        vec![
            request(3, false),
            list(0),
            Step::Membership(OLD_MEMBER, demote.clone()),
            list(2),
            write(2, Write::Capture(2)),
            Step::Sync { from: 0, to: 3 },
            Step::Sync { from: 2, to: 3 },
        ],
        vec![
            request(3, false),
            list(3),
            Step::Membership(OLD_MEMBER, demote),
            write(2, Write::Capture(2)),
            Step::Sync { from: 2, to: 3 },
            write(0, refuse_tag),
        ],
        vec![
            write(2, Write::Capture(0)),
            Step::Membership(OLD_MEMBER, set_role(None)),
            Step::Membership(2, Membership::NewIncarnation),
            Step::SyncAll,
            Step::Membership(0, set_role(Some(Role::Admin))),
        ],
        [
            Membership::Leave,
            Membership::Forge { continues_feed: false },
            Membership::Join { via: 0, role: Role::Member },
        ]
        .map(|change| Step::Membership(2, change))
        .into(),
    ];
    let mut nodes = Nodes::open().await;
    for (number, steps) in (1..).zip(histories) {
        let mut world = World::new(nodes, number, false).await;
        assert_eq!(play(&mut world, &steps, 0).await, Ok(()), "{steps:?}");
        nodes = world.end().await;
    }
}

async fn play(world: &mut World, steps: &[Step], seed: u64) -> Result<(), String> {
    let mut writers = Writers::default();
    for step in steps {
        writers.take(world, step).await;
    }
    let mut rng = fastrand::Rng::with_seed(seed);
    world.add_newcomer(&mut rng).await;
    world.sync_all().await;
    world.has_every_feed(NEWCOMER).await?;
    if has_lost_withdrawal(world) {
        eprintln!("a history with a lost withdrawal is not compared");
        return Ok(());
    }

    let before = Archive::of(world, OLD_MEMBER, &writers, Reader::Member).await;
    let members = world.view(OLD_MEMBER).unwrap().group.members.clone();
    if let Some(change) = writers.lose_role_in_peace(world, &mut rng).await {
        world.sync_all().await;
        let view = world.view(OLD_MEMBER).unwrap();
        if members.keys().filter(|node| view.group.role(node).is_none()).count() > 1 {
            return Err(format!("other members are gone after {change}"));
        }
        Archive::of(world, OLD_MEMBER, &writers, Reader::Member)
            .await
            .equals(&before, &format!("after {change}"))?;
    }

    world.add_follower(&mut rng).await;
    world.has_every_feed(FOLLOWER).await?;
    world.rebuild(&mut rng).await;
    let expected = Archive::of(world, OLD_MEMBER, &writers, Reader::Member).await;
    expected.has_nothing_forged()?;
    for node in (0..WRITERS).chain([NEWCOMER, REBUILT]).filter(|node| world.is_member(*node)) {
        Archive::of(world, node, &writers, Reader::Member)
            .await
            .equals(&expected, &format!("on node {node}"))?;
    }
    Archive::of(world, FOLLOWER, &writers, Reader::Follower)
        .await
        .equals(&Archive::of(world, OLD_MEMBER, &writers, Reader::Follower).await, "on the follower")?;
    check_withheld(world)?;

    world.upgrade(OLD_MEMBER).await;
    Archive::of(world, OLD_MEMBER, &writers, Reader::Member).await.equals(&expected, "after an upgrade")
}

/// Whether a removed author has withheld a body from a member, although its withdrawal has reached none. The members then have
/// different entries, and no node asks for a withheld body again.
fn has_lost_withdrawal(world: &World) -> bool {
    let (view, reader) = (world.view(OLD_MEMBER).unwrap(), world.node(OLD_MEMBER).me());
    let members = || (0..=NEWCOMER).filter(|node| world.is_member(*node));
    let mut lacking = Vec::new();
    for (feed, entries) in members().flat_map(|node| world.stored(node)) {
        if view.group.limit(&feed) != Limit::Open {
            lacking
                .extend((0..).zip(entries).filter(|(_, row)| row.body.is_none()).map(|(seq, _)| (feed, seq)));
        }
    }
    let is_sent = |node: usize, (feed, seq): &(FeedId, u64)| {
        world.node(node).entries(&reader, feed, *seq).unwrap().first().is_some_and(|row| row.body.is_some())
    };
    lacking.iter().any(|place| members().any(|node| is_sent(node, place)))
}

/// A node that gets the feeds after a withdrawal has no body in which the author names that video.
fn check_withheld(world: &World) -> Result<(), String> {
    let store = &world.node(OLD_MEMBER).store;
    for blocks in world.stored(FOLLOWER).into_iter().flat_map(|(_, entries)| entries) {
        let (entry, Some(body)) = (verified_entry(&blocks.entry).unwrap(), blocks.body) else { continue };
        for video in world.videos() {
            let is_named = body.windows(video.as_str().len()).any(|text| text == video.as_str().as_bytes());
            // Measures, adult marks, blocks and rejections must keep their effect on the captures of others.
            let may_name = match Body::decode(&entry.kind, &body) {
                Ok(Body::Measure(_) | Body::AdultMark(_) | Body::Block(_)) => true,
                Ok(Body::Verdict(verdict)) => verdict.ruling != Ruling::Approved,
                _ => false,
            };
            if is_named
                && !may_name
                && Withdrawn::of(store, &world.group, &entry.node).has_video(&video).unwrap()
            {
                return Err(format!("the follower has a `{}` about the withdrawn {video}", entry.kind));
            }
        }
    }
    Ok(())
}
