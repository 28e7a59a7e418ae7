//! What only the overview of a crate has: its programs, features and keywords, and its entry in the version log.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{VersionFacts, format_size};
use maud::{Html, html};

use super::LoggedVersion;
use crate::addresses::encode_value;
use crate::html_size::HtmlSize;
use crate::package::fact;
use crate::package_list::{beginning, cut};
use crate::setup::Install;
use crate::{Frame, PackageHead, Setup, VersionUrl};

/// Number of features that are visible before the visitor opens the list.
const FEATURES_FIRST: usize = 10;
/// Maximum size of the list with all features.
const FEATURES_BYTES_MAX: usize = 8_000;
/// Manifests can have any number of keywords, and names of any length.
const KEYWORDS_MAX: usize = 10;
const NAME_BYTES_MAX: usize = 100;

#[derive(Debug)]
pub struct CrateAbout {
    pub facts: VersionFacts,
    pub tarball_bytes: u64,
    pub logged: Option<LoggedVersion>,
    /// False if other crates cannot depend on this one.
    pub has_library: bool,
    /// Names of the programs that `cargo install` builds.
    pub programs: Vec<String>,
    /// True if the visitor can add documentation of this version here, and there is none yet.
    pub lacks_docs: bool,
}

impl CrateAbout {
    pub(crate) fn install(&self, frame: &Frame<'_>, setup: &Setup, head: &PackageHead) -> Html {
        let version = self.facts.version.without_build();
        let install = Install::Crate {
            name: head.id.name(),
            version: &version.to_string(),
            // cargo prefers the newest version, and never installs a prerelease that is not named.
            exact: !head.is_newest() || !version.pre.is_empty(),
            library: self.has_library,
            programs: &self.programs,
        };
        setup.install(frame, &install)
    }

    pub(crate) fn essentials(&self, head: &PackageHead) -> Html {
        let facts = &self.facts;
        let rust = facts.rust_version.as_ref().map(|it| format!("Rust {it}"));
        html! {
            @if let (None, Some(path)) = (&facts.license, &facts.license_file) {
                div {
                    dt { "License" }
                    dd { @if let Some(address) = self.code(head, path) { a href=(address) { (path) } } @else { (path) } }
                }
            }
            (fact("Needs", rust.as_deref()))
        }
    }

    pub(crate) fn facts(&self, frame: &Frame<'_>, head: &PackageHead) -> Html {
        let facts = &self.facts;
        let keywords = facts.keywords.iter().take(KEYWORDS_MAX);
        let keywords = keywords.filter(|keyword| keyword.len() <= NAME_BYTES_MAX);
        html! {
            (fact("Size", Some(&format_size(self.tarball_bytes))))
            (fact("Categories", Some(&facts.categories.join(", "))))
            @if !facts.keywords.is_empty() {
                div.wide {
                    dt { "Keywords" }
                    dd { ul.tags { @for keyword in keywords { li { (keyword_link(keyword)) } } } }
                }
            }
            (self.features(head))
            @if self.lacks_docs && self.has_library {
                div.wide {
                    dt { "Documentation" }
                    dd {
                        a href={ "/crates/" (head.id) "/" (facts.version) "/docs" } { "See why it is missing" }
                        ", or add it with " code { "cratekeeper docs publish " (head.id) "@" (facts.version) }
                    }
                }
            }
            @if let Some(logged) = &self.logged { (logged.render(frame)) }
        }
    }

    fn features(&self, head: &PackageHead) -> Html {
        let features = &self.facts.features;
        let defaults = enabled_by_default(features);
        let names = features.keys().filter(|name| *name != "default");
        let mut names: Vec<&String> = names.collect();
        names.sort_by_cached_key(|name| (!defaults.contains(name.as_str()), in_order(name)));
        html! {
            @if !names.is_empty() {
                div.wide {
                    dt { "Features" }
                    dd {
                        ul.tags {
                            @for name in names.iter().take(FEATURES_FIRST) {
                                li { span { (cut(name, NAME_BYTES_MAX)) @if defaults.contains(name.as_str()) { " " small { "default" } } } }
                            }
                        }
                        (self.all_features(head, &names))
                    }
                }
            }
        }
    }

    /// Lists what each feature enables. The list is closed at first, because some crates have hundreds of features.
    fn all_features(&self, head: &PackageHead, names: &[&String]) -> Html {
        let title = match names.len() {
            0..=FEATURES_FIRST => "What they enable".to_owned(),
            all => format!("All {all}, and what they enable"),
        };
        let enable_nothing = names.iter().all(|name| self.facts.features[*name].is_empty());
        if enable_nothing && names.len() <= FEATURES_FIRST {
            return Html::default();
        }
        let mut bytes = 0;
        let items = names.iter().map(|name| self.feature(name));
        let fitting = items.take_while(|item| {
            bytes += item.bytes();
            bytes <= FEATURES_BYTES_MAX
        });
        let items: Vec<Html> = fitting.collect();
        let hidden = names.len() - items.len();
        html! {
            details {
                summary { (title) }
                ul.features { @for item in &items { (item) } }
                @if let (1.., Some(manifest)) = (hidden, self.code(head, "Cargo.toml")) { a href=(manifest) { (hidden) " more in Cargo.toml" } }
            }
        }
    }

    fn feature(&self, name: &str) -> Html {
        let enables = match self.facts.features[name].as_slice() {
            [] => "nothing else".to_owned(),
            others => beginning(&others.join(", ")),
        };
        html! { li { strong { (cut(name, NAME_BYTES_MAX)) } " " span.muted { (enables) } } }
    }

    /// Returns the address of a file in the package, or `None` if the version was removed.
    fn code(&self, head: &PackageHead, path: &str) -> Option<String> {
        let url = VersionUrl::new(&self.facts.name, &self.facts.version);
        head.is_available().then(|| url.code(path))
    }
}

/// Links to the crates with this keyword.
fn keyword_link(keyword: &str) -> Html {
    html! { a href={ "/search?q=keyword:" (encode_value(keyword)) } { (keyword) } }
}

/// Returns a text that sorts `feature-2` before `feature-10`.
fn in_order(name: &str) -> String {
    let letters: Vec<char> = name.chars().collect();
    let parts = letters.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let parts = parts.map(|part| match part.first() {
        Some('0'..='9') => format!("{:0>20}", String::from_iter(part)),
        _ => String::from_iter(part),
    });
    parts.collect()
}

/// Returns the features that are on unless a user turns them off, including those that other features enable.
fn enabled_by_default(features: &BTreeMap<String, Vec<String>>) -> BTreeSet<&str> {
    let mut enabled = BTreeSet::new();
    let mut open = vec!["default"];
    while let Some(name) = open.pop() {
        // Other entries, such as `serde/std`, are not features of this crate.
        let Some((name, enables)) = features.get_key_value(name) else {
            continue;
        };
        if enabled.insert(name.as_str()) {
            open.extend(enables.iter().map(String::as_str));
        }
    }
    enabled
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Mark;

    use super::*;
    use crate::samples::facts;
    use crate::{FormatDetails, OverviewPage};

    fn anvils(version: &str) -> VersionFacts {
        let feature = |name: &str, enables: &[&str]| {
            let enables: Vec<String> = enables.iter().map(|it| (*it).to_owned()).collect();
            (name.to_owned(), enables)
        };
        VersionFacts {
            features: BTreeMap::from([
                feature("default", &["std"]),
                feature("std", &["alloc", "serde/std"]),
                feature("alloc", &[]),
                feature("fire", &["std"]),
            ]),
            license_file: Some("LICENSE.txt".to_owned()),
            license: None,
            rust_version: Some("1.85".to_owned()),
            keywords: vec!["c++ & iron".to_owned()],
            categories: vec!["physics".to_owned(), "games".to_owned()],
            ..facts("anvils", version)
        }
    }

    fn render(version: &str, mark: Mark, has_library: bool) -> String {
        render_facts(anvils(version), mark, has_library)
    }

    fn render_facts(facts: VersionFacts, mark: Mark, has_library: bool) -> String {
        let mut head = PackageHead::example("anvils").showing(&facts.version.to_string(), mark, "");
        head.description = facts.description.clone().unwrap_or_default();
        let about = CrateAbout {
            facts,
            tarball_bytes: 12_345,
            logged: None,
            has_library,
            programs: vec!["forge".to_owned()],
            lacks_docs: true,
        };
        OverviewPage::example(head, FormatDetails::Crate(Box::new(about))).render(&Frame::EXAMPLE)
    }

    #[test]
    fn only_commands_for_older_versions_name_the_version() {
        let newest = render("1.2.0", Mark::Usable, true);
        assert!(newest.contains("cargo add --registry acme-crates anvils<"));
        assert!(newest.contains("<code>cratekeeper docs publish anvils@1.2.0</code>"));
        assert!(newest.contains(r#"/crates/anvils/1.2.0/docs">See why it is missing"#));
        let older = render("1.0.0+linux", Mark::Usable, true);
        assert!(older.contains("cargo add --registry acme-crates anvils@=1.0.0<"));
    }

    #[test]
    fn a_program_is_installed_and_needs_no_documentation() {
        let program = render("1.2.0", Mark::Usable, false);
        assert!(!program.contains("cargo add") && program.contains("cargo install"));
        assert!(!program.contains("cratekeeper docs publish"), "{program}");
    }

    #[test]
    fn a_huge_manifest_leaves_the_page_small() {
        let words: Vec<String> = (0..300).map(|number| format!("{number:a>300}")).collect();
        let features = words.iter().map(|name| (name.clone(), words[..9].to_vec()));
        let facts = VersionFacts {
            features: features.collect(),
            description: Some(words.concat()),
            categories: words.clone(),
            keywords: words,
            ..anvils("1.2.0")
        };
        let text = render_facts(facts, Mark::Usable, true);
        assert!(text.len() < 22_000, "{} bytes", text.len());
        assert!(text.contains(" more in Cargo.toml</a>"), "{text}");
    }

    #[test]
    fn features_with_numbers_are_in_order() {
        let mut names = ["v2-10", "alloc", "v10", "v2-9", "v"];
        names.sort_by_key(|name| in_order(name));
        assert_eq!(names, ["alloc", "v", "v2-9", "v2-10", "v10"]);
    }

    #[test]
    fn facts_mark_default_features_and_link_to_the_license() {
        let text = render("1.2.0", Mark::Usable, true);
        let license = r#"<a href="/crates/anvils/1.2.0/code/LICENSE.txt">LICENSE.txt</a>"#;
        for part in [
            license,
            "<dd>Rust 1.85</dd>",
            "<dd>physics, games</dd>",
            "<span>alloc <small>default</small></span>",
            "<span>fire</span>",
            r#"<strong>std</strong> <span class="muted">alloc, serde/std</span>"#,
            r#"<a href="/search?q=keyword:c%2B%2B%20%26%20iron">c++ &amp; iron</a>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!render("1.2.0", Mark::Removed, true).contains(license));
    }
}
