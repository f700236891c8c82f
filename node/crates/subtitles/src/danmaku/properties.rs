//! Property tests: in damaged files of any format and encoding, all undamaged comments are still found.

use proptest::{
    prelude::{Just, ProptestConfig, Strategy, any, prop_oneof},
    prop_assert, proptest,
    sample::select,
    test_runner::RngSeed,
};
use serde_json::{Value, json};

use super::{Comment, is_danmaku, read};

/// A format: header, function that writes a comment by its number, separator, and end.
type Format = (&'static str, fn(usize) -> String, &'static str, &'static str);

const FORMATS: [Format; 7] = [
    ("<?xml version=\"1.0\"?>\n<i><chatid>1</chatid>", bilibili, "\n", "</i>"),
    ("<packet><thread thread=\"1\"/>", old_xml, "", "</packet>"),
    ("[", comment, ", ", "]"),
    ("[{\"ping\": {\"content\": \"rs:0\"}}, ", old_json, ", ", "]"),
    ("{\"meta\": {}, \"data\": {\"threads\": [{\"fork\": \"main\", \"comments\": [", comment, ",\n", "]}]}}"),
    ("", live_chat, "\n", "\n"),
    ("", old_json, "\r\n", ""),
];

fn words(number: usize) -> String {
    format!("弾幕 {number} naïve & <3")
}

fn escaped(number: usize) -> String {
    words(number).replace('&', "&amp;").replace('<', "&lt;")
}

fn bilibili(number: usize) -> String {
    format!("<d p=\"{number}.00000,1,25,16777215,1700000000,0,abcd,1\">{}</d>", escaped(number))
}

fn old_xml(number: usize) -> String {
    let vpos = number * 100;
    format!(
        "<chat thread=\"1\" no=\"1\" vpos=\"{vpos}\" mail=\"184 ue\" user_id=\"a\">{}</chat>",
        escaped(number)
    )
}

fn comment(number: usize) -> String {
    json!({ "no": 1, "vposMs": number * 1_000, "body": words(number), "commands": ["ue"], "userId": "a" })
        .to_string()
}

fn old_json(number: usize) -> String {
    json!({ "chat": { "vpos": number * 100, "content": words(number), "mail": "184 ue", "user_id": "a" } })
        .to_string()
}

fn live_chat(number: usize) -> String {
    let message =
        json!({ "message": { "runs": [{ "text": words(number) }] }, "authorName": { "simpleText": "a" } });
    let action = json!({ "addChatItemAction": { "item": { "liveChatTextMessageRenderer": message } } });
    let offset = (number * 1_000).to_string();
    json!({ "replayChatItemAction": { "actions": [action], "videoOffsetTimeMsec": offset } }).to_string()
}

fn has(comments: &[Comment], number: usize) -> bool {
    comments.iter().any(|comment| comment.t_ms == number as u64 * 1_000 && comment.text == words(number))
}

/// Removes `cut` characters at a position and inserts others.
fn damage(text: &str, (at, cut, put): (usize, usize, &str)) -> String {
    let letters: Vec<char> = text.chars().collect();
    let start = at % (letters.len() + 1);
    let end = (start + cut).min(letters.len());
    letters[..start].iter().copied().chain(put.chars()).chain(letters[end..].iter().copied()).collect()
}

fn encoded(text: &str, encoding: usize) -> Vec<u8> {
    match encoding {
        0 => text.as_bytes().to_vec(),
        1 => [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        _ => [0xff, 0xfe].into_iter().chain(text.encode_utf16().flat_map(u16::to_le_bytes)).collect(),
    }
}

fn seeded() -> ProptestConfig {
    ProptestConfig {
        cases: 500,
        rng_seed: RngSeed::Fixed(37),
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

fn value() -> impl Strategy<Value = Value> {
    prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        "\\PC{0,9}".prop_map(Value::from),
        Just(json!([{}, 1])),
        Just(json!({ "a": [] }))
    ]
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn undamaged_comments_are_found_in_damaged_files(
        format in select(&FORMATS[..]),
        (count, damaged) in (1_usize..6).prop_flat_map(|count| (Just(count), 0..=count)),
        place in (any::<usize>(), 0_usize..30, "[\"'<>&{}\\[\\]\\\\/,:d 0\n\u{8}]{0,6}"),
        encoding in 0_usize..3,
    ) {
        let (header, record, between, end) = format;
        let change = |number: usize, text: String| {
            if number == damaged { damage(&text, (place.0, place.1, &place.2)) } else { text }
        };
        let records: Vec<_> = (0..count).map(|number| change(number, record(number))).collect();
        // If `damaged` equals the number of comments, the header is damaged instead.
        let text = format!("{}{}{end}", change(count, header.to_owned()), records.join(between));
        let found = read(&encoded(&text, encoding)).unwrap_or_default();
        for number in (0..count).filter(|number| *number != damaged) {
            prop_assert!(has(&found, number), "{number} of {text}: {found:?}");
        }
    }

    #[test]
    fn incomplete_files_have_all_comments_before_their_end(format in select(&FORMATS[..]), cut in any::<usize>()) {
        let (header, record, between, _) = format;
        let records: Vec<_> = (0..5).map(record).collect();
        let whole = header.to_owned() + &records.join(between);
        let bytes = &whole.as_bytes()[..cut % whole.len()];
        let found = read(bytes).unwrap_or_default();
        let mut end = header.len();
        for (number, record) in records.iter().enumerate() {
            end += record.len();
            prop_assert!(end > bytes.len() || has(&found, number) && is_danmaku(bytes), "{number}: {found:?}");
            end += between.len();
        }
    }

    #[test]
    fn fields_with_wrong_types_are_ignored(
        fields in proptest::collection::vec((select(vec!["commands", "userId", "postedAt", "fork", "no", "isPremium", "x"]), value()), 0..5),
    ) {
        let mut odd = json!({ "vposMs": "1000", "body": words(1) });
        for (name, value) in fields {
            odd[name] = value;
        }
        let found = read(json!([odd, { "vposMs": 2_000, "body": words(2) }, { "vposMs": [], "body": {} }]).to_string().as_bytes()).unwrap();
        prop_assert!(found.len() == 2 && has(&found, 1) && has(&found, 2), "{found:?}");
    }

    #[test]
    fn random_bytes_do_not_panic(bytes in any::<Vec<u8>>(), text in "[\\[{<\"'d chat=,:&;#/>}\\]0-9]{0,80}") {
        let _ = (read(&bytes), is_danmaku(&bytes), read(text.as_bytes()));
    }
}
