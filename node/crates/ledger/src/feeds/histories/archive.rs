//! Everything that a node computes from a group's entries, as lines that can be compared.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    VideoId,
    approval::{Ruling, Step, Subject},
    entry::Body,
    moderation::Target,
    request::RequestStatus,
};
use horahora_storage::tables::{CAPTURES, JOBS, JobKey, POSTS, REQUESTS, TALLIES};

use super::{
    curation,
    steps::{FORGED, Writers},
    world::{OLD_MEMBER, WRITERS, World},
};
use crate::{
    adult_marks,
    apply::requests,
    catalogue::Catalogue,
    group_mirrors, group_viewers,
    groups::{feed_of, place},
    objections::objection,
    stored_entries::StoredEntry,
    subscriptions,
};

/// Followers have neither rows of requests nor jobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reader {
    Member,
    Follower,
}

#[derive(Debug, Default)]
pub(super) struct Archive(BTreeMap<String, String>);

impl Archive {
    pub(super) async fn of(world: &World, node: usize, writers: &Writers, reader: Reader) -> Self {
        world.refresh(node).await;
        let (catalogue, group) = (&world.node(node).catalogue, &world.group);
        let (mut archive, withheld) = (Self::default(), withheld_subjects(world, writers));
        let is_open = |video: &VideoId| !withheld.contains(&Subject::Video(video.clone()));
        for (key, row) in catalogue.store.readable(&CAPTURES).unwrap() {
            if row.groups.contains(group) {
                archive.add(format!("capture {:?} of {}", &key[32..], row.video), row.revisions.last());
            }
        }
        for step in [Step::Fetch, Step::Show] {
            for row in catalogue.approvals().standing(group, step, usize::MAX).unwrap() {
                if !withheld.contains(&row.subject) {
                    archive.add(
                        format!("{step:?} verdict on {:?}", row.subject),
                        (row.ruling, row.by, row.reason, row.reach, row.covers_earlier),
                    );
                }
            }
        }
        let are_tags_open = withheld.iter().all(|subject| matches!(subject, Subject::Video(_)));
        for video in world.videos() {
            let measure = catalogue.measures().admins().against(&Target::Video(video.clone())).remove(group);
            archive.add(format!("measure against {video}"), measure);
            archive.add(format!("adult mark of {video}"), adult_marks::is_marked(catalogue, &video).unwrap());
            if is_open(&video) {
                archive.add_video(world, catalogue, &video, are_tags_open);
            }
        }
        for one in subscriptions::of_group(catalogue, group).unwrap() {
            let taken = Vec::from_iter(one.taken.iter().filter(|video| is_open(video)));
            archive.add(format!("subscription {}", one.url), (one.status, one.options, one.filters, taken));
        }
        archive.add("mirrors".to_owned(), group_mirrors::active(catalogue, group).unwrap());
        archive.add("viewers".to_owned(), group_viewers::of(&catalogue.store, group).unwrap().group);
        archive.0.extend(curation::lines(world, catalogue, &is_open));
        if reader == Reader::Member {
            archive.add_requests(world, catalogue, &is_open, are_tags_open);
        }
        archive
    }

    pub(super) fn equals(&self, expected: &Self, place: &str) -> Result<(), String> {
        let differs = |name: &&String| self.0.get(*name) != expected.0.get(*name);
        self.0.keys().chain(expected.0.keys()).find(differs).map_or(Ok(()), |name| {
            Err(format!(
                "{name} is {:?} {place}, but {:?} on the old member",
                self.0.get(name),
                expected.0.get(name)
            ))
        })
    }

    pub(super) fn leave_out_measures(&mut self) {
        self.0.retain(|name, _| !name.starts_with("measure against") && !name.starts_with("objection to"));
    }

    pub(super) fn has_nothing_forged(&self) -> Result<(), String> {
        let forged = self.0.keys().find(|name| name.contains(FORGED));
        forged.map_or(Ok(()), |name| Err(format!("a node that has left has added {name}")))
    }

    fn add(&mut self, name: String, value: impl std::fmt::Debug) {
        self.0.insert(name, format!("{value:?}"));
    }

    fn add_video(&mut self, world: &World, catalogue: &Catalogue, id: &VideoId, are_tags_open: bool) {
        let (store, group) = (&catalogue.store, &world.group);
        let approvals =
            [Step::Fetch, Step::Show].map(|step| catalogue.approvals().approvals(group, step, id).unwrap());
        self.add(format!("approvals of {id}"), approvals);
        let mut tally = store.get(&TALLIES, id.as_str().as_bytes()).unwrap().unwrap_or_default();
        tally.views.sort_unstable();
        self.add(format!("counts of {id}"), tally);
        for (_, post) in store.scan(&POSTS, id.as_str().as_bytes(), None, usize::MAX).unwrap() {
            self.add(format!("comment {} on {id}", post.id), post.gone);
        }
        if let Some(video) = catalogue.video(id).unwrap().filter(|video| video.manifest.is_some()) {
            self.add(
                format!("details of {id}"),
                (video.manifest, &video.title, &video.tags, video.gone.is_some()),
            );
            self.add(format!("rating of {id}"), crate::ratings::of_video(store, id).unwrap());
            if are_tags_open {
                let exclusion = video.exclusion(group).map(|one| (&one.hold.reason, one.rejected_since));
                self.add(
                    format!("objection to {id}"),
                    (exclusion, objection(catalogue, group, &video).unwrap()),
                );
            }
        }
    }

    fn add_requests(
        &mut self,
        world: &World,
        catalogue: &Catalogue,
        is_open: &dyn Fn(&VideoId) -> bool,
        are_tags_open: bool,
    ) {
        let store = &catalogue.store;
        // After concurrent requests for one source, the ID of its row differs between members.
        for request in
            subscriptions::of_group(catalogue, &world.group).unwrap().iter().flat_map(|one| &one.requests)
        {
            let position = crate::list_positions::of(store, &world.group, &request.id).unwrap();
            self.add(format!("position of {}", request.id), position);
        }
        let rows = store.readable(&REQUESTS).unwrap().into_iter().map(|(_, row)| row);
        for row in rows.filter(|row| row.group == Some(world.group) && row.stand != RequestStatus::Removed) {
            let requesters: BTreeSet<_> = row.by.iter().chain(&row.subscribers).collect();
            let name = format!("request {}", row.url);
            let is_double = self.0.contains_key(&name);
            let count = crate::list_counts::of(store, &world.group, &row.id).unwrap();
            self.add(format!("count of {}", row.url), count);
            self.add(name, (row.stand, requests::options_of(&row), &row.filters, requesters, is_double));
            for (_, id) in requests::videos_of(store, &row.id, None, usize::MAX).unwrap() {
                let video = catalogue.video(&id).unwrap();
                let Some(video) = video.filter(|video| is_open(&id) && video.requests.contains(&row.id))
                else {
                    continue;
                };
                let job = store.get(&JOBS, JobKey::Capture { video: id.clone() }.text().as_bytes()).unwrap();
                let download = job
                    .filter(|_| {
                        video.manifest.is_none() && are_tags_open && !is_requested_privately(world, &id)
                    })
                    .map(|job| (job.state, job.code));
                self.add(format!("{id} in request {}", row.url), (download, video.gone.is_some()));
            }
        }
    }
}

/// A withdrawn request continues on its writer's node, where it also decides about the downloads of its videos.
fn is_requested_privately(world: &World, id: &VideoId) -> bool {
    (0..WRITERS).map(|node| &world.node(node).catalogue).any(|catalogue| {
        let all = catalogue.video(id).unwrap().into_iter().flat_map(|video| video.requests);
        all.filter_map(|request| requests::find(&catalogue.store, &request).unwrap()).any(|(_, row)| {
            row.group == Some(catalogue.groups.local()) && row.stand != RequestStatus::Removed
        })
    })
}

/// The subjects about which later nodes cannot know everything: videos that were withdrawn, and the other subjects of their entries
/// if the author has lost the role with which it would have to repeat them.
fn withheld_subjects(world: &World, writers: &Writers) -> BTreeSet<Subject> {
    let view = world.view(OLD_MEMBER).unwrap();
    let mut withheld = BTreeSet::new();
    for (author, videos) in &writers.withdrawn {
        withheld.extend(videos.iter().cloned().map(Subject::Video));
        let own = world.stored(*author).into_iter().filter(|(feed, _)| feed.node == world.node(*author).me());
        let entries: Vec<_> = own
            .flat_map(|(_, entries)| entries)
            .filter_map(|blocks| StoredEntry::decode(&blocks, |_| true))
            .collect();
        let role =
            |stored: &StoredEntry| view.group.role_at(&place(&feed_of(&stored.entry), stored.entry.seq));
        for (index, stored) in entries.iter().enumerate() {
            let subjects: Vec<_> = match &stored.body {
                Body::Verdict(verdict) if verdict.ruling == Ruling::Approved => verdict.subjects.clone(),
                Body::Listing(listing) => {
                    listing.items.iter().map(|item| Subject::Video(item.video.clone())).collect()
                }
                Body::Tags(tags) => tags.videos.iter().cloned().map(Subject::Video).collect(),
                Body::Views(views) => {
                    views.videos.iter().map(|(video, _)| Subject::Video(video.clone())).collect()
                }
                _ => continue,
            };
            let has_lost_role = entries[index..].iter().any(|later| role(later) < role(stored));
            if has_lost_role && videos.iter().any(|video| subjects.contains(&Subject::Video(video.clone()))) {
                withheld.extend(subjects);
            }
        }
    }
    withheld
}
