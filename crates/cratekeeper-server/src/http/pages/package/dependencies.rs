//! The tab with what a version of a file package needs.

use std::sync::Arc;

use cratekeeper_domain::{DependencyKind, PackageId};
use cratekeeper_pages::{DependenciesPage, DependencyRow, DependencySource};
use http::Uri;

use super::OpenPackage;
use crate::http::api::package::needs::needs_of;
use crate::http::error::ApiError;
use crate::http::pages::list_parts::part_that_fits;
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::visible_parts;

pub(super) async fn page(visit: &Visit, open: OpenPackage, uri: &Uri) -> Result<String, ApiError> {
    let (app, uri) = (Arc::clone(&visit.app), uri.clone());
    let visibility = app.visibility(visit.signed_in());
    let reading = look_through(move || {
        let format = open.head.id.format();
        let all = open.needs.packages.clone();
        let (part, neighbors) = part_that_fits(all, &uri, DependencyRow::bytes);
        let mut rows = Vec::with_capacity(part.len());
        for need in part {
            let source = match PackageId::new(format, &need.name) {
                Ok(id) if visible_parts(&app, &visibility, &id, &[])?.is_some() => {
                    DependencySource::Here(id)
                }
                _ => DependencySource::Unknown,
            };
            rows.push(DependencyRow {
                need,
                kind: DependencyKind::Normal,
                source,
                problem: None,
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
