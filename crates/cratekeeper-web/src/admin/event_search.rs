//! Finds events in the history by author, package, type and time. There is no index for this, so it reads the events of the period.

use bytes::Bytes;
use cratekeeper_api::ToApi;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Day, Login, PackageId, RecordedEvent, StreamId};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::{EVENT_STREAM_BATCH, HISTORY_PAGE_EVENTS, HISTORY_READ_MAX};
use cratekeeper_http::request::query::parameter;
use cratekeeper_pages::{EventGroup, HistoryFilter, Period};
use cratekeeper_wire::EventKind;
use url::form_urlencoded;

use crate::package::is_about_blobs;

/// Events that are read in one call.
pub(super) const BATCH: u64 = EVENT_STREAM_BATCH as u64;

#[derive(Debug, Clone)]
pub(super) struct EventSearch {
    /// As the visitor entered it.
    pub(super) filter: HistoryFilter,
    author: Option<Login>,
    /// Streams of the package that the visitor has chosen. Without one, all.
    streams: Vec<StreamId>,
    group: Option<EventGroup>,
    kind: Option<EventKind>,
    from_ms: Option<u64>,
    /// The period ends before this time.
    until_ms: Option<u64>,
}

/// One page of matching events.
pub(super) struct EventPage {
    /// Newest first.
    pub(super) events: Vec<RecordedEvent>,
    /// The next page contains events before this sequence number. `None` on the last page.
    pub(super) older: Option<u64>,
    /// Time of the oldest event that was read, if the search ended before the page was full.
    pub(super) searched_back_to_ms: Option<u64>,
}

impl EventSearch {
    /// Reads the filter from a query. Fields that are empty or missing match everything.
    pub(super) fn parse(query: Option<&str>, now_ms: u64) -> Result<EventSearch, ApiError> {
        let text = |key| {
            let text = parameter(query, key).unwrap_or_default();
            text.trim().to_owned()
        };
        let [from, to] = match given(&text("when")) {
            Some(name) => parse_period(name)?.days(now_ms),
            None => [text("from"), text("to")],
        };
        let filter = HistoryFilter {
            account: text("account").to_lowercase(),
            krate: text("crate"),
            kind: text("type"),
            from,
            to,
        };
        let package = given(&filter.krate).map(PackageId::parse).transpose()?;
        let to_ms = given(&filter.to).map(start_of_day).transpose()?;
        let kind = given(&filter.kind).filter(|_| filter.has_single_type());
        Ok(EventSearch {
            author: given(&filter.account).map(Login::parse).transpose()?,
            streams: package
                .map_or_else(Vec::new, |it| [it.streams(), vec![StreamId::Sbom(it)]].concat()),
            group: EventGroup::named(&filter.kind),
            kind: kind.map(parse_kind).transpose()?,
            from_ms: given(&filter.from).map(start_of_day).transpose()?,
            until_ms: to_ms.map(|start| start + DAY_MS),
            filter,
        })
    }

    /// Returns `path` with this filter in its query. With `before`, the page there starts with older events.
    pub(super) fn address(&self, path: &str, before: Option<u64>) -> String {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(self.filter.fields());
        if let Some(before) = before {
            query.append_pair("before", &before.to_string());
        }
        match query.finish() {
            query if query.is_empty() => path.to_owned(),
            query => format!("{path}?{query}"),
        }
    }

    /// Returns the events of the period as two sequence numbers: those after the first one, up to the second.
    pub(super) fn period(&self, cluster: &Cluster) -> Result<(u64, u64), ReadError> {
        let newest = *cluster.sequence().borrow();
        let time_of = |sequence: u64| -> Result<u64, ReadError> {
            Ok(cluster.event(sequence)?.map_or(u64::MAX, |event| event.time_ms))
        };
        let older_than = |time_ms| count_older(newest, time_ms, time_of);
        let after = self.from_ms.map_or(Ok(0), older_than)?;
        let until = self.until_ms.map_or(Ok(newest), older_than)?;
        Ok((after, until))
    }

    /// Returns the newest matching events before sequence number `before`, or of the whole period.
    pub(super) fn newest_first(
        &self,
        cluster: &Cluster,
        before: Option<u64>,
    ) -> Result<EventPage, ReadError> {
        let (after, until) = self.period(cluster)?;
        let until = before.map_or(until, |before| until.min(before.saturating_sub(1)));
        let stop = after.max(until.saturating_sub(HISTORY_READ_MAX));
        let mut events: Vec<RecordedEvent> = Vec::new();
        let mut end = until;
        while stop < end {
            let start = stop.max(end.saturating_sub(BATCH));
            let batch = cluster.events_in(start, end).collect::<Result<Vec<_>, _>>()?;
            for recorded in batch.into_iter().rev() {
                // Each push adds several layers, so they are only listed if the visitor asks for them.
                let is_noise = self.kind.is_none() && is_about_blobs(&recorded.event);
                if is_noise || !self.matches(&recorded) {
                    continue;
                }
                // Look for one event more than fits, so that the next page is never empty.
                let is_full = events.len() >= HISTORY_PAGE_EVENTS;
                if is_full && !belong_together(&recorded, events.last()) {
                    return Ok(EventPage {
                        older: events.last().map(|last| last.sequence),
                        events,
                        searched_back_to_ms: None,
                    });
                }
                events.push(recorded);
            }
            end = start;
        }
        let gave_up = after < stop;
        let oldest_read = if gave_up && events.len() < HISTORY_PAGE_EVENTS {
            cluster.event(stop + 1)?
        } else {
            None
        };
        Ok(EventPage {
            events,
            older: gave_up.then_some(stop + 1),
            searched_back_to_ms: oldest_read.map(|oldest| oldest.time_ms),
        })
    }

    /// Returns the matching events after `after` up to `until`, as lines of JSON.
    pub(super) fn json_lines(
        &self,
        cluster: &Cluster,
        after: u64,
        until: u64,
    ) -> Result<Bytes, ApiError> {
        let mut lines = Vec::new();
        for recorded in cluster.events_in(after, until) {
            let recorded = recorded?;
            if self.matches(&recorded) {
                serde_json::to_writer(&mut lines, &recorded.to_api())
                    .map_err(|error| ApiError::broken("cannot write an event as JSON", error))?;
                lines.push(b'\n');
            }
        }
        Ok(lines.into())
    }

    /// Checks everything except the time.
    fn matches(&self, recorded: &RecordedEvent) -> bool {
        let author = recorded.actor.login.as_ref();
        (self.author.is_none() || self.author.as_ref() == author)
            && (self.streams.is_empty() || self.streams.contains(&recorded.stream))
            && (self.filter.kind != HistoryFilter::CHANGES || HistoryFilter::is_change(recorded))
            && self.group.is_none_or(|group| group == EventGroup::of(&recorded.event))
            && self.kind.is_none_or(|kind| kind == EventKind::of(&recorded.event))
    }
}

/// Returns whether the same request has changed a package right after `event`. Pages show a first publish as a single row, so its events cannot
/// be on two pages.
fn belong_together(event: &RecordedEvent, later: Option<&RecordedEvent>) -> bool {
    let is_same =
        |later: &RecordedEvent| later.request == event.request && later.stream == event.stream;
    let is_package =
        matches!(event.stream, StreamId::Crate(_) | StreamId::Package(_) | StreamId::Image(_));
    is_package && later.is_some_and(is_same)
}

fn given(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

fn parse_kind(name: &str) -> Result<EventKind, ApiError> {
    EventKind::parse(name)
        .ok_or_else(|| ApiError::invalid(format!("there is no event type `{name}`")))
}

fn parse_period(name: &str) -> Result<Period, ApiError> {
    Period::named(name).ok_or_else(|| {
        ApiError::invalid(format!(
            "invalid period `{name}`: expected `today`, `yesterday` or `week`"
        ))
    })
}

/// Returns when a day such as `2026-12-31` begins, in UTC.
fn start_of_day(day: &str) -> Result<u64, ApiError> {
    day.parse().map(|day: Day| day.start().ms()).map_err(|_| {
        ApiError::invalid(format!("invalid date `{day}`: expected a date such as `2026-12-31`"))
    })
}

/// Returns how many of the events from 1 to `newest` happened before `time_ms`. Times never decrease along the history, so this needs few
/// reads.
fn count_older<E>(
    newest: u64,
    time_ms: u64,
    time_of: impl Fn(u64) -> Result<u64, E>,
) -> Result<u64, E> {
    let (mut older, mut rest) = (0, newest + 1);
    while older + 1 < rest {
        let middle = older + (rest - older) / 2;
        if time_of(middle)? < time_ms {
            older = middle;
        } else {
            rest = middle;
        }
    }
    Ok(older)
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use cratekeeper_domain::{Actor, CrateEvent, CrateName, RequestId};
    use cratekeeper_http::error::ErrorKind;

    use super::*;

    #[test]
    fn a_page_does_not_end_within_a_first_publish() {
        let name = CrateName::parse("anvils").expect("a name");
        let created = |request: u8| RecordedEvent {
            sequence: 1,
            stream: StreamId::Crate(name.canonical()),
            position: 1,
            time_ms: 0,
            actor: Actor::default(),
            request: RequestId([request; 16]),
            event: CrateEvent::CrateCreated { name: name.clone() }.into(),
        };
        assert!(belong_together(&created(1), Some(&created(1))));
        assert!(!belong_together(&created(1), Some(&created(2))));
        assert!(!belong_together(&created(1), None));
    }

    #[test]
    fn the_period_is_found_by_time() {
        let times = [10, 20, 20, 30];
        let older = |time_ms| {
            let time_of = |sequence: u64| Ok::<u64, Infallible>(times[sequence as usize - 1]);
            count_older(times.len() as u64, time_ms, time_of).expect("cannot fail")
        };
        let counts = [0, 10, 11, 20, 21, 30, 31].map(older);
        assert_eq!(counts, [0, 0, 1, 1, 3, 3, 4]);
        let none = count_older(0, 7, |_| Err("there is nothing to read"));
        assert_eq!(none, Ok(0));
    }

    #[test]
    fn a_filter_is_kept_in_addresses() {
        let query = "account=+Alice+&crate=Big-Anvils&type=&from=2026-12-01&to=2026-12-01";
        let search = EventSearch::parse(Some(query), 0).expect("a valid filter");
        assert_eq!(search.until_ms, search.from_ms.map(|from_ms| from_ms + DAY_MS));
        assert_eq!(
            search.address("/admin/history", Some(7)),
            "/admin/history?account=alice&crate=Big-Anvils&from=2026-12-01&to=2026-12-01&before=7"
        );
        let everything = EventSearch::parse(None, 0).expect("a valid filter");
        assert_eq!(everything.address("/admin/history", None), "/admin/history");
    }

    #[test]
    fn an_invalid_filter_is_rejected() {
        for query in
            ["account=a b", "crate=1", "type=party", "when=soon", "from=yesterday", "to=2026-02-30"]
        {
            let refused = EventSearch::parse(Some(query), 0).expect_err(query);
            assert_eq!(refused.kind(), ErrorKind::Invalid, "{query}");
        }
    }
}
