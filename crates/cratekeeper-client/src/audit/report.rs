//! Prints audits: first what to upgrade, and last what was not checked.

use std::collections::BTreeMap;

use cratekeeper_api::audit_overview::{AuditOverview, PackageOverview};
use cratekeeper_api::{AuditReport, Upgrade};
use cratekeeper_domain::words::{and_more, counted, grouped};

use crate::print::{harmless_line as say, harmless_table};

/// Maximum number of releases that a line about a gap names.
const RELEASES_NAMED_MAX: usize = 3;

pub(super) fn print(title: &str, audit: &AuditReport, lists_all: bool) {
    let head = ["SEVERITY", "PACKAGE", "HAS", "FIXED IN", "ADVISORIES"];
    say(format!("{title}: {}", audit.summary));
    harmless_table(head, audit.upgrades.iter().map(|it| row(it, false)));

    if lists_all {
        if !audit.upgrades.is_empty() {
            say("");
        }
        harmless_table(head, audit.itemized().iter().map(|it| row(it, true)));
    } else {
        let count = audit.dismissed.len();
        let dismissed = (count > 0).then(|| format!("{} dismissed", counted(count, "finding")));
        for left_out in audit.folded_summary.iter().chain(&dismissed) {
            say(format!("{left_out}; `--all` lists them."));
        }
    }

    for note in &audit.notes {
        say(format!("Note: {note}"));
    }
    for gap in &audit.gaps {
        say(format!("Not checked: {}", gap.text));
    }
    if let (Some(dismissal), false) = (&audit.gaps_dismissal, audit.gaps.is_empty()) {
        say(dismissal.terms());
    }
}

fn row(upgrade: &Upgrade, has_remark: bool) -> [String; 5] {
    let package = &upgrade.package;
    let (severity, fix) = upgrade.verdict();
    let advisories = match upgrade.findings.first() {
        Some(only) if has_remark => format!("{}  {}", only.advisory, only.remark()),
        worst => {
            and_more(worst.map_or("", |it| &it.advisory), upgrade.findings.len().saturating_sub(1))
        }
    };
    let name = package.label();
    [severity, &name, &package.version, fix, &advisories].map(str::to_owned)
}

pub(super) fn print_team(team: &str, overview: &AuditOverview) {
    let releases = overview.releases;
    let packages = &overview.packages;
    let in_use = counted(releases.in_use, "release");
    let affected = grouped(releases.affected);
    let unchecked = grouped(releases.not_completely_checked());
    say(format!(
        "team {team}: {in_use} in use; {affected} affected, {unchecked} not completely checked"
    ));
    let head = ["SEVERITY", "RELEASE", "ADVISORIES", "WORST IN", "FIXED IN"];
    harmless_table(head, packages.iter().filter_map(team_row));

    let folded = packages.iter().map(|it| it.folded).sum();
    for (count, label) in [
        (overview.total - packages.len(), "Packages that did not fit"),
        (folded, "Findings that only `--all` includes"),
        (releases.unchecked_dismissed, "Releases with dismissed gaps"),
        (releases.not_in_use, "Releases not in use, which may still run"),
    ] {
        if count > 0 {
            say(format!("{label}: {}", grouped(count)));
        }
    }

    for line in gap_lines(packages).iter().chain(&overview.gaps) {
        say(format!("Not checked: {line}"));
    }
    if releases.in_use == 0 && overview.gaps.is_empty() {
        say(
            "Not checked: The team owns no release in use that you may read. `cratekeeper owner add` gives it a package.",
        );
    }
}

/// Returns one line for each cause, so that hundreds of libraries without a list do not bury the rest.
fn gap_lines(packages: &[PackageOverview]) -> Vec<String> {
    let mut by_cause = BTreeMap::<&str, Vec<String>>::new();
    for PackageOverview { package, gaps, .. } in packages {
        for gap in gaps {
            let releases = by_cause.entry(gap.message.as_str()).or_default();
            releases.push(format!("{package} {}", gap.release));
        }
    }

    let mut lines = Vec::new();
    for (cause, mut releases) in by_cause {
        let others = releases.len().saturating_sub(RELEASES_NAMED_MAX);
        releases.truncate(RELEASES_NAMED_MAX);
        let named = releases.join(", ");
        lines.push(match others {
            0 => format!("{named}: {cause}"),
            _ => format!("{named} and {others} more (see `--output json`): {cause}"),
        });
    }
    lines
}

fn team_row(package: &PackageOverview) -> Option<[String; 5]> {
    let worst = package.worst.first()?;
    let release = format!("{} {}", package.package, worst.release);
    let without_fix = if worst.severity == "malware" { "remove it" } else { "no known fix" };
    Some([
        worst.label().to_owned(),
        and_more(release, package.releases.affected.saturating_sub(1)),
        and_more(&worst.advisory, package.vulnerabilities.saturating_sub(1)),
        worst.component.clone(),
        worst.fix_bound.as_deref().or(worst.fixed_in.as_deref()).unwrap_or(without_fix).to_owned(),
    ])
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::audit_overview::OverviewGap;

    use super::*;

    #[test]
    fn gaps_with_the_same_cause_share_a_line() {
        let without_list = |name: &str| PackageOverview {
            package: name.to_owned(),
            gaps: vec![OverviewGap { message: "No list.".to_owned(), release: "1".to_owned() }],
            ..PackageOverview::default()
        };
        assert_eq!(
            gap_lines(&["a", "b", "c", "d", "e"].map(without_list)),
            ["a 1, b 1, c 1 and 2 more (see `--output json`): No list."]
        );
    }
}
