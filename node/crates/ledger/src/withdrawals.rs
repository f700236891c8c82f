//! Videos and requests that a node keeps out of a group. They are not published there automatically, and other nodes get the
//! earlier entries about them without their bodies.

use horahora_protocol::{
    Cid, Codec, NodeId, VideoId,
    approval::{Ruling, Subject, Verdict},
    community::{PostContent, Removal, UserPost, Views},
    entry::{Body, Listing, kind_of},
    feed::FeedId,
    filter::FilterChange,
    group::GroupId,
    group_mirror::{GroupMirror, MirrorChange, decode_post},
    message::EntryBlocks,
    moderation::Tags,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::copies_key,
};
use horahora_system::secrets::has_secret;

use super::{catalogue::Catalogue, group_mirrors::posts::post_row};

/// Under `group ‖ node ‖ video` or `group ‖ node ‖ request`.
const WITHDRAWN: Table<bool> = Table::named("withdrawn");

/// The records of one node in one group.
#[derive(Debug, Clone)]
pub struct Withdrawn<'a> {
    store: &'a Store,
    prefix: Vec<u8>,
}

impl<'a> Withdrawn<'a> {
    /// The records of `node` in `group`.
    #[must_use]
    pub fn of(store: &'a Store, group: &GroupId, node: &NodeId) -> Self {
        Self { store, prefix: copies_key(group, node) }
    }

    /// Whether a video stays out of the group.
    pub fn has_video(&self, video: &VideoId) -> Result<bool, StoreError> {
        self.has(video.as_str().as_bytes())
    }

    /// Whether a request was taken out of the group.
    pub fn has_request(&self, request: &Cid) -> Result<bool, StoreError> {
        self.has(&request.to_bytes())
    }

    /// Whether the node has withdrawn anything.
    pub(crate) fn has_any(&self) -> Result<bool, StoreError> {
        Ok(!self.store.scan(&WITHDRAWN, &self.prefix, None, 1)?.is_empty())
    }

    /// The part of a body that the group still needs, if the body names a withdrawn video.
    pub(crate) fn rest_of(&self, body: &Body) -> Result<Option<Body>, StoreError> {
        Ok(match body {
            Body::Verdict(verdict) if verdict.ruling == Ruling::Approved => self
                .others(&verdict.subjects, video_of)?
                .map(|subjects| Body::Verdict(Verdict { subjects, ..verdict.clone() })),
            // A list of parts has the title of its video.
            Body::Listing(listing) if !self.has_request(&listing.request)? => self
                .others(&listing.items, |item| Some(&item.video))?
                .map(|items| Body::Listing(Listing { items, title: None, ..listing.clone() })),
            Body::Tags(tags) => self
                .others(&tags.videos, |video| Some(video))?
                .map(|videos| Body::Tags(Tags { videos, ..tags.clone() })),
            Body::Views(views) => self
                .others(&views.videos, |(video, _)| Some(video))?
                .map(|videos| Body::Views(Views { v: 1, videos })),
            Body::Said(post) => self.removal_for(post)?.map(Body::Removal),
            _ => None,
        })
    }

    /// Stands in for an author's deletion, which names the video. The other members still have the post.
    fn removal_for(&self, post: &UserPost) -> Result<Option<Removal>, StoreError> {
        let Ok(act) = post.act.clone().verify() else { return Ok(None) };
        let PostContent::Erase { target } = &act.what else { return Ok(None) };
        let is_due = self.has_video(&act.video)?
            && post_row(self.store, target)?.is_some_and(|row| row.who == act.who && row.home == act.home);
        Ok(is_due.then(|| Removal { v: 1, target: *target, reason: String::new() }))
    }

    /// The items that name no withdrawn video, unless these are all or none.
    fn others<T: Clone>(
        &self,
        items: &[T],
        video: fn(&T) -> Option<&VideoId>,
    ) -> Result<Option<Vec<T>>, StoreError> {
        let mut others = Vec::new();
        for item in items {
            if !video(item).map_or(Ok(false), |video| self.has_video(video))? {
                others.push(item.clone());
            }
        }
        Ok((!others.is_empty() && others.len() < items.len()).then_some(others))
    }

    /// Records whether a video stays out of the group.
    pub fn set_video(&self, video: &VideoId, withdrawn: bool, batch: &mut Batch) {
        let key = self.key(video.as_str().as_bytes());
        if withdrawn { batch.put(&WITHDRAWN, &key, &true) } else { batch.remove(&WITHDRAWN, &key) }
    }

    /// Records that a request was taken out of the group.
    pub fn add_request(&self, request: &Cid, batch: &mut Batch) {
        batch.put(&WITHDRAWN, &self.key(&request.to_bytes()), &true);
    }

    fn has(&self, subject: &[u8]) -> Result<bool, StoreError> {
        Ok(self.store.get(&WITHDRAWN, &self.key(subject))?.is_some())
    }

    fn key(&self, subject: &[u8]) -> Vec<u8> {
        [&self.prefix, subject].concat()
    }

    /// Whether the entry with this address and body names something withdrawn.
    pub(crate) fn is_about(&self, entry: &Cid, body: &Body) -> Result<bool, StoreError> {
        let videos = match body {
            Body::Request(_) => return self.has_request(entry),
            Body::RequestChange(change) => return self.has_request(&change.request),
            Body::RequestFilter(filter) => match &filter.change {
                FilterChange::Take(video) if !self.has_request(&filter.request)? => vec![video],
                FilterChange::Take(_) | FilterChange::Set(_) => return self.has_request(&filter.request),
            },
            Body::Listing(listing) if self.has_request(&listing.request)? => return Ok(true),
            Body::Listing(listing) => listing.items.iter().map(|item| &item.video).collect(),
            Body::Confirmation(confirmation) => vec![&confirmation.video],
            Body::Capture(capture) => vec![&capture.video],
            Body::Origin(origin) => vec![&origin.video],
            Body::Said(post) => {
                return post.act.clone().verify().map_or(Ok(false), |act| self.has_video(&act.video));
            }
            Body::Mirror(GroupMirror { change: MirrorChange::Post { entry, body, .. }, .. }) => {
                let act = decode_post(entry, body).and_then(|(_, post)| post.act.verify().ok());
                return act.map_or(Ok(false), |act| self.has_video(&act.video));
            }
            Body::Mirror(GroupMirror { change: MirrorChange::PostGone { video, .. }, .. }) => vec![video],
            Body::Views(views) => views.videos.iter().map(|(video, _)| video).collect(),
            Body::Tags(tags) => tags.videos.iter().collect(),
            Body::Curation(body) => body.statement.video().into_iter().collect(),
            Body::Failure(failure) => {
                let video = failure.job.strip_prefix("capture/").and_then(|video| video.parse().ok());
                let request =
                    failure.job.strip_prefix("list/").and_then(|rest| rest.split('/').next()?.parse().ok());
                return Ok(video.map_or(Ok(false), |video| self.has_video(&video))?
                    || request.map_or(Ok(false), |request| self.has_request(&request))?);
            }
            // Rejections and their ends reach later members too, because another member can bring the same video.
            Body::Verdict(verdict) if verdict.ruling == Ruling::Approved => {
                verdict.subjects.iter().filter_map(video_of).collect()
            }
            _ => Vec::new(),
        };
        videos.into_iter().try_fold(false, |found, video| Ok(found || self.has_video(video)?))
    }
}

/// The withdrawals of all members of a group that several nodes share.
#[derive(Debug, Clone, Default)]
pub struct GroupWithdrawals<'a>(Vec<Withdrawn<'a>>);

impl<'a> GroupWithdrawals<'a> {
    /// Finds the members that have withdrawn anything. Most groups have none, so that each later question is free.
    pub fn of(catalogue: &'a Catalogue, group: &GroupId) -> Result<Self, StoreError> {
        let view = catalogue.groups().get(group).filter(|view| view.group.members.len() > 1);
        Self::among(catalogue, group, view.iter().flat_map(|view| view.group.members.keys()))
    }

    /// The same with the former members.
    pub(crate) fn with_former(catalogue: &'a Catalogue, group: &GroupId) -> Result<Self, StoreError> {
        let view = catalogue.groups().get(group);
        Self::among(
            catalogue,
            group,
            view.iter().flat_map(|view| view.group.members.keys().chain(view.group.gone.keys())),
        )
    }

    fn among<'n>(
        catalogue: &'a Catalogue,
        group: &GroupId,
        nodes: impl Iterator<Item = &'n NodeId>,
    ) -> Result<Self, StoreError> {
        let mut found = Vec::new();
        for withdrawn in nodes.map(|node| Withdrawn::of(&catalogue.store, group, node)) {
            found.extend(withdrawn.has_any()?.then_some(withdrawn));
        }
        Ok(Self(found))
    }

    /// Whether a member keeps a video out of the group.
    pub fn has_video(&self, video: &VideoId) -> Result<bool, StoreError> {
        self.0.iter().try_fold(false, |found, member| Ok(found || member.has_video(video)?))
    }
}

/// Removes the bodies of those entries of a feed that are about something withdrawn. With `own_group`, also those of
/// requests with a secret in their link, which earlier versions published.
pub fn hide_bodies(
    store: &Store,
    feed: &FeedId,
    own_group: bool,
    entries: &mut [EntryBlocks],
) -> Result<(), StoreError> {
    let withdrawn = Withdrawn::of(store, &feed.group, &feed.node);
    let has_any = withdrawn.has_any()?;
    for blocks in entries.iter_mut().filter(|_| has_any || own_group) {
        let Some(kind) = &kind_of(&blocks.entry) else { continue };
        let body = blocks.body.as_ref().filter(|_| has_any || kind == "request");
        let Some(Ok(body)) = body.map(|body| Body::decode(kind, body)) else { continue };
        let is_secret = matches!(&body, Body::Request(request) if own_group && has_secret(&request.url));
        if is_secret || withdrawn.is_about(&Cid::of(Codec::DagCbor, &blocks.entry), &body)? {
            blocks.body = None;
        }
    }
    Ok(())
}

fn video_of(subject: &Subject) -> Option<&VideoId> {
    match subject {
        Subject::Video(video) => Some(video),
        Subject::Creator { .. } | Subject::Tag(_) => None,
    }
}
