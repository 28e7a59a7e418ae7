//! Compares each file that the old registry lists with the one here.

use cratekeeper_api::PackageFile;
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Mark, PackageId};
use serde::Serialize;

use super::content::receive;
use super::{Causes, Comparison, or_reason};
use crate::client::Api;
use crate::import::packages::problem::{Kind, Problem};
use crate::import::progress::each;
use crate::import::sources::{DownloadError, OldFile};

/// Numbers of files without a difference, by what was compared.
#[derive(Debug, Default, Clone, Copy, Serialize)]
pub(in crate::import::packages) struct ComparisonCounts {
    /// They were downloaded from both registries.
    by_content: usize,
    /// They have the checksums in the lists of the old registry.
    by_checksum: usize,
    /// The old registry lists no checksum, and they were not downloaded from there.
    by_name: usize,
}

enum Evidence {
    Content,
    Checksum,
    Name,
}

/// A file that both registries list.
struct Pair<'a> {
    id: &'a PackageId,
    /// As it is spelled here.
    version: &'a str,
    old: &'a OldFile,
    here: &'a PackageFile,
}

pub(super) async fn compare(
    comparison: &Comparison<'_>,
    causes: &Causes<'_>,
) -> anyhow::Result<(ComparisonCounts, Vec<Problem>)> {
    let (pairs, mut problems) = pair_up(comparison, causes);
    let examine = async |pair: Pair<'_>| {
        let found = pair.examine(comparison).await?;
        let problem = |reason| Problem::new(Kind::Changed, pair.id, reason);
        Ok(found.map_err(|why| problem(why).in_version(pair.version).in_file(&pair.here.name)))
    };
    let mut compared = ComparisonCounts::default();
    for result in each("comparing files", pairs, examine).await? {
        match result {
            Ok(Evidence::Content) => compared.by_content += 1,
            Ok(Evidence::Checksum) => compared.by_checksum += 1,
            Ok(Evidence::Name) => compared.by_name += 1,
            Err(problem) => problems.push(problem),
        }
    }
    Ok((compared, problems))
}

/// Also returns the files that are missing here without a known cause.
fn pair_up<'a>(comparison: &Comparison<'a>, causes: &Causes<'_>) -> (Vec<Pair<'a>>, Vec<Problem>) {
    let (mut pairs, mut missing) = (Vec::new(), Vec::new());
    for (id, package) in comparison.catalog {
        for listed in &package.versions {
            let version = listed.version.as_str();
            let ours = comparison.here.version(id, version);
            if ours.is_some_and(|it| it.state == Mark::Removed.as_str()) {
                // An import respects that, but a check must not pass: people may not know what pruning has removed.
                if comparison.is_thorough {
                    let reason = "it was removed only here. If no one needs it, delete it in the old registry";
                    missing.push(Problem::new(Kind::Differs, id, reason).in_version(version));
                }
                continue;
            }
            for (name, old) in &listed.files {
                match comparison.here.file(id, version, name) {
                    Some(here) => pairs.push(Pair {
                        id,
                        version: ours.map_or(version, |it| it.version.as_str()),
                        old,
                        here,
                    }),
                    None if causes.explains(id, version, name) => {}
                    None => {
                        let problem = Problem::new(Kind::Missing, id, "it is not here");
                        missing.push(problem.in_version(version).in_file(name));
                    }
                }
            }
        }
    }
    (pairs, missing)
}

impl Pair<'_> {
    /// Returns what shows that both are the same, or how they differ.
    async fn examine(
        &self,
        comparison: &Comparison<'_>,
    ) -> anyhow::Result<Result<Evidence, String>> {
        let (listed, is_thorough) = (&self.old.hashes, comparison.is_thorough);
        let sha256 = listed.sha256().map(|it| it.to_string());
        if let Some(difference) = self.difference(sha256.as_deref(), self.old.bytes) {
            return Ok(Err(difference));
        }
        // This registry records only SHA-256, so other hashes need the bytes.
        if (is_thorough || (sha256.is_none() && !listed.all().is_empty()))
            && let Some(difference) = self.difference_of_stored(comparison.api).await?
        {
            return Ok(Err(difference));
        }
        let of_list = match listed.all() {
            [] => Evidence::Name,
            _ => Evidence::Checksum,
        };
        if !is_thorough {
            return Ok(Ok(of_list));
        }
        Ok(match comparison.source.download(self.old).await {
            Ok(served) => self
                .difference(Some(&served.sha256.to_string()), Some(served.bytes))
                .map_or(Ok(Evidence::Content), Err),
            // It was lost after it had been copied, so no one will miss it.
            Err(DownloadError::Lost) => Ok(of_list),
            Err(DownloadError::Refused(why) | DownloadError::Unusable(why)) => {
                Err(format!("the old registry does not serve what is here: {why}"))
            }
            Err(DownloadError::Stop(error)) => return Err(error),
        })
    }

    fn difference(&self, sha256: Option<&str>, size: Option<u64>) -> Option<String> {
        let PackageFile { checksum, bytes, .. } = self.here;
        match (sha256, size) {
            (Some(theirs), _) if theirs != checksum => Some(format!(
                "its SHA-256 is {checksum} here, and {theirs} in the old registry; nothing was changed"
            )),
            (_, Some(theirs)) if theirs != *bytes => Some(format!(
                "it has {bytes} bytes here, and {theirs} in the old registry; nothing was changed"
            )),
            _ => None,
        }
    }

    /// Reads the file in the store of this registry. Unlike a download, that does not change its last use.
    async fn difference_of_stored(&self, api: &Api) -> anyhow::Result<Option<String>> {
        let (name, listed) = (&self.here.name, self.old.hashes.all());
        let read = async || {
            let answer = api
                .get(&["package", "file"])
                .query("id", self.id)
                .query("version", self.version)
                .query("name", name)
                .stream()
                .await?;
            receive(answer, name, listed).await
        };
        let content = match or_reason(api, read).await? {
            Ok(content) => content,
            Err(why) => return Ok(Some(format!("it cannot be read here: {why}"))),
        };
        if (&content.sha256, content.bytes) != (&self.here.checksum, self.here.bytes) {
            return Ok(Some("it is corrupt in the store of this registry".into()));
        }
        let other = listed.iter().find(|it| !content.matching.contains(it));
        Ok(other.map(|hash| {
            format!("the old registry lists {hash}, but the file here has other content; nothing was changed")
        }))
    }
}

impl ComparisonCounts {
    pub(in crate::import::packages) fn sum(self) -> usize {
        self.by_content + self.by_checksum + self.by_name
    }

    /// Says what was compared, such as `12 files by their content in both registries`.
    pub(in crate::import::packages) fn sentence(self) -> String {
        let parts = [
            (self.by_content, "by content, read from both registries"),
            (self.by_checksum, "by the checksums that the old registry lists"),
            (self.by_name, "only by name, because the old registry lists no checksum"),
        ];
        let found = parts.iter().filter(|(count, _)| *count > 0);
        let words = found.map(|(count, how)| format!("{} {how}", counted(*count, "file")));
        match words.collect::<Vec<_>>().join("; ") {
            nothing if nothing.is_empty() => "no files".to_owned(),
            sentence if self.by_content == 0 => format!("{sentence}. `--check` compares content"),
            sentence => sentence,
        }
    }
}
