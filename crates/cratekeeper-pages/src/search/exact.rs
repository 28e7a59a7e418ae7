//! The card of a package whose name was searched, with the command that installs it.

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_domain::Format;
use maud::{Html, html};

use crate::formats::large_tile;
use crate::html_size::HtmlSize;
use crate::moment::ago;
use crate::public_package::users_page;
use crate::setup::Install;
use crate::{Frame, ListedPackage, PackageOrigin, Usability};

pub(super) fn card(package: &ListedPackage, frame: &Frame<'_>) -> Html {
    let row = package.row();
    let is_refused = matches!(package.usability, Usability::Refused | Usability::Malware);
    let is_malware = package.verdict == Some(ReleaseVerdict::Malware);
    let install = install(package).filter(|_| !is_malware);
    html! {
        div.card.exact.bad[is_refused || is_malware] {
            (large_tile(package.format()))
            div.about {
                h2 { a.name href=(row.address) { (row.name) } " " (row.after) }
                @if !row.text.is_empty() { p { (row.text) } }
                p.more {
                    @if package.own().is_none() { span { (verdict(package)) } " " }
                    @if let Some(time_ms) = package.time_ms { span { (ago(frame.now_ms, time_ms)) } " " }
                    @if let Some(uses) = package.use_in_words() { span { (uses) } " " }
                    @if let Some(owners) = package.owners_in_words() { span { "Owned by " (owners) } }
                }
            }
            @if let Some(install) = install { (install.command(frame)) }
            @if let Some(address) = users_of_malware(package) { a.button href=(address) rel="nofollow" { "Who has it" } }
        }
    }
}

/// Says whether builds can use a package of an upstream.
fn verdict(package: &ListedPackage) -> &'static str {
    match (package.usability, &package.version) {
        (Usability::Malware, _) => "Do not install it.",
        (Usability::SomeMalware, Some(_)) => "Builds can use this version, but others are malware.",
        (Usability::SomeMalware, None) => "Its page shows which versions are malware.",
        (Usability::Refused, _) => "Builds cannot use it. Its page says why.",
        (Usability::Usable | Usability::SomeRefused, Some(_)) => "Builds can use this version.",
        (Usability::Usable | Usability::SomeRefused, None) => {
            "Its page shows which versions builds can use."
        }
    }
}

fn users_of_malware(package: &ListedPackage) -> Option<String> {
    match &package.id {
        _ if package.usability < Usability::SomeMalware => None,
        PackageOrigin::Own(_) => None,
        PackageOrigin::Mirrored(krate) => Some(users_page(krate)),
        PackageOrigin::Public(id) => Some(users_page(id)),
    }
}

/// Returns `None` if no version can be used, if the right command is not known, or if the visitor should first read about malware.
fn install(package: &ListedPackage) -> Option<Install<'_>> {
    let (name, version) = (package.name.as_str(), package.version.as_deref()?);
    if package.usability > Usability::SomeRefused {
        return None;
    }
    Some(match &package.id {
        PackageOrigin::Own(id) if id.image().is_some() => Install::Image {
            name,
            tag: version,
            digest: None,
            artifact_type: package.artifact_type.as_deref(),
        },
        PackageOrigin::Own(id) if id.format() == Format::Crate => {
            let targets = package.targets.as_ref()?;
            let without_build = version.split('+').next().unwrap_or(version);
            Install::Crate {
                name,
                version: without_build,
                exact: without_build.contains('-'),
                library: targets.has_library,
                programs: &targets.programs,
            }
        }
        PackageOrigin::Own(id) => Install::Package { id, version, elements: &package.elements },
        PackageOrigin::Mirrored(krate) => Install::Mirrored {
            upstream: krate.upstream().as_str(),
            index: None,
            name,
            version: None,
        },
        PackageOrigin::Public(id) => Install::Public { id, version },
    })
}
