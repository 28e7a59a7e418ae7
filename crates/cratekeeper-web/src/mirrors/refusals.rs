//! The recorded refusals, each with what the policy says now: someone may have allowed the version since, or an advisory may have reported it.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_api::Refusal;
use cratekeeper_domain::{PolicyVerdict, PublicId, Version};
use cratekeeper_formats::public::PublicVersions;
use cratekeeper_http::api::refusals::list_for;
use cratekeeper_http::api::upstreams::mirrored_crate;
use cratekeeper_http::error::ApiError;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;
use cratekeeper_pages::{Neighbors, RefusalRemedy, RefusalRow, Refusals};
use cratekeeper_services::app::App;
use futures::future::join_all;
use tokio::time::timeout;

use super::{Part, format_of};
use crate::visit::Visit;

/// Number of refusals on all pages.
const LISTED_MAX: usize = 1000;
/// If a stored version list takes longer to read, the row does not say whether the version is allowed now.
const VERSIONS_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn list(
    visit: &Visit,
    upstream: Option<&str>,
    part: &Part,
) -> Result<(Refusals, Neighbors), ApiError> {
    let mut all = list_for(&visit.app, visit.signed_in(), upstream, LISTED_MAX).await?;
    (all.refusals).retain(|refusal| format_of(&visit.app, &refusal.upstream).is_some());
    let total = all.refusals.len();
    let (shown, neighbors) = part.of(all.refusals);

    let lookups = shown.iter().map(|refusal| async move {
        let id = public_id(&visit.app, refusal)?;
        timeout(VERSIONS_TIMEOUT, stored_versions(&visit.app, &id)).await.ok()?
    });
    let lists = join_all(lookups).await;
    let reading = visit.read(move |app, _| {
        let mut rows = Vec::new();
        for (refusal, versions) in shown.into_iter().zip(lists) {
            let verdict = match public_id(app, &refusal) {
                Some(id) => of_package(app, &id, versions.as_deref(), &refusal.version)?,
                None => of_crate(app, &refusal)?,
            };
            let recorded = refusal.allow_command.clone().map(RefusalRemedy::Command);
            let remedy = verdict.or(recorded).unwrap_or(RefusalRemedy::Unknown);
            let format = format_of(app, &refusal.upstream);
            rows.extend(format.map(|format| RefusalRow { format, refusal, remedy }));
        }
        Ok(Refusals {
            rows,
            total,
            is_incomplete: all.incomplete,
            contact: app.cluster.read().policy()?.contact.clone(),
        })
    });
    Ok((reading.await?, neighbors))
}

fn public_id(app: &App, refusal: &Refusal) -> Option<PublicId> {
    app.mirrors.public_named(&refusal.upstream)?.id(&refusal.name)
}

/// Sends no request to the upstream.
pub(crate) async fn stored_versions(app: &App, id: &PublicId) -> Option<Arc<PublicVersions>> {
    // Without the advisories, malware would look allowed.
    app.mirrors.osv.ready(id.format()).await.ok()?;
    app.mirrors.public_named(id.upstream().as_str())?.documents.stored_versions(id).await.ok()?
}

/// Returns `None` if nothing is known to have changed since the refusal.
fn of_package(
    app: &App,
    id: &PublicId,
    versions: Option<&PublicVersions>,
    version: &str,
) -> Result<Option<RefusalRemedy>, ApiError> {
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, id)?;
    let judge = verdicts.at(versions, app.cluster.time_ms());
    let judged = judge.explain(version);
    if judged.malicious {
        return Ok(Some(RefusalRemedy::Malware));
    }
    let Some(listed) = versions.and_then(|it| it.get(version)) else {
        // A path is in no list, and its verdict needs none.
        let is_free = id.package().is_upstream_path() && judged.verdict == PolicyVerdict::Free;
        return Ok(is_free.then_some(RefusalRemedy::AllowedNow));
    };

    // A file can be younger than its version, and some rules only decide when they see a file.
    let mut files = listed.files.iter();
    let is_free = judged.verdict == PolicyVerdict::Free
        && files.all(|file| !judge.explain_file(version, &file.name).is_refused())
        && !judge.needs_license(version)
        && !verdicts.needs_extensions(versions, version, app.cluster.time_ms());
    let command = judged.allow_command.map(RefusalRemedy::Command);
    Ok(is_free.then_some(RefusalRemedy::AllowedNow).or(command))
}

fn of_crate(app: &App, refusal: &Refusal) -> Result<Option<RefusalRemedy>, ApiError> {
    let (Ok(krate), Ok(version)) =
        (mirrored_crate(&refusal.upstream, &refusal.name), Version::parse(&refusal.version))
    else {
        return Ok(None);
    };
    let (policy, now_ms) = (app.cluster.read().policy()?, app.cluster.time_ms());
    let about = policy.about(&krate);
    if about.is_malicious(&version) {
        return Ok(Some(RefusalRemedy::Malware));
    }

    let recorded = app.cluster.read().upstream_crate(&krate)?;
    let known = recorded.as_ref().and_then(|it| it.versions.get(&version));
    let is_free = known.is_some_and(|it| about.verdict(&it.facts(), now_ms) == PolicyVerdict::Free);
    let is_allowed = is_free && !policy.keeps_private(&krate, false, now_ms);
    Ok(is_allowed.then_some(RefusalRemedy::AllowedNow))
}
