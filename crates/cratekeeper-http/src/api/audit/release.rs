//! Collects the lists of a release from the store. It never relies on the index in memory, which can be incomplete.

use std::collections::BTreeMap;

use cratekeeper_base::with_causes;
use cratekeeper_domain::{PackageId, SbomOrigin};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use cratekeeper_services::app::App;
use cratekeeper_services::audit::gaps::Gap;
use cratekeeper_services::audit::lists::{ListFacts, ListPair};
use cratekeeper_services::audit::report::Contents;
use cratekeeper_services::audit::sboms::lock_files::load_lock;
use cratekeeper_services::audit::sboms::objects::load;
use cratekeeper_services::audit::sboms::workers::Workers;
use cratekeeper_services::releases::platforms::ResolvedRelease;

use crate::error::ApiError;
use crate::limits::AUDITED_PACKAGES_MAX;

const NO_PUBLISHER_LIST: &str =
    "The publisher has uploaded no lock file, and the worker misses bundled JavaScript.";
const OLD_WORKER_LIST: &str = "The publisher has uploaded no lock file. A worker older than 0.7.0 has listed the image, which misses bundled JavaScript, and crates in programs that were built without `cargo auditable`.";
const NO_WORKER_LIST: &str = "No worker has listed the image. Only the publisher's list was checked, which can miss the crates in Rust programs.";
const ALL_PROGRAMS: &str = "The publisher's SBOM counts for all Rust programs in the image. Make sure that it has the `Cargo.lock` of each.";
const LIBRARY: &str = "The users of a library choose the versions of its dependencies. So only direct dependencies count, and only if all matching versions have an advisory.";
const PROGRAM: &str =
    "The SBOM is the `Cargo.lock` in the crate, which `cargo install` uses only with `--locked`.";

/// Joins the lists of a version, or those of all platforms of an image.
pub(super) async fn contents(
    app: &App,
    id: &PackageId,
    parts: &[ResolvedRelease],
) -> Result<Contents, ApiError> {
    let mut contents = Contents::default();
    let mut worker_runs = None;
    // Each origin has its own limit. Otherwise, large lists of the publisher could keep those of the worker unread.
    let mut loaded = BTreeMap::<SbomOrigin, u32>::new();
    // Platforms often share a list.
    let mut read = BTreeMap::<_, ListFacts>::new();
    for part in parts {
        let sboms = app.cluster.read().sboms(id, &part.release)?;
        if sboms.uses_packaged_lock(id) {
            return Ok(contents_of_tarball(app, id, &part.release).await);
        }
        if let (None, None, Some(image)) = (worker_runs, &sboms.worker, id.image()) {
            worker_runs = Some(Workers::running(app).await.can_read(app, &image));
        }

        let (mut worker, mut publisher) = (None, None);
        for (origin, stored) in sboms.lists() {
            let object = stored.list;
            let packages = loaded.entry(origin).or_default();
            let facts = match read.get(&(object.checksum, origin)) {
                Some(known) => known.clone(),
                None if *packages > AUDITED_PACKAGES_MAX => {
                    ListFacts::from_unread(Gap::TooManyPackages)
                }
                None => match load(&app.cached_store, object).await {
                    Ok(list) => {
                        let facts = ListFacts::new(&list, Gap::in_list(&list, Some(origin)));
                        *packages += list.packages();
                        contents.list.merge(list);
                        facts
                    }
                    Err(error) => {
                        tracing::warn!(%id, ?error, "cannot read a list of contents");
                        ListFacts::from_unread(Gap::Unreadable(origin))
                    }
                },
            };
            read.insert((object.checksum, origin), facts.clone());
            *(if origin == SbomOrigin::Worker { &mut worker } else { &mut publisher }) =
                Some(facts);
        }
        let pair = ListPair { worker: worker.as_ref(), publisher: publisher.as_ref() };
        contents.notes.extend(pair.explains_programs().then_some(ALL_PROGRAMS));
        contents.is_partial |= pair.is_partial();

        let is_awaited = worker_runs == Some(true);
        let lack = if part.is_present {
            Gap::of_release(&sboms, part.is_container, is_awaited, pair.names_system())
        } else {
            Some(Gap::NoManifest)
        };
        contents.notes.extend(match (pair.worker, pair.publisher) {
            (Some(list), None) if list.knows_programs => Some(NO_PUBLISHER_LIST),
            (Some(_), None) => Some(OLD_WORKER_LIST),
            (None, Some(_)) if part.is_container && lack.is_none() => Some(NO_WORKER_LIST),
            _ => None,
        });
        for gap in lack.iter().chain(pair.gaps()) {
            contents.gaps.push(gap.to_api(part.platform.as_deref()));
        }
    }
    Ok(contents)
}

async fn contents_of_tarball(app: &App, id: &PackageId, version: &str) -> Contents {
    let mut contents = Contents::default();
    let mut gaps = Vec::new();
    match load_lock(app, id, version).await {
        Ok((PackagedLock::List(list), _)) => {
            gaps = Gap::in_list(&list, None);
            contents.notes.extend((list.packages() > 0).then_some(PROGRAM));
            contents.list = list;
        }
        Ok((PackagedLock::Library, _)) => {
            contents.notes.insert(LIBRARY);
            contents.is_library = true;
            // It can be a fork of a public crate with advisories.
            contents.list.add_local_crate(id.name(), version);
        }
        Ok((other, _)) => gaps.extend(Gap::of_lock(&other)),
        Err(error) => {
            tracing::warn!(%id, error = with_causes(&*error), "cannot read the lock file of a crate");
            gaps.push(Gap::UnreadableTarball);
        }
    }
    Contents { gaps: gaps.iter().map(|gap| gap.to_api(None)).collect(), ..contents }
}
