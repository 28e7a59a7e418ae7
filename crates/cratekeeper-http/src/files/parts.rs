//! Reads the part of an own file that a client requests. Its last byte is only sent if the file is intact.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_store::{ChunkStream, Store, StoreError, StoredFile};
use futures::TryStreamExt;
use tokio::time::Instant;

/// Maximum size of a beginning that is read before any client or load balancer gives up.
const SILENT_BYTES_MAX: u64 = 16 << 20;
/// While a larger beginning is read, the client gets one byte of its part in each interval.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Enough for more than five hours.
const KEEP_ALIVE_BYTES_MAX: u64 = 4096;

/// The download of a corrupt file breaks off, and clients such as wget then request the rest and check nothing. So the end of a file comes from
/// a verified copy, or after the whole file was read.
pub(super) async fn read_part(
    store: &Store,
    file: StoredFile,
    bytes: u64,
    part: Option<Range<u64>>,
) -> Result<ChunkStream, StoreError> {
    let start = match &part {
        Some(rest) if rest.end == bytes && store.cached_bytes(file).is_none() => rest.start,
        _ => return Ok(store.read_cached(file, part).await?.1),
    };

    let early_end = (start + KEEP_ALIVE_BYTES_MAX).min(bytes.saturating_sub(1));
    let mut early = Vec::new();
    if SILENT_BYTES_MAX < start && start < early_end {
        let (_, mut pieces) = store.read_cached(file, Some(start..early_end)).await?;
        while let Some(piece) = pieces.try_next().await? {
            early.extend_from_slice(&piece);
        }
    }

    let (_, whole) = store.read_cached(file, None).await?;
    Ok(skip(whole, start, Bytes::from(early)))
}

/// Drops the first `unwanted` bytes. `early` is a copy of those that follow them.
fn skip(whole: ChunkStream, mut unwanted: u64, mut early: Bytes) -> ChunkStream {
    let mut last_sent = Instant::now();
    Box::pin(whole.map_ok(move |piece| {
        let skipped = usize::try_from(unwanted).map_or(piece.len(), |it| it.min(piece.len()));
        unwanted -= skipped as u64;
        if unwanted == 0 || early.is_empty() || last_sent.elapsed() < KEEP_ALIVE_INTERVAL {
            return piece.slice(skipped..);
        }

        last_sent = Instant::now();
        unwanted += 1;
        early.split_to(1)
    }))
}

#[cfg(test)]
mod tests {
    use futures::{StreamExt, stream};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_client_gets_bytes_while_the_beginning_is_read() {
        let slow = stream::iter(["01", "23", "45", "67", "89"]).then(|text| async move {
            tokio::time::advance(KEEP_ALIVE_INTERVAL).await;
            Ok::<_, StoreError>(Bytes::from(text))
        });
        let rest = skip(Box::pin(slow), 7, Bytes::from("78"));
        let pieces: Vec<Bytes> = rest.try_collect().await.unwrap();
        assert_eq!(pieces, ["7", "8", "", "", "9"]);
    }
}
