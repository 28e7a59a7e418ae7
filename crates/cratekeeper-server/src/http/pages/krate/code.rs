//! `/crates/{name}/{version}/code/{path}`: the source code of a version.

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_pages::{CodePage, Neighbors, PackageEntry};
use http::Uri;
use serde::Deserialize;

use super::OpenCrate;
use crate::http::error::ApiError;
use crate::http::limits::SHOWN_FILE_BYTES_MAX;
use crate::http::pages::contents::look_up;
use crate::http::pages::list_parts::part_of;
use crate::http::pages::visit::Visit;

#[derive(Deserialize)]
pub(super) struct CodePath {
    name: String,
    version: String,
    /// Empty for the whole package.
    #[serde(default)]
    path: String,
}

pub(super) async fn show(visit: Visit, Path(path): Path<CodePath>, uri: Uri) -> Response {
    visit.answer(page(&visit, &path, &uri).await)
}

async fn page(visit: &Visit, asked: &CodePath, uri: &Uri) -> Result<String, ApiError> {
    let open = OpenCrate::load(visit, &asked.name, Some(&asked.version)).await?;
    if open.version.removed {
        return Err(ApiError::missing(
            "an administrator removed this version and its files",
        ));
    }
    let path = asked.path.trim_matches('/');
    let tarball = open.version.checksum.into();
    let entry = look_up(&visit.app, tarball, path, SHOWN_FILE_BYTES_MAX).await?;
    let (entry, neighbors) = match entry {
        PackageEntry::Folder { files, readme } => {
            let (files, neighbors) = part_of(files, uri);
            (PackageEntry::Folder { files, readme }, neighbors)
        }
        file @ PackageEntry::File { .. } => (file, Neighbors::default()),
    };
    let page = CodePage {
        head: open.head,
        path: path.to_owned(),
        entry,
        neighbors,
    };
    Ok(page.render(&visit.frame()))
}
