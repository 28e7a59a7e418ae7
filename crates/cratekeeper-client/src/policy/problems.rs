//! `cratekeeper policy problems`: own crates with known problems.

use cratekeeper_api::{FaultyCrateList, Problem};

use crate::print::{note, or_dash, table};

pub(super) fn print(list: FaultyCrateList) {
    if list.advisories_changed_at.is_none() {
        note(
            "vulnerabilities are missing here, because the registry has no mirror of crates.io with advisories",
        );
    }
    let rows = list.crates.into_iter().flat_map(|krate| {
        let name = format!("{}@{}", krate.name, krate.version);
        let problems = krate.problems.into_iter();
        problems.map(move |problem| {
            let text = in_words(&problem);
            [name.clone(), text, or_dash(problem.fix_bound.or(problem.fixed_in))]
        })
    });
    table(["CRATE", "PROBLEM", "FIXED IN"], rows);
}

fn in_words(problem: &Problem) -> String {
    let rule = problem.rule.as_deref().unwrap_or_default();
    let what = match (problem.kind.as_str(), &problem.license) {
        ("vulnerable", _) => problem.advisories.join(", "),
        ("withdrawn", _) => "yanked or removed".to_owned(),
        (_, Some(license)) => format!("the rule \"{rule}\" does not allow {license}"),
        _ => super::explain::refusing(rule),
    };
    match &problem.dependency {
        Some(needed) => format!("{} {}: {what}", needed.name, needed.requirement),
        None => what,
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::FaultyDependency;
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn a_problem_names_the_dependency_and_its_cause() {
        let problem = |kind: &str, license: Option<&str>| Problem {
            kind: kind.to_owned(),
            dependency: Some(FaultyDependency {
                name: "foo".to_owned(),
                requirement: "^0.3".to_owned(),
                registry: None,
            }),
            advisories: vec!["A-1".to_owned(), "A-2".to_owned()],
            license: license.map(str::to_owned),
            rule: Some("strict".to_owned()),
            fixed_in: None,
            fix_bound: None,
        };
        assert_snapshot!(in_words(&problem("vulnerable", None)), @"foo ^0.3: A-1, A-2");
        assert_snapshot!(in_words(&problem("withdrawn", None)), @"foo ^0.3: yanked or removed");
        assert_snapshot!(in_words(&problem("license", Some("GPL-3.0-only"))), @r#"foo ^0.3: the rule "strict" does not allow GPL-3.0-only"#);
        assert_snapshot!(in_words(&problem("refused", None)), @r#"foo ^0.3: the rule "strict" refuses it"#);
    }
}
