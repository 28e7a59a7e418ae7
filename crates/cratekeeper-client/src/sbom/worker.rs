//! `cratekeeper sbom worker`: lists the contents of each image that has no list from a worker. It keeps no state: the registry has the queue.

mod layers;
mod layout;
mod missed_files;
mod programs;
mod syft;

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use cratekeeper_api::{QueuedImage, SbomFailure, SbomQueue};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::words::counted;
use cratekeeper_formats::sbom::Sbom;
use reqwest::StatusCode;
use tokio::sync::oneshot;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep};

use self::syft::Syft;
use super::WorkerArguments;
use crate::Global;
use crate::client::{Api, Retry, if_found, is_rejected, is_temporary};
use crate::print::{line, note};
use crate::signals::StopSignals;
use crate::worker::{must_have_weak_token, tolerate, unattended};

/// In the current folder.
const FOLDER: &str = "cratekeeper-sbom";
const HEARTBEAT: [&str; 2] = ["sbom", "worker"];
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The registry counts a worker as running for four times as long.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);
/// Failed images return to the queue without an event. So the node must search this often, even if nothing has changed.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// A failure fails the audits of an image, so downloads and uploads outlast the restart of a node.
const RETRY: Retry = Retry { attempts_max: 8, delay: Duration::from_secs(10), ..Retry::FAULTS };
/// A signal reaches all processes within this time.
const SIGNALED_WITHIN: Duration = Duration::from_secs(1);

struct Worker<'a> {
    api: &'a Api,
    syft: Syft,
    /// Names the image that is being read, so that the next start knows which one has ended the worker. Also locks the folder.
    current: File,
    /// The sequence number at which the queue was empty, and since when the worker knows that.
    empty_at: Option<(u64, Instant)>,
}

/// Runs until the process is asked to stop.
pub(super) async fn run(arguments: WorkerArguments, global: &Global) -> anyhow::Result<()> {
    let api = &global.api()?;
    let mut stop = StopSignals::listen()?;
    let mut worker = Worker::open(api, !arguments.unconfined, global)?;
    let working = async {
        must_have_weak_token(api, "sbom").await?;
        api.put(&HEARTBEAT).retry(Retry::FAULTS).await?;
        line(format!("listing the images of {}", api.url()));
        tokio::try_join!(send_heartbeats(api), worker.follow())
    };
    let outcome = tokio::select! {
        failed = working => failed.map(drop),
        () = stop.received() => Ok(()),
        () = end_of_input(), if arguments.stop_with_input => Ok(()),
    };
    // The current image is not the reason.
    worker.current.set_len(0)?;
    outcome
}

async fn end_of_input() {
    let (sender, receiver) = oneshot::channel::<()>();
    // A separate thread, because the runtime would wait for a read that never returns.
    std::thread::spawn(move || {
        while let Ok(1..) = std::io::stdin().read(&mut [0; 64]) {}
        drop(sender);
    });
    let _ended = receiver.await;
}

/// Shows that this worker runs, also during a long scan. Only returns with an error.
async fn send_heartbeats(api: &Api) -> anyhow::Result<()> {
    let mut is_waiting = false;
    loop {
        sleep(HEARTBEAT_INTERVAL).await;
        match api.put(&HEARTBEAT).await {
            Ok(_) => is_waiting = false,
            Err(error) => tolerate(error, &mut is_waiting)?,
        }
    }
}

impl<'a> Worker<'a> {
    fn open(api: &'a Api, is_confined: bool, global: &Global) -> anyhow::Result<Worker<'a>> {
        let folder = Path::new(FOLDER);
        fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {FOLDER}"))?;
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        let current = options.open(folder.join("current"))?;
        ensure!(
            current.try_lock().is_ok(),
            "another worker is using the folder {FOLDER}. Stop it, or start this one in another folder"
        );

        let syft = Syft::find(folder.canonicalize()?.join("image"), is_confined, global)?;
        unattended::adopt_descendants()?;
        Ok(Worker { api, syft, current, empty_at: None })
    }

    /// Only returns with an error.
    async fn follow(&mut self) -> anyhow::Result<()> {
        let mut text = Vec::new();
        self.current.read_to_end(&mut text)?;
        if let Ok(image) = serde_json::from_slice(&text) {
            let cause = "the worker ended while it read this image, for example because it needed too much memory";
            self.report(&image, Err(anyhow!(cause))).await?;
        }
        self.current.set_len(0)?;

        let mut is_waiting = false;
        loop {
            match self.list_next().await {
                Ok(()) => is_waiting = false,
                Err(error) => {
                    tolerate(error, &mut is_waiting)?;
                    sleep(RETRY.delay).await;
                }
            }
        }
    }

    /// Lists the most urgent image, or pauses if there is none.
    async fn list_next(&mut self) -> anyhow::Result<()> {
        let known = (self.empty_at).filter(|(_, since)| since.elapsed() < SEARCH_INTERVAL);
        let empty_at = known.map(|(sequence, _)| sequence);
        let queue: SbomQueue =
            self.api.get(&["sbom", "queue"]).query_if_some("empty_at", empty_at).json().await?;
        let Some(image) = queue.next else {
            let since = known.map_or_else(Instant::now, |(_, since)| since);
            self.empty_at = queue.empty_at.map(|sequence| (sequence, since));
            sleep(POLL_INTERVAL).await;
            return Ok(());
        };
        self.empty_at = None;

        self.syft.prepare()?;
        self.current.write_all_at(&serde_json::to_vec(&image)?, 0)?;
        let listed = self.list(&image).await;
        self.current.set_len(0)?;
        self.syft.clean()?;
        self.report(&image, listed).await
    }

    /// Returns the number of packages in the list that it has stored.
    async fn list(&self, image: &QueuedImage) -> anyhow::Result<u32> {
        let folder = self.syft.layout();
        let download = async || layout::download(self.api, image, &folder).await;
        // A node that loses power closes no connection.
        let may_pass = |error: &anyhow::Error| is_temporary(error) || error.is::<Elapsed>();
        let files = Retry { is_temporary: may_pass, ..RETRY }.run(download).await?;
        let programs = spawn_blocking(move || layers::check(&files)).await??;

        let scanned = self.syft.run(programs).await;
        if scanned.is_err() {
            // A terminal and systemd end syft together with this program, which then stops here. That is not the fault of the image.
            sleep(SIGNALED_WITHIN).await;
        }
        let list: Sbom = scanned?;

        let call = self.api.put(&["sbom", "result"]).query_pairs(&query(image));
        call.upload(list.to_cyclonedx(None)).retry(RETRY).await?;
        Ok(list.packages())
    }

    /// Records a failure, so that no audit waits for the image. Only fails if the registry or the token is to blame.
    async fn report(&self, image: &QueuedImage, listed: anyhow::Result<u32>) -> anyhow::Result<()> {
        let name = format!("{}@{}", image.image, image.digest);
        let error = match listed {
            Ok(packages) => {
                let contents = counted(packages, "package");
                line(format!("listed {name}: {contents}"));
                return Ok(());
            }
            Err(error) if is_rejected(&error, &[StatusCode::UNAUTHORIZED]) => return Err(error),
            Err(error) => error,
        };

        // It can quote the image.
        let reason = format!("{error:#}").replace(char::is_control, " ");
        note(format!("cannot list {name}: {reason}"));
        let call = self.api.put(&["sbom", "failure"]).query_pairs(&query(image));
        // The image can be removed or hidden at any time.
        if_found(call.body(&SbomFailure { reason }).await).map(drop)
    }
}

fn query(image: &QueuedImage) -> [(&'static str, String); 2] {
    [("id", format!("image:{}", image.image)), ("version", image.digest.clone())]
}
