//! Distinguishes removed documentation from documentation that was never uploaded. Only the crate's events do that.

use std::sync::Arc;

use cratekeeper_domain::{CrateEvent, CrateName, Event, Version};
use cratekeeper_http::api::package::history::package_events;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_services::app::App;

/// Reads backward, at most to the version's publication. A new version therefore needs few events.
pub(super) async fn has_removed_docs(
    app: &Arc<App>,
    krate: &CrateName,
    version: &Version,
) -> Result<bool, ApiError> {
    let (id, wanted) = (krate.id(), version.without_build());
    let decides = move |event: &Event| match event {
        Event::Crate(
            CrateEvent::DocsStored { version, .. } | CrateEvent::DocsRemoved { version },
        ) => version.without_build() == wanted,
        Event::Crate(CrateEvent::VersionPublished { facts, .. }) => {
            facts.version.without_build() == wanted
        }
        _ => false,
    };

    let newest =
        read_blocking(app, move |app| Ok(package_events(&app.cluster, &id, decides, None, 1)?.0))
            .await?;
    Ok(newest.iter().any(|it| matches!(it.event, Event::Crate(CrateEvent::DocsRemoved { .. }))))
}
