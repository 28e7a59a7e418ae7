//! Known problems of a version: a notice that names them, and marks in tables.

use cratekeeper_domain::words::{counted, plural};
use cratekeeper_domain::{Fault, Problem};
use maud::{Html, html};

use crate::words::{named_rule, with_commas};

/// Number of problems in a notice. The page about dependencies marks all of them.
const PROBLEMS_SHOWN_MAX: usize = 5;
/// Number of advisories that a problem names.
const ADVISORIES_SHOWN_MAX: usize = 3;

/// Names each problem, with the first version without it. Empty if there is none.
pub(crate) fn problems_notice(problems: &[Problem], has_malware: bool) -> Html {
    // Only the verdict and its tab know which advisories are dismissed.
    let is_open = |problem: &&Problem| match problem.fault {
        Fault::Malware(_) => has_malware,
        Fault::Vulnerable(_) => false,
        _ => true,
    };
    let mut open: Vec<&Problem> = problems.iter().filter(is_open).collect();
    open.sort_by_key(|problem| !problem.is_malware());

    let more = open.len().saturating_sub(PROBLEMS_SHOWN_MAX);
    html! {
        @for problem in open.iter().take(PROBLEMS_SHOWN_MAX) { p { (in_words(problem)) } }
        @if more > 0 { p { "And " (counted(more, "other problem")) "." } }
    }
}

/// Names the dependency that has a problem, and explains it.
pub(crate) fn in_words(problem: &Problem) -> Html {
    html! {
        @if let Some(needed) = &problem.dependency { code { (needed.name) " " (needed.requirement) } ": " }
        (explanation(problem))
    }
}

/// Explains a problem in one or two sentences.
pub(crate) fn explanation(problem: &Problem) -> Html {
    html! {
        @match &problem.fault {
            Fault::Vulnerable(ids) => {
                @if problem.dependency.is_some() { "All versions that match have " } @else { "This version has " }
                (advisories(ids)) "."
            }
            Fault::Malware(ids) => {
                @if problem.dependency.is_some() { "The newest version that matches is " } @else { "This version is " }
                strong { "malware" } ". See " (advisories(ids)) "."
            }
            Fault::Withdrawn => "All versions that match are yanked or removed.",
            Fault::License { license, rule } => { "The rule “" (rule) "” does not allow the license " (license) "." }
            Fault::Refused { rule } => { "The " (named_rule(rule)) " refuses all versions that match." }
        }
        @if let Some(version) = &problem.fixed_in {
            @if let Fault::Vulnerable(_) = problem.fault { " Fixed in " } @else { " The next usable version is " }
            (version) "."
        }
    }
}

/// Marks a version with each kind of problem that it has.
pub(crate) fn version_marks(problems: &[Problem]) -> Html {
    let is_itself = |it: &Problem| it.is_malware() && it.dependency.is_none();
    let words = if problems.iter().any(is_itself) { "malware" } else { "depends on malware" };
    marks_with(problems, words)
}

/// Marks what has these problems itself, such as a dependency.
pub(crate) fn marks(problems: &[Problem]) -> Html {
    marks_with(problems, "malware")
}

fn marks_with(problems: &[Problem], for_malware: &str) -> Html {
    let kind_of = |it: &Problem| {
        if it.is_malware() { "malware" } else { it.fault.kind() }
    };
    let has = |kind: &str| problems.iter().any(|problem| kind_of(problem) == kind);
    let names = [
        ("malware", for_malware),
        ("vulnerable", "vulnerable"),
        ("withdrawn", "yanked dependency"),
        ("license", "license"),
        ("refused", "refused dependency"),
    ];
    html! { @for (kind, name) in names { @if has(kind) { " " span.badge.bad { (name) } } } }
}

/// Links to an advisory. Databases of companies have no public pages.
pub(crate) fn advisory(id: &str) -> Html {
    html! {
        @if id.starts_with("RUSTSEC-") {
            a href={ "https://rustsec.org/advisories/" (id) ".html" } rel="nofollow noopener" { (id) }
        } @else if id.starts_with("GHSA-") {
            a href={ "https://osv.dev/vulnerability/" (id) } rel="nofollow noopener" { (id) }
        } @else { (id) }
    }
}

fn advisories(ids: &[String]) -> Html {
    let more = ids.len().saturating_sub(ADVISORIES_SHOWN_MAX);
    html! {
        (with_commas(ids.iter().take(ADVISORIES_SHOWN_MAX).map(|id| advisory(id))))
        @if more > 0 { " and " (plural(more, "other advisory", "other advisories")) }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::FaultyDependency;

    use super::*;

    fn problem(fault: Fault) -> Problem {
        Problem {
            dependency: Some(FaultyDependency {
                name: "foo".to_owned(),
                requirement: "^0.3".to_owned(),
                registry: None,
            }),
            fault,
            fixed_in: Some("0.4.2".to_owned()),
        }
    }

    fn vulnerable(ids: &[&str]) -> Problem {
        problem(Fault::Vulnerable(ids.iter().map(|id| (*id).to_owned()).collect()))
    }

    #[test]
    fn the_notice_does_not_contradict_the_verdict() {
        let problems = [vulnerable(&["A-1"]), problem(Fault::Withdrawn)];
        let text = problems_notice(&problems, false).into_string();
        assert!(text.contains("yanked") && !text.contains("A-1"), "{text}");
    }

    #[test]
    fn a_problem_names_its_advisories_and_the_first_fixed_version() {
        let text = in_words(&vulnerable(&["RUSTSEC-2026-0001", "ACME-1"])).into_string();
        assert_eq!(
            text,
            "<code>foo ^0.3</code>: All versions that match have <a href=\"https://rustsec.org/advisories/RUSTSEC-2026-0001.html\" \
             rel=\"nofollow noopener\">RUSTSEC-2026-0001</a>, ACME-1. Fixed in 0.4.2."
        );
        let own = Problem {
            dependency: None,
            fixed_in: None,
            ..problem(Fault::License { license: "GPL<3".to_owned(), rule: "licenses".to_owned() })
        };
        assert_eq!(
            in_words(&own).into_string(),
            "The rule “licenses” does not allow the license GPL&lt;3."
        );
    }

    #[test]
    fn long_lists_of_problems_are_cut() {
        let ids = ["A-1", "A-2", "A-3", "A-4", "A-5"];
        let problems = vec![problem(Fault::Malware(ids.map(str::to_owned).into())); 7];
        let text = problems_notice(&problems, true).into_string();
        assert!(text.contains("A-3 and 2 other advisories."), "{text}");
        assert!(text.contains("<p>And 2 other problems.</p>"), "{text}");
        assert_eq!(text.matches("<p>").count(), 6);
    }

    #[test]
    fn malware_comes_first_and_is_not_called_vulnerable() {
        let mut problems = vec![problem(Fault::Withdrawn); PROBLEMS_SHOWN_MAX];
        let malware = problem(Fault::Malware(vec!["A-2".to_owned()]));
        problems.push(malware.clone());
        let text = problems_notice(&problems, true).into_string();
        let first = "<p><code>foo ^0.3</code>: The newest version that matches is <strong>malware</strong>. See A-2.";
        assert!(text.starts_with(first), "{text}");
        assert!(version_marks(&problems).into_string().contains(">depends on malware<"));
        assert_eq!(marks(&[malware]).into_string(), r#" <span class="badge bad">malware</span>"#);
    }

    #[test]
    fn each_kind_of_problem_has_one_mark() {
        let withdrawn = problem(Fault::Withdrawn);
        let bad = vulnerable(&["A-1"]);
        let text = marks(&[bad.clone(), withdrawn, bad]).into_string();
        assert_eq!(
            text,
            r#" <span class="badge bad">vulnerable</span> <span class="badge bad">yanked dependency</span>"#
        );
    }
}
