//! Keeps a stolen token from trusting the thief's pipeline for a package that only pipelines can publish. A decision does not see the
//! packages that a pattern matches, so the receiving node checks this.

use std::sync::Arc;

use cratekeeper_domain::{Scope, TrustedPipeline};
use cratekeeper_services::app::App;

use super::former_owners::{current_account, packages_of};
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::catch_up;
use crate::request::read_blocking::read_blocking;

/// Rejects a new or extended pipeline that would gain such a package, unless the caller is an administrator. The caller has asked for `wanted`,
/// and `trust` is what the pipeline becomes.
pub(super) async fn must_respect_requirements(
    app: &Arc<App>,
    caller: &Caller,
    trust: &TrustedPipeline,
    wanted: &TrustedPipeline,
) -> Result<(), ApiError> {
    if Scope::only_read(&trust.scopes) || caller.require(Scope::Admin, None).is_ok() {
        return Ok(());
    }
    catch_up(app).await?;
    let known = app.cluster.access().trusts.get(&trust.id).map(|it| it.trust.clone());
    let (person, account) =
        (current_account(app, caller)?, app.cluster.read().account(&trust.login)?);
    let (trust, wanted) = (trust.clone(), wanted.clone());
    let visibility = visibility_for(app, Some(caller));

    let checked = read_blocking(app, move |app| {
        let own = packages_of(app, &person)?;
        let of_account = account.map(|it| packages_of(app, &it)).transpose()?.unwrap_or_default();
        for id in own.union(&of_account) {
            let gains_rights =
                trust.can_publish(id) && !known.as_ref().is_some_and(|it| it.can_publish(id));
            let becomes_owner = !of_account.contains(id)
                && !Scope::only_read(&wanted.scopes)
                && wanted.crates.iter().any(|pattern| pattern.matches(id));
            if !gains_rights && !becomes_owner {
                continue;
            }
            if app
                .cluster
                .read()
                .package_parts(id, &[])?
                .is_some_and(|it| it.ownership.only_jobs_publish)
            {
                let is_visible = app.cluster.can_see_package(&visibility, id)?;
                let what =
                    if is_visible { id.in_words() } else { "one of these packages".to_owned() };
                return Err(ApiError::forbidden(format!(
                    "only pipelines can publish {what}, so only administrators can add another one; leave it out, or ask an administrator"
                )));
            }
        }
        Ok(())
    });
    checked.await
}
