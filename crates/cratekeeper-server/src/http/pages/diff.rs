//! What the pages with changes between two versions have in common, for own and mirrored crates.

use axum::response::Response;
use cratekeeper_domain::{Checksum, Login, Version};
use cratekeeper_pages::{
    BuildFacts, ChangedFile, ComparedVersion, DiffContent, DiffHead, DiffPage, VersionUrl,
};
use http::Uri;

use super::contents::{PackageDiff, compare_files, compare_packages};
use super::visit::Visit;
use crate::app::App;
use crate::http::error::{ApiError, see_other};
use crate::http::request::query::parameter;

/// Number of versions that can be chosen. The list of all versions leads to the other changes.
const VERSIONS_OFFERED_MAX: usize = 50;

/// What the end of an address names, such as `1.0.0...1.1.0/src/lib.rs`.
pub(super) struct Asked<'a> {
    pub(super) from: &'a str,
    pub(super) to: &'a str,
    /// Empty for all files.
    path: &'a str,
}

/// A page without its content.
pub(super) struct Comparison {
    pub(super) head: DiffHead,
    /// All versions that can be compared.
    pub(super) choice: Vec<Version>,
    /// What the form suggests if the versions in the address cannot be compared.
    pub(super) suggested: [Version; 2],
}

/// A version whose tarball is in the store.
pub(super) struct Comparable {
    pub(super) version: Version,
    pub(super) checksum: Checksum,
    pub(super) tarball_bytes: u64,
    pub(super) published_at_ms: Option<u64>,
    pub(super) published_by: Option<Login>,
    /// Where its files have pages.
    pub(super) code: Option<VersionUrl>,
}

enum Compared {
    Packages(Box<PackageDiff>),
    File(ChangedFile),
    /// There is only one version.
    Same,
}

/// Leads from the form to the page with the changes.
pub(super) async fn choose(visit: Visit, uri: Uri) -> Response {
    let chosen = |key| Version::parse(&parameter(uri.query(), key)?).ok();
    let here = uri.path();
    let answer = match chosen("from").zip(chosen("to")) {
        Some((from, to)) => see_other(&format!("{here}/{from}...{to}")),
        // Someone has shortened the address.
        None => see_other(here.strip_suffix("/diff").unwrap_or("/")),
    };
    answer.unwrap_or_else(|error| visit.answer(Err(error)))
}

/// Returns the version before another one, so that people see what an update brings. `versions` also says which ones are yanked.
pub(super) fn previous<'a>(
    versions: impl Iterator<Item = (&'a Version, bool)>,
    version: &Version,
) -> Option<Version> {
    let is_release = |version: &Version| version.semver().pre.is_empty();
    let earlier = versions
        .filter(|(other, _)| *other < version && (is_release(other) || !is_release(version)));
    let previous = earlier.max_by_key(|(other, is_yanked)| (!is_yanked, *other));
    previous.map(|(other, _)| other.clone())
}

impl Asked<'_> {
    pub(super) fn parse(text: &str) -> Asked<'_> {
        let (versions, path) = text.split_once('/').unwrap_or((text, ""));
        let (from, to) = versions.split_once("...").unwrap_or((versions, versions));
        Asked { from, to, path }
    }
}

impl Comparison {
    /// Sends the page. If the versions cannot be compared, it says why, and offers others.
    pub(super) async fn answer(
        self,
        visit: &Visit,
        asked: &Asked<'_>,
        uri: &Uri,
        versions: Result<[Comparable; 2], ApiError>,
    ) -> Response {
        let compared = match versions {
            Ok(versions) => compare(&visit.app, &versions, asked.path)
                .await
                .map(|compared| (versions, compared)),
            Err(error) => Err(error),
        };
        let render = |page: DiffPage<'_>| page.render(&visit.frame());
        let ([before, after], compared) = match compared {
            Ok(compared) => compared,
            Err(error) => {
                let suggested = self.suggested.clone();
                return visit.refuse(error, |why| {
                    render(self.page(suggested, DiffContent::Refusal(why)))
                });
            }
        };
        let versions = [before.version.clone(), after.version.clone()];
        let page = match &compared {
            Compared::Packages(diff) => {
                let [old, new] = diff.facts.clone();
                let after_file = parameter(uri.query(), "after");
                let content = DiffContent::Overview {
                    before: Box::new(before.with(old)),
                    after: Box::new(after.with(new)),
                    files: &diff.files,
                    skipped: after_file.and_then(|it| it.parse().ok()).unwrap_or(0),
                };
                self.page(versions, content)
            }
            Compared::File(file) => {
                let code = before.code.zip(after.code);
                let code = code.map(|(before, after)| [before, after]);
                self.page(versions, DiffContent::File { file, code })
            }
            Compared::Same => {
                let why = match self.choice.len() {
                    0 | 1 => "there is no other version to compare",
                    _ => "choose two different versions",
                };
                self.page(versions, DiffContent::Refusal(why))
            }
        };
        visit.answer(Ok(render(page)))
    }

    fn page(self, [from, to]: [Version; 2], content: DiffContent<'_>) -> DiffPage<'_> {
        let mut choice = self.choice;
        choice.sort_by(|one, other| other.cmp(one));
        choice.truncate(VERSIONS_OFFERED_MAX);
        choice.extend([from.clone(), to.clone()]);
        choice.sort_by(|one, other| other.cmp(one));
        choice.dedup();
        DiffPage {
            head: self.head,
            from,
            to,
            choice,
            content,
        }
    }
}

async fn compare(app: &App, versions: &[Comparable; 2], path: &str) -> Result<Compared, ApiError> {
    let [before, after] = versions;
    let checksums = [before.checksum, after.checksum];
    Ok(if before.version == after.version {
        Compared::Same
    } else if path.is_empty() {
        Compared::Packages(Box::new(compare_packages(app, checksums).await?))
    } else {
        Compared::File(compare_files(app, checksums, path).await?)
    })
}

impl Comparable {
    fn with(self, facts: BuildFacts) -> ComparedVersion {
        ComparedVersion {
            version: self.version,
            published_at_ms: self.published_at_ms,
            published_by: self.published_by,
            tarball_bytes: self.tarball_bytes,
            facts,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_names_two_versions_and_perhaps_a_file() {
        for (text, parts) in [
            ("1.0.0...1.1.0", ("1.0.0", "1.1.0", "")),
            (
                "1.0.0-a.1...1.1.0+x/a/b.rs",
                ("1.0.0-a.1", "1.1.0+x", "a/b.rs"),
            ),
            ("1.0.0", ("1.0.0", "1.0.0", "")),
            ("1.0.0...", ("1.0.0", "", "")),
        ] {
            let asked = Asked::parse(text);
            assert_eq!((asked.from, asked.to, asked.path), parts);
        }
    }

    #[test]
    fn the_version_before_is_one_that_people_have_used() {
        let version = |text| Version::parse(text).expect(text);
        let versions = [
            ("0.9.0", false),
            ("1.0.0", false),
            ("1.0.1", true),
            ("1.1.0-rc.1", false),
            ("1.1.0", false),
            ("1.1.1", false),
        ];
        let versions = versions.map(|(text, is_yanked)| (version(text), is_yanked));
        for (of, expected) in [
            ("1.1.1", Some("1.1.0")),
            ("1.1.0", Some("1.0.0")),
            ("1.1.0-rc.2", Some("1.1.0-rc.1")),
            ("1.0.0", Some("0.9.0")),
            ("0.9.0", None),
        ] {
            let all = versions
                .iter()
                .map(|(version, is_yanked)| (version, *is_yanked));
            let found = previous(all, &version(of)).map(|it| it.to_string());
            assert_eq!(found.as_deref(), expected, "{of}");
        }
        // If nothing else is left, a yanked one is better than none.
        let only = version("1.0.0");
        let found = previous([(&only, true)].into_iter(), &version("1.0.1"));
        assert_eq!(found, Some(only));
    }
}
