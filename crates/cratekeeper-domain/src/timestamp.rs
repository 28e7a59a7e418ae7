//! Times as days, and as text in the format of RFC 3339.

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::limits::DAY_MS;

/// Returns the day of a time: the number of whole days since 1970, in UTC.
pub fn day_of(time_ms: u64) -> u32 {
    u32::try_from(time_ms / DAY_MS).unwrap_or(u32::MAX)
}

/// Returns the time at which a day begins, in milliseconds.
pub fn start_of_day(day: u32) -> u64 {
    u64::from(day) * DAY_MS
}

/// Formats a time like `2026-11-21`.
pub fn utc_date(time_ms: u64) -> String {
    let mut text = utc_seconds(time_ms);
    text.truncate("2026-11-21".len());
    text
}

/// Formats a time like `2026-11-21T12:00:00Z`, the only format that cargo accepts. Times after the year 9999 become the last second
/// of that year.
pub fn utc_seconds(time_ms: u64) -> String {
    const LAST_SECOND: i64 = 253_402_300_799;
    let seconds = i64::try_from(time_ms / 1000).unwrap_or(LAST_SECOND).min(LAST_SECOND);
    let time =
        OffsetDateTime::from_unix_timestamp(seconds).expect("seconds from 1970 to 9999 are a date");
    format!(
        "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z",
        time.year(),
        u8::from(time.month()),
        time.day(),
        time.hour(),
        time.minute(),
        time.second(),
    )
}

/// Returns the milliseconds since the Unix epoch.
pub fn parse_rfc3339(text: &str) -> Option<u64> {
    let time = OffsetDateTime::parse(text, &Rfc3339).ok()?;
    u64::try_from(time.unix_timestamp_nanos() / 1_000_000).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_truncated_to_seconds() {
        assert_eq!(utc_seconds(0), "1970-01-01T00:00:00Z");
        assert_eq!(utc_seconds(1_709_210_096_999), "2024-02-29T12:34:56Z");
        assert_eq!(utc_seconds(u64::MAX), "9999-12-31T23:59:59Z");
    }
}
