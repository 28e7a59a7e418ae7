//! The findings and gaps of all releases in use at one moment, before dismissals and reading limits apply.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{AdvisoryVersion, Checksum, Ecosystem, PackageId, StreamId};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use cratekeeper_formats::sbom::Component;

use super::index::{Index, Row, Section};
use super::usage::{Basis, ReleaseLists, Usage, UsedPackage, advisories_and_policy};
use crate::app::App;
use crate::audit::findings::{Finding, Fold, advisories_of, findings_among};
use crate::audit::gaps::Gap;
use crate::audit::own::is_own;
use crate::audit::refusals::refusal_of;
use crate::audit::verdict::Dependencies;
use crate::releases::in_use::{Tarball, UsedRelease};

const UNREAD_CRATE: &str = "This node has not read the crate yet, or cannot read it. If this lasts, its log has the cause.";

/// By the number of each component. Only those in use have one.
pub(super) type Comparisons = Vec<Option<Comparison>>;

#[derive(Clone)]
pub(super) struct Comparison {
    pub(super) component: Arc<Component>,
    /// Revision of the advisories with which it was compared.
    revision: u64,
    /// Versions of a package share them. Their advisories have neither ranges nor texts.
    pub(super) findings: Arc<[Arc<Finding>]>,
    /// The refusal by a mirror, if there is one. `None` until the policy is applied.
    refusal: Option<Option<Arc<Finding>>>,
}

#[derive(Default)]
pub(super) struct Survey {
    /// It grows with each survey, and is 0 before the first.
    pub(super) number: u64,
    /// Sorted by ID.
    pub(super) packages: Vec<SurveyedPackage>,
    /// The components that have findings.
    pub(super) affected: Vec<Comparison>,
    /// The advisories that the lists need.
    pub(super) sections: BTreeMap<Section, SectionState>,
    /// The ecosystems in the lists that a publisher or the worker has stored.
    pub(super) stored_ecosystems: BTreeSet<Ecosystem>,
    /// Revision of the lists.
    pub(super) revision: u64,
    pub(super) basis: Basis,
}

pub(super) struct SurveyedPackage {
    pub(super) id: PackageId,
    /// Positions of its stream, and of that of its lists.
    positions: (u64, u64),
    /// The newest first.
    pub(super) releases: Vec<SurveyedRelease>,
    pub(super) not_in_use: usize,
}

pub(super) struct SurveyedRelease {
    /// A version, a tag or a digest.
    pub(super) name: String,
    /// The same, but never a tag.
    pub(super) version: String,
    pub(super) is_default: bool,
    pub(super) dependencies: Arc<Dependencies>,
    /// Positions in [`Survey::affected`].
    pub(super) affected: Row,
    /// A sentence about its first gap.
    pub(super) gap: Option<String>,
    /// Its lists can lack indirect dependencies. That is no gap, but it is not clean either.
    pub(super) is_partial: bool,
    /// Set if its list is the lock file in its tarball.
    pub(super) tarball: Option<Tarball>,
}

#[derive(PartialEq, Eq)]
pub(super) struct SectionState {
    /// It is 0 without any advisories.
    pub(super) revision: u64,
    gap: Option<Gap>,
}

/// The findings of the versions of one package, by ID, CVE, fix and fold.
type SharedFindings =
    BTreeMap<(String, String, Option<AdvisoryVersion>, Option<Fold>), Arc<Finding>>;

/// Returns the tarball of a crate, unless an upload replaces its lock file.
fn tarball_to_audit(
    app: &App,
    id: &PackageId,
    release: &UsedRelease,
) -> Result<Option<Tarball>, ReadError> {
    let Some(tarball) = release.tarball else { return Ok(None) };
    Ok(app.cluster.read().sboms(id, &release.name)?.uses_packaged_lock(id).then_some(tarball))
}

/// Like [`Usage::lists_of`], for such a tarball.
fn lists_in(index: &Index, tarball: Tarball) -> ReleaseLists<'_> {
    let (lists, gap) = match index.crates.get(&tarball.checksum) {
        Some(PackagedLock::List(list)) => {
            (vec![&**list], list.facts.gaps.first().map(Gap::to_string))
        }
        Some(other) => (Vec::new(), Gap::of_lock(other).map(|it| it.to_string())),
        None => (Vec::new(), Some(UNREAD_CRATE.to_owned())),
    };
    ReleaseLists { lists, gap, is_partial: false }
}

impl Comparison {
    /// Returns a copy whose findings include the refusal.
    fn with_refusal(&self) -> Comparison {
        let mut copy = self.clone();
        if let Some(Some(refusal)) = &self.refusal {
            copy.findings = self.findings.iter().chain([refusal]).cloned().collect();
        }
        copy
    }
}

impl SurveyedRelease {
    pub(super) fn is_unread_crate(&self) -> bool {
        self.gap.as_deref() == Some(UNREAD_CRATE)
    }
}

impl SurveyedPackage {
    pub(super) fn default_release(&self) -> Option<&SurveyedRelease> {
        self.releases.iter().find(|it| it.is_default)
    }

    pub(super) fn is_unchanged(&self, app: &App) -> Result<bool, ReadError> {
        let of_lists = app.cluster.read().position(&StreamId::Sbom(self.id.clone()))?;
        Ok(self.positions == (app.cluster.read().position(&self.id.stream())?, of_lists))
    }
}

impl Survey {
    /// Compares only the components that are new, or whose advisories have changed. Blocks for a while.
    pub(super) fn new(
        app: &App,
        revision: u64,
        usage: &Usage,
        comparisons: &mut Comparisons,
    ) -> Result<Survey, ReadError> {
        let index = app.audit.sboms.index.read();
        let (mut packages, mut contents, mut sections) = (Vec::new(), Vec::new(), BTreeMap::new());
        let mut stored_ecosystems = BTreeSet::new();
        let mut is_used = vec![false; index.end()];
        for (id, UsedPackage { position, used, dependencies }) in &usage.packages {
            let positions = (*position, app.cluster.read().position(&StreamId::Sbom(id.clone()))?);
            let mut releases = Vec::with_capacity(used.in_use.len());
            for (release, direct) in used.in_use.iter().zip(dependencies) {
                let tarball = tarball_to_audit(app, id, release)?;
                let ReleaseLists { lists, mut gap, is_partial } = match tarball {
                    Some(packaged) => lists_in(&index, packaged),
                    None => usage.lists_of(app, &index, id, release)?,
                };
                if let (None, [list], Some(expected)) = (&gap, &lists[..], &direct.expected) {
                    gap = index.gap_in(list, expected).map(|it| it.to_string());
                }

                lists
                    .iter()
                    .flat_map(|it| it.row.numbers())
                    .for_each(|number| is_used[number] = true);
                for &section in lists.iter().flat_map(|list| &list.sections) {
                    let state = sections.entry(section).or_insert_with(|| state_of(app, section));
                    gap = gap.or_else(|| state.gap.as_ref().map(Gap::to_string));
                    stored_ecosystems.extend(tarball.is_none().then_some(section.0));
                }

                contents.push(lists);
                releases.push(SurveyedRelease {
                    name: release.tag.as_ref().unwrap_or(&release.name).clone(),
                    version: release.name.clone(),
                    is_default: release.is_default,
                    dependencies: Arc::clone(direct),
                    affected: Row::default(),
                    gap: gap.or_else(|| direct.gap.as_ref().map(Gap::to_string)),
                    is_partial,
                    tarball,
                });
            }
            let not_in_use = used.not_in_use;
            packages.push(SurveyedPackage { id: id.clone(), positions, releases, not_in_use });
        }
        compare(app, &index, &is_used, &sections, comparisons);
        add_refusals(app, usage.basis, comparisons)?;

        let mut affected = Vec::new();
        let mut positions = vec![None; index.end()];
        for (known, position) in comparisons.iter().zip(&mut positions) {
            if let Some(comparison) = known
                && (!comparison.findings.is_empty() || matches!(comparison.refusal, Some(Some(_))))
                && !is_own(&app.cluster, &comparison.component)?
            {
                *position = u32::try_from(affected.len()).ok();
                affected.push(comparison.with_refusal());
            }
        }

        for (release, lists) in packages.iter_mut().flat_map(|it| &mut it.releases).zip(contents) {
            let numbers = lists.iter().flat_map(|list| list.row.numbers());
            let found = numbers.filter_map(|number| positions[number]);
            release.affected = Row::new(found.map(|position| position as usize).collect());
        }
        let number = app.audit.sboms.survey.read().number + 1;
        Ok(Survey {
            number,
            packages,
            affected,
            sections,
            stored_ecosystems,
            revision,
            basis: usage.basis,
        })
    }

    pub(super) fn unread_crates(&self) -> impl Iterator<Item = Checksum> {
        let releases = self.packages.iter().flat_map(|it| &it.releases);
        releases.filter(|it| it.is_unread_crate()).filter_map(|it| Some(it.tarball?.checksum))
    }

    pub(super) fn has_current_advisories(&self, app: &App) -> bool {
        advisories_and_policy(app).is_ok_and(|now| self.basis.examined_with == Some(now))
            && self.sections.iter().all(|(section, state)| state_of(app, *section) == *state)
    }
}

/// The gap comes first, so advisories that arrive in between never make a release look clean.
fn state_of(app: &App, (ecosystem, distribution): Section) -> SectionState {
    let osv = &app.mirrors.osv;
    let gap = Gap::of_advisories(osv, ecosystem, distribution, app.cluster.time_ms());
    SectionState { revision: osv.revision_of(ecosystem), gap }
}

fn compare(
    app: &App,
    index: &Index,
    is_used: &[bool],
    sections: &BTreeMap<Section, SectionState>,
    comparisons: &mut Comparisons,
) {
    comparisons.resize(index.end(), None);
    for (number, known) in comparisons.iter_mut().enumerate() {
        // The index gives the numbers of dropped components to others.
        known
            .take_if(|it| !is_used[number] || !Arc::ptr_eq(&it.component, index.component(number)));
    }

    let revision_for = |number| Some(sections.get(&index.section(number)?)?.revision);
    let due = index.by_name((0..index.end()).filter(|&number| {
        let compared = comparisons[number].as_ref().map(|known| known.revision);
        is_used[number] && compared != revision_for(number)
    }));

    // Unpacking advisories takes longest, so it happens once for each name.
    for versions in due.chunk_by(|(name, _), (next, _)| name == next) {
        let (_, first) = versions[0];
        let Some(revision) = revision_for(first) else { continue };
        let advisories = advisories_of(&app.mirrors.osv, index.component(first));
        let mut shared = SharedFindings::new();
        for &(_, number) in versions {
            let component = Arc::clone(index.component(number));
            let findings = match findings_among(&advisories, &component) {
                // Most components have none, and the default needs no allocation.
                none if none.is_empty() => Arc::default(),
                found => found.into_iter().map(|finding| share(finding, &mut shared)).collect(),
            };
            comparisons[number] = Some(Comparison { component, revision, findings, refusal: None });
        }
    }
}

/// Applies the policy to new components. After its change, applies it to all, and also after a pass, which finds what upstreams have removed.
fn add_refusals(app: &App, basis: Basis, comparisons: &mut Comparisons) -> Result<(), ReadError> {
    let last = app.audit.sboms.survey.read().basis;
    let is_outdated = (last.as_of_ms, last.examined_with) != (basis.as_of_ms, basis.examined_with);
    for known in comparisons.iter_mut().flatten().filter(|it| is_outdated || it.refusal.is_none()) {
        let reports = known.findings.iter().map(|it| &it.advisory);
        known.refusal = Some(refusal_of(app, &known.component, reports)?.map(Arc::new));
    }
    Ok(())
}

/// Returns an equal finding from `shared`, or adds this one without its ranges and texts.
fn share(mut finding: Finding, shared: &mut SharedFindings) -> Arc<Finding> {
    let advisory = &mut finding.advisory;
    (advisory.ranges, advisory.weaknesses, advisory.summary) = Default::default();

    let key =
        (advisory.id.clone(), advisory.cve_or_id().to_owned(), finding.fix.clone(), finding.fold);
    Arc::clone(shared.entry(key).or_insert_with(|| Arc::new(finding)))
}
