//! What can go wrong with the name of a crate: it may be another package without its format.

use anyhow::{anyhow, bail};
use cratekeeper_api::PackageList;
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Format, PackageId, Rejection};

use crate::client::{Api, ApiRejection};
use crate::print::note;

const NO_CRATE: &str = "there is no crate";

/// Adds advice to an error of a command about the crate `name`.
pub(super) fn explain(error: anyhow::Error, name: &str) -> anyhow::Error {
    if !error.is::<ApiRejection>() && !error.is::<Rejection>() {
        return error;
    }
    let message = error.to_string();
    let image = PackageId::new(Format::Image, name)
        .map_or_else(|_| Format::Image.example().to_owned(), |id| id.to_string());
    let advice = format!("Other packages have IDs such as `{image}` or `npm:@acme/ui`");
    if message.contains(NO_CRATE) || PackageId::parse(name).is_err() {
        anyhow!("{}. {advice}", message.trim_end_matches('.'))
    } else {
        error
    }
}

/// Explains how to list the crates that match a search. Scripts that clean up rely on rows without them.
pub(super) async fn note_omitted(words: &str, api: &Api) {
    let search = format!("format:crate {words}");
    let call = api.get(&["packages"]).query("q", &search).query("per_page", 1);

    // The list has succeeded, also if this call fails.
    if let Ok(PackageList { meta, .. }) = call.json().await
        && meta.total > 0
    {
        note(format!(
            "This list omits {}. To list crates, run: cratekeeper package list {}",
            counted(meta.total, "crate"),
            search.trim_end()
        ));
    }
}

/// Fails if a package of another format has this name. A service often has a crate and an image with the same name and versions, and no one can undo
/// the removal of the wrong one.
pub(super) async fn must_be_unambiguous(name: &str, api: &Api) -> anyhow::Result<()> {
    // The removal then reports that the crate is missing.
    let refusal = refusal_of(name, api).await?;
    if refusal.is_some_and(|message| message.contains(NO_CRATE)) {
        return Ok(());
    }
    let formats = Format::ALL.into_iter().filter(|it| *it != Format::Crate);
    for other in formats.filter_map(|format| PackageId::new(format, name).ok()) {
        if refusal_of(other.as_str(), api).await?.is_none() {
            bail!(
                "cannot tell which package `{name}` is. Write `{other}` for the {}, or add --crate for a crate",
                other.format().noun()
            );
        }
    }
    Ok(())
}

/// Returns why the registry does not show a package, or `None` if it does.
async fn refusal_of(id: &str, api: &Api) -> anyhow::Result<Option<String>> {
    match api.get(&["package", "owners"]).query("id", id).await {
        Ok(_) => Ok(None),
        Err(error) if error.is::<ApiRejection>() => Ok(Some(error.to_string())),
        Err(error) => Err(error),
    }
}
