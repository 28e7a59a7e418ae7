//! Finds the publishers without any known download. After an attack, a recall could only list their releases as unknown.

use std::collections::{BTreeMap, HashSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use cratekeeper_api::BlindSpot;
use cratekeeper_domain::Publisher;
use cratekeeper_downloads::{Line, Part, Scope};

use super::evidence::EARLIER_DAYS;
use super::lists::ListEvidence;
use super::{RecallError, RecallScope, ask_nodes, releases_since, today};
use crate::app::App;

/// Number of days before today whose releases count.
const DAYS: u32 = 7;

/// Returns those that the asker may see, in order.
pub async fn blind_spots(
    app: &Arc<App>,
    asker: RecallScope,
) -> Result<Vec<BlindSpot>, RecallError> {
    let (shared, own) = (Arc::clone(app), asker.clone());
    let work = async move { find(&shared, own).await };
    asker.in_turn(Box::pin(work)).await
}

async fn find(app: &Arc<App>, asker: RecallScope) -> Result<Vec<BlindSpot>, RecallError> {
    let (nodes, _) = ask_nodes(app).await?;
    let since_day = today().minus(DAYS);
    let mut spots = app
        .compute(move |app| -> Result<_, RecallError> {
            let mut published: BTreeMap<String, BlindSpot> = BTreeMap::new();
            let (releases, _) =
                releases_since(app, since_day.start().ms(), &ListEvidence::default())?;
            for release in releases.iter() {
                let name = match release.publisher.clone() {
                    Publisher::Project(name) => name,
                    Publisher::Login(name) if asker.sees_people() => name,
                    Publisher::Login(_) | Publisher::Unknown => continue,
                };
                let spot = published.entry(name.clone()).or_default();
                match spot.packages.binary_search_by(|it| it.as_str().cmp(release.package.as_str()))
                {
                    Ok(_) => {}
                    Err(_) if !asker.lists(&app.cluster, release.package)? => continue,
                    Err(place) => spot.packages.insert(place, release.package.to_string()),
                }
                (spot.publisher, spot.last_release_ms) = (name, release.published_ms);
            }
            Ok(Vec::from_iter(published.into_values().filter(|it| !it.packages.is_empty())))
        })
        .await?;
    let publishers = spots.iter().map(|it| it.publisher.clone()).collect();
    let scope =
        Scope { first: since_day.minus(EARLIER_DAYS).into(), parts: [Part::Sources].into() };
    let scanning = app.downloaded_by.scan(scope, &nodes, publishers, remove_seen);
    let (unseen, coverage) = scanning.await?;
    if coverage.store_failed {
        return Err(RecallError::NoStore);
    }
    spots.retain(|it| unseen.contains(&it.publisher));
    Ok(spots)
}

fn remove_seen(unseen: &mut HashSet<String>, _day: time::Date, line: Line<'_>) -> ControlFlow<()> {
    if unseen.is_empty() {
        return ControlFlow::Break(());
    }
    // Jobs that push an image also ask for its manifest.
    if line.source().is_some_and(|source| source != "image:") {
        for name in line.clients().filter_map(|(name, _)| name) {
            unseen.remove(name);
        }
    }
    ControlFlow::Continue(())
}
