//! Pages about an image or a file package. This file has what they share: the head with its tabs.

mod clean_up;
mod commands;
mod contents;
mod dependencies;
mod dependents;
mod files;
mod history;
mod image;
mod page;
mod versions;

use std::collections::BTreeSet;

use cratekeeper_domain::{Format, Owner, PackageId};
use maud::{Markup, html};

use crate::Frame;
use crate::addresses::encode_value;
use crate::krate::readers_notice;
use commands::Commands;

pub use clean_up::{CleanUpPage, RemovableRow};
pub use contents::{Attachment, ContentsPage, ImageContents, ImageLayer, PlatformRow, ShownImage};
pub use dependencies::PackageDependencies;
pub use dependents::{PackageDependentRow, PackageDependents};
pub use files::FileRow;
pub use history::PackageHistoryPage;
pub use image::{ImageAbout, ImagePage, Referrers, TagRow};
pub use page::{PackageContent, PackagePage, ShownVersion};
pub use versions::PackageVersionRow;

/// What every page about a package begins with.
#[derive(Debug, Clone)]
pub struct PackageHead {
    pub id: PackageId,
    /// The version or tag that the visitor has chosen. Otherwise, pages are about the newest one.
    pub version: Option<String>,
    /// Who can read the package, apart from owners and administrators. `None` without a reading limit.
    pub readers: Option<BTreeSet<Owner>>,
    /// True if the visitor may change the package.
    pub manages: bool,
    /// Numbers for the tabs. Images have none.
    pub versions: usize,
    pub dependencies: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PackageTab {
    Readme,
    /// Tags of an image, or versions of a file package.
    Tags,
    /// What an image consists of.
    Contents,
    Dependencies,
    Dependents,
    Files,
    History,
    CleanUp,
    Settings,
}

/// Returns whether pages show the readmes of packages of this format.
pub fn has_readme(id: &PackageId) -> bool {
    matches!(
        id.format(),
        Format::Npm | Format::Pypi | Format::Go | Format::Gem
    )
}

impl PackageTab {
    /// Returns the value of the parameter `tab`.
    fn word(self) -> &'static str {
        match self {
            PackageTab::Readme => "readme",
            PackageTab::Tags => "versions",
            PackageTab::Contents => "contents",
            PackageTab::Dependencies => "dependencies",
            PackageTab::Dependents => "dependents",
            PackageTab::Files => "files",
            PackageTab::History => "history",
            PackageTab::CleanUp => "clean-up",
            PackageTab::Settings => "settings",
        }
    }

    /// Returns whether the page is about one version. The others are about all of them.
    fn is_about_version(self) -> bool {
        !matches!(
            self,
            PackageTab::Dependents
                | PackageTab::History
                | PackageTab::CleanUp
                | PackageTab::Settings
        )
    }
}

impl PackageHead {
    /// Returns everything above the content of a page that is about no version or tag.
    pub(crate) fn render(&self, tab: PackageTab) -> Markup {
        self.render_with(tab, &Markup::default(), &Markup::default())
    }

    /// Returns everything above the content of a page. `about` follows the name, and `facts` are below it.
    fn render_with(&self, tab: PackageTab, about: &Markup, facts: &Markup) -> Markup {
        html! {
            div.head {
                div.title { h1 { (self.id.name()) } (about) }
                (facts)
                @if let Some(readers) = &self.readers { (readers_notice(readers, self.id.format().noun())) }
            }
            nav.tabs aria-label="Package" {
                @for (other, name, count) in self.tabs() {
                    a href=(self.address(other, self.version.as_deref())) aria-current=[(other == tab).then_some("page")] {
                        (name)
                        @if let Some(count) = count { " " span.count { (count) } }
                    }
                }
            }
        }
    }

    /// Returns all tabs that the visitor can open, with their names and numbers.
    fn tabs(&self) -> Vec<(PackageTab, &'static str, Option<usize>)> {
        let is_image = self.id.format() == Format::Image;
        let mut tabs = if is_image {
            vec![
                (PackageTab::Tags, "Tags", None),
                (PackageTab::Contents, "Contents", None),
            ]
        } else {
            vec![
                (PackageTab::Readme, "Readme", None),
                (PackageTab::Tags, "Versions", Some(self.versions)),
                (
                    PackageTab::Dependencies,
                    "Dependencies",
                    Some(self.dependencies),
                ),
                (PackageTab::Dependents, "Dependents", None),
                (PackageTab::Files, "Files", None),
            ]
        };
        tabs.push((PackageTab::History, "History", None));
        if self.manages {
            tabs.extend(is_image.then_some((PackageTab::CleanUp, "Clean up", None)));
            tabs.push((PackageTab::Settings, "Settings", None));
        }
        tabs.retain(|(tab, ..)| *tab != PackageTab::Readme || has_readme(&self.id));
        tabs
    }

    /// Returns the address of a tab, for a version or tag if one was chosen.
    fn address(&self, tab: PackageTab, version: Option<&str>) -> String {
        let first = if has_readme(&self.id) {
            PackageTab::Readme
        } else {
            PackageTab::Tags
        };
        let name = match self.id.format() {
            Format::Image => "tag",
            _ => "version",
        };
        let tab_part = (tab != first).then(|| format!("tab={}", tab.word()));
        let version = version.filter(|_| tab.is_about_version());
        let version = version.map(|version| format!("{name}={}", encode_value(version)));
        let query: Vec<String> = tab_part.into_iter().chain(version).collect();
        let start = if query.is_empty() { "" } else { "?" };
        format!("/packages/{}{start}{}", self.id, query.join("&"))
    }
}

/// Returns how to set up the clients of a format and publish a first package, folded if there are packages.
pub(crate) fn setup(frame: &Frame<'_>, format: Format, is_folded: bool) -> Markup {
    let Ok(example) = PackageId::parse(format.example()) else {
        return html! {};
    };
    let version = if format == Format::Go {
        "v1.0.0"
    } else {
        "1.0.0"
    };
    let commands = Commands::of(frame, &example, version, &[]);
    let steps = html! {
        (commands.to_set_up())
        (commands.to_publish())
        p {
            "This needs a token for " (format.noun()) "s. "
            @if frame.visitor.is_some() { a href={ "/me?format=" (format.as_str()) "#create" } { "Create one" } }
            @else { "Sign in to create one." }
        }
    };
    html! {
        @if is_folded { details.setup { summary { "Set up your client, and publish" } (steps) } }
        @else { (steps) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::owners;

    impl PackageHead {
        /// An image that everyone can read.
        pub(crate) fn example() -> PackageHead {
            PackageHead {
                id: PackageId::parse("image:platform/api").expect("an ID"),
                version: None,
                readers: None,
                manages: false,
                versions: 12,
                dependencies: 4,
            }
        }
    }

    #[test]
    fn only_owners_see_settings() {
        for manages in [false, true] {
            let head = PackageHead {
                manages,
                ..PackageHead::example()
            };
            let text = head.render(PackageTab::Tags).into_string();
            assert_eq!(text.contains("?tab=settings\">Settings</a>"), manages);
        }
    }

    #[test]
    fn tabs_keep_the_chosen_version() {
        let tabs = |id: &str| {
            let head = PackageHead {
                id: PackageId::parse(id).expect("an ID"),
                version: Some("1.0+a".to_owned()),
                ..PackageHead::example()
            };
            let text = head.render(PackageTab::Tags).into_string();
            let links = text.split("<a href=\"").skip(1);
            let links = links.filter_map(|link| link.split('"').next());
            links.map(str::to_owned).collect::<Vec<_>>().join(" ")
        };
        let python = tabs("pypi:kit");
        assert!(
            python.starts_with("/packages/pypi:kit?version=1.0%2Ba /packages/pypi:kit?tab=versions&amp;version=1.0%2Ba /packages/pypi:kit?tab=dependencies&amp;version=1.0%2Ba /packages/pypi:kit?tab=dependents "),
            "{python}"
        );
        let java = tabs("maven:com.acme:kit");
        assert!(
            java.starts_with("/packages/maven:com.acme:kit?version=1.0%2Ba /packages/maven:com.acme:kit?tab=dependencies&amp;"),
            "{java}"
        );
        assert_eq!(
            tabs("image:api"),
            "/packages/image:api?tag=1.0%2Ba /packages/image:api?tab=contents&amp;tag=1.0%2Ba /packages/image:api?tab=history"
        );
    }

    #[test]
    fn tabs_keep_the_slashes_of_a_name() {
        let head = PackageHead {
            readers: Some(owners(&["alice"])),
            ..PackageHead::example()
        };
        let text = head.render(PackageTab::Tags).into_string();
        for part in [
            "<h1>platform/api</h1>",
            r#"<a href="/packages/image:platform/api" aria-current="page">Tags</a>"#,
            r#"<a href="/packages/image:platform/api?tab=history">History</a>"#,
            r#"these readers can see this image: <a href="/users/alice">alice</a>."#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }
}
