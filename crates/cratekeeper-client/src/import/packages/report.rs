//! Shows the result of an import, and what people must do next.

use std::collections::BTreeSet;

use cratekeeper_api::ClusterStatus;
use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{PackageId, format_size};
use serde_json::json;

use super::Mode;
use super::catalog::{Catalog, has_invalid_name};
use super::check::{ComparisonCounts, Proof};
use super::claims::Claims;
use super::copy::CopyOutcome;
use super::problem::{Kind, Problem};
use super::selection::SelectionOutcome;
use crate::Output;
use crate::import::owners::Owners;
use crate::import::print_some;
use crate::print;

pub(super) struct Report {
    mode: Mode,
    packages: usize,
    versions: usize,
    files: usize,
    proof: Proof,
    copied: CopyOutcome,
    pub(super) problems: Vec<Problem>,
    public: BTreeSet<PackageId>,
    claims: Claims,
    lock_files: usize,
    pub(super) owners: Owners,
    pub(super) old_addresses: Vec<String>,
}

impl Report {
    pub(super) fn new(
        mode: Mode,
        catalog: &Catalog,
        selected: SelectionOutcome,
        old_addresses: Vec<String>,
    ) -> Report {
        let versions = catalog.values().flat_map(|package| &package.versions);
        Report {
            mode,
            packages: catalog.len(),
            versions: versions.clone().count(),
            files: versions.map(|version| version.files.len()).sum(),
            proof: Proof::default(),
            copied: CopyOutcome::default(),
            problems: selected.problems,
            public: selected.public,
            claims: selected.claims,
            lock_files: 0,
            owners: selected.owners,
            old_addresses,
        }
    }

    pub(super) fn add_copied(&mut self, mut copied: CopyOutcome) {
        self.problems.append(&mut copied.problems);
        // For a check, these files are just missing.
        if self.mode != Mode::Check {
            self.copied = copied;
        }
    }

    pub(super) fn add_proof(&mut self, mut proof: Proof, lock_files: usize) {
        self.problems.append(&mut proof.problems);
        (self.proof, self.lock_files) = (proof, lock_files);
    }

    /// Returns the number of files that are here with the same checksum. A dry run does not compare them.
    fn same(&self) -> Option<usize> {
        self.proof.compared.map(ComparisonCounts::sum)
    }

    /// An import fails for versions and names that it must refuse, so that people notice. A later check only lists them.
    pub(super) fn is_complete(&self) -> bool {
        let is_invalid = |it: &Problem| {
            it.kind == Kind::Refused
                && (it.version.is_some() || it.file.is_some() || has_invalid_name(&it.package))
        };
        let is_expected = |problem: &Problem| match self.mode {
            Mode::Check => is_invalid(problem),
            Mode::Import | Mode::DryRun => problem.kind == Kind::Busy,
        };
        self.problems.iter().all(|it| !it.kind.counts() || is_expected(it))
    }

    /// Returns the numbers in one sentence.
    pub(super) fn summary(&self) -> String {
        let mut parts = vec![match self.same() {
            Some(same) => format!("{} here with the same checksum", grouped(same)),
            None => format!("{} would be copied", grouped(self.copied.files)),
        }];
        for kind in BTreeSet::from_iter(self.problems.iter().map(|it| it.kind)) {
            let count = self.problems.iter().filter(|it| it.kind == kind).count();
            parts.push(match kind {
                Kind::Fork | Kind::Conflict => counted(count, kind.word()),
                Kind::Busy => "the old registry changed meanwhile".to_owned(),
                Kind::Differs => counted(count, "difference"),
                Kind::Locked => format!("{} missing for lock files", grouped(count)),
                _ => format!("{} {}", grouped(count), kind.word()),
            });
        }
        format!(
            "{}, {}, {}: {}",
            counted(self.packages, "package"),
            counted(self.versions, "version"),
            counted(self.files, "file"),
            parts.join(", ")
        )
    }

    /// `position` has the end of the history when both registries were compared.
    pub(super) fn print(&mut self, output: Output, position: &ClusterStatus) {
        self.problems.sort_by_cached_key(|it| (it.kind, it.package.clone(), it.version.clone()));
        match output {
            Output::Json => self.print_json(position),
            Output::Text => self.print_text(position),
        }
    }

    fn print_json(&self, position: &ClusterStatus) {
        let copied = &self.copied;
        print::json(&json!({
            "complete": self.is_complete(),
            "dry_run": self.mode == Mode::DryRun,
            "packages": self.packages,
            "versions": self.versions,
            "files": self.files,
            "same": self.same(),
            "copied": {"versions": copied.versions, "files": copied.files, "bytes": copied.bytes},
            "compared": self.proof.compared,
            "locked": self.proof.locked,
            "other_hosts": self.proof.other_hosts,
            "problems": self.problems,
            "public": Vec::from_iter(self.public.iter().map(PackageId::as_str)),
            "claims": self.claims.commands,
            "lost_owners": self.owners.strangers,
            "matched_owners": self.owners.matched,
            "without_date": copied.undated,
            "position": {"history": position.history, "sequence": position.sequence, "chain": position.chain},
            "old_addresses": self.old_addresses,
        }));
    }

    fn print_text(&self, position: &ClusterStatus) {
        print::line(self.summary());
        // Hundreds of unclaimed names must not hide what is refused or lost.
        for of_kind in self.problems.chunk_by(|one, next| one.kind == next.kind) {
            print_some(of_kind.iter().map(problem_line));
        }
        for (word, text) in self.facts(position) {
            print::line(line(word, &text));
        }
        self.claims.print();
        if !self.old_addresses.is_empty() {
            print::line("\nBefore the switch, all nodes need this in their configuration:\n");
            print::line("[registry]\nold_addresses = [");
            for address in &self.old_addresses {
                print::line(format!("  {},", json!(address)));
            }
            print::line("]");
        }
    }

    /// Returns the lines that are not problems, each with its first word.
    fn facts(&self, position: &ClusterStatus) -> Vec<(&'static str, String)> {
        let CopyOutcome { versions, files, bytes, undated, .. } = self.copied;
        let (copied, got) = match self.mode {
            Mode::DryRun => ("to copy", "would get"),
            Mode::Import | Mode::Check => ("copied", "got"),
        };
        let mut facts = Vec::new();
        if files > 0 {
            let (files, versions) = (counted(files, "file"), counted(versions, "version"));
            facts.push((copied, format!("{files} of {versions}, {}", format_size(bytes))));
        }
        let compared = self.proof.compared.filter(|_| self.same() > Some(0));
        facts.extend(compared.map(|it| ("compared", it.sentence())));
        if !self.public.is_empty() {
            let packages = counted(self.public.len(), "package");
            facts.push(("public", format!("the mirror serves {packages} with the same checksums")));
        }
        if self.lock_files > 0 {
            let (files, locks) =
                (counted(self.proof.locked, "file"), counted(self.lock_files, "lock file"));
            facts.push(("locked", format!("{files} in {locks} can be downloaded here")));
        }
        facts.extend(self.owners.in_words("package").map(|text| ("owners", text)));
        if undated > 0 {
            let files = counted(undated, "file");
            facts.push((
                "dates",
                format!("{files} {got} the date of the import, because the old registry has none"),
            ));
        }
        let (sequence, chain) = (position.sequence, &position.chain);
        facts.push(("history", format!("compared at event {sequence}, chain {chain}")));
        facts
    }
}

fn problem_line(problem: &Problem) -> String {
    let parts = [Some(&problem.package), problem.version.as_ref(), problem.file.as_ref()];
    let what = Vec::from_iter(parts.into_iter().flatten().map(String::as_str)).join(" ");
    line(problem.kind.word(), &format!("{what}   {}", problem.reason))
}

/// Text from the old registry can contain control characters.
fn line(word: &str, text: &str) -> String {
    format!("{word:<10} {}", text.replace(char::is_control, " "))
}
