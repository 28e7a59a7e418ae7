//! Extracts the metadata from a wheel in the store or in the upstream. It reads the whole wheel only if its parts cannot be used.

use std::ops::Range;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_base::with_causes;
use cratekeeper_formats::pypi::wheel::metadata;
use cratekeeper_store::StoredFile;
use cratekeeper_upstream::{Fault, FilePart, Transfer};
use futures::TryStreamExt;
use tokio::sync::Semaphore;

use super::blocks::{BLOCK_BYTES, Blocks};
use super::{Found, Wheel};
use crate::failure::MirrorFailure;
use crate::growing_file::GrowingFile;
use crate::measures::What;
use crate::public::PublicMirror;
use crate::public::files::fetching::Announcement;

/// Limits the stored wheels whose blocks are in memory.
static STORE_TURNS: Semaphore = Semaphore::const_new(8);

impl PublicMirror {
    /// Returns `None` after any failure, because the upstream has the wheel, too.
    pub(super) async fn extract_stored(&self, wheel: &Wheel) -> Option<Bytes> {
        let known = wheel.known.as_ref()?;
        let (object, blocks) = (known.object?, Blocks::new(known.bytes, None));
        let stored = StoredFile::in_object(known.checksum, object, known.bytes);
        let _turn = STORE_TURNS.acquire().await;
        let found = blocks.search(|range| self.stored_block(stored, range)).await;
        let logged = found.inspect_err(|error| {
            tracing::warn!(%object, file = known.name, %error, "cannot read the metadata of a stored wheel");
        });
        logged.ok()
    }

    async fn stored_block(&self, file: StoredFile, range: Range<u64>) -> Result<Bytes, Fault> {
        let reading = async {
            let store = &self.files.store;
            let chunks = match file.object().filter(|_| store.cached_bytes(file).is_none()) {
                // A ZIP file has checksums of its own, so the rest of it need not be read.
                Some(object) => store.uncached().read_object(&object, range, None).await?,
                None => store.read_cached(file, Some(range)).await?.1,
            };
            chunks.try_collect::<Vec<Bytes>>().await
        };
        match reading.await {
            Ok(chunks) => Ok(chunks.concat().into()),
            Err(error) => Err(Fault::Unusable(with_causes(&error))),
        }
    }

    pub(super) async fn extract_upstream(&self, wheel: &Wheel) -> Found {
        let (name, url) = (&wheel.listed.name, wheel.listed.url());
        let failed = |fault: Fault| MirrorFailure::of_fault(&fault, name, &self.name);
        let turn = self.files.wheel_turns.acquire().await;
        let asking = self.upstream.file_part(&url, 0..BLOCK_BYTES);
        let answer = self.measures.request(What::Tarball, name, asking).await;
        let (first, file_bytes) = match answer.map_err(failed)? {
            FilePart::Part { content, file_bytes } => (content, file_bytes),
            FilePart::Whole(transfer) => {
                drop(turn);
                return self.extract_whole(wheel, Some(transfer)).await;
            }
        };
        self.measures.received_bytes.increment(first.len() as u64);
        if !can_use_parts(wheel, &first, file_bytes) {
            drop((first, turn));
            return self.extract_whole(wheel, None).await;
        }
        let read = |range| self.upstream_block(name, &url, range, file_bytes);
        let found = Blocks::new(file_bytes, Some(first)).search(read).await;
        found.map_err(|fault| self.unread(name, &fault))
    }

    async fn upstream_block(
        &self,
        name: &str,
        url: &str,
        range: Range<u64>,
        expected_bytes: u64,
    ) -> Result<Bytes, Fault> {
        let asking = self.upstream.file_part(url, range);
        match self.measures.request(What::Tarball, name, asking).await? {
            FilePart::Part { content, file_bytes } if file_bytes == expected_bytes => {
                self.measures.received_bytes.increment(content.len() as u64);
                Ok(content)
            }
            _ => Err(Fault::Unusable(
                "the upstream has stopped sending parts of this wheel".to_owned(),
            )),
        }
    }

    /// The wheel is not stored, because only a use can name its object.
    async fn extract_whole(&self, wheel: &Wheel, mut begun: Option<Transfer>) -> Found {
        let (name, url) = (&wheel.listed.name, &wheel.listed.url());
        let request = || {
            let first = begun.take();
            async move {
                match first {
                    Some(transfer) => Ok(transfer),
                    None => self.upstream.file(url).await,
                }
            }
        };
        let announced =
            Announcement { name, integrity: wheel.integrity, bytes: wheel.listed.bytes };

        let unread = GrowingFile::unread();
        let receiving = self.receive_listed(name, request, announced, &unread);
        let received = receiving.await?;
        if !received.matches {
            return Err(self.wrong_bytes(name));
        }
        let searching = spawn_blocking(move || received.content.open().map(metadata));
        match searching.await {
            Ok(Ok(found)) => found
                .map(Bytes::from)
                .map_err(|it| self.unread(name, &Fault::Unusable(it.sentence))),
            _ => Err(MirrorFailure::here(&"this node cannot read its disk", name, &self.name)),
        }
    }

    fn unread(&self, name: &str, fault: &Fault) -> MirrorFailure {
        tracing::warn!(upstream = %self.name, tarball = name, error = with_causes(fault), "cannot read the metadata of a wheel");
        MirrorFailure::of_fault(fault, name, &self.name)
    }
}

/// Only a whole wheel can be compared with its hash. Parts must at least be plausible, and metadata of a wheel in use is always verified.
fn can_use_parts(wheel: &Wheel, first: &[u8], file_bytes: u64) -> bool {
    if let Some(integrity) = wheel.integrity
        && first.len() as u64 == file_bytes
    {
        return integrity.algorithm().map(|it| it.hex(first)) == Some(integrity.hex());
    }
    let listed = &wheel.listed;
    (listed.metadata.is_some() || wheel.known.is_none())
        && listed.changed.is_none()
        && listed.bytes.is_none_or(|bytes| bytes == file_bytes)
}
