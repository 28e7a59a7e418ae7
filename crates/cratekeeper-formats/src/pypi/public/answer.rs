//! Reads an answer of the upstream, and checks all that its JSON or HTML says. A file that no client could install is left out, so that it does
//! not spoil the others.

use std::collections::{BTreeMap, HashSet};

use cratekeeper_domain::limits::{PUBLIC_FILES_MAX, PUBLIC_URL_BYTES_MAX, REASON_CHARS_MAX};
use cratekeeper_domain::{PythonVersion, Rejection, decode_lossy};
use percent_encoding::percent_decode_str;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use url::Url;

use super::hashes::Hashes;
use super::project::{File, Project, Serial};
use super::{file_name, html, json};
use crate::public::invalid;
use crate::pypi::page::Status;

/// Those of PEP 792. Clients treat a missing one as `active`.
const STATUSES: [&str; 4] = ["active", "archived", "deprecated", "quarantined"];

/// What an answer says. Nothing is checked yet.
#[derive(Default)]
pub(super) struct Answer {
    pub(super) api_version: Option<String>,
    /// What its URLs are relative to, instead of its own.
    pub(super) base: Option<String>,
    pub(super) serial: Option<u64>,
    pub(super) status: Option<String>,
    pub(super) status_reason: Option<String>,
    pub(super) links: Vec<Link>,
}

#[derive(Default)]
pub(super) struct Link {
    /// Without it, the end of the URL is the name.
    pub(super) name: Option<String>,
    pub(super) url: String,
    pub(super) hashes: Hashes,
    pub(super) bytes: Option<u64>,
    pub(super) time: Option<String>,
    pub(super) requires_python: Option<String>,
    pub(super) metadata: Hashes,
    pub(super) yanked: Option<String>,
    pub(super) provenance: Option<String>,
}

/// The spelling of each version: that of its first file.
#[derive(Default)]
pub(super) struct Spellings(BTreeMap<PythonVersion, String>);

/// Reads the list of the package with the normalized `name`, which has come from `url`. Proxies often send a wrong content type, so only the
/// content counts.
pub fn read(name: &str, bytes: &[u8], url: &str) -> Result<Project, Rejection> {
    let own_url = Url::parse(url).map_err(invalid)?;
    let answer = split(name, bytes)?;
    if let Some(other) = answer.api_version.filter(|it| it.split('.').next() != Some("1")) {
        return Err(invalid(format!("it has version `{other}` of the API")));
    }
    let named_base = answer.base.and_then(|base| absolute(&own_url, &base));
    let base = named_base.as_ref().unwrap_or(&own_url);
    let status = answer.status.filter(|it| STATUSES.contains(&it.as_str()));
    Ok(Project {
        name: name.to_owned(),
        serial: answer
            .serial
            .map(|number| Serial { number, origin: own_url.origin().ascii_serialization() }),
        status: status.map(|status| Status {
            status,
            reason: answer.status_reason.as_deref().map(printable),
        }),
        files: files(name, answer.links, base),
    })
}

pub(super) fn split(name: &str, bytes: &[u8]) -> Result<Answer, Rejection> {
    let decoded = decode_lossy(bytes);
    let text = decoded.trim_start();
    if text.starts_with('{') { json::read(name, text) } else { html::read(name, text) }
}

pub(super) fn too_many_files() -> String {
    format!("it has more than {PUBLIC_FILES_MAX} files")
}

fn files(package: &str, links: Vec<Link>, base: &Url) -> Vec<File> {
    let (mut spellings, mut names) = (Spellings::default(), HashSet::new());
    let usable = links.into_iter().filter_map(|link| {
        let url = absolute(base, &link.url)?;
        let name = link.name.clone().unwrap_or_else(|| last_part(url.path()));
        let version = file_name::version(package, &name)?;
        names.insert(name.clone()).then(|| File {
            name,
            version: spellings.of(version),
            url: url.into(),
            ..facts(link, base)
        })
    });
    usable.collect()
}

fn facts(link: Link, base: &Url) -> File {
    let provenance = link.provenance.filter(|it| !it.is_empty());
    // Clients get this URL.
    let has_no_secret = |url: &Url| url.authority().find('@').is_none() && url.query().is_none();
    let provenance_url = provenance.and_then(|it| absolute(base, &it)).filter(has_no_secret);
    File {
        hashes: link.hashes,
        bytes: link.bytes,
        published_us: link.time.as_deref().and_then(unix_us),
        requires_python: link.requires_python.as_deref().map(printable).unwrap_or_default(),
        metadata: link.metadata,
        yanked: link.yanked.as_deref().map(printable),
        provenance: provenance_url.map(String::from),
        ..File::default()
    }
}

/// Returns the name of the file to which a URL or a path leads.
pub(super) fn last_part(url: &str) -> String {
    let path = url.split(['#', '?']).next().unwrap_or(url);
    let encoded = path.rsplit('/').next().unwrap_or(path);
    percent_decode_str(encoded).decode_utf8_lossy().into_owned()
}

pub(super) fn absolute(base: &Url, text: &str) -> Option<Url> {
    let mut url = base.join(text).ok()?;
    url.set_fragment(None);
    let is_usable =
        matches!(url.scheme(), "http" | "https") && url.as_str().len() <= PUBLIC_URL_BYTES_MAX;
    is_usable.then_some(url)
}

pub(super) fn unix_us(text: &str) -> Option<u64> {
    let time = OffsetDateTime::parse(text, &Rfc3339).ok()?;
    u64::try_from(time.unix_timestamp_nanos() / 1_000).ok()
}

/// Clients print these texts to terminals.
fn printable(text: &str) -> String {
    let kept = text.chars().take(REASON_CHARS_MAX);
    kept.map(|c| if c.is_control() { ' ' } else { c }).collect()
}

impl Spellings {
    pub(super) fn of(&mut self, version: PythonVersion) -> String {
        let first = self.0.entry(version).or_insert_with_key(|it| it.to_string());
        first.clone()
    }
}

#[cfg(test)]
mod tests;
