//! Commits without a tag. People upload a branch as `git archive` writes it, and it gets the version that `go` would give to its newest commit.

use std::io::{Read, Seek, SeekFrom};

use cratekeeper_domain::Rejection;
use cratekeeper_domain::format::go::version::{major_of, parse};
use cratekeeper_domain::rejection::invalid;

use super::lists::{newest_tag, with_commit};
use crate::archive::{corrupt, unpacked_bytes_max, zip};
use crate::package::PackageListing;

/// Number of characters of a commit's ID in a version.
pub(super) const SHORT_ID: usize = 12;
/// `go` gives them another meaning.
const QUERIES: [&str; 4] = ["latest", "none", "patch", "upgrade"];

/// Returns whether this can be the name of a branch.
pub fn is_branch(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.chars().all(is_plain)
        && !QUERIES.contains(&text)
        && !resembles_version(text)
}

/// Returns whether someone means a version, even if it is misspelled. `1.2` and `V1.2.0` are such texts, but `17-fix-login` and `1.x` are not.
fn resembles_version(text: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let number = text.strip_prefix(['v', 'V']).unwrap_or(text);
    let rest = number.trim_start_matches(is_digit);
    let minor = rest.strip_prefix('.');
    rest.is_empty() || minor.is_some_and(|minor| minor.starts_with(is_digit))
}

/// Returns the version of the commit in an archive. A commit that was published before keeps its version, because `go` rejects a second one for a
/// commit with a tag. All others follow the highest version with a tag.
pub fn version_of_commit(
    module: &PackageListing<'_>,
    mut archive: impl Read + Seek,
) -> Result<String, Rejection> {
    let bytes = archive.seek(SeekFrom::End(0)).map_err(|it| corrupt(&it))?;
    let archive = zip::open(archive, unpacked_bytes_max(bytes))?;
    let (Some(id), Some(time)) = (id_in(&archive.comment), archive.time) else {
        return invalid(
            "the archive does not say which commit it contains; create it with `git archive --format zip BRANCH`, and publish a tag under its version",
        );
    };
    if let Some(known) = with_commit(module, &id) {
        return Ok(known);
    }
    let base = match newest_tag(module.package).and_then(parse) {
        Some(newest) if newest.pre.is_empty() => {
            let patch = newest.patch.saturating_add(1);
            format!("v{}.{}.{patch}-0.", newest.major, newest.minor)
        }
        Some(newest) => format!("v{newest}.0."),
        None => format!("v{}.0.0-", major_of(module.id.name())),
    };
    Ok(format!("{base}{time}-{}", &id[..SHORT_ID]))
}

/// Returns the ID of a commit, which is the comment of its archive.
pub(super) fn id_in(comment: &[u8]) -> Option<String> {
    let id = std::str::from_utf8(comment).ok()?.trim();
    let is_id = matches!(id.len(), 40 | 64) && id.bytes().all(|c| c.is_ascii_hexdigit());
    is_id.then(|| id.to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::io::Cursor;

    use cratekeeper_domain::{Format, Mark, PackageId};
    use insta::assert_snapshot;
    use rawzip::ZipArchiveWriter;
    use rawzip::time::UtcDateTime;

    use super::super::lists::tests::package;
    use super::*;

    const ID: &str = "7e28318c04655bbedd2e7ed13f4f7a84cbf6c6cc";

    fn archive(comment: &str) -> Cursor<Vec<u8>> {
        let mut archive = ZipArchiveWriter::new(Vec::new());
        let time = UtcDateTime::from_unix(1_797_934_500);
        archive.new_dir("a/").last_modified(time).create().unwrap();
        archive.set_comment(comment.as_bytes().to_vec());
        Cursor::new(archive.finish().unwrap())
    }

    /// The module has one version, or none.
    fn version_in(module: &str, known: Option<&str>, comment: &str) -> Result<String, Rejection> {
        let versions = Vec::from_iter(known.map(|version| (version, Mark::Usable)));
        let listed = PackageListing {
            id: &PackageId::new(Format::Go, module).unwrap(),
            package: &package(&versions),
            facts: &BTreeMap::new(),
            url: "",
        };
        version_of_commit(&listed, archive(comment))
    }

    #[test]
    fn a_commit_follows_the_newest_tag() {
        let version = |module, newest| version_in(module, newest, ID).unwrap();
        let kit = "example.com/kit";
        assert_snapshot!(version(kit, None), @"v0.0.0-20261222101500-7e28318c0465");
        assert_snapshot!(version("example.com/kit/v2", None), @"v2.0.0-20261222101500-7e28318c0465");
        assert_snapshot!(version(kit, Some("v1.2.3")), @"v1.2.4-0.20261222101500-7e28318c0465");
        assert_snapshot!(version(kit, Some("v1.3.0-rc.1")), @"v1.3.0-rc.1.0.20261222101500-7e28318c0465");
        let earlier = "v1.0.1-0.20261222101500-7e28318c0465";
        assert_eq!(version(kit, Some(earlier)), earlier);
        let refused = version_in(kit, None, "").unwrap_err();
        assert_snapshot!(refused, @"the archive does not say which commit it contains; create it with `git archive --format zip BRANCH`, and publish a tag under its version");
    }

    #[test]
    fn branches_differ_from_versions() {
        for branch in ["main", "release-1.2", "vnext", "Fix_1", "17-fix", "v2-dev", "1.x"] {
            assert!(is_branch(branch), "{branch}");
        }
        for other in
            ["", "v", "v1", "1.0", "v1.2", "V1.2.0", "1.2.0rc1", "-", "latest", "feature/x", "a b"]
        {
            assert!(!is_branch(other), "{other}");
        }
    }
}
