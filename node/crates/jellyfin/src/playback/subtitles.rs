//! Subtitles and danmaku in the formats that apps request.

use axum::{extract::Path, http::HeaderMap, response::Response};
use horahora_subtitles::{
    danmaku::{Comment, Place, Size, Whole},
    texts::{
        Cue,
        output::{self, Format},
        styled,
    },
};
use horahora_user_actions::services::visibility::Viewer;
use horahora_web_services::{
    Service,
    apps::query::Params,
    error::ApiError,
    media::{
        conversion::{Conversion, Converted, Converter},
        danmaku::MergedDanmaku,
        files,
    },
    services::{
        comments::{self, Comments, Danmaku},
        media_files::MediaFiles,
        videos::Videos,
    },
};

use crate::{
    access::{Access, AccessChecks},
    playback::{
        Film, danmaku, film, hls,
        streams::{Text, pictures, texts},
    },
    types::TICKS_PER_MS,
};

horahora_web_services::services! {
    /// Reads and converts subtitles and danmaku.
    pub(super) struct SubtitleFiles {
        checks: AccessChecks,
        comments: Service<Comments>,
        converter: Converter,
        media: Service<MediaFiles>,
        videos: Service<Videos>,
    }
}

/// The part of the subtitles that an app requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Part {
    from_ms: u64,
    until_ms: u64,
    /// Whether times count from the start of the video, not of the part.
    keeps_times: bool,
}

impl Part {
    fn read(params: &Params, start: Option<u64>) -> Self {
        let ms = |name: &str| params.number::<u64>(name).map(|ticks| ticks / TICKS_PER_MS);
        Self {
            from_ms: ms("startPositionTicks").or(start.map(|ticks| ticks / TICKS_PER_MS)).unwrap_or_default(),
            until_ms: ms("endPositionTicks").filter(|until| *until > 0).unwrap_or(u64::MAX),
            keeps_times: params.flag("copyTimestamps") == Some(true),
        }
    }

    fn is_all(self) -> bool {
        self.from_ms == 0 && self.until_ms == u64::MAX
    }

    /// Milliseconds to subtract from all times.
    fn shift(self) -> u64 {
        if self.keeps_times { 0 } else { self.from_ms }
    }

    fn of_cues(self, mut cues: Vec<Cue>) -> Vec<Cue> {
        cues.retain(|cue| cue.end > Some(self.from_ms) && cue.start < self.until_ms);
        for cue in &mut cues {
            cue.start = cue.start.saturating_sub(self.shift());
            cue.end = cue.end.map(|end| end.saturating_sub(self.shift()));
        }
        cues
    }

    fn of_comments(self, mut comments: Vec<Comment>) -> Vec<Comment> {
        comments.retain(|comment| (self.from_ms..self.until_ms).contains(&comment.t_ms));
        for comment in &mut comments {
            comment.t_ms -= self.shift();
        }
        comments
    }
}

/// `GET /Videos/{id}/{source}/Subtitles/{index}/{start}/Stream.{format}`
pub(super) async fn file_from(
    subtitles: SubtitleFiles,
    Path((id, source, index, start, name)): Path<(String, String, u32, u64, String)>,
    params: Params,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let part = Part::read(&params, Some(start));
    text(subtitles, (id, source, index, name), part, (params, headers)).await
}

/// `GET /Videos/{id}/{source}/Subtitles/{index}/Stream.{format}`, or `subtitles.m3u8` for HLS
pub(super) async fn file(
    subtitles: SubtitleFiles,
    Path(path): Path<(String, String, u32, String)>,
    params: Params,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let part = Part::read(&params, None);
    text(subtitles, path, part, (params, headers)).await
}

async fn text(
    subtitles: SubtitleFiles,
    (id, source, index, name): (String, String, u32, String),
    part: Part,
    (params, headers): (Params, HeaderMap),
) -> Result<Response, ApiError> {
    let params = params.with_default("tag", source);
    let (access, row) = Access::to_play(&subtitles.checks, &headers, &params, &id).await?;
    let (viewer, pass) = (access.viewer, access.query());
    let unknown = || ApiError::not_found("unknown-file", "The video does not have this subtitle track.");
    let film = film(&subtitles.videos, viewer, row).await?.ok_or_else(unknown)?;
    if name == "subtitles.m3u8" {
        return Ok(hls::subtitle_playlist(film.manifest.meta.duration_ms, &pass));
    }
    let track = texts(&film.manifest, true).into_iter().find(|(known, _)| *known == index);
    let (_, track) = track.ok_or_else(unknown)?;
    let format = name
        .rsplit_once('.')
        .and_then(|(_, format)| Format::named(format))
        .ok_or_else(|| ApiError::bad("unknown-form", "Subtitles are available as vtt, srt, ass and js."))?;
    let converted = match track {
        Text::Subtitles(number) if format == Format::Vtt && part.is_all() => {
            let path = Path((film.cid.to_string(), number));
            return files::subtitles(subtitles.media, path, headers).await;
        }
        Text::Subtitles(number) => {
            let (tracks, options) = (&film.manifest.subtitles, format!("subtitles {format:?} {part:?}"));
            let ass =
                styled::ass_of(&tracks[number], tracks).filter(|_| format == Format::Ass && part.is_all());
            let files = std::iter::once(&tracks[number]).chain(ass).map(|track| &track.file).collect();
            let lang = tracks[number].lang.clone();
            let convert = move |contents: Vec<Vec<u8>>| {
                let converted =
                    || format.write(&part.of_cues(output::read(&String::from_utf8_lossy(&contents[0]))));
                Ok(contents
                    .get(1)
                    .and_then(|ass| styled::read(ass, &lang))
                    .unwrap_or_else(converted)
                    .into_bytes())
            };
            Conversion { cid: film.cid, manifest: &film.manifest, files, options }
                .run(&subtitles.converter, convert)
                .await?
        }
        Text::Danmaku => {
            converted_danmaku(&subtitles.comments, &subtitles.converter, viewer, &film, format, part).await?
        }
    };
    Ok(converted.into_response(format.media_type()))
}

/// The danmaku that the web player shows: the archived ones, and those of users.
async fn converted_danmaku(
    comments: &Comments,
    converter: &Converter,
    viewer: Viewer,
    video: &Film,
    format: Format,
    part: Part,
) -> Result<Converted, ApiError> {
    let posted: Vec<_> = comments.danmaku_for_players(viewer, &video.row)?.into_iter().map(comment).collect();
    let size = pictures(&video.manifest).next().map_or((0, 0), |best| (best.width, best.height));
    let merged = MergedDanmaku::new(video.cid, &video.manifest);
    // The comments of users depend on the viewer, so they are part of the key.
    let options = format!("danmaku {} {format:?} {part:?} {size:?} {posted:?}", merged.conversion.key());
    let archived = merged.json(converter).await?;
    let convert = move |_| {
        let archived = archived.into_bytes().map_err(ApiError::ours)?;
        let mut all = serde_json::from_slice::<Whole>(&archived).map_err(ApiError::ours)?.comments;
        all.extend(posted);
        all.sort_by_key(|comment| comment.t_ms);
        let comments = part.of_comments(all);
        let text = match format {
            Format::Ass => danmaku::ass(&comments, size),
            _ => format.write(&danmaku::cues(&comments)),
        };
        Ok(text.into_bytes())
    };
    Conversion { cid: video.cid, manifest: &video.manifest, files: Vec::new(), options }
        .run(converter, convert)
        .await
}

/// A comment of a user in the form of the archived ones.
fn comment(danmaku: Danmaku) -> Comment {
    Comment {
        t_ms: danmaku.t_ms,
        text: danmaku.text,
        colour: danmaku.colour,
        place: match danmaku.place {
            comments::Place::Scroll => Place::Scroll,
            comments::Place::Top => Place::Top,
            comments::Place::Bottom => Place::Bottom,
        },
        size: Size::Medium,
        user: danmaku.user,
        sent_at: Some(danmaku.sent_at),
        commands: None,
        owner: false,
        is_script: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn apps_can_request_a_part() {
        let cue = |start, end| Cue::new(start, Some(end), "a".to_owned());
        let part = |query: &str, start| Part::read(&Params::read(Some(query)), start);
        assert!(part("", None).is_all() && part("endPositionTicks=0", Some(0)).is_all());
        let cues = || vec![cue(0, 900), cue(500, 1_500), cue(2_000, 3_000)];
        assert_eq!(part("", Some(10_000_000)).of_cues(cues()), [cue(0, 500), cue(1_000, 2_000)]);
        let later = part("StartPositionTicks=10000000&EndPositionTicks=20000000&CopyTimestamps=true", None);
        assert_eq!(later.of_cues(cues()), [cue(500, 1_500)]);
    }
}
