//! Reads request bodies with limits for size and time.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use cratekeeper_domain::Rejection;
use cratekeeper_services::app::App;
use http::HeaderMap;
use http::header::CONTENT_LENGTH;
use http_body_util::BodyExt;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout_at};

use crate::error::ApiError;
use crate::limits::{BODY_BYTES_PER_SECOND_MIN, JSON_BODY_BYTES_MAX, UPLOAD_TIME_MAX};

/// A body that is being received.
pub struct IncomingBody {
    body: Body,
    idle: Duration,
    deadline: Instant,
    /// Time of the first read.
    began: Option<Instant>,
    /// Number of bytes received so far.
    bytes: u64,
    /// The `content-length`, if the client has sent one.
    pub claimed_bytes: Option<u64>,
}

impl IncomingBody {
    pub fn new(headers: &HeaderMap, body: Body, idle: Duration) -> IncomingBody {
        let claimed = headers.get(CONTENT_LENGTH);
        IncomingBody {
            body,
            idle,
            deadline: Instant::now() + UPLOAD_TIME_MAX,
            began: None,
            bytes: 0,
            claimed_bytes: claimed.and_then(|value| value.to_str().ok()?.parse().ok()),
        }
    }

    /// Replaces the maximum time for the whole body.
    pub fn within(self, time_max: Duration) -> IncomingBody {
        IncomingBody { deadline: Instant::now() + time_max, ..self }
    }

    /// Returns the next bytes, or `None` at the end of the body.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ApiError> {
        loop {
            let frame =
                timeout_at(self.next_deadline(), self.body.frame()).await.map_err(|_| {
                    ApiError::too_slow("the request body stopped arriving; send it again")
                })?;
            match frame {
                None => return Ok(None),
                Some(Ok(frame)) => {
                    if let Ok(bytes) = frame.into_data() {
                        self.bytes += bytes.len() as u64;
                        return Ok(Some(bytes));
                    }
                }
                Some(Err(_)) => {
                    return Err(ApiError::invalid(
                        "the connection broke before the complete body arrived; send it again",
                    ));
                }
            }
        }
    }

    /// Reads a body of at most `bytes_max` bytes into memory.
    pub(crate) async fn read_up_to(mut self, bytes_max: usize) -> Result<Vec<u8>, ApiError> {
        let mut bytes = Vec::new();
        while let Some(piece) = self.next().await? {
            if bytes.len() + piece.len() > bytes_max {
                let sentence = format!("the body is too large: maximum {bytes_max} bytes");
                return Err(Rejection::too_large(sentence).into());
            }
            bytes.extend_from_slice(&piece);
        }
        Ok(bytes)
    }

    pub(crate) async fn read_small(self) -> Result<Vec<u8>, ApiError> {
        self.read_up_to(JSON_BODY_BYTES_MAX).await
    }

    /// Reads a small body that must be JSON.
    pub(crate) async fn json<T: DeserializeOwned>(self) -> Result<T, ApiError> {
        parse_json(&self.read_small().await?)
    }

    /// Returns the time by which the next bytes must arrive.
    fn next_deadline(&mut self) -> Instant {
        let now = Instant::now();
        let began = *self.began.get_or_insert(now);
        let pace = Duration::from_secs(self.bytes / BODY_BYTES_PER_SECOND_MIN);
        self.deadline.min(now + self.idle).min(began + self.idle + pace)
    }
}

/// Reads nothing yet, so that a handler can check the caller first.
impl FromRequest<Arc<App>> for IncomingBody {
    type Rejection = Infallible;

    async fn from_request(request: Request, app: &Arc<App>) -> Result<IncomingBody, Infallible> {
        let (parts, body) = request.into_parts();
        Ok(IncomingBody::new(&parts.headers, body, app.settings.body_idle_timeout))
    }
}

/// Reads a small body completely.
pub async fn read_small(
    headers: &HeaderMap,
    body: Body,
    idle: Duration,
) -> Result<Vec<u8>, ApiError> {
    IncomingBody::new(headers, body, idle).read_small().await
}

pub fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(bytes)
        .map_err(|error| ApiError::invalid(format!("invalid JSON in the request body: {error}")))
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    const IDLE: Duration = Duration::from_secs(5);

    #[tokio::test]
    async fn bodies_above_the_limit_are_refused() {
        let headers = HeaderMap::new();
        let pieces = stream::iter(["{\"a\"", ":1}"].map(Ok::<_, std::io::Error>));
        let body = Body::from_stream(pieces);
        let read = read_small(&headers, body, IDLE).await.expect("small");
        assert_eq!(read, b"{\"a\":1}");

        let large = Body::from(vec![b'x'; JSON_BODY_BYTES_MAX + 1]);
        assert!(read_small(&headers, large, IDLE).await.is_err());
    }

    #[tokio::test]
    async fn a_body_that_stops_arriving_times_out() {
        let body = Body::from_stream(stream::pending::<Result<Bytes, std::io::Error>>());
        let mut incoming = IncomingBody::new(&HeaderMap::new(), body, Duration::ZERO);
        assert!(incoming.next().await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn only_bodies_below_a_minimum_speed_time_out() {
        let trickle = |bytes: usize| {
            let pieces = stream::unfold((), move |()| async move {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let piece = Bytes::from(vec![b'x'; bytes]);
                Some((Ok::<_, std::io::Error>(piece), ()))
            });
            IncomingBody::new(&HeaderMap::new(), Body::from_stream(pieces), IDLE)
        };
        let (mut trickling, mut slow) = (trickle(1), trickle(2048));
        let mut received = 0;
        while let Ok(Some(_)) = trickling.next().await {
            received += 1;
            assert!(received < 10, "one byte per second is accepted for too long");
        }
        for _ in 0..60 {
            assert!(slow.next().await.is_ok(), "it is slow, not stuck");
        }
    }
}
