//! The names in a store that directories and buckets share. Existing stores depend on them, so they never change.

use cratekeeper_domain::ObjectId;

/// File with the ID of the cluster that owns the store.
pub(crate) const CLAIM: &str = "CLUSTER";

/// Directory or key prefix for the records about nodes.
pub(crate) const NODE_RECORDS: &str = "nodes";
/// The same for the records about mirrors.
pub(crate) const MIRROR_RECORDS: &str = "mirrors";
/// The same for the records about objects that no image needs.
pub(crate) const SWEEP_RECORDS: &str = "sweep";
/// The same for the numbers of downloads.
pub(crate) const DOWNLOAD_RECORDS: &str = "downloads";
/// The same for the records about who has downloaded what.
pub(crate) const DOWNLOADER_RECORDS: &str = "downloaded-by";
/// The same for the positions of webhooks.
pub(crate) const WEBHOOK_RECORDS: &str = "webhooks";
/// The same for documents and advisories about public packages.
pub(crate) const PUBLIC_RECORDS: &str = "public";
/// The same for the versions that the policy has refused.
pub(crate) const REFUSAL_RECORDS: &str = "refusals";
/// The same for what the versions of file packages need.
pub(crate) const REQUIREMENT_RECORDS: &str = "requirements";
/// The same for the signs of life of the workers that list images, and the lock files of crates.
pub(crate) const SBOM_RECORDS: &str = "sbom";
/// The same for the files whose downloads cannot be resumed.
pub(crate) const SUSPECT_RECORDS: &str = "corrupt";
/// The same for the logs of failed documentation builds.
pub(crate) const DOCS_FAILURE_RECORDS: &str = "docs-failures";
/// The same for the days on which tokens were last used.
pub(crate) const TOKEN_USE_RECORDS: &str = "token-uses";
/// All directories with records.
pub(crate) const RECORDS: [&str; 13] = [
    TOKEN_USE_RECORDS,
    DOCS_FAILURE_RECORDS,
    SUSPECT_RECORDS,
    SBOM_RECORDS,
    REQUIREMENT_RECORDS,
    PUBLIC_RECORDS,
    NODE_RECORDS,
    MIRROR_RECORDS,
    SWEEP_RECORDS,
    DOWNLOAD_RECORDS,
    DOWNLOADER_RECORDS,
    WEBHOOK_RECORDS,
    REFUSAL_RECORDS,
];

/// Directory or key prefix with a backup of the events of each history.
pub const SAVED_EVENTS: &str = "events";

/// Directory or key prefix of all objects, and of nothing else.
pub(crate) const OBJECTS: &str = "images";
/// Maximum number of objects in one page of a list.
pub(crate) const LISTED_MAX: usize = 1000;

/// Returns the name of an object below [`OBJECTS`]. Objects are only ever found and deleted by this name.
/// The folder is the end of the ID, because the beginning is the time. So 256 folders get equally many objects.
pub(crate) fn name_of(object: &ObjectId) -> String {
    let id = object.to_string();
    format!("{}/{id}", &id[30..])
}
