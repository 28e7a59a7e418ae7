//! `/search`: packages that match a query.

mod filters;
mod packages;

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Closeness, Format, Owner, PackageId, PublicId, SearchOrder, TeamName, UpstreamName,
};
use maud::{Markup, html};

use crate::Frame;
use crate::addresses::{encode_value, package_page};
use crate::formats::title_of;
use crate::mirrored::add_mirrored;
use crate::owners::owner;
use crate::package::setup;
use crate::words::{counted, number};

pub use packages::{ListedPackage, SearchResult, SearchResults};

/// Values of the parameter `sort`. All but `least-used` are those of crates.io.
const ORDERS: [(SearchOrder, &str, &str); 5] = [
    (SearchOrder::Relevance, "relevance", "Relevance"),
    (SearchOrder::Use, "downloads", "Most used"),
    (SearchOrder::LeastUse, "least-used", "Least used"),
    (SearchOrder::Updated, "recent-updates", "Last update"),
    (SearchOrder::Name, "alphabetical", "Name"),
];

#[derive(Debug)]
pub struct SearchPage<'a> {
    /// The query as the visitor wrote it. Without one, all packages are listed.
    pub query: &'a str,
    pub order: SearchOrder,
    pub results: &'a SearchResults,
    /// How closely the results match.
    pub closeness: Closeness,
    /// The account and the team with the name in the query, and how many packages they own.
    pub owners: &'a BTreeMap<Owner, usize>,
    pub matches: &'a Matches,
    /// Teams of the visitor.
    pub teams: &'a [&'a TeamName],
    /// The mirror that may have a crate with the name in the query, although no build has used it yet.
    pub unused_in: Option<&'a UpstreamName>,
    /// The public package that would have the name in the query. A search does not know whether it exists.
    pub public: Option<&'a PublicId>,
    /// If the page lists all packages and there are none: those without a version that can be used.
    pub unusable: &'a [PackageId],
}

/// Returns the address of a search, to which the number of a page can be added.
pub fn search_address(query: &str, order: SearchOrder) -> String {
    let sort = ORDERS.iter().find(|(other, ..)| *other == order);
    let sort = sort.filter(|_| order != SearchOrder::default());
    let sort = sort.map_or_else(String::new, |(_, value, _)| format!("&sort={value}"));
    format!("/search?q={}{sort}&page=", encode_value(query))
}

/// Splits a query into the format that it asks for, as in `format:npm`, and the rest.
pub fn split_format(query: &str) -> (Option<Format>, String) {
    let (mut wanted, mut rest) = (None, Vec::new());
    for word in query.split_whitespace() {
        let name = word.strip_prefix("format:");
        let named = |format: &Format| Some(format.word()) == name;
        match Format::ALL.into_iter().find(named) {
            Some(format) => wanted = Some(format),
            None => rest.push(word),
        }
    }
    (wanted, rest.join(" "))
}

/// How many packages of each format match. Contains only the formats of this registry.
#[derive(Debug, Clone)]
pub struct Matches(pub Vec<(Format, usize)>);

impl Matches {
    /// Returns links to the packages of each format, unless only crates match. Without a `current` format, the page shows all of them.
    pub(crate) fn tabs(&self, query: &str, current: impl Into<Option<Format>>) -> Markup {
        let (current, (_, words)) = (current.into(), split_format(query));
        let is_shown = |format: Format, count: usize| {
            count > 0 || Some(format) == current || format == Format::Crate
        };
        let shown = self
            .0
            .iter()
            .filter(|(format, count)| is_shown(*format, *count));
        let shown: Vec<_> = shown.copied().collect();
        let tab = |format: Option<Format>, address: &str, title: &str, count: usize| {
            html! {
                a href=(address) aria-current=[(format == current).then_some("page")] {
                    (title) " " span.count { (count) }
                }
            }
        };
        html! {
            @if shown.len() > 1 {
                nav.tabs aria-label="Formats" {
                    (tab(None, &(search_address(&words, SearchOrder::default()) + "1"), "All", self.total()))
                    @for (format, count) in shown {
                        (tab(Some(format), &format_address(&words, format), title_of(format), count))
                    }
                }
            }
        }
    }

    /// Number of packages of all formats.
    pub fn total(&self) -> usize {
        self.0.iter().map(|(_, count)| count).sum()
    }

    fn has_others(&self) -> bool {
        self.0.len() > 1
    }
}

/// Returns the address of the packages of a format that match these words.
pub(crate) fn format_address(words: &str, format: Format) -> String {
    let query = format!("{words} format:{}", format.word());
    search_address(query.trim(), SearchOrder::default()) + "1"
}

impl SearchPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (format, words) = split_format(self.query);
        let title = self.title(self.noun(format), &words);
        let content = html! {
            h1 { (title) }
            (self.matches.tabs(self.query, format))
            div.results {
                section {
                    (self.owners())
                    @if self.results.total > 0 {
                        @if self.has_typos() { p { "Did you mean one of these?" } }
                        @if self.closeness == Closeness::SomeWords { p { "The first results have most of these words." } }
                        @if self.results.total > 1 { (self.orders(&words)) }
                        h2.hidden { "Results" }
                        (self.results.render(frame.now_ms))
                    } @else if !words.is_empty() && self.owners.is_empty() {
                        p {
                            "Check the spelling, or use other words. A search looks at names, keywords, categories and descriptions."
                            @if let Some(address) = self.without_filters() { " Or " a href=(address) { "search without filters" } "." }
                        }
                    }
                    @if let Some(id) = self.public {
                        p {
                            "A search does not find public npm packages. "
                            a href={ "/upstream/" (id) } rel="nofollow" { "Check whether builds can use “" (id.name()) "” from " (id.upstream()) } "."
                        }
                    }
                    (self.unusable())
                    (self.first_steps(frame, format, &words))
                    (self.unused(&words))
                }
                aside aria-label="Filters" { (self.filters(frame)) }
            }
        };
        frame.document(&title, &content)
    }

    fn title(&self, noun: &str, words: &str) -> String {
        match (words, self.results.total) {
            ("", 0) if !self.unusable.is_empty() => format!("No {noun} can be used"),
            ("", 0) => format!("There are no {noun}s yet"),
            ("", _) => format!("All {noun}s"),
            (words, 0) => format!("No {noun} matches “{words}”"),
            (words, _) if self.has_typos() => format!("No {noun} matches “{words}”"),
            (words, _) if self.closeness == Closeness::SomeWords => {
                format!("Results for “{words}”")
            }
            (words, 1) => format!("1 {noun} matches “{words}”"),
            (words, total) => format!("{} {noun}s match “{words}”", number(total as u64)),
        }
    }

    /// Returns whether the results match only because typos are tolerated.
    fn has_typos(&self) -> bool {
        let closeness = matches!(self.closeness, Closeness::Typos | Closeness::SimilarName);
        closeness && self.results.total > 0
    }

    /// Returns links to what the searched account and team own.
    fn owners(&self) -> Markup {
        html! {
            @for (one, count) in self.owners {
                p {
                    (owner(one)) " owns "
                    a href={ (search_address(&format!("owner:{one}"), self.order)) "1" } { (counted(*count as u64, "package")) }
                    "."
                }
            }
        }
    }

    /// Returns what the page lists.
    fn noun(&self, format: Option<Format>) -> &'static str {
        match format {
            Some(format) => format.noun(),
            None if self.matches.has_others() => "package",
            None => Format::Crate.noun(),
        }
    }

    /// Returns links that sort the list, with the current order marked.
    fn orders(&self, words: &str) -> Markup {
        // Without words, nothing but use makes a package relevant.
        let (choice, current) = match (words, self.order) {
            ("", SearchOrder::Relevance) => (&ORDERS[1..], SearchOrder::Use),
            ("", order) => (&ORDERS[1..], order),
            (_, order) => (&ORDERS[..], order),
        };
        html! {
            nav.orders aria-label="Order" {
                "Sort by"
                @for (order, _, name) in choice {
                    " " a href={ (search_address(self.query, *order)) "1" } aria-current=[(*order == current).then_some("true")] { (name) }
                }
            }
        }
    }

    /// Links to the packages that only their owners need, to restore them or to publish a new version.
    fn unusable(&self) -> Markup {
        html! {
            @if !self.unusable.is_empty() {
                p { "These packages have no version that can be used:" }
                ul { @for id in self.unusable { li { a href=(package_page(id)) { (id.name()) } } } }
            }
        }
    }

    /// Says how to publish packages of the format, if the page lists all of them.
    fn first_steps(&self, frame: &Frame<'_>, format: Option<Format>, words: &str) -> Markup {
        let has_some = self.results.total > 0 || !self.unusable.is_empty();
        html! {
            @if words.is_empty() {
                @match format {
                    Some(Format::Crate) | None if has_some => {}
                    Some(Format::Crate) | None => { p { "The " a href="/" { "start page" } " shows how to publish the first one." } }
                    Some(format) => { (setup(frame, format, has_some)) }
                }
            }
        }
    }

    /// Says how to get a crate that no build has used yet.
    fn unused(&self, name: &str) -> Markup {
        html! {
            @if let Some(upstream) = self.unused_in {
                h2 { "Looking for “" (name) "” from " (upstream) "?" }
                p {
                    "Crates of " (upstream) " appear here when a build uses them for the first time. "
                    @if self.has_typos() { "Check the spelling first, because attackers publish crates with similar names. " }
                    "Add it to a project:"
                }
                (add_mirrored(name, upstream))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::PackageId;

    use super::*;
    use crate::{DownloadCount, ListedCrate, Neighbors, Visitor, samples};

    const ONLY_CRATES: &[(Format, usize)] = &[(Format::Crate, 2)];

    fn krate(name: &str, owners: &[&str]) -> SearchResult {
        SearchResult::Crate(ListedCrate::example(name, owners))
    }

    fn package(id: &str) -> SearchResult {
        SearchResult::Package(ListedPackage {
            id: PackageId::parse(id).expect("an ID"),
            newest: Some(("1.4.0".to_owned(), 0)),
            description: "Buttons".to_owned(),
            owners: vec![samples::login("alice").into()],
            downloads: DownloadCount {
                known: 1,
                lacks_some: false,
            },
        })
    }

    fn render(query: &str, found: Vec<SearchResult>, matches: &[(Format, usize)]) -> String {
        render_close(query, found, matches, Closeness::AllWords)
    }

    /// Renders a page for carol, who is a member of a team. Two packages belong to an account with the name `alice`.
    fn render_close(
        query: &str,
        found: Vec<SearchResult>,
        matches: &[(Format, usize)],
        closeness: Closeness,
    ) -> String {
        render_with(query, found, matches, closeness, &[])
    }

    fn render_with(
        query: &str,
        found: Vec<SearchResult>,
        matches: &[(Format, usize)],
        closeness: Closeness,
        unusable: &[PackageId],
    ) -> String {
        let owners = (query == "alice").then(|| (samples::login("alice").into(), 2));
        let results = SearchResults {
            total: found.len(),
            found,
            neighbors: Neighbors::default(),
        };
        let upstream = UpstreamName::parse("crates-io").expect("a name");
        let page = SearchPage {
            query,
            order: SearchOrder::Use,
            results: &results,
            closeness,
            owners: &owners.into_iter().collect(),
            matches: &Matches(matches.to_vec()),
            teams: &[&samples::team("smiths")],
            unused_in: Some(&upstream).filter(|_| query == "rockets"),
            public: None,
            unusable,
        };
        let login = samples::login("carol");
        let visitor = Visitor {
            login: &login,
            admin: false,
        };
        page.render(&Frame {
            visitor: Some(visitor),
            ..Frame::EXAMPLE
        })
    }

    #[test]
    fn packages_of_all_formats_are_in_one_list() {
        let found = vec![krate("api", &[]), package("image:platform/api")];
        let html = render("api", found, &[(Format::Crate, 1), (Format::Image, 1)]);
        for part in [
            "<h1>2 packages match “api”</h1>",
            r#"<a href="/search?q=api&amp;page=1" aria-current="page">All <span class="count">2</span></a>"#,
            r#"<a href="/search?q=api%20format%3Aimage&amp;page=1">Images <span class="count">1</span></a>"#,
            r#"<a class="name" href="/packages/image:platform/api">platform/api</a>"#,
            r#"<span class="badge">image</span>"#,
            "<span>1 download in 90 days</span>",
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
    }

    #[test]
    fn other_formats_have_a_tab_only_if_some_packages_match() {
        let shown = |others: &[(Format, usize)]| {
            let matches = [&[(Format::Crate, 1)], others].concat();
            render("anvils format:crate", vec![krate("anvils", &[])], &matches)
        };
        let html = shown(&[(Format::Npm, 0), (Format::Image, 2)]);
        assert!(html.contains("<h1>1 crate matches “anvils”</h1>"));
        assert!(html.contains("format%3Aimage") && !html.contains("format%3Anpm"));
        assert!(!shown(&[(Format::Image, 0)]).contains("nav class=\"tabs\""));
        assert!(!shown(&[]).contains("format:npm"));
    }

    #[test]
    fn a_query_can_name_the_format() {
        let split = |query| split_format(query);
        assert_eq!(split(" a  b "), (None, "a b".to_owned()));
        assert_eq!(
            split("a format:image b"),
            (Some(Format::Image), "a b".to_owned())
        );
        assert_eq!(split("format:crate"), (Some(Format::Crate), String::new()));
        assert_eq!(split("format:x"), (None, "format:x".to_owned()));
    }

    #[test]
    fn the_title_counts_and_escapes() {
        let title = |title: &str| format!("<h1>{title}</h1>");
        let anvils = || krate("anvils", &[]);
        let all = render(" ", vec![anvils()], ONLY_CRATES);
        assert!(all.contains(&title("All crates")) && !all.contains("Relevance"));
        let one = render("<a>", vec![anvils()], ONLY_CRATES);
        assert!(one.contains(&title("1 crate matches “&lt;a&gt;”")));
        let two = render("a", vec![anvils(), anvils()], ONLY_CRATES);
        assert!(two.contains(&title("2 crates match “a”")));
    }

    #[test]
    fn the_page_says_if_results_are_not_what_was_searched() {
        let shown = |closeness| {
            let found = vec![krate("anvils", &[])];
            render_close("heavy anvlis", found, ONLY_CRATES, closeness)
        };
        for closeness in [Closeness::Typos, Closeness::SimilarName] {
            let html = shown(closeness);
            assert!(html.contains("<h1>No crate matches “heavy anvlis”</h1>"));
            assert!(html.contains("Did you mean one of these?"));
        }
        let rockets = render_close(
            "rockets",
            vec![krate("rocket", &[])],
            ONLY_CRATES,
            Closeness::Typos,
        );
        assert!(rockets.contains("Check the spelling first"), "{rockets}");
        let some = shown(Closeness::SomeWords);
        assert!(some.contains("<h1>Results for “heavy anvlis”</h1>") && some.contains("most of"));
    }

    #[test]
    fn a_search_for_a_name_leads_to_what_its_owner_has() {
        let html = render("alice", Vec::new(), ONLY_CRATES);
        let link =
            r#"<a href="/search?q=owner%3Aalice&amp;sort=downloads&amp;page=1">2 packages</a>"#;
        assert!(html.contains(link) && !html.contains("spelling"), "{html}");
    }

    #[test]
    fn without_results_the_page_says_what_to_do() {
        assert!(render("anvlis", Vec::new(), ONLY_CRATES).contains("Check the spelling"));
        let empty = render("", Vec::new(), ONLY_CRATES);
        assert!(!empty.contains("Check the spelling") && empty.contains("start page"));
        let npm = render("format:npm", Vec::new(), ONLY_CRATES);
        assert!(npm.contains("There are no npm packages yet") && npm.contains("npm publish"));
        let rockets = render("rockets", Vec::new(), ONLY_CRATES);
        assert!(rockets.contains("Crates of crates-io appear here"));
    }

    #[test]
    fn packages_without_a_usable_version_are_not_forgotten() {
        let unusable = [PackageId::parse("pypi:acme-kit").expect("an ID")];
        let html = render_with(
            "format:pypi",
            Vec::new(),
            ONLY_CRATES,
            Closeness::AllWords,
            &unusable,
        );
        for part in [
            "<h1>No Python package can be used</h1>",
            r#"<a href="/packages/pypi:acme-kit">acme-kit</a>"#,
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
    }

    #[test]
    fn results_can_be_sorted_and_narrowed() {
        let found = || vec![krate("anvils", &["alice"]), krate("forge", &["bob"])];
        let html = render("c++ owner:bob", found(), ONLY_CRATES);
        for part in [
            r#"href="/search?q=c%2B%2B%20owner%3Abob&amp;page=1">Relevance</a>"#,
            r#"href="/search?q=c%2B%2B%20owner%3Abob&amp;sort=downloads&amp;page=1" aria-current="true">Most used</a>"#,
            r#"href="/search?q=c%2B%2B%20owner%3Abob%20owner%3Acarol&amp;sort=downloads&amp;page=1">Owned by me</a>"#,
            r#"%20owner%3Ateam%3Asmiths&amp;sort=downloads&amp;page=1">team:smiths</a>"#,
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
        for part in [
            r#"href="/search?q=c%2B%2B&amp;sort=downloads&amp;page=1"><span class="hidden">Remove </span>owner:bob<"#,
            "<h2>Filters in use</h2>",
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
        let none = render("c++ owner:bob", Vec::new(), ONLY_CRATES);
        let without =
            r#"href="/search?q=c%2B%2B&amp;sort=downloads&amp;page=1">search without filters</a>"#;
        assert!(none.contains(without), "{none}");
        let own = render("owner:carol", found(), ONLY_CRATES);
        assert!(!own.contains("Owned by me") && own.contains("team:smiths"));
    }
}
