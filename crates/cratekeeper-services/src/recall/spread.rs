//! How far downloaded malware has spread, and whether builds can still get it.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    AdvisoryKind, CRATES_IO, CrateVerdicts, PolicyVerdict, PublicAdvisory, PublicId,
    UpstreamCrateId,
};
use cratekeeper_downloads::Downloader;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;

use super::{MalwareInUse, Package};
use crate::app::App;

/// The malicious versions of a package that someone has downloaded.
#[derive(Default)]
pub struct Spread {
    pub versions: Vec<String>,
    /// True if the registry still serves one of them.
    pub is_served: bool,
    pub holders: BTreeSet<Downloader>,
    /// URL of the report. Only set if the name has become private since.
    pub advisory: Option<String>,
}

/// Leaves out what no advisory calls malware anymore.
pub fn spreads(app: &App, found: &MalwareInUse) -> Result<Vec<(Package, Spread)>, ReadError> {
    // Advisories are not about crates of other registries with the same names.
    let crates_io = app.mirrors.of(CRATES_IO).map(|mirror| &mirror.name);
    let mut all = Vec::new();
    for (package, versions) in &found.packages {
        let spread = match package {
            Package::Crate(id) if Some(id.upstream()) == crates_io => of_crate(app, id)?,
            Package::Public(id) if app.mirrors.public_named(id.upstream().as_str()).is_some() => {
                of_package(app, id, versions)?
            }
            _ => continue,
        };
        all.extend((!spread.versions.is_empty()).then(|| (package.clone(), spread)));
    }
    Ok(all)
}

fn of_crate(app: &App, krate: &UpstreamCrateId) -> Result<Spread, ReadError> {
    let policy = app.cluster.read().policy()?;
    let (about, mut uses) = (policy.about(krate), app.cluster.read().uses(krate)?);
    uses.retain(|first| about.is_malicious(&first.version));
    let Some(recorded) = app.cluster.read().upstream_crate(krate)? else {
        return Ok(Spread::default());
    };

    let versions: BTreeSet<_> = uses.iter().map(|first| &first.version).collect();
    let verdicts = CrateVerdicts::new(krate, &recorded, &policy, app.cluster.time_ms());
    let mut used =
        verdicts.versions.iter().filter(|it| versions.contains(&it.recorded.line.version));
    let logins = uses.iter().map(|first| first.login.as_ref());
    Ok(Spread {
        is_served: !verdicts.is_private
            && used.any(|it| !matches!(it.verdict, PolicyVerdict::Denied { .. })),
        versions: versions.iter().map(ToString::to_string).collect(),
        holders: logins.map(|it| it.map_or_else(Downloader::unnamed, Downloader::person)).collect(),
        advisory: None,
    })
}

fn of_package(
    app: &App,
    id: &PublicId,
    versions: &BTreeMap<String, BTreeSet<Downloader>>,
) -> Result<Spread, ReadError> {
    let verdicts =
        PublicVerdicts::under(app.cluster.read().policy()?, &app.cluster, &app.mirrors.osv, id)?;
    let mut spread = Spread::default();
    for (version, holders) in versions {
        let judged = verdicts.at(None, app.cluster.time_ms()).explain(version);
        if judged.malicious {
            spread.is_served |= !matches!(judged.verdict, PolicyVerdict::Denied { .. });
            spread.versions.push(version.clone());
            spread.holders.extend(holders.iter().cloned());
        }
    }

    // Claiming the name is the usual answer to malware that imitates an own package. It ends the downloads, but cleans no computer.
    if !is_public(&app.cluster, id.package())? {
        let advisory = verdicts.advisories.iter().find(|it| it.kind == AdvisoryKind::Malicious);
        (spread.is_served, spread.advisory) = (false, advisory.map(PublicAdvisory::url));
    }
    Ok(spread)
}
