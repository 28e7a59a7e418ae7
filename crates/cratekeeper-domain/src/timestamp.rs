//! Times and days in UTC, and their texts in the format of RFC 3339.
//!
//! Events and rows store plain numbers: milliseconds in the fields that end with `_ms`, and days since 1970. Wrap such a number to show it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use time::format_description::well_known::Rfc3339;
use time::{Date, OffsetDateTime};

use crate::limits::DAY_MS;
use crate::rejection::Rejection;

/// A time, in milliseconds since 1970. Its text and its JSON look like `2026-11-21T12:00:00.5Z`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp(pub u64);

/// A day, counted from 1970. Its text and its JSON look like `2026-11-21`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Day(pub u32);

impl Timestamp {
    /// The end of the year 9999. RFC 3339 has no later times, so they are shown as this one.
    const LAST: Timestamp = Timestamp(253_402_300_799_999);

    pub const fn ms(self) -> u64 {
        self.0
    }

    pub fn day(self) -> Day {
        Day(day_of(self.0))
    }

    /// Drops the milliseconds. The text then looks like `2026-11-21T12:00:00Z`, the only format that cargo accepts.
    #[must_use]
    pub fn whole_seconds(self) -> Timestamp {
        Timestamp(self.min(Timestamp::LAST).0 / 1000 * 1000)
    }
}

impl Day {
    /// Returns the first millisecond of the day.
    pub fn start(self) -> Timestamp {
        Timestamp(start_of_day(self.0))
    }

    /// Returns the last millisecond of the day.
    pub fn end(self) -> Timestamp {
        Timestamp(self.start().0 + DAY_MS - 1)
    }

    #[must_use]
    pub const fn plus(self, days: u32) -> Day {
        Day(self.0.saturating_add(days))
    }

    #[must_use]
    pub const fn minus(self, days: u32) -> Day {
        Day(self.0.saturating_sub(days))
    }
}

/// Returns the day of a time, both as events and rows store them.
pub fn day_of(time_ms: u64) -> u32 {
    u32::try_from(time_ms / DAY_MS).unwrap_or(u32::MAX)
}

/// Returns the time at which a day begins, both as events and rows store them.
pub fn start_of_day(day: u32) -> u64 {
    u64::from(day) * DAY_MS
}

/// Parses a time for a field that ends with `_ms`. Times before 1970 are invalid.
pub fn parse_rfc3339(text: &str) -> Option<u64> {
    ms_since_1970(OffsetDateTime::parse(text, &Rfc3339).ok()?)
}

fn ms_since_1970(time: OffsetDateTime) -> Option<u64> {
    u64::try_from(time.unix_timestamp_nanos() / 1_000_000).ok()
}

/// Times before 1970 become the start of that year.
impl From<OffsetDateTime> for Timestamp {
    fn from(time: OffsetDateTime) -> Timestamp {
        Timestamp(ms_since_1970(time).unwrap_or(0))
    }
}

impl From<Timestamp> for OffsetDateTime {
    fn from(time: Timestamp) -> OffsetDateTime {
        OffsetDateTime::UNIX_EPOCH + std::time::Duration::from_millis(time.min(Timestamp::LAST).0)
    }
}

impl From<Date> for Day {
    fn from(date: Date) -> Day {
        Timestamp::from(date.midnight().assume_utc()).day()
    }
}

impl From<Day> for Date {
    fn from(day: Day) -> Date {
        OffsetDateTime::from(day.start()).date()
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&OffsetDateTime::from(*self).format(&Rfc3339).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Date::from(*self).fmt(f)
    }
}

impl FromStr for Timestamp {
    type Err = Rejection;

    fn from_str(text: &str) -> Result<Timestamp, Rejection> {
        parse_rfc3339(text).map(Timestamp).ok_or_else(|| {
            Rejection::invalid(format!(
                "invalid time `{text}`: expected RFC 3339, for example `2027-01-31T00:00:00Z`"
            ))
        })
    }
}

impl FromStr for Day {
    type Err = Rejection;

    fn from_str(text: &str) -> Result<Day, Rejection> {
        format!("{text}T00:00:00Z").parse().map(Timestamp::day).map_err(|_| {
            Rejection::invalid(format!("invalid day `{text}`: expected one such as `2027-01-31`"))
        })
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl Serialize for Day {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Timestamp, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Day, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use time::macros::{date, datetime};

    use super::*;

    const NOON: Timestamp = Timestamp(1_795_262_400_500);

    #[test]
    fn times_are_truncated_to_seconds() {
        let text = |time_ms| Timestamp(time_ms).whole_seconds().to_string();
        assert_eq!(text(0), "1970-01-01T00:00:00Z");
        assert_eq!(text(1_709_210_096_999), "2024-02-29T12:34:56Z");
        assert_eq!(text(u64::MAX), "9999-12-31T23:59:59Z");
    }

    #[test]
    fn times_survive_formatting_and_parsing() {
        let json = serde_json::to_string(&(NOON, NOON.day())).unwrap();
        assert_eq!(json, r#"["2026-11-21T12:00:00.5Z","2026-11-21"]"#);
        assert_eq!(serde_json::from_str(&json).ok(), Some((NOON, NOON.day())));
        assert_eq!("2026-11-21T13:00:00.500999+01:00".parse(), Ok(NOON));
    }

    #[test]
    fn the_error_for_an_invalid_time_names_it() {
        for text in ["tomorrow", "2026-11-21", "1969-12-31T00:00:00Z"] {
            assert!(text.parse::<Timestamp>().unwrap_err().sentence.contains(text));
        }
        for text in ["tomorrow", "2026-13-01", "2026-11-21T12:00:00Z"] {
            assert!(text.parse::<Day>().unwrap_err().sentence.contains(text));
        }
    }

    #[test]
    fn a_day_lasts_from_midnight_to_its_last_millisecond() {
        let day = Day::from(date!(2026 - 11 - 21));
        assert_eq!(day.start().to_string(), "2026-11-21T00:00:00Z");
        assert_eq!(day.end().to_string(), "2026-11-21T23:59:59.999Z");
        assert_eq!(Date::from(day.plus(11).minus(1)), date!(2026 - 12 - 01));
    }

    #[test]
    fn conversions_stay_between_1970_and_9999() {
        assert_eq!(Timestamp::from(datetime!(1969-07-20 20:17 UTC)), Timestamp(0));
        assert_eq!(Day(u32::MAX).to_string(), "9999-12-31");
    }
}
