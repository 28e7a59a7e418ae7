//! Logs, metrics and traces of a node. Each exists once per process.

mod catalogue;
mod collector;
mod logs;
mod request_lines;
mod samples;
mod scrape;
mod traces;

use anyhow::Context;
pub(crate) use catalogue::{json as metrics_json, markdown as metrics_markdown};
use cratekeeper_base::spawn_blocking;
pub(crate) use logs::LevelSwitch;
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
pub(crate) use scrape::scrape;
pub(crate) use traces::Traces;

use self::catalogue::Kind;
use crate::config::{ConfigFile, Settings, shared_hash};

/// Result of [`install`].
pub(crate) struct Telemetry {
    pub(crate) metrics: PrometheusHandle,
    pub(crate) level: LevelSwitch,
    pub(crate) traces: Option<Traces>,
}

/// Sets up logs, metrics and traces. Call it once per process, on the runtime, before the node starts.
pub(crate) fn install(config: &ConfigFile, settings: &Settings) -> anyhow::Result<Telemetry> {
    let traces = Traces::start(&settings.name, &settings.ca_certificates)?;
    let level = logs::install(&settings.log, traces.as_ref())?;
    let metrics = install_metrics()?;
    let hash = shared_hash(config)?;
    metrics::gauge!("cratekeeper_config_info", "hash" => hash).set(1.0);
    Ok(Telemetry { metrics, level, traces })
}

impl Telemetry {
    /// Sends the remaining traces. Call it after the node has stopped.
    pub(crate) async fn stop(self) {
        if let Some(traces) = self.traces {
            // This call waits for a thread that needs this runtime.
            let _ = spawn_blocking(move || traces.stop()).await;
        }
    }
}

fn install_metrics() -> anyhow::Result<PrometheusHandle> {
    let mut builder = PrometheusBuilder::new();
    for metric in catalogue::all() {
        if let Kind::Histogram(buckets) = metric.kind {
            let name = Matcher::Full(metric.name.to_owned());
            builder = builder.set_buckets_for_metric(name, buckets)?;
        }
    }
    let handle = builder.install_recorder().context("install the metrics recorder")?;
    for metric in catalogue::all() {
        let (name, unit, help) = (metric.name, metric.unit(), metric.help);
        match metric.kind {
            Kind::Counter => metrics::describe_counter!(name, unit, help),
            Kind::Gauge => metrics::describe_gauge!(name, unit, help),
            Kind::Histogram(_) => metrics::describe_histogram!(name, unit, help),
        }
    }
    begin_at_zero();
    metrics::gauge!("cratekeeper_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1.0);
    Ok(handle)
}

/// Creates the counters that alerts use, because a rate needs a first value from which it can rise.
fn begin_at_zero() {
    for outcome in ["unknown", "fault", "stored"] {
        metrics::counter!("cratekeeper_raft_proposals_total", "outcome" => outcome).increment(0);
    }
    for outcome in ["corrupt", "broken"] {
        metrics::counter!("cratekeeper_tarball_streams_failed_total", "outcome" => outcome)
            .increment(0);
    }
    metrics::counter!("cratekeeper_log_checks_total", "outcome" => "conflict").increment(0);
}
