//! What the facts and files of one version state about other packages. It depends on nothing else, so it never changes.

use std::collections::BTreeSet;
use std::io::{Read, Seek};

use cratekeeper_domain::limits::POM_BYTES_MAX;
use cratekeeper_domain::{Checksum, Format, PackageFile, PackageVersion, decode_lossy, shown};
use serde::{Deserialize, Serialize};

use crate::{go, maven, needs, npm, pypi};

/// A requirement that no format understands, so that it keeps all versions.
pub(crate) const UNCLEAR: &str = "?";
/// Maximum number of statements of a version. The largest BOMs have about 4,000.
const STATEMENTS_MAX: usize = 10_000;
/// No name or requirement that clients understand is longer.
const TEXT_BYTES_MAX: usize = 256;
/// Maximum size of a file that is opened. Several of them are on the disk at the same time.
const FILE_BYTES_MAX: u64 = 128 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) enum Role {
    /// A package, and the requirement on its version.
    Dependency,
    /// The same for what only Maven has.
    Managed,
    Import,
    Parent,
    /// A property of a POM, and its value.
    Property,
    /// A word in a file that cannot be parsed. It may be the name of a package.
    Word,
    /// The hash of something that limits who can use the version, such as its platform.
    Variant,
    /// Why the other statements may be incomplete.
    Doubt,
}

/// A role, a name and a text.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Statement(pub Role, pub String, pub String);

#[derive(Debug, Default)]
pub struct Statements(pub(super) BTreeSet<Statement>);

impl Statements {
    /// Returns whether [`Statements::begin`] looks at the facts in this format. Those of Go and Maven are never complete.
    pub fn use_facts(format: Format) -> bool {
        !format.facts().requires_one_version
    }

    /// Returns what the facts about the uploads of a version state, and the files that must be passed to [`Statements::read`].
    pub fn begin<'a>(
        format: Format,
        version: &str,
        known: &'a PackageVersion,
        facts: &[&[u8]],
    ) -> (Statements, Vec<&'a PackageFile>) {
        let mut statements = Statements::default();
        let mut files = needs::requirements(format, version, known, facts, &mut statements);

        // The builds of a snapshot usually have the same POM, and all wheels the same metadata.
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert(file.checksum.0));
        for file in files.extract_if(.., |file| file.bytes > FILE_BYTES_MAX) {
            statements.doubt(&format!("`{}` is too large", shown(&file.name)));
        }
        (statements, files)
    }

    /// Adds what a file states. If it cannot be parsed, that is a statement, too.
    pub fn read(&mut self, format: Format, file: &PackageFile, content: &mut (impl Read + Seek)) {
        let parsed = match file.name.rsplit('.').next() {
            _ if format == Format::Npm => npm::requirements::read(content, file.bytes, self),
            Some("pom") => self.parse(content, maven::requirements::read_pom),
            Some("module") => self.parse(content, maven::requirements::read_module),
            Some("mod") => self.parse(content, go::requirements::read),
            Some("metadata") => self.parse(content, pypi::requirements::read_metadata),
            _ => pypi::requirements::read_archive(file, content, self),
        };
        if parsed.is_none() {
            self.doubt(&format!("`{}` cannot be parsed", shown(&file.name)));
        }
    }

    /// Passes the text of a file to a parser. If that fails, each word in it counts as a name.
    pub(crate) fn parse(
        &mut self,
        content: &mut dyn Read,
        parser: fn(&str, &mut Statements) -> Option<()>,
    ) -> Option<()> {
        let mut bytes = Vec::new();
        let mut beginning = content.take(POM_BYTES_MAX + 1);
        let size = beginning.read_to_end(&mut bytes).ok()?;
        let text = decode_lossy(&bytes).replace("\r\n", "\n");
        if size as u64 <= POM_BYTES_MAX && parser(&text, self).is_some() {
            return Some(());
        }

        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
        for word in words.filter(|word| word.contains(|c: char| c.is_ascii_alphabetic())) {
            self.add(Role::Word, word, "");
        }
        None
    }

    pub(crate) fn add(&mut self, role: Role, name: &str, text: &str) {
        if self.0.len() >= STATEMENTS_MAX {
            return self.doubt("its files name too many packages");
        }
        let is_short = text.len() <= TEXT_BYTES_MAX && !text.contains('\0');
        let kept = if is_short { text } else { UNCLEAR };
        if name.len() <= TEXT_BYTES_MAX {
            self.0.insert(Statement(role, name.into(), kept.into()));
        }
    }

    pub(crate) fn variant(&mut self, text: &str) {
        let hash = Checksum::of(text.as_bytes());
        self.add(Role::Variant, &hex::encode(&hash.0[..6]), "");
    }

    /// Keeps only the first reason.
    pub(crate) fn doubt(&mut self, reason: &str) {
        if self.0.last().is_none_or(|last| last.0 != Role::Doubt) {
            let doubt = Statement(Role::Doubt, String::new(), reason.into());
            self.0.insert(doubt);
        }
    }
}
