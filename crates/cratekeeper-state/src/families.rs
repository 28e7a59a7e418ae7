//! The column families of the state store: this list is the storage schema. Integers in keys are big endian.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::Write;

use cratekeeper_domain::{ContentDigest, ImageName, PackageId, PublicId, Version, version_numbers};

/// The newest state format that this release reads. It rises when the layout of the column families changes. It also rose to 2 with feature
/// level 2, which changed nothing here: release 0.1.0 ignores feature levels, but it refuses a format that it does not know.
pub const STATE_FORMAT: u32 = 2;
pub(crate) const FIRST_FORMAT: u32 = 1;

/// Returns the format that a state has from the event on that raised the feature level to `level`.
pub(crate) fn format_of_level(level: u32) -> u32 {
    if level < 2 { FIRST_FORMAT } else { STATE_FORMAT }
}

/// One keyspace of the state store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Family {
    /// `applied` → `peer.v1.LogId` · `membership` → `peer.v1.StoredMembership` · `head` → `state.v1.Head` · `format` → u32 · `removed` ‖ 0
    /// ‖ node → nothing: the node was a member and will never be one again.
    ///
    /// This family also contains the rows of search (`search_rows.rs`), of images (`image_rows.rs`) and of packages (`package_rows.rs`).
    /// They have no families of their own, because release 0.2.0 cannot open a state with unknown families.
    ///
    /// `search` → sequence of the newest event that these rows include · `search-categories` → the same for the categories in them, which
    /// release 0.2.0 does not store · `search` ‖ 0 ‖ canonical ID of a package → `SearchRow` ·
    /// `search-needs` ‖ 0 ‖ canonical name → canonical names of the crates that its newest version needs · `search-dependents` ‖ 0 ‖
    /// canonical name ‖ 0 ‖ canonical name of a crate that needs it → `~` if it is needed only for development ·
    /// `search-version` ‖ 0 ‖ ID ‖ 0 ‖ version → `state.v1.PackageVersionRow`, not for crates and images.
    ///
    /// `image-tag` ‖ 0 ‖ image ‖ 0 ‖ tag → `state.v1.ImageTagRow`, even if the tag was removed · `image-tag-order` ‖ 0 ‖ image ‖ 0 ‖ tag →
    /// `state.v1.ImageTagOrderRow`, only for tags that exist; the one without a tag links the newest and the oldest · `image-tagged` ‖ 0 ‖
    /// image ‖ 0 ‖ digest of a manifest ‖ 0 ‖ tag that names it → nothing · `image-manifest` ‖ 0 ‖ image ‖ 0 ‖ digest →
    /// `state.v1.ImageManifestRow` · `image-referrer` ‖ 0 ‖ image ‖ 0 ‖ digest of a subject ‖ 0 ‖ digest of a manifest about it → nothing ·
    /// `image-blob` ‖ 0 ‖ digest ‖ 0 ‖ image → `state.v1.ImageBlobRow` · `image-missing` ‖ 0 ‖ image ‖ 0 ‖ digest of a manifest that indexes
    /// name, and that the image lacks → `state.v1.ImageManifestRow` with only their number · `image-block` ‖ 0 ‖ digest ‖ 0 ‖ image ‖ 0 ‖
    /// digest of what was blocked: this manifest, or an index that names it → `state.v1.ImageBlockRow` · `image-retired` ‖ 0 ‖ image ‖ 0 ‖
    /// digest → `state.v1.ImageRetiredRow`, while it can be restored · `image-expired` ‖ 0 ‖ image ‖ 0 ‖ digest → the same, afterwards.
    ///
    /// `package` → sequence of the newest event that these rows include · `package` ‖ 0 ‖ ID → `state.v1.PackageRow`, not for crates ·
    /// `package-version` ‖ 0 ‖ ID ‖ 0 ‖ numbers that equal versions share ‖ 0 ‖ version → `state.v1.PackageReleaseRow` · `package-file` ‖ 0 ‖
    /// ID ‖ 0 ‖ version ‖ 0 ‖ name → `state.v1.PackageFileRow` · `package-file-name` ‖ 0 ‖ ID ‖ 0 ‖ name ‖ 0 ‖ version → nothing, if names are unique ·
    /// `package-keep` ‖ 0 ‖ ID ‖ 0 ‖ version or digest → `state.v1.KeepRow` · `package-retired` ‖ 0 ‖ ID ‖ 0 ‖ version → nothing, while it can be restored.
    ///
    /// `public-file` ‖ 0 ‖ stored ID of a public package ‖ 0 ‖ name → `state.v1.PublicFileRow` · `public-removed` ‖ 0 ‖ stored ID ‖ 0 ‖ version →
    /// nothing · `public-reported` ‖ 0 ‖ stored ID ‖ 0 ‖ version → IDs of advisories, one in each line. See `public_rows.rs`.
    ///
    /// `project` → sequence of the newest event that these rows include · `project-release` ‖ 0 ‖ inverted time ‖ inverted sequence →
    /// `state.v1.ProjectReleaseRow` · `project-blob` ‖ 0 ‖ digest → time at which any image first had it · `project-issuer` ‖ 0 ‖ ID of a
    /// trusted pipeline → URL of its issuer. See `projects.rs`.
    ///
    /// `administrator` → sequence of the newest event that these rows include · `administrator` ‖ 0 ‖ login of an account that has ever had this
    /// role → nothing. See `administrators.rs`.
    ///
    /// `usage` → sequence of the newest event that these rows include. `usage.rs` lists them.
    ///
    /// `mark` → sequence of the newest event that these rows include. `release_marks.rs` lists them.
    ///
    /// `sbom` → sequence of the last event that has changed one of these rows, absent before the first · `sbom:` ‖ canonical ID ‖ 0 ‖ version or
    /// digest → `state.v1.SbomRow` · `sbom-dropped` ‖ 0 ‖ sequence → checksums of the lists that this event has replaced or removed.
    Meta,
    /// sequence → record, the bytes that are hashed. Never changed, never deleted.
    Events,
    /// sequence → leaf hash (32 bytes) ‖ chain hash (32 bytes).
    Chain,
    /// stream ‖ 0 ‖ position → sequence.
    Streams,
    /// stream → position of its newest event.
    Heads,
    /// canonical name → `state.v1.CrateRow`.
    Crates,
    /// canonical name ‖ 0 ‖ version without build metadata → `state.v1.VersionRow`.
    Versions,
    /// canonical name ‖ 0 ‖ sequence of publication → line of the index file.
    Lines,
    /// SHA-256 of the secret of a token or session → `state.v1.TokenRow`. Rows of revoked tokens and ended sessions stay; the events of the
    /// account or session record that they are over.
    Tokens,
    /// token id → login.
    TokenIds,
}

impl Family {
    pub const ALL: [Family; 10] = [
        Family::Meta,
        Family::Events,
        Family::Chain,
        Family::Streams,
        Family::Heads,
        Family::Crates,
        Family::Versions,
        Family::Lines,
        Family::Tokens,
        Family::TokenIds,
    ];

    /// Rows that follow from the events alone: families, each with the prefix of the keys. `cratekeeper rebuild` creates them again, and
    /// `--verify` compares them byte for byte. Snapshots contain all rows.
    ///
    /// To add rows to [`Family::Meta`], add their prefix here. If the history can already contain events for them, because older releases
    /// store these events, too, also add the missing rows in the background, with a `BackfilledProjection`.
    pub(crate) const DERIVED: [(Family, &[u8]); 17] = [
        (Family::Chain, b""),
        (Family::Streams, b""),
        (Family::Heads, b""),
        (Family::Crates, b""),
        (Family::Versions, b""),
        (Family::Lines, b""),
        (Family::Tokens, b""),
        (Family::TokenIds, b""),
        (Family::Meta, META_SEARCH),
        (Family::Meta, META_IMAGES),
        (Family::Meta, META_PACKAGES),
        (Family::Meta, META_PUBLIC),
        (Family::Meta, META_PROJECTS),
        (Family::Meta, META_ADMINISTRATORS),
        (Family::Meta, META_USAGE),
        (Family::Meta, META_SBOMS),
        (Family::Meta, META_MARKS),
    ];

    /// Returns whether the row with this key is in [`Family::DERIVED`].
    pub(crate) fn is_derived(self, key: &[u8]) -> bool {
        Family::DERIVED.iter().any(|(family, prefix)| *family == self && key.starts_with(prefix))
    }

    pub fn name(self) -> &'static str {
        match self {
            Family::Meta => "meta",
            Family::Events => "events",
            Family::Chain => "chain",
            Family::Streams => "streams",
            Family::Heads => "heads",
            Family::Crates => "crates",
            Family::Versions => "versions",
            Family::Lines => "lines",
            Family::Tokens => "tokens",
            Family::TokenIds => "token_ids",
        }
    }
}

/// Rows to write, by family and key; `None` deletes.
pub(crate) type Rows = BTreeMap<Family, BTreeMap<Vec<u8>, Option<Vec<u8>>>>;

pub const META_APPLIED: &[u8] = b"applied";
pub const META_MEMBERSHIP: &[u8] = b"membership";
pub(crate) const META_HEAD: &[u8] = b"head";
pub(crate) const META_FORMAT: &[u8] = b"format";

/// This key is also the prefix of all keys of search rows.
pub(crate) const META_SEARCH: &[u8] = b"search";

pub(crate) const META_SEARCH_CATEGORIES: &[u8] = b"search-categories";

/// Prefix of all keys of rows about images.
pub(crate) const META_IMAGES: &[u8] = b"image";

/// This key is also the prefix of all keys of rows about packages.
pub(crate) const META_PACKAGES: &[u8] = b"package";

/// Prefix of all keys of rows about public packages.
pub(crate) const META_PUBLIC: &[u8] = b"public";

/// This key is also the prefix of all keys of rows about projects.
pub(crate) const META_PROJECTS: &[u8] = b"project";

/// This key is also the prefix of all keys of rows about administrators.
pub(crate) const META_ADMINISTRATORS: &[u8] = b"administrator";

/// This key is also the prefix of all keys of rows about usage.
pub(crate) const META_USAGE: &[u8] = b"usage";

/// This key is also the prefix of all keys of rows about lists of contents.
pub(crate) const META_SBOMS: &[u8] = b"sbom";

/// This key is also the prefix of all keys of rows about the marks of retention rules.
pub(crate) const META_MARKS: &[u8] = b"mark";

pub(crate) const PROJECT_RELEASES: &str = "project-release";
pub(crate) const IMAGE_BLOBS: &str = "image-blob";
pub(crate) const IMAGE_MANIFESTS: &str = "image-manifest";
pub(crate) const IMAGE_RETIRED: &str = "image-retired";
pub(crate) const PACKAGE_RETIRED: &str = "package-retired";
pub(crate) const PACKAGE_VERSIONS: &str = "package-version";
pub(crate) const PACKAGE_FILES: &str = "package-file";
pub(crate) const PUBLIC_FILES: &str = "public-file";

/// Key in [`Family::Meta`]. With an empty ID, it is the prefix of all these keys.
pub(crate) fn search_row(canonical: &str) -> Vec<u8> {
    named("search", canonical)
}

/// Key in [`Family::Meta`].
pub(crate) fn search_needs(canonical: &str) -> Vec<u8> {
    named("search-needs", canonical)
}

/// Key in [`Family::Meta`]. With an empty `dependent`, it is the prefix of all these keys of one crate.
pub(crate) fn search_dependent(canonical: &str, dependent: &str) -> Vec<u8> {
    named("search-dependents", format_args!("{canonical}\0{dependent}"))
}

/// Key in [`Family::Meta`]. With an empty `version`, it is the prefix of all these keys of one package.
pub(crate) fn search_version(package: &PackageId, version: &str) -> Vec<u8> {
    named("search-version", format_args!("{package}\0{version}"))
}

/// Key in [`Family::Meta`].
pub(crate) fn image_tag(image: &ImageName, tag: impl Display) -> Vec<u8> {
    named("image-tag", format_args!("{image}\0{tag}"))
}

/// Key in [`Family::Meta`]. With an empty `tag`, it is the prefix of all these keys of one image, and the first of them.
pub(crate) fn image_tag_order(image: &ImageName, tag: impl Display) -> Vec<u8> {
    named("image-tag-order", format_args!("{image}\0{tag}"))
}

/// Key in [`Family::Meta`]. With an empty `tag`, it is the prefix of all these keys of one manifest.
pub(crate) fn image_tagged(
    image: &ImageName,
    manifest: &ContentDigest,
    tag: impl Display,
) -> Vec<u8> {
    named("image-tagged", format_args!("{image}\0{manifest}\0{tag}"))
}

/// Key in [`Family::Meta`]. With an empty `digest`, it is the prefix of all these keys of one image.
pub(crate) fn image_manifest(image: &ImageName, digest: impl Display) -> Vec<u8> {
    named(IMAGE_MANIFESTS, format_args!("{image}\0{digest}"))
}

/// Key in [`Family::Meta`]. With an empty `digest`, it is the prefix of all these keys of one image.
pub(crate) fn image_retired(image: &ImageName, digest: impl Display) -> Vec<u8> {
    named(IMAGE_RETIRED, format_args!("{image}\0{digest}"))
}

/// Key in [`Family::Meta`].
pub(crate) fn image_expired(image: &ImageName, digest: &ContentDigest) -> Vec<u8> {
    named("image-expired", format_args!("{image}\0{digest}"))
}

/// Key in [`Family::Meta`].
pub(crate) fn image_missing(image: &ImageName, manifest: &ContentDigest) -> Vec<u8> {
    named("image-missing", format_args!("{image}\0{manifest}"))
}

/// Key in [`Family::Meta`]. With an empty `digest`, it is the prefix of all these keys of one subject.
pub(crate) fn image_referrer(
    image: &ImageName,
    subject: &ContentDigest,
    digest: impl Display,
) -> Vec<u8> {
    named("image-referrer", format_args!("{image}\0{subject}\0{digest}"))
}

/// Key in [`Family::Meta`]. With an empty `blocked`, it is the prefix of all these keys of one manifest.
pub(crate) fn image_block(
    digest: &ContentDigest,
    image: &ImageName,
    blocked: impl Display,
) -> Vec<u8> {
    let rest = format!("{image}\0{blocked}");
    [image_blocks(digest), rest.into_bytes()].concat()
}

/// Prefix of the keys of [`image_block`] in all images.
pub(crate) fn image_blocks(digest: &ContentDigest) -> Vec<u8> {
    named("image-block", format_args!("{digest}\0"))
}

/// Key in [`Family::Meta`]. With an empty `image`, it is the prefix of all these keys of one digest.
pub(crate) fn image_blob(digest: &ContentDigest, image: impl Display) -> Vec<u8> {
    named(IMAGE_BLOBS, format_args!("{digest}\0{image}"))
}

/// Key in [`Family::Meta`].
pub(crate) fn package_row(package: &PackageId) -> Vec<u8> {
    named("package", package.as_str())
}

/// Key in [`Family::Meta`].
pub(crate) fn package_version(package: &PackageId, version: &str) -> Vec<u8> {
    let numbers = version_numbers(package.format(), version).unwrap_or_default();
    let mut key = package_versions_with(package, &numbers);
    key.extend_from_slice(version.as_bytes());
    key
}

/// Key in [`Family::Meta`]. With an empty `release`, it is the prefix of all these keys of one package.
pub(crate) fn package_keep(package: &PackageId, release: &str) -> Vec<u8> {
    named("package-keep", format_args!("{package}\0{release}"))
}

/// Key in [`Family::Meta`].
pub(crate) fn package_retired(package: &PackageId, version: &str) -> Vec<u8> {
    named(PACKAGE_RETIRED, format_args!("{package}\0{version}"))
}

/// Prefix of the keys of all versions of a package.
pub(crate) fn package_versions(package: &PackageId) -> Vec<u8> {
    named(PACKAGE_VERSIONS, format_args!("{package}\0"))
}

/// Prefix of the keys of the versions that have these [`version_numbers`].
pub(crate) fn package_versions_with(package: &PackageId, numbers: &str) -> Vec<u8> {
    named(PACKAGE_VERSIONS, format_args!("{package}\0{numbers}\0"))
}

/// Key in [`Family::Meta`]. With an empty `name`, it is the prefix of all these keys of one version.
pub(crate) fn package_file(package: &PackageId, version: &str, name: &str) -> Vec<u8> {
    named(PACKAGE_FILES, format_args!("{package}\0{version}\0{name}"))
}

/// Prefix of the keys of all files of a package.
pub(crate) fn package_files(package: &PackageId) -> Vec<u8> {
    named(PACKAGE_FILES, format_args!("{package}\0"))
}

/// Key in [`Family::Meta`]. With an empty `version`, it is the prefix of all these keys of one name.
pub(crate) fn package_file_name(package: &PackageId, name: &str, version: &str) -> Vec<u8> {
    named("package-file-name", format_args!("{package}\0{name}\0{version}"))
}

/// Key in [`Family::Meta`]. With an empty `name`, it is the prefix of all these keys of one package.
pub(crate) fn public_file(package: &PublicId, name: &str) -> Vec<u8> {
    named(PUBLIC_FILES, format_args!("{}\0{name}", package.stored()))
}

/// Key in [`Family::Meta`]. With an empty `version`, it is the prefix of all these keys of one package.
pub(crate) fn public_removed(package: &PublicId, version: &str) -> Vec<u8> {
    named("public-removed", format_args!("{}\0{version}", package.stored()))
}

/// Like [`public_removed`].
pub(crate) fn public_reported(package: &PublicId, version: &str) -> Vec<u8> {
    named("public-reported", format_args!("{}\0{version}", package.stored()))
}

/// Key in [`Family::Meta`]. The newest release has the first key.
pub(crate) fn project_release(time_ms: u64, sequence: u64) -> Vec<u8> {
    let mut key = numbered(PROJECT_RELEASES, !time_ms);
    key.extend_from_slice(&(!sequence).to_be_bytes());
    key
}

/// Key in [`Family::Meta`].
pub(crate) fn project_blob(digest: &ContentDigest) -> Vec<u8> {
    named("project-blob", digest)
}

/// Key in [`Family::Meta`].
pub(crate) fn project_issuer(trust: impl Display) -> Vec<u8> {
    named("project-issuer", trust)
}

/// Key in [`Family::Meta`]. With an empty `login`, it is the prefix of all these keys.
pub(crate) fn administrator(login: &str) -> Vec<u8> {
    named("administrator", login)
}

/// Key in [`Family::Meta`].
pub fn removed_node(node: u64) -> Vec<u8> {
    numbered("removed", node)
}

/// Key in [`Family::Versions`].
pub(crate) fn version_key(canonical: &str, version: &Version) -> Vec<u8> {
    named(canonical, version.without_build())
}

/// Returns `name ‖ 0`, the prefix of all keys about one name or stream. Neither may contain a zero byte.
pub(crate) fn prefix(name: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(name.len() + 1);
    key.extend_from_slice(name.as_bytes());
    key.push(0);
    key
}

pub(crate) fn numbered(name: &str, number: u64) -> Vec<u8> {
    let mut key = prefix(name);
    key.extend_from_slice(&number.to_be_bytes());
    key
}

pub(crate) fn named(name: &str, rest: impl Display) -> Vec<u8> {
    let mut key = prefix(name);
    // Writing to memory cannot fail.
    let _ = write!(key, "{rest}");
    key
}
