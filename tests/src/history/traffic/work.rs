//! Runs clients over any transport. Each call is sent once and recorded with its outcome.

use std::time::Duration;

use cratekeeper_api::IssuedToken;
use serde_json::json;

use super::super::http::{self, HttpAnswer, HttpRequest};
use super::super::record::Outcome;
use super::super::recorder::Recorder;
use super::plan::{Plan, Worker};
use crate::PUBLISHER_SCOPES;
use bytes::Bytes;

/// How often to try to create the accounts before giving up.
const ATTEMPTS: usize = 200;
const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(100);

/// Name of the target that sends a change to another node if the first one ends without an answer.
pub(super) const BALANCER: &str = "balancer";

/// Creates the accounts and tokens that the plan needs, with the administrator's secret. These calls are not recorded. `send` sends
/// the request to any node; it should give up after some seconds.
pub async fn prepare<F>(
    plan: &Plan,
    admin_secret: &str,
    mut send: impl FnMut(HttpRequest) -> F,
) -> Result<(), String>
where
    F: Future<Output = Result<HttpAnswer, String>>,
{
    for (login, role) in plan.accounts() {
        let account = json!({"login": login, "role": role});
        // 409: an earlier attempt that got no answer had created it.
        admin(admin_secret, "/api/v1/accounts", &account, &mut send, 409).await?;
        let scopes: &[&str] = match role {
            "admin" => &["admin"],
            _ => &PUBLISHER_SCOPES,
        };
        let token = json!({"name": "lasting", "scopes": scopes});
        let path = format!("/api/v1/accounts/{login}/tokens");
        let issued = admin(admin_secret, &path, &token, &mut send, 200).await?;
        let issued = serde_json::from_slice(&issued.body);
        let IssuedToken { id, token, .. } = issued.map_err(|error| error.to_string())?;
        plan.introduce(&login, id, token);
    }
    Ok(())
}

async fn admin<F>(
    secret: &str,
    path: &str,
    body: &serde_json::Value,
    send: &mut impl FnMut(HttpRequest) -> F,
    also_fine: u16,
) -> Result<HttpAnswer, String>
where
    F: Future<Output = Result<HttpAnswer, String>>,
{
    let mut last = String::new();
    for _ in 0..ATTEMPTS {
        let request = HttpRequest {
            method: "POST",
            path: path.to_owned(),
            headers: vec![
                ("authorization", secret.to_owned()),
                ("content-type", "application/json".to_owned()),
            ],
            body: Bytes::from(body.to_string()),
        };
        match send(request).await {
            Ok(answer) if answer.status == 200 || answer.status == also_fine => return Ok(answer),
            Ok(answer) => {
                last = format!("{} {}", answer.status, String::from_utf8_lossy(&answer.body));
            }
            Err(why) => last = why,
        }
        tokio::time::sleep(BETWEEN_ATTEMPTS).await;
    }
    Err(format!("POST {path}: {last}"))
}

/// Lets one client work until `stop` returns true. `send` sends a request to the target with that index in `targets`. It returns an
/// error if no complete answer arrived, and it must not send a request twice.
pub async fn work<F>(
    mut worker: Worker,
    recorder: Recorder,
    targets: Vec<String>,
    stop: impl Fn() -> bool,
    mut send: impl FnMut(usize, HttpRequest) -> F,
) where
    F: Future<Output = Result<HttpAnswer, String>>,
{
    let mut process = recorder.process();
    while !stop() {
        let step = worker.next();
        let place = usize::try_from(step.place % targets.len() as u64).unwrap_or(0);
        let login = step.by.as_ref().map(|by| by.actor.login.as_str());
        let secret = step.by.as_ref().map(|by| by.secret.as_str());
        let request = http::request(&step.call, login, secret, step.frame.clone());
        let actor = step.by.as_ref().map(|by| by.actor.clone());
        let pending = process.invoke(actor, &targets[place], step.call.clone());
        match send(place, request).await {
            Err(why) => {
                worker.in_the_dark(&step);
                pending.end(None, Outcome::Unknown { why });
            }
            Ok(answer) => {
                let mut heard = http::hear(&step.call, &answer);
                if targets[place] == BALANCER && step.call.mutates() {
                    heard.outcome = after_repetition(heard.outcome);
                }
                if matches!(heard.outcome, Outcome::Unknown { .. }) {
                    worker.in_the_dark(&step);
                }
                worker.learn(&step, &heard);
                pending.end_with(answer.request, heard.outcome, heard.file);
            }
        }
        if !step.pause.is_zero() {
            tokio::time::sleep(step.pause).await;
        }
    }
}

/// The first attempt may have succeeded, and the token may have been revoked before the second one.
fn after_repetition(outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::Refused { status: 401, detail } => Outcome::Unknown { why: detail },
        outcome => outcome,
    }
}
