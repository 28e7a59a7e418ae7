//! What another registry knew about a file that was imported from there.

use crate::limits::{DAY_MS, OLD_PUBLISHER_CHARS_MAX};
use crate::rejection::{Rejection, invalid, shown};
use crate::text_file::is_hidden;
use crate::timestamp::{Day, Timestamp, parse_rfc3339};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileOrigin {
    pub published_at_ms: u64,
    /// Only a text: an account of this registry with the same name can be someone else. Empty if it is unknown.
    pub published_by: String,
    /// Beginning of the day of the last download there.
    pub used_on_ms: Option<u64>,
}

impl FileOrigin {
    /// Reads a time in RFC 3339, a name, and a day. Without a time, the file gets that of the import.
    pub fn parse(
        published_at: Option<&str>,
        published_by: Option<&str>,
        used_on: Option<&str>,
    ) -> Result<FileOrigin, Rejection> {
        let published_at_ms = match published_at.map(|text| (text, parse_rfc3339(text))) {
            None => u64::MAX,
            Some((_, Some(time_ms))) => time_ms,
            Some((text, None)) => {
                return invalid(format!(
                    "invalid time `{}` in `published_at`: expected RFC 3339, for example `2027-01-31T00:00:00Z`",
                    shown(text),
                ));
            }
        };
        let name = published_by.unwrap_or_default().trim().chars();
        let visible = name.filter(|c| !c.is_control() && !is_hidden(*c));
        Ok(FileOrigin {
            published_at_ms,
            published_by: visible.take(OLD_PUBLISHER_CHARS_MAX).collect(),
            used_on_ms: used_on.map(parse_day).transpose()?,
        })
    }

    /// Returns the day of the last download, such as `2027-01-31`.
    pub fn used_on(&self) -> Option<String> {
        Some(Timestamp(self.used_on_ms?).day().to_string())
    }

    /// Moves times in the future to the present. The clock of the other registry may be ahead.
    pub(crate) fn until(&self, now_ms: u64) -> FileOrigin {
        FileOrigin {
            published_at_ms: self.published_at_ms.min(now_ms),
            published_by: self.published_by.clone(),
            used_on_ms: self.used_on_ms.map(|it| it.min(now_ms - now_ms % DAY_MS)),
        }
    }
}

fn parse_day(text: &str) -> Result<u64, Rejection> {
    match text.parse::<Day>() {
        Ok(day) => Ok(day.start().ms()),
        Err(_) => invalid(format!(
            "invalid day `{}` in `used_on`: expected a day such as `2027-01-31`",
            shown(text),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publishers_become_one_visible_line() {
        let name = format!(" ro\u{202e}ot\n\u{1b}{}", "x".repeat(200));
        let origin = FileOrigin::parse(None, Some(&name), None).unwrap();
        assert_eq!(origin.published_by, format!("root{}", "x".repeat(96)));
    }

    #[test]
    fn nothing_has_happened_in_the_future() {
        let origin = FileOrigin::parse(None, None, Some("2999-01-01")).unwrap();
        let present = origin.until(DAY_MS + 5);
        assert_eq!(present.published_at_ms, DAY_MS + 5);
        assert_eq!(present.used_on().as_deref(), Some("1970-01-02"));
    }

    #[test]
    fn invalid_times_are_refused() {
        assert!(FileOrigin::parse(Some("yesterday"), None, None).is_err());
        assert!(FileOrigin::parse(None, None, Some("2027-02-30")).is_err());
    }
}
