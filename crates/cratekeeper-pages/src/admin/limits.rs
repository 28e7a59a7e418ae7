//! `/admin/limits`: who can read which packages.

use cratekeeper_domain::ReadingLimit;
use maud::{Html, html};

use super::AccessTab;
use crate::changes::{ask_first, notice};
use crate::html_size::HtmlSize;
use crate::krate::table;
use crate::owners::first_owners;
use crate::refused_form::form_name;
use crate::{Frame, Neighbors, RefusedForm};

/// Number of readers that a row names.
const READERS_NAMED_MAX: usize = 5;

#[derive(Debug)]
pub struct LimitsPage<'a> {
    pub limits: &'a [&'a ReadingLimit],
    pub neighbors: Neighbors,
    pub refused: &'a RefusedForm,
    /// The packages whose limit the visitor has just removed.
    pub removed: Option<&'a str>,
}

impl LimitsPage<'_> {
    /// Returns the size of the row of a limit.
    pub fn bytes_of(limit: &ReadingLimit) -> usize {
        row(limit).bytes()
    }

    pub fn render(&self, frame: &Frame<'_>) -> String {
        let columns = ["Packages", "Readers", "Change"];
        let rows = html! { @for limit in self.limits { (row(limit)) } };
        let content = html! {
            h1 { "Read permissions" }
            (AccessTab::Limits.render())
            @if !frame.members_only {
                p.notice {
                    "Clients send no token to a public registry, so not even readers could build with such packages. To use limits, set "
                    code { "registry.read_access = \"authenticated\"" } " in the configuration of all nodes."
                }
            }
            div.split {
                div.card {
                    p {
                        "Only the readers, the owners and administrators can see a package with a limit. For everyone else, it does not exist. "
                        "If several patterns match a package, the longest one decides."
                    }
                    @if let Some(crates) = self.removed { (notice(&html! { "The limit of " strong { (crates) } " is removed." }, None)) }
                    (self.refused.reason("open"))
                    @if self.limits.is_empty() { p.muted { "There are no limits. Everyone who can read this registry sees all packages." } }
                    @else { form method="post" { (form_name("open")) (table("Read permissions", &columns, &rows)) } }
                    (self.neighbors.render("Previous", "Next"))
                }
                @if frame.members_only { section.card { h2 { "Limit the readers" } (self.addition()) } }
            }
        };
        frame.document("Read permissions", &content)
    }

    fn addition(&self) -> Html {
        let typed = |field| self.refused.typed("limit", field);
        html! {
            (self.refused.reason("limit"))
            form.stack method="post" {
                (form_name("limit"))
                label {
                    "Packages"
                    input name="crates" value=[typed("crates")] required autocomplete="off" autocapitalize="none" spellcheck="false";
                    small { "A name, or the beginning of names, such as secret-* or npm:@acme/secret-*. An existing limit for the same text is replaced." }
                }
                (readers_field(typed("readers").unwrap_or_default()))
                button.main { "Limit the readers" }
            }
        }
    }
}

fn row(limit: &ReadingLimit) -> Html {
    let crates = limit.crates.as_str();
    let button =
        html! { button.danger name="crates" value=(crates) { "Remove the limit of " (crates) } };
    html! {
        tr {
            th scope="row" { (crates) }
            td {
                @if limit.readers.is_empty() { span.muted { "only owners" } }
                @else { (first_owners(&limit.readers, READERS_NAMED_MAX)) }
            }
            td { (ask_first("Remove", &format!("the limit of {crates}"), "Without another limit, all readers then see these packages.", &button)) }
        }
    }
}

/// The field for the accounts and teams that can read a package.
pub(crate) fn readers_field(readers: &str) -> Html {
    html! {
        label {
            "Readers"
            input name="readers" value=(readers) autocomplete="off" autocapitalize="none" spellcheck="false";
            small { "Accounts and teams, such as alice team:crypto. Empty: only owners and administrators." }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Access;

    use super::*;
    use crate::samples;

    #[test]
    fn limits_name_their_readers_and_need_a_closed_registry() {
        let mut access = Access::default();
        samples::limit(&mut access, "secret-*", &["alice", "team:crypto"]);
        let limits: Vec<_> = access.limits.values().collect();
        let fields = [("change", "limit"), ("crates", "a*b"), ("readers", "bob")];
        let refused = RefusedForm::example("invalid crate pattern `a*b`", &fields);
        let page = LimitsPage {
            limits: &limits,
            neighbors: Neighbors::default(),
            refused: &refused,
            removed: Some("secret-*"),
        };
        let closed = Frame { members_only: true, ..Frame::EXAMPLE };
        let html = page.render(&closed);
        for part in [
            r#"<a href="/teams/crypto">team:crypto</a>"#,
            r#"name="crates" value="secret-*""#,
            "Invalid crate pattern <code>a*b</code>.",
            r#"name="readers" value="bob""#,
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
        let public = page.render(&Frame::EXAMPLE);
        assert!(public.contains("public registry") && !public.contains(r#"name="readers""#));
    }
}
