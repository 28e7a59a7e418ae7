//! The header of every page: the places that the visitor may open, the state of the cluster, and the account.

use maud::{Html, html};

use super::Frame;
use crate::rows::avatar;

struct Place {
    name: &'static str,
    address: &'static str,
    /// Beginnings of the addresses of other pages that belong to this place.
    parts: &'static [&'static str],
}

const PACKAGES: Place = Place {
    name: "Packages",
    address: "/search",
    parts: &["/crates/", "/packages/", "/upstream/"],
};
const MIRRORS: Place = Place { name: "Mirrors", address: "/mirrors", parts: &[] };
const TEAMS: Place = Place { name: "Teams", address: "/teams", parts: &["/admin/teams"] };
const STORAGE: Place = Place { name: "Storage", address: "/storage", parts: &[] };
const PROBLEMS: Place = Place {
    name: "Problems",
    address: "/vulnerabilities",
    parts: &["/admin/problems", "/me/problems", "/recall"],
};
const ADMINISTRATION: [Place; 2] = [
    Place { name: "Audit log", address: "/admin/history", parts: &[] },
    Place {
        name: "Accounts",
        address: "/admin/accounts",
        parts: &["/admin/trusts", "/admin/limits"],
    },
];
const CLUSTER: Place =
    Place { name: "Cluster", address: "/admin/cluster", parts: &["/admin/webhooks"] };

impl Place {
    /// Returns the value of `aria-current` on the page at `here`.
    fn mark(&self, here: &str) -> Option<&'static str> {
        let mut beginnings = self.parts.iter().chain([&self.address]);
        beginnings.any(|it| here.starts_with(it)).then_some("true")
    }

    fn link(&self, here: &str) -> Html {
        html! { a href=(self.address) aria-current=[self.mark(here)] { (self.name) } }
    }
}

impl Frame<'_> {
    /// True if the visitor may open the pages for administrators.
    pub(crate) fn administers(&self) -> bool {
        self.visitor.is_some_and(|visitor| visitor.admin)
    }

    pub(super) fn header(&self, search: &Html) -> Html {
        html! {
            header.bar.full[self.administers()] {
                a.brand href="/" { (self.registry) }
                (search)
                @if self.may_read() {
                    nav.places aria-label="Main" {
                        (PACKAGES.link(self.here))
                        @if self.has_mirrors { (MIRRORS.link(self.here)) }
                        // As in the API, only accounts may list the problems, the teams and their usage.
                        @if self.visitor.is_some() { (PROBLEMS.link(self.here)) (TEAMS.link(self.here)) (STORAGE.link(self.here)) }
                        @if self.administers() { @for place in &ADMINISTRATION { (place.link(self.here)) } }
                    }
                }
                @if self.administers() { (self.cluster_state()) }
                @match self.visitor {
                    Some(visitor) => a.account href="/me" { (avatar(visitor.login.as_str())) span.login { (visitor.login) } },
                    None => a.account href=(self.sign_in_address()) { "Sign in" }
                }
            }
        }
    }

    /// Without a known state, this is only the link to the page that finds it out.
    fn cluster_state(&self) -> Html {
        html! {
            a.health href=(CLUSTER.address) aria-current=[CLUSTER.mark(self.here)] {
                @match self.cluster {
                    Some(state) => span class={ "dot " (state.class()) } { (CLUSTER.name) ": " (state.words()) },
                    None => span.dot { (CLUSTER.name) },
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClusterState, Visitor, samples};

    fn header(admin: Option<bool>, here: &str, cluster: Option<&ClusterState>) -> String {
        let login = &samples::login("alice");
        let frame = Frame {
            visitor: admin.map(|admin| Visitor { login, admin }),
            here,
            cluster,
            ..Frame::EXAMPLE
        };
        frame.header(&Html::default()).into_string()
    }

    #[test]
    fn the_header_offers_only_what_the_visitor_may_open() {
        let state = ClusterState::Warning("No backup".to_owned());
        for admin in [None, Some(false), Some(true)] {
            let html = header(admin, "/", Some(&state));
            assert!(html.contains(">Packages<") && !html.contains("aria-current"));
            assert_eq!(html.contains(">Problems<"), admin.is_some());
            assert_eq!(html.contains(">Teams<"), admin.is_some());
            assert_eq!(html.contains(">Storage<"), admin.is_some());
            assert_eq!(html.contains("/admin/"), admin == Some(true));
            assert_eq!(html.contains("No backup"), admin == Some(true));
        }
    }

    #[test]
    fn the_current_place_is_marked() {
        for (here, address) in [
            ("/packages/npm:@acme/ui", "/search"),
            ("/teams/web?page=2", "/teams"),
            ("/admin/limits", "/admin/accounts"),
            ("/admin/webhooks", "/admin/cluster"),
        ] {
            let html = header(Some(true), here, None);
            assert!(html.contains(&format!(r#"href="{address}" aria-current"#)));
            assert_eq!(html.matches("aria-current").count(), 1, "{here}");
        }
    }

    #[test]
    fn only_a_registry_with_an_upstream_has_the_place_mirrors() {
        for has_mirrors in [false, true] {
            let frame = Frame { has_mirrors, ..Frame::EXAMPLE };
            let html = frame.header(&Html::default()).into_string();
            assert_eq!(html.contains(">Mirrors<"), has_mirrors);
        }
    }

    #[test]
    fn an_unknown_state_is_not_healthy() {
        assert!(header(Some(true), "/", Some(&ClusterState::Healthy)).contains("Healthy"));
        assert!(header(Some(true), "/", None).contains(r#"<span class="dot">Cluster<"#));
    }
}
