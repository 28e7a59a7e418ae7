//! What a manifest of a public image names. Its text is a file of the image.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{ContentDigest, ManifestType, Rejection};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::image::manifest::parse;
use crate::public::invalid;

const PLATFORM_CHARS_MAX: usize = 64;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Manifest {
    pub media_type: String,
    /// Size of its text.
    pub bytes: u64,
    /// The platforms and attestations of an index.
    pub manifests: BTreeSet<String>,
    /// The name of the platform of each of them, in the same order. It is empty for an attestation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    platforms: Vec<String>,
    /// The layers and the configuration, with their sizes.
    pub blobs: BTreeMap<String, u64>,
    /// The blob that is the configuration.
    pub config: Option<String>,
}

/// What a mirror needs in addition to [`parse`].
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Sizes {
    schema_version: Option<u64>,
    media_type: Option<String>,
    config: Option<Part>,
    layers: Option<Vec<Part>>,
    manifests: Option<Vec<Part>>,
}

#[derive(Deserialize)]
struct Part {
    digest: String,
    size: u64,
    #[serde(default)]
    platform: Value,
}

impl Part {
    /// Returns a name that stays the same from one version of an image to the next.
    fn platform_name(&self) -> String {
        let [os, architecture, variant, release] = ["os", "architecture", "variant", "os.version"]
            .map(|key| self.platform[key].as_str().unwrap_or_default());
        if matches!(architecture, "" | "unknown") {
            return String::new();
        }

        let mut words = vec![os, architecture];
        // Some tools omit the default variant.
        words.extend(((architecture, variant) != ("arm64", "v8")).then_some(variant));
        // The fourth number of a Windows release changes with each patch.
        words.extend(release.split('.').take(3));
        words.retain(|word| !word.is_empty());
        words.join("/").chars().take(PLATFORM_CHARS_MAX).collect()
    }
}

impl Manifest {
    /// Takes the type from the text, because the digest covers only that. Just the types of OCI can be missing there, as in old Helm charts.
    pub fn read(text: &[u8]) -> Result<Manifest, Rejection> {
        let sizes: Sizes = serde_json::from_slice(text).map_err(invalid)?;
        if sizes.schema_version == Some(1) {
            return Err(Rejection::invalid(
                "it has Docker's schema 1, which is not supported. Use a newer tag",
            ));
        }
        let implied = match sizes.manifests {
            Some(_) => ManifestType::OciIndex,
            None => ManifestType::OciManifest,
        };
        let parsed = parse(sizes.media_type.is_none().then(|| implied.as_str()), text)?;
        let mut manifest = Manifest {
            media_type: parsed.media_type.as_str().to_owned(),
            bytes: text.len() as u64,
            config: sizes.config.as_ref().map(|it| it.digest.clone()),
            ..Manifest::default()
        };
        if parsed.media_type.is_index() {
            manifest.manifests = parsed.parts.iter().map(ToString::to_string).collect();
            let listed = sizes.manifests.iter().flatten();
            let mut names =
                BTreeMap::from_iter(listed.map(|it| (it.digest.clone(), it.platform_name())));
            let name = |digest: &String| names.remove(digest).unwrap_or_default();
            manifest.platforms = manifest.manifests.iter().map(name).collect();
        }
        let lists = sizes.layers.into_iter().chain(sizes.manifests).flatten();
        for Part { digest, size, .. } in sizes.config.into_iter().chain(lists) {
            if !manifest.manifests.contains(&digest) {
                manifest.blobs.insert(digest, size);
            }
        }
        manifest.validate()?;
        Ok(manifest)
    }

    /// Returns false for an index that release 0.4.0 has recorded, which omits the names of platforms.
    pub fn has_platforms(&self) -> bool {
        self.platforms.len() == self.manifests.len()
    }

    /// Returns the digest and the name of each platform.
    pub(super) fn platforms(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = self.manifests.iter().zip(&self.platforms);
        let named = all.filter(|(_, name)| !name.is_empty());
        named.map(|(digest, name)| (digest.as_str(), name.as_str()))
    }

    /// Returns the digests of all that it names.
    pub(super) fn parts(&self) -> impl Iterator<Item = &str> {
        self.manifests.iter().chain(self.blobs.keys()).map(String::as_str)
    }

    /// A record can come from a bundle, and its texts become headers and paths.
    pub(super) fn validate(&self) -> Result<(), Rejection> {
        ManifestType::parse(&self.media_type)?;
        self.parts().try_for_each(|it| ContentDigest::parse(it).map(drop))
    }
}
