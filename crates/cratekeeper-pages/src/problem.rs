//! The page for everything that went wrong.

use maud::{Html, html};

use crate::package_list::package_rows;
use crate::words::sentence;
use crate::{Frame, ListedPackage};

#[derive(Debug)]
pub struct ProblemPage<'a> {
    /// Status and its meaning, such as `404 Not Found`.
    pub status: &'a str,
    /// What failed, and what to do.
    pub message: &'a str,
    /// What the visitor may have looked for. `None` if it is not about something that is missing.
    pub searched: Option<&'a str>,
    /// Packages with a similar name.
    pub similar: &'a [ListedPackage],
}

impl ProblemPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            section.narrow.problem {
                h1 { (self.status) }
                p.lead { (sentence(self.message)) }
                @if !self.similar.is_empty() {
                    div.card {
                        h2 { "Did you mean one of these?" }
                        (package_rows(self.similar, frame.now_ms))
                    }
                }
                @if let Some(searched) = self.searched { (search(searched)) }
                p { a href="/" { "Go to the start page" } }
            }
        };
        frame.document(self.status, &content)
    }
}

fn search(searched: &str) -> Html {
    html! {
        form.line action="/search" {
            label {
                "Search all packages" br;
                input type="search" name="q" value=(searched) autocomplete="off" spellcheck="false";
            }
            button { "Search" }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_package_leads_to_similar_ones_and_to_a_search() {
        let page = ProblemPage {
            status: "404 Not Found",
            message: "there is no crate `an<vlis`",
            searched: Some("anvlis"),
            similar: &[ListedPackage::example("anvils", &[])],
        };
        let html = page.render(&Frame::EXAMPLE);
        for part in [
            "There is no crate <code>an&lt;vlis</code>.",
            r#"href="/crates/anvils""#,
            r#"name="q" value="anvlis""#,
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
    }
}
