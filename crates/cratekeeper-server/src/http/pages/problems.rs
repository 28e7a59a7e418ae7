//! Problems of the version that a page shows, and lists of all crates that have some.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use axum::response::Response;
use cratekeeper_cluster::{ReadError, VersionSummary};
use cratekeeper_domain::{
    Account, CanonicalName, CrateName, Fault, FaultyCrate, Format, Namespace, Owner, Problem,
    SearchQuery, VersionFacts, Visibility,
};
use cratekeeper_pages::{FaultyCratesPage, Problems};
use http::Uri;

use super::admin::administrator;
use super::list_parts::part_at;
use super::visit::Visit;
use crate::app::App;
use crate::http::error::ApiError;
use crate::http::limits::SEARCH_RESULTS_MAX;
use crate::http::request::look_through::{look_through, not_prepared};
use crate::http::request::lookup::packages;
use crate::http::request::query::parameter;
use crate::http::time::now_ms;
use crate::problems::Examiner;

/// Number of crates on a page. Some have several problems.
const ROWS_MAX: usize = 40;

/// A crate and its owners.
type OwnedCrate = (Arc<FaultyCrate>, Vec<Owner>);

/// What no namespace contains.
#[derive(Default)]
struct Unclaimed {
    /// npm scopes that are ours only because they contain a package.
    scopes: BTreeSet<String>,
    /// Packages next to which new names would reach an upstream.
    packages: Vec<String>,
}

/// Returns the problems of a version. Blocks for a moment if it has many dependencies.
pub(super) fn of_version(
    app: &App,
    visibility: &Visibility,
    version: &VersionSummary,
    facts: &VersionFacts,
) -> Result<Problems, ApiError> {
    if version.removed {
        return Ok(Problems::default());
    }
    let mut examiner = Examiner::new(app, Some(visibility))?;
    Ok(Problems {
        found: examiner.problems(facts)?,
        // A yank nearly always has a reason, so the page must not recommend the version.
        checked_ms: examiner.checked_ms(facts)?.filter(|_| !version.yanked),
    })
}

/// `/admin/problems`.
pub(super) async fn all(visit: Visit, uri: Uri) -> Response {
    let page = async {
        administrator(&visit)?;
        let crates = visit.app.faulty_crates.current(&visit.app).await?;
        page(&visit, &uri, crates, false).await
    };
    visit.answer(page.await)
}

/// `/me/problems`: the same for crates of the visitor.
pub(super) async fn own(visit: Visit, uri: Uri) -> Response {
    let page = async {
        let account = Arc::clone(&visit.caller()?.account);
        let visibility = visit.app.visibility(visit.signed_in());
        let crates = visit.app.faulty_crates.current(&visit.app).await?;
        let app = Arc::clone(&visit.app);
        let crates = look_through(move || owned(&app, &account, &visibility, &crates));
        page(&visit, &uri, crates.await?, true).await
    };
    visit.answer(page.await)
}

async fn page(
    visit: &Visit,
    uri: &Uri,
    mut crates: Vec<Arc<FaultyCrate>>,
    is_own: bool,
) -> Result<String, ApiError> {
    let has = |krate: &FaultyCrate, kind: &str| {
        let mut problems = krate.problems.iter();
        problems.any(|problem| problem.fault.kind() == kind)
    };
    let counts = Fault::KINDS.map(|kind| crates.iter().filter(|it| has(it, kind)).count());
    let total = crates.len();
    let kind = parameter(uri.query(), "kind").unwrap_or_default();
    let kind = Fault::KINDS.into_iter().find(|known| *known == kind);
    let kind = kind.unwrap_or_default();
    crates.retain(|krate| kind.is_empty() || has(krate, kind));
    let number = parameter(uri.query(), "page").unwrap_or_default();
    let address = format!("{}?kind={kind}&page=", uri.path());
    let (crates, neighbors) = part_at(crates, &address, &number, ROWS_MAX);
    let app = Arc::clone(&visit.app);
    let crates = look_through(move || with_owners(&app, crates)).await?;
    let unclaimed = if is_own {
        Unclaimed::default()
    } else {
        unclaimed(visit).await?
    };
    let page = FaultyCratesPage {
        address: uri.path(),
        is_own,
        kind,
        counts,
        total,
        crates: &crates,
        neighbors,
        advisories_ms: Examiner::new(&visit.app, None)?.advisories_ms(),
        lacks_namespaces: !is_own && lacks_namespaces(&visit.app),
        lacks_osv: !is_own && lacks_osv(&visit.app),
        unprotected: if is_own {
            Vec::new()
        } else {
            unprotected(&visit.app)?
        },
        unclaimed_scopes: unclaimed.scopes,
        unclaimed_packages: unclaimed.packages,
    };
    Ok(page.render(&visit.frame()))
}

fn lacks_namespaces(app: &App) -> bool {
    let mut formats = app.settings.packages.formats.iter();
    formats.any(|it| !matches!(it, Format::Crate | Format::Image))
        && !app.cluster.access().requires_namespaces
}

fn lacks_osv(app: &App) -> bool {
    app.mirrors.all_public().next().is_some() && !app.mirrors.osv.has_source()
}

/// Returns the upstreams of public packages whose malware no rule refuses.
fn unprotected(app: &App) -> Result<Vec<String>, ReadError> {
    let policy = app.cluster.policy()?;
    let is_unprotected = |upstream: &String| {
        let mut rules = policy.rules.values();
        !rules.any(|rule| rule.denies_malware_of(upstream, now_ms()))
    };
    let upstreams = app.mirrors.all_public().map(|it| it.name.to_string());
    Ok(upstreams.filter(is_unprotected).collect())
}

async fn unclaimed(visit: &Visit) -> Result<Unclaimed, ApiError> {
    let app = &visit.app;
    let known = packages(app, Format::Npm, app.visibility(visit.signed_in())).await?;
    let (access, policy) = (app.cluster.access(), app.cluster.policy()?);
    let opening = known.iter().filter(|it| access.opens_scope(it, &policy));
    let has_upstream = app.mirrors.public(Format::Npm).is_some();
    // A package keeps its whole scope private.
    let exposing = known.iter().filter(|it| {
        has_upstream && it.npm_scope().is_none() && access.namespace_of(it, &policy).is_none()
    });
    Ok(Unclaimed {
        scopes: opening.map(Namespace::suggested_for).collect(),
        packages: exposing.map(ToString::to_string).collect(),
    })
}

fn with_owners(app: &App, crates: Vec<Arc<FaultyCrate>>) -> Result<Vec<OwnedCrate>, ApiError> {
    let crates = crates.into_iter().map(|krate| {
        let summary = app.cluster.krate(&krate.name.canonical())?;
        Ok((krate, summary.map_or_else(Vec::new, |it| it.owners)))
    });
    crates.collect()
}

/// Returns the crates of an account and its teams, with the problems that it may see.
fn owned(
    app: &App,
    account: &Account,
    visibility: &Visibility,
    crates: &[Arc<FaultyCrate>],
) -> Result<Vec<Arc<FaultyCrate>>, ApiError> {
    let names = names_owned(app, account, visibility)?;
    let mut owned = Vec::new();
    for krate in crates {
        if !names.contains(&krate.name.canonical()) {
            continue;
        }
        let mut krate = FaultyCrate::clone(krate);
        let mut problems = Vec::new();
        for problem in krate.problems {
            if is_visible(app, visibility, &problem)? {
                problems.push(problem);
            }
        }
        krate.problems = problems;
        if !krate.problems.is_empty() {
            owned.push(Arc::new(krate));
        }
    }
    Ok(owned)
}

/// Returns the names of the crates of an account and its teams. A search finds them without reading the history of each crate.
fn names_owned(
    app: &App,
    account: &Account,
    visibility: &Visibility,
) -> Result<HashSet<CanonicalName>, ApiError> {
    let access = app.cluster.access();
    let teams = access.teams_of(account);
    let teams = teams.map(|team| Owner::Team(team.clone()));
    let owners = [Owner::Account(account.login.clone())];
    let mut names = HashSet::new();
    for owner in owners.into_iter().chain(teams) {
        let query = SearchQuery::parse(&format!("owner:{owner}"));
        let found = app
            .cluster
            .search(&query, 0, SEARCH_RESULTS_MAX, visibility)?;
        for name in found.ok_or_else(not_prepared)?.names {
            names.insert(CrateName::parse(&name)?.canonical());
        }
    }
    Ok(names)
}

/// Returns false for the problem of a dependency that a reading limit hides.
fn is_visible(app: &App, visibility: &Visibility, problem: &Problem) -> Result<bool, ReadError> {
    let needed = problem.dependency.as_ref();
    let own = needed.filter(|needed| needed.registry.is_none());
    match own.map(|needed| CrateName::parse(&needed.name)) {
        Some(Ok(name)) => app.cluster.can_see(visibility, &name.canonical()),
        _ => Ok(true),
    }
}
