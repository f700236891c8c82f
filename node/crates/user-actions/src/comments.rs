//! Comments, danmaku, votes and views of this node's users. They are sent to the groups that [`destinations`] chooses, and shown
//! together with those from other members.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_accounts::{Throttle, UserRow};
use horahora_archive::audience::Audience;
use horahora_ledger::{
    catalogue::Catalogue,
    events::Event,
    feeds::{Feeds, FeedsError, membership::local_group},
    group_mirrors::posts::{ignore_removals_of_mirrors, leave_with_copies},
};
use horahora_protocol::{
    Cid, NodeId, VideoId,
    community::{Act, Feature, PostContent, Removal, UserPost, Views, Vote},
    entry::Body,
    group::{GroupId, Role},
    limits,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{StoreError, Table},
    tables::{
        Block, Gone, POST_KEYS, POSTS, PostRow, TALLIES, Tally, VOTES, VideoRow, VoteRow, post_prefix,
        vote_key,
    },
};
use horahora_system::{boxed, clock, tasks::Tasks};
use parking_lot::Mutex;
use thiserror::Error;

use crate::services::visibility::{Viewer, VisibilityRules};

pub mod destinations;

use destinations::{Destination, Destinations, Subject};

/// Posts of other nodes that are hidden only on this node, under `video ‖ 0 ‖ post`.
const HIDDEN_POSTS: Table<Gone> = Table::named("hidden_posts");
/// Videos per entry that counts views.
const VIEWED_VIDEOS: StepLimit = StepLimit::new("viewed videos", limits::VIEWED, 1..=4);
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
    /// The text is empty, too long, or contains control characters.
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
    /// The post would go to other groups than its form has named.
    #[error(
        "Nothing was sent, because its destination has changed. Check the new destination and send it again."
    )]
    DestinationChanged,
    /// The user is blocked by a moderator.
    #[error("The moderators of this node hide your posts: {0}")]
    Silenced(String),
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
    destinations: Destinations,
    recent_posts: Arc<Throttle>,
    /// Separate, because a full list deletes the shortest counts first: many views would lift the limit of posts.
    recent_views: Arc<Throttle>,
    unsent_views: Arc<Mutex<BTreeSet<VideoId>>>,
}

impl Community {
    #[must_use]
    pub fn new(feeds: Feeds, catalogue: Catalogue, audience: Audience) -> Self {
        let destinations = Destinations::new(VisibilityRules {
            catalogue: catalogue.clone(),
            feeds: feeds.clone(),
            audience,
        });
        Self {
            feeds,
            catalogue,
            destinations,
            recent_posts: Arc::default(),
            recent_views: Arc::default(),
            unsent_views: Arc::default(),
        }
    }

    #[must_use]
    pub fn destinations(&self) -> &Destinations {
        &self.destinations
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

    /// Publishes a comment, danmaku comment, vote or deletion of a user. Returns its ID. `expected` is the fingerprint of the
    /// destination that the user was shown.
    ///
    /// # Errors
    /// If the text is invalid or the post could not be published.
    #[boxed]
    pub async fn say(
        &self,
        user: &UserRow,
        viewer: Viewer,
        video: &VideoRow,
        what: PostContent,
        expected: Option<&str>,
    ) -> Result<Cid, CommunityError> {
        check(&what)?;
        if let Some(measure) = self.catalogue.measures().of_person(&user.id)
            && !matches!(what, PostContent::Erase { .. })
        {
            return Err(CommunityError::Silenced(measure.reason));
        }
        if !self.recent_posts.allow(&format!("said {}", user.id), POSTS_PER_MINUTE, MINUTE_MS) {
            return Err(CommunityError::TooMuch);
        }
        let destination = self.destination_of(user, viewer, &video.id, &what)?;
        if expected.is_some_and(|expected| expected != destination.fingerprint()) {
            return Err(CommunityError::DestinationChanged);
        }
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
        self.publish(&destination.ids(), Body::Said(post)).await?;
        Ok(id)
    }

    /// Hides a post on behalf of a moderator: in the groups in which this node may do that, or else only on this node.
    ///
    /// # Errors
    /// If the post is unknown, or the reason is too long.
    #[boxed]
    pub async fn remove(&self, target: &Cid, reason: &str) -> Result<(), CommunityError> {
        if reason.len() > limits::REASON_BYTES {
            return Err(CommunityError::Text("The reason is too long. The limit is 1,024 bytes."));
        }
        let row = self.post(target)?.ok_or(CommunityError::Unknown)?;
        let (groups, reason) = (self.removal_groups(&row)?, reason.to_owned());
        if !groups.is_empty() {
            return self.publish(&groups, Body::Removal(Removal { v: 1, target: *target, reason })).await;
        }
        self.catalogue.store.put(&HIDDEN_POSTS, &hidden_key(&row), &Gone::Removed(reason))?;
        self.catalogue.store.durable().await?;
        self.catalogue.events.emit(Event::Posts(Some(row.video)));
        Ok(())
    }

    /// The groups in which a removal by this node counts: it must be the post's home, or an admin of the group.
    pub fn removal_groups(&self, row: &PostRow) -> Result<Vec<GroupId>, StoreError> {
        let destination =
            self.destinations.of(Viewer::VISITOR, &row.video, Subject::Deletion(&row.groups))?;
        let mut groups = destination.map(|destination| destination.ids()).unwrap_or_default();
        groups.retain(|group| {
            row.home == self.feeds.me()
                || (row.groups.contains(group) && self.catalogue.groups().role(group) == Some(Role::Admin))
        });
        Ok(groups)
    }

    /// Counts a view. `from` is the viewer's address; repeated views from there within half an hour count once.
    pub fn viewed(&self, video: &VideoId, from: &str) -> Result<(), StoreError> {
        if !self.recent_views.allow(&format!("view {from} {video}"), 1, SAME_VIEW_MS) {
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
    pub fn post(&self, act: &Cid) -> Result<Option<PostRow>, StoreError> {
        let key: Option<Block> = self.catalogue.store.get(&POST_KEYS, &act.to_bytes())?;
        let row = key.map(|Block(key)| self.catalogue.store.get(&POSTS, &key)).transpose()?.flatten();
        row.map(|row| self.as_shown_here(row)).transpose()
    }

    /// A post on a video, with the groups that show it.
    pub fn post_on(&self, video: &VideoId, post: &Cid) -> Result<Option<PostRow>, StoreError> {
        let Some(mut row) = self.post(post)?.filter(|row| row.video == *video) else { return Ok(None) };
        leave_with_copies(&self.catalogue, video, std::slice::from_mut(&mut row))?;
        Ok(Some(row))
    }

    /// The groups that show a post on a video.
    pub fn groups_of_post(&self, video: &VideoId, post: &Cid) -> Result<Vec<GroupId>, CommunityError> {
        Ok(self.post_on(video, post)?.ok_or(CommunityError::Unknown)?.groups)
    }

    /// Whether the groups of a video allow this type of post.
    pub fn lets(&self, video: &VideoRow, feature: Feature) -> Result<bool, StoreError> {
        Ok(self.catalogue.groups().let_talk(&self.catalogue.groups_of_video(video)?, feature))
    }

    fn posts(&self, video: &VideoId, kind: u8, limit: usize) -> Result<Vec<PostRow>, StoreError> {
        let rows = self.catalogue.store.scan(&POSTS, &post_prefix(video, kind), None, limit)?;
        let mut posts =
            rows.into_iter().map(|(_, row)| self.as_shown_here(row)).collect::<Result<Vec<_>, _>>()?;
        leave_with_copies(&self.catalogue, video, &mut posts)?;
        Ok(posts)
    }

    fn as_shown_here(&self, mut row: PostRow) -> Result<PostRow, StoreError> {
        let groups = self.catalogue.groups();
        let is_member = |group: &GroupId| groups.get(group).is_some_and(|view| groups.takes_part(&view));
        ignore_removals_of_mirrors(&self.catalogue.store, &mut row, is_member)?;
        if row.gone.is_none() {
            row.gone = self.catalogue.store.get(&HIDDEN_POSTS, &hidden_key(&row))?;
        }
        Ok(row)
    }

    fn destination_of(
        &self,
        user: &UserRow,
        viewer: Viewer,
        video: &VideoId,
        what: &PostContent,
    ) -> Result<Destination, CommunityError> {
        let of = |subject: Subject<'_>| self.destinations.of(viewer, video, subject);
        let destination = match what {
            PostContent::Comment { reply_to: Some(parent), .. } => {
                of(Subject::Reply(&self.groups_of_post(video, parent)?))
            }
            PostContent::Comment { .. } => of(Subject::New(Feature::Comments)),
            PostContent::Danmaku { .. } => of(Subject::New(Feature::Danmaku)),
            PostContent::Vote(_) => of(Subject::New(Feature::Votes)),
            PostContent::Erase { target } => {
                let row =
                    self.post(target)?.filter(|row| row.who == user.id).ok_or(CommunityError::Unknown)?;
                of(Subject::Deletion(&row.groups))
            }
        };
        destination?.ok_or_else(|| what.talk().map_or(CommunityError::Unknown, CommunityError::Off))
    }

    async fn publish(&self, groups: &[GroupId], body: Body) -> Result<(), CommunityError> {
        if groups.contains(&self.catalogue.groups().local()) {
            local_group(&self.feeds).await?;
        }
        self.feeds.publish(groups, body, |_, _| ()).await?;
        Ok(())
    }

    async fn send_views(&self, unsent_views: &BTreeSet<VideoId>) -> Result<(), CommunityError> {
        let me = self.feeds.me();
        let mut told: std::collections::BTreeMap<GroupId, Vec<(VideoId, u64)>> =
            std::collections::BTreeMap::new();
        for id in unsent_views {
            let destination = self.destinations.of(Viewer::VISITOR, id, Subject::New(Feature::Views))?;
            let Some(destination) = destination else { continue };
            let count = self.tally(id)?.viewed_on(&me);
            for group in destination.ids() {
                told.entry(group).or_default().push((id.clone(), count));
            }
        }
        for (group, videos) in told {
            for videos in videos.chunks(VIEWED_VIDEOS.get()) {
                self.publish(&[group], Body::Views(Views { v: 1, videos: videos.to_vec() })).await?;
            }
        }
        Ok(())
    }
}

fn hidden_key(row: &PostRow) -> Vec<u8> {
    [row.video.as_str().as_bytes(), &[0], &row.id.to_bytes()].concat()
}

fn check(what: &PostContent) -> Result<(), CommunityError> {
    let (text, max_bytes, too_long, allowed) = match what {
        PostContent::Comment { text, .. } => (
            text,
            limits::COMMENT_BYTES,
            "The comment is too long. The limit is 4,096 bytes, or about 1,300 Japanese or Chinese characters.",
            "\t\n",
        ),
        PostContent::Danmaku { text, .. } => (
            text,
            limits::DANMAKU_BYTES,
            "The danmaku comment is too long. The limit is 256 bytes, or about 85 Japanese or Chinese characters.",
            "\t",
        ),
        PostContent::Vote(_) | PostContent::Erase { .. } => return Ok(()),
    };
    let reason = if text.trim().is_empty() {
        "The comment is empty. Enter a text."
    } else if text.len() > max_bytes {
        too_long
    } else if text.chars().any(|letter| letter.is_control() && !allowed.contains(letter)) {
        "A comment cannot contain control characters, and a danmaku comment must be one line."
    } else {
        return Ok(());
    };
    Err(CommunityError::Text(reason))
}

#[cfg(test)]
mod tests {
    use super::{PostContent, check};

    #[test]
    fn a_refusal_names_its_reason() {
        let comment = |text: &str| check(&PostContent::Comment { text: text.to_owned(), reply_to: None });
        comment("1\tOpening\n2\tEnding").unwrap();
        let long = "あ".repeat(1_400);
        for (text, reason) in [(" \t", "empty"), (long.as_str(), "1,300"), ("a\u{1b}", "control characters")]
        {
            assert!(comment(text).unwrap_err().to_string().contains(reason), "{reason}");
        }
    }
}
