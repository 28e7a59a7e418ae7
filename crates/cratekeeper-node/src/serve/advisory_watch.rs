//! Records which new advisories of OSV affect versions in use, so that webhooks report them. The leader does that. It compares all advisories with
//! the history each time, so the next leader misses none, and repeats none.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{now_ms, with_causes};
use cratekeeper_cluster::{Cluster, LeaderTask, LeaderTurn, ReadError};
use cratekeeper_domain::limits::PUBLIC_REPORTS_PER_COMMAND_MAX;
use cratekeeper_domain::{Actor, AuditCommand, Command, FindingsReport, PublicCommand};
use cratekeeper_mirror::refused_by_osv;
use cratekeeper_services::app::{App, UNLIMITED};
use futures::future::BoxFuture;

/// Time until the next comparison if the advisories stay the same. The use of a version can be recorded after its advisory has arrived.
const INTERVAL: Duration = Duration::from_secs(5 * 60);
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct AdvisoryWatch(pub(super) Arc<App>);

impl LeaderTask for AdvisoryWatch {
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        let mirrors = &self.0.mirrors;
        let has_upstream = mirrors.all_public().next().is_some() || mirrors.all().next().is_some();
        (has_upstream && cluster.leads_quorum() && self.revision() > 0).then(|| cluster.time_ms())
    }

    /// New advisories end the pause, as a change of leadership does.
    fn revision(&self) -> u64 {
        self.0.mirrors.osv.revision()
    }

    fn run(&mut self, _: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let Err(fault) = record(&self.0).await else { return INTERVAL };
            let error = with_causes(&*fault);
            tracing::warn!(error, "cannot record new advisories; trying again soon");
            RETRY_INTERVAL
        })
    }
}

async fn record(app: &Arc<App>) -> anyhow::Result<()> {
    for command in app.read(&UNLIMITED, unreported).await? {
        app.cluster.execute_within(Actor::default(), command, COMMAND_TIMEOUT).await?;
    }
    Ok(())
}

fn unreported(app: &App) -> Result<Vec<Command>, ReadError> {
    let mut commands = Vec::new();
    for some in app.public_uses().unreported(now_ms())?.chunks(PUBLIC_REPORTS_PER_COMMAND_MAX) {
        commands.push(PublicCommand::RecordPublicReports(some.to_vec()).into());
    }

    let known = app.cluster.read().reported_findings()?;
    let mut new = refused_by_osv(&app.cluster)?;
    new.retain(|key| !known.advisories.contains(key));
    for some in new.chunks(PUBLIC_REPORTS_PER_COMMAND_MAX) {
        let report = FindingsReport { advisories: some.to_vec(), ..FindingsReport::default() };
        commands.push(AuditCommand::ReportFindings(Box::new(report)).into());
    }
    Ok(commands)
}
