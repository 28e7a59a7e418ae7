//! `/admin/trusts`: which pipelines may act as which accounts.

use cratekeeper_domain::limits::LOGIN_CHARS_MAX;
use cratekeeper_domain::{Scope, TrustedJobs};
use maud::{Html, html};

use super::AccessTab;
use crate::changes::notice;
use crate::html_size::HtmlSize;
use crate::pipelines::trust_item;
use crate::refused_form::form_name;
use crate::{Frame, Neighbors, RefusedForm};

#[derive(Debug)]
pub struct TrustsPage<'a> {
    /// Only pipelines whose account or claims contain this text are listed.
    pub filter: &'a str,
    pub trusts: &'a [&'a TrustedJobs],
    pub neighbors: Neighbors,
    /// URLs of the issuers that this registry knows.
    pub issuers: &'a [&'a str],
    pub refused: &'a RefusedForm,
    /// True if the visitor has just removed one.
    pub has_removed: bool,
}

impl TrustsPage<'_> {
    /// Returns about how large the entry of a pipeline is.
    pub fn bytes_of(trusted: &TrustedJobs) -> usize {
        trust_item(trusted, true, trusted.since_ms).bytes()
    }

    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            h1 { "Pipelines" }
            (AccessTab::Trusts.render())
            div.split {
                div.card {
                    p { "Let CI jobs publish without a stored token. Owners can do this for their packages, too, under " strong { "Settings" } "." }
                    @if !self.trusts.is_empty() || !self.filter.is_empty() {
                        form.line action="/admin/trusts" {
                            label {
                                "Account or claim"
                                input name="filter" value=(self.filter) autocomplete="off" autocapitalize="none" spellcheck="false";
                            }
                            button { "Filter" }
                        }
                    }
                    @if self.has_removed { (notice(&html! { "The pipeline is removed." }, None)) }
                    (self.refused.reason("distrust"))
                    @if self.trusts.is_empty() {
                        p.muted { @if self.filter.is_empty() { "No pipeline is trusted yet." } @else { "No trusted pipeline matches." } }
                    } @else {
                        ul.entries { @for trusted in self.trusts { li { (trust_item(trusted, true, frame.now_ms)) } } }
                    }
                    (self.neighbors.render("Previous", "Next"))
                }
                section.card { h2 { "Trust a pipeline" } (self.addition()) }
            }
        };
        frame.document("Pipelines", &content)
    }

    fn addition(&self) -> Html {
        let typed = |field| self.refused.typed("trust", field);
        if self.issuers.is_empty() {
            return html! {
                p { "No CI system is set up. Add one to the configuration of all nodes: " code { "[issuer.NAME]" } "." }
            };
        }
        html! {
            (self.refused.reason("trust"))
            form.stack method="post" {
                (form_name("trust"))
                label {
                    "Account"
                    input name="login" value=[typed("login")] required maxlength=(LOGIN_CHARS_MAX) autocomplete="off"
                        autocapitalize="none" spellcheck="false";
                    small { "The jobs act as this account. If it does not exist, it is created." }
                }
                label {
                    "Issuer"
                    select name="issuer" {
                        @for issuer in self.issuers { option value=(issuer) selected[typed("issuer") == Some(*issuer)] { (issuer) } }
                    }
                }
                label {
                    "Claims"
                    textarea name="claims" rows="3" required spellcheck="false" {
                        (typed("claims").unwrap_or_default())
                    }
                    small { "One in each line, such as project_path=acme/anvils. A final * matches any text. All claims must match." }
                }
                fieldset {
                    label {
                        input type="checkbox" name="any_branch" value="on" checked[self.refused.has("any_branch", "on")];
                        " Any branch (GitLab)"
                    }
                    small { "Without this, a pipeline that can change packages accepts only protected branches and tags." }
                }
                (self.scopes())
                label {
                    "Packages"
                    input name="crates" value=[typed("crates")] autocomplete="off" autocapitalize="none" spellcheck="false";
                    small { "Packages that the jobs may change, such as acme-* or npm:@acme/ui. Empty: all crates that the account owns." }
                }
                button.main { "Trust these jobs" }
            }
        }
    }

    fn scopes(&self) -> Html {
        let failed = self.refused.typed("trust", "login").is_some();
        let is_chosen = |scope: Scope| {
            if failed {
                self.refused.has("scope", scope.as_str())
            } else {
                matches!(scope, Scope::Read | Scope::PublishUpdate)
            }
        };
        let scopes = Scope::ALL.into_iter();
        html! {
            fieldset {
                legend { "Scopes" }
                @for scope in scopes.filter(|scope| *scope != Scope::Admin) {
                    label { input type="checkbox" name="scope" value=(scope) checked[is_chosen(scope)]; " " (scope) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Claims, TrustId, TrustedPipeline};

    use super::*;
    use crate::samples;

    const ISSUER: &str = "https://gitlab.example.com";

    #[test]
    fn pipelines_show_their_claims_and_can_be_removed() {
        let trusted = TrustedJobs {
            trust: TrustedPipeline {
                id: TrustId::from_random([3; 8]),
                login: samples::login("gitlab.acme.anvils"),
                issuer: ISSUER.to_owned(),
                claims: Claims::from([("project_path".to_owned(), "acme/<b>".to_owned())]),
                scopes: vec![Scope::Read, Scope::PublishUpdate],
                crates: Vec::new(),
            },
            by: Some(samples::login("alice")),
            since_ms: Frame::EXAMPLE.now_ms,
            ids: Claims::new(),
        };
        let fields = [("change", "trust"), ("login", "ci"), ("scope", "yank")];
        let page = |issuers| {
            let refused = RefusedForm::example("a trusted pipeline needs 1 to 10 claims", &fields);
            let page = TrustsPage {
                filter: "",
                trusts: &[&trusted],
                neighbors: Neighbors::default(),
                issuers,
                refused: &refused,
                has_removed: true,
            };
            page.render(&Frame::EXAMPLE)
        };
        let html = page(&[ISSUER]);
        for part in [
            "<code>project_path=acme/&lt;b&gt;</code>",
            "<span>read, publish-update</span>",
            "<span>all crates</span>",
            r#"name="trust" value="0303030303030303""#,
            "A trusted pipeline needs 1 to 10 claims.",
            r#"name="login" value="ci""#,
            r#"value="yank" checked>"#,
            r#"value="read">"#,
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
        assert!(page(&[]).contains("No CI system is set up"));
    }
}
