//! Recognises the kind of a pasted text by its form alone. A damaged code thus gets the error of its kind.

use horahora_protocol::follow_link::FollowLink;

/// Within a message, shorter words are not taken for codes. A signature alone has more letters.
const MIN_CODE_LETTERS: usize = 60;
/// IDs of YouTube have this length, and can begin like a code.
const YOUTUBE_ID_LETTERS: usize = 11;
const ADDRESS_PREFIXES: [&str; 7] = ["/ip4/", "/ip6/", "/dns/", "/dns4/", "/dns6/", "/dnsaddr/", "/p2p/"];

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Pasted<'a> {
    Ticket(&'a str),
    ReplyCode(&'a str),
    FollowLink(String),
    NodeAddress(&'a str),
    /// A folder or file on the server.
    Path(&'a str),
    /// Everything else. The reader of links reports texts that have none.
    Links,
}

pub(super) fn recognise(text: &str) -> Pasted<'_> {
    let text = text.trim().trim_matches(['"', '\'', '`']);
    // Tickets come first: they are secret, and downloads are shared with other nodes.
    if let Some(ticket) = code(text, "hh1").or_else(|| text.contains("/groups/ticket#").then_some(text)) {
        Pasted::Ticket(ticket)
    } else if let Some(reply) = code(text, "hhr1") {
        Pasted::ReplyCode(reply)
    } else if let Some(link) = FollowLink::find(text) {
        Pasted::FollowLink(link)
    } else if ADDRESS_PREFIXES.iter().any(|prefix| text.starts_with(prefix)) {
        Pasted::NodeAddress(text)
    } else if text.starts_with("file:") || (text.starts_with('/') && !text.starts_with("//")) {
        Pasted::Path(text)
    } else {
        Pasted::Links
    }
}

/// A code that is the whole text, perhaps broken into lines, or one word of a message.
fn code<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let whole = text.split_once("/groups/ticket#").map_or(text, |(_, fragment)| fragment);
    let is_plain = whole.chars().all(|letter| letter.is_ascii_alphanumeric() || letter.is_whitespace());
    if is_plain && whole.starts_with(prefix) && whole.len() != YOUTUBE_ID_LETTERS {
        return Some(whole);
    }
    // Parts of a link's path and query are not words.
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"/=-_".contains(letter))
        .find(|word| word.starts_with(prefix) && word.len() >= MIN_CODE_LETTERS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_found_alone_in_links_and_in_messages() {
        let (ticket, reply) = (format!("hh1{}", "aB3".repeat(40)), format!("hhr1{}", "aB3".repeat(40)));
        for text in [
            format!(" {ticket}\n"),
            format!("http://nas.local:8080/groups/ticket#{ticket}"),
            format!("Join us: https://example.org/v/groups/ticket#{ticket} See you."),
            format!("チケットは{ticket}です"),
            format!("`horahora group join {ticket}`"),
        ] {
            assert_eq!(recognise(&text), Pasted::Ticket(&ticket), "{text}");
        }
        assert_eq!(recognise(&format!("My code: {reply}.")), Pasted::ReplyCode(&reply));
        let link = format!("https://example.org/groups/follow?link=hhfollow1{}", "0".repeat(9));
        assert!(matches!(recognise(&link), Pasted::FollowLink(_)));
    }

    #[test]
    fn damaged_codes_keep_their_kind() {
        for text in ["hh1abc", "hh1abcd\nefgh ijkl", "https://example.org/groups/ticket#"] {
            assert_eq!(recognise(text), Pasted::Ticket(text));
        }
        assert_eq!(recognise("hhr1abc"), Pasted::ReplyCode("hhr1abc"));
    }

    #[test]
    fn node_addresses_differ_from_paths() {
        for text in ["/ip4/192.0.2.1/tcp/4150/p2p/12D3Koo", "/dns4/nas/tcp/4150"] {
            assert_eq!(recognise(text), Pasted::NodeAddress(text));
        }
        for text in ["/", "/volume1/p2p/夏 2024", "/ip4-talks", "file:///srv/films"] {
            assert_eq!(recognise(text), Pasted::Path(text));
        }
        assert_eq!(recognise("'/srv/My films'"), Pasted::Path("/srv/My films"));
    }

    #[test]
    fn links_that_resemble_codes_stay_links() {
        let signed = format!("https://example.org/a.mp4?key=hh1{}", "a".repeat(90));
        for text in
            ["", "sm9", "hh1w9WgXcQa", "youtu.be/hh1w9WgXcQa", "hh1.example.org/a", "//nico.ms/sm9", &signed]
        {
            assert_eq!(recognise(text), Pasted::Links, "{text}");
        }
    }
}
