//! Collects the lists of a release from the store. It never relies on the index in memory, which can be incomplete.

use std::collections::BTreeMap;

use cratekeeper_base::with_causes;
use cratekeeper_domain::{PackageId, SbomOrigin};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use cratekeeper_formats::sbom::Sbom;
use cratekeeper_services::app::App;
use cratekeeper_services::audit::gaps::Gap;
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

/// What the verdict needs of one list.
#[derive(Clone, Default)]
struct ListFacts {
    gaps: Vec<Gap>,
    names_system: bool,
    explains_programs: bool,
    knows_programs: bool,
    is_partial: bool,
}

impl ListFacts {
    fn new(list: &Sbom, origin: SbomOrigin) -> ListFacts {
        ListFacts {
            gaps: Gap::in_list(list, Some(origin)),
            names_system: !list.systems().is_empty(),
            explains_programs: list.explains_programs(),
            knows_programs: list.programs().is_some(),
            is_partial: list.is_partial(),
        }
    }

    fn unread(gap: Gap) -> ListFacts {
        ListFacts { gaps: vec![gap], ..ListFacts::default() }
    }
}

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
        let sboms = app.cluster.sboms(id, &part.release)?;
        if sboms.uses_packaged_lock(id) {
            return Ok(contents_of_tarball(app, id, &part.release).await);
        }
        if let (None, None, Some(image)) = (worker_runs, &sboms.worker, id.image()) {
            worker_runs = Some(Workers::running(app).await.can_read(app, &image));
        }

        let (mut worker, mut publisher) = (ListFacts::default(), ListFacts::default());
        for (origin, stored) in sboms.lists() {
            let object = stored.list;
            let packages = loaded.entry(origin).or_default();
            let facts = match read.get(&(object.checksum, origin)) {
                Some(known) => known.clone(),
                None if *packages > AUDITED_PACKAGES_MAX => ListFacts::unread(Gap::TooManyPackages),
                None => match load(&app.store, object).await {
                    Ok(list) => {
                        let facts = ListFacts::new(&list, origin);
                        *packages += list.packages();
                        contents.list.merge(list);
                        facts
                    }
                    Err(error) => {
                        tracing::warn!(%id, ?error, "cannot read a list of contents");
                        ListFacts::unread(Gap::Unreadable(origin))
                    }
                },
            };
            read.insert((object.checksum, origin), facts.clone());
            *(if origin == SbomOrigin::Worker { &mut worker } else { &mut publisher }) = facts;
        }
        let has_programs = worker.gaps.iter().any(|it| matches!(it, Gap::RustPrograms(_)));
        contents
            .notes
            .extend((has_programs && publisher.explains_programs).then_some(ALL_PROGRAMS));
        worker.gaps.retain(|gap| !(publisher.explains_programs && gap.needs_only_crates()));
        contents.is_partial |= publisher.is_partial && sboms.worker.is_none();

        let is_awaited = worker_runs == Some(true);
        let lack = if part.is_present {
            Gap::of_release(&sboms, part.is_container, is_awaited, publisher.names_system)
        } else {
            Some(Gap::NoManifest)
        };
        contents.notes.extend(match (&sboms.worker, &sboms.publisher) {
            (Some(_), None) if worker.knows_programs => Some(NO_PUBLISHER_LIST),
            (Some(_), None) => Some(OLD_WORKER_LIST),
            (None, Some(_)) if part.is_container && lack.is_none() => Some(NO_WORKER_LIST),
            _ => None,
        });
        for gap in lack.iter().chain(&worker.gaps).chain(&publisher.gaps) {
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
