//! `cratekeeper docs publish --follow`: documents the newest version of each crate, and then new versions, unless CI has done so.

mod attempts;
mod builder;
mod queue;

use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_api::{Crate, ListedVersion, SearchResults};
use cratekeeper_base::now_ms;
use cratekeeper_domain::limits::DAY_MS;
use reqwest::StatusCode;
use tokio::time::{Instant, sleep};

use self::attempts::Attempts;
use self::builder::{Builder, NoDependencies};
use self::queue::{APPLIED_WITHIN_MS, Queue};
use super::cargo::Cargo;
use super::{CrateVersion, must_accept, registry_url, toolchain, upload};
use crate::Global;
use crate::client::{Api, Retry, is_rejected, is_temporary, parse};
use crate::print::{line, note};
use crate::signals::StopSignals;
use crate::worker::confinement::Confinement;
use crate::worker::{must_have_weak_token, tolerate, unattended};

/// In the current folder.
const FOLDER: &str = "cratekeeper-docs";
/// CI has this long to document what it has published.
const CI_WITHIN_MS: u64 = 15 * 60 * 1000;
/// Older versions are only documented if they are the newest one of their crate.
const NEW_WITHIN_MS: u64 = 7 * DAY_MS;
/// A signal reaches all processes within this time.
const SIGNALED_WITHIN: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// How often the worker scans all crates. The search sorts by the date of versions, so imported ones can be on any page.
const FULL_SCAN_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// Pause after an error that may pass.
const RETRY_AFTER_MS: u64 = 15 * 60 * 1000;
/// How often the worker tries to download the dependencies of a version.
const DOWNLOADS_MAX: u32 = 12;
/// The search returns no more.
const CRATES_MAX: usize = 10_000;
const CRATES_PER_PAGE: usize = 100;

struct Worker<'a> {
    api: &'a Api,
    cargo: Cargo,
    builder: Builder,
    attempts: Attempts,
    queue: Queue,
    /// Changes before this time are in the queue, or done.
    since_ms: u64,
    asked_for_changes: Option<Instant>,
    last_full_scan: Instant,
    /// True after an error that may pass. Only the first one is printed.
    is_waiting: bool,
    /// True after a version that cannot have documentation here. Only the first one is printed.
    has_skipped: bool,
}

/// Runs until the process is asked to stop.
pub(super) async fn run(is_confined: bool, global: &Global) -> anyhow::Result<()> {
    let api = &global.api()?;
    let mut stop = StopSignals::listen()?;
    tokio::select! {
        failed = follow(api, global, is_confined) => failed,
        () = stop.received() => Ok(()),
    }
}

async fn follow(api: &Api, global: &Global, is_confined: bool) -> anyhow::Result<()> {
    must_have_weak_token(api, "docs").await?;
    let folder = Path::new(FOLDER);
    let attempts = Attempts::open(folder)?;
    let place = Confinement {
        folder: folder.canonicalize()?.join("build"),
        toolchain: toolchain::folder().await?,
        subject: "build scripts",
        risk: "authors of all crates use your token and change each other's documentation",
    };
    if is_confined {
        place.must_protect(global, cargo_home())?;
    }
    unattended::adopt_descendants()?;
    let registry = registry_url(api).await?;
    let cargo = Cargo::default().reading(&registry, api.token());
    let cargo = cargo.trusting(api.ca_file())?;
    line(format!("documenting the crates of {registry}"));
    let mut worker = Worker {
        api,
        cargo,
        builder: Builder { place, is_confined },
        attempts,
        queue: Queue::default(),
        since_ms: 0,
        asked_for_changes: None,
        last_full_scan: Instant::now(),
        is_waiting: false,
        has_skipped: false,
    };
    loop {
        match worker.visit_next().await {
            Ok(true) => worker.is_waiting = false,
            Ok(false) => sleep(POLL_INTERVAL).await,
            Err(error) => {
                tolerate(error, &mut worker.is_waiting)?;
                sleep(POLL_INTERVAL).await;
            }
        }
    }
}

/// Returns the folder with the sources that cargo has downloaded for others.
fn cargo_home() -> Option<PathBuf> {
    let chosen = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    chosen.or_else(|| Some(std::env::home_dir()?.join(".cargo")))
}

impl Worker<'_> {
    /// Looks at the crate that has changed last. Returns false if there is none.
    async fn visit_next(&mut self) -> anyhow::Result<bool> {
        let asked = self.asked_for_changes;
        if asked.is_none_or(|asked| asked.elapsed() >= POLL_INTERVAL) {
            self.find_changes().await?;
            self.asked_for_changes = Some(Instant::now());
        }
        let Some(name) = self.queue.next(now_ms()) else {
            return Ok(false);
        };
        let visited = self.visit(&name).await;
        // After an error, other crates are next. The reason can be this one.
        let failed_ms = Some(now_ms() + RETRY_AFTER_MS);
        let again_ms = visited.as_ref().map_or(failed_ms, |again_ms| *again_ms);
        self.queue.postpone(&name, again_ms, now_ms());
        visited.map(|_| true)
    }

    async fn find_changes(&mut self) -> anyhow::Result<()> {
        if self.last_full_scan.elapsed() >= FULL_SCAN_INTERVAL {
            self.last_full_scan = Instant::now();
            self.since_ms = 0;
        }
        for (name, changed_ms) in self.changed().await? {
            let certain_ms = changed_ms.saturating_sub(APPLIED_WITHIN_MS);
            self.since_ms = self.since_ms.max(certain_ms);
            self.queue.add(name, changed_ms);
        }
        Ok(())
    }

    /// Returns the names of crates, and when they have changed. Stops after the first page with an old change.
    async fn changed(&self) -> anyhow::Result<Vec<(String, u64)>> {
        let mut changed = Vec::new();
        for page in 1..=CRATES_MAX / CRATES_PER_PAGE {
            let found: SearchResults = self
                .api
                .get(&["crates"])
                .query("sort", "recent-updates")
                .query("per_page", CRATES_PER_PAGE)
                .query("page", page)
                .retry(Retry::FAULTS)
                .json()
                .await?;
            let mut is_last = found.crates.len() < CRATES_PER_PAGE;
            for krate in found.crates {
                let changed_ms = krate.updated_at.ms();
                is_last |= changed_ms < self.since_ms;
                changed.push((krate.name, changed_ms));
            }
            if is_last {
                break;
            }
        }
        Ok(changed)
    }

    /// Documents the versions of a crate that need it. Returns when to look at the crate again, if that is necessary.
    async fn visit(&mut self, name: &str) -> anyhow::Result<Option<u64>> {
        let krate = match self.api.get(&["crates", name]).retry(Retry::FAULTS).await {
            // An administrator can limit who may read it at any time.
            Err(error) if is_rejected(&error, &[StatusCode::NOT_FOUND]) => return Ok(None),
            krate => parse::<Crate>(&krate?)?,
        };
        let mut again_ms = None;
        for version in krate.versions.iter().rev() {
            let published_ms = version.summary.published_at.ms();
            if !self.is_wanted(&krate, version, published_ms) {
                continue;
            }
            let ready_ms = published_ms + CI_WITHIN_MS;
            let later_ms = if now_ms() < ready_ms {
                Some(ready_ms)
            } else {
                self.document(&named(version)).await?
            };
            again_ms = again_ms.into_iter().chain(later_ms).min();
        }
        Ok(again_ms)
    }

    fn is_wanted(&self, krate: &Crate, version: &ListedVersion, published_ms: u64) -> bool {
        let summary = &version.summary;
        let is_newest = krate.max_version.as_ref() == Some(&summary.version);
        let is_new = now_ms() < published_ms + NEW_WITHIN_MS;
        (is_newest || is_new)
            && !summary.yanked
            && !summary.removed
            && version.docs.is_none()
            && !self.attempts.has_failed(&named(version))
    }

    /// Documents a version, or reports why that is impossible. Returns when to try again, if that can help. Only fails if the registry or
    /// the token is to blame.
    async fn document(&mut self, published: &CrateVersion) -> anyhow::Result<Option<u64>> {
        match must_accept(published, self.api).await {
            Err(error) if is_rejected(&error, &[StatusCode::NOT_FOUND, StatusCode::CONFLICT]) => {
                if !self.has_skipped {
                    note(format!("some crates cannot have documentation here: {error:#}"));
                }
                self.has_skipped = true;
                return Ok(None);
            }
            answered => answered?,
        }
        self.builder.prepare()?;
        let current = self.attempts.begin(published)?;
        let built = self.build_and_upload(published).await;
        if built.is_err() {
            // A terminal and systemd end the build together with this program, which then stops here. The next start repeats the build.
            sleep(SIGNALED_WITHIN).await;
        }
        drop(current);
        let denied = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN];
        match built {
            Ok(()) => line(format!("documented {published}")),
            Err(error) if is_temporary(&error) || is_rejected(&error, &denied) => {
                return Err(error);
            }
            Err(error) => return self.fail(published, &error),
        }
        Ok(None)
    }

    /// Reports a failure once. Returns when to try again, if that can help.
    fn fail(
        &mut self,
        published: &CrateVersion,
        error: &anyhow::Error,
    ) -> anyhow::Result<Option<u64>> {
        let downloads = if error.is::<NoDependencies>() {
            self.attempts.count_download(published)
        } else {
            DOWNLOADS_MAX
        };
        let is_last = downloads >= DOWNLOADS_MAX;
        if is_last || downloads == 1 {
            let next = if is_last { "" } else { "\nThe worker tries again for three hours." };
            note(format!("cannot document {published}: {error:#}{next}"));
        }
        if is_last {
            self.attempts.fail(published)?;
            return Ok(None);
        }
        Ok(Some(now_ms() + RETRY_AFTER_MS))
    }

    async fn build_and_upload(&self, published: &CrateVersion) -> anyhow::Result<()> {
        let archive = self.builder.build(published, self.api, &self.cargo);
        upload(published, archive.await?.into(), self.api).await
    }
}

fn named(version: &ListedVersion) -> CrateVersion {
    CrateVersion { krate: version.summary.krate.clone(), version: version.summary.version.clone() }
}
