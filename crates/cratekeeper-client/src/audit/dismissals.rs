//! Creates, lists and ends dismissals.

use clap::Subcommand;
use cratekeeper_api::{Dismissal, DismissalList, NewDismissal};

use crate::client::Api;
use crate::expiry::Expiry;
use crate::{Output, print};

const PATH: [&str; 2] = ["audit", "dismissals"];

#[derive(Debug, Subcommand)]
pub(super) enum DismissalCommand {
    /// Accept a vulnerability in your packages for some time, so that it fails no audit. Only administrators can dismiss malware.
    Dismiss {
        /// ID of the advisory, such as `CVE-2026-1234`. `unchecked` accepts everything that was not checked.
        advisory: String,
        /// Your package, or a pattern such as `image:shop/*`.
        packages: String,
        /// Explain why it does not matter. Audits show this.
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// End the dismissal after a time such as `90d`, or on a day such as `2030-12-31`. It can last up to a year.
        #[arg(long = "for", value_name = "TIME")]
        lasts: Expiry,
    },
    /// List the dismissals that have not ended.
    Dismissals,
    /// End your dismissal early. Administrators can end all.
    Undismiss {
        /// ID of the advisory, or `unchecked`.
        advisory: String,
        /// The package or pattern, as `audit dismissals` shows it.
        packages: String,
    },
}

pub(super) async fn run(action: DismissalCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    let (done, answer) = match action {
        DismissalCommand::Dismiss { advisory, packages, reason, lasts } => {
            let until = lasts.rfc3339()?;
            let done = format!("Dismissed {advisory} until {until:.10} in your `{packages}`.");
            let dismissal = NewDismissal { advisory, packages, reason, until };
            (done, api.post(&PATH).body(&dismissal).await?)
        }
        DismissalCommand::Undismiss { advisory, packages } => {
            let done = format!("Ended the dismissal of {advisory} in `{packages}`.");
            (done, api.delete(&PATH).query("advisory", advisory).query("packages", packages).await?)
        }
        DismissalCommand::Dismissals => {
            return print::answer_as(output, &api.get(&PATH).await?, list);
        }
    };
    print::answer(output, &answer, || print::line(done));
    Ok(())
}

fn list(DismissalList { dismissals }: DismissalList) {
    if dismissals.is_empty() {
        print::line("Nothing is dismissed.");
    }
    let row =
        |it: Dismissal| [it.advisory, it.packages, it.until.to_string(), it.author, it.reason];
    let head = ["ADVISORY", "PACKAGES", "UNTIL", "BY", "REASON"];
    print::harmless_table(head, dismissals.into_iter().map(row));
}
