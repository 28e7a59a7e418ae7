//! Container images: names, tags, digests, and what the registry knows about their parts. An image is what OCI calls a repository.

use std::collections::{BTreeMap, BTreeSet};

use crate::limits::{IMAGE_NAME_CHARS_MAX, TAG_CHARS_MAX};
use crate::rejection::{invalid, shown};
use crate::{Checksum, Login, Rejection, SessionId};

/// Lower-case parts that are separated by `/`, such as `platform/api`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ImageName(String);

impl ImageName {
    pub fn parse(text: &str) -> Result<ImageName, Rejection> {
        if text.len() > IMAGE_NAME_CHARS_MAX {
            return invalid(format!(
                "the image name `{}` is too long: maximum {IMAGE_NAME_CHARS_MAX} characters",
                shown(text),
            ));
        }
        if text.split('/').all(is_part) {
            return Ok(ImageName(text.to_owned()));
        }
        invalid(format!(
            "invalid image name `{}`: use lower-case letters, digits, and single `.`, `_`, `-` and `/` between them",
            shown(text),
        ))
    }

    /// Returns whether a name can begin with this text.
    pub(crate) fn can_begin_with(text: &str) -> bool {
        // Whatever separator the text ends with, a digit can follow.
        ImageName::parse(&format!("{text}0")).is_ok()
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the first part of a name with several. It can be the name of a team.
    pub fn group(&self) -> Option<&str> {
        self.0.split_once('/').map(|(group, _)| group)
    }
}

/// Returns whether this is one part of a name: letters and digits, separated by `.`, `_`, `__` or any number of `-`.
fn is_part(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let mut separators = text.split(is_plain).filter(|it| !it.is_empty());
    text.starts_with(is_plain)
        && text.ends_with(is_plain)
        && separators.all(|it| matches!(it, "." | "_" | "__") || it.chars().all(|c| c == '-'))
}

impl std::fmt::Display for ImageName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// A name for a manifest, such as `1.4.0` or `latest`. It can be set again.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tag(String);

impl Tag {
    pub fn parse(text: &str) -> Result<Tag, Rejection> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let all = text.chars().all(|c| is_plain(c) || matches!(c, '.' | '-'));
        if text.len() <= TAG_CHARS_MAX && text.starts_with(is_plain) && all {
            return Ok(Tag(text.to_owned()));
        }
        invalid(format!(
            "invalid tag `{}`: use at most {TAG_CHARS_MAX} letters, digits, `_`, `.` and `-`, and begin with none of the last two",
            shown(text),
        ))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns whether this is a version such as `1.4.0` or `v1.4.0-rc.1`.
    pub(crate) fn is_version(&self) -> bool {
        let number = self.0.strip_prefix('v').unwrap_or(&self.0);
        semver::Version::parse(number).is_ok()
    }
}

impl std::fmt::Display for Tag {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// Hash of the content of a blob or manifest. Clients choose the algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ContentDigest {
    Sha256([u8; 32]),
    Sha512([u8; 64]),
}

impl ContentDigest {
    /// `sha256:` or `sha512:`, and lower-case hex digits.
    pub fn parse(text: &str) -> Result<ContentDigest, Rejection> {
        let lower_case = !text.contains(|c: char| c.is_ascii_uppercase());
        let (mut short, mut long) = ([0; 32], [0; 64]);
        match text.split_once(':') {
            Some(("sha256", hex)) if lower_case && decode(hex, &mut short) => {
                Ok(ContentDigest::Sha256(short))
            }
            Some(("sha512", hex)) if lower_case && decode(hex, &mut long) => {
                Ok(ContentDigest::Sha512(long))
            }
            _ => invalid(format!(
                "invalid digest `{}`: expected `sha256:` and 64 lowercase hex digits, or `sha512:` and 128",
                shown(text),
            )),
        }
    }

    /// Returns `None` if no supported algorithm has hashes of this length.
    pub fn from_bytes(bytes: &[u8]) -> Option<ContentDigest> {
        let short = bytes.try_into().map(ContentDigest::Sha256);
        short
            .or_else(|_| bytes.try_into().map(ContentDigest::Sha512))
            .ok()
    }

    pub fn as_bytes(&self) -> &[u8] {
        match self {
            ContentDigest::Sha256(bytes) => bytes,
            ContentDigest::Sha512(bytes) => bytes,
        }
    }

    /// Returns the SHA-256, if this is one.
    pub fn checksum(&self) -> Option<Checksum> {
        match self {
            ContentDigest::Sha256(bytes) => Some(Checksum(*bytes)),
            ContentDigest::Sha512(_) => None,
        }
    }
}

fn decode(hex: &str, bytes: &mut [u8]) -> bool {
    hex::decode_to_slice(hex, bytes).is_ok()
}

impl From<Checksum> for ContentDigest {
    fn from(checksum: Checksum) -> ContentDigest {
        ContentDigest::Sha256(checksum.0)
    }
}

impl std::fmt::Display for ContentDigest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let algorithm = match self {
            ContentDigest::Sha256(_) => "sha256",
            ContentDigest::Sha512(_) => "sha512",
        };
        write!(f, "{algorithm}:{}", hex::encode(self.as_bytes()))
    }
}

/// Name of an object in the tarball store that contains a blob or manifest. It is never used again, so an object can be deleted without a look at
/// uploads that are in progress. This is a version 7 UUID, which begins with the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectId(pub [u8; 16]);

impl ObjectId {
    /// 32 lower-case hex digits.
    pub fn parse(text: &str) -> Result<ObjectId, Rejection> {
        let mut bytes = [0; 16];
        let lower_case = !text.contains(|c: char| c.is_ascii_uppercase());
        if lower_case && decode(text, &mut bytes) {
            return Ok(ObjectId(bytes));
        }
        invalid("invalid object: expected 32 lowercase hex digits")
    }

    /// Returns when the upload began, by the clock of the node that received it.
    pub fn created_ms(&self) -> u64 {
        let time = self.0[..6].iter();
        time.fold(0, |time, byte| time << 8 | u64::from(*byte))
    }
}

impl std::fmt::Display for ObjectId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", hex::encode(self.0))
    }
}

/// The types of manifests that clients can store. Browsers run none of them as a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ManifestType {
    OciManifest,
    OciIndex,
    DockerManifest,
    DockerList,
}

impl ManifestType {
    pub const ALL: [ManifestType; 4] = [
        ManifestType::OciManifest,
        ManifestType::OciIndex,
        ManifestType::DockerManifest,
        ManifestType::DockerList,
    ];

    pub fn parse(text: &str) -> Result<ManifestType, Rejection> {
        let known = ManifestType::ALL.into_iter();
        match known.clone().find(|known| known.as_str() == text) {
            Some(known) => Ok(known),
            None => {
                let known: Vec<&str> = known.map(ManifestType::as_str).collect();
                invalid(format!(
                    "unsupported type of manifest `{}`: expected {}",
                    shown(text),
                    known.join(", "),
                ))
            }
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            ManifestType::OciManifest => "application/vnd.oci.image.manifest.v1+json",
            ManifestType::OciIndex => "application/vnd.oci.image.index.v1+json",
            ManifestType::DockerManifest => "application/vnd.docker.distribution.manifest.v2+json",
            ManifestType::DockerList => "application/vnd.docker.distribution.manifest.list.v2+json",
        }
    }

    /// Returns whether such a manifest names other manifests, one for each platform, instead of blobs.
    pub fn is_index(self) -> bool {
        matches!(self, ManifestType::OciIndex | ManifestType::DockerList)
    }
}

/// What the registry needs to know about a manifest. Its text is an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageManifest {
    pub digest: ContentDigest,
    pub bytes: u64,
    pub object: ObjectId,
    pub media_type: ManifestType,
    /// What kind of artifact this is, such as a signature or a chart.
    pub artifact_type: Option<String>,
    /// The manifest that this one describes. It may not exist yet.
    pub subject: Option<ContentDigest>,
    /// Manifests if this is an index, and otherwise blobs. The image contains them, except for platforms that no one has copied yet.
    pub parts: BTreeSet<ContentDigest>,
    /// Blobs that an index names, as in caches of BuildKit. The image must contain them, too.
    pub index_blobs: BTreeSet<ContentDigest>,
}

impl ImageManifest {
    /// Returns the manifests that this one names.
    pub fn manifests(&self) -> &BTreeSet<ContentDigest> {
        static NONE: BTreeSet<ContentDigest> = BTreeSet::new();
        if self.media_type.is_index() {
            &self.parts
        } else {
            &NONE
        }
    }

    /// Returns the blobs that the image must contain.
    pub fn blobs(&self) -> &BTreeSet<ContentDigest> {
        if self.media_type.is_index() {
            &self.index_blobs
        } else {
            &self.parts
        }
    }

    pub fn kind(&self) -> ArtifactKind {
        let artifact_type = self.artifact_type.as_deref();
        let is_plain = artifact_type.is_none_or(|it| CONTAINER_TYPES.contains(&it));
        if is_plain && self.index_blobs.is_empty() {
            ArtifactKind::Container
        } else {
            ArtifactKind::Other(self.artifact_type.clone())
        }
    }
}

/// Artifact types of images that containers run. Indexes for several platforms have none.
pub const CONTAINER_TYPES: [&str; 2] = [
    "application/vnd.oci.image.config.v1+json",
    "application/vnd.docker.container.image.v1+json",
];

/// What a manifest is good for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ArtifactKind {
    /// Docker and Kubernetes run it.
    Container,
    /// A chart, a signature or a cache, for example. Contains the artifact type, if there is one.
    Other(Option<String>),
}

impl std::fmt::Display for ArtifactKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ArtifactKind::Container => f.write_str("a container image"),
            ArtifactKind::Other(Some(text)) if text.contains(".helm.") => {
                f.write_str("a Helm chart")
            }
            ArtifactKind::Other(Some(text)) => write!(f, "an artifact of the type `{text}`"),
            ArtifactKind::Other(None) => f.write_str("an index of layers"),
        }
    }
}

/// A manifest of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredManifest {
    pub manifest: ImageManifest,
    /// Number of indexes of this image that name it.
    pub indexes: u64,
    pub pushed_at_ms: u64,
    pub pushed_by: Option<Login>,
}

/// A blob of an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredBlob {
    pub object: ObjectId,
    pub bytes: u64,
    /// Number of manifests of this image that name it.
    pub manifests: u64,
    /// Since when no manifest has named it, if `manifests` is 0.
    pub unused_since_ms: u64,
}

impl StoredBlob {
    /// Returns whether clients may still name the blob in a new manifest without an upload. They have [`OFFERED_MS`] left to do so.
    pub fn is_offered(&self, now_ms: u64) -> bool {
        self.manifests > 0 || now_ms < self.unused_since_ms.saturating_add(OFFERED_MS)
    }

    /// Returns whether the cluster may remove the blob.
    pub fn is_unused(&self, now_ms: u64) -> bool {
        self.manifests == 0 && self.unused_since_ms.saturating_add(2 * OFFERED_MS) <= now_ms
    }
}

/// How long the registry reports a blob that no manifest names. After twice this time, it is removed.
pub(crate) const OFFERED_MS: u64 = 12 * 60 * 60 * 1000;

/// A tag of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredTag {
    pub digest: ContentDigest,
    pub set_at_ms: u64,
    pub set_by: Option<Login>,
    /// Session of the author, unless it used a token.
    pub set_in: Option<SessionId>,
    /// The tag no longer exists. Tags that are versions may never get other content.
    pub removed: bool,
}

/// What a decision about an image reads. There are too many events to fold them.
#[derive(Debug, Clone, Default)]
pub struct ImageView {
    /// Those parts that [`ImageCommand::needs`](crate::ImageCommand::needs) names, as far as they exist.
    pub blobs: BTreeMap<ContentDigest, StoredBlob>,
    /// Each with the number of indexes that name it. The rest of thousands of manifests would fill the memory.
    pub manifests: BTreeMap<ContentDigest, u64>,
    /// The manifest that the command pushes, if the image has it already.
    pub pushed: Option<ImageManifest>,
    pub tags: BTreeMap<Tag, StoredTag>,
    /// What the tags of a pushed manifest name so far.
    pub replaced: BTreeMap<Tag, ArtifactKind>,
    /// The image has, or had, at least one tag.
    pub has_tags: bool,
    /// The blob to mount, if another image that the caller can see contains it.
    pub mounted: Option<StoredBlob>,
}

/// What [`ImageView`] must contain for a decision.
#[derive(Debug, Clone, Default)]
pub struct ImageNeeds<'a> {
    pub blobs: Vec<&'a ContentDigest>,
    pub manifests: Vec<&'a ContentDigest>,
    pub pushed: Option<&'a ContentDigest>,
    pub tags: Vec<&'a Tag>,
    /// Also the tags of this manifest. One more than [`TAGS_PER_REMOVAL_MAX`](crate::limits::TAGS_PER_REMOVAL_MAX) is enough.
    pub tags_of: Option<&'a ContentDigest>,
    pub mounted: Option<(&'a ImageName, &'a ContentDigest)>,
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn image_names_are_those_of_the_specification() {
        for good in [
            "a",
            "platform/api",
            "a.b/c_d/e__f/g---h",
            "blobs/manifests",
            "0/1",
        ] {
            assert_eq!(ImageName::parse(good).unwrap().as_str(), good);
        }
        for bad in [
            "",
            "/",
            "a/",
            "/a",
            "a//b",
            "A",
            "a..b",
            "a._b",
            "a___b",
            "-a",
            "a-",
            "a/../b",
            "a b",
            "ä",
            &"a".repeat(201),
        ] {
            assert!(ImageName::parse(bad).is_err(), "{bad}");
        }
        assert_snapshot!(ImageName::parse("Api").unwrap_err(), @"invalid image name `Api`: use lower-case letters, digits, and single `.`, `_`, `-` and `/` between them");
        for (begin, can) in [
            ("a", true),
            ("a/", true),
            ("a-", true),
            ("", true),
            ("a//", false),
        ] {
            assert_eq!(ImageName::can_begin_with(begin), can, "{begin}");
        }
        assert_eq!(ImageName::parse("a/b/c").unwrap().group(), Some("a"));
        assert_eq!(ImageName::parse("a").unwrap().group(), None);
    }

    #[test]
    fn tags_are_those_of_the_specification() {
        for good in ["latest", "1.4.0", "_a", "V1-rc.1", &"a".repeat(128)] {
            assert_eq!(Tag::parse(good).unwrap().as_str(), good);
        }
        for bad in ["", ".a", "-a", "a b", "a/b", "a:b", "ä", &"a".repeat(129)] {
            assert!(Tag::parse(bad).is_err(), "{bad}");
        }
        let is_version = |text| Tag::parse(text).unwrap().is_version();
        assert!(is_version("1.4.0") && is_version("v1.4.0-rc.1"));
        assert!(!is_version("1.4") && !is_version("latest"));
    }

    #[test]
    fn digests_name_their_algorithm() {
        for text in [
            format!("sha256:{}", "0a".repeat(32)),
            format!("sha512:{}", "0a".repeat(64)),
        ] {
            let digest = ContentDigest::parse(&text).unwrap();
            assert_eq!(digest.to_string(), text);
            assert_eq!(ContentDigest::from_bytes(digest.as_bytes()), Some(digest));
        }
        assert_eq!(ContentDigest::from_bytes(&[0; 20]), None);
        assert!(ContentDigest::parse(&format!("sha256:{}", "0A".repeat(32))).is_err());
        assert!(ContentDigest::parse(&format!("sha512:{}", "0a".repeat(32))).is_err());
        assert_snapshot!(ContentDigest::parse("md5:00").unwrap_err(), @"invalid digest `md5:00`: expected `sha256:` and 64 lowercase hex digits, or `sha512:` and 128");
    }

    #[test]
    fn an_object_begins_with_its_time() {
        let object = ObjectId::parse("019a9f8c2e00700080000000000000ff").unwrap();
        assert_eq!(object.created_ms(), 0x019a_9f8c_2e00);
        assert_eq!(object.to_string(), "019a9f8c2e00700080000000000000ff");
        assert!(ObjectId::parse("019A9F8C2E00700080000000000000FF").is_err());
    }

    #[test]
    fn a_blob_is_offered_for_half_of_its_time() {
        let blob = |manifests| StoredBlob {
            object: ObjectId([0; 16]),
            bytes: 1,
            manifests,
            unused_since_ms: 1_000,
        };
        let states = |blob: StoredBlob, now_ms| (blob.is_offered(now_ms), blob.is_unused(now_ms));
        assert_eq!(states(blob(0), 999 + OFFERED_MS), (true, false));
        assert_eq!(states(blob(0), 1_000 + OFFERED_MS), (false, false));
        assert_eq!(states(blob(0), 999 + 2 * OFFERED_MS), (false, false));
        assert_eq!(states(blob(0), 1_000 + 2 * OFFERED_MS), (false, true));
        assert_eq!(states(blob(1), u64::MAX), (true, false));
    }
}
