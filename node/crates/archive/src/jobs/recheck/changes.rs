//! Compares what a site offers now with a capture. A later response only adds: whatever it lacks stays as it is.

use std::path::PathBuf;

use horahora_ledger::missing_parts::is_about_length;
use horahora_media::source::NO_AUDIO;
use horahora_protocol::{
    manifest::{Chapter, Manifest, Meta, TextTrack},
    missing::{MissingPart, Part},
};
use horahora_sources::{
    CreatorProfile, Fetched, PartOptions, TrackFile, add_details, is_placeholder, read_info,
};
use horahora_storage::tables::{Code, DonationTag};
use horahora_subtitles::replies::with_earlier;
use serde_json::Value;

use crate::jobs::{files::DANMAKU, later_files::has_content};

/// Lengths that differ by less than this count as equal, because programs measure them differently.
const SAME_MS: u64 = 2_000;
/// Number of archived comments from which a check reads only the newest ones. Reading all again would take minutes.
const MANY_COMMENTS: usize = 1_000;
/// The field of info.json in which the driver records up to which time it has read all danmaku.
const DANMAKU_UNTIL: &str = "danmaku_until";
/// The field in which it records how far it got with the older danmaku, if it was interrupted.
const DANMAKU_PROGRESS: &str = "danmaku_progress";
/// The field with the version of the rules by which it has found that time. It does not trust those of an older version.
const DANMAKU_READER: &str = "danmaku_reader";

/// A capture, as a check finds it.
pub(super) struct Archived {
    pub(super) manifest: Manifest,
    /// The latest info.json.
    pub(super) info: Value,
    pub(super) missing: Vec<MissingPart>,
}

/// The site's response to a check.
pub(super) struct Offered {
    pub(super) fetched: Fetched,
    pub(super) info: Value,
    meta: Meta,
    chapters: Vec<Chapter>,
}

/// The news in a response.
pub(super) struct Changes {
    pub(super) meta: Meta,
    pub(super) chapters: Vec<Chapter>,
    /// The new info.json with all comments, if it has new details or comments, or belongs to new danmaku.
    pub(super) info: Option<Value>,
    pub(super) thumbnail: Option<PathBuf>,
    pub(super) text_tracks: Vec<TrackFile>,
}

impl Archived {
    /// Selects the parts to download. A retry leaves out those that are not missing.
    pub(super) fn wanted_parts(&self, is_retry: bool) -> PartOptions {
        let part_of = |track: &TextTrack| {
            if track.file.name.contains("-orig.") { Part::Captions } else { Part::Subtitles }
        };
        let tracks = self.manifest.subtitles.iter();
        let mut skipped: Vec<_> = tracks.map(|track| (part_of(track), Some(track.lang.clone()))).collect();
        let (chat, danmaku): (Vec<_>, Vec<_>) =
            self.manifest.all_danmaku().partition(|(_, track)| track.lang == "live_chat");
        let is_done = |part: Part| is_retry && !self.can_gain(part);
        let skips = [
            (Part::Thumbnail, is_done(Part::Thumbnail)),
            (Part::Comments, is_done(Part::Comments)),
            // Bilibili names its danmaku only in the list of subtitles, which may have failed.
            (Part::Danmaku, is_done(Part::Danmaku) && !danmaku.is_empty()),
            // A replay does not change.
            (Part::Chat, is_done(Part::Chat) || !chat.is_empty()),
        ];
        skipped.extend(skips.into_iter().filter(|(_, skips)| *skips).map(|(part, _)| (part, None)));
        let comments: &[Value] = self.info["comments"].as_array().map(Vec::as_slice).unwrap_or_default();
        let newest = comments.iter().filter_map(|comment| comment["timestamp"].as_u64()).max();
        let has_older = comments.len() >= MANY_COMMENTS && !self.can_gain(Part::Comments);
        PartOptions {
            skipped,
            is_quick: false,
            has_thumbnail: self.manifest.thumbnail.is_some(),
            comments_until: has_older.then_some(newest.unwrap_or(0)),
            danmaku_until: self.info[DANMAKU_UNTIL].as_u64().filter(|_| !danmaku.is_empty()),
            danmaku_progress: self
                .info
                .get(DANMAKU_PROGRESS)
                .filter(|_| !danmaku.is_empty())
                .map(Value::to_string),
            danmaku_reader: self.info[DANMAKU_READER].as_u64(),
            choice: None,
        }
    }

    /// Whether the response has no real details. It then proves nothing, not even that the video exists.
    pub(super) fn is_placeholder(&self, offered: &Offered) -> bool {
        // A bare file has no details of its own. Those in the manifest come from its feed.
        let video = &self.manifest.video;
        video.site() != "generic" && is_placeholder(&offered.meta, &self.manifest.meta, video.site_id())
    }

    pub(super) fn changes(&self, offered: &Offered) -> std::io::Result<Changes> {
        let Self { manifest, .. } = self;
        let mut meta = manifest.meta.clone();
        let mut new = offered.meta.clone();
        if offered.info["direct"] == true {
            // The name and the date of a bare file say less than its feed did.
            (new.title, new.published_at) = (String::new(), None);
        }
        add_details(&mut meta, new);
        let is_within = |chapter: &&Chapter| meta.duration_ms == 0 || chapter.at_ms < meta.duration_ms;
        let chapters: Vec<_> = offered.chapters.iter().filter(is_within).cloned().collect();
        let chapters = if chapters.is_empty() { manifest.chapters.clone() } else { chapters };
        let mut text_tracks = Vec::new();
        let mut has_danmaku = false;
        for file in &offered.fetched.text_tracks {
            // Danmaku that a site offers as subtitles are stored under another name.
            let subtitles = manifest.subtitles.iter().filter(|track| track.lang == file.lang);
            let known = manifest.all_danmaku().map(|(_, track)| track).chain(subtitles);
            if !has_content(known.map(|track| &track.file), &file.path)? {
                has_danmaku |= DANMAKU.contains(&file.lang.as_str());
                text_tracks.push(file.clone());
            }
        }
        let thumbnail = match &offered.fetched.thumbnail {
            Some(path) if !has_content(&manifest.thumbnail, path)? => Some(path.clone()),
            _ => None,
        };
        let mut infos = [self.info.clone(), offered.info.clone()];
        let has_comments = with_earlier(&infos).is_some();
        infos.reverse();
        let all_comments = with_earlier(&infos);
        let [mut info, _] = infos;
        if let (Some(comments), Some(fields)) = (all_comments, info.as_object_mut()) {
            fields.insert("comments".to_owned(), comments);
        }
        let [earlier, profile] = [&self.info, &offered.info].map(|info| &info[CreatorProfile::FIELD]);
        if let Some(fields) = info.as_object_mut().filter(|_| profile.is_null() && !earlier.is_null()) {
            fields.insert(CreatorProfile::FIELD.to_owned(), earlier.clone());
        }
        // Without the new version, each check would read all older danmaku again.
        let has_new_reader = offered.info[DANMAKU_READER].as_u64() > self.info[DANMAKU_READER].as_u64();
        let is_new = has_comments
            || has_new_reader
            || (!profile.is_null() && profile != earlier)
            || has_danmaku
            || chapters != manifest.chapters
            || has_new_details(&manifest.meta, &meta);
        Ok(Changes {
            meta,
            chapters,
            info: (is_new && info.is_object()).then_some(info),
            thumbnail,
            text_tracks,
        })
    }

    /// The parts that are missing after a check that downloaded `wanted`.
    pub(super) fn still_missing(&self, wanted: &PartOptions, offered: &Offered) -> Vec<MissingPart> {
        let matters = |part: &&MissingPart| match part.part {
            // The archive may have what the site withholds today.
            Part::Formats => self.lacks(Part::Formats),
            Part::Thumbnail => self.manifest.thumbnail.is_none(),
            _ => true,
        };
        let mut missing: Vec<_> = offered.fetched.missing.iter().filter(matters).cloned().collect();
        for part in &self.missing {
            let has_arrived = |language: &String| {
                offered.fetched.text_tracks.iter().any(|file| file.lang == *language)
                    || self.manifest.subtitles.iter().any(|track| track.lang == *language)
            };
            // Checks read no media and only the newest danmaku and comments, so they do not notice these gaps.
            if is_over_limit(part) || is_audio(part) || is_about_length(part) {
                // Only the first entry for a part is saved, and a temporary failure must not replace this one.
                missing.insert(0, part.clone());
            } else if wanted.skips(part.part) {
                missing.push(part.clone());
            } else if part.language.as_ref().is_some_and(|language| !has_arrived(language))
                && !missing.iter().any(|known| known.is_same_part(part))
            {
                missing.push(MissingPart {
                    code: Some(Code::Gone.name()),
                    details: String::new(),
                    ..part.clone()
                });
            }
        }
        missing
    }

    /// Whether the site offers a better version. This is a higher resolution, a different length, the original instead of a
    /// substitute, or a video where only details were archived. `self.info` must be that of the download.
    pub(super) fn is_surpassed_by(&self, offered: &Offered) -> bool {
        let manifest = &self.manifest;
        let then = &self.info;
        let now = &offered.info;
        if manifest.original.is_empty()
            || (offered.has_media() && DonationTag::read(&manifest.tools).is_some())
        {
            return true;
        }
        let short_side = |info: &Value| Some(info["width"].as_u64()?.min(info["height"].as_u64()?));
        // The renditions are often smaller than the original, but imported files may have no metadata.
        let made = manifest.renditions.iter().map(|made| u64::from(made.width.min(made.height))).max();
        let is_taller =
            short_side(now).zip(short_side(then).or(made)).is_some_and(|(now, then)| now > then + 8);
        // The details of a short download have the length that arrived.
        let announced_s = then["duration"].as_f64().filter(|_| self.missing.iter().any(is_about_length));
        let before = announced_s.map_or(manifest.meta.duration_ms, |seconds| (seconds * 1000.0) as u64);
        let length = offered.meta.duration_ms;
        // Two lengths from the site are comparable, so even a short cut in a long video counts.
        let is_from_site = then["duration"]
            .as_f64()
            .is_some_and(|seconds| ((seconds * 1000.0) as u64).abs_diff(before) <= 1);
        let tolerance_ms = if is_from_site { SAME_MS } else { SAME_MS.max(before / 100) };
        let is_cut = length > 0 && before > 0 && length.abs_diff(before) > tolerance_ms;
        let has = |info: &Value, field: &str, text: &str| {
            info[field].as_str().is_some_and(|value| value.contains(text))
        };
        let was_upscaled = has(then, "format_note", "AI-upscaled") && !has(now, "format_note", "AI-upscaled");
        let was_dubbed = has(now, "format_note", " original")
            && then["language"].is_string()
            && then["language"] != now["language"];
        let withholds = offered.fetched.missing.iter().any(|part| part.part == Part::Formats);
        let was_withheld = self.lacks(Part::Formats) && !withholds && then["format_id"] != now["format_id"];
        let may_have_audio = self.missing.iter().any(is_audio)
            && offered.has_media()
            && ["format_id", "filesize"].into_iter().any(|field| then[field] != now[field]);
        is_taller || is_cut || was_upscaled || was_dubbed || was_withheld || may_have_audio
    }

    /// Whether another attempt may add to a part.
    fn can_gain(&self, part: Part) -> bool {
        self.missing.iter().any(|missing| missing.part == part && !is_over_limit(missing))
    }

    fn lacks(&self, part: Part) -> bool {
        self.missing.iter().any(|missing| missing.part == part)
    }
}

impl Offered {
    pub(super) fn read(fetched: Fetched) -> Self {
        let json = fetched.info.as_ref().and_then(|path| std::fs::read(path).ok()).unwrap_or_default();
        let (meta, chapters) = read_info(&json);
        Self { fetched, info: serde_json::from_slice(&json).unwrap_or_default(), meta, chapters }
    }

    /// Whether the site offers the video itself. Some sites still have the details of a deleted video.
    pub(super) fn has_media(&self) -> bool {
        self.info["format_id"].is_string()
    }
}

fn is_audio(part: &MissingPart) -> bool {
    part.code.as_deref() == Some(NO_AUDIO)
}

fn is_over_limit(part: &MissingPart) -> bool {
    part.code == Some(Code::TooLarge.name())
}

/// Whether any visible details changed.
fn has_new_details(before: &Meta, now: &Meta) -> bool {
    let name = |meta: &Meta| meta.creator.as_ref().map(|creator| creator.name.clone());
    before.title != now.title
        || before.description != now.description
        || before.tags != now.tags
        || name(before) != name(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_of_visible_details_count() {
        let meta = Meta { title: "a".to_owned(), duration_ms: 5_000, ..Meta::default() };
        assert!(!has_new_details(&meta, &Meta { duration_ms: 5_001, ..meta.clone() }));
        assert!(has_new_details(&meta, &Meta { title: "b".to_owned(), ..meta.clone() }));
        assert!(has_new_details(&meta, &Meta { tags: vec!["x".to_owned()], ..meta.clone() }));
    }

    #[test]
    fn a_check_does_not_forget_missing_audio() {
        let code = Some(NO_AUDIO.to_owned());
        let archived = Archived {
            manifest: Manifest::new(
                horahora_protocol::codec::block(&"capture").0,
                "niconico:sm9".parse().unwrap(),
            ),
            info: Value::Null,
            missing: vec![MissingPart { part: Part::Formats, language: None, code, details: String::new() }],
        };
        let offered = Offered::read(Fetched::default());
        assert!(archived.still_missing(&archived.wanted_parts(true), &offered).iter().any(is_audio));
    }
}
