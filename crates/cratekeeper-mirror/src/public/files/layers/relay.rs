//! Passes a layer from the upstream to one client, without a temporary file. The first of these requests also writes it to the store.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::with_causes;
use cratekeeper_domain::{Checksum, FetchedFile, ObjectId, PublicId};
use cratekeeper_formats::image::hash::ContentHasher;
use cratekeeper_store::{FileKey, ObjectWriter, StoreError, new_object_id};
use cratekeeper_upstream::Fault;
use futures::{StreamExt, TryStreamExt, stream};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tracing::Instrument;

use super::Content;
use crate::failure::{FailureKind, MirrorFailure};
use crate::growing_file::TarballBytes;
use crate::measures::{Origin, What};
use crate::public::PublicMirror;

/// Number of chunks that can wait for a client.
const QUEUE_MAX: usize = 16;
/// Time after which a client that reads nothing loses its download, so that it cannot keep the layer from being stored.
const IDLE_MAX: Duration = Duration::from_secs(30);

type Chunk = Result<Bytes, MirrorFailure>;

/// The side of a client. Its last chunk waits until the layer is verified.
struct Client {
    /// `None` after the client has left.
    to: Option<mpsc::Sender<Chunk>>,
    wanted: Range<u64>,
    held: Option<Bytes>,
}

/// Where the bytes of one request go.
struct Relay {
    client: Option<Client>,
    writer: Option<ObjectWriter>,
    /// With the algorithm of the digest.
    hasher: ContentHasher,
    /// Only if that is not SHA-256, which the history needs.
    second_hasher: Option<ContentHasher>,
    bytes: u64,
}

impl Client {
    /// `start` is the position of the chunk in the layer.
    async fn pass(&mut self, start: u64, chunk: &Bytes) {
        let within = |at: u64| {
            let offset = usize::try_from(at.saturating_sub(start)).unwrap_or(usize::MAX);
            offset.min(chunk.len())
        };
        let part = chunk.slice(within(self.wanted.start)..within(self.wanted.end));
        if !part.is_empty()
            && let Some(earlier) = self.held.replace(part)
        {
            self.send(Ok(earlier)).await;
        }
    }

    async fn send(&mut self, chunk: Chunk) {
        if let Some(to) = &self.to
            && !matches!(timeout(IDLE_MAX, to.send(chunk)).await, Ok(Ok(())))
        {
            self.to = None;
        }
    }
}

impl Relay {
    fn is_needed(&self) -> bool {
        self.writer.is_some() || self.client.as_ref().is_some_and(|it| it.to.is_some())
    }

    async fn pass(&mut self, chunk: Bytes) {
        self.hasher.update(&chunk);
        if let Some(second) = &mut self.second_hasher {
            second.update(&chunk);
        }
        if let Some(client) = &mut self.client {
            client.pass(self.bytes, &chunk).await;
        }
        self.bytes += chunk.len() as u64;
        if let Some(writer) = &mut self.writer
            && let Err(error) = writer.write(chunk).await
        {
            not_stored(&error);
            self.writer = None;
        }
    }
}

fn not_stored(error: &StoreError) {
    let error = with_causes(error);
    tracing::warn!(error, "cannot store the layer of an upstream; it must be fetched again");
}

impl PublicMirror {
    /// Returns when the first bytes have arrived, so that most failures have a correct status.
    pub(super) async fn relay(
        self: &Arc<Self>,
        id: &PublicId,
        name: &str,
        part: Option<Range<u64>>,
    ) -> Result<TarballBytes, MirrorFailure> {
        let (to, mut chunks) = mpsc::channel(QUEUE_MAX);
        let client = Client { to: Some(to), wanted: part.unwrap_or(0..u64::MAX), held: None };
        let content = self.content(id, name).await?;
        let mut unstarted = Some((Arc::clone(self), id.clone(), content, client));
        let key = (id.clone(), name.to_owned());
        self.images.relayed.join(key, |_| {
            let first = unstarted.take();
            async move {
                if let Some((mirror, id, content, client)) = first {
                    Box::pin(mirror.relay_and_keep(&id, content, client)).await;
                }
            }
        });
        if let Some((mirror, id, content, client)) = unstarted {
            let task = async move { mirror.transfer(&id, &content, Some(client), None).await };
            tokio::spawn(task.in_current_span());
        }
        let first = chunks.recv().await.ok_or_else(MirrorFailure::interrupted)??;
        self.measures.tarballs.count(Origin::Upstream);
        let rest = stream::poll_fn(move |context| chunks.poll_recv(context));
        Ok(Box::pin(stream::iter([Ok(first)]).chain(rest)))
    }

    async fn relay_and_keep(&self, id: &PublicId, content: Content, client: Client) {
        let (files, name) = (&self.files, content.digest.to_string());
        let bytes = content.blob_bytes.unwrap_or(0);
        // An object that the history names is lost or unreachable. The fetch repairs it if necessary.
        let is_new = !self.files.is_stored(id, &name);
        let space = if is_new { files.stored.claim(&content.what, bytes).await } else { None };
        let new_object = space.is_some().then(new_object_id);
        let transfer = self.transfer(id, &content, Some(client), new_object);
        let Some((checksum, object)) = transfer.await.filter(|_| is_new) else {
            return;
        };
        if object.is_some() {
            files.stored.add(bytes);
        }
        let file = FetchedFile {
            name,
            version: content.version,
            checksum,
            bytes,
            license: String::new(),
            object,
        };
        files.uses.add(id, file);
    }

    /// Writes a lost object again, under its old ID.
    pub(super) async fn repair_layer(&self, id: &PublicId, content: &Content, object: ObjectId) {
        if let Some((_, Some(_))) = self.transfer(id, content, None, Some(object)).await {
            tracing::warn!(%object, package = %id, file = %content.digest, "repaired a missing or corrupt object with the file of the upstream");
        }
    }

    /// Returns the checksum of a verified layer, and its object if that was written.
    async fn transfer(
        &self,
        id: &PublicId,
        content: &Content,
        client: Option<Client>,
        object: Option<ObjectId>,
    ) -> Option<(Checksum, Option<ObjectId>)> {
        let (store, uploads) = (self.files.store.uncached(), &self.files.receiver.disk.spool_dir);
        let writer = match object {
            Some(object) => store.copy_object(object, uploads).await.inspect_err(not_stored).ok(),
            None => None,
        };
        let is_other = content.digest.checksum().is_none();
        let mut relay = Relay {
            client,
            writer,
            hasher: ContentHasher::like(&content.digest),
            second_hasher: is_other.then(ContentHasher::default),
            bytes: 0,
        };
        let (receiving, what) = (Box::pin(self.pass_all(id, content, &mut relay)), &content.what);
        let verified = match self.measures.request(What::Tarball, what, receiving).await {
            Ok(()) if !relay.is_needed() => return None,
            Ok(()) => self.verify(content, relay.hasher.finish() == content.digest, relay.bytes),
            Err(fault) => Err(MirrorFailure::of_fault(&fault, what, &self.name)),
        };
        if let Some(mut client) = relay.client {
            let kind = verified.as_ref().err().map(|failure| failure.kind);
            if relay.bytes > 0 && matches!(kind, Some(FailureKind::Corrupt | FailureKind::Unusable))
            {
                store.mark_suspect(FileKey::Public(id, &content.digest.to_string())).await;
            }
            let last = client.held.take().unwrap_or_default();
            client.send(verified.clone().map(|()| last)).await;
        }
        verified.ok()?;
        let sha256 = relay.second_hasher.map_or(content.digest, ContentHasher::finish);
        let checksum = sha256.checksum()?;
        let written = match relay.writer {
            Some(writer) => writer.finish(Some(checksum)).await.inspect_err(not_stored).ok(),
            None => None,
        };
        Some((checksum, written))
    }

    /// Ends early if neither the client nor the store needs the rest.
    async fn pass_all(
        &self,
        id: &PublicId,
        content: &Content,
        relay: &mut Relay,
    ) -> Result<(), Fault> {
        let mut stream = self.request(id, content).await?.stream;
        while relay.is_needed()
            && let Some(chunk) = stream.try_next().await?
        {
            self.measures.received_bytes.increment(chunk.len() as u64);
            relay.pass(chunk).await;
        }
        Ok(())
    }
}
