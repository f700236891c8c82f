//! The parts of a video besides its media: which ones to download, and the result for each.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_protocol::{
    limits,
    missing::{MissingPart, Part},
};
use horahora_storage::tables::{Code, Failure};
use horahora_system::secrets;
use serde::Deserialize;

use crate::{
    Fetched, TrackFile,
    anthology::{Anthology, PartChoice},
};

/// The most liked comments: 2,000 in all, with 200 replies, and 10 per thread. Videos with millions of comments would take days.
const TOP_COMMENTS: &str = "youtube:max_comments=2000,all,200,10;comment_sort=top";
const NEWEST_COMMENTS: &str = "youtube:max_comments=200,all,20,10;comment_sort=new";
/// An imported info.json can contain anything, and the system limits the length of an argument.
const MAX_PROGRESS_BYTES: usize = 8_192;

/// Selects the parts of a download. The default is all of them.
#[derive(Debug, Clone, Default)]
pub struct PartOptions {
    /// Parts that are not needed, in one language or in all.
    pub skipped: Vec<(Part, Option<String>)>,
    /// Whether to leave slow parts to a later download, because the video waits for them.
    pub is_quick: bool,
    /// Whether a thumbnail is archived, so that only the site's best one is of interest.
    pub has_thumbnail: bool,
    /// Unix time up to which the comments are archived, so that only newer ones are of interest.
    pub comments_until: Option<u64>,
    /// Unix time up to which the danmaku are archived, so that older ones need no requests.
    pub danmaku_until: Option<u64>,
    /// The driver's record of an interrupted download of older danmaku, as JSON.
    pub danmaku_progress: Option<String>,
    /// The version of the rules by which the driver has found `danmaku_until`.
    pub danmaku_reader: Option<u64>,
    /// Selects the film if the site has several under one link. The default is the one in the link, or else the first.
    pub choice: Option<Arc<PartChoice>>,
}

impl PartOptions {
    pub(crate) const QUICK: Self = Self {
        skipped: Vec::new(),
        is_quick: true,
        has_thumbnail: false,
        comments_until: None,
        danmaku_until: None,
        danmaku_progress: None,
        danmaku_reader: None,
        choice: None,
    };

    /// Only the details.
    pub(crate) fn none() -> Self {
        let all =
            [Part::Thumbnail, Part::Subtitles, Part::Captions, Part::Danmaku, Part::Comments, Part::Chat];
        Self { skipped: all.map(|part| (part, None)).into(), ..Self::QUICK }
    }

    /// Whether a part is not downloaded in any language.
    #[must_use]
    pub fn skips(&self, part: Part) -> bool {
        self.skipped.contains(&(part, None))
    }

    /// The driver's own options. The chat counts as comments.
    pub(super) fn driver_args(&self, wants_comments: bool) -> Vec<OsString> {
        let chat = (!wants_comments).then_some((Part::Chat, None));
        let mut args: Vec<OsString> = Vec::new();
        for (part, language) in self.skipped.iter().chain(&chat) {
            let suffix = language.as_ref().map(|language| format!(":{language}")).unwrap_or_default();
            args.extend(["--skip-part".into(), format!("{}{suffix}", part.name()).replace('\0', "").into()]);
        }
        args.extend(self.is_quick.then(|| "--hurry".into()));
        args.extend(self.has_thumbnail.then(|| "--best-thumbnail".into()));
        if let Some(time) = self.comments_until {
            args.extend(["--comments-until".into(), time.to_string().into()]);
        }
        if let Some(time) = self.danmaku_until {
            args.extend(["--danmaku-until".into(), time.to_string().into()]);
        }
        if let Some(version) = self.danmaku_reader {
            args.extend(["--danmaku-reader".into(), version.to_string().into()]);
        }
        if let Some(json) = self.danmaku_progress.as_ref().filter(|json| json.len() <= MAX_PROGRESS_BYTES) {
            args.extend(["--danmaku-progress", json.as_str()].map(OsString::from));
        }
        args
    }

    /// The cid and the id of the film to download.
    pub(super) fn choose(&self, anthology: &Anthology) -> Option<(u64, String)> {
        if let Some(choice) = &self.choice {
            return choice.choose(anthology);
        }
        let linked = anthology.parts.iter().find(|part| Some(part.cid) == anthology.linked);
        linked.or(anthology.parts.first()).map(|part| (part.cid, part.id.clone()))
    }

    pub(super) fn comment_limits(&self) -> &'static str {
        if self.comments_until.is_some() { NEWEST_COMMENTS } else { TOP_COMMENTS }
    }
}

/// The state of a part, as the driver reports it.
#[derive(Debug, Deserialize)]
pub(super) struct ReportedPart {
    part: Part,
    language: Option<String>,
    /// Language, format and name of each file.
    #[serde(default)]
    files: Vec<(String, String, PathBuf)>,
    kind: Option<Code>,
    #[serde(default)]
    pub details: String,
}

impl ReportedPart {
    pub(super) fn to_missing(&self) -> MissingPart {
        let (language, code) = (self.language.as_deref().map(published), self.kind.map(Code::name));
        MissingPart { part: self.part, language, code, details: published(&self.details) }
    }

    /// Adds the result of an attempt to a download in `dir`.
    pub(super) fn add_to(self, fetched: &mut Fetched, dir: &Path) {
        let result = self.to_missing();
        // Bilibili's danmaku are two tracks, each with a result of its own.
        let pending =
            fetched.missing.iter().position(|known| known.code.is_none() && known.is_same_part(&result));
        pending.into_iter().for_each(|index| _ = fetched.missing.remove(index));
        fetched.missing.extend(result.code.is_some().then_some(result));
        for (lang, format, file) in self.files {
            match self.part {
                Part::Thumbnail => fetched.thumbnail = Some(dir.join(file)),
                _ => fetched.text_tracks.push(TrackFile { lang, format, path: dir.join(file) }),
            }
        }
    }
}

/// Whether the site has limited the requests for danmaku. These are many, and an account that goes on with them can be blocked.
pub(crate) fn limits_danmaku(missing: &[MissingPart]) -> bool {
    missing.iter().any(|part| part.part == Part::Danmaku && part.code == Some(Code::RateLimited.name()))
}

/// Gives the parts without a result the failure that ended the download.
pub(super) fn fail_pending(missing: &mut [MissingPart], failure: &Failure) {
    for part in missing.iter_mut().filter(|part| part.code.is_none()) {
        part.code = Some(failure.code.name());
    }
}

/// Makes a text fit for a feed entry.
fn published(text: &str) -> String {
    let text = secrets::hide(text);
    text[..text.floor_char_boundary(limits::NAME_BYTES)].to_owned()
}
