//! What describes a manifest: signatures, attestations and lists of components. New programs name the manifest as the subject. Older releases of cosign
//! only name it in a tag, such as `sha256-….sig`.

pub const SIGNATURE: &str = "Signature";
const COMPONENTS: &str = "SBOM";
const ATTESTATION: &str = "Attestation";

/// Endings of the tags of cosign.
const ENDINGS: [(&str, &str); 3] = [("sig", SIGNATURE), ("att", ATTESTATION), ("sbom", COMPONENTS)];
/// Parts of artifact types, such as `application/vnd.dev.sigstore.bundle.v0.3+json` and `application/vnd.cncf.notary.signature`.
const PARTS: [(&str, &str); 7] = [
    (".sig", SIGNATURE),
    ("spdx", COMPONENTS),
    ("cyclonedx", COMPONENTS),
    ("sbom", COMPONENTS),
    ("in-toto", ATTESTATION),
    ("provenance", ATTESTATION),
    ("attestation", ATTESTATION),
];

/// Names the kind of a manifest about another one. This is its type if people have no better name for that.
pub fn kind(artifact_type: Option<&str>) -> &str {
    let artifact_type = artifact_type.unwrap_or("File");
    let mut known = PARTS.iter();
    let known = known.find(|(part, _)| artifact_type.contains(part));
    known.map_or(artifact_type, |(_, kind)| kind)
}

/// Returns the tags with which cosign names what is about a manifest, each with its kind.
pub fn tags_about(digest: &str) -> impl Iterator<Item = (String, &'static str)> {
    let digits = digest.strip_prefix("sha256:").into_iter();
    digits.flat_map(|digits| {
        ENDINGS.map(|(ending, kind)| (format!("sha256-{digits}.{ending}"), kind))
    })
}

/// Returns the digest of the manifest to which such a tag belongs.
pub fn subject_of(tag: &str) -> Option<String> {
    let (digest, _) = tag.split_once('.')?;
    Some(format!("sha256:{}", digest.strip_prefix("sha256-")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_types_have_names() {
        for (artifact_type, expected) in [
            ("application/vnd.dev.cosign.artifact.sig.v1+json", SIGNATURE),
            ("application/vnd.dev.sigstore.bundle.v0.3+json", SIGNATURE),
            ("application/vnd.cncf.notary.signature", SIGNATURE),
            ("application/spdx+json", COMPONENTS),
            ("application/vnd.in-toto+json", ATTESTATION),
            ("application/x.report", "application/x.report"),
        ] {
            assert_eq!(kind(Some(artifact_type)), expected);
        }
        assert_eq!(kind(None), "File");
    }

    #[test]
    fn tags_of_cosign_belong_to_a_manifest() {
        let tags: Vec<_> = tags_about("sha256:ab").collect();
        assert_eq!(tags[0], ("sha256-ab.sig".to_owned(), SIGNATURE));
        for (tag, _) in &tags {
            assert_eq!(subject_of(tag).as_deref(), Some("sha256:ab"));
        }
        assert_eq!(tags_about("sha512:ab").count(), 0);
        assert_eq!(subject_of("1.4.0"), None);
    }
}
