//! Writes `.nfo` files, from which Kodi and Jellyfin read the details of a video. Source: Kodi's wiki, "NFO files/Movies".

use horahora_protocol::manifest::Manifest;
use horahora_subtitles::markup::is_text;
use horahora_system::clock;

/// The `.nfo` file of a video.
pub(super) fn nfo(manifest: &Manifest) -> String {
    let meta = &manifest.meta;
    let mut nfo = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\"?>\n<movie>\n");
    let mut add = |tag: &str, text: &str| {
        let text = text.replace(|letter: char| letter == '\r' || !is_text(letter), "");
        if !text.trim().is_empty() {
            let name = tag.split(' ').next().unwrap_or(tag);
            nfo += &format!("  <{tag}>{}</{name}>\n", html_escape::encode_text(&text));
        }
    };
    add("title", &meta.title);
    add("plot", &meta.description);
    // yt-dlp also gives dates in UTC.
    if let Some(at) = meta.published_at.and_then(clock::utc) {
        add("premiered", &at.strftime("%Y-%m-%d").to_string());
    }
    if let Some(creator) = &meta.creator {
        // Some media centres group videos by studio, others by director.
        add("studio", &creator.name);
        add("director", &creator.name);
    }
    meta.tags.iter().for_each(|tag| add("tag", tag));
    let (site, id) = (manifest.video.site(), manifest.video.site_id());
    add(&format!("uniqueid type=\"{site}\" default=\"true\""), id);
    nfo + "</movie>\n"
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Timestamp,
        manifest::{Creator, Meta},
    };

    use super::*;
    use crate::library::layout::plan::tests::manifest;

    #[test]
    fn markup_in_texts_is_escaped() {
        let creator = Creator { name: "A & B".to_owned(), id: None, url: None };
        let meta = Meta {
            title: "</title><x>\u{b}\u{ffff} 豪血寺".to_owned(),
            creator: Some(creator),
            description: "one\ntwo & \"three\"".to_owned(),
            tags: vec!["<b>".to_owned(), " ".to_owned(), "音MAD".to_owned()],
            published_at: Some(Timestamp(1_258_156_800_000)),
            duration_ms: 1,
        };
        let nfo = nfo(&Manifest { meta: meta.clone(), ..manifest("niconico:sm9") });
        let document = roxmltree::Document::parse(&nfo).unwrap();
        let movie = document.root_element();
        let texts = |tag: &str| {
            let nodes = movie.children().filter(|node| node.has_tag_name(tag));
            nodes.map(|node| node.text().unwrap_or_default().to_owned()).collect::<Vec<_>>()
        };
        assert!(movie.has_tag_name("movie"));
        assert_eq!(texts("title"), ["</title><x> 豪血寺"]);
        assert_eq!(texts("plot"), [meta.description]);
        assert_eq!(texts("premiered"), ["2009-11-14"]);
        assert_eq!(texts("studio"), ["A & B"]);
        assert_eq!(texts("tag"), ["<b>", "音MAD"]);
        assert_eq!(texts("uniqueid"), ["sm9"]);
    }
}
