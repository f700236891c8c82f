//! The steps of a history. Nodes act on what they know, and also try what their role no longer allows.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    Cid, Codec, NodeKey, Timestamp, VideoId,
    approval::{self, Approve, GroupBlock, Reach, Rules, Ruling, Subject, Verdict},
    community::{Act, PostContent, Removal, UserPost, Views, Vote},
    entry::{Body, Capture, Listed, Listing, Origin, Request},
    feed::{Feed, FeedId},
    filter::{FilterChange, Filters, RequestFilter},
    group::Role,
    group_mirror::{MirrorChange, Start},
    manifest::Creator,
    message::EntryBlocks,
    moderation::{Action, AdultMark, Measure, Ratings, Tags, Target},
    request::{ListCount, ListPosition, Options, RequestChange, RequestStatus},
    summary::Summary,
    viewers::Viewers,
    withdrawal::Withdrawal,
};
use horahora_system::clock::{self, DAY_MS};
use proptest::{
    prelude::{Just, Strategy, any, prop_oneof},
    sample::select,
};
use serde_bytes::ByteBuf;

use super::{
    curation::{Curate, any_statement},
    world::{OLD_MEMBER, VIDEOS, WRITERS, World},
};
use crate::{charter, feeds::membership};

/// The name of the video and the link in forged entries.
pub(super) const FORGED: &str = "forged";
const TAG: &str = "piano";
/// The creator of all captured videos.
const CREATOR: &str = "pianist";

#[derive(Debug, Clone)]
pub(super) enum Step {
    /// A node receives all entries of another one.
    Sync {
        from: usize,
        to: usize,
    },
    SyncSome {
        from: usize,
        to: usize,
        seed: u64,
    },
    SyncAll,
    /// A node starts several times without reaching another one, and writes each time.
    StartsAlone(usize, u8),
    Membership(usize, Membership),
    Write(usize, Write, Clock),
}

#[derive(Debug, Clone)]
pub(super) enum Membership {
    Join {
        via: usize,
        role: Role,
    },
    Leave,
    /// Released versions do not state where their feeds end.
    LeaveAsReleased,
    NewIncarnation,
    SetRole {
        node: usize,
        role: Option<Role>,
        keeps_verdicts: bool,
    },
    Govern(bool),
    Require {
        approve: Approve,
        show: Approve,
    },
    /// A node that has left writes backdated entries in an earlier incarnation.
    Forge {
        continues_feed: bool,
    },
}

/// Sets of videos have one bit for each. `pick` chooses among the earlier requests or comments. A measure without a video
/// is against the creator.
#[derive(Debug, Clone)]
pub(super) enum Write {
    Request { source: u8, follow: bool },
    Change { pick: usize, status: RequestStatus, comments: bool },
    Filter { pick: usize, videos: u8 },
    Take { pick: usize, video: u8 },
    Listing { pick: usize, videos: u8 },
    Capture(u8),
    CaptureWithoutTag(u8),
    Withdraw { video: u8, is_recall: bool },
    WithdrawRequest(usize),
    Verdict { videos: u8, has_tag: bool, ruling: Ruling, step: approval::Step },
    Block { videos: u8, has_tag: bool, reach: Reach, covers_earlier: bool },
    Origin { video: u8, gone: bool },
    Comment(u8),
    Erase(usize),
    RemoveComment(usize),
    Vote { video: u8, vote: Vote },
    Views(u8),
    Tags { videos: u8, adds: bool },
    Measure { video: Option<u8>, action: Action },
    AdultMark { video: u8, is_adult: bool },
    Rating { pick: usize, is_adult: bool },
    Viewers(bool),
    Mirror { starts: bool },
    Curate(Curate),
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Clock {
    Right,
    Behind,
    Ahead,
}

pub(super) fn any_step() -> impl Strategy<Value = Step> {
    let node = || 0..WRITERS;
    let clock = prop_oneof![10 => Just(Clock::Right), 1 => Just(Clock::Behind), 1 => Just(Clock::Ahead)];
    prop_oneof![
        3 => (node(), node()).prop_map(|(from, to)| Step::Sync { from, to }),
        2 => (node(), node(), any::<u64>()).prop_map(|(from, to, seed)| Step::SyncSome { from, to, seed }),
        1 => Just(Step::SyncAll),
        1 => (node(), 1..5_u8).prop_map(|(node, starts)| Step::StartsAlone(node, starts)),
        6 => (node(), any_membership()).prop_map(|(node, change)| Step::Membership(node, change)),
        16 => (node(), any_write(), clock).prop_map(|(node, write, clock)| Step::Write(node, write, clock)),
    ]
}

fn any_membership() -> impl Strategy<Value = Membership> {
    let roles = select(&[Some(Role::Admin), Some(Role::Member), Some(Role::Follower), None][..]);
    let approve = || select(&[Approve::Never, Approve::Always][..]);
    prop_oneof![
        3 => (0..WRITERS, select(&[Role::Member, Role::Member, Role::Follower][..]))
            .prop_map(|(via, role)| Membership::Join { via, role }),
        1 => Just(Membership::Leave),
        1 => Just(Membership::LeaveAsReleased),
        3 => Just(Membership::NewIncarnation),
        10 => (2..WRITERS, roles, any::<bool>())
            .prop_map(|(node, role, keeps_verdicts)| Membership::SetRole { node, role, keeps_verdicts }),
        1 => any::<bool>().prop_map(Membership::Govern),
        2 => (approve(), approve()).prop_map(|(approve, show)| Membership::Require { approve, show }),
        2 => any::<bool>().prop_map(|continues_feed| Membership::Forge { continues_feed }),
    ]
}

fn any_write() -> impl Strategy<Value = Write> {
    let (video, videos, pick) = (|| 0..VIDEOS, || 1..1_u8 << VIDEOS, || 0..8_usize);
    let status = select(&[RequestStatus::Active, RequestStatus::Paused, RequestStatus::Removed][..]);
    let ruling = select(&[Ruling::Approved, Ruling::Refused, Ruling::Open][..]);
    let step = select(&[approval::Step::Fetch, approval::Step::Show][..]);
    prop_oneof![
        4 => (0..2_u8, any::<bool>()).prop_map(|(source, follow)| Write::Request { source, follow }),
        4 => (pick(), status, any::<bool>()).prop_map(|(pick, status, comments)| Write::Change { pick, status, comments }),
        3 => (pick(), 0..1_u8 << VIDEOS).prop_map(|(pick, videos)| Write::Filter { pick, videos }),
        1 => (pick(), video()).prop_map(|(pick, video)| Write::Take { pick, video }),
        3 => (pick(), videos()).prop_map(|(pick, videos)| Write::Listing { pick, videos }),
        4 => video().prop_map(Write::Capture),
        2 => video().prop_map(Write::CaptureWithoutTag),
        3 => (video(), any::<bool>()).prop_map(|(video, is_recall)| Write::Withdraw { video, is_recall }),
        1 => pick().prop_map(Write::WithdrawRequest),
        5 => (videos(), any::<bool>(), ruling, step)
            .prop_map(|(videos, has_tag, ruling, step)| Write::Verdict { videos, has_tag, ruling, step }),
        2 => (0..1_u8 << VIDEOS, any::<bool>(), select(&[Reach::Group, Reach::Everywhere][..]), any::<bool>())
            .prop_map(|(videos, has_tag, reach, covers_earlier)| Write::Block { videos, has_tag, reach, covers_earlier }),
        2 => (video(), any::<bool>()).prop_map(|(video, gone)| Write::Origin { video, gone }),
        2 => video().prop_map(Write::Comment),
        1 => pick().prop_map(Write::Erase),
        1 => pick().prop_map(Write::RemoveComment),
        1 => (video(), select(&[Vote::Up, Vote::Down][..])).prop_map(|(video, vote)| Write::Vote { video, vote }),
        1 => videos().prop_map(Write::Views),
        1 => (videos(), any::<bool>()).prop_map(|(videos, adds)| Write::Tags { videos, adds }),
        2 => (video(), select(&[Action::TakeDown, Action::Hide, Action::Lift][..]))
            .prop_map(|(video, action)| Write::Measure { video: Some(video), action }),
        2 => (video(), any::<bool>()).prop_map(|(video, is_adult)| Write::AdultMark { video, is_adult }),
        2 => (0..8_usize, any::<bool>()).prop_map(|(pick, is_adult)| Write::Rating { pick, is_adult }),
        1 => any::<bool>().prop_map(Write::Viewers),
        1 => any::<bool>().prop_map(|starts| Write::Mirror { starts }),
        10 => any_statement().prop_map(Write::Curate),
    ]
}

/// The earlier steps of the writers.
#[derive(Debug, Default)]
pub(super) struct Writers {
    count: u64,
    requests: Vec<(usize, Cid)>,
    comments: Vec<(usize, VideoId, Cid)>,
    captured: BTreeSet<(usize, u8)>,
    /// The videos that each node has ever withdrawn.
    pub(super) withdrawn: BTreeMap<usize, BTreeSet<VideoId>>,
    /// The nodes whose role an admin has set.
    ruled: BTreeSet<usize>,
    /// The incarnation in which each node has last left, and whether it stated its ends.
    left: BTreeMap<usize, (u64, bool)>,
}

impl Writers {
    pub(super) async fn take(&mut self, world: &World, step: &Step) {
        self.count += 1;
        match step {
            Step::Sync { from, to } => _ = world.sync(*from, *to).await,
            Step::SyncSome { from, to, seed } => {
                world.sync_some(*from, *to, &mut fastrand::Rng::with_seed(*seed)).await
            }
            Step::SyncAll => world.sync_all().await,
            Step::StartsAlone(node, starts) => {
                for video in (0..VIDEOS).cycle().take((*starts).into()) {
                    self.change_membership(world, *node, &Membership::NewIncarnation).await;
                    let views =
                        Views { v: 1, videos: [(world.video(video), self.count)].into_iter().collect() };
                    self.publish(world, *node, Body::Views(views), Clock::Right).await;
                }
            }
            Step::Membership(node, change) => self.change_membership(world, *node, change).await,
            Step::Write(node, write, clock) => {
                for body in self.bodies(world, *node, write) {
                    self.publish(world, *node, body, *clock).await;
                }
                world.finish_work(*node).await;
            }
        }
    }

    /// Lets a member leave and perhaps return, or takes its role away and keeps its verdicts, while the group knows all its entries.
    pub(super) async fn lose_role_in_peace(
        &mut self,
        world: &World,
        rng: &mut fastrand::Rng,
    ) -> Option<String> {
        let node = Some(rng.usize(..WRITERS)).filter(|node| *node != OLD_MEMBER && world.is_member(*node))?;
        let role = [None, Some(Role::Follower)][rng.usize(..2)];
        // Keeping the verdicts would bring back those that have lapsed.
        let (by, change) = match rng.usize(..3) {
            0 if !self.ruled.contains(&node) => {
                (OLD_MEMBER, Membership::SetRole { node, role, keeps_verdicts: true })
            }
            1 => (node, Membership::LeaveAsReleased),
            _ => (node, Membership::Leave),
        };
        self.change_membership(world, by, &change).await;
        let returns_as =
            [None, Some(Role::Follower), Some(Role::Member)][rng.usize(..3)].filter(|_| by == node);
        if let Some(role) = returns_as {
            world.sync(node, OLD_MEMBER).await;
            let group = &world.view(OLD_MEMBER)?.group;
            let id = world.node(node).me();
            // Its invitees would lose their membership, in all versions.
            let has_admitted = group.admitted.keys().any(|(writer, _)| *writer == id);
            if role == Role::Follower && group.role(&id).is_none() && !has_admitted {
                world.return_as_follower(node, OLD_MEMBER).await;
            } else {
                world.join(node, OLD_MEMBER, role).await;
            }
        }
        Some(format!("{change:?} by node {by}, which returns as {returns_as:?}"))
    }

    async fn change_membership(&mut self, world: &World, node: usize, change: &Membership) {
        let (feeds, group) = (world.node(node), &world.group);
        if let Membership::Join { via, role } = change {
            return world.join(node, *via, *role).await;
        }
        let Some(view) = world.view(node) else { return };
        // A refusal is a possible result of each step.
        match *change {
            Membership::Leave | Membership::LeaveAsReleased => {
                if node == OLD_MEMBER || membership::check_may_leave(feeds, group).await.is_err() {
                    return;
                }
                let states_ends = matches!(change, Membership::Leave);
                if states_ends {
                    membership::leave(feeds, group).await.unwrap();
                } else {
                    feeds.reincarnate(group).await.unwrap();
                    membership::write_leave(feeds, group).await.unwrap();
                }
                self.left.insert(node, (feeds.own.lock().await[group].incarnation, states_ends));
            }
            Membership::NewIncarnation => feeds.reincarnate(group).await.unwrap(),
            Membership::SetRole { node: target, role, keeps_verdicts } => {
                let id = world.node(target).me();
                if view.group.may_rule(&feeds.me(), &id) {
                    self.ruled.insert(target);
                    _ = charter::keep_verdicts(feeds, &view, &id, keeps_verdicts).await;
                    _ = membership::rule(feeds, group, &id, role).await;
                }
            }
            Membership::Govern(admins_decide) => _ = charter::set_governed(feeds, &view, admins_decide).await,
            Membership::Require { approve, show } => {
                _ = membership::set_rules(feeds, group, Rules { approve, show, ..view.group.rules.clone() })
                    .await;
            }
            Membership::Forge { continues_feed } => self.forge(world, node, continues_feed).await,
            Membership::Join { .. } => {}
        }
        world.finish_work(node).await;
    }

    async fn forge(&self, world: &World, node: usize, continues_feed: bool) {
        let Some((left_in, states_ends)) = self.left.get(&node).copied() else { return };
        let (feeds, old) = (world.node(node), world.node(OLD_MEMBER));
        world.sync(node, OLD_MEMBER).await;
        let heads = old.remote_heads(&world.group).unwrap();
        let ended = heads.iter().rfind(|(feed, _)| feed.node == feeds.me() && feed.incarnation < left_in);
        let opened = FeedId { group: world.group, node: feeds.me(), incarnation: 1 };
        let id = ended.filter(|_| continues_feed && states_ends).map_or(opened, |(feed, _)| *feed);
        let view = world.view(OLD_MEMBER).unwrap();
        // A node whose leave is void is still a member, and one without an admission has no first incarnation.
        let has_leave = heads.iter().any(|(feed, _)| feed.node == id.node && feed.incarnation == left_in);
        if !has_leave || self.ruled.contains(&node) || view.group.counts(&id.node) {
            return;
        }
        let video: VideoId = format!("example:{FORGED}").parse().unwrap();
        let (subjects, step) = (vec![Subject::tag(FORGED)], approval::Step::Fetch);
        let mut feed = Feed::new(id, old.head(&id).unwrap());
        for body in [
            Body::Request(Request { v: 1, url: world.link(FORGED), follow: true }),
            Body::Verdict(Verdict { v: 1, subjects, ruling: Ruling::Refused, reason: String::new(), step }),
            Body::Capture(self.capture(world, node, video)),
        ] {
            let entry = ByteBuf::from(feed.append(&feeds.key, &body, Timestamp(1)).block().1);
            _ = old.accept(id, &[EntryBlocks { entry, body: Some(ByteBuf::from(body.block().1)) }]).await;
        }
    }

    fn filter(&self, pick: usize, change: FilterChange) -> Option<Body> {
        picked(&self.requests, pick)
            .map(|(_, request)| Body::RequestFilter(RequestFilter { v: 1, request, change }))
    }

    fn bodies(&mut self, world: &World, node: usize, write: &Write) -> Vec<Body> {
        let set = |bits: u8| {
            (0..VIDEOS).filter(move |video| bits >> video & 1 == 1).map(|video| world.video(video))
        };
        let subjects = |videos: u8, has_tag: bool| {
            set(videos).map(Subject::Video).chain(has_tag.then(|| Subject::tag(TAG))).collect()
        };
        let reason = self.count.to_string();
        let body = match *write {
            Write::Request { source, follow } => {
                Some(Body::Request(Request { v: 1, url: world.link(&source.to_string()), follow }))
            }
            Write::Change { pick, status, comments } => picked(&self.requests, pick).map(|(_, request)| {
                Body::RequestChange(RequestChange {
                    v: 1,
                    request,
                    stand: status,
                    options: Options { comments, ..Options::default() },
                })
            }),
            Write::Filter { pick, videos } => {
                let without_words = set(videos).map(|video| listed_title(&video)).collect();
                self.filter(pick, FilterChange::Set(Filters { without_words, ..Filters::default() }))
            }
            Write::Take { pick, video } => self.filter(pick, FilterChange::Take(world.video(video))),
            Write::Listing { pick, videos } => picked(&self.requests, pick).map(|(_, request)| {
                Body::Listing(Listing {
                    v: 1,
                    request,
                    n: 0,
                    title: None,
                    items: set(videos).map(|video| listed(world, video)).collect(),
                    last: true,
                })
            }),
            Write::Capture(video) => Some(self.revision(world, node, video, true)),
            Write::CaptureWithoutTag(video) => Some(self.revision(world, node, video, false)),
            Write::Withdraw { video, is_recall } => return self.withdrawals(world, node, video, is_recall),
            Write::WithdrawRequest(pick) => {
                picked(&self.requests, pick).filter(|(writer, _)| *writer == node).map(|(_, request)| {
                    Body::Withdrawal(Withdrawal { v: 1, captures: Vec::new(), requests: vec![request] })
                })
            }
            Write::Verdict { videos, has_tag, ruling, step } => Some(Body::Verdict(Verdict {
                v: 1,
                subjects: subjects(videos, has_tag),
                ruling,
                reason,
                step,
            })),
            Write::Block { videos, has_tag, reach, covers_earlier } => {
                let subjects = subjects(videos, has_tag);
                Some(Body::Block(GroupBlock { v: 1, subjects, reason, reach, covers_earlier }))
            }
            Write::Origin { video, gone } => Some(origin(world.video(video), gone)),
            Write::Comment(video) => {
                let comment = PostContent::Comment { text: self.count.to_string(), reply_to: None };
                let (id, body) = self.post(world, node, world.video(video), comment);
                self.comments.push((node, world.video(video), id));
                Some(body)
            }
            Write::Erase(pick) => picked(&self.comments, pick)
                .map(|(_, video, target)| self.post(world, node, video, PostContent::Erase { target }).1),
            Write::RemoveComment(pick) => picked(&self.comments, pick)
                .map(|(.., target)| Body::Removal(Removal { v: 1, target, reason: "spam".to_owned() })),
            Write::Vote { video, vote } => {
                Some(self.post(world, node, world.video(video), PostContent::Vote(vote)).1)
            }
            Write::Views(videos) => Some(Body::Views(Views {
                v: 1,
                videos: set(videos).map(|video| (video, self.count)).collect(),
            })),
            Write::Tags { videos, adds } => {
                let (add, remove) = (
                    Vec::from_iter(adds.then(|| "added".to_owned())),
                    Vec::from_iter((!adds).then(|| TAG.to_owned())),
                );
                Some(Body::Tags(Tags { v: 1, videos: set(videos).collect(), add, remove }))
            }
            Write::Measure { video, action } => {
                let target = video.map_or_else(creator, |video| Target::Video(world.video(video)));
                Some(Body::Measure(Measure {
                    v: 1,
                    at: self.decided_at(),
                    target,
                    action,
                    reason: String::new(),
                }))
            }
            Write::AdultMark { video, is_adult } => Some(self.adult_mark(world.video(video), is_adult)),
            Write::Rating { pick, is_adult } => self.rating(world, pick, is_adult),
            Write::Viewers(allowed) => Some(Body::Viewers(Viewers { v: 1, allowed })),
            Write::Mirror { starts } => Some(self.mirror(starts).into()),
            Write::Curate(statement) => Some(statement.body(world, node)),
        };
        body.as_ref().and_then(|body| self.list_progress(body)).into_iter().flatten().chain(body).collect()
    }

    fn mirror(&self, starts: bool) -> MirrorChange {
        let source = Cid::of(Codec::DagCbor, b"source");
        let start = Start { source, name: self.count.to_string(), link: None, scopes: Vec::new() };
        if starts { MirrorChange::Start(start) } else { MirrorChange::End { source, keep: false } }
    }

    fn list_progress(&self, body: &Body) -> Option<[Body; 2]> {
        let Body::Listing(Listing { request, items, .. }) = body else { return None };
        let (n, since) = (u32::from(self.count.is_multiple_of(2)), Timestamp(self.count));
        let (announced, received) = (self.count, items.len() as u64);
        Some([
            Body::ListCount(ListCount { v: 1, request: *request, n, announced, received, since }),
            Body::ListPosition(ListPosition {
                v: 1,
                request: *request,
                n,
                videos: received,
                before: Some(since),
            }),
        ])
    }

    /// Follows all earlier decisions, and the appointment of the writer.
    fn decided_at(&self) -> Timestamp {
        clock::now().plus_ms(self.count)
    }

    fn adult_mark(&self, video: VideoId, is_adult: bool) -> Body {
        Body::AdultMark(AdultMark { v: 1, at: self.decided_at(), video, is_adult, is_repeated: false })
    }

    fn rating(&self, world: &World, pick: usize, is_adult: bool) -> Option<Body> {
        let (author, video) = picked(&Vec::from_iter(self.captured.iter().copied()), pick)?;
        Some(Body::Ratings(Ratings::of(&[(capture_id(author, &world.video(video)), is_adult)])))
    }

    fn withdrawals(&mut self, world: &World, node: usize, video: u8, is_recall: bool) -> Vec<Body> {
        let own =
            self.captured.iter().filter(|(author, _)| *author == node).map(|(_, video)| world.video(*video));
        let Some(video) = picked(&own.collect::<Vec<_>>(), video.into()) else { return Vec::new() };
        let body = Withdrawal { v: 1, captures: vec![capture_id(node, &video)], requests: Vec::new() };
        self.withdrawn.entry(node).or_default().insert(video);
        vec![if is_recall { Body::Recall(body) } else { Body::Withdrawal(body) }]
    }

    fn revision(&mut self, world: &World, node: usize, video: u8, has_tag: bool) -> Body {
        self.captured.insert((node, video));
        let mut capture = self.capture(world, node, world.video(video));
        if !has_tag && let Some(summary) = &mut capture.summary {
            summary.tags.clear();
        }
        Body::Capture(capture)
    }

    /// A node has one capture of each video, and each further entry is a new revision.
    fn capture(&self, world: &World, node: usize, video: VideoId) -> Capture {
        let capture = capture_id(node, &video);
        Capture {
            v: 2,
            capture,
            source_url: world.link(video.as_str()),
            video,
            fetched_at: Timestamp(u64::MAX >> 16),
            tools: [].into(),
            info: None,
            original: vec![capture],
            manifest: Cid::of(Codec::DagCbor, format!("{capture} {}", self.count).as_bytes()),
            summary: Some(Summary {
                title: self.count.to_string(),
                creator: Some(Creator { name: CREATOR.to_owned(), id: Some(CREATOR.to_owned()), url: None }),
                tags: vec![TAG.to_owned()],
                ..Summary::default()
            }),
            missing: Vec::new(),
        }
    }

    fn post(&self, world: &World, node: usize, video: VideoId, what: PostContent) -> (Cid, Body) {
        let user = NodeKey::from_secret(&[u8::try_from(100 + node).unwrap(); 32]);
        let act = user.sign(Act {
            v: 1,
            who: user.node_id(),
            home: world.node(node).me(),
            at: Timestamp(self.count),
            video,
            what,
        });
        (act.block().0, Body::Said(UserPost { v: 1, name: "user".to_owned(), act: act.into_signed() }))
    }

    async fn publish(&mut self, world: &World, node: usize, body: Body, clock: Clock) {
        let (feeds, Some(view)) = (world.node(node), world.view(node)) else { return };
        // Mirrors compare the times of their own entries, whose order the other tests cover.
        let at = match clock {
            _ if matches!(body, Body::Mirror(_)) => Some(Timestamp(self.count)),
            Clock::Right => None,
            Clock::Behind => Some(Timestamp(clock::now().0 - DAY_MS)),
            Clock::Ahead => Some(clock::now().plus_ms(DAY_MS)),
        };
        // The node's jobs and services add the effects of these kinds themselves.
        let is_applied_by_caller = matches!(
            body,
            Body::Capture(_) | Body::Listing(_) | Body::Withdrawal(_) | Body::Recall(_) | Body::Tags(_)
        );
        // Other nodes may write anything, and this node's audiences have their own histories.
        let permit = crate::permits::Permit::to_repeat(world.group, body.clone());
        let published = feeds.write(permit, at, |entry, tx| {
            if is_applied_by_caller {
                feeds.catalogue.apply(&view, entry.unwrap(), &body, tx).unwrap();
            }
        });
        if let (Ok(Some(entry)), Body::Request(_)) = (published.await, &body) {
            self.requests.push((node, entry.block().0));
        }
    }
}

fn capture_id(node: usize, video: &VideoId) -> Cid {
    Cid::of(Codec::DagCbor, format!("{node} {video}").as_bytes())
}

fn creator() -> Target {
    Target::Creator { site: "example".to_owned(), id: CREATOR.to_owned() }
}

fn origin(video: VideoId, gone: bool) -> Body {
    Body::Origin(Origin { v: 1, video, gone })
}

fn listed(world: &World, video: VideoId) -> Listed {
    Listed { url: world.link(video.as_str()), title: Some(listed_title(&video)), video, about: None }
}

fn listed_title(video: &VideoId) -> String {
    format!("[{video}]")
}

fn picked<T: Clone>(items: &[T], pick: usize) -> Option<T> {
    items.get(pick.checked_rem(items.len())?).cloned()
}
