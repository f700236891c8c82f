//! The watch page, with the player, the video's details and its copies.

use askama::Template;

use crate::{
    Card, Deleted, Follow, Frame, GroupMark, HolderRow, Keep, ListChoice, Own, PlayList, StateView, Talk,
    Text, holders, talk::Piece, text, thumbnail, tr,
};

/// A description with more characters or lines is long.
const LONG_TEXT: usize = 280;
const LONG_LINES: usize = 4;

#[derive(Debug, Clone, Default)]
pub struct WatchPage {
    pub corrections: crate::WatchCorrections,
    /// The public archive that has the video.
    pub archive: Option<crate::ArchiveMark>,
    /// The safety state, unless the video is lost or not archived yet.
    pub safety: Option<StateView>,
    /// The explanation of a state that is not safe, and the button that helps.
    pub risk: Option<(String, Option<crate::Action>)>,
    /// The versions of a changed file on which the admin can act.
    pub versions: Vec<VersionNote>,
    /// Whether no version of the video has a copy.
    pub is_lost: bool,
    /// The parts that the site offers, but that the archive lacks.
    pub missing_parts: Option<MissingPartsNote>,
    /// The audience of the video.
    pub audience: crate::AudienceView,
    pub frame: Frame,
    /// The video's ID.
    pub id: String,
    pub href: String,
    pub title: String,
    pub state: StateView,
    pub reason: Option<String>,
    /// The raw text of a site or tool behind the reason.
    pub details: Option<String>,
    /// 0 to 1.
    pub progress: Option<f64>,
    pub doing: String,
    /// Whether only details and comments were archived.
    pub words_only: bool,
    /// Whether the original file is archived, but nothing that browsers play.
    pub is_unpackaged: bool,
    /// Whether its file waits for its import, and the viewer can move it to the front.
    pub awaits_import: bool,
    /// None while the video is not playable.
    pub player: Option<Player>,
    pub creator: Option<String>,
    pub creator_url: Option<String>,
    /// Whether the video is a stranger's copy.
    pub unverified: bool,
    pub donation: Option<crate::DonationNote>,
    /// The page in a web archive from which the video comes.
    pub web_archive: Option<String>,
    /// The page that looks for copies on other nodes.
    pub find: Option<String>,
    /// Length of the missing end, if the source is damaged: `2.6 s`.
    pub missing: Option<String>,
    /// Since when the video is no longer on the original site.
    pub gone: Option<String>,
    /// Link to the creator's page.
    pub creator_href: Option<String>,
    pub published: Option<String>,
    pub site: String,
    pub origin_url: Option<String>,
    pub description: String,
    pub tags: Vec<String>,
    pub renditions: Vec<RenditionRow>,
    pub holders: Vec<HolderRow>,
    /// The local data that can be deleted, or a note about its deletion.
    pub deleted: Deleted,
    /// A sentence about the copies that the group requires, and why this node does or does not have one.
    pub copy_reason: Option<String>,
    /// Whether this node keeps a copy. None if this node archived the video itself.
    pub keep: Option<Keep>,
    pub facts: Vec<Fact>,
    /// The changes on the original site, if there are any.
    pub history: Option<crate::HistoryView>,
    /// Whether this node can check the original site for changes.
    pub look: bool,
    /// Whether it can check the video in place of its author.
    pub stands_in: bool,
    pub downloads: Vec<Download>,
    pub related: Vec<Card>,
    pub share: Share,
    pub share_links: crate::ShareLinkMenu,
    /// Comments and votes.
    pub talk: Talk,
    /// The block or takedown of the video. Only moderators can see the video then.
    pub hidden: Option<Hidden>,
    /// Names of the groups on whose members a shared hide or takedown of this node applies.
    pub governed_groups: String,
    /// The groups that reject the video.
    pub block_notes: Vec<crate::BlockNote>,
    /// The name of each group in which the viewer can block the video, and the address of that form.
    pub block_forms: Vec<(String, String)>,
    /// Whether the viewer administers all groups of the video, so that a block on only this node adds nothing.
    pub administers_groups: bool,
    /// Why only moderators can see the video: it still needs approval.
    pub unseen: Option<String>,
    /// ID of the group in which this node can approve the video.
    pub approver: Option<String>,
    /// Whether it is one of the viewer's favourites.
    pub favourite: bool,
    /// The viewer's lists.
    pub lists: Vec<ListChoice>,
    /// The list that is playing.
    pub playing: Option<PlayList>,
    /// Whether the viewer chose another copy than the best one.
    pub other_copy: bool,
    /// Whether the viewer may correct the title, the date and the description.
    pub is_editable: bool,
    /// Whether no group would get the viewer's changes to the tags.
    pub retags_only_here: bool,
    pub is_adult: bool,
    /// Whether the viewer may mark the video as adult, or clear its mark.
    pub may_change_adult: bool,
    /// The effect of an adult mark on this node, as a sentence.
    pub adult_effect: String,
    /// Whether it is a personal video of this node that is not public. It has no dislikes and no reports.
    pub is_home_video: bool,
    /// Reasons for a report, with their texts.
    pub wrongs: Vec<(String, String)>,
    /// Groups of the video, without the node's own group.
    pub groups: Vec<GroupMark>,
    /// Videos that can play after this one, the best first.
    pub next: Vec<Card>,
    /// The data that the first frame needs.
    pub first: Option<First>,
    /// The viewer's own state of the video.
    pub own: Own,
    /// The button that follows the creator.
    pub follow: Option<Follow>,
    /// Address that downloads the video as one file.
    pub download: Option<String>,
}

/// A note about one version of a changed file, with its buttons.
#[derive(Debug, Clone, Default)]
pub struct VersionNote {
    pub is_warning: bool,
    pub lines: Vec<String>,
    /// The button that deletes the members' copies of an older version, and its question.
    pub take_back: Option<(crate::Action, String)>,
    pub actions: Vec<crate::Action>,
}

/// The first files for playback. Browsers load them at the same time as the player's script.
#[derive(Debug, Clone, Default)]
pub struct First {
    /// Addresses of the init segments.
    pub files: Vec<String>,
    /// Addresses of the first media segments. Empty if playback begins later in the video.
    pub segments: Vec<String>,
    /// Assumed connection speed in bits per second, at which the player chooses the same renditions.
    pub rate: u64,
}

#[derive(Debug, Clone, Default)]
pub struct Player {
    /// Address of the DASH description. It changes when more video qualities are ready.
    pub mpd: String,
    /// Whether the video is still being archived. The player then starts at the beginning and loads new parts as they are ready.
    pub live: bool,
    pub audio_only: bool,
    pub duration_s: f64,
    pub poster: Option<String>,
    pub tracks: Vec<Track>,
    pub chapters: Vec<Chapter>,
    /// Address of the archived danmaku.
    pub danmaku: Option<String>,
    pub many_danmaku: bool,
    /// Whether viewers can choose between audio tracks.
    pub several_sounds: bool,
    /// Address of the danmaku that users of Horahora wrote.
    pub user_danmaku: Option<String>,
    pub has_user_danmaku: bool,
    pub board: Option<StoryboardView>,
    /// Loudness in LUFS.
    pub lufs: Option<f64>,
    /// Address of the HLS playlist for another device, which has no session. None if this is the usual one.
    pub elsewhere: Option<String>,
}

/// Full addresses for sharing the video on other sites.
#[derive(Debug, Clone, Default)]
pub struct Share {
    pub url: String,
    pub poster: Option<String>,
    pub oembed: String,
    /// HTML that embeds the player in other pages.
    pub embed: String,
    pub preview: crate::VideoPreview,
}

#[derive(Debug, Clone, Default)]
pub struct Chapter {
    pub at_s: f64,
    pub title: String,
}

/// Preview images for the seek bar. Each file has a grid of images.
#[derive(Debug, Clone, Default)]
pub struct StoryboardView {
    /// Folder of the files, which are named `0.jpg` and so on.
    pub src: String,
    /// Size of one image in pixels.
    pub width: u32,
    pub height: u32,
    pub columns: u32,
    pub rows: u32,
    /// Time between two images.
    pub every_ms: u64,
    pub pictures: u32,
}

/// Subtitles, as WebVTT.
#[derive(Debug, Clone, Default)]
pub struct Track {
    pub src: String,
    pub lang: String,
    pub label: String,
}

#[derive(Debug, Clone, Default)]
pub struct RenditionRow {
    /// `720p, copied from the original`
    pub name: String,
    /// `H.264, 1.6 Mbit/s, 4 MB`
    pub detail: String,
    pub progress: Option<f64>,
    pub state: StateView,
}

#[derive(Debug, Clone, Default)]
pub struct Fact {
    pub label: String,
    pub value: String,
    pub href: Option<String>,
    pub mono: bool,
}

#[derive(Debug, Clone, Default)]
pub struct Download {
    pub label: String,
    pub href: String,
    pub detail: String,
}

/// The block or takedown of a video.
#[derive(Debug, Clone, Default)]
pub struct Hidden {
    /// `ada`
    pub by: String,
    pub reason: String,
    pub taken_down: bool,
}

/// The note about missing comments, subtitles or formats.
#[derive(Debug, Clone)]
pub struct MissingPartsNote {
    /// Each part with the cause.
    pub reasons: Vec<String>,
    /// The time of the next attempt, as a sentence.
    pub next: String,
    /// Messages of the tools and the site.
    pub details: Option<String>,
}

impl WatchPage {
    pub(crate) fn has_danmaku(&self) -> bool {
        self.player.as_ref().is_some_and(|player| player.danmaku.is_some() || player.user_danmaku.is_some())
    }

    /// Whether there are no danmaku yet, so that their panel only serves to write one.
    pub(crate) fn lacks_danmaku(&self) -> bool {
        self.player.as_ref().is_some_and(|player| player.danmaku.is_none() && !player.has_user_danmaku)
    }

    /// Height of the list of danmaku, which is filled later: `few`, `many`, or nothing if only users of this group can add some.
    pub(crate) fn danmaku_height(&self) -> &'static str {
        match &self.player {
            Some(Player { danmaku: Some(_), many_danmaku: true, .. }) => "many",
            Some(Player { danmaku: Some(_), .. }) => "few",
            _ => "",
        }
    }

    /// The subtitles, which are also the choices of the transcript.
    pub(crate) fn tracks(&self) -> &[Track] {
        match &self.player {
            Some(player) => &player.tracks,
            None => &[],
        }
    }

    /// Whether the page has a transcript or danmaku.
    pub(crate) fn has_timed_text(&self) -> bool {
        !self.tracks().is_empty() || self.has_danmaku_panel()
    }

    pub(crate) fn has_danmaku_panel(&self) -> bool {
        self.has_danmaku() && !(self.lacks_danmaku() && self.talk.danmaku_off)
    }

    pub(crate) fn has_other_videos(&self) -> bool {
        !self.related.is_empty() || self.playing.is_some()
    }

    /// Whether the column next to the player is empty.
    pub(crate) fn is_alone(&self) -> bool {
        !self.has_timed_text() && !self.has_other_videos()
    }

    /// Address of the download, or of the list of files.
    pub(crate) fn download(&self) -> &str {
        self.download.as_deref().unwrap_or("#files")
    }

    pub(crate) fn description_pieces(&self) -> Vec<Piece<'_>> {
        self.talk.pieces(&self.description)
    }

    /// Whether the page first shows only the beginning of the description.
    pub(crate) fn is_long(&self) -> bool {
        self.description.chars().count() > LONG_TEXT || self.description.lines().count() > LONG_LINES
    }

    /// Short description for search engines and link previews.
    pub(crate) fn in_short(&self) -> String {
        let text = if self.description.is_empty() { &self.title } else { &self.description };
        text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(160).collect()
    }

    pub(crate) fn audience_icon(&self) -> &'static str {
        if self.audience.is_public && !self.audience.is_restricted { "people" } else { "lock" }
    }

    pub(crate) fn vote_icon(&self, which: &str) -> &'static str {
        if which == "up" { "for" } else { "against" }
    }

    pub(crate) fn votes(&self, which: &str) -> u64 {
        if which == "up" { self.talk.up } else { self.talk.down }
    }

    pub(crate) fn vote_label(&self, which: &str) -> Text {
        tr(if which == "up" { "vote-up" } else { "vote-down" }).with("n", self.votes(which))
    }

    pub(crate) fn can_hide(&self) -> bool {
        self.frame.decides && self.hidden.is_none() && !self.administers_groups
    }

    pub(crate) fn can_remove(&self) -> bool {
        let can_delete = self.frame.logged_in && self.deleted.size.is_some();
        self.audience.withdrawal.is_some() || !self.block_forms.is_empty() || self.can_hide() || can_delete
    }

    pub(crate) fn copies(&self) -> String {
        if self.is_lost { tr("copies-lost").into() } else { holders::copies(&self.holders) }
    }

    /// Whether the video is still being archived, or this stopped before the end.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.state.class != "ok" && (!self.doing.is_empty() || self.progress.is_some())
    }

    pub(crate) fn origin(&self) -> Option<&str> {
        self.origin_url.as_deref().and_then(text::link)
    }

    pub(crate) fn creator_link(&self) -> Option<&str> {
        self.creator_url.as_deref().and_then(text::link)
    }

    /// Whether the video will become playable without any action.
    pub(crate) fn plays_soon(&self) -> bool {
        !matches!(self.state.class.as_str(), "bad" | "ok" | "warn")
            && !self.words_only
            && !self.is_unpackaged
            && self.deleted.here.is_none()
    }

    pub(crate) fn blank_title(&self) -> Text {
        tr(match self.state.class.as_str() {
            _ if self.words_only => "blank-words",
            _ if self.is_lost && self.deleted.here.is_none() => "blank-lost",
            _ if self.deleted.here.is_some() => "blank-nothing",
            _ if self.is_unpackaged && self.progress.is_some() => "blank-not-yet",
            _ if self.is_unpackaged => "blank-unplayable",
            "bad" => "blank-nothing",
            "warn" => "blank-not-yet",
            // The video is archived, but no connected node has a copy.
            "ok" => "blank-away",
            _ => "blank-archiving",
        })
    }
}

impl Fact {
    pub(crate) fn link(&self) -> Option<&str> {
        self.href.as_deref().and_then(text::link)
    }
}

impl Player {
    pub(crate) fn seconds(&self) -> String {
        format!("{:.3}", if self.duration_s.is_finite() { self.duration_s.max(0.0) } else { 0.0 })
    }

    /// Address of the HLS playlist for playback on another device. The usual one has the same folder as the DASH description.
    pub(crate) fn hls(&self) -> Option<String> {
        // Nothing is known about the codecs of that device.
        let query = |own: &str| {
            if own.is_empty() { "" } else { "?transcode=smaller&without=hvc1,vp09,av01,opus,flac" }
        };
        let default = || {
            self.mpd
                .split_once("manifest.mpd")
                .map(|(folder, own)| format!("{folder}playlist.m3u8{}", query(own)))
        };
        self.elsewhere.clone().or_else(default)
    }

    /// The thumbnail in the size of the player.
    pub(crate) fn image(&self) -> Option<String> {
        let poster = self.poster.as_ref()?;
        let largest = thumbnail::sources(poster)
            .and_then(|all| all.rsplit(", ").next()?.split(' ').next().map(str::to_owned));
        Some(largest.unwrap_or_else(|| poster.clone()))
    }

    /// The preview images as JSON for the player.
    pub(crate) fn board(&self) -> Option<String> {
        let StoryboardView { src, width, height, columns, rows, every_ms, pictures } = self.board.as_ref()?;
        Some(format!(
            r#"{{"src":"{src}","width":{width},"height":{height},"columns":{columns},"rows":{rows},"every_ms":{every_ms},"pictures":{pictures}}}"#
        ))
    }

    /// Position of a chapter's mark on a bar that is 1000 units wide.
    pub(crate) fn place(&self, chapter: &Chapter) -> String {
        format!("{:.1}", (chapter.at_s / self.duration_s.max(0.001) * 1000.0).clamp(0.0, 997.0))
    }

    /// The duration: `4:12`, or `1:02:03` for an hour or more.
    pub(crate) fn clock(&self) -> String {
        let all = if self.duration_s.is_finite() { self.duration_s.max(0.0) as u64 } else { 0 };
        let (hours, minutes, seconds) = (all / 3600, all / 60 % 60, all % 60);
        if hours > 0 {
            format!("{hours}:{minutes:02}:{seconds:02}")
        } else {
            format!("{minutes}:{seconds:02}")
        }
    }
}

#[derive(Template)]
#[template(path = "watch.html")]
struct Full<'a> {
    page: &'a WatchPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "watch_fragment.html")]
struct Live<'a> {
    page: &'a WatchPage,
}

#[derive(Template)]
#[template(path = "embed.html")]
struct Embed<'a> {
    page: &'a WatchPage,
}

/// The page with only the player, for embedding.
pub fn embed(page: &WatchPage) -> String {
    crate::render(&Embed { page })
}

pub fn watch(page: &WatchPage) -> String {
    crate::render(&Full { page, here: "" })
}

/// The part that is updated while the page is open. It does not include the player.
pub fn watch_live(page: &WatchPage) -> String {
    crate::render(&Live { page })
}
