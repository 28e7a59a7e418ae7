//! Decides what a status or a late answer means, which differs between the public registries. Only the token service of an image registry has
//! further rules, and so has the source of advisories.

use std::time::Duration;

use cratekeeper_domain::Format;
use reqwest::StatusCode;

/// Maximum time until a file begins to arrive. Nexus and proxies that scan downloads receive all of it before they answer.
pub const FILE_HEAD_TIMEOUT: Duration = Duration::from_secs(5 * 60);
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// Go's proxy asks the origin about a path that it has not cached, and can need a minute for its 404 (golang/go#73403).
const GO_HEAD_TIMEOUT: Duration = Duration::from_secs(70);
/// The mirror sends its copy of a changing file much earlier, but it still records a late answer.
const CHANGING_HEAD_TIMEOUT: Duration = Duration::from_secs(30);

/// What a request asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resource {
    Metadata,
    /// Whether a file exists. A proxy downloads the file to find out.
    FileHead,
    File,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StatusMeaning {
    /// The upstream does not have it. Only this can lead to a removal.
    Absent,
    /// A refusal that usually stands for a missing file. Clients get 404, but nothing counts as removed.
    ProbablyAbsent,
    /// The upstream has blocked it as malware.
    TakenDown,
    /// A refusal that may not happen again.
    Sporadic,
    Throttled,
    Down,
    /// A success, or a status that only the caller can interpret.
    Other,
}

/// Returns the timeout for the head of a response, including redirects.
pub(crate) fn head_timeout(format: Format, resource: Resource) -> Duration {
    match (format, resource) {
        (_, Resource::File | Resource::FileHead) => FILE_HEAD_TIMEOUT,
        (Format::Go, Resource::Metadata) => GO_HEAD_TIMEOUT,
        (Format::File, Resource::Metadata) => CHANGING_HEAD_TIMEOUT,
        (_, Resource::Metadata) => HEAD_TIMEOUT,
    }
}

/// Returns whether the body decides the meaning, or explains a limit to the operator.
pub(crate) fn needs_text(format: Format, status: StatusCode) -> bool {
    matches!((format, status.as_u16()), (Format::Go | Format::Pypi | Format::File, 403) | (_, 429))
}

/// Returns whether the text of a 404 from Go's proxy only says that the repository has not answered (golang/go#57185, #72121).
pub(crate) fn blames_origin(text: &str) -> bool {
    ["timed out", "i/o timeout", "dial tcp"].iter().any(|sign| text.contains(sign))
}

impl StatusMeaning {
    /// `text` is the beginning of the body, if [`needs_text`] asks for it.
    pub(crate) fn of(
        status: StatusCode,
        format: Format,
        resource: Resource,
        with_token: bool,
        text: &str,
    ) -> StatusMeaning {
        match status.as_u16() {
            403 => StatusMeaning::of_403(format, resource, with_token, text),
            // The specification of sparse indexes lists these three, and the other protocols some of them.
            404 | 410 | 451 => StatusMeaning::Absent,
            429 => StatusMeaning::Throttled,
            // A proxy demands a password, so no request reaches the upstream.
            407 => StatusMeaning::Down,
            // After 501, to repeat a call that the upstream does not have would be useless.
            500 | 502..=599 => StatusMeaning::Down,
            _ => StatusMeaning::Other,
        }
    }

    fn of_403(format: Format, resource: Resource, with_token: bool, text: &str) -> StatusMeaning {
        match (format, resource) {
            // The proxy itself only refuses blocked modules (golang/go#80655), but its front end also refuses whole regions (golang/go#75218).
            (Format::Go, _) if text.starts_with("SECURITY ERROR") => StatusMeaning::TakenDown,
            // The token may have expired, or lack a permission.
            _ if with_token => StatusMeaning::Other,
            // S3 denies missing objects to those who may not list the bucket (its reference of `GetObject`). Public crates are in such a bucket.
            (Format::Crate, Resource::File) => StatusMeaning::ProbablyAbsent,
            // So is PyTorch's index. The page of a firewall must not count, because pip chooses older versions after a 404.
            (Format::Pypi, Resource::Metadata) if text.contains("<Code>AccessDenied<") => {
                StatusMeaning::ProbablyAbsent
            }
            // Toolchains and system packages are often in such buckets, and their clients ask for files that need not exist.
            (Format::File, _) if text.contains("<Code>AccessDenied<") => {
                StatusMeaning::ProbablyAbsent
            }
            // The CDN of Maven Central refuses single requests (scalacenter/scaladex#1826).
            (Format::Maven, _) => StatusMeaning::Sporadic,
            _ => StatusMeaning::Other,
        }
    }
}
