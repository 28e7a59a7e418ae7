//! One package in a list, and the names under which OSV and this registry know it.

use std::fmt;

use cratekeeper_domain::{Distribution, Ecosystem, Format, PackageId};
use serde::{Deserialize, Serialize};

use super::UncheckedReason;

/// Maximum length of a name, a version or a license.
pub(super) const TEXT_BYTES_MAX: usize = 300;
/// What advisories call the standard library of Go. cyclonedx-gomod calls it `std`.
pub(super) const GO_LIBRARY: &str = "stdlib";

/// The parts of a package URL that identify a package. Texts are printable ASCII. The names of the fields belong to the stored form.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Component {
    /// Type of its package URL, such as `npm`, `cargo` or `deb`. Empty if it has none.
    pub kind: String,
    /// As its registry writes it: `@types/node`, `org.slf4j:slf4j-api`, `libc6`.
    pub name: String,
    /// Empty if it is unknown. Includes the epoch of Debian, and the `v` of Go.
    pub version: String,
    /// The distribution, if it is a package of one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system: Option<OperatingSystem>,
    /// Name of its source package, if that differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source_name: Option<String>,
    /// Version of its source package, if that differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source_version: Option<String>,
    /// Whether the list states that it is from crates.io or a mirror, so that it is not the company's own.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_public: bool,
    /// What only its input shows. [`Component::unchecked`] adds what follows from the other fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<UncheckedReason>,
    /// The package of a distribution or a vendor that has installed it, such as `gosu`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub part_of: Option<String>,
    /// Whether the distribution itself maintains that package, and so reports its flaws.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_maintained: bool,
}

/// A distribution as a list names it, which need not be one that we know.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OperatingSystem {
    /// Such as `debian` or `fedora`. It is `unknown` for packages in an image without `os-release`.
    pub name: String,
    /// Can be empty.
    pub version: String,
}

impl Component {
    /// Returns a component with the usual spelling of its name and version.
    pub fn new(kind: &str, name: &str, version: &str) -> Component {
        let mut component = Component {
            kind: kind.to_owned(),
            name: name.to_owned(),
            version: plain_version(version).to_owned(),
            ..Component::default()
        };
        if let Some(id) = component.package_id() {
            id.name().clone_into(&mut component.name);
        }
        if kind == "golang" && ["std", GO_LIBRARY].contains(&name) {
            (component.name, component.version) = (GO_LIBRARY.to_owned(), go_release(version));
        }
        if component.format() == Some(Format::Go) && !component.version.is_empty() {
            let number = component.version.trim_start_matches(['g', 'o', 'v']);
            component.version = format!("v{number}");
        }
        component
    }

    pub fn of(format: Format, name: &str, version: &str) -> Component {
        Component::new(kind_of(format), name, version)
    }

    pub fn without_url(name: &str, version: &str, doubt: UncheckedReason) -> Component {
        Component { doubt: Some(doubt), ..Component::new("", &name.replace(' ', "_"), version) }
    }

    /// Returns an entry for what a file lacks. Every name of a file gives a valid one.
    pub fn of_file(name: &str, doubt: UncheckedReason) -> Component {
        let plain = name.replace(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c), "_");
        Component::without_url(&plain, "", doubt)
    }

    pub fn is_file(&self) -> bool {
        use UncheckedReason::{
            EmptyFile, NoIndirectDependencies, NoStandardLibrary, OldList, UncheckedFile,
        };
        let of_files =
            [NoIndirectDependencies, NoStandardLibrary, EmptyFile, UncheckedFile, OldList];
        self.doubt.is_some_and(|it| of_files.contains(&it))
    }

    /// Returns its format, if this registry has packages of its kind.
    pub fn format(&self) -> Option<Format> {
        let mut formats = Format::ALL.into_iter();
        let is_component = |format: Format| format != Format::Image && !format.facts().is_opaque;
        formats.find(|format| is_component(*format) && kind_of(*format) == self.kind)
    }

    /// Returns the ID that it would have in this registry.
    pub fn package_id(&self) -> Option<PackageId> {
        PackageId::new(self.format()?, &self.name).ok()
    }

    pub fn ecosystem(&self) -> Option<Ecosystem> {
        match &self.system {
            Some(system) => system.ecosystem(),
            None => self.format().map(Ecosystem::from),
        }
    }

    /// Returns the release of its distribution, if we know that.
    pub fn distribution(&self) -> Option<Distribution> {
        self.system.as_ref()?.distribution()
    }

    /// Returns the name that advisories use. For a distribution, it is that of the source package.
    pub fn advisory_name(&self) -> &str {
        self.source_name.as_deref().unwrap_or(&self.name)
    }

    /// Returns the version to compare with advisories, or `None` if the list has none.
    pub fn advisory_version(&self) -> Option<&str> {
        let version = self.source_version.as_deref().unwrap_or(&self.version);
        (!self.version.is_empty()).then_some(version)
    }

    pub(super) fn is_valid(&self) -> bool {
        let texts = [&self.name, self.advisory_name()].into_iter();
        (self.kind.is_empty() || is_name(&self.kind))
            && texts.chain(self.part_of.as_deref()).all(is_name)
    }
}

impl OperatingSystem {
    pub(super) fn new(name: &str, version: &str) -> OperatingSystem {
        let mut system = OperatingSystem {
            name: if is_name(name) { name } else { "unknown" }.to_ascii_lowercase(),
            version: plain_version(version).to_owned(),
        };
        // One tool writes Debian 12, and another one 12.5.
        if let Some(distribution) = system.distribution() {
            system.version = distribution.release();
        }
        system
    }

    pub fn ecosystem(&self) -> Option<Ecosystem> {
        Ecosystem::named(&self.name).filter(|it| it.format().is_none())
    }

    /// Returns `None` for other distributions than ours, and for releases without a number, such as Debian testing.
    pub fn distribution(&self) -> Option<Distribution> {
        Distribution::new(self.ecosystem()?, &self.version)
    }
}

impl fmt::Display for OperatingSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.name, self.version).trim_end())
    }
}

/// `written` can name experiments, as in `go1.22.2 X:boringcrypto`.
fn go_release(written: &str) -> String {
    let release = written.split_once("X:").map_or(written, |it| it.0);
    let plain = plain_version(release.trim_end_matches([' ', '-']));
    // Up to 1.20, the first release of a series had no third number.
    if plain.split('.').count() == 2 { format!("{plain}.0") } else { plain.to_owned() }
}

/// Returns the type of the package URLs of a format.
fn kind_of(format: Format) -> &'static str {
    match format.word() {
        "crate" => "cargo",
        "go" => "golang",
        "image" => "docker",
        same => same,
    }
}

/// Tools write the URL of a download where they know no name or version, and that can contain a password.
fn is_name(text: &str) -> bool {
    let is_printable = text.bytes().all(|byte| byte.is_ascii_graphic());
    // Inside of a package URL, `://` loses a slash.
    let is_address = text.contains(":/")
        || text.contains(['?', '='])
        || text.rfind('@').is_some_and(|at| at > 0);
    (1..=TEXT_BYTES_MAX).contains(&text.len()) && is_printable && !is_address
}

/// Returns an empty text for what is not a version, such as `(devel)`, `UNKNOWN` or a URL.
pub(super) fn plain_version(text: &str) -> &str {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || ".-_+~:!".contains(c);
    let is_placeholder = ["unknown", "noassertion"].iter().any(|it| text.eq_ignore_ascii_case(it));
    let is_plain = text.len() <= TEXT_BYTES_MAX && text.chars().all(is_allowed);
    if is_plain && !is_placeholder { text } else { "" }
}
