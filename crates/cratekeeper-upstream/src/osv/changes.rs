//! Finds the reports that a list lacks, and fetches only those. All lines of `modified_id.csv` are compared, because a report can appear long after
//! the time that it has.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek};
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{AdvisoryTimes, AdvisoryUpdate, ChangedReport, PublicAdvisories};
use futures::{StreamExt, stream};
use tokio::time::sleep;

use super::host::Host;
use super::{OsvReading, OsvStamp, unusable};
use crate::fault::Fault;

const CHANGES: &str = "modified_id.csv";
const LINE_BYTES_MAX: u64 = 256;
/// For more reports, the archive is faster.
const REPORTS_MAX: usize = 1_000;
const CONCURRENT_REQUESTS: usize = 8;
/// After this time, the reports that have arrived must take effect.
const REPORTS_TIMEOUT: Duration = Duration::from_secs(3 * 60);

/// Selects the reports to fetch.
type Filter = fn(&AdvisoryTimes, &ChangedReport) -> bool;

pub(super) async fn read(
    host: &Host,
    known: PublicAdvisories,
    is_wanted: Filter,
    seen: &OsvStamp,
    spool_dir: &Path,
) -> Result<Option<OsvReading>, Fault> {
    let Some((file, stamp)) = host.download(CHANGES, seen, spool_dir).await? else {
        return Ok(None);
    };
    let compared = known.clone();
    let lacking = spawn_blocking(move || lacking(file, &compared, is_wanted)).await??;
    let mut left = lacking.len();
    let requests = stream::iter(lacking).take(REPORTS_MAX).map(|changed| async move {
        let report = host.report(&changed.id).await;
        (changed, report)
    });
    let concurrent = requests.buffer_unordered(CONCURRENT_REQUESTS);
    let mut answers = pin!(concurrent.take_until(sleep(REPORTS_TIMEOUT)));
    let mut update = AdvisoryUpdate::new(host.ecosystem, known);
    // A report that fails must not delay the others.
    while let Some((changed, report)) = answers.next().await {
        match report {
            Ok(json) => left -= usize::from(update.add_changed(&changed, &json).map_err(unusable)?),
            Err(fault) => tracing::debug!(id = changed.id, %fault, "cannot fetch an OSV report"),
        }
    }
    let is_complete = left == 0;
    Ok(Some(OsvReading {
        updated: spawn_blocking(move || update.finish().map_err(unusable)).await??,
        stamp: if is_complete { stamp } else { OsvStamp::default() },
        is_complete,
    }))
}

/// Returns the newest reports that the list lacks: at most one more than are fetched.
fn lacking(
    mut file: File,
    known: &PublicAdvisories,
    is_wanted: Filter,
) -> Result<Vec<ChangedReport>, Fault> {
    file.rewind().map_err(unusable)?;
    let times = known.times();
    let (mut lines, mut line) = (BufReader::new(file), Vec::new());
    let (mut found, mut has_reports) = (Vec::new(), false);
    while found.len() <= REPORTS_MAX {
        line.clear();
        let read = (&mut lines).take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
        if read.map_err(unusable)? == 0 {
            break;
        }
        let changed = ChangedReport::parse(&String::from_utf8_lossy(&line));
        has_reports |= changed.is_some();
        found.extend(changed.filter(|report| is_wanted(&times, report)));
    }
    if !has_reports {
        return Err(unusable(format!(
            "{CHANGES} names no report: expected lines like `2026-08-15T00:05:00Z,MAL-2026-1`"
        )));
    }
    Ok(found)
}
