//! The advisories about crates, from both sources: RustSec's are in the history, and OSV's are in a list that each node keeps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use super::range::{AffectedRange, End};
use super::{AdvisoryVersion, PublicAdvisories, PublicAdvisory, twins};
use crate::format::Format;
use crate::krate::{Requirement, Version};
use crate::mirror::advisory::{Advisory, AdvisoryKind};
use crate::name::crate_name::canonicalize;

/// By the canonical name of the crate.
type ByCrate = BTreeMap<String, Vec<PublicAdvisory>>;

#[derive(Debug, Clone, Default)]
pub struct CrateAdvisories {
    /// By ID.
    rustsec: BTreeMap<String, Advisory>,
    rustsec_changes: u64,
    osv: PublicAdvisories,
    /// Computed on demand, because folding the history passes many states that no one reads.
    joined: OnceLock<Arc<ByCrate>>,
}

impl CrateAdvisories {
    /// Like [`PublicAdvisories::about`].
    pub fn about(&self, name: &str) -> &[PublicAdvisory] {
        self.joined().get(&canonicalize(name)).map_or(&[], Vec::as_slice)
    }

    /// Like [`PublicAdvisories::about_component`].
    pub fn about_component(&self, name: &str) -> Vec<PublicAdvisory> {
        twins::join_all(self.about(name).to_vec())
    }

    pub fn is_empty(&self) -> bool {
        self.joined().is_empty()
    }

    /// Returns a number that grows with each change of either source. It is 0 before the first one.
    pub fn revision(&self) -> u64 {
        self.osv_revision().saturating_add(self.rustsec_changes)
    }

    pub fn osv_revision(&self) -> u64 {
        self.osv.revision()
    }

    /// Returns whether nearly all advisories were recorded without aliases. Most of RustSec's have some, and a bundle can bring just a few new ones.
    pub fn lacks_aliases(&self) -> bool {
        let with_aliases = self.rustsec.values().filter(|it| !it.aliases.is_empty()).count();
        self.osv_revision() == 0 && with_aliases * 4 < self.rustsec.len()
    }

    /// Returns what the history has, by ID.
    pub fn recorded(&self) -> &BTreeMap<String, Advisory> {
        &self.rustsec
    }

    pub fn record(&mut self, changed: &[Advisory], gone: &[String]) {
        for id in gone {
            self.rustsec.remove(id);
        }
        self.rustsec.extend(changed.iter().map(|it| (it.id.clone(), it.clone())));
        self.rustsec_changes += 1;
        self.joined.take();
    }

    /// Nodes get this list at different times, so no decision about a command may see it.
    pub fn set_osv(&mut self, list: PublicAdvisories) {
        self.osv = list;
        self.joined.take();
    }

    fn joined(&self) -> &ByCrate {
        self.joined.get_or_init(|| {
            let mut by_crate = ByCrate::new();
            for advisory in self.rustsec.values() {
                let name = advisory.package.as_str().to_owned();
                by_crate.entry(name).or_default().push(advisory.into());
            }
            for (name, mut advisory) in self.osv.with_prefix(Format::Crate, "") {
                // Release 0.5.0 has stored RustSec's notes as vulnerabilities.
                if advisory.is_unimportant && advisory.kind == AdvisoryKind::Vulnerable {
                    advisory.kind = AdvisoryKind::Notice;
                }
                by_crate.entry(canonicalize(&name)).or_default().push(advisory);
            }
            Arc::new(by_crate.into_iter().map(|(name, all)| (name, twins::join(all))).collect())
        })
    }
}

impl PartialEq for CrateAdvisories {
    fn eq(&self, other: &CrateAdvisories) -> bool {
        self.rustsec == other.rustsec && self.osv == other.osv
    }
}

impl Eq for CrateAdvisories {}

impl From<&Advisory> for PublicAdvisory {
    fn from(advisory: &Advisory) -> PublicAdvisory {
        let mut public = PublicAdvisory::new(Format::Crate.into(), &advisory.id, advisory.severity);
        public.set_kind(advisory.kind);
        public.aliases.clone_from(&advisory.aliases);
        public.ranges = affected_ranges(advisory);
        public
    }
}

/// RustSec names the safe versions. Whether a version is safe changes only at the bounds of these requirements, so this tests each bound.
fn affected_ranges(advisory: &Advisory) -> Vec<AffectedRange> {
    let safe = advisory.patched.iter().chain(&advisory.unaffected);
    let bounds = BTreeSet::from_iter(safe.flat_map(Requirement::bounds));

    let mut ranges = Vec::new();
    let mut begun = advisory.affects(&Version::lowest_of(0, 0, 0)).then_some(None);
    for version in bounds {
        let bound = AdvisoryVersion::of_crate(&version);
        if advisory.affects(&version) {
            begun.get_or_insert(Some(bound));
        } else if begun.is_some() || advisory.is_fixed_by(&version) {
            // A series can begin with the fix. Its range is empty, but still exempts that version from rules about age.
            let first = begun.take().unwrap_or_else(|| Some(bound.clone()));
            ranges.push(AffectedRange { first, end: End::Fixed(bound) });
        }
    }
    ranges.extend(begun.map(|first| AffectedRange { first, end: End::Open }));
    ranges
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::test_registry::{krate, version};

    const COMPARATOR: &str = r"(<|<=|=|>=|>|\^|~)[0-2](\.[0-2](\.[0-2](-0|-rc)?)?)?";

    proptest! {
        #[test]
        fn ranges_affect_the_same_versions_as_requirements(
            safe in vec(vec(COMPARATOR, 1..3), 0..4),
            versions in vec(r"[0-3]\.[0-3]\.[0-3](-0|-a|-rc|-rc\.1)?", 50),
        ) {
            let advisory = Advisory {
                id: "A-1".to_owned(),
                package: krate("kit").canonical(),
                kind: AdvisoryKind::Vulnerable,
                patched: safe.iter().map(|it| Requirement::parse(&it.join(",")).unwrap()).collect(),
                unaffected: Vec::new(),
                severity: None,
                reported_s: 0,
                aliases: Vec::new(),
            };
            let converted = PublicAdvisory::from(&advisory);
            for text in versions {
                let is_affected = advisory.affects(&version(&text));
                prop_assert_eq!(converted.affects(&text), is_affected, "{}", text);
                let is_fix = !is_affected && advisory.is_fixed_by(&version(&text));
                prop_assert!(!is_fix || converted.is_fixed_by(&text), "{}", text);
            }
        }
    }
}
