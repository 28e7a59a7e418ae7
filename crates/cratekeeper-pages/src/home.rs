//! `/`: answers, in this order: what do I look for, what is wrong, what is mine, what is new, and how do I start.

mod entrance;
mod own;

use cratekeeper_domain::words::grouped;
pub use entrance::EntrancePage;
use maud::{Html, ToHtml, html};
pub use own::{OwnPackage, OwnPackages};

use crate::addresses::version_page;
use crate::html_size::HtmlSize;
use crate::malware::alarm;
use crate::moment::ago;
use crate::rows::Row;
use crate::{CachedPackages, Frame, ListedPackage, Malware, Matches, Setup};

/// Maximum size of the rows of a list, in bytes. Only very long names and descriptions reach it.
const LIST_BYTES_MAX: usize = 6_000;
/// Below so few own packages, there is space for as many of the most used ones.
const FEW_PACKAGES: usize = 3;

#[derive(Debug)]
pub struct HomePage<'a> {
    /// `None` if it cannot be read at the moment.
    pub catalog: Option<&'a Catalog>,
    /// The first line of the changelog of each package in [`Catalog::new`].
    pub headlines: &'a [Option<String>],
    /// `None` for visitors who are signed out, and if they cannot be read at the moment.
    pub own: Option<&'a OwnPackages>,
    /// Malware that concerns the visitor, the worst first.
    pub malware: &'a [Malware],
    /// True if the visitor's packages or their problems cannot be read at the moment.
    pub is_incomplete: bool,
    /// The public packages that builds have used last.
    pub public: &'a CachedPackages,
    pub setup: Setup,
}

/// What the registry contains, as far as the visitor can see it.
#[derive(Debug, Clone)]
pub struct Catalog {
    pub matches: Matches,
    /// The most used first.
    pub used: Vec<ListedPackage>,
    /// The newest first.
    pub new: Vec<ListedPackage>,
}

impl HomePage<'_> {
    /// Returns whether the page begins with the steps for each client.
    pub fn begins_with_setup(&self) -> bool {
        let owns_nothing = self.own.is_some_and(|own| own.packages.is_empty());
        self.is_empty() || (owns_nothing && self.setup.is_newcomer())
    }

    fn is_empty(&self) -> bool {
        let has_no_own = self.catalog.is_some_and(|it| it.matches.total() == 0);
        has_no_own && self.public.total == 0 && !self.public.is_incomplete
    }

    pub fn render(&self, frame: &Frame<'_>) -> String {
        let total = self.catalog.map(|catalog| catalog.matches.total());
        let content = html! {
            h1.hidden { (frame.registry) }
            @if let Some(catalog) = self.catalog { div.start-formats { (catalog.matches.links("")) } }
            (alarm(self.malware))
            @if let Some(own) = self.own { (own.alarm()) }
            (self.gaps())
            div.pile.start {
                @if self.begins_with_setup() { (self.setup.chooser(frame, &welcome(frame))) }
                @if self.is_empty() { (nothing_yet(frame)) } @else if total != Some(0) { (self.lists(frame)) }
                @if self.public.total > 0 { (self.public_card(frame.now_ms)) }
                @if !self.begins_with_setup() { (self.setup_card(frame)) }
            }
        };
        let hint = match total {
            Some(total @ 2..) => format!("Search {} packages", grouped(total)),
            _ => "Search packages".to_owned(),
        };
        frame.document_with_search("", &hint, &content)
    }

    /// Names what the page lacks, because a missing warning would look like good news.
    fn gaps(&self) -> Html {
        html! {
            @if self.catalog.is_none() {
                p.notice.warn role="status" { "This node cannot list the packages yet. Load this page again in a moment." }
            } @else if self.is_incomplete {
                p.notice.warn role="status" {
                    "This node has not checked your packages yet, so warnings may be missing. Load this page again in a moment."
                }
            } @else if self.public.is_incomplete {
                p.notice role="status" { "This node cannot list the public packages yet. Load this page again in a moment." }
            }
        }
    }

    fn lists(&self, frame: &Frame<'_>) -> Html {
        let own = self.own.filter(|own| !own.packages.is_empty());
        let used = self.catalog.map_or(&[][..], |catalog| &catalog.used);
        let first = match own {
            Some(own) if own.packages.len() <= FEW_PACKAGES => Some(html! {
                div.pile { (own.card(frame)) (most_used(&used[..used.len().min(FEW_PACKAGES)]).unwrap_or_default()) }
            }),
            Some(own) => Some(own.card(frame)),
            None => most_used(used),
        };
        // Both columns get about the same length.
        let length = match own {
            Some(own) => own.packages.len(),
            None => used.iter().filter_map(ListedPackage::use_in_words).count(),
        };
        let rows_max = if length > FEW_PACKAGES { length } else { usize::MAX };
        let new = self
            .catalog
            .map(|catalog| self.new_card(catalog.new.iter().take(rows_max), frame.now_ms));
        match (first, new) {
            (Some(first), Some(new)) => html! { div.split { (first) (new) } },
            (first, new) => first.or(new).unwrap_or_default(),
        }
    }

    fn new_card<'p>(&self, packages: impl Iterator<Item = &'p ListedPackage>, now_ms: u64) -> Html {
        let row = |(place, package): (usize, &ListedPackage)| {
            let row = package.row();
            let headline = self.headlines.get(place).and_then(Option::as_deref);
            let version = package.own().zip(package.version.as_deref());
            Row {
                address: version.map_or(row.address, |(id, it)| version_page(id, it)),
                text: headline.map_or(row.text, |line| html! { span.headline { (line) } }),
                end: html! { @if let Some(time_ms) = package.time_ms { span.end { (ago(now_ms, time_ms)) } } },
                ..row
            }
        };
        html! {
            section.card #new {
                h2 { "New" }
                (rows(packages.enumerate().map(row)))
                p.start-links { a href="/search?sort=recent-updates" { "More new versions" } }
            }
        }
    }

    fn public_card(&self, now_ms: u64) -> Html {
        html! {
            section.card #public {
                h2 { "Public packages in use" }
                (rows(self.public.rows.iter().map(|package| package.row(now_ms))))
                p.start-links {
                    a href="/mirrors?tab=cached" { "All cached packages " span.count { "(" (grouped(self.public.total)) ")" } }
                    a.last href="/mirrors" { "Refusals and rules" }
                }
            }
        }
    }

    fn setup_card(&self, frame: &Frame<'_>) -> Html {
        html! {
            section.card #setup {
                div.heading {
                    h2 { "Set up a computer" }
                    @if frame.visitor.is_some() { a href="/teams#invite" { "Invite a colleague" } }
                }
                (self.setup.links())
            }
        }
    }
}

fn welcome(frame: &Frame<'_>) -> String {
    match frame.visitor {
        Some(visitor) => format!("Welcome, {}. What do you use?", visitor.login),
        None => "Welcome. What do you use?".to_owned(),
    }
}

fn nothing_yet(frame: &Frame<'_>) -> Html {
    html! {
        section.card {
            h2 { "Ready for the first package" }
            p.muted { "After you publish it, this page shows what is new, what needs attention, and who still uses an old version." }
            @if frame.visitor.is_some() { p.start-links { a href="/teams#invite" { "Invite a colleague" } } }
        }
    }
}

/// Returns `None` until someone uses a package.
fn most_used(packages: &[ListedPackage]) -> Option<Html> {
    let row = |package: &ListedPackage| {
        let used = package.use_in_words()?;
        Some(Row { end: html! { span.end { (used) } }, ..package.row() })
    };
    let used: Vec<Row> = packages.iter().filter_map(row).collect();
    (!used.is_empty()).then(|| {
        html! {
            section.card #used {
                h2 { "Most used " small { "Open one to see who still uses an old version" } }
                (rows(used.into_iter()))
                p.start-links { a href="/search?sort=downloads" { "All packages" } }
            }
        }
    })
}

/// Returns a list with as many rows as [`LIST_BYTES_MAX`] allows.
fn rows(rows: impl Iterator<Item = Row>) -> Html {
    let mut bytes = 0;
    let fitting = rows.map(|row| row.to_html()).take_while(|row| {
        bytes += row.bytes();
        bytes <= LIST_BYTES_MAX
    });
    html! { ul.rows { @for row in fitting { (row) } } }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Format;

    use super::*;

    fn catalog(ids: &[&str]) -> Catalog {
        let packages = || ids.iter().map(|id| ListedPackage::example(id, &[]));
        Catalog {
            matches: Matches(vec![(Format::Npm, ids.len())]),
            used: packages().collect(),
            new: packages().collect(),
        }
    }

    fn render(catalog: Option<&Catalog>) -> String {
        render_with(catalog, &CachedPackages::default())
    }

    fn render_with(catalog: Option<&Catalog>, public: &CachedPackages) -> String {
        let page = HomePage {
            catalog,
            headlines: &[Some("Adds <Toast>".to_owned())],
            own: None,
            malware: &[],
            is_incomplete: false,
            public,
            setup: Setup::default(),
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn an_empty_registry_begins_with_the_setup() {
        let empty = render(Some(&catalog(&[])));
        assert!(empty.contains("What do you use?") && !empty.contains("Most used"));
        let full = render(Some(&catalog(&["npm:@acme/ui", "anvils"])));
        assert!(!full.contains("What do you use?") && full.contains("Search 2 packages"));
        assert!(full.contains("who still uses an old version"), "{full}");
    }

    #[test]
    fn a_registry_that_only_mirrors_is_not_empty() {
        let page = render_with(Some(&catalog(&[])), &CachedPackages::example());
        assert!(page.contains("href=\"/upstream/npm/is-odd\""), "{page}");
        assert!(!page.contains("first package") && !page.contains("id=\"new\""));

        let pending = CachedPackages { is_incomplete: true, ..CachedPackages::default() };
        let early = render_with(Some(&catalog(&[])), &pending);
        assert!(early.contains("public packages yet") && !early.contains("first package"));
    }

    #[test]
    fn a_new_version_shows_its_changelog_or_its_description() {
        let page = render(Some(&catalog(&["npm:@acme/ui", "anvils"])));
        let (_, new) = page.split_once("id=\"new\"").expect("a list");
        assert!(new.contains("Adds &lt;Toast&gt;"), "{new}");
        assert_eq!(new.matches("Heavy &lt;b&gt;things").count(), 1, "{new}");
    }

    #[test]
    fn a_failure_does_not_look_like_an_empty_registry() {
        let page = render(None);
        assert!(page.contains("cannot list the packages") && !page.contains("first package"));
    }

    #[test]
    fn a_pending_check_is_not_good_news() {
        let page = HomePage {
            catalog: Some(&catalog(&["anvils"])),
            headlines: &[],
            own: None,
            malware: &[],
            is_incomplete: true,
            public: &CachedPackages::default(),
            setup: Setup::default(),
        };
        assert!(page.render(&Frame::EXAMPLE).contains("warnings may be missing"));
    }

    #[test]
    fn long_texts_make_lists_shorter() {
        let name = format!("npm:{}", "x".repeat(200));
        let mut catalog = catalog(&[name.as_str(); 8]);
        for package in catalog.used.iter_mut().chain(&mut catalog.new) {
            package.description = "\"".repeat(5_000);
        }
        let page = render(Some(&catalog));
        assert!(page.contains("xxxx") && page.len() < 18_000, "{page}");
    }
}
