//! Daily time ranges such as `01:00-07:00`.

use serde::Deserialize;

use super::written::{Written, half_width};
use crate::clock;

/// Characters that people put between two times.
const DASHES: [char; 6] = ['-', '–', '—', '−', '〜', '~'];
/// Characters that people put between two ranges.
const BETWEEN: [char; 6] = [',', ';', '、', '\n', '&', '+'];
/// Minutes of a day.
const DAY: usize = 1_440;
const MINUTE_MS: u64 = 60_000;
const NOON: usize = 720;

/// Times of the day, in one or more ranges. A range can include midnight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Hours {
    /// One bit for each minute.
    minutes: [u64; DAY.div_ceil(64)],
}

impl Hours {
    /// The time until the next range starts, for a time `at` in ms since midnight. None if `at` is within a range.
    #[must_use]
    pub fn opens_in_ms(&self, at: u64) -> Option<u64> {
        self.changes_in_ms(at, true)
    }

    /// The time until the current range ends, for a time `at` in ms since midnight. None if `at` is not within a range.
    #[must_use]
    pub fn ends_in_ms(&self, at: u64) -> Option<u64> {
        self.changes_in_ms(at, false)
    }

    /// The time until the state becomes `wanted`. None if it is already.
    fn changes_in_ms(&self, at: u64, wanted: bool) -> Option<u64> {
        let now = usize::try_from(at % clock::DAY_MS / MINUTE_MS).unwrap_or_default();
        let minutes = (0..DAY).find(|later| self.has(now + later) == wanted)?;
        (minutes > 0).then(|| minutes as u64 * MINUTE_MS - at % MINUTE_MS)
    }

    fn has(&self, minute: usize) -> bool {
        let minute = minute % DAY;
        self.minutes[minute / 64] >> (minute % 64) & 1 == 1
    }

    fn add(&mut self, (from, to): (usize, usize)) {
        let length = (to + DAY - from) % DAY;
        for minute in (from..from + length).map(|minute| minute % DAY) {
            self.minutes[minute / 64] |= 1 << (minute % 64);
        }
    }
}

impl TryFrom<String> for Hours {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not a time range such as 18:00-23:00 or 6pm-11pm");
        let mut hours = Self { minutes: [0; DAY.div_ceil(64)] };
        let text = half_width(&text).to_lowercase().replace(" and ", ",");
        for part in text.split(BETWEEN).filter(|part| !part.trim().is_empty()) {
            hours.add(range(part).ok_or_else(wrong)?);
        }
        let some = (0..DAY).any(|minute| hours.has(minute));
        // A range without an end would stop the node for good.
        if some && (0..DAY).any(|minute| !hours.has(minute)) { Ok(hours) } else { Err(wrong()) }
    }
}

/// The first and the last minute of a range such as `18:00-23:00`, `6pm-11pm` or `6-11pm`.
fn range(text: &str) -> Option<(usize, usize)> {
    let (from, to) = text.split_once(DASHES).or_else(|| text.split_once(" to "))?;
    let ((from, from_half), (to, to_half)) = (time(from)?, time(to)?);
    let half_day = |minute: usize, half: Half| match half {
        Half::Morning => minute % NOON,
        Half::Afternoon => minute % NOON + NOON,
    };
    let to = to_half.map_or(to, |half| half_day(to, half));
    let from = match (from_half, to_half) {
        (Some(half), _) => half_day(from, half),
        // `6-11pm` starts in the evening, but `11-1pm` in the morning.
        (None, Some(_)) if (60..=NOON + 59).contains(&from) => {
            let both = [Half::Morning, Half::Afternoon].map(|half| half_day(from, half));
            both.into_iter().min_by_key(|from| (to + DAY - from - 1) % DAY)?
        }
        (None, _) => from,
    };
    (from % DAY != to % DAY).then_some((from % DAY, to % DAY))
}

#[derive(Clone, Copy)]
enum Half {
    Morning,
    Afternoon,
}

/// The minute of a time such as `18:00`, `18`, `6.30 pm` or `18時`, and the half of the day if it is named.
fn time(text: &str) -> Option<(usize, Option<Half>)> {
    let text = text.replace([' ', '\u{a0}', '\u{202f}'], "").replace("a.m.", "am").replace("p.m.", "pm");
    let halves =
        [("am", Half::Morning), ("pm", Half::Afternoon), ("午前", Half::Morning), ("午後", Half::Afternoon)];
    let halves = halves.into_iter().chain([("上午", Half::Morning), ("下午", Half::Afternoon)]);
    let named = halves.into_iter().find_map(|(name, half)| {
        Some((text.strip_suffix(name).or_else(|| text.strip_prefix(name))?.to_owned(), half))
    });
    let (clock, half) = named.map_or((text, None), |(clock, half)| (clock, Some(half)));
    let clock = clock.trim_end_matches(['分', 'h']).replace(['時', '时', '点', '點', '.', 'h'], ":");
    let (hour, minute) = clock.split_once(':').unwrap_or((&clock, ""));
    let number = |text: &str| text.parse::<usize>().ok().filter(|_| text.len() <= 2);
    let (hour, minute) = (number(hour)?, if minute.is_empty() { 0 } else { number(minute)? });
    let fits = match half {
        Some(_) => (1..=12).contains(&hour),
        // 24:00 is midnight.
        None => hour < 24 || (hour, minute) == (24, 0),
    };
    (fits && minute < 60).then_some((hour * 60 + minute, half))
}

impl Written for Hours {
    fn read(text: &str) -> Result<Self, String> {
        text.to_owned().try_into()
    }
}

impl std::fmt::Display for Hours {
    /// Writes a single range as earlier versions do.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let starts = (0..DAY).filter(|minute| self.has(*minute) && !self.has(minute + DAY - 1));
        for (index, from) in starts.enumerate() {
            let to = (from..from + DAY).find(|minute| !self.has(*minute)).unwrap_or(from) % DAY;
            let comma = if index > 0 { ", " } else { "" };
            write!(f, "{comma}{:02}:{:02}-{:02}:{:02}", from / 60, from % 60, to / 60, to % 60)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;

    fn hours(text: &str) -> Result<Hours, String> {
        Hours::try_from(text.to_owned())
    }

    #[test]
    fn ranges_can_include_midnight_and_invalid_ones_are_refused() {
        let (night, late) = (hours("01:00-07:00").unwrap(), hours("22:30-06:00").unwrap());
        assert_eq!(night.opens_in_ms(2 * HOUR), None);
        assert_eq!(night.opens_in_ms(7 * HOUR), Some(18 * HOUR));
        assert_eq!(night.opens_in_ms(0), Some(HOUR));
        assert_eq!(night.opens_in_ms(1), Some(HOUR - 1));
        assert_eq!((late.opens_in_ms(23 * HOUR), late.opens_in_ms(HOUR)), (None, None));
        assert_eq!(late.opens_in_ms(12 * HOUR), Some(10 * HOUR + HOUR / 2));
        assert_eq!((late.ends_in_ms(23 * HOUR), late.ends_in_ms(12 * HOUR)), (Some(7 * HOUR), None));
        let evening = hours("18:00-24:00").unwrap();
        assert_eq!((evening.opens_in_ms(23 * HOUR), evening.opens_in_ms(0)), (None, Some(18 * HOUR)));
        for wrong in
            ["", "18", "00:00-24:00", "24:01-07:00", "25-7", "1:00-1:00", "01:60-02:00", "13pm-2pm", "-"]
        {
            assert!(hours(wrong).unwrap_err().contains("18:00-23:00"), "{wrong}");
        }
    }

    #[test]
    fn common_notations_are_stored_in_one_form() {
        for text in [
            "18:00-23:00",
            "18-23",
            "6pm-11pm",
            "6 PM – 11 PM",
            "6-11pm",
            "6:00 p.m. to 11:00 p.m.",
            "18.00 - 23.00",
            "18h-23h",
            "18時〜23時",
            "午後6時-午後11時",
            "１８：００～２３：００",
            "18:00-20:00, 19:00-23:00",
        ] {
            assert_eq!(hours(text).map(|hours| hours.to_string()).as_deref(), Ok("18:00-23:00"), "{text}");
        }
        for (text, stored) in [
            ("11-1pm", "11:00-13:00"),
            ("10-6am", "22:00-06:00"),
            ("12am-12pm", "00:00-12:00"),
            ("10pm-midday", ""),
            ("6pm-11pm, 7-9", "07:00-09:00, 18:00-23:00"),
            ("18:00-00:00", "18:00-00:00"),
        ] {
            assert_eq!(hours(text).map(|hours| hours.to_string()).unwrap_or_default(), stored, "{text}");
        }
        let two = hours("7-9; 18-23").unwrap();
        assert_eq!((two.ends_in_ms(8 * HOUR), two.opens_in_ms(10 * HOUR)), (Some(HOUR), Some(8 * HOUR)));
    }
}
