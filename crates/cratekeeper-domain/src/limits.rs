//! Every fixed limit of the domain, with its reason. Limits that the operator can set are in `Rules` and `Settings`.

use std::time::Duration;

pub const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Same limit as the public registry. Longer names cause problems in file systems and tables.
pub const NAME_CHARS_MAX: usize = 64;
/// Same limit as the public registry. Semver itself has no limit.
pub const VERSION_CHARS_MAX: usize = 150;
/// Maximum length of a range such as `>=1.2, <2`. Each of its parts is compared with all versions.
pub const PYTHON_RANGE_CHARS_MAX: usize = 256;
/// Short enough for every table and log line.
pub const LOGIN_CHARS_MAX: usize = 64;
/// Display name of an account, shown in owner lists.
pub const ACCOUNT_NAME_CHARS_MAX: usize = 128;
/// The name of a token is a label for people.
pub const TOKEN_NAME_CHARS_MAX: usize = 128;
/// Maximum number of tokens in force per account. Each decision for an account loads all its tokens.
pub const TOKENS_MAX: usize = 1_000;
/// Number of days for which the last use of a token is known.
pub const TOKEN_USE_DAYS: u32 = 365;
/// Maximum number of crate patterns of a token or a trusted pipeline. Each change compares all of them.
pub const CRATE_PATTERNS_MAX: usize = 100;
/// Maximum number of logins in one request that changes owners.
pub const OWNERS_PER_REQUEST_MAX: usize = 50;
/// Maximum number of owners of a crate. The error for callers who are not owners lists all of them.
pub const OWNERS_MAX: usize = 200;
/// Maximum number of teams, of groups in one team, and of members that were added by hand. All teams are in memory.
pub const TEAMS_MAX: usize = 1_000;
pub const TEAM_GROUPS_MAX: usize = 200;
pub const TEAM_MEMBERS_MAX: usize = 1_000;
/// Groups of an account that are recorded. More are ignored.
pub const ACCOUNT_GROUPS_MAX: usize = 200;
/// Paths and object IDs of groups are shorter.
pub const GROUP_CHARS_MAX: usize = 256;
/// Maximum number of trusted pipelines. All of them are compared with the claims of a job.
pub const TRUSTS_MAX: usize = 10_000;
pub const TRUST_CLAIMS_MAX: usize = 10;
pub const TRUST_CLAIM_CHARS_MAX: usize = 256;
pub const TRUST_ISSUER_CHARS_MAX: usize = 256;
/// Maximum number of claimed namespaces. A decision looks at them only if it creates a package.
pub const NAMESPACES_MAX: usize = 1_000;
/// Maximum number of patterns with a reading limit, and of readers in one of them.
pub const READING_LIMITS_MAX: usize = 1_000;
pub const READERS_MAX: usize = 200;
/// An account records a sign-in again after this time, even if nothing has changed.
pub const SIGN_IN_RECORDED_EVERY_MS: u64 = DAY_MS;
/// Reasons are stored forever. A paragraph is enough.
pub const REASON_CHARS_MAX: usize = 1_000;
/// Maximum length of the volume identifier that a node sends when it asks to join.
pub const INCARNATION_CHARS_MAX: usize = 128;

/// Maximum size of a tarball's Cargo.toml, which is parsed in memory. The largest public ones have a few hundred KiB.
pub const MANIFEST_BYTES_MAX: u64 = 2 * 1024 * 1024;
/// Maximum length of one path in a tarball, including GNU long names. The limit of Windows is far lower.
pub const PATH_BYTES_MAX: usize = 1024;
/// Maximum memory for the paths of a tarball, which are all kept to compare them with each other.
pub const PATHS_BYTES_MAX: usize = 32 * 1024 * 1024;
/// cargo does not unpack more than this, or than [`CARGO_UNPACKED_FACTOR`] times the size of the tarball if that is more.
pub const CARGO_UNPACKED_BYTES_MAX: u64 = 512 * 1024 * 1024;
pub const CARGO_UNPACKED_FACTOR: u64 = 20;
/// Same limit as the public registry. Longer descriptions only cause a warning.
pub const DESCRIPTION_CHARS_MAX: usize = 1_000;
/// Maximum number of index URLs that an import can name. All of them are compared with each dependency.
pub const IMPORT_INDEX_URLS_MAX: usize = 20;
/// Longer license expressions are not parsed.
pub const LICENSE_CHARS_MAX: usize = 1_000;
/// Same limit as the public registry. More keywords only cause a warning.
pub const KEYWORDS_MAX: usize = 5;
pub const KEYWORD_CHARS_MAX: usize = 20;
pub const CATEGORIES_MAX: usize = 5;
/// Maximum length of the `cfg(…)` of a dependency. [`TARGET_DEPTH_MAX`] limits how deep it nests, because cargo parses it recursively.
pub const TARGET_BYTES_MAX: usize = 4_096;
pub const TARGET_DEPTH_MAX: usize = 64;

/// Clients allow 255 characters for the host and the name of an image together.
pub const IMAGE_NAME_CHARS_MAX: usize = 200;
/// Limit of the OCI specification.
pub const TAG_CHARS_MAX: usize = 128;
/// Maximum size of a manifest. The specification demands that registries accept 4 MiB.
pub const IMAGE_MANIFEST_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum number of digests in a manifest. The event that contains them must fit into a message between nodes.
pub const MANIFEST_PARTS_MAX: usize = 4_000;
/// Maximum length of the type of an artifact, which is a media type.
pub const ARTIFACT_TYPE_CHARS_MAX: usize = 256;
/// Maximum number of tags in one request.
pub const TAGS_PER_REQUEST_MAX: usize = 100;
/// Maximum number of tags that are removed together with their manifest, in one log entry.
pub const TAGS_PER_REMOVAL_MAX: usize = 1_000;
/// A node may finish an upload at most this long after it began. After twice this time, an object that no event names is deleted.
pub const UPLOAD_LASTS_MS: u64 = 12 * 60 * 60 * 1000;

/// Maximum size of documentation, packed and unpacked. Nodes read all of it into memory to show a page. That of `libc` has 13 MB and 14,000 files.
pub const DOCS_BYTES_MAX: u64 = 64 * 1024 * 1024;
pub const DOCS_UNPACKED_BYTES_MAX: u64 = 1024 * 1024 * 1024;
pub const DOCS_FILES_MAX: usize = 50_000;
/// Maximum size of the log of a failed documentation build.
pub const DOCS_LOG_BYTES_MAX: usize = 8 * 1024;
/// Maximum size of the file that says where the dependencies in documentation come from.
pub const DOCS_DEPENDENCIES_BYTES_MAX: u64 = 1024 * 1024;

/// Maximum length of a file package's name. npm allows 214.
pub const PACKAGE_NAME_CHARS_MAX: usize = 214;
/// Maximum length of a file's name in most file systems.
pub const FILE_NAME_CHARS_MAX: usize = 255;
/// Maximum number of versions of a package, and of files in one of them. All are in memory when a client asks for the list.
pub const PACKAGE_VERSIONS_MAX: usize = 20_000;
pub const VERSION_FILES_MAX: usize = 1_000;
/// Maximum number of plain files in all folders of a version.
pub(crate) const PLAIN_VERSION_FILES_MAX: usize = 10_000;
/// Maximum size of what a format has to know about an upload, such as its dependencies. Events contain it.
pub const FACTS_BYTES_MAX: usize = 256 * 1024;
/// Maximum size of that for all versions of a package. It is in memory when a client asks for the list.
pub const PACKAGE_FACTS_BYTES_MAX: usize = 128 * 1024 * 1024;
/// An archive in another format than that of cargo may unpack to this, or to [`UNPACKED_FACTOR`] times its size if that is more.
pub const UNPACKED_BYTES_MAX: u64 = 512 * 1024 * 1024;
pub const UNPACKED_FACTOR: u64 = 20;
/// Maximum size of the `METADATA` of a wheel and of the `PKG-INFO` of a source archive.
pub const PYTHON_METADATA_BYTES_MAX: u64 = 1024 * 1024;
/// Maximum number of versions that one request marks. The events must fit into a message between nodes.
pub const MARKS_PER_REQUEST_MAX: usize = 1_000;
/// Maximum number of releases in one request to withdraw or restore them. Those of one package fit into one command.
pub const RELEASES_PER_WITHDRAWAL_MAX: usize = MARKS_PER_REQUEST_MAX;
/// Maximum number of tags of an npm package, and of branches of a Go module.
pub const DIST_TAGS_MAX: usize = 100;
/// Maximum size of a request about an npm package, without its tarball. One that repeats 20,000 versions has 6 MiB.
pub const NPM_DOCUMENT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum size of a field of a `package.json` that the list of versions repeats although installing does not need it.
pub const NPM_FIELD_BYTES_MAX: usize = 16 * 1024;
/// Maximum size of a POM, which is parsed in memory. Those that only list the versions of thousands of libraries have up to 2 MiB.
pub const POM_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Builds of a Maven snapshot that clients can get. Otherwise, the list would grow with each build, forever.
pub const SNAPSHOT_BUILDS_MAX: usize = 30;
/// Maximum number of files in one request of an import. All are open at the same time. A larger version needs several requests.
pub const IMPORT_FILES_MAX: usize = 250;
/// Maximum size of the JSON in that request, and of the facts about its files. The events must fit into a message between nodes.
pub const IMPORT_JSON_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the files in that request, unless `packages.file_bytes_max` is higher.
pub const IMPORT_BYTES_MAX: u64 = 1024 * 1024 * 1024;
/// Maximum length of the name that a publisher had in another registry.
pub const OLD_PUBLISHER_CHARS_MAX: usize = 100;

/// Maximum number of words in a search. Each word is looked up in every crate.
pub const SEARCH_WORDS_MAX: usize = 8;
pub const SEARCH_WORD_CHARS_MAX: usize = NAME_CHARS_MAX;

/// Names of upstreams are part of URLs and of stream names.
pub const UPSTREAM_NAME_CHARS_MAX: usize = 64;
/// Maximum size of an upstream's index file. The largest public one has 29 MiB. More needs a feature level, because older nodes could not unpack the event.
pub const UPSTREAM_FILE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Maximum size of index lines after compression. An event and the command that causes it must fit into one message between nodes.
pub const UPSTREAM_PACKED_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of what such an event says about versions in addition to their lines: times, licenses and removals.
pub const UPSTREAM_NOTES_BYTES_MAX: usize = 2 * 1024 * 1024;
pub const UPSTREAM_LINE_BYTES_MAX: usize = 1024 * 1024;
pub const UPSTREAM_VERSIONS_MAX: usize = 50_000;
/// Maximum size of the document of a public package, unpacked and compressed. Most have less than 1 MiB.
pub const PUBLIC_DOCUMENT_BYTES_MAX: usize = 128 * 1024 * 1024;
pub const PUBLIC_PACKED_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum number of fields of one object in such a document. Its list of times also contains versions that were removed.
pub const PUBLIC_FIELDS_MAX: usize = 4 * UPSTREAM_VERSIONS_MAX;
/// Maximum number of tags of a public package. Some have one for each pull request. More are ignored.
pub const PUBLIC_TAGS_MAX: usize = 10_000;
/// Maximum number of files of a public Python package. Those with wheels for many systems have about 10,000.
pub const PUBLIC_FILES_MAX: usize = 100_000;
/// Maximum length of the path of a plain file at its upstream, with its escapes.
pub const UPSTREAM_PATH_CHARS_MAX: usize = 400;
/// Maximum length of the name of a public file. That of a Maven file can begin with the folder of its version.
pub const PUBLIC_FILE_NAME_CHARS_MAX: usize = VERSION_CHARS_MAX + 1 + FILE_NAME_CHARS_MAX;
/// Maximum length of the URL of a public file. Those of all versions stay in memory.
pub const PUBLIC_URL_BYTES_MAX: usize = 2_000;
/// Longer ETags are not stored. The next request then has no condition.
pub const UPSTREAM_ETAG_BYTES_MAX: usize = 256;
/// Every 64th event of a mirrored crate contains the whole index file, so that a fold reads only the events after it.
pub const UPSTREAM_EVENTS_PER_FILE: usize = 64;
/// Maximum number of changed checksums that get an event of their own in one command. An upstream that changes more of them is broken.
pub const CHECKSUM_EVENTS_MAX: usize = 20;
/// Time for which an upstream must repeat a retraction before it counts. CDNs return older files for 10 minutes.
pub const RETRACTION_LASTS_MS: u64 = 15 * 60 * 1000;
/// Maximum number of crates that omit versions within [`RETRACTED_CRATES_WITHIN_MS`]. With more, the upstream is broken.
pub const RETRACTED_CRATES_MAX: usize = 20;
pub const RETRACTED_CRATES_WITHIN_MS: u64 = 60 * 60 * 1000;

/// Maximum number of rules in the policy, without exceptions. Each is compared with every version of a mirrored crate.
pub const RULES_MAX: usize = 200;
/// Maximum number of exceptions and denials of prefixes. Each is compared with the name of every mirrored crate, and only some with its versions.
pub const EXCEPTIONS_MAX: usize = 1_000;
/// Maximum number of denials of single packages and versions. They stay in memory, with up to 2 KB each.
pub const DENIALS_MAX: usize = 250_000;
/// Maximum number of denials that one request adds, and of those that it ends. They must fit into a message between nodes.
pub const DENIALS_PER_COMMAND_MAX: usize = 1_000;
/// Maximum number of rules and advisories that an `allow` rule can name.
pub const OVERRIDES_PER_RULE_MAX: usize = 20;
/// Maximum number of private names and prefixes. Each is compared with the name of every crate that clients request.
pub const PRIVATE_NAMES_MAX: usize = 200;
/// Maximum number of licenses that a rule accepts. Hardly any company accepts more than 30.
pub const LICENSES_PER_RULE_MAX: usize = 200;
/// Maximum number of first uses in one command. The leader reads a stream for each of them.
pub const USES_PER_COMMAND_MAX: usize = 200;
/// Maximum number of removed and restored versions of a public package in one command. The events must fit into a message between nodes.
pub const PUBLIC_REMOVALS_PER_COMMAND_MAX: usize = 1_000;
/// The same for versions with a new advisory. Webhooks get one message for each such command.
pub const PUBLIC_REPORTS_PER_COMMAND_MAX: usize = 1_000;
/// cargo shows 512 characters of a refusal. It contains the name of the rule and the contact.
pub const RULE_NAME_CHARS_MAX: usize = 50;
/// The name of an exception can contain an upstream, a crate, a version and a rule. Refusals contain only that of a denial, which has no rule.
pub const EXCEPTION_NAME_CHARS_MAX: usize = 350;
pub const CONTACT_CHARS_MAX: usize = 120;
/// A reference to a ticket is enough.
pub const RULE_REASON_CHARS_MAX: usize = 200;
/// While a rule holds back a young version, yanks do not count if they are at most this much older.
pub const LURE_LEAD_MS: u64 = 60 * 60 * 1000;
/// Time within which all public packages of one release appear, and all files of one version.
pub const RELEASE_SPREAD_MS: u64 = 60 * 60 * 1000;
/// Maximum time between the publications of two crates that belong to the same release of a project.
pub const RELEASE_LASTS_MS: u64 = 60 * 60 * 1000;
/// The crates of a security fix count as one project if they were published together at least this long before.
pub const PROJECT_AGE_MS_MIN: u64 = 30 * DAY_MS;
/// Maximum number of crates that are examined as parts of security fixes. The events of each are read for this.
pub const FIX_CRATES_MAX: usize = 300;
/// Maximum number of npm packages that are examined as parts of one release. The document of each is read for this.
pub const RELEASE_PARTS_MAX: usize = 64;
/// The RustSec database has about a thousand advisories.
pub const ADVISORIES_MAX: usize = 50_000;
pub const ADVISORY_ID_CHARS_MAX: usize = 64;
/// Maximum number of other IDs of one of RustSec's advisories. Real ones have up to 16.
pub const ADVISORY_ALIASES_MAX: usize = 64;
/// Maximum size of the version requirements of an advisory.
pub const ADVISORY_BYTES_MAX: usize = 4_096;
/// The longest files have 10 KB. Longer ones are cut off, but only their beginning matters.
pub const ADVISORY_FILE_BYTES_MAX: u64 = 1024 * 1024;
/// Maximum size of an unpacked archive with advisories.
pub const ADVISORY_ARCHIVE_BYTES_MAX: u64 = 1024 * 1024 * 1024;
/// Maximum number of advisories in one event, which must fit into a message between nodes.
pub const ADVISORIES_PER_EVENT_MAX: usize = 1_000;
/// Maximum size of a report of the OSV database. Those that list thousands of versions have some hundred KiB.
pub const OSV_REPORT_BYTES_MAX: u64 = 4 * 1024 * 1024;
/// The same for a distribution. Ubuntu lists all versions and binary packages of each flavor of its kernel.
pub const OSV_DISTRIBUTION_REPORT_BYTES_MAX: u64 = 32 * 1024 * 1024;
/// Number of CVEs that are kept of a notice such as `DSA-5764-1`.
pub const OSV_NOTICE_CVES_MAX: usize = 500;
/// Maximum number of packages in a report, and of ranges for one of them. Single versions do not count.
pub const OSV_PACKAGES_MAX: usize = 5_000;
pub const OSV_RANGES_MAX: usize = 500;
/// Number of aliases and of weaknesses that are kept, and length of the summary.
pub const OSV_IDS_MAX: usize = 10;
pub const OSV_SUMMARY_CHARS_MAX: usize = 200;
/// Maximum size of the compressed list of these reports, which each node has in memory. It is enough for two million.
pub const OSV_LIST_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum size of an npm audit, also unpacked, and of the number of its values. A tree with 10,000 packages has 2 MiB and 50,000 values.
pub const AUDIT_BYTES_MAX: usize = 8 * 1024 * 1024;
pub const AUDIT_VALUES_MAX: usize = 200_000;
/// Maximum depth of such a tree. Each level reads what is below it once more.
pub const AUDIT_DEPTH_MAX: usize = 100;
/// Maximum number of versions of one package in an audit. Each is compared with all advisories about it.
pub const AUDIT_PACKAGE_VERSIONS_MAX: usize = 200;
/// Maximum number of findings in the answer, and length of the path that leads to one.
pub const AUDIT_FINDINGS_MAX: usize = 10_000;
pub const AUDIT_PATH_CHARS_MAX: usize = 1_000;
/// Maximum number of rules that one dry run tries on the past. Each can need memory for every version.
pub const REPLAYED_RULES_MAX: usize = 25;
/// A version that was older than this when its mirror began is no update: projects have probably used it before.
pub const UPDATE_AGE_MS_MAX: u64 = 30 * DAY_MS;
/// IDs of histories are UUIDs.
pub const HISTORY_CHARS_MAX: usize = 64;

/// Maximum size of a readme that a page shows. Larger ones are only linked.
pub const README_BYTES_MAX: usize = 1024 * 1024;
/// Maximum size of an archive of another language whose files pages show. Larger ones may unpack to more than is read.
pub const SHOWN_ARCHIVE_BYTES_MAX: u64 = UNPACKED_BYTES_MAX / UNPACKED_FACTOR;
/// The same for a zip archive. It must be in memory, because the list of its files is at its end.
pub const SHOWN_ZIP_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Size of the beginning of a changelog in which a version is looked for, and number of changelogs in one package.
pub const CHANGELOG_BYTES_MAX: u64 = 256 * 1024;
pub const CHANGELOGS_MAX: usize = 6;
/// Maximum size of a readme that the page of its folder shows. It is converted for each page.
pub const FOLDER_README_BYTES_MAX: u64 = 64 * 1024;
/// Maximum size of an image or another file that is sent alone. It is in memory until the client has received it.
pub const SENT_FILE_BYTES_MAX: u64 = 5 * 1024 * 1024;

/// Maximum time of a comparison, not counting the time in which its tarballs arrive. Files that are left then have no diff.
pub const COMPARISON_TIME_MAX: Duration = Duration::from_secs(1);
/// Maximum number of files whose lines are compared for an overview.
pub const COMPARED_FILES_MAX: usize = 300;
/// Maximum size of such a file, and its number of lines. Each changed line is on the page.
pub const COMPARED_FILE_BYTES_MAX: u64 = 256 * 1024;
pub const COMPARED_LINES_MAX: usize = 20_000;
/// Maximum size of all files in memory during a comparison.
pub const COMPARED_KEPT_BYTES_MAX: u64 = 16 * 1024 * 1024;
/// Maximum number of files in packages that are compared.
pub const COMPARED_PATHS_MAX: usize = 20_000;
/// Maximum size of a diff that can be in the list of files. Larger ones have their own pages.
pub const LISTED_DIFF_BYTES_MAX: usize = 4 * 1024;

/// Returns whether a text fits on one line of at most `chars_max` characters.
pub(crate) fn is_line(text: &str, chars_max: usize) -> bool {
    text.chars().count() <= chars_max && !text.contains(char::is_control)
}

/// Maximum number of versions that one recall is about.
pub const VERSIONS_PER_RECALL_MAX: usize = 10_000;

/// Maximum number of retention rules. Each is compared with every package.
pub const RETENTION_RULES_MAX: usize = 100;
/// Maximum number of patterns of packages in one of them, and of tags. All rules must fit into a message between nodes.
pub const RETENTION_PATTERNS_MAX: usize = 50;
pub const RETENTION_PATTERN_BYTES_MAX: usize = 256;
/// Maximum number of accounts whose downloads are not uses. Each download is compared with all of them.
pub const IGNORED_ACCOUNTS_MAX: usize = 100;
/// Number of sets of rules that stay in memory. If the rules change more often within [`NOTICE_DAYS`], nothing is removed.
pub const RULE_SETS_MAX: usize = 50;
/// Minimum time without a use before a rule removes something. A weekly build must be enough to keep it.
pub const UNUSED_DAYS_MIN: u32 = 7;
/// The same for rules that match more than development builds.
pub const UNUSED_RELEASE_DAYS_MIN: u32 = 90;
pub const UNUSED_DAYS_MAX: u32 = 36_500;
/// A new or changed rule marks nothing for this long.
pub const NOTICE_DAYS: u32 = 7;
/// Pages show what a rule will remove within this time.
pub const FORECAST_DAYS: u32 = 14;
/// Minimum number of whole days between the marking of a release and its deletion.
pub const RESTORABLE_DAYS_MIN: u32 = 7;
/// Maximum number of releases that rules remove in one day. It limits the harm of a wrong rule.
pub const REMOVALS_PER_DAY_MAX: usize = 50_000;
/// Maximum number of releases that one command marks, restores or deletes, and of their tags. The events must fit into a message between nodes.
pub const RELEASES_PER_COMMAND_MAX: usize = 500;
pub const RELEASE_TAGS_PER_COMMAND_MAX: usize = 10_000;
/// Maximum number of kept releases of a package. Each decision about its releases reads all of them.
pub const KEEPS_MAX: usize = 1_000;
/// Share of its quota from which a team is warned.
pub const QUOTA_WARNING_PERCENT: u64 = 80;
/// A warning ends when the team is this much below its threshold.
pub const QUOTA_CLEARED_PERCENT: u64 = 5;
/// Time for which a full quota still accepts uploads, so that releases can be completed.
pub const QUOTA_GRACE_MS: u64 = 60 * 60 * 1000;
/// After that time, uploads continue until the team pauses for this long, but at most for that time again.
pub const QUOTA_PAUSE_MS: u64 = 10 * 60 * 1000;

/// Maximum number of dismissals in force for each author. All of them are in memory.
pub const DISMISSALS_PER_AUTHOR_MAX: usize = 1_000;
/// Maximum time for which a dismissal lasts.
pub const DISMISSAL_DAYS_MAX: u64 = 366;
/// Maximum length of the ID of a dismissed advisory.
pub const DISMISSED_ID_CHARS_MAX: usize = 100;
/// Maximum numbers of advisories and of packages in one report of new findings. It must fit into a message between nodes.
pub const REPORTED_ADVISORIES_MAX: usize = 2_000;
pub const REPORTED_PACKAGES_MAX: usize = 5_000;
