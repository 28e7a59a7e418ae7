//! What a few releases need, directly or not. Unlike a whole pass, it reads only the packages on the way.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use cratekeeper_base::run_in_place;
use cratekeeper_domain::{Format, Package, PackageId};
use cratekeeper_formats::requirements::{Extract, Needs, Offer};

use super::extracts::Extracts;
use super::{Release, library};
use crate::app::App;

/// Maximum number of releases in a closure, which is in memory.
const RELEASES_MAX: usize = 250_000;

#[derive(Default)]
pub(super) struct Closure {
    follows_unclear: bool,
    pub needed: BTreeSet<Release>,
    /// Those of them that are retired, in the order in which they were found.
    pub retired: Vec<Release>,
}

/// What must still be followed in a package.
#[derive(Default)]
struct Demand {
    versions: BTreeSet<String>,
    /// `None` is an unclear one.
    requirements: BTreeSet<Option<String>>,
}

impl Closure {
    pub(super) fn of_clear_needs() -> Closure {
        Closure::default()
    }

    pub(super) fn of_all_needs() -> Closure {
        Closure {
            follows_unclear: true,
            ..Closure::default()
        }
    }

    pub(super) async fn follow(
        &mut self,
        app: &App,
        extracts: &Extracts,
        releases: &[Release],
    ) -> anyhow::Result<()> {
        let mut formats = BTreeSet::from_iter(releases.iter().map(|it| it.package.format()));
        formats.remove(&Format::Image);
        for format in formats {
            let mut library = library(app, format)?;
            let mut open = BTreeMap::<u32, Demand>::new();
            for Release { package, version } in releases {
                let found = library.find(package.name());
                if let Some(index) = found.filter(|_| package.format() == format) {
                    let demand = open.entry(index).or_default();
                    demand.versions.insert(version.clone());
                }
            }

            while let Some((index, mut demand)) = open.pop_first() {
                let id = library.id(index);
                let (package, extract) = extracts.load(app, id).await?;
                run_in_place(|| self.choose(id, &package, &extract, &mut demand));
                let is_small = self.needed.len() <= RELEASES_MAX;
                ensure!(is_small, "more than {RELEASES_MAX} releases are needed");

                let versions = Vec::from_iter(demand.versions.iter().map(String::as_str));
                let mut add = |_: &str, needs: Needs| {
                    for need in needs.packages {
                        let later = open.entry(need.package).or_default();
                        later.requirements.insert(need.requirement);
                    }
                };
                extracts
                    .each_needs(app, &mut library, (index, extract), &versions, &mut add)
                    .await?;
            }
        }
        Ok(())
    }

    /// Adds the versions to a demand that its requirements lead to, unless they were found before.
    fn choose(
        &mut self,
        id: &PackageId,
        package: &Package,
        extract: &Extract,
        demand: &mut Demand,
    ) {
        let mut offer = Offer::new(id, package, extract);
        let (mut chosen, mut is_unclear) = (BTreeSet::new(), false);
        for requirement in &demand.requirements {
            match requirement.as_ref().and_then(|text| offer.choose(text)) {
                Some(versions) => chosen.extend(versions),
                None => is_unclear = self.follows_unclear,
            }
        }

        for (version, known) in package.versions.iter().filter(|(_, it)| !it.is_gone()) {
            if !is_unclear && !chosen.contains(version.as_str()) {
                continue;
            }
            let release = Release {
                package: id.clone(),
                version: version.clone(),
            };
            if self.needed.insert(release.clone()) {
                demand.versions.insert(version.clone());
                self.retired
                    .extend(known.retirement.is_some().then_some(release));
            }
        }
    }
}
