//! What the verdict on a file in use needs from the history and from the document of its package. Both are far smaller than their sources, and
//! the time of a verdict does not depend on the number of versions.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{
    Checksum, MirroredFacts, PolicyVerdict, PublicAdvisory, PublicFacts, PublicFile, PublicPackage,
    PublicPolicy,
};
use cratekeeper_formats::public::PublicVersions;

use super::PublicVerdicts;

/// Memory of an entry in a map without its texts, and of an advisory and one of its ranges, roughly.
const ENTRY_BYTES: usize = 96;
const ADVISORY_BYTES: usize = 512;
const RANGE_BYTES: usize = 256;

pub(super) struct HistoryExtract {
    /// Including those that only the history still has.
    pub(super) advisories: Vec<PublicAdvisory>,
    removed: BTreeSet<String>,
    removals: Checksum,
    /// Only for versions of which a file has another license.
    licenses: BTreeMap<String, String>,
}

pub(super) struct DocumentExtract {
    /// By name. Only those that were in use.
    files: BTreeMap<String, ListedFacts>,
    /// The age of a package depends on which versions are removed.
    removals: Checksum,
    /// The document was read from the store after the history, so it has all that other nodes have found in these files.
    is_newest: bool,
}

#[derive(Clone, Copy, Default)]
struct ListedFacts {
    published_ms: Option<u64>,
    is_removed: bool,
    public: PublicFacts,
}

impl HistoryExtract {
    pub(super) fn of(verdicts: &PublicVerdicts) -> HistoryExtract {
        let (judge, mut licenses) = (verdicts.at(None, 0), BTreeMap::new());
        for file in verdicts.recorded.files.values() {
            let license = judge.version(&file.version, None).facts.license;
            if let Some(other) = license.filter(|it| *it != file.license) {
                licenses.insert(file.version.clone(), other.to_owned());
            }
        }
        HistoryExtract {
            advisories: verdicts.advisories.clone(),
            removed: verdicts.recorded.removed.clone(),
            removals: removals(&verdicts.recorded),
            licenses,
        }
    }

    /// Returns the facts about a file in the history, as far as they do not depend on the document.
    pub(super) fn facts<'a>(&'a self, file: &'a PublicFile) -> MirroredFacts<'a, str> {
        MirroredFacts {
            version: &file.version,
            published_ms: None,
            removed: self.removed.contains(&file.version),
            license: Some(self.licenses.get(&file.version).unwrap_or(&file.license)),
            public: PublicFacts::default(),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let licenses = self.licenses.iter().map(|it| it.0.len() + it.1.len());
        let texts = licenses.chain(self.removed.iter().map(String::len));
        let advisories = self.advisories.iter();
        let sizes = advisories.map(|it| ADVISORY_BYTES + it.ranges.len() * RANGE_BYTES);
        texts.map(|it| ENTRY_BYTES + it).chain(sizes).sum()
    }
}

impl DocumentExtract {
    pub(super) fn of(
        verdicts: &PublicVerdicts,
        versions: &PublicVersions,
        is_newest: bool,
    ) -> DocumentExtract {
        let judge = verdicts.at(Some(versions), 0);
        let all = versions.versions.iter();
        let listed: BTreeMap<_, _> = all.map(|it| (it.version.as_str(), it)).collect();

        let mut files = BTreeMap::new();
        for file in verdicts.recorded.files.values() {
            let version = listed.get(file.version.as_str()).copied();
            // Probes add single files, so a later document can know more.
            let mut names = version.iter().flat_map(|it| &it.files).map(|it| &it.name);
            if verdicts.id.format().facts().is_probed && !names.any(|it| *it == file.name) {
                continue;
            }
            let facts = judge.file(&file.version, version, &file.name).facts;
            let kept = ListedFacts {
                published_ms: facts.published_ms,
                is_removed: facts.removed,
                public: facts.public,
            };
            files.insert(file.name.clone(), kept);
        }

        DocumentExtract { files, removals: removals(&verdicts.recorded), is_newest }
    }

    /// Like [`HistoryExtract::facts`], with those of the document. Returns `None` if only the document itself has them.
    pub(super) fn facts<'a>(
        &self,
        history: &'a HistoryExtract,
        file: &'a PublicFile,
    ) -> Option<MirroredFacts<'a, str>> {
        let listed = self.files.get(&file.name)?;
        (self.removals == history.removals).then(|| MirroredFacts {
            published_ms: listed.published_ms,
            removed: listed.is_removed,
            public: listed.public,
            ..history.facts(file)
        })
    }

    /// Returns whether a gem would be denied for extensions that another node may have found.
    pub(super) fn may_lack_extensions(
        &self,
        policy: &PublicPolicy<'_>,
        mut facts: MirroredFacts<'_, str>,
        now_ms: u64,
    ) -> bool {
        facts.public.has_install_scripts = true;
        !self.is_newest && matches!(policy.verdict(&facts, now_ms), PolicyVerdict::Denied { .. })
    }

    pub(super) fn bytes(&self) -> usize {
        self.files.keys().map(|it| ENTRY_BYTES + it.len()).sum()
    }
}

fn removals(recorded: &PublicPackage) -> Checksum {
    let versions = Vec::from_iter(recorded.removed.iter().map(String::as_str));
    Checksum::of(versions.join("\n").as_bytes())
}
