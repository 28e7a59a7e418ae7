//! The mirror's copy of Go's checksum database. It verifies each record as `go` does, so it also has all tiles with which clients do that later.

mod bundles;
mod growth;
mod storage;

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{PublicId, UpstreamName};
use cratekeeper_formats::go::public::{Excerpt, Head, Record, Tile};
use cratekeeper_store::CachedStore;
use cratekeeper_upstream::Upstream;
use futures::future::BoxFuture;
use storage::Storage;

use super::owner::confirm_public;
use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::{Measures, What};

/// What messages call it.
const DATABASE: &str = "the checksum database";
const LATEST: &str = "latest";

pub struct Checksums {
    name: UpstreamName,
    upstream: Upstream,
    cluster: Cluster,
    measures: Arc<Measures>,
    storage: Storage,
    /// Held while this node replaces the head.
    growing: tokio::sync::Mutex<()>,
}

/// Where the mirror gets what it lacks.
#[derive(Clone, Copy)]
enum Source<'a> {
    Upstream,
    Bundle(&'a Excerpt),
}

/// A record, and the head with which it was verified.
pub(crate) type ProvenRecord = (Record, Arc<Head>);

impl Checksums {
    /// Returns `None` unless the upstream has Go modules.
    pub(super) fn new(
        name: &UpstreamName,
        upstream: &Upstream,
        cluster: &Cluster,
        store: &CachedStore,
        measures: &Arc<Measures>,
    ) -> Option<Checksums> {
        let database = upstream.checksum_database()?;
        Some(Checksums {
            name: name.clone(),
            upstream: upstream.clone(),
            cluster: cluster.clone(),
            measures: Arc::clone(measures),
            storage: Storage::new(name, store, database.id()),
            growing: tokio::sync::Mutex::default(),
        })
    }

    /// Returns `None` if the database lacks the version. The upstream never sees a private name.
    pub fn lookup<'a>(
        &'a self,
        id: &'a PublicId,
        version: &'a str,
    ) -> BoxFuture<'a, Result<Option<ProvenRecord>, MirrorFailure>> {
        Box::pin(async move {
            let path = Record::path(id.name(), version);
            if let Some(proven) = self.stored(&path).await? {
                return Ok(Some(proven));
            }
            confirm_public(&self.cluster, id).await?;
            if self.storage.head_with(1).await?.is_none() {
                // The size in a lookup can come from an old cache. As the first one, it would make many old versions look new.
                drop(Box::pin(self.refresh()).await);
            }
            Box::pin(self.add(&path, Source::Upstream)).await
        })
    }

    /// Returns the newest size that the mirror has verified.
    pub async fn latest(&self) -> Result<Arc<Head>, MirrorFailure> {
        match self.storage.head_with(1).await? {
            Some(head) => Ok(head),
            None => Box::pin(self.refresh()).await,
        }
    }

    /// Returns the first `width` hashes of a tile, or `None` if the database lacks them.
    pub async fn part_of_tile(
        &self,
        tile: Tile,
        width: usize,
    ) -> Result<Option<Bytes>, MirrorFailure> {
        let has_part = |head: &Head| tile.width(head.size()) >= width;
        match self.storage.head_that(has_part).await? {
            Some(head) => {
                let content = self.tile(&head, tile, Source::Upstream).await?;
                Ok(Some(content.slice(..Tile::bytes(width))))
            }
            // The client knows a later size from another proxy, and verifies the tile with that.
            None => self.fetch(&tile.path(width), Source::Upstream).await,
        }
    }

    /// Returns `None` if the record is missing or corrupt.
    async fn stored(&self, path: &str) -> Result<Option<ProvenRecord>, MirrorFailure> {
        let stored = self.storage.get(path).await?.unwrap_or_default();
        let Some((record, _)) = read_record(path, &stored) else {
            return Ok(None);
        };
        let Some(head) = self.storage.head_with(size_with(&record)).await? else {
            return Ok(None);
        };
        let is_right = self.contains(&head, &record, Source::Upstream).await?;
        if is_right {
            self.storage.keep_copy(path, &stored);
        }
        Ok(is_right.then_some((record, head)))
    }

    /// Verifies a record of the source, and stores it.
    async fn add(
        &self,
        path: &str,
        source: Source<'_>,
    ) -> Result<Option<ProvenRecord>, MirrorFailure> {
        let Some(answer) = self.fetch(path, source).await? else {
            return Ok(None);
        };
        let read = read_record(path, &answer);
        let (record, signed) = read.ok_or_else(|| self.wrong(path, "it is not this record"))?;
        let head = match self.storage.head_with(size_with(&record)).await? {
            Some(head) => head,
            None => self.grow(signed, source).await?,
        };
        if !self.contains(&head, &record, source).await? {
            return Err(self.wrong(path, "the signed database does not contain it"));
        }
        self.storage.put(path, record.answer("").into()).await?;
        Ok(Some((record, head)))
    }

    async fn contains(
        &self,
        head: &Head,
        record: &Record,
        source: Source<'_>,
    ) -> Result<bool, MirrorFailure> {
        if head.size() < size_with(record) {
            return Ok(false);
        }
        let tile = Tile::of_record(record.number);
        Ok(record.is_in(&self.tile(head, tile, source).await?))
    }

    /// Returns what a tile contains at the size of the head, after it has verified all tiles between the two.
    async fn tile(
        &self,
        head: &Head,
        wanted: Tile,
        source: Source<'_>,
    ) -> Result<Bytes, MirrorFailure> {
        let full: Vec<Tile> = wanted.full_upward(head.size()).collect();
        let top = full.last().map_or(wanted, |tile| tile.parent());
        let edge = head.edge().find(|(tile, _)| *tile == top);
        let mut content = edge.map_or_else(Bytes::new, |(_, it)| Bytes::copy_from_slice(it));
        for tile in full.into_iter().rev() {
            content = self.full_tile(tile, &content, source).await?;
        }
        Ok(content)
    }

    async fn full_tile(
        &self,
        tile: Tile,
        parent: &[u8],
        source: Source<'_>,
    ) -> Result<Bytes, MirrorFailure> {
        let path = tile.path(Tile::FULL);
        let stored = self.storage.get(&path).await?;
        if let Some(content) = stored.filter(|it| tile.is_in(parent, it)) {
            self.storage.keep_copy(&path, &content);
            return Ok(content);
        }
        let content = self.required(&path, source).await?;
        if !tile.is_in(parent, &content) {
            return Err(self.wrong(&path, "the signed database does not contain it"));
        }
        self.storage.put(&path, content.clone()).await?;
        Ok(content)
    }

    async fn fetch(&self, path: &str, source: Source<'_>) -> Result<Option<Bytes>, MirrorFailure> {
        if let Source::Bundle(excerpt) = source {
            return Ok(excerpt.get(path).map(Bytes::from));
        }
        if self.upstream.is_offline() {
            let (kind, what) = (FailureKind::Missing, format!("this part of {DATABASE}"));
            return Err(MirrorFailure::offline_public(kind, &what, &self.name));
        }
        let asking = self.upstream.checksums(path);
        let answer = self.measures.request(What::Index, path, asking).await;
        answer.map_err(|fault| MirrorFailure::of_fault(&fault, DATABASE, &self.name))
    }

    /// Like [`Checksums::fetch`], for what must exist.
    async fn required(&self, path: &str, source: Source<'_>) -> Result<Bytes, MirrorFailure> {
        let fetched = self.fetch(path, source).await?;
        fetched.ok_or_else(|| match source {
            Source::Upstream => self.wrong(path, "it is missing"),
            Source::Bundle(_) => bundles::unconnected(),
        })
    }

    fn wrong(&self, path: &str, reason: &str) -> MirrorFailure {
        tracing::error!(upstream = %self.name, path, reason, "cannot verify an answer of Go's checksum database; check `checksum_database`");
        self.measures.note_unusable(
            path,
            &format!("cannot verify an answer of the upstream's `checksum_database`: {reason}"),
        );
        MirrorFailure::unusable(DATABASE, &self.name)
    }
}

fn read_record<'a>(path: &str, answer: &'a [u8]) -> Option<(Record, &'a str)> {
    Record::read(answer).filter(|(record, _)| record.own_path().is_some_and(|own| own == path))
}

/// Returns the smallest size at which the database has a record.
fn size_with(record: &Record) -> u64 {
    record.number.saturating_add(1)
}
