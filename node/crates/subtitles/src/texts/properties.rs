//! Property tests: in damaged subtitle files of any format, all undamaged lines are still found.

use proptest::{
    prelude::{Just, ProptestConfig, Strategy, any},
    prop_assert, proptest,
    sample::select,
    test_runner::RngSeed,
};
use serde_json::json;

use super::{Subtitles, cue::clock, read};

/// A format: header, function that writes a line by its number, separator, and end.
type Format = (&'static str, fn(usize) -> String, &'static str, &'static str);

const FORMATS: [Format; 13] = [
    ("", |n| format!("{n}\n{},000 --> {},500\n{}", time(n), time(n), words(n)), "\n\n", "\n"),
    ("", |n| format!("{},000 --> {},500\n{}", time(n), time(n), words(n)), "\r\n\r\n", ""),
    ("WEBVTT\n\n", |n| format!("{}.000 --> {}.500\n{}", time(n), time(n), words(n)), "\n\n", "\n"),
    ("WEBVTT\n\n", |n| format!("{},000 --> {},500\n{}", time(n), time(n), words(n)), "\n\n", "\n"),
    ("", |n| format!("{}.000,{}.500\n{}", time(n), time(n), words(n)), "\n\n", "\n"),
    ("", |n| format!("[{n}0][{n}5]{}", words(n)), "\n", "\n"),
    ("[ti:x]\n", |n| format!("[00:{n:02}.00]{}", words(n)), "\n", "\n"),
    (
        "[Script Info]\n\n[Events]\nFormat: Layer, Start, End, Style, Name, MarginL, MarginR, MarginV, Effect, Text\n",
        |n| format!("Dialogue: 0,{}.00,{}.50,Default,,0,0,0,,{}", time(n), time(n), words(n)),
        "\n",
        "\n",
    ),
    (
        "<SAMI><BODY>\n",
        |n| format!("<SYNC Start={}000><P Class=KRCC>{}", n, words(n)),
        "\n",
        "</BODY></SAMI>",
    ),
    (
        "<tt><body><div>",
        |n| format!("<p begin=\"{}.000\" end=\"{}.500\">{}</p>", time(n), time(n), words(n)),
        "",
        "</div></body></tt>",
    ),
    (
        "<timedtext format=\"3\"><body>",
        |n| format!("<p t=\"{n}000\" d=\"500\">{}</p>", words(n)),
        "\n",
        "</body></timedtext>",
    ),
    (
        "{\"events\": [",
        |n| json!({ "tStartMs": n * 1_000, "dDurationMs": 500, "segs": [{ "utf8": words(n) }] }).to_string(),
        ", ",
        "]}",
    ),
    (
        "{\"body\": [",
        |n| json!({ "from": n, "to": n as f64 + 0.5, "content": words(n) }).to_string(),
        ",",
        "]}",
    ),
];

fn time(number: usize) -> String {
    format!("0:00:{number:02}")
}

fn words(number: usize) -> String {
    format!("naïve 字幕 no. {number}.")
}

/// Whether the line with this number is shown at its time.
fn has(webvtt: &str, number: usize) -> bool {
    let mut cues = webvtt.split("\n\n").map(|cue| cue.replace("0:00:", "00:"));
    let start = clock(number as u64 * 1_000);
    cues.any(|cue| cue.contains(&format!("{start} -->")) && cue.contains(&words(number)))
}

fn seeded() -> ProptestConfig {
    ProptestConfig {
        cases: 1_000,
        rng_seed: RngSeed::Fixed(37),
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn undamaged_lines_are_found_in_damaged_files(
        format in select(&FORMATS[..]),
        (count, damaged) in (1_usize..6).prop_flat_map(|count| (Just(count), 0..=count)),
        (at, cut, put) in (any::<usize>(), 0_usize..20, "[\"'<>&{}\\[\\]\\\\/,:p 0\n\u{8}-]{0,5}"),
    ) {
        let (header, line, between, end) = format;
        let change = |number: usize, text: String| {
            if number != damaged {
                return text;
            }
            let letters: Vec<char> = text.chars().collect();
            let start = at % (letters.len() + 1);
            let end = (start + cut).min(letters.len());
            letters[..start].iter().copied().chain(put.chars()).chain(letters[end..].iter().copied()).collect()
        };
        let lines: Vec<_> = (0..count).map(|number| change(number, line(number))).collect();
        // If `damaged` equals the number of lines, the header is damaged instead.
        let text = format!("{}{}{end}", change(count, header.to_owned()), lines.join(between));
        let webvtt = match read(text.as_bytes(), None) {
            Some(Subtitles::Converted { webvtt, .. }) => webvtt,
            Some(Subtitles::Shown) => text.clone(),
            None => String::new(),
        };
        // If the header's line break is damaged, the first line is lost.
        for number in (0..count).filter(|number| *number != damaged && (*number, damaged) != (0, count)) {
            prop_assert!(has(&webvtt, number), "{number} of {text}\n{webvtt}");
        }
    }

    #[test]
    fn random_bytes_do_not_panic(bytes in any::<Vec<u8>>(), text in "[\\[{<\"'p:0-9 >,.\n}\\]-]{0,80}") {
        let _ = (read(&bytes, None), read(text.as_bytes(), Some("ja")));
    }
}
