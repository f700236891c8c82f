//! Danmaku from Bilibili in the binary format of its apps, as yutto and other downloaders save it.

use prost::Message;

use super::{Comment, bilibili};

/// Font size of comments without one.
const MEDIUM: i32 = 25;

/// A part of a video's danmaku. Its comments are decoded one by one, so that a damaged one does not affect the others.
#[derive(Clone, PartialEq, Message)]
struct Segment {
    #[prost(bytes = "vec", repeated, tag = "1")]
    comments: Vec<Vec<u8>>,
}

/// The fields of a comment that are used. Source: bilibili-API-collect, `DanmakuElem`.
#[derive(Clone, PartialEq, Message)]
struct Element {
    #[prost(int32, tag = "2")]
    at_ms: i32,
    #[prost(int32, tag = "3")]
    mode: i32,
    #[prost(int32, tag = "4")]
    size: i32,
    #[prost(uint32, tag = "5")]
    colour: u32,
    #[prost(string, tag = "6")]
    user: String,
    #[prost(string, tag = "7")]
    text: String,
    #[prost(int64, tag = "8")]
    sent_s: i64,
}

/// Reads the comments of a file. Returns `None` if it has another format.
pub(super) fn read(bytes: &[u8]) -> Option<Vec<Comment>> {
    let mut segment = Segment::default();
    // If the end is missing, the comments before it stay.
    let _ = segment.merge(bytes);
    let elements = segment.comments.iter().filter_map(|comment| Element::decode(comment.as_slice()).ok());
    let elements: Vec<_> = elements.filter(|element| !element.text.is_empty()).collect();
    let is_known = !elements.is_empty() && elements.len() * 2 >= segment.comments.len();
    is_known.then(|| elements.iter().filter_map(comment).collect())
}

/// Converts a comment to the fields of the site's XML files.
fn comment(element: &Element) -> Option<Comment> {
    let Element { at_ms, mode, size, colour, user, text, sent_s } = element;
    let (seconds, size) = (f64::from(*at_ms) / 1000.0, if *size > 0 { *size } else { MEDIUM });
    bilibili::comment(&format!("{seconds},{mode},{size},{colour},{sent_s},0,{user}"), text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::danmaku::{is_danmaku, merge, read};

    fn file(texts: &[&str]) -> Vec<u8> {
        let element = |(number, text): (i32, &&str)| Element {
            at_ms: 500 * number,
            mode: 1,
            size: 25,
            colour: 0xff_ff_ff,
            user: "a".to_owned(),
            text: (*text).to_owned(),
            sent_s: 1_700_000_001,
        };
        Segment { comments: (1..).zip(texts).map(|one| element(one).encode_to_vec()).collect() }
            .encode_to_vec()
    }

    #[test]
    fn binary_danmaku_equal_those_of_the_xml_file() {
        let bytes = file(&["前方高能", "二"]);
        let xml = "<i><d p=\"0.50000,1,25,16777215,1700000001,0,a,1\">前方高能</d></i>";
        assert!(is_danmaku(&bytes));
        let whole = merge(vec![read(&bytes).unwrap(), read(xml.as_bytes()).unwrap()]);
        let texts: Vec<_> =
            whole.comments.iter().map(|comment| (comment.t_ms, comment.text.as_str())).collect();
        assert_eq!(texts, [(500, "前方高能"), (1_000, "二")]);
    }

    #[test]
    fn damaged_comments_do_not_affect_others() {
        let mut bytes = file(&["一", "二", "三"]);
        assert_eq!(super::read(&bytes[..bytes.len() - 3]).unwrap().len(), 2, "the end is missing");
        let place = bytes.windows(3).position(|three| three == "二".as_bytes()).unwrap();
        bytes[place] = 0xff;
        assert_eq!(super::read(&bytes).unwrap().len(), 2);
        for other in ["", "\n", "\n<tt></tt>", "1\n00:00:01,000 --> 00:00:02,000\nHi\n", "\n\u{1}"] {
            assert_eq!(super::read(other.as_bytes()), None, "{other}");
        }
    }
}
