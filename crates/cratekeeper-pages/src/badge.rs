//! `/crates/{name}/badge.svg`: a small picture for readmes, with the current version of a package.

use cratekeeper_domain::{Format, PackageId};
use maud::{Html, html};

use crate::Frame;
use crate::setup::copyable;

/// Space on both sides of a text, in pixels.
const MARGIN: u32 = 6;
/// Widths of letters in Verdana, the font of most badges, at 11 pixels and in hundredths of a pixel. Browsers with another font adapt it.
const WIDTHS: [(&str, u32); 16] = [
    ("ijl", 330),
    ("f .", 395),
    ("t", 433),
    ("rI", 468),
    ("-/:J", 499),
    ("csz", 575),
    ("LFkvxy", 645),
    ("aeoPTY", 665),
    ("bdghnpqu0123456789_E", 695),
    ("ABCKRSVXZ", 755),
    ("DHUN", 825),
    ("GOQ", 860),
    ("w+~", 900),
    ("M", 927),
    ("mW", 1080),
    ("@", 1100),
];
/// Width of all other letters.
const WIDE: u32 = 1100;

#[derive(Debug)]
pub struct Badge<'a> {
    /// Name of the registry.
    pub registry: &'a str,
    /// Name of the package in its format.
    pub name: &'a str,
    /// `None` if no version can be used.
    pub version: Option<&'a str>,
}

impl Badge<'_> {
    /// Returns an SVG file.
    pub fn render(&self) -> String {
        let version = self.version.unwrap_or("no version");
        let package = format!("{} {version}", self.name);
        let (left, right) = (width(self.registry), width(&package));
        let middle = left + 2 * MARGIN;
        let all = middle + right + 2 * MARGIN;
        let label = format!("M4 0H{middle}V20H4A4 4 0 0 1 0 16V4A4 4 0 0 1 4 0");
        let text = |text: &str, x: u32, width: u32| {
            html! { text x=(x) y="14" textLength=(width) { (text) } }
        };
        let svg = html! {
            svg xmlns="http://www.w3.org/2000/svg" width=(all) height="20" role="img" {
                title { (package) " in " (self.registry) }
                rect width=(all) height="20" rx="4" fill="#9c4118" {}
                path d=(label) fill="#3b4250" {}
                g fill="#fff" font-family="Verdana,Geneva,DejaVu Sans,sans-serif" font-size="11" {
                    (text(self.registry, MARGIN, left))
                    (text(&package, middle + MARGIN, right))
                }
            }
        };
        svg.into_string()
    }
}

/// Returns the width of a text in pixels.
fn width(text: &str) -> u32 {
    let of_letter = |letter: char| {
        let known = WIDTHS.iter().find(|(letters, _)| letters.contains(letter));
        known.map_or(WIDE, |(_, width)| *width)
    };
    text.chars().map(of_letter).sum::<u32>().div_ceil(100)
}

/// Returns what people add to a readme in Markdown: the badge, with a link to the page of the package.
fn badge_in_markdown(frame: &Frame<'_>, id: &PackageId) -> String {
    let (page, badge) = match id.format() {
        Format::Crate => (format!("/crates/{id}"), "/badge.svg"),
        _ => (format!("/packages/{id}"), "?tab=badge"),
    };
    let (url, name, registry) = (frame.public_url, id.name(), frame.registry);
    format!("[![{name} in {registry}]({url}{page}{badge})]({url}{page})")
}

/// Lets owners copy the badge. `is_public` is false if reading the package needs a sign-in.
pub(crate) fn badge_to_copy(frame: &Frame<'_>, id: &PackageId, is_public: bool) -> Html {
    html! {
        p { "Copy this into a readme. The badge always shows the current version." }
        (copyable("Markdown", &badge_in_markdown(frame, id)))
        @if !is_public { p.muted { "Reading needs a sign-in here, so readmes on other hosts cannot show the badge." } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_badge_names_the_registry_the_package_and_its_version() {
        let badge = |version| {
            let badge = Badge { registry: "acme<crates", name: "anvils", version };
            badge.render()
        };
        let svg = badge(Some("1.2.0"));
        for part in [
            r#"role="img"><title>anvils 1.2.0 in acme&lt;crates</title>"#,
            ">anvils 1.2.0</text>",
            ">acme&lt;crates</text>",
        ] {
            assert!(svg.contains(part), "{part} in {svg}");
        }
        assert!(svg.len() < 700, "{} bytes", svg.len());
        assert!(badge(None).contains("anvils no version"));
    }

    #[test]
    fn texts_have_the_width_of_their_letters() {
        assert_eq!(["", "i", "1.2.0", "crates.io"].map(width), [0, 4, 29, 48]);
        assert_eq!(width("é"), 11);
    }

    #[test]
    fn the_markdown_leads_to_the_page_of_the_package() {
        let markdown = |id| {
            let id = PackageId::parse(id).expect("an ID");
            badge_in_markdown(&Frame::EXAMPLE, &id)
        };
        assert_eq!(
            markdown("anvils"),
            "[![anvils in acme-crates](https://crates.example.com/crates/anvils/badge.svg)](https://crates.example.com/crates/anvils)"
        );
        assert!(markdown("npm:@acme/ui").contains("/packages/npm:@acme/ui?tab=badge)](https://"));
    }
}
