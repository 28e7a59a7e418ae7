//! Answers to audits. Clients expect one range in each advisory, from which they derive the fix. So each range that a project uses becomes an
//! advisory of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use cratekeeper_domain::limits::{AUDIT_FINDINGS_MAX, AUDIT_PATH_CHARS_MAX};
use cratekeeper_domain::{AffectedRange, PublicAdvisory, Rejection, Severity};
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use super::{Audit, Dependency, Shape, too_large};

/// How clients write that no version has a fix.
const NO_FIX: &str = "<0.0.0";

/// The answer to an audit, while it is being written.
pub struct Findings<'a> {
    audit: &'a Audit,
    /// The places of each package in the tree.
    places: BTreeMap<&'a str, Vec<&'a Dependency>>,
    /// For a list by package, and for a tree by number.
    advisories: Map<String, Value>,
    count: usize,
}

/// A range of an advisory, and the versions in it that the project uses.
struct Hit<'a> {
    name: &'a str,
    advisory: &'a PublicAdvisory,
    range: &'a AffectedRange,
    versions: BTreeSet<&'a str>,
}

impl<'a> Findings<'a> {
    pub fn new(audit: &'a Audit) -> Findings<'a> {
        let mut places: BTreeMap<&str, Vec<&Dependency>> = BTreeMap::new();
        for dependency in &audit.tree {
            places.entry(&dependency.name).or_default().push(dependency);
        }
        Findings { audit, places, advisories: Map::new(), count: 0 }
    }

    /// Adds an advisory about a package, if it affects a version of the audit. It is not about the versions in `own`.
    pub fn add(
        &mut self,
        name: &str,
        advisory: &PublicAdvisory,
        own: &BTreeSet<&str>,
    ) -> Result<(), Rejection> {
        let mut hits = BTreeMap::new();
        let versions = self.audit.packages.get(name).into_iter().flatten();
        for version in versions.filter(|it| !own.contains(it.as_str())) {
            if let Some(range) = advisory.range_of(version) {
                let hit = hits.entry(range.to_string()).or_insert_with(|| Hit {
                    name,
                    advisory,
                    range,
                    versions: BTreeSet::new(),
                });
                hit.versions.insert(version.as_str());
            }
        }
        hits.values().try_for_each(|hit| self.add_hit(hit))
    }

    fn add_hit(&mut self, hit: &Hit<'_>) -> Result<(), Rejection> {
        let is_affected = |it: &&Dependency| {
            let version = it.version.as_deref();
            version.is_some_and(|version| hit.versions.contains(version))
        };
        let all_places = self.places.get(hit.name).into_iter().flatten();
        let places: Vec<&Dependency> = all_places.copied().filter(is_affected).collect();
        self.count += places.len().max(1);
        if self.count > AUDIT_FINDINGS_MAX {
            return too_large(&format!("{AUDIT_FINDINGS_MAX} findings"));
        }
        if self.audit.shape == Shape::Tree {
            let findings = places.into_iter().map(|it| self.finding(it)).collect();
            let detailed = hit.detailed(findings);
            self.advisories.insert(hit.number().to_string(), detailed);
        } else if let Value::Array(listed) = self.advisories.entry(hit.name).or_insert(json!([])) {
            listed.push(hit.brief());
        }
        Ok(())
    }

    fn finding(&self, dependency: &Dependency) -> Value {
        let tree = &self.audit.tree;
        let upward = successors(Some(dependency), |it| tree.get(it.parent?));
        let names: Vec<&str> = upward.map(|it| it.name.as_str()).collect();
        let letters = names.iter().rev().flat_map(|name| ">".chars().chain(name.chars()));
        let path: String = letters.skip(1).take(AUDIT_PATH_CHARS_MAX).collect();
        json!({ "version": dependency.version, "paths": [path] })
    }

    pub fn render(self) -> Vec<u8> {
        let answer = match self.audit.shape {
            Shape::List => Value::Object(self.advisories),
            Shape::Tree => json!({
                "actions": [],
                "muted": [],
                "metadata": self.metadata(),
                "advisories": self.advisories,
            }),
        };
        answer.to_string().into_bytes()
    }

    fn metadata(&self) -> Value {
        let mut vulnerabilities = json!({ "info": 0 });
        for severity in Severity::ALL.map(Severity::as_str) {
            let rated = self.advisories.values().filter(|it| it["severity"] == severity);
            vulnerabilities[severity] = rated.count().into();
        }
        let packages = || self.audit.tree.iter().filter(|it| it.version.is_some());
        json!({
            "vulnerabilities": vulnerabilities,
            "dependencies": packages().filter(|it| !it.is_dev).count(),
            "devDependencies": packages().filter(|it| it.is_dev).count(),
            "optionalDependencies": packages().filter(|it| it.is_optional).count(),
            "totalDependencies": packages().count(),
        })
    }
}

impl Hit<'_> {
    /// Clients need a number, which people write into their lists of ignored advisories. So it stays the same when the range gets a fix.
    fn number(&self) -> u32 {
        let (id, start) = (&self.advisory.id, self.range.start());
        let hash = Sha256::digest(format!("{id} {} {start}", self.name));
        u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]) >> 1
    }

    fn brief(&self) -> Value {
        let advisory = self.advisory;
        let title = match advisory.summary.as_str() {
            "" => &advisory.id,
            summary => summary,
        };
        json!({
            "id": self.number(),
            "url": advisory.url(),
            "title": title,
            // npm assumes the same if an advisory has no rating.
            "severity": advisory.rating().as_str(),
            "vulnerable_versions": self.range.to_string(),
            "cwe": advisory.weaknesses,
            "cvss": { "score": 0, "vectorString": null },
        })
    }

    fn detailed(&self, findings: Vec<Value>) -> Value {
        let ids = || self.advisory.ids();
        let cves: Vec<&String> = ids().filter(|id| id.starts_with("CVE-")).collect();
        let of_github = ids().find(|id| id.starts_with("GHSA-"));
        let patched = self.range.fix().map(|fix| format!(">={fix}"));
        let mut advisory = self.brief();
        advisory["module_name"] = self.name.into();
        advisory["patched_versions"] = patched.as_deref().unwrap_or(NO_FIX).into();
        advisory["github_advisory_id"] = of_github.map_or("", String::as_str).into();
        advisory["cves"] = json!(cves);
        advisory["findings"] = findings.into();
        advisory
    }
}
