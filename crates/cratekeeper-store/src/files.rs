//! Files by checksum: tarballs of crates, files of file packages, and documentation. The name of a file is its SHA-256, so equal files are
//! stored once. A file is never deleted, because a late deletion could remove a new upload of the same bytes.

use cratekeeper_domain::Checksum;
use futures::future::BoxFuture;

use crate::error::StoreError;
use crate::health::SHARED_PATIENCE;
use crate::source::Source;
use crate::store::Store;
use crate::verified::ChunkStream;

impl Store {
    /// Verifies the bytes of `source` and stores them under `checksum`. They are durable when this returns. Storing the same bytes
    /// twice creates one file.
    /// Fails with `Corrupt` and stores nothing if the size is not `bytes` or the checksum does not match.
    pub fn put<'a>(
        &'a self,
        checksum: &'a Checksum,
        source: impl Into<Source>,
        bytes: u64,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        let source = source.into();
        Box::pin(async move {
            self.must_be_shared(SHARED_PATIENCE).await?;
            self.must_have_space(bytes).await?;

            let put = async {
                match self {
                    Store::Disk(disk) => disk.put(checksum, source, bytes).await,
                    Store::S3(s3) => s3.put(checksum, source, bytes).await,
                }
            };
            let stored = match self.must_be_claimed().await {
                Ok(()) => self.call("put", Box::pin(put)).await,
                unclaimed => unclaimed,
            };

            self.note_write(&stored);
            stored.inspect(|()| self.count_stored(bytes))
        })
    }

    /// Like [`Store::read`], but a missing file does not count as a loss.
    pub(crate) async fn read_if_present(
        &self,
        checksum: &Checksum,
    ) -> Result<Option<(u64, ChunkStream)>, StoreError> {
        let find = async {
            match self.open(checksum).await {
                Err(StoreError::Absent(_)) => self.conclusive(None).await,
                opened => opened.map(Some),
            }
        };
        let found = self.call("find", Box::pin(find)).await?;
        Ok(found.map(|(bytes, stream)| (bytes, self.count_read(stream))))
    }

    /// Returns the size of the file and a stream of its bytes, even if clients are redirected. If they do not match the checksum, the stream
    /// ends with `Corrupt` before its last chunk.
    pub fn read<'a>(
        &'a self,
        checksum: &'a Checksum,
    ) -> BoxFuture<'a, Result<(u64, ChunkStream), StoreError>> {
        Box::pin(async move {
            let read = Box::pin(self.open(checksum));
            let (bytes, stream) = self.call("get", read).await?;
            Ok((bytes, self.count_read(stream)))
        })
    }

    /// Returns where the file can be read without a request, if the store is a directory. Its bytes are not verified.
    pub fn file<'a>(
        &'a self,
        checksum: &'a Checksum,
    ) -> BoxFuture<'a, Result<Option<Source>, StoreError>> {
        Box::pin(async move {
            let file = async {
                match self {
                    Store::Disk(disk) => self.conclusive(disk.file(checksum).await?).await,
                    Store::S3(_) => Ok(None),
                }
            };
            let path = self.call("size", Box::pin(file)).await?;
            Ok(path.as_ref().map(Source::from))
        })
    }

    async fn open(&self, checksum: &Checksum) -> Result<(u64, ChunkStream), StoreError> {
        match self {
            Store::Disk(disk) => disk.read(checksum).await,
            // Otherwise, each read from a directory would allocate and copy the large state of this call.
            Store::S3(s3) => Box::pin(s3.read(checksum)).await,
        }
    }

    /// Returns whether the file exists. Does not read its bytes; use `read` to verify them.
    pub async fn contains(&self, checksum: &Checksum) -> Result<bool, StoreError> {
        Ok(self.size(checksum).await?.is_some())
    }

    /// Returns the size of the file, or `None` if it does not exist. Does not read its bytes.
    pub async fn size(&self, checksum: &Checksum) -> Result<Option<u64>, StoreError> {
        Ok(self.sizes(vec![*checksum]).await?.pop().flatten())
    }

    /// Like [`Store::size`], for several files. In a directory, this costs much less than a call for each of them.
    pub fn sizes(
        &self,
        checksums: Vec<Checksum>,
    ) -> BoxFuture<'_, Result<Vec<Option<u64>>, StoreError>> {
        let sizes = async move {
            let sizes = match self {
                Store::Disk(disk) => disk.sizes(checksums).await?,
                Store::S3(s3) => s3.sizes(checksums).await?,
            };
            if sizes.contains(&None) {
                self.must_not_differ().await?;
            }
            Ok(sizes)
        };
        Box::pin(self.call("size", Box::pin(sizes)))
    }
}
