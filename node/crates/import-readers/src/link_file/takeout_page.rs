//! Reads Takeout's history as a web page. A link to the video is followed by a link to its channel, the time, and details.

use horahora_protocol::{Timestamp, VideoId};
use horahora_sources::sites::of_link;
use horahora_system::{clock, read_text::TextStream};
use html5gum::Token;

use super::{
    FileError,
    tokens::each_token,
    watched::{AddEntry, HistoryEntry, HistoryNotes, Watched},
    written_time::{self, WrittenTime},
};

/// The class of the entries in all histories of Takeout, also in that of searches.
const ENTRY_CLASS: &str = "class=\"outer-cell mdl-cell";
/// Parts of "From Google Ads" in different languages, without the name of the company.
const ADVERTISEMENT: [&str; 24] = [
    " ads",
    "advert",
    "annon",
    "annunci",
    "anunci",
    "anúnci",
    "anzeigen",
    "hirdet",
    "iklan",
    "maino",
    "quảng cáo",
    "reclam",
    "reklam",
    "werbung",
    "διαφημ",
    "реклам",
    "إعلانات",
    "विज्ञापन",
    "โฆษณา",
    "广告",
    "広告",
    "廣告",
    "광고",
    "מודעות",
];
/// Maximum number of characters in that detail.
const MAX_DETAIL_CHARACTERS: usize = 60;

/// Whether a page that begins with this text is a history.
pub(super) fn is_history(start: &str) -> bool {
    if start.contains(ENTRY_CLASS) {
        return true;
    }
    let (mut bytes, mut notes, mut videos) = (start.as_bytes(), HistoryNotes::default(), 0);
    let mut count = |_| {
        videos += 1;
        Ok(())
    };
    let is_read =
        TextStream::new(&mut bytes).is_ok_and(|mut text| read(&mut text, &mut notes, &mut count).is_ok());
    is_read && videos + notes.advertisements > notes.unknown_dates
}

pub(super) fn read(
    text: &mut TextStream<'_>,
    notes: &mut HistoryNotes,
    add: &mut AddEntry<'_>,
) -> Result<(), FileError> {
    let mut page = Page {
        notes,
        add,
        in_link: false,
        is_comment: false,
        video: None,
        dated: None,
        latest: clock::now(),
    };
    each_token(text, |token, _| page.take(token))?;
    page.end_entry()
}

struct Page<'a, 'b> {
    notes: &'a mut HistoryNotes,
    add: &'a mut AddEntry<'b>,
    /// Titles can contain anything, also times.
    in_link: bool,
    /// Takeout's list of the user's comments has the same form.
    is_comment: bool,
    /// The video whose time has not been read yet.
    video: Option<VideoId>,
    /// The video whose details are being read.
    dated: Option<(VideoId, WrittenTime)>,
    latest: Timestamp,
}

impl Page<'_, '_> {
    fn take(&mut self, token: Token) -> Result<(), FileError> {
        match token {
            Token::StartTag(tag) if tag.name.as_slice() == b"a" => {
                self.in_link = true;
                let link = tag.attributes.get(b"href".as_slice()).map(|link| String::from_utf8_lossy(link));
                let link = link.unwrap_or_default();
                if let Some(video) = of_link(&link) {
                    self.end_entry()?;
                    self.is_comment |= link.contains("&lc=");
                    self.video = Some(video);
                }
            }
            Token::EndTag(tag) if tag.name.as_slice() == b"a" => self.in_link = false,
            Token::String(words) if !self.in_link => {
                let words = String::from_utf8_lossy(&words);
                if let Some(time) = written_time::read(&words) {
                    self.end_entry()?;
                    let is_view = !std::mem::take(&mut self.is_comment);
                    self.dated = self.video.take().filter(|_| is_view).map(|video| (video, time));
                } else if self.dated.take_if(|_| is_advertisement(&words)).is_some() {
                    self.notes.advertisements += 1;
                }
            }
            Token::Error(error) => self.notes.is_damaged |= error.value == html5gum::Error::EofInTag,
            _ => {}
        }
        Ok(())
    }

    fn end_entry(&mut self) -> Result<(), FileError> {
        let Some((video, time)) = self.dated.take() else { return Ok(()) };
        self.latest = match time {
            WrittenTime::At(at) => at,
            WrittenTime::UnknownDate => {
                self.notes.unknown_dates += 1;
                // The order of the page is kept: newest first.
                Timestamp(self.latest.0.saturating_sub(1))
            }
        };
        (self.add)(HistoryEntry::Watched(Watched::new(video, self.latest)))
    }
}

fn is_advertisement(words: &str) -> bool {
    words.contains("Google") && words.trim().chars().count() <= MAX_DETAIL_CHARACTERS && {
        let words = words.replace('\u{a0}', " ").to_lowercase();
        ADVERTISEMENT.iter().any(|part| words.contains(part))
    }
}
