//! Finds the `Cargo.lock` in the tarball of a program, which `cargo install --locked` builds.

use std::io::{self, Read};
use std::ops::ControlFlow;

use cratekeeper_domain::CrateName;
use cratekeeper_domain::limits::{CARGO_UNPACKED_BYTES_MAX, CARGO_UNPACKED_FACTOR};

use super::inspection::Inspection;
use crate::contents::{ArchiveKind, Collector};
use crate::lock_file::cargo::{packages_in, to_sbom};
use crate::sbom::Sbom;

/// Maximum size of the file, which is parsed in memory. It is enough for about 8,000 crates.
pub const LOCK_BYTES_MAX: u64 = 2 << 20;

/// What the tarball of a crate shows about the versions of its dependencies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PackagedLock<List = Sbom> {
    /// The crate has a program, or no dependencies.
    List(List),
    /// Its users choose the versions, so cargo ignores its lock file.
    Library,
    Missing,
    /// The lock file or the archive is invalid or too large.
    Invalid,
}

struct LockSearch {
    inspection: Inspection,
    content: Option<Vec<u8>>,
}

impl PackagedLock {
    /// Reads a tarball of this size. The caller must notice a failure of its reader.
    pub fn read(name: CrateName, tarball: &mut dyn Read, bytes: u64) -> PackagedLock {
        let bytes_max = CARGO_UNPACKED_BYTES_MAX.max(bytes.saturating_mul(CARGO_UNPACKED_FACTOR));
        let search = LockSearch { inspection: Inspection::new(name), content: None };
        ArchiveKind::Crate.collect(tarball, bytes_max, search).unwrap_or(PackagedLock::Invalid)
    }

    pub fn to_stored(&self) -> io::Result<Vec<u8>> {
        match self {
            PackagedLock::List(list) => list.clone().into_stored(),
            PackagedLock::Library => Ok(b"library".into()),
            PackagedLock::Missing => Ok(b"missing".into()),
            PackagedLock::Invalid => Ok(b"invalid".into()),
        }
    }

    pub fn from_stored(bytes: &[u8]) -> io::Result<PackagedLock> {
        match bytes {
            b"library" => Ok(PackagedLock::Library),
            b"missing" => Ok(PackagedLock::Missing),
            b"invalid" => Ok(PackagedLock::Invalid),
            _ => Sbom::from_stored(bytes).map(PackagedLock::List),
        }
    }

    pub fn map<T>(self, convert: impl FnOnce(Sbom) -> T) -> PackagedLock<T> {
        match self {
            PackagedLock::List(list) => PackagedLock::List(convert(list)),
            PackagedLock::Library => PackagedLock::Library,
            PackagedLock::Missing => PackagedLock::Missing,
            PackagedLock::Invalid => PackagedLock::Invalid,
        }
    }
}

impl Collector for LockSearch {
    type Found = PackagedLock;

    fn file(
        &mut self,
        path: &str,
        bytes: u64,
        content: &mut dyn Read,
    ) -> io::Result<ControlFlow<()>> {
        if path != "Cargo.lock" {
            return self.inspection.file(path, bytes, content);
        }
        content.take(LOCK_BYTES_MAX + 1).read_to_end(self.content.insert(Vec::new()))?;
        Ok(ControlFlow::Continue(()))
    }

    fn finish(self) -> PackagedLock {
        match self.content {
            _ if self.inspection.finish().programs.is_empty() => PackagedLock::Library,
            None => PackagedLock::Missing,
            Some(content) => parse(&content).map_or(PackagedLock::Invalid, PackagedLock::List),
        }
    }
}

fn parse(content: &[u8]) -> Option<Sbom> {
    let text = str::from_utf8(content).ok().filter(|it| it.len() as u64 <= LOCK_BYTES_MAX)?;
    let list = to_sbom(&packages_in(text).ok()?);
    list.check_limits().is_ok().then_some(list)
}
