//! Logs to standard error, as text or JSON. The level can be changed while the node runs.

use anyhow::Context;
use cratekeeper_base::log_queue::{self, LogWriter};
use tracing::level_filters::LevelFilter;
use tracing::{Dispatch, Metadata, Subscriber};
use tracing_subscriber::filter::{EnvFilter, FilterExt, filter_fn};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, fmt, reload};

use super::request_lines::RequestLines;
use super::traces::{self, Traces};
use crate::config::{LogFormat, LogSettings};

/// Target of the spans for whole requests, whose fields appear in the log lines of the request.
const REQUEST: &str = "cratekeeper::request";
/// The parts of openraft that call its core. The core logs its own failures, and those of the storage, under other targets.
const WITHOUT_CALLERS_OF_RAFT: &str = "openraft::raft=off,openraft::core::heartbeat=off";

/// Changes the log level.
#[derive(Clone)]
pub(crate) struct LevelSwitch(reload::Handle<EnvFilter, Registry>);

impl LevelSwitch {
    pub(crate) fn set(&self, level: &str) -> anyhow::Result<()> {
        self.0.reload(filter(level)?).context("change the level of the log")
    }

    /// Call this before Raft is stopped on purpose. openraft would log an error for each call that is still running.
    pub(crate) fn expect_raft_to_stop(&self) -> anyhow::Result<()> {
        let current = self.0.with_current(ToString::to_string);
        let level = current.context("read the level of the log")?;
        self.set(&format!("{level},{WITHOUT_CALLERS_OF_RAFT}"))
    }
}

/// Sends logs to standard error, because standard output is for the results of commands.
pub(crate) fn install(
    settings: &LogSettings,
    traces: Option<&Traces>,
) -> anyhow::Result<LevelSwitch> {
    let (levels, switch) = reload::Layer::new(filter(&settings.level)?);
    log_queue::start().context("start the thread of the log")?;
    subscriber(levels, settings.format, traces)
        .try_init()
        .map_err(|error| anyhow::anyhow!("install the log: {error}"))?;
    Ok(LevelSwitch(switch))
}

fn subscriber(
    levels: reload::Layer<EnvFilter, Registry>,
    format: LogFormat,
    traces: Option<&Traces>,
) -> Dispatch {
    let events = filter_fn(|it: &Metadata<'_>| it.is_event());
    let Some(traces) = traces else {
        // These filters must be global. The filter of a single layer can leave spans enabled, and those turn off the fast path of the index.
        return Registry::default().with(levels).with(lines(format)).with(events).into();
    };

    let requests = filter_fn(|it| it.is_span() && it.target() == REQUEST)
        .with_max_level_hint(LevelFilter::INFO);
    let logged = events.with_max_level_hint(LevelFilter::TRACE).and(levels).or(requests);
    Registry::default().with(lines(format).with_filter(logged)).with(traces::layer(traces)).into()
}

fn lines<S>(format: LogFormat) -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
{
    let layer = fmt::layer::<S>().with_writer(|| LogWriter);
    match format {
        LogFormat::Text => layer
            .with_ansi(std::io::IsTerminal::is_terminal(&std::io::stderr()))
            .map_event_format(|general| RequestLines { format, general })
            .boxed(),
        LogFormat::Json => layer
            .json()
            .flatten_event(true)
            .with_span_list(false)
            .map_event_format(|general| RequestLines { format, general })
            .boxed(),
    }
}

fn filter(level: &str) -> anyhow::Result<EnvFilter> {
    EnvFilter::try_new(directives(level)).context("log.level")
}

/// Limits openraft to errors if the level is a plain `error`, `warn` or `info`, because it logs every step and every unreachable peer.
fn directives(level: &str) -> String {
    match level {
        "error" | "warn" | "info" => format!("{level},openraft=error"),
        _ => level.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use tracing::{Level, event_enabled};

    use super::*;

    #[test]
    fn no_span_is_enabled_without_traces() {
        let (levels, _handle) = reload::Layer::new(filter("info").unwrap());
        let _default = subscriber(levels, LogFormat::Json, None).set_default();
        assert!(!tracing::span_enabled!(target: REQUEST, Level::INFO));
        assert!(tracing::info_span!(target: REQUEST, "request").is_disabled());
        assert!(event_enabled!(Level::INFO));
        assert!(!event_enabled!(Level::DEBUG));
    }

    #[test]
    fn stopping_raft_hides_interrupted_calls_but_no_failures() {
        let (levels, handle) = reload::Layer::new(filter("info").unwrap());
        let _default = Registry::default().with(levels).set_default();
        let logs_calls = || event_enabled!(target: "openraft::raft::raft_inner", Level::ERROR);
        assert!(logs_calls());

        LevelSwitch(handle).expect_raft_to_stop().unwrap();
        assert!(!logs_calls());
        assert!(event_enabled!(target: "openraft::core::raft_core", Level::ERROR));
        assert!(event_enabled!(target: "openraft::core::sm::worker", Level::ERROR));
        assert!(!event_enabled!(target: "openraft::core::raft_core", Level::WARN));
        assert!(event_enabled!(target: "cratekeeper::serve", Level::INFO));
    }
}
