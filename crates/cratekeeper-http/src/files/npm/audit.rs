//! Answers audits from this registry's own list of advisories. They contain the names of private packages, so no part of them reaches another host.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, post};
use cratekeeper_base::BlockingPool;
use cratekeeper_domain::limits::AUDIT_BYTES_MAX;
use cratekeeper_domain::{Format, PackageId, PublicAdvisory, Visibility};
use cratekeeper_formats::npm;
use cratekeeper_formats::npm::audit::{Audit, Findings, Shape};
use cratekeeper_formats::sbom::Component;
use cratekeeper_mirror::public::owner::{deciding_id, is_public};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::gaps::Gap;
use cratekeeper_services::audit::own::is_own;
use cratekeeper_services::audit::refusals::refusal_of;
use http::header::CONTENT_TYPE;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::JSON_TYPE;
use crate::error::{ApiError, NPM_NOTICE};
use crate::files::request::PackageRequest;
use crate::limits::{AUDITS_BYTES_MAX, AUDITS_MAX};
use crate::request::body::IncomingBody;
use crate::request::downloader::{note_audit, note_locked};
use crate::request::lookup::public_packages::seems_public;

/// Maximum number of refused versions of one package in an answer. Each is compared with all versions.
const REFUSALS_MAX: usize = 20;

static AUDITS: BlockingPool = BlockingPool::new(AUDITS_MAX);
static RECEIVED_BYTES: Semaphore = Semaphore::const_new(AUDITS_BYTES_MAX);

pub(super) fn routes() -> Router<Arc<App>> {
    let route = |shape| -> MethodRouter<Arc<App>> {
        post(move |request, body| audit(shape, request, body))
    };
    Router::new()
        .route("/npm/-/npm/v1/security/advisories/bulk", route(Shape::List))
        .route("/npm/-/npm/v1/security/audits", route(Shape::Tree))
        .route("/npm/-/npm/v1/security/audits/quick", route(Shape::Tree))
}

/// Without advisories, it fails: an empty answer would mean "0 vulnerabilities". `npm install` ignores the failure.
async fn audit(
    shape: Shape,
    request: PackageRequest,
    body: IncomingBody,
) -> Result<Response, ApiError> {
    let visibility = request.reader()?;
    let (bytes, memory) = receive(body).await?;
    let advisories = must_have_advisories(&request.app).await;
    let osv = &request.app.mirrors.osv;
    let gap = Gap::of_advisories(osv, Format::Npm.into(), None, request.app.cluster.time_ms());
    let notice = gap.filter(|it| !it.is_pending()).map(|it| [(NPM_NOTICE, it.to_string())]);

    let answering = AUDITS.run(move || {
        // Held until the work is finished, even if the client has disconnected.
        let _memory = memory;
        let audit = Audit::parse(shape, &bytes)?;
        note_uses(&request, &visibility, &audit)?;
        advisories?;
        answer(&request, &visibility, &audit)
    });
    let json = answering.await??;
    Ok((notice, [(CONTENT_TYPE, JSON_TYPE)], json).into_response())
}

async fn must_have_advisories(app: &App) -> Result<(), ApiError> {
    // pnpm repeats a request for a minute after a 503, and does not show the reason of a 404.
    if !app.mirrors.osv.status(Format::Npm).is_some_and(|it| it.has_source) {
        return Err(ApiError::forbidden(
            "cannot audit: this registry has no source of advisories about npm. Ask its administrator to set policy.osv, and an upstream for npm",
        ));
    }
    app.mirrors.osv.ready(Format::Npm).await?;
    Ok(())
}

/// With a warm cache, the audit is all that `npm ci` sends. So it counts even if it gets no answer.
fn note_uses(
    request: &PackageRequest,
    visibility: &Visibility,
    audit: &Audit,
) -> Result<(), ApiError> {
    for (name, versions) in &audit.packages {
        let Ok(id) = PackageId::new(Format::Npm, name) else { continue };
        for version in versions {
            note_locked(&request.app, request.sender(), visibility, &id, version)?;
        }
    }
    Ok(())
}

/// Returns the body, or its beginning if it is too large. npm does not announce its size, so each piece reserves its own memory.
async fn receive(
    mut incoming: IncomingBody,
) -> Result<(Vec<u8>, SemaphorePermit<'static>), ApiError> {
    let reserve = |bytes: usize| {
        let reserved = RECEIVED_BYTES.try_acquire_many(bytes.try_into().unwrap_or(u32::MAX));
        reserved.map_err(|_| {
            ApiError::too_many("this node receives too many audits; try again in a moment", 1)
        })
    };
    let (mut bytes, mut memory) = (Vec::new(), reserve(0)?);
    while bytes.len() <= AUDIT_BYTES_MAX
        && let Some(piece) = incoming.next().await?
    {
        memory.merge(reserve(piece.len())?);
        bytes.extend_from_slice(&piece);
    }
    Ok((bytes, memory))
}

fn answer(
    request: &PackageRequest,
    visibility: &Visibility,
    audit: &Audit,
) -> Result<Vec<u8>, ApiError> {
    let app = &request.app;
    let mirror = app.mirrors.public(Format::Npm);
    let mut findings = Findings::new(audit);
    for (name, versions) in &audit.packages {
        let named = versions.iter().map(String::as_str);
        let (advisories, mut own) = (advisories_about(app, name, named.clone())?, BTreeSet::new());
        // An invalid name cannot be ours, and a hidden package must change no answer.
        if let Ok(lower_case) = npm::id(&name.to_ascii_lowercase())
            && let id = deciding_id(&app.cluster, name, &lower_case)?
            && !is_public(&app.cluster, &id)?
            && !seems_public(app, visibility, &id)?
        {
            note_audit(app, request.sender(), &id, named.clone());
            // Reports about a name of ours are about a stranger's package, which has the versions that we lack.
            let is_visible =
                !advisories.is_empty() && app.cluster.can_see_package(visibility, &id)?;
            for version in named.filter(|_| is_visible) {
                let component = Component::of(Format::Npm, id.name(), version);
                own.extend(is_own(&app.cluster, &component)?.then_some(version));
            }
        } else if let Some(id) = mirror.and_then(|mirror| mirror.id(name)) {
            note_audit(app, request.sender(), &id, named);
        }
        for advisory in &advisories {
            findings.add(name, advisory, &own)?;
        }
    }
    Ok(findings.render())
}

/// Includes the mirror's refusals of these versions.
fn advisories_about<'a>(
    app: &App,
    name: &str,
    versions: impl Iterator<Item = &'a str>,
) -> Result<Vec<PublicAdvisory>, ApiError> {
    let reported = app.mirrors.osv.about_name(Format::Npm, name);
    let mut refusals = Vec::new();
    for version in versions {
        if refusals.len() < REFUSALS_MAX {
            let reports = reported.iter().filter(|it| it.affects(version));
            let refusal = refusal_of(app, &Component::of(Format::Npm, name, version), reports)?;
            refusals.extend(refusal.map(|it| it.advisory));
        }
    }
    Ok([reported, refusals].concat())
}
