//! `/mirrors` and `/mirrors/{upstream}`: what was refused, whether the upstreams work, what is cached, how much it is used, and which rules apply.

mod cached;
mod refusals;
mod rules;
#[cfg(test)]
mod tests;
mod upstreams;

pub use cached::{CachedPackages, CachedRow};
use cratekeeper_domain::words::grouped;
use maud::{Html, html};
pub use refusals::{RefusalRemedy, RefusalRow, Refusals};
pub use rules::{RuleAuthor, RuleRow, Rules};
pub use upstreams::UpstreamRow;

use crate::formats::large_tile;
use crate::package::onward;
use crate::setup::setup_address;
use crate::{DownloadsChart, Frame, Neighbors};

#[derive(Debug)]
pub struct MirrorsPage {
    /// All upstreams of the registry.
    pub upstreams: Vec<UpstreamRow>,
    /// The one that the page is about. `None` for all of them.
    pub chosen: Option<UpstreamRow>,
    /// True if the visitor may see people's names, reasons and private names, and can allow versions.
    pub sees_details: bool,
    pub tab: MirrorsTab,
}

#[derive(Debug)]
pub enum MirrorsTab {
    Overview(Box<MirrorsOverview>),
    Refusals(Refusals, Neighbors),
    Cached(CachedPackages, Neighbors),
    Rules(Rules, Neighbors),
}

/// The beginning of each list.
#[derive(Debug)]
pub struct MirrorsOverview {
    pub refusals: Refusals,
    pub cached: CachedPackages,
    /// `None` if they cannot be read at the moment.
    pub downloads: Option<MirrorUse>,
    pub rules: Rules,
}

/// Downloads of the last days.
#[derive(Debug, Default)]
pub struct MirrorUse {
    pub chart: DownloadsChart,
    pub downloads: u64,
    /// Share of them that needed no upstream. `None` without downloads.
    pub cached_percent: Option<u64>,
}

/// Returns the address of the page about one upstream, or about all.
pub fn mirrors_address(upstream: Option<&str>) -> String {
    upstream.map_or_else(|| "/mirrors".to_owned(), |name| format!("/mirrors/{name}"))
}

impl MirrorsPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let now_ms = frame.now_ms;
        let (part, body) = match &self.tab {
            _ if self.upstreams.is_empty() => ("", no_upstream()),
            MirrorsTab::Overview(overview) => ("", self.overview(overview, now_ms)),
            MirrorsTab::Refusals(refusals, neighbors) => {
                let card = refusals.card(self, now_ms, &Html::default());
                ("refusals", html! { (card) (neighbors.render("Newer", "Older")) })
            }
            MirrorsTab::Cached(cached, neighbors) => {
                let card = cached.card(self, now_ms, &Html::default());
                ("cached", html! { (card) (neighbors.render("Previous", "Next")) })
            }
            MirrorsTab::Rules(rules, neighbors) => {
                let card = rules.card(self, now_ms, &Html::default());
                ("rules", html! { (card) (neighbors.render("Previous", "Next")) })
            }
        };

        let content = html! {
            div.mirrors {
                (self.head(frame))
                @if !self.upstreams.is_empty() { (self.tabs(part)) }
                (body)
            }
        };
        let chosen = self.chosen.as_ref();
        let title =
            chosen.map_or_else(|| "Mirrors".to_owned(), |it| format!("Mirror {}", it.status.name));
        frame.document(&title, &content)
    }

    /// Returns the upstreams that the page is about.
    fn shown(&self) -> &[UpstreamRow] {
        let chosen = self.chosen.as_ref();
        chosen.map_or(&self.upstreams, std::slice::from_ref)
    }

    fn address(&self) -> String {
        mirrors_address(self.chosen.as_ref().map(|it| it.status.name.as_str()))
    }

    fn head(&self, frame: &Frame<'_>) -> Html {
        html! {
            @if let Some(upstream) = &self.chosen {
                div.head.package {
                    (large_tile(upstream.format))
                    div.title { h1 { (upstream.status.name) } }
                    p.lead {
                        @if upstream.format.facts().mirrors_paths {
                            "Pull-through cache of public files. Clients get them below "
                            code { (frame.public_url) "/upstream/" (upstream.status.name) "/" } ". See "
                        } @else {
                            "Pull-through cache of public " (upstream.format.noun()) "s. "
                            a href=(setup_address(upstream.format)) { "Connect a computer" } ", or see "
                        }
                        a href="/mirrors" { "all mirrors" } "."
                    }
                }
            } @else {
                h1 { "Mirrors" }
                p.lead { "Builds get public packages through this pull-through cache, unless a rule refuses them." }
            }
        }
    }

    fn tabs(&self, current: &str) -> Html {
        let tabs =
            [("", "Overview"), ("refusals", "Refused"), ("cached", "Cached"), ("rules", "Rules")];
        html! {
            nav.tabs aria-label="Mirrors" {
                @for (tab, name) in tabs {
                    a href={ (self.address()) @if !tab.is_empty() { "?tab=" (tab) } } aria-current=[(tab == current).then_some("page")] { (name) }
                }
            }
        }
    }

    /// Refusals come first, because most visitors come after a failed install.
    fn overview(&self, overview: &MirrorsOverview, now_ms: u64) -> Html {
        let MirrorsOverview { refusals, cached, downloads, rules } = overview;
        let all = |tab: &str, shown: usize, total: usize, noun: &str| {
            let address = format!("{}?tab={tab}", self.address());
            html! { @if shown < total { (onward(&address, &format!("All {} {noun}", grouped(total)))) } }
        };
        html! {
            (upstreams::warning(self, now_ms))
            div.pile {
                div.split {
                    div.pile {
                        (refusals.card(self, now_ms, &all("refusals", refusals.rows.len(), refusals.total, "refusals")))
                        (cached.card(self, now_ms, &all("cached", cached.rows.len(), cached.total, "packages")))
                    }
                    div.pile {
                        (downloads_card(downloads.as_ref()))
                        @match &self.chosen {
                            Some(upstream) => (upstream.card(now_ms)),
                            None => (upstreams::card(&self.upstreams, now_ms)),
                        }
                    }
                }
                (rules.card(self, now_ms, &all("rules", rules.rows.len(), rules.total, "rules and exceptions")))
            }
        }
    }
}

fn downloads_card(downloads: Option<&MirrorUse>) -> Html {
    html! {
        section.card #downloads {
            h2 { "Downloads " small { "Last 30 days" } }
            @match downloads {
                None => p.muted { "This node cannot read the downloads at the moment." },
                Some(MirrorUse { cached_percent: None, .. }) => p.muted { "No build has downloaded a public package in this time." },
                Some(MirrorUse { chart, downloads, cached_percent: Some(percent) }) => {
                    p.figures {
                        span { strong { (grouped(*downloads)) } @if *downloads == 1 { " download" } @else { " downloads" } }
                        span { strong { (percent) "%" } " needed no upstream" }
                    }
                    (chart.render_by("source"))
                }
            }
        }
    }
}

fn no_upstream() -> Html {
    html! {
        section.card {
            h2 { "This registry has no upstream" }
            p {
                "To try mirrors, start it with " code { "cratekeeper dev --mirror all" } ". "
                code { "cratekeeper config init --mirror all" } " writes the configuration for a server."
            }
        }
    }
}
