//! The options that say what stays.

use clap::{ArgGroup, Args};
use cratekeeper_api::Downloads;
use cratekeeper_formats::retention::prune::PruneRule;
use time::Duration;

use crate::expiry::duration;

/// The registry keeps records of 90 days. The first one may begin in the middle of a day, and the last one is not over.
const UNPULLED_DAYS_MAX: i64 = 88;

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("rule").args(["keep", "unpulled"]).required(true).multiple(true))]
pub(super) struct Rule {
    /// Of images, remove only these tags, such as `git-*`; may be repeated. Default: all tags.
    #[arg(long, value_name = "TAG", value_delimiter = ',')]
    pub(super) tags: Vec<String>,
    /// Keep this many tags of each image, or prereleases of each package: those that were set or published last.
    #[arg(long, value_name = "NUMBER")]
    pub(super) keep: Option<usize>,
    /// Keep what was published or downloaded within this time, such as `30d`. At most 88 days, because downloads are recorded for 90 days.
    #[arg(long, value_name = "TIME", value_parser = days)]
    pub(super) unpulled: Option<i64>,
    /// Of images, also remove manifests without a tag, such as earlier versions of `latest`, and what an interrupted run has left.
    #[arg(long, requires = "unpulled")]
    pub(super) untagged: bool,
}

impl Rule {
    /// Adds the registry's date, and what it knows about downloads.
    pub(super) fn with(&self, downloads: &Downloads) -> PruneRule<'_> {
        let today = downloads.today.0;
        let days_ago = |days| today.saturating_sub(u32::try_from(days).unwrap_or(u32::MAX));
        PruneRule {
            tags: &self.tags,
            untagged: self.untagged,
            keep: self.keep,
            used_since: self.unpulled.map(days_ago),
            today,
            known_since: downloads.complete_since.map(|day| day.0),
        }
    }
}

fn days(text: &str) -> Result<i64, String> {
    let time = duration(text).ok_or("expected something like `30d`")?;
    let whole = time.whole_days();
    let days = whole + i64::from(time > Duration::days(whole));
    if days > UNPULLED_DAYS_MAX {
        return Err(format!("the maximum is {UNPULLED_DAYS_MAX}d"));
    }
    Ok(days)
}
