//! OpenTelemetry traces, configured by the standard `OTEL_*` variables and off without an endpoint. If the collector is
//! unreachable, spans are lost, but requests are not affected. A separate thread sends the spans from a queue of limited size.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context;
use cratekeeper_base::CaCertificates;
use opentelemetry::global::set_text_map_propagator;
use opentelemetry::trace::TracerProvider;
use opentelemetry::{KeyValue, Value};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tracing::level_filters::LevelFilter;
use tracing::{Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::registry::LookupSpan;

use super::collector::{Collector, setting, variable};

/// Maximum time to send the remaining spans when the node stops.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// The exporter, which runs until [`Traces::stop`].
pub(crate) struct Traces(SdkTracerProvider);

impl Traces {
    /// Returns `None` unless the environment sets an endpoint. Must be called on the runtime.
    pub(crate) fn start(node: &str, trusted: &CaCertificates) -> anyhow::Result<Option<Traces>> {
        if !wanted() {
            return Ok(None);
        }
        let collector = Collector::new(trusted).context("set up the export of traces")?;
        let counted = Counted { collector, failing: AtomicBool::new(false) };
        let provider = SdkTracerProvider::builder()
            .with_batch_exporter(counted)
            .with_resource(resource(node))
            .build();
        set_text_map_propagator(TraceContextPropagator::new());
        Ok(Some(Traces(provider)))
    }

    /// Sends the queued spans. Blocks for a few seconds at most.
    pub(crate) fn stop(&self) {
        if let Err(error) = self.0.shutdown_with_timeout(FLUSH_TIMEOUT) {
            tracing::warn!(%error, "cannot send the last trace spans");
        }
    }
}

/// Records our own spans, and the warnings and errors inside them.
pub(super) fn layer<S>(traces: &Traces) -> impl Layer<S>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
{
    let ours = filter_fn(|it| {
        it.target().starts_with("cratekeeper") && (it.is_span() || *it.level() <= Level::WARN)
    });
    tracing_opentelemetry::layer()
        .with_tracer(traces.0.tracer("cratekeeper"))
        .with_location(false)
        .with_threads(false)
        .with_tracked_inactivity(false)
        .with_filter(ours.with_max_level_hint(LevelFilter::INFO))
}

fn wanted() -> bool {
    setting("ENDPOINT").is_some()
        && !variable("OTEL_SDK_DISABLED").is_some_and(|it| it.eq_ignore_ascii_case("true"))
        && variable("OTEL_TRACES_EXPORTER").is_none_or(|it| it != "none")
}

/// Describes this process with the values of the environment, and adds our own where they are missing.
fn resource(node: &str) -> Resource {
    let configured = Resource::builder().build();
    let missing = |key: &str| match configured.get(&key.to_owned().into()) {
        None => true,
        Some(Value::String(name)) => {
            key == "service.name" && name.as_str().starts_with("unknown_service")
        }
        Some(_) => false,
    };
    let known = [
        ("service.name", "cratekeeper"),
        ("service.version", env!("CARGO_PKG_VERSION")),
        ("service.instance.id", node),
    ];
    let added = known.into_iter().filter(|(key, _)| missing(key));
    let added = added.map(|(key, value)| KeyValue::new(key, value.to_owned()));
    Resource::builder().with_attributes(added).build()
}

/// Counts sent and lost spans. Logs once when the collector becomes unreachable, and once when it is back.
#[derive(Debug)]
struct Counted {
    collector: Collector,
    failing: AtomicBool,
}

impl SpanExporter for Counted {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let spans = batch.len() as u64;
        let result = self.collector.exporter.export(batch).await;
        let outcome = if result.is_ok() { "sent" } else { "failed" };
        metrics::counter!("cratekeeper_trace_spans_total", "outcome" => outcome).increment(spans);
        let failed_before = self.failing.swap(result.is_err(), Ordering::Relaxed);
        match &result {
            Err(error) if !failed_before => {
                let cause = self.collector.explain(&error.to_string());
                tracing::warn!(%error, cause = cause.as_deref(), "traces cannot be exported; requests are not affected");
            }
            Ok(()) if failed_before => tracing::info!("trace export resumed"),
            Ok(()) | Err(_) => {}
        }
        result
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.collector.exporter.shutdown_with_timeout(timeout)
    }

    fn force_flush(&self) -> OTelSdkResult {
        self.collector.exporter.force_flush()
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.collector.exporter.set_resource(resource);
    }
}
