//! Decides whether a video is public on its site. Only the site's own extractor can show that, never a name or a plain link.

use horahora_protocol::VideoId;
use horahora_sources::{availability, sites};
use horahora_system::secrets::has_secret;
use serde_json::Value;

/// The way in which this node got the details of a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reading {
    Guest,
    Account,
    /// With an account, after the site has refused a guest. yt-dlp calls a video public if it knows none of its badges.
    AfterRefusal,
    /// An extractor wrote the info.json beside an imported file.
    SideFile,
    /// The details of an imported file come from its name, its tags or another program.
    Name,
}

/// Whether everybody can find and watch a video. `None` if only a reading as a guest can show that.
pub(crate) fn is_public(video: &VideoId, info: &Value, reading: Reading) -> Option<bool> {
    if !is_of_a_site(video) || availability::is_restricted(info) {
        return Some(false);
    }
    match reading {
        Reading::AfterRefusal => Some(false),
        // On Niconico, yt-dlp derives the field only from payments. Guests are also refused sensitive videos.
        Reading::Account if video.site() == sites::NICONICO => None,
        _ if info["availability"] == "public" => Some(true),
        Reading::Guest | Reading::SideFile => Some(true),
        Reading::Account => None,
        Reading::Name => Some(false),
    }
}

/// Whether an info.json alone shows that everybody could find and watch its video.
#[must_use]
pub fn shows_public(video: &VideoId, info: &Value) -> bool {
    is_from_extractor(info) && is_public(video, info, Reading::SideFile) == Some(true)
}

/// Whether an extractor wrote an info.json. A node's export has such a file also for an ID that came from a name.
pub fn is_from_extractor(info: &Value) -> bool {
    let key = if info["horahora_id"].is_null() { &info["extractor_key"] } else { &Value::Null };
    [&info["extractor"], key].into_iter().any(Value::is_string)
}

/// Whether the ID of a video comes from the extractor of one site. The site knows no further recording under its ID.
pub(crate) fn is_of_a_site(video: &VideoId) -> bool {
    video.site() != "upload" && !availability::is_generic(video.site()) && video.recorded_under().is_none()
}

/// Whether the ID and the link of a video allow that everybody could see it on a site.
#[must_use]
pub fn has_public_original(video: &VideoId, url: &str) -> bool {
    is_of_a_site(video) && url.starts_with("http") && !has_secret(url)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_an_extractor_of_the_site_shows_that_a_video_is_public() {
        let [yes, no] = [Some(true), Some(false)];
        for (id, availability, expected) in [
            ("bilibili:BV1xx411c7mD", None, [yes, None, yes, no]),
            ("niconico:sm9", Some("public"), [yes, None, yes, yes]),
            ("niconico:sm9", Some("premium_only"), [no; 4]),
            ("youtube:LisaTurns10", None, [yes, None, yes, no]),
            ("youtube:jNQXAC9IVRw", Some("public"), [yes; 4]),
            ("youtube:jNQXAC9IVRw", Some("unlisted"), [no; 4]),
            ("youtube:jNQXAC9IVRw", Some("a later word"), [no; 4]),
            ("generic:lesson", Some("public"), [no; 4]),
            ("upload:abc", None, [no; 4]),
        ] {
            let info = json!({ "availability": availability });
            let found = [Reading::Guest, Reading::Account, Reading::SideFile, Reading::Name]
                .map(|reading| is_public(&id.parse().unwrap(), &info, reading));
            assert_eq!(found, expected, "{id} {availability:?}");
            assert_eq!(is_public(&id.parse().unwrap(), &info, Reading::AfterRefusal), no);
        }
    }

    #[test]
    fn an_export_is_no_side_file_of_an_extractor() {
        assert!(is_from_extractor(&json!({ "extractor_key": "Youtube" })));
        assert!(is_from_extractor(&json!({ "extractor": "youtube", "horahora_id": "youtube:a" })));
        assert!(!is_from_extractor(&json!({ "extractor_key": "youtube", "horahora_id": "youtube:a" })));
        assert!(!is_from_extractor(&json!({ "title": "a" })));
    }
}
