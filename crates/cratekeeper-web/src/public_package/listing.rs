//! The versions of a mirrored crate or a public package in one form, and which of them a page shows and recommends.

use std::collections::BTreeSet;

use cratekeeper_cluster::FirstUse;
use cratekeeper_domain::format::prerelease::is_stable;
use cratekeeper_domain::format::ranges::line_of;
use cratekeeper_domain::{Checksum, Format, Policy, PolicyVerdict, PublicAdvisory, Version};
use cratekeeper_pages::{MirroredAnswer, MirroredFile, MirroredHead, MirroredId, MirroredRow};

use crate::diff::previous;

/// Number of versions on the overview.
const NOTABLE_MAX: usize = 6;
/// Number of rows in a table, and the same if a version is longer than usual. A row contains its version several times.
const ROWS_MAX: usize = 25;
const LONG_ROWS_MAX: usize = 10;
const USUAL_VERSION_BYTES_MAX: usize = 48;

pub(super) struct Listing {
    pub id: MirroredId,
    /// As the upstream spells it.
    pub name: String,
    /// Highest version first.
    pub rows: Vec<MirroredRow>,
    /// The version that the page is about. Malware that the upstream has deleted is not among the rows.
    pub shown: Option<MirroredRow>,
    /// The reasons for the verdict on it.
    pub answer: MirroredAnswer,
    /// The version that clients choose if a project asks for no other.
    pub default: Option<String>,
    /// Only for a crate: the version and the tarball of each row.
    pub tarballs: Vec<(Version, Checksum)>,
    /// Only for a crate.
    pub uses: Vec<FirstUse>,
    /// Only for a public package. Audits can name versions that the upstream no longer has.
    pub advisories: Vec<PublicAdvisory>,
    /// Only for a public package: the files of the shown version.
    pub files: Vec<MirroredFile>,
    /// Only for an image: its tags with their digests.
    pub tags: Vec<(String, String)>,
}

impl Listing {
    pub(super) fn head(&self) -> MirroredHead {
        let malware = self.rows.iter().filter(|row| row.is_malware);
        let versions: BTreeSet<&str> = malware.clone().map(|row| row.version.as_str()).collect();
        let has_malware = |first: &&FirstUse| {
            !versions.is_empty() && versions.contains(first.version.to_string().as_str())
        };
        let victims = self.uses.iter().filter(has_malware);
        let logins: BTreeSet<_> = victims.filter_map(|first| first.login.as_ref()).collect();
        MirroredHead {
            shown: self.shown.clone(),
            blocked: self.rows.iter().filter(|row| row.is_blocked()).count(),
            malware: malware.cloned().collect(),
            malware_accounts: logins.len(),
            comparison: self.comparison(),
            files: self.files.len(),
            refused_files: self.files.iter().filter(|it| it.is_refused()).count(),
            ..MirroredHead::new(self.id.clone(), self.name.clone(), self.rows.len())
        }
    }

    /// Returns whether this is the version of the page.
    pub(super) fn is_about(&self, row: &MirroredRow) -> bool {
        let shown = self.shown.as_ref();
        shown.is_some_and(|it| it.version == row.version)
    }

    /// Returns what to use if builds cannot use the version of the page, or if it is vulnerable.
    pub(super) fn instead(&self) -> Option<&MirroredRow> {
        // Another digest can belong to any other tag.
        let shown = self.shown.as_ref().filter(|_| self.id.format() != Format::Image);
        let shown = shown.filter(|row| !row.is_usable() || row.is_vulnerable)?;
        let all = self.rows.iter();
        let usable = all.clone().filter(|row| row.is_usable());
        let is_sound = |row: &&MirroredRow| !row.is_vulnerable && self.is_release(row);
        // A version from before a vulnerability is not a fix, and can be many years old.
        let higher = all.take_while(|row| row.version != shown.version);
        let fixed = higher.filter(|row| row.is_usable()).filter(is_sound);
        if shown.is_usable() || (shown.is_vulnerable && fixed.clone().next().is_some()) {
            self.nearest(shown, fixed)
        } else {
            self.nearest(shown, usable)
        }
    }

    /// Prefers a release that is compatible with `other`, and then the version that clients choose.
    fn nearest<'a>(
        &self,
        other: &MirroredRow,
        rows: impl Iterator<Item = &'a MirroredRow>,
    ) -> Option<&'a MirroredRow> {
        let series = |row: &MirroredRow| line_of(self.id.format(), &row.version);
        let wanted = series(other);
        rows.min_by_key(|row| {
            let is_default = self.default.as_ref() == Some(&row.version);
            (!self.is_release(row), series(row) != wanted, !is_default)
        })
    }

    fn is_release(&self, row: &MirroredRow) -> bool {
        is_stable(self.id.format(), &row.version)
    }

    /// Returns the versions that the overview lists, highest first.
    pub(super) fn notable(&self) -> Vec<MirroredRow> {
        let named = [self.shown.as_ref(), self.instead()].map(|row| row.map(|it| &it.version));
        let is_pinned = self.id.format().facts().requires_one_version;
        let mut ranked: Vec<(usize, &MirroredRow)> = self.rows.iter().enumerate().collect();
        ranked.sort_by_cached_key(|(_, row)| {
            let is_default = is_pinned && self.default.as_ref() == Some(&row.version);
            let is_named = is_default || named.contains(&Some(&row.version));
            let needs_update = row.in_use && (row.is_blocked() || row.is_vulnerable);
            (
                !is_named,
                !row.is_malware,
                !needs_update,
                !(is_pinned && row.in_use),
                !self.is_release(row),
            )
        });
        ranked.truncate(NOTABLE_MAX);
        ranked.sort_by_key(|(place, _)| *place);
        ranked.into_iter().map(|(_, row)| row.clone()).collect()
    }

    /// Returns the version of a crate that comes before this one, among those for which `counts` returns true. The mirror refuses to compare
    /// blocked versions.
    pub(super) fn previous(
        &self,
        row: &MirroredRow,
        counts: fn(&MirroredRow) -> bool,
    ) -> Option<String> {
        let version = Version::parse(&row.version).ok();
        let version = version.filter(|_| !row.is_blocked())?;
        let all = self.rows.iter().zip(&self.tarballs);
        let offered = all.filter(|(other, _)| !other.is_blocked() && counts(other));
        let offered = offered.map(|(other, (version, _))| (version, other.is_yanked));
        previous(offered, &version).map(|it| it.to_string())
    }

    /// Compares with the last version that builds here have used, or else with the one before.
    fn comparison(&self) -> Option<[String; 2]> {
        let offered = self.shown.as_ref().filter(|row| !row.is_blocked());
        let newer = offered.or_else(|| self.instead())?;
        let used = self.previous(newer, |row| row.in_use);
        let older = used.or_else(|| self.previous(newer, |_| true))?;
        Some([older, newer.version.clone()])
    }
}

/// Returns the part of an answer that crates and public packages have in common. `refused_by` has the names of all rules that refuse the version.
pub(super) fn answer(
    policy: &Policy,
    verdict: &PolicyVerdict,
    mut refused_by: Vec<String>,
) -> MirroredAnswer {
    let deciding = match verdict {
        PolicyVerdict::Free => None,
        PolicyVerdict::Hidden { rule, .. } | PolicyVerdict::Denied { rule, .. } => Some(rule),
    };
    refused_by.retain(|name| Some(name) != deciding);
    MirroredAnswer {
        rule: deciding.and_then(|name| policy.rule(name)).cloned(),
        other_rules: refused_by,
        contact: policy.contact.clone(),
        ..MirroredAnswer::default()
    }
}

pub(crate) fn is_malware(advisories: &[PublicAdvisory], version: &str) -> bool {
    advisories.iter().any(|it| it.is_malware() && it.affects(version))
}

/// Returns how many rows with these versions fit on a page.
pub(super) fn rows_max<'a>(mut versions: impl Iterator<Item = &'a str>) -> usize {
    if versions.any(|version| version.len() > USUAL_VERSION_BYTES_MAX) {
        LONG_ROWS_MAX
    } else {
        ROWS_MAX
    }
}
