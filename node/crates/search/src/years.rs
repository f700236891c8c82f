//! Years of publication, in UTC.

use jiff::{Timestamp, civil::Date, tz::TimeZone};

/// The first moment of a year in ms since 1970. Earlier years start at 0.
pub(super) fn start_ms(year: i16) -> u64 {
    let start =
        Date::new(year.clamp(1970, 9999), 1, 1).and_then(|date| date.to_zoned_datetime(TimeZone::UTC));
    start.ok().and_then(|start| u64::try_from(start.timestamp().as_millisecond()).ok()).unwrap_or(0)
}

/// The year of a time in ms since 1970.
pub(super) fn of(ms: u64) -> Option<i16> {
    let time = Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok()?;
    Some(TimeZone::UTC.to_datetime(time).year())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_year_ends_where_the_next_starts() {
        assert_eq!(start_ms(2009), 1_230_768_000_000);
        assert_eq!(
            [of(start_ms(2009) - 1), of(start_ms(2009)), of(u64::MAX)],
            [Some(2008), Some(2009), None]
        );
        assert_eq!(start_ms(i16::MIN), 0);
    }
}
