//! Compares the claims of jobs with those that trusted pipelines expect.
//!
//! GitHub and GitLab do not distinguish repositories whose names differ only in upper and lower case, but their tokens contain the original
//! spelling. So these names match in any spelling. Files, branches and everything else must be equal.

use std::collections::BTreeMap;

/// Claims of an identity token by name. Numbers and booleans are text. The name of a claim in an object contains the name of that object:
/// `kubernetes.io/namespace`.
pub type Claims = BTreeMap<String, String>;

/// Returns whether a job has this claim with one of the alternatives in `expected`, such as `acme/*|tools/release`.
pub fn has_claim(claims: &Claims, name: &str, expected: &str) -> bool {
    let (claim, mut alternatives) = (Claim::new(name, claims), expected.split('|'));
    claims.get(name).is_some_and(|found| alternatives.any(|it| claim.matches(it.trim(), found)))
}

/// Returns whether no job of a pipeline with these claims can have the claim `name` with one of the alternatives in `expected`.
pub fn excludes_claim(trusted: &Claims, name: &str, expected: &str) -> bool {
    let parent_of = |child: &str| Some(trusted.get(child)?.rsplit_once('/')?.0);
    let value = trusted.get(name).map(String::as_str).or_else(|| match name {
        "repository_owner" => parent_of("repository"),
        // A pattern also matches subgroups.
        "namespace_path" if trusted.get("project_path")?.ends_with('*') => None,
        "namespace_path" => parent_of("project_path"),
        _ => None,
    });
    let (claim, mut alternatives) = (Claim::new(name, trusted), expected.split('|'));
    value.is_some_and(|value| !alternatives.any(|it| claim.overlap(it.trim(), value)))
}

/// How to compare the values of one claim.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Claim<'a> {
    name: &'a str,
    /// GitLab distinguishes and protects environments whose names differ only in case. GitHub does not.
    on_gitlab: bool,
}

impl<'a> Claim<'a> {
    /// `claims` are all claims of a job, or all that a trusted pipeline expects.
    pub(crate) fn new(name: &'a str, claims: &Claims) -> Claim<'a> {
        Claim { name, on_gitlab: claims.contains_key("project_path") }
    }

    /// Returns the length of the names at the beginning of a value.
    fn names_in(self, value: &str) -> usize {
        let nth = |separator: char, number| {
            let mut found = value.match_indices(separator).map(|(at, _)| at);
            found.nth(number)
        };
        let end = match self.name {
            "repository" | "repository_owner" | "project_path" | "namespace_path" => None,
            "environment" if !self.on_gitlab => None,
            // `acme/anvils/.github/workflows/release.yml@refs/tags/v1`
            "workflow_ref" | "job_workflow_ref" => nth('/', 1),
            // `gitlab.example.com/acme/anvils//.gitlab-ci.yml@refs/heads/main`
            "ci_config_ref_uri" => value.find("//"),
            // `repo:acme/anvils:ref:refs/heads/main`
            "sub" if value.starts_with("repo:") || value.starts_with("project_path:") => {
                nth(':', 1)
            }
            _ => Some(0),
        };
        end.unwrap_or(value.len())
    }

    /// Returns the same text for all spellings of a value.
    pub(crate) fn canonical(self, value: &str) -> String {
        let (names, rest) = value.split_at(self.names_in(value));
        names.to_ascii_lowercase() + rest
    }

    pub(crate) fn equal(self, one: &str, other: &str) -> bool {
        let names = self.names_in(one);
        let (one, other) = (one.as_bytes(), other.as_bytes());
        one.len() == other.len()
            && one[..names].eq_ignore_ascii_case(&other[..names])
            && one[names..] == other[names..]
    }

    /// Returns whether a job has the expected value. A final `*` matches everything.
    pub(crate) fn matches(self, expected: &str, found: &str) -> bool {
        match expected.strip_suffix('*') {
            Some(start) => self.begins(found, start),
            None => self.equal(found, expected),
        }
    }

    fn begins(self, value: &str, start: &str) -> bool {
        let beginning = value.get(..start.len());
        beginning.is_some_and(|beginning| self.equal(beginning, start))
    }

    /// Returns whether a value could match both expected ones.
    pub(crate) fn overlap(self, one: &str, other: &str) -> bool {
        match (one.strip_suffix('*'), other.strip_suffix('*')) {
            (Some(one), Some(other)) => self.begins(one, other) || self.begins(other, one),
            (_, None) => self.matches(one, other),
            (None, Some(_)) => self.matches(other, one),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OTHER: Claim<'_> = Claim { name: "ref", on_gitlab: false };

    #[test]
    fn only_a_final_star_matches_other_text() {
        assert!(OTHER.matches("acme/anvils", "acme/anvils"));
        assert!(!OTHER.matches("acme/anvils", "acme/anvils-evil"));
        assert!(OTHER.matches("acme/*", "acme/anvils"));
        assert!(OTHER.matches("a@*", "a@"));
        assert!(!OTHER.matches("a*c", "abc"));
        assert!(OTHER.matches("a*c", "a*c"));
        assert!(!OTHER.matches("a*", "ä"));
    }

    #[test]
    fn texts_that_both_match_overlap() {
        for (one, other) in [("a", "a"), ("a*", "ab"), ("a*", "ab*"), ("*", "a")] {
            assert!(OTHER.overlap(one, other) && OTHER.overlap(other, one), "{one} {other}");
        }
        for (one, other) in [("a", "b"), ("a", "ab*"), ("ab*", "ac*")] {
            assert!(!OTHER.overlap(one, other) && !OTHER.overlap(other, one), "{one} {other}");
        }
    }

    #[test]
    fn only_names_match_in_any_case() {
        let file = "acme/anvils/.github/workflows/release.yml@*";
        for (name, expected, found, matches) in [
            ("repository", "acme/anvils", "Acme/Anvils", true),
            ("repository", "ACME/*", "acme/anvils", true),
            ("repository", "acme/anvils", "Acme/Anvils2", false),
            ("project_path", "acme/a/b", "Acme/A/b", true),
            ("workflow_ref", file, "Acme/Anvils/.github/workflows/release.yml@refs/tags/v1", true),
            ("workflow_ref", file, "acme/anvils/.github/workflows/Release.yml@refs/tags/v1", false),
            (
                "ci_config_ref_uri",
                "gitlab.com/acme/a//ci.yml@*",
                "gitlab.com/Acme/a//ci.yml@x",
                true,
            ),
            (
                "ci_config_ref_uri",
                "gitlab.com/acme/a//ci.yml@*",
                "gitlab.com/acme/a//CI.yml@x",
                false,
            ),
            ("sub", "repo:acme/a:ref:main", "repo:Acme/a:ref:main", true),
            ("sub", "repo:acme/a:ref:main", "repo:acme/a:ref:Main", false),
            ("sub", "https://ci/job/a/", "https://ci/job/A/", false),
            ("environment", "release", "Release", true),
            ("ref", "main", "Main", false),
        ] {
            let claim = Claim { name, on_gitlab: false };
            assert_eq!(claim.matches(expected, found), matches, "{name} {found}");
        }
        let on_gitlab = Claim { name: "environment", on_gitlab: true };
        assert!(!on_gitlab.matches("release", "Release"));
    }
}
