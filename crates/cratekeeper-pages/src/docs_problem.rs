//! The page for errors below `/docs/`. The browser isolates it like documentation, so it has no forms, and is the same for all visitors.

use maud::{DOCTYPE, html};

use crate::assets;
use crate::words::sentence;

#[derive(Debug)]
pub struct DocsProblemPage<'a> {
    /// Status and its meaning, such as `404 Not Found`.
    pub status: &'a str,
    /// What failed, and what to do.
    pub message: &'a str,
    /// Public URL of the registry. Documentation can have a host of its own.
    pub registry: &'a str,
    /// Name of the crate, as in the address.
    pub krate: &'a str,
    /// Path of the page with the log of a failed build.
    pub log: Option<&'a str>,
}

impl DocsProblemPage<'_> {
    pub fn render(&self) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (self.status) }
                    link rel="stylesheet" href=(assets::STYLE.path());
                }
                body {
                    main {
                        section.narrow {
                            h1 { (self.status) }
                            p.lead { (sentence(self.message)) }
                            @if let Some(log) = self.log { p { a href={ (self.registry) (log) } { "Open the build log" } } }
                            p { a href={ (self.registry) "/crates/" (self.krate) } { "Go to the page of the crate" } }
                        }
                    }
                }
            }
        };
        page.into_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_leads_to_the_crate() {
        let page = DocsProblemPage {
            status: "404 Not Found",
            message: "the documentation has no page `<b>`",
            registry: "https://crates.example.com",
            krate: "an%22vils",
            log: None,
        };
        let html = page.render();
        for part in [
            "The documentation has no page <code>&lt;b&gt;</code>.",
            r#"<a href="https://crates.example.com/crates/an%22vils">Go to the page of the crate</a>"#,
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
    }
}
