//! Entries of the version log, one for each version of a crate. The hashes that clients keep depend on their bytes, so these can never change.

use std::collections::BTreeSet;

use cratekeeper_domain::{
    CrateEvent, Dependency, DependencyKind, Event, Job, RecordedEvent, Timestamp, VersionFacts,
};
use serde::{Deserialize, Serialize};

/// What was published, by whom and when. All of it follows from events. A new key must be absent for all events of earlier feature levels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEntry {
    pub name: String,
    pub version: String,
    /// SHA-256 of the tarball, in hex.
    pub checksum: String,
    /// When this registry got the version. Never earlier than in the entry before.
    pub time: String,
    /// When another registry had published the version before it was imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub published: Option<String>,
    /// Login of the publisher.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The job that has published the version. Missing if a person did, or a program with a token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub job: Option<LoggedJob>,
    /// Crates that the version needs for more than development. The index URL follows the name if a crate is in another registry.
    pub needs: Vec<String>,
    /// Sequence of its event in the history.
    pub sequence: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedJob {
    /// Repository, project or service account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
}

impl LogEntry {
    /// Returns the entry for an event, if it publishes a version of a crate. `job` is the one in whose session that happened.
    pub fn new(recorded: &RecordedEvent, job: Option<&Job>) -> Option<LogEntry> {
        let Event::Crate(CrateEvent::VersionPublished {
            facts,
            checksum,
            published_at_ms,
            tarball_bytes: _,
        }) = &recorded.event
        else {
            return None;
        };
        let by = recorded.actor.login.as_ref();
        Some(LogEntry {
            name: facts.name.to_string(),
            version: facts.version.to_string(),
            checksum: checksum.to_string(),
            time: Timestamp(recorded.time_ms).whole_seconds().to_string(),
            published: published_at_ms.map(|ms| Timestamp(ms).whole_seconds().to_string()),
            by: by.map(ToString::to_string),
            job: job.map(|job| LoggedJob {
                source: job.source.clone(),
                commit: job.commit.clone(),
                run: job.run.clone(),
            }),
            needs: needs(facts),
            sequence: recorded.sequence,
        })
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers become JSON")
    }
}

fn needs(facts: &VersionFacts) -> Vec<String> {
    let dependencies = facts.dependencies.iter();
    let needed = dependencies.filter(|dependency| dependency.kind != DependencyKind::Dev);
    let needs: BTreeSet<String> = needed.map(named).collect();
    needs.into_iter().collect()
}

fn named(dependency: &Dependency) -> String {
    let name = dependency.crate_name();
    match &dependency.registry {
        Some(index) => format!("{name} {index}"),
        None => name.to_owned(),
    }
}
