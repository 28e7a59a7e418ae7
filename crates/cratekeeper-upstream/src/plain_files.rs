//! Requests plain files, such as system packages, at their paths below the index.

mod kinds;
mod versions;

use futures::future::BoxFuture;
pub use kinds::FileKind;
pub(crate) use kinds::FixedPaths;
use reqwest::StatusCode;
use reqwest::header::{
    DATE, ETAG, HeaderMap, HeaderValue, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED,
};
use versions::names_one_content;

use crate::client::{Upstream, header};
use crate::documents::below;
use crate::fault::Fault;
use crate::meaning::{Resource, StatusMeaning};
use crate::probes::ProbeResponse;
use crate::tarball::{Transfer, time_ms};

/// A longer ETag or date is ignored.
const VALIDATOR_BYTES_MAX: usize = 256;

/// What identifies the content of a file in a conditional request. Both are as the upstream has sent them, because nginx compares dates as text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Validators {
    pub etag: Option<String>,
    pub last_modified: Option<String>,
}

/// The answer to a request for a plain file.
pub enum PlainAnswer {
    File {
        /// Has the size, and `Last-Modified` as a number. The bytes can still be a login page.
        transfer: Transfer,
        validators: Validators,
        /// The upstream's `Date`.
        date_ms: Option<u64>,
    },
    /// A 304, with the validators that it has. The caller must compare them with its own.
    NotModified(Validators),
    /// A 404 or 410.
    Missing,
    /// A refusal with which some hosts, such as buckets, also answer for a missing file. Clients get 404, but it must not replace or delete a copy.
    ProbablyMissing,
}

impl PlainAnswer {
    /// Returns the file of an answer to a request without conditions.
    pub fn into_transfer(self) -> Result<Transfer, Fault> {
        match self {
            PlainAnswer::File { transfer, .. } => Ok(transfer),
            _ => Err(Fault::Missing),
        }
    }
}

impl Validators {
    pub fn of(headers: &HeaderMap) -> Validators {
        let short = |name| header(headers, name).filter(|it| it.len() <= VALIDATOR_BYTES_MAX);
        Validators {
            etag: short(ETAG).map(str::to_owned),
            last_modified: short(LAST_MODIFIED).map(str::to_owned),
        }
    }

    /// Many servers also return 304 for an older file than ours. Then their validators differ.
    pub fn confirm(&self, ours: &Validators) -> bool {
        let agrees =
            |sent: &Option<String>, known: &Option<String>| sent.is_none() || sent == known;
        agrees(&self.etag, &ours.etag) && agrees(&self.last_modified, &ours.last_modified)
    }

    fn conditions(&self) -> HeaderMap {
        let texts = [(IF_NONE_MATCH, &self.etag), (IF_MODIFIED_SINCE, &self.last_modified)];
        let valid = texts
            .into_iter()
            .filter_map(|(name, text)| Some((name, HeaderValue::from_str(text.as_ref()?).ok()?)));
        valid.collect()
    }
}

impl Upstream {
    /// Returns the `kind` of an upstream of plain files.
    pub fn file_kind(&self) -> Option<FileKind> {
        self.shared.fixed_paths.kind
    }

    /// Returns false if the file at this path can get other content, even if the history has it. `path` is the name of its `PublicId`.
    pub fn can_be_fixed(&self, path: &str) -> bool {
        self.shared.fixed_paths.contains(path)
    }

    /// Returns whether the first download fixes the content of a path that can be fixed.
    pub fn becomes_fixed(&self, path: &str) -> bool {
        self.shared.fixed_paths.is_explicit
            || names_one_content(&format!("{}{path}", self.shared.index.path()), self.file_kind())
    }

    /// Returns whether only the look of a path makes it fixed.
    pub fn guesses_fixed_paths(&self) -> bool {
        !self.shared.fixed_paths.is_explicit && self.file_kind().is_none()
    }

    /// Requests a changing file, with conditions unless `known` is empty. `path` is the name of its `PublicId`. The head of an index must
    /// arrive within 30 seconds, but the wait for a slot or a rate limit comes on top of that. Downloads of fixed files never delay it.
    pub fn changing_file<'a>(
        &'a self,
        path: &'a str,
        known: &'a Validators,
    ) -> BoxFuture<'a, Result<PlainAnswer, Fault>> {
        // A proxy can scan a new installer for minutes, as it does with a fixed file.
        let is_download = self.can_be_fixed(path) && *known == Validators::default();
        let resource = if is_download { Resource::File } else { Resource::Metadata };
        Box::pin(self.plain_file(resource, path, known.conditions()))
    }

    /// Requests a fixed file. `path` is the name of its `PublicId`.
    pub fn fixed_file<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<PlainAnswer, Fault>> {
        Box::pin(self.plain_file(Resource::File, path, HeaderMap::new()))
    }

    /// Asks for the size and date of a fixed file, which not every upstream reports.
    pub fn fixed_file_head<'a>(
        &'a self,
        path: &'a str,
    ) -> BoxFuture<'a, Result<Option<ProbeResponse>, Fault>> {
        Box::pin(async move { self.head(&as_requested(path)).await })
    }

    /// Only upstreams of rustup have a file in common. Of others, this requests the index, although many servers do not list their folders.
    pub(crate) async fn check_plain(&self) -> Result<Option<String>, Fault> {
        if self.file_kind() == Some(FileKind::Rustup) {
            let path = "dist/channel-rust-stable.toml.sha256";
            return self.check_file(path, "channel-rust-").await;
        }
        let index = self.shared.index.clone();
        let answer = self.get(Resource::Metadata, index, HeaderMap::new()).await?;
        match answer.response.status().as_u16() {
            401 => Err(answer.refused()),
            _ => Ok(None),
        }
    }

    async fn plain_file(
        &self,
        resource: Resource,
        path: &str,
        conditions: HeaderMap,
    ) -> Result<PlainAnswer, Fault> {
        let invalid = || Fault::Unusable("the path cannot be part of a URL".to_owned());
        let url = below(&self.shared.index, &as_requested(path)).ok_or_else(invalid)?;
        let is_conditional = !conditions.is_empty();
        let answer = self.get(resource, url, conditions).await?;

        let headers = answer.response.headers();
        let (validators, date_ms) = (Validators::of(headers), time_ms(headers, DATE));
        match (answer.response.status(), answer.meaning) {
            (StatusCode::OK, _) => Ok(PlainAnswer::File {
                transfer: self.transfer_file(answer, path)?,
                validators,
                date_ms,
            }),
            (StatusCode::NOT_MODIFIED, _) if is_conditional => {
                Ok(PlainAnswer::NotModified(validators))
            }
            (StatusCode::NOT_FOUND | StatusCode::GONE, _) => Ok(PlainAnswer::Missing),
            (_, StatusMeaning::Absent | StatusMeaning::ProbablyAbsent) => {
                Ok(PlainAnswer::ProbablyMissing)
            }
            _ => Err(answer.refused()),
        }
    }
}

/// S3 reads `+` as a space, so apt encodes it, too.
fn as_requested(path: &str) -> String {
    path.replace('+', "%2B")
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Format;

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream};

    const DAY: &str = "Wed, 01 Jan 2020 00:00:00 GMT";

    fn client(upstream: &TestUpstream) -> Upstream {
        let mut options = upstream.options();
        (options.format, options.index) = (Format::File, format!("{}/root", upstream.url()));
        Upstream::new(&options).unwrap()
    }

    #[tokio::test]
    async fn a_request_repeats_the_validators_of_the_last_answer() {
        let upstream = TestUpstream::start(|request| {
            let status = if request.contains("if-none-match") { 304 } else { 200 };
            let reply = Reply::new(status, "").header("etag", "\"7\"");
            reply.header("last-modified", DAY).header("date", DAY)
        })
        .await;
        let (client, none) = (client(&upstream), Validators::default());

        let first = client.changing_file("a+b%3Ac", &none).await.unwrap();
        let PlainAnswer::File { validators, date_ms, .. } = first else {
            panic!("the upstream has sent a file");
        };
        assert_eq!(date_ms, Some(1_577_836_800_000));
        let second = client.changing_file("a+b%3Ac", &validators).await.unwrap();
        assert!(matches!(second, PlainAnswer::NotModified(same) if same == validators));

        let request = &upstream.requests()[1];
        assert!(request.starts_with("GET /root/a%2Bb%3Ac "), "{request}");
        assert!(request.contains(&format!("if-modified-since: {DAY}")));
    }

    #[tokio::test]
    async fn only_404_and_410_prove_that_a_file_is_missing() {
        for (status, body, expected) in [
            (404, "", "missing"),
            (410, "", "missing"),
            (451, "", "probably"),
            (403, "<Error><Code>AccessDenied</Code></Error>", "probably"),
            (403, "blocked by the firewall", "unusable"),
            (401, "", "unusable"),
            (304, "", "unusable"),
            (206, "part", "unusable"),
        ] {
            let upstream = TestUpstream::start(move |_| Reply::new(status, body)).await;
            let outcome = match client(&upstream).fixed_file("a.deb").await {
                Ok(PlainAnswer::Missing) => "missing",
                Ok(PlainAnswer::ProbablyMissing) => "probably",
                Err(Fault::Unusable(_)) => "unusable",
                _ => "other",
            };
            assert_eq!(outcome, expected, "{status} {body}");
        }
    }

    #[tokio::test]
    async fn no_path_leads_out_of_the_index() {
        let upstream = TestUpstream::start(|_| Reply::new(200, "")).await;
        for path in ["../a", "%2E%2E/a", "a?b", "a#b", "a\\..\\..\\b"] {
            assert!(client(&upstream).fixed_file(path).await.is_err(), "{path}");
        }
        assert_eq!(upstream.requests().len(), 0);
    }

    #[tokio::test]
    async fn a_check_tolerates_servers_that_list_no_folders() {
        for (status, is_fine) in [(200, true), (403, true), (404, true), (401, false), (503, false)]
        {
            let upstream = TestUpstream::start(move |_| Reply::new(status, "")).await;
            assert_eq!(client(&upstream).check().await.is_ok(), is_fine, "{status}");
        }
    }
}
