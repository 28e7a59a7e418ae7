//! Formats the log lines of requests, which are almost all lines. The result is that of the general formatter, in a fraction of its time.
//! This file escapes nothing: the general formatter gets every line that needs an escape, a color or the fields of a span.

use std::cell::RefCell;
use std::fmt::{self, Debug};
use std::io::Write;
use std::time::{Duration, UNIX_EPOCH};

use cratekeeper_http::response::envelope::LOG_TARGET;
use serde::Serialize;
use time::OffsetDateTime;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use crate::config::LogFormat;

thread_local! {
    static LINE: RefCell<Line> = RefCell::default();
}

/// A formatter that passes all other events to `general`, which must write the same `format`.
pub(super) struct RequestLines<F> {
    pub(super) format: LogFormat,
    pub(super) general: F,
}

impl<S, N, F> FormatEvent<S, N> for RequestLines<F>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
    N: for<'writer> FormatFields<'writer> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let is_json = self.format == LogFormat::Json;
        let is_simple = event.metadata().target() == LOG_TARGET
            && *event.metadata().level() == Level::INFO
            && (is_json || !writer.has_ansi_escapes())
            && context.parent_span().is_none();
        let write = |line: &RefCell<Line>| {
            line.borrow_mut().format(event, is_json).map(|text| writer.write_str(text))
        };
        if is_simple && let Ok(Some(written)) = LINE.try_with(write) {
            return written;
        }
        self.general.format_event(context, writer, event)
    }
}

/// The buffer of a thread.
#[derive(Default)]
struct Line {
    bytes: Vec<u8>,
    is_json: bool,
    /// False as soon as a field needs the general formatter.
    is_plain: bool,
    /// The second of the previous line, and its text.
    second: Option<u64>,
    second_text: String,
}

impl Line {
    fn format(&mut self, event: &Event<'_>, is_json: bool) -> Option<&str> {
        let now = UNIX_EPOCH.elapsed().ok()?;
        self.bytes.clear();
        (self.is_json, self.is_plain) = (is_json, true);

        if is_json {
            self.push([r#"{"timestamp":""#]);
            self.push_time(now);
            self.push([r#"","level":"INFO""#]);
            event.record(self);
            self.push([r#","target":""#, LOG_TARGET, "\"}\n"]);
        } else {
            self.push_time(now);
            self.push(["  INFO ", LOG_TARGET, ":"]);
            event.record(self);
            self.push(["\n"]);
        }
        str::from_utf8(&self.bytes).ok().filter(|_| self.is_plain)
    }

    #[inline]
    fn push<const N: usize>(&mut self, texts: [&str; N]) {
        for text in texts {
            self.bytes.extend_from_slice(text.as_bytes());
        }
    }

    fn push_time(&mut self, since_epoch: Duration) {
        if self.second.replace(since_epoch.as_secs()) != Some(since_epoch.as_secs()) {
            let time = OffsetDateTime::UNIX_EPOCH + since_epoch;
            let (hour, minute, second) = time.to_hms();
            self.second_text = format!("{}T{hour:02}:{minute:02}:{second:02}.", time.date());
        }
        let digit = |unit: u32| b'0' + (since_epoch.subsec_micros() / unit % 10) as u8;
        self.bytes.extend_from_slice(self.second_text.as_bytes());
        self.bytes.extend([100_000, 10_000, 1_000, 100, 10, 1].map(digit));
        self.push(["Z"]);
    }

    fn push_name(&mut self, field: &Field) {
        match field.name() {
            name if self.is_json => self.push([",\"", name, "\":"]),
            "message" => self.push([" "]),
            name => self.push([" ", name, "="]),
        }
    }

    fn push_json(&mut self, field: &Field, value: impl Serialize) {
        self.push_name(field);
        self.is_plain &= serde_json::to_writer(&mut self.bytes, &value).is_ok();
    }
}

impl Visit for Line {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.is_plain &= is_plain(value.as_bytes());
        self.push_name(field);
        self.push(["\"", value, "\""]);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let quote = self.is_json.then_some(b'"');
        self.push_name(field);
        self.bytes.extend(quote);
        let start = self.bytes.len();
        self.is_plain &= write!(self.bytes, "{value:?}").is_ok() && is_plain(&self.bytes[start..]);
        self.bytes.extend(quote);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        // The formats differ in their use of exponents.
        if self.is_json { self.push_json(field, value) } else { self.record_debug(field, &value) }
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.push_json(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.push_json(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.push_json(field, value);
    }
}

/// Returns whether neither format escapes any of these bytes. Without an early exit, the processor checks many of them in one step.
fn is_plain(text: &[u8]) -> bool {
    text.iter()
        .fold(true, |all, &it| all & matches!(it, b' '..=b'~') & (it != b'"') & (it != b'\\'))
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use tempfile::NamedTempFile;
    use tracing_subscriber::Registry;
    use tracing_subscriber::fmt::{format, layer};
    use tracing_subscriber::layer::SubscriberExt;
    use tracing_subscriber::util::SubscriberInitExt;

    use super::*;

    fn log_request(text: &str, duration_ms: f64) {
        tracing::info!(
            target: LOG_TARGET,
            trace_id = None::<&str>,
            client = %IpAddr::from([1; 16]),
            status = Some(200_u16),
            login = text,
            sent_bytes = u64::MAX,
            duration_ms,
            "answered"
        );
        tracing::info!(target: LOG_TARGET, %text, signed = -1, flag = true, "answered");
    }

    /// Returns the lines of sample requests, without the digits of their times.
    fn lines<N, F>(fields: N, formatter: F, has_colors: bool) -> Vec<String>
    where
        N: for<'writer> FormatFields<'writer> + Send + Sync + 'static,
        F: FormatEvent<Registry, N> + Send + Sync + 'static,
    {
        let file = NamedTempFile::new().unwrap();
        let writing = layer().with_ansi(has_colors).with_writer(file.reopen().unwrap());
        let _default = Registry::default()
            .with(writing.fmt_fields(fields).event_format(formatter))
            .set_default();

        for letter in ('\0'..='ÿ').chain(['\u{2028}', '🦀']) {
            log_request(&format!("a{letter}b"), 1.5);
        }
        tracing::info_span!("request", request = "0a0b").in_scope(|| log_request("ann", 1.5));
        for duration_ms in [0.0, 0.000_001, 0.000_05, 0.1 + 0.2, 60_000.0] {
            log_request("", duration_ms);
        }

        let without_time = |line: &str| {
            let (time, rest) = line.split_once('Z').unwrap_or(("", line));
            format!("{}Z{rest}", time.replace(char::is_numeric, "0"))
        };
        std::fs::read_to_string(file).unwrap().split('\n').map(without_time).collect()
    }

    #[test]
    fn request_lines_equal_those_of_the_general_formatter() {
        for has_colors in [false, true] {
            let (fields, general) = (format::DefaultFields::new, format());
            let ours = RequestLines { format: LogFormat::Text, general: general.clone() };
            assert_eq!(lines(fields(), ours, has_colors), lines(fields(), general, has_colors));
            assert_eq!(LINE.take().is_plain, !has_colors);
        }

        let (fields, general) = (format::JsonFields::new, format().json().flatten_event(true));
        let ours = RequestLines { format: LogFormat::Json, general: general.clone() };
        assert_eq!(lines(fields(), ours, true), lines(fields(), general, true));
        assert!(LINE.take().is_plain);
    }

    #[test]
    fn the_cached_time_follows_the_clock() {
        let mut line = Line::default();
        for (nanos, text) in [
            (86_399_000_012_000, "1970-01-01T23:59:59.000012Z"),
            (86_399_987_654_999, "1970-01-01T23:59:59.987654Z"),
            (86_400_000_000_000, "1970-01-02T00:00:00.000000Z"),
        ] {
            line.push_time(Duration::from_nanos(nanos));
            assert_eq!(std::mem::take(&mut line.bytes), text.as_bytes());
        }
    }
}
