//! Recall: who has a bad version, and which releases contain it. Answers contain their sentences, so all clients use the same words.

use cratekeeper_domain::{Day, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::downloaders::VersionUser;

/// The versions that a recall is about. Needs at least one field.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"versions": ["npm/debug@4.4.2", "pypi/ctx", "image:shop/base@1.0"]}))]
pub struct RecallQuestion {
    /// Up to 10,000 IDs, each with `@` and a version, tag or digest. An ID alone means all its versions. An advisory, such as `CVE-2026-1234`, means
    /// all versions that it affects.
    #[serde(default)]
    pub versions: Vec<String>,
    /// Adds the known malware that someone has, unless it was reported before this day and no one has used it since.
    #[serde(default)]
    #[schema(format = Date)]
    pub malware_since: Option<String>,
}

/// Who has some versions, which releases contain them, and what is not known.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Recall {
    /// The only item of `versions`. Null if there are several, or none.
    pub version: Option<String>,
    /// Those that someone has come first.
    pub versions: Vec<RecalledVersion>,
    /// One sentence about the result. It never claims that no one is affected.
    pub summary: String,
    /// The earliest one of all `versions`.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub first_download: Option<Timestamp>,
    /// The first day of the records that were read. Earlier downloads are unknown, unless the version is newer. Null if nothing is recorded.
    #[schema(value_type = Option<String>, format = Date)]
    pub recorded_since: Option<Day>,
    /// Days since then whose record is missing or incomplete. `warnings` has the reasons.
    pub missing_days: Vec<String>,
    /// Projects that have one of the versions.
    pub projects: Vec<String>,
    /// The same for logins. Empty in answers for owners.
    pub people: Vec<String>,
    /// Details about `projects` and `people`, and about clients without a name.
    pub users: Vec<VersionUser>,
    /// Releases that contain one of the versions, or were built with it. Sorted by ID, then by time.
    pub releases: Vec<RecalledRelease>,
    /// Number of further such releases, if there are more than `releases_max`. The oldest ones are left out.
    pub more_releases: u64,
    /// Releases that may contain one of the versions. Sorted like `releases`.
    pub unknown: Vec<RecalledRelease>,
    /// Number of further such releases, if there are more than `unknown_max`.
    pub more_unknown: u64,
    /// What else the answer lacks.
    pub warnings: Vec<RecallWarning>,
}

/// A version or an advisory that a recall is about.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a field of the JSON")]
pub struct RecalledVersion {
    /// Such as `npm/debug`, `image:shop/base`, `debian/openssl` or `CVE-2026-1234`.
    pub id: String,
    /// Null for all versions.
    pub version: Option<String>,
    /// False if the registry knows no such package or version. It may be a typo.
    pub known: bool,
    pub malware: bool,
    /// IDs of the advisories that affect it.
    pub advisories: Vec<String>,
    /// The rule of the policy that refuses it.
    pub rule: Option<String>,
    /// Null if no rule refuses it, or if the time is not known.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub refused_since: Option<Timestamp>,
    /// Null if there is none, or if only its day is known. For a crate, the download can be up to a minute earlier.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub first_download: Option<Timestamp>,
    /// True if a download or an audit is known.
    pub used: bool,
    /// True if only SBOMs can show it: for an advisory, and for a package of an ecosystem without an upstream.
    #[serde(default)]
    pub only_in_lists: bool,
    /// All of this in sentences, such as "npm/debug 4.4.2 is malware (MAL-2025-46969)."
    pub text: String,
}

/// A version of one of our packages, or a manifest of an image.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RecalledRelease {
    /// Such as `anvils`, `npm:@acme/ui` or `image:shop/api`.
    pub id: String,
    /// For an image: one of its tags, or its digest if it has none.
    pub version: String,
    /// Only images have one. Unlike a tag, it never changes.
    pub digest: Option<String>,
    /// All tags that name the image now.
    pub tags: Vec<String>,
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// In `releases`: `recalled` (the question names it), `listed` (an SBOM does, or it depends on the malware), `same_day`, `earlier`, `built_on`, or `index` (it lists an affected image).
    ///
    /// In `unknown`: `other_version`, `before_download`, `other_issuer`, `no_downloads`, `no_project`, `missing_records`, `before_records`, `unnamed_downloads`,
    /// `unrecorded_use`, or `built_on` and `index` if the other image is unknown.
    pub reason: String,
    /// The project or login that has published it. For `built_on` and `index`, the other image, as in `image:shop/api@1.1`. Null if the
    /// client may not see that. For `listed`, the package in the list, as in `deb libssl3 3.0.11-1`.
    pub through: Option<String>,
    /// The reason in words, such as "gitlab:shop/api downloaded it on the same day".
    pub why: String,
    /// The recalled version that the reason is about, as in `npm/debug@4.4.2`. The release can contain others, too.
    pub cause: Option<String>,
    /// True if it was only built with the version, because its users choose their own versions. That matters for malware, not for
    /// vulnerabilities.
    pub library: bool,
    pub yanked: bool,
    /// Only images can be blocked.
    pub blocked: bool,
    /// The registry no longer has it, but others may.
    pub removed: bool,
    /// A retention rule has removed it, and owners can restore it. `yanked` and `blocked` then show how it would come back.
    #[serde(default)]
    pub restorable: bool,
    /// Who has pulled the image, the most recent first.
    pub pulled_by: Vec<VersionUser>,
}

/// Something that an answer lacks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"kind": "missing_day", "text": "The record of 2026-11-20 is missing. Others may have downloaded it on that day."}))]
pub struct RecallWarning {
    /// `unknown_version`, `missing_day`, `node`, `before_records`, `unrecorded_use`, `everyone_reads`, `people_not_recorded`, `no_majority`,
    /// `other_name`, `no_advisories`, `limited`, `too_many`, `missing_pulls`, `unread_lists`, or `only_lists`.
    pub kind: String,
    pub text: String,
}

/// A project or login that has published in the last week, but has downloaded nothing for two weeks.
#[derive(Debug, Default)]
pub struct BlindSpot {
    pub publisher: String,
    /// IDs, in order.
    pub packages: Vec<String>,
    pub last_release_ms: u64,
}

impl RecalledVersion {
    /// Returns the text with which a question names it, such as `npm/debug@4.4.2`.
    pub fn name(&self) -> String {
        match &self.version {
            Some(version) => format!("{}@{version}", self.id),
            None => self.id.clone(),
        }
    }
}
