//! Finds what a question probably means, too, but does not name: the earlier content of a tag, audits of a name that is ours, or the same name at
//! another upstream.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Event, Format, ImageEvent, ImageName, PackagePart, PublicId, StreamId, Tag, names_version,
};
use cratekeeper_formats::public::PublicDocument;
use cratekeeper_mirror::public::documents::Reload;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::RecallScope;
use super::question::{Package, Question, VersionFilter};
use super::sentences::Warning;
use super::targets::public::{DOCUMENT_TIMEOUT, IMAGES_MAX};
use crate::app::App;
use crate::releases::nested::{is_numbered, packages_below};

/// Maximum number of events of an image that are searched for earlier content of its tags.
const EVENTS_MAX: usize = 5_000;

/// Adds the Go modules in use that differ only in their capitals from one in the question. Advisories also cover these, and package URLs have no capitals.
pub(super) fn add_go_spellings(
    cluster: &Cluster,
    asker: &RecallScope,
    question: &mut Question,
) -> Result<(), ReadError> {
    let mut wanted: BTreeMap<String, BTreeSet<VersionFilter>> = BTreeMap::new();
    for (package, asked) in &question.packages {
        if let Package::Public(id) = package
            && id.format() == Format::Go
        {
            let versions = wanted.entry(id.stored().to_ascii_lowercase()).or_default();
            versions.extend(asked.iter().cloned());
        }
    }
    if wanted.is_empty() {
        return Ok(());
    }
    for id in cluster.read().public_packages()? {
        let asked = wanted.get(&id.stored().to_ascii_lowercase());
        let package = Package::Public(id);
        if let Some(asked) = asked.filter(|_| asker.may_ask_about(&package)) {
            let versions = question.packages.entry(package).or_default();
            versions.extend(asked.iter().cloned());
        }
    }
    Ok(())
}

/// Adds the packages of plain files that lie in a version of the question.
pub(super) fn add_folders(
    cluster: &Cluster,
    asker: &RecallScope,
    question: &mut Question,
) -> Result<(), ReadError> {
    let mut found = Vec::new();
    for (package, asked) in &mut question.packages {
        let Package::Own(id) = package else { continue };
        let mut only_folders = Vec::new();
        for (folder, inner) in packages_below(cluster, id)? {
            let outer = cluster.read().package_parts(id, &[PackagePart::Mark(&folder)])?;
            let is_version = outer.is_some_and(|it| it.versions.contains_key(&folder))
                && asker.sees(cluster, id)?;
            let is_meant = |version: &VersionFilter| match version {
                Some(typed) => names_version(Format::File, typed, &folder),
                None => is_version || is_numbered(&folder),
            };
            if asked.iter().any(is_meant) && asker.sees(cluster, &inner)? {
                found.push(Package::Own(inner));
                only_folders.extend((!is_version).then_some(folder));
            }
        }
        // The answer would call them unknown.
        asked.retain(|it| it.as_ref().is_none_or(|typed| !only_folders.contains(typed)));
    }
    let is_file = |it: &Package| matches!(it, Package::Own(id) if id.format() == Format::File);
    question.packages.retain(|package, asked| !asked.is_empty() || !is_file(package));
    for inner in found.into_iter().filter(|it| asker.may_ask_about(it)) {
        question.packages.insert(inner, BTreeSet::from([None]));
    }
    Ok(())
}

pub(super) fn about(
    app: &App,
    asker: &RecallScope,
    question: &Question,
) -> Result<Vec<Warning>, ReadError> {
    let cluster = &app.cluster;
    let (mut earlier, mut ours, mut images) = (Vec::new(), Vec::new(), 0);
    let mut others = BTreeSet::new();
    for (package, asked) in &question.packages {
        others.extend(namesakes(app, asker, question, package, asked)?);
        match package {
            Package::Own(id) => {
                if let Some(image) = id.image()
                    && asker.sees(cluster, id)?
                {
                    earlier.extend(earlier_content(cluster, &image, asked)?);
                }
            }
            Package::Public(public) if public.format() == Format::Npm => {
                let id = public.package();
                if !question.packages.contains_key(&Package::Own(id.clone()))
                    && cluster.read().package_parts(id, &[])?.is_some()
                    && asker.sees(cluster, id)?
                {
                    ours.push(id.to_string());
                }
            }
            Package::Public(id) if id.format() == Format::Image && images < IMAGES_MAX => {
                images += 1;
                earlier.extend(earlier_public_content(app, id, asked).unwrap_or_default());
            }
            Package::Public(_) | Package::Crate(_) | Package::Unmirrored(..) => {}
        }
    }
    let warnings = [
        (!others.is_empty()).then(|| Warning::Namesakes(Vec::from_iter(others))),
        (!earlier.is_empty()).then_some(Warning::MovedTags(earlier)),
        (!ours.is_empty()).then_some(Warning::OwnNames(ours)),
    ];
    Ok(warnings.into_iter().flatten().collect())
}

/// Returns the asked versions that are in use under the same name at another upstream, if the package itself is not. A list can mix
/// ecosystems without saying so, and `npm:debug` looks like `npm/debug`.
fn namesakes(
    app: &App,
    asker: &RecallScope,
    question: &Question,
    package: &Package,
    asked: &BTreeSet<VersionFilter>,
) -> Result<Vec<String>, ReadError> {
    let cluster = &app.cluster;
    let name = match package {
        Package::Public(id) => id.name(),
        Package::Crate(id) => id.lower_name(),
        Package::Own(id) => id.name(),
        Package::Unmirrored(..) => return Ok(Vec::new()),
    };
    let public = app.mirrors.all_public().filter_map(|it| it.id(name));
    let crates = app.mirrors.all().filter_map(|it| it.krate(&name.to_ascii_lowercase()));
    let candidates = public
        .filter(|id| id.format() != Format::Image)
        .map(|id| (id.to_string(), id.format(), Package::Public(id)))
        .chain(crates.map(|id| (id.to_string(), Format::Crate, Package::Crate(id))));

    let mut found = Vec::new();
    for (id, format, other) in candidates {
        if question.packages.contains_key(&other) || !asker.may_ask_about(&other) {
            continue;
        }
        let is_asked = |used: &String| {
            let mut versions = asked.iter().map(Option::as_deref);
            versions.any(|version| version.is_none_or(|it| names_version(format, it, used)))
        };
        let used = used_versions(cluster, &other)?.into_iter().filter(is_asked);
        found.extend(used.map(|version| format!("{id}@{version}")));
    }

    let is_meant = found.is_empty()
        || match package {
            Package::Own(id) => {
                cluster.read().package_parts(id, &[])?.is_some() && asker.sees(cluster, id)?
            }
            _ => !used_versions(cluster, package)?.is_empty(),
        };
    Ok(if is_meant { Vec::new() } else { found })
}

fn used_versions(cluster: &Cluster, package: &Package) -> Result<BTreeSet<String>, ReadError> {
    Ok(match package {
        Package::Public(id) => {
            let files = cluster.read().public_package(id)?.package.files;
            files.into_values().map(|file| file.version).collect()
        }
        Package::Crate(id) => {
            (cluster.read().uses(id)?.iter().map(|it| it.version.to_string())).collect()
        }
        Package::Own(_) | Package::Unmirrored(..) => BTreeSet::new(),
    })
}

/// Like [`earlier_content`], for a public image. Without its record, a tag is unknown, and has another warning.
fn earlier_public_content(
    app: &App,
    id: &PublicId,
    asked: &BTreeSet<VersionFilter>,
) -> Option<Vec<String>> {
    let tags = Vec::from_iter(asked.iter().flatten().filter(|it| Tag::parse(it).is_ok()));
    if tags.is_empty() || asked.contains(&None) {
        return None;
    }
    let mirror = app.mirrors.public_named(id.upstream().as_str())?;
    let stored = mirror.documents.stored(id, Reload::IfNeeded);
    let reading = timeout(DOCUMENT_TIMEOUT, stored);
    let document = Handle::current().block_on(reading).ok()?.ok()??;
    let earlier = document.open(id, |content| {
        let PublicDocument::Image(image) = content else {
            return Vec::new();
        };
        let digests = tags.iter().flat_map(|tag| image.history(tag).into_iter().skip(1));
        let unnamed = digests.filter(|digest| !asked.contains(&Some((*digest).to_owned())));
        unnamed.map(|digest| format!("{id}@{digest}")).collect()
    });
    earlier.ok()
}

/// Returns what the tags of a question have named before, newest first, unless the question names that, too.
fn earlier_content(
    cluster: &Cluster,
    image: &ImageName,
    asked: &BTreeSet<VersionFilter>,
) -> Result<Vec<String>, ReadError> {
    let texts = asked.iter().flatten();
    let tags: BTreeSet<Tag> = texts.filter_map(|it| Tag::parse(it).ok()).collect();
    if tags.is_empty() || asked.contains(&None) {
        return Ok(Vec::new());
    }
    let (mut named, mut earlier) = (BTreeSet::new(), Vec::new());
    for tag in &tags {
        let known = (cluster.read().image_tag(image, tag)?)
            .or(cluster.read().removed_image_tag(image, tag)?);
        named.extend(known.map(|it| it.digest));
    }
    for recorded in cluster.stream_events(&StreamId::Image(image.clone()), None, EVENTS_MAX)? {
        if let Event::Image(ImageEvent::TagSet { tag, digest }) = recorded.event
            && tags.contains(&tag)
            && named.insert(digest)
            && !asked.contains(&Some(digest.to_string()))
        {
            earlier.push(format!("{}@{digest}", image.id()));
        }
    }
    Ok(earlier)
}
