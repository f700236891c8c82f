//! The rules for captures of a file that has changed, as functions of plain facts.

use horahora_protocol::{Cid, NodeId, Timestamp, VideoId};
use horahora_storage::tables::{ManifestSummary, VersionTag};

/// One capture of a video.
#[derive(Debug, Clone)]
pub struct Link {
    pub capture: Cid,
    pub author: NodeId,
    pub tag: VersionTag,
    pub fetched_at: Timestamp,
    is_playable: bool,
    is_disputed: bool,
    original: Vec<Cid>,
}

impl Link {
    pub(super) fn new(capture: Cid, author: NodeId, is_disputed: bool, summary: &ManifestSummary) -> Self {
        Self {
            capture,
            author,
            tag: summary.version.unwrap_or(VersionTag::of_first(capture)),
            fetched_at: summary.fetched_at,
            is_playable: summary.summary.bit_rate.is_some(),
            is_disputed,
            original: summary.original.clone(),
        }
    }

    /// Whether the capture was made from a changed file.
    #[must_use]
    pub fn is_change(&self) -> bool {
        self.tag.number > 1
    }
}

/// The captures of one video.
#[derive(Debug, Clone)]
pub struct Lineage {
    /// Whether the video is a file without a site. The video of a site stays what the site offered.
    is_file: bool,
    pub links: Vec<Link>,
}

impl Lineage {
    pub(super) fn new(video: &VideoId, links: Vec<Link>) -> Self {
        Self { is_file: video.site() == "upload", links }
    }

    #[must_use]
    pub fn link(&self, capture: &Cid) -> Option<&Link> {
        self.links.iter().find(|link| link.capture == *capture)
    }

    /// Whether a later version by the same author has taken the place of a capture.
    #[must_use]
    pub fn is_replaced(&self, capture: &Cid) -> bool {
        self.link(capture).is_some_and(|old| self.links.iter().any(|new| self.replaces(new, old)))
    }

    /// Whether a replaced capture may be another video than all later versions. If no copy of such a capture is left, the latest
    /// one with the same video and audio that has a copy is in doubt too.
    pub(super) fn is_in_doubt(
        &self,
        old: &Link,
        is_confirmed: impl Fn(&Link) -> bool,
        has_copy: impl Fn(&Link) -> bool,
    ) -> bool {
        let (equal, edited): (Vec<_>, Vec<_>) = self
            .links
            .iter()
            .filter(|new| self.follows(new, old))
            .partition(|new| new.tag.edit == old.tag.edit);
        let is_gone = |new: &&Link| self.is_replaced(&new.capture) && !has_copy(new);
        self.is_replaced(&old.capture)
            && !edited.into_iter().any(is_confirmed)
            && (equal.is_empty() || (equal.iter().all(is_gone) && has_copy(old)))
    }

    /// Whether `new` was made from the file of `old`, after it had changed.
    #[must_use]
    pub fn follows(&self, new: &Link, old: &Link) -> bool {
        new.author == old.author
            && new.tag.number > old.tag.number
            && (self.is_file || new.tag.first == old.tag.first)
    }

    /// Whether the node `me` may choose a capture. Changing a file gives no member an advantage over an earlier author.
    pub(super) fn may_show(&self, link: &Link, me: &NodeId) -> bool {
        if self.is_replaced(&link.capture) {
            return false;
        }
        if !self.is_file || link.author == *me {
            return true;
        }
        let mut own = self.links.iter().filter(|other| other.author == *me);
        if !link.is_change() {
            return !own.any(Link::is_change);
        }
        let first = self.links.iter().min_by_key(|other| (other.fetched_at, other.author));
        own.next().is_none() && first.is_some_and(|first| first.author == link.author)
    }

    fn replaces(&self, new: &Link, old: &Link) -> bool {
        // A lost version that came back from another node has no tag.
        let is_recovered =
            !old.is_change() && old.original == new.original && old.fetched_at >= new.fetched_at;
        self.follows(new, old)
            && !is_recovered
            && !new.is_disputed
            && (new.is_playable || !old.is_playable)
            && (self.is_file || new.tag.edit == old.tag.edit)
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    fn node(name: u8) -> NodeId {
        NodeKey::from_secret(&[name; 32]).node_id()
    }

    fn cid(name: &str) -> Cid {
        Cid::of(Codec::Raw, name.as_bytes())
    }

    /// Each word is a capture, the oldest first: its author, its number, the number of its last edit, and its content.
    /// The content `x` does not play.
    fn select(video: &str, captures: &str, matches: impl Fn(&Lineage, &Link) -> bool) -> String {
        let words: Vec<_> = captures.split(' ').collect();
        let link = |(word, time): (&&str, u64)| {
            let &[author, number, edit, content] = word.as_bytes() else { panic!("{word}") };
            Link {
                capture: cid(word),
                author: node(author),
                tag: VersionTag {
                    number: u32::from(number - b'0'),
                    edit: u32::from(edit - b'0'),
                    first: cid(if number == b'1' { word } else { words[0] }),
                },
                fetched_at: Timestamp(time),
                is_playable: content != b'x',
                is_disputed: false,
                original: vec![cid(&word[3..])],
            }
        };
        let lineage = Lineage::new(&video.parse().unwrap(), words.iter().zip(0..).map(link).collect());
        let selected = words.iter().zip(&lineage.links).filter(|(_, link)| matches(&lineage, link));
        selected.map(|(word, _)| *word).collect::<Vec<_>>().join(" ")
    }

    fn shown(video: &str, captures: &str, me: u8) -> String {
        select(video, captures, |lineage, link| lineage.may_show(link, &node(me)))
    }

    #[test]
    fn a_version_with_other_tags_stands_in_for_one_in_doubt_that_has_no_copy() {
        // The captures, those with a copy, the confirmed edit, and those in doubt.
        for (captures, copies, confirmed, expected) in [
            ("a11p a22q", "", 1, "a11p"),
            ("a11p a22q", "a11p", 2, ""),
            ("a11p a21q", "a11p", 1, ""),
            ("a11p a21q a33r", "a11p a21q", 1, "a21q"),
            ("a11p a21q a33r", "a11p", 1, "a11p a21q"),
            ("a11p a21q a33r", "a11p", 3, ""),
            ("a11p a21q a33r", "", 1, "a21q"),
            ("a11p a21q a31r a44s", "a11p a21q", 1, "a21q a31r"),
        ] {
            let has_copy = |link: &Link| copies.split(' ').any(|word| cid(word) == link.capture);
            let found = select("upload:a", captures, |lineage, link| {
                lineage.is_in_doubt(link, |new| new.tag.edit == confirmed, has_copy)
            });
            assert_eq!(found, expected, "{captures} with copies of {copies}");
        }
    }

    #[test]
    fn the_newest_version_of_a_file_replaces_only_those_of_its_author() {
        // The captures, and the candidates on the nodes a, b and c.
        for (captures, expected) in [
            ("a11p a22q", ["a22q"; 3]),
            ("a11p a22q a33p", ["a33p"; 3]),
            ("a11p a22x", ["a11p a22x"; 3]),
            ("a11x a22x", ["a22x"; 3]),
            ("a22q a11p", ["a22q"; 3]),
            ("a22q a11q", ["a22q a11q"; 3]),
            ("a11p b11p b22q", ["a11p", "b22q", "a11p"]),
            ("a11p b99q", ["a11p", "b99q", "a11p"]),
            ("a11p b11p a22q", ["a22q", "b11p", "b11p a22q"]),
            ("a11p b11p a22q b22r", ["a22q", "b22r", "a22q"]),
        ] {
            assert_eq!(b"abc".map(|me| shown("upload:a", captures, me)), expected, "{captures}");
        }
    }

    #[test]
    fn the_video_of_a_site_is_replaced_only_by_the_same_video_and_audio() {
        for (captures, expected) in
            [("a11p a21q", "a21q"), ("a11p a22q", "a11p a22q"), ("a11p a11r a21q", "a11r a21q")]
        {
            assert_eq!(shown("niconico:sm9", captures, b'a'), expected, "{captures}");
        }
    }
}
