//! `/upstream/{upstream}/{name}` without a tab: whether builds can use a version, and its readme if that is stored.

use cratekeeper_pages::{
    MirroredAnswer, MirroredHead, MirroredOverview, MirroredPackage, MirroredPage, MirroredTab,
};

use super::crate_listing::{mirror_of_crates_io, stored_package};
use super::listing::Listing;
use super::users::{self, sees_names};
use crate::setup;
use crate::visit::Visit;

pub(super) async fn page(
    visit: &Visit,
    listing: Listing,
    mut head: MirroredHead,
    asked: Option<String>,
) -> String {
    let mut malware_users = None;
    let shows_malware = head.shown.as_ref().is_some_and(|row| row.is_malware);
    if sees_names(visit) && (shows_malware || !head.malware.is_empty()) {
        malware_users = Some(users::of_malware(visit, &listing).await);
    }

    let stored = stored_package(visit, &listing).await;
    head.description = stored.as_ref().and_then(|(_, it)| it.description.clone());
    let package = stored.as_ref().map(|(version, contents)| MirroredPackage {
        version: version.to_string(),
        readme: &contents.readme,
        repository: contents.about.repository.as_deref(),
        documentation: contents.about.documentation.as_deref(),
    });

    let mut named = Vec::new();
    let needs_help = head.shown.as_ref().is_some_and(|row| !row.is_usable());
    if let Some(visitor) = visit.signed_in().filter(|_| needs_help) {
        named = visit.pages.administrators.inviting(visit, visitor).await.administrators;
    }

    let instead = listing.instead().map(|row| row.version.clone());
    let overview = MirroredOverview {
        unknown: asked.filter(|_| head.shown.is_none()),
        rows: listing.notable(),
        malware_users,
        is_on_crates_io: mirror_of_crates_io(&visit.app, &listing.id).is_some(),
        original_index: visit
            .app
            .mirrors
            .get(listing.id.upstream().as_str())
            .and_then(|it| it.original_index()),
        package,
        setup: setup::of(visit),
        default: listing.default,
        tags: listing.tags,
        answer: MirroredAnswer {
            instead,
            administrators: named.into_iter().map(|it| it.login).collect(),
            may_allow: sees_names(visit),
            ..listing.answer
        },
    };
    let tab = MirroredTab::Overview(Box::new(overview));
    MirroredPage { head, tab }.render(&visit.frame())
}
