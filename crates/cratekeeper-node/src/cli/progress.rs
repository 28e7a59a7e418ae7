//! Shows the progress of backups and restores.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use cratekeeper_backup::CopyProgress;
use indicatif::{ProgressBar, ProgressStyle};
use tokio_util::task::AbortOnDropHandle;

use super::print;

const BAR_REFRESH: Duration = Duration::from_millis(100);
/// How often the progress is printed without a terminal.
const LOGGED_EVERY: Duration = Duration::from_secs(10);

/// A progress bar, shown only on a terminal. It disappears when it is dropped.
pub(super) struct Progress {
    pub(super) at: Arc<AtomicU64>,
    bar: ProgressBar,
    tasks: Vec<AbortOnDropHandle<()>>,
    /// Prints a line in place of the bar.
    log: Option<Box<dyn Fn() + Send + Sync>>,
}

impl Progress {
    /// Shows the progress from event `from` to event `to`.
    pub(super) fn show(what: &'static str, from: u64, to: u64) -> anyhow::Result<Progress> {
        let template = "{prefix} {bar:20} {pos} of {len} events, {msg}{eta} left";
        let bar = ProgressBar::new(to).with_style(ProgressStyle::with_template(template)?);
        bar.set_prefix(what);
        bar.set_position(from);
        bar.reset_eta();

        let at = Arc::new(AtomicU64::new(from));
        let (moving, position) = (bar.clone(), at.clone());
        let refresh = move || moving.set_position(position.load(Ordering::Relaxed));
        Ok(Progress { at, bar, tasks: vec![repeat(BAR_REFRESH, refresh)], log: None })
    }

    /// Also shows files and bytes. If `is_logged`, prints lines where there is no terminal.
    pub(super) fn add_files(&mut self, copied: Arc<CopyProgress>, is_logged: bool) {
        let (bar, at) = (self.bar.clone(), self.at.clone());
        if !bar.is_hidden() {
            self.tasks.push(repeat(BAR_REFRESH, move || bar.set_message(format!("{copied}, "))));
        } else if is_logged {
            let log = move || {
                let (event, last) = (at.load(Ordering::Relaxed), bar.length().unwrap_or(0));
                print::note(format!("{}: {copied}, at event {event} of {last}", bar.prefix()));
            };
            self.tasks.push(repeat(LOGGED_EVERY, log.clone()));
            self.log = Some(Box::new(log));
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
        if let Some(log) = &self.log {
            log();
        }
    }
}

fn repeat(every: Duration, action: impl Fn() + Send + 'static) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(tokio::spawn(async move {
        loop {
            action();
            tokio::time::sleep(every).await;
        }
    }))
}
