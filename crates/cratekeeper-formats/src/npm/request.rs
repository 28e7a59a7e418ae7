//! The documents that clients send with `PUT`. They publish a version, or repeat the whole document of the package with a change in it.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Mark, Package, PackageId, PackageVersion, Rejection, VersionMark, shown};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;

use super::document::lasting_warning;
use super::not_json;
use super::publication::Publication;

pub enum Request {
    Publish(Box<Publication>),
    Change(Change),
}

/// The document of a package as a client wants it to be.
#[derive(Debug)]
pub struct Change {
    seen: Option<u64>,
    /// Versions and the warnings about them. Changes of owners contain none.
    versions: Option<BTreeMap<String, String>>,
    /// Logins, or teams such as `team:platform`.
    owners: BTreeSet<String>,
}

#[derive(Deserialize)]
struct Document {
    name: Option<String>,
    #[serde(rename = "_rev")]
    revision: Option<Value>,
    #[serde(rename = "dist-tags")]
    tags: Option<BTreeMap<String, String>>,
    versions: Option<BTreeMap<String, Box<RawValue>>>,
    maintainers: Option<Vec<Maintainer>>,
    #[serde(rename = "_attachments")]
    attachments: Option<BTreeMap<String, IgnoredAny>>,
}

#[derive(Deserialize)]
struct Maintainer {
    name: Option<String>,
}

#[derive(Deserialize)]
struct Deprecation {
    deprecated: Option<Value>,
}

impl Request {
    /// Parses what [`Body::finish`](super::body::Body::finish) has returned.
    pub fn parse(package: &PackageId, document: &[u8]) -> Result<Request, Rejection> {
        let document: Document =
            serde_json::from_slice(document).map_err(|error| not_json(&error))?;
        if let Some(name) = &document.name
            && name != package.name()
        {
            return invalid(format!(
                "the request is about `{}`, but its URL about `{}`",
                shown(name),
                package.name()
            ));
        }
        match &document.attachments {
            Some(files) if files.keys().any(|name| name.ends_with(".tgz")) => {
                let tags = document.tags.unwrap_or_default();
                let versions = document.versions.unwrap_or_default();
                let has_provenance = files.keys().any(|name| name.ends_with(".sigstore"));
                let publication = Publication::new(package, versions, tags, has_provenance)?;
                Ok(Request::Publish(Box::new(publication)))
            }
            Some(files) if !files.is_empty() => invalid("the request has no tarball"),
            _ => Change::new(document).map(Request::Change),
        }
    }
}

impl Change {
    fn new(document: Document) -> Result<Change, Rejection> {
        let versions = document.versions.map(|versions| {
            versions.into_iter().map(|(version, manifest)| Ok((version, warning(&manifest)?)))
        });
        let owners = document.maintainers.into_iter().flatten();
        Ok(Change {
            seen: document.revision.and_then(|revision| match revision {
                Value::String(text) => text.parse().ok(),
                other => other.as_u64(),
            }),
            versions: versions.map(Iterator::collect).transpose()?,
            owners: owners.filter_map(|owner| owner.name).collect(),
        })
    }

    /// Returns the position of the package that the client has read. Without it, a change could revert newer ones.
    pub fn seen(&self) -> Result<u64, Rejection> {
        match self.seen {
            Some(seen) => Ok(seen),
            None => invalid("the request has no `_rev`; read the document of the package first"),
        }
    }

    /// Returns the warnings that the client has changed.
    pub fn warnings(
        &self,
        id: &PackageId,
        package: &Package,
    ) -> Result<Vec<VersionMark>, Rejection> {
        let versions = self.versions(id, package)?;
        let marks = package.versions.iter().filter_map(|(version, known)| {
            let message = versions.get(version)?;
            (message.as_str() != lasting_warning(known)?).then(|| VersionMark {
                version: version.clone(),
                mark: Mark::Usable,
                message: message.clone(),
            })
        });
        Ok(marks.collect())
    }

    /// Returns marks that yank the versions that the client has removed.
    pub fn yanks(&self, id: &PackageId, package: &Package) -> Result<Vec<VersionMark>, Rejection> {
        let versions = self.versions(id, package)?;
        let missing = usable(package).filter(|(version, _)| !versions.contains_key(*version));
        Ok(missing.map(yank).collect())
    }

    fn versions(
        &self,
        id: &PackageId,
        package: &Package,
    ) -> Result<&BTreeMap<String, String>, Rejection> {
        self.versions.as_ref().ok_or_else(|| {
            let command = self.owner_command(package);
            Rejection::forbidden(format!(
                    "npm can change neither owners nor stars of `{}` here; for owners, run `cratekeeper owner {}`",
                    id.name(),
                    command.replacen(' ', &format!(" {id} "), 1),
                ),
            )
        })
    }

    /// Returns the command that changes the owners as the client wants, without the name of the package.
    fn owner_command(&self, package: &Package) -> String {
        let known = package.ownership.owners.iter().map(ToString::to_string);
        let known: BTreeSet<String> = known.collect();
        let is_name = |name: &&String| {
            let is_plain =
                |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | ':');
            name.chars().all(is_plain) && !name.is_empty()
        };
        let new = self.owners.difference(&known).find(is_name);
        let old = known.difference(&self.owners).next();
        match (new, old) {
            (Some(new), _) => format!("add {new}"),
            (None, Some(old)) if !self.owners.is_empty() => format!("remove {old}"),
            _ => "add LOGIN".to_owned(),
        }
    }
}

/// Returns marks that yank all versions. That includes retired ones, because any new dependent can bring them back.
pub fn yank_all(package: &Package) -> Vec<VersionMark> {
    let marks = package.versions.iter().filter_map(|(version, known)| {
        Some(VersionMark {
            version: version.clone(),
            mark: Mark::Yanked,
            message: lasting_warning(known)?.to_owned(),
        })
    });
    marks.collect()
}

/// The versions that documents for clients contain.
fn usable(package: &Package) -> impl Iterator<Item = (&str, &PackageVersion)> {
    let usable = package.versions.iter().filter(|(_, known)| known.mark == Mark::Usable);
    usable.map(|(version, known)| (version.as_str(), known))
}

fn yank((version, known): (&str, &PackageVersion)) -> VersionMark {
    VersionMark { version: version.to_owned(), mark: Mark::Yanked, message: known.message.clone() }
}

fn warning(manifest: &RawValue) -> Result<String, Rejection> {
    let parsed: Deprecation =
        serde_json::from_str(manifest.get()).map_err(|error| not_json(&error))?;
    Ok(match parsed.deprecated {
        Some(Value::String(text)) => text,
        Some(Value::Bool(true)) => "this version is deprecated".to_owned(),
        _ => String::new(),
    })
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::PackageEvent;
    use insta::assert_snapshot;
    use serde_json::json;

    use super::super::document::tests::package;
    use super::super::id;
    use super::*;

    fn change(document: Value) -> Result<Change, Rejection> {
        let package = id("@acme/ui").unwrap();
        match Request::parse(&package, document.to_string().as_bytes())? {
            Request::Change(change) => Ok(change),
            Request::Publish(_) => panic!("there is no tarball"),
        }
    }

    fn shown(marks: Result<Vec<VersionMark>, Rejection>) -> String {
        let shown =
            |mark: &VersionMark| format!("{} {:?} {:?}", mark.version, mark.mark, mark.message);
        match marks {
            Ok(marks) => marks.iter().map(shown).collect::<Vec<_>>().join("\n"),
            Err(refused) => format!("{:?}: {refused}", refused.kind),
        }
    }

    #[test]
    fn only_changed_warnings_are_marked() {
        let (id, package) = package();
        let warnings = |versions| {
            let change = change(json!({"_rev": "7", "versions": versions})).unwrap();
            assert_eq!(change.seen(), Ok(7));
            shown(change.warnings(&id, &package))
        };
        let old = json!({"deprecated": "use 1.10"});
        assert_snapshot!(warnings(json!({"1.2.0": old, "1.10.0": {"deprecated": ""}, "1.3.0": old})), @"");
        assert_snapshot!(warnings(json!({"1.2.0": {}, "1.10.0": {"deprecated": true}})), @r#"
        1.10.0 Usable "this version is deprecated"
        1.2.0 Usable ""
        "#);
        assert_snapshot!(warnings(json!({})), @"");
    }

    #[test]
    fn only_missing_versions_are_yanked() {
        let (id, package) = package();
        let yanks = |document| shown(change(document).unwrap().yanks(&id, &package));
        assert_snapshot!(yanks(json!({"versions": {"1.10.0": {}, "2.0.0-rc.1": {}}})), @r#"1.2.0 Yanked "use 1.10""#);
        assert_snapshot!(yanks(json!({"versions": {"1.2.0": {}, "1.10.0": {}, "2.0.0-rc.1": {}, "9.0.0": {}}})), @"");
        assert_eq!(yank_all(&package).len(), 3);
    }

    #[test]
    fn unpublishing_a_package_also_yanks_its_retired_versions() {
        let (_, mut package) = package();
        for version in ["1.2.0", "1.3.0"] {
            let event = PackageEvent::VersionRetired {
                version: version.to_owned(),
                rule: "old".to_owned(),
                restorable_until_ms: 1,
            };
            let known = package.versions.get_mut(version).unwrap();
            known.fold_mark(&event, 0);
        }
        assert_snapshot!(shown(Ok(yank_all(&package))), @r#"
        1.10.0 Yanked ""
        1.2.0 Yanked "use 1.10"
        2.0.0-rc.1 Yanked ""
        "#);
    }

    #[test]
    fn changes_of_owners_yank_nothing_and_name_the_right_command() {
        let (id, package) = package();
        let refused = |owners: &[&str]| {
            let owners: Vec<Value> = owners.iter().map(|name| json!({"name": name})).collect();
            let change = change(json!({"_rev": 7, "maintainers": owners})).unwrap();
            assert_eq!(shown(change.yanks(&id, &package)), shown(change.warnings(&id, &package)));
            shown(change.yanks(&id, &package))
        };
        assert_snapshot!(refused(&["alice", "team:web", "bob"]), @"Forbidden: npm can change neither owners nor stars of `@acme/ui` here; for owners, run `cratekeeper owner add npm:@acme/ui bob`");
        assert_snapshot!(refused(&["team:web"]), @"Forbidden: npm can change neither owners nor stars of `@acme/ui` here; for owners, run `cratekeeper owner remove npm:@acme/ui alice`");
        assert_snapshot!(refused(&["alice", "team:web", "$(reboot)"]), @"Forbidden: npm can change neither owners nor stars of `@acme/ui` here; for owners, run `cratekeeper owner add npm:@acme/ui LOGIN`");
    }

    #[test]
    fn malformed_requests_are_rejected() {
        assert_snapshot!(change(json!({"name": "@acme/kit"})).unwrap_err(), @"the request is about `@acme/kit`, but its URL about `@acme/ui`");
        assert_snapshot!(change(json!({"versions": ["1.0.0"]})).unwrap_err(), @"invalid request: invalid type: sequence, expected a map at line 1 column 12");
        assert_snapshot!(change(json!({"versions": {}})).unwrap().seen().unwrap_err(), @"the request has no `_rev`; read the document of the package first");
        assert_snapshot!(change(json!({"_attachments": {"a.zip": {}}})).unwrap_err(), @"the request has no tarball");
    }
}
