//! The pipelines that can publish a package without a stored token.

use cratekeeper_domain::{Scope, TrustedJobs};
use maud::{Html, html};

use super::SettingsPage;
use super::job::job;
use crate::changes::notice;
use crate::diff::fitting;
use crate::pipelines::{pipeline_item, trust_item};
use crate::refused_form::form_name;
use crate::{CiKind, Frame, PipelineFields};

/// Maximum size of the list of pipelines. Hardly any package has so many.
const LIST_BYTES_MAX: usize = 7_000;

impl SettingsPage<'_> {
    pub(super) fn pipelines(&self, frame: &Frame<'_>) -> Html {
        let has_failed = self.refused.typed("trust", "change").is_some();
        html! {
            section.card #pipelines {
                h2 { "Let CI publish" }
                p {
                    "CI can publish this " (self.noun()) " without a stored token"
                    @if self.pipelines.is_empty() { ". Name its repository here, and you get the job to copy." }
                    @else { ", from these pipelines:" }
                }
                @match self.done {
                    "distrust" => (notice(&html! { "The pipeline is removed. Its jobs cannot publish any more." }, None)),
                    "trust" if !has_failed => (notice(&html! { strong { "The pipeline can publish now." } " Copy the job below into its file." }, None)),
                    _ => {}
                }
                (self.refused.reason("distrust"))
                @if !self.may_change_pipelines(frame) { (self.refused.reason("trust")) }
                @if self.pipelines.is_empty() {
                    @if self.may_change_pipelines(frame) { (self.new_pipeline(frame)) }
                } @else {
                    (self.list(frame))
                    (self.newest_job(frame))
                    @if self.may_change_pipelines(frame) { details.another open[has_failed] { summary { "Add another pipeline" } (self.new_pipeline(frame)) } }
                }
                @if self.only_jobs_publish || !self.pipelines.is_empty() {
                    h3 { "Publishing with tokens" }
                    (self.requirement(frame))
                }
            }
        }
    }

    fn may_change_pipelines(&self, frame: &Frame<'_>) -> bool {
        self.may_change() && (!self.only_jobs_publish || frame.administers())
    }

    fn kind_of(&self, trusted: &TrustedJobs) -> Option<CiKind> {
        let mut systems = self.ci_systems.iter();
        systems.find_map(|system| (system.issuer == trusted.trust.issuer).then_some(system.kind))
    }

    fn list(&self, frame: &Frame<'_>) -> Html {
        let items = self.pipelines.iter().map(|trusted| {
            // Owners remove only pipelines of their own.
            let is_own =
                frame.visitor.is_some_and(|it| it.admin || trusted.by.as_ref() == Some(it.login));
            let may_remove = is_own && self.may_change();
            match self.kind_of(trusted) {
                Some(kind) => pipeline_item(kind, trusted, may_remove, frame.now_ms),
                None => trust_item(trusted, may_remove, frame.now_ms),
            }
        });
        let (shown, hidden) = fitting(items.collect(), LIST_BYTES_MAX);
        html! {
            ul.entries { @for item in shown { li { (item) } } }
            @if hidden > 0 { p { "And " (hidden) " more. List all with " code { "cratekeeper trust list " (self.head.id) } "." } }
        }
    }

    /// The job for the pipeline that was added last. It would fail in a pipeline that cannot publish, or that expects other claims.
    fn newest_job(&self, frame: &Frame<'_>) -> Html {
        let suitable = self.pipelines.iter().filter_map(|it| {
            let kind = self.kind_of(it)?;
            let fields = PipelineFields::of(kind, &it.trust.claims)?;
            let can_publish = it.trust.scopes.contains(&Scope::PublishUpdate);
            can_publish.then_some((it.since_ms, kind, fields.file))
        });
        let Some((_, kind, file)) = suitable.max_by_key(|(since_ms, ..)| *since_ms) else {
            return Html::default();
        };
        html! {
            h3 { "The job for " (kind.name()) }
            p { "It publishes when you push a tag. Add the steps that build and test your " (self.noun()) "." }
            (job(frame, &self.head.id, kind, file))
        }
    }

    fn new_pipeline(&self, frame: &Frame<'_>) -> Html {
        if self.ci_systems.is_empty() {
            return html! {
                p.notice {
                    "This registry knows no CI system yet. "
                    @if frame.administers() { "Add GitHub or GitLab to the configuration of all nodes: " code { "[issuer.NAME]" } "." }
                    @else { "An administrator can add GitHub or GitLab." }
                    " Until then, CI needs " a href="/me" { "a token" } "."
                }
            };
        }
        let typed = |field| self.refused.typed("trust", field);
        let has = |kind| self.ci_systems.iter().any(|system| system.kind == kind);
        let (usual_file, hint) = match (has(CiKind::GitHub), has(CiKind::GitLab)) {
            (true, true) => ("", ": release.yml on GitHub, .gitlab-ci.yml on GitLab"),
            (true, false) => (CiKind::GitHub.usual_file(), ""),
            (false, _) => (CiKind::GitLab.usual_file(), ""),
        };
        html! {
            (self.refused.reason("trust"))
            form.stack method="post" {
                (form_name("trust"))
                label {
                    "CI system"
                    select name="issuer" {
                        @for system in self.ci_systems {
                            option value=(system.issuer) selected[typed("issuer") == Some(system.issuer)] {
                                (system.kind.name()) " (" (system.issuer) ")"
                            }
                        }
                    }
                }
                label {
                    "Repository"
                    input name="repository" value=[typed("repository")] required autocomplete="off" autocapitalize="none" spellcheck="false";
                    small { "Such as acme/anvils. You can also paste its address." }
                }
                label {
                    "Workflow or file"
                    input name="file" value=(typed("file").unwrap_or(usual_file)) required autocomplete="off" autocapitalize="none" spellcheck="false";
                    small { "The file with the job that publishes" (hint) ". With " (PipelineFields::ALL_FILES) ", every job of the repository can publish." }
                }
                @if has(CiKind::GitLab) {
                    fieldset {
                        label {
                            input type="checkbox" name="any_branch" value="on" checked[self.refused.has("any_branch", "on")];
                            " Any branch" @if has(CiKind::GitHub) { " (GitLab)" }
                        }
                        small { "Lets everyone who can push a branch publish. Without this, only protected branches and tags can, so protect the tags of your releases in GitLab." }
                    }
                }
                @if has(CiKind::GitHub) {
                    p.muted {
                        "On GitHub, everyone who can push a branch can publish. To require a protected environment, use "
                        code { "cratekeeper trust github --environment" } " instead of this form."
                    }
                }
                button.main { "Add pipeline" }
            }
        }
    }

    /// Chooses whether only pipelines can publish.
    fn requirement(&self, frame: &Frame<'_>) -> Html {
        let (on, change) = if self.only_jobs_publish {
            ("false", "Allow tokens")
        } else {
            ("true", "Allow only pipelines")
        };
        html! {
            @if self.only_jobs_publish { p { "Only pipelines can publish this " (self.noun()) ". Only administrators can add a pipeline, or allow tokens again." } }
            @else { p { "Owners can also publish this " (self.noun()) " with a token. If you allow only pipelines, only administrators can undo that, or add a pipeline." } }
            (self.refused.reason("require-pipelines"))
            @if self.may_change_pipelines(frame) {
                form method="post" {
                    (form_name("require-pipelines"))
                    input type="hidden" name="on" value=(on);
                    button { (change) }
                }
            }
        }
    }
}
