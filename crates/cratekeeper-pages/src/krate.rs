//! What only the pages about a crate have, and tables.

mod about;
mod downloads;
mod logged;
mod problems;
#[cfg(test)]
pub(crate) mod samples;

pub use about::CrateAbout;
use cratekeeper_domain::{Job, Login};
pub use downloads::{CrateDownloadsPage, DownloadedVersion, KnownAccounts};
pub use logged::LoggedVersion;
use maud::{Html, html};
pub(crate) use problems::{advisory, explanation, in_words, marks, problems_notice, version_marks};

use crate::addresses::account;
use crate::pipelines::run;

/// Names who has published a version: `alice`, or `gitlab.acme.anvils, job 4711, commit 1a2b3c`.
pub(crate) fn publisher(login: &Login, job: Option<&Job>) -> Html {
    html! {
        (account(login.as_str()))
        @if let Some(run) = job.and_then(run) { ", " (run) }
    }
}

/// A table that scrolls sideways on a narrow screen. `label` is its name for screen readers.
pub(crate) fn table(label: &str, columns: &[&str], rows: &Html) -> Html {
    html! {
        div.scroll tabindex="0" role="region" aria-label=(label) {
            table {
                thead { tr { @for column in columns { th scope="col" { (column) } } } }
                tbody { (rows) }
            }
        }
    }
}
