//! The releases of one package as the planner needs them, and the space that they use.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{
    ContentDigest, ImageInventory, Mark, Package, PackageId, PackageVersion, PlanPosition,
    ScheduledDeletion, TaggedManifest, day_of,
};
use cratekeeper_downloads::UseKey;
use cratekeeper_formats::requirements::Outline;
use cratekeeper_formats::retention::{ReleaseFacts, ReleaseTag, Unit};

use super::basis::Basis;
use super::folders;
use crate::app::App;

#[derive(Default)]
pub(super) struct Inventory {
    /// Those that are not removed.
    pub(super) releases: Vec<ReleaseFacts>,
    /// By release, including those that no longer count.
    pub(super) marks: BTreeMap<String, ScheduledDeletion>,
    /// Releases that 0.5.0 has hidden. The first run brings them back.
    pub(super) hidden: Vec<String>,
    pub(super) seen: PlanPosition,
    /// Those of `releases`.
    pub(super) use_keys: Vec<UseKey>,
    /// `None` for an image.
    pub(super) outline: Option<Outline>,
    /// For each release, the positions of what it names in `sizes`. Manifests share layers.
    contents: Vec<Vec<usize>>,
    sizes: Vec<u64>,
}

impl Inventory {
    /// Reads the whole package and those in its versions, so it blocks for a while.
    pub(super) fn read(app: &App, id: &PackageId, basis: &Basis) -> anyhow::Result<Inventory> {
        let mut inventory = Inventory::read_alone(app, id, basis)?;
        let read_inner = |inner: &PackageId| Ok(Inventory::read_alone(app, inner, basis)?.releases);
        folders::add_inner(app, id, &mut inventory.releases, read_inner)?;
        folders::add_outer(app, id, &mut inventory.releases)?;
        Ok(inventory)
    }

    fn read_alone(app: &App, id: &PackageId, basis: &Basis) -> anyhow::Result<Inventory> {
        let (cluster, mut inventory) = (&app.cluster, Inventory::default());
        let image = id.image();
        match &image {
            Some(name) => inventory.add_manifests(&cluster.read().image_inventory(name)?),
            None => inventory.add_versions(cluster.read().package_inventory(id)?),
        }

        // They are read last, so a command is rejected if they have changed since.
        let marks = cluster.read().release_marks(id)?;
        inventory.marks = marks.scheduled;
        inventory.seen.rules = basis.storage.rules_position();
        for release in &mut inventory.releases {
            let key = UseKey::new(id, &release.name);
            let [pulled, checked, in_bulk] = basis.uses.last_days(key);
            inventory.use_keys.push(key);
            if image.is_some() {
                (release.pulled_on, release.pulled_alone_on) = (pulled.max(in_bulk), pulled);
            }
            release.downloaded_on = release.downloaded_on.max(pulled).max(checked);
            release.restored_on = marks.touched_on.get(&release.name).copied();
        }
        Ok(inventory)
    }

    pub(super) fn names<'a>(&'a self, unit: &'a Unit<'a>) -> impl Iterator<Item = &'a str> {
        unit.releases.iter().map(|at| self.releases[*at].name.as_str())
    }

    /// Returns the size of everything that these releases name.
    pub(super) fn bytes(&self, releases: &[usize]) -> u64 {
        let named = releases.iter().flat_map(|at| &self.contents[*at]);
        let distinct: BTreeSet<&usize> = named.collect();
        distinct.into_iter().map(|at| self.sizes[*at]).sum()
    }

    /// Returns what each of these units frees if they go in this order, and all others stay.
    pub(super) fn freed_bytes(&self, units: &[&Unit]) -> Vec<u64> {
        let mut names = vec![0_usize; self.sizes.len()];
        for at in self.contents.iter().flatten() {
            names[*at] += 1;
        }
        let free = |unit: &&Unit| {
            let mut freed = 0;
            for at in unit.releases.iter().flat_map(|at| &self.contents[*at]) {
                names[*at] -= 1;
                freed += if names[*at] == 0 { self.sizes[*at] } else { 0 };
            }
            freed
        };
        units.iter().map(free).collect()
    }

    fn add_size(&mut self, bytes: u64) -> usize {
        self.sizes.push(bytes);
        self.sizes.len() - 1
    }

    fn add_versions(&mut self, package: Package) {
        self.seen.package = package.position;
        self.outline = Some(Outline::new(&package));
        self.releases.reserve(package.versions.len());
        let mut tags = BTreeMap::<String, Vec<ReleaseTag>>::new();
        for (name, version) in package.dist_tags {
            let tag = ReleaseTag { name, set_at_ms: 0 };
            tags.entry(version).or_default().push(tag);
        }

        for (name, version) in package.versions {
            let bytes = version.files.values().map(|it| it.file.bytes).sum();
            if version.retirement.is_some() {
                self.hidden.push(name);
            } else if version.mark != Mark::Removed {
                let content = vec![self.add_size(bytes)];
                self.contents.push(content);
                self.releases.push(ReleaseFacts {
                    kept: package.keeps.get(&name).map(|keep| keep.reason.clone()),
                    tags: tags.remove(&name).unwrap_or_default(),
                    name,
                    ..version_facts(&version)
                });
            }
        }
    }

    fn add_manifests(&mut self, image: &ImageInventory) {
        (self.seen.package, self.seen.image) = (image.package_position, image.image_position);
        let size = |blob: &ContentDigest| image.blob_bytes.get(blob).copied().unwrap_or_default();

        let mut positions = BTreeMap::new();
        for tagged in image.manifests.values() {
            let manifest = &tagged.stored.manifest;
            let mut content = vec![self.add_size(manifest.bytes)];
            for blob in manifest.blobs() {
                let known = positions.entry(blob);
                content.push(*known.or_insert_with(|| self.add_size(size(blob))));
            }
            self.contents.push(content);
            self.releases.push(manifest_facts(image, tagged));
        }
        self.hidden = image.retired.keys().map(ToString::to_string).collect();
    }
}

/// Leaves out what only the package knows.
fn version_facts(version: &PackageVersion) -> ReleaseFacts {
    let files = version.files.values();
    let imports = files.clone().filter_map(|file| file.imported.as_deref());
    let used_there_ms = imports.clone().filter_map(|it| it.origin.used_on_ms).max();
    ReleaseFacts {
        published_at_ms: files.map(|it| it.published_at_ms).max().unwrap_or_default(),
        downloaded_on: used_there_ms.map(day_of),
        // The other registry continues to serve builds after an import, so its last download is never final.
        imported_on: imports.map(|it| day_of(it.imported_at_ms)).max(),
        is_withdrawn: version.mark == Mark::Yanked,
        ..ReleaseFacts::default()
    }
}

fn manifest_facts(image: &ImageInventory, tagged: &TaggedManifest) -> ReleaseFacts {
    let (stored, manifest) = (&tagged.stored, &tagged.stored.manifest);
    let name = manifest.digest.to_string();
    let kept = image.keeps.get(&name).map(|keep| keep.reason.clone());
    let tags = tagged
        .tags
        .iter()
        .map(|(tag, known)| ReleaseTag { name: tag.to_string(), set_at_ms: known.set_at_ms });
    let parts = manifest.manifests().iter();
    ReleaseFacts {
        name,
        published_at_ms: stored.pushed_at_ms,
        kept,
        is_withdrawn: image.blocked.contains(&manifest.digest),
        tags: tags.collect(),
        parts: parts.map(ToString::to_string).collect(),
        subject: manifest.subject.as_ref().map(ToString::to_string),
        ..ReleaseFacts::default()
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_formats::retention::RetentionOutcome;

    use super::*;

    #[test]
    fn a_layer_is_freed_only_with_all_manifests_that_name_it() {
        let inventory = Inventory {
            contents: vec![vec![0, 1], vec![0, 1, 2], vec![0, 3]],
            sizes: vec![1_000, 100, 10, 1],
            ..Inventory::default()
        };

        let [first, second, third] = [0, 1, 2].map(|at| Unit {
            releases: vec![at],
            used_on: 0,
            fate: RetentionOutcome::Goes { day: 0, rule: "a" },
        });

        assert_eq!(inventory.bytes(&[0, 1]), 1_110);
        assert_eq!(inventory.freed_bytes(&[&second]), [10]);
        assert_eq!(inventory.freed_bytes(&[&first, &second]), [0, 110]);
        assert_eq!(inventory.freed_bytes(&[&third, &second, &first]), [1, 10, 1_100]);
    }
}
