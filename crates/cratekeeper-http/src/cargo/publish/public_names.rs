//! Compares the name of a published crate with those of public ones. It becomes private, so builds through a mirror of this registry can no longer
//! get a public crate with this name.

use std::collections::BTreeSet;
use std::time::Duration;

use cratekeeper_api::exception_command::exception_command;
use cratekeeper_domain::words::listed;
use cratekeeper_domain::{Checksum, CrateName, PRIVATE_NAMES, Rejection, UpstreamCrateId};
use cratekeeper_mirror::{Mirror, is_private};
use cratekeeper_services::app::App;
use futures::{StreamExt, stream};
use tokio::time::{Instant, timeout_at};

use crate::error::ApiError;

/// Maximum wait for all upstreams. cargo waits 30 seconds for the answer to a publish.
const UPSTREAM_WAIT_MAX: Duration = Duration::from_secs(5);
/// Maximum number of concurrent lookups. Builds need the same upstreams.
const LOOKUPS_MAX: usize = 32;
/// Maximum number of names in a warning.
const NAMED_MAX: usize = 10;

/// What the publish means for builds that use the crate of an upstream with the same name.
enum Effect {
    Nothing,
    /// Builds have used it, so they can continue.
    BothAreUsed,
    /// No one knows whether it exists, because the upstream must not see the name.
    Unknown,
    /// Builds could no longer get it.
    BuildsFail,
}

/// A crate that an upstream could have under the name of a published one.
struct Namesake<'a> {
    name: &'a CrateName,
    checksum: Checksum,
    mirror: &'a Mirror,
    krate: UpstreamCrateId,
}

/// Returns warnings for the publisher of these crates. Fails if builds could no longer get a public crate.
pub(super) async fn compare(
    app: &App,
    crates: &[(&CrateName, Checksum)],
) -> Result<Vec<String>, ApiError> {
    // For all crates together, because an upstream that does not answer must not delay a large release.
    let deadline = Instant::now() + UPSTREAM_WAIT_MAX;
    let namesakes: Vec<_> = crates.iter().flat_map(|it| namesakes(app, it)).collect();
    let lookups: Vec<_> = namesakes.iter().map(|it| effect(app, it, deadline)).collect();
    let effects: Vec<Effect> = stream::iter(lookups).buffered(LOOKUPS_MAX).collect().await;

    let mut warnings = Vec::new();
    let mut unknown = BTreeSet::new();
    let mut taken = Vec::new();
    for (Namesake { name, krate, .. }, effect) in namesakes.iter().zip(effects) {
        match effect {
            Effect::Nothing => {}
            Effect::BothAreUsed => warnings.push(format!(
                "{} is also used here from {}. Dependencies need registry = \"{}\" to get the private crate.",
                krate.lower_name(),
                krate.upstream(),
                app.settings.registry_name,
            )),
            Effect::Unknown => {
                unknown.insert(name.as_str());
            }
            Effect::BuildsFail => taken.push(describe_taken(krate)),
        }
    }
    if !taken.is_empty() {
        return Err(Rejection::conflict(taken.join("\n")).into());
    }
    warnings.extend(warn_of_unknown(&unknown));
    Ok(warnings)
}

fn namesakes<'a>(app: &'a App, (name, checksum): &(&'a CrateName, Checksum)) -> Vec<Namesake<'a>> {
    let lower_name = name.as_str().to_ascii_lowercase();
    let spellings =
        BTreeSet::from([lower_name.replace('_', "-"), lower_name.replace('-', "_"), lower_name]);
    let mut namesakes = Vec::new();
    for mirror in app.mirrors.all() {
        for krate in spellings.iter().filter_map(|name| mirror.krate(name)) {
            namesakes.push(Namesake { name, checksum: *checksum, mirror, krate });
        }
    }
    namesakes
}

/// Returns one warning for all of these names.
fn warn_of_unknown(names: &BTreeSet<&str>) -> Option<String> {
    let named = listed(names.iter().take(NAMED_MAX).map(|name| format!("`{name}`")));
    let more = match names.len() {
        0 => return None,
        1 => {
            return Some(format!(
                "The name {named} is private from now on, so builds that use a mirror of this registry cannot get a public crate with this name. If they need one, choose another name, and ask an administrator to remove this version, and to run `cratekeeper namespace claim NAME --public`."
            ));
        }
        2..=NAMED_MAX => String::new(),
        all => format!(", and {} more", all - NAMED_MAX),
    };
    Some(format!(
        "These names are private from now on, so builds that use a mirror of this registry cannot get public crates with these names: {named}{more}. If they need one, choose another name, and ask an administrator to remove that version, and to run `cratekeeper namespace claim NAME --public`."
    ))
}

/// Predicts the effect on builds. A failed local read counts as no effect, so that it does not fail the publish.
async fn effect(app: &App, namesake: &Namesake<'_>, deadline: Instant) -> Effect {
    let Namesake { name, checksum, mirror, krate } = namesake;
    match app.cluster.upstream_file(krate, None).await {
        Ok(Some(file)) if !file.is_private => return Effect::BothAreUsed,
        Ok(None) => {}
        Ok(Some(_)) | Err(_) => return Effect::Nothing,
    }
    let (Ok(policy), Ok(false)) =
        (app.cluster.read().policy(), app.cluster.read().has_versions(&name.canonical()))
    else {
        return Effect::Nothing;
    };
    let now_ms = app.cluster.time_ms();
    if is_private(&app.cluster, krate).unwrap_or(true) {
        return Effect::Nothing;
    }
    if policy.keeps_private(krate, true, now_ms) {
        return Effect::Unknown;
    }
    if !policy.allows_only_copies(krate, now_ms) {
        return Effect::Nothing;
    }
    match timeout_at(deadline, mirror.has_other(krate, *checksum)).await.ok().flatten() {
        Some(true) => Effect::BuildsFail,
        Some(false) => Effect::Nothing,
        None => Effect::Unknown,
    }
}

fn describe_taken(krate: &UpstreamCrateId) -> String {
    let (name, upstream) = (krate.lower_name(), krate.upstream());
    let allow = exception_command(&krate.to_string(), [PRIVATE_NAMES]);
    format!(
        "{upstream} has another crate with the name `{name}`, which builds could no longer get; choose another name, or ask an administrator to allow both with `{allow}`"
    )
}
