//! Advisories: reports of malware, vulnerabilities and other problems of crates, in the format of the RustSec database. A file is
//! Markdown, and begins with a block of TOML.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Read};

use flate2::bufread::MultiGzDecoder;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::krate::{Requirement, Version};
use crate::limits::{
    ADVISORY_ALIASES_MAX, ADVISORY_ARCHIVE_BYTES_MAX, ADVISORY_BYTES_MAX, ADVISORY_FILE_BYTES_MAX,
    ADVISORY_ID_CHARS_MAX,
};
use crate::mirror::public_advisory::{Severity, of_vector, seconds};
use crate::name::{CanonicalName, CrateName};
use crate::rejection::{Rejection, invalid, shown};
use crate::text_file::decode_lossy;

/// The part of an advisory that rules and audits need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advisory {
    /// Such as `RUSTSEC-2026-0260`.
    pub id: String,
    pub package: CanonicalName,
    pub kind: AdvisoryKind,
    /// Versions with a fix.
    pub patched: Vec<Requirement>,
    /// Versions that never had the problem.
    pub unaffected: Vec<Requirement>,
    pub severity: Option<Severity>,
    /// Date of the report, in seconds since 1970. 0 if it is unknown.
    pub reported_s: u64,
    /// IDs of the same problem in other databases, such as `CVE-2021-25900`.
    pub aliases: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AdvisoryKind {
    Malicious,
    Vulnerable,
    Unsound,
    Unmaintained,
    Notice,
}

impl AdvisoryKind {
    pub const ALL: [AdvisoryKind; 5] = [
        AdvisoryKind::Malicious,
        AdvisoryKind::Vulnerable,
        AdvisoryKind::Unsound,
        AdvisoryKind::Unmaintained,
        AdvisoryKind::Notice,
    ];

    /// `malicious`, `vulnerable`, `unsound`, `unmaintained`, `notice`.
    pub fn as_str(self) -> &'static str {
        match self {
            AdvisoryKind::Malicious => "malicious",
            AdvisoryKind::Vulnerable => "vulnerable",
            AdvisoryKind::Unsound => "unsound",
            AdvisoryKind::Unmaintained => "unmaintained",
            AdvisoryKind::Notice => "notice",
        }
    }

    /// Parses RustSec's field `informational`.
    pub(super) fn of_note(word: &str) -> AdvisoryKind {
        match word {
            "unsound" => AdvisoryKind::Unsound,
            "unmaintained" => AdvisoryKind::Unmaintained,
            _ => AdvisoryKind::Notice,
        }
    }
}

/// The advisories that a rule is about: all of a kind, or a single one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdvisoryPattern {
    Kind(AdvisoryKind),
    Id(String),
}

impl AdvisoryPattern {
    pub fn parse(text: &str) -> Result<AdvisoryPattern, Rejection> {
        let mut kinds = AdvisoryKind::ALL.into_iter();
        if let Some(kind) = kinds.find(|kind| kind.as_str() == text) {
            return Ok(AdvisoryPattern::Kind(kind));
        }
        if is_id(text) {
            return Ok(AdvisoryPattern::Id(text.to_owned()));
        }
        invalid(format!(
            "invalid advisory `{}`: expected malicious, vulnerable, unsound, unmaintained, notice, or an ID such as RUSTSEC-2026-0260",
            shown(text),
        ))
    }
}

impl std::fmt::Display for AdvisoryPattern {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            AdvisoryPattern::Kind(kind) => kind.as_str(),
            AdvisoryPattern::Id(id) => id,
        })
    }
}

/// IDs start with a capital letter, so they differ from all kinds.
pub(super) fn is_id(text: &str) -> bool {
    let allowed = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
    text.len() <= ADVISORY_ID_CHARS_MAX
        && text.starts_with(|first: char| first.is_ascii_uppercase())
        && text.chars().all(allowed)
}

/// The fields of the TOML block that rules need.
#[derive(Deserialize)]
struct FrontMatter {
    advisory: Head,
    versions: Versions,
}

#[derive(Deserialize)]
struct Head {
    id: String,
    package: String,
    #[serde(default)]
    categories: Vec<String>,
    informational: Option<String>,
    /// An unexpected type in these three must not hide the advisory.
    cvss: Option<toml::Value>,
    date: Option<toml::Value>,
    aliases: Option<toml::Value>,
    /// crates.io has removed the crate. Some advisories about malware have no other mark.
    #[serde(default, rename = "expect-deleted")]
    expect_deleted: bool,
    withdrawn: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct Versions {
    patched: Vec<String>,
    #[serde(default)]
    unaffected: Vec<String>,
}

impl Advisory {
    /// Parses a file. Returns `None` if the advisory was withdrawn.
    pub fn parse(file: &str) -> Result<Option<Advisory>, Rejection> {
        let Some(toml) = front_matter(file) else {
            return invalid("the file does not begin with a block of TOML");
        };
        let FrontMatter { advisory, versions } = match toml::from_str(toml) {
            Ok(parsed) => parsed,
            Err(error) => return invalid(shown(error.message())),
        };
        if advisory.withdrawn.is_some() {
            return Ok(None);
        }
        if !is_id(&advisory.id) {
            return invalid(format!("invalid ID `{}`", shown(&advisory.id)));
        }
        let texts = versions.patched.iter().chain(&versions.unaffected);
        if texts.map(String::len).sum::<usize>() > ADVISORY_BYTES_MAX {
            return invalid(format!(
                "the version requirements have more than {ADVISORY_BYTES_MAX} bytes"
            ));
        }
        let parse = |texts: &[String]| -> Result<Vec<Requirement>, Rejection> {
            texts.iter().map(|text| Requirement::parse(text)).collect()
        };
        let [cvss, date] = [&advisory.cvss, &advisory.date].map(|it| it.as_ref()?.as_str());
        Ok(Some(Advisory {
            package: CrateName::parse(&advisory.package)?.canonical(),
            kind: advisory.kind(),
            aliases: advisory.aliases(),
            id: advisory.id,
            patched: parse(&versions.patched)?,
            unaffected: parse(&versions.unaffected)?,
            severity: cvss.and_then(of_vector),
            reported_s: date.and_then(|day| seconds(&format!("{day}T00:00:00Z"))).unwrap_or(0),
        }))
    }

    /// A version has the problem unless the advisory names it. So this includes all later versions if there is no fix yet.
    pub fn affects(&self, version: &Version) -> bool {
        let mut safe = self.patched.iter().chain(&self.unaffected);
        !safe.any(|requirement| requirement.matches(version))
    }

    /// Returns whether this is the first version with a fix. Later ones do not count: most of them have nothing to do with the problem.
    pub(crate) fn is_fixed_by(&self, version: &Version) -> bool {
        let mut patched = self.patched.iter();
        patched.any(|requirement| requirement.starts_at(version))
    }

    /// Returns the advisory as releases before 0.7.0 have recorded it.
    #[must_use]
    pub fn without_aliases(&self) -> Advisory {
        Advisory { aliases: Vec::new(), ..self.clone() }
    }
}

impl Head {
    fn aliases(&self) -> Vec<String> {
        let listed = self.aliases.iter().filter_map(toml::Value::as_array).flatten();
        let valid = listed.filter_map(toml::Value::as_str).filter(|id| is_id(id) && *id != self.id);
        valid.take(ADVISORY_ALIASES_MAX).map(str::to_owned).collect()
    }

    fn kind(&self) -> AdvisoryKind {
        if self.categories.iter().any(|name| name == "malicious") {
            return AdvisoryKind::Malicious;
        }
        match self.informational.as_deref().map(AdvisoryKind::of_note) {
            None | Some(AdvisoryKind::Notice) if self.expect_deleted => AdvisoryKind::Malicious,
            note => note.unwrap_or(AdvisoryKind::Vulnerable),
        }
    }
}

/// Returns the block of TOML at the beginning of a file.
fn front_matter(file: &str) -> Option<&str> {
    let (toml, _) = file.trim_start().strip_prefix("```toml")?.split_once("\n```")?;
    Some(toml.trim_end())
}

/// All advisories of a source, such as a copy of the RustSec database.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AdvisoryList {
    found: BTreeMap<String, Advisory>,
    withdrawn: BTreeSet<String>,
    /// IDs of invalid files, with the reason. What is recorded about them stays.
    pub invalid: BTreeMap<String, String>,
}

/// How a source differs from what is recorded.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AdvisoryChanges {
    /// New and changed advisories.
    pub changed: Vec<Advisory>,
    /// IDs of advisories that were withdrawn.
    pub withdrawn: BTreeSet<String>,
    /// IDs of recorded advisories that have no file. Perhaps someone is just copying the files.
    pub missing: BTreeSet<String>,
}

impl AdvisoryList {
    /// Returns the ID in the path of an advisory about a crate, such as `crates/foo/RUSTSEC-2026-0001.md`. The database also has other
    /// files, and advisories about Rust itself.
    pub fn id_at(path: &str) -> Option<&str> {
        let mut parts = path.rsplit('/');
        let id = parts.next()?.strip_suffix(".md")?;
        let _package = parts.next()?;
        (parts.next()? == "crates").then_some(id)
    }

    /// Adds the file of the advisory `id`.
    pub fn add(&mut self, id: &str, file: &[u8]) {
        match Advisory::parse(&decode_lossy(file)) {
            Ok(Some(advisory)) => {
                self.found.insert(advisory.id.clone(), advisory);
            }
            Ok(None) => {
                self.withdrawn.insert(id.to_owned());
            }
            Err(rejection) => {
                self.invalid.insert(shown(id), rejection.sentence);
            }
        }
    }

    /// Adds all advisories of a tar archive, which can be compressed with gzip.
    pub fn add_archive(&mut self, mut archive: impl BufRead) -> io::Result<()> {
        let is_gzip = archive.fill_buf()?.starts_with(&[0x1f, 0x8b]);
        if is_gzip { self.add_tar(MultiGzDecoder::new(archive)) } else { self.add_tar(archive) }
    }

    fn add_tar(&mut self, tar: impl Read) -> io::Result<()> {
        let mut archive = tar::Archive::new(tar.take(ADVISORY_ARCHIVE_BYTES_MAX));
        for entry in archive.entries()? {
            let entry = entry?;
            let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            if let Some(id) = AdvisoryList::id_at(&path) {
                let mut file = Vec::new();
                let mut entry = entry.take(ADVISORY_FILE_BYTES_MAX);
                entry.read_to_end(&mut file)?;
                self.add(id, &file);
            }
        }
        match archive.into_inner().limit() {
            0 => Err(io::Error::other("the archive is too large")),
            _ => Ok(()),
        }
    }

    /// Returns the number of files.
    pub fn len(&self) -> usize {
        self.found.len() + self.withdrawn.len() + self.invalid.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn changes(&self, recorded: &BTreeMap<String, Advisory>) -> AdvisoryChanges {
        let found = self.found.iter();
        let changed = found.filter(|(id, advisory)| recorded.get(*id) != Some(*advisory));
        let mut changes = AdvisoryChanges {
            changed: changed.map(|(_, advisory)| advisory.clone()).collect(),
            ..AdvisoryChanges::default()
        };
        for id in recorded.keys() {
            if self.withdrawn.contains(id) {
                changes.withdrawn.insert(id.clone());
            } else if !self.found.contains_key(id) && !self.invalid.contains_key(id) {
                changes.missing.insert(id.clone());
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{archive, entry, gzip, version};

    const ARRAYREF: &str = r#"```toml
[advisory]
id = "RUSTSEC-2026-0260"
package = "arrayref"
date = "2026-08-20"
categories = ["malicious"]

[versions]
unaffected = ["<= 0.3.9"]
patched = []
```

# A malicious dependency
"#;

    fn parsed(file: &str) -> Advisory {
        Advisory::parse(file).unwrap().unwrap()
    }

    #[test]
    fn an_advisory_without_a_fix_affects_all_later_versions() {
        let advisory = parsed(ARRAYREF);
        assert_eq!(advisory.kind, AdvisoryKind::Malicious);
        let affects = |text| advisory.affects(&version(text));
        assert!(affects("0.3.10") && affects("0.4.0") && affects("0.4.0-rc.1"));
        assert!(!affects("0.3.9") && !affects("0.3.9-rc.1"));
    }

    #[test]
    fn only_the_first_fixed_version_is_a_fix() {
        let fixed = ARRAYREF.replace("patched = []", r#"patched = [">= 0.3.11", "^0.2.5"]"#);
        let advisory = parsed(&fixed);
        let fixes = |text| advisory.is_fixed_by(&version(text));
        assert!(fixes("0.3.11") && fixes("0.2.5"));
        assert!(!fixes("0.3.12") && !fixes("0.3.10"));
    }

    #[test]
    fn kinds_follow_from_categories_and_the_informational_field() {
        for (line, kind) in [
            (r#"categories = ["memory-corruption"]"#, "vulnerable"),
            (r#"informational = "unsound""#, "unsound"),
            (r#"informational = "unmaintained""#, "unmaintained"),
            (r#"informational = "notice""#, "notice"),
            // RUSTSEC-2026-0261 has no category.
            ("expect-deleted = true", "malicious"),
            ("expect-deleted = true\ncategories = [\"code-execution\"]", "malicious"),
            // RUSTSEC-2021-0082 is about a crate that its author has deleted.
            ("expect-deleted = true\ninformational = \"unsound\"", "unsound"),
        ] {
            let file = ARRAYREF.replace(r#"categories = ["malicious"]"#, line);
            assert_eq!(parsed(&file).kind.as_str(), kind);
        }
    }

    #[test]
    fn invalid_aliases_hide_no_advisory() {
        let aliases = |line: &str| {
            parsed(&ARRAYREF.replace("[versions]", &format!("{line}\n[versions]"))).aliases
        };
        assert_eq!(aliases("aliases = ['CVE-1', 7, '<b>', 'GHSA-a']"), ["CVE-1", "GHSA-a"]);
        assert!(aliases("aliases = 7\nrelated = ['CVE-2']").is_empty());
        let many = format!("aliases = [{}]", "'CVE-1',".repeat(100));
        assert_eq!(aliases(&many).len(), ADVISORY_ALIASES_MAX);
    }

    #[test]
    fn files_with_other_line_breaks_and_a_byte_order_mark_are_read() {
        let file = format!("\u{feff}{}", ARRAYREF.replace('\n', "\r\n"));
        let (mut list, expected) = (AdvisoryList::default(), parsed(ARRAYREF));
        list.add(&expected.id, file.as_bytes());
        assert_eq!(list.found.get(&expected.id), Some(&expected));
    }

    #[test]
    fn the_error_for_an_invalid_file_names_its_reason() {
        let refused = |file: &str| Advisory::parse(file).unwrap_err();
        assert_snapshot!(refused("# Title"), @"the file does not begin with a block of TOML");
        assert_snapshot!(refused(&ARRAYREF.replace("<= 0.3.9", "old")), @"invalid version requirement `old`: unexpected character 'o' while parsing major version number; expected something like `=1.2.3` or `>=1.2, <2`");
        assert_snapshot!(refused(&ARRAYREF.replace("RUSTSEC-", "rustsec ")), @"invalid ID `rustsec 2026-0260`");
        assert_snapshot!(refused(&ARRAYREF.replace("<= 0.3.9", &"1".repeat(5000))), @"the version requirements have more than 4096 bytes");
    }

    #[test]
    fn a_pattern_is_a_kind_or_an_id() {
        for text in ["malicious", "unsound", "RUSTSEC-2026-0260"] {
            assert_eq!(AdvisoryPattern::parse(text).unwrap().to_string(), text);
        }
        assert_snapshot!(AdvisoryPattern::parse("malware").unwrap_err(), @"invalid advisory `malware`: expected malicious, vulnerable, unsound, unmaintained, notice, or an ID such as RUSTSEC-2026-0260");
    }

    #[test]
    fn invalid_and_missing_files_change_nothing_at_first() {
        let add = |list: &mut AdvisoryList, id: &str, file: &str| list.add(id, file.as_bytes());
        let file = |id: &str| ARRAYREF.replace("RUSTSEC-2026-0260", id);
        let mut list = AdvisoryList::default();
        for id in ["A-1", "A-2", "A-3", "A-4"] {
            add(&mut list, id, &file(id));
        }
        let recorded = list.found.clone();
        assert_eq!(list.changes(&BTreeMap::new()).changed.len(), 4);
        assert_eq!(list.changes(&recorded), AdvisoryChanges::default());

        let mut list = AdvisoryList::default();
        add(&mut list, "A-1", &file("A-1").replace("0.3.9", "0.3.8"));
        let withdrawn = "withdrawn = \"2026-09-01\"\n[versions]";
        add(&mut list, "A-2", &file("A-2").replace("[versions]", withdrawn));
        add(&mut list, "A-3", "");
        let changes = list.changes(&recorded);
        let changed: Vec<&str> = changes.changed.iter().map(|it| it.id.as_str()).collect();
        assert_eq!(changed, ["A-1"]);
        assert_eq!(changes.withdrawn, BTreeSet::from(["A-2".to_owned()]));
        assert_eq!(changes.missing, BTreeSet::from(["A-4".to_owned()]));
    }

    #[test]
    fn archives_are_read_with_and_without_compression() {
        let advisory = entry(b'0', "db-main/crates/arrayref/A-1.md", ARRAYREF.as_bytes());
        let page = entry(b'0', "db-main/README.md", b"# Title");
        let tar = archive(&[page, advisory]);
        for bytes in [tar.clone(), gzip(&tar)] {
            let mut list = AdvisoryList::default();
            list.add_archive(bytes.as_slice()).unwrap();
            let ids: Vec<&String> = list.found.keys().collect();
            assert_eq!(ids, ["RUSTSEC-2026-0260"]);
        }
        let half = gzip(&tar);
        let half = &half[..half.len() / 2];
        assert!(AdvisoryList::default().add_archive(half).is_err());
    }

    #[test]
    fn only_advisories_about_crates_are_read() {
        let id = AdvisoryList::id_at;
        assert_eq!(id("crates/foo/RUSTSEC-2026-0001.md"), Some("RUSTSEC-2026-0001"));
        assert_eq!(id("advisory-db-main/crates/foo/A-1.md"), Some("A-1"));
        for path in ["rust/std/CVE-2015-20001.md", "README.md", "crates/foo/A-1.toml"] {
            assert_eq!(id(path), None, "{path}");
        }
    }
}
