//! The card **Install** on the page of a package.

use cratekeeper_domain::{Format, PackageId, PublicId};
use maud::{Html, html};

use super::chooser::first_title;
use super::clients::{PackageCoordinates, Registry, cargo, go, images};
use super::step::Step;
use super::{Setup, is_runnable, setup_address, setup_commands};
use crate::Frame;

/// What someone wants to install.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Install<'a> {
    Crate {
        name: &'a str,
        /// Without build metadata.
        version: &'a str,
        /// True if cargo would take another version, unless the command names this one.
        exact: bool,
        library: bool,
        programs: &'a [String],
    },
    /// A file package.
    Package {
        id: &'a PackageId,
        version: &'a str,
        /// What a command needs in addition, such as the classifier of a Maven dependency, or the name of a plain file.
        elements: &'a [(&'static str, String)],
    },
    Image {
        name: &'a str,
        tag: &'a str,
        digest: Option<&'a str>,
        artifact_type: Option<&'a str>,
    },
    /// A crate of a mirror.
    Mirrored {
        upstream: &'a str,
        /// The upstream's own index URL, for cargo's settings.
        index: Option<&'a str>,
        name: &'a str,
        version: Option<&'a str>,
    },
    /// A file package or an image of a mirror. The version of an image is a digest.
    Public {
        id: &'a PublicId,
        version: &'a str,
    },
}

impl Setup {
    /// Returns the card with both steps. The first one is folded for those who have taken it, but stays, because people get new computers.
    pub(crate) fn install(&self, frame: &Frame<'_>, wanted: &Install<'_>) -> Html {
        let (connect, install) = wanted.steps(&Registry::new(frame));
        let format = wanted.format();
        let is_own = !matches!(wanted, Install::Mirrored { .. } | Install::Public { .. });
        html! {
            section.card.install {
                h2 {
                    "Install"
                    @if is_own && !self.only_reads { " " small { a href=(setup_address(format)) { "How to publish" } } }
                }
                @if connect.is_empty() { (install.render()) } @else {
                    ol.steps {
                        li {
                            details open[!self.has_connected(frame, wanted)] {
                                summary.step { (first_title(frame)) }
                                @if let Some(client) = self.client(format) { (self.about_token(frame, client, false)) }
                                @if wanted.needs_only_setup(frame) {
                                    (setup_commands(frame))
                                    details { summary { "Or by hand, without the CLI" } (connect.render()) }
                                } @else { (connect.render()) }
                            }
                        }
                        li { strong.step { "Get it" } (install.render()) }
                    }
                    @if frame.members_only { (self.token_form(Some(frame.here))) }
                }
            }
        }
    }

    /// Returns whether the account has downloaded something that needs the same first step.
    fn has_connected(&self, frame: &Frame<'_>, wanted: &Install<'_>) -> bool {
        match wanted {
            Install::Mirrored { upstream, .. } => self.sources.contains(&format!("{upstream}/")),
            // Each private path and each scope needs a setting of its own.
            Install::Package { id, .. } if id.format() == Format::Go => {
                let path = go::private_path(id.name());
                self.sources.contains(&format!("go:{path}"))
            }
            Install::Package { id, .. } if !frame.serves_public(id.format()) => {
                match id.npm_scope() {
                    Some(scope) => self.sources.contains(scope),
                    None => self.has_used(id.format()),
                }
            }
            _ => self.has_used(wanted.format()),
        }
    }
}

impl Install<'_> {
    /// Returns only the command, and a link to what comes before it.
    pub(crate) fn command(&self, frame: &Frame<'_>) -> Html {
        let (connect, install) = self.steps(&Registry::new(frame));
        let format = self.format();
        // The steps for cargo do not contain those for a mirror.
        let address = match self {
            Install::Mirrored { upstream, name, .. } => format!("/upstream/{upstream}/{name}"),
            _ => setup_address(format),
        };
        html! {
            div.command {
                (install.first())
                @if !connect.is_empty() { p { "On a new computer, " a href=(address) { "set up " (format.facts().clients) } " first." } }
            }
        }
    }

    /// Returns whether `cratekeeper setup` replaces the first step. It knows neither Helm nor unclaimed scopes and Go paths.
    fn needs_only_setup(&self, frame: &Frame<'_>) -> bool {
        match (self, self.format()) {
            (Install::Crate { .. }, _) => true,
            (Install::Image { artifact_type, .. }, _) => is_runnable(*artifact_type),
            // A Maven snapshot also needs a repository in the project.
            (Install::Package { id, version, .. }, _) if id.is_snapshot(version) => false,
            (_, format @ (Format::Npm | Format::Pypi | Format::Maven)) => {
                frame.serves_public(format)
            }
            _ => false,
        }
    }

    fn format(&self) -> Format {
        match self {
            Install::Crate { .. } | Install::Mirrored { .. } => Format::Crate,
            Install::Package { id, .. } => id.format(),
            Install::Image { .. } => Format::Image,
            Install::Public { id, .. } => id.format(),
        }
    }

    /// Returns what people do once on each computer, and what they do for this package.
    fn steps(&self, registry: &Registry<'_>) -> (Step, Step) {
        let format = self.format();
        let usual = |name: &str, version: &str, elements: &[(&'static str, String)]| {
            let wanted = PackageCoordinates { name, version, elements };
            (registry.connect(format, wanted), registry.install(format, wanted))
        };
        match *self {
            Install::Package { id, version, elements } => usual(id.name(), version, elements),
            Install::Public { id, version } => match format {
                Format::Image => (
                    images::connect(registry, None),
                    images::pull_digest(registry, id.package().name(), version),
                ),
                Format::Go => (go::connect_public(registry), usual(id.name(), version, &[]).1),
                _ => usual(id.name(), version, &[]),
            },
            Install::Crate { name, version, exact, library, programs } => (
                cargo::connect(registry),
                cargo::install(registry, (name, version), exact, library, programs),
            ),
            Install::Mirrored { upstream, index, name, version } => (
                cargo::connect_mirror(registry, upstream, index),
                cargo::add_mirrored(upstream, name, version),
            ),
            Install::Image { name, tag, digest, artifact_type } => {
                let mut pull = images::pull(registry, name, tag, artifact_type);
                if let Some(digest) = digest.filter(|_| is_runnable(artifact_type)) {
                    pull = images::pin(pull, registry, name, digest);
                }
                (images::connect(registry, artifact_type), pull)
            }
        }
    }
}
