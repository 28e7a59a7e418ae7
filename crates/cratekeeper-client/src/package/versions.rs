//! Versions of crates and file packages: shows, yanks and removes them.

use std::collections::BTreeMap;

use anyhow::ensure;
use cratekeeper_api::{Package, PackageVersion, Removal, VersionSettings};
use cratekeeper_domain::{Format, Mark, PackageId, format_size, is_same_version};
use reqwest::Method;
use serde_json::{Value, json};

use super::restores::keeps;
use super::{is_crate, read, search};
use crate::Output;
use crate::client::{Api, parse};
use crate::print::{self, commas, harmless, line, note, or_dash, table};

/// Returns false for an image, which has tags instead.
pub(super) fn has_versions(package: &str) -> anyhow::Result<bool> {
    Ok(PackageId::parse(package)?.format() != Format::Image)
}

pub(super) fn show(
    versions: Vec<PackageVersion>,
    tags: &BTreeMap<String, String>,
    with_files: bool,
) {
    if with_files {
        for version in versions {
            line(format!("{} ({})", version.version, state(&version, tags)));
            let files = version.files.into_iter();
            table(
                ["FILE", "SIZE", "SHA-256"],
                files.map(|it| {
                    let size = format_size(it.bytes);
                    [harmless(&it.name), size, it.checksum]
                }),
            );
        }
        return;
    }
    let versions = versions.into_iter();
    table(
        ["VERSION", "STATE", "FILES", "PUBLISHED", "BY", "DOWNLOADS"],
        versions.map(|it| {
            [
                it.version.clone(),
                state(&it, tags),
                it.files.len().to_string(),
                it.published_at.to_string(),
                publisher(&it),
                it.downloads.to_string(),
            ]
        }),
    );
}

/// A name in another registry must not look like an account of this one.
fn publisher(version: &PackageVersion) -> String {
    if version.published_by.is_some() || version.imported_at.is_none() {
        return or_dash(version.published_by.as_ref());
    }
    let origins = version.files.iter().filter_map(|it| it.imported.as_ref());
    let first = origins.min_by_key(|it| it.published_at.as_ref());
    match first.and_then(|it| it.published_by.as_ref()) {
        Some(name) => format!("imported: \"{name}\""),
        None => "imported".to_owned(),
    }
}

/// Returns the tags of a version, whether it can be used, and why.
fn state(version: &PackageVersion, tags: &BTreeMap<String, String>) -> String {
    let tags = tags.iter();
    let tags = tags.filter(|(_, tagged)| **tagged == version.version);
    let tags = tags.map(|(tag, _)| tag.clone());
    // The message about a removal by a rule begins with the state.
    let is_repeated = version.message.starts_with(&format!("{} by ", version.state));
    let mut words = Vec::from_iter((!is_repeated).then(|| version.state.clone()));
    words.extend(tags);
    words.extend((!version.message.is_empty()).then(|| version.message.clone()));
    words.join(", ")
}

/// Returns what an event did to a version with this mark.
pub(super) fn verb(mark: &str) -> &'static str {
    match mark {
        "yanked" => "yanked",
        "removed" => "removed",
        _ => "usable",
    }
}

/// Yanks versions with a message, or makes them usable again.
pub(super) async fn yank(
    package: &str,
    versions: &[String],
    message: Option<&str>,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let settings = json!(VersionSettings {
        yanked: message.is_some(),
        message: message.unwrap_or_default().to_owned(),
    });
    let done = if message.is_some() { "yanked" } else { "unyanked" };
    let call = (Method::PATCH, settings);
    change(package, versions, call, done, api, output).await
}

pub(super) async fn remove(
    package: &str,
    versions: &[String],
    message: &str,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let reason = message.to_owned();
    let call = (Method::DELETE, json!(Removal { reason }));
    change(package, versions, call, "removed", api, output).await?;

    let format = PackageId::parse(package)?.format();
    for keep in keeps(package, api).await.unwrap_or_default() {
        if versions.iter().any(|it| is_same_version(format, it, &keep.release)) {
            let (version, why) = (harmless(&keep.release), harmless(&keep.reason));
            note(format!("{version} was kept: {why}. That protects only from retention rules"));
        }
    }

    // No public package can have the name of a plain file.
    if format.facts().mirrors_paths {
        return Ok(());
    }
    // The removal has succeeded, also if this token cannot read.
    if output == Output::Json || has_versions_left(package, api).await.unwrap_or(true) {
        return Ok(());
    }
    note(if is_crate(package) {
        format!(
            "This was the last version. Through a mirror, builds can now get a public crate with this name. To prevent that, add `{package}` to `private_names` in the policy"
        )
    } else {
        format!(
            "This was the last version. No one else can take the name. If builds should get the public package with this name, run `cratekeeper namespace claim {package} --public`"
        )
    });
    Ok(())
}

async fn has_versions_left(package: &str, api: &Api) -> anyhow::Result<bool> {
    let Package { versions, .. } = parse(&read(package, None, api).await?)?;
    Ok(versions.iter().any(|it| it.state != Mark::Removed.as_str() || it.removed_by_rule.is_some()))
}

async fn change(
    package: &str,
    versions: &[String],
    (method, body): (Method, Value),
    done: &str,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    ensure!(
        has_versions(package)?,
        "`{package}` is an image, which has tags instead of versions: use `cratekeeper package remove {package} TAG`"
    );
    for (before, version) in versions.iter().enumerate() {
        let sent = api
            .call(method.clone(), &["package", "version"])
            .query("id", package)
            .query("version", version)
            .body(&body);
        if let Err(error) = sent.await {
            if before > 0 {
                note(format!("{done} {package} {}", commas(&versions[..before])));
            }
            return Err(error);
        }
    }
    print::answer(output, &json!({ done: versions }), || {
        line(format!("{done} {package} {}", commas(versions)));
    });
    if PackageId::parse(package)?.format() == Format::File {
        note_inner_packages(package, versions, api).await;
    }
    Ok(())
}

/// Names the packages that look like folders of these versions.
pub(super) async fn note_inner_packages(package: &str, versions: &[String], api: &Api) {
    for version in versions {
        let folder = format!("{package}/{version}");
        // The change has succeeded, also if this token cannot read.
        let (found, _) = search(folder.trim_start_matches("file:"), api).await.unwrap_or_default();
        for inner in
            found.iter().filter(|it| format!("{}/", it.id).starts_with(&format!("{folder}/")))
        {
            note(format!(
                "`{0}` is a package of its own, and does not change with the version around it. See its versions with `cratekeeper package show {0}`",
                harmless(&inner.id)
            ));
        }
    }
}
