//! Exceptions from the number of copies that a group keeps of each video.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{codec::Cid, id::VideoId, limits};

/// Another number of copies for some videos. Its text form is for example `3 tag:音MAD`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exception {
    /// Number of members that keep a copy, in addition to the one that made the capture.
    pub copies: u32,
    /// The videos for which it applies.
    pub of: Scope,
}

/// A selection of videos.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// Videos with this tag, in any case, width and kana; at most [`limits::NAME_BYTES`].
    Tag(String),
    /// Videos of a creator.
    Creator {
        /// The site, at most [`limits::SITE_ID_BYTES`].
        site: String,
        /// The site's id of the creator, at most [`limits::NAME_BYTES`].
        id: String,
    },
    /// Videos of a site, at most [`limits::SITE_ID_BYTES`].
    Site(String),
    /// Videos that this request lists.
    Request(Cid),
    /// Videos with at least this number of votes.
    Votes(u64),
    /// A single video.
    Video(VideoId),
}

impl Scope {
    /// Whether all texts are within their limits.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        match self {
            Self::Tag(tag) => tag.len() <= limits::NAME_BYTES,
            Self::Creator { site, id } => {
                site.len() <= limits::SITE_ID_BYTES && id.len() <= limits::NAME_BYTES
            }
            Self::Site(site) => site.len() <= limits::SITE_ID_BYTES,
            Self::Request(_) | Self::Votes(_) | Self::Video(_) => true,
        }
    }
}

/// The text is not a valid [`Exception`].
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error(
    "“{0}” is not a valid exception; examples: 3 tag:音MAD, 1 by:niconico/12, 0 site:youtube, 2 request:ID, 4 votes:10, 5 niconico:sm9"
)]
pub struct NoException(String);

impl FromStr for Exception {
    type Err = NoException;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = || {
            let (copies, of) = text.trim().split_once(' ')?;
            let (kind, what) = of.trim().split_once(':').filter(|(_, what)| !what.is_empty())?;
            let of = match kind {
                "tag" => Scope::Tag(what.to_owned()),
                "site" => Scope::Site(what.to_owned()),
                "by" => {
                    let (site, id) =
                        what.split_once('/').filter(|(site, id)| !site.is_empty() && !id.is_empty())?;
                    Scope::Creator { site: site.to_owned(), id: id.to_owned() }
                }
                "request" => Scope::Request(what.parse().ok()?),
                "votes" => Scope::Votes(what.parse().ok()?),
                _ => Scope::Video(of.trim().parse().ok()?),
            };
            Some(Self { copies: copies.parse().ok()?, of }).filter(|read| read.of.is_bounded())
        };
        read().ok_or_else(|| NoException(text.trim().to_owned()))
    }
}

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.copies)?;
        match &self.of {
            Scope::Tag(tag) => write!(f, "tag:{tag}"),
            Scope::Creator { site, id } => write!(f, "by:{site}/{id}"),
            Scope::Site(site) => write!(f, "site:{site}"),
            Scope::Request(request) => write!(f, "request:{request}"),
            Scope::Votes(votes) => write!(f, "votes:{votes}"),
            Scope::Video(video) => write!(f, "{video}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Codec;

    #[test]
    fn text_forms_are_parsed_and_printed() {
        let request = format!("4 request:{}", Cid::of(Codec::DagCbor, b"a request"));
        let others = [
            "3 tag:音MAD",
            "0 site:youtube",
            "1 by:niconico/12",
            "5 niconico:sm9",
            "2 tag:a: b",
            "2 votes:10",
        ];
        for text in others.into_iter().chain([request.as_str()]) {
            let read: Exception = text.parse().unwrap();
            assert_eq!(read.to_string(), text);
            assert_eq!(format!("  {text} ").parse(), Ok(read));
        }
        for wrong in [
            "",
            "3",
            "tag:x",
            "x tag:y",
            "-1 tag:y",
            "3 tag:",
            "3 by:niconico",
            "3 by:/12",
            "3 sm9",
            "3 votes:few",
        ] {
            assert!(wrong.parse::<Exception>().is_err(), "{wrong}");
        }
    }
}
