//! Reads the lists of bad versions that `recall` and `policy deny` accept, as vendors publish them and spreadsheets save them. What is not
//! understood is an error, because a version that is missed would look harmless.

mod entries;
mod json;
mod reading;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod titles;
mod upstreams;

use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, ensure};
use cratekeeper_api::UpstreamList;
use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{decode_text, is_hidden};
use reading::ParsedList;
pub(crate) use upstreams::typed;

use crate::client::{Api, Retry, parse};
use crate::print::note;

/// Far more than a table of 50,000 versions needs.
const FILE_BYTES_MAX: u64 = 16 * 1024 * 1024;

pub(crate) struct ListedVersion {
    pub(crate) line: usize,
    /// As a user would type it, such as `npm/debug@4.4.2`.
    pub(crate) text: String,
}

/// Returns the versions of a file, or of standard input for `-`, without duplicates. `upstream` is for names without one. Explains on standard
/// error how the file was understood.
pub(crate) async fn read(
    file: &Path,
    upstream: Option<&str>,
    versions_max: usize,
    api: &Api,
) -> anyhow::Result<Vec<ListedVersion>> {
    let explained = async {
        let mut reading = understand(&content(file)?)?;
        let answer = api.get(&["upstreams"]).retry(Retry::OUTAGES).await?;
        let all = parse::<UpstreamList>(&answer)?.upstreams;
        upstreams::find_private(&mut reading, api).await?;
        let versions = upstreams::qualify(&mut reading, upstream, &all)?;

        let explanation = reading.explanation();
        ensure!(
            !versions.is_empty(),
            "it names no version for this registry: expected lines such as `npm/debug@4.4.2`{explanation}"
        );
        ensure!(
            versions.len() <= versions_max,
            "it has more than {} versions; split it",
            grouped(versions_max)
        );
        let count = counted(versions.len(), "version");
        note(format!("Read {count} from {}:{explanation}", file.display()));
        Ok(versions)
    };
    explained.await.with_context(|| format!("cannot read {}", file.display()))
}

fn content(file: &Path) -> anyhow::Result<String> {
    let source: Box<dyn Read> = if file == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        Box::new(File::open(file)?)
    };
    let mut bytes = Vec::new();
    source.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() as u64 <= FILE_BYTES_MAX, "it is larger than 16 MiB; split it");
    Ok(decode_text(&bytes)?)
}

fn understand(content: &str) -> anyhow::Result<ParsedList> {
    let visible = content.replace(is_hidden, "").replace('\r', "\n");
    let mut reading = ParsedList::default();
    if json::is_json(&visible) {
        json::read(&visible, &mut reading)?;
    } else {
        text::read(&visible, &mut reading)?;
    }
    Ok(reading)
}
