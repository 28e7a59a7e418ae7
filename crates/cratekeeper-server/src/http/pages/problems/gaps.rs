//! Finds gaps in the configuration through which bad packages can reach builds.

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, Namespace};
use cratekeeper_pages::Gaps;

use crate::app::App;
use crate::http::error::ApiError;
use crate::http::pages::visit::Visit;
use crate::http::request::lookup::packages;
use crate::http::time::now_ms;

pub(super) async fn find(visit: &Visit) -> Result<Gaps, ApiError> {
    let app = &visit.app;
    let known = packages(app, Format::Npm, app.visibility(visit.signed_in())).await?;
    let (access, policy) = (app.cluster.access(), app.cluster.policy()?);
    let opening = known.iter().filter(|it| access.opens_scope(it, &policy));
    let has_upstream = app.mirrors.public(Format::Npm).is_some();
    // A package keeps its whole scope private.
    let exposing = known.iter().filter(|it| {
        has_upstream && it.npm_scope().is_none() && access.namespace_of(it, &policy).is_none()
    });
    Ok(Gaps {
        lacks_namespaces: lacks_namespaces(app),
        lacks_osv: lacks_osv(app),
        unprotected: unprotected(app)?,
        unclaimed_scopes: opening.map(Namespace::suggested_for).collect(),
        unclaimed_packages: exposing.map(ToString::to_string).collect(),
    })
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
