//! `/api/v1/namespaces`: who can create packages.

mod displaced;
mod missing;

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{
    self as api, ClaimedNamespace, MissingNamespaces, NamespaceClaim, NamespaceList,
    NamespaceRequirement, ReleasedNamespace,
};
use cratekeeper_domain::{
    Access, AccessCommand, AccessEvent, Event, Format, NameOwner, Namespace, Owner,
    OwnershipCommand, PackageId, Pattern, Scope,
};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::limits::NAMESPACE_PACKAGES_MAX;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::Admin;
use crate::request::lookup::{owners, packages};
use crate::schema::PatternPath;

/// List namespaces.
///
/// They decide who can create packages. Needs an account that may publish.
#[utoipa::path(
    get, path = "/api/v1/namespaces", operation_id = "list_namespaces", tag = "packages",
    responses(
        (status = 200, description = "The namespaces, sorted by pattern.", body = NamespaceList),
        (status = 403, description = "The account can only read."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    caller: Caller,
) -> Result<Json<NamespaceList>, ApiError> {
    check_listing(&caller)?;
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    let claims = access.namespaces.values();
    let claimed = claims.map(|it| to_api(&it.pattern, &it.owner, false));
    let private_names = policy.private_names.iter();
    let private = private_names.map(|pattern| to_api(pattern, &NameOwner::Company, true));
    let mut namespaces: Vec<api::Namespace> = claimed.chain(private).collect();
    namespaces.sort_by(|one, other| one.pattern.cmp(&other.pattern));
    Ok(Json(NamespaceList { namespaces, required: true }))
}

pub(super) fn check_listing(caller: &Caller) -> Result<(), ApiError> {
    if caller.authenticate()?.reads_only().is_some() {
        let sentence = "this token can only read some packages, so it cannot list namespaces; use one with the scope `read`";
        return Err(ApiError::forbidden(sentence));
    }
    if !caller.account.role.allows(Scope::PublishUpdate) {
        let sentence = "only accounts that may publish can list namespaces; ask an administrator";
        return Err(ApiError::forbidden(sentence));
    }
    Ok(())
}

fn to_api(pattern: &Pattern, owner: &NameOwner, from_policy: bool) -> api::Namespace {
    api::Namespace { pattern: pattern.to_string(), owner: owner.to_string(), from_policy }
}

/// Claim a namespace.
///
/// Decides who can create packages whose names match the pattern. Existing packages keep their owners, and a team becomes an additional owner. Also
/// accepts a Maven group such as `maven:com.acme`, with all groups below it, a path of Go modules or images, and an npm scope. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/namespaces/{*pattern}", operation_id = "claim_namespace", tag = "packages",
    params(PatternPath), request_body = NamespaceClaim,
    responses(
        (status = 200, description = "The namespace has this owner. It may have had the same one before.", body = ClaimedNamespace),
        (status = 400, description = "The pattern or the owner is invalid, the pattern matches all packages of its format, there are 1000 namespaces, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such team."),
        (status = 409, description = "A package with a usable version would belong to a public registry."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn claim(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(PatternPath { pattern }): Path<PatternPath>,
    body: IncomingBody,
) -> Result<Json<ClaimedNamespace>, ApiError> {
    let wanted: NamespaceClaim = body.json().await?;
    let patterns = Namespace::patterns(&pattern)?;
    let owner = NameOwner::parse(&wanted.owner)?;
    let command =
        AccessCommand::ClaimNamespace { patterns: patterns.clone(), owner: owner.clone() };
    if wanted.dry_run {
        caller.dry_run(command).await?;
    } else {
        caller.execute(command).await?;
    }
    let mut claimed = ClaimedNamespace {
        patterns: patterns.iter().map(ToString::to_string).collect(),
        new_packages: Vec::new(),
        remaining: 0,
        public_packages: Vec::new(),
        other_public_packages: 0,
        used_public_crates: Vec::new(),
    };
    if owner != NameOwner::Public {
        claimed.used_public_crates = displaced::find_spared(&app, &patterns).await?;
    }
    if wanted.dry_run && owner != NameOwner::Public {
        (claimed.public_packages, claimed.other_public_packages) =
            displaced::find(&app, &patterns).await?;
    }
    if let NameOwner::Team(name) = owner {
        let team = Owner::Team(name);
        let mut lacking = without_owner(&app, &caller, &patterns, &team).await?;
        if !wanted.dry_run {
            claimed.remaining = lacking.len().saturating_sub(NAMESPACE_PACKAGES_MAX);
            lacking.truncate(NAMESPACE_PACKAGES_MAX);
        }
        for package in lacking {
            claimed.new_packages.push(package.to_string());
            if !wanted.dry_run {
                let add = OwnershipCommand::AddOwners(vec![team.clone()]);
                caller.execute_another(add.of(package)).await?;
            }
        }
    }
    Ok(Json(claimed))
}

/// Returns the packages in a new namespace that lack this owner. Those in a more specific one belong to others.
async fn without_owner(
    app: &Arc<App>,
    caller: &Caller,
    patterns: &[Pattern],
    owner: &Owner,
) -> Result<Vec<PackageId>, ApiError> {
    let format = patterns.first().map_or(Format::Crate, Pattern::format);
    let visibility = visibility_for(app, Some(caller));
    let mut access = Access::clone(&app.cluster.access());
    for pattern in patterns {
        access.claim(pattern.clone(), NameOwner::Company);
    }
    let policy = app.cluster.read().policy()?;
    let mut lacking = Vec::new();
    for package in packages(app, format, visibility.clone()).await? {
        let namespace = access.namespace_of(&package, &policy);
        if namespace.is_some_and(|(pattern, _)| patterns.contains(pattern))
            && owners(app, &visibility, &package)?.is_some_and(|known| !known.contains(owner))
        {
            lacking.push(package);
        }
    }
    Ok(lacking)
}

/// Release a namespace.
///
/// From then on, the next most specific one decides who can create the packages. Needs the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/namespaces/{*pattern}", operation_id = "release_namespace", tag = "packages",
    params(PatternPath),
    responses(
        (status = 200, description = "No one has claimed this namespace. There may have been no claim before.", body = ReleasedNamespace),
        (status = 400, description = "Invalid pattern."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "The pattern is a private name of the policy, or a package with a usable version would belong to a public registry."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn release(
    Admin(caller): Admin,
    Path(PatternPath { pattern }): Path<PatternPath>,
) -> Result<Json<ReleasedNamespace>, ApiError> {
    let patterns = Namespace::patterns(&pattern)?;
    let command = AccessCommand::ReleaseNamespace { patterns };
    let events = caller.execute(command).await?.events;
    let released = events.iter().filter_map(|event| match event {
        Event::Access(AccessEvent::NamespaceReleased { pattern }) => Some(pattern.to_string()),
        _ => None,
    });
    Ok(Json(ReleasedNamespace { patterns: released.collect() }))
}

/// List missing namespaces.
///
/// Only administrators can create packages of Python, npm, Maven, Go and Ruby whose names no namespace contains. This returns the namespaces that
/// existing packages lack. Unless it is a dry run, nodes up to release 0.7.0 then require namespaces, too. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/namespaces", operation_id = "require_namespaces", tag = "packages",
    request_body = NamespaceRequirement,
    responses(
        (status = 200, description = "The missing namespaces.", body = MissingNamespaces),
        (status = 400, description = "The body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn require(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    body: IncomingBody,
) -> Result<Json<MissingNamespaces>, ApiError> {
    let wanted: NamespaceRequirement = body.json().await?;
    let missing = missing::find(&app, &caller).await?;
    if !wanted.dry_run {
        caller.execute(AccessCommand::RequireNamespaces).await?;
    }
    Ok(Json(missing))
}
