//! The findings and gaps of all releases in use at one moment, before dismissals and reading limits apply.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{ContentDigest, ImageManifest, PackageId};
use cratekeeper_formats::sbom::Component;

use super::index::{Index, IndexedList, Section, section_of};
use crate::app::App;
use crate::audit::findings::{Finding, advisories_of, findings_among};
use crate::audit::gaps::Gap;
use crate::audit::own::is_own;
use crate::in_use::{PackageUse, UsedRelease};

const UNREAD: &str = "This node has not read a list of contents yet, or cannot read it. If this lasts, its log has the cause.";

/// The releases in use.
#[derive(Default)]
pub(super) struct Usage {
    pub(super) packages: Vec<(PackageId, PackageUse)>,
    /// By the digest of their index, without attestations.
    pub(super) platforms: HashMap<ContentDigest, Vec<ContentDigest>>,
    pub(super) as_of_ms: u64,
    pub(super) lacks_downloads: bool,
}

/// For the number of each component in use: the revision of the advisories with which it was compared, and the result.
pub(super) type Comparisons = HashMap<usize, (u64, Comparison)>;

#[derive(Clone)]
pub(super) struct Comparison {
    pub(super) component: Arc<Component>,
    /// Versions of a package share them. Their advisories have neither ranges nor texts.
    pub(super) findings: Arc<[Arc<Finding>]>,
}

pub(super) struct Survey {
    pub(super) packages: Vec<SurveyedPackage>,
    /// The components that have findings.
    pub(super) affected: Vec<Comparison>,
    /// The revision and the gap of the advisories that the lists need.
    pub(super) sections: BTreeMap<Section, (u64, Option<Gap>)>,
    /// Revision of the lists.
    pub(super) revision: u64,
    pub(super) as_of_ms: u64,
    pub(super) lacks_downloads: bool,
}

pub(super) struct SurveyedPackage {
    pub(super) id: PackageId,
    /// The newest first.
    pub(super) releases: Vec<SurveyedRelease>,
    pub(super) not_in_use: usize,
}

pub(super) struct SurveyedRelease {
    /// A version, a tag or a digest.
    pub(super) name: String,
    /// Positions in [`Survey::affected`].
    pub(super) affected: Box<[u32]>,
    /// A sentence about its first gap.
    pub(super) gap: Option<String>,
}

/// The lists of a release that the index has, and the first gap that they leave.
type ReleaseLists<'a> = (Vec<&'a IndexedList>, Option<String>);

impl Usage {
    pub(super) fn indexes(&self) -> impl Iterator<Item = &ImageManifest> {
        let releases = self.packages.iter().flat_map(|(_, used)| &used.in_use);
        releases.filter_map(|release| release.index.as_deref())
    }

    fn lists_of<'a>(
        &self,
        app: &App,
        index: &'a Index,
        id: &PackageId,
        release: &UsedRelease,
    ) -> Result<ReleaseLists<'a>, ReadError> {
        let parts = match release
            .index
            .as_ref()
            .map(|it| (self.platforms.get(&it.digest), it.manifests()))
        {
            Some((Some(platforms), _)) if !platforms.is_empty() => {
                Vec::from_iter(platforms.iter().map(ToString::to_string))
            }
            Some((_, all)) if !all.is_empty() => {
                Vec::from_iter(all.iter().map(ToString::to_string))
            }
            _ => vec![release.name.clone()],
        };

        let (mut lists, mut gap) = (Vec::new(), None);
        for part in parts {
            let (sboms, mut names_system) = (app.cluster.sboms(id, &part)?, false);
            for (origin, stored) in sboms.lists() {
                let list = index.lists.get(&(stored.list.checksum, origin));
                names_system |= list.is_some_and(|it| it.names_system);
                gap = gap.or_else(|| {
                    list.map_or(Some(UNREAD.to_owned()), |it| {
                        it.gaps.first().map(Gap::to_string)
                    })
                });
                lists.extend(list);
            }
            let lack = Gap::of_release(&sboms, release.is_container, false, names_system);
            gap = gap.or_else(|| lack.as_ref().map(Gap::to_string));
        }
        Ok((lists, gap))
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
        let index = app.sboms.index.read();
        let (mut contents, mut sections, mut is_used) =
            (Vec::new(), BTreeMap::new(), vec![false; index.end()]);
        for (id, used) in &usage.packages {
            for release in &used.in_use {
                let (lists, gap) = usage.lists_of(app, &index, id, release)?;
                for list in &lists {
                    list.numbers().for_each(|number| is_used[number] = true);
                    for section in &list.sections {
                        sections
                            .entry(*section)
                            .or_insert_with(|| state_of(app, *section));
                    }
                }
                contents.push((release, lists, gap));
            }
        }

        compare(app, &index, &is_used, &sections, comparisons);
        let (mut affected, mut positions) = (Vec::new(), vec![None; index.end()]);
        for (number, position) in positions.iter_mut().enumerate() {
            if let Some((_, found)) = comparisons.get(&number)
                && !found.findings.is_empty()
                && !is_own(&app.cluster, &found.component)?
            {
                *position = u32::try_from(affected.len()).ok();
                affected.push(found.clone());
            }
        }

        let mut releases = contents.into_iter().map(|(release, lists, gap)| {
            let numbers = lists.iter().flat_map(|list| list.numbers());
            let mut needed = lists.iter().flat_map(|list| &list.sections);
            SurveyedRelease {
                name: release.tag.as_ref().unwrap_or(&release.name).clone(),
                affected: BTreeSet::from_iter(numbers.filter_map(|it| positions[it]))
                    .into_iter()
                    .collect(),
                gap: gap.or_else(|| {
                    needed.find_map(|it| Some(sections.get(it)?.1.as_ref()?.to_string()))
                }),
            }
        });
        let packages = Vec::from_iter(usage.packages.iter().map(|(id, used)| SurveyedPackage {
            id: id.clone(),
            releases: releases.by_ref().take(used.in_use.len()).collect(),
            not_in_use: used.not_in_use,
        }));
        Ok(Survey {
            packages,
            affected,
            sections,
            revision,
            as_of_ms: usage.as_of_ms,
            lacks_downloads: usage.lacks_downloads,
        })
    }

    pub(super) fn has_current_advisories(&self, app: &App) -> bool {
        (self.sections.iter()).all(|(section, state)| state_of(app, *section) == *state)
    }
}

/// The gap comes first, so advisories that arrive in between never make a release look clean.
fn state_of(app: &App, (ecosystem, distribution): Section) -> (u64, Option<Gap>) {
    let osv = &app.mirrors.osv;
    let gap = Gap::of_advisories(osv, ecosystem, distribution, app.cluster.time_ms());
    (osv.revision_of(ecosystem), gap)
}

fn compare(
    app: &App,
    index: &Index,
    is_used: &[bool],
    sections: &BTreeMap<Section, (u64, Option<Gap>)>,
    comparisons: &mut Comparisons,
) {
    // The index gives the numbers of dropped components to others.
    comparisons.retain(|number, (_, known)| {
        is_used[*number] && Arc::ptr_eq(&known.component, index.component(*number))
    });
    let mut due = BTreeMap::<_, Vec<usize>>::new();
    for number in (0..is_used.len()).filter(|number| is_used[*number]) {
        let component = index.component(number);
        if let Some((section, (revision, _))) =
            section_of(component).and_then(|it| sections.get_key_value(&it))
            && comparisons
                .get(&number)
                .is_none_or(|(known, _)| known != revision)
        {
            due.entry((section, component.advisory_name(), *revision))
                .or_default()
                .push(number);
        }
    }

    // Unpacking advisories takes longest, so it happens once for each name.
    for ((_, _, revision), numbers) in due {
        let advisories = advisories_of(&app.mirrors.osv, index.component(numbers[0]));
        let mut shared = BTreeMap::new();
        for number in numbers {
            let component = Arc::clone(index.component(number));
            let findings =
                findings_among(&advisories, &component)
                    .into_iter()
                    .map(|mut finding| {
                        let advisory = &mut finding.advisory;
                        (advisory.ranges, advisory.weaknesses, advisory.summary) =
                            Default::default();
                        let key = (
                            advisory.id.clone(),
                            advisory.cve_or_id().to_owned(),
                            finding.fix.clone(),
                        );
                        Arc::clone(shared.entry(key).or_insert_with(|| Arc::new(finding)))
                    });
            let comparison = Comparison {
                findings: findings.collect(),
                component,
            };
            comparisons.insert(number, (revision, comparison));
        }
    }
}
