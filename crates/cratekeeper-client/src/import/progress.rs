//! Shows how far a step of an import is: as a bar on a terminal, and otherwise with a line each minute, for logs.

use std::io::IsTerminal;
use std::time::Duration;

use cratekeeper_domain::words::grouped;
use futures::{StreamExt, TryStreamExt, stream};
use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressStyle, WeakProgressBar};
use tokio::time::sleep;

use super::REQUESTS_MAX;
use crate::print::note;

const LINE_INTERVAL: Duration = Duration::from_secs(60);

/// Begins a step, such as `reading crates`. The length can grow.
pub(super) fn bar(step: &'static str, length: usize) -> anyhow::Result<ProgressBar> {
    let length = length as u64;
    if std::io::stderr().is_terminal() {
        let template = format!("{step} {{bar:40}} {{human_pos}} of {{human_len}}, {{eta}} left");
        let style = ProgressStyle::with_template(&template)?;
        return Ok(ProgressBar::new(length).with_style(style));
    }
    let bar = ProgressBar::with_draw_target(Some(length), ProgressDrawTarget::hidden());
    tokio::spawn(print_lines(step, bar.downgrade()));
    Ok(bar)
}

/// Runs a step for each item, several at the same time. The results have the order of the items.
pub(super) async fn each<I, R>(
    step: &'static str,
    items: Vec<I>,
    run: impl AsyncFn(I) -> anyhow::Result<R>,
) -> anyhow::Result<Vec<R>> {
    let (progress, run) = (&bar(step, items.len())?, &run);
    let runs = stream::iter(items.into_iter().enumerate()).map(|(place, item)| async move {
        let result = Box::pin(run(item)).await;
        progress.inc(1);
        result.map(|found| (place, found))
    });
    // A large file must not hold up the others.
    let finished: anyhow::Result<Vec<_>> = runs.buffer_unordered(REQUESTS_MAX).try_collect().await;
    progress.finish_and_clear();
    let mut results = finished?;
    results.sort_by_key(|(place, _)| *place);
    Ok(results.into_iter().map(|(_, found)| found).collect())
}

/// Ends together with the step.
async fn print_lines(step: &str, bar: WeakProgressBar) {
    loop {
        sleep(LINE_INTERVAL).await;
        match bar.upgrade() {
            Some(bar) if !bar.is_finished() => note(line(step, &bar)),
            _ => return,
        }
    }
}

fn line(step: &str, bar: &ProgressBar) -> String {
    let (done, all) = (bar.position(), bar.length().unwrap_or_default());
    let eta = bar.eta();
    let left = if eta.is_zero() { String::new() } else { format!(", {} left", HumanDuration(eta)) };
    format!("{step}: {} of {}{left}", grouped(done), grouped(all))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_shows_how_far_an_import_is() {
        let bar = ProgressBar::with_draw_target(Some(20_000), ProgressDrawTarget::hidden());
        assert_eq!(line("importing versions", &bar), "importing versions: 0 of 20,000");
        bar.set_position(1_204);
        let line = line("importing versions", &bar);
        assert!(line.starts_with("importing versions: 1,204 of 20,000"), "{line}");
    }
}
