//! Compares what the lists of both registries say: versions, yanks, deprecations, tags and dependencies.
//!
//! Only npm's clients take dependencies from a list that can differ from the files. All others are the same if the files are.

use std::collections::BTreeSet;

use anyhow::Context;
use cratekeeper_api::PackageVersion;
use cratekeeper_domain::{Format, Mark, PackageId, shown};
use reqwest::Method;
use serde_json::{Map, Value};

use super::{Causes, Comparison, or_reason};
use crate::client::Api;
use crate::import::packages::catalog::{OldPackage, OldVersion};
use crate::import::packages::here::{Here, PackageHere};
use crate::import::packages::problem::{Kind, Problem};
use crate::import::progress::each;

const DEPENDENCIES: [&str; 3] = ["dependencies", "optionalDependencies", "peerDependencies"];

/// A package that both registries have.
#[derive(Clone, Copy)]
struct Pair<'a> {
    id: &'a PackageId,
    old: &'a OldPackage,
    here: &'a PackageHere,
    registry: &'a Here,
}

pub(super) async fn compare(
    comparison: &Comparison<'_>,
    causes: &Causes<'_>,
) -> anyhow::Result<Vec<Problem>> {
    let pairs = comparison.catalog.iter().filter_map(|(id, old)| {
        let (here, registry) = (comparison.here.package(id)?, comparison.here);
        Some(Pair { id, old, here, registry })
    });
    let examine = async |pair: Pair<'_>| {
        let mut problems = pair.marks();
        problems.extend(pair.tags());
        // A package can get its versions from several imports, one for each repository.
        if comparison.is_thorough {
            problems.extend(pair.only_here(causes));
        }
        if pair.id.format() == Format::Npm {
            problems.extend(pair.dependencies(comparison.api).await?);
        }
        Ok(problems)
    };
    Ok(each("comparing lists", pairs.collect(), examine).await?.concat())
}

impl<'a> Pair<'a> {
    fn problem(&self, reason: impl Into<String>) -> Problem {
        Problem::new(Kind::Differs, self.id, reason)
    }

    fn version_here(&self, version: &str) -> Option<&'a PackageVersion> {
        let found = self.registry.version(self.id, version);
        found.filter(|it| it.state != Mark::Removed.as_str())
    }

    fn in_both(&self) -> impl Iterator<Item = (&'a OldVersion, &'a PackageVersion)> {
        let versions = self.old.versions.iter();
        versions.filter_map(|old| Some((old, self.version_here(&old.version)?)))
    }

    fn marks(&self) -> Vec<Problem> {
        let differences = self.in_both().filter_map(|(old, here)| {
            let reason = other_mark(old, here)?;
            Some(self.problem(reason).in_version(&old.version))
        });
        differences.collect()
    }

    fn tags(&self) -> Vec<Problem> {
        let tags = self.old.tags.iter();
        let possible = tags.filter(|(_, version)| self.version_here(version).is_some());
        let differences = possible.filter_map(|(tag, theirs)| {
            let ours = self.here.tags.get(tag).map_or("nothing", String::as_str);
            let tag = shown(tag);
            let reason =
                format!("the tag `{tag}` names {ours} here, and {theirs} in the old registry");
            (ours != theirs).then(|| self.problem(reason))
        });
        differences.collect()
    }

    /// A yank here has the same effect as a removal there.
    fn only_here(&self, causes: &Causes<'_>) -> Vec<Problem> {
        let listed = BTreeSet::from_iter(self.in_both().map(|(_, here)| &here.version));
        let versions = self.here.versions.values().filter(|it| {
            let is_known =
                listed.contains(&it.version) || causes.of(self.id, &it.version).is_some();
            it.state == Mark::Usable.as_str() && !is_known
        });
        let reason = "only this registry lists it. If the old one has removed it, use `cratekeeper package yank`";
        let problems = versions.map(|it| self.problem(reason).in_version(&it.version));
        // Each package has `latest` here.
        let is_new = |tag: &&String| *tag != "latest" && !self.old.tags.contains_key(*tag);
        let tags = self.here.tags.keys().filter(|_| self.id.format() == Format::Npm);
        let new_tags = tags.filter(is_new).map(|tag| {
            self.problem(format!(
                "only this registry has the tag `{tag}`. `npm dist-tag rm` removes it"
            ))
        });
        problems.chain(new_tags).collect()
    }

    async fn dependencies(&self, api: &Api) -> anyhow::Result<Vec<Problem>> {
        let usable = self.in_both().filter(|(_, here)| here.state == Mark::Usable.as_str());
        let documented = Vec::from_iter(
            usable.filter_map(|(old, _)| Some((&old.version, old.document.as_ref()?))),
        );
        if documented.is_empty() {
            return Ok(Vec::new());
        }
        let read = async || {
            let text = api.at_root(Method::GET, &["npm", self.id.name()]).bytes().await?;
            serde_json::from_slice::<Value>(&text).context("it is not JSON")
        };
        let document = match or_reason(api, read).await? {
            Ok(document) => document,
            Err(why) => {
                return Ok(vec![self.problem(format!("its document cannot be read here: {why}"))]);
            }
        };
        let differences = documented.into_iter().filter_map(|(version, text)| {
            let theirs = serde_json::from_str(text).unwrap_or_default();
            let reason = other_dependency(&theirs, &document["versions"][version])?;
            Some(self.problem(reason).in_version(version))
        });
        Ok(differences.collect())
    }
}

fn other_mark(old: &OldVersion, here: &PackageVersion) -> Option<String> {
    let place = |is_there: bool| {
        if is_there { "in the old registry" } else { "here" }
    };
    if here.state != old.mark.as_str() {
        let is_there = old.mark == Mark::Yanked;
        let command = if is_there { "yank" } else { "unyank" };
        return Some(format!(
            "it is yanked only {}. `cratekeeper package {command}` changes it here",
            place(is_there)
        ));
    }
    let (theirs, ours) = (old.message.trim(), here.message.trim());
    if old.mark == Mark::Usable && theirs.is_empty() != ours.is_empty() {
        return Some(format!("it is deprecated only {}", place(ours.is_empty())));
    }
    // A yank has the same effect without its reason.
    let is_same = theirs.is_empty() || ours.is_empty() || theirs == ours;
    let (ours, theirs) = (shown(ours), shown(theirs));
    (!is_same).then(|| format!("its message is `{ours}` here, and `{theirs}` in the old registry"))
}

/// Compares what npm's documents have for a version.
fn other_dependency(theirs: &Value, ours: &Value) -> Option<String> {
    if !ours.is_object() {
        return Some("the document of the package does not list it here".to_owned());
    }
    let none = Map::new();
    DEPENDENCIES.iter().find_map(|field| {
        // Old packages can have a list, which clients ignore.
        let [there, here] = [theirs, ours].map(|it| it[field].as_object().unwrap_or(&none));
        let name = there.keys().chain(here.keys()).find(|it| there.get(*it) != here.get(*it))?;
        let [old, new] = [there, here]
            .map(|it| it.get(name).map_or("missing".to_owned(), |range| shown(&range.to_string())));
        let name = shown(name);
        Some(format!("`{name}` in its `{field}` is {new} here, and {old} in the old registry"))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_what_clients_install_must_be_the_same() {
        let old =
            json!({"dependencies": [], "peerDependencies": {}, "devDependencies": {"a": "1"}});
        assert_eq!(other_dependency(&old, &json!({})), None);
        let here = json!({"optionalDependencies": {"a": "1"}});
        insta::assert_snapshot!(other_dependency(&old, &here).unwrap(), @r#"`a` in its `optionalDependencies` is "1" here, and missing in the old registry"#);
        assert!(other_dependency(&old, &Value::Null).is_some());
    }
}
