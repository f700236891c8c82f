//! Reads links from HTML and XML: browser bookmarks, saved pages, macOS shortcuts, sitemaps, and feeds in OPML.

use horahora_system::{links, read_text::TextStream};
use html5gum::{StartTag, Token};

use super::{FileError, LinkFile, address, lines::short, tokens::each_token};

pub(super) fn read(text: &mut TextStream<'_>, file: &mut LinkFile) -> Result<(), FileError> {
    // The text of a link repeats its address, often shortened. Scripts and styles contain addresses that are not wanted.
    let (mut inside, mut written) = (None, LinkFile::default());
    each_token(text, |token, line| {
        match token {
            Token::StartTag(tag) => {
                match tag.name.as_slice() {
                    b"outline" => take_outline(&tag, line, file),
                    b"a" => take_anchor(&tag, line, file),
                    _ => {}
                }
                let skipped = [b"a".as_slice(), b"script", b"style"].contains(&tag.name.as_slice());
                if skipped && !tag.self_closing && inside.is_none() {
                    inside = Some(tag.name);
                }
            }
            Token::EndTag(tag) if inside.as_ref() == Some(&tag.name) => inside = None,
            Token::String(words) if inside.is_none() && file.found == 0 => {
                links::read(&String::from_utf8_lossy(&words))
                    .found
                    .into_iter()
                    .for_each(|link| written.add_link(link));
            }
            Token::Error(error) if error.value == html5gum::Error::EofInTag => {
                file.left_out.push("the file is incomplete: it ends within a tag".to_owned());
            }
            _ => {}
        }
        file.check_limits().and(written.check_limits())
    })?;
    if file.found == 0 {
        file.links = written.links;
    }
    Ok(())
}

fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    let value = tag.attributes.get(name.as_bytes())?;
    Some(String::from_utf8_lossy(value).trim().to_owned()).filter(|value| !value.is_empty())
}

/// Reads a feed in OPML, as written by feed readers and by YouTube's old export.
fn take_outline(tag: &StartTag<()>, line: usize, file: &mut LinkFile) {
    let Some(feed) = attribute(tag, "xmlurl") else { return };
    let name = attribute(tag, "title").or_else(|| attribute(tag, "text"));
    let page = || attribute(tag, "htmlurl").filter(|page| links::is_known_site(page));
    match address::feed(&feed).or_else(page) {
        Some(link) => file.add_channel(link, name.as_deref()),
        None => {
            let (name, feed) = (short(name.as_ref().unwrap_or(&feed)), short(&feed));
            file.left_out.push(format!("line {line}, {name}: {feed} is not the feed of a known video site"));
        }
    }
}

fn take_anchor(tag: &StartTag<()>, line: usize, file: &mut LinkFile) {
    let Some(href) = attribute(tag, "href") else { return };
    let links = links::read(&href);
    match links.found.into_iter().next().filter(|_| !links.words) {
        Some(link) => file.add_link(link),
        // Ordinary pages contain links to their own sections. Browser bookmarks are recognised by their date, and each
        // should be a real link.
        None if attribute(tag, "add_date").is_some() => {
            file.left_out.push(format!("line {line}, {}: not the address of a web page", short(&href)));
        }
        None => {}
    }
}
