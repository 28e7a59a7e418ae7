//! Reads the upstream's list of all gems on the leader: once completely, and then only its new lines.

use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use cratekeeper_base::now_ms;
use cratekeeper_base::with_causes;
use cratekeeper_formats::gem::public::names::entries;
use cratekeeper_upstream::Tail;
use tokio::time::{Instant, sleep};

use super::{GemNames, RecordedNames, TICK};
use crate::public::work::UNPACKING;

const PATH: &str = "versions";
const READ_INTERVAL: Duration = Duration::from_secs(60);
/// Time until the next attempt after a failure. It doubles, up to the interval.
const FIRST_RETRY: Duration = Duration::from_secs(2);
/// Some upstreams return 304 although the file has changed.
const WHOLE_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

pub(super) struct Reader<'a> {
    shared: &'a GemNames,
    position: Option<Position>,
}

/// How much of the upstream's file the record has.
#[derive(Clone)]
struct Position {
    /// That of the record.
    revision: String,
    /// The last complete line, and where it begins. If something else is there, the upstream has rewritten the file.
    line: Vec<u8>,
    start: u64,
    etag: Option<String>,
    whole_at: Instant,
}

impl<'a> Reader<'a> {
    pub(super) fn new(shared: &'a GemNames) -> Reader<'a> {
        Reader { shared, position: None }
    }

    /// Never returns. A node that becomes the leader reads immediately.
    pub(super) async fn keep_reading(&mut self) {
        let (mut due, mut retry) = (Instant::now(), FIRST_RETRY);
        loop {
            sleep(TICK).await;
            if !self.shared.prober.cluster.is_leader() {
                due = Instant::now();
            } else if due <= Instant::now() {
                let pause = match self.read().await {
                    Ok(()) => {
                        retry = FIRST_RETRY;
                        READ_INTERVAL
                    }
                    Err(error) => {
                        let (upstream, error) = (&self.shared.prober.name, with_causes(&*error));
                        tracing::warn!(%upstream, error, "cannot read the list of all gems; Bundler does not find new ones");
                        retry = READ_INTERVAL.min(2 * retry);
                        retry / 2
                    }
                };
                due = Instant::now() + pause;
            }
        }
    }

    /// Records the names that the upstream has and the record lacks.
    async fn read(&mut self) -> anyhow::Result<()> {
        let newest = self.shared.newest().await;
        let is_usable = |it: &Position| {
            newest.as_ref().is_some_and(|to| to.revision == it.revision)
                && it.whole_at.elapsed() < WHOLE_INTERVAL
        };
        let position = self.position.clone().filter(is_usable);
        match self.unread(position).await {
            Ok(Some((lines, position))) => {
                let revision = self.record(lines).await?.revision.clone();
                self.position = Some(Position { revision, ..position });
                Ok(())
            }
            Ok(None) => Ok(()),
            // Clients wait for a first record. With an empty one, they get the gems that builds have used.
            Err(error) if newest.is_none() => self.record(Bytes::new()).await.and(Err(error)),
            Err(error) => Err(error),
        }
    }

    /// Returns the lines after a position, and the position after them. Returns `None` if the file has not changed.
    async fn unread(&self, known: Option<Position>) -> anyhow::Result<Option<(Bytes, Position)>> {
        let upstream = &self.shared.prober.upstream;
        let start = known.as_ref().map_or(0, |it| it.start);
        let known_etag = known.as_ref().and_then(|it| it.etag.as_deref());
        let mut answer = upstream.get_from(PATH, start, known_etag).await?;
        if let (Tail::Part { bytes, etag }, Some(known)) = (&answer, &known) {
            if bytes.starts_with(&known.line) {
                let next = Position::after(bytes, known.start, etag.clone(), known.whole_at);
                return Ok(Some((bytes.slice(known.line.len()..), next)));
            }
            answer = upstream.get_from(PATH, 0, None).await?;
        }
        let (file, etag) = match answer {
            Tail::NotModified => return Ok(None),
            Tail::Missing => bail!("the upstream has no file `{PATH}`; check its `index`"),
            Tail::Part { bytes, etag } => (bytes, etag),
            Tail::Whole { body, etag } => (UNPACKING.run(move || body.unpack()).await??, etag),
        };
        let next = Position::after(&file, 0, etag, Instant::now());
        Ok(Some((file.slice_ref(entries(&file)?), next)))
    }

    /// Adds the names in these lines. If the record is lost, it begins again with the names in memory.
    async fn record(&self, lines: Bytes) -> anyhow::Result<Arc<RecordedNames>> {
        let (stored, stamp) = self.shared.load().await?;
        let known = self.shared.known.lock().clone();
        let before = stored.clone().or(known).unwrap_or_default();
        let earlier = Arc::clone(&before);
        let added = UNPACKING.run(move || earlier.names.with(&lines, now_ms())).await??;
        let recorded = match (added, stored) {
            (None, Some(unchanged)) => unchanged,
            (added, _) => {
                let names = added.unwrap_or_else(|| before.names.clone());
                self.shared.write(names, stamp.as_ref()).await?
            }
        };
        self.shared.announce(&recorded).await?;
        Ok(recorded)
    }
}

impl Position {
    /// Returns the position after some bytes that begin at `start`.
    fn after(bytes: &[u8], start: u64, etag: Option<String>, whole_at: Instant) -> Position {
        let end_before = |end: usize| {
            let found = bytes[..end].iter().rposition(|byte| *byte == b'\n');
            found.map_or(0, |at| at + 1)
        };
        let end = end_before(bytes.len());
        let beginning = end_before(end.saturating_sub(1));
        Position {
            revision: String::new(),
            line: bytes[beginning..end].to_vec(),
            start: start + beginning as u64,
            etag,
            whole_at,
        }
    }
}
