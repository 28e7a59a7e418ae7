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
        let fix = self.fixed_in.as_deref();
        if self.findings.iter().any(|finding| finding.malware) {
            return ("malware", fix.unwrap_or("remove it"));
        }
        let is_rated = self.findings.iter().any(|it| it.rated && it.severity == self.severity);
        (if is_rated { &self.severity } else { "unrated" }, fix.unwrap_or("no known fix"))
    }
}

impl Finding {
    /// Returns its summary or its dismissal, and why its severity may mislead.
    pub fn remark(&self) -> String {
        match (&self.dismissal, self.folded.as_deref()) {
            (Some(dismissal), _) => dismissal.terms(),
            (_, Some(cause)) if cause != "no_fix" => format!("({cause}) {}", self.summary),
            _ => self.summary.clone(),
        }
    }
}

impl Dismissal {
    /// Returns a text like `Dismissed by alice until 2027-03-01: not reachable`.
    pub fn terms(&self) -> String {
        let Dismissal { author, until, .. } = self;
        format!("Dismissed by {author} until {until:.10}: {}", self.reason)
    }
}
