//! Manifests: which type they have, and what they name. Unknown fields are ignored, and null means absent.

mod document;

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::limits::{
    ARTIFACT_TYPE_CHARS_MAX, IMAGE_MANIFEST_BYTES_MAX, MANIFEST_PARTS_MAX,
};
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{ContentDigest, ManifestType, Rejection, shown};

use document::{Descriptor, Document};

/// What a registry must know about a manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParsedManifest {
    pub media_type: ManifestType,
    /// What kind of artifact this is. For images without such a field, it is the type of their configuration.
    pub artifact_type: Option<String>,
    /// The manifest that this one describes. It may not exist yet.
    pub subject: Option<ContentDigest>,
    /// What the image must contain: manifests if this is an index, and otherwise blobs.
    pub parts: BTreeSet<ContentDigest>,
    /// What an index names that is no manifest by its type. BuildKit stores the layers of its cache like that.
    pub other_parts: BTreeSet<ContentDigest>,
    /// Layers with their own URLs. The image may contain them, too.
    pub available_elsewhere: BTreeSet<ContentDigest>,
}

/// Parses a manifest. `content_type` is the header with which the client has sent it.
pub fn parse(content_type: Option<&str>, bytes: &[u8]) -> Result<ParsedManifest, Rejection> {
    if bytes.len() > IMAGE_MANIFEST_BYTES_MAX {
        return Err(too_large());
    }
    let sent = content_type.map(without_parameters).filter(|text| !text.is_empty());
    if sent.is_some_and(|text| text.starts_with(SCHEMA_1)) {
        return invalid(NO_SCHEMA_1);
    }
    let document = Document::parse(bytes).map_err(|error| {
        Rejection::invalid(format!("invalid manifest: {}", shown(&error.to_string())))
    })?;
    match document.schema_version {
        Some(2) => {}
        Some(1) => return invalid(NO_SCHEMA_1),
        _ => return invalid("invalid manifest: expected `\"schemaVersion\": 2`"),
    }
    let media_type = media_type(sent, document.media_type.as_deref())?;
    must_be_unambiguous(media_type, &document)?;
    let mut parts = BTreeSet::new();
    let (mut other_parts, mut available_elsewhere) = (BTreeSet::new(), BTreeSet::new());
    for part in document.parts() {
        let digest = ContentDigest::parse(&part.digest)?;
        if media_type.is_index() && !part.is_manifest() {
            other_parts.insert(digest);
        } else if part.has_urls() && !media_type.is_index() {
            available_elsewhere.insert(digest);
        } else {
            parts.insert(digest);
        }
    }
    if parts.len() + other_parts.len() + available_elsewhere.len() > MANIFEST_PARTS_MAX {
        return invalid(format!(
            "invalid manifest: too many digests, maximum {MANIFEST_PARTS_MAX}"
        ));
    }
    let subject = document.subject.as_ref();
    let subject = subject.map(|subject| ContentDigest::parse(&subject.digest));
    Ok(ParsedManifest {
        media_type,
        subject: subject.transpose()?,
        parts,
        other_parts,
        available_elsewhere,
        artifact_type: artifact_type(document)?,
    })
}

/// Returns the annotations of a stored manifest.
pub fn annotations(bytes: &[u8]) -> BTreeMap<String, String> {
    let document = Document::parse(bytes).ok();
    let annotations = document.and_then(|document| document.annotations);
    annotations.map(|annotations| annotations.0).unwrap_or_default()
}

/// The answer to a client that sends a manifest of more than 4 MiB.
pub fn too_large() -> Rejection {
    Rejection::too_large(format!(
        "the manifest is too large: maximum {IMAGE_MANIFEST_BYTES_MAX} bytes"
    ))
}

/// Beginning of the types of old manifests. Some have signatures, and end in `+prettyjws`.
const SCHEMA_1: &str = "application/vnd.docker.distribution.manifest.v1+";
/// Docker 20.10 hides the first error. It then sends the old format, and only shows why that was rejected.
const NO_SCHEMA_1: &str = "manifests of Docker's schema 1 are not supported. If Docker has sent one after another manifest, its log contains the reason why the registry rejected that";

fn without_parameters(content_type: &str) -> &str {
    content_type.split(';').next().unwrap_or_default().trim()
}

/// Returns the type. If the header and the document name different ones, clients would not agree about the content.
fn media_type(sent: Option<&str>, field: Option<&str>) -> Result<ManifestType, Rejection> {
    match (sent, field) {
        (Some(sent), Some(field)) if sent != field => invalid(format!(
            "the manifest was sent as `{}`, but its `mediaType` is `{}`; use the same type in both places",
            shown(sent),
            shown(field),
        )),
        (Some(text), _) | (None, Some(text)) => ManifestType::parse(text),
        (None, None) => invalid("the type of the manifest is missing; send it as `Content-Type`"),
    }
}

/// Clients that do not look at the type must not take an index for an image, or an image for an index.
fn must_be_unambiguous(media_type: ManifestType, document: &Document) -> Result<(), Rejection> {
    if media_type.is_index() {
        if document.config.is_some() || document.layers.is_some() {
            return invalid("invalid manifest: an index must have neither `config` nor `layers`");
        }
    } else if document.manifests.is_some() {
        return invalid("invalid manifest: an image must not have `manifests`");
    } else if document.config.is_none() {
        return invalid("invalid manifest: `config` is missing");
    }
    Ok(())
}

fn artifact_type(document: Document) -> Result<Option<String>, Rejection> {
    let is_set = |text: &String| !text.is_empty();
    let of_config = document.config.and_then(|config| config.media_type);
    let artifact_type = document.artifact_type.filter(is_set).or(of_config);
    match artifact_type.filter(is_set) {
        Some(text)
            if text.len() > ARTIFACT_TYPE_CHARS_MAX
                || text.contains(|c: char| !c.is_ascii_graphic()) =>
        {
            invalid(format!(
                "invalid artifact type `{}`: expected a media type of at most {ARTIFACT_TYPE_CHARS_MAX} characters",
                shown(&text),
            ))
        }
        artifact_type => Ok(artifact_type),
    }
}

impl Document {
    /// Returns what the image must contain. The subject may be missing.
    fn parts(&self) -> impl Iterator<Item = &Descriptor> {
        let lists = [&self.layers, &self.manifests].into_iter().flatten();
        let listed = lists.flat_map(|list| &list.0);
        self.config.iter().chain(listed)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::{Value, json};

    use cratekeeper_domain::RejectionKind;

    use super::*;

    const OCI: &str = "application/vnd.oci.image.manifest.v1+json";
    const INDEX: &str = "application/vnd.oci.image.index.v1+json";

    fn digest(number: usize) -> String {
        format!("sha256:{number:064x}")
    }

    fn image(more: &Value) -> Value {
        let mut image = json!({
            "schemaVersion": 2,
            "mediaType": OCI,
            "config": {"mediaType": "application/x.config", "digest": digest(1), "size": 2},
            "layers": [{"digest": digest(2)}, {"digest": digest(2)}],
        });
        for (field, value) in more.as_object().unwrap() {
            image[field] = value.clone();
        }
        image
    }

    fn parsed(manifest: &Value) -> ParsedManifest {
        parse(None, manifest.to_string().as_bytes()).unwrap()
    }

    fn refused(content_type: Option<&str>, manifest: &Value) -> String {
        let parsed = parse(content_type, manifest.to_string().as_bytes());
        parsed.unwrap_err().to_string()
    }

    fn digests(numbers: &[usize]) -> BTreeSet<ContentDigest> {
        let digests = numbers.iter().map(|number| digest(*number));
        digests.map(|text| ContentDigest::parse(&text).unwrap()).collect()
    }

    #[test]
    fn a_manifest_names_each_part_once() {
        let manifest = parsed(&image(&json!({"unknown": {"digest": "x"}})));
        assert_eq!(manifest.media_type, ManifestType::OciManifest);
        assert_eq!(manifest.parts, digests(&[1, 2]));
        assert_eq!(manifest.artifact_type.as_deref(), Some("application/x.config"));
        let typed = parsed(&image(&json!({"artifactType": "application/x.chart"})));
        assert_eq!(typed.artifact_type.as_deref(), Some("application/x.chart"));
        assert_eq!(parsed(&image(&json!({"layers": null}))).parts, digests(&[1]));
    }

    #[test]
    fn subjects_and_layers_from_elsewhere_can_be_missing() {
        let foreign = json!({"digest": digest(3), "urls": ["https://example.com/layer"]});
        let manifest = parsed(&image(&json!({
            "layers": [foreign, {"digest": digest(4), "urls": []}],
            "subject": {"digest": digest(5)},
        })));
        assert_eq!(manifest.parts, digests(&[1, 4]));
        assert_eq!(manifest.available_elsewhere, digests(&[3]));
        assert_eq!(manifest.subject, digests(&[5]).pop_first());
    }

    #[test]
    fn an_index_names_manifests() {
        let index = json!({
            "schemaVersion": 2,
            "manifests": [{"digest": digest(1), "urls": ["x"]}, {"digest": digest(2)}],
        });
        let content_type = format!("{INDEX}; charset=utf-8");
        let index = parse(Some(&content_type), index.to_string().as_bytes()).unwrap();
        assert_eq!(index.parts, digests(&[1, 2]));
        assert_eq!(index.artifact_type, None);
        let cache = parsed(&json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": [
            {"digest": digest(1), "mediaType": OCI},
            {"digest": digest(2), "mediaType": "application/vnd.oci.image.layer.v1.tar+gzip"},
            {"digest": digest(3), "mediaType": "application/vnd.buildkit.cacheconfig.v0"},
        ]}));
        assert_eq!(cache.parts, digests(&[1]));
        assert_eq!(cache.other_parts, digests(&[2, 3]));
        let empty = json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": null});
        assert_eq!(parsed(&empty).parts, BTreeSet::new());
    }

    #[test]
    fn clients_must_agree_about_the_type() {
        assert_snapshot!(refused(Some(INDEX), &image(&json!({}))), @"the manifest was sent as `application/vnd.oci.image.index.v1+json`, but its `mediaType` is `application/vnd.oci.image.manifest.v1+json`; use the same type in both places");
        assert_snapshot!(refused(None, &image(&json!({"manifests": []}))), @"invalid manifest: an image must not have `manifests`");
        assert_snapshot!(refused(None, &image(&json!({"mediaType": INDEX}))), @"invalid manifest: an index must have neither `config` nor `layers`");
        assert_snapshot!(refused(None, &image(&json!({"mediaType": null}))), @"the type of the manifest is missing; send it as `Content-Type`");
        assert_snapshot!(refused(Some("text/html"), &image(&json!({"mediaType": null}))), @"unsupported type of manifest `text/html`: expected application/vnd.oci.image.manifest.v1+json, application/vnd.oci.image.index.v1+json, application/vnd.docker.distribution.manifest.v2+json, application/vnd.docker.distribution.manifest.list.v2+json");
    }

    #[test]
    fn old_and_malformed_manifests_are_refused() {
        let old = refused(None, &image(&json!({"schemaVersion": 1})));
        assert_snapshot!(old, @"manifests of Docker's schema 1 are not supported. If Docker has sent one after another manifest, its log contains the reason why the registry rejected that");
        let signed = "application/vnd.docker.distribution.manifest.v1+prettyjws";
        assert_eq!(refused(Some(signed), &json!({})), old);
        assert_snapshot!(refused(None, &json!({})), @r#"invalid manifest: expected `"schemaVersion": 2`"#);
        assert_snapshot!(refused(None, &image(&json!({"config": null}))), @"invalid manifest: `config` is missing");
        let without_digest = refused(None, &image(&json!({"layers": [{}]})));
        assert!(without_digest.starts_with("invalid manifest: missing field `digest`"));
        assert_snapshot!(refused(None, &image(&json!({"layers": [{"digest": "md5:0"}]}))), @"invalid digest `md5:0`: expected `sha256:` and 64 lowercase hex digits, or `sha512:` and 128");
        let with_number = refused(None, &image(&json!({"annotations": {"a": 1}})));
        assert!(with_number.starts_with("invalid manifest: invalid type: integer `1`"));
        assert_snapshot!(refused(None, &image(&json!({"artifactType": "a b"}))), @"invalid artifact type `a b`: expected a media type of at most 256 characters");
    }

    #[test]
    fn large_manifests_are_refused() {
        let layers = |count: usize| {
            let layers = (0..count).map(|number| json!({"digest": digest(number)}));
            image(&json!({"layers": layers.collect::<Vec<_>>()}))
        };
        assert_eq!(parsed(&layers(MANIFEST_PARTS_MAX)).parts.len(), MANIFEST_PARTS_MAX);
        let long = refused(None, &layers(MANIFEST_PARTS_MAX + 1));
        assert!(long.starts_with("invalid manifest: a list has more than 4000 items"));
        let deep = format!("{{\"x\":{}1{}}}", "[".repeat(1000), "]".repeat(1000));
        assert!(parse(None, deep.as_bytes()).is_err());
        let large = vec![b' '; IMAGE_MANIFEST_BYTES_MAX + 1];
        assert_eq!(parse(None, &large).unwrap_err().kind, RejectionKind::TooLarge);
    }

    #[test]
    fn annotations_are_read_from_the_stored_text() {
        let manifest = image(&json!({"annotations": {"b": "2", "a": "1"}}));
        let annotations = annotations(manifest.to_string().as_bytes());
        let pairs: Vec<(&str, &str)> = annotations.iter().map(|(a, b)| (&**a, &**b)).collect();
        assert_eq!(pairs, [("a", "1"), ("b", "2")]);
    }
}
