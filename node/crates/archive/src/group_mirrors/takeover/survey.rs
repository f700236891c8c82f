//! Compares a mirror with its source, and finds the entries that a takeover still has to write.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::{
    apply::requests,
    approval::normalised,
    catalogue::source_names::source_key,
    group_mirrors::{
        Mirror,
        rows::{self, TAKEN_SUBSCRIPTIONS},
        selection::{Candidate, Selection, select_for_takeover},
        takeover::{is_taken_over, subscription_mark},
    },
    objections::objection,
    source_rules::{Refusal, refusal},
    subscriptions::{self, Subscription},
};
use horahora_protocol::{
    Timestamp, VideoId,
    approval::{Approve, GroupBlock, Reach, Rules, Ruling, Step, Subject, Verdict},
    copying::Scope,
    group::{GroupId, Role},
    limits,
    moderation::{Action, Measure, Target},
    step_limit::StepLimit,
};
use horahora_sources::of_link;
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{VIDEOS, VideoRow},
};

use super::rules::{self, Omission};
use crate::{
    group_mirrors::{
        PAGE,
        jobs::{has_given_way, is_unwanted},
    },
    jobs::{Deps, is_on_site},
    requests::uploads_of,
};

/// Half of the limit, so that the longest names also fit into the body of an entry.
const SUBJECTS_PER_ENTRY: StepLimit = StepLimit::new("verdicts of a takeover", limits::SUBJECTS / 2, 1..=4);

const NOT_SHOWN: &str = "The group that was taken over does not show this video.";
const DELETED: &str = "The group that was taken over deleted this video on purpose.";

/// A number of videos, and the bytes of one copy of each.
#[derive(Debug, Clone, Copy, Default)]
pub struct Size {
    pub videos: u64,
    pub bytes: u64,
}

/// The effect of a takeover. It has only what the group still lacks.
#[derive(Debug, Clone, Default)]
pub struct Takeover {
    /// Whether the group has taken over this source before.
    pub is_repeated: bool,
    pub subscriptions: Vec<Subscription>,
    /// The links of the subscriptions that are left out.
    pub omitted: Vec<(String, Omission)>,
    /// Approvals come first.
    pub verdicts: Vec<Verdict>,
    pub blocks: Vec<GroupBlock>,
    /// Exceptions come first.
    pub measures: Vec<Measure>,
    /// The group's new rules, if the source needs more approvals.
    pub rules: Option<Rules>,
    pub copied: Size,
    pub to_copy: Size,
    /// Number of the source's videos that must not be copied.
    pub withheld: u64,
    /// Number of the included videos that are still on their site.
    pub on_site: u64,
    /// Number of videos that could be copied now, but that a member outside a private source would download.
    pub(super) must_be_copied: u64,
}

struct Survey<'a> {
    deps: &'a Deps,
    mirror: &'a Mirror,
    group: GroupId,
    source: GroupId,
    /// The group's rules before the takeover.
    own_rules: Rules,
    own_rejections: BTreeSet<(Step, Subject)>,
    /// The new rejections, with their reasons.
    rejections: BTreeMap<(Step, Subject), String>,
    /// Their subjects in the form that videos are compared with.
    rejected: BTreeSet<(Step, Subject)>,
    /// Those of them that are blocks, each with its reach, and whether it covers earlier videos.
    blocks: BTreeMap<Subject, (Reach, bool)>,
    approvals: Vec<(Step, Subject)>,
    /// The new hides and takedowns.
    measures: BTreeMap<Target, Measure>,
    /// The source's requests that follow their link, by that link. Each has the number of videos with the same link.
    followed: BTreeMap<String, (Subscription, usize)>,
    copyable: u64,
    found: Takeover,
}

pub(super) fn run(deps: &Deps, mirror: &Mirror) -> Result<Takeover, StoreError> {
    let mut survey = Survey::new(deps, mirror)?;
    survey.add_decisions()?;
    for page in deps.store.pages(&VIDEOS, b"", PAGE) {
        page?.iter().try_for_each(|(_, video)| survey.add_video(video))?;
    }
    survey.add_subscriptions()?;
    Ok(survey.finish())
}

impl Takeover {
    /// The videos, creators and tags that are rejected.
    pub fn rejected(&self) -> BTreeSet<&Subject> {
        let rejections = self.verdicts.iter().filter(|verdict| verdict.ruling == Ruling::Refused);
        let blocked = self.blocks.iter().flat_map(|block| &block.subjects);
        rejections.flat_map(|verdict| &verdict.subjects).chain(blocked).collect()
    }
}

impl Size {
    fn add(&mut self, bytes: u64) {
        self.videos += 1;
        self.bytes = self.bytes.saturating_add(bytes);
    }
}

impl<'a> Survey<'a> {
    fn new(deps: &'a Deps, mirror: &'a Mirror) -> Result<Self, StoreError> {
        let catalogue = &deps.catalogue;
        let approvals = catalogue.approvals();
        let group = mirror.group;
        let source = mirror.start.source;
        let own_rules = approvals.rules(&group);
        let mut own_rejections = BTreeSet::new();
        for step in [Step::Fetch, Step::Show] {
            let rows = approvals.standing(&group, step, usize::MAX)?.into_iter();
            own_rejections
                .extend(rows.filter(|row| row.ruling == Ruling::Refused).map(|row| (step, row.subject)));
        }
        let mut followed = subscriptions::of_group(catalogue, &source)?;
        // The request for a single video also has the option `follow` by default.
        followed.retain(|one| one.options.follow && of_link(&one.url).is_none());
        let found = Takeover {
            is_repeated: is_taken_over(catalogue, &group, &source)?,
            rules: rules::stricter_rules(&own_rules, &approvals.rules(&source)),
            ..Takeover::default()
        };
        Ok(Self {
            deps,
            mirror,
            group,
            source,
            own_rules,
            own_rejections,
            rejections: BTreeMap::new(),
            blocks: BTreeMap::new(),
            rejected: BTreeSet::new(),
            approvals: Vec::new(),
            measures: BTreeMap::new(),
            followed: followed.into_iter().map(|one| (one.url.clone(), (one, 0))).collect(),
            copyable: 0,
            found,
        })
    }

    /// Adds the rejections, hides and takedowns of the source.
    fn add_decisions(&mut self) -> Result<(), StoreError> {
        let approvals = self.deps.catalogue.approvals();
        let admins = self.deps.catalogue.measures().admins();
        for step in [Step::Fetch, Step::Show] {
            for row in approvals.standing(&self.source, step, usize::MAX)? {
                // A block that binds only the source leaves the videos that this group has, and keeps further ones out.
                let is_binding = row.reach == Reach::Everywhere;
                if row.ruling == Ruling::Refused && (is_binding || !self.has_video(&row.subject)?) {
                    let kind = (row.reach, row.covers_earlier && row.is_admin && is_binding);
                    if kind != (Reach::Everywhere, false) {
                        self.blocks.insert(row.subject.clone(), kind);
                    }
                    self.reject(step, row.subject, row.at, &row.reason)?;
                }
            }
        }
        for measure in admins.since(&self.source, Timestamp::default()).into_iter().map(|one| one.measure) {
            let subject = match &measure.target {
                Target::Video(video) if !self.may_name(video)? => continue,
                Target::Person(_) => continue,
                Target::Node(node) if *node == self.deps.catalogue.me() => continue,
                Target::Node(_) => None,
                Target::Video(video) => Some(Subject::Video(video.clone())),
                Target::Creator { site, id } => Some(Subject::Creator { site: site.clone(), id: id.clone() }),
            };
            let own = admins.against(&measure.target).remove(&self.group).map(|own| own.measure);
            // A measure stops no download, and binds the members only where the admins govern.
            if let Some(subject) = subject {
                self.reject(Step::Fetch, subject, measure.at, &measure.reason)?;
            }
            if rules::adds_measure(&measure, own.as_ref()) {
                self.measures.insert(measure.target.clone(), measure);
            }
        }
        Ok(())
    }

    /// Whether a subject is a video that this group has.
    fn has_video(&self, subject: &Subject) -> Result<bool, StoreError> {
        let (Subject::Video(id), catalogue) = (subject, &self.deps.catalogue) else { return Ok(false) };
        catalogue
            .video(id)?
            .map_or(Ok(false), |video| catalogue.captures.has_in(&video, &self.group, &Batch::default()))
    }

    /// Whether this group rejects a video after the takeover, also without a rejection of its own.
    fn will_reject(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let subjects = self.deps.catalogue.approvals().subjects(&Batch::default(), &self.source, video)?;
        let own = self.own_rejections.iter().map(|(_, subject)| normalised(subject));
        let mut wide = own.filter(|subject| !matches!(subject, Subject::Video(_)));
        Ok(subjects.iter().any(|subject| {
            [Step::Fetch, Step::Show].iter().any(|step| self.rejected.contains(&(*step, subject.clone())))
        }) || wide.any(|subject| subjects.contains(&subject)))
    }

    fn add_video(&mut self, video: &VideoRow) -> Result<(), StoreError> {
        let catalogue = &self.deps.catalogue;
        if let Some((_, videos)) = self.followed.get_mut(&video.url) {
            *videos += 1;
        }
        let refusal = refusal(catalogue, &self.source, video)?;
        if refusal == Some(Refusal::Absent) {
            return Ok(());
        }
        let is_present = catalogue.captures.has_in(video, &self.group, &Batch::default())?;
        // A subscription would download what the mirror must not copy.
        if let Some(refusal) = refusal.filter(|_| !is_present)
            && !self.will_reject(video)?
        {
            let reason = if refusal == Refusal::Deleted { DELETED } else { NOT_SHOWN };
            self.reject(Step::Fetch, Subject::Video(video.id.clone()), Timestamp::default(), reason)?;
        }
        let selection = select_for_takeover(catalogue, self.mirror, video)?;
        if selection == Selection::Outside {
            return Ok(());
        }
        self.found.on_site += u64::from(is_on_site(video));
        if selection == Selection::Withheld {
            self.found.withheld += 1;
            return Ok(());
        }
        match selection {
            Selection::Needed(candidates) if is_present => self.count_versions(video, &candidates)?,
            _ => self.count(video, is_present)?,
        }
        if refusal.is_none() && objection(catalogue, &self.group, video)?.is_none() {
            self.add_exceptions(video, is_present)?;
        }
        Ok(())
    }

    /// Counts a video of which the group has only some versions.
    fn count_versions(&mut self, video: &VideoRow, candidates: &[Candidate]) -> Result<(), StoreError> {
        let mut versions = self.deps.catalogue.captures.versions(video)?;
        versions.retain(|version| candidates.iter().any(|one| version.has(&one.terms.copied)));
        self.found.to_copy.add(versions.iter().map(|version| version.bytes).fold(0, u64::saturating_add));
        Ok(())
    }

    fn count(&mut self, video: &VideoRow, is_present: bool) -> Result<(), StoreError> {
        let Deps { catalogue, fetch, .. } = self.deps;
        let versions = catalogue.captures.versions(video)?;
        let holder = if is_present { self.group } else { self.source };
        let Some(version) = versions.iter().find(|version| version.groups.contains(&holder)) else {
            return Ok(());
        };
        if is_present && !has_given_way(self.deps, &self.group, video)? {
            self.found.copied.add(version.bytes);
            return Ok(());
        }
        self.found.to_copy.add(version.bytes);
        let is_reachable = catalogue.holdings.is_stored(version)?
            || catalogue.reported_holders(version).iter().any(|node| fetch.is_connected(node));
        let will_be_copied = !is_present && is_reachable && !is_unwanted(self.deps, &video.id)?;
        self.copyable += u64::from(will_be_copied && is_on_site(video));
        Ok(())
    }

    /// Keeps a video that both groups allow from falling under the new rules, or under a decision about its creator or tags.
    fn add_exceptions(&mut self, video: &VideoRow, is_present: bool) -> Result<(), StoreError> {
        let catalogue = &self.deps.catalogue;
        let itself = Subject::Video(video.id.clone());
        let subjects = catalogue.approvals().subjects(&Batch::default(), &self.source, video)?;
        let new_rules = self.found.rules.as_ref().unwrap_or(&self.own_rules);
        for step in [Step::Fetch, Step::Show] {
            let is_rejected = |subject: &Subject| self.rejected.contains(&(step, normalised(subject)));
            let needs_approval = match step {
                Step::Fetch => !is_present && new_rules.approve != Approve::Never,
                // A new rule spares the captures that are older than it.
                Step::Show if is_present && self.own_rules.show == Approve::Never => continue,
                Step::Show => new_rules.show != self.own_rules.show,
            };
            if (needs_approval || subjects.iter().any(is_rejected))
                && !is_rejected(&itself)
                && catalogue.approvals().judged_at(&self.group, step, &itself, Role::Member)?.is_none()
            {
                self.approvals.push((step, itself.clone()));
            }
        }
        let creator =
            video.creator_id.clone().map(|id| Target::Creator { site: video.id.site().to_owned(), id });
        if creator.is_some_and(|creator| self.measures.contains_key(&creator))
            && catalogue.measures().of_video(video)?.is_none()
        {
            let mut latest = catalogue.measures().admins().against(&Target::Video(video.id.clone()));
            let lift = latest.remove(&self.source).filter(|_| !latest.contains_key(&self.group));
            self.found
                .measures
                .extend(lift.map(|one| one.measure).filter(|lift| lift.action == Action::Lift));
        }
        Ok(())
    }

    fn add_subscriptions(&mut self) -> Result<(), StoreError> {
        let Deps { catalogue, store, .. } = self.deps;
        let scopes = &self.mirror.start.scopes;
        let mut creator_links = Vec::new();
        for scope in scopes {
            if let Scope::Creator { site, id } = scope {
                let names = catalogue.creators.names(site, id)?;
                creator_links.extend(uploads_of(site, id, names.iter().filter_map(|row| row.url.as_deref())));
            }
        }
        let own = subscriptions::of_group(catalogue, &self.group)?;
        let own: BTreeSet<_> =
            own.iter().filter(|one| one.options.follow).map(|one| source_key(&one.url)).collect();
        // On a site whose links this program cannot read, only its video shows that a request is no subscription.
        self.followed.retain(|_, (_, videos)| *videos != 1);
        for (link, (subscription, _)) in std::mem::take(&mut self.followed) {
            let key = rows::taken_subscription_key(&self.group, &subscription_mark(&link));
            let is_done = match store.get(&TAKEN_SUBSCRIPTIONS, &key)? {
                Some(is_complete) => is_complete,
                None => own.contains(&source_key(&link)),
            };
            match rules::omission(&link, scopes, &creator_links) {
                _ if is_done => {}
                Some(omission) => self.found.omitted.push((link, omission)),
                None => self.found.subscriptions.push(subscription),
            }
        }
        Ok(())
    }

    fn finish(mut self) -> Takeover {
        let groups = self.deps.catalogue.groups();
        let has_outsider = groups.get(&self.group).is_some_and(|view| {
            let mut members = view.group.members.keys();
            members.any(|node| view.group.counts(node) && !groups.may_read(&self.source, node))
        });
        if has_outsider && !self.found.subscriptions.is_empty() {
            self.found.must_be_copied = self.copyable;
        }
        let approvals = self.approvals.into_iter().map(|subject| (subject, String::new()));
        self.found.verdicts = verdicts(Ruling::Approved, approvals);
        let mut alike = BTreeMap::<_, Vec<_>>::new();
        for (subject, kind) in self.blocks {
            if let Some(reason) = self.rejections.remove(&(Step::Fetch, subject.clone())) {
                alike.entry((kind, reason)).or_default().push(subject);
            }
        }
        for (((reach, covers_earlier), reason), subjects) in alike {
            self.found.blocks.push(GroupBlock { v: 1, subjects, reason, reach, covers_earlier });
        }
        self.found.verdicts.extend(verdicts(Ruling::Refused, self.rejections));
        self.found.measures.extend(self.measures.into_values());
        self.found
    }

    /// Adds a rejection, unless the group has it, or one of its admins has decided otherwise since `at`.
    fn reject(
        &mut self,
        step: Step,
        subject: Subject,
        at: Timestamp,
        reason: &str,
    ) -> Result<(), StoreError> {
        if let Subject::Video(video) = &subject
            && (video.site() == "upload" || !self.may_name(video)?)
        {
            return Ok(());
        }
        let is_overruled =
            self.deps.catalogue.approvals().judged_at(&self.group, step, &subject, Role::Admin)? > Some(at);
        let key = (step, subject);
        if !is_overruled && !self.own_rejections.contains(&key) {
            self.rejected.insert((step, normalised(&key.1)));
            self.rejections.entry(key).or_insert_with(|| reason.to_owned());
        }
        Ok(())
    }

    /// Whether the group may learn the ID of a video. That of an unlisted video in a private source is enough to watch it.
    fn may_name(&self, video: &VideoId) -> Result<bool, StoreError> {
        let Deps { catalogue, store, .. } = self.deps;
        if catalogue.groups().is_public(&self.source) {
            return Ok(true);
        }
        let Some(video) = catalogue.video(video)? else { return Ok(true) };
        for request in &video.requests {
            if requests::find(store, request)?.is_some_and(|(_, row)| {
                row.group == Some(self.source) && row.is_list() && requests::options_of(&row).follow
            }) {
                return Ok(true);
            }
        }
        catalogue.captures.has_in(&video, &self.group, &Batch::default())
    }
}

/// Packs subjects with their steps and reasons into few entries.
fn verdicts(ruling: Ruling, subjects: impl IntoIterator<Item = ((Step, Subject), String)>) -> Vec<Verdict> {
    let mut alike = BTreeMap::<_, Vec<_>>::new();
    for ((step, subject), reason) in subjects {
        alike.entry((step, reason)).or_default().push(subject);
    }
    let mut verdicts = Vec::new();
    for ((step, reason), subjects) in alike {
        for part in subjects.chunks(SUBJECTS_PER_ENTRY.get()) {
            verdicts.push(Verdict { v: 1, subjects: part.to_vec(), ruling, reason: reason.clone(), step });
        }
    }
    verdicts
}
