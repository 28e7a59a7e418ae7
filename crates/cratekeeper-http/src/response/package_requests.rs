//! Counts the requests for images and file packages.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use cratekeeper_base::Handles;
use http::Method;
use metrics::Counter;

use crate::error::{ApiError, outcome_of};
use crate::request::reading::only_reads;

/// Answers a request for packages of a format, and counts it.
pub(crate) async fn answer(format: &'static str, request: Request, next: Next) -> Response {
    let operation = match *request.method() {
        Method::GET | Method::HEAD => "pull",
        Method::POST if only_reads(request.method(), request.uri()) => "list",
        Method::DELETE => "remove",
        _ => "push",
    };
    let mut measured = Measured::begin(format, operation);
    let response = next.run(request).await;
    measured.outcome = outcome_of(&response);
    response
}

/// Like [`answer`], for a request whose operation does not follow from its method.
pub(crate) async fn measured(
    format: &'static str,
    operation: &'static str,
    answering: impl Future<Output = Result<Response, ApiError>>,
) -> Result<Response, ApiError> {
    let mut measured = Measured::begin(format, operation);
    let answered = answering.await;
    measured.outcome = match &answered {
        Ok(_) => "accepted",
        Err(error) => error.kind().label(),
    };
    answered
}

/// Counts a request when it is dropped, because the client may disconnect before the answer.
struct Measured {
    format: &'static str,
    operation: &'static str,
    outcome: &'static str,
}

impl Measured {
    fn begin(format: &'static str, operation: &'static str) -> Measured {
        Measured { format, operation, outcome: "abandoned" }
    }
}

impl Drop for Measured {
    fn drop(&mut self) {
        static REQUESTS: Handles<[&str; 3], Counter> = Handles::empty();
        let create = || {
            metrics::counter!(
                "cratekeeper_package_requests_total",
                "format" => self.format, "operation" => self.operation, "outcome" => self.outcome
            )
        };
        REQUESTS.get([self.format, self.operation, self.outcome], create).increment(1);
    }
}
