//! The tabs of a package: which ones it has, their names and their addresses.

use cratekeeper_domain::{ContentDigest, Format};
use maud::{Html, html};

use super::PackageHead;
use crate::addresses::{encode_value, package_page};
use crate::changes_page;

/// Number of tabs that fit next to the menu with the others, even on the narrowest phone. Every package has them.
const TABS_ON_PHONES: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PackageTab {
    Overview,
    /// Images have tags instead.
    Versions,
    Dependencies,
    Dependents,
    /// What a version consists of.
    Files,
    Vulnerabilities,
    /// This tab and the following ones are in a menu.
    Changes,
    Downloads,
    History,
    Storage,
    Settings,
}

impl PackageTab {
    const ALL: [PackageTab; 11] = [
        PackageTab::Overview,
        PackageTab::Versions,
        PackageTab::Dependencies,
        PackageTab::Dependents,
        PackageTab::Files,
        PackageTab::Vulnerabilities,
        PackageTab::Changes,
        PackageTab::Downloads,
        PackageTab::History,
        PackageTab::Storage,
        PackageTab::Settings,
    ];

    /// Returns its name, and the word for it in addresses.
    pub(super) fn names(self, format: Format) -> (&'static str, &'static str) {
        match (self, format) {
            (PackageTab::Overview, _) => ("Overview", ""),
            (PackageTab::Versions, Format::Image) => ("Tags", "versions"),
            (PackageTab::Versions, _) => ("Versions", "versions"),
            (PackageTab::Changes, _) => ("Changes", "changes"),
            (PackageTab::Dependencies, _) => ("Dependencies", "dependencies"),
            (PackageTab::Dependents, Format::Crate) => ("Dependents", "reverse_dependencies"),
            (PackageTab::Dependents, _) => ("Dependents", "dependents"),
            (PackageTab::Files, Format::Crate) => ("Code", "code"),
            (PackageTab::Files, Format::Image) => ("Contents", "contents"),
            (PackageTab::Files, _) => ("Files", "files"),
            (PackageTab::Vulnerabilities, _) => ("Vulnerabilities", "vulnerabilities"),
            (PackageTab::Downloads, _) => ("Downloads", "downloads"),
            (PackageTab::History, _) => ("History", "history"),
            (PackageTab::Storage, _) => ("Storage", "storage"),
            (PackageTab::Settings, _) => ("Settings", "settings"),
        }
    }

    /// Returns whether the page is about one version. The others are about all of them.
    pub(super) fn is_about_version(self) -> bool {
        matches!(
            self,
            PackageTab::Overview
                | PackageTab::Changes
                | PackageTab::Dependencies
                | PackageTab::Files
                | PackageTab::Vulnerabilities
        )
    }
}

impl PackageHead {
    /// Returns the address of a tab, for a version or tag, or else for the newest one.
    pub(crate) fn address(&self, tab: PackageTab, version: Option<&str>) -> String {
        let (page, format) = (package_page(&self.id), self.id.format());
        let (_, word) = tab.names(format);
        let asked = version.filter(|_| tab.is_about_version());
        if format == Format::Crate {
            return match (tab, asked.or(self.version())) {
                (PackageTab::Overview, _) if asked.is_none() => page,
                (PackageTab::Overview, Some(version)) => format!("{page}/{version}"),
                (PackageTab::Changes, Some(version)) => changes_page(&self.id, None, version),
                (_, Some(version)) if tab.is_about_version() => format!("{page}/{version}/{word}"),
                _ => format!("{page}/{word}"),
            };
        }
        let key = match format {
            Format::Image => "tag",
            _ => "version",
        };
        match (word, asked.map(encode_value)) {
            ("", None) => page,
            ("", Some(version)) => format!("{page}?{key}={version}"),
            (_, None) => format!("{page}?tab={word}"),
            (_, Some(version)) => format!("{page}?tab={word}&{key}={version}"),
        }
    }

    /// Returns the address of the vulnerabilities of a version, a tag or a digest, or else of the newest release.
    pub fn audit_address(&self, release: Option<&str>) -> String {
        let tab = PackageTab::Vulnerabilities;
        match release.filter(|text| ContentDigest::parse(text).is_ok()) {
            Some(digest) => format!("{}&digest={digest}", self.address(tab, None)),
            None => self.address(tab, release),
        }
    }

    /// Returns the address of a tab, for the version that the visitor has chosen.
    pub(crate) fn address_of(&self, tab: PackageTab) -> String {
        self.address(tab, self.version().filter(|_| self.is_chosen))
    }

    /// Returns a row with the main tabs and the open one, and a menu with the others. On phones, the row is shorter.
    pub(super) fn tabs(&self, current: PackageTab) -> Html {
        let all = PackageTab::ALL.into_iter().filter(|tab| *tab == current || self.has(*tab));
        let (row, menu): (Vec<_>, Vec<_>) = all.partition(|tab| *tab < PackageTab::Changes);
        let links = |tabs: &[PackageTab]| html! { @for tab in tabs { (self.link(*tab, current)) } };
        html! {
            div.tab-row {
                nav.tabs aria-label="Package" { (links(&row)) @if menu.contains(&current) { (links(&[current])) } }
                details.menu {
                    summary { "More" }
                    nav aria-label="More tabs" { div { (links(&row[TABS_ON_PHONES..])) } (links(&menu)) }
                }
            }
        }
    }

    fn has(&self, tab: PackageTab) -> bool {
        let format = self.id.format();
        let is_image = format == Format::Image;
        let is_read = !is_image && !format.facts().is_opaque;
        match tab {
            PackageTab::Overview | PackageTab::Versions | PackageTab::History => true,
            PackageTab::Changes => is_read && self.versions > Some(1) && self.is_available(),
            PackageTab::Dependencies => is_read && self.dependencies.is_some(),
            PackageTab::Dependents => is_read,
            PackageTab::Files => self.is_available() || is_image,
            PackageTab::Vulnerabilities => self.is_available(),
            PackageTab::Downloads => format == Format::Crate,
            // No rule removes a crate.
            PackageTab::Storage => format != Format::Crate,
            PackageTab::Settings => self.manages,
        }
    }

    fn link(&self, tab: PackageTab, current: PackageTab) -> Html {
        let count = match tab {
            PackageTab::Versions => self.versions,
            PackageTab::Dependencies => self.dependencies,
            PackageTab::Dependents => self.dependents,
            _ => None,
        };
        // A comparison is too much work for a search engine.
        let rel = (tab == PackageTab::Changes).then_some("nofollow");
        html! {
            a href=(self.address_of(tab)) rel=[rel] aria-current=[(tab == current).then_some("page")] {
                (tab.names(self.id.format()).0)
                @if let Some(count) = count { " " span.count { (count) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(id: &str, manages: bool) -> String {
        let head = PackageHead { manages, ..PackageHead::example(id) };
        let tabs = PackageTab::ALL.into_iter().filter(|tab| head.has(*tab));
        let names: Vec<_> = tabs.map(|tab| tab.names(head.id.format()).0).collect();
        names.join(", ")
    }

    fn addresses(id: &str) -> Vec<String> {
        let head = PackageHead::example(id);
        let tabs = PackageTab::ALL.into_iter().filter(|tab| head.has(*tab));
        let addresses = tabs.map(|tab| head.address(tab, Some("1.0.0+a")));
        addresses.map(|it| it.replace(&package_page(&head.id), "")).collect()
    }

    #[test]
    fn each_format_has_its_tabs_and_only_owners_see_settings() {
        assert_eq!(
            names("anvils", true),
            "Overview, Versions, Dependencies, Dependents, Code, Vulnerabilities, Changes, Downloads, History, Settings"
        );
        assert_eq!(
            names("maven:com.acme:kit", false),
            "Overview, Versions, Dependencies, Dependents, Files, Vulnerabilities, Changes, History, Storage"
        );
        assert_eq!(
            names("file:firmware/pump", false),
            "Overview, Versions, Files, Vulnerabilities, History, Storage"
        );
        assert_eq!(
            names("image:api", true),
            "Overview, Tags, Contents, Vulnerabilities, History, Storage, Settings"
        );
    }

    #[test]
    fn tabs_about_a_version_keep_it() {
        assert_eq!(
            addresses("anvils").join(" "),
            "/1.0.0+a /versions /1.0.0+a/dependencies /reverse_dependencies /1.0.0+a/code /1.0.0+a/vulnerabilities /diff/1.0.0+a /downloads /history"
        );
        assert_eq!(
            addresses("pypi:kit")[..3].join(" "),
            "?version=1.0.0%2Ba ?tab=versions ?tab=dependencies&version=1.0.0%2Ba"
        );
        assert_eq!(
            addresses("image:platform/api").join(" "),
            "?tag=1.0.0%2Ba ?tab=versions ?tab=contents&tag=1.0.0%2Ba ?tab=vulnerabilities&tag=1.0.0%2Ba ?tab=history ?tab=storage"
        );
    }

    #[test]
    fn the_row_has_six_tabs_and_the_open_one() {
        for (open, links) in [(PackageTab::Versions, 6), (PackageTab::History, 7)] {
            let tabs = PackageHead::example("anvils").tabs(open).into_string();
            let (row, _) = tabs.split_once("<details").expect("a menu");
            assert!(row.contains("aria-current") && row.matches("<a ").count() == links, "{row}");
        }
    }
}
