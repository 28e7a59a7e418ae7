//! Creates, lists and ends dismissals.

use clap::Subcommand;
use cratekeeper_api::policy_file::parse_rules;
use cratekeeper_api::{Dismissal, DismissalList, NewDismissal, Policy};
use cratekeeper_base::now_ms;

use crate::client::Api;
use crate::expiry::Expiry;
use crate::{Output, print};

const PATH: [&str; 2] = ["audit", "dismissals"];

#[derive(Debug, Subcommand)]
pub(super) enum DismissalCommand {
    /// Accept a vulnerability in your packages for some time, so that it fails no audit. Only administrators can dismiss malware and refusals.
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
            print::answer_as(output, &api.get(&PATH).await?, list)?;
            note_exceptions(api).await;
            return Ok(());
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

/// Names the rules that act like dismissals. Prints nothing if the token may not read the policy.
async fn note_exceptions(api: &Api) {
    let policy: Option<Policy> =
        api.get(&["policy"]).query("keeps_denials", true).json().await.ok();
    let rules = policy.and_then(|it| parse_rules(&it).ok()).unwrap_or_default();
    let in_force = rules.iter().filter(|it| it.until_ms.is_none_or(|end| now_ms() < end));
    for rule in in_force.filter(|it| it.can_accept_advisories(&rules)) {
        print::note(format!(
            "the exception `{}` also accepts advisories in direct dependencies; see `cratekeeper policy show`",
            rule.name
        ));
    }
}
