//! The options that say what stays.

use clap::{ArgGroup, Args};
use time::Duration;

use crate::client::Call;
use crate::expiry::duration;

/// The registry keeps records of 90 days. The first one may begin in the middle of a day, and the last one is not over.
const UNPULLED_DAYS_MAX: i64 = 88;

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("rule").args(["keep", "unpulled"]).required(true).multiple(true))]
pub(super) struct Rule {
    /// Of images, remove only these tags, such as `git-*`; may be repeated. Default: all tags.
    #[arg(long, value_name = "TAG", value_delimiter = ',')]
    pub(super) tags: Vec<String>,
    /// Keep this many images or prereleases of each package: those that were tagged or published last, and the images that were pulled last.
    #[arg(long, value_name = "NUMBER")]
    pub(super) keep: Option<usize>,
    /// Keep what was published or downloaded within this time, such as `30d`. At most 88 days, because downloads are recorded for 90 days.
    #[arg(long, value_name = "TIME", value_parser = days)]
    pub(super) unpulled: Option<i64>,
    /// Of images, also remove manifests without a tag, such as earlier versions of `latest`, and what an interrupted run has left. Needs `--unpulled`.
    #[arg(long, requires = "unpulled")]
    pub(super) untagged: bool,
    /// Also remove what retention rules spare: the highest version, `latest`, dependencies, and images that were pulled last, restored or untagged.
    #[arg(long)]
    force: bool,
}

impl Rule {
    pub(super) fn add_to<'a>(&self, call: Call<'a>) -> Call<'a> {
        let with_tags = self.tags.iter().fold(call, |call, tag| call.query("tag", tag));
        with_tags
            .query("untagged", self.untagged)
            .query("force", self.force)
            .query_if_some("keep", self.keep)
            .query_if_some("unused_days", self.unpulled)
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
