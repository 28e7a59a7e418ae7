//! Metrics of requests. Known labels need no allocation, because each thread caches the series that it has used.

use std::cell::RefCell;
use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use bytes::{Buf, Bytes};
use hyper::body::{Frame, SizeHint};
use metrics::{Counter, Histogram};

/// Labels of a request. `status` is 0 if there was none.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Answer {
    method: &'static str,
    status: u16,
}

struct Series {
    requests: Counter,
    duration: Histogram,
    received: Counter,
    sent: Counter,
}

thread_local! {
    static KNOWN: RefCell<HashMap<String, Vec<(Answer, Series)>>> = RefCell::default();
}

impl Series {
    fn new(route: &str, Answer { method, status }: Answer) -> Series {
        let status = match status {
            0 => "none".to_owned(),
            status => status.to_string(),
        };
        let of = [("method", method.to_owned()), ("route", route.to_owned())];
        Series {
            requests: metrics::counter!(
                "cratekeeper_http_requests_total",
                "method" => method, "route" => route.to_owned(), "status" => status
            ),
            duration: metrics::histogram!("cratekeeper_http_request_duration_seconds", &of),
            received: metrics::counter!("cratekeeper_http_request_bytes_total", &of),
            sent: metrics::counter!("cratekeeper_http_response_bytes_total", &of),
        }
    }
}

/// Data of a finished request.
pub(crate) struct FinishedRequest<'a> {
    pub method: &'static str,
    pub route: &'a str,
    pub status: Option<u16>,
    /// Until the head of the answer.
    pub(crate) duration: Duration,
    pub received: u64,
    pub sent: u64,
}

impl FinishedRequest<'_> {
    pub(crate) fn measure(&self) {
        let answer = Answer { method: self.method, status: self.status.unwrap_or(0) };
        KNOWN.with_borrow_mut(|all| {
            let mut of_route = all.get(self.route).into_iter().flatten();
            if let Some((_, series)) = of_route.find(|(known, _)| *known == answer) {
                return self.add_to(series);
            }
            let series = Series::new(self.route, answer);
            self.add_to(&series);
            all.entry(self.route.to_owned()).or_default().push((answer, series));
        });
    }

    fn add_to(&self, series: &Series) {
        series.requests.increment(1);
        series.duration.record(self.duration.as_secs_f64());
        series.received.increment(self.received);
        series.sent.increment(self.sent);
    }
}

/// A body that counts its bytes and keeps `held` until it is dropped.
pub(crate) struct CountingBody<H> {
    body: Body,
    passed: Arc<AtomicU64>,
    _held: H,
}

impl<H: Send + Unpin + 'static> CountingBody<H> {
    pub(crate) fn body(body: Body, passed: Arc<AtomicU64>, held: H) -> Body {
        Body::new(CountingBody { body, passed, _held: held })
    }
}

impl<H: Unpin> HttpBody for CountingBody<H> {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        if let Poll::Ready(Some(Ok(frame))) = &frame
            && let Some(data) = frame.data_ref()
        {
            let bytes = data.remaining() as u64;
            self.passed.fetch_add(bytes, Ordering::Relaxed);
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;

    use super::*;

    #[tokio::test]
    async fn a_response_counts_its_bytes_and_releases_its_guard() {
        let passed = Arc::new(AtomicU64::new(0));
        let held = Arc::new(());
        let body = CountingBody::body(Body::from("hello"), passed.clone(), held.clone());
        assert_eq!(body.size_hint().exact(), Some(5));
        assert_eq!(Arc::strong_count(&held), 2);
        let read = body.collect().await.expect("a body").to_bytes();
        assert_eq!(read, "hello");
        assert_eq!(passed.load(Ordering::Relaxed), 5);
        assert_eq!(Arc::strong_count(&held), 1);
    }
}
