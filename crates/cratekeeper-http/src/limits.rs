//! Fixed limits of the HTTP layer, with their reasons.

use std::time::Duration;

/// Maximum number of gems about which a client can ask at once. Bundler asks for 100.
pub(crate) const GEMS_PER_REQUEST_MAX: usize = 1_000;

/// Maximum size of a JSON body, except for a publish. A list of a hundred logins has 7 KB.
pub(crate) const JSON_BODY_BYTES_MAX: usize = 64 * 1024;
/// Maximum size of the question of a recall. This is enough for 10,000 versions with long names.
pub(crate) const RECALL_BODY_BYTES_MAX: usize = 2 * 1024 * 1024;
/// A request reads no further lists of an index after this many packages. A package counts again in each list, because reading it takes time.
pub(crate) const AUDITED_PACKAGES_MAX: u32 = 150_000;
/// Maximum number of requests that have stored lists in memory. It is below `SEARCHES_MAX`, so they never stop all searches.
pub(crate) const SBOM_READERS_MAX: usize = 3;
/// Maximum size of a request that withdraws releases. A thousand digests of images have about 120 KB.
pub(crate) const WITHDRAWAL_BODY_BYTES_MAX: usize = 1024 * 1024;
/// Maximum size of retention rules as JSON. The longest valid ones have nearly this size.
pub(crate) const RETENTION_BODY_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Maximum number of releases that a dry run of them lists.
pub(crate) const PLANNED_RELEASES_MAX: usize = 10_000;
/// Maximum number of releases in one plan for `package prune`.
pub(crate) const PRUNED_RELEASES_MAX: usize = 200_000;
/// The first such plan for a format reads the dependencies of all its versions.
pub(crate) const PRUNE_PLAN_TIME_MAX: Duration = Duration::from_secs(5 * 60);
/// Maximum size of a policy for mirrored crates. Rules can list many licenses.
pub(crate) const POLICY_BODY_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Additional size for each denial in force, so that clients can send back the policy that they have read. A typical one has 150 bytes.
pub(crate) const POLICY_BYTES_PER_DENIAL: usize = 1024;
/// Maximum size of a request that adds or ends a thousand denials.
pub(crate) const DENIALS_BODY_BYTES_MAX: usize = 512 * 1024;

/// Maximum number of versions in a request for proofs, and its size in bytes. The largest lock files have some thousand packages.
pub(crate) const PROOFS_MAX: usize = 10_000;
pub(crate) const PROOFS_BODY_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Maximum size of the rest of a rejected upload. It is read because many clients read the answer only after they have sent everything.
pub(crate) const UNREAD_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Maximum time of an upload, even if it makes progress. It holds one of the few slots for publishes.
pub(crate) const UPLOAD_TIME_MAX: Duration = Duration::from_secs(15 * 60);

/// Minimum speed of a body, not counting one pause of the allowed length. So a client that only sends a byte now and then holds its slot
/// for half a minute, not for a quarter of an hour.
pub(crate) const BODY_BYTES_PER_SECOND_MIN: u64 = 1024;

/// Maximum wait for a slot. cargo gives up after 30 s without data, so the rejection must arrive earlier.
pub(crate) const PUBLISH_WAIT_MAX: Duration = Duration::from_secs(10);

/// Maximum number of crates in one publish. Large workspaces have 300.
pub(crate) const JOINT_VERSIONS_MAX: usize = 500;
/// Maximum size of what precedes each of their tarballs.
pub(crate) const JOINT_JSON_BYTES_MAX: u32 = 4 * 1024;
/// Maximum size of what the index contains about all of them. It must fit into a message between nodes.
pub(crate) const JOINT_FACTS_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Maximum time from the end of such a request to the answer. Its client is not cargo, and waits longer.
pub(crate) const JOINT_PUBLISH_TIME_MAX: Duration = Duration::from_secs(120);
/// Maximum number of their tarballs that are stored at the same time.
pub(crate) const JOINT_CALLS_MAX: usize = 8;

/// Maximum time of an upload to an image. This is enough for 10 GB with 25 Mbit/s.
pub(crate) const IMAGE_UPLOAD_TIME_MAX: Duration = Duration::from_secs(60 * 60);
/// The same for a file of a package.
pub(crate) const PACKAGE_UPLOAD_TIME_MAX: Duration = IMAGE_UPLOAD_TIME_MAX;
/// Maximum time for which a repeated upload of a plain file waits until the stored file is verified or repaired.
pub(crate) const REPAIR_WAIT_MAX: Duration = Duration::from_secs(30);
/// Maximum size of the list of versions that Maven and Gradle send after a deployment. 20,000 versions with long names need this much.
pub(crate) const VERSION_LIST_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum number of documents about packages that are rendered at the same time. The largest need some hundred MiB.
pub(crate) const DOCUMENTS_RENDERED_MAX: usize = 2;
/// Maximum number of archives with documentation that are read from the store, and of uploads that are packed, at the same time. Each needs up to 128 MiB.
pub const DOCS_READ_MAX: usize = 2;
pub const DOCS_PACKED_MAX: usize = 2;
/// Maximum number of uploaded SBOMs that are in memory to be parsed.
pub(crate) const SBOMS_PARSED_MAX: usize = 2;
/// Size of the directory for uploads that all formats except crates share, in MiB. Volumes often have 10 GiB.
pub(crate) const UPLOADS_MIB_MAX: u32 = 2048;
/// What each upload of a layer or a plain file needs of it, in MiB: a part that is being sent to S3, and the next one.
pub(crate) const IMAGE_UPLOAD_MIB: u32 = 32;
/// Maximum number of these uploads, because of that.
pub const IMAGE_UPLOADS_MAX: usize = (UPLOADS_MIB_MAX / IMAGE_UPLOAD_MIB) as usize;
/// Maximum wait for this space. Clients of images have no short timeouts, but proxies close connections without data after a minute.
pub(crate) const UPLOAD_SPACE_WAIT_MAX: Duration = Duration::from_secs(30);
/// Clients should send parts of at least this size, in bytes.
pub(crate) const IMAGE_PART_BYTES_MIN: u64 = 1024 * 1024;
/// Maximum number of images whose blob a client gets without naming one of them. Reading limits can hide the first ones.
pub(crate) const MOUNTED_FROM_MAX: usize = 100;
/// Maximum number of images in which an upload looks for lost copies of its blob.
pub(crate) const REPAIRED_IMAGES_MAX: usize = 1000;
/// Maximum number of images in which an upload looks for a loss if its own image has none.
pub(crate) const SAMPLED_IMAGES_MAX: usize = 8;
/// Maximum number of objects about which one request asks the store at the same time.
pub(crate) const OBJECT_CHECKS_MAX: usize = 16;
/// How long `HEAD` for a manifest or a cached blob waits for the store.
pub(crate) const OBJECT_CHECK_TIME_MAX: Duration = Duration::from_secs(2);
/// Maximum size of the annotations in a list of referrers. More follow on the next page.
pub(crate) const REFERRERS_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum number of manifests that are read for such a list at the same time.
pub(crate) const REFERRERS_READ_MAX: usize = 8;

/// Value of `retry-after` in a response with status 503. cargo tries an index file or a download four times, and accepts delays of up to
/// 10 s. Three delays of 5 s are longer than a restart or an election.
pub(crate) const RETRY_AFTER_SECONDS: u32 = 5;

/// Time that a read gets after the request timeout. Waits inside of it end first, because their errors name the cause.
pub(crate) const DEADLINE_GRACE: Duration = Duration::from_secs(1);
/// Maximum number of redirects for a client that waits for an upstream. Go follows nine, and the last one can lead to the bucket.
pub(crate) const WAIT_REDIRECTS_MAX: u8 = 8;

/// Maximum number of results on a page of a search. Limit and default are those of cargo.
pub(crate) const SEARCH_PER_PAGE_MAX: usize = 100;
pub(crate) const SEARCH_PER_PAGE_DEFAULT: usize = 10;
/// Maximum number of results on all pages. Each page costs as much as all pages before it.
pub const SEARCH_RESULTS_MAX: usize = 10_000;
/// Maximum number of searches at the same time. Each reads every crate, so others wait instead of using all processors and threads.
pub(crate) const SEARCHES_MAX: usize = 4;
/// Maximum number of npm audits that are answered at the same time, and size of all that are in memory.
pub(crate) const AUDITS_MAX: usize = 2;
pub(crate) const AUDITS_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of items in a list, such as accounts or events.
pub(crate) const LIST_ITEMS_MAX: usize = 1000;
pub(crate) const LIST_ITEMS_DEFAULT: usize = 100;

/// Maximum number of rows that a request reads to add up the sizes of manifests. A page of a list ends early instead.
pub(crate) const IMAGE_PARTS_READ_MAX: usize = 50_000;
/// A page of versions ends early after so many files.
pub(crate) const PACKAGE_FILES_READ_MAX: usize = 10_000;

/// Maximum number of clients that the API lists for a refused version.
pub(crate) const REFUSED_CLIENTS_MAX: usize = 20;
/// Maximum number of denied versions that are recorded for one npm version list.
pub(crate) const WITHHELD_VERSIONS_MAX: usize = 3;
/// Maximum number of manifests in memory at the same time. Each can name 4,000 others.
pub const MANIFESTS_READ_MAX: usize = 20;
/// Maximum number of tags and referrers that are listed for each manifest.
pub const MANIFEST_TAGS_MAX: usize = 1_000;
pub(crate) const MANIFEST_REFERRERS_MAX: usize = 1_000;

/// Maximum number of packages that get a team as an owner in one call. Each needs a command.
pub(crate) const NAMESPACE_PACKAGES_MAX: usize = 200;
/// Maximum number of packages that get the account of a pipeline as an owner in one call. Each needs a command.
pub(crate) const TRUST_CRATES_MAX: usize = 200;

/// Maximum number of rows in a table on a page. The widest rows have 450 bytes, and a page should stay below 30 KB.
pub const PAGE_ROWS_MAX: usize = 50;

/// Maximum number of versions for which one page gets the first line of their news, and how long it waits for them.
pub const HEADLINES_MAX: usize = 10;
pub const HEADLINE_WAIT_MAX: Duration = Duration::from_millis(40);
/// How long no such lines are read after a failure. Otherwise, each visit would log the same errors.
pub const HEADLINE_PAUSE: Duration = Duration::from_secs(30);
/// After this time, a page is sent without its readme.
pub const README_WAIT_MAX: Duration = Duration::from_secs(2);
/// Maximum number of tarballs that wait until their readmes are read, for example while a search engine visits all crates.
pub const READMES_WAITING_MAX: usize = 100;
/// Maximum size of the configuration of an image that a page shows. The longest ones have some 100 KB.
pub const IMAGE_CONFIGURATION_BYTES_MAX: u64 = 1024 * 1024;
/// Maximum number of tarballs that are read for pages at the same time. Each needs a thread.
pub const TARBALLS_READ_MAX: usize = 4;
/// How long the store may pause while a tarball is read.
pub const TARBALL_PAUSE_MAX: Duration = Duration::from_secs(30);
/// Maximum size of a file whose lines a page shows. Larger ones can only be downloaded.
pub const SHOWN_FILE_BYTES_MAX: u64 = 1024 * 1024;
/// Maximum size of all files in memory that are sent alone, in KiB.
pub(crate) const SENT_FILES_KIB_MAX: usize = 64 * 1024;

/// Maximum number of comparisons of two versions at the same time. Each has some files in memory, and uses a processor.
pub const COMPARISONS_MAX: usize = 2;

/// Maximum number of open event streams on one node. Each needs a task and a connection.
pub(crate) const EVENT_STREAMS_MAX: usize = 64;
/// How often an open stream checks its token. Reads stop within a second of a revocation.
pub(crate) const EVENT_STREAM_RECHECK: Duration = Duration::from_secs(1);
/// Maximum number of events that an open stream reads in one call.
pub const EVENT_STREAM_BATCH: usize = 100;

/// Number of events on a page of the history. More would not fit into 30 KB.
pub const HISTORY_PAGE_EVENTS: usize = 30;
/// Maximum number of events that one request for this page reads. If few of them match, the visitor decides whether to continue.
pub const HISTORY_READ_MAX: u64 = 10_000;

/// Number of changes in a feed. Feed readers look more often than this many versions are published.
pub const FEED_CHANGES_MAX: usize = 50;

/// Maximum number of events for which a list shows how many a webhook still has to send, and of those that are read to count them.
pub(crate) const WAITING_EVENTS_COUNTED_MAX: usize = 1_000;
pub(crate) const WAITING_EVENTS_READ_MAX: u64 = 50_000;

/// Maximum number of backups that are read from one node at the same time. Each holds a batch of records in memory.
pub(crate) const BACKUP_STREAMS_MAX: usize = 4;
pub(crate) const BACKUP_BATCH_BYTES: usize = 256 * 1024;

/// Maximum size of a request that imports events. The largest events have about 6 MiB.
pub(crate) const IMPORT_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Maximum number of crates that such a request changes at the same time.
pub(crate) const IMPORTS_MAX: usize = 16;
/// Maximum time for one file of a bundle. Its object must get its event within `UPLOAD_LASTS_MS`, or the sweep may delete it.
pub(crate) const BUNDLE_FILE_TIME_MAX: Duration = Duration::from_secs(6 * 60 * 60);
/// Maximum size of a record in a bundle. The advisories of npm have about 3 MiB.
pub(crate) const BUNDLE_RECORD_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Maximum time to add or remove a node. A new node first receives a snapshot.
pub(crate) const MEMBERSHIP_TIME_MAX: Duration = Duration::from_secs(120);

/// Maximum length of a request ID that the client sends. It is logged in addition to ours.
pub(crate) const CLIENT_REQUEST_ID_CHARS_MAX: usize = 64;

/// Maximum number of clients with their own bucket, which use some 10 MB. More clients without a token share one bucket.
pub(crate) const RATE_LIMIT_KEYS_MAX: usize = 100_000;
/// Number of requests between two searches for buckets that can be deleted.
pub(crate) const RATE_LIMIT_SWEEP_REQUESTS: u64 = 4096;
/// Maximum value of `retry-after` for a client that has reached its limit. cargo ignores longer ones.
pub(crate) const RATE_LIMIT_PAUSE_SECONDS_MAX: u32 = 10;

/// Maximum time to ask the leader about a token that this node does not know.
pub(crate) const TOKEN_CONFIRMATION_TIME_MAX: Duration = Duration::from_secs(1);
