//! The filters of the page Problems.

use cratekeeper_domain::{Format, Severity};
use maud::{Html, html};

/// An empty text selects everything.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ProblemFilter {
    /// The name of a team, or [`ProblemFilter::OWN`].
    pub team: String,
    pub severity: Option<Severity>,
    pub format: Option<Format>,
    /// One of [`ProblemFilter::KINDS`].
    pub kind: &'static str,
}

impl ProblemFilter {
    /// Selects the packages of the visitor and their teams. No team can have this name.
    pub const OWN: &str = "@me";
    /// The values of `kind`, with their names.
    pub const KINDS: [(&str, &str); 6] = [
        ("malware", "Malware"),
        ("vulnerable", "Vulnerable"),
        ("unchecked", "Not completely checked"),
        ("withdrawn", "Yanked dependencies"),
        ("license", "Licenses"),
        ("refused", "Other rules"),
    ];

    /// Returns the address of the page with these filters. It ends with `&`.
    pub fn address(&self) -> String {
        let severity = self.severity.map_or("", Severity::as_str);
        let format = self.format.map_or("", Format::word);
        let ProblemFilter { team, kind, .. } = self;
        format!("/vulnerabilities?team={team}&severity={severity}&format={format}&kind={kind}&")
    }

    pub(super) fn form(&self, teams: &[&str], formats: &[Format]) -> Html {
        let select = |label: &str, name: &str, options: Html| {
            html! { label { (label) select name=(name) { option value="" { "All" } (options) } } }
        };
        html! {
            form.line action="/vulnerabilities" {
                (select("Team", "team", html! {
                    option value=(Self::OWN) selected[self.team == Self::OWN] { "Your packages" }
                    @for team in teams { option selected[self.team == *team] { (team) } }
                }))
                (select("Minimum severity", "severity", html! {
                    @for it in Severity::ALL { option selected[self.severity == Some(it)] { (it) } }
                }))
                (select("Format", "format", html! {
                    @for it in formats { option selected[self.format == Some(*it)] { (it.word()) } }
                }))
                (select("Problem", "kind", html! {
                    @for (kind, name) in Self::KINDS { option value=(kind) selected[self.kind == kind] { (name) } }
                }))
                button { "Filter" }
            }
        }
    }
}
