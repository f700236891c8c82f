//! Reads a date with a time as Takeout writes it in the language of the account, such as `5 mars 2024, 10:15:00 CET`.

use horahora_protocol::Timestamp;
use jiff::{civil::DateTime, tz::Offset};

/// Maximum length of a date with a time. Longer texts are something else.
const MAX_BYTES: usize = 160;
/// The beginnings of the names of each month.
const MONTHS: [&str; 12] = [
    "jan jaan ene gen ian sty sij oca янв січ ιαν ינו जन জানু มค",
    "feb fév fev peb veebr lut velj şub фев лют φεβ פבר फ़र ফেব กพ",
    "mar már mär mac mrt ožu мар бер μαρ מרץ मार्च মার্চ มีค",
    "apr ápr abr avr kwi tra nis апр кві απρ אפר अप्रै এপ্রি เมย",
    "may mai maj máj mag mei svi мая май тра μαΐ μαι מאי मई মে พค",
    "jun jún jūn juin juun giu iun hun cze haz июн чер ιουν יוני जून জুন มิย",
    "jul júl jūl juil juul lug iul hul lip srp tem июл лип ιουλ יולי जुल জুল กค",
    "aug avg ag aoû ağu ogo sie kol авг сер αυγ אוג अग আগ สค",
    "sep set szep wrz ruj eyl сен вер σεπ ספט सित সেপ กย",
    "oct okt ott out paź eki окт жов οκτ אוק अक् অক্টো ตค",
    "nov nob lis stu kas ноя лис νοε נוב नव নভে พย",
    "dec déc dez des dic dis dets gru pro ara дек гру δεκ דצמ दिस ডিসে ธค",
];
/// The texts behind the hours and behind the minutes.
const CLOCKS: [[&str; 2]; 5] = [[":", ":"], [".", "."], ["h", "min"], ["시", "분"], ["นาฬิกา", "นาที"]];
const BEFORE_NOON: [&str; 10] = ["am", "pg", "πμ", "ص", "上午", "凌晨", "清晨", "早上", "오전", "午前"];
const AFTER_NOON: [&str; 9] = ["pm", "ptg", "μμ", "م", "下午", "中午", "晚上", "오후", "午後"];
/// Names of time zones by their distance from UTC in minutes. Other names count as UTC.
const ZONES: [(i32, &str); 22] = [
    (-600, "hst"),
    (-540, "akst"),
    (-480, "pst akdt hnp"),
    (-420, "mst pdt hap"),
    (-360, "cst mdt"),
    (-300, "est cdt cot pet hne"),
    (-240, "edt ast clt hae"),
    (-180, "brt art adt clst"),
    (-120, "brst"),
    (60, "cet mez seč bst west wesz wat"),
    (120, "cest mesz selč eet oez sast"),
    (180, "msk eest oesz trt eat"),
    (330, "ist"),
    (420, "wib ict"),
    (480, "hkt sgt myt pht wita awst"),
    (540, "jst kst wit"),
    (570, "acst"),
    (600, "aest"),
    (630, "acdt"),
    (660, "aedt"),
    (720, "nzst"),
    (780, "nzdt"),
];
/// Thai dates count the years of the Buddhist era.
const BUDDHIST_YEARS: i32 = 543;
/// The zeros of the Arabic, Persian, Devanagari and Bengali digits.
const ZEROS: [u32; 4] = [0x660, 0x6f0, 0x966, 0x9e6];

/// The time in a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum WrittenTime {
    /// A date with a time.
    At(Timestamp),
    /// A time whose date is missing, ambiguous, or in an unknown language or calendar.
    UnknownDate,
}

/// A number with the text up to the next number.
struct Number<'a> {
    value: i32,
    digits: usize,
    after: &'a str,
}

/// Returns `None` if the text has no time with seconds.
pub(super) fn read(text: &str) -> Option<WrittenTime> {
    let text = Some(text.trim()).filter(|text| text.len() <= MAX_BYTES && text.contains(char::is_numeric))?;
    let text = normalised(text);
    let mut numbers = numbers(&text)?;
    let is_clock = |three: &[Number<'_>]| {
        CLOCKS.contains(&[three[0].after.trim(), three[1].after.trim()])
            && three.iter().all(|number| number.digits <= 2)
    };
    let offset = take_offset(&mut numbers);
    let at = numbers.windows(3).rposition(is_clock)?;
    let clock: Vec<_> = numbers.drain(at..at + 3).map(|number| number.value).collect();
    let time = timestamp(&text, &numbers, [clock[0], clock[1], clock[2]], offset);
    Some(time.map_or(WrittenTime::UnknownDate, WrittenTime::At))
}

/// The text in lower case, with ASCII digits and without marks for the direction of writing.
fn normalised(text: &str) -> String {
    let plain = |letter: char| match letter {
        '\u{200e}' | '\u{200f}' | '\u{61c}' => None,
        '\u{a0}' | '\u{202f}' | '،' | '’' => Some(' '),
        '−' => Some('-'),
        ..='\u{7f}' => Some(letter),
        _ => ZEROS
            .iter()
            .find_map(|zero| char::from_digit(u32::from(letter).checked_sub(*zero)?, 10))
            .or(Some(letter)),
    };
    text.chars().filter_map(plain).collect::<String>().to_lowercase().replace(". m.", "m")
}

fn numbers(text: &str) -> Option<Vec<Number<'_>>> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let (mut all, mut rest) = (Vec::new(), &text[text.find(is_digit)?..]);
    while !rest.is_empty() {
        let digits = rest.len() - rest.trim_start_matches(is_digit).len();
        let end = rest[digits..].find(is_digit).map_or(rest.len(), |at| digits + at);
        all.push(Number { value: rest[..digits].parse().ok()?, digits, after: &rest[digits..end] });
        rest = &rest[end..];
    }
    Some(all)
}

/// Removes the numbers of a zone such as `GMT+05:30`, and returns its distance from UTC in minutes.
fn take_offset(numbers: &mut Vec<Number<'_>>) -> Option<i32> {
    // A hyphen alone is part of a date.
    let is_sign = |after: &str| after.ends_with('+') || (after.ends_with('-') && after.len() > 1);
    let at = numbers.iter().position(|number| is_sign(number.after)).filter(|at| at + 1 < numbers.len())?;
    let sign = if numbers[at].after.ends_with('+') { 1 } else { -1 };
    let hours = numbers.remove(at + 1);
    let has_minutes = [":", "."].contains(&hours.after) && at + 1 < numbers.len();
    let minutes = if has_minutes { numbers.remove(at + 1).value } else { 0 };
    Some(sign * hours.value.checked_mul(60)?.checked_add(minutes)?)
}

fn timestamp(
    text: &str,
    date: &[Number<'_>],
    [hour, minute, second]: [i32; 3],
    offset: Option<i32>,
) -> Option<Timestamp> {
    let words =
        text.split(|letter: char| letter.is_ascii() && !letter.is_ascii_alphabetic() && letter != '.');
    let words: Vec<_> = words.map(|word| word.replace('.', "")).filter(|word| !word.is_empty()).collect();
    let has = |names: &[&str]| words.iter().any(|word| names.contains(&word.as_str()));
    let (year, month, day) = match date {
        [year, month, day] if year.digits == 4 => (year, month.value, day.value),
        // Only the United States put the month first, and other countries use their clock too.
        [first, ..] if first.after == "/" && has(&["am", "pm"]) => return None,
        [day, month, year] => (year, month.value, day.value),
        [year, day] | [day, year] if year.digits == 4 => (year, month(&words, day)?, day.value),
        _ => return None,
    };
    let year = if year.value > 2_500 { year.value - BUDDHIST_YEARS } else { year.value };
    let hour = match (has(&BEFORE_NOON), has(&AFTER_NOON)) {
        (true, _) => hour % 12,
        (_, true) => hour % 12 + 12,
        _ => hour,
    };
    let named = || {
        let is_named = |names: &str| names.split(' ').any(|name| has(&[name]));
        // China and the middle of the United States use the same name.
        let in_china = (text.contains('年') && has(&["cst"])).then_some(480);
        in_china.or_else(|| ZONES.iter().find(|(_, names)| is_named(names)).map(|(minutes, _)| *minutes))
    };
    let offset = Offset::from_seconds(offset.or_else(named).unwrap_or(0).checked_mul(60)?).ok()?;
    let [month, day, hour, minute, second] =
        [month, day, hour, minute, second].map(|part| i8::try_from(part).ok());
    let time = DateTime::new(year.try_into().ok()?, month?, day?, hour?, minute?, second?, 0).ok()?;
    u64::try_from(offset.to_timestamp(time).ok()?.as_millisecond()).ok().map(Timestamp)
}

fn month(words: &[String], day: &Number<'_>) -> Option<i32> {
    words.iter().find_map(|word| {
        // Hebrew joins "in" to the name.
        let word = word.strip_prefix('ב').unwrap_or(word);
        let is_named = |names: &&str| names.split(' ').any(|name| word.starts_with(name));
        let (_, number) = MONTHS.iter().zip(1..).find(|(names, _)| is_named(names))?;
        // Croatian has two names of Polish for the months before. Only Croatian has a full stop behind the day.
        let is_croatian = day.after.starts_with('.') && ["lip", "lis"].contains(&word);
        Some(number - i32::from(is_croatian))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_the_languages_of_takeout() {
        let expected = "2024-03-05T21:15:00Z".parse::<jiff::Timestamp>().unwrap().as_millisecond();
        for text in [
            "Mar 5, 2024, 4:15:00\u{202f}PM EST",
            "Mar 5, 2024, 3:15:00 PM CST",
            "5 Mar 2024, 21:15:00 GMT",
            "6 Mar 2024, 2:45:00 am GMT+05:30",
            "05.03.2024, 22:15:00 MEZ",
            "5 mars 2024, 22:15:00 CET",
            "5 mars 2024, 16 h 15 min 00 s UTC−5",
            "5 mar 2024, 3:15:00 p.\u{a0}m. GMT-6",
            "5 de mar. de 2024, 18:15:00 BRT",
            "5. ožu 2024. 22:15:00 CET",
            "5.3.2024 klo 23.15.00 UTC+2",
            "2024. márc. 5. 22:15:00 CET",
            "6 мар. 2024 г., 00:15:00 MSK",
            "04:15:00 GMT+07:00 6 thg 3, 2024",
            "6 มี.ค. 2567 04:15:00 GMT+7",
            "٠٥\u{200f}/٠٣\u{200f}/٢٠٢٤، ١١:١٥:٠٠ م غرينتش+٢",
            "2024/03/06 6:15:00 JST",
            "2024. 3. 6. 오전 6:15:00 KST",
            "2024年3月6日 上午5:15:00 CST",
            "2024年3月6日 GMT+8 05:15:00",
            "2024-03-05 21:15:00 UTC",
        ] {
            assert_eq!(read(text), Some(WrittenTime::At(Timestamp(expected.cast_unsigned()))), "{text}");
        }
    }

    #[test]
    fn unknown_dates_are_not_guessed() {
        for text in [
            "3/5/2024, 10:15:00 PM",
            "5 xyz 2024, 10:15:00",
            "۱۵ اسفند ۱۴۰۲، ۲۲:۱۵:۰۰",
            "31.02.2024, 10:15:00",
        ] {
            assert_eq!(read(text), Some(WrittenTime::UnknownDate), "{text}");
        }
        for text in ["", "Watched at 10:15 AM", "a: b: c", "99999999999999:1:1"] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
