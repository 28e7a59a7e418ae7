//! Prints audits: first what to upgrade, and last what was not checked.

use cratekeeper_api::audit_overview::{AuditOverview, PackageOverview};
use cratekeeper_api::{AuditReport, Upgrade};

use crate::print::{counted, harmless_line as say, harmless_table, or_dash};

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
    let (package, (severity, fix)) = (&upgrade.package, upgrade.verdict());
    let advisories = match upgrade.findings.first() {
        Some(only) if has_remark => format!("{}  {}", only.advisory, only.remark()),
        worst => and_more(worst.map_or("", |it| &it.advisory), upgrade.findings.len()),
    };
    let name = format!("{} {}", package.kind, package.name);
    [severity, &name, &package.version, fix, &advisories].map(str::to_owned)
}

fn and_more(worst: &str, count: usize) -> String {
    match count {
        0 | 1 => worst.to_owned(),
        _ => format!("{worst} and {} more", count - 1),
    }
}

pub(super) fn print_team(team: &str, overview: &AuditOverview) {
    let (releases, packages) = (overview.releases, &overview.packages);
    let (in_use, affected) = (counted(releases.in_use, "release"), releases.affected);
    let unchecked = releases.unchecked + releases.unchecked_dismissed;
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
        (
            releases.not_in_use,
            "Releases not in use, which may still run",
        ),
    ] {
        if count > 0 {
            say(format!("{label}: {count}"));
        }
    }

    for PackageOverview { package, gaps, .. } in packages {
        for gap in gaps {
            say(format!(
                "Not checked: {package} {}: {}",
                gap.release, gap.message
            ));
        }
    }
    for gap in &overview.gaps {
        say(format!("Not checked: {gap}"));
    }
}

fn team_row(package: &PackageOverview) -> Option<[String; 5]> {
    let worst = package.worst.first()?;
    let release = format!("{} {}", package.package, worst.release);
    Some([
        worst.severity.clone(),
        and_more(&release, package.releases.affected),
        and_more(&worst.advisory, package.vulnerabilities),
        worst.component.clone(),
        or_dash(worst.fixed_in.as_ref()),
    ])
}
