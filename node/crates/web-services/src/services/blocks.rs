//! Blocks: an admin of a group removes videos, creators or tags from it, or undoes that.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use axum::http::StatusCode;
use horahora_archive::requests::Requests;
use horahora_ledger::{feeds::Feeds, groups::View};
use horahora_protocol::{
    VideoId,
    approval::{GroupBlock, Reach, Ruling, Step, Subject},
    belonging::Vote,
    group::{GroupId, Role},
    limits,
};
use horahora_storage::db::{Batch, StoreError};
use horahora_system::{boxed, tasks::spawn_blocking};
use horahora_user_actions::services::{
    names::Names,
    visibility::{Viewer, VisibilityRules},
};
use horahora_web::{Text, tr};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{
    approvals::{CreatorName, describe_subjects, subjects},
    memberships::Memberships,
};
use crate::{
    Service,
    auth::audit::{ActionText, why},
    error::ApiError,
    state::PrivateCatalogue,
};

pub(super) mod survey;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BlockReason {
    DoesNotBelong,
    MustNotBeShown,
}

impl BlockReason {
    pub fn of(reach: Reach) -> Self {
        match reach {
            Reach::Group => Self::DoesNotBelong,
            Reach::Everywhere => Self::MustNotBeShown,
        }
    }

    pub fn label(self) -> Text {
        match self {
            Self::DoesNotBelong => tr("block-does-not-belong"),
            Self::MustNotBeShown => tr("block-must-not-be-shown"),
        }
    }

    fn reach(self) -> Reach {
        match self {
            Self::DoesNotBelong => Reach::Group,
            Self::MustNotBeShown => Reach::Everywhere,
        }
    }
}

#[derive(Debug, Clone, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewBlock {
    pub group: String,
    pub videos: Vec<String>,
    pub creators: Vec<CreatorName>,
    pub tags: Vec<String>,
    pub reason: Option<BlockReason>,
    pub note: String,
    pub earlier: bool,
    pub identical: Option<bool>,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BlockUndoing {
    pub group: String,
    pub videos: Vec<String>,
    pub creators: Vec<CreatorName>,
    pub tags: Vec<String>,
}

/// The effect of a block in one group.
#[derive(Debug)]
pub struct BlockPlan {
    pub group: Arc<View>,
    /// The named subjects, without the videos in `outside`.
    pub subjects: Vec<Subject>,
    /// The named videos that this node has, but not in the group. A block would reveal their IDs to its members.
    pub outside: Vec<VideoId>,
    /// Number of the videos of the creators and tags that the group has already.
    pub earlier: u64,
    /// The other parts of the blocked videos, and the group's other videos with the same files.
    pub identical: Vec<VideoId>,
}

/// The result of a preview.
#[derive(Debug)]
pub enum BlockPreview {
    Plan(BlockPlan),
    /// No group was named, and these fit.
    Groups(Vec<Arc<View>>),
}

impl BlockPreview {
    pub fn into_plan(self) -> Result<BlockPlan, ApiError> {
        match self {
            Self::Plan(plan) => Ok(plan),
            Self::Groups(groups) => Err(several_groups(&groups)),
        }
    }
}

crate::services! {
    /// Previews, publishes, lists and undoes the blocks of groups.
    pub struct Blocks {
        catalogue: Service<PrivateCatalogue>,
        feeds: Service<Feeds>,
        memberships: Service<Memberships>,
        names: Service<Names>,
        requests: Service<Requests>,
        visibility: Service<VisibilityRules>,
    }
}

impl Blocks {
    /// Whether this node can block in a group.
    pub fn administers(&self, group: &GroupId) -> bool {
        *group != self.catalogue.groups().local() && self.catalogue.approvals().may_block(group)
    }

    /// Finds the group and the videos that a block would concern. Changes nothing.
    #[boxed]
    pub async fn preview(&self, new: &NewBlock) -> Result<BlockPreview, ApiError> {
        let subjects = some_subjects(&new.videos, &new.creators, &new.tags)?;
        let named = self.named_group(&new.group)?;
        let (blocks, covers_earlier, seeks_identical) =
            (self.clone(), new.earlier, new.identical != Some(false));
        let found = spawn_blocking(move || blocks.survey(named, subjects, covers_earlier, seeks_identical));
        match found.await.map_err(ApiError::ours)?? {
            BlockPreview::Groups(groups) if groups.is_empty() => {
                Err(refusal(StatusCode::FORBIDDEN, "not-allowed", tr("block-no-group")))
            }
            BlockPreview::Plan(plan) if plan.subjects.is_empty() => {
                let text = tr("block-not-in-group").with("group", &plan.group.name);
                Err(refusal(StatusCode::CONFLICT, "not-in-group", text))
            }
            preview => Ok(preview),
        }
    }

    #[boxed]
    pub async fn block(&self, new: &NewBlock) -> Result<(BlockPlan, ActionText), ApiError> {
        let Some(reason) = new.reason else {
            let message = "A block needs a `reason`: does-not-belong, or must-not-be-shown.";
            return Err(ApiError::bad("bad-block", message).with_text(tr("block-reason-needed")));
        };
        let note = new.note.trim().to_owned();
        if note.len() > limits::REASON_BYTES {
            let text = tr("block-long-note").with("n", limits::REASON_BYTES);
            return Err(refusal(StatusCode::BAD_REQUEST, "bad-block", text));
        }
        let plan = self.preview(new).await?.into_plan()?;
        let identical = plan.identical.iter().cloned().map(Subject::Video);
        let subjects: Vec<_> = plan.subjects.iter().cloned().chain(identical).collect();
        let done = ActionText::new(|| {
            let text =
                if new.earlier && plan.earlier > 0 { tr("did-block-earlier") } else { tr("did-block") };
            text.with("what", describe_subjects(&self.names, &subjects))
                .with("group", &plan.group.name)
                .with("reason", reason.label())
                .with("why", why(&note))
        });
        let block =
            GroupBlock { v: 1, subjects, reason: note, reach: reason.reach(), covers_earlier: new.earlier };
        self.requests.block(plan.group.id, block).await?;
        Ok((plan, done))
    }

    /// Ends the blocks and rejections of the subjects. Returns the group, and the number of subjects that had one.
    #[boxed]
    pub async fn undo(&self, undoing: &BlockUndoing) -> Result<(Arc<View>, usize, ActionText), ApiError> {
        let subjects = some_subjects(&undoing.videos, &undoing.creators, &undoing.tags)?;
        let groups =
            self.named_group(&undoing.group)?.map_or_else(|| self.member_groups(), |view| vec![view]);
        let blocks = self.clone();
        let found = spawn_blocking(move || blocks.rejecting(groups, &subjects));
        let mut found = found.await.map_err(ApiError::ours)??;
        let Some((first, _)) = found.first().cloned() else {
            return Err(refusal(StatusCode::CONFLICT, "not-blocked", tr("block-nothing-to-undo")));
        };
        found.retain(|(view, _)| self.administers(&view.id));
        if found.len() > 1 {
            return Err(several_groups(&found.into_iter().map(|(view, _)| view).collect::<Vec<_>>()));
        }
        let (view, subjects) = found.pop().ok_or_else(|| admins_only(&first))?;
        let done = ActionText::new(|| {
            tr("did-unblock")
                .with("what", describe_subjects(&self.names, &subjects))
                .with("group", &view.name)
        });
        self.requests.unblock(view.id, &subjects).await?;
        Ok((view, subjects.len(), done))
    }

    /// All blocks and rejections in effect, newest first: those of one group, or of all in which this node is a member.
    #[boxed]
    pub async fn list(&self, viewer: Viewer, group: &str) -> Result<Vec<(Arc<View>, Vote)>, ApiError> {
        let groups =
            if group.is_empty() { self.member_groups() } else { vec![self.memberships.group(group)?] };
        let blocks = self.clone();
        Ok(spawn_blocking(move || blocks.rejections(viewer, &groups)).await.map_err(ApiError::ours)??)
    }

    fn rejections(&self, viewer: Viewer, groups: &[Arc<View>]) -> Result<Vec<(Arc<View>, Vote)>, StoreError> {
        let is_concealed =
            |vote: &Vote| matches!(&vote.subject, Subject::Video(id) if self.visibility.conceals(viewer, id));
        let mut all = BTreeMap::new();
        for view in groups {
            // Blocks are in the step of the download, and replace the row of a rejection in a review.
            for step in [Step::Show, Step::Fetch] {
                for vote in self.catalogue.approvals().standing(&view.id, step, usize::MAX)? {
                    if vote.ruling == Ruling::Refused && !is_concealed(&vote) {
                        all.insert((view.id, vote.subject.clone()), (Arc::clone(view), vote));
                    }
                }
            }
        }
        let mut all: Vec<_> = all.into_values().collect();
        all.sort_by_key(|(_, vote)| Reverse(vote.at));
        Ok(all)
    }

    fn survey(
        &self,
        named: Option<Arc<View>>,
        mut subjects: Vec<Subject>,
        covers_earlier: bool,
        seeks_identical: bool,
    ) -> Result<BlockPreview, StoreError> {
        let mut earlier = survey::earlier(&self.catalogue, &subjects)?;
        let mut known = BTreeMap::<_, BTreeSet<_>>::new();
        for id in survey::videos_among(&subjects) {
            for covered in self.catalogue.with_recordings(id, &Batch::default())? {
                if let Some(video) = self.catalogue.video(&covered)? {
                    known.entry(id.clone()).or_default().extend(survey::groups_of(&self.catalogue, &video)?);
                }
            }
        }
        let groups = named.map(|view| vec![view]).unwrap_or_else(|| {
            let having = known.values().flatten().chain(earlier.keys()).copied().collect();
            let administered: Vec<_> =
                self.member_groups().iter().map(|view| view.id).filter(|id| self.administers(id)).collect();
            let is_wide = survey::videos_among(&subjects).count() < subjects.len();
            let chosen = candidates(&administered, &having, &self.feeds.home(), is_wide);
            chosen.iter().filter_map(|id| self.catalogue.groups().get(id)).collect()
        });
        let [group] = groups.as_slice() else { return Ok(BlockPreview::Groups(groups)) };
        known.retain(|_, groups| !groups.contains(&group.id));
        subjects.retain(|subject| !matches!(subject, Subject::Video(id) if known.contains_key(id)));
        let earlier = earlier.remove(&group.id).unwrap_or_default();
        let going = survey::videos_among(&subjects).chain(earlier.iter().filter(|_| covers_earlier));
        let going = going.filter(|_| seeks_identical).cloned().collect();
        Ok(BlockPreview::Plan(BlockPlan {
            identical: survey::related(&self.catalogue, &group.id, &going)?.into_iter().collect(),
            group: Arc::clone(group),
            subjects,
            outside: known.into_keys().collect(),
            earlier: earlier.len() as u64,
        }))
    }

    /// Those of the groups that reject any of the subjects, each with these subjects.
    fn rejecting(&self, groups: Vec<Arc<View>>, subjects: &[Subject]) -> Result<Vec<Rejecting>, StoreError> {
        let mut found = Vec::new();
        for view in groups {
            let mut rejected = Vec::new();
            for subject in subjects {
                let is_rejected = survey::is_rejected(&self.catalogue, &view.id, subject)?;
                rejected.extend(is_rejected.then(|| subject.clone()));
            }
            found.extend((!rejected.is_empty()).then_some((view, rejected)));
        }
        Ok(found)
    }

    fn named_group(&self, id: &str) -> Result<Option<Arc<View>>, ApiError> {
        if id.is_empty() {
            return Ok(None);
        }
        let view = self.memberships.group(id)?;
        if self.administers(&view.id) { Ok(Some(view)) } else { Err(admins_only(&view)) }
    }

    fn member_groups(&self) -> Vec<Arc<View>> {
        let groups = self.catalogue.groups();
        let mut all = groups.all();
        all.retain(|view| view.id != groups.local() && groups.role(&view.id) >= Some(Role::Member));
        all
    }
}

/// A group with subjects that it rejects.
type Rejecting = (Arc<View>, Vec<Subject>);

/// The error for a node that is no admin of the group.
pub(super) fn admins_only(view: &View) -> ApiError {
    refusal(StatusCode::FORBIDDEN, "not-allowed", tr("block-admins-only").with("group", &view.name))
}

/// The groups that a block without a named group can mean. `having` are the groups with videos of its subjects, and `own` is
/// the one with which each node starts. A wide block has a creator or a tag, so it also concerns videos that are still to come.
fn candidates<Group: Ord + Copy>(
    administered: &[Group],
    having: &BTreeSet<Group>,
    own: &Group,
    is_wide: bool,
) -> Vec<Group> {
    let joined = || administered.iter().copied().filter(|group| group != own);
    let with_videos: Vec<_> = joined().filter(|group| having.contains(group)).collect();
    if !with_videos.is_empty() {
        with_videos
    } else if having.contains(own) {
        joined().filter(|_| is_wide).chain([*own]).collect()
    } else {
        joined().filter(|_| having.is_empty()).collect()
    }
}

fn some_subjects(
    videos: &[String],
    creators: &[CreatorName],
    tags: &[String],
) -> Result<Vec<Subject>, ApiError> {
    let mut all = subjects(videos, creators, tags)?;
    let mut seen = BTreeSet::new();
    all.retain(|subject| *subject != Subject::tag("") && seen.insert(subject.clone()));
    if all.is_empty() {
        return Err(ApiError::bad("bad-verdict", "Select at least one video, creator or tag first."));
    }
    Ok(all)
}

fn several_groups(groups: &[Arc<View>]) -> ApiError {
    let names: Vec<_> = groups.iter().map(|view| view.name.as_str()).collect();
    refusal(
        StatusCode::CONFLICT,
        "several-groups",
        tr("block-several-groups").with("names", names.join(", ")),
    )
}

fn refusal(status: StatusCode, code: &'static str, text: Text) -> ApiError {
    ApiError::new(status, code, text.to_string()).with_text(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_goes_to_the_administered_group_that_has_its_subject() {
        let chosen = |having: &[&'static str], is_wide| {
            candidates(&["own", "club", "family"], &having.iter().copied().collect(), &"own", is_wide)
        };
        assert_eq!(chosen(&["own", "club"], false), ["club"]);
        assert_eq!(chosen(&["own"], false), ["own"]);
        assert_eq!(chosen(&["own"], true), ["club", "family", "own"]);
        assert_eq!(chosen(&[], true), ["club", "family"]);
        assert!(chosen(&["household", "a group of others"], true).is_empty());
    }
}
