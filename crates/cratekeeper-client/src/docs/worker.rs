//! `cratekeeper docs publish --follow`: documents the newest version of each crate, and then new versions, unless CI has done so.

mod attempts;
mod builder;
mod queue;
mod report;
mod schedule;

use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_base::now_ms;
use reqwest::StatusCode;
use tokio::time::sleep;

use self::attempts::Attempts;
use self::builder::{Builder, NoDependencies};
use self::schedule::{POLL_INTERVAL, Schedule, needs_docs};
use super::cargo::Cargo;
use super::{CrateVersion, must_accept, registry_url, toolchain, upload};
use crate::Global;
use crate::cargo_connection::CargoAccess;
use crate::client::{Api, is_rejected, is_temporary};
use crate::print::{line, note};
use crate::signals::StopSignals;
use crate::worker::confinement::Confinement;
use crate::worker::{must_have_weak_token, tolerate, unattended};

/// In the current folder.
const FOLDER: &str = "cratekeeper-docs";
/// A signal reaches all processes within this time.
const SIGNALED_WITHIN: Duration = Duration::from_secs(3);
/// Pause after an error that may pass.
const RETRY_AFTER_MS: u64 = 15 * 60 * 1000;
/// How often the worker tries to download the dependencies of a version.
const DOWNLOADS_MAX: u32 = 12;

struct Worker<'a> {
    api: &'a Api,
    /// Its public URL. The worker can use another address.
    registry: String,
    builder: Builder,
    attempts: Attempts,
    /// True after an error that may pass. Only the first one is printed.
    is_waiting: bool,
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
    let mut schedule = Schedule::new(api);
    line(format!("documenting the crates of {registry}"));
    let mut worker = Worker {
        api,
        registry,
        builder: Builder { place, is_confined },
        attempts,
        is_waiting: false,
    };
    loop {
        match worker.document_next(&mut schedule).await {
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
    /// Returns false if there is nothing to do.
    async fn document_next(&mut self, schedule: &mut Schedule<'_>) -> anyhow::Result<bool> {
        schedule.refresh().await?;
        let Some((published, can_wait)) = schedule.next() else {
            return Ok(false);
        };

        let outcome = tokio::select! {
            outcome = self.document(&published) => outcome,
            () = schedule.wait_for_urgent(), if can_wait => {
                schedule.postpone(&published);
                line(format!("postponed {published} for a new version"));
                return Ok(true);
            }
        };
        // After an error, other versions are next. The reason can be this one.
        let again_ms = *outcome.as_ref().unwrap_or(&Some(now_ms() + RETRY_AFTER_MS));
        schedule.finish(&published, again_ms);
        outcome.map(|_| true)
    }

    /// Documents a version, or reports why that is impossible. Returns when to try again, if that can help. Only fails if the registry or
    /// the token is to blame.
    async fn document(&mut self, published: &CrateVersion) -> anyhow::Result<Option<u64>> {
        if self.attempts.has_failed(published) || !self.is_wanted(published).await? {
            return Ok(None);
        }
        if let Err(error) = must_accept(published, true, self.api).await {
            return self.handle_refusal(published, error).await;
        }
        if let Err(error) = self.attempts.must_be_harmless(published) {
            return self.fail(published, &error).await;
        }

        // The registry can get a mirror while the worker runs.
        let cargo = Cargo::new(CargoAccess::fetch(self.api, &self.registry).await?);
        self.builder.prepare()?;
        let current = self.attempts.begin(published)?;
        line(format!("building {published}"));
        let built = self.build_and_upload(published, &cargo).await;
        if built.is_err() {
            // A terminal and systemd end the build together with this program, which then stops here. The next start repeats the build.
            sleep(SIGNALED_WITHIN).await;
        }
        drop(current);

        let denied = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN];
        match built {
            Ok(true) => line(format!("documented {published}")),
            Ok(false) => line(format!("{published} no longer needs documentation")),
            Err(error) if is_temporary(&error) || is_rejected(&error, &denied) => {
                return self.handle_refusal(published, error).await;
            }
            Err(error) => return self.fail(published, &error).await,
        }
        Ok(None)
    }

    async fn is_wanted(&self, published: &CrateVersion) -> anyhow::Result<bool> {
        Ok(published.look_up(self.api).await?.is_some_and(|it| needs_docs(&it.listed)))
    }

    /// Returns the registry's error unless it concerns only this crate. Otherwise, returns when to try again.
    async fn handle_refusal(
        &self,
        published: &CrateVersion,
        error: anyhow::Error,
    ) -> anyhow::Result<Option<u64>> {
        let reason = format!("{error:#}");
        if is_rejected(&error, &[StatusCode::NOT_FOUND, StatusCode::CONFLICT]) {
            note(reason);
            return Ok(None);
        }

        // A report needs the same rights as an upload. So if it is accepted, the quota of the crate's team is used up.
        let log = format!("{reason}\nThe worker tries again every 15 minutes.");
        if is_rejected(&error, &[StatusCode::FORBIDDEN])
            && report::send(published, &log, self.api).await?
        {
            note(reason);
            return Ok(Some(now_ms() + RETRY_AFTER_MS));
        }
        Err(error)
    }

    /// Reports a failure. Returns when to try again, if that can help.
    async fn fail(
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
        let next = if is_last {
            ""
        } else {
            "\nThe worker tries again every 15 minutes, for three hours in total."
        };
        let log = format!("{error:#}{next}");
        if is_last || downloads == 1 {
            note(format!("cannot document {published}: {log}"));
        }

        match report::send(published, &log, self.api).await {
            Ok(_) => {}
            // The version gets another attempt, and with it another report.
            Err(error) if is_temporary(&error) => return Err(error),
            Err(error) => note(format!("cannot send the log of {published}: {error:#}")),
        }
        if is_last {
            self.attempts.fail(published)?;
            return Ok(None);
        }
        Ok(Some(now_ms() + RETRY_AFTER_MS))
    }

    /// Returns false if the result is not needed, usually because a release job was faster.
    async fn build_and_upload(
        &self,
        published: &CrateVersion,
        cargo: &Cargo,
    ) -> anyhow::Result<bool> {
        let archive = self.builder.build(published, self.api, cargo).await?;
        // During a long build, the version can be removed, or get documentation.
        if !self.is_wanted(published).await? {
            return Ok(false);
        }

        match upload(published, archive.into(), self.api).query("keep_existing", true).await {
            Err(error) if is_rejected(&error, &[StatusCode::CONFLICT]) => Ok(false),
            uploaded => uploaded.map(|_| true),
        }
    }
}
