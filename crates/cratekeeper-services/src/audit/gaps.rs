//! What was not checked. Every answer about findings gets its gaps from here, so that none of them looks clean by mistake.

use std::collections::BTreeSet;
use std::fmt;

use cratekeeper_api::AuditGap;
use cratekeeper_domain::words::some_of;
use cratekeeper_domain::{Distribution, Ecosystem, Format, ReleaseSboms, SbomOrigin};
use cratekeeper_formats::krate::packaged_lock::{LOCK_BYTES_MAX, PackagedLock};
use cratekeeper_formats::sbom::{Component, OperatingSystem, Sbom, UncheckedReason, open_guesses};
use cratekeeper_mirror::{Coverage, Osv};

/// Maximum number of guesses that the list of a build can leave open, such as the JAR of the application itself.
const OPEN_GUESSES_MAX: usize = 3;
const PROGRAMS_NAMED_MAX: usize = 3;
const JAVA_ARCHIVES: [&str; 8] = [".jar", ".war", ".ear", ".hpi", ".jpi", ".kar", ".nar", ".sar"];

/// Something that was not checked. It displays as sentences, which name no package that could be hidden. The origin of a list is `None` for a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gap {
    NoList,
    NoLockFile,
    InvalidLockFile,
    UnreadableTarball,
    /// The list of a crate does not fit its manifest.
    ForeignList,
    /// An index names a platform that no one has pushed.
    NoManifest,
    NoWorker,
    AwaitsWorker,
    WorkerFailed(String),
    Unreadable(SbomOrigin),
    TooManyPackages,
    /// The store has not returned the versions of a direct dependency.
    Dependencies,
    Empty(Option<SbomOrigin>),
    NothingComparable(Option<SbomOrigin>),
    /// With some of their paths.
    RustPrograms(String),
    /// Most entries of this type are unchecked.
    UncheckedKind(String),
    UncheckedFile(String),
    UnreadableArchive,
    OldList,
    GuessedGroups,
    GuessedSources,
    UnknownDistribution(OperatingSystem),
    /// A list names a distribution, but none of its packages.
    NoSystemPackages(Distribution),
    /// The coverage is not current.
    Advisories(Ecosystem, Option<Distribution>, Coverage),
}

impl Gap {
    /// Returns which list a release lacks. `is_container` means that a worker can list it, and `has_worker` that one runs and can read it.
    /// `names_system` means that the publisher's list names a distribution.
    pub fn of_release(
        sboms: &ReleaseSboms,
        is_container: bool,
        has_worker: bool,
        names_system: bool,
    ) -> Option<Gap> {
        if !is_container {
            return sboms.lists().next().is_none().then_some(Gap::NoList);
        }
        match (&sboms.worker, &sboms.failure) {
            (Some(_), _) => None,
            (None, Some(failure)) => Some(Gap::WorkerFailed(failure.reason.clone())),
            (None, None) if has_worker => Some(Gap::AwaitsWorker),
            // A scanner in CI can do the worker's job, but a lock file says nothing about the base image.
            (None, None) => (!names_system).then_some(Gap::NoWorker),
        }
    }

    /// Returns what a crate without an uploaded list lacks.
    pub fn of_lock<List>(lock: &PackagedLock<List>) -> Option<Gap> {
        match lock {
            PackagedLock::List(_) | PackagedLock::Library => None,
            PackagedLock::Missing => Some(Gap::NoLockFile),
            PackagedLock::Invalid => Some(Gap::InvalidLockFile),
        }
    }

    /// Returns the gaps that follow from the contents of one list. They never change.
    pub fn in_list(list: &Sbom, origin: Option<SbomOrigin>) -> Vec<Gap> {
        Gap::in_list_with(list, origin, list.components().map(|it| it.unchecked().is_some()))
    }

    /// Like [`Gap::in_list`], for a caller that knows whether each component is unchecked.
    pub(super) fn in_list_with(
        list: &Sbom,
        origin: Option<SbomOrigin>,
        unchecked: impl Iterator<Item = bool>,
    ) -> Vec<Gap> {
        let mut gaps = Vec::new();
        if let Some(paths) =
            list.programs().filter(|it| !it.is_empty() && !list.explains_programs())
        {
            gaps.push(Gap::RustPrograms(some_of(paths, PROGRAMS_NAMED_MAX)));
        } else if list.packages() == 0 {
            // A `Cargo.lock` with only the project shows that there are no dependencies.
            gaps.extend(list.local_crates().is_empty().then_some(Gap::Empty(origin)));
        }
        if list.packages() > 0 && !list.has_comparable() {
            gaps.push(Gap::NothingComparable(origin));
        }

        for system in list.systems() {
            let mut packages = list.components().filter(|it| it.system.as_ref() == Some(system));
            match system.distribution() {
                None => gaps.push(Gap::UnknownDistribution(system.clone())),
                Some(_) if packages.any(|it| it.comparable_in().is_some()) => {}
                Some(distribution) => gaps.push(Gap::NoSystemPackages(distribution)),
            }
        }

        let marked = |doubt| list.components().filter(move |it| it.doubt == Some(doubt));
        let file = |doubt| marked(doubt).next().map(|it| it.name.clone());
        gaps.extend(file(UncheckedReason::OldList).map(|_| Gap::OldList));
        // Unlike other single entries, an archive can stand for any number of packages.
        let is_archive = |it: &Component| JAVA_ARCHIVES.iter().any(|end| it.name.ends_with(end));
        gaps.extend(
            marked(UncheckedReason::Unreadable).any(is_archive).then_some(Gap::UnreadableArchive),
        );
        // One such gap is enough, because the notes of an audit name all entries.
        if gaps.iter().all(|it| matches!(it, Gap::RustPrograms(_))) {
            let kind = list.unchecked_kinds_with(unchecked).pop().map(str::to_owned);
            gaps.extend(
                kind.map(Gap::UncheckedKind)
                    .or(file(UncheckedReason::UncheckedFile).map(Gap::UncheckedFile)),
            );
        }
        gaps
    }

    /// Returns the gap that guessed names leave. It needs all lists of a release, because one can state what another guesses.
    pub fn of_guesses<'a>(components: impl Iterator<Item = &'a Component> + Clone) -> Option<Gap> {
        let open = open_guesses(components.clone());
        if open.first()?.system.is_some() {
            return Some(Gap::GuessedSources);
        }
        let settled = BTreeSet::from_iter(components.filter(|it| it.is_guess())).len() - open.len();
        (open.len() > settled.min(OPEN_GUESSES_MAX)).then_some(Gap::GuessedGroups)
    }

    /// Returns what is wrong with the advisories for the components of an ecosystem, or of one release of a distribution.
    pub fn of_advisories(
        osv: &Osv,
        ecosystem: Ecosystem,
        distribution: Option<Distribution>,
        now_ms: u64,
    ) -> Option<Gap> {
        let coverage = osv.coverage(ecosystem, distribution, now_ms);
        let is_current = coverage == Coverage::Current;
        (!is_current).then_some(Gap::Advisories(ecosystem, distribution, coverage))
    }

    /// Returns whether the publisher's `Cargo.lock` closes the gap. A `FROM scratch` image has nothing else.
    pub(super) fn needs_only_crates(&self) -> bool {
        matches!(self, Gap::RustPrograms(_) | Gap::Empty(Some(SbomOrigin::Worker)))
    }

    /// Returns whether the gap closes without anyone's help.
    pub fn is_pending(&self) -> bool {
        matches!(self, Gap::AwaitsWorker | Gap::Advisories(_, _, Coverage::FirstReading))
    }

    /// `platform` is the one of an index that has the gap.
    pub fn to_api(&self, platform: Option<&str>) -> AuditGap {
        let (kind, text) = self.describe();
        AuditGap {
            kind: kind.to_owned(),
            text: platform.map(|it| format!("{it}: {text}")).unwrap_or(text),
            pending: self.is_pending(),
        }
    }

    fn describe(&self) -> (&'static str, String) {
        let list = |origin: Option<SbomOrigin>| match origin {
            Some(origin) => format!("The {}'s SBOM", origin.as_str()),
            None => "The SBOM".to_owned(),
        };
        match self {
            Gap::NoList => ("no_list", "There is no SBOM. Upload one with `cratekeeper sbom upload`.".to_owned()),
            Gap::NoLockFile => ("no_list", "The program was published without a `Cargo.lock`. Upload one with `cratekeeper sbom upload`.".to_owned()),
            Gap::InvalidLockFile => ("no_list", format!("The `Cargo.lock` in the crate is invalid, or larger than {} MiB. Upload one with `cratekeeper sbom upload`.", LOCK_BYTES_MAX >> 20)),
            Gap::UnreadableTarball => ("unreadable_list", "The crate cannot be read from blob storage. The log of the node has the cause.".to_owned()),
            Gap::ForeignList => ("foreign_list", "The SBOM lacks this crate or one of its dependencies. Upload the crate's own `Cargo.lock` with `cratekeeper sbom upload`.".to_owned()),
            Gap::NoManifest => ("no_list", "The index names this platform, but the registry does not have it.".to_owned()),
            Gap::NoWorker => ("no_list", "No worker has listed the contents of the image yet. If none runs, start `cratekeeper sbom worker`, or upload an SBOM of the entire image.".to_owned()),
            Gap::AwaitsWorker => ("no_list", "The worker has not listed the contents of the image yet.".to_owned()),
            Gap::WorkerFailed(reason) => ("worker_failed", format!("The worker cannot list the contents of the image: {reason}")),
            Gap::Unreadable(origin) => ("unreadable_list", format!("{} cannot be read from blob storage. The log of the node has the cause.", list(Some(*origin)))),
            Gap::Dependencies => ("unreadable_list", "The versions of direct dependencies cannot be read from blob storage. Ask again in a moment.".to_owned()),
            Gap::TooManyPackages => ("unreadable_list", "The SBOMs of all platforms together are too large. Audit this platform by its digest.".to_owned()),
            Gap::Empty(Some(SbomOrigin::Worker)) => ("empty_list", "The worker's SBOM is empty. Keep the package database in the image. For a Rust program, upload its `Cargo.lock` with `cratekeeper sbom upload`.".to_owned()),
            Gap::RustPrograms(paths) => ("unlisted_program", format!("No SBOM has the crates in {paths}. Upload the `Cargo.lock` with `cratekeeper sbom upload`, or build with `cargo auditable`. For a program that you did not build, dismiss `unchecked`.")),
            Gap::Empty(origin) => ("empty_list", format!("{} is empty.", list(*origin))),
            Gap::NothingComparable(origin) => ("empty_list", format!("{} has no package that can be compared with advisories.", list(*origin))),
            Gap::UncheckedKind(kind) if kind.is_empty() => ("unchecked_entries", "Most entries of an SBOM have no package URL, or come from no registry.".to_owned()),
            Gap::UncheckedKind(kind) => ("unchecked_entries", format!("Most `{kind}` packages of an SBOM lack an exact version or a supported ecosystem.")),
            Gap::UncheckedFile(name) => ("unchecked_entries", format!("`{name}` is empty, or most of its packages of one type cannot be checked.")),
            Gap::UnreadableArchive => ("unchecked_entries", "syft cannot read a Java archive in the image. Repair or remove that file.".to_owned()),
            Gap::OldList => ("unchecked_entries", "Cratekeeper 0.5.0 has left entries out of an SBOM. Send its files again with a newer CLI.".to_owned()),
            Gap::GuessedGroups => ("unchecked_entries", "The groups of some JARs are guessed, or were listed by Cratekeeper 0.5.0. Add the SBOM that Maven or Gradle writes, with `cratekeeper sbom upload` or as another file. JARs that no build names need a dismissal of `unchecked`.".to_owned()),
            Gap::GuessedSources => ("unchecked_entries", "An SBOM names no source packages, which the advisories of distributions are about. Create it with syft or trivy.".to_owned()),
            Gap::NoSystemPackages(distribution) => ("empty_list", format!("An SBOM names {distribution}, but none of its packages.")),
            Gap::UnknownDistribution(system) => ("unknown_distribution", format!("The packages of the distribution `{system}` were not checked. The registry has advisories only for numbered releases of Debian, Ubuntu and Alpine.")),
            Gap::Advisories(ecosystem, distribution, coverage) => {
                let release = distribution.map_or(ecosystem.to_string(), |it| it.to_string());
                match coverage {
                    Coverage::Current | Coverage::FirstReading => ("not_read", format!("The registry is reading the advisories of {ecosystem} for the first time.")),
                    Coverage::Failed => ("not_read", format!("The registry cannot read the advisories of {ecosystem}. The log of the leader has the cause.")),
                    Coverage::NoSource if *ecosystem == Format::Crate.into() => ("no_source", format!("The registry has no advisories of {ecosystem}. Ask its operator to set `policy.advisories` or `policy.osv`, or to import a bundle.")),
                    Coverage::NoSource => ("no_source", format!("The registry has no advisories of {ecosystem}. Ask its operator to set `policy.osv`, or to import a bundle.")),
                    Coverage::Outdated => ("outdated", format!("The advisories of {ecosystem} have not been updated for more than 7 days.")),
                    Coverage::UnknownRelease => ("no_advisories", format!("The database has no advisories about {release}.")),
                    Coverage::EndOfLife => ("end_of_life", format!("{release} is past its end of life, so new vulnerabilities get no advisories. Use a newer base image.")),
                }
            }
        }
    }
}

/// Returns the advisories that a component needs, or `None` if none can name it.
pub(crate) fn section_of(component: &Component) -> Option<(Ecosystem, Option<Distribution>)> {
    let distribution = component.distribution();
    let is_known = component.system.is_none() || distribution.is_some();
    Some((component.ecosystem().filter(|_| is_known)?, distribution))
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe().1)
    }
}
