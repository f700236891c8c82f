//! Combines the links of all texts in an archive. If it contains subscriptions, only these count, because the rest is mostly
//! the watch history.

use std::fs::File;

use horahora_system::read_text::TextStream;

use super::{
    FileError, LinkFile, SAMPLE_BYTES,
    packed::{Unpacker, each_text},
    read_stream,
    watched::is_takeout_history,
};

/// Takeout's page with links to Google's help.
const OVERVIEW: &str = "archive_browser.html";

/// Reads a file with links, which can also be an archive or a database. Blocks the thread.
///
/// # Errors
/// If the file is damaged or exceeds a limit.
pub fn read_link_file(file: File, unpacker: &Unpacker) -> Result<LinkFile, FileError> {
    let (mut only, mut combined) = (None, Combined::default());
    let damaged = each_text(file, unpacker, &mut |name, text| match name {
        Some(name) => combined.add(name, text),
        None => read_stream(text).map(|file| only = Some(file)),
    })?;
    Ok(only.unwrap_or_else(|| combined.finish(damaged)))
}

#[derive(Default)]
struct Combined {
    all: LinkFile,
    /// The links of files without subscriptions.
    lists: LinkFile,
    /// The names of those files, with their numbers of links.
    list_names: Vec<(String, usize)>,
}

impl Combined {
    fn add(&mut self, name: &str, text: &mut TextStream<'_>) -> Result<(), FileError> {
        if name.ends_with(OVERVIEW) {
            return Ok(());
        }
        let history =
            format!("{name}: the watch history is not requested; import it on the Watch history page");
        let (sample, _) = text.peek(SAMPLE_BYTES)?;
        if is_takeout_history(sample) {
            self.all.notes.push(history);
            return Ok(());
        }
        let found = read_stream(text)?;
        // A note means that the file contains a history, which was recognised.
        if !found.channels.is_empty() || !found.notes.is_empty() {
            let all = &mut self.all;
            found.channels.into_iter().for_each(|channel| all.add_channel(channel.link, Some(&channel.name)));
            found.links.into_iter().for_each(|link| all.add_link(link));
            all.notes.extend(found.notes.into_iter().map(|note| format!("{name}: {note}")));
            all.left_out.extend(found.left_out.into_iter().map(|why| format!("{name}, {why}")));
        } else if found.is_history {
            self.all.notes.push(history);
        } else if !found.links.is_empty() {
            self.list_names.push((name.to_owned(), found.links.len()));
            found.links.into_iter().for_each(|link| self.lists.add_link(link));
        }
        self.all.check_limits().and(self.lists.check_limits())
    }

    fn finish(self, damaged: Vec<String>) -> LinkFile {
        let Self { mut all, lists, list_names } = self;
        all.left_out.extend(damaged.into_iter().map(|name| format!("{name}: it is damaged or encrypted")));
        if all.channels.is_empty() {
            lists.links.into_iter().for_each(|link| all.add_link(link));
        } else {
            let why =
                "not requested, because the file contains subscriptions; unpack it to request this list";
            let note = |(name, count)| {
                format!("{name}: {count} {}: {why}", if count == 1 { "link" } else { "links" })
            };
            all.notes.extend(list_names.into_iter().map(note));
        }
        if all.links.is_empty() && all.channels.is_empty() {
            all.left_out.push("the file contains no subscriptions and no links to videos".to_owned());
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::packed::tests::{opened, zip},
        *,
    };

    const ID: &str = "UCuAXFkgsw1L7xaCfnd5JJOw";

    fn read(bytes: &[u8]) -> Result<LinkFile, FileError> {
        let (file, unpacker) = opened(bytes);
        read_link_file(file, &unpacker)
    }

    #[test]
    fn subscriptions_of_an_archive_are_preferred_and_the_rest_is_named() {
        let links = |files: &[(&str, &str)]| read(&zip(files)).unwrap();
        let playlist = "Video ID,Playlist Video Creation Timestamp\ndQw4w9WgXcQ,2021-01-01T00:00:00+00:00\n";
        let history = r#"[{"header":"YouTube","titleUrl":"https://www.youtube.com/watch?v=jNQXAC9IVRw","time":"2020-09-13T12:26:40Z"}]"#;
        let channels =
            format!("Channel Id,Channel Url,Channel Title\n{ID},http://www.youtube.com/channel/{ID},One\n");
        let texts = [
            ("Takeout/archive_browser.html", "<html><body><a href=\"https://support.google.com/a\">Help</a>"),
            ("Takeout/playlists/later.csv", playlist),
            ("Takeout/history/watch-history.json", history),
            ("Takeout/subscriptions/subscriptions.csv", &channels),
        ];
        let found = links(&texts);
        assert_eq!((found.channels.len(), found.links.len(), found.left_out.len()), (1, 0, 0), "{found:?}");
        assert_eq!(found.notes.len(), 2, "{found:?}");
        assert_eq!(links(&texts[..3]).links, ["https://www.youtube.com/watch?v=dQw4w9WgXcQ"]);
        let newpipe = format!(
            r#"{{"subscriptions":[{{"url":"https://www.youtube.com/channel/{ID}","name":"One"}}],"history":[{{"url":"https://www.youtube.com/watch?v=jNQXAC9IVRw"}}]}}"#
        );
        let found = links(&[("newpipe.db", &newpipe)]);
        assert_eq!((found.channels[0].name.as_str(), found.links.len()), ("One", 0), "{found:?}");
        let playlist = r#"{"subscriptions":[],"history":[{"url":"x"}],"playlists":[{"url":"https://www.youtube.com/watch?v=jNQXAC9IVRw"}]}"#;
        let found = links(&[("newpipe.db", playlist)]);
        assert_eq!((found.links.len(), found.notes.len()), (1, 1), "{found:?}");
        assert_eq!(links(&[]).left_out.len(), 1);
        let damaged = Combined::default().finish(vec!["half.json".to_owned()]);
        assert_eq!(damaged.left_out[0], "half.json: it is damaged or encrypted");
    }

    #[tokio::test]
    async fn shortcuts_of_safari_are_read() {
        // A binary property list with the dictionary {"URL": LINK}, as macOS writes it.
        let link = "https://www.nicovideo.jp/watch/sm9";
        let mut list = b"bplist00\xd1\x01\x02SURL\x5f\x10".to_vec();
        list.push(u8::try_from(link.len()).unwrap());
        list.extend(link.bytes());
        let table = list.len();
        list.extend([8, 11, 15]);
        list.extend([0, 0, 0, 0, 0, 0, 1, 1]);
        for number in [3, 0, table] {
            list.extend(u64::try_from(number).unwrap().to_be_bytes());
        }
        let both = horahora_system::tasks::spawn_blocking(move || (read(&list), read(b"bplist00damaged")));
        let (found, damaged) = both.await.unwrap();
        assert_eq!(found.unwrap().links, [link]);
        assert!(matches!(damaged, Err(FileError::Damaged(_))), "{damaged:?}");
    }
}
