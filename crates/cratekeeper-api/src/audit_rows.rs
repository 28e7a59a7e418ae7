//! The rows of an audit, as the CLI and the pages show them.

use crate::audit::{AuditReport, AuditedPackage, Dismissal, Finding, Upgrade};

impl AuditReport {
    /// Returns one row for each finding: those of the upgrades, then folded and dismissed ones.
    pub fn itemized(&self) -> Vec<Upgrade> {
        let fixable = self.upgrades.iter().flat_map(|upgrade| &upgrade.findings);
        let findings = fixable.chain(&self.folded).chain(&self.dismissed);
        Vec::from_iter(findings.map(|finding| Upgrade {
            package: finding.package.clone(),
            severity: finding.severity.clone(),
            fixed_in: finding.fixed_in.clone(),
            fix_bound: finding.fix_bound.clone(),
            findings: vec![finding.clone()],
        }))
    }
}

impl AuditedPackage {
    /// Returns a text like `npm lodash` or `golang stdlib (in gosu)`.
    pub fn label(&self) -> String {
        let owner = self.part_of.as_ref().map(|owner| format!(" (in {owner})"));
        format!("{} {}{}", self.kind, self.name, owner.unwrap_or_default())
    }
}

impl Upgrade {
    /// Returns the cells for the severity and the fix.
    pub fn verdict(&self) -> (&str, &str) {
        let fix = self.fix_bound.as_deref().or(self.fixed_in.as_deref());
        if self.findings.iter().any(|finding| finding.malware) {
            return ("malware", fix.unwrap_or("remove it"));
        }
        let is_rated = self.findings.iter().any(|it| it.rated && it.severity == self.severity);
        let note = self.findings.first().and_then(Finding::unrated_note);
        (
            if is_rated { &self.severity } else { note.unwrap_or("unrated") },
            fix.unwrap_or("no known fix"),
        )
    }
}

impl Finding {
    /// Returns its summary or its dismissal, and why its severity may mislead.
    pub fn remark(&self) -> String {
        if let Some(dismissal) = &self.dismissal {
            return dismissal.terms();
        }

        // RustSec's advisories have no summary here, and keep their own ID.
        let cve = self.aliases.iter().find(|id| self.summary.is_empty() && id.starts_with("CVE-"));
        let text = cve.unwrap_or(&self.summary);
        match self.folded.as_deref().or(self.informational.as_deref()) {
            Some(cause) if cause != "no_fix" && self.unrated_note().is_none() => {
                format!("({cause}) {text}")
            }
            _ => text.clone(),
        }
    }

    /// Returns the word that replaces the severity, such as `unmaintained`.
    fn unrated_note(&self) -> Option<&str> {
        self.informational.as_deref().filter(|_| self.folded.as_deref() == Some("unimportant"))
    }
}

impl Dismissal {
    /// Returns a text like `Dismissed by alice until 2027-03-01: not reachable`.
    pub fn terms(&self) -> String {
        let Dismissal { author, until, .. } = self;
        format!("Dismissed by {author} until {until:.10}: {}", self.reason)
    }
}
