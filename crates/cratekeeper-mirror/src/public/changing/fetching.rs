//! Asks the upstream whether a file differs from its record, or from what another fetch is receiving. A new one is received like a fixed file.

use std::sync::Arc;

use cratekeeper_domain::PublicId;
use cratekeeper_domain::format::plain::file_name;
use cratekeeper_store::FileKey;
use cratekeeper_upstream::{Fault, PlainAnswer, Transfer, Validators};
use futures::stream;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use super::record::{Description, Header, Presence, Record};
use super::{ChangingFile, Content, Report};
use crate::failure::MirrorFailure;
use crate::growing_file::{GrowingFile, Growth};
use crate::measures::{Origin, What};
use crate::public::PublicMirror;

/// What a fetch is receiving, and its reports.
type RunningFetch = (Header, watch::Receiver<Report>);

struct Fetch {
    mirror: Arc<PublicMirror>,
    header: Header,
    recorded: Option<Arc<Record>>,
    running: Option<RunningFetch>,
    file: GrowingFile,
    growth: watch::Receiver<Growth>,
    reports: watch::Sender<Report>,
}

impl PublicMirror {
    /// Skips fetches that have stalled.
    pub(super) fn newest_fetch(&self, path: &str) -> Option<RunningFetch> {
        let all = self.changing_tasks.fetches.all().into_iter();
        let of_path = all.filter_map(|reports| match &*reports.borrow() {
            Some(Ok(it)) if it.header.path == path && it.is_being_fetched() => {
                Some((it.header.clone(), reports.clone()))
            }
            _ => None,
        });
        of_path.max_by_key(|(header, _)| header.answered_ms)
    }

    pub(super) fn start_fetch(
        self: &Arc<Self>,
        id: &PublicId,
        recorded: Option<Arc<Record>>,
        running: Option<RunningFetch>,
    ) -> watch::Receiver<Report> {
        let (mirror, id) = (Arc::clone(self), id.clone());
        self.changing_tasks.fetches.join((id.clone(), Instant::now()), |reports| async move {
            let (sender, growth) = watch::channel(Growth::default());
            let (header, file) =
                (Header::new(id.name(), mirror.time_ms()), GrowingFile::new(sender));
            let fetch = Fetch { mirror, header, recorded, running, file, growth, reports };
            if let Err(failure) = Box::pin(fetch.run()).await {
                fetch.reports.send_replace(Some(Err(failure.clone())));
                let key = FileKey::Public(&id, file_name(id.name()));
                fetch.file.fail(fetch.mirror.prober.store.uncached(), key, false, failure).await;
            }
        })
    }
}

impl Fetch {
    async fn run(&self) -> Result<(), MirrorFailure> {
        let (mirror, path, file) = (&self.mirror, &self.header.path, &self.file);
        let described = Mutex::new(None);
        let request = || async {
            let (answer, transfer) = self.request().await?;
            *described.lock() = answer.map(|answer| Header { answer, ..self.header.clone() });
            Ok(transfer)
        };
        let progress = |_: &[u8]| {
            if let Some(header) = described.lock().clone() {
                self.report(header, file.announced_bytes());
            }
        };
        let content =
            mirror.files.receiver.receive_as(What::Index, path, request, file, progress).await?;
        let Some(mut header) = described.into_inner() else {
            self.reports.send_replace(self.known_file().await);
            return Ok(());
        };

        if header.is_present() {
            mirror.must_be_complete(path, &content, file).await?;
        }
        header.answer.sha256 = content.checksum.to_string();
        file.finish(Ok(Arc::clone(&content)));
        self.report(header.clone(), Some(content.bytes));

        match self.recorded.as_ref().filter(|it| it.has_answer(&header)) {
            Some(same) => mirror.changing.renew(same, mirror.time_ms()),
            None => {
                let copy = header.is_present().then_some(&*content);
                mirror.changing.save(&header, copy, mirror.time_ms()).await;
            }
        }
        Ok(())
    }

    /// Returns no description if the known file is current. Without a new file, the transfer is empty.
    async fn request(&self) -> Result<(Option<Description>, Transfer), Fault> {
        let (upstream, path) = (&self.mirror.upstream, &self.header.path);
        let readable = self.recorded.as_ref().filter(|it| it.is_readable());
        let known = self.running.as_ref().map(|it| &it.0).or(readable.map(|it| &it.header));
        let ours = known.map(|it| it.answer.validators()).unwrap_or_default();
        let mut answer = upstream.changing_file(path, &ours).await?;
        if matches!(&answer, PlainAnswer::NotModified(theirs) if !theirs.confirm(&ours)) {
            answer = upstream.changing_file(path, &Validators::default()).await?;
        }

        let has_copy = self.recorded.as_ref().is_some_and(|it| it.header.is_present());
        let absence = match answer {
            PlainAnswer::File { transfer, validators, date_ms } => {
                return Ok((
                    Some(Description::new(transfer.modified_ms, validators, date_ms)),
                    transfer,
                ));
            }
            PlainAnswer::NotModified(_) => None,
            PlainAnswer::Missing => Some(Presence::Missing),
            PlainAnswer::ProbablyMissing if !has_copy => Some(Presence::Refused),
            PlainAnswer::ProbablyMissing => {
                return Err(Fault::Unusable("the upstream refuses the file".to_owned()));
            }
        };
        let description = absence.map(|presence| Description::default().into_absent(presence));
        Ok((description, Transfer::of(0, Box::pin(stream::empty()))))
    }

    /// Returns the file that the upstream has confirmed.
    async fn known_file(&self) -> Report {
        let Some((header, mut reports)) = self.running.clone() else {
            let record = self.recorded.clone()?;
            self.mirror.changing.renew(&record, self.mirror.time_ms());
            return Some(Ok(ChangingFile::recorded(record, Origin::Upstream)));
        };

        // If that fetch stalls now, the clients must get the last copy.
        if header.answer.sha256.is_empty() {
            reports.mark_unchanged();
            reports.changed().await.ok();
        }
        reports.borrow().clone()
    }

    fn report(&self, header: Header, bytes: Option<u64>) {
        let (origin, content) =
            (Origin::Upstream, Content::Fetched(self.growth.clone(), Instant::now()));
        self.reports.send_replace(Some(Ok(ChangingFile { bytes, header, origin, content })));
    }
}
