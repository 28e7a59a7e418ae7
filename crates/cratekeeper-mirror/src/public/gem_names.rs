//! The names of all gems of an upstream, without which Bundler requests none of them. The leader adds new ones to a record, and all nodes answer from
//! that.

mod reader;

use std::io::{self, Read};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_domain::{Checksum, Format};
use cratekeeper_formats::gem::public::names::{NAMES_BYTES_MAX, Names};
use cratekeeper_store::{RecordStore, Stamp};
use flate2::Compression;
use flate2::bufread::GzDecoder;
use parking_lot::Mutex;
use reader::Reader;
use tokio::time::{sleep, timeout};

use super::probes::Prober;
use super::work::{UNPACKING, gzip};
use crate::failure::MirrorFailure;

const NAMES: &str = "names.gz";
/// Contains the revision of the names. It is written after them, and is small enough to be read for each request.
const REVISION: &str = "revision";
/// Maximum wait for the first record. Load balancers often give up after 30 seconds.
const WAIT_MAX: Duration = Duration::from_secs(25);
/// Maximum wait for the store if this node has older names.
const PATIENCE: Duration = Duration::from_secs(2);
const TICK: Duration = Duration::from_millis(250);
const NO_RECORD: &str = "the leader has not read it yet, or the blob storage does not answer";

pub struct GemNames {
    prober: Arc<Prober>,
    record_store: RecordStore,
    known: Mutex<Option<Arc<RecordedNames>>>,
    /// Held while the names are read from the store, so that concurrent requests do that once.
    loading: tokio::sync::Mutex<()>,
}

#[derive(Default)]
pub struct RecordedNames {
    /// Empty if the upstream has never answered.
    pub names: Names,
    /// A hash, because a restored store would repeat numbers.
    pub revision: String,
}

impl GemNames {
    pub(super) fn new(prober: &Arc<Prober>) -> GemNames {
        GemNames {
            prober: Arc::clone(prober),
            record_store: prober.store.uncached().name_records(&prober.name),
            known: Mutex::default(),
            loading: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the newest names, or without the store those in memory. An offline mirror has none.
    pub async fn current(&self) -> Result<Arc<RecordedNames>, MirrorFailure> {
        if self.prober.upstream.is_offline() {
            return Ok(Arc::default());
        }
        let known = self.known.lock().clone();
        if let Some(known) = known {
            let newest = timeout(PATIENCE, self.newest()).await;
            return Ok(newest.ok().flatten().unwrap_or(known));
        }
        let waiting = async {
            loop {
                match self.newest().await {
                    Some(recorded) => return recorded,
                    None => sleep(TICK).await,
                }
            }
        };
        let first = timeout(WAIT_MAX, waiting).await;
        first.map_err(|_| MirrorFailure::here(&NO_RECORD, "the list of gems", &self.prober.name))
    }

    /// Keeps the record current while this node is the leader. Returns only if there is nothing to read.
    pub(super) async fn maintain(&self) {
        let upstream = &self.prober.upstream;
        if upstream.format() == Format::Gem && !upstream.is_offline() {
            Reader::new(self).keep_reading().await;
        }
    }

    async fn newest(&self) -> Option<Arc<RecordedNames>> {
        let revision = self.record_store.content(REVISION).await.ok()??;
        let _turn = self.loading.lock().await;
        let known = self.known.lock().clone();
        if let Some(known) = known.filter(|it| it.revision.as_bytes() == &revision[..]) {
            return Some(known);
        }
        self.load().await.ok()?.0
    }

    /// Returns the names in the store, unless they are missing or corrupt, and their stamp.
    async fn load(&self) -> anyhow::Result<(Option<Arc<RecordedNames>>, Option<Stamp>)> {
        let Some(entry) = self.record_store.get(NAMES).await? else {
            return Ok((None, None));
        };
        let recorded = match UNPACKING.run(move || RecordedNames::decode(&entry.bytes)).await? {
            Ok(recorded) => Some(self.adopt(recorded)),
            Err(error) => {
                let (error, place) = (with_causes(&error), self.record_store.describe());
                tracing::warn!(error, place, "ignoring a corrupt list of gem names");
                None
            }
        };
        Ok((recorded, Some(entry.stamp)))
    }

    /// Fails if another node has written names since those with this stamp.
    async fn write(
        &self,
        names: Names,
        seen: Option<&Stamp>,
    ) -> anyhow::Result<Arc<RecordedNames>> {
        // The checksum of gzip reveals a corrupt record.
        let encode = |names: &Names| gzip(names.0.as_bytes(), Compression::fast());
        let encoding = UNPACKING.run(move || (encode(&names), RecordedNames::of(names)));
        let (packed, recorded) = encoding.await?;
        self.record_store.replace(NAMES, packed?.into(), seen).await?;
        Ok(self.adopt(recorded))
    }

    async fn announce(&self, recorded: &RecordedNames) -> anyhow::Result<()> {
        let revision = recorded.revision.clone();
        Ok(self.record_store.put(REVISION, revision.into()).await?)
    }

    fn adopt(&self, recorded: RecordedNames) -> Arc<RecordedNames> {
        Arc::clone(self.known.lock().insert(Arc::new(recorded)))
    }
}

impl RecordedNames {
    fn of(names: Names) -> RecordedNames {
        let revision = Checksum::of(names.0.as_bytes()).to_string();
        RecordedNames { names, revision }
    }

    fn decode(packed: &[u8]) -> io::Result<RecordedNames> {
        let mut text = String::new();
        let mut unpacked = GzDecoder::new(packed).take(NAMES_BYTES_MAX as u64 + 1);
        unpacked.read_to_string(&mut text)?;
        if unpacked.limit() == 0 {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        Ok(RecordedNames::of(Names(text)))
    }
}
