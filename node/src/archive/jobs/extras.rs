//! Makes additional data for viewers: a storyboard, loudness values, and subtitles that browsers can read. If something
//! cannot be made, it is left out. The video plays without it.

use std::collections::BTreeSet;

use bytes::Bytes;
use horahora_protocol::{
    Cid, Codec,
    manifest::{Blob, File, Loudness, Manifest, MediaKind, Storyboard, TextTrack},
};

use super::{Inner, disk, source_media::SourceMedia};
use crate::{
    media::{
        danmaku, loudness, storyboard,
        texts::{self, Subtitles},
    },
    storage::{
        blobs::journal::Journal,
        tables::{CaptureRow, Failure, JobRow},
    },
    system::tools::Toolset,
};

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
        // New versions replace the ones from an earlier run.
        let made_again = |known: &TextTrack| self.made.iter().any(|text| text.file.name == known.file.name);
        manifest.subtitles.retain(|known| !made_again(known));
        manifest.subtitles.extend(self.made);
    }
}

impl Inner {
    /// Makes the extras of a captured video and publishes the next revision of its manifest.
    pub(super) async fn extras(&self, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let tools = self.deps.tools.ready().await;
        let (dir, journal) = self.open_folder(&capture)?;
        let text = job.key.text();
        let report = |done: f64, doing: &str| self.deps.live.progress(&text, done, doing);
        report(0.0, "reads the original");
        let row = self.capture_row(&capture)?;
        let manifest = self.last_manifest(&row).await?;
        let files = self.restore_originals(&dir, &manifest.original).await?;
        let sources = SourceMedia::of_files(&tools, &files, self.deps.av1).await?;
        report(0.1, "makes the preview pictures");
        let mut made =
            Extras { storyboard: self.storyboard(&tools, &sources, &journal).await?, ..Extras::default() };
        report(0.5, "measures the loudness");
        for rung in sources.sounds() {
            let source = sources.encode_job(rung)?;
            if let Some(found) = loudness::measure(&tools, source.source, rung, sources.duration).await {
                made.loudness.push((rung.id.clone(), found));
            }
        }
        report(0.8, "reads the subtitles");
        if let Some((file, streams)) = sources.texts() {
            for (n, (lang, vtt)) in texts::extract(&tools, file, streams, &dir).await.into_iter().enumerate()
            {
                let lang = lang.unwrap_or_else(|| UNKNOWN.to_owned());
                let name = format!("inside-{n}.{lang}.vtt");
                made.texts.made.push(self.keep_vtt(lang, name, vtt, &journal).await?);
            }
        }
        // The first revision contains only the site's own texts. Later ones also contain converted texts.
        let first = CaptureRow { revisions: row.revisions.iter().take(1).copied().collect(), ..row };
        let originals = self
            .last_manifest(&first)
            .await
            .map_or_else(|_| manifest.subtitles.clone(), |first| first.subtitles);
        self.convert(&originals, &manifest, &mut made.texts, &journal).await?;
        report(0.95, "publishes");
        self.publish_changed(&capture, &journal, job, |manifest| made.add_to(manifest)).await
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

    /// Converts those of the site's own subtitles to WebVTT that browsers cannot read.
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
            let (bytes, language) = (self.read_text_file(file).await?, lang.clone());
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
                // In a mirrored capture, the originals already include the texts that the first node converted.
                let is_same =
                    |known: &TextTrack| known.format == "vtt" && known.file.chunks == made.file.chunks;
                if !last.subtitles.iter().any(is_same) {
                    found.made.push(made);
                }
            }
        }
        Ok(())
    }

    /// Reads the start of a text file. Only very large files are longer.
    async fn read_text_file(&self, file: &File) -> Result<Vec<u8>, Failure> {
        let mut bytes = Vec::new();
        for chunk in &file.chunks {
            if bytes.len() >= texts::BYTES {
                break;
            }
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
        let blob = self.keep_blob(bytes, journal).await?;
        // Names can contain the language of an embedded track, which programs may have written in any way.
        let (name, media_type) = (name.replace(['/', '\\', '\0'], "_"), media_type.to_owned());
        Ok(File { name, media_type, bytes: blob.bytes, chunks: vec![blob] })
    }

    async fn keep_blob(&self, bytes: Vec<u8>, journal: &Journal) -> Result<Blob, Failure> {
        let size = bytes.len() as u64;
        let cid = self.deps.blobs.put(Codec::Raw, Bytes::from(bytes), Some(journal)).await.map_err(disk)?;
        Ok(Blob { cid, bytes: size })
    }
}
