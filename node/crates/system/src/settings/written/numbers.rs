//! Numbers as people write them: with separators, in full-width digits, and with a unit such as GB, Mbit/s or hours.

/// Bytes in a megabyte and in a gigabyte.
const MB: f64 = 1e6;
const GB: f64 = 1e9;
/// Numbers above this would lose digits.
const HIGHEST: f64 = 9e15;
/// Characters that only separate thousands.
const SPACES: [char; 6] = [' ', '\'', '’', '\u{a0}', '\u{202f}', '\u{2009}'];

/// Parses a size in MB, such as `2000` or `1.5 TB`.
pub fn megabytes(text: &str) -> Result<u64, String> {
    let wrong = || format!("{text:?} is not a size; use a whole number such as 2000 (MB), or 2 GB");
    whole_unit(text, MB, size_of).ok_or_else(wrong)
}

/// Parses a size in GB, such as `500` or `1.5 TB`.
pub fn gigabytes(text: &str) -> Result<f64, String> {
    let wrong = || format!("{text:?} is not a size; use a number such as 500 (GB), or 1.5 TB");
    let gb = match decimal(text) {
        Some(number) => Some(number),
        None => with_unit(text, size_of).map(|bytes| bytes / GB),
    };
    gb.filter(|gb| *gb < HIGHEST).ok_or_else(wrong)
}

/// Parses a speed in kB per second, such as `2000`, `2 MB/s` or `16 Mbit/s`.
pub fn kilobytes_per_second(text: &str) -> Result<u64, String> {
    let wrong = || format!("{text:?} is not a speed; use a whole number such as 2000 (kB/s), or 2 MB/s");
    whole_unit(text, 1e3, speed_of).ok_or_else(wrong)
}

/// Parses a size in bytes, such as `2000000` or `500 GB`.
pub fn bytes(text: &str) -> Result<u64, String> {
    let wrong = || format!("{text:?} is not a size; use a whole number such as 2000000 (bytes), or 2 GB");
    whole_unit(text, 1.0, size_of).ok_or_else(wrong)
}

/// Parses a speed in bytes per second, such as `2000000`, `2 MB/s` or `16 Mbit/s`.
pub fn bytes_per_second(text: &str) -> Result<u64, String> {
    let wrong = || {
        format!("{text:?} is not a speed; use a whole number such as 2000000 (bytes per second), or 2 MB/s")
    };
    whole_unit(text, 1.0, speed_of).ok_or_else(wrong)
}

/// Parses a time in minutes, such as `90`, `2 hours` or `1 day`.
pub fn minutes(text: &str) -> Result<u64, String> {
    let wrong = || format!("{text:?} is not a time; use a whole number such as 90 (minutes), or 2 hours");
    whole_unit(text, 1.0, minutes_of).ok_or_else(wrong)
}

/// Parses a whole number and ignores the unit of its field, as in `30 days` or `1080p`.
///
/// # Errors
/// If the text is not a whole number, or if it is a size such as `2 GB`.
pub fn amount(text: &str) -> Result<u32, String> {
    let text = half_width(text);
    let number = text.trim_end().trim_end_matches(char::is_alphabetic);
    let is_size = number.len() < text.trim_end().len() && size_of(&text[number.len()..]).is_some();
    let number = whole(number).filter(|_| !is_size).and_then(|number| number.try_into().ok());
    number.ok_or_else(|| format!("{text:?} is not a whole number such as 30"))
}

/// Parses a whole number. `2000.0` is valid. `2.000` is not: it means 2 to some people and 2000 to others.
pub(super) fn whole(text: &str) -> Option<u64> {
    let (whole, fraction) = digits(text)?;
    let is_whole = fraction.len() != 3 && fraction.bytes().all(|digit| digit == b'0');
    whole.parse().ok().filter(|_| is_whole)
}

/// Parses a number that is not negative.
pub(super) fn decimal(text: &str) -> Option<f64> {
    let number = match text.trim().parse() {
        Ok(number) => number,
        Err(_) => {
            let (whole, fraction) = digits(text)?;
            format!("{whole}.{fraction}0").parse::<f64>().ok()?
        }
    };
    Some(number).filter(|number| number.is_finite() && *number >= 0.0)
}

/// Replaces full-width letters, digits and signs, which Japanese and Chinese keyboards produce.
pub(in crate::settings) fn half_width(text: &str) -> String {
    let half = |letter: char| match letter {
        '\u{3000}' => ' ',
        '！'..='～' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        letter => letter,
    };
    text.chars().map(half).collect()
}

/// A number in the unit of a setting, or an amount with its own unit, rounded up.
fn whole_unit(text: &str, unit: f64, factor: fn(&str) -> Option<f64>) -> Option<u64> {
    if let Some(number) = whole(text) {
        return Some(number);
    }
    let number = (with_unit(text, factor)? / unit).ceil();
    (number < HIGHEST).then_some(number as u64)
}

/// Multiplies a number by the factor of the unit behind it.
fn with_unit(text: &str, factor: fn(&str) -> Option<f64>) -> Option<f64> {
    let text = half_width(text);
    let (number, unit) = text.split_at(text.find(char::is_alphabetic)?);
    Some(decimal(number)? * factor(&unit.replace(SPACES, ""))?)
}

/// The digits before and after the decimal mark, without separators.
fn digits(text: &str) -> Option<(String, String)> {
    let text = half_width(text).trim().replace('_', "");
    let (dots, commas) = (text.matches('.').count(), text.matches(',').count());
    let groups_of_three = || text.split(',').skip(1).all(|part| part.len() == 3) && !text.starts_with("0,");
    let mark = match (dots, commas) {
        (0, 0) => None,
        (1, 0) => Some('.'),
        (0, 1) if !groups_of_three() => Some(','),
        (0, _) | (_, 0) => None,
        // The last one is the decimal mark: `1,234.5` or `1.234,5`.
        _ => text.chars().rev().find(|letter| ['.', ','].contains(letter)),
    };
    let (whole, fraction) = mark.and_then(|mark| text.rsplit_once(mark)).unwrap_or((&text, ""));
    let groups: Vec<_> =
        whole.split(|letter| SPACES.contains(&letter) || ['.', ','].contains(&letter)).collect();
    let are_groups = groups.len() == 1
        || (1..=3).contains(&groups[0].len()) && groups[1..].iter().all(|group| group.len() == 3);
    let whole = groups.concat();
    let are_digits = |text: &str| text.bytes().all(|letter| letter.is_ascii_digit());
    (are_groups && !whole.is_empty() && are_digits(&whole) && are_digits(fraction))
        .then(|| (whole.clone(), fraction.to_owned()))
}

/// Bytes in a unit such as `GB`, `G`, `GiB` or `gigabytes`.
fn size_of(unit: &str) -> Option<f64> {
    let unit = unit.to_lowercase();
    let prefix = ["bytes", "byte", "b"].iter().find_map(|end| unit.strip_suffix(end)).unwrap_or(&unit);
    Some(match prefix {
        "" => 1.0,
        "k" | "kilo" => 1e3,
        "m" | "mega" => MB,
        "g" | "giga" => GB,
        "t" | "tera" => 1e12,
        "ki" => 1024.0,
        "mi" => 1_048_576.0,
        "gi" => 1_073_741_824.0,
        "ti" => 1_099_511_627_776.0,
        _ => return None,
    })
}

/// Bytes per second in a unit such as `MB/s`, `MB`, `Mbit/s` or `Mbps`.
fn speed_of(unit: &str) -> Option<f64> {
    let unit = ["/s", "/sec", "/second", "ps"].iter().find_map(|end| unit.strip_suffix(end)).unwrap_or(unit);
    // `Mb` is a megabit, but people also write `mb` for a megabyte.
    let in_bits = unit.strip_suffix("bits").or_else(|| unit.strip_suffix("bit"));
    let in_bits = in_bits.or_else(|| unit.strip_suffix('b').filter(|prefix| ["M", "G"].contains(prefix)));
    match in_bits {
        Some(prefix) => size_of(&format!("{prefix}b")).map(|bits| bits / 8.0),
        None => size_of(unit),
    }
}

fn minutes_of(unit: &str) -> Option<f64> {
    Some(match unit.to_lowercase().as_str() {
        "min" | "mins" | "minute" | "minutes" | "m" | "分" | "分钟" => 1.0,
        "h" | "hr" | "hrs" | "hour" | "hours" | "時間" | "小时" => 60.0,
        "d" | "day" | "days" | "日" | "天" => 1_440.0,
        "w" | "week" | "weeks" | "週間" | "周" => 10_080.0,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_are_accepted_unless_they_are_ambiguous() {
        for text in
            ["1234567", "1,234,567", "1.234.567", "1 234 567", "1'234'567", "1_234_567", "１２３４５６７"]
        {
            assert_eq!((whole(text), decimal(text)), (Some(1_234_567), Some(1_234_567.0)), "{text}");
        }
        for (text, number) in [
            ("0,5", 0.5),
            ("0.5", 0.5),
            ("1,234.5", 1_234.5),
            ("1.234,5", 1_234.5),
            ("1,500", 1_500.0),
            ("0,500", 0.5),
        ] {
            assert_eq!(decimal(text), Some(number), "{text}");
        }
        for text in ["", "-1", "1.000", "12,34,56", "1 2", ",", "0.5", "1,2345"] {
            assert_eq!(whole(text), None, "{text}");
        }
        assert!(["", "-1", "nan", "inf", "1,2,3", "."].iter().all(|text| decimal(text).is_none()));
    }

    #[test]
    fn units_are_converted_to_that_of_the_setting() {
        for (text, mb) in
            [("500000", 500_000), ("500 GB", 500_000), ("1.5TB", 1_500_000), ("2g", 2_000), ("1 KB", 1)]
        {
            assert_eq!(megabytes(text), Ok(mb), "{text}");
        }
        for (text, gb) in
            [("500", 500.0), ("1.5 TB", 1_500.0), ("1,5 TB", 1_500.0), ("250 MB", 0.25), ("１ＴＢ", 1_000.0)]
        {
            assert_eq!(gigabytes(text), Ok(gb), "{text}");
        }
        for (text, kb) in [
            ("2000", 2_000),
            ("2 MB/s", 2_000),
            ("2 MBps", 2_000),
            ("16 Mbit/s", 2_000),
            ("16 Mbps", 2_000),
            ("2mb", 2_000),
        ] {
            assert_eq!(kilobytes_per_second(text), Ok(kb), "{text}");
        }
        for (text, size) in [("50000000000", 50_000_000_000), ("500 GB", 500_000_000_000), ("1 GiB", 1 << 30)]
        {
            assert_eq!(bytes(text), Ok(size), "{text}");
        }
        assert_eq!(
            (bytes_per_second("2 MB/s"), bytes_per_second("16 Mbit/s")),
            (Ok(2_000_000), Ok(2_000_000))
        );
        for (text, min) in [("90", 90), ("1.5 hours", 90), ("2h", 120), ("1 day", 1_440)] {
            assert_eq!(minutes(text), Ok(min), "{text}");
        }
        for wrong in ["lots", "0.5", "5 GB of it", "-1 GB", "GB", "5 miles"] {
            assert!(megabytes(wrong).unwrap_err().contains("2 GB"), "{wrong}");
        }
        for (text, number) in [("30", 30), ("30 days", 30), ("1080p", 1_080), ("５人", 5)] {
            assert_eq!(amount(text), Ok(number), "{text}");
        }
        assert!(["", "some", "2 GB", "1.5 days", "-1"].iter().all(|text| amount(text).is_err()));
        assert!(
            gigabytes("much").unwrap_err().contains("1.5 TB")
                && minutes("soon").unwrap_err().contains("2 hours")
                && bytes("5 GB of it").unwrap_err().contains("2 GB")
                && bytes_per_second("fast").unwrap_err().contains("2 MB/s")
        );
    }
}
