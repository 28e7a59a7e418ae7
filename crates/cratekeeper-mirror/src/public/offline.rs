//! What a mirror leaves out of its lists while it is offline, or its upstream is down. Otherwise, clients would choose versions that they cannot download.

use std::collections::HashSet;

use cratekeeper_domain::format::go::version::names_commit;
use cratekeeper_domain::{Format, PublicFile, PublicPackage};
use cratekeeper_formats::public::{Availability, AvailabilityMap, Inventory, PublicVersions};

const NO_COPY: &str = "This mirror is offline and has no copy. Ask its administrator to import a bundle that contains it.";
const NO_UPSTREAM: &str = "The upstream is down, and this mirror has no copy.";
/// Endings of the Maven files that contain no code for a build.
const DESCRIPTIONS: [&str; 4] = [".pom", ".module", "-sources.jar", "-javadoc.jar"];

/// Restricts the versions and files that are not stored. A rule that refuses one remains the reason.
pub fn restrict(
    standings: &mut AvailabilityMap,
    format: Format,
    versions: &PublicVersions,
    recorded: &PublicPackage,
) {
    let names: HashSet<&str> = stored(recorded).map(|it| it.name.as_str()).collect();
    let complete = complete_versions(format, recorded);
    let absent = || Availability::Restricted(NO_COPY.to_owned());
    for listed in &versions.versions {
        if standings.is_restricted(&listed.version) {
            continue;
        }
        if !complete.contains(&*listed.version) {
            standings.versions.insert(listed.version.clone(), absent());
            continue;
        }
        for file in listed.files.iter().filter(|it| !names.contains(&*it.name)) {
            standings.files.insert(file.name.clone(), absent());
        }
    }
}

/// Restricts the Maven versions that builds cannot use, unless none would remain. Then "not found" would hide the outage.
pub fn restrict_unused(
    standings: &mut AvailabilityMap,
    versions: &PublicVersions,
    recorded: &PublicPackage,
) {
    let mut kept = complete_versions(Format::Maven, recorded);
    kept.retain(|version| !standings.is_restricted(version));
    // A range that loses a conflict needs only POMs. No open range prefers these lower versions to a complete one.
    let descending = versions.versions.iter().rev().map(|it| it.version.as_str());
    let is_above = |it: &&str| !kept.is_empty() && !kept.contains(it);
    let lower: HashSet<&str> = descending.skip_while(is_above).collect();
    let with_files = stored(recorded).map(|it| it.version.as_str());
    kept.extend(with_files.filter(|it| lower.contains(it)));
    if kept.iter().all(|version| standings.is_restricted(version)) {
        return;
    }
    for listed in &versions.versions {
        if !kept.contains(&*listed.version) {
            let absent = Availability::Restricted(NO_UPSTREAM.to_owned());
            standings.versions.insert(listed.version.clone(), absent);
        }
    }
}

fn stored(recorded: &PublicPackage) -> impl Iterator<Item = &PublicFile> {
    recorded.files.values().filter(|it| it.object.is_some())
}

/// Returns the versions that builds can use without the upstream.
fn complete_versions(format: Format, recorded: &PublicPackage) -> HashSet<&str> {
    let names: HashSet<&str> = stored(recorded).map(|it| it.name.as_str()).collect();
    let usable = stored(recorded).filter(|it| is_usable_with(format, &it.name, &names));
    usable.map(|it| it.version.as_str()).collect()
}

/// Builds read `go.mod` and POMs of many versions that they never use. A package that has only POMs is a parent or a bill of materials.
fn is_usable_with(format: Format, file: &str, names: &HashSet<&str>) -> bool {
    let is_description = |name: &str| {
        let signed = name.trim_end_matches(".asc");
        DESCRIPTIONS.iter().any(|it| signed.ends_with(it))
    };
    match format {
        Format::Go => file.ends_with(".zip"),
        Format::Maven => !is_description(file) || names.iter().all(|it| is_description(it)),
        _ => true,
    }
}

/// Returns the inventory in which all versions are listed. A bundle from builds with exact versions contains no list.
pub fn listing_all(format: Format, inventory: &Inventory) -> Inventory {
    let mut all = inventory.clone();
    for version in &mut all.versions {
        version.is_listed |= format != Format::Go || !names_commit(&version.version);
    }
    all
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, FetchedFile};
    use cratekeeper_formats::public::PublicVersion;
    use cratekeeper_store::new_object_id;

    use super::*;

    /// Each version has one file: its ending, and whether it is stored. Returns the restricted versions, which count from 0.
    fn restricted(files: &[(&str, bool)]) -> Vec<String> {
        restricted_after(AvailabilityMap::default(), files)
    }

    fn restricted_after(mut standings: AvailabilityMap, files: &[(&str, bool)]) -> Vec<String> {
        let (mut versions, mut recorded) = (PublicVersions::default(), PublicPackage::default());
        for (number, &(ending, is_stored)) in files.iter().enumerate() {
            let file = FetchedFile {
                name: format!("{number}/kit-{number}{ending}"),
                version: number.to_string(),
                checksum: Checksum([0; 32]),
                bytes: 1,
                license: String::new(),
                object: is_stored.then(new_object_id),
            };
            recorded.files.insert(file.name.clone(), PublicFile::new(file, 0, 0));
            versions
                .versions
                .push(PublicVersion { version: number.to_string(), ..PublicVersion::default() });
        }
        restrict_unused(&mut standings, &versions, &recorded);
        standings.versions.into_keys().collect()
    }

    #[test]
    fn no_open_range_prefers_a_version_without_a_stored_jar() {
        let (pom, jar, cleaned) = ((".pom", true), (".jar", true), (".jar", false));
        let mixed = [pom, jar, pom, cleaned, (".pom.asc", true)];
        assert_eq!(restricted(&mixed), ["2", "3", "4"]);
        assert!(restricted(&[jar, pom, jar]).is_empty());
        assert!(restricted(&[pom, pom]).is_empty());
        assert!(restricted(&[cleaned]).is_empty());
        assert_eq!(restricted(&[jar, ("-sources.jar", true)]), ["1"]);
    }

    #[test]
    fn stored_poms_remain_if_rules_refuse_all_stored_jars() {
        let mut standings = AvailabilityMap::default();
        let denied = Availability::Restricted("denied".to_owned());
        standings.versions.insert("0".to_owned(), denied);
        let files = [(".jar", true), (".pom", true), (".pom", false)];
        assert_eq!(restricted_after(standings, &files), ["0", "2"]);
    }
}
