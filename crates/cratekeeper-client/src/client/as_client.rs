//! Requests packages as the clients of their formats do, and reads the errors that these get.

use anyhow::bail;
use cratekeeper_domain::shown;
use reqwest::{Method, Response, StatusCode};
use serde_json::Value;
use tokio::time::{Duration, sleep};

use super::{Api, NO_TIMEOUT, in_time};

pub(crate) const ANYTHING: &str = "*/*";
/// Seconds before each further attempt, if the registry limits the rate of this client.
const PAUSES: [u64; 4] = [1, 2, 5, 10];
/// Maximum length of the reason for one package.
const REASON_CHARS_MAX: usize = 1_000;

/// Sends a GET to a path relative to the registry's URL, and returns any answer. Its body has no time limit.
pub(crate) async fn send(
    api: &Api,
    path: &str,
    query: &[(&str, String)],
    accept: &str,
) -> anyhow::Result<Response> {
    let segments: Vec<&str> = path.split('/').collect();
    let mut pauses = PAUSES.into_iter();
    loop {
        let call = api.at_root(Method::GET, &segments).query_pairs(query).header("accept", accept);
        let answer = in_time(call.timeout(NO_TIMEOUT).any_response()).await??;
        match (answer.status(), pauses.next()) {
            (StatusCode::TOO_MANY_REQUESTS, Some(pause)) => sleep(Duration::from_secs(pause)).await,
            _ => return Ok(answer),
        }
    }
}

pub(crate) async fn accepted(answer: Response) -> anyhow::Result<Response> {
    // One of our own files can be in the tarball store.
    if answer.status().is_success() || answer.status().is_redirection() {
        return Ok(answer);
    }
    let sentence = reason(answer).await;
    let plain = sentence.replace(char::is_control, " ");
    bail!(String::from_iter(plain.chars().take(REASON_CHARS_MAX)))
}

/// Each format has its own form of errors.
pub(super) async fn reason(answer: Response) -> String {
    let status = answer.status();
    let received = in_time(answer.text()).await.ok().and_then(Result::ok);
    let text = received.unwrap_or_default();
    let json: Value = serde_json::from_str(&text).unwrap_or_default();
    let first = &json["errors"][0];
    let fields = [&json["error"], &first["message"], &first["detail"]];
    match fields.into_iter().find_map(Value::as_str) {
        Some(sentence) => sentence.to_owned(),
        // A proxy can send a whole page.
        None if text.trim().is_empty() || text.starts_with('<') => {
            format!("the registry returned {status}. {}", shown(text.trim()))
        }
        None => text.trim().to_owned(),
    }
}
