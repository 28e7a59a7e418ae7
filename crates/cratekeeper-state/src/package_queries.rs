//! Reads parts of a file package from its rows. All of them are as of one moment, so they agree with each other and with the position.

use std::collections::btree_map::Entry;

use cratekeeper_base::run_in_place;
use cratekeeper_domain::limits::DIST_TAGS_MAX;
use cratekeeper_domain::{Package, PackageId, PackagePart, PackageVersion, version_numbers};
use cratekeeper_wire::pb::state::{PackageReleaseRow, PackageRow};

use super::database::Database;
use super::error::StorageError;
use super::families::{
    Family, package_file, package_file_name, package_files, package_keep, package_row,
    package_version, package_versions, package_versions_with,
};
use super::folded::FoldedStream;
use super::moment::Moment;
use super::package_values::{corrupt, file_of, keep_of, package_of, version_of};
use super::values::decode;

/// Returns the stream of a package with these parts. `None` if its rows lack events.
pub(super) fn read(
    database: &Database,
    id: &PackageId,
    parts: &[PackagePart<'_>],
) -> Result<Option<FoldedStream>, StorageError> {
    read_at(&Moment::now(database), id, parts)
}

pub(super) fn read_at(
    moment: &Moment<'_>,
    id: &PackageId,
    parts: &[PackagePart<'_>],
) -> Result<Option<FoldedStream>, StorageError> {
    let position = moment.number(Family::Heads, id.stream().to_string().as_bytes())?;
    let row: Option<PackageRow> = moment.message(Family::Meta, &package_row(id))?;
    if row.as_ref().map_or(0, |row| row.position) != position {
        return Ok(None);
    }
    let Some(row) = row else {
        return Ok(Some(FoldedStream::of_package(None, 0)));
    };
    let sequence = row.sequence;
    let mut reader = Reader { moment, id, package: package_of(row)?, rows: 1 };
    for part in parts {
        reader.add(*part)?;
    }
    metrics::counter!("cratekeeper_package_rows_read_total").increment(reader.rows);
    Ok(Some(FoldedStream::of_package(Some(reader.package), sequence)))
}

/// Adds parts to a package.
struct Reader<'a> {
    moment: &'a Moment<'a>,
    id: &'a PackageId,
    package: Package,
    /// Number of rows that were read.
    rows: u64,
}

impl<'a> Reader<'a> {
    fn add(&mut self, part: PackagePart<'_>) -> Result<(), StorageError> {
        let totals = self.package.totals();
        match part {
            PackagePart::Keeps => self.keeps(),
            PackagePart::Everything if totals.versions == 0 => self.keeps(),
            // Even a single snapshot can have thousands of files.
            PackagePart::Everything => run_in_place(|| self.everything()),
            PackagePart::Version(text) => {
                self.candidates(text)?;
                let equal = self.package.equal_versions(self.id.format(), text);
                let names: Vec<String> = equal.iter().map(|&(name, _)| name.to_owned()).collect();
                names.iter().try_for_each(|name| self.files(name))
            }
            PackagePart::Mark(text) => self.candidates(text),
            PackagePart::Tagged(tag) => match self.package.dist_tags.get(tag).cloned() {
                Some(version) => self.version(&version),
                None => Ok(()),
            },
            PackagePart::OnlyVersion if totals.versions == 1 => self.all_versions(),
            PackagePart::AllTagged if DIST_TAGS_MAX <= self.package.dist_tags.len() => {
                for version in self.package.dist_tags.clone().into_values() {
                    self.version(&version)?;
                    self.files(&version)?;
                }
                Ok(())
            }
            PackagePart::OnlyVersion | PackagePart::AllTagged => Ok(()),
            PackagePart::File { version, name } => self.file(version, name),
            PackagePart::FilesNamed(name) => {
                let prefix = package_file_name(self.id, name, "");
                self.visit(&prefix, |reader, version, _| reader.file(version, name))
            }
        }
    }

    fn everything(&mut self) -> Result<(), StorageError> {
        self.keeps()?;
        self.all_versions()?;
        self.visit(&package_files(self.id), |reader, rest, row| {
            let (version, _) = rest.split_once('\0').ok_or_else(|| corrupt("a key"))?;
            reader.insert_file(version, row)
        })
    }

    fn keeps(&mut self) -> Result<(), StorageError> {
        self.visit(&package_keep(self.id, ""), |reader, release, row| {
            let keep = keep_of(decode(Family::Meta, row)?)?;
            reader.package.keeps.insert(release.to_owned(), keep);
            Ok(())
        })
    }

    fn all_versions(&mut self) -> Result<(), StorageError> {
        self.visit(&package_versions(self.id), |reader, rest, row| {
            let (_, version) = rest.split_once('\0').ok_or_else(|| corrupt("a key"))?;
            reader.insert_version(version, &decode(Family::Meta, row)?)
        })
    }

    /// Reads the versions that can be equal to this one.
    fn candidates(&mut self, text: &str) -> Result<(), StorageError> {
        let Some(numbers) = version_numbers(self.id.format(), text) else {
            return self.version(text);
        };
        let prefix = package_versions_with(self.id, &numbers);
        self.visit(&prefix, |reader, version, row| {
            reader.insert_version(version, &decode(Family::Meta, row)?)
        })
    }

    fn version(&mut self, version: &str) -> Result<(), StorageError> {
        self.rows += 1;
        let key = package_version(self.id, version);
        match self.moment.message(Family::Meta, &key)? {
            Some(row) => self.insert_version(version, &row),
            None => Ok(()),
        }
    }

    /// Reads all files of a version that was read before.
    fn files(&mut self, version: &str) -> Result<(), StorageError> {
        let prefix = package_file(self.id, version, "");
        self.visit(&prefix, |reader, _, row| reader.insert_file(version, row))
    }

    fn file(&mut self, version: &str, name: &str) -> Result<(), StorageError> {
        self.version(version)?;
        self.rows += 1;
        let key = package_file(self.id, version, name);
        if let Some(row) = self.moment.message(Family::Meta, &key)? {
            let files = &mut self.known(version)?.files;
            files.insert(name.to_owned(), file_of(row)?);
        }
        Ok(())
    }

    fn insert_version(&mut self, name: &str, row: &PackageReleaseRow) -> Result<(), StorageError> {
        if let Entry::Vacant(new) = self.package.versions.entry(name.to_owned()) {
            self.package.omitted.subtract(new.insert(version_of(row)?));
        }
        Ok(())
    }

    fn insert_file(&mut self, version: &str, row: &[u8]) -> Result<(), StorageError> {
        let published = file_of(decode(Family::Meta, row)?)?;
        let files = &mut self.known(version)?.files;
        files.insert(published.file.name.clone(), published);
        Ok(())
    }

    fn known(&mut self, version: &str) -> Result<&mut PackageVersion, StorageError> {
        let known = self.package.versions.get_mut(version);
        known.ok_or_else(|| corrupt("a file without a version"))
    }

    /// Calls `visit` with the rest of the key and the value of each row that begins with `prefix`.
    fn visit(
        &mut self,
        prefix: &[u8],
        mut visit: impl FnMut(&mut Reader<'a>, &str, &[u8]) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let moment = self.moment;
        moment.visit(Family::Meta, prefix, |rest, row| {
            self.rows += 1;
            let text = std::str::from_utf8(rest).map_err(|_| corrupt("a key"))?;
            visit(self, text, row)
        })
    }
}
