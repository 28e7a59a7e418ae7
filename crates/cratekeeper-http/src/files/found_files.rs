//! Remembers the own files that clients have requested, because a search in the database takes longer than sending a small file.

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{PackageId, PackagePart, PublishedFile};

/// Memory of a file and its key, roughly.
const FILE_BYTES: usize = 512;

/// A package, a version if the client has named one, and the name of a file.
type Key = (PackageId, Option<String>, String);
/// A version, and its file.
type FoundFile = (String, PublishedFile);

/// Each entry has the [`Cluster::package_writes`] for which it is valid.
pub(super) struct FoundFiles(SizedCache<Key, (u64, FoundFile)>);

impl Default for FoundFiles {
    fn default() -> FoundFiles {
        FoundFiles(SizedCache::new(memory::FOUND_FILES))
    }
}

impl FoundFiles {
    /// Returns a file that is not removed. The caller has checked that the client can see the package.
    pub(super) fn find(
        &self,
        cluster: &Cluster,
        id: &PackageId,
        version: Option<&str>,
        name: &str,
    ) -> Result<Option<FoundFile>, ReadError> {
        let key = (id.clone(), version.map(str::to_owned), name.to_owned());
        let (writes, kept) = (cluster.package_writes(), self.0.get(&key));
        if let Some((_, found)) = kept.filter(|(then, _)| *then == writes) {
            return Ok(Some(found));
        }

        let part = match version {
            Some(version) => PackagePart::File { version, name },
            None => PackagePart::FilesNamed(name),
        };
        let package = cluster.read().package_parts(id, &[part])?;
        let entry = package.as_deref().and_then(|package| match version {
            Some(version) => Some((version, package.available(version)?.files.get(name)?)),
            None => package.file(name),
        });
        let found = entry.map(|(version, file)| (version.to_owned(), file.clone()));
        Ok(found.inspect(|it| self.0.insert(key, (writes, it.clone()), FILE_BYTES)))
    }
}
