//! Reads `.nfo` files, which contain metadata for media centres. Pinchflat, TubeSync, ytdl-sub, yutto, bili-sync and people write
//! them. Also reads Niconico's own XML, which old programs saved instead.

use horahora_protocol::VideoId;
use horahora_sources::address;
use horahora_subtitles::markup::{Piece, pieces};
use serde_json::{Value, json};

use super::{
    is_number,
    metadata::{Field, Metadata, only_link},
    sites::BILIBILI,
};

/// Root elements of files that do not describe a video.
const LISTS: [&str; 4] = ["album", "artist", "season", "tvshow"];
/// Genres that programs give to every video.
const DEFAULT_GENRES: [&str; 2] = ["youtube", "ytdl-sub"];
/// Names of all elements to read.
const NAMES: [&str; 38] = [
    "actor",
    "aired",
    "album",
    "artist",
    "chapter_info_data",
    "content",
    "description",
    "director",
    "end",
    "episode",
    "episodedetails",
    "first_retrieve",
    "genre",
    "movie",
    "musicvideo",
    "name",
    "outline",
    "plot",
    "premiered",
    "profile",
    "releasedate",
    "role",
    "season",
    "show_title",
    "showtitle",
    "source",
    "start",
    "studio",
    "tag",
    "title",
    "tvshow",
    "uniqueid",
    "url",
    "user_id",
    "user_nickname",
    "video_id",
    "website",
    "youtubeid",
];
/// Maps elements to fields of info.json, best one first.
const FIELDS: [(&str, Field); 15] = [
    ("title", Field::Title),
    ("aired", Field::Timestamp),
    ("premiered", Field::Timestamp),
    ("releasedate", Field::Timestamp),
    ("first_retrieve", Field::Timestamp),
    ("website", Field::WebpageUrl),
    ("source", Field::WebpageUrl),
    ("url", Field::WebpageUrl),
    ("studio", Field::Uploader),
    ("artist", Field::Uploader),
    ("director", Field::Uploader),
    ("showtitle", Field::Uploader),
    ("user_nickname", Field::Uploader),
    ("user_id", Field::UploaderId),
    ("description", Field::Description),
];

/// An element that contains only text.
struct Element {
    name: String,
    /// The `type` attribute.
    kind: String,
    text: String,
}

/// Reads an `.nfo` file into the fields of an info.json. Returns `None` if it describes a show or a season.
pub(super) fn read(text: &str) -> Option<Metadata> {
    let (root, elements) = elements(text);
    root.is_none_or(|root| !LISTS.contains(&root.as_str())).then(|| metadata_of(&elements, text))
}

/// Reads a `tvshow.nfo`.
pub(super) fn read_show(text: &str) -> Metadata {
    metadata_of(&elements(text).1, text)
}

pub(super) fn is_from_yutto(text: &str) -> bool {
    has_bilibili_website(&elements(text).1)
}

fn has_bilibili_website(elements: &[Element]) -> bool {
    elements.iter().any(|element| element.name == "website" && element.text.contains("bilibili.com/video/"))
}

fn metadata_of(elements: &[Element], text: &str) -> Metadata {
    let mut metadata = Metadata::default();
    if let Some(id) = elements.iter().find_map(video_of) {
        metadata.add_id(&id);
    }
    let of = |name: &'static str| {
        elements.iter().filter(move |element| element.name == name).map(|element| element.text.as_str())
    };
    // bili-sync lists the uploader as an actor, with the id as the name and the name as the role.
    if let Some(actor) = of("name").next().filter(|_| metadata.get(Field::ExtractorKey) == Some(BILIBILI)) {
        if is_number(actor) {
            metadata.add(Field::Uploader, of("role").next());
            metadata.add(Field::UploaderId, actor);
            metadata.add(Field::UploaderUrl, format!("https://space.bilibili.com/{actor}"));
        } else {
            metadata.add(Field::Uploader, actor);
        }
    }
    for (name, field) in FIELDS {
        let fits = |text: &&str| field != Field::WebpageUrl || text.starts_with("http");
        metadata.add(field, of(name).find(fits));
    }
    metadata.add(Field::Tags, of("tag").collect::<Value>());
    let genres = of("genre").filter(|genre| !DEFAULT_GENRES.contains(&genre.to_lowercase().as_str()));
    metadata.add(Field::Tags, genres.collect::<Value>());
    let chapter = |((start, end), title): ((&str, &str), &str)| json!({ "start_time": start, "end_time": end, "title": title });
    let chapters: Value = of("start").zip(of("end")).zip(of("content")).map(chapter).collect();
    metadata.add(Field::Chapters, chapters);
    // yutto lists the uploader as an actor with a profile page.
    if let Some(profile) = of("profile").find(|text| text.starts_with("http")) {
        metadata.add(Field::Uploader, of("name").next());
        metadata.add(Field::UploaderUrl, profile);
        metadata.add(Field::UploaderId, profile.trim_end_matches('/').rsplit('/').next());
    }
    // Media centres use a link after the last element as the video's address, also if the file contains nothing else.
    let outside = text.rsplit('>').next().unwrap_or_default().trim().lines().next();
    metadata.add(Field::WebpageUrl, outside.and_then(only_link));
    if let Some(plot) = of("plot").chain(of("outline")).next() {
        metadata.add_description(without_source_line(plot));
    }
    if let Some(title) = metadata.get(Field::Title) {
        let title = full_title(title, of("show_title").next(), metadata.get(Field::UploadDate));
        metadata.set(Field::Title, title);
    }
    // Downloaders invent such numbers for the videos of a site.
    let number = |name| of(name).next().and_then(|text| text.parse::<u32>().ok());
    if let Some(episode) = number("episode").filter(|_| metadata.get(Field::WebpageUrl).is_none()) {
        metadata.add(Field::EpisodeNumber, episode);
        metadata.add(Field::SeasonNumber, number("season"));
        metadata.add(Field::Series, of("showtitle").next());
    }
    // yutto numbers only the parts that have no title: `Course_P02`.
    let part = of("title").next().and_then(|title| title.rsplit_once("_P")?.1.parse::<u32>().ok());
    if let Some(part) = part.filter(|_| has_bilibili_website(elements)) {
        metadata.set(Field::PlaylistIndex, part);
        metadata.complete_link();
    }
    metadata
}

/// Removes the HTML link to the video that bili-sync puts before the description. A long one still has its `CDATA` marks.
fn without_source_line(plot: &str) -> &str {
    match plot.split_once("</a>") {
        Some((line, rest)) if line.contains("原始视频：<a ") => {
            rest.trim_start_matches("<br/>").trim_end_matches("]]>")
        }
        _ => plot,
    }
}

/// Completes a title: removes the date that ytdl-sub puts in front, and adds the title of the whole video, because yutto
/// names only the part.
fn full_title(title: &str, whole: Option<&str>, day: Option<&str>) -> String {
    let is_day = |date: &str| date.len() == 10 && day.is_some_and(|day| day == date.replace('-', ""));
    let title = title.split_once(" - ").filter(|(date, _)| is_day(date)).map_or(title, |(_, rest)| rest);
    match whole {
        Some(whole) if !title.contains(whole) => format!("{whole} {title}"),
        _ => title.to_owned(),
    }
}

/// Returns the name of the root element, and all elements that contain only text.
fn elements(text: &str) -> (Option<String>, Vec<Element>) {
    let (mut root, mut elements, mut open) = (None, Vec::new(), None::<Element>);
    for piece in pieces(text, &NAMES) {
        match piece {
            Piece::Text(text) => {
                if let Some(element) = &mut open {
                    element.text.push_str(&text);
                }
            }
            Piece::Start(tag) => {
                let name = tag.name.to_lowercase();
                root.get_or_insert_with(|| name.clone());
                let kind = tag.attribute("type").unwrap_or_default().to_lowercase();
                open = (!tag.is_empty).then(|| Element { name, kind, text: String::new() });
            }
            Piece::End(name) => {
                let closed = open.take().filter(|element| element.name.eq_ignore_ascii_case(name));
                let closed =
                    closed.map(|element| Element { text: element.text.trim().to_owned(), ..element });
                elements.extend(closed.filter(|element| !element.text.is_empty()));
            }
        }
    }
    // The file may be incomplete.
    elements.extend(open.filter(|element| !element.text.trim().is_empty()));
    (root, elements)
}

/// Returns the video whose id an element contains. Most ids belong to film databases instead.
fn video_of(element: &Element) -> Option<VideoId> {
    let site = match element.name.as_str() {
        "uniqueid" => element.kind.as_str(),
        "youtubeid" => "youtube",
        "video_id" => "niconico",
        _ => return None,
    };
    address::video(site, &element.text)?;
    VideoId::new(site, &element.text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn metadata(text: &str) -> Value {
        json!(read(text))
    }

    #[test]
    fn nfo_files_of_all_programs_are_read() {
        let link = "https://www.youtube.com/watch?v=dQw4w9WgXcQ";
        let pinchflat = "<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\" ?>\n<episodedetails>\n  <title>A & B &amp; C</title>
            <showtitle>One</showtitle><uniqueid type=\"youtube\" default=\"true\">dQw4w9WgXcQ</uniqueid>
            <plot>https://a.example/\nAbout <b>it</b></plot><aired>2009-10-25</aired><season>2009</season><genre>YouTube</genre>\n</episodedetails>";
        let expected = json!({
            "title": "A & B & C", "uploader": "One", "id": "dQw4w9WgXcQ", "extractor_key": "youtube", "webpage_url": link,
            "description": "https://a.example/\nAbout <b>it</b>", "upload_date": "20091025",
        });
        assert_eq!(metadata(pinchflat), expected);
        let ytdl_sub = format!(
            "<episodedetails><title>2009-10-25 - A film</title><plot>{link}\n\nAbout it</plot><aired>2009-10-25</aired></episodedetails>"
        );
        let expected = json!({ "title": "A film", "webpage_url": link, "description": "About it", "upload_date": "20091025" });
        assert_eq!(metadata(&ytdl_sub), expected);
        let yutto = "<episodedetails><title>第二集</title><show_title>歌</show_title><premiered>2020-01-05</premiered><actor><name>兔</name><role>UP主</role>
            <profile>https://space.bilibili.com/7</profile></actor><tag>音MAD</tag><tag>猫</tag><source></source>
            <website>https://www.bilibili.com/video/BV1GJ411x7h7</website>
            <chapter_info_data><start>0</start><end>5</end><content>序</content></chapter_info_data></episodedetails>";
        let expected = json!({
            "title": "歌 第二集", "upload_date": "20200105", "uploader": "兔", "uploader_id": "7", "uploader_url": "https://space.bilibili.com/7",
            "tags": ["音MAD", "猫"], "webpage_url": "https://www.bilibili.com/video/BV1GJ411x7h7",
            "chapters": [{ "start_time": "0", "end_time": "5", "title": "序" }],
        });
        assert_eq!(metadata(yutto), expected);
        assert_eq!(
            metadata(&format!("<movie><title>x</title></movie>\n{link}\n")),
            json!({ "title": "x", "webpage_url": link })
        );
        assert_eq!(metadata(&format!("{link}\n")), json!({ "webpage_url": link }));
    }

    #[test]
    fn shows_are_skipped_and_damaged_files_are_read_as_far_as_possible() {
        assert_eq!(metadata("<tvshow><title>One</title></tvshow>"), Value::Null);
        assert_eq!(
            metadata("<movie><title>Summer</title><plot>At sea"),
            json!({ "title": "Summer", "description": "At sea" })
        );
        assert_eq!(
            metadata("<movie><uniqueid type=\"imdb\">tt0111161</uniqueid><id>tt0111161</id></movie>"),
            json!({})
        );
        assert_eq!(metadata(""), json!({}));
    }
}
