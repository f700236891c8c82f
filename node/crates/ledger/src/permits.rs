//! Decides whether this node may write an entry in a group. No entry is written without a [`Permit`].
//!
//! A capture needs a grant in the stored audience of its video. Other entries name only the videos and links that their group knows.

use horahora_protocol::{
    Cid, VideoId,
    approval::Subject,
    community::PostContent,
    curation::{Curation, Statement},
    entry::{Body, Capture},
    group::{GroupId, Role},
    moderation::{Action, Target},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CaptureRow, JobKey, REQUEST_KEYS, VideoRow},
};
use horahora_system::secrets::has_secret;

use crate::{
    adult_marks,
    apply::{publications, requests},
    approval::subjects_of,
    audiences::{self, Publication},
    catalogue::Catalogue,
    curation,
    feeds::FeedsError,
    group_mirrors,
    withdrawals::Withdrawn,
};

/// A body with the groups that may read it. Only this module creates one.
#[derive(Debug)]
pub(crate) struct Permit {
    groups: Vec<GroupId>,
    body: Body,
}

impl Permit {
    /// # Errors
    /// If the body names something that one of the groups must not get.
    pub(crate) fn new(catalogue: &Catalogue, groups: &[GroupId], body: Body) -> Result<Self, FeedsError> {
        for group in groups.iter().filter(|group| **group != catalogue.groups().local()) {
            if !is_permitted(catalogue, group, &body)? {
                tracing::warn!(%group, kind = body.kind(), "an entry was not written, because its audience lacks the group");
                return Err(FeedsError::NotPermitted);
            }
        }
        Ok(Self { groups: groups.to_vec(), body })
    }

    /// The permit to repeat what an earlier entry in the group has said.
    pub(crate) fn to_repeat(group: GroupId, body: Body) -> Self {
        Self { groups: vec![group], body }
    }

    pub(crate) fn into_parts(self) -> (Vec<GroupId>, Body) {
        (self.groups, self.body)
    }
}

/// The state of this node's captures of a video in a group.
pub fn standing(catalogue: &Catalogue, video: &VideoRow, group: &GroupId) -> Result<Publication, StoreError> {
    let authored = catalogue.captures.authored(video)?;
    Ok(Publication {
        is_published: authored.iter().any(|(_, row)| is_in(catalogue, &row.groups, group)),
        is_withdrawn: Withdrawn::of(&catalogue.store, group, &catalogue.me()).has_video(&video.id)?,
    })
}

/// Whether this node may withdraw or give up these captures in a group. A former member may do so if the group does not count
/// them, because a new role would otherwise deliver them.
pub fn may_retract(catalogue: &Catalogue, group: &GroupId, captures: &[Cid]) -> Result<bool, StoreError> {
    let groups = catalogue.groups();
    let Some(view) = groups.get(group).filter(|view| groups.has_own_feed(view)) else { return Ok(false) };
    if view.group.counts(&catalogue.me()) {
        return Ok(true);
    }
    let mut places = Vec::new();
    for capture in captures {
        places.extend(publications::own_places(catalogue, group, capture)?);
    }
    Ok(!places.is_empty() && places.iter().all(|place| view.group.role_at(place) < Some(Role::Member)))
}

/// Whether a group may keep a video that a user withdrew, because this node was no longer a member.
pub fn is_in_former_group(catalogue: &Catalogue, video: &VideoRow) -> Result<bool, StoreError> {
    let facts = audiences::get(&catalogue.store, &Batch::default(), &video.id)?;
    let is_marked = facts.is_some_and(|facts| match &facts.former_groups[..] {
        [] => facts.is_in_former_group,
        groups => groups.iter().any(|group| facts.is_withdrawn_only_here(group)),
    });
    catalogue.captures.authored(video)?.iter().try_fold(is_marked, |any, (capture, _)| {
        Ok(any || publications::has_cut_off_withdrawal(catalogue, capture)?)
    })
}

/// Whether the rating of a capture may be announced in a group, which must have the capture already.
pub(crate) fn may_rate(
    catalogue: &Catalogue,
    group: &GroupId,
    capture: &CaptureRow,
) -> Result<bool, StoreError> {
    let author = capture.by.unwrap_or(catalogue.me());
    Ok(!capture.revisions.is_empty()
        && (capture.by.is_none() || !capture.groups.is_empty())
        && is_in(catalogue, &capture.groups, group)
        && !Withdrawn::of(&catalogue.store, group, &author).has_video(&capture.video)?)
}

/// The captures of the first release have no group, and are in the node's own public one.
fn is_in(catalogue: &Catalogue, groups: &[GroupId], group: &GroupId) -> bool {
    groups.contains(group) || (groups.is_empty() && catalogue.groups().joined().last() == Some(group))
}

fn is_permitted(catalogue: &Catalogue, group: &GroupId, body: &Body) -> Result<bool, StoreError> {
    let videos = match body {
        Body::Capture(capture) => return may_publish(catalogue, group, capture),
        Body::Request(request) => return may_name_link(catalogue, group, &request.url),
        Body::RequestChange(change) => return has_request(catalogue, group, &change.request),
        Body::RequestFilter(filter) => return has_request(catalogue, group, &filter.request),
        Body::Listing(listing) => return has_request(catalogue, group, &listing.request),
        Body::ListCount(count) => return has_request(catalogue, group, &count.request),
        Body::ListPosition(position) => return has_request(catalogue, group, &position.request),
        Body::Failure(failure) => match requests::job_key(&failure.job) {
            Some(JobKey::List { request, .. }) => return has_request(catalogue, group, &request),
            Some(JobKey::Capture { video }) => vec![video],
            _ => Vec::new(),
        },
        Body::Confirmation(confirmation) => vec![confirmation.video.clone()],
        Body::Origin(origin) => vec![origin.video.clone()],
        Body::MissingParts(parts) => {
            Vec::from_iter(catalogue.captures.row(&parts.capture)?.map(|row| row.video))
        }
        // A deletion goes wherever its post went.
        Body::Said(post) => match post.act.clone().verify() {
            Ok(act) if !matches!(act.what, PostContent::Erase { .. }) => vec![act.video.clone()],
            _ => Vec::new(),
        },
        Body::Views(views) => views.videos.iter().map(|(video, _)| video.clone()).collect(),
        Body::Tags(tags) => tags.videos.clone(),
        // An import describes a video before the group wants it.
        Body::Curation(Curation {
            statement: Statement::Wanted { video, .. }, is_inherited: false, ..
        }) => vec![video.clone()],
        Body::Curation(body) => return curation::is_permitted(catalogue, group, body),
        // A mark can be cleared after its video has left the group.
        Body::AdultMark(mark)
            if !mark.is_adult && adult_marks::is_known_in(&catalogue.store, group, &mark.video)? =>
        {
            Vec::new()
        }
        Body::AdultMark(mark) => vec![mark.video.clone()],
        Body::Ratings(ratings) => {
            return ratings.captures().try_fold(true, |all, (capture, _)| {
                let row = catalogue.captures.row(&capture)?;
                Ok(all && row.map_or(Ok(false), |row| may_rate(catalogue, group, &row))?)
            });
        }
        // Admins judge any video or creator of a site, whether this node has it or not. Only an upload would reveal something.
        Body::Verdict(_) | Body::Block(_) => {
            uploads(subjects_of(body).1.iter().filter_map(|subject| match subject {
                Subject::Video(video) => Some(video),
                Subject::Creator { .. } | Subject::Tag(_) => None,
            }))
        }
        Body::Measure(measure) => match &measure.target {
            Target::Video(video) if measure.action != Action::Lift => uploads([video].into_iter()),
            _ => Vec::new(),
        },
        Body::Owners(_) => return Ok(false),
        // These have only hashes, or repeat what the group or the source of its mirror has said.
        Body::Profile(_)
        | Body::Group(_)
        | Body::Charter(_)
        | Body::Succession(_)
        | Body::Viewers(_)
        | Body::Handover(_)
        | Body::Rendition(_)
        | Body::Removal(_)
        | Body::Withdrawal(_)
        | Body::Recall(_)
        | Body::PrivateMark(_)
        | Body::AcceptedLoss(_)
        | Body::VoidCopy(_)
        | Body::Mirror(_) => Vec::new(),
    };
    videos.iter().try_fold(true, |all, video| Ok(all && may_name(catalogue, group, video)?))
}

fn uploads<'a>(videos: impl Iterator<Item = &'a VideoId>) -> Vec<VideoId> {
    videos.filter(|video| video.site() == "upload").cloned().collect()
}

fn may_publish(catalogue: &Catalogue, group: &GroupId, body: &Capture) -> Result<bool, StoreError> {
    let store = &catalogue.store;
    // A copy of another node's capture was announced in its group. The consent of its source decides about a mirrored one.
    if let Some(copy) = group_mirrors::adoption(store, &body.capture, &catalogue.me())?
        && (copy.group == *group || copy.adoption.terms.is_some())
    {
        return Ok(copy.group == *group);
    }
    let standing =
        catalogue.video(&body.video)?.map(|video| standing(catalogue, &video, group)).transpose()?;
    let facts = audiences::get(store, &Batch::default(), &body.video)?.unwrap_or_default();
    Ok(facts.allows(group, standing.unwrap_or_default()))
}

/// Whether a group has, wants or had a video, or could see it anyway.
fn may_name(catalogue: &Catalogue, group: &GroupId, id: &VideoId) -> Result<bool, StoreError> {
    let store = &catalogue.store;
    let Some(video) = catalogue.video(id)? else { return Ok(true) };
    let mut groups = video.groups.clone();
    groups.extend(catalogue.captures.of(&video)?.into_iter().flat_map(|(_, row)| row.groups));
    if groups.contains(group)
        || catalogue.is_public(&video)?
        || groups.iter().any(|other| catalogue.groups().is_public(other))
        || audiences::get(store, &Batch::default(), id)?.is_some_and(|facts| facts.is_granted(group))
        || Withdrawn::of(store, group, &catalogue.me()).has_video(id)?
    {
        return Ok(true);
    }
    groups
        .iter()
        .try_fold(false, |any, source| Ok(any || group_mirrors::consents(catalogue, source)?.contains(group)))
}

/// Releases have published links with secrets, to which other members can still subscribe.
fn may_name_link(catalogue: &Catalogue, group: &GroupId, link: &str) -> Result<bool, StoreError> {
    let Some(url) = requests::source(link).filter(|_| has_secret(link) || requests::is_local(link)) else {
        return Ok(true);
    };
    Ok(catalogue.store.get(&REQUEST_KEYS, requests::canonical(&url, group).as_bytes())?.is_some())
}

fn has_request(catalogue: &Catalogue, group: &GroupId, request: &Cid) -> Result<bool, StoreError> {
    let Some((_, row)) = requests::find(&catalogue.store, request)? else { return Ok(true) };
    Ok(is_in(catalogue, row.group.as_slice(), group)
        || Withdrawn::of(&catalogue.store, group, &catalogue.me()).has_request(request)?)
}
