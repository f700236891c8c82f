//! Reads `.nfo` files, which contain metadata for media centres. Pinchflat, TubeSync, ytdl-sub, yutto and people write
//! them. Also reads Niconico's own XML, which old programs saved instead.

use horahora_protocol::VideoId;
use horahora_sources::address;
use horahora_subtitles::markup::{Piece, pieces};
use serde_json::{Value, json};

use super::words::{DATE, LINK, Words, only_link, put, put_description, put_id};

/// Root elements of files that do not describe a video.
const LISTS: [&str; 4] = ["album", "artist", "season", "tvshow"];
/// Names of all elements to read.
const NAMES: [&str; 35] = [
    "actor",
    "aired",
    "album",
    "artist",
    "chapter_info_data",
    "content",
    "description",
    "director",
    "end",
    "episodedetails",
    "first_retrieve",
    "movie",
    "musicvideo",
    "name",
    "outline",
    "plot",
    "premiered",
    "profile",
    "releasedate",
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
const WORDS: [(&str, &str); 15] = [
    ("title", "title"),
    ("aired", DATE),
    ("premiered", DATE),
    ("releasedate", DATE),
    ("first_retrieve", DATE),
    ("website", LINK),
    ("source", LINK),
    ("url", LINK),
    ("studio", "uploader"),
    ("artist", "uploader"),
    ("director", "uploader"),
    ("showtitle", "uploader"),
    ("user_nickname", "uploader"),
    ("user_id", "uploader_id"),
    ("description", "description"),
];

/// An element that contains only text.
struct Field {
    name: String,
    /// The `type` attribute.
    kind: String,
    text: String,
}

impl Field {
    fn value(&self) -> Value {
        self.text.as_str().into()
    }
}

/// Reads an `.nfo` file into the fields of an info.json. Returns `None` if it describes a show or a season.
pub(super) fn read(text: &str) -> Option<Words> {
    let (root, fields) = fields(text);
    if root.is_some_and(|root| LISTS.contains(&root.as_str())) {
        return None;
    }
    let mut words = Words::new();
    if let Some(id) = fields.iter().find_map(video_of) {
        put_id(&mut words, &id);
    }
    let of = |name: &'static str| fields.iter().filter(move |field| field.name == name);
    for (name, word) in WORDS {
        let is_link = |field: &&Field| word != LINK || field.text.starts_with("http");
        put(&mut words, word, of(name).find(is_link).map(Field::value).as_ref());
    }
    let tags: Vec<&str> = of("tag").map(|field| field.text.as_str()).collect();
    put(&mut words, "tags", Some(&json!(tags)));
    let chapter = |((start, end), title): ((&Field, &Field), &Field)| json!({ "start_time": start.text, "end_time": end.text, "title": title.text });
    let chapters: Value = of("start").zip(of("end")).zip(of("content")).map(chapter).collect();
    put(&mut words, "chapters", Some(&chapters));
    // yutto lists the uploader as an actor with a profile page.
    if let Some(profile) = of("profile").find(|field| field.text.starts_with("http")) {
        let id = profile.text.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        put(&mut words, "uploader", of("name").next().map(Field::value).as_ref());
        put(&mut words, "uploader_url", Some(&profile.value()));
        put(&mut words, "uploader_id", Some(&id.into()));
    }
    // Media centres use a link after the last element as the video's address, also if the file contains nothing else.
    let outside = text.rsplit('>').next().unwrap_or_default().trim().lines().next();
    put(&mut words, LINK, outside.and_then(only_link).map(Value::from).as_ref());
    if let Some(plot) = of("plot").chain(of("outline")).next() {
        put_description(&mut words, &plot.text);
    }
    if let Some(title) = words.get("title").and_then(Value::as_str) {
        let whole = of("show_title").next().map(|field| field.text.as_str());
        let title = full_title(title, whole, words.get("upload_date"));
        words.insert("title".to_owned(), title.into());
    }
    Some(words)
}

/// Completes a title: removes the date that ytdl-sub puts in front, and adds the title of the whole video, because yutto
/// names only the part.
fn full_title(title: &str, whole: Option<&str>, day: Option<&Value>) -> String {
    let is_day = |date: &str| date.len() == 10 && day.is_some_and(|day| *day == date.replace('-', ""));
    let title = title.split_once(" - ").filter(|(date, _)| is_day(date)).map_or(title, |(_, rest)| rest);
    match whole {
        Some(whole) if !title.contains(whole) => format!("{whole} {title}"),
        _ => title.to_owned(),
    }
}

/// Returns the name of the root element, and all elements that contain only text.
fn fields(text: &str) -> (Option<String>, Vec<Field>) {
    let (mut root, mut fields, mut open) = (None, Vec::new(), None::<Field>);
    for piece in pieces(text, &NAMES) {
        match piece {
            Piece::Text(words) => {
                if let Some(field) = &mut open {
                    field.text.push_str(&words);
                }
            }
            Piece::Start(tag) => {
                let name = tag.name.to_lowercase();
                root.get_or_insert_with(|| name.clone());
                let kind = tag.attribute("type").unwrap_or_default().to_lowercase();
                open = (!tag.is_empty).then(|| Field { name, kind, text: String::new() });
            }
            Piece::End(name) => {
                let closed = open.take().filter(|field| field.name.eq_ignore_ascii_case(name));
                let closed = closed.map(|field| Field { text: field.text.trim().to_owned(), ..field });
                fields.extend(closed.filter(|field| !field.text.is_empty()));
            }
        }
    }
    // The file may be incomplete.
    fields.extend(open.filter(|field| !field.text.trim().is_empty()));
    (root, fields)
}

/// Returns the video whose id an element contains. Most ids belong to film databases instead.
fn video_of(field: &Field) -> Option<VideoId> {
    let site = match field.name.as_str() {
        "uniqueid" => field.kind.as_str(),
        "youtubeid" => "youtube",
        "video_id" => "niconico",
        _ => return None,
    };
    address::video(site, &field.text)?;
    VideoId::new(site, &field.text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Value {
        read(text).map_or(Value::Null, Value::Object)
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
        assert_eq!(words(pinchflat), expected);
        let ytdl_sub = format!(
            "<episodedetails><title>2009-10-25 - A film</title><plot>{link}\n\nAbout it</plot><aired>2009-10-25</aired></episodedetails>"
        );
        let expected = json!({ "title": "A film", "webpage_url": link, "description": "About it", "upload_date": "20091025" });
        assert_eq!(words(&ytdl_sub), expected);
        let yutto = "<episodedetails><title>第二集</title><show_title>歌</show_title><premiered>2020-01-05</premiered><actor><name>兔</name><role>UP主</role>
            <profile>https://space.bilibili.com/7</profile></actor><tag>音MAD</tag><tag>猫</tag><source></source>
            <website>https://www.bilibili.com/video/BV1GJ411x7h7</website>
            <chapter_info_data><start>0</start><end>5</end><content>序</content></chapter_info_data></episodedetails>";
        let expected = json!({
            "title": "歌 第二集", "upload_date": "20200105", "uploader": "兔", "uploader_id": "7", "uploader_url": "https://space.bilibili.com/7",
            "tags": ["音MAD", "猫"], "webpage_url": "https://www.bilibili.com/video/BV1GJ411x7h7",
            "chapters": [{ "start_time": "0", "end_time": "5", "title": "序" }],
        });
        assert_eq!(words(yutto), expected);
        assert_eq!(
            words(&format!("<movie><title>x</title></movie>\n{link}\n")),
            json!({ "title": "x", "webpage_url": link })
        );
        assert_eq!(words(&format!("{link}\n")), json!({ "webpage_url": link }));
    }

    #[test]
    fn shows_are_skipped_and_damaged_files_are_read_as_far_as_possible() {
        assert_eq!(words("<tvshow><title>One</title></tvshow>"), Value::Null);
        assert_eq!(
            words("<movie><title>Summer</title><plot>At sea"),
            json!({ "title": "Summer", "description": "At sea" })
        );
        assert_eq!(
            words("<movie><uniqueid type=\"imdb\">tt0111161</uniqueid><id>tt0111161</id></movie>"),
            json!({})
        );
        assert_eq!(words(""), json!({}));
    }
}
