//! Finds gaps in the configuration through which bad packages can reach builds.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, Namespace};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::packages;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::owner::is_shadowed;
use cratekeeper_pages::Gaps;
use cratekeeper_services::app::App;

use crate::visit::Visit;

pub(super) async fn find(visit: &Visit) -> Result<Gaps, ApiError> {
    let app = &visit.app;
    let mut known = Vec::new();
    let all = app.mirrors.all_public().map(|it| it.upstream.format());
    let mirrored = all.filter(|it| !it.facts().has_open_names);
    for format in BTreeSet::from_iter(mirrored.chain([Format::Npm])) {
        known.extend(packages(app, format, visit.visibility()).await?);
    }
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    let opening = known.iter().filter(|it| access.opens_scope(it, &policy));
    // A package keeps its whole scope private.
    let exposing = known.iter().filter(|it| {
        let has_upstream = app.mirrors.public(it.format()).is_some();
        has_upstream && it.npm_scope().is_none() && access.namespace_of(it, &policy).is_none()
    });
    Ok(Gaps {
        lacks_osv: lacks_osv(app),
        unprotected: unprotected(app)?,
        unclaimed_scopes: opening.map(Namespace::suggested_for).collect(),
        unclaimed_packages: exposing.map(ToString::to_string).collect(),
        shadowed: shadowed(app)?,
    })
}

fn lacks_osv(app: &App) -> bool {
    let mut mirrors = app.mirrors.all_public();
    mirrors.any(|it| it.upstream.format().facts().is_in_osv) && !app.mirrors.osv.has_source()
}

/// Returns the upstreams of images with whose names own images begin.
fn shadowed(app: &App) -> Result<Vec<String>, ApiError> {
    let mut names = Vec::new();
    for mirror in app.mirrors.all_public() {
        if mirror.upstream.format() == Format::Image && is_shadowed(&app.cluster, &mirror.name)? {
            names.push(mirror.name.to_string());
        }
    }
    Ok(names)
}

/// Returns the upstreams of public packages whose malware no rule refuses.
fn unprotected(app: &App) -> Result<Vec<String>, ReadError> {
    let policy = app.cluster.read().policy()?;
    let is_unprotected = |mirror: &&Arc<PublicMirror>| {
        let (upstream, format) = (mirror.name.as_str(), mirror.upstream.format());
        let mut rules = policy.rules.values();
        format.facts().is_in_osv
            && !rules.any(|rule| rule.denies_malware_of(upstream, format, app.cluster.time_ms()))
    };
    let mirrors = app.mirrors.all_public().filter(is_unprotected);
    Ok(mirrors.map(|it| it.name.to_string()).collect())
}
