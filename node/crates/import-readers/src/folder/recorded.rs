//! Finds the time at which a personal video was recorded, in the tags of its file or in its name.

use std::collections::BTreeMap;

use horahora_protocol::Timestamp;
use horahora_sources::fields::moment;
use horahora_system::{clock, text::fold};

/// Tags with a time, best first. Exports from Apple's programs keep the first one, and put the time of the export in the last.
const TAGS: [&str; 4] = ["com.apple.quicktime.creationdate", "date_recorded", "date", "creation_time"];
/// Cameras without a clock write a day of 1904 or 1970.
const EARLIEST: Timestamp = Timestamp(365 * clock::DAY_MS);
/// Google's phones name their files in UTC, and all other devices in local time.
const UTC_PREFIX: &str = "pxl_";

/// The time in the tags, or else in the file's name. The keys of `tags` are in lower case.
#[must_use]
pub fn recording_time(name: &str, tags: &BTreeMap<String, String>) -> Option<Timestamp> {
    let offset_ms = |at: Timestamp| {
        let local = clock::local(at);
        local.day * clock::DAY_MS.cast_signed() + local.ms.cast_signed() - at.0.cast_signed()
    };
    find(name, tags, clock::now(), offset_ms)
}

/// `offset_ms` gives the distance of local time from UTC.
fn find(
    name: &str,
    tags: &BTreeMap<String, String>,
    now: Timestamp,
    offset_ms: impl Fn(Timestamp) -> i64,
) -> Option<Timestamp> {
    let is_plausible = |at: &Timestamp| (EARLIEST..=now.plus_ms(clock::DAY_MS)).contains(at);
    let in_tag = |tag: &&str| moment(&tags.get(*tag)?.as_str().into(), now).filter(is_plausible);
    let name = fold(name);
    let numbers = numbers(&name);
    let in_name = |start: usize| {
        let (day, time_ms) = date_at(&numbers[start..])?;
        let at = day.plus_ms(time_ms.unwrap_or(0));
        // A day without a time stays at midnight in UTC, which pages show as that day in every time zone.
        let offset = if time_ms.is_none() || name.starts_with(UTC_PREFIX) { 0 } else { offset_ms(at) };
        Some(Timestamp(at.0.saturating_add_signed(-offset))).filter(is_plausible)
    };
    TAGS.iter().find_map(in_tag).or_else(|| (0..numbers.len()).find_map(in_name))
}

/// A number in a name, and the text between it and the next one.
type Number<'a> = (&'a str, &'a str);

fn numbers(name: &str) -> Vec<Number<'_>> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let (mut numbers, mut rest) = (Vec::new(), &name[name.find(is_digit).unwrap_or(name.len())..]);
    while !rest.is_empty() {
        let (digits, after) = rest.split_at(rest.find(|letter| !is_digit(letter)).unwrap_or(rest.len()));
        let (gap, next) = after.split_at(after.find(is_digit).unwrap_or(after.len()));
        numbers.push((digits, gap));
        rest = next;
    }
    numbers
}

/// The day with which these numbers begin, and the time after it.
fn date_at(numbers: &[Number<'_>]) -> Option<(Timestamp, Option<u64>)> {
    let midnight = |day: &str| clock::midnight("%Y%m%d", day);
    let (day, gap, rest) = match numbers {
        [(digits, _), ..] if matches!(digits.len(), 14 | 17) => {
            return Some((midnight(&digits[..8])?, Some(time_ms(&digits[8..])?)));
        }
        [(day, gap), rest @ ..] if day.len() == 8 => (midnight(day)?, *gap, rest),
        [(year, "年"), (month, "月"), (day, gap), rest @ ..] if year.len() == 4 => {
            (midnight(&format!("{year}{month:0>2}{day:0>2}"))?, *gap, rest)
        }
        [(year, one @ ("-" | "_" | "." | " ")), (month, other), (day, gap), rest @ ..]
            if one == other && [year.len(), month.len(), day.len()] == [4, 2, 2] =>
        {
            (midnight(&format!("{year}{month}{day}"))?, *gap, rest)
        }
        _ => return None,
    };
    let time = match rest {
        _ if !matches!(gap, "_" | "-" | " " | "t" | " at ") => None,
        [(digits, _), ..] if matches!(digits.len(), 6 | 9) => time_ms(digits),
        [(hours, "-" | "." | ":" | "_"), (minutes, _), (seconds, _), ..] if seconds.len() == 2 => {
            time_ms(&format!("{hours:0>2}{minutes}{seconds}"))
        }
        _ => None,
    };
    Some((day, time))
}

/// Reads `HHMMSS` at the start of the digits.
fn time_ms(digits: &str) -> Option<u64> {
    let part =
        |at: usize, limit: u64| digits.get(at..at + 2)?.parse::<u64>().ok().filter(|part| *part < limit);
    Some(((part(0, 24)? * 60 + part(2, 60)?) * 60 + part(4, 60)?) * 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The result on 14 November 2023, two hours east of UTC.
    fn time(name: &str, tags: &[(&str, &str)]) -> String {
        let tags = tags.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let found = find(name, &tags, Timestamp(1_700_000_000_000), |_| 7_200_000);
        found.and_then(clock::utc).map(|at| at.to_string()).unwrap_or_default()
    }

    #[test]
    fn names_of_cameras_and_apps_give_their_time() {
        let (day, noon) = ("2019-08-01T00:00:00Z", "2019-08-01T10:30:05Z");
        for (name, expected) in [
            ("IMG_20190801_123005.mp4", noon),
            ("VID20190801123005.mp4", noon),
            ("DJI_20190801123005_0001_D.MP4", noon),
            ("PXL_20190801_103005123.TS.mp4", noon),
            ("2019-08-01 12.30.05.mov", noon),
            ("WhatsApp Video 2019-08-01 at 12.30.05.mp4", noon),
            ("Part 2 2019-08-01-12-30-05.mkv", noon),
            ("VID-20190801-WA0003.mp4", day),
            ("2019-08-01 Beach 2.mp4", day),
            ("2019.08.01.mp4", day),
            ("２０１９年８月１日 花火.mp4", day),
            ("20190801_996100.mp4", day),
            ("IMG_1040.MOV", ""),
            ("Film 2019 1080p.mkv", ""),
            ("2019-13-01.mp4", ""),
            ("2019-08_01.mp4", ""),
            ("19700101_000010.mp4", ""),
            ("20990801.mp4", ""),
            ("1564660800000.mp4", ""),
            ("", ""),
        ] {
            assert_eq!(time(name, &[]), expected, "{name}");
        }
    }

    #[test]
    fn tags_come_before_the_name_unless_the_camera_had_no_clock() {
        let (name, created) = ("2015-01-02.mp4", ("creation_time", "2020-05-06T07:08:09.000000Z"));
        let apple = ("com.apple.quicktime.creationdate", "2019-08-01T12:30:05+0200");
        assert_eq!(time(name, &[created, apple]), "2019-08-01T10:30:05Z");
        assert_eq!(time(name, &[created, ("date", "2009")]), "2020-05-06T07:08:09Z");
        for unknown in
            ["1904-01-01T00:00:00Z", "1970-01-01T00:00:00Z", "1970-01-05 10:00:00", "2036-02-06", "x"]
        {
            assert_eq!(time(name, &[("creation_time", unknown)]), "2015-01-02T00:00:00Z", "{unknown}");
        }
    }
}
