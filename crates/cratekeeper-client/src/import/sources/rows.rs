//! What all sources return: their files, what else they know about packages, and what they have left out.

use std::collections::BTreeMap;
use std::fmt::Display;

use cratekeeper_domain::{Checksum, Day, Format, Mark, PackageId};
use cratekeeper_formats::public::{Algorithm, Integrity};
use url::Url;

#[derive(Debug, Default)]
pub(in crate::import) struct Listing {
    /// If two have the same file, the first one counts.
    pub(in crate::import) repositories: Vec<OldRepository>,
    pub(in crate::import) skipped: Vec<SkippedItem>,
    /// Values for `registry.old_addresses`, each only once.
    pub(in crate::import) old_addresses: Vec<String>,
}

#[derive(Debug, Default)]
pub(in crate::import) struct OldRepository {
    /// As in `--repository`. Empty if the registry has only one.
    pub(in crate::import) name: String,
    /// In no particular order. Checksum files and lists are not among them.
    pub(in crate::import) files: Vec<OldFile>,
    /// Only those about which more is known than their files.
    pub(in crate::import) packages: BTreeMap<PackageId, OldPackage>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::import) struct OldFile {
    pub(in crate::import) package: PackageId,
    /// As the old registry spells it. For a gem, with the platform. For a build of a Maven snapshot, that of its folder.
    pub(in crate::import) version: String,
    pub(in crate::import) name: String,
    pub(in crate::import) url: Url,
    pub(in crate::import) hashes: Hashes,
    pub(in crate::import) bytes: Option<u64>,
    pub(in crate::import) mark: Mark,
    /// The reason for a yank, or the text of npm's deprecation, which leaves the mark usable.
    pub(in crate::import) message: String,
    pub(in crate::import) published_ms: Option<u64>,
    pub(in crate::import) published_by: Option<String>,
    pub(in crate::import) used_on: Option<Day>,
    /// What the list of a Python package has for this file.
    pub(in crate::import) requires_python: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::import) struct OldPackage {
    /// npm's tags, each with its version.
    pub(in crate::import) tags: BTreeMap<String, String>,
    /// What npm's document has for each version. It is text, because parsed JSON needs several times the memory.
    pub(in crate::import) versions: BTreeMap<String, String>,
    /// Logins in the old registry.
    pub(in crate::import) owners: Vec<String>,
}

/// A repository, a package or a file that is not among the rows.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::import) struct SkippedItem {
    /// Text from the old registry, which can contain control characters.
    pub(in crate::import) what: String,
    /// If this or `file` is known, `what` is the package. For a plain file, it is the repository, and `file` the path.
    pub(in crate::import) version: Option<String>,
    pub(in crate::import) file: Option<String>,
    pub(in crate::import) why: String,
    /// It should have been listed, but could not be read. So the import is not complete.
    pub(in crate::import) is_failure: bool,
}

/// The hashes that the old registry names for a file, at most one of each algorithm. There can be none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::import) struct Hashes(Vec<Integrity>);

impl Listing {
    pub(super) fn add_address(&mut self, format: Format, url: &Url) {
        let address = format!("{}+{url}", format.as_str());
        if !self.old_addresses.contains(&address) {
            self.old_addresses.push(address);
        }
    }
}

impl OldFile {
    /// Returns a usable file about which nothing else is known.
    pub(in crate::import) fn new(package: PackageId, version: &str, name: &str, url: Url) -> Self {
        OldFile {
            package,
            version: version.to_owned(),
            name: name.to_owned(),
            url,
            hashes: Hashes::default(),
            bytes: None,
            mark: Mark::Usable,
            message: String::new(),
            published_ms: None,
            published_by: None,
            used_on: None,
            requires_python: None,
        }
    }
}

impl SkippedItem {
    /// For what an import never copies.
    pub(in crate::import) fn new(what: impl Display, why: impl Display) -> SkippedItem {
        SkippedItem {
            what: what.to_string(),
            version: None,
            file: None,
            why: why.to_string(),
            is_failure: false,
        }
    }

    pub(in crate::import) fn failure(what: impl Display, why: impl Display) -> SkippedItem {
        SkippedItem { is_failure: true, ..SkippedItem::new(what, why) }
    }
}

impl Hashes {
    /// Leaves out what is missing or invalid.
    pub(super) fn of_hex<'a>(
        all: impl IntoIterator<Item = (Algorithm, Option<&'a str>)>,
    ) -> Hashes {
        let mut hashes = Hashes::default();
        for (algorithm, digits) in all {
            hashes.add_hex(algorithm, digits.unwrap_or_default());
        }
        hashes
    }

    /// Ignores the hash if one of its algorithm is known.
    pub(in crate::import) fn add(&mut self, hash: Integrity) {
        if self.0.iter().all(|it| it.algorithm() != hash.algorithm()) {
            self.0.push(hash);
        }
    }

    /// Ignores text that is not such a hash in hexadecimal digits.
    pub(in crate::import) fn add_hex(&mut self, algorithm: Algorithm, digits: &str) {
        self.add_bytes(algorithm, hex::decode(digits).unwrap_or_default());
    }

    pub(super) fn add_bytes(&mut self, algorithm: Algorithm, hash: Vec<u8>) {
        let hash = match algorithm {
            Algorithm::Md5 => hash.try_into().map(Integrity::Md5),
            Algorithm::Sha1 => hash.try_into().map(Integrity::Sha1),
            Algorithm::Sha256 => hash.try_into().map(Integrity::Sha256),
            Algorithm::Sha512 => hash.try_into().map(Integrity::Sha512),
        };
        if let Ok(hash) = hash {
            self.add(hash);
        }
    }

    pub(in crate::import) fn all(&self) -> &[Integrity] {
        &self.0
    }

    pub(in crate::import) fn sha256(&self) -> Option<Checksum> {
        self.0.iter().find_map(|hash| match hash {
            Integrity::Sha256(hash) => Some(Checksum(*hash)),
            _ => None,
        })
    }
}
