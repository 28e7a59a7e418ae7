//! Which releases of a package are in use: the newest one, `latest`, and those that are kept or were downloaded lately. Nothing here hides packages: callers do that.

use std::cmp::Reverse;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{
    ArtifactKind, Checksum, Format, ImageInventory, ImageManifest, ImageName, Mark, PackageId,
    TaggedManifest,
};
use cratekeeper_downloads::LastUses;
use cratekeeper_formats::image::attached::subject_of;

/// A release is in use for this many days after a download.
pub const IN_USE_DAYS: u32 = 30;

#[derive(Default)]
pub struct PackageUse {
    /// The newest first.
    pub in_use: Vec<UsedRelease>,
    /// Number of the other releases that clients can still download.
    pub not_in_use: usize,
}

/// A version, or a manifest. An index is one release with its platforms.
#[derive(Default)]
pub struct UsedRelease {
    /// Version or digest.
    pub name: String,
    /// The tag of an image that was set last.
    pub tag: Option<String>,
    pub is_container: bool,
    /// Whether clients install it if they name no version. That can be an earlier one than the last.
    pub is_default: bool,
    /// Set if the release is an index. Its parts can be attestations, and the image can lack some of them.
    pub index: Option<Box<ImageManifest>>,
    /// Set if the release is a crate.
    pub tarball: Option<Tarball>,
}

#[derive(Clone, Copy)]
pub struct Tarball {
    pub checksum: Checksum,
    /// Sequence of the event that has published it.
    pub sequence: u64,
}

struct Candidate {
    release: UsedRelease,
    /// The newest release has the highest.
    order: (u64, u64),
    /// False if no client would choose it as the newest, because it is yanked or has no tag.
    is_offered: bool,
    /// It is kept, or was downloaded lately.
    is_needed: bool,
}

/// Reads the entire package, so it blocks for a while. `uses` comes from `Downloads::last_uses`.
pub fn releases_in_use(
    cluster: &Cluster,
    id: &PackageId,
    uses: &LastUses,
) -> Result<PackageUse, ReadError> {
    let is_downloaded = |release: &str| {
        let day = uses.recorded(id, release);
        day.is_some_and(|day| uses.today <= day + IN_USE_DAYS)
    };
    let mut all = match id.image() {
        Some(image) => manifests(cluster, &image, is_downloaded)?,
        None => versions(cluster, id, is_downloaded)?,
    };

    all.sort_by_key(|it| Reverse(it.order));
    let newest = all.iter().position(|it| it.is_offered).unwrap_or_default();
    let mut found = PackageUse::default();
    for (position, candidate) in all.into_iter().enumerate() {
        if position == newest || candidate.is_needed || candidate.release.is_default {
            found.in_use.push(candidate.release);
        } else {
            found.not_in_use += 1;
        }
    }
    Ok(found)
}

fn versions(
    cluster: &Cluster,
    id: &PackageId,
    is_downloaded: impl Fn(&str) -> bool,
) -> Result<Vec<Candidate>, ReadError> {
    let package = cluster.read().package(id)?.unwrap_or_default();
    let is_usable =
        |name: &&String| package.versions.get(*name).is_some_and(|it| it.mark == Mark::Usable);
    let choices = Choices::new(id.format(), package.versions.keys().filter(is_usable));
    let tagged = package.dist_tags.get("latest").filter(is_usable);
    let default = tagged.map(String::as_str).or(choices.newest());

    let available = package.versions.iter().filter(|(_, it)| it.mark != Mark::Removed);
    let candidates = available.map(|(name, version)| Candidate {
        release: UsedRelease {
            name: name.clone(),
            is_default: default == Some(name),
            tarball: version
                .files
                .values()
                .next()
                .filter(|_| id.format() == Format::Crate)
                .map(|it| Tarball { checksum: it.file.checksum, sequence: it.sequence }),
            ..UsedRelease::default()
        },
        order: version.order(),
        is_offered: version.mark == Mark::Usable,
        is_needed: is_downloaded(name) || package.keeps.contains_key(name),
    });
    Ok(candidates.collect())
}

/// Leaves out signatures, and the charts and caches that have no list. A platform counts as a part of its index, unless it has a tag of its own.
fn manifests(
    cluster: &Cluster,
    image: &ImageName,
    is_downloaded: impl Fn(&str) -> bool,
) -> Result<Vec<Candidate>, ReadError> {
    let ImageInventory { manifests, keeps, .. } = cluster.read().image_inventory(image)?;
    let is_needed = |digest: &str| is_downloaded(digest) || keeps.contains_key(digest);
    let mut candidates = Vec::new();
    for TaggedManifest { stored, tags } in manifests.into_values() {
        let (manifest, has_tags) = (stored.manifest, !tags.is_empty());
        let is_default = tags.iter().any(|(tag, _)| tag.as_str() == "latest");
        let own_tags = tags.into_iter().filter(|(tag, _)| subject_of(tag.as_str()).is_none());
        let last_tag = own_tags.max_by_key(|(_, known)| known.set_at_ms);
        let belongs = has_tags || stored.indexes > 0 || manifest.subject.is_some();
        let (name, is_container) =
            (manifest.digest.to_string(), manifest.kind() == ArtifactKind::Container);
        if (belongs && last_tag.is_none())
            || !(is_container || cluster.read().sboms(&image.id(), &name)?.publisher.is_some())
        {
            continue;
        }

        let is_part_needed = manifest.manifests().iter().any(|part| is_needed(&part.to_string()));
        let tagged_at_ms = last_tag.as_ref().map(|(_, known)| known.set_at_ms);
        candidates.push(Candidate {
            order: (tagged_at_ms.unwrap_or(stored.pushed_at_ms), stored.pushed_at_ms),
            is_offered: is_container && last_tag.is_some(),
            is_needed: is_part_needed || is_needed(&name),
            release: UsedRelease {
                name,
                is_container,
                is_default,
                tarball: None,
                tag: last_tag.map(|(tag, _)| tag.to_string()),
                index: manifest.media_type.is_index().then(|| Box::new(manifest)),
            },
        });
    }
    Ok(candidates)
}
