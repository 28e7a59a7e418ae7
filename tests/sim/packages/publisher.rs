//! The only client that changes a package. It publishes, downloads and removes versions, and knows what must remain.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cratekeeper_tests::history::HttpRequest;
use tokio::time::sleep;

use super::Download;
use super::release::Kind;
use crate::dice::Dice;
use crate::traffic::Traffic;
use crate::wire::{ask, is_too_late};

const PAUSE: Duration = Duration::from_secs(12);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Publisher {
    traffic: Arc<Traffic>,
    kind: Kind,
    dice: Dice,
    /// Number of the version that gets the next release. Older ones never get another.
    current: u64,
    /// Number of releases so far.
    releases: u64,
    /// What clients can download of each release, by version. The oldest release is first.
    expected: BTreeMap<u64, VecDeque<Vec<Download>>>,
    /// The current version was removed, and has had no release since.
    is_removed: bool,
}

/// The clients stop, or there was a violation.
struct Ends;

impl Publisher {
    pub(super) fn new(traffic: Arc<Traffic>, seed: u64, kind: Kind) -> Publisher {
        Publisher {
            traffic,
            kind,
            dice: Dice::new(seed, &format!("{kind:?}")),
            current: 0,
            releases: 0,
            expected: BTreeMap::new(),
            is_removed: false,
        }
    }

    pub(super) async fn work(mut self) {
        while !self.stops() {
            let done = match self.dice.below(4) {
                _ if self.expected.is_empty() => self.publish_some().await,
                0 | 1 => self.publish_some().await,
                2 => self.download().await,
                _ => self.remove().await,
            };
            if done.is_err() {
                break;
            }
            let until = self.traffic.board.now() + self.dice.pause(PAUSE);
            while self.traffic.board.now() < until && !self.stops() {
                sleep(Duration::from_secs(1)).await;
            }
        }
        let downloads = self.expected.into_values().flatten().flatten();
        self.traffic.packages.expected.lock().extend(downloads);
    }

    fn stops(&self) -> bool {
        self.traffic.board.clients_stop.load(Ordering::Relaxed)
    }

    /// Sometimes publishes so many releases that the registry forgets the first ones.
    async fn publish_some(&mut self) -> Result<(), Ends> {
        let is_many = self.kind.can_change() && self.dice.chance(0.2);
        let releases = if is_many { self.kind.kept() + 2 } else { 1 };
        for _ in 0..releases {
            if !self.stops() {
                self.publish().await?;
            }
        }
        Ok(())
    }

    async fn publish(&mut self) -> Result<(), Ends> {
        let number = self.current;
        self.releases += 1;
        let release = self.kind.release(&version(number), self.releases);
        // Nothing is known about the version until there is an answer.
        let mut kept = self.expected.remove(&number).unwrap_or_default();
        let token = self.traffic.packages.token.lock().clone();
        let mut is_repeated = false;
        for mut request in release.requests {
            request.headers.push(("authorization", token.clone()));
            is_repeated |= self.change(&request).await?;
        }
        let board = &self.traffic.board;
        board.count(&format!("{:?} releases", self.kind));
        if std::mem::take(&mut self.is_removed) {
            board.count("removed versions published again");
        }
        kept.push_back(release.downloads);
        if kept.len() > self.kind.kept() {
            kept.pop_front();
            board.count("releases replaced by newer ones");
        }
        self.expected.insert(number, kept);
        if is_repeated || !self.kind.can_change() {
            self.current += 1;
        }
        Ok(())
    }

    async fn remove(&mut self) -> Result<(), Ends> {
        let numbers: Vec<u64> = self.expected.keys().copied().collect();
        let number = *self.dice.pick(&numbers);
        self.expected.remove(&number);
        let token = self.traffic.packages.admin_token.lock().clone();
        let request = self.kind.removal(&version(number), &token);
        let is_repeated = self.change(&request).await?;
        self.traffic.board.count("versions removed");
        if number == self.current {
            self.is_removed = !is_repeated;
            self.current += u64::from(is_repeated);
        }
        Ok(())
    }

    /// Repeats a change until it succeeds. Returns true if an earlier attempt can still take effect. Then the version must get no more
    /// releases, because that attempt could replace or remove them.
    async fn change(&mut self, request: &HttpRequest) -> Result<bool, Ends> {
        let board = self.traffic.board.clone();
        let mut is_repeated = false;
        loop {
            let host = self.dice.pick(&self.traffic.hosts).clone();
            let what = format!("packages: {} {} at {host}", request.method, request.path);
            let answered = ask(host, request.clone()).await;
            let status = answered.as_ref().map(|answer| answer.status);
            board.say(&format!("{what}: {status:?}"));
            match answered {
                Ok(answer) if answer.status < 300 => return Ok(is_repeated),
                Ok(answer) if is_too_late(&answer.body) => board.count("uploads that were too old"),
                Ok(answer) if answer.status < 500 => {
                    let text = String::from_utf8_lossy(&answer.body);
                    board.violation(format!("{what} is refused: {} {text}", answer.status));
                    return Err(Ends);
                }
                _ => is_repeated = true,
            }
            sleep(RETRY_INTERVAL).await;
            if self.stops() {
                return Err(Ends);
            }
        }
    }

    /// Downloads one of the files that must exist, from any node.
    async fn download(&mut self) -> Result<(), Ends> {
        // A node that is cut off can show older documentation. The check at the end includes it.
        if self.kind == Kind::Docs {
            return Ok(());
        }
        let downloads: Vec<&Download> = self.expected.values().flatten().flatten().collect();
        let download = *self.dice.pick(&downloads);
        let (board, host) = (&self.traffic.board, self.dice.pick(&self.traffic.hosts));
        if download.check(board, host).await {
            board.count("files of packages downloaded");
        }
        Ok(())
    }
}

fn version(number: u64) -> String {
    format!("1.{number}.1")
}
