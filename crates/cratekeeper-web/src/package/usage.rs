//! Finds the packages that need one of any format, and which version each of them gets.

use cratekeeper_cluster::Dependent;
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{
    Dependency, DependencyKind, Format, Mark, PackageId, StreamId, Visibility,
};
use cratekeeper_http::cargo::dependencies::use_by;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::visible;
use cratekeeper_pages::{DependentRow, Usage};
use cratekeeper_services::app::App;
use cratekeeper_services::releases::needs::dependent;

use crate::visit::Visit;

/// With more dependents, cards and lists only count them, because they would have to read the requirements of all.
const COMPARED_MAX: usize = 100;

/// A dependent whose requirement is not read yet.
pub(super) enum User {
    Crate(Dependent),
    FilePackage(PackageId),
}

/// Sums up the dependents that the visitor can see. `None` for images and plain files, and while this node has not read all packages. Blocks for a moment.
pub(crate) fn usage(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Usage>, ApiError> {
    let Some(users) = users(app, visibility, id)? else {
        return Ok(None);
    };
    if users.is_empty() || users.len() > COMPARED_MAX {
        return Ok(Some(Usage::not_compared(counted(&users))));
    }
    let mut choices = choices(app, visibility, id)?;
    let rows = rows(app, id, users, &mut choices)?;
    Ok(Some(Usage::of(&rows, choices.newest())))
}

/// Returns the number for the tab. A failure only leaves it out.
pub(super) async fn count(visit: &Visit, id: &PackageId) -> Option<usize> {
    let id = id.clone();
    let finding = visit.read(move |app, visibility| users(app, visibility, &id));
    Some(counted(&finding.await.ok()??))
}

/// Returns the dependents that the visitor can see: crates with the most used first, and others by name. `None` as for [`usage`].
pub(super) fn users(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Vec<User>>, ApiError> {
    let cluster = &app.cluster;
    let has_none = id.format() == Format::Image || id.format().facts().is_opaque;
    if has_none || !cluster.can_see_package(visibility, id)? {
        return Ok(None);
    }
    Ok(match id.stream() {
        StreamId::Crate(name) => {
            let all = cluster.read().dependents(&name, None, visibility)?;
            all.map(|all| all.into_iter().map(User::Crate).collect())
        }
        _ => {
            let all = app.listings.known_needs.dependents(cluster, id, visibility)?;
            all.map(|all| all.into_iter().map(User::FilePackage).collect())
        }
    })
}

/// Returns how many dependents need the package not only for development.
pub(super) fn counted(users: &[User]) -> usize {
    let is_counted = |user: &&User| !matches!(user, User::Crate(it) if it.only_dev);
    users.iter().filter(is_counted).count()
}

/// Returns the versions of a package that new builds can choose.
pub(super) fn choices(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Choices, ApiError> {
    if let StreamId::Crate(name) = id.stream() {
        let versions = app.cluster.read().versions(&name)?.into_iter();
        let usable = versions.filter(|it| !it.yanked && !it.removed);
        let texts = usable.map(|it| it.version.to_string());
        return Ok(Choices::new(Format::Crate, texts));
    }
    let package = visible(app, visibility, id)?.unwrap_or_default();
    let versions = package.versions.iter();
    let usable = versions.filter(|(_, known)| known.mark == Mark::Usable);
    Ok(Choices::new(id.format(), usable.map(|(text, _)| text)))
}

/// Reads how these dependents need a package. Leaves out those that have changed in the meantime, and the owners of file packages.
pub(super) fn rows(
    app: &App,
    id: &PackageId,
    users: Vec<User>,
    choices: &mut Choices,
) -> Result<Vec<DependentRow>, ApiError> {
    let mut rows = Vec::with_capacity(users.len());
    for user in users {
        rows.extend(match (user, id.stream()) {
            (User::Crate(krate), StreamId::Crate(name)) => {
                let used = use_by(app, &krate, &name)?;
                used.map(|(_, facts, it)| row_of_crate(krate, facts.description, it, choices))
            }
            (User::Crate(_), _) => None,
            (User::FilePackage(other), _) => {
                dependent(&app.cluster, other, id)?.map(|it| DependentRow {
                    id: it.id,
                    version: it.version,
                    description: it.description,
                    fit: choices.fit(&it.need.versions),
                    requirement: it.need.versions,
                    condition: it.need.condition,
                    kind: DependencyKind::Normal,
                    owners: Vec::new(),
                    dependents: None,
                })
            }
        });
    }
    Ok(rows)
}

pub(crate) fn row_of_crate(
    krate: Dependent,
    description: Option<String>,
    dependency: Dependency,
    choices: &mut Choices,
) -> DependentRow {
    DependentRow {
        id: krate.name.id(),
        version: krate.version.to_string(),
        description: description.unwrap_or_default(),
        fit: choices.fit(&dependency.req),
        requirement: dependency.req,
        condition: if dependency.optional { "optional" } else { "" }.to_owned(),
        kind: dependency.kind,
        owners: krate.owners.into_iter().collect(),
        dependents: Some(krate.dependents),
    }
}
