//! How owners add a pipeline to a package.

use cratekeeper_cluster::Request;
use cratekeeper_domain::{
    Login, Owner, OwnershipCommand, PackageId, Pattern, TrustId, TrustedPipeline,
};
use tokio::time::Instant;

use crate::http::api::new_trust::trust_jobs;
use crate::http::api::trusts::DEFAULT_SCOPES;
use crate::http::error::ApiError;
use crate::http::pages::form::{Form, unknown_change};
use crate::http::pages::issuers::known_issuers;
use crate::http::pages::visit::Visit;
use crate::random::random_bytes;

/// Trusts the pipeline that the form describes, and makes its account an owner of the package.
pub(super) async fn add_pipeline(
    visit: &Visit,
    package: &PackageId,
    form: &Form,
) -> Result<(), ApiError> {
    let (app, visitor) = (&visit.app, visit.caller()?);
    let issuer = known_issuers(app).find(|issuer| issuer.url == form.text("issuer"));
    let issuer = issuer.ok_or_else(unknown_change)?;
    let claims = issuer.claims(form)?;
    let trust = TrustedPipeline {
        id: TrustId::from_random(random_bytes()),
        login: Login::of_jobs(issuer.name, &claims)?,
        issuer: issuer.url.to_owned(),
        claims,
        scopes: DEFAULT_SCOPES.to_vec(),
        crates: vec![Pattern::parse(package.as_str())?],
    };
    let created = trust_jobs(app, visitor, trust).await?;
    if created.owned_crates.contains(package.as_str()) {
        return Ok(());
    }
    // The package belongs to others, and the visitor is an administrator.
    let owner = Owner::Account(Login::parse(&created.login)?);
    let command = OwnershipCommand::AddOwners(vec![owner]).of(package.clone());
    let request = Request::new(visitor.author().await?, command);
    let deadline = Instant::now() + app.settings.publish_deadline;
    app.cluster.execute(request, deadline).await?;
    Ok(())
}
