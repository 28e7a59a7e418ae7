//! The mark that lists show next to a mirrored crate or a public package.

use maud::{Output, ToHtml, html};

/// What is known against a package. The greatest is the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Usability {
    Usable,
    /// A rule denies some versions. A waiting period does not count.
    SomeRefused,
    /// Rules leave no version.
    Refused,
    /// Other versions can be used.
    SomeMalware,
    Malware,
}

impl ToHtml for Usability {
    fn append_html_to(&self, output: &mut Output) {
        output.push(html! {
            @match self {
                Usability::Usable => {}
                Usability::SomeRefused => { span.badge.warn { "some versions blocked" } }
                Usability::Refused => { span.badge.bad { "blocked" } }
                Usability::SomeMalware => { span.badge.bad { "malware in some versions" } }
                Usability::Malware => { span.badge.bad.malware { "malware" } }
            }
        });
    }
}
