//! The overview of a package of any format, and what only that of a file package shows.

use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, Login, Owner, PackageId, PackageVersion};
use cratekeeper_formats::about::About;
use cratekeeper_formats::maven::dependency_elements;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::response::owners::shown_name;
use cratekeeper_pages::{Contact, Contacts, FileAbout, FormatDetails, OverviewPage, PackageHead};
use cratekeeper_services::app::App;

use super::OpenPackage;
use super::usage::usage;
use crate::audit::complete_verdict;
use crate::contents_cache::Contents;
use crate::downloads::downloads_box;
use crate::setup;
use crate::storage::quota_of_package;
use crate::visit::Visit;

/// Number of owners with a row of their own.
const CONTACTS_MAX: usize = 5;
/// Number of members that the row of a team names.
const MEMBERS_MAX: usize = 6;

/// What each format contributes to its overview.
pub(crate) struct Overview {
    pub head: PackageHead,
    pub created_at_ms: u64,
    /// What is inside of the shown version. `None` if it has neither a readme nor news.
    pub contents: Option<Arc<Contents>>,
    pub about: About,
    pub details: FormatDetails,
}

impl Overview {
    /// Adds what is the same for all formats.
    pub(crate) async fn page(mut self, visit: &Visit) -> Result<String, ApiError> {
        Box::pin(complete_verdict(visit, &mut self.head)).await;
        self.head.storage.quota = quota_of_package(visit, &self.head.id).await?;
        let setup = setup::of(visit);
        let reading = visit.read(move |app, visibility| {
            let mut head = self.head;
            let (id, contents) = (&head.id, self.contents.as_deref());
            let usage = usage(app, visibility, id).unwrap_or_else(|error| {
                tracing::warn!(%id, error = error.described(), "cannot show who uses a package");
                None
            });
            // Images are counted by digest, not by tag.
            let version = head.version().filter(|_| id.format() != Format::Image);
            let downloads = downloads_box(&app.downloads.of(id), self.created_at_ms, version);
            let readme = contents.filter(|_| id.format() != Format::Maven);
            let documentation = head.documentation.take();
            head.documentation = documentation.or_else(|| self.about.documentation.clone());
            Ok(OverviewPage {
                setup,
                news: contents.and_then(|it| it.news.clone()),
                readme: readme.map(|it| it.readme.clone()),
                owners: contacts(app, &head)?,
                usage,
                downloads,
                total_bytes: total_bytes(app, &head.id)?,
                links: links_of(&self.about),
                license: self.about.license,
                details: self.details,
                head,
            })
        });
        let page = reading.await?;
        Ok(page.render(&visit.frame()))
    }
}

/// Returns the overview of a file package.
pub(super) async fn page(visit: &Visit, open: OpenPackage) -> Result<String, ApiError> {
    let id = &open.head.id;
    let mut file = FileAbout {
        language: open.needs.language,
        needs: open.needs.packages,
        ..FileAbout::default()
    };
    let mut contents = None;
    // A version may have been removed because of what its files contain.
    if let Some(version) = open.head.version()
        && let Some(known) = open.package.available(version)
    {
        file.bytes = Some(known.files.values().map(|it| it.file.bytes).sum());
        file.elements = command_elements(id, version, known);
        if id.format().facts().is_opaque {
            let files = known.files.values();
            file.files = Vec::from_iter(files.map(|it| (it.file.name.clone(), it.file.bytes)));
        }
        let reading =
            visit.pages.inspector.contents_of_file_package(&visit.app, id, version, known);
        contents = reading.await;
    }
    let about = contents.as_ref().map(|it| it.about.clone());
    let overview = Overview {
        head: open.head,
        created_at_ms: open.package.created_at_ms,
        about: about.unwrap_or_default(),
        contents,
        details: FormatDetails::File(file),
    };
    overview.page(visit).await
}

/// Returns what the command for a version needs in addition to its name.
pub(crate) fn command_elements(
    id: &PackageId,
    version: &str,
    known: &PackageVersion,
) -> Vec<(&'static str, String)> {
    match id.format() {
        Format::Maven => dependency_elements(id, version, known),
        Format::File => {
            // The others are often checksums, signatures and notes.
            let largest = known.files.values().max_by_key(|it| it.file.bytes);
            Vec::from_iter(largest.map(|it| ("file", it.file.name.clone())))
        }
        _ => Vec::new(),
    }
}

/// Returns the size of all versions, if this node knows it.
fn total_bytes(app: &App, id: &PackageId) -> Result<Option<u64>, ReadError> {
    if !app.cluster.read().knows_usage()? {
        return Ok(None);
    }
    Ok(app.cluster.read().package_usage(id)?.map(|it| it.history.now()))
}

/// Everyone who can read a package may see the names of its owners, and the members of teams.
fn contacts(app: &App, head: &PackageHead) -> Result<Contacts, ReadError> {
    let (first, others) = head.owners.split_at(head.owners.len().min(CONTACTS_MAX));
    let publisher = head.shown.as_ref().and_then(|it| it.published_by.as_ref());
    let rows = first.iter().map(|it| contact(app, it.clone(), publisher));
    Ok(Contacts { first: rows.collect::<Result<_, _>>()?, others: others.to_vec() })
}

fn contact(app: &App, owner: Owner, publisher: Option<&Login>) -> Result<Contact, ReadError> {
    let access = app.cluster.access();
    let (account, team) = match &owner {
        Owner::Account(login) => (app.cluster.read().account(login)?, None),
        Owner::Team(name) => (None, access.teams.get(name)),
    };
    let members = team.into_iter().flat_map(|team| team.members.keys());
    Ok(Contact {
        name: account.as_ref().and_then(|it| shown_name(app, it)),
        has_published: account.is_some_and(|it| Some(&it.login) == publisher),
        members: members.take(MEMBERS_MAX).cloned().collect(),
        has_more: team.is_some_and(|it| it.members.len() > MEMBERS_MAX || !it.groups.is_empty()),
        owner,
    })
}

/// Returns the websites of a package, each with its name.
fn links_of(about: &About) -> Vec<(&'static str, String)> {
    let is_new = |homepage: &&String| {
        let mut others = about.documentation.iter().chain(&about.repository);
        others.all(|other| without_section(other) != without_section(homepage))
    };
    let named = [
        ("Documentation", about.documentation.as_ref()),
        ("Repository", about.repository.as_ref()),
        ("Homepage", about.homepage.as_ref().filter(is_new)),
    ];
    let present = named.into_iter().filter_map(|(name, address)| Some((name, address?.clone())));
    present.collect()
}

/// Many packages have no other homepage than `https://git.example.com/acme/ui#readme`.
fn without_section(address: &str) -> &str {
    let page = address.split('#').next().unwrap_or_default();
    page.trim_end_matches('/')
}
