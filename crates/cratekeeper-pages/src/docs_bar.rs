//! The bar above each page of documentation. rustdoc has written the rest of the page, so the bar uses its colors, and needs no script.

use cratekeeper_domain::{CrateName, Version};
use maud::{Html, html};

const STYLE: &str = include_str!("docs_bar.css");

#[derive(Debug)]
pub struct DocsBar<'a> {
    /// Public URL of the registry. Documentation can have a host of its own.
    pub registry: &'a str,
    pub krate: &'a CrateName,
    /// Version that the page documents.
    pub version: &'a Version,
    pub yanked: bool,
    /// Versions with documentation, each with the address of the same page.
    pub versions: Vec<(Version, String)>,
    /// The newest one of them, unless the page is about it.
    pub newest: Option<(Version, String)>,
}

impl DocsBar<'_> {
    pub fn render(&self) -> String {
        let (registry, krate, version) = (self.registry, self.krate, self.version);
        let (_scheme, host) = registry.split_once("://").unwrap_or(("", registry));
        let bar = html! {
            nav #registry-bar aria-label="Registry" {
                style { (Html::from_already_escaped_const(STYLE)) }
                a.home href=(registry) { (host) }
                a.name href={ (registry) "/crates/" (krate) "/" (version) } { (krate) }
                button type="button" popovertarget="registry-versions" aria-label={ "Version " (version) } { (version) }
                div #registry-versions popover {
                    @for (other, address) in &self.versions {
                        a href=(address) aria-current=[(other == version).then_some("true")] { (other) }
                    }
                    a href={ (registry) "/crates/" (krate) "/versions" } { "All versions" }
                }
                @if self.yanked { span { "yanked" } }
                @if let Some((newest, address)) = &self.newest { a href=(address) { "Current version: " (newest) } }
            }
        };
        bar.into_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_leads_to_the_crate_and_to_other_versions() {
        let version = |text: &str| Version::parse(text).expect("a version");
        let address = |text: &str| (version(text), format!("/docs/anvils/{text}/anvils/all.html"));
        let bar = DocsBar {
            registry: "https://crates.example.com",
            krate: &CrateName::parse("anvils").expect("a name"),
            version: &version("1.0.0"),
            yanked: true,
            versions: vec![address("1.1.0"), address("1.0.0")],
            newest: Some(address("1.1.0")),
        };
        let html = bar.render();
        for part in [
            r#"href="https://crates.example.com">crates.example.com</a>"#,
            r#"href="https://crates.example.com/crates/anvils/1.0.0">anvils</a>"#,
            r#"<a href="/docs/anvils/1.1.0/anvils/all.html">1.1.0</a>"#,
            r#"<a href="/docs/anvils/1.0.0/anvils/all.html" aria-current="true">1.0.0</a>"#,
            r#"<a href="/docs/anvils/1.1.0/anvils/all.html">Current version: 1.1.0</a>"#,
            "<span>yanked</span>",
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
    }
}
