//! Decides which paths of an upstream of plain files never get other content.

use cratekeeper_domain::format::plain::ENCODED_IN_PATHS;
use cratekeeper_domain::{Format, shown};
use percent_encoding::utf8_percent_encode;
use regex::RegexSet;
use url::Url;

use crate::options::{InvalidOption, Options};

/// For an upstream without `kind` and `changing`.
const DEFAULT_CHANGING: [&str; 2] = ["index.*", "**/latest*/**"];
/// In these branches of Alpine, a name can get other content (docker-alpine#555).
const ROLLING_BRANCHES: [&str; 2] = ["**/edge/**", "**/latest-stable/**"];
/// Installation guides name links such as `epel-release-latest-9.noarch.rpm`, which lead to each new version.
const LATEST_LINKS: [&str; 2] = ["*-latest*", "*_latest*"];

/// The layout of an upstream of plain files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    Apt,
    Apk,
    Rpm,
    Rustup,
}

/// A path can be fixed if it matches one of `fixed`, and none of `changing`.
pub(crate) struct FixedPaths {
    pub(super) kind: Option<FileKind>,
    /// Whether the operator has listed all changing paths.
    pub(super) is_explicit: bool,
    fixed: Globs,
    changing: Globs,
}

/// Patterns for paths. `**` stands for any number of parts, and `*` for any text in one part.
struct Globs(RegexSet);

impl FileKind {
    const ALL: [FileKind; 4] = [Self::Apt, Self::Apk, Self::Rpm, Self::Rustup];

    /// Returns the value of the key `kind`.
    pub fn as_str(self) -> &'static str {
        match self {
            FileKind::Apt => "apt",
            FileKind::Apk => "apk",
            FileKind::Rpm => "rpm",
            FileKind::Rustup => "rustup",
        }
    }

    fn parse(text: &str) -> Result<FileKind, InvalidOption> {
        let known = FileKind::ALL.into_iter().find(|it| it.as_str() == text);
        known.ok_or_else(|| {
            let (typed, kinds) = (shown(text), FileKind::ALL.map(FileKind::as_str));
            let problem = format!("invalid upstream kind {typed:?}: expected one of {kinds:?}");
            InvalidOption::new("kind", problem)
        })
    }
}

impl FixedPaths {
    /// Call this before the index is parsed, because a forgotten `format` also makes that invalid.
    pub(crate) fn check_keys(options: &Options) -> Result<(), InvalidOption> {
        let (has_kind, is_plain) = (options.kind.is_some(), options.format == Format::File);
        if has_kind && !is_plain {
            let problem = r#"only upstreams with the format "file" can have `kind`"#;
            return Err(InvalidOption::new("kind", problem));
        }
        if !options.changing.is_empty() && (has_kind || !is_plain) {
            let problem =
                r#"only upstreams with the format "file" and without `kind` can have `changing`"#;
            return Err(InvalidOption::new("changing", problem));
        }
        Ok(())
    }

    pub(crate) fn new(options: &Options, index: &Url) -> Result<FixedPaths, InvalidOption> {
        let kind = options.kind.as_deref().map(FileKind::parse).transpose()?;
        let own = Vec::from_iter(options.changing.iter().map(String::as_str));
        let (fixed, changing): (&[&str], &[&str]) = match kind {
            Some(FileKind::Apt) => (&["pool/**", "**/*.deb", "**/by-hash/**"], &LATEST_LINKS),
            Some(FileKind::Apk) => (&["**/*.apk"], &ROLLING_BRANCHES),
            Some(FileKind::Rpm) => (&["**/*.rpm"], &LATEST_LINKS),
            Some(FileKind::Rustup) => (&["dist/20*/**", "rustup/archive/**"], &[]),
            None if own.is_empty() => (&["**"], &DEFAULT_CHANGING),
            None => (&["**"], &own),
        };
        let mut paths = FixedPaths {
            kind,
            is_explicit: !own.is_empty(),
            fixed: Globs::parse(fixed)?,
            changing: Globs::parse(changing)?,
        };

        // The index itself can be in a changing folder, such as GitHub's `releases/latest/download/`. The operator's patterns begin below it.
        if own.is_empty() && paths.changing.is_match(index.path()) {
            paths.fixed = Globs(RegexSet::empty());
        }
        Ok(paths)
    }

    pub(super) fn contains(&self, path: &str) -> bool {
        self.fixed.is_match(path) && !self.changing.is_match(path)
    }
}

impl Globs {
    fn parse(patterns: &[&str]) -> Result<Globs, InvalidOption> {
        let expressions: Vec<String> =
            patterns.iter().copied().map(Globs::expression).collect::<Result<_, _>>()?;
        let set = RegexSet::new(expressions).map_err(|error| {
            InvalidOption::new("changing", format!("invalid patterns: {error}"))
        })?;
        Ok(Globs(set))
    }

    /// Returns the regular expression for a pattern. A pattern without a slash matches in every folder.
    fn expression(text: &str) -> Result<String, InvalidOption> {
        let is_part = |part: &str| {
            let has_stray_stars = part.contains("**") && part != "**";
            !(has_stray_stars || matches!(part, "" | "." | ".."))
        };
        if !text.split('/').all(is_part) || text.contains(['?', '[', '{', '\\', '%']) {
            let problem = format!(
                "invalid pattern {:?}: expected a path below the index with `*` and `**`, such as \"*.json\" or \"nightly/**\"",
                shown(text)
            );
            return Err(InvalidOption::new("changing", problem));
        }

        // Paths arrive in this spelling.
        let literal =
            |plain: &str| regex::escape(&utf8_percent_encode(plain, ENCODED_IN_PATHS).to_string());
        let folders = (!text.contains('/')).then_some("**");
        let parts = folders.into_iter().chain(text.split('/')).map(|part| match part {
            "**" => "(?:[^/]*/)*".to_owned(),
            _ => Vec::from_iter(part.split('*').map(literal)).join("[^/]*") + "/",
        });
        Ok(format!("^{}$", String::from_iter(parts)))
    }

    /// Each part ends with a slash, so that `a/**` also matches `a`.
    fn is_match(&self, path: &str) -> bool {
        self.0.is_match(&format!("{path}/"))
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn options(kind: Option<&str>, changing: &[&str]) -> Options {
        Options {
            format: Format::File,
            kind: kind.map(str::to_owned),
            changing: changing.iter().map(ToString::to_string).collect(),
            ..Options::for_crates("https://files.example.net/", "platform@example.com")
        }
    }

    fn paths(options: &Options) -> Result<FixedPaths, InvalidOption> {
        FixedPaths::check_keys(options)?;
        FixedPaths::new(options, &options.index_url()?)
    }

    #[track_caller]
    fn assert_sorts(options: &Options, fixed: &str, changing: &str) {
        let sorted = paths(options).unwrap();
        for path in fixed.split_whitespace() {
            assert!(sorted.contains(path), "{path} can change");
        }
        for path in changing.split_whitespace() {
            assert!(!sorted.contains(path), "{path} is fixed");
        }
    }

    #[test]
    fn a_kind_names_the_fixed_paths() {
        assert_sorts(
            &options(Some("apt"), &[]),
            "pool/main/a/a.dsc a.deb x/y/a_1%3A2.deb.deb dists/a/main/by-hash/SHA256/ab",
            "InRelease dists/a/Packages.xz x/pool/Packages a.deb.asc a.deb/Release",
        );
        assert_sorts(
            &options(Some("apt"), &[]),
            "pool/main/l/linux-latest/a.deb",
            "pool/main/z/z/z-release_latest+debian12_all.deb",
        );
        assert_sorts(
            &options(Some("apk"), &[]),
            "v3.20/main/x86_64/edge-1.apk",
            "v3.20/main/x86_64/APKINDEX.tar.gz edge/main/a.apk alpine/latest-stable/a.apk",
        );
        assert_sorts(
            &options(Some("rpm"), &[]),
            "a.rpm Packages/a/a.rpm",
            "repodata/repomd.xml epel-release-latest-9.noarch.rpm",
        );
        assert_sorts(
            &options(Some("rustup"), &[]),
            "dist/2026-01-01/rustc.tar.xz rustup/archive/1.28.0/a/rustup-init",
            "dist/channel-rust-stable.toml rustup/dist/a/rustup-init rustup/release-stable.toml",
        );
    }

    #[test]
    fn nothing_is_fixed_below_a_rolling_branch_of_alpine() {
        let mut edge = options(Some("apk"), &[]);
        edge.index += "alpine/edge";
        assert_sorts(&edge, "", "main/x86_64/a.apk");
    }

    #[test]
    fn nothing_is_fixed_below_an_index_in_a_latest_folder() {
        let in_latest = |changing: &[&str]| Options {
            index: "https://files.example.net/releases/latest/download/".to_owned(),
            ..options(None, changing)
        };
        assert_sorts(&in_latest(&[]), "", "tool.tar.gz");
        assert_sorts(&in_latest(&["releases/**", "*.json"]), "tool.tar.gz", "");
    }

    #[test]
    fn without_a_kind_only_the_patterns_can_change() {
        assert_sorts(
            &options(None, &[]),
            "v20.0.0/node.tar.xz reindex.json index.d/a",
            "index.json dist/index.tab latest/a dist/latest-v20.x/win/node.exe latest.yml",
        );
        assert_sorts(
            &options(None, &["nightly/**/*-a*z", "top/a b:*"]),
            "index.json x/nightly/b-az nightly/b-azy top/a",
            "nightly/b-az nightly/x/y/-a-azz top/a%20b%3A1",
        );
    }

    #[test]
    fn mistakes_in_the_keys_are_refused() {
        let refused = |options: Options| paths(&options).err().unwrap();
        assert_snapshot!(refused(options(Some("deb"), &[])), @r#"invalid upstream kind "deb": expected one of ["apt", "apk", "rpm", "rustup"]"#);
        assert_eq!(refused(options(Some("apt"), &["a"])).key, "changing");
        for pattern in ["", "/a", "a/", "../a", "a**", "a?", "*.{a,b}", "a%20b"] {
            assert_eq!(refused(options(None, &[pattern])).key, "changing");
        }
        let npm = |keys: Options| Options { format: Format::Npm, ..keys };
        assert_eq!(refused(npm(options(Some("apt"), &[]))).key, "kind");
        assert_eq!(refused(npm(options(None, &["a"]))).key, "changing");
    }
}
