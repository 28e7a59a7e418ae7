//! Records who uses which mirrored version. Downloads never wait for this.

use std::collections::BTreeSet;
use std::time::Duration;

use cratekeeper_base::{SizedCache, with_causes};
use cratekeeper_cluster::{Cluster, ExecuteError};
use cratekeeper_domain::limits::USES_PER_COMMAND_MAX;
use cratekeeper_domain::{Actor, Login, RecordUses, SessionId, TokenId, UsedVersion};
use metrics::Gauge;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

/// Time in which uses are collected for one command. Together with the command, this takes less than a second.
const COLLECT_FOR: Duration = Duration::from_millis(500);
pub(super) const RECORD_TIMEOUT: Duration = Duration::from_secs(10);
/// Time until the next attempt after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum number of uses that wait for a leader. They need about 20 MB. Others are recorded with the next download.
const WAITING_MAX: usize = 100_000;

pub struct Uses {
    cluster: Cluster,
    seen: Mutex<Seen>,
    added: Notify,
}

#[derive(Default)]
struct Seen {
    waiting: BTreeSet<Use>,
    /// Uses that wait or are recorded. Only few downloads are the first ones.
    known: SizedCache<(Option<Login>, UsedVersion), ()>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Use {
    login: Option<Login>,
    token: Option<TokenId>,
    session: Option<SessionId>,
    version: UsedVersion,
}

impl Use {
    fn author(&self) -> Actor {
        Actor {
            login: self.login.clone(),
            token: self.token.clone(),
            session: self.session.clone(),
        }
    }
}

impl Uses {
    pub(super) fn new(cluster: Cluster) -> Uses {
        Uses { cluster, seen: Mutex::default(), added: Notify::new() }
    }

    /// Notes that a client downloads a version, and returns immediately. `by` is empty for a client without a token.
    pub fn add(&self, by: Actor, version: UsedVersion) {
        if self.seen.lock().add(by, version) {
            self.added.notify_one();
        }
    }

    /// Records uses soon after they were added. Never returns.
    pub(crate) async fn keep_recording(&self) {
        keep_recording(&self.added, || self.record()).await;
    }

    /// Records everything that waits.
    pub async fn record(&self) -> Result<(), ExecuteError> {
        loop {
            let uses = self.seen.lock().next();
            let Some(by) = uses.first().map(Use::author) else {
                return Ok(());
            };
            let versions = uses.iter().map(|first| first.version.clone());
            let command = RecordUses(versions.collect()).into();
            self.cluster.execute_within(by, command, RECORD_TIMEOUT).await?;
            self.seen.lock().recorded(&uses);
        }
    }
}

/// Calls `record` soon after each notification, until it succeeds. Never returns.
pub(super) async fn keep_recording<F>(added: &Notify, record: impl Fn() -> F)
where
    F: Future<Output = Result<(), ExecuteError>>,
{
    loop {
        added.notified().await;
        sleep(COLLECT_FOR).await;
        if let Err(error) = record().await {
            let error = with_causes(&error);
            tracing::warn!(
                error,
                "cannot record who uses which mirrored version; trying again soon"
            );
            sleep(RETRY_INTERVAL).await;
            added.notify_one();
        }
    }
}

/// Counts the uses that wait in all mirrors.
pub(super) fn waiting_uses() -> Gauge {
    metrics::gauge!("cratekeeper_upstream_uses_waiting")
}

impl Seen {
    /// Returns false if the use is known, or if too many are waiting.
    fn add(&mut self, by: Actor, version: UsedVersion) -> bool {
        let first = (by.login.clone(), version.clone());
        if self.known.peek(&first).is_some() || self.waiting.len() >= WAITING_MAX {
            return false;
        }
        self.known.put(first, ());
        let is_new = self.waiting.insert(Use {
            login: by.login,
            token: by.token,
            session: by.session,
            version,
        });
        waiting_uses().increment(u8::from(is_new));
        true
    }

    /// Returns uses for the next command. All of them have the same author.
    fn next(&self) -> Vec<Use> {
        let author = self.waiting.first().map(Use::author);
        let same = self.waiting.iter();
        let same = same.take_while(|one| author.as_ref() == Some(&one.author()));
        same.take(USES_PER_COMMAND_MAX).cloned().collect()
    }

    fn recorded(&mut self, uses: &[Use]) {
        for one in uses {
            if self.waiting.remove(one) {
                waiting_uses().decrement(1);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, UpstreamCrateId, Version};

    use super::*;

    fn used(number: usize) -> UsedVersion {
        UsedVersion {
            krate: UpstreamCrateId::parse(&format!("x/crate-{number}")).unwrap(),
            version: Version::parse("1.0.0").unwrap(),
            checksum: Checksum([0; 32]),
        }
    }

    fn by(login: &str, token: u8) -> Actor {
        Actor {
            login: Some(Login::parse(login).unwrap()),
            token: Some(TokenId::from_random([token; 8])),
            session: None,
        }
    }

    #[test]
    fn each_command_has_one_author() {
        let mut seen = Seen::default();
        for number in 0..=USES_PER_COMMAND_MAX {
            assert!(seen.add(by("alice", 1), used(number)));
        }
        // The account has used this before, with another token.
        assert!(!seen.add(by("alice", 2), used(0)));
        assert!(seen.add(by("alice", 2), used(usize::MAX)));
        assert!(seen.add(by("bob", 3), used(0)));
        assert!(seen.add(Actor::default(), used(0)));
        let mut commands = Vec::new();
        loop {
            let uses = seen.next();
            let Some(first) = uses.first() else {
                break;
            };
            let login = first.login.as_ref().map(ToString::to_string);
            commands.push((login.unwrap_or_default(), uses.len()));
            seen.recorded(&uses);
        }
        let expected = [("", 1), ("alice", 200), ("alice", 1), ("alice", 1), ("bob", 1)];
        let expected = expected.map(|(login, uses)| (login.to_owned(), uses));
        assert_eq!(commands, expected);
        assert!(!seen.add(by("bob", 3), used(0)), "it is known");
    }
}
