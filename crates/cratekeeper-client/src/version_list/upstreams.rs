//! Finds the upstream for each name of a list. An answer about the wrong upstream would look like good news, so doubts are errors.

use std::collections::{BTreeSet, HashSet};

use anyhow::{Context, bail, ensure};
use cratekeeper_api::Upstream;
use cratekeeper_domain::{Format, shown, split_at_colon, split_at_upstream};
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::StatusCode;

use super::ListedVersion;
use super::entries::is_maven;
use super::reading::{Entry, ParsedList};
use super::titles::Ecosystem;
use crate::client::{Api, Retry, status};

const REQUESTS_MAX: usize = 8;

/// Where the names of one list belong.
struct Choice<'a> {
    upstreams: &'a [Upstream],
    /// The value of `--upstream`.
    chosen: Option<&'a Upstream>,
    /// The format of names without an ecosystem, if the list shows it.
    usual: Option<Format>,
}

/// Returns a version from the command line as the registry accepts it.
pub(crate) fn typed(text: &str, upstream: Option<&str>) -> String {
    match upstream.filter(|_| is_bare(text)) {
        Some(upstream) => format!("{upstream}/{text}"),
        None => text.strip_prefix("crate:").unwrap_or(text).to_owned(),
    }
}

/// Turns names such as `npm:@acme/ui` into IDs if the registry has such a private package. The others are public.
pub(super) async fn find_private(reading: &mut ParsedList, api: &Api) -> anyhow::Result<()> {
    let id_of = |entry: &Entry| {
        let format = entry.format.filter(|_| entry.has_prefix)?;
        Some(format!("{}:{}", format.as_str(), entry.name))
    };
    let ids = BTreeSet::from_iter(reading.entries.iter().filter_map(id_of));
    let lookups = stream::iter(ids).map(|id| if_private(id, api));
    let private: HashSet<Option<String>> =
        lookups.buffer_unordered(REQUESTS_MAX).try_collect().await?;

    for entry in &mut reading.entries {
        if let Some(id) = id_of(entry).filter(|id| private.contains(&Some(id.clone()))) {
            (entry.name, entry.format) = (id, None);
        }
    }
    Ok(())
}

async fn if_private(id: String, api: &Api) -> anyhow::Result<Option<String>> {
    let answer = api
        .get(&["package", "history"])
        .query("id", &id)
        .query("limit", 1)
        .retry(Retry::OUTAGES)
        .await;
    match answer.as_ref().map_err(status) {
        Err(Some(StatusCode::NOT_FOUND | StatusCode::BAD_REQUEST)) => Ok(None),
        _ => answer.map(|_| Some(id)),
    }
}

/// Returns the versions as the registry accepts them, without duplicates.
pub(super) fn qualify(
    reading: &mut ParsedList,
    upstream: Option<&str>,
    upstreams: &[Upstream],
) -> anyhow::Result<Vec<ListedVersion>> {
    let named = |name: &str| upstreams.iter().find(|it| it.name == name);
    let chosen = upstream.map(|name| {
        named(name).with_context(|| {
            format!("unknown upstream `{name}`; `cratekeeper upstream list` shows all")
        })
    });
    // Only npm has scopes, and a report is about one ecosystem unless it speaks of another.
    let has_scopes = reading.entries.iter().any(|it| it.name.starts_with('@'));
    let is_npm = has_scopes && reading.mentioned.iter().all(|it| *it == Ecosystem::NPM);
    let choice =
        Choice { upstreams, chosen: chosen.transpose()?, usual: is_npm.then_some(Format::Npm) };

    let (mut versions, mut seen) = (Vec::new(), HashSet::new());
    for entry in std::mem::take(&mut reading.entries) {
        let line = entry.line;
        let text = choice.text(&entry, reading).with_context(|| format!("line {line}"))?;
        if let Some(text) = text.filter(|text| seen.insert(text.clone())) {
            versions.push(ListedVersion { line, text });
        }
    }
    Ok(versions)
}

impl<'a> Choice<'a> {
    /// Returns `None` if no upstream has the ecosystem of the entry.
    fn text(&self, entry: &Entry, reading: &mut ParsedList) -> anyhow::Result<Option<String>> {
        let name = entry.name.as_str();
        let first = name.split('/').next().unwrap_or_default();
        let explicit = self.upstreams.iter().find(|it| it.name == first);
        // The name of an image has slashes even without an upstream.
        let is_image = entry.format == Some(Format::Image) && !name.starts_with("image:");
        let (id, upstream) = if is_bare(name) || (is_image && explicit.is_none()) {
            let Some(upstream) = self.upstream_of(entry, reading)? else {
                return Ok(None);
            };
            let is_guess = entry.format.is_none()
                && self.chosen.is_none()
                && self.upstreams.len() > 1
                && !name.starts_with('@');
            if is_guess {
                reading.remark(
                    "Names without an ecosystem count as npm, because others have a scope."
                        .to_owned(),
                );
            }
            (format!("{}/{name}", upstream.name), Some(upstream))
        } else {
            (typed(name, None), explicit)
        };

        match split_at_upstream(&id) {
            Some((first, _)) => reading.tally(&format!("Upstream `{first}`"), &id),
            None => reading.name("Private", &id),
        }
        let Some(version) = &entry.version else {
            if split_at_colon(&id).is_none() {
                reading.name("With all versions", &id);
            }
            return Ok(Some(id));
        };
        let spelling = upstream.map_or(Ok(version.as_str()), |it| spelled(version, it))?;
        Ok(Some(format!("{id}@{spelling}")))
    }

    fn upstream_of(
        &self,
        entry: &Entry,
        reading: &mut ParsedList,
    ) -> anyhow::Result<Option<&'a Upstream>> {
        let name = shown(&entry.name);
        let own = entry.format.or(name.starts_with('@').then_some(Format::Npm));
        // Unlike other packages, images have many public registries.
        if own == Some(Format::Image)
            && let Some(example) = self.upstreams.iter().find(|it| fits(it, own))
        {
            let has_host = name.split_once('/').is_some_and(|it| it.0.contains('.'));
            ensure!(
                !has_host && self.chosen.is_some_and(|it| fits(it, own)),
                "the image `{name}` names no upstream. Write it in place of the host, as in `{0}/library/nginx`, or add `--upstream {0}` for images without a host",
                example.name
            );
        }
        if let Some(chosen) = self.chosen {
            if fits(chosen, own) {
                return Ok(Some(chosen));
            }
            ensure!(
                entry.format.is_some(),
                "`{name}` belongs to another ecosystem than the upstream `{}`. Leave out `--upstream`, or add headings such as `npm:`",
                chosen.name
            );
        }

        let format = own.or(self.usual);
        // Reports name packages, never paths.
        let can_have = |it: &&Upstream| fits(it, format) && !format_of(it).facts().mirrors_paths;
        let fitting = Vec::from_iter(self.upstreams.iter().filter(can_have));
        let names = Vec::from_iter(fitting.iter().map(|it| it.name.as_str()));
        match (&fitting[..], own) {
            ([only], _) => Ok(Some(only)),
            ([], Some(format)) => reading.skip(&name, Ecosystem::Mirrored(format)).map(|()| None),
            ([], None) => bail!(
                "the registry has no upstream for `{name}`. If it is your own package, write its ID, such as `npm:@acme/ui` or `crate:anvils`"
            ),
            _ => bail!(
                "`{name}` names no upstream. If all such names have the same one, add `--upstream {}`. Otherwise, write it before each, as in `{}/{name}`",
                names.join("` or `--upstream "),
                names[0]
            ),
        }
    }
}

/// Returns whether a name has neither an upstream nor a format.
fn is_bare(name: &str) -> bool {
    let first = name.split(['/', ':']).next().unwrap_or_default();
    // Paths of Go modules begin with a host, and no upstream has a dot in its name.
    name.starts_with('@') || first == name || first.contains('.') || is_maven(name)
}

fn fits(upstream: &Upstream, format: Option<Format>) -> bool {
    format.is_none_or(|format| format == format_of(upstream))
}

fn format_of(upstream: &Upstream) -> Format {
    upstream.format.as_deref().and_then(Format::named).unwrap_or(Format::Crate)
}

/// Removes the `v` that reports put before a version, unless it can belong to it.
fn spelled<'a>(version: &'a str, upstream: &Upstream) -> anyhow::Result<&'a str> {
    let facts = format_of(upstream).facts();
    if facts.keeps_leading_v {
        return Ok(version);
    }

    let number = version.trim_start_matches('v');
    if facts.has_plain_semver {
        let release = number.split(['-', '+']).next().unwrap_or_default();
        let parts = Vec::from_iter(release.split('.'));
        let is_padded = parts.iter().any(|part| {
            part.starts_with('0') && part.get(1..2).is_some_and(|it| it.parse::<u8>().is_ok())
        });
        ensure!(
            parts.len() == 3 && !is_padded,
            "invalid version `{}` for the upstream `{}`: expected three numbers, such as `4.4.2`. Check the ecosystem, and whether a spreadsheet has changed it to a number or a date",
            shown(version),
            upstream.name
        );
    } else {
        let lengths = Vec::from_iter(number.split('.').map(str::len));
        let is_date = lengths == [2, 2, 4] || (lengths == [2, 2, 2] && number.starts_with('0'));
        ensure!(
            !is_date || number.contains(char::is_alphabetic),
            "invalid version `{}`: it looks like a date. Check whether a spreadsheet has changed it",
            shown(version)
        );
    }
    Ok(number)
}
