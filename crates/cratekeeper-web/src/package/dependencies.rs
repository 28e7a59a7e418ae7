//! The tab with what a version of a file package needs.

use cratekeeper_domain::{DependencyKind, Format, NeededPackage, PackageId, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::public_packages::mirrored_as;
use cratekeeper_http::request::lookup::visible_parts;
use cratekeeper_pages::{DependenciesPage, DependencyRow, DependencySource};
use cratekeeper_services::app::App;
use cratekeeper_services::releases::needs::needs_of;

use super::OpenPackage;
use crate::list_parts::part_that_fits;
use crate::visit::Visit;

pub(super) async fn page(visit: &Visit, open: OpenPackage) -> Result<String, ApiError> {
    let uri = visit.uri.clone();
    let reading = visit.read(move |app, visibility| {
        let format = open.head.id.format();
        let all = open.needs.packages.clone();
        let problem_of = |need: &NeededPackage| {
            open.head.problems.iter().find(|problem| {
                let faulty = problem.dependency.as_ref();
                faulty.is_some_and(|it| it.name == need.name && it.requirement == need.versions)
            })
        };
        let (part, neighbors) =
            part_that_fits(all, &uri, |it| DependencyRow::bytes(it, problem_of(it)));
        let mut rows = Vec::with_capacity(part.len());
        for need in part {
            rows.push(DependencyRow {
                source: source(app, visibility, format, &need)?,
                problem: problem_of(&need).cloned(),
                need,
                kind: DependencyKind::Normal,
            });
        }
        let previous = open.head.previous.as_deref();
        let previous = previous.and_then(|version| open.package.available(version));
        let before = previous.map(|known| needs_of(&app.cluster, format, known));
        Ok(DependenciesPage {
            before: before.transpose()?,
            head: open.head,
            needs: open.needs,
            rows,
            neighbors,
        })
    });
    Ok(reading.await?.render(&visit.frame()))
}

fn source(
    app: &App,
    visibility: &Visibility,
    format: Format,
    need: &NeededPackage,
) -> Result<DependencySource, ApiError> {
    // A package from a URL or a path has nothing to do with one of the same name in a registry.
    let is_elsewhere = need.versions.contains([':', '/']);
    let (Ok(id), false) = (PackageId::new(format, &need.name), is_elsewhere) else {
        return Ok(DependencySource::Unknown);
    };
    if visible_parts(app, visibility, &id, &[])?.is_some() {
        return Ok(DependencySource::Here(id));
    }
    let public = mirrored_as(app, visibility, &id)?;
    Ok(public.map_or(DependencySource::Unknown, DependencySource::Public))
}
