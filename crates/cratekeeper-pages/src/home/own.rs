//! The packages of the visitor and their teams, each with the one state that matters most.

use cratekeeper_domain::Owner;
use cratekeeper_domain::words::{counted, grouped, plural};
use maud::{Html, html};

use super::rows;
use crate::moment::ago;
use crate::package::dependents_address;
use crate::rows::Row;
use crate::{Frame, ListedPackage, Usage};

/// Number of owners whose packages the card links to.
const OWNERS_MAX: usize = 4;

#[derive(Debug, Clone)]
pub struct OwnPackages {
    /// The first ones, the worst first.
    pub packages: Vec<OwnPackage>,
    /// Number of those with a known problem.
    pub faulty: usize,
    /// Number of those with malware. For visitors with the scope `policy`, the packages of all owners count.
    pub with_malware: usize,
    /// The visitor and their teams with their numbers of packages, without those that own none.
    pub owners: Vec<(Owner, usize)>,
}

#[derive(Debug, Clone)]
pub struct OwnPackage {
    pub listed: ListedPackage,
    /// Number of its open findings and other problems.
    pub problems: usize,
    /// `None` if no one has looked at its users.
    pub usage: Option<Usage>,
}

impl OwnPackages {
    pub(super) fn alarm(&self) -> Html {
        html! {
            @if self.with_malware > 0 {
                div.notice.bad.start-alarm {
                    p { strong { (plural(self.with_malware, "package has", "packages have")) " malware in a release that is in use." } }
                    a.act href="/vulnerabilities?kind=malware#packages" { "See which" }
                }
            }
        }
    }

    pub(super) fn card(&self, frame: &Frame<'_>) -> Html {
        let row = |package: &OwnPackage| Row {
            end: html! { span.end { (package.state(frame.now_ms)) } },
            ..package.listed.row()
        };
        html! {
            section.card #yours {
                h2 { "Your packages " small { "What needs attention, and who still uses an old version" } }
                (rows(self.packages.iter().map(row)))
                p.start-links {
                    span.muted { "Show all:" } " "
                    @for (owner, count) in self.owners.iter().take(OWNERS_MAX) {
                        @match owner {
                            Owner::Account(login) => a href={ "/users/" (login) } { "Your own" (amount(*count)) },
                            Owner::Team(team) => a href={ "/teams/" (team) } { "Team " (team) (amount(*count)) },
                        }
                        " "
                    }
                    @if self.owners.len() > OWNERS_MAX { a href="/teams" { "Your other teams" } " " }
                    a.last href="/me/problems" { "Problems" @if self.faulty > 0 { (amount(self.faulty)) } }
                }
            }
        }
    }
}

fn amount(count: usize) -> Html {
    html! { " " span.count { "(" (grouped(count)) ")" } }
}

impl OwnPackage {
    fn state(&self, now_ms: u64) -> Html {
        if self.problems > 0 {
            return html! { a.state.warn href="/me/problems" { (counted(self.problems, "problem")) } };
        }
        let lag = self.usage.as_ref().and_then(Usage::lag);
        if let Some((id, lag)) = self.listed.own().zip(lag) {
            return html! { a.state.lag href=(dependents_address(id, true)) { (lag) } };
        }
        let compared = self.usage.as_ref().filter(|usage| usage.unknown == 0);
        match compared.map_or(0, |usage| usage.total) {
            0 => self.fact(now_ms),
            users => html! { span.state.good { (counted(users, "user")) ", up to date" } },
        }
    }

    /// Returns something true about a package whose users are unknown.
    fn fact(&self, now_ms: u64) -> Html {
        html! {
            @if let Some(used) = self.listed.use_in_words() { (used) }
            @else if let Some(time_ms) = self.listed.time_ms { (ago(now_ms, time_ms)) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::UsedLine;

    fn state(problems: usize, usage: Option<Usage>) -> String {
        let package = OwnPackage { listed: ListedPackage::example("anvils", &[]), problems, usage };
        package.state(Frame::EXAMPLE.now_ms).into_string()
    }

    fn usage(behind: usize, unknown: usize) -> Option<Usage> {
        let line = UsedLine { name: "1.x".to_owned(), count: behind, is_newest: false };
        Some(Usage {
            total: 5,
            newest: Some("2.0.0".to_owned()),
            lines: vec![line],
            behind,
            unknown,
            ..Usage::default()
        })
    }

    #[test]
    fn a_row_has_only_its_worst_state() {
        let worst = state(2, usage(4, 0));
        assert!(worst.contains("2 problems") && !worst.contains("users"));
        assert!(state(0, usage(4, 0)).contains("4 of 5 users on 1.x"));
    }

    #[test]
    fn a_calm_state_claims_only_what_was_checked() {
        assert!(state(0, usage(0, 0)).contains("5 users, up to date"));
        assert_eq!(state(0, usage(0, 1)), "1 dependent");
    }
}
