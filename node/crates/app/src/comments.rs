//! Comments, danmaku, votes and views of this node's users. They are sent to the groups of the video, and shown together with
//! those from other members.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_accounts::{Throttle, UserRow};
use horahora_ledger::{
    apply::comments::{Source, apply_post},
    catalogue::Catalogue,
    events::Event,
    feeds::{Feeds, FeedsError},
    group_mirrors::posts::leave_with_copies,
};
use horahora_protocol::{
    Cid, NodeId, VideoId,
    community::{Act, Feature, PostContent, Removal, UserPost, Views, Vote},
    entry::Body,
    group::{GroupId, Role},
    limits,
};
use horahora_storage::{
    db::StoreError,
    tables::{
        Block, POST_KEYS, POSTS, PostRow, TALLIES, Tally, VOTES, VideoRow, VoteRow, post_prefix, vote_key,
    },
};
use horahora_system::{boxed, clock, tasks::Tasks};
use parking_lot::Mutex;
use thiserror::Error;

/// Delay before new views are sent to other nodes.
const VIEWS_DELAY: Duration = Duration::from_secs(60);
/// Minimum time between two such messages, because each one is stored permanently.
const VIEWS_INTERVAL: Duration = Duration::from_secs(3600);
/// Maximum number of comments and votes per user and minute.
const POSTS_PER_MINUTE: u32 = 30;
const MINUTE_MS: u64 = 60_000;
/// Repeated views from the same address within this time count as one.
const SAME_VIEW_MS: u64 = 30 * MINUTE_MS;

/// An error of a comment, vote or other post.
#[derive(Debug, Error)]
pub enum CommunityError {
    /// The text is empty or too long.
    #[error("{0}")]
    Text(&'static str),
    /// The user posts too often.
    #[error("You are posting too fast. Wait a minute.")]
    TooMuch,
    /// The post does not exist or belongs to another user.
    #[error("This post does not exist, or it is not yours.")]
    Unknown,
    /// The user's key is damaged.
    #[error("This account's key is damaged.")]
    Key,
    /// The group's rules do not allow it.
    #[error("The group of this video has disabled {}.", .0.name())]
    Off(Feature),
    /// This node cannot write to the video's group.
    #[error("Only members can post here. This node only follows the private group of this video.")]
    NotAMember,
    /// The user is blocked by a moderator.
    #[error("The moderators of this node hide your posts: {0}")]
    Silenced(String),
    /// Only other moderators can hide this post.
    #[error(
        "Only moderators of the node where it was posted, or of an admin node of the group, can hide it."
    )]
    NotAllowed,
    /// It could not be published.
    #[error(transparent)]
    Feeds(#[from] FeedsError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Handle to comments, votes and views. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Community {
    feeds: Feeds,
    catalogue: Catalogue,
    tries: Arc<Throttle>,
    unsent_views: Arc<Mutex<BTreeSet<VideoId>>>,
}

impl Community {
    #[must_use]
    pub fn new(feeds: Feeds, catalogue: Catalogue) -> Self {
        Self { feeds, catalogue, tries: Arc::default(), unsent_views: Arc::default() }
    }

    /// Starts sending view counts to other nodes.
    pub fn start(&self, tasks: &Tasks) {
        let community = self.clone();
        tasks.spawn("views", async move {
            loop {
                tokio::time::sleep(VIEWS_DELAY).await;
                let unsent_views = std::mem::take(&mut *community.unsent_views.lock());
                if unsent_views.is_empty() {
                    continue;
                }
                if let Err(error) = community.send_views(&unsent_views).await {
                    tracing::warn!("could not send view counts: {error}");
                    community.unsent_views.lock().extend(unsent_views);
                }
                tokio::time::sleep(VIEWS_INTERVAL).await;
            }
        });
    }

    /// Publishes a comment, danmaku comment, vote or deletion of a user. Returns its ID.
    ///
    /// # Errors
    /// If the text is invalid or the post could not be published.
    #[boxed]
    pub async fn say(
        &self,
        user: &UserRow,
        video: &VideoRow,
        what: PostContent,
    ) -> Result<Cid, CommunityError> {
        check(&what)?;
        if let Some(measure) = self.catalogue.measures().of_person(&user.id)
            && !matches!(what, PostContent::Erase { .. })
        {
            return Err(CommunityError::Silenced(measure.reason));
        }
        if !self.tries.allow(&format!("said {}", user.id), POSTS_PER_MINUTE, MINUTE_MS) {
            return Err(CommunityError::TooMuch);
        }
        if let PostContent::Comment { reply_to: Some(to), .. } = &what
            && self.said(to)?.is_none_or(|row| row.video != video.id)
        {
            return Err(CommunityError::Unknown);
        }
        if let PostContent::Erase { target } = &what
            && self.said(target)?.is_none_or(|row| row.who != user.id)
        {
            return Err(CommunityError::Unknown);
        }
        let places = self.places(video, what.talk()).await?;
        let key = user.key().ok_or(CommunityError::Key)?;
        let act = key.sign(Act {
            v: 1,
            who: user.id,
            home: self.feeds.me(),
            at: clock::now(),
            video: video.id.clone(),
            what,
        });
        let id = act.block().0;
        let post = UserPost { v: 1, name: user.name.clone(), act: act.into_signed() };
        self.publish(&places, Body::Said(post)).await?;
        Ok(id)
    }

    /// Hides a post on behalf of a moderator.
    ///
    /// # Errors
    /// If the post is unknown, or this node may not hide it.
    #[boxed]
    pub async fn remove(&self, target: &Cid, reason: &str) -> Result<PostRow, CommunityError> {
        if reason.len() > limits::REASON_BYTES {
            return Err(CommunityError::Text("The reason is too long. The limit is 1,024 bytes."));
        }
        let row = self.said(target)?.ok_or(CommunityError::Unknown)?;
        let writable = self.feeds.writable().await;
        // Other nodes accept the removal only if this node is the post's home or an admin of the group.
        let counts = |group: &GroupId| {
            row.home == self.feeds.me() || self.catalogue.groups().role(group) == Some(Role::Admin)
        };
        let groups = row.groups.iter().copied().filter(|group| writable.contains(group) && counts(group));
        let groups: Vec<_> = groups.collect();
        if groups.is_empty() {
            return Err(CommunityError::NotAllowed);
        }
        self.publish(&groups, Body::Removal(Removal { v: 1, target: *target, reason: reason.to_owned() }))
            .await?;
        Ok(row)
    }

    /// Counts a view. `from` is the viewer's address; repeated views from there within half an hour count once.
    pub fn viewed(&self, video: &VideoId, from: &str) -> Result<(), StoreError> {
        if !self.tries.allow(&format!("view {from} {video}"), 1, SAME_VIEW_MS) {
            return Ok(());
        }
        let _changing = self.catalogue.store.changing();
        let (me, mut tally) = (self.feeds.me(), self.tally(video)?);
        let now = tally.viewed_on(&me) + 1;
        tally.count(me, now);
        self.catalogue.store.put(&TALLIES, video.as_str().as_bytes(), &tally)?;
        self.unsent_views.lock().insert(video.clone());
        Ok(())
    }

    /// The comments below a video, newest first.
    pub fn comments(&self, video: &VideoId, limit: usize) -> Result<Vec<PostRow>, StoreError> {
        self.posts(video, 0, limit)
    }

    /// The danmaku comments of a video, in the order of their video time.
    pub fn danmaku(&self, video: &VideoId, limit: usize) -> Result<Vec<PostRow>, StoreError> {
        self.posts(video, 1, limit)
    }

    /// The numbers of votes and views of a video.
    pub fn tally(&self, video: &VideoId) -> Result<Tally, StoreError> {
        Ok(self.catalogue.store.get(&TALLIES, video.as_str().as_bytes())?.unwrap_or_default())
    }

    /// The vote of a user on a video.
    pub fn vote(&self, video: &VideoId, user: &NodeId) -> Result<Vote, StoreError> {
        let row: Option<VoteRow> = self.catalogue.store.get(&VOTES, &vote_key(video, user))?;
        Ok(row.map_or(Vote::None, |row| row.vote))
    }

    /// A single post.
    pub fn said(&self, act: &Cid) -> Result<Option<PostRow>, StoreError> {
        let key: Option<Block> = self.catalogue.store.get(&POST_KEYS, &act.to_bytes())?;
        key.map(|Block(key)| self.catalogue.store.get(&POSTS, &key)).transpose().map(Option::flatten)
    }

    /// Whether the groups of a video allow this type of post.
    pub fn lets(&self, video: &VideoRow, feature: Feature) -> Result<bool, StoreError> {
        Ok(self.catalogue.groups().let_talk(&self.catalogue.groups_of_video(video)?, feature))
    }

    fn posts(&self, video: &VideoId, kind: u8, limit: usize) -> Result<Vec<PostRow>, StoreError> {
        let rows = self.catalogue.store.scan(&POSTS, &post_prefix(video, kind), None, limit)?;
        let mut posts: Vec<_> = rows.into_iter().map(|(_, row)| row).collect();
        leave_with_copies(&self.catalogue, video, &mut posts)?;
        Ok(posts)
    }

    /// The groups to which posts on a video are published: the video's groups that this node has joined, or else the node's own
    /// group if the video is public. Groups that do not allow this type of post are left out.
    async fn places(
        &self,
        video: &VideoRow,
        feature: Option<Feature>,
    ) -> Result<Vec<GroupId>, CommunityError> {
        let (mut groups, public) = (self.catalogue.groups_of_video(video)?, self.catalogue.is_public(video)?);
        if let Some(feature) = feature {
            if !self.catalogue.groups().let_talk(&groups, feature) {
                return Err(CommunityError::Off(feature));
            }
            groups.retain(|group| self.catalogue.groups().lets_talk(group, feature));
        }
        let groups = self.feeds.places(groups, public).await;
        if groups.is_empty() { Err(CommunityError::NotAMember) } else { Ok(groups) }
    }

    async fn publish(&self, groups: &[GroupId], body: Body) -> Result<(), CommunityError> {
        let (mut learned, node) = (Ok(Vec::new()), self.feeds.me());
        let publish = self.feeds.publish(groups, body.clone(), |_, batch| {
            for group in groups {
                let admin = self.catalogue.groups().role(group) == Some(Role::Admin);
                let source = Source { group: *group, node, admin };
                if learned.is_ok() {
                    learned = apply_post(&self.catalogue.store, source, &body, batch);
                }
            }
        });
        publish.await?;
        for video in learned? {
            self.catalogue.events.emit(Event::Posts(Some(video)));
        }
        Ok(())
    }

    async fn send_views(&self, unsent_views: &BTreeSet<VideoId>) -> Result<(), CommunityError> {
        let me = self.feeds.me();
        let mut told: std::collections::BTreeMap<GroupId, Vec<(VideoId, u64)>> =
            std::collections::BTreeMap::new();
        for id in unsent_views {
            let Some(video) = self.catalogue.video(id)? else { continue };
            let count = self.tally(id)?.viewed_on(&me);
            for group in self.places(&video, Some(Feature::Views)).await.unwrap_or_default() {
                told.entry(group).or_default().push((id.clone(), count));
            }
        }
        for (group, videos) in told {
            for videos in videos.chunks(limits::VIEWED) {
                self.publish(&[group], Body::Views(Views { v: 1, videos: videos.to_vec() })).await?;
            }
        }
        Ok(())
    }
}

fn check(what: &PostContent) -> Result<(), CommunityError> {
    let (text, max, said) = match what {
        PostContent::Comment { text, .. } => {
            (text, limits::COMMENT_BYTES, "A comment must have 1 to 4,096 bytes.")
        }
        PostContent::Danmaku { text, .. } => {
            (text, limits::DANMAKU_BYTES, "A danmaku comment must have 1 to 256 bytes on one line.")
        }
        PostContent::Vote(_) | PostContent::Erase { .. } => return Ok(()),
    };
    let line = matches!(what, PostContent::Danmaku { .. });
    let odd = text.chars().any(|letter| letter.is_control() && (line || letter != '\n'));
    if text.trim().is_empty() || text.len() > max || odd { Err(CommunityError::Text(said)) } else { Ok(()) }
}
