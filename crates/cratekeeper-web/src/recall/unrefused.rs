//! Finds the versions of a recall that builds may still get from a mirror, now or when a rule ends.

use cratekeeper_api::RecalledVersion;
use cratekeeper_domain::{Condition, Effect, Policy, Rule, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::public_packages::seems_public;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_services::app::App;
use cratekeeper_services::recall::is_path;

/// Returns their names, as `cratekeeper policy deny` accepts them.
pub(super) fn unrefused(
    app: &App,
    visibility: &Visibility,
    versions: &[RecalledVersion],
) -> Result<Vec<String>, ApiError> {
    let (policy, mut names) = (app.cluster.read().policy()?, Vec::new());
    for recalled in versions {
        if !stays_refused(&policy, recalled) && is_mirrored(app, visibility, &recalled.id)? {
            names.push(recalled.name());
        }
    }
    Ok(names)
}

fn stays_refused(policy: &Policy, recalled: &RecalledVersion) -> bool {
    // These are the rules that the command adds.
    let has_denial = [recalled.id.clone(), recalled.name()].iter().any(|name| {
        let denial = policy.rule(&format!("{name} denied"));
        denial.is_some_and(is_permanent)
    });
    match &recalled.rule {
        Some(name) => has_denial || policy.rule(name).is_none_or(is_permanent),
        // An answer about all versions names no rule. For one version, an exception has overridden the denial.
        None => has_denial && recalled.version.is_none(),
    }
}

/// A waiting period refuses new malware, but only for some days.
fn is_permanent(rule: &Rule) -> bool {
    let is_waiting =
        |it: &Condition| matches!(it, Condition::YoungerThan(_) | Condition::NewPackage(_));
    rule.effect == Effect::Deny
        && !rule.watch
        && rule.until_ms.is_none()
        && !rule.conditions.iter().any(is_waiting)
}

/// Returns false if the name is ours, because no rule applies then.
fn is_mirrored(app: &App, visibility: &Visibility, id: &str) -> Result<bool, ApiError> {
    let (upstream, name) = id.split_once('/').unwrap_or_default();
    if app.mirrors.has_paths(upstream) {
        return Ok(is_path(app, id));
    }
    let mirror = app.mirrors.public_named(upstream);
    let Some(public) = mirror.and_then(|it| it.id(name)) else {
        return Ok(app.mirrors.get(upstream).is_some());
    };
    let package = public.package();
    Ok(is_public(&app.cluster, package)? || seems_public(app, visibility, package)?)
}
