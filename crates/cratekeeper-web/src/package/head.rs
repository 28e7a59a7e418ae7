//! Loads an image or a file package, with what the head of its pages shows.

use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::format::order::sort_highest_first;
use cratekeeper_domain::format::ranges::Choices;
use cratekeeper_domain::{
    Format, ImageName, Mark, Owner, Package, PackageId, PackageNeeds, PackageVersion, Tag,
    Visibility,
};
use cratekeeper_http::api::actors::job;
use cratekeeper_http::api::package::attachments::{newest_tag, set_by_people};
use cratekeeper_http::api::package::versions::first_file;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::{no_package, package};
use cratekeeper_http::request::owners::manages_package;
use cratekeeper_pages::{PackageHead, ShownVersion};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::problems;
use cratekeeper_services::listings::recommended;
use cratekeeper_services::releases::needs::needs_of;
use cratekeeper_services::releases::new_versions::can_choose;

use super::diff::previous_version;
use super::retention::removal_of;
use super::versions::job_of;
use crate::audit::verdict_of;
use crate::search::suggest_similar;
use crate::visit::Visit;

/// An image or a file package that the visitor can see.
pub(crate) struct OpenPackage {
    pub(super) package: Arc<Package>,
    pub(crate) only_jobs_publish: bool,
    pub head: PackageHead,
    /// What the shown version needs.
    pub(super) needs: PackageNeeds,
}

impl OpenPackage {
    /// Without `version`, which is a tag for an image, the page shows the newest one.
    pub(crate) async fn load(
        visit: &Visit,
        id: &PackageId,
        version: Option<&str>,
    ) -> Result<OpenPackage, ApiError> {
        // Crates have addresses and forms of their own.
        if id.format() == Format::Crate {
            return Err(no_package(id));
        }
        let visitor = visit.signed_in();
        let (asked, version) = (id.clone(), version.map(str::to_owned));
        let loading = visit.read(move |app, visibility| {
            OpenPackage::read(app, visibility, asked, version.as_deref())
        });
        let loaded = loading.await;
        if loaded.as_ref().is_err_and(ApiError::is_missing) {
            suggest_similar(visit, id.name()).await;
        }
        let mut open = loaded?;
        open.head.verdict = Box::pin(verdict_of(visit, &open.head)).await;
        let owners = &open.package.ownership.owners;
        open.head.manages = visitor.is_some_and(|it| manages_package(&visit.app, it, id, owners));
        open.head.storage.may_change = open.may_yank(visit);
        Ok(open)
    }

    fn read(
        app: &App,
        visibility: &Visibility,
        id: PackageId,
        version: Option<&str>,
    ) -> Result<OpenPackage, ApiError> {
        let package = package(app, visibility, &id)?;
        let owners = package.ownership.owners.iter().cloned().collect();
        let mut open = OpenPackage {
            only_jobs_publish: package.ownership.only_jobs_publish,
            package,
            head: bare_head(app, id, owners),
            needs: PackageNeeds::default(),
        };
        open.head.is_chosen = version.is_some();
        match open.head.id.image() {
            Some(image) => open.show_tag(app, &image, version)?,
            None => open.show_version(app, version)?,
        }
        Ok(open)
    }

    fn show_version(&mut self, app: &App, asked: Option<&str>) -> Result<(), ApiError> {
        let (head, package) = (&mut self.head, &*self.package);
        let (id, format) = (&head.id, head.id.format());
        let newest = current_version(app, id, package)?;
        let shown = match asked {
            Some(asked) => {
                let missing = format!("{} has no version `{asked}`", id.in_words());
                let equal = package.equal_versions(format, asked);
                Some(equal.first().ok_or_else(|| ApiError::missing(missing))?.0)
            }
            None => newest,
        };
        if let Some(known) = shown.and_then(|version| package.available(version))
            && !format.facts().is_opaque
        {
            self.needs = needs_of(&app.cluster, format, known)?;
            head.dependencies = Some(self.needs.packages.len());
            head.problems = problems::of_needs(app, format, &self.needs.packages)?;
            let previous = shown.and_then(|version| previous_version(id, package, version));
            head.previous = previous.map(str::to_owned);
        }
        let known = shown.and_then(|version| package.versions.get_key_value(version));
        let described = known.map(|(version, known)| describe(app, version, known));
        let last = app.cluster.read().newest_version(id)?;
        let mut choice: Vec<String> = usable(package).cloned().collect();
        sort_highest_first(format, &mut choice);
        choice.truncate(PackageHead::CHOICE_MAX);
        let with_times = choice.into_iter().map(|version| {
            let first = package.versions.get(&version).and_then(first_file);
            (version, first.map_or(0, |it| it.published_at_ms))
        });
        head.shown = described.transpose()?;
        head.description = last.map(|it| it.description).unwrap_or_default();
        head.newest = newest.map(str::to_owned);
        head.choice = with_times.collect();
        head.versions = Some(package.versions.len());
        Ok(())
    }

    fn show_tag(
        &mut self,
        app: &App,
        image: &ImageName,
        asked: Option<&str>,
    ) -> Result<(), ApiError> {
        let (head, cluster) = (&mut self.head, &app.cluster);
        let newest = newest_tag(cluster, image)?;
        head.newest = newest.as_ref().map(|(tag, _)| tag.to_string());
        let shown = match asked.map(Tag::parse).transpose()? {
            Some(tag) => {
                let missing = format!("the image `{image}` has no tag `{tag}`");
                let known = cluster.read().image_tag(image, &tag)?;
                if known.is_none()
                    && let Some(retired) = cluster.read().retired_tag(image, &tag)?
                {
                    return Err(ApiError::missing(retired.refusal(image, tag.as_str())));
                }
                Some((tag, known.ok_or_else(|| ApiError::missing(missing))?))
            }
            None => newest,
        };
        if let Some((tag, stored)) = shown {
            head.block = cluster.image_block(image, &stored.digest)?;
            head.shown = Some(ShownVersion {
                version: tag.to_string(),
                published_ms: stored.set_at_ms,
                job: job(app, stored.set_by.as_ref(), stored.set_in.as_ref())?,
                published_by: stored.set_by,
                ..ShownVersion::default()
            });
        }
        // A signed image can have two more tags for what is attached to it.
        let tags = cluster.read().newest_tags(image, None, 3 * PackageHead::CHOICE_MAX)?;
        let by_people = set_by_people(cluster, image, tags)?.into_iter();
        let choice = by_people.map(|(tag, stored)| (tag.to_string(), stored.set_at_ms));
        head.choice = choice.take(PackageHead::CHOICE_MAX).collect();
        Ok(())
    }
}

/// Returns the version that pages show by default. Clients install the tag `latest` or the highest release, also after a later
/// prerelease or a fix for an old version.
pub(crate) fn current_version<'a>(
    app: &App,
    id: &PackageId,
    package: &'a Package,
) -> Result<Option<&'a str>, ReadError> {
    let find = |wanted: &str| usable(package).find(|version| *version == wanted);
    let highest = || find(Choices::new(id.format(), usable(package)).newest()?);
    let tagged = package.dist_tags.get("latest").and_then(|it| find(it));
    match tagged.or_else(highest) {
        Some(version) if can_choose(&app.cluster, id, package, version)? => Ok(Some(version)),
        _ => recommended(&app.cluster, id, package),
    }
}

fn usable(package: &Package) -> impl Iterator<Item = &String> {
    let versions = package.versions.iter();
    versions.filter_map(|(version, known)| (known.mark == Mark::Usable).then_some(version))
}

/// Returns what the heads of all formats have in common.
pub(crate) fn bare_head(app: &App, id: PackageId, owners: Vec<Owner>) -> PackageHead {
    let access = app.cluster.access();
    PackageHead { readers: access.readers_of(&id), owners, ..PackageHead::new(id) }
}

pub(super) fn describe(
    app: &App,
    version: &str,
    known: &PackageVersion,
) -> Result<ShownVersion, ReadError> {
    let first = first_file(known);
    let import = first.and_then(|it| it.imported.as_deref());
    let own = first.filter(|_| import.is_none());
    Ok(ShownVersion {
        version: version.to_owned(),
        mark: known.mark,
        message: known.message.clone(),
        removal: removal_of(known),
        published_ms: first.map_or(0, |it| it.published_at_ms),
        published_by: first.and_then(|it| it.published_by.clone()),
        job: own.map_or(Ok(None), |it| job_of(app, it.sequence))?,
        old_publisher: import.map(|it| it.origin.published_by.clone()),
    })
}
