//! Makes additional data for viewers: a storyboard, loudness values, and subtitles that browsers can read. If something
//! cannot be made, it is left out. The video plays without it.

use std::{collections::BTreeSet, path::Path};

use bytes::Bytes;
use horahora_media::{embedded_subtitles, loudness, storyboard};
use horahora_protocol::{
    Cid, Codec, limits,
    manifest::{Blob, File, Loudness, Manifest, MediaKind, Storyboard, TextTrack},
};
use horahora_storage::{
    blobs::journal::Journal,
    tables::{Failure, JobRow},
};
use horahora_subtitles::{
    danmaku,
    texts::{self, Subtitles},
};
use horahora_system::tools::Toolset;

use super::{Inner, disk, source_media::SourceMedia};

/// Name of this job. It is stored as one of the rendition jobs of a capture.
pub const EXTRAS: &str = "extras";
/// Language code of a text whose language is unknown. Source: ISO 639-2.
const UNKNOWN: &str = "und";

#[derive(Default)]
struct Extras {
    storyboard: Option<Storyboard>,
    loudness: Vec<(String, Loudness)>,
    texts: Texts,
}

/// Results for the text tracks of a video.
#[derive(Default)]
pub(super) struct Texts {
    /// WebVTT versions of subtitles that browsers cannot read.
    made: Vec<TextTrack>,
    /// Names of files that are wrongly labelled as WebVTT, and their real formats.
    formats: Vec<(String, &'static str)>,
    /// Names of subtitle files that contain danmaku.
    danmaku: Vec<String>,
}

impl Extras {
    fn add_to(self, manifest: &mut Manifest) {
        manifest.storyboard = self.storyboard.or(manifest.storyboard.take());
        for rendition in &mut manifest.renditions {
            let found = self.loudness.iter().find(|(id, _)| *id == rendition.id);
            rendition.loudness = found.map(|(_, loudness)| *loudness).or(rendition.loudness);
        }
        self.texts.add_to(manifest);
    }
}

impl Texts {
    pub(super) fn add_to(self, manifest: &mut Manifest) {
        for (name, format) in self.formats {
            let claims = |track: &&mut TextTrack| track.file.name == name && track.format == "vtt";
            manifest
                .subtitles
                .iter_mut()
                .filter(claims)
                .for_each(|track| format.clone_into(&mut track.format));
        }
        let is_danmaku = |track: &mut TextTrack| self.danmaku.contains(&track.file.name);
        let moved = manifest.subtitles.extract_if(.., is_danmaku);
        manifest.danmaku.extend(moved.map(|track| TextTrack { lang: "danmaku".to_owned(), ..track }));
        // New versions replace the ones from an earlier run. The numbers of the tracks are part of their addresses.
        for made in self.made {
            match manifest.subtitles.iter_mut().find(|known| known.file.name == made.file.name) {
                Some(known) => *known = made,
                None => manifest.subtitles.push(made),
            }
        }
    }
}

impl Inner {
    /// Makes the extras that a captured video lacks, and publishes the next revision of its manifest.
    pub(super) async fn extras(&self, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let (dir, journal) = self.open_folder(&capture)?;
        let text = job.key.text();
        let report = |done: f64, doing: &str| self.deps.live.progress(&text, done, doing);
        let mut manifest = self.last_manifest(&self.capture_row(&capture)?).await?;
        let mut made = Extras::default();
        if needs_original(&manifest) {
            made = self.extras_of_original(&manifest, &dir, &journal, &report).await?;
            // Subtitles may have been added meanwhile.
            manifest = self.last_manifest(&self.capture_row(&capture)?).await?;
        }
        report(0.9, "reads the subtitles");
        self.convert(&manifest.subtitles, &manifest, &mut made.texts, &journal).await?;
        report(0.95, "publishes");
        self.publish_changed(&capture, &journal, job, |manifest| made.add_to(manifest)).await
    }

    async fn extras_of_original(
        &self,
        manifest: &Manifest,
        dir: &Path,
        journal: &Journal,
        report: &(impl Fn(f64, &str) + Sync),
    ) -> Result<Extras, Failure> {
        let tools = self.deps.tools.ready().await;
        report(0.0, "reads the original");
        let files = self.restore_originals(dir, &manifest.original).await?;
        let info = self.read_json(manifest.info.as_ref()).await;
        let sources = SourceMedia::of_files(&tools, &files, &info, self.deps.av1).await?;
        report(0.1, "makes the preview pictures");
        let mut made =
            Extras { storyboard: self.storyboard(&tools, &sources, journal).await?, ..Extras::default() };
        report(0.5, "measures the loudness");
        for rung in sources.sounds() {
            let source = sources.encode_job(rung)?;
            if let Some(found) = loudness::measure(&tools, source.source, rung, sources.duration).await {
                made.loudness.push((rung.id.clone(), found));
            }
        }
        report(0.8, "reads the subtitles");
        if let Some((file, streams)) = sources.texts() {
            for (n, (lang, vtt)) in
                embedded_subtitles::extract(&tools, file, streams, dir).await.into_iter().enumerate()
            {
                let lang = lang.unwrap_or_else(|| UNKNOWN.to_owned());
                let name = format!("inside-{n}.{lang}.vtt");
                made.texts.made.push(self.keep_vtt(lang, name, vtt, journal).await?);
            }
        }
        Ok(made)
    }

    async fn storyboard(
        &self,
        tools: &Toolset,
        sources: &SourceMedia,
        journal: &Journal,
    ) -> Result<Option<Storyboard>, Failure> {
        let Some((file, video)) = sources.video_stream() else { return Ok(None) };
        let made = storyboard::sheets(tools, file, video, sources.timing(), sources.duration).await;
        let Some((layout, jpegs)) = made else { return Ok(None) };
        let mut sheets = Vec::new();
        for jpeg in jpegs {
            sheets.push(self.keep_blob(jpeg, journal).await?);
        }
        let storyboard::Layout { width, height, every_ms, pictures } = layout;
        let (columns, rows) = (storyboard::SIDE, storyboard::SIDE);
        Ok(Some(Storyboard { width, height, columns, rows, every_ms, pictures, sheets }))
    }

    /// Converts those subtitles to WebVTT that browsers cannot read and that have no converted track yet.
    pub(super) async fn convert(
        &self,
        originals: &[TextTrack],
        last: &Manifest,
        found: &mut Texts,
        journal: &Journal,
    ) -> Result<(), Failure> {
        // A converted text must not replace an original file with the same name.
        let mut taken: BTreeSet<String> = originals.iter().map(|track| track.file.name.clone()).collect();
        let video = last.renditions.iter().find(|rendition| rendition.kind == MediaKind::Video);
        let frame_rate = video.map(|video| video.frame_rate);
        for track in originals {
            let TextTrack { lang, format, file } = track;
            if file.bytes > texts::BYTES as u64 {
                tracing::warn!(
                    file = file.name,
                    "subtitle file cannot be displayed, because it is larger than {} MB",
                    texts::BYTES >> 20
                );
                found.formats.extend((format == "vtt").then(|| (file.name.clone(), "webvtt")));
                if self.begins_like_danmaku(file).await? {
                    found.danmaku.push(file.name.clone());
                }
                continue;
            }
            let (bytes, language) = (self.read_chunks(&file.chunks).await?, lang.clone());
            let read = move || {
                let read = texts::read_for(&bytes, Some(&language), frame_rate);
                let is_sami = matches!(read, Some(Subtitles::Converted { format: "smi", .. }));
                let languages =
                    if is_sami { texts::read_languages(&bytes, Some(&language)) } else { Vec::new() };
                (read, danmaku::is_danmaku(&bytes), languages)
            };
            let (read, is_danmaku, mut languages) = tokio::task::spawn_blocking(read).await.map_err(disk)?;
            let webvtt = match (read, is_danmaku) {
                (Some(Subtitles::Shown), _) => continue,
                (Some(Subtitles::Converted { format: real, webvtt }), false) => {
                    found.formats.extend((format == "vtt").then(|| (file.name.clone(), real)));
                    webvtt
                }
                (_, true) => {
                    found.danmaku.push(file.name.clone());
                    continue;
                }
                (None, false) => {
                    tracing::warn!(
                        file = file.name,
                        "subtitle file cannot be displayed, because it contains no lines with a time"
                    );
                    found.formats.extend((format == "vtt").then(|| (file.name.clone(), "txt")));
                    continue;
                }
            };
            if languages.is_empty() {
                languages.push((lang.clone(), webvtt));
            }
            for (number, (lang, webvtt)) in languages.into_iter().enumerate() {
                let source =
                    if number == 0 { file.name.clone() } else { texts::of_language(&file.name, &lang) };
                let [name, other] = texts::names(&source);
                let name = if taken.insert(name.clone()) { name } else { other };
                let made = self.keep_vtt(lang, name, webvtt.into_bytes(), journal).await?;
                // An earlier run or another node may have converted the track.
                let is_same = |known: &TextTrack| {
                    known.format == "vtt" && known.lang == made.lang && known.file.chunks == made.file.chunks
                };
                if !last.subtitles.iter().any(is_same) {
                    found.made.push(made);
                }
            }
        }
        Ok(())
    }

    async fn begins_like_danmaku(&self, file: &File) -> Result<bool, Failure> {
        let start = self.read_chunks(&file.chunks[..file.chunks.len().min(1)]).await?;
        tokio::task::spawn_blocking(move || danmaku::is_danmaku(&start)).await.map_err(disk)
    }

    async fn read_chunks(&self, chunks: &[Blob]) -> Result<Vec<u8>, Failure> {
        let mut bytes = Vec::new();
        for chunk in chunks {
            bytes.extend_from_slice(&self.deps.blobs.read_verified(chunk.cid).await.map_err(disk)?);
        }
        Ok(bytes)
    }

    async fn keep_vtt(
        &self,
        lang: String,
        name: String,
        vtt: Vec<u8>,
        journal: &Journal,
    ) -> Result<TextTrack, Failure> {
        let file = self.keep_bytes(&name, "text/vtt", vtt, journal).await?;
        Ok(TextTrack { lang, format: "vtt".to_owned(), file })
    }

    pub(super) async fn keep_bytes(
        &self,
        name: &str,
        media_type: &str,
        bytes: Vec<u8>,
        journal: &Journal,
    ) -> Result<File, Failure> {
        let mut chunks = Vec::new();
        for chunk in bytes.chunks(limits::CHUNK_BYTES) {
            chunks.push(self.keep_blob(chunk.to_vec(), journal).await?);
        }
        // Names can contain the language of an embedded track, which programs may have written in any way.
        let (name, media_type) = (name.replace(['/', '\\', '\0'], "_"), media_type.to_owned());
        Ok(File { name, media_type, bytes: bytes.len() as u64, chunks })
    }

    async fn keep_blob(&self, bytes: Vec<u8>, journal: &Journal) -> Result<Blob, Failure> {
        let size = bytes.len() as u64;
        let cid = self.deps.blobs.put(Codec::Raw, Bytes::from(bytes), Some(journal)).await.map_err(disk)?;
        Ok(Blob { cid, bytes: size })
    }
}

/// Whether something may be missing that is made from the original files. Reading them takes minutes for a long video.
fn needs_original(manifest: &Manifest) -> bool {
    let is_incomplete = manifest.renditions.iter().any(|rendition| match rendition.kind {
        MediaKind::Video => manifest.storyboard.is_none(),
        MediaKind::Audio => rendition.loudness.is_none(),
    });
    let may_have_subtitles = !manifest.subtitles.iter().any(|track| track.format == "vtt");
    !manifest.original.is_empty() && (is_incomplete || may_have_subtitles)
}
