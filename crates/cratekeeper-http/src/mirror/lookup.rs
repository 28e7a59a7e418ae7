//! Finds mirrors, the index files of their crates, and their tarballs. Asks the upstream if that is necessary.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{DownloadRules, ImmediateRead, ReadError, UpstreamFile};
use cratekeeper_domain::{Format, PolicyVerdict, Timestamp, UpstreamCrateId, Version, Visibility};
use cratekeeper_mirror::{
    FRESH_FOR, FailureKind, Mirror, MirrorFailure, MirroredTarball, Origin, UPDATE_FRESH_FOR,
    is_private, is_reserved, is_withheld,
};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::contact::serves_without_quorum;
use crate::request::lookup::must_know_what_is_stored;

/// An index file, and where it comes from.
pub(super) struct FoundFile {
    pub(super) file: Arc<UpstreamFile>,
    pub(super) from: Origin,
    /// Time since the last check. `None` if the file was just checked.
    pub(super) age: Option<Duration>,
}

/// Returns the mirror of an upstream, as soon as this node has the known advisories. A client that can only read some packages cannot use it.
pub async fn mirror<'a>(
    app: &'a App,
    caller: Option<&Caller>,
    upstream: &str,
) -> Result<&'a Arc<Mirror>, ApiError> {
    let mirror = app.mirrors.get(upstream).ok_or_else(|| {
        ApiError::missing(
            "there is no such mirror in this registry; check the index URL in cargo's configuration",
        )
    })?;
    if !visibility_for(app, caller).shows_all_crates() {
        return Err(ApiError::forbidden(
            "this token can only read some packages, so it cannot use mirrors; create one without `--package`, or with `--package '*'`",
        ));
    }
    app.mirrors.osv.loaded(Format::Crate).await?;
    must_know_what_is_stored(app, mirror.is_offline()).await?;
    Ok(mirror)
}

/// Fails while rules cannot recognize malware. After a start, this waits for RustSec, but never for OSV.
async fn must_know_malware(app: &App) -> Result<(), ApiError> {
    if let Err(failure) = app.mirrors.osv.ready(Format::Crate).await {
        // A node that cannot read its state reports that instead.
        app.cluster.read().policy()?;
        return Err(failure.into());
    }
    Ok(())
}

/// Like [`must_know_malware`], for a crate that is not recorded. A private name is refused at once, because no advisory would change that.
async fn check_unrecorded(
    app: &App,
    caller: Option<&Caller>,
    krate: &UpstreamCrateId,
) -> Result<(), ApiError> {
    if app.mirrors.osv.is_awaited(Format::Crate)
        && is_private(&app.cluster, krate)?
        && !hides_own(app, caller, krate)?
    {
        return Err(MirrorFailure::private(krate, &app.settings.registry_name).into());
    }
    must_know_malware(app).await
}

/// Fails for what clients get only if builds have used it: any version before the advisories are read, and a crate with a reserved name.
async fn check_earlier_use(
    app: &App,
    caller: Option<&Caller>,
    krate: &UpstreamCrateId,
    version: &Version,
) -> Result<(), ApiError> {
    if !needs_earlier_use(app, krate)? {
        return Ok(());
    }

    let (cluster, id, wanted) = (app.cluster.clone(), krate.clone(), version.clone());
    let reading = spawn_blocking(move || {
        let is_used = cluster.read().uses(&id)?.iter().any(|first| first.version == wanted);
        let is_recorded = is_used || cluster.read().upstream_crate(&id)?.is_some();
        Ok::<_, ReadError>((is_used, is_recorded, is_withheld(&cluster, &id)?))
    });
    let (is_used, is_recorded, is_withheld) = reading.await??;
    if !is_recorded {
        return check_unrecorded(app, caller, krate).await;
    }
    if is_withheld && hides_own(app, caller, krate)? {
        return Err(MirrorFailure::missing(krate.lower_name(), krate.upstream()).into());
    }
    if is_withheld {
        return Err(MirrorFailure::private(krate, &app.settings.registry_name).into());
    }
    if is_used { Ok(()) } else { must_know_malware(app).await }
}

fn needs_earlier_use(app: &App, krate: &UpstreamCrateId) -> Result<bool, ReadError> {
    Ok(app.mirrors.osv.is_awaited(Format::Crate) || is_reserved(&app.cluster, krate)?)
}

/// Returns the index file of a crate. `known_position` is that of the client's copy. The client looks for something newer if
/// `is_current` returns true for the recorded file.
pub(super) async fn index_file(
    app: &App,
    mirror: &Mirror,
    caller: Option<&Caller>,
    krate: &UpstreamCrateId,
    known_position: Option<u64>,
    is_current: impl Fn(&UpstreamFile) -> bool,
) -> Result<FoundFile, ApiError> {
    let recorded = recorded_file(app, krate, known_position).await?;
    let Some(recorded) = recorded else {
        return first_file(app, mirror, caller, krate).await;
    };
    let fresh_for = fresh_for(is_current(&recorded));
    if let Some(age) = mirror.checks.fresh(krate, fresh_for) {
        return Ok(FoundFile { file: recorded, from: Origin::Cache, age: Some(age) });
    }
    match mirror.checks.update(krate, fresh_for).await {
        Ok(sequence) => checked(app, krate, sequence).await,
        // The recorded file is better than an error.
        Err(_) => Ok(FoundFile {
            file: recorded,
            from: Origin::Stale,
            age: Some(mirror.checks.age(krate)),
        }),
    }
}

/// Returns the time after which a recorded file must be checked. A client whose copy is current looks for something newer.
pub(super) fn fresh_for(is_current: bool) -> Duration {
    if is_current { UPDATE_FRESH_FOR } else { FRESH_FOR }
}

/// Returns what this registry has recorded. Fails if the crate is private.
async fn recorded_file(
    app: &App,
    krate: &UpstreamCrateId,
    known_position: Option<u64>,
) -> Result<Option<Arc<UpstreamFile>>, ApiError> {
    let recorded = app.cluster.upstream_file(krate, known_position).await?;
    if let Some(file) = &recorded {
        must_be_public(app, krate, file)?;
    }
    Ok(recorded)
}

pub(super) fn must_be_public(
    app: &App,
    krate: &UpstreamCrateId,
    file: &UpstreamFile,
) -> Result<(), ApiError> {
    if file.is_private {
        return Err(MirrorFailure::private(krate, &app.settings.registry_name).into());
    }
    Ok(())
}

/// Returns the file after a check that has recorded it up to `sequence`.
async fn checked(app: &App, krate: &UpstreamCrateId, sequence: u64) -> Result<FoundFile, ApiError> {
    let file = recorded_file(app, krate, Some(sequence)).await?;
    let missing = || MirrorFailure::missing(krate.lower_name(), krate.upstream());
    Ok(FoundFile { file: file.ok_or_else(missing)?, from: Origin::Upstream, age: None })
}

/// Asks the upstream for a crate that is not recorded.
async fn first_file(
    app: &App,
    mirror: &Mirror,
    caller: Option<&Caller>,
    krate: &UpstreamCrateId,
) -> Result<FoundFile, ApiError> {
    check_unrecorded(app, caller, krate).await?;

    // If the name is private only because of a crate that a reading limit hides from the client, the answer must be the same as if the
    // upstream did not have the crate.
    if !(is_private(&app.cluster, krate)? && hides_own(app, caller, krate)?) {
        match mirror.checks.first(krate).await {
            Ok(sequence) => return checked(app, krate, sequence).await,
            // The failure can be about our own crate, of which the client must not know.
            Err(failure) if !hides_own(app, caller, krate)? => return Err(failure.into()),
            Err(_) => {}
        }
    }
    let sequence = mirror.hidden.first(krate).await?;
    checked(app, krate, sequence).await
}

/// Returns whether a reading limit hides a crate of this registry with the same name from the client. If the policy or a namespace makes the name
/// private, that does not matter, because the client may know them.
pub(crate) fn hides_own(
    app: &App,
    caller: Option<&Caller>,
    krate: &UpstreamCrateId,
) -> Result<bool, ApiError> {
    hides_own_from(app, &visibility_for(app, caller), krate)
}

/// Returns whether a reader may learn that the tarballs of a recorded crate are withheld. That must not reveal a hidden crate. This can block
/// for a moment.
pub fn shows_as_withheld(
    app: &App,
    visibility: &Visibility,
    krate: &UpstreamCrateId,
) -> Result<bool, ApiError> {
    Ok(is_withheld(&app.cluster, krate)? && !hides_own_from(app, visibility, krate)?)
}

fn hides_own_from(
    app: &App,
    visibility: &Visibility,
    krate: &UpstreamCrateId,
) -> Result<bool, ApiError> {
    let Some(name) = krate.own_name() else {
        return Ok(false);
    };
    let (policy, now_ms) = (app.cluster.read().policy()?, app.cluster.time_ms());
    Ok(app.cluster.read().has_crate(&name)?
        && !app.cluster.can_see(visibility, &name)?
        && !policy.keeps_private(krate, false, now_ms)
        && !app.cluster.access().reserves_crate(krate, &policy, now_ms))
}

/// Returns the tarball of a version, unless a rule refuses it. That also applies to a stored tarball.
pub async fn tarball(
    app: &App,
    mirror: &Mirror,
    caller: Option<&Caller>,
    name: &str,
    version: &str,
) -> Result<MirroredTarball, ApiError> {
    let (krate, version) = parse(mirror, name, version)
        .ok_or_else(|| ApiError::missing("there is no such version"))?;
    // This comes first, because the verdicts must be later than the advisories for which it waits.
    Box::pin(check_earlier_use(app, caller, &krate, &version)).await?;
    let recorded = recorded_file(app, &krate, None).await?;
    let file = match recorded.filter(|file| file.tarballs.contains_key(&version)) {
        Some(file) => {
            if mirror.checks.fresh(&krate, FRESH_FOR).is_none() {
                // This build uses what is recorded. Later ones notice if the upstream has removed the version.
                mirror.checks.start(&krate);
            }
            file
        }
        None => newer_file(app, mirror, caller, &krate, &version).await?,
    };
    let file = with_license(app, mirror, &krate, &version, file).await?;
    let found = file.tarballs.get(&version).ok_or_else(|| {
        let wanted = format!("{} {version}", file.name);
        if mirror.is_offline() {
            MirrorFailure::offline(FailureKind::Missing, &wanted, krate.upstream())
        } else {
            MirrorFailure::missing(&wanted, krate.upstream())
        }
    })?;
    let tarball =
        MirroredTarball { krate, name: file.name.clone(), version, checksum: found.checksum };
    check_rules(app, &tarball, found.rules())
        .inspect_err(|_| mirror.measures.refusals.deny.increment(1))?;
    if let Some(rule) = &found.rules().watched_by {
        mirror.measures.refusals.watch.increment(1);
        let MirroredTarball { krate, version, .. } = &tarball;
        tracing::info!(%krate, %version, rule, "a rule that only watches matches a download");
    }
    Ok(tarball)
}

/// Like [`tarball`], but returns `None` if that would refuse, wait, check the upstream, or log something.
pub(super) fn tarball_at_once(
    app: &App,
    read: ImmediateRead<'_>,
    mirror: &Mirror,
    name: &str,
    version: &str,
) -> Option<MirroredTarball> {
    let (krate, version) = parse(mirror, name, version)?;
    if needs_earlier_use(app, &krate).ok()? {
        return None;
    }
    let file = read.upstream_file(&krate, None)?;
    must_be_public(app, &krate, &file).ok()?;
    mirror.checks.fresh(&krate, FRESH_FOR)?;

    let found = file.tarballs.get(&version)?;
    let rules = Some(found.rules()).filter(|it| !it.needs_license && it.watched_by.is_none())?;
    let tarball =
        MirroredTarball { krate, name: file.name.clone(), version, checksum: found.checksum };
    check_rules(app, &tarball, rules).ok()?;
    Some(tarball)
}

fn parse(mirror: &Mirror, name: &str, version: &str) -> Option<(UpstreamCrateId, Version)> {
    Some((mirror.krate(&name.to_ascii_lowercase())?, Version::parse(version).ok()?))
}

/// Fails if a rule denies the version.
fn check_rules(
    app: &App,
    tarball: &MirroredTarball,
    rules: &DownloadRules,
) -> Result<(), ApiError> {
    let PolicyVerdict::Denied { rule, until_ms } = &rules.verdict else {
        return Ok(());
    };
    let MirroredTarball { krate, name, version, .. } = tarball;
    let verdict = (rule.as_str(), until_ms.map(|ms| Timestamp(ms).to_string()));
    let (policy, url) = (app.cluster.read().policy()?, &app.settings.public_url);
    Err(MirrorFailure::refused(krate, name, version, verdict, &policy, url).into())
}

/// Returns the index file for a client that knows a version which is not recorded. It comes from a lock file.
async fn newer_file(
    app: &App,
    mirror: &Mirror,
    caller: Option<&Caller>,
    krate: &UpstreamCrateId,
    version: &Version,
) -> Result<Arc<UpstreamFile>, ApiError> {
    let found = index_file(app, mirror, caller, krate, None, |_| true).await?;
    if found.from == Origin::Stale && !found.file.tarballs.contains_key(version) {
        let wanted = format!("{} {version}", krate.lower_name());
        if serves_without_quorum(app) {
            let why = "this registry has no quorum, so it cannot record new versions";
            return Err(MirrorFailure::here(&why, &wanted, krate.upstream()).into());
        }
        return Err(MirrorFailure::late(&wanted, krate.upstream()).into());
    }
    Ok(found.file)
}

/// Makes sure that the license of a version is recorded if a rule needs it. So the first download can be refused, too.
async fn with_license(
    app: &App,
    mirror: &Mirror,
    krate: &UpstreamCrateId,
    version: &Version,
    file: Arc<UpstreamFile>,
) -> Result<Arc<UpstreamFile>, ApiError> {
    let needed = file.tarballs.get(version).filter(|tarball| tarball.rules().needs_license);
    let Some(checksum) = needed.map(|tarball| tarball.checksum) else {
        return Ok(file);
    };
    let tarball = MirroredTarball {
        krate: krate.clone(),
        name: file.name.clone(),
        version: version.clone(),
        checksum,
    };
    mirror.fetches.read_license(tarball).await?;
    let newer = recorded_file(app, krate, None).await?;
    let is_known = |file: &Arc<UpstreamFile>| {
        let tarball = file.tarballs.get(version);
        tarball.is_some_and(|tarball| !tarball.rules().needs_license)
    };
    newer.filter(is_known).ok_or_else(|| {
        let wanted = format!("{} {version}", file.name);
        MirrorFailure::here(&"its license cannot be recorded", &wanted, krate.upstream()).into()
    })
}
