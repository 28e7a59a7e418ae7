//! What an administrator should claim, so that publishers can create packages like the existing ones.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use cratekeeper_api::{MissingNamespace, MissingNamespaces};
use cratekeeper_domain::{Access, Format, Namespace, PackageId, Policy};
use cratekeeper_services::app::App;

use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::packages;
use crate::request::read_blocking::read_blocking;

/// Period in which a new package shows what publishers still do.
const RECENT_MS: u64 = 90 * 24 * 60 * 60 * 1000;

/// Returns namespaces for the packages that have none.
pub(super) async fn find(app: &Arc<App>, caller: &Caller) -> Result<MissingNamespaces, ApiError> {
    let mut lacking = Vec::new();
    for format in Format::ALL {
        if !format.facts().has_open_names {
            lacking.extend(packages(app, format, visibility_for(app, Some(caller))).await?);
        }
    }
    read_blocking(app, move |app| {
        let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
        lacking.retain(|package| lacks_namespace(package, &access, &policy));
        Ok(MissingNamespaces {
            missing: guessed(&lacking),
            recently_created: recently_created(app, &lacking)?,
        })
    })
    .await
}

fn lacks_namespace(package: &PackageId, access: &Access, policy: &Policy) -> bool {
    // An npm name without a scope is its own namespace.
    (package.format() != Format::Npm || access.opens_scope(package, policy))
        && access.namespace_of(package, policy).is_none()
}

fn guessed(lacking: &[PackageId]) -> Vec<MissingNamespace> {
    let mut namespaces: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for package in lacking {
        namespaces.entry(Namespace::guessed_for(package)).or_default().push(package.to_string());
    }
    let missing = |(namespace, packages)| MissingNamespace { namespace, packages };
    namespaces.into_iter().map(missing).collect()
}

/// Leaves out the packages that an earlier one has allowed: one in the same npm scope, or the Go module above.
fn recently_created(app: &App, lacking: &[PackageId]) -> Result<Vec<String>, ApiError> {
    let mut created = Vec::new();
    for id in lacking {
        created.extend(app.cluster.read().package_parts(id, &[])?.map(|it| (it.created_at_ms, id)));
    }
    created.sort();
    let (mut earlier, mut recent) = (HashSet::new(), Vec::new());
    for (created_ms, id) in created {
        let text = id.as_str();
        let mut above = text.match_indices('/').map(|(at, _)| &text[..at]);
        if !above.any(|path| earlier.contains(path))
            && app.cluster.time_ms() < created_ms + RECENT_MS
        {
            recent.push(text.to_owned());
        }
        earlier.insert(match text.split_once('/') {
            Some((scope, _)) if id.format() == Format::Npm => scope,
            _ => text,
        });
    }
    Ok(recent)
}
