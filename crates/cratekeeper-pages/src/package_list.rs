//! Lists of packages of all formats: search results, and those of an account or a team.

mod excerpt;
mod matches;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Format, Owner, PackageId, PublicId, UpstreamCrateId};
pub(crate) use excerpt::{Marks, beginning, cut};
pub use matches::Matches;
use maud::{Html, html};

use crate::addresses::package_page;
use crate::audit::verdict_badge;
use crate::formats::tile;
use crate::moment::ago;
use crate::rows::Row;
use crate::words::short_release;
use crate::{DownloadCount, Neighbors, Usability};

pub(crate) const NAME_BYTES_MAX: usize = 80;
pub(crate) const VERSION_BYTES_MAX: usize = 32;
const OWNER_BYTES_MAX: usize = 32;
/// The address, the name, the version and the description of a row share these bytes, so that a page has room for 20 rows.
const ROW_TEXT_BYTES_MAX: usize = 280;

/// Where a package comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PackageOrigin {
    Own(PackageId),
    Mirrored(UpstreamCrateId),
    Public(PublicId),
}

/// A package in a list.
#[derive(Debug, Clone)]
pub struct ListedPackage {
    pub id: PackageOrigin,
    /// As published.
    pub name: String,
    /// The newest usable version, or the newest tag of an image.
    pub version: Option<String>,
    /// Time at which that version was published.
    pub time_ms: Option<u64>,
    pub description: String,
    pub keywords: Vec<String>,
    pub owners: Vec<Owner>,
    /// Number of crates that depend on it. For other formats, counting them would take too long.
    pub dependents: usize,
    /// Downloads in the last 90 days.
    pub downloads: DownloadCount,
    /// That of `version`. Only own packages have one.
    pub verdict: Option<ReleaseVerdict>,
    /// What the policy says about a package of an upstream.
    pub usability: Usability,
    /// What the tag of an image names, such as a chart.
    pub artifact_type: Option<String>,
    /// What a Maven dependency needs in addition, such as a classifier.
    pub elements: Vec<(&'static str, String)>,
    /// `None` unless the tarball of a crate was read.
    pub targets: Option<CrateTargets>,
}

/// What a crate builds. This decides which command installs it.
#[derive(Debug, Clone)]
pub struct CrateTargets {
    pub has_library: bool,
    pub programs: Vec<String>,
}

/// One page of a long list of packages.
#[derive(Debug)]
pub struct PackageList {
    pub packages: Vec<ListedPackage>,
    /// Number of packages on all pages.
    pub total: usize,
    pub neighbors: Neighbors,
    pub matches: Matches,
}

impl PackageList {
    pub(crate) fn render(&self, now_ms: u64) -> Html {
        html! {
            @if self.packages.is_empty() { p { "There are no packages on this page." } }
            @else { (package_rows(&self.packages, now_ms)) }
            (self.neighbors.render("Previous", "Next"))
        }
    }
}

/// Shows packages with columns for update, use and owner. A narrow list has fewer columns.
pub(crate) fn package_rows(packages: &[ListedPackage], now_ms: u64) -> Html {
    marked_rows(packages, &Marks::default(), now_ms)
}

/// Like [`package_rows`], but marks the words that were searched.
pub(crate) fn marked_rows(packages: &[ListedPackage], marks: &Marks, now_ms: u64) -> Html {
    html! {
        div.listing {
            div.legend aria-hidden="true" { span { "Package" } span.when { "Updated" } span.use { "Use" } span.who { "Owner" } }
            ul.rows {
                @for package in packages { (Row { end: package.columns(now_ms), ..package.marked_row(marks) }) }
            }
        }
    }
}

impl ListedPackage {
    /// Returns a package of which only the name is known.
    pub fn new(id: PackageOrigin) -> ListedPackage {
        let name = match &id {
            PackageOrigin::Own(id) => id.name(),
            PackageOrigin::Mirrored(krate) => krate.lower_name(),
            PackageOrigin::Public(id) => id.name(),
        };
        ListedPackage {
            name: name.to_owned(),
            id,
            version: None,
            time_ms: None,
            description: String::new(),
            keywords: Vec::new(),
            owners: Vec::new(),
            dependents: 0,
            downloads: DownloadCount::default(),
            verdict: None,
            usability: Usability::Usable,
            artifact_type: None,
            elements: Vec::new(),
            targets: None,
        }
    }

    pub fn format(&self) -> Format {
        match &self.id {
            PackageOrigin::Own(id) => id.format(),
            PackageOrigin::Mirrored(_) => Format::Crate,
            PackageOrigin::Public(id) => id.format(),
        }
    }

    /// Returns its ID if it was published here.
    pub fn own(&self) -> Option<&PackageId> {
        match &self.id {
            PackageOrigin::Own(id) => Some(id),
            PackageOrigin::Mirrored(_) | PackageOrigin::Public(_) => None,
        }
    }

    pub(crate) fn address(&self) -> String {
        match &self.id {
            PackageOrigin::Own(id) => package_page(id),
            PackageOrigin::Mirrored(krate) => format!("/upstream/{krate}"),
            PackageOrigin::Public(id) => format!("/upstream/{id}"),
        }
    }

    /// Returns its row, with nothing at the right edge.
    pub(crate) fn row(&self) -> Row {
        self.marked_row(&Marks::default())
    }

    pub(crate) fn marked_row(&self, marks: &Marks) -> Row {
        let (address, name) = (self.address(), cut(&self.name, NAME_BYTES_MAX));
        let version = self.version.as_deref().unwrap_or_default();
        let version = cut(short_release(version), VERSION_BYTES_MAX);
        let room = ROW_TEXT_BYTES_MAX.saturating_sub(address.len() + name.len() + version.len());
        let text = match &self.id {
            PackageOrigin::Own(_) => marks.in_text(&cut(&self.description, room)),
            PackageOrigin::Mirrored(krate) => html! { "Public crate from " (krate.upstream()) },
            PackageOrigin::Public(id) => html! { "Public package from " (id.upstream()) },
        };
        Row {
            picture: tile(self.format()),
            address,
            name: marks.in_name(&name),
            after: html! {
                @if !version.is_empty() { span.version { (version) } " " }
                @if let (Some(id), Some(release), Some(verdict)) = (self.own(), &self.version, self.verdict) { (verdict_badge(id, release, verdict)) }
                (self.usability)
            },
            text,
            end: Html::default(),
        }
    }

    /// Such as `12 dependents`, or `340 downloads` if it has none.
    pub(crate) fn use_in_words(&self) -> Option<String> {
        self.uses().into_iter().next()
    }

    /// Returns its dependents and its downloads in words, as far as it has some.
    pub(crate) fn uses(&self) -> Vec<String> {
        let dependents = self.dependents as u64;
        let counts = [
            (dependents, grouped(dependents), "dependent"),
            (self.downloads.known, self.downloads.short(), "download"),
        ];
        let counts = counts.into_iter().filter(|(count, ..)| *count > 0);
        let in_words = counts.map(|(_, text, unit)| match text.as_str() {
            "1" => format!("1 {unit}"),
            _ => format!("{text} {unit}s"),
        });
        in_words.collect()
    }

    /// Such as `team platform +2`. A team comes first, because it stays when people leave.
    pub(crate) fn owners_in_words(&self) -> Option<String> {
        let team = self.owners.iter().find(|it| matches!(it, Owner::Team(_)));
        let first = owner_in_words(team.or(self.owners.first())?);
        let first = cut(&first, OWNER_BYTES_MAX);
        Some(match self.owners.len() - 1 {
            0 => first,
            others => format!("{first} +{others}"),
        })
    }

    fn columns(&self, now_ms: u64) -> Html {
        html! {
            span.end.when { @if let Some(time_ms) = self.time_ms { (ago(now_ms, time_ms)) } }
            span.end.use { @for (place, text) in self.uses().iter().enumerate() { @if place > 0 { br; } (text) } }
            span.end.who { @if let Some(owners) = self.owners_in_words() { span.hidden { "Owner: " } (owners) } }
        }
    }
}

/// Such as `alice` or `team platform`.
pub(crate) fn owner_in_words(owner: &Owner) -> String {
    match owner {
        Owner::Account(login) => login.to_string(),
        Owner::Team(name) => format!("team {name}"),
    }
}

#[cfg(test)]
impl PackageList {
    /// A list with one page. Its registry has crates, and the formats of these packages.
    pub(crate) fn example(packages: Vec<ListedPackage>) -> PackageList {
        let count = |format| packages.iter().filter(|it| it.format() == format).count();
        let counts = Format::ALL.map(|format| (format, count(format)));
        let served =
            counts.into_iter().filter(|(format, count)| *format == Format::Crate || *count > 0);
        PackageList {
            matches: Matches(served.collect()),
            total: packages.len(),
            packages,
            neighbors: Neighbors::default(),
        }
    }
}

#[cfg(test)]
impl ListedPackage {
    /// A package that was updated a minute before the time of `Frame::EXAMPLE`.
    pub(crate) fn example(id: &str, owners: &[&str]) -> ListedPackage {
        ListedPackage {
            version: Some("1.2.0".to_owned()),
            time_ms: Some(1_795_262_340_000),
            description: "Heavy <b>things</b>".to_owned(),
            keywords: vec!["iron".to_owned()],
            owners: crate::samples::owners(owners).into_iter().collect(),
            dependents: 1,
            targets: Some(CrateTargets { has_library: true, programs: Vec::new() }),
            downloads: DownloadCount { known: 1204, lacks_some: false },
            ..ListedPackage::new(PackageOrigin::Own(PackageId::parse(id).expect("an ID")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Frame;

    fn render(package: ListedPackage) -> String {
        package_rows(&[package], Frame::EXAMPLE.now_ms).into_string()
    }

    #[test]
    fn a_row_has_one_link_and_what_people_choose_by() {
        let owners = ["alice", "bob", "team:web"];
        let html = render(ListedPackage::example("npm:@acme/ui", &owners));
        for part in [
            r#"aria-label="npm package""#,
            r#"<a class="name" href="/packages/npm:@acme/ui">@acme/ui</a>"#,
            "1.2.0",
            "Heavy &lt;b&gt;things&lt;/b&gt;",
            "1 minute ago",
            "1 dependent<br>1,204 downloads",
            "team web +2",
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
        assert_eq!(html.matches("<a ").count(), 1, "{html}");
    }

    #[test]
    fn a_page_after_the_last_one_leads_back() {
        let list = PackageList {
            total: 60,
            neighbors: Neighbors::numbered("/search?page=", 9, 3),
            ..PackageList::example(Vec::new())
        };
        let html = list.render(Frame::EXAMPLE.now_ms).into_string();
        assert!(html.contains("There are no packages on this page."));
        assert!(html.contains(r#"href="/search?page=3""#));
    }

    #[test]
    fn a_mirrored_crate_shows_its_origin_and_malware() {
        let krate = UpstreamCrateId::parse("crates-io/serde").expect("an ID");
        let harmless = ListedPackage::new(PackageOrigin::Mirrored(krate));
        assert!(!render(harmless.clone()).contains("badge"));
        let html = render(ListedPackage { usability: Usability::Malware, ..harmless });
        for part in
            [r#"href="/upstream/crates-io/serde""#, "Public crate from crates-io", "badge bad"]
        {
            assert!(html.contains(part), "{part} in {html}");
        }
    }
}
