//! The `Range` header (RFC 9110 section 14).

use std::ops::Range;

/// The range that a client requests.
#[derive(Debug, PartialEq, Eq)]
pub enum RequestedRange {
    /// The whole file.
    All,
    /// Part of the file.
    Part(Range<u64>),
    /// A range outside the file.
    Outside,
}

/// Parses a single range. Several ranges, other units and invalid ranges count as the whole file, as the RFC allows.
#[must_use]
pub fn parse(header: &str, total: u64) -> RequestedRange {
    let Some((first, last)) = header.trim().strip_prefix("bytes=").and_then(|range| range.split_once('-'))
    else {
        return RequestedRange::All;
    };
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let (first, last) = (first.trim(), last.trim());
    if !digits(first) || !digits(last) || (first.is_empty() && last.is_empty()) {
        return RequestedRange::All;
    }
    // Numbers that are too long for `u64` are beyond the end of any file.
    let number = |text: &str| text.parse::<u64>().unwrap_or(u64::MAX);
    let range = match (first.is_empty(), last.is_empty()) {
        (true, _) => total.saturating_sub(number(last))..total,
        (_, true) => number(first)..total,
        _ if number(last) < number(first) => return RequestedRange::All,
        _ => number(first)..number(last).saturating_add(1).min(total),
    };
    if range.start >= range.end { RequestedRange::Outside } else { RequestedRange::Part(range) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_follow_rfc_9110() {
        for (header, expected) in [
            ("bytes=0-0", RequestedRange::Part(0..1)),
            ("bytes=2-", RequestedRange::Part(2..10)),
            ("bytes=-3", RequestedRange::Part(7..10)),
            ("bytes=-30", RequestedRange::Part(0..10)),
            ("bytes=8-99", RequestedRange::Part(8..10)),
            ("bytes=10-", RequestedRange::Outside),
            ("bytes=-0", RequestedRange::Outside),
            ("bytes=99999999999999999999999-", RequestedRange::Outside),
            ("bytes=5-4", RequestedRange::All),
            ("bytes=0-1,3-4", RequestedRange::All),
            ("bytes=a-b", RequestedRange::All),
            ("bytes=-", RequestedRange::All),
            ("lines=0-1", RequestedRange::All),
        ] {
            assert_eq!(parse(header, 10), expected, "{header}");
        }
        assert_eq!(parse("bytes=0-", 0), RequestedRange::Outside);
    }
}
