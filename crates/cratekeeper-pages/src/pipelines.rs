//! What pages show about pipelines: their jobs, and which of them are trusted.

use cratekeeper_domain::{Claims, Job, TrustedJobs, TrustedPipeline};
use maud::{Markup, html};

use crate::addresses::account;
use crate::changes::ask_first;
use crate::moment::ago;
use crate::refused_form::form_name;
use crate::words::{crates_in_words, scopes_in_words};

/// Commits are recognized by their beginning.
const COMMIT_CHARS: usize = 10;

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
    claims
        .map(|(name, value)| format!("{name}={value}"))
        .collect()
}

/// An item in a list of trusted pipelines, with the form `distrust` if the visitor may remove it.
pub(crate) fn trust_item(trusted: &TrustedJobs, may_remove: bool, now_ms: u64) -> Markup {
    let trust = &trusted.trust;
    html! {
        div {
            span.name { (account(trust.login.as_str())) }
            @for claim in claims_in_words(&trust.claims) { " " code { (claim) } }
            div.more {
                span { (trust.issuer) }
                span { (scopes_in_words(&trust.scopes)) }
                span { (crates_in_words(&trust.crates)) }
                span {
                    "trusted " (ago(now_ms, trusted.since_ms))
                    @if let Some(by) = &trusted.by { " by " (account(by.as_str())) }
                }
                span { "ID " (trust.id) }
            }
        }
        @if may_remove { (removal(trust)) }
    }
}

fn removal(trust: &TrustedPipeline) -> Markup {
    let button = html! {
        form method="post" {
            (form_name("distrust"))
            input type="hidden" name="trust" value=(trust.id);
            button.danger { "Remove the pipeline" }
        }
    };
    let consequence = format!("Its jobs can no longer act as {}.", trust.login);
    ask_first(
        "Remove",
        &format!("the pipeline {}", trust.id),
        &consequence,
        &button,
    )
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::TrustId;

    use super::*;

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
