//! `/`: the start page.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::extract::Extension;
use axum::response::Response;
use cratekeeper_cluster::{CrateSummary, FIRST_VERSION_POSITION, VersionSummary};
use cratekeeper_domain::{CrateEvent, CrateName, Event, SearchOrder, SearchQuery, Visibility};
use cratekeeper_pages::{Catalog, HomePage, ListedCrate};
use tokio::sync::Mutex;

use super::search::{list_crate, search_crates};
use super::visit::{AnyVisit, Visit};
use crate::app::App;
use crate::http::error::ApiError;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::crates::visible;

/// Number of crates in each list.
const CRATES_MAX: usize = 10;
/// Number of crates that are known for each list. Some of them may be yanked.
const KNOWN_MAX: usize = 100;
/// After more events, it is faster to look at all crates again.
const FOLLOWED_MAX: u64 = 5_000;
const EVENTS_AT_ONCE: usize = 250;

/// The last catalog that was read. After the next event, it is read again. All visitors share it, so it contains only crates that everyone
/// can see.
#[derive(Clone, Default)]
pub(crate) struct CatalogCache(Arc<Mutex<Option<Arc<CachedCatalog>>>>);

struct CachedCatalog {
    catalog: Catalog,
    newest: Newest,
}

/// Names of crates that these visitors can see, newest first.
#[derive(Clone)]
struct Newest {
    created: Vec<CrateName>,
    /// Crates with more than one version, by the time of the last one.
    updated: Vec<CrateName>,
    /// Newest event that these lists include.
    sequence: u64,
}

/// Get the start page.
#[utoipa::path(
    get, path = "/", operation_id = "get_start_page", tag = "pages",
    responses((status = 200, description = "A page with the configuration for cargo.", body = String, content_type = "text/html")),
    security(()),
)]
pub(crate) async fn home(
    AnyVisit(visit): AnyVisit,
    Extension(cache): Extension<CatalogCache>,
) -> Response {
    visit.answer(page(&visit, &cache).await)
}

async fn page(visit: &Visit, cache: &CatalogCache) -> Result<String, ApiError> {
    let formats = &visit.app.settings.packages.formats;
    if visit.must_sign_in() {
        let page = HomePage {
            catalog: None,
            formats,
        };
        return Ok(page.render(&visit.frame()));
    }
    visit.check_reading()?;
    let visibility = visit.app.visibility(visit.signed_in());
    let (shared, own);
    let catalog = if visibility.shows_all_crates() {
        shared = cache.current(&visit.app).await?;
        &shared.catalog
    } else {
        let app = Arc::clone(&visit.app);
        let reading = look_through(move || {
            let newest = Newest::find(&app, &visibility)?;
            newest.catalog(&app, &visibility)
        });
        own = reading.await?;
        &own
    };
    let page = HomePage {
        catalog: Some(catalog),
        formats,
    };
    Ok(page.render(&visit.frame()))
}

impl CatalogCache {
    async fn current(&self, app: &Arc<App>) -> Result<Arc<CachedCatalog>, ApiError> {
        let newest = *app.cluster.sequence().borrow();
        // While one visitor reads the catalog, the others wait here for the result.
        let mut cached = self.0.lock().await;
        if let Some(cached) = &*cached
            && newest <= cached.newest.sequence
        {
            return Ok(Arc::clone(cached));
        }
        let app = Arc::clone(app);
        let known = cached.as_ref().map(|cached| cached.newest.clone());
        let read = look_through(move || {
            let newest = match known {
                Some(known) if newest <= known.sequence + FOLLOWED_MAX => known.follow(&app)?,
                _ => Newest::find(&app, &app.visibility(None))?,
            };
            let catalog = newest.catalog(&app, &app.visibility(None))?;
            Ok(Arc::new(CachedCatalog { catalog, newest }))
        });
        let read = read.await?;
        *cached = Some(Arc::clone(&read));
        Ok(read)
    }
}

impl Newest {
    /// Looks at all crates.
    fn find(app: &App, visibility: &Visibility) -> Result<Newest, ApiError> {
        // Events after this one are read again later, which changes nothing.
        let sequence = *app.cluster.sequence().borrow();
        let newest = app.cluster.newest_crates(KNOWN_MAX, visibility)?;
        Ok(Newest {
            created: newest.created,
            updated: newest.updated,
            sequence,
        })
    }

    /// Reads the events since then.
    fn follow(mut self, app: &App) -> Result<Newest, ApiError> {
        let visibility = app.visibility(None);
        loop {
            let events = app.cluster.events(self.sequence, EVENTS_AT_ONCE)?;
            let Some(last) = events.last() else {
                return Ok(self);
            };
            self.sequence = last.sequence;
            for recorded in &events {
                let (names, name) = match &recorded.event {
                    // It may be older than the crates that are known.
                    Event::Crate(CrateEvent::VersionPublished {
                        published_at_ms: Some(_),
                        ..
                    }) => return Newest::find(app, &visibility),
                    Event::Crate(CrateEvent::VersionPublished { facts, .. })
                        if recorded.position > FIRST_VERSION_POSITION =>
                    {
                        (&mut self.updated, &facts.name)
                    }
                    Event::Crate(CrateEvent::CrateCreated { name }) => (&mut self.created, name),
                    // Other crates may be visible now.
                    Event::Access(_) => return Newest::find(app, &app.visibility(None)),
                    _ => continue,
                };
                if app.cluster.can_see(&visibility, &name.canonical())? {
                    put_first(names, name);
                }
            }
        }
    }

    fn catalog(&self, app: &App, visibility: &Visibility) -> Result<Catalog, ApiError> {
        let mut query = SearchQuery::parse("");
        query.order = SearchOrder::Use;
        let (used, all) = search_crates(app, visibility, &query, 0, CRATES_MAX)?;
        let used = used.into_iter().filter(|krate| krate.dependents > 0);
        let mut recent = list(app, visibility, &self.updated, |_, last| {
            last.published_at_ms
        })?;
        let new = list(app, visibility, &self.created, |krate, _| {
            krate.created_at_ms
        })?;
        let is_new = |krate: &ListedCrate| recent.iter().all(|other| other.name != krate.name);
        let new: Vec<ListedCrate> = new.into_iter().filter(is_new).collect();
        recent.extend(new);
        recent.sort_by_key(|krate| Reverse(krate.time_ms));
        recent.truncate(CRATES_MAX);
        Ok(Catalog {
            crates: all.total,
            used: used.collect(),
            updated: recent,
        })
    }
}

fn put_first(names: &mut Vec<CrateName>, name: &CrateName) {
    names.retain(|other| other.canonical() != name.canonical());
    names.insert(0, name.clone());
    names.truncate(KNOWN_MAX);
}

/// Returns the first crates that are not hidden, and whose newest version is neither yanked nor removed. `time` returns the time to show.
fn list(
    app: &App,
    visibility: &Visibility,
    names: &[CrateName],
    time: fn(&CrateSummary, &VersionSummary) -> u64,
) -> Result<Vec<ListedCrate>, ApiError> {
    let mut crates = Vec::new();
    for name in names {
        if crates.len() == CRATES_MAX {
            break;
        }
        let Some(krate) = visible(app, visibility, name)? else {
            continue;
        };
        let last = krate.versions.last();
        if let Some(last) = last.filter(|last| !last.yanked && !last.removed) {
            let time_ms = time(&krate, last);
            crates.push(list_crate(app, visibility, &krate, last, time_ms)?);
        }
    }
    Ok(crates)
}
