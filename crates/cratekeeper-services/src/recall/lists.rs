//! Finds the releases whose lists of contents name a version of the question, or one that an advisory of it affects. For malware, direct
//! dependencies count, too.

use std::collections::{BTreeMap, HashMap};

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Distribution, Ecosystem, Format, PackageId, PublicAdvisory, Release};
use cratekeeper_formats::sbom::Component;
use cratekeeper_mirror::Coverage::{EndOfLife, UnknownRelease};

use super::RecallScope;
use super::targets::{Subject, Target, Targets, meant_by};
use crate::app::App;
use crate::audit::findings::{Finding, advisories_of, findings_among};
use crate::audit::gaps::Gap;
use crate::audit::own::{is_hidden, is_own};
use crate::audit::sboms::Verdicts;

/// What can follow a version in a distribution without changing it: a revision, the mark of a repacked archive, or that of a rebuild.
const SAME_SOURCE: [&str; 9] =
    ["-", "+dfsg", ".dfsg", "~dfsg", "+ds", ".ds", "~ds", "+repack", "+b"];

/// What the lists that the asker may read add to a recall.
#[derive(Default)]
pub(super) struct ListEvidence {
    /// For each version or digest of a package.
    pub(super) releases: HashMap<PackageId, HashMap<String, Entry>>,
    /// Number of lists that the index lacks.
    pub(super) unread: usize,
    /// The packages whose lists can have a target under a guessed name.
    pub(super) with_guesses: Vec<PackageId>,
    pub(super) gaps: Vec<Gap>,
}

/// The place of a target, and the component that stands for it, in words.
pub(super) struct Entry {
    pub(super) target: usize,
    pub(super) component: String,
    pub(super) is_dependency: bool,
    /// True if a program's packaged lock file has the component.
    pub(super) is_program: bool,
}

type Source = (Ecosystem, Option<Distribution>);

struct Search<'a> {
    app: &'a App,
    targets: &'a [Target],
    places: HashMap<Subject, Vec<usize>>,
    wants_malware: bool,
    /// The places of further targets: the advisories about malware that no other one stands for.
    malware: HashMap<String, usize>,
    /// The advisories of the question about each name so far, and what their sources lacked before that. A filtered `Vec` would keep its capacity.
    advisories: HashMap<(Source, String), Box<[PublicAdvisory]>>,
    gaps: BTreeMap<Source, Option<Gap>>,
}

impl ListEvidence {
    /// Also notes in each target which components stand for it. `verdicts` has the direct dependencies. `wants_malware` adds targets for all other malware.
    pub(super) fn find(
        app: &App,
        asker: &RecallScope,
        targets: &mut Targets,
        verdicts: Option<&Verdicts>,
        wants_malware: bool,
    ) -> Result<ListEvidence, ReadError> {
        let (cluster, mut search) = (&app.cluster, Search::new(app, &targets.0, wants_malware));
        let is_wanted =
            |it: &Component| !search.meant(it).is_empty() || search.malware_in(it).is_some();
        let wants_crates = wants_malware || targets.can_be_crates();
        let mentions = app.audit.sboms.releases_with(cluster, wants_crates, is_wanted)?;

        let (mut evidence, mut concerned) = (ListEvidence::default(), HashMap::new());
        for mention in &mentions.releases {
            if !asker.sees(cluster, &mention.package)? {
                continue;
            }
            for component in mention.components.iter().map(|it| &**it) {
                if !concerned.contains_key(component) {
                    concerned.insert(component, search.concerned(asker, component)?);
                }
                if let Some(&target) = concerned[component].first() {
                    let entry = Entry {
                        target,
                        component: describe(component),
                        is_dependency: false,
                        is_program: mention.is_program,
                    };
                    evidence.add(&mention.package, &mention.release, entry);
                }
            }
        }
        for (id, version, concern) in verdicts.map_or(Ok(Vec::new()), Verdicts::needing_malware)? {
            let mut malware = concern.findings.iter().filter(|it| it.is_malware());
            if asker.sees(cluster, id)?
                && let Some(target) = malware.find_map(|it| search.place_of(it))
            {
                let component = describe(&concern.component);
                concerned.entry(&concern.component).or_default().push(target);
                let entry = Entry { target, component, is_dependency: true, is_program: false };
                evidence.add(id, version, entry);
            }
        }
        for package in &mentions.unread {
            evidence.unread += usize::from(asker.sees(cluster, package)?);
        }
        let may_be_guessed = verdicts.is_some() || search.places.keys().any(can_be_guessed);
        for package in mentions.with_guesses.iter().filter(|_| may_be_guessed) {
            evidence.with_guesses.extend(asker.lists(cluster, package)?.then(|| package.clone()));
        }
        let gaps = search.gaps.into_values().flatten();
        evidence.gaps = Vec::from_iter(gaps.filter(|gap| may_learn(asker, gap)));

        let added = BTreeMap::from_iter(search.malware.into_iter().map(|(id, place)| (place, id)));
        targets.0.extend(added.values().map(|id| Target::of_advisory(id, true)));
        for (component, places) in concerned {
            for place in places {
                targets.0[place].components.insert(describe(component));
            }
        }
        Ok(evidence)
    }

    fn add(&mut self, id: &PackageId, release: &str, entry: Entry) {
        self.releases.entry(id.clone()).or_default().entry(release.to_owned()).or_insert(entry);
    }

    pub(super) fn of(&self, release: &Release<'_>) -> Option<&Entry> {
        self.releases.get(release.package)?.get(release.version)
    }
}

impl<'a> Search<'a> {
    fn new(app: &'a App, targets: &'a [Target], wants_malware: bool) -> Search<'a> {
        let mut places: HashMap<Subject, Vec<usize>> = HashMap::new();
        for (place, target) in targets.iter().enumerate() {
            places.entry(target.subject.clone()).or_default().push(place);
        }
        let (malware, advisories, gaps) = Default::default();
        Search { app, targets, places, wants_malware, malware, advisories, gaps }
    }

    /// Returns the places of the targets that a component fits. A package of a distribution also has the name of its source.
    fn meant(&mut self, component: &Component) -> Vec<usize> {
        let Some(ecosystem) = component.ecosystem() else {
            return Vec::new();
        };
        let has_packages =
            self.targets.last().is_some_and(|it| matches!(it.subject, Subject::Package(..)));
        let names =
            [&component.name].into_iter().chain(&component.source_name).filter(|_| has_packages);
        let by_name = names.filter_map(|it| self.places.get(&Subject::package(ecosystem, it)));
        let mut found = Vec::from_iter(by_name.flatten().copied());
        found.retain(|place| has_version(&self.targets[*place], component));
        // Advisories come first among the targets.
        if let Some(Subject::Advisory(_)) = self.targets.first().map(|it| &it.subject) {
            for finding in self.findings(ecosystem, component) {
                found.extend(finding.advisory.ids().filter_map(|id| self.asked(id)).flatten());
            }
        }
        found
    }

    fn asked(&self, id: &str) -> Option<&Vec<usize>> {
        self.places.get(&Subject::Advisory(id.to_owned()))
    }

    fn malware_in(&mut self, component: &Component) -> Option<Finding> {
        let ecosystem = self.wants_malware.then(|| component.ecosystem())??;
        self.findings(ecosystem, component).into_iter().find(Finding::is_malware)
    }

    /// Returns the place of the target for an advisory, unless the question is not about it.
    fn place_of(&mut self, malware: &Finding) -> Option<usize> {
        let asked = malware.advisory.ids().find_map(|id| self.asked(id)?.first().copied());
        let (id, next) = (malware.advisory.id.clone(), self.targets.len() + self.malware.len());
        asked.or_else(|| self.wants_malware.then(|| *self.malware.entry(id).or_insert(next)))
    }

    /// Returns those findings of an audit that the question is about.
    fn findings(&mut self, ecosystem: Ecosystem, component: &Component) -> Vec<Finding> {
        let (osv, name) = (&self.app.mirrors.osv, component.advisory_name());
        let source @ (_, release) = (ecosystem, component.distribution());
        let gap = || Gap::of_advisories(osv, ecosystem, release, self.app.cluster.time_ms());
        self.gaps.entry(source).or_insert_with(gap);

        let is_named = |id: &String| self.places.contains_key(&Subject::Advisory(id.clone()));
        let is_asked =
            |it: &PublicAdvisory| (self.wants_malware && it.is_malware()) || it.ids().any(is_named);
        let read = || advisories_of(osv, component).into_iter().filter(is_asked).collect();
        match &self.advisories.entry((source, name.to_owned())).or_insert_with(read)[..] {
            [] => Vec::new(),
            advisories => findings_among(advisories, component),
        }
    }

    /// Like `meant`, but keeps our own packages and their public namesakes apart, and finds only malware under the name of a hidden one.
    fn concerned(
        &mut self,
        asker: &RecallScope,
        component: &Component,
    ) -> Result<Vec<usize>, ReadError> {
        let cluster = &self.app.cluster;
        let hidden =
            asker.visibility().map_or(Ok(false), |it| is_hidden(cluster, it, component))?;
        let own = is_own(cluster, component)?;
        // A removed version is no longer our own, but a question about ours still means it.
        let is_excluded = [own, component.is_public];
        let mut found = self.meant(component);
        found.retain(|place| !hidden && !is_excluded[usize::from(self.targets[*place].is_own)]);
        if found.is_empty() && !own {
            found.extend(self.malware_in(component).and_then(|it| self.place_of(&it)));
        }
        Ok(found)
    }
}

/// A gap about one release of a distribution would reveal what a hidden image contains.
fn may_learn(asker: &RecallScope, gap: &Gap) -> bool {
    let is_general = !matches!(gap, Gap::Advisories(.., UnknownRelease | EndOfLife));
    is_general || matches!(asker, RecallScope::Policy { sees_everything, .. } if *sees_everything)
}

/// Scanners guess only the groups of JARs, and the sources of a distribution's packages.
fn can_be_guessed(subject: &Subject) -> bool {
    matches!(subject, Subject::Package(it, _) if matches!(it.format(), None | Some(Format::Maven)))
}

fn has_version(target: &Target, component: &Component) -> bool {
    let (Some(_), Some(typed)) = (&target.versions, &target.about.version) else {
        return true;
    };
    let (version, source_version) = (&component.version, &component.source_version);
    match component.format() {
        Some(format) => meant_by(format, typed)(version),
        None => source_version.iter().chain([version]).any(|it| names_build(typed, it)),
    }
}

/// Returns a text such as `deb libssl3 3.0.11-1`.
fn describe(it: &Component) -> String {
    format!("{} {} {}", it.kind, it.name, it.version)
}

/// Returns whether a text means this version of a distribution's package. Reports often leave out its epoch and its revision.
fn names_build(typed: &str, version: &str) -> bool {
    let without_epoch = version.split_once(':').map_or(version, |(_, rest)| rest);
    let mut rests = [version, without_epoch].into_iter().filter_map(|it| it.strip_prefix(typed));
    rests.any(|rest| rest.is_empty() || SAME_SOURCE.iter().any(|it| rest.starts_with(*it)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_of_a_distribution_needs_neither_epoch_nor_revision() {
        for typed in ["1:5.6.1-1", "5.6.1-1", "1:5.6.1", "5.6.1"] {
            assert!(names_build(typed, "1:5.6.1-1"), "{typed}");
        }
        for version in ["5.6.1+dfsg-1.3", "1:5.6.1.dfsg-1", "5.6.1+ds1-2"] {
            assert!(names_build("5.6.1", version), "{version}");
        }
        assert!(names_build("5.6.1-1", "5.6.1-1+b2"));
        assert!(!names_build("5.6.1-1", "5.6.1-1+deb12u1"));
        for version in ["5.6.10-1", "5.6.1+really5.4.5-1", "5.6.1~rc1-1", "15.6.1"] {
            assert!(!names_build("5.6.1", version), "{version}");
        }
    }
}
