//! `/crates/{name}/{version}/dependencies`, and the same for the newest version.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    Dependency, Format, PackageId, PackageNeeds, Problem, StreamId, VersionFacts,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{DependenciesPage, DependencyRow, DependencySource, need_of_crate};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::problems::source_of;

use super::{CratePath, OpenCrate, find};
use crate::list_parts::part_that_fits;
use crate::visit::Visit;

pub(super) async fn show(visit: Visit, Path(path): Path<CratePath>) -> Response {
    visit.answer(page(&visit, &path.name, path.version.as_deref()).await)
}

async fn page(visit: &Visit, name: &str, version: Option<&str>) -> Result<String, ApiError> {
    let OpenCrate { krate, facts, head, .. } = OpenCrate::load(visit, name, version).await?;
    let mut all: Vec<&Dependency> = facts.dependencies.iter().collect();
    all.sort_by_key(|it| (it.kind, it.crate_name()));
    let problem_of = |dependency: &Dependency| {
        let is_about_it = |problem: &&Problem| {
            let faulty = problem.dependency.as_ref();
            dependency.is_for_users() && faulty.is_some_and(|faulty| faulty.is(dependency))
        };
        head.problems.iter().find(is_about_it)
    };
    let (part, neighbors) = part_that_fits(all, &visit.uri, |it| {
        DependencyRow::bytes(&need_of_crate(it), problem_of(it))
    });
    let rows = part.into_iter().map(|dependency| {
        Ok(DependencyRow {
            need: need_of_crate(dependency),
            kind: dependency.kind,
            source: source(&visit.app, dependency)?,
            problem: problem_of(dependency).cloned(),
        })
    });
    let previous = head.previous.as_ref().and_then(|it| find(&krate.versions, it));
    let before =
        previous.map(|it| visit.app.cluster.read().version(&krate.name.canonical(), &it.version));
    let page = DependenciesPage {
        rows: rows.collect::<Result<_, ReadError>>()?,
        before: before.transpose()?.flatten().map(|(_, it)| needs(&it)),
        needs: needs(&facts),
        head,
        neighbors,
    };
    Ok(page.render(&visit.frame()))
}

fn needs(facts: &VersionFacts) -> PackageNeeds {
    PackageNeeds {
        language: facts.rust_version.as_ref().map(|it| format!("Rust {it}")),
        packages: facts.dependencies.iter().map(need_of_crate).collect(),
    }
}

fn source(app: &App, dependency: &Dependency) -> Result<DependencySource, ReadError> {
    let Some(index) = &dependency.registry else {
        let id = PackageId::new(Format::Crate, dependency.crate_name());
        return Ok(id.map_or(DependencySource::Unknown, DependencySource::Here));
    };
    // A mirrored crate only has a page after a build has used it through this registry.
    if let Some(StreamId::Upstream(krate)) = source_of(app, dependency)
        && app.cluster.read().position(&StreamId::Upstream(krate.clone()))? > 0
    {
        return Ok(DependencySource::Mirrored(krate));
    }
    Ok(DependencySource::Index(index.clone()))
}
