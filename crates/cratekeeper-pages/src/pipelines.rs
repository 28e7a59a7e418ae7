//! What pages show about pipelines: their jobs, and which of them are trusted.

use cratekeeper_domain::{Claims, Job, TrustedJobs, TrustedPipeline};
use maud::{Html, html};

use crate::changes::ask_first;
use crate::moment::ago;
use crate::refused_form::form_name;
use crate::words::{crates_in_words, scopes_in_words};

/// Commits are recognized by their beginning.
const COMMIT_CHARS: usize = 10;

/// A CI system whose pipelines owners can add without an administrator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CiKind {
    GitHub,
    GitLab,
}

impl CiKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            CiKind::GitHub => "GitHub",
            CiKind::GitLab => "GitLab",
        }
    }

    pub fn usual_file(self) -> &'static str {
        match self {
            CiKind::GitHub => "release.yml",
            CiKind::GitLab => ".gitlab-ci.yml",
        }
    }

    /// Returns the name of the claim about the file of a pipeline.
    pub fn file_claim(self) -> &'static str {
        match self {
            CiKind::GitHub => "workflow_ref",
            CiKind::GitLab => "ci_config_ref_uri",
        }
    }
}

/// A pipeline as owners describe it in the form.
#[derive(Debug, PartialEq, Eq)]
pub struct PipelineFields<'a> {
    pub repository: &'a str,
    /// The file with the job, or [`PipelineFields::ALL_FILES`].
    pub file: &'a str,
    pub only_protected: bool,
}

impl<'a> PipelineFields<'a> {
    /// Lets every job of the repository publish. Owners must type it, so that a forgotten field does not have this effect.
    pub const ALL_FILES: &'static str = "*";

    /// Returns `None` if the form cannot express these claims.
    pub fn of(kind: CiKind, claims: &'a Claims) -> Option<PipelineFields<'a>> {
        let (source, before_file) = match kind {
            CiKind::GitHub => ("repository", "/.github/workflows/"),
            CiKind::GitLab => ("project_path", "//"),
        };
        let mut fields = PipelineFields {
            repository: claims.get(source)?,
            file: PipelineFields::ALL_FILES,
            only_protected: false,
        };
        for (name, value) in claims.iter().filter(|(name, _)| *name != source) {
            if name == kind.file_claim() {
                let (place, file) = value.strip_suffix("@*")?.split_once(before_file)?;
                fields.file = place.ends_with(fields.repository).then_some(file)?;
            } else if kind == CiKind::GitLab && name == "ref_protected" && value == "true" {
                fields.only_protected = true;
            } else {
                return None;
            }
        }
        Some(fields)
    }
}

/// Names a run: `job 4711, commit 1a2b3c`. `None` if the CI system has named neither.
pub(crate) fn run(job: &Job) -> Option<String> {
    let number = job.run.iter().map(|run| format!("job {run}"));
    let commit = job.commit.iter().map(|commit| {
        let beginning: String = commit.chars().take(COMMIT_CHARS).collect();
        format!("commit {beginning}")
    });
    let parts: Vec<String> = number.chain(commit).collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// Returns claims as the command line accepts them, such as `project_path=acme/anvils`.
pub(crate) fn claims_in_words(claims: &Claims) -> Vec<String> {
    let claims = claims.iter();
    claims.map(|(name, value)| format!("{name}={value}")).collect()
}

/// An item in a list of trusted pipelines, with the form `distrust` if the visitor may remove it.
pub(crate) fn trust_item(trusted: &TrustedJobs, may_remove: bool, now_ms: u64) -> Html {
    let trust = &trusted.trust;
    html! {
        div {
            a.name href={ "/users/" (trust.login) } { (trust.login) }
            p.claims { @for claim in claims_in_words(&trust.claims) { code { (claim) } } }
            div.more {
                span { (trust.issuer) }
                span { (scopes_in_words(&trust.scopes)) }
                span { (crates_in_words(&trust.crates)) }
                @if trust.writes_from_any_branch("") { span { strong { "any branch" } } }
                (origin(trusted, now_ms))
                span { "ID " (trust.id) }
            }
        }
        @if may_remove { (removal(trust)) }
    }
}

/// The same in the words of the form, for the owners of a package.
pub(crate) fn pipeline_item(
    kind: CiKind,
    trusted: &TrustedJobs,
    may_remove: bool,
    now_ms: u64,
) -> Html {
    let Some(fields) = PipelineFields::of(kind, &trusted.trust.claims) else {
        return trust_item(trusted, may_remove, now_ms);
    };
    html! {
        div {
            strong { (fields.repository) } " " span.version { "on " (kind.name()) }
            div.more {
                span { @if fields.file == PipelineFields::ALL_FILES { "all workflows and files" } @else { (fields.file) } }
                span {
                    @if trusted.trust.writes_from_any_branch("") { strong { "any branch" } }
                    @else if fields.only_protected { "only protected branches and tags" }
                    @else { "all branches and tags" }
                }
                span { "as " (trusted.trust.login) ": " (scopes_in_words(&trusted.trust.scopes)) }
                (origin(trusted, now_ms))
            }
        }
        @if may_remove { (removal(&trusted.trust)) }
    }
}

fn origin(trusted: &TrustedJobs, now_ms: u64) -> Html {
    html! { span { "added " (ago(now_ms, trusted.since_ms)) @if let Some(by) = &trusted.by { " by " (by) } } }
}

fn removal(trust: &TrustedPipeline) -> Html {
    let button = html! {
        form method="post" {
            (form_name("distrust"))
            input type="hidden" name="trust" value=(trust.id);
            button.danger { "Remove the pipeline" }
        }
    };
    let consequence = format!("Its jobs can no longer act as {}.", trust.login);
    ask_first("Remove", &format!("the pipeline {}", trust.id), &consequence, &button)
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::TrustId;
    use cratekeeper_domain::pipeline::{github, gitlab};

    use super::*;

    #[test]
    fn claims_lead_back_to_the_fields_of_the_form() {
        let fields =
            |file, only_protected| PipelineFields { repository: "acme/ui", file, only_protected };
        let claims =
            gitlab("https://gitlab.example.com", "acme/ui", "ci/a.yml", true).expect("claims");
        assert_eq!(PipelineFields::of(CiKind::GitLab, &claims), Some(fields("ci/a.yml", true)));
        let claims = github("acme/ui", "a.yml", None).expect("claims");
        assert_eq!(PipelineFields::of(CiKind::GitHub, &claims), Some(fields("a.yml", false)));
        let claims = github("acme/ui", "a.yml", Some("release")).expect("claims");
        assert_eq!(PipelineFields::of(CiKind::GitHub, &claims), None);
    }

    #[test]
    fn a_run_is_named_as_far_as_it_is_known() {
        let run = |run: Option<&str>, commit: Option<&str>| {
            super::run(&Job {
                trust: TrustId::from_random([1; 8]),
                source: None,
                commit: commit.map(str::to_owned),
                run: run.map(str::to_owned),
            })
        };
        let commit = Some("1a2b3c4d5e6f708192a3");
        let both = run(Some("4711"), commit);
        assert_eq!(both.as_deref(), Some("job 4711, commit 1a2b3c4d5e"));
        assert_eq!(run(None, commit).as_deref(), Some("commit 1a2b3c4d5e"));
        assert_eq!(run(None, None), None);
    }
}
