//! A publish: the description of a version, and the tarball that must agree with it.

use std::collections::BTreeMap;
use std::io::Read;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::limits::{DESCRIPTION_CHARS_MAX, FACTS_BYTES_MAX};
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{OtherHashes, PackageId, Rejection, shown};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::manifest::Manifest;
use super::tarball::Contents;
use super::{clean_version, file_name, id, not_json, tag, tarball};
use crate::package::ValidatedFile;

#[derive(Debug)]
pub struct Publication {
    pub package: PackageId,
    pub version: String,
    /// The tag that will name this version.
    pub tag: Option<String>,
    /// Whether the client has also sent a signed statement about the origin of the tarball, which the registry does not keep.
    pub has_provenance: bool,
    manifest: Manifest,
    dist: Dist,
}

/// Hashes that the client has computed.
#[derive(Debug, Default, Deserialize)]
struct Dist {
    integrity: Option<String>,
    shasum: Option<String>,
}

impl Publication {
    pub(super) fn new(
        package: &PackageId,
        versions: BTreeMap<String, Box<RawValue>>,
        tags: BTreeMap<String, String>,
        has_provenance: bool,
    ) -> Result<Publication, Rejection> {
        let mut versions = versions.into_iter();
        let (Some((version, manifest)), None) = (versions.next(), versions.next()) else {
            return invalid("the request must contain one version with its tarball");
        };
        let manifest: Manifest =
            serde_json::from_str(manifest.get()).map_err(|error| not_json(&error))?;
        let tag = tags.into_keys().next();
        if let Some(tag) = &tag {
            tag::validate(tag)?;
        }
        Ok(Publication {
            package: package.clone(),
            version: clean_version(&version)?,
            tag,
            has_provenance,
            dist: manifest.parsed("dist").unwrap_or_default(),
            manifest,
        })
    }

    /// Checks that the client has computed the same hashes for the tarball.
    pub fn must_match(&self, hashes: &OtherHashes) -> Result<(), Rejection> {
        let integrity = format!("sha512-{}", BASE64_STANDARD.encode(hashes.sha512));
        let shasum = hex::encode(hashes.sha1);
        let sent = self.dist.integrity.as_deref().unwrap_or_default();
        let sent = sent.split(' ').find(|it| it.starts_with("sha512-"));
        for (sent, computed) in [(sent, integrity), (self.dist.shasum.as_deref(), shasum)] {
            if let Some(sent) = sent
                && sent != computed
            {
                return invalid(format!(
                    "the tarball has changed on its way: expected the checksum {}, but it is {computed}; try again",
                    shown(sent)
                ));
            }
        }
        Ok(())
    }

    /// Reads the whole tarball.
    pub fn validate(mut self, tarball: impl Read, bytes: u64) -> Result<ValidatedFile, Rejection> {
        let contents = tarball::read(tarball, bytes)?;
        let packed = packed_manifest(&contents)?;
        let name = packed.parsed::<String>("name").unwrap_or_default();
        let version = packed.parsed::<String>("version").unwrap_or_default();
        let is_same = clean_version(&version).is_ok_and(|version| version == self.version);
        if id(&name).as_ref() != Ok(&self.package) || !is_same {
            return invalid(format!(
                "the package.json in the tarball is about `{} {}`, but the request about `{} {}`; pack it again",
                shown(&name),
                shown(&version),
                self.package.name(),
                self.version,
            ));
        }
        self.manifest.take_dependencies(packed);
        describe(self.package, self.version, &self.manifest, &contents)
    }
}

/// Returns the `package.json` in a tarball.
pub(super) fn packed_manifest(contents: &Contents) -> Result<Manifest, Rejection> {
    serde_json::from_str(&contents.package_json)
        .or_else(|error| invalid(format!("the package.json in the tarball is invalid: {error}")))
}

/// Returns a tarball with what the document of its package will say about it.
pub(super) fn describe(
    package: PackageId,
    version: String,
    manifest: &Manifest,
    contents: &Contents,
) -> Result<ValidatedFile, Rejection> {
    let description = manifest.parsed::<String>("description");
    let description = description.unwrap_or_default();
    let words: Vec<&str> = description.split_whitespace().collect();
    let facts = manifest.facts(contents);
    if FACTS_BYTES_MAX < facts.len() {
        return too_large(format!(
            "the package.json is too large: maximum {} KiB for its dependencies and other fields that clients read",
            FACTS_BYTES_MAX >> 10
        ));
    }
    Ok(ValidatedFile {
        file_name: file_name(&package, &version),
        description: words.join(" ").chars().take(DESCRIPTION_CHARS_MAX).collect(),
        facts,
        package,
        version,
        build: String::new(),
        more_files: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::{Value, json};

    use super::super::request::Request;
    use super::super::tarball::tests::tarball;
    use cratekeeper_domain::RejectionKind;

    use super::*;

    fn publication(manifest: Value, tags: Value) -> Result<Publication, Rejection> {
        let version = manifest["version"].as_str().unwrap_or("1.0.0");
        let document = json!({
            "name": "@acme/ui",
            "dist-tags": tags,
            "versions": {version: manifest},
            "_attachments": {"@acme/ui-1.0.0.tgz": {"data": ""}},
        });
        match Request::parse(&id("@acme/ui")?, document.to_string().as_bytes())? {
            Request::Publish(publication) => Ok(*publication),
            Request::Change(_) => panic!("there is a tarball"),
        }
    }

    #[test]
    fn what_clients_install_comes_from_the_tarball() {
        let sent = json!({
            "name": "@acme/ui", "version": "1.0.0+linux", "description": "A\n  kit", "license": "MIT",
            "readme": "", "dependencies": {"left-pad": "1"}, "peerDependencies": {"x": "1"},
            "scripts": {"install": "true"}, "bin": {"ui": "x.js"}, "deprecated": "no",
        });
        let packed = r#"{"name":"@acme/ui","version":"v1.0.0","license":"ISC","dependencies":{"right-pad":"2"},"optionalDependencies":[]}"#;
        let publication = publication(sent, json!({"next": "1.0.0"})).unwrap();
        assert_eq!(publication.tag.as_deref(), Some("next"));
        let file = publication.validate(&*tarball(packed, &[]), 0).unwrap();
        assert_eq!((file.version.as_str(), file.file_name.as_str()), ("1.0.0", "ui-1.0.0.tgz"));
        assert_eq!(file.description, "A kit");
        assert_snapshot!(String::from_utf8(file.facts).unwrap(), @r#"{"install":{"bin":{"ui":"x.js"},"dependencies":{"right-pad":"2"},"hasInstallScript":true},"more":{"description":"A\n  kit","license":"MIT","scripts":{"install":"true"}},"files":1,"bytes":113}"#);
    }

    #[test]
    fn only_what_installing_needs_must_be_small() {
        let packed = |field: &str, value: &Value| {
            let fields =
                json!({"name": "@acme/ui", "version": "1.0.0", "main": "x.js", field: value});
            let publication = publication(fields.clone(), json!(null)).unwrap();
            publication.validate(&*tarball(&fields.to_string(), &[]), 0)
        };
        let icons: serde_json::Map<String, Value> = (0..20_000)
            .map(|icon| (format!("./icons/{icon}"), format!("./{icon}.js").into()))
            .collect();
        let facts = |value| String::from_utf8(packed("exports", &value).unwrap().facts).unwrap();
        assert_snapshot!(facts(icons.clone().into()), @r#"{"install":{},"more":{"main":"x.js"},"files":1,"bytes":557843}"#);
        assert!(facts(json!({".": "./x.js"})).contains(r#""exports":{".":"./x.js"}"#));
        let refused = packed("dependencies", &icons.into()).unwrap_err();
        assert_eq!(refused.kind, RejectionKind::TooLarge);
        assert_snapshot!(refused, @"the package.json is too large: maximum 256 KiB for its dependencies and other fields that clients read");
    }

    #[test]
    fn the_tarball_must_be_about_the_same_version() {
        let sent = || publication(json!({"version": "1.0.0"}), json!(null)).unwrap();
        let refused = |packed: &str| sent().validate(&*tarball(packed, &[]), 0).unwrap_err();
        assert_snapshot!(refused(r#"{"name":"@acme/ui","version":"1.0.1"}"#), @"the package.json in the tarball is about `@acme/ui 1.0.1`, but the request about `@acme/ui 1.0.0`; pack it again");
        assert_snapshot!(refused(r#"{"name":"ui","version":"1.0.0"}"#), @"the package.json in the tarball is about `ui 1.0.0`, but the request about `@acme/ui 1.0.0`; pack it again");
        assert_snapshot!(refused("{}"), @"the package.json in the tarball is about ` `, but the request about `@acme/ui 1.0.0`; pack it again");
        assert_snapshot!(refused("[]"), @"the package.json in the tarball is invalid: invalid type: sequence, expected an object at line 1 column 0");
    }

    #[test]
    fn hashes_of_the_client_must_match() {
        let hashes = OtherHashes { md5: [0; 16], sha1: [0xab; 20], sha512: [0; 64] };
        let sent =
            |dist| publication(json!({"dist": dist}), json!({})).unwrap().must_match(&hashes);
        assert_eq!(sent(json!(null)), Ok(()));
        let integrity = format!("sha1-x sha512-{}==", "A".repeat(86));
        assert_eq!(sent(json!({"shasum": "ab".repeat(20), "integrity": integrity})), Ok(()));
        assert_snapshot!(sent(json!({"shasum": "cd".repeat(20)})).unwrap_err(), @"the tarball has changed on its way: expected the checksum cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcd, but it is abababababababababababababababababababab; try again");
        assert!(sent(json!({"integrity": "sha512-AAAA"})).is_err());
    }

    #[test]
    fn invalid_descriptions_are_rejected() {
        let refused = |manifest| publication(manifest, json!({})).unwrap_err().to_string();
        assert_snapshot!(refused(json!({"version": "1.0"})), @"invalid version `1.0`: unexpected end of input while parsing minor version number; expected a semantic version such as `1.2.3` or `1.2.3-rc.1`");
        assert_snapshot!(publication(json!({}), json!({"1.x": "1.0.0"})).unwrap_err(), @"invalid tag `1.x`: expected a word such as `next` that cannot be a version");
    }
}
