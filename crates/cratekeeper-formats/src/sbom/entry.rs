//! One entry of CycloneDX or SPDX, and the component that it describes. Tools differ in where they write the same fact.

use std::collections::BTreeSet;

use packageurl::PackageUrl;
use percent_encoding::percent_decode_str;

use super::UncheckedReason;
use super::component::{Component, OperatingSystem, TEXT_BYTES_MAX, plain_version};
use super::cyclonedx::{DOUBT_PROPERTY, MAINTAINED_PROPERTY, PART_OF_PROPERTY, SOURCE_PROPERTY};

/// Maximum number of licenses that an entry keeps. Some packages of Debian name dozens.
const LICENSES_MAX: usize = 16;
/// Maximum length of a package URL. Parsing its qualifiers needs twenty times their size.
const URL_BYTES_MAX: usize = 8 << 10;
/// Directories in which distributions bundle libraries under the version of another package, and still patch them.
const PATCHED_DIRECTORIES: [&str; 3] = ["/usr/lib/python", "/usr/lib/ruby/", "/usr/share/nodejs/"];
/// Domains in the addresses of the maintainers of distributions.
const MAINTAINER_DOMAINS: [&str; 4] =
    [".debian.org", ".debian.net", ".ubuntu.com", ".alpinelinux.org"];
/// Types of the package URLs of distributions.
const SYSTEM_KINDS: [&str; 4] = ["deb", "apk", "rpm", "alpm"];

#[derive(Default)]
pub(super) struct Entry {
    /// Its ID in SPDX.
    pub(super) id: String,
    /// Such as `library`, `file` or `operating-system`.
    pub(super) purpose: String,
    pub(super) name: String,
    pub(super) version: String,
    pub(super) url: String,
    pub(super) licenses: BTreeSet<String>,
    /// Whether trivy has added it to group the packages of a file.
    pub(super) is_group: bool,
    /// Its maintainer, with an address.
    pub(super) supplier: String,
    /// Whether syft has found it as a JAR.
    is_jar: bool,
    /// Whether that JAR is known to state its group.
    pub(super) has_pom: bool,
    /// The file in which syft has found it.
    place: String,
    /// What syft calls its type. It is known even without a URL.
    syft_kind: String,
    /// trivy's `name@version`, which alone has the original case.
    trivy_id: String,
    source_name: String,
    /// Epoch, version and revision.
    source_version: [String; 3],
    is_public: bool,
    pub(super) doubt: Option<UncheckedReason>,
    part_of: Option<String>,
    is_maintained: bool,
}

impl Entry {
    pub(super) fn add_license(&mut self, text: &str) {
        let is_unknown = ["", "NOASSERTION", "NONE"].contains(&text);
        let is_plain = !text.contains(char::is_control) && !text.contains("://");
        let fits = text.len() <= TEXT_BYTES_MAX && self.licenses.len() < LICENSES_MAX;
        if !is_unknown && is_plain && fits {
            self.licenses.insert(text.to_owned());
        }
    }

    pub(super) fn set_property(&mut self, name: &str, value: &str) {
        match name.trim_start_matches("aquasecurity:trivy:") {
            "Class" => self.is_group = true,
            "PkgID" => value.clone_into(&mut self.trivy_id),
            "SrcName" => value.clone_into(&mut self.source_name),
            "SrcEpoch" => self.source_version[0] = format!("{value}:"),
            "SrcVersion" => value.clone_into(&mut self.source_version[1]),
            "SrcRelease" => self.source_version[2] = format!("-{value}"),
            "syft:package:type" => value.clone_into(&mut self.syft_kind),
            "syft:metadata:source" | SOURCE_PROPERTY => self.is_public = value == "crates.io",
            "syft:package:foundBy" => self.is_jar = value == "java-archive-cataloger",
            "syft:metadata:-:groupID" => self.has_pom = true,
            DOUBT_PROPERTY => self.doubt = serde_json::from_value(value.into()).ok(),
            PART_OF_PROPERTY => self.part_of = Some(value.to_owned()),
            MAINTAINED_PROPERTY => self.is_maintained = value == "true",
            _ => {}
        }
    }

    /// Reads `sourceInfo` of SPDX. trivy names the source package there, and syft the file in which it has found the package.
    pub(super) fn set_source_info(&mut self, text: &str) {
        let (label, value) = text.split_once(": ").unwrap_or_default();
        if label == "built package from" {
            let (name, version) = value.split_once(' ').unwrap_or((value, ""));
            self.set_property("SrcName", name);
            self.set_property("SrcVersion", version);
        } else {
            value.clone_into(&mut self.place);
            let is_declared = value.ends_with("pom.xml") || value.ends_with(".lockfile");
            self.is_jar = label.ends_with("java archive") && !is_declared;
        }
    }

    /// Packages of other vendors look like those of the distribution, but no one reports what they bundle.
    pub(super) fn is_of_distribution(&self) -> bool {
        let address = self.supplier.trim_end_matches([')', '>']).replace('@', ".");
        MAINTAINER_DOMAINS.iter().any(|domain| address.ends_with(domain))
    }

    /// Returns whether it is `owner`, which has installed it, under another name. Its version then says nothing about its patches.
    pub(super) fn is_covered_by(&self, owner: &Entry) -> bool {
        let number = plain_version(&self.version).trim_start_matches(['g', 'o', 'v']);
        let packaged = owner.version.rsplit(':').next().unwrap_or_default();
        let is_same = !number.is_empty() && packaged.starts_with(number);

        PATCHED_DIRECTORIES.iter().any(|directory| self.place.starts_with(directory))
            || (is_same && owner.is_of_distribution())
    }

    /// Returns whether its tool knows source packages. syft names only those with another name.
    pub(super) fn knows_sources(&self) -> bool {
        self.url.contains("upstream=")
            || !self.source_name.is_empty()
            || self.system_kind().is_some()
    }

    /// `system` is the only distribution that the document names.
    pub(super) fn component(&self, system: Option<&OperatingSystem>) -> Component {
        let text = if self.url.len() > URL_BYTES_MAX { "" } else { &self.url };
        let identified = match text.parse::<PackageUrl<'static>>() {
            Ok(url) if SYSTEM_KINDS.contains(&url.ty()) => Some(self.of_system(&url, system)),
            Ok(url) => Some(self.of_registry(&url)),
            Err(_) => self.of_unknown_system(),
        };
        let component = (identified.filter(Component::is_valid)).unwrap_or_else(|| {
            Component::without_url(&self.name, &self.version, UncheckedReason::NoUrl)
        });
        Component {
            doubt: self.doubt.or(component.doubt),
            part_of: self.part_of.clone(),
            is_maintained: self.is_maintained,
            ..component
        }
    }

    fn of_registry(&self, url: &PackageUrl<'_>) -> Component {
        let separator = if url.ty() == "maven" { ":" } else { "/" };
        // syft can write the end of the path of a Go module as the subpath.
        let end = url.subpath().filter(|it| url.ty() == "golang" && self.name.ends_with(it));
        let parts = [url.namespace(), Some(url.name()), end];
        let name = Vec::from_iter(parts.into_iter().flatten()).join(separator);

        let version = url.version().unwrap_or(&self.version);
        let doubt = match (url.ty(), url.name()) {
            // It is a part of every Java runtime, so no build can name it.
            ("maven", "jrt-fs") => return Component::new("generic", url.name(), version),
            ("maven", _) if self.is_jar && !self.has_pom => Some(UncheckedReason::GuessedName),
            _ => None,
        };
        Component {
            is_public: self.is_public,
            doubt,
            ..Component::new(url.ty(), &self.with_original_case(name), version)
        }
    }

    /// Package URLs of npm and Go are in lowercase, but advisories are about `JSONStream` and `github.com/BurntSushi/toml`.
    fn with_original_case(&self, name: String) -> String {
        let url = percent_decode_str(&self.url).decode_utf8_lossy();
        let lowercase = name.to_ascii_lowercase();
        let texts = [self.trivy_id.as_str(), &self.name, &url];
        let mut spellings = texts.into_iter().filter_map(|text| {
            let start = text.to_ascii_lowercase().find(&lowercase)?;
            text.get(start..start + lowercase.len())
        });

        let is_affected = url.starts_with("pkg:npm/") || url.starts_with("pkg:golang/");
        let original = spellings.find(|spelling| is_affected && *spelling != lowercase);
        original.map_or(name, str::to_owned)
    }

    fn of_system(&self, url: &PackageUrl<'_>, listed: Option<&OperatingSystem>) -> Component {
        let qualifier = |key: &str| url.qualifiers().get(key).map_or("", |value| &**value);
        let written = url.version().unwrap_or(&self.version);
        let version = match qualifier("epoch") {
            epoch if epoch.is_empty() || written.is_empty() || written.contains(':') => written,
            epoch => &format!("{epoch}:{written}"),
        };

        let vendor = url.namespace().unwrap_or_default();
        let release = match qualifier("distro") {
            // Docker Scout.
            "" => qualifier("os_version"),
            distro => distro.trim_start_matches(vendor),
        };
        let own = OperatingSystem::new(vendor, release.trim_start_matches('-'));
        let is_better = |it: &&OperatingSystem| it.name == vendor && own.distribution().is_none();
        let system = listed.filter(is_better).cloned().unwrap_or(own);

        let trivy_version = self.source_version.concat();
        let (source_name, source_version) = match qualifier("upstream") {
            "" => (self.source_name.as_str(), trivy_version.as_str()),
            upstream => upstream.split_once('@').unwrap_or((upstream, "")),
        };
        let other =
            |text: &str, own: &str| (!text.is_empty() && text != own).then(|| text.to_owned());
        Component {
            system: Some(system),
            source_name: other(source_name, url.name()),
            source_version: other(plain_version(source_version), version),
            ..Component::new(url.ty(), url.name(), version)
        }
    }

    /// Without `os-release`, syft gives the packages of a distribution no URL. They must not look like a few harmless entries.
    fn of_unknown_system(&self) -> Option<Component> {
        Some(Component {
            system: Some(OperatingSystem::new("", "")),
            ..Component::new(self.system_kind()?, &self.name, &self.version)
        })
    }

    /// Returns its type, if syft has found it in the database of a distribution.
    fn system_kind(&self) -> Option<&'static str> {
        let of_id = self.id.strip_prefix("SPDXRef-Package-").unwrap_or_default();
        let is_its =
            |kind: &&str| self.syft_kind == *kind || of_id.split('-').next() == Some(*kind);
        SYSTEM_KINDS.into_iter().find(is_its)
    }
}
