//! The advisories that affect one component, and the version that fixes them.

use std::collections::BTreeSet;

use cratekeeper_api::{self as api, AuditedPackage};
use cratekeeper_domain::{AdvisoryKind, AdvisoryVersion, PublicAdvisory};
use cratekeeper_formats::sbom::Component;
use cratekeeper_mirror::Osv;

/// Source package of `linux-libc-dev`.
const KERNEL: &str = "linux";
/// Stands for an unknown version. No ecosystem can parse it, so only advisories about all versions affect it.
const NO_VERSION: &str = "?";

/// An advisory that affects a component.
#[derive(Debug, Clone)]
pub struct Finding {
    pub advisory: PublicAdvisory,
    /// The lowest later version that it does not affect.
    pub fix: Option<AdvisoryVersion>,
    pub fold: Option<Fold>,
}

/// Why a finding fails an audit only on request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fold {
    /// Only for packages of a distribution. A team can replace a library, which can also be malware without a mark.
    NoFix,
    Unimportant,
    /// Containers run on the kernel of their host.
    Kernel,
    /// Only the distribution can rebuild the package that contains it.
    Distribution,
}

/// Returns the findings of a component that is not the company's own. Get the gaps of its ecosystem first: the advisories can arrive in between.
pub fn findings_of(osv: &Osv, component: &Component) -> Vec<Finding> {
    findings_among(&advisories_of(osv, component), component)
}

/// Returns the advisories about all versions of a component. Many calls are fastest in the order of names.
pub fn advisories_of(osv: &Osv, component: &Component) -> Vec<PublicAdvisory> {
    let (distribution, name) = (component.distribution(), component.advisory_name());
    let about = |name: &str| Some(osv.about_component(component.ecosystem()?, distribution, name));
    match about(name).unwrap_or_default() {
        // A few old packages of npm have capitals, but people also write `Lodash`.
        none if none.is_empty() && component.kind == "npm" && name.contains(char::is_uppercase) => {
            about(&name.to_ascii_lowercase()).unwrap_or_default()
        }
        found => found,
    }
}

/// Like [`findings_of`], for callers that compare many versions with the same advisories.
pub fn findings_among(advisories: &[PublicAdvisory], component: &Component) -> Vec<Finding> {
    if advisories.is_empty() {
        return Vec::new();
    }

    let version = component.advisory_version().unwrap_or(NO_VERSION);
    let installed = component.ecosystem().and_then(|it| AdvisoryVersion::parse(it, version));
    let affecting = advisories.iter().filter(|advisory| match &installed {
        Some(parsed) => advisory.includes(parsed),
        None => advisory.affects(version),
    });
    affecting.map(|advisory| Finding::new(advisory, component, installed.as_ref())).collect()
}

/// Returns the lowest later fix that passes an audit. If none does, returns the one that fixes today's findings, and whose own are least severe.
/// `None` if one of today's has no fix. Only the advisories show which versions exist.
pub(super) fn advised_version(
    advisories: &[PublicAdvisory],
    component: &Component,
    is_dismissed: impl Fn(&Finding) -> bool,
) -> Option<AdvisoryVersion> {
    let installed = AdvisoryVersion::parse(component.ecosystem()?, component.advisory_version()?)?;
    let is_open = |advisory: &PublicAdvisory, version: &AdvisoryVersion| {
        let finding =
            advisory.includes(version).then(|| Finding::new(advisory, component, Some(version)));
        finding.is_some_and(|it| it.fold.is_none() && !is_dismissed(&it))
    };
    let (to_avoid, others): (Vec<_>, Vec<_>) = advisories
        .iter()
        .partition(|it| it.is_malware() && !it.includes(&installed) || is_open(it, &installed));

    let named = advisories.iter().filter(|it| !it.is_unimportant).flat_map(PublicAdvisory::fixes);
    let later = BTreeSet::from_iter(named.filter(|fix| *fix > installed));
    let fixing = later.into_iter().filter(|fix| !to_avoid.iter().any(|it| it.includes(fix)));
    fixing.min_by_key(|fix| others.iter().filter(|it| is_open(it, fix)).map(|it| it.rating()).max())
}

impl Finding {
    pub(crate) fn new(
        advisory: &PublicAdvisory,
        component: &Component,
        version: Option<&AdvisoryVersion>,
    ) -> Finding {
        let fix = version.and_then(|from| advisory.fixes().filter(|fix| fix > from).min());
        let is_of_system = component.system.is_some();
        let fold = match advisory.kind {
            AdvisoryKind::Malicious => None,
            _ if is_of_system && component.advisory_name() == KERNEL => Some(Fold::Kernel),
            _ if component.is_maintained => Some(Fold::Distribution),
            _ if advisory.is_unimportant => Some(Fold::Unimportant),
            _ => (is_of_system && fix.is_none()).then_some(Fold::NoFix),
        };
        Finding { advisory: advisory.clone(), fix, fold }
    }

    pub fn is_malware(&self) -> bool {
        self.advisory.is_malware()
    }

    /// Only administrators can dismiss an attack, and each team must hear of it.
    pub fn is_attack(&self) -> bool {
        self.is_malware() || self.advisory.is_refusal()
    }

    pub(super) fn to_api(&self, package: &AuditedPackage) -> api::Finding {
        let (advisory, shown) = (&self.advisory, self.advisory.cve_or_id());
        let folded = self.fold.map(|fold| match fold {
            Fold::NoFix => "no_fix",
            Fold::Unimportant => "unimportant",
            Fold::Kernel => "kernel",
            Fold::Distribution => "distribution",
        });
        api::Finding {
            package: package.clone(),
            advisory: shown.to_owned(),
            aliases: advisory.ids().filter(|id| *id != shown).cloned().collect(),
            severity: advisory.rating().to_string(),
            rated: advisory.severity.is_some(),
            malware: self.is_malware(),
            informational: advisory.informational().map(str::to_owned),
            summary: advisory.summary.clone(),
            url: advisory.url(),
            fixed_in: self.fix.as_ref().map(AdvisoryVersion::fix_version),
            fix_bound: self.fix.as_ref().and_then(AdvisoryVersion::fix_bound),
            folded: folded.map(str::to_owned),
            dismissal: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::hash::{DefaultHasher, Hasher};

    use cratekeeper_domain::{AffectedRange, Format, Severity};

    use super::*;

    /// Returns four advisories, each with two ranges between the versions 1 and 12.
    fn random_advisories(seed: u64) -> Vec<PublicAdvisory> {
        let mut hasher = DefaultHasher::new();
        let mut below = |end: usize| {
            hasher.write_u64(seed);
            usize::try_from(hasher.finish() % 1000).unwrap() % end
        };
        Vec::from_iter(["A", "B", "C", "DISMISSED"].map(|id| {
            let ranges = [(); 2].map(|()| {
                let first = 1 + below(9);
                let (sign, suffix) = [("!", ""), ("!", ""), ("!", "-0"), ("=", "")][below(4)];
                let text = format!("{first}.0.0{sign}{}.0.0{suffix}", first + 1 + below(3));
                AffectedRange::parse_stored(Format::Npm, &text).unwrap()
            });
            PublicAdvisory {
                ranges: ranges.into(),
                severity: Severity::ALL.get(below(5)).copied(),
                ..PublicAdvisory::reconstruct(Format::Npm, id, "", None)
            }
        }))
    }

    #[test]
    fn the_advised_version_passes_the_next_audit_if_any_fix_does() {
        let is_dismissed = |finding: &Finding| finding.advisory.id == "DISMISSED";
        let versions =
            Vec::from_iter((1..=12).map(|it| Component::new("npm", "kit", &format!("{it}.0.0"))));
        for seed in 0..300 {
            let all = random_advisories(seed);
            let passes =
                |version: &Component| findings_among(&all, version).iter().all(is_dismissed);
            let fixes =
                Vec::from_iter(all.iter().flat_map(PublicAdvisory::fixes).map(|it| it.to_string()));

            for (place, installed) in versions.iter().enumerate().filter(|it| !passes(it.1)) {
                let advised =
                    advised_version(&all, installed, is_dismissed).map(|it| it.to_string());
                let mut later = versions[place..].iter().filter(|it| fixes.contains(&it.version));
                match later.clone().find(|it| passes(it)) {
                    Some(lowest) => {
                        assert_eq!(advised.as_ref(), Some(&lowest.version), "seed {seed}")
                    }
                    None => assert!(
                        advised.is_none_or(|fix| later.any(|it| it.version == fix)),
                        "seed {seed}"
                    ),
                }
            }
        }
    }
}
