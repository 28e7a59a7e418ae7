//! Decides when small segments are merged, which keeps the manifest small. Merged segments are never deleted, so each merge costs space.

/// The last segments below one of these sizes are merged when they reach it together. So an event is copied at most once for each size.
const MERGED_BYTES: [u64; 3] = [FINAL_BYTES, 128 << 10, 4 << 10];
/// A segment of this size is never merged.
pub(super) const FINAL_BYTES: u64 = 4 << 20;

/// Returns how many segments stay as they are. The later ones are merged with the new events.
pub(super) fn kept_segments(sizes: &[u64], new_bytes: u64) -> usize {
    for limit in MERGED_BYTES {
        let kept = sizes.iter().rposition(|size| limit <= *size).map_or(0, |last| last + 1);
        if limit <= sizes[kept..].iter().sum::<u64>() + new_bytes {
            return kept;
        }
    }
    sizes.len()
}

#[cfg(test)]
mod tests {
    use cratekeeper_wire::backup::SEGMENT_BYTES;

    use super::*;

    const MINUTES_PER_YEAR: u32 = 365 * 24 * 60;
    const EVENT_BYTES_MIN: u64 = 100;
    const SMALL_SEGMENTS_MAX: u64 = 104;

    #[test]
    fn a_year_of_saves_needs_bounded_space_and_a_small_manifest() {
        // Only tiny events, ordinary publishes, and rare imports between them.
        for (seed, usual_max, import_max) in
            [(1, 100, 100), (2, 2_000, 200_000), (3, 500, 20 << 20)]
        {
            let mut random = fastrand::Rng::with_seed(seed);
            let (mut sizes, mut event_bytes, mut stored_bytes) = (Vec::new(), 0, 0);
            for _ in 0..MINUTES_PER_YEAR {
                let bytes_max = if random.u32(..1000) == 0 { import_max } else { usual_max };
                let new_bytes = random.u64(EVENT_BYTES_MIN..=bytes_max);
                event_bytes += new_bytes;
                stored_bytes += save(&mut sizes, new_bytes);

                let segments_max = SMALL_SEGMENTS_MAX + event_bytes / FINAL_BYTES;
                assert!(sizes.len() as u64 <= segments_max, "seed {seed}: {sizes:?}");
                assert!(stored_bytes <= 4 * event_bytes, "seed {seed}: {stored_bytes}");
            }
            assert_eq!(sizes.iter().sum::<u64>(), event_bytes, "seed {seed}");
        }
    }

    /// Returns the number of bytes that are written.
    fn save(sizes: &mut Vec<u64>, new_bytes: u64) -> u64 {
        let kept = kept_segments(sizes, new_bytes);
        let written = sizes.drain(kept..).sum::<u64>() + new_bytes;
        let starts = (0..written).step_by(SEGMENT_BYTES);
        sizes.extend(starts.map(|start| (written - start).min(SEGMENT_BYTES as u64)));
        written
    }
}
