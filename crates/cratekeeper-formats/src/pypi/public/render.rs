//! Renders the list of a public Python package for clients: with our URLs, and as the rules allow.

use std::collections::HashSet;

use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

use super::project::{File, Project};
use crate::public::{Availability, AvailabilityMap, Integrity};
use crate::pypi::page::{self, CoreMetadata, Form, Hash, Links, Meta, Page, YankField};

/// The version of the API with provenance and status, and the last one that allows files without a size.
const API_VERSION: &str = "1.4";
const API_VERSION_WITHOUT_SIZES: &str = "1.0";

/// `url` is the public URL of the registry, without a slash at its end.
pub fn render(
    project: &Project,
    standings: &AvailabilityMap,
    form: Form,
    links: Links,
    url: &str,
) -> Vec<u8> {
    let folder = links.folder(&project.name, url);
    let standing = |file: &File| standings.of_file(&file.version, &file.name);
    let is_allowed = |file: &&File| !matches!(standing(file), Availability::Restricted(_));
    let allowed = project.files.iter().filter(is_allowed);
    let usable: HashSet<&str> = allowed.map(|file| &*file.version).collect();
    // uv locks all wheels of a version, also yanked ones, and then installs the one that fits best.
    let is_listed = |file: &&File| is_allowed(file) || !usable.contains(&*file.version);
    let listed = project.files.iter().filter(is_listed);
    let files: Vec<_> = listed
        // pip chooses a yanked version that another package pins, and fails. If it is missing, pip tries an older version of that package.
        .filter(|file| !standings.almost_free.contains(&file.version))
        .map(|it| describe(it, standing(it), &folder))
        .collect();
    let has_sizes = files.iter().all(|file| file.size.is_some());
    let versions = project.by_version().into_iter();
    let page = Page {
        meta: Meta { api_version: if has_sizes { API_VERSION } else { API_VERSION_WITHOUT_SIZES } },
        name: &project.name,
        project_status: project.status.as_ref(),
        versions: versions.map(|(version, _)| version).collect(),
        files,
    };
    page.render(form)
}

fn describe<'a>(file: &'a File, standing: &'a Availability, folder: &str) -> page::File<'a> {
    // Without the upstream's hash, the mirror takes the metadata from the wheel.
    let metadata = match file.metadata_hash() {
        Some(checksum) => CoreMetadata::With(Hash(Some(Integrity::Sha256(checksum.0)))),
        None => CoreMetadata::Is(true),
    };
    page::File {
        filename: &file.name,
        url: format!("{folder}{}", file.name),
        hashes: Hash(file.hashes.preferred()),
        size: file.bytes,
        upload_time: file.published_us.and_then(time),
        requires_python: file.requires_python.as_str().into(),
        core_metadata: file.is_wheel().then_some(metadata),
        provenance: file.provenance.as_deref(),
        yanked: yanked(file.yanked.as_deref(), standing),
    }
}

fn yanked<'a>(by_authors: Option<&'a str>, standing: &'a Availability) -> YankField<'a> {
    let ours = match standing {
        Availability::Free => return by_authors.map_or(YankField::Is(false), YankField::because),
        Availability::Early(reason)
        | Availability::Deprecated(reason)
        | Availability::Restricted(reason) => reason,
    };
    match by_authors {
        None | Some("") => YankField::because(ours),
        Some(theirs) => {
            let first = ours.trim_end_matches('.');
            YankField::Because(format!("{first}. Its authors have also yanked it: {theirs}").into())
        }
    }
}

/// Python before 3.11 cannot parse other numbers of digits.
fn time(unix_us: u64) -> Option<String> {
    const FORMAT: &[BorrowedFormatItem<'_>] =
        format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z");
    let time = OffsetDateTime::from_unix_timestamp_nanos(i128::from(unix_us) * 1_000).ok()?;
    time.format(FORMAT).ok()
}

#[cfg(test)]
mod tests;
