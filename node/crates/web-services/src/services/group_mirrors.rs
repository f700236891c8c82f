//! Mirrors of groups: their start and end, the consent of private groups, and their progress.

use std::sync::Arc;

use axum::http::StatusCode;
use horahora_archive::{group_mirrors::GroupMirrors, safety::Safety};
use horahora_ledger::{
    catalogue::Catalogue,
    feeds::{FeedsError, MembershipError},
    group_mirrors::{self, Mirror, revocations, rows::Topic, takeover::is_taken_over},
    groups::View,
};
use horahora_net::{FeedSync, nodes_for_link, preview_link};
use horahora_plan::mirror::allowed_since;
use horahora_protocol::{
    copying::Scope,
    follow_link::FollowLink,
    group::{GroupId, Role},
    group_mirror::{GroupMirror, MirrorChange, MirrorReport, Progress, Start},
    limits,
};
use horahora_system::{boxed, clock};
use horahora_web::{Text, tr};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::takeovers::VideoAmount;
use crate::{error::ApiError, state::NodeParts};

/// Maximum number of last copies that are named.
const MAX_NAMED: usize = 100;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MirrorList {
    pub sources: Vec<MirrorStatus>,
    pub mirrors: Vec<MirrorStatus>,
    pub reported: Vec<MirrorStatus>,
    pub consents: Vec<MirrorConsent>,
    #[serde(default)]
    pub unconfirmed: Vec<MirrorConsent>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MirrorStatus {
    pub id: String,
    pub name: String,
    pub tags: Vec<String>,
    pub creators: Vec<String>,
    pub state: String,
    pub mirrored: u64,
    pub waiting: u64,
    pub withheld: u64,
    #[serde(default)]
    pub taken_over: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MirrorConsent {
    pub id: String,
    pub name: Option<String>,
    pub personal: bool,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMirror {
    pub source: String,
    #[serde(default)]
    pub tags: Vec<String>,
    #[serde(default)]
    pub creators: Vec<String>,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MirrorEnd {
    pub source: String,
    #[serde(default)]
    pub keep: bool,
    #[serde(default)]
    pub last_copies: u64,
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EndedMirror {
    pub name: String,
    pub videos: u64,
    pub last_copies: u64,
    pub titles: Vec<String>,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMirrorConsent {
    pub mirror: String,
    pub allowed: Option<bool>,
    pub personal: Option<bool>,
}

/// The source of a mirror that has not started.
#[derive(Debug, Clone)]
pub struct MirrorPreview {
    pub name: String,
    /// `None` if no member reported it.
    pub size: Option<VideoAmount>,
}

/// Starts, ends and describes the mirrors of groups.
#[derive(Debug, Clone)]
pub struct Mirroring {
    catalogue: Catalogue,
    mirrors: GroupMirrors,
    safety: Safety,
    sync: FeedSync,
}

impl Mirroring {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            mirrors: parts.group_mirrors.clone(),
            safety: parts.safety.clone(),
            sync: parts.sync.clone(),
        }
    }

    /// The groups that a group mirrors, and the groups that mirror it.
    pub fn list(&self, view: &View) -> Result<MirrorList, ApiError> {
        let catalogue = &self.catalogue;
        let groups = self.catalogue.groups();
        let mut list = MirrorList {
            sources: Vec::new(),
            mirrors: Vec::new(),
            reported: Vec::new(),
            consents: Vec::new(),
            unconfirmed: Vec::new(),
        };
        for mirror in group_mirrors::active(catalogue, &view.id)? {
            // The link of a node's own group lacks its name, which arrives later.
            let source = groups.get(&mirror.start.source);
            let name = source.as_ref().map_or(&mirror.start.name, |source| &source.name);
            list.sources.push(self.status(&mirror, &mirror.start.source, name)?);
        }
        for other in groups.all() {
            for mirror in
                group_mirrors::active(catalogue, &other.id)?.iter().filter(|one| one.start.source == view.id)
            {
                list.mirrors.push(self.status(mirror, &other.id, &other.name)?);
            }
        }
        let consents = group_mirrors::consents(catalogue, &view.id)?;
        let mut reports = catalogue.mirror_reports.of(&view.id, clock::steady());
        // For the groups that this node has, its own count is used.
        reports.retain(|report| {
            groups.get(&report.mirror).is_none() && (view.group.public || consents.contains(&report.mirror))
        });
        list.reported = reports.into_iter().map(reported).collect();
        let mut revoked = revocations::unconfirmed(catalogue, view)?;
        revoked.retain(|one| one.author.is_none_or(|author| author == catalogue.me()));
        // The revocation for all videos comes last, and covers the other.
        for of_mirror in revoked.chunk_by(|one, other| one.mirror == other.mirror) {
            list.unconfirmed.extend(of_mirror.last().map(|last| MirrorConsent {
                id: last.mirror.to_string(),
                name: groups.get(&last.mirror).map(|other| other.name.clone()),
                personal: last.author.is_some(),
            }));
        }
        for mirror in consents {
            let own = group_mirrors::decisions(
                catalogue,
                &view.id,
                Topic::PersonalConsent(catalogue.me()),
                &mirror,
            )?;
            let name = groups.get(&mirror).map(|other| other.name.clone());
            list.consents.push(MirrorConsent {
                id: mirror.to_string(),
                name,
                personal: allowed_since(&own).is_some(),
            });
        }
        Ok(list)
    }

    /// Starts a mirror, or changes its tags and creators.
    #[boxed]
    pub async fn start(&self, view: &View, new: &NewMirror) -> Result<(), ApiError> {
        let start = self.check(view, new)?;
        self.decide(view, MirrorChange::Start(start)).await
    }

    /// The size of a source, without starting its mirror.
    #[boxed]
    pub async fn preview(&self, view: &View, new: &NewMirror) -> Result<MirrorPreview, ApiError> {
        let Start { source, name, link, .. } = self.check(view, new)?;
        let size = if let Some(link) = link.filter(|_| self.catalogue.groups().role(&source).is_none()) {
            let link: FollowLink = link.parse()?;
            preview_link(&self.sync, &link)
                .await
                .ok()
                .map(|preview| VideoAmount { videos: preview.videos, bytes: preview.bytes })
        } else {
            let summary = self.safety.quick_summary()?;
            let totals = summary.groups.get(&source).map_or(VideoAmount { videos: 0, bytes: 0 }, |totals| {
                VideoAmount { videos: totals.videos, bytes: totals.bytes }
            });
            summary.is_counted.then_some(totals)
        };
        Ok(MirrorPreview { name, size })
    }

    /// The start of a mirror, if this node may write it.
    pub fn check(&self, view: &View, new: &NewMirror) -> Result<Start, ApiError> {
        self.check_admin(view)?;
        let start = Start { scopes: scopes(new)?, ..self.source(view, &new.source)? };
        if start.source == view.id {
            return Err(bad_mirror(tr("group-mirror-itself")));
        }
        let groups = self.catalogue.groups();
        if groups.get(&start.source).is_none() && groups.all().len() >= limits::GROUPS {
            return Err(MembershipError::TooMany.into());
        }
        let body = GroupMirror { v: 1, change: MirrorChange::Start(start.clone()) };
        if !body.is_bounded() {
            return Err(bad_mirror(tr("group-mirror-bad-scope")));
        }
        Ok(start)
    }

    /// Ends a mirror. It deletes last known copies only if the caller has confirmed their number.
    #[boxed]
    pub async fn end(&self, view: &View, end: &MirrorEnd) -> Result<EndedMirror, ApiError> {
        self.check_admin(view)?;
        let Some(Start { source, name, .. }) = self.active(view, &end.source)? else {
            return Err(bad_mirror(tr("group-mirror-unknown")));
        };
        let keeps = end.keep || is_taken_over(&self.catalogue, &view.id, &source)?;
        let ending = if keeps { None } else { Some(self.mirrors.preview_end(view.id, source).await?) };
        let last = ending.as_ref().map_or(&[][..], |ending| &ending.last_copies);
        let ended = EndedMirror {
            name,
            videos: ending.as_ref().map_or(0, |ending| ending.videos),
            last_copies: last.len() as u64,
            titles: last.iter().take(MAX_NAMED).map(|video| video.title.clone()).collect(),
        };
        if end.dry_run {
            return Ok(ended);
        }
        if ended.last_copies > end.last_copies {
            let text = || tr("group-mirror-last-copies").with("n", ended.last_copies);
            return Err(ApiError::new(StatusCode::CONFLICT, "last-copy", text()).with_text(text()));
        }
        self.mirrors.end(&view.id, source, ending.as_ref()).await.map_err(MembershipError::from)?;
        Ok(ended)
    }

    /// Gives or revokes the consent of a private group, or that of this node for its personal videos.
    #[boxed]
    pub async fn consent(&self, view: &View, new: &NewMirrorConsent) -> Result<(), ApiError> {
        let groups = self.catalogue.groups();
        let mirror =
            group_in(&new.mirror).filter(|id| *id != view.id && new.allowed.or(new.personal).is_some());
        let mirror = mirror.ok_or_else(|| bad_mirror(tr("group-mirror-bad-consent")))?;
        if view.group.public {
            return Err(bad_mirror(tr("group-mirror-needs-no-consent")));
        }
        if groups.is_public(&mirror) || FollowLink::find(&new.mirror).is_some() {
            return Err(no_consent(tr("group-mirror-wider")));
        }
        if let Some(allowed) = new.allowed {
            self.check_admin(view)?;
            self.decide(view, MirrorChange::Consent { mirror, allowed }).await?;
        }
        let Some(allowed) = new.personal else { return Ok(()) };
        if groups.role(&view.id) < Some(Role::Member) {
            return Err(MembershipError::Feeds(FeedsError::NotAMember).into());
        }
        if allowed && !group_mirrors::consents(&self.catalogue, &view.id)?.contains(&mirror) {
            return Err(no_consent(tr("group-mirror-no-consent").with("id", mirror.to_string())));
        }
        self.decide(view, MirrorChange::PersonalConsent { mirror, allowed }).await
    }

    /// The mirror of the source that an ID or a follow link names.
    pub(super) fn active(&self, view: &View, source: &str) -> Result<Option<Start>, ApiError> {
        let source = group_in(source);
        let active = group_mirrors::active(&self.catalogue, &view.id)?;
        Ok(active.into_iter().map(|mirror| mirror.start).find(|start| Some(start.source) == source))
    }

    /// The source that a follow link, an ID or the name of a known group stands for.
    fn source(&self, view: &View, text: &str) -> Result<Start, ApiError> {
        let start =
            |source, name: &str, link| Start { source, name: name.to_owned(), link, scopes: Vec::new() };
        if FollowLink::find(text).is_some() {
            let link: FollowLink = text.parse()?;
            return Ok(start(link.group(), link.name(), Some(link.to_string())));
        }
        let source = self.known_group(text).ok_or_else(|| bad_mirror(tr("group-mirror-bad-source")))?;
        if source.group.public {
            let nodes = nodes_for_link(&self.sync, &source.group).map(|(nodes, _)| nodes).unwrap_or_default();
            let link = FollowLink::new(source.genesis.clone(), nodes)?;
            return Ok(start(source.id, &source.name, Some(link.to_string())));
        }
        if view.group.public {
            return Err(no_consent(tr("group-mirror-wider")));
        }
        if source.id != view.id && !group_mirrors::consents(&self.catalogue, &source.id)?.contains(&view.id) {
            return Err(no_consent(tr("group-mirror-no-consent").with("id", view.id.to_string())));
        }
        Ok(start(source.id, &source.name, None))
    }

    fn known_group(&self, text: &str) -> Option<Arc<View>> {
        let mut all = self.catalogue.groups().all();
        all.retain(|view| view.id != self.catalogue.groups().local());
        all.retain(|view| view.name == text.trim() || Some(view.id) == group_in(text));
        all.pop().filter(|_| all.is_empty())
    }

    /// `other` is the group at the far end of the mirror.
    fn status(&self, mirror: &Mirror, other: &GroupId, name: &str) -> Result<MirrorStatus, ApiError> {
        let source = &mirror.start.source;
        let groups = self.catalogue.groups();
        let progress = self.mirrors.progress(&mirror.group, source);
        let state = match groups.get(source) {
            None if mirror.start.link.is_none() => "private",
            Some(view)
                if !view.group.public
                    && !group_mirrors::consents(&self.catalogue, source)?.contains(&mirror.group) =>
            {
                "no-consent"
            }
            _ => progress.map_or("counting", state_of),
        };
        let mut tags = Vec::new();
        let mut creators = Vec::new();
        let progress = progress.unwrap_or_default();
        for scope in &mirror.start.scopes {
            match scope {
                Scope::Tag(tag) => tags.push(tag.clone()),
                Scope::Creator { site, id } => creators.push(format!("{site}/{id}")),
                Scope::Site(_) | Scope::Request(_) | Scope::Votes(_) | Scope::Video(_) => {}
            }
        }
        Ok(MirrorStatus {
            id: other.to_string(),
            name: name.to_owned(),
            tags,
            creators,
            state: state.to_owned(),
            mirrored: progress.mirrored.into(),
            waiting: progress.waiting.into(),
            withheld: progress.withheld.into(),
            taken_over: is_taken_over(&self.catalogue, &mirror.group, source)?,
        })
    }

    pub(super) fn check_admin(&self, view: &View) -> Result<(), ApiError> {
        let groups = self.catalogue.groups();
        if groups.role(&view.id) == Some(Role::Admin) && view.id != groups.local() {
            return Ok(());
        }
        let text = || tr("group-mirror-admins-only");
        Err(ApiError::new(StatusCode::FORBIDDEN, "not-allowed", text()).with_text(text()))
    }

    async fn decide(&self, view: &View, change: MirrorChange) -> Result<(), ApiError> {
        Ok(self.mirrors.decide(&view.id, change).await.map_err(MembershipError::from)?)
    }
}

fn state_of(progress: Progress) -> &'static str {
    match progress {
        Progress { waiting: 1.., .. } => "copying",
        Progress { mirrored: 0, .. } => "empty",
        Progress { .. } => "current",
    }
}

fn reported(report: MirrorReport) -> MirrorStatus {
    let progress = report.progress.unwrap_or_default();
    MirrorStatus {
        id: report.mirror.to_string(),
        name: report.name.unwrap_or_else(|| tr("group-mirror-unnamed").into()),
        tags: Vec::new(),
        creators: Vec::new(),
        state: state_of(progress).to_owned(),
        mirrored: progress.mirrored.into(),
        waiting: progress.waiting.into(),
        withheld: progress.withheld.into(),
        taken_over: false,
    }
}

/// The group that an ID or a follow link names.
fn group_in(text: &str) -> Option<GroupId> {
    text.trim().parse().ok().or_else(|| text.parse::<FollowLink>().ok().map(|link| link.group()))
}

fn scopes(new: &NewMirror) -> Result<Vec<Scope>, ApiError> {
    let tags = new.tags.iter().map(|tag| (!tag.trim().is_empty()).then(|| Scope::Tag(tag.trim().to_owned())));
    let creators = new.creators.iter().map(|creator| {
        let (site, id) =
            creator.trim().split_once('/').filter(|(site, id)| !site.is_empty() && !id.is_empty())?;
        (!site.contains(':')).then(|| Scope::Creator { site: site.to_owned(), id: id.to_owned() })
    });
    tags.chain(creators).collect::<Option<_>>().ok_or_else(|| bad_mirror(tr("group-mirror-bad-scope")))
}

pub(super) fn bad_mirror(text: Text) -> ApiError {
    let text = String::from(text);
    ApiError::bad("bad-mirror", text.clone()).with_text(text)
}

pub(super) fn no_consent(text: Text) -> ApiError {
    let text = String::from(text);
    ApiError::new(StatusCode::CONFLICT, "no-consent", text.clone()).with_text(text)
}
