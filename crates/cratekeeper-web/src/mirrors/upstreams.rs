//! The state of each upstream, and the daily downloads from them.

use cratekeeper_api::MirrorDownloadsOfDay;
use cratekeeper_http::api::{mirror_usage, upstreams};
use cratekeeper_pages::{DownloadsChart, DownloadsLayer, MirrorUse, UpstreamRow};
use cratekeeper_services::app::App;

use super::format_of;
use crate::visit::Visit;

pub(super) fn list(app: &App, sees_details: bool) -> Vec<UpstreamRow> {
    let all = upstreams::all(app, sees_details).into_iter();
    all.filter_map(|status| Some(UpstreamRow { format: format_of(app, &status.name)?, status }))
        .collect()
}

/// Returns `None` if the downloads cannot be read. The rest of the page is useful without them.
pub(super) async fn downloads(visit: &Visit, upstream: Option<&str>) -> Option<MirrorUse> {
    let all = mirror_usage::daily_downloads(&visit.app, upstream).await.ok()?;
    let layer = |name: &str, count: fn(&MirrorDownloadsOfDay) -> u64| DownloadsLayer {
        name: name.to_owned(),
        is_rest: false,
        days: all.days.iter().map(count).collect(),
    };
    let chart = DownloadsChart {
        today_ms: all.days.last()?.date.start().ms(),
        layers: vec![
            layer("Needed the upstream", |day| day.downloads.saturating_sub(day.from_cache)),
            layer("From the cache", |day| day.from_cache),
        ],
    };
    Some(MirrorUse { chart, downloads: all.downloads, cached_percent: all.cached_percent() })
}
