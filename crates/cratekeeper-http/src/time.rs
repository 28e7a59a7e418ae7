//! Times in headers and addresses.

use std::time::{Duration, UNIX_EPOCH};

use cratekeeper_domain::{Day, Rejection, Timestamp, shown};

/// The end of the year 9999. `httpdate` panics after it, and upstreams can name any time.
const HTTP_DATE_MS_MAX: u64 = 253_402_300_799_999;

/// Formats a time like `Tue, 22 Dec 2026 10:15:00 GMT`, for headers.
pub(crate) fn http_date(time_ms: u64) -> String {
    httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(time_ms.min(HTTP_DATE_MS_MAX)))
}

/// Parses the three formats of dates that HTTP allows.
pub(crate) fn parse_http_date(text: &str) -> Option<u64> {
    let time = httpdate::parse_http_date(text).ok()?;
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs() * 1000)
}

/// Returns the last millisecond of a day such as `2026-12-01`, or of a time. Both must be in the past, because they could still change.
pub(crate) fn past_moment(text: &str, now_ms: u64) -> Result<u64, Rejection> {
    let Timestamp(time_ms) = text.parse().or_else(|_| text.parse().map(Day::end)).map_err(|_| {
        Rejection::invalid(format!(
            "invalid moment `{}`: expected a day such as `2026-12-01`, or a time such as `2026-12-01T12:00:00Z`",
            shown(text)
        ))
    })?;
    if now_ms <= time_ms {
        return Err(Rejection::invalid(format!(
            "`{text}` is not over yet; choose an earlier moment. Days end at midnight UTC"
        )));
    }
    Ok(time_ms)
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::parse_rfc3339;

    use super::*;

    #[test]
    fn headers_have_times_in_their_own_format() {
        let date = http_date(1_797_934_500_999);
        assert_eq!(date, "Tue, 22 Dec 2026 10:15:00 GMT");
        assert_eq!(parse_http_date(&date), Some(1_797_934_500_000));
        assert_eq!(parse_http_date("Tue Dec 22 10:15:00 2026"), Some(1_797_934_500_000));
        assert_eq!(http_date(u64::MAX), "Fri, 31 Dec 9999 23:59:59 GMT");
    }

    #[test]
    fn a_moment_is_a_day_or_a_time_that_is_over() {
        let now_ms = parse_rfc3339("2026-12-02T00:00:00Z").expect("a time");
        assert_eq!(past_moment("2026-12-01", now_ms), Ok(now_ms - 1));
        let noon = past_moment("2026-12-01T13:00:00+01:00", now_ms);
        assert_eq!(noon, Ok(now_ms - 12 * 60 * 60 * 1000));
        for moment in ["2026-12-02", "2026-12-02T00:00:00Z"] {
            let refused = past_moment(moment, now_ms).expect_err("not over");
            assert!(refused.sentence.contains("not over"), "{refused}");
        }
        for moment in ["", "yesterday", "2026-13-01", "4711"] {
            assert!(past_moment(moment, now_ms).is_err(), "{moment}");
        }
    }
}
