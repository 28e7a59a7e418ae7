//! `/`: the start page. It is the most visited one, so its lists stay in memory until something changes.

mod catalog;
mod own;

use std::sync::Arc;

use axum::response::Response;
use cratekeeper_base::{Latest, Reading, SizedCache, memory};
use cratekeeper_domain::{Access, Format, PackageId, Visibility};
use cratekeeper_http::api::upstreams::sees_logins;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_pages::{CachedPackages, Catalog, EntrancePage, HomePage, OwnPackages, Usability};
use cratekeeper_services::audit::sboms::{OverviewQuery, Verdicts};
use parking_lot::Mutex;

use super::audit::add_verdicts;
use super::feed::{Audience, audience};
use super::latest::{self, logged};
use super::mirrors::used_last_in;
use super::problems::with_teams;
use super::search::list_cached;
use super::setup;
use super::visit::{AnyVisit, Visit};

/// Number of packages in each list.
const PACKAGES_MAX: usize = 8;
/// The same for public packages.
const PUBLIC_MAX: usize = 5;
/// Estimated size of the lists of one visitor.
const LISTS_BYTES: usize = 16 << 10;

/// The lists of the last visitors.
#[derive(Default)]
pub(crate) struct StartLists(Mutex<Option<KeptLists>>);

struct KeptLists {
    /// Lists that were read with other reading limits or teams never stand in for the current ones.
    access: Arc<Access>,
    /// The flag is set for those who may learn who has downloaded what.
    by_reader: SizedCache<(Audience, bool), Arc<Lists>>,
}

struct Lists {
    catalog: Latest<Catalog>,
    own: Latest<OwnPackages>,
    /// Counting is much faster than reading `own`, so the warning is rarely old.
    with_malware: Latest<usize>,
}

/// Get the start page.
#[utoipa::path(
    get, path = "/", operation_id = "get_start_page", tag = "pages",
    responses((status = 200, description = "The start page, or a link to sign in.", body = String, content_type = "text/html")),
    security(()),
)]
pub(crate) async fn home(AnyVisit(visit): AnyVisit) -> Response {
    visit.answer(Box::pin(page(&visit)).await)
}

async fn page(visit: &Visit) -> Result<String, ApiError> {
    if visit.must_sign_in() {
        return Ok(EntrancePage.render(&visit.frame()));
    }
    visit.check_reading()?;

    let lists = &visit.pages.start_lists;
    let (mut catalog, (own, verdicts), downloaded, public) = tokio::join!(
        async {
            let (catalog, visibility) = lists.catalog(visit).await?;
            let versions = new_versions(&catalog);
            let headlines = visit.pages.inspector.headlines(&visit.app, &visibility, &versions);
            Some((headlines.await, Catalog::clone(&catalog)))
        },
        async {
            let verdicts = Arc::new(Verdicts::recent(&visit.app, visit.visibility()).await);
            (lists.own(visit, &verdicts).await, verdicts)
        },
        async { Some(visit.pages.malware.seen_by(&visit.app, visit.signed_in()?, false).await) },
        // Without them, the page is still useful.
        async { public_in_use(visit).await.unwrap_or_default() },
    );
    if let Some((_, shown)) = &mut catalog {
        add_verdicts(&verdicts, shown.used.iter_mut().chain(&mut shown.new));
    }
    let (malware, has_all_malware) = downloaded.unwrap_or_default();
    let is_complete = has_all_malware && matches!(own, Some(Reading::Fresh(_)));
    let own = own.and_then(Reading::value);

    let mut page = HomePage {
        catalog: catalog.as_ref().map(|(_, catalog)| catalog),
        headlines: catalog.as_ref().map_or(&[], |(headlines, _)| headlines),
        own: own.as_deref(),
        malware: &malware,
        is_incomplete: visit.signed_in().is_some() && !is_complete,
        public: &public,
        setup: setup::of(visit),
    };
    if page.begins_with_setup() {
        page.setup = setup::with_examples(visit).await;
    }
    Ok(page.render(&visit.frame()))
}

/// Leaves out packages with malware, because the list would seem to recommend them.
async fn public_in_use(visit: &Visit) -> Result<CachedPackages, ApiError> {
    let mut cached = used_last_in(visit, &Format::ALL, "", PUBLIC_MAX, true).await?;
    cached.has_more = false;
    // The last downloads may be missing here. But before the first update, the registry would look empty.
    cached.is_incomplete &= !visit.app.listings.cached_packages.is_collected();
    if cached.rows.is_empty() {
        return Ok(cached);
    }

    let now_ms = visit.now_ms();
    visit
        .read(move |app, visibility| {
            for row in std::mem::take(&mut cached.rows) {
                let listed = list_cached(app, visibility, &row, now_ms)?;
                if listed.is_some_and(|it| it.usability < Usability::SomeMalware) {
                    cached.rows.push(row);
                }
            }
            Ok(cached)
        })
        .await
}

fn new_versions(catalog: &Catalog) -> Vec<(PackageId, String)> {
    let new = catalog.new.iter();
    new.filter_map(|it| it.own().cloned().zip(it.version.clone())).collect()
}

impl StartLists {
    /// Without reading limits, all visitors share one catalog.
    async fn catalog(&self, visit: &Visit) -> Option<(Arc<Catalog>, Visibility)> {
        let app = &visit.app;
        // Read first. If something changes from here on, the next request reads the lists again.
        let (writes, access) = (app.cluster.package_writes(), app.cluster.access());
        let visibility = visit.visibility();
        let caller = visit.signed_in().filter(|_| visibility.can_hide());
        let audience = caller.and_then(|caller| audience(&caller.account, &visibility));
        let lists = self.of(access, (audience, false));
        let seen = visibility.clone();
        let reading = read_blocking(app, move |app| catalog::read(app, &seen));
        Some((lists.catalog.get(writes, logged(reading)).await.value()?, visibility))
    }

    /// `None` if the visitor is signed out, or if nothing is known yet.
    async fn own(&self, visit: &Visit, verdicts: &Arc<Verdicts>) -> Option<Reading<OwnPackages>> {
        let caller = visit.signed_in()?;
        let app = &visit.app;
        let (writes, access) = (app.cluster.package_writes(), app.cluster.access());
        let (visibility, sees_all) = (visit.visibility(), sees_logins(caller));
        let lists = self.of(access, (audience(&caller.account, &visibility), sees_all));
        let (owners, seen) = (with_teams(app, &caller.account), Arc::clone(verdicts));
        let query = OverviewQuery {
            owners: if sees_all { Vec::new() } else { owners.clone() },
            kind: Some("malware".to_owned()),
            ..OverviewQuery::default()
        };
        let read = read_blocking(app, move |app| own::read(app, &visibility, &seen, &owners));
        let (changes, counted) = (writes + verdicts.changes(), Arc::clone(verdicts));
        let counting = read_blocking(app, move |_| Ok(counted.overview(&query)?.total));
        let (count, reading) = tokio::join!(
            lists.with_malware.get(changes, logged(counting)),
            lists.own.get(changes, logged(read)),
        );

        let is_stale = count.is_stale() || reading.is_stale();
        let mut own = reading.value()?;
        let shown = Arc::make_mut(&mut own);
        shown.with_malware = *count.value()?;
        add_verdicts(verdicts, shown.packages.iter_mut().map(|it| &mut it.listed));
        Some(if is_stale || !verdicts.is_current() {
            Reading::Stale(own)
        } else {
            Reading::Fresh(own)
        })
    }

    fn of(&self, access: Arc<Access>, reader: (Audience, bool)) -> Arc<Lists> {
        let mut kept = self.0.lock();
        kept.take_if(|kept| !Arc::ptr_eq(&kept.access, &access));
        let current = kept.get_or_insert_with(|| KeptLists {
            access,
            by_reader: SizedCache::new(memory::START_PAGES),
        });
        current.by_reader.get(&reader).unwrap_or_else(|| {
            let lists = Arc::new(Lists {
                catalog: latest::for_pages(),
                own: latest::for_pages(),
                with_malware: latest::for_pages(),
            });
            current.by_reader.insert(reader, Arc::clone(&lists), LISTS_BYTES);
            lists
        })
    }
}
