//! Recall: which releases contain a bad version, judged by what their projects have downloaded. Lists of contents only add to that.
//!
//! Each release that contains it is named or listed as unknown, if these assumptions hold:
//! - A project that downloads from an upstream through this registry gets all its packages of that upstream this way, or names them in audits.
//! - An image gets the version from its project, or from another image of which it has all layers.
//! - A project that got the version elsewhere before its first download here has an audit in the records that shows this.
//! - The configuration of a container image changes with its layers. Otherwise, no runtime would start it.

mod downloads;
mod images;
mod namesakes;
mod release;
mod releases;
mod rules;
#[cfg(test)]
mod tests;

pub use downloads::{FirstDownload, KnownDownloads, Suspect, UsePeriod};
pub use release::{Publisher, Release, ReleaseContent};
pub use releases::Releases;
pub use rules::Circumstances;

use namesakes::Namesake;
use rules::Rules;

/// Why a release is in an answer. Stronger reasons come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// The question names it.
    Recalled,
    /// A list of its contents names the version.
    Listed,
    SameDay,
    /// Its publisher had the version so many days before, and no other one since.
    Earlier(u64),
    /// It has all layers of the release at this place in the list.
    BuiltOn(usize),
    /// It is an index that names the release at this place in the list.
    Index(usize),
    /// Its publisher had the version, and later another one. A project can use both, for example in two branches.
    OtherVersion,
    /// Its publisher had the version on that day, and may have got it before the first recorded download.
    BeforeDownload,
    /// A project with the same path at another issuer had the version. That issuer's name may once have meant its own.
    OtherIssuer,
    /// Its project has downloaded nothing of this kind before.
    NoDownloads,
    /// No project has published it, and the downloads of its publisher are not known.
    NoProject,
    UnnamedDownloads,
    /// The history has a download that no record has.
    UnrecordedUse,
    MissingRecords,
    /// The first download is older than the records.
    BeforeRecords,
}

/// What is known about a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// True if it only may contain the version.
    pub is_unknown: bool,
    pub reason: Reason,
    /// Place of the version among the suspects.
    pub suspect: usize,
}

/// Returns a finding for each release, or `None` if it is not affected. `recalled` finds the suspect that a release itself is.
/// `is_configured` gets the name of an issuer.
pub fn judge_releases(
    releases: &Releases,
    downloads: &KnownDownloads,
    circumstances: &Circumstances,
    recalled: impl Fn(&Release<'_>) -> Option<usize>,
    is_configured: impl Fn(&str) -> bool,
) -> Vec<Option<Finding>> {
    let rules = Rules::new(downloads, circumstances);
    let namesakes = Namesake::of_all(releases.publishers(), downloads, is_configured);
    let clients = Vec::from_iter(releases.publishers().iter().map(|it| rules.client_of(it)));
    let judge = |(place, release): (usize, Release<'_>)| match recalled(&release) {
        Some(suspect) => Some(Finding { is_unknown: false, reason: Reason::Recalled, suspect }),
        // An index contains only what its images contain.
        None if matches!(release.content, ReleaseContent::Index(_)) => None,
        None => {
            let publisher = releases.publisher_of(place);
            let own = rules.judge(&release, clients[publisher]);
            let others = namesakes[publisher].iter();
            let by_others = others.filter_map(|it| it.judge(&rules, release));
            by_others.chain(own).min()
        }
    };

    let mut findings: Vec<Option<Finding>> = releases.iter().enumerate().map(judge).collect();
    images::add_built_on(releases, &mut findings);
    for (_, places) in releases.by_package().filter(|it| it.0.image().is_some()) {
        images::add_indexes(releases, &places, &mut findings);
    }
    findings
}

/// Adds the releases in whose lists of contents `listed` finds a suspect, and their indexes. No finding becomes weaker.
///
/// Images on such an image are only unknown: they can have upgraded the package, and anyone can upload a list for their copy of a shared base.
pub fn add_listed(
    releases: &Releases,
    findings: &mut [Option<Finding>],
    listed: impl Fn(&Release<'_>) -> Option<usize>,
) {
    let doubt = |suspect| Finding { is_unknown: true, reason: Reason::Listed, suspect };
    let mut added = Vec::from_iter(releases.iter().map(|it| listed(&it).map(doubt)));
    images::add_built_on(releases, &mut added);

    for (finding, from_list) in findings.iter_mut().zip(added) {
        let new = from_list.map(|it| Finding { is_unknown: it.reason != Reason::Listed, ..it });
        *finding = new.into_iter().chain(*finding).min();
    }
    for (_, places) in releases.by_package() {
        images::add_indexes(releases, &places, findings);
    }
}
