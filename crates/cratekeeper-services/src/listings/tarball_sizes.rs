//! The sizes of mirrored crates, for lists and for usage. Their events have none, so a node asks the store once for each tarball.

use std::collections::HashMap;

use cratekeeper_domain::Checksum;
use cratekeeper_store::{Store, StoreError};
use parking_lot::Mutex;

/// Contains `None` if the store lacks the tarball.
#[derive(Default)]
pub(crate) struct TarballSizes(Mutex<HashMap<Checksum, Option<u64>>>);

impl TarballSizes {
    pub(crate) fn get(&self, checksum: &Checksum) -> Option<u64> {
        *self.0.lock().get(checksum)?
    }

    /// Returns whether the store has answered, even if it lacks the tarball.
    pub(crate) fn is_measured(&self, checksum: &Checksum) -> bool {
        self.0.lock().contains_key(checksum)
    }

    /// Asks the store about those of these tarballs that have no size yet.
    pub(crate) async fn measure(
        &self,
        store: &Store,
        mut checksums: Vec<Checksum>,
    ) -> Result<(), StoreError> {
        checksums.retain(|it| self.get(it).is_none());
        if !checksums.is_empty() {
            let sizes = store.sizes(checksums.clone()).await?;
            self.0.lock().extend(checksums.into_iter().zip(sizes));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_tarball_is_measured_but_has_no_size() {
        let [stored, missing, new] = [b"a", b"b", b"c"].map(|it| Checksum::of(it));
        let sizes = TarballSizes(Mutex::new([(stored, Some(70)), (missing, None)].into()));

        let answers = [stored, missing, new].map(|it| (sizes.is_measured(&it), sizes.get(&it)));
        assert_eq!(answers, [(true, Some(70)), (true, None), (false, None)]);
    }
}
