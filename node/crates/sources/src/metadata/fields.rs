//! Reads fields of an info.json by type. Each function accepts any value, and returns `None` if it does not have that
//! type.

use horahora_protocol::Timestamp;
use horahora_system::clock;
use serde_json::Value;

/// Upper limit for the length of a video, in seconds.
const MAX_DURATION_S: f64 = 366.0 * 86_400.0;
/// Larger numbers are not seconds since 1970, but milliseconds or smaller units.
const MAX_SECONDS: f64 = 1e11;

/// Returns a text. Also accepts a number or a list of texts.
pub fn text(value: &Value) -> Option<String> {
    let found = match value {
        Value::String(content) => content.trim().to_owned(),
        Value::Number(number) => number.to_string(),
        Value::Array(parts) => parts.iter().filter_map(text).collect::<Vec<_>>().join(", "),
        Value::Null | Value::Bool(_) | Value::Object(_) => return None,
    };
    Some(found).filter(|content| !content.is_empty())
}

/// Returns a finite number. Also accepts a text with a number.
pub(super) fn number(value: &Value) -> Option<f64> {
    let found = value.as_f64().or_else(|| value.as_str()?.trim().parse().ok());
    found.filter(|number| number.is_finite())
}

/// Returns seconds since the start of a video. Accepts a number, or a text such as `3:25`, `1:02:03.5` or `PT3M25S`.
pub(super) fn seconds(value: &Value) -> Option<f64> {
    let found = number(value).or_else(|| {
        let text = value.as_str()?.trim();
        clock_time(text).or_else(|| Some(text.parse::<jiff::SignedDuration>().ok()?.as_secs_f64()))
    });
    found.filter(|seconds| (0.0..MAX_DURATION_S).contains(seconds))
}

fn clock_time(text: &str) -> Option<f64> {
    let parts: Vec<f64> = text.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let plausible = (2..=3).contains(&parts.len()) && parts.iter().all(|part| *part >= 0.0);
    plausible.then_some(parts.iter().fold(0.0, |all, part| all * 60.0 + part))
}

/// Returns a date or time, in any common format. Returns `None` for implausible ones: later than tomorrow, or 1 January
/// 1970, which some sites write for unknown dates.
pub fn moment(value: &Value, now: Timestamp) -> Option<Timestamp> {
    let content = text(value)?;
    let found = match number(value) {
        // Eight digits are a date. As seconds, they would be in the first years after 1970.
        Some(_) if content.len() == 8 => clock::midnight("%Y%m%d", &content),
        Some(mut seconds) => {
            while (MAX_SECONDS..MAX_SECONDS * 1e9).contains(&seconds) {
                seconds /= 1000.0;
            }
            (seconds > 0.0).then_some(Timestamp((seconds * 1000.0) as u64))
        }
        None => day(&content).or_else(|| with_time(&content)),
    };
    let range = clock::DAY_MS..=now.plus_ms(clock::DAY_MS).0;
    found.filter(|at| range.contains(&at.0))
}

/// Reads a date such as `2019-03-10` or `2019/3/10`.
fn day(text: &str) -> Option<Timestamp> {
    ["%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d"].iter().find_map(|format| clock::midnight(format, text))
}

/// Reads a date with a time, such as `2019-03-10T12:00:00+09:00`. The default time zone is UTC.
fn with_time(text: &str) -> Option<Timestamp> {
    let utc = || text.parse::<jiff::civil::DateTime>().ok()?.to_zoned_datetime(jiff::tz::TimeZone::UTC).ok();
    let at = text.parse::<jiff::Timestamp>().ok().or_else(|| Some(utc()?.timestamp()))?;
    u64::try_from(at.as_millisecond()).ok().map(Timestamp)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn plausible_dates_are_read_in_all_common_formats() {
        let (now, spring) = (Timestamp(1_700_000_000_000), Some(Timestamp(1_552_176_000_000)));
        for value in [
            json!("20190310"),
            json!(20_190_310),
            json!("2019-03-10"),
            json!("2019/3/10"),
            json!("2019-03-10T00:00:00Z"),
            json!("2019-03-10T09:00:00+09:00"),
            json!("2019-03-10 00:00:00"),
            json!(1_552_176_000),
            json!("1552176000"),
            json!(1_552_176_000_000_u64),
            json!(1_552_176_000_000_000_u64),
        ] {
            assert_eq!(moment(&value, now), spring, "{value}");
        }
        for value in [
            json!(0),
            json!(-5),
            json!("19700101"),
            json!("20250231"),
            json!("00000000"),
            json!(1e300),
            json!("1e999"),
            json!(1_800_000_000),
            json!("soon"),
            json!(""),
            json!(null),
            json!({ "year": 2019 }),
        ] {
            assert_eq!(moment(&value, now), None, "{value}");
        }
    }

    #[test]
    fn lengths_are_read_as_numbers_and_times() {
        for (value, expected) in [
            (json!(5.28), Some(5.28)),
            (json!("205"), Some(205.0)),
            (json!("3:25"), Some(205.0)),
            (json!("1:02:03.5"), Some(3_723.5)),
            (json!("PT3M25S"), Some(205.0)),
            (json!("NaN"), None),
            (json!("-3:25"), None),
            (json!("a:b"), None),
            (json!(-1), None),
            (json!(1e300), None),
            (json!([3]), None),
        ] {
            assert_eq!(seconds(&value), expected, "{value}");
        }
    }
}
