//! Collects the files and details of a video for its download.

use std::path::{Path, PathBuf};

use horahora_media::one_file::{Contents, ImageSubtitles, Subtitles};
use horahora_net::fetch::Source;
use horahora_protocol::manifest::{Blob, Manifest, TextTrack};
use horahora_subtitles::{danmaku::is_ass, texts::styled::ass_of, track_names::embedded};
use tokio::io::AsyncWriteExt as _;

use super::write_failed;
use crate::{error::ApiError, format::date, services::media_files::MediaFiles};

/// Writes the files of one video into a folder.
pub(super) struct Collector<'a> {
    pub media: &'a MediaFiles,
    pub source: Source,
    pub folder: &'a Path,
}

impl Collector<'_> {
    /// Everything but the original files. `keeps_styles` adds the subtitles that only Matroska can store.
    pub(super) async fn contents<'m>(
        &self,
        manifest: &'m Manifest,
        keeps_styles: bool,
    ) -> Result<Contents<'m>, ApiError> {
        let mut contents = Contents {
            chapters: &manifest.chapters,
            duration_ms: manifest.meta.duration_ms,
            tags: tags(manifest),
            ..Contents::default()
        };
        let tracks = manifest.subtitles.as_slice();
        for (number, track) in tracks.iter().enumerate() {
            let name = |extension: &str| format!("{number}.{extension}");
            let lang = track.lang.clone();
            if track.format == "vtt" {
                let webvtt = self.copy(&track.file.chunks, &name("vtt")).await?;
                let ass = match ass_of(track, tracks).filter(|_| keeps_styles) {
                    Some(ass) => Some(self.copy(&ass.file.chunks, &name("ass")).await?),
                    None => None,
                };
                contents.subtitles.push(Subtitles {
                    webvtt,
                    lang,
                    is_embedded: embedded(track).is_some(),
                    ass,
                });
            } else if keeps_styles && track.format == "sup" {
                let file = self.copy(&track.file.chunks, &name("sup")).await?;
                contents.image_subtitles.push(ImageSubtitles::Pgs { file, lang });
            } else if let Some(images) = images_of(track, tracks).filter(|_| keeps_styles) {
                self.copy(&images.file.chunks, &name("sub")).await?;
                let index = self.copy(&track.file.chunks, &name("idx")).await?;
                contents.image_subtitles.push(ImageSubtitles::VobSub { index });
            }
        }
        if let Some(poster) = &manifest.poster {
            contents.cover = Some(self.copy(&poster.chunks, "cover.jpg").await?);
        }
        Ok(contents)
    }

    /// Writes blobs as a file, from other nodes if necessary.
    pub(super) async fn copy(&self, chunks: &[Blob], name: &str) -> Result<PathBuf, ApiError> {
        let path = self.folder.join(name);
        let mut out = tokio::fs::File::create(&path).await.map_err(write_failed)?;
        for chunk in chunks {
            let bytes = self.media.read_blob(*chunk, self.source).await?;
            out.write_all(&bytes).await.map_err(write_failed)?;
        }
        out.flush().await.map_err(write_failed)?;
        Ok(path)
    }
}

/// Whether a video has subtitle files that only Matroska can store.
pub(super) fn has_styles(manifest: &Manifest) -> bool {
    let is_styled = |format: &str| is_ass(format) || matches!(format, "sup" | "idx");
    manifest.subtitles.iter().any(|track| is_styled(&track.format))
}

/// The `.sub` file that belongs to the index of `VobSub` subtitles.
fn images_of<'a>(index: &TextTrack, tracks: &'a [TextTrack]) -> Option<&'a TextTrack> {
    let stem = |track: &TextTrack| Path::new(&track.file.name).with_extension("");
    tracks.iter().find(|track| index.format == "idx" && track.format == "sub" && stem(track) == stem(index))
}

fn tags(manifest: &Manifest) -> Vec<(&'static str, String)> {
    let meta = &manifest.meta;
    let creator = meta.creator.as_ref().map(|creator| creator.name.clone());
    let is_public = manifest.source_url.starts_with("http");
    let all = [
        ("title", Some(meta.title.clone())),
        ("artist", creator),
        ("date", meta.published_at.map(|at| date(at.0))),
        ("description", Some(meta.description.clone())),
        ("comment", is_public.then(|| horahora_system::secrets::hide(&manifest.source_url).into_owned())),
    ];
    all.into_iter()
        .filter_map(|(name, value)| Some((name, value.filter(|value| !value.is_empty())?)))
        .collect()
}
