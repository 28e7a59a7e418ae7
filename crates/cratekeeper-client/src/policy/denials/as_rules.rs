//! Changes denials by replacing the whole policy, which is the only way before feature level 18.

use anyhow::ensure;
use cratekeeper_api::mirrored::MirroredSelector;
use cratekeeper_api::{ChangedDenials, Policy, Rule, UpstreamList};
use cratekeeper_domain::Feature;
use cratekeeper_domain::limits::EXCEPTIONS_MAX;

use super::DenyArguments;
use crate::client::Api;
use crate::policy::exceptions::{is_about_spelling, is_exception};
use crate::policy::{PATH, current};

pub(super) async fn change(
    arguments: &DenyArguments,
    denied: &[MirroredSelector],
    mirrors: Option<&UpstreamList>,
    (mut policy, etag): (Policy, &str),
    api: &Api,
) -> anyhow::Result<ChangedDenials> {
    check_count(denied.len())?;
    let mut changed = ChangedDenials::default();
    for mirrored in denied {
        let reason = arguments.reason.as_deref();
        let only_reason = reason.filter(|_| arguments.undo);
        let earlier = remove_denials(&mut policy, mirrored, only_reason, &mut changed);
        if arguments.undo {
            continue;
        }

        let is_kept = |it: &Rule| arguments.file.is_some() && !it.watch && it.until.is_none();
        let denial = match earlier.into_iter().find(is_kept) {
            Some(existing) => existing,
            None => mirrored.denial(mirrored.format(mirrors), reason)?,
        };
        policy.rule.push(denial.clone());
        changed.denials.push(denial);
    }
    arguments.check_undo(&changed.without_denial)?;
    check_count(policy.rule.iter().filter(|it| is_exception(it)).count())?;
    api.put(&PATH).header("if-match", etag).body(&policy).await?;

    // The registry has completed the names of packages.
    let (stored, _) = current(api, false).await?;
    for denial in &mut changed.denials {
        if let Some(rule) = stored.rule.iter().find(|it| it.name == denial.name) {
            denial.clone_from(rule);
        }
    }
    Ok(changed)
}

fn check_count(count: usize) -> anyhow::Result<()> {
    ensure!(
        count <= EXCEPTIONS_MAX,
        "nothing was changed: {count} denials and exceptions need feature level {}, and this cluster accepts {EXCEPTIONS_MAX}. Upgrade all nodes to 0.5.0 or later, and remove `cluster.feature_level_max`. Until then, deny whole packages or prefixes",
        Feature::MANY_DENIALS.level,
    );
    Ok(())
}

/// The denial of a package and that of one of its versions are different ones.
fn is_denial_of(rule: &Rule, mirrored: &MirroredSelector) -> bool {
    let Some(denied) = rule.deny.as_ref().filter(|_| is_exception(rule)) else {
        return false;
    };
    rule.name == mirrored.denial_name()
        || (denied.version.is_some() == mirrored.conditions.version.is_some()
            && is_about_spelling(rule, &mirrored.text))
}

/// Returns the removed denials. Also removes the exceptions from them, because they would apply to the next one.
fn remove_denials(
    policy: &mut Policy,
    mirrored: &MirroredSelector,
    only_reason: Option<&str>,
    changed: &mut ChangedDenials,
) -> Vec<Rule> {
    let is_meant = |rule: &&Rule| {
        is_denial_of(rule, mirrored)
            && (only_reason.is_none() || rule.reason.as_deref() == only_reason)
    };
    let denials: Vec<Rule> = policy.rule.iter().filter(is_meant).cloned().collect();
    let names: Vec<String> = denials.iter().map(|rule| rule.name.clone()).collect();
    if names.is_empty() {
        changed.without_denial.push(mirrored.text.clone());
    }
    policy.rule.retain(|rule| {
        let is_exception_from_it = matches!(&rule.overrides[..], [name] if names.contains(name));
        if is_exception_from_it {
            changed.ended_exceptions.push(rule.name.clone());
        }
        !names.contains(&rule.name) && !is_exception_from_it
    });
    denials
}
