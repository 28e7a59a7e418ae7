//! Names the entries that an audit has not checked, each with its reason.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::{AuditReport, AuditedPackage, UncheckedEntry};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::Visibility;
use cratekeeper_domain::words::{plural, some_of};
use cratekeeper_formats::sbom::{Sbom, UncheckedReason, open_guesses};

use super::findings::findings_of;
use super::own::is_hidden;
use super::sentences::first_of;
use crate::app::App;

/// Maximum number of advisories that a note names for one crate.
const ADVISORIES_NAMED_MAX: usize = 3;

/// Adds them to the report, with one note for each reason. Returns whether there are any. Without a `reader`, no name is hidden.
pub(super) fn name_unchecked(
    cluster: &Cluster,
    reader: Option<&Visibility>,
    list: &Sbom,
    report: &mut AuditReport,
) -> Result<bool, ReadError> {
    let open = open_guesses(list.components());
    let entries = list.components().filter(|it| !it.is_guess() || open.contains(it));

    let mut nameless = u64::from(list.nameless());
    let mut names = BTreeMap::<UncheckedReason, BTreeSet<String>>::new();
    for (doubt, entry) in entries.filter_map(|it| Some((it.unchecked()?, it.clone()))) {
        if let Some(visibility) = reader
            && is_hidden(cluster, visibility, &entry)?
        {
            nameless += 1;
            continue;
        }
        let package = AuditedPackage {
            kind: entry.kind,
            name: entry.name,
            version: entry.version,
            part_of: entry.part_of,
        };
        let name = format!("{} {}", package.label(), package.version);
        if names.entry(doubt).or_default().insert(name.trim().to_owned()) {
            report.unchecked.push(UncheckedEntry { package, reason: doubt.word() });
        }
    }

    for (doubt, all) in &names {
        let named = first_of(all, " (see `--output json`)");
        report.notes.push(format!("{}: {named}.", explain(*doubt)));
    }
    if nameless > 0 {
        let subject = plural(nameless, "entry was", "entries were");
        report
            .notes
            .push(format!("{subject} not checked, and the SBOM has no name that can be shown."));
    }
    Ok(nameless > 0 || !names.is_empty())
}

/// Adds a note about the local crates that would have findings if they were public. Returns whether there are any.
pub(super) fn name_local_crates(
    app: &App,
    reader: Option<&Visibility>,
    list: &Sbom,
    report: &mut AuditReport,
) -> Result<bool, ReadError> {
    let mut names = BTreeSet::new();
    for krate in list.local_crates() {
        let findings = findings_of(&app.mirrors.osv, krate);
        if findings.is_empty()
            || reader.map_or(Ok(false), |it| is_hidden(&app.cluster, it, krate))?
        {
            continue;
        }
        let ids = Vec::from_iter(findings.iter().map(|it| it.advisory.cve_or_id().to_owned()));
        names.insert(format!(
            "{} {} ({})",
            krate.name,
            krate.version,
            some_of(&ids, ADVISORIES_NAMED_MAX)
        ));
    }

    let named = first_of(&names, "");
    let note = format!(
        "Crates from the project or from Git have the name and version of public crates with advisories: {named}. If they are copies, the advisories apply."
    );
    report.notes.extend((!names.is_empty()).then_some(note));
    Ok(!names.is_empty())
}

/// Adds a note about the requirements of a library that no advisory can match. Returns whether there are any.
pub(super) fn name_foreign_crates(names: &[String], report: &mut AuditReport) -> bool {
    let named = first_of(&names.iter().cloned().collect(), "");
    let note = format!("Not checked, because their registry is not crates.io: {named}.");
    report.notes.extend((!names.is_empty()).then_some(note));
    !names.is_empty()
}

fn explain(doubt: UncheckedReason) -> &'static str {
    match doubt {
        UncheckedReason::NoUrl => "Not checked, for lack of a package URL",
        UncheckedReason::NoEcosystem => "Not checked, for lack of a supported ecosystem",
        UncheckedReason::NoVersion => "Not checked, for lack of an exact version",
        UncheckedReason::NoRegistry => {
            "Not checked, because the source is Git, a URL or a local archive"
        }
        UncheckedReason::GuessedName => "Advisories can miss a guessed group or source package",
        UncheckedReason::Unreadable => "Not checked, because syft cannot read the file",
        UncheckedReason::NoIndirectDependencies => {
            "Indirect dependencies can be missing unless a resolver such as `uv pip compile` writes the file"
        }
        UncheckedReason::NoStandardLibrary => {
            "Only a scan of the program shows Go's standard library, which this file omits"
        }
        UncheckedReason::EmptyFile => "Lock files without dependencies",
        UncheckedReason::OldList => "Names are missing in SBOMs from this release of the CLI",
        UncheckedReason::UncheckedFile => "Files that are empty, or largely unchecked",
    }
}
