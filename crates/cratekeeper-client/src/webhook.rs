//! `cratekeeper webhook …`.

use anyhow::bail;
use clap::Subcommand;
use cratekeeper_api::{ResendEvents, TestedWebhook, WebhookList};

use super::Output;
use super::print::{self, line, note, or_dash, table};
use crate::client::{Api, parse};

#[derive(Debug, Subcommand)]
pub(super) enum WebhookCommand {
    /// Show how far each receiver is, and why it gets no events at the moment.
    List,
    /// Send a test message, and show the answer.
    Test {
        /// Name of the webhook in the configuration of the nodes.
        name: String,
    },
    /// Send waiting events now, or earlier ones again, for example after the receiver has lost data.
    Resend {
        /// Name of the webhook in the configuration of the nodes.
        name: String,
        /// Send all events after this sequence number. A number after the current position skips events. Default: the events that are waiting.
        #[arg(long, value_name = "SEQUENCE")]
        after: Option<u64>,
    },
}

pub(super) async fn run(command: WebhookCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        WebhookCommand::List => {
            let webhooks = api.get(&["webhooks"]).await?;
            print::answer_as(output, &webhooks, list)?;
        }
        WebhookCommand::Test { name } => {
            let answer = api.post(&["webhooks", &name, "test"]).await?;
            let tested: TestedWebhook = parse(&answer)?;
            print::answer(output, &answer, || {
                if tested.accepted {
                    line(&tested.answer);
                }
            });
            if !tested.accepted {
                bail!("{}", tested.answer);
            }
        }
        WebhookCommand::Resend { name, after } => {
            let answer =
                api.post(&["webhooks", &name, "resend"]).body(&ResendEvents { after }).await?;
            print::answer(output, &answer, || {
                let events = match after {
                    Some(after) => format!("all events after {after}"),
                    None => "its waiting events now".to_owned(),
                };
                line(format!("{name} gets {events}"));
            });
        }
    }
    Ok(())
}

fn list(list: WebhookList) {
    let skipped = list.webhooks.iter().filter_map(|webhook| {
        let skipped = webhook.skipped.as_ref()?;
        Some(format!(
            "Events that {name} never got: {}, because {}. To send them and all later ones: cratekeeper webhook resend {name} --after {}",
            skipped.events,
            skipped.reason,
            skipped.after,
            name = webhook.name,
        ))
    });
    let skipped: Vec<String> = skipped.collect();
    let rows = list.webhooks.into_iter().map(|webhook| {
        [
            webhook.name,
            webhook.format,
            or_dash(webhook.sequence),
            webhook.waiting.to_string(),
            or_dash(webhook.failing_since),
            or_dash(webhook.problem),
        ]
    });
    let head = ["NAME", "FORMAT", "SEQUENCE", "WAITING", "FAILING SINCE", "PROBLEM"];
    table(head, rows);
    skipped.iter().for_each(note);
}
