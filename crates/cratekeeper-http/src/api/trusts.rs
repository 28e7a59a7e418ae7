//! `/api/v1/trusts`: trusted pipelines, whose jobs act as an account without a stored secret.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{
    self as api, Acknowledgment, CreatedTrust, Explanation, IdentityToken, Issuer, NewTrust,
    TrustList,
};
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{
    AccessCommand, Login, PackageId, Pattern, Scope, Timestamp, TrustId, TrustedJobs,
    TrustedPipeline,
};
use cratekeeper_services::app::App;
use http::Uri;

use crate::api::new_trust::{must_own_its_packages, trust_jobs, with_branch_rule};
use crate::error::ApiError;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::{no_package, owners};
use crate::request::owners::manages_package;
use crate::request::query::parameter;

/// What jobs may do if no one has chosen anything else: build, and publish new versions.
pub const DEFAULT_SCOPES: [Scope; 2] = [Scope::Read, Scope::PublishUpdate];

fn to_api(known: &TrustedJobs, issuers: &[Issuer]) -> api::Trust {
    let trust = &known.trust;
    let issuer = issuers.iter().find(|issuer| issuer.url == trust.issuer);
    api::Trust {
        id: trust.id.to_string(),
        login: trust.login.to_string(),
        issuer: issuer.map_or(&trust.issuer, |issuer| &issuer.name).clone(),
        claims: trust.claims.clone(),
        scopes: trust.scopes.iter().map(ToString::to_string).collect(),
        crates: trust.crates.iter().map(ToString::to_string).collect(),
        any_branch: trust.writes_from_any_branch(issuer.map_or("", |issuer| &issuer.name)),
        ids: known.ids.clone(),
        created_by: known.by.as_ref().map(ToString::to_string),
        created_at: Timestamp(known.since_ms),
    }
}

/// List trusted pipelines.
///
/// The scope `admin` shows all of them. Other callers see those that they have trusted, and those for their own account. Owners of a package
/// see all pipelines that can publish it, if they name it.
#[utoipa::path(
    get, path = "/api/v1/trusts", operation_id = "list_trusts", tag = "accounts",
    params(
        ("package" = Option<String>, Query, description = "Show only pipelines that act as an owner of this package and may change it."),
        ("crate" = Option<String>, Query, description = "The same as `package`, for the CLI of 0.7.0."),
    ),
    responses(
        (status = 200, description = "The trusted pipelines and the configured issuers.", body = TrustList),
        (status = 403, description = "The account is disabled, or does not own the package."),
        (status = 404, description = "There is no such package."),
    ),
    security(("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    caller: Caller,
    uri: Uri,
) -> Result<Json<TrustList>, ApiError> {
    caller.authenticate()?;
    let issuers = issuers(&app);
    let access = app.cluster.access();
    let show = |it: &TrustedJobs| to_api(it, &issuers);
    let package = parameter(uri.query(), "package").or_else(|| parameter(uri.query(), "crate"));
    let trusts = match package {
        Some(package) => {
            caller.may_read()?;
            let id = PackageId::parse(&package)
                .map_err(|_| ApiError::missing(format!("there is no package `{package}`")))?;
            let found = owners(&app, &visibility_for(&app, Some(&caller)), &id)?;
            let owners = found.ok_or_else(|| no_package(&id))?;
            if !manages_package(&app, &caller, &id, &owners) {
                return Err(ApiError::forbidden(format!(
                    "only owners of {} can see its trusted pipelines",
                    id.in_words()
                )));
            }
            access.pipelines_of(&id, &owners).map(show).collect()
        }
        None => {
            let sees_all = caller.require(Scope::Admin, None).is_ok();
            let own = &caller.account.login;
            let sees = |it: &&TrustedJobs| {
                sees_all || it.by.as_ref() == Some(own) || it.trust.login == *own
            };
            access.trusts.values().filter(sees).map(show).collect()
        }
    };
    Ok(Json(TrustList { trusts, issuers }))
}

fn issuers(app: &App) -> Vec<Issuer> {
    let issuers = app
        .authentication
        .issuers
        .all()
        .map(|(name, url)| Issuer { name: name.to_owned(), url: url.to_owned() });
    issuers.collect()
}

/// Trust a pipeline.
///
/// From then on, its jobs can act as the account with their OIDC tokens. The account also becomes an owner of those packages in `crates`
/// that the caller owns. If there are more than 200, repeat the call. A pipeline can never do more than its creator: callers without the scope
/// `admin` must name one repository, project or service account, need the scope `change-owners`, and cannot use accounts of others. A new account
/// must then have the name of the issuer and the source, such as `gitlab.acme.anvils`.
/// If a pipeline with the same jobs is already trusted, it gets the additional packages and scopes. It has the same scopes for all of its packages, so a
/// request with a new scope must name all of them. If someone else has trusted the pipeline, it must have these scopes already, and the caller must own
/// these packages. A package that only pipelines can publish gets another one only with the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/trusts", operation_id = "create_trust", tag = "accounts",
    request_body = NewTrust,
    responses(
        (status = 200, description = "The trusted pipeline. It may have existed before.", body = CreatedTrust),
        (status = 400, description = "The login, issuer, claims, scopes or patterns are invalid, there are 10000 trusted pipelines, or the body is not valid JSON."),
        (status = 403, description = "The caller may not trust this pipeline, or the account is disabled."),
        (status = 409, description = "A trusted pipeline has the same claims, and cannot get these rights in addition."),
    ),
    security(("token" = [])),
)]
pub async fn create(
    State(app): State<Arc<App>>,
    caller: Caller,
    body: IncomingBody,
) -> Result<Json<CreatedTrust>, ApiError> {
    caller.authenticate()?;
    let new: NewTrust = body.json().await?;
    let any_branch = new.any_branch;
    let trust = with_branch_rule(&app, &caller, validate(&app, new)?, any_branch)?;
    Ok(Json(trust_jobs(&app, &caller, trust).await?))
}

fn validate(app: &App, new: NewTrust) -> Result<TrustedPipeline, ApiError> {
    let issuer = app.authentication.issuers.all().find(|(name, _)| *name == new.issuer);
    let (_, issuer) = issuer.ok_or_else(|| {
        let name = &new.issuer;
        ApiError::invalid(format!(
            "there is no issuer `{name}`; add `[issuer.{name}]` to the configuration of all nodes, or choose another one"
        ))
    })?;
    let scopes = new.scopes.iter().map(|scope| Scope::parse(scope));
    let crates = new.crates.iter().map(|krate| Pattern::parse(krate));
    Ok(TrustedPipeline {
        id: TrustId::from_random(random_bytes()),
        login: Login::parse(&new.login)?,
        issuer: issuer.to_owned(),
        scopes: if new.scopes.is_empty() {
            DEFAULT_SCOPES.to_vec()
        } else {
            scopes.collect::<Result<_, _>>()?
        },
        crates: crates.collect::<Result<_, _>>()?,
        claims: new.claims,
    })
}

/// Stop trusting a pipeline.
///
/// Its jobs can no longer act as the account, even if they are already running. Needs the scope `admin`, unless the caller has trusted the
/// pipeline, has its scopes and packages and `change-owners`, and is not a job. The caller must also own those of the packages that its account owns.
#[utoipa::path(
    delete, path = "/api/v1/trusts/{trust}", operation_id = "remove_trust", tag = "accounts",
    params(("trust" = String, Path, description = "ID of the pipeline, as shown in lists.")),
    responses(
        (status = 200, description = "The pipeline is no longer trusted.", body = Acknowledgment),
        (status = 400, description = "Invalid ID."),
        (status = 403, description = "Someone else has trusted the pipeline or owns its packages, and the token does not have the scope `admin`."),
        (status = 404, description = "There is no such trusted pipeline."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    State(app): State<Arc<App>>,
    caller: Caller,
    Path(trust): Path<String>,
) -> Result<Json<Acknowledgment>, ApiError> {
    distrust(&app, &caller, &trust).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Removes the trusted pipeline with this ID.
pub async fn distrust(app: &Arc<App>, caller: &Caller, id: &str) -> Result<(), ApiError> {
    let trust = TrustId::parse(id)?;
    must_own_its_packages(app, caller, &trust).await?;
    caller.execute(AccessCommand::DistrustJobs { trust }).await?;
    Ok(())
}

/// Explain an OIDC token.
///
/// Shows the claims in the OIDC token of a job, and which trusted pipeline it matches. Changes nothing. The OIDC token itself is the
/// permission for this call.
#[utoipa::path(
    post, path = "/api/v1/trusts/explain", operation_id = "explain_identity_token", tag = "accounts",
    request_body = IdentityToken,
    responses(
        (status = 200, description = "The explanation.", body = Explanation),
        (status = 400, description = "The body is not valid JSON."),
        (status = 401, description = "The OIDC token is invalid, or its issuer is not configured."),
    ),
    security(()),
)]
pub(crate) async fn explain(
    State(app): State<Arc<App>>,
    body: IncomingBody,
) -> Result<Json<Explanation>, ApiError> {
    let sent: IdentityToken = body.json().await?;
    let job = app.authentication.issuers.verify(&sent.jwt, app.cluster.time_ms()).await?;
    let access = app.cluster.access();
    let (trust, problem) = match access.trust_for(&job.issuer, &job.claims) {
        Ok(trust) => (Some(trust), None),
        Err(rejection) => (None, Some(rejection.sentence)),
    };
    Ok(Json(Explanation {
        issuer: job.issuer.clone(),
        claims: job.claims.clone(),
        login: trust.map(|trust| trust.login.to_string()),
        trust: trust.map(|trust| trust.id.to_string()),
        problem,
    }))
}
