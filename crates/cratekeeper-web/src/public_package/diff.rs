//! `/upstream/{upstream}/{name}/diff/{from}...{to}`: the changes between two versions of a mirrored crate. The mirror fetches those that it has not
//! stored, as for a download, and follows the same rules.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{
    CRATES_IO, CrateName, CrateVerdicts, PolicyVerdict, UpstreamCrateId, Version,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::mirror::{download, lookup};
use cratekeeper_pages::{ComparedVersion, DiffHead, VersionUrl};
use cratekeeper_services::app::App;
use tokio::try_join;

use super::crate_listing::{not_used_yet, requested};
use crate::archive_fetch::Archive;
use crate::diff::{Comparable, Comparison, DiffRequest, previous};
use crate::visit::Visit;

/// What is recorded about a crate.
struct Recorded {
    name: String,
    versions: Vec<RecordedVersion>,
    /// The one that new builds use.
    newest: Version,
}

struct RecordedVersion {
    version: Version,
    yanked: bool,
    /// False if a rule refuses its downloads.
    is_offered: bool,
    published_at_ms: Option<u64>,
}

pub(crate) async fn show(
    visit: Visit,
    Path((upstream, name, asked)): Path<(String, String, String)>,
) -> Response {
    let asked = DiffRequest::parse(&asked);
    let (krate, recorded) = match load(&visit, &upstream, &name).await {
        Ok(loaded) => loaded,
        Err(error) => return visit.answer(Err(error)),
    };
    let versions = try_join!(
        comparable(&visit, &krate, &recorded, asked.from.unwrap_or(asked.to)),
        comparable(&visit, &krate, &recorded, asked.to)
    );
    let versions = versions.map(|(before, after)| [before, after]);
    let newest = recorded.newest;
    let offered = recorded.versions.iter().filter(|one| one.is_offered);
    let before = previous(offered.clone().map(|it| (&it.version, it.yanked)), &newest);
    let suggested = [before.as_ref().unwrap_or(&newest), &newest].map(Version::to_string);
    let head = DiffHead::Mirrored { krate, name: recorded.name, versions: recorded.versions.len() };
    let page = Comparison::new(head, offered.map(|it| &it.version), suggested);
    page.answer(&visit, asked.path, versions).await
}

async fn load(
    visit: &Visit,
    upstream: &str,
    name: &str,
) -> Result<(UpstreamCrateId, Recorded), ApiError> {
    let krate = requested(visit, upstream, name)?;
    let (id, now_ms) = (krate.clone(), visit.app.cluster.time_ms());
    let recorded = visit.read(move |app, _| read(app, &id, now_ms)).await?;
    Ok((krate, recorded))
}

fn read(app: &App, krate: &UpstreamCrateId, now_ms: u64) -> Result<Recorded, ApiError> {
    let recorded = app.cluster.read().upstream_crate(krate)?;
    let recorded = recorded.ok_or_else(|| not_used_yet(app, krate))?;
    let policy = app.cluster.read().policy()?;
    let verdicts = CrateVerdicts::new(krate, &recorded, &policy, now_ms);
    let newest = verdicts.newest_usable().or(verdicts.versions.last());
    let newest = newest.ok_or_else(|| not_used_yet(app, krate))?;
    let versions = verdicts.versions.iter().map(|it| RecordedVersion {
        version: it.recorded.line.version.clone(),
        yanked: it.recorded.line.yanked,
        is_offered: !matches!(it.verdict, PolicyVerdict::Denied { .. }),
        published_at_ms: it.recorded.published_ms,
    });
    Ok(Recorded {
        name: recorded.name().unwrap_or_default().to_owned(),
        versions: versions.collect(),
        newest: newest.recorded.line.version.clone(),
    })
}

/// Makes sure that the tarball of a version is stored. A version that is not recorded is not looked up in the upstream.
async fn comparable(
    visit: &Visit,
    krate: &UpstreamCrateId,
    recorded: &Recorded,
    version: &str,
) -> Result<Comparable, ApiError> {
    let (app, name) = (&visit.app, &recorded.name);
    let parsed = Version::parse(version).ok();
    let known = parsed.and_then(|asked| recorded.versions.iter().find(|it| it.version == asked));
    let known = known.ok_or_else(|| {
        ApiError::missing(format!("there is no version `{version}` of the mirrored crate `{name}`"))
    })?;
    let (visitor, upstream) = (visit.signed_in(), krate.upstream());
    let mirror = lookup::mirror(app, visitor, upstream.as_str()).await?;
    let version = known.version.to_string();
    let tarball = lookup::tarball(app, mirror, visitor, name, &version).await?;
    let checksum = tarball.checksum;
    let is_on_crates_io = mirror.lock_source().ends_with(CRATES_IO);
    let named = CrateName::parse(name).ok().filter(|_| is_on_crates_io);
    Ok(Comparable {
        archive: Some(Archive::of_crate(checksum)),
        shown: ComparedVersion {
            archive_bytes: Some(download::store(app, mirror, tarball).await?),
            published_at_ms: known.published_at_ms,
            code: named.map(|name| VersionUrl::on_docs_rs(&name, &known.version)),
            version,
            ..ComparedVersion::default()
        },
    })
}
