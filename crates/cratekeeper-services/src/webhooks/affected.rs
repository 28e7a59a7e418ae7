//! The projects and releases that have refused versions, as far as a receiver may learn them. A message never waits long for this.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_api::{NewlyRefused, Recall, RecallQuestion, ReplayReport};
use cratekeeper_domain::page_address::version_page;
use cratekeeper_domain::words::and_more;
use cratekeeper_domain::{Access, PackageId};
use parking_lot::Mutex;
use serde::Serialize;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout};
use url::form_urlencoded::byte_serialize;

use super::Webhook;
use super::chat::{Line, Link, shortened};
use crate::app::App;
use crate::recall::{RecallScope, answer};

/// Maximum number of projects and of releases in a message, and of those that a chat names.
const LISTED_MAX: usize = 20;
const NAMED_MAX: usize = 5;
const WARNINGS_MAX: usize = 5;
/// Maximum length of the query of the link. Slack splits long messages, even inside of a link.
const QUERY_BYTES_MAX: usize = 800;
/// Maximum wait for a recall. Those of several receivers run one after the other.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// After such a wait, messages do not wait for this long. A worm can cause hundreds in a row.
const PAUSE: Duration = Duration::from_secs(60);
const NO_ANSWER: &str = "The registry could not look up projects and releases in time.";

static PAUSED_UNTIL: Mutex<Option<Instant>> = Mutex::new(None);

#[derive(Serialize)]
pub(super) struct RecallSummary {
    /// The page with the whole answer.
    url: String,
    /// `None` after a failure, so that it does not look like an empty result.
    #[serde(flatten)]
    found: Option<Found>,
    /// Sentences about what is missing.
    not_known: Vec<String>,
}

#[derive(Serialize)]
struct Found {
    projects: Vec<String>,
    projects_total: usize,
    releases: Vec<Release>,
    releases_total: u64,
    /// Number of other releases that may contain one of the versions.
    unknown_total: u64,
}

/// It lacks the reason in words, which can name people and other packages.
#[derive(Serialize)]
struct Release {
    #[serde(skip)]
    package: PackageId,
    id: String,
    version: String,
    reason: String,
    url: String,
}

/// Returns how long a message can wait for the records of downloads.
pub(super) fn wait_max() -> Duration {
    let is_paused = PAUSED_UNTIL.lock().is_some_and(|end| Instant::now() < end);
    if is_paused { Duration::ZERO } else { WAIT_MAX }
}

impl RecallSummary {
    /// Blocks for a few seconds at most.
    pub(super) fn find(
        app: &Arc<App>,
        webhook: &Arc<Webhook>,
        refused: &ReplayReport,
    ) -> RecallSummary {
        let versions = Vec::from_iter(refused.refused.iter().map(name));
        let (public_url, asked) = (&app.settings.public_url, versions.len());
        let mut affected = RecallSummary {
            url: format!("{public_url}/recall?{}", query(&versions)),
            found: None,
            not_known: Vec::new(),
        };
        let Some(recall) = ask(app, webhook, versions) else {
            affected.not_known.push(NO_ANSWER.to_owned());
            return affected;
        };
        if asked < refused.total {
            let text = format!("Only the first {asked} versions were looked up.");
            affected.not_known.push(text);
        }
        let warnings = recall.warnings.iter().take(WARNINGS_MAX);
        affected.not_known.extend(warnings.map(|it| shortened(&it.text)));
        affected.found = Some(Found::new(recall, public_url));
        affected
    }

    /// Removes releases that have got a reading limit while the message was waiting.
    pub(super) fn remove_hidden(&mut self, webhook: &Webhook, access: &Access) {
        if let Some(found) = &mut self.found {
            let before = found.releases.len();
            found.releases.retain(|it| webhook.may_name(&it.package, access));
            found.releases_total -= (before - found.releases.len()) as u64;
        }
    }

    pub(super) fn lines(&self) -> Vec<Line> {
        let mut lines = self.found.as_ref().map_or_else(Vec::new, Found::lines);
        let unknown = self.found.as_ref().map_or(0, |it| it.unknown_total);
        let others =
            (unknown > 0).then(|| format!("Releases that may also be affected: {unknown}."));
        let lacks = Vec::from_iter(others.iter().chain(&self.not_known).map(String::as_str));
        lines.push(Line {
            links: vec![Link { text: "Open the recall".to_owned(), url: self.url.clone() }],
            text: match lacks.as_slice() {
                [] => " for details".to_owned(),
                _ => format!(" for what is not known. {}", shortened(&lacks.join(" "))),
            },
        });
        lines
    }
}

impl Found {
    fn new(mut recall: Recall, public_url: &str) -> Found {
        let projects_total = recall.projects.len();
        recall.projects.truncate(LISTED_MAX);
        let releases_total = recall.releases.len() as u64 + recall.more_releases;
        // The newest ones most likely still run.
        recall.releases.sort_by_key(|release| Reverse(release.published_at));
        let releases = recall.releases.into_iter().filter_map(|it| {
            let package = PackageId::parse(&it.id).ok()?;
            Some(Release {
                url: format!("{public_url}{}", version_page(&package, &it.version)),
                package,
                id: it.id,
                version: it.version,
                reason: it.reason,
            })
        });
        Found {
            projects: recall.projects,
            projects_total,
            releases: releases.take(LISTED_MAX).collect(),
            releases_total,
            unknown_total: recall.unknown.len() as u64 + recall.more_unknown,
        }
    }

    fn lines(&self) -> Vec<Line> {
        let mut lines = Vec::new();
        let projects = &self.projects[..self.projects.len().min(NAMED_MAX)];
        if !projects.is_empty() {
            let others = and_more("", self.projects_total - projects.len());
            lines.push(Line {
                links: Vec::new(),
                text: format!("Projects: {}{others}", shortened(&projects.join(", "))),
            });
        }
        let links = Vec::from_iter(
            self.releases
                .iter()
                .take(NAMED_MAX)
                .map(|it| Link { text: format!("{} {}", it.id, it.version), url: it.url.clone() }),
        );
        if !links.is_empty() {
            let others = and_more("", self.releases_total as usize - links.len());
            let text = format!("{others} built with a refused version");
            lines.push(Line { links, text });
        }
        lines
    }
}

/// Returns `None` after a failure.
fn ask(app: &Arc<App>, webhook: &Arc<Webhook>, versions: Vec<String>) -> Option<Recall> {
    let wait = Some(wait_max()).filter(|wait| !wait.is_zero())?;
    let (cluster, receiver) = (app.cluster.clone(), Arc::clone(webhook));
    let may_see = move |id: &PackageId| {
        receiver.may_name(id, &cluster.access()) && receiver.follows(&cluster, id).unwrap_or(false)
    };
    let question = RecallQuestion { versions, ..RecallQuestion::default() };
    let asking = answer(app, &question, RecallScope::Audience(Arc::new(may_see)));
    let error = match Handle::current().block_on(timeout(wait, asking)) {
        Ok(Ok(recall)) => return Some(recall),
        Ok(Err(error)) => error.to_string(),
        Err(late) => {
            *PAUSED_UNTIL.lock() = Some(Instant::now() + PAUSE);
            late.to_string()
        }
    };
    tracing::warn!(
        webhook = webhook.name,
        error,
        "cannot find the projects and releases for a message; sending it without them"
    );
    None
}

fn name(refused: &NewlyRefused) -> String {
    format!("{}/{}@{}", refused.upstream, refused.name, refused.version)
}

/// Names as many versions as fit.
fn query(versions: &[String]) -> String {
    let mut parts: Vec<String> = Vec::new();
    let mut bytes = 0;
    for version in versions {
        let part = format!("version={}", String::from_iter(byte_serialize(version.as_bytes())));
        bytes += part.len() + 1;
        if QUERY_BYTES_MAX < bytes && !parts.is_empty() {
            break;
        }
        parts.push(part);
    }
    parts.join("&")
}
