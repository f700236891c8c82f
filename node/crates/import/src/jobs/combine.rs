//! Shares danmaku, subtitles and metadata between the copies of a video. Only one copy is shown, and an old download often has
//! comments that a better copy lacks.

use std::{collections::BTreeSet, sync::Arc};

use horahora_archive::jobs::{
    Deps,
    for_imports::{
        DETAILS, Publisher, Texts, WorkFolders, convert_subtitles, last_manifest, local_io, read_json,
        rename, store_file, video_row,
    },
};
use horahora_ledger::groups::Visibility;
use horahora_protocol::{
    Cid, VideoId,
    group::GroupId,
    manifest::{Manifest, Meta, TextTrack},
};
use horahora_storage::tables::{Failure, JobKey, JobRow};
use horahora_subtitles::replies::with_earlier;
use horahora_system::clock;
use serde_json::Value;

use super::additions::replace_info;
use crate::shared::Shared;

/// Gives each copy of a video what only the others have.
#[derive(Debug)]
pub(super) struct Combiner {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    publisher: Arc<Publisher>,
}

impl Combiner {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, publisher, .. } = shared.clone();
        Self { deps: deps.clone(), folders, publisher }
    }

    /// Publishes each capture of this node again with what only the other captures of the video have. The import of a copy
    /// does not depend on the result.
    pub(super) async fn combine_copies(&self, video: &VideoId) {
        if let Err(failure) = self.combine(video).await {
            tracing::warn!(%video, "could not combine the details of a video's copies: {failure}");
        }
    }

    async fn combine(&self, video: &VideoId) -> Result<(), Failure> {
        let mut all: Vec<(Cid, Vec<GroupId>, Manifest)> = Vec::new();
        for (capture, row) in
            self.deps.catalogue.captures.without_replaced(&video_row(&self.deps.store, video)?)?
        {
            if row.by.is_none() && !self.deps.catalogue.captures.is_made_for_others(&capture)? {
                all.push((capture, row.groups.clone(), last_manifest(&self.deps.blobs, &row).await?));
            }
        }
        for (capture, groups, known) in &all {
            // Subtitles and comments of a private copy must not reach further than that copy.
            let may_give = |from: &[GroupId]| {
                self.deps.catalogue.groups().visibility(from) == Visibility::Public
                    || (!groups.is_empty() && groups.iter().all(|group| from.contains(group)))
            };
            let others = all.iter().filter(|(other, from, _)| other != capture && may_give(from));
            let others: Vec<_> = others.map(|(_, _, other)| other).collect();
            let mut complete = known.clone();
            let subtitles = fill(&mut complete, &others);
            let comments = self.comments_of(&complete, &others).await;
            if complete == *known && comments.is_none() {
                continue;
            }
            let (dir, journal) = self.folders.open(capture)?;
            let mut info = None;
            if let Some(json) = comments {
                let path = dir.join("media.info.json");
                std::fs::write(&path, json.to_string()).map_err(local_io)?;
                info = Some(store_file(&self.deps.blobs, &path, &journal).await?);
            }
            let mut made = Texts::default();
            convert_subtitles(&self.deps.blobs, &subtitles, &complete, &mut made, &journal).await?;
            let key = JobKey::Rendition { capture: *capture, rung: DETAILS.to_owned() };
            let (url, title) = (known.source_url.clone(), complete.meta.title.clone());
            let job = JobRow::queued(key, Some(video.clone()), url, title, clock::now());
            let change = |manifest: &mut Manifest| {
                fill(manifest, &others);
                if let Some(file) = info {
                    replace_info(manifest, file);
                }
                made.add_to(manifest);
            };
            self.publisher.publish_changed(capture, &journal, &job, change).await?;
            self.folders.close(&job);
        }
        Ok(())
    }

    /// Returns the info.json of a copy with the comments of all copies, if it lacks some of them.
    async fn comments_of(&self, copy: &Manifest, others: &[&Manifest]) -> Option<Value> {
        let mut infos = vec![read_json(&self.deps.blobs, copy.last_info()).await];
        for other in others {
            infos.push(read_json(&self.deps.blobs, other.last_info()).await);
        }
        let comments = with_earlier(&infos).filter(|_| infos[0].is_object())?;
        let mut info = infos.swap_remove(0);
        info["comments"] = comments;
        Some(info)
    }
}

/// Adds to a manifest what it lacks and other copies of the video have. Returns the new subtitles.
fn fill(manifest: &mut Manifest, others: &[&Manifest]) -> Vec<TextTrack> {
    let mut subtitles = Vec::new();
    for other in others {
        if !has_details(&manifest.meta) && has_details(&other.meta) {
            manifest.meta = Meta { duration_ms: manifest.meta.duration_ms, ..other.meta.clone() };
            manifest.info = other.last_info().cloned().or(manifest.info.take());
        }
        if manifest.chapters.is_empty() {
            let is_inside = |at_ms: u64| at_ms < manifest.meta.duration_ms;
            manifest.chapters =
                other.chapters.iter().filter(|chapter| is_inside(chapter.at_ms)).cloned().collect();
        }
        if manifest.thumbnail.is_none() && other.thumbnail.is_some() {
            manifest.thumbnail.clone_from(&other.thumbnail);
            manifest.poster = other.poster.clone().or(manifest.poster.take());
        }
        for (_, track) in other.all_danmaku() {
            if !manifest.all_danmaku().any(|(_, known)| known.file.chunks == track.file.chunks) {
                manifest.danmaku.push(track.clone());
            }
        }
        // Two copies in the same language mostly differ only in their format.
        let known: BTreeSet<_> = manifest.subtitles.iter().map(|track| track.lang.clone()).collect();
        let mut new: Vec<_> =
            other.subtitles.iter().filter(|track| !known.contains(&track.lang)).cloned().collect();
        rename(&mut new, &manifest.subtitles);
        manifest.subtitles.extend(new.iter().cloned());
        subtitles.extend(new);
    }
    subtitles
}

/// Whether the metadata comes from a site and not only from a file name.
fn has_details(meta: &Meta) -> bool {
    meta.creator.is_some() || meta.published_at.is_some() || !meta.description.is_empty()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Codec, Timestamp,
        manifest::{Blob, Creator, File},
    };

    use super::*;

    fn file(name: &str, content: &str) -> File {
        let blob = Blob { cid: Cid::of(Codec::Raw, content.as_bytes()), bytes: content.len() as u64 };
        File { name: name.to_owned(), media_type: String::new(), bytes: blob.bytes, chunks: vec![blob] }
    }

    fn track(lang: &str, format: &str, content: &str) -> TextTrack {
        TextTrack {
            lang: lang.to_owned(),
            format: format.to_owned(),
            file: file(&format!("{lang}.{format}"), content),
        }
    }

    fn manifest(title: &str) -> Manifest {
        Manifest {
            fetched_at: Timestamp(1),
            meta: Meta { title: title.to_owned(), duration_ms: 5_000, ..Meta::default() },
            ..Manifest::new(Cid::of(Codec::Raw, title.as_bytes()), "niconico:sm9".parse().unwrap())
        }
    }

    #[test]
    fn a_copy_gets_what_only_others_have() {
        let mut old = manifest("新・豪血寺一族");
        old.meta.creator = Some(Creator { name: "中の".to_owned(), id: None, url: None });
        old.info = Some(file("a.info.json", "{}"));
        old.thumbnail = Some(file("a.jpg", "image"));
        old.danmaku = vec![track("comments", "json", "2010")];
        old.subtitles =
            vec![track("ja", "srt", "old"), track("en", "srt", "en"), track("en", "vtt", "webvtt")];
        let mut new = manifest("sm9");
        new.danmaku = vec![track("danmaku", "xml", "2020")];
        new.subtitles = vec![track("ja", "vtt", "new")];
        let added = fill(&mut new, &[&old]);
        assert_eq!(added, old.subtitles[1..]);
        assert_eq!((&new.meta, &new.info, &new.thumbnail), (&old.meta, &old.info, &old.thumbnail));
        assert_eq!(
            (new.danmaku.len(), new.subtitles.len(), &new.subtitles[0].file),
            (2, 3, &file("ja.vtt", "new"))
        );
        // Nothing is added twice, and the other copy gets the newer comments.
        let before = new.clone();
        assert!(fill(&mut new, &[&old]).is_empty() && new == before);
        assert!(fill(&mut old, &[&new]).is_empty() && old.danmaku.len() == 2);
        assert_eq!(old.meta, new.meta);
    }
}
