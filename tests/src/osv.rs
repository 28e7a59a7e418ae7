//! A database of advisories with the layout of OSV, for tests. Nodes can read it from a URL or from a directory.

use std::collections::BTreeMap;
use std::fs;
use std::future::ready;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use hyper::Request;
use hyper::body::Incoming;
use parking_lot::Mutex;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::http_server::{HttpServer, Reply};
use crate::upstream::like_a_cdn;
use crate::wheel::zip;

const ECOSYSTEMS: [&str; 5] = ["npm", "PyPI", "Maven", "Go", "RubyGems"];
/// The folder of reports without packages.
const EMPTIED: &str = "%5BEMPTY%5D";

/// An advisory about an npm package, or with [`OsvReport::in_ecosystem`] about another one.
#[derive(Debug, Clone)]
pub struct OsvReport(Value);

impl OsvReport {
    /// Reports these versions as malware, or all versions if there are none. Real IDs look like `MAL-2026-1`.
    pub fn malware(id: &str, name: &str, versions: &[&str]) -> OsvReport {
        let mut report = OsvReport::about(id, name, &format!("Malicious code in {name} (npm)"));
        let affected = &mut report.0["affected"][0];
        if versions.is_empty() {
            affected["ranges"] = json!([{"type": "SEMVER", "events": [{"introduced": "0"}]}]);
        } else {
            affected["versions"] = json!(versions);
        }
        report
    }

    /// Reports a vulnerability in all versions before `fixed`. The severity is `LOW`, `MODERATE`, `HIGH` or `CRITICAL`.
    pub fn vulnerability(id: &str, name: &str, fixed: &str, severity: &str) -> OsvReport {
        let mut report = OsvReport::about(id, name, &format!("A flaw in {name}"));
        let events = json!([{"introduced": "0"}, {"fixed": fixed}]);
        report.0["affected"][0]["ranges"] = json!([{"type": "SEMVER", "events": events}]);
        report.field("database_specific", json!({"severity": severity}))
    }

    fn about(id: &str, name: &str, summary: &str) -> OsvReport {
        OsvReport(json!({
            "schema_version": "1.6.0",
            "id": id,
            "published": "2020-01-01T00:00:00Z",
            "summary": summary,
            "details": "Written for a test.",
            "affected": [{"package": {"ecosystem": "npm", "name": name}}],
            "references": [{"type": "ADVISORY", "url": format!("https://osv.example.net/{id}")}],
        }))
    }

    /// Turns it into a report about the Python package with this name.
    #[must_use]
    pub fn python(self) -> OsvReport {
        self.in_ecosystem("PyPI")
    }

    /// Turns it into a report about the package with this name in `Maven`, `Go` or `RubyGems`.
    #[must_use]
    pub fn in_ecosystem(mut self, ecosystem: &str) -> OsvReport {
        let affected = &mut self.0["affected"][0];
        affected["package"]["ecosystem"] = json!(ecosystem);
        if let Some(kind) = affected.pointer_mut("/ranges/0/type") {
            *kind = json!("ECOSYSTEM");
        }
        let summary = self.0["summary"]
            .as_str()
            .unwrap_or_default()
            .replace("(npm)", &format!("({ecosystem})"));
        self.field("summary", summary)
    }

    /// Sets a field, such as `aliases` or `withdrawn`.
    #[must_use]
    pub fn field(mut self, name: &str, value: impl Into<Value>) -> OsvReport {
        self.0[name] = value.into();
        self
    }
}

/// Dropping it closes all connections.
#[derive(Debug)]
pub struct OsvDatabase {
    server: HttpServer,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    /// The one that has changed last comes first.
    reports: Vec<Value>,
    /// The time of the last change.
    changed_seconds: i64,
    /// By path.
    files: BTreeMap<String, Bytes>,
    /// Replaces every answer.
    reply: Option<Reply>,
    /// An ecosystem whose files get 503.
    failing: Option<String>,
    requests: Vec<String>,
}

impl OsvDatabase {
    /// Starts a database with one report for each ecosystem, about a package that no test uses.
    pub async fn start() -> OsvDatabase {
        let state = Arc::new(Mutex::new(State::default()));
        let answering = Arc::clone(&state);
        let answer = move |request| ready(answering.lock().answer(&request));
        let server = HttpServer::start(0, answer).await;
        let database = OsvDatabase { server, state };
        database.add(OsvReport::malware("MAL-2020-1", "never-used", &[]));
        database.add(OsvReport::malware("MAL-2020-2", "never-used", &[]).python());
        for (number, ecosystem) in (3..).zip(&ECOSYSTEMS[2..]) {
            let report = OsvReport::malware(&format!("MAL-2020-{number}"), "never-used", &[]);
            // The time of the last change must not run ahead of the clock.
            let OsvReport(old) = report
                .in_ecosystem(ecosystem)
                .field("modified", "2020-01-01T00:00:00Z");
            let mut state = database.state.lock();
            state.reports.push(old);
            state.files = files(&state.reports);
        }
        database
    }

    /// The value for `policy.osv`.
    pub fn url(&self) -> String {
        format!("{}/", self.server.url())
    }

    /// Adds a report, or replaces the one with its ID.
    pub fn add(&self, report: OsvReport) {
        let mut state = self.state.lock();
        // Nodes compare these times in whole seconds.
        let now = OffsetDateTime::now_utc().unix_timestamp();
        state.changed_seconds = now.max(state.changed_seconds + 1);
        let time = OffsetDateTime::from_unix_timestamp(state.changed_seconds);
        let text = time.ok().and_then(|time| time.format(&Rfc3339).ok());
        let OsvReport(changed) = report.field("modified", text.expect("a time of these days"));
        state.reports.retain(|known| known["id"] != changed["id"]);
        state.reports.insert(0, changed);
        state.files = files(&state.reports);
    }

    /// Loses a report without withdrawing it.
    pub fn forget(&self, id: &str) {
        let mut state = self.state.lock();
        state.reports.retain(|known| known["id"] != id);
        state.files = files(&state.reports);
    }

    /// Writes the archives as they are now, to `npm/all.zip` and so on in this directory. Returns the value for `policy.osv`.
    pub fn copy_to(&self, directory: &Path) -> String {
        for ecosystem in ECOSYSTEMS {
            let folder = directory.join(ecosystem);
            fs::create_dir_all(&folder).expect("the test's directory is writable");
            let new = directory.join("incomplete");
            let path = format!("/{ecosystem}/all.zip");
            fs::write(&new, &self.state.lock().files[&path]).expect("it is writable");
            fs::rename(new, folder.join("all.zip")).expect("it is writable");
        }
        directory.display().to_string()
    }

    /// Returns this reply for all requests, until the database recovers.
    pub fn reply(&self, reply: Reply) {
        self.state.lock().reply = Some(reply);
    }

    /// Returns 503 for the files of `npm` or `PyPI`, until the database recovers.
    pub fn fail_for(&self, ecosystem: &str) {
        self.state.lock().failing = Some(format!("/{ecosystem}/"));
    }

    pub fn recover(&self) {
        let mut state = self.state.lock();
        (state.reply, state.failing) = (None, None);
    }

    /// The paths of all requests so far.
    pub fn requests(&self) -> Vec<String> {
        self.state.lock().requests.clone()
    }
}

impl State {
    fn answer(&mut self, request: &Request<Incoming>) -> Reply {
        let path = request.uri().path();
        self.requests.push(path.to_owned());
        if self.failing.as_ref().is_some_and(|it| path.starts_with(it)) {
            return Reply::status(503);
        }
        match (&self.reply, self.files.get(path)) {
            (Some(reply), _) => reply.clone(),
            (None, Some(archive)) if path.ends_with("/all.zip") => Reply::body(archive.clone()),
            (None, Some(file)) => like_a_cdn(file, request.headers()),
            (None, None) => Reply::status(404),
        }
    }
}

fn files(reports: &[Value]) -> BTreeMap<String, Bytes> {
    let of_each = ECOSYSTEMS.map(|ecosystem| files_of(ecosystem, reports));
    let mut files = BTreeMap::from_iter(of_each.into_iter().flatten());
    if reports.iter().any(|report| report["affected"].is_null()) {
        files.extend(files_of(EMPTIED, reports));
    }
    files
}

/// Returns a file for each report of an ecosystem, the archive of them, and the list of changes.
fn files_of(ecosystem: &str, reports: &[Value]) -> BTreeMap<String, Bytes> {
    // A report about an unknown ecosystem is in the files of npm.
    let place = |report: &Value| {
        if report["affected"].is_null() {
            return EMPTIED;
        }
        let named = &report["affected"][0]["package"]["ecosystem"];
        ECOSYSTEMS
            .into_iter()
            .find(|it| named == it)
            .unwrap_or("npm")
    };
    let mut changes = String::new();
    let mut texts = Vec::new();
    for report in reports.iter().filter(|it| place(it) == ecosystem) {
        let [id, modified] = ["id", "modified"].map(|key| report[key].as_str().expect("a text"));
        changes += &format!("{modified},{id}\n");
        texts.push((format!("{id}.json"), report.to_string()));
    }
    let entries: Vec<(&str, &str)> = texts
        .iter()
        .map(|(file, text)| (file.as_str(), text.as_str()))
        .collect();
    let mut files = BTreeMap::from([
        (format!("/{ecosystem}/all.zip"), Bytes::from(zip(&entries))),
        (
            format!("/{ecosystem}/modified_id.csv"),
            Bytes::from(changes),
        ),
    ]);
    for (file, text) in texts {
        files.insert(format!("/{ecosystem}/{file}"), text.into());
    }
    files
}
