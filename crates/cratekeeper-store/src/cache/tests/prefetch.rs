//! Tests of prefetching and of the share of crates.

use std::time::Duration;

use cratekeeper_base::now_ms;
use cratekeeper_domain::Checksum;
use tokio::time::timeout;

use super::{LIMIT, SMALL, SMALL_SPACE, Tested, noise};
use crate::{CrateCounts, WantedCrate};

impl Tested {
    /// Prefetches for half a minute. Returns the numbers of cached, missing and unstored crates.
    async fn prefetch(&self, crates: &[WantedCrate]) -> [usize; 3] {
        self.cache().want_crates(crates).await;
        let running = timeout(Duration::from_secs(30), self.store.keep_prefetching(&|_| ())).await;
        assert!(running.is_err());
        let CrateCounts { cached, missing, unstored } = self.cache().crate_counts();
        [cached, missing, unstored]
    }

    /// Stores a crate whose rank rises with its number.
    fn old_crate(&self, number: u64) -> WantedCrate {
        let checksum = self.krate(&noise(number, SMALL)).checksum;
        WantedCrate { checksum, used_ms: 1000 * number, is_mirrored: false }
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_share_keeps_the_newest_crates_and_ends_fetching() {
    let mut tested = Tested::new(40 * SMALL_SPACE).await;
    let crates = Vec::from_iter((1..=60).map(|number| tested.old_crate(number)));
    assert_eq!(tested.prefetch(&crates).await, [20, 40, 0]);
    let requests = tested.requests();
    assert!(requests < 40, "{requests}");

    tested.restart(40 * SMALL_SPACE);
    assert_eq!(tested.prefetch(&crates).await, [20, 40, 0]);
    assert_eq!(tested.requests(), requests);

    let newest = tested.old_crate(61);
    assert_eq!(tested.prefetch(&[newest]).await, [20, 41, 0]);
    assert_eq!(tested.requests(), requests + 1);

    tested.read_small(100..160, 2).await;
    assert!(crates[41..].iter().chain([&newest]).all(|it| tested.has(it.checksum.into())));

    tested.cache().set_limit(0).await;
    assert_eq!(tested.prefetch(&[]).await, [0, 61, 0]);
    tested.assert_empty();
    tested.cache().set_limit(LIMIT).await;
    assert_eq!(tested.prefetch(&[]).await, [61, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn absent_and_corrupt_crates_delay_no_others() {
    let tested = Tested::new(LIMIT).await;
    let (intact, corrupt) = (tested.old_crate(1), tested.old_crate(2));
    tested.overwrite(corrupt.checksum.into(), b"other bytes");
    let lost = WantedCrate { checksum: Checksum::of(b"lost"), ..corrupt };
    let unstored = WantedCrate { checksum: Checksum::of(b"unstored"), is_mirrored: true, ..lost };
    assert_eq!(tested.prefetch(&[intact, corrupt, lost, unstored]).await, [1, 2, 1]);

    let requests = tested.requests();
    tested.prefetch(&[]).await;
    assert_eq!(tested.requests(), requests);

    // An import stores its tarballs after their events.
    let late =
        WantedCrate { checksum: Checksum::of(b"late"), used_ms: now_ms() - 20_000, ..unstored };
    assert_eq!(tested.prefetch(&[late]).await, [1, 2, 2]);
    tested.krate(b"late");
    assert_eq!(tested.prefetch(&[]).await, [2, 2, 1]);

    // A mirror that was full stores a tarball without an event.
    tested.krate(b"unstored");
    tested.cache().retry_unstored_crates();
    assert_eq!(tested.prefetch(&[]).await, [3, 2, 0]);
}
