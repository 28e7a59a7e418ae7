//! Decides whether a requirement on a public package leads only to versions with an advisory.

use cratekeeper_domain::format::order::is_version;
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{
    AdvisoryVersion, Fault, FaultyDependency, Fit, Format, NeededPackage, Problem, PublicAdvisory,
    PublicId,
};

/// Returns the problem of a requirement. It is only about malware if builds cannot avoid that.
pub(super) fn unavoidable(
    id: &PublicId,
    needed: &NeededPackage,
    recorded: &[String],
    advisories: &[PublicAdvisory],
) -> Option<Problem> {
    let mut found = problem(id, needed, recorded, &Vec::from_iter(advisories))?;
    let malicious = Vec::from_iter(advisories.iter().filter(|it| it.is_malware()));
    if let Fault::Vulnerable(ids) = &found.fault
        && problem(id, needed, recorded, &malicious).is_some()
    {
        found.fault = Fault::Malware(ids.clone());
    }
    Some(found)
}

/// Returns a problem if builds cannot avoid these advisories. `recorded` may lack versions, so fixes and an exact requirement count, too.
fn problem(
    id: &PublicId,
    needed: &NeededPackage,
    recorded: &[String],
    advisories: &[&PublicAdvisory],
) -> Option<Problem> {
    let mut fixes =
        Vec::from_iter(advisories.iter().flat_map(|it| it.fixes()).map(|it| it.to_string()));
    // A fix within a range that ends without one shows nothing about later versions.
    fixes.retain(|fix| {
        advisories.iter().filter_map(|it| it.range_of(fix)).all(|it| it.fix().is_some())
    });
    let requirement = match needed.versions.trim() {
        // This tag leads to one of the releases.
        "latest" => "*",
        other => other,
    };
    let named = fixes.iter().chain(recorded).map(String::as_str);
    let versions: Vec<&str> = named.chain(exact_version(id.format(), requirement)).collect();
    let fit = |is_meant: &dyn Fn(&str) -> bool| {
        let meant = versions.iter().filter(|version| is_meant(version));
        Choices::new(id.format(), meant).fit(requirement)
    };
    let is_safe = |version: &str| !advisories.iter().any(|it| it.affects(version));
    if fit(&is_safe) != Fit::Nothing {
        return None;
    }
    // A text that is not a version is affected only if all versions are.
    let applies = |it: &PublicAdvisory| it.affects("") || fit(&|v| it.affects(v)) != Fit::Nothing;
    let applying: Vec<_> = advisories.iter().filter(|it| applies(it)).collect();
    let ids: Vec<String> = applying.iter().map(|it| it.id.clone()).collect();
    let fixes_it = |fix: &&String| is_safe(fix) && applying.iter().any(|it| it.is_fixed_by(fix));
    let fixed = fixes.iter().filter(fixes_it);
    (!ids.is_empty()).then(|| Problem {
        dependency: Some(FaultyDependency {
            name: needed.name.clone(),
            requirement: needed.versions.clone(),
            registry: Some(id.upstream().to_string()),
        }),
        fault: Fault::Vulnerable(ids),
        fixed_in: fixed.max_by_key(|fix| AdvisoryVersion::parse(id.format(), fix)).cloned(),
    })
}

/// Returns the version that a requirement such as `1.0.1` or `[fast]==1.0` names.
fn exact_version(format: Format, requirement: &str) -> Option<&str> {
    let without_extras = requirement.rsplit(']').next()?;
    let version = without_extras.trim_start_matches(['=', 'v', ' ']);
    is_version(format, version).then_some(version)
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::AffectedRange;

    use super::*;

    /// `range` is written as [`AffectedRange::parse_stored`] expects it.
    fn has_problem(requirement: &str, recorded: &[&str], range: &str) -> bool {
        let advisory = PublicAdvisory {
            ranges: vec![AffectedRange::parse_stored(Format::Npm, range).unwrap()],
            ..PublicAdvisory::reconstruct(Format::Npm, "MAL-2026-1", "", None)
        };
        let needed = NeededPackage {
            name: "ms".to_owned(),
            versions: requirement.to_owned(),
            condition: String::new(),
        };
        let recorded: Vec<String> = recorded.iter().map(ToString::to_string).collect();
        let id = PublicId::parse_stored("npm/npm:ms").unwrap();
        problem(&id, &needed, &recorded, &[&advisory]).is_some()
    }

    #[test]
    fn a_need_is_a_problem_only_if_builds_cannot_avoid_it() {
        let recorded = ["1.0.0", "1.0.1"];
        assert!(!has_problem("^1.0.0", &recorded, "1.0.1"));
        assert!(has_problem("^1.0.1", &recorded, "1.0.1"));
        assert!(!has_problem("^1.0.0", &recorded, "!1.0.2"));
        assert!(has_problem("~1.0.0", &recorded, "!1.1.0"));
        assert!(!has_problem("file:../ms", &recorded, "*"));
    }

    #[test]
    fn without_a_document_only_certain_problems_count() {
        assert!(!has_problem("^1.0.1", &[], "1.0.1"));
        assert!(has_problem("1.0.1", &[], "1.0.1"));
        assert!(has_problem("=1.0.1", &[], "1.0.1"));
        assert!(has_problem("^1.0.1", &[], "*"));
        assert!(has_problem("latest", &[], "*"));
        assert!(!has_problem("latest", &[], "1.0.1"));
    }
}
