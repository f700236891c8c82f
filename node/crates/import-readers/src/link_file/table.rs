//! Reads links and subscriptions from tables: CSV files of Takeout and of spreadsheets, and Markdown. Tables are recognised by their
//! content, because the names of columns depend on the language.

use csv::ReaderBuilder;
use horahora_sources::sites::is_youtube;
use horahora_system::links;

use super::{
    LinkFile, address,
    columns::{Columns, RowLinks, is_source, is_video},
    lines::short,
};

/// Number of lines that a text in quotation marks may have. An unclosed quotation mark does not hide more lines.
const LINES_PER_ROW: usize = 50;
const RELATED_NOTE: &str = "links to creators and lists beside the videos of the table are not requested";
const UNCLEAR: &str = "unclear whether this link is meant, because the table has several columns with links; request it separately";

/// The form of a table, as its first rows show it.
#[derive(Debug)]
pub(super) struct Layout {
    separator: u8,
    columns: Columns,
}

/// Reads a text that looks like a table. Returns its layout, or `None` if it is not a table.
pub(super) fn read(text: &str, file: &mut LinkFile) -> Option<Layout> {
    let rows = rows(text);
    let separator = separator(&rows)?;
    let rows = split(rows, 0, separator);
    let first = rows.iter().position(|row| entry(&row.fields).is_some())?;
    // Programs write titles and dates above the names of the columns, and old playlists of Takeout begin with another
    // table.
    let filled = |row: &Row| row.fields.iter().filter(|field| !field.trim().is_empty()).count();
    let is_as_wide = |row: &&Row| row.fields.len() == rows[first].fields.len();
    let max_filled = rows[..first].iter().filter(is_as_wide).map(filled).max();
    let header = rows[..first].iter().position(|row| is_as_wide(&row) && Some(filled(row)) == max_filled);
    let header = header.or((first > 0).then_some(0));
    let is_table = match header {
        Some(header) => is_header(&rows[header], &rows[header + 1..]),
        None => matches!(entry(&rows[0].fields), Some(Entry::Channel { .. })) || is_table_of_videos(&rows),
    };
    if !is_table {
        return None;
    }
    let names = header.map(|header| rows[header].fields.as_slice()).unwrap_or_default();
    let rows = &rows[header.map_or(0, |header| header + 1)..];
    let cells: Vec<&[String]> = rows.iter().map(|row| row.fields.as_slice()).collect();
    let columns = Columns::of(names, &cells);
    take(rows, &columns, file);
    Some(Layout { separator, columns })
}

/// Reads further rows of a table.
pub(super) fn read_more(text: &str, lines_before: usize, layout: &Layout, file: &mut LinkFile) {
    take(&split(rows(text), lines_before, layout.separator), &layout.columns, file);
}

/// Whether rows without a header each describe a video. A single line of links is a list.
fn is_table_of_videos(rows: &[Row]) -> bool {
    let first = &rows[0].fields;
    let is_plain = |cell: &String| !cell.contains("://") || !links::read(cell).words;
    let has_title = first.iter().any(|cell| !cell.trim().is_empty() && !is_source(cell));
    (rows.len() > 1 || has_title)
        && rows.iter().all(|row| row.fields.len() == first.len() && row.fields.iter().all(is_plain))
        && rows.iter().filter(|row| row.fields.iter().any(|cell| is_video(cell))).count() * 2 >= rows.len()
}

fn split(rows: Vec<(usize, String)>, lines_before: usize, separator: u8) -> Vec<Row> {
    let row = |(number, line): (usize, String)| Row {
        number: lines_before + number,
        fields: fields(&line, separator),
        line,
    };
    rows.into_iter().map(row).collect()
}

fn take(rows: &[Row], columns: &Columns, file: &mut LinkFile) {
    for Row { number, line, fields } in rows {
        let RowLinks { mut wanted, related, mut unclear } = columns.links(fields);
        match entry(fields) {
            Some(Entry::Channel { id, name }) => {
                file.add_subscription(Some(id), name, || format!("line {number}"));
                continue;
            }
            Some(Entry::PlaylistItem(link)) => wanted = vec![link],
            _ => {}
        }
        if wanted.is_empty() && related.is_empty() && unclear.is_empty() {
            file.left_out.push(format!("line {number}, {}: no link", short(line)));
        } else if wanted.is_empty() && columns.candidates == 0 {
            // For subscriptions, the user has to choose which videos to archive.
            related.into_iter().for_each(|link| file.add_channel(link, None));
        } else if wanted.is_empty() {
            unclear.extend(related);
        } else if !related.is_empty() && !file.notes.iter().any(|note| note == RELATED_NOTE) {
            file.notes.push(RELATED_NOTE.to_owned());
        }
        wanted.into_iter().for_each(|link| file.add_link(link));
        file.left_out.extend(unclear.iter().map(|link| format!("line {number}, {}: {UNCLEAR}", short(link))));
    }
}

struct Row {
    /// Number of its first line.
    number: usize,
    line: String,
    fields: Vec<String>,
}

/// Whether a row contains the names of columns, and the following rows contain links in these columns.
fn is_header(header: &Row, rest: &[Row]) -> bool {
    let width = header.fields.len();
    let has_one_link = |line: &str| links::read(line).found.len() == 1;
    // In ordinary text, a space follows each comma.
    let is_prose = header.fields.iter().any(|name| name.starts_with(' '))
        && !rest.iter().all(|row| {
            row.fields.len() == width && (has_one_link(&row.line) || entry(&row.fields).is_some())
        });
    let entries = rest.iter().filter(|row| row.fields.len() == width && entry(&row.fields).is_some());
    width > 1 && links::read(&header.line).found.is_empty() && !is_prose && entries.count() * 2 >= rest.len()
}

/// Returns the rows with content and their line numbers. Text in quotation marks may have several lines.
fn rows(text: &str) -> Vec<(usize, String)> {
    let lines: Vec<&str> = text.lines().collect();
    let is_open = |text: &str| text.matches('"').count() % 2 == 1;
    let (mut rows, mut at) = (Vec::new(), 0);
    while let Some(line) = lines.get(at) {
        let following = || lines[at + 1..].iter().take(LINES_PER_ROW).position(|line| is_open(line));
        let whole = is_open(line).then(following).flatten().map(|last| lines[at..at + last + 2].join("\n"));
        // Two rows that each have a single quotation mark stay separate.
        let starts_field = line
            .rsplit_once('"')
            .is_some_and(|(before, _)| before.is_empty() || before.ends_with([',', ';', '\t']));
        let has_links = |line: &&str| !links::read(line).found.is_empty();
        let ends_field = |whole: &str| {
            let after = whole[line.len()..].split_once('"').map_or("", |(_, after)| after);
            after.is_empty() || after.starts_with([',', ';', '\t'])
        };
        let whole = whole.filter(|whole| {
            (starts_field && ends_field(whole)) || whole.lines().filter(has_links).count() <= 1
        });
        let number = at + 1;
        at += whole.as_ref().map_or(1, |whole| whole.lines().count());
        let row = whole.unwrap_or_else(|| (*line).to_owned());
        // Excel writes the separator above the table. Other programs write comments.
        let is_note = row.starts_with(['#', '`']) || row.to_lowercase().starts_with("sep=");
        if !is_note && row.contains(|c: char| !c.is_whitespace() && !",;\"|:-".contains(c)) {
            rows.push((number, row));
        }
    }
    rows
}

/// The most frequent separator in the first row that contains an address or an id, or otherwise in the first row.
fn separator(rows: &[(usize, String)]) -> Option<u8> {
    let is_markdown = |(_, row): &(usize, String)| row.starts_with('|');
    if rows.iter().any(is_markdown) && rows.iter().filter(|(_, row)| row.contains("://")).all(is_markdown) {
        return Some(b'|');
    }
    let count = |row: &str, separator: u8| row.bytes().filter(|byte| *byte == separator).count();
    let best = |row: &str| {
        let best = b"\t;,".iter().copied().max_by_key(|separator| count(row, *separator))?;
        (count(row, best) > 0).then_some(best)
    };
    let with_entry = rows.iter().find_map(|(_, row)| {
        let separator = best(row)?;
        entry(&fields(row, separator)).map(|_| separator)
    });
    with_entry.or_else(|| best(&rows.first()?.1))
}

/// The content of a row.
enum Entry<'a> {
    Channel {
        id: &'a str,
        name: Option<&'a str>,
    },
    /// The link of a video in a playlist of Takeout.
    PlaylistItem(String),
    /// Links or ids, among which [`Columns`] chooses.
    Sources,
}

fn entry(row: &[String]) -> Option<Entry<'_>> {
    let is_link = |field: &String| field.contains("://");
    let id = row.iter().position(|field| address::is_channel_id(field.trim()));
    // The name of a channel can look like the id of a video. Takeout's subscriptions have it after the id and the link.
    let is_takeout = id == Some(0) && row.len() == 3 && row[1].contains("/channel/") && !is_link(&row[2]);
    let id = id.filter(|_| is_takeout || !row.iter().any(|field| is_video(field)));
    // Tables of playlists also contain the account's own channel.
    if let Some(id) = id.filter(|id| *id == 0 || row.iter().any(|field| field.contains("/channel/"))) {
        let names = row.iter().filter(|field| !is_link(field) && **field != row[id] && !field.is_empty());
        return Some(Entry::Channel { id: &row[id], name: names.map(String::as_str).next() });
    }
    // Takeout writes playlists as video ids with times.
    let is_time = |field: &&str| {
        field.len() > 10 && field.as_bytes()[4] == b'-' && field.starts_with(|c: char| c.is_ascii_digit())
    };
    // Takeout wrote a space in front of some ids.
    let fields: Vec<&str> = row.iter().map(|field| field.trim()).collect();
    let is_id = |field: &&str| is_youtube(field) && !is_time(field);
    let is_list = fields.iter().any(is_time) && (fields.len() == 2 || fields.first().is_some_and(is_id));
    let id = fields.into_iter().find(is_id).filter(|_| is_list);
    match id.filter(|id| !row.iter().any(|field| field.trim() != *id && is_source(field))) {
        Some(id) => address::video("youtube", id).map(Entry::PlaylistItem),
        None => row.iter().any(|field| is_source(field)).then_some(Entry::Sources),
    }
}

fn fields(line: &str, separator: u8) -> Vec<String> {
    if separator == b'|' {
        // In Markdown, a link has a text: `[Title](https://…)`.
        let content = |cell: &str| match links::read(cell).found.as_slice() {
            [] => cell.trim().to_owned(),
            links => links.join(" "),
        };
        return line.split('|').map(content).collect();
    }
    // Setting up a reader takes much longer than reading a row.
    if !line.contains('"') {
        return line.split(char::from(separator)).map(str::to_owned).collect();
    }
    let mut reader =
        ReaderBuilder::new().delimiter(separator).has_headers(false).from_reader(line.as_bytes());
    let row = reader.records().next().and_then(Result::ok).unwrap_or_default();
    row.iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::super::read_links;

    const NICO: &str = "https://www.nicovideo.jp/watch/sm9";
    const TUBE: &str = "https://www.youtube.com/watch?v=dQw4w9WgXcQ";

    #[test]
    fn tables_are_read_as_spreadsheets_save_them() {
        let (one, two) = (format!("\"Café, one\",{NICO},2007"), format!("Two,{TUBE},2009"));
        let head = "Title,Link,Year";
        for (form, text) in [
            ("clean", format!("{head}\n{one}\n{two}\n")),
            ("a title above", format!("My films,,\n,,\n{head}\n{one}\n{two}\n")),
            ("empty rows below", format!("{head}\n{one}\n\n{two}\n,,\n\"\",,\n")),
            ("a note of the separator", format!("sep=,\n{head}\n{one}\n{two}\n")),
            ("comments above", format!("# Exported: 2022-06-01\n{head}\n{one}\n{two}\n")),
            ("two lines in a field", format!("{head}\n{}\n{two}\n", one.replace(", ", "\n"))),
            ("spaces behind commas", format!("Title, Link, Year\nOne, {NICO}, 2007\nTwo, {TUBE}, 2009\n")),
            ("semicolons", format!("Title;Link\n\"One, or so\";{NICO}\nTwo;{TUBE}\n")),
        ] {
            let file = read_links(text.as_bytes());
            let expected = ([NICO, TUBE].map(str::to_owned).to_vec(), Vec::<String>::new());
            assert_eq!((file.links, file.left_out), expected, "{form}");
        }
    }

    #[test]
    fn playlists_of_takeout_are_read_from_all_years() {
        let time = "2016-01-01 10:00:00 UTC";
        for text in [
            format!("Video ID,Playlist Video Creation Timestamp\ndQw4w9WgXcQ,{time}\n"),
            format!("Video-ID,Zeitstempel\n dQw4w9WgXcQ,{time}\n"),
            format!(
                "Playlist ID,Channel ID,Time Created,Title\nPLx,UCuAXFkgsw1L7xaCfnd5JJOw,{time},\"Mine, old\"\n\nVideo ID,Time Added\ndQw4w9WgXcQ,{time}\n"
            ),
            format!("Added;Video\n{time};dQw4w9WgXcQ\n"),
            format!("Video ID, Time Added\ndQw4w9WgXcQ, {time}\n"),
        ] {
            let file = read_links(text.as_bytes());
            assert_eq!((file.links, file.left_out), (vec![TUBE.to_owned()], Vec::new()), "{text}");
        }
    }

    /// Returns the links of a table, and the numbers of its subscriptions and messages.
    fn read(table: &str) -> (String, usize, usize) {
        let links = [
            ("NICO", NICO),
            ("TUBE", TUBE),
            ("USER", "https://www.nicovideo.jp/user/66"),
            ("OTHER", "https://a.example/"),
            ("CHANNEL", "UCuAXFkgsw1L7xaCfnd5JJOw"),
        ];
        let text = links.iter().fold(table.to_owned(), |text, (name, link)| text.replace(name, link));
        let file = read_links(text.as_bytes());
        let found = links.iter().fold(file.links.join(" "), |text, (name, link)| text.replace(link, name));
        (found, file.channels.len(), file.left_out.len())
    }

    #[test]
    fn all_videos_of_a_row_are_requested_without_their_creators() {
        for (table, links) in [
            ("title,uploader,video\nA,USER,NICO", "NICO"),
            ("| By | Title |\n|---|---|\n| [A](USER) | [B](NICO) |", "NICO"),
            ("url,Total_Views\nNICO,3", "NICO"),
            ("Titel;Von;Film\nA;USER;NICO", "NICO"),
            ("A,USER,NICO\nB,USER,TUBE", "NICO TUBE"),
            ("by,text,url\nUSER,\"One\nsee OTHER\",NICO", "NICO"),
            ("title,uploader,link\nA,OTHER1,OTHER2", "OTHER2"),
            ("channel_id,title,url\nCHANNEL,A,TUBE", "TUBE"),
            ("title,original,reupload\nA,NICO,TUBE\nB,,OTHER", "NICO TUBE OTHER"),
            ("title,id,by,codec\nA,sm9,USER,av1\nB,dQw4w9WgXcQ,USER,av1", "NICO TUBE"),
            ("标题\tBV号\nA\tBV1GJ411x7h7", "https://www.bilibili.com/video/BV1GJ411x7h7"),
            ("title,link\nA,USER\nB,NICO", "USER NICO"),
        ] {
            assert_eq!(read(table), (links.to_owned(), 0, 0), "{table}");
        }
    }

    #[test]
    fn ambiguous_links_get_a_message_or_a_question() {
        for (table, links, channels, messages) in [
            ("title,uploader,video\nDeleted,USER,\nA,USER,NICO", "NICO", 0, 1),
            ("title,a,b\nA,OTHER1,OTHER2", "", 0, 2),
            ("title,a,b\nA,OTHER,NICO", "NICO", 0, 1),
            ("title,uploader,number\nA,USER,9", "", 1, 0),
        ] {
            assert_eq!(read(table), (links.to_owned(), channels, messages), "{table}");
        }
    }

    #[test]
    fn rows_without_a_link_are_reported() {
        let file = read_links(format!("Title,Link\nDeleted,\n5\" pipe,{NICO}\n7\" pipe,{TUBE}\n").as_bytes());
        assert_eq!(file.links, [NICO, TUBE]);
        assert_eq!(file.left_out, ["line 2, Deleted,: no link"]);
    }
}
