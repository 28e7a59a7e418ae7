//! Loads files again when they change, without a restart. The contents are compared; timestamps and file watches are not used. So it makes
//! no difference whether a file is written, renamed, or swapped through a symbolic link.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use cratekeeper_domain::Timestamp;
use tokio::time::{MissedTickBehavior, interval};

use super::facts::CertificateFacts;

/// Interval between two checks. A change is accepted at the second check that finds it, so within two intervals.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The port that uses a certificate; a label of metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Port {
    Http,
    Peer,
}

impl Port {
    fn name(self) -> &'static str {
        match self {
            Port::Http => "http",
            Port::Peer => "peer",
        }
    }
}

/// The contents of some files at one point in time.
#[derive(Clone, PartialEq, Eq)]
pub struct Contents(Vec<(PathBuf, Result<Vec<u8>, String>)>);

impl Contents {
    /// Reads the files. If a file cannot be read, `file` returns the error.
    pub fn read<'p>(paths: impl IntoIterator<Item = &'p Path>) -> Contents {
        Contents(
            paths
                .into_iter()
                .map(|path| (path.to_owned(), read(path, std::fs::read(path))))
                .collect(),
        )
    }

    async fn read_again(&self) -> Contents {
        let mut found = Vec::with_capacity(self.0.len());
        for (path, _) in &self.0 {
            let bytes = read(path, tokio::fs::read(path).await);
            found.push((path.clone(), bytes));
        }
        Contents(found)
    }

    /// Returns the file at index `place`, with its path for error messages.
    pub fn file(&self, place: usize) -> Result<(&Path, &[u8]), String> {
        match self.0.get(place) {
            Some((path, Ok(bytes))) => Ok((path, bytes)),
            Some((_, Err(why))) => Err(why.clone()),
            None => Err("the file does not exist".to_owned()),
        }
    }
}

fn read(path: &Path, bytes: io::Result<Vec<u8>>) -> Result<Vec<u8>, String> {
    bytes.map_err(|error| format!("cannot read `{}`: {error}", path.display()))
}

/// Decides after each check whether the files must be loaded.
struct Watch {
    /// The last contents that were accepted or rejected.
    settled: Contents,
    seen: Option<Contents>,
}

impl Watch {
    /// Returns contents that differ from the settled ones and are the same as at the previous check. A half-written file, or the first
    /// changed file of a pair, is therefore checked again before an error is logged.
    fn look(&mut self, found: Contents) -> Option<&Contents> {
        if found == self.settled {
            self.seen = None;
            return None;
        }
        if self.seen.as_ref() != Some(&found) {
            self.seen = Some(found);
            return None;
        }
        self.seen = None;
        self.settled = found;
        Some(&self.settled)
    }
}

/// Runs forever and passes the contents to `take` whenever the files change. If `take` rejects them, the error is logged once, and `take`
/// is not called again until the files change.
pub async fn follow(
    port: Port,
    first: Contents,
    mut take: impl FnMut(&Contents) -> Result<(), String>,
) {
    let mut watch = Watch { settled: first, seen: None };
    let reloads = |outcome| metrics::counter!("cratekeeper_tls_reloads_total", "port" => port.name(), "outcome" => outcome);
    // Alerts cannot see the first increase of a counter that does not exist yet.
    reloads("refused").increment(0);
    let mut ticks = interval(CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let found = watch.settled.read_again().await;
        let Some(changed) = watch.look(found) else {
            continue;
        };
        let outcome = match take(changed) {
            Ok(()) => "loaded",
            Err(why) => {
                tracing::error!(
                    port = port.name(),
                    why,
                    "cannot use the changed certificate files; the previous certificate stays in use"
                );
                "refused"
            }
        };
        reloads(outcome).increment(1);
    }
}

/// Expiry time of the certificate of each [`Port`], in milliseconds since 1970. Like the metrics, they belong to the process.
static EXPIRY_MS: [AtomicU64; 2] = [const { AtomicU64::new(NO_CERTIFICATE) }; 2];
const NO_CERTIFICATE: u64 = u64::MAX;

/// Returns when the first certificate in use expires, in milliseconds since 1970. `None` without TLS.
pub(crate) fn first_expiry_ms() -> Option<u64> {
    let expiry = EXPIRY_MS.iter().map(|expiry| expiry.load(Ordering::Relaxed));
    expiry.min().filter(|first| *first != NO_CERTIFICATE)
}

/// Reports in logs, metrics and the status of the cluster which certificate is in use from now on.
pub fn note_certificate(port: Port, facts: &CertificateFacts) {
    let expiry_ms = Timestamp::from(facts.not_after).ms();
    EXPIRY_MS[port as usize].store(expiry_ms, Ordering::Relaxed);
    let port = port.name();
    let expires = expiry_ms / 1000;
    #[expect(clippy::cast_precision_loss, reason = "seconds since 1970 fit into 53 bits")]
    metrics::gauge!("cratekeeper_tls_certificate_expiry_timestamp_seconds", "port" => port)
        .set(expires as f64);
    tracing::info!(
        port,
        hosts = facts.hosts_in_words(),
        expires = facts.expires(),
        "certificate loaded"
    );
    if let Some(validity_problem) = facts.validity_problem(time::OffsetDateTime::now_utc()) {
        tracing::warn!(port, "the certificate in use {validity_problem}: clients will refuse it");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contents(text: &str) -> Contents {
        Contents(vec![("a.pem".into(), Ok(text.as_bytes().to_vec()))])
    }

    #[test]
    fn a_changed_file_is_loaded_once_after_it_stopped_changing() {
        let mut watch = Watch { settled: contents("old"), seen: None };
        let mut taken = |text: &str| watch.look(contents(text)).cloned().is_some();
        let looks = [
            ("old", false),
            // The file is written in several steps.
            ("n", false),
            ("ne", false),
            ("new", false),
            ("new", true),
            ("new", false),
            // This content exists only for a moment.
            ("other", false),
            ("new", false),
            ("other", false),
            ("other", true),
        ];
        for (place, (text, expected)) in looks.into_iter().enumerate() {
            assert_eq!(taken(text), expected, "look {place}: {text}");
        }
    }

    #[test]
    fn the_error_names_a_missing_certificate_file() {
        let contents = Contents::read([Path::new("/nowhere/tls.crt")]);
        let why = contents.file(0).unwrap_err();
        assert!(why.starts_with("cannot read `/nowhere/tls.crt`: "), "{why}");
    }
}
