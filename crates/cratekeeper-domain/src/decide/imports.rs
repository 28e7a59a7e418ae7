//! Imports of file packages from another registry. Lock files name these files already, so an import accepts names and files next to each other
//! that a publish refuses, and renames nothing.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::new_names::{must_be_ours, owners_of_imported};
use super::objects::must_be_new;
use super::ownership::{each_once, existing, must_be_usable};
use super::packages::{
    check_file_count, check_limits, must_be_unique, must_fit, removed, same_file,
};
use super::{Caller, Decision};
use crate::access::Scope;
use crate::event::{Event, OwnershipEvent, PackageEvent, Upload};
use crate::format::build_time_ms;
use crate::limits::{IMPORT_JSON_BYTES_MAX, SNAPSHOT_BUILDS_MAX};
use crate::name::{Owner, PackageId};
use crate::package::{FileOrigin, Mark, PackageFile};
use crate::rejection::{Rejection, conflict, invalid, shown};
use crate::state::{Package, PackageVersion, View};

/// Without uploads, this tells whether the name is accepted, and who would own it.
pub(super) fn import(
    id: &PackageId,
    uploads: &[Upload],
    owners: &[Owner],
    caller: &Caller<'_>,
    view: &View,
) -> Decision<Event> {
    caller.may_administer()?;
    check(id, uploads)?;
    let package = view.package(id);
    let mut events = if package.is_some() {
        caller.may(Scope::PublishUpdate, id)?;
        existing(id, caller, view)?;
        must_be_ours(id, view)?;
        Vec::new()
    } else {
        create(id, owners, caller, view)?
    };
    let Some(first) = uploads.first() else {
        return Ok(events);
    };
    let target = Target::find(id, package, &first.version)?;
    let mut added = Vec::new();
    for upload in target.with_room(uploads) {
        added.extend(target.new_part(upload, caller.now_ms)?);
    }
    if let Some(package) = package.filter(|_| !added.is_empty()) {
        caller.must_be_a_job(id, &package.ownership)?;
    }
    target.must_hold(&added)?;
    let published = added.into_iter().map(Box::new);
    events.extend(published.map(|upload| Event::from(PackageEvent::FilesPublished { upload })));
    Ok(events)
}

fn check(id: &PackageId, uploads: &[Upload]) -> Result<(), Rejection> {
    let mut names = BTreeSet::new();
    for upload in uploads {
        check_limits(id.format(), upload)?;
        if upload.version != uploads[0].version {
            return invalid("the files belong to different versions; import each one by itself");
        }
        if let Some(file) = upload.files.iter().find(|it| !names.insert(&it.name)) {
            return invalid(format!("the import contains {} twice", shown(&file.name)));
        }
    }
    if IMPORT_JSON_BYTES_MAX < uploads.iter().map(|it| it.facts.len()).sum() {
        return invalid(format!(
            "the files have more than {} MiB of metadata together; import fewer of them at a time",
            IMPORT_JSON_BYTES_MAX >> 20
        ));
    }
    Ok(())
}

/// The named owners replace the administrator, but not the team to which the name belongs.
fn create(id: &PackageId, named: &[Owner], caller: &Caller<'_>, view: &View) -> Decision<Event> {
    caller.may(Scope::PublishNew, id)?;
    let mut ownership = owners_of_imported(id, caller, view)?;
    if !named.is_empty() {
        let owner = Owner::Account(caller.account.login.clone());
        let own = OwnershipEvent::OwnerAdded { owner };
        ownership.retain(|event| *event != own);
    }
    for owner in each_once(named)? {
        must_be_usable(owner, caller, view)?;
        let added = OwnershipEvent::OwnerAdded { owner: owner.clone() };
        if !ownership.contains(&added) {
            ownership.push(added);
        }
    }
    let mut events = vec![PackageEvent::PackageCreated.into()];
    events.extend(ownership.into_iter().map(Event::from));
    Ok(events)
}

/// The builds that a Maven snapshot has in this registry.
#[derive(Debug)]
pub struct KnownBuilds {
    /// Names such as `20261222.101500-3`.
    pub names: BTreeSet<String>,
    pub newest_ms: Option<u64>,
    /// Whether one of them was not imported.
    pub is_deployed_here: bool,
}

impl KnownBuilds {
    /// Returns the known builds, and the offered ones that push out no newer one. So a repeated import does not bring back those that were forgotten.
    pub fn accept(self, offered: impl Iterator<Item = String>) -> BTreeSet<String> {
        // Builds are forgotten in the order of their arrival. Without free places, the next deployment would push out the one before it.
        let places = SNAPSHOT_BUILDS_MAX / if self.is_deployed_here { 2 } else { 1 };
        let mut kept = self.names;
        let newest_first: BTreeSet<_> = offered
            .filter(|build| !kept.contains(build))
            .map(|build| Reverse((build_time_ms(&build), build)))
            .collect();
        for Reverse((time_ms, build)) in newest_first.into_iter().take(SNAPSHOT_BUILDS_MAX) {
            if self.newest_ms <= time_ms || kept.len() < places {
                kept.insert(build);
            }
        }
        kept
    }
}

/// The version that gets the files.
struct Target<'a> {
    id: &'a PackageId,
    package: Option<&'a Package>,
    version: &'a str,
    /// All versions that are the same to clients, beginning with this one. Empty if it is new.
    equal: Vec<(&'a str, &'a PackageVersion)>,
}

impl<'a> Target<'a> {
    fn find(
        id: &'a PackageId,
        package: Option<&'a Package>,
        wanted: &'a str,
    ) -> Result<Target<'a>, Rejection> {
        let mut equal = package.map_or_else(Vec::new, |it| it.equal_versions(id.format(), wanted));
        if let Some((version, known)) = equal.iter().find(|(_, it)| it.mark == Mark::Removed) {
            return conflict(removed(id, version, known));
        }
        let facts = id.format().facts();
        if facts.has_one_file_per_version && equal.first().is_some_and(|(it, _)| *it != wanted) {
            let is_own = |it: &PackageVersion| it.files.values().any(|it| it.imported.is_none());
            if let Some((version, _)) = equal.iter().find(|(_, it)| is_own(it)) {
                return conflict(format!(
                    "version {version} of `{}` was published here, and for {} it is equal to {wanted}",
                    id.name(),
                    facts.ecosystem,
                ));
            }
            equal.clear();
        }
        Ok(Target {
            id,
            package,
            version: equal.first().map_or(wanted, |&(version, _)| version),
            equal,
        })
    }

    fn known(&self) -> Option<&'a PackageVersion> {
        self.equal.first().map(|&(_, known)| known)
    }

    /// Leaves out the builds of a snapshot that [`KnownBuilds::accept`] does not return.
    fn with_room<'b>(&self, uploads: &'b [Upload]) -> Vec<&'b Upload> {
        let files = self.known().into_iter().flat_map(|it| it.files.values());
        let built = files.filter(|file| !file.build.is_empty());
        let known = KnownBuilds {
            newest_ms: built.clone().map(|file| file.build_order().0).max(),
            is_deployed_here: built.clone().any(|file| file.imported.is_none()),
            names: built.map(|file| file.build.clone()).collect(),
        };
        let builds = uploads.iter().map(|upload| upload.build.clone());
        let kept = known.accept(builds.filter(|build| !build.is_empty()));
        let has_room = |upload: &&Upload| upload.build.is_empty() || kept.contains(&upload.build);
        uploads.iter().filter(has_room).collect()
    }

    /// Returns the upload without the files that the version has. `None` if it has all.
    fn new_part(&self, upload: &Upload, now_ms: u64) -> Result<Option<Upload>, Rejection> {
        let (mut files, mut imported) = (Vec::new(), BTreeMap::new());
        for file in &upload.files {
            let Some(origin) = upload.imported.get(&file.name) else {
                return invalid(format!("the import has no origin of {}", file.name));
            };
            if self.is_new(file, origin)? {
                must_be_new(file.object, now_ms)?;
                imported.insert(file.name.clone(), origin.until(now_ms));
                files.push(file.clone());
            }
        }
        Ok((!files.is_empty()).then(|| Upload {
            version: self.version.to_owned(),
            files,
            imported,
            ..upload.clone()
        }))
    }

    /// Rejects a file with which builds would get other content than before.
    fn is_new(&self, file: &PackageFile, origin: &FileOrigin) -> Result<bool, Rejection> {
        let Some(same) = same_file(self.id.format(), &self.equal, file) else {
            return Ok(true);
        };
        let published = self.equal.iter().find_map(|(_, known)| known.files.get(&same.name));
        let imported = published.filter(|it| it.imported.is_some());
        if same.name != file.name {
            if imported.is_some() || same.checksum == file.checksum {
                return Ok(true);
            }
            return conflict(format!(
                "builds of version {} could get {} instead of {}, which was published here with different content",
                self.version, file.name, same.name
            ));
        }
        if same.checksum == file.checksum {
            return Ok(false);
        }
        // The other registry has replaced a file of a snapshot whose name contains no build.
        let is_replaced = imported.is_some_and(|known| {
            known.build.is_empty() && known.published_at_ms < origin.published_at_ms
        });
        if is_replaced && self.id.is_snapshot(self.version) {
            return Ok(true);
        }
        Err(Rejection::other_content(&file.name, ", and a file never changes"))
    }

    /// Checks the limits of the package and the version.
    fn must_hold(&self, added: &[Upload]) -> Result<(), Rejection> {
        if added.is_empty() {
            return Ok(());
        }
        let facts_bytes = added.iter().map(|upload| upload.facts.len()).sum();
        must_fit(self.id, self.package, facts_bytes, self.equal.is_empty().into())?;
        let mut counts = BTreeMap::<&str, usize>::new();
        for file in self.known().into_iter().flat_map(|it| it.files.values()) {
            *counts.entry(&file.build).or_default() += 1;
        }
        for upload in added {
            let count = counts.entry(&upload.build).or_default();
            *count += upload.files.len();
            check_file_count(self.id, self.version, *count)?;
            if let Some(package) = self.package {
                must_be_unique(self.id, upload, &upload.files, package)?;
            }
        }
        Ok(())
    }
}
