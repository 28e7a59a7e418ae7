//! Lists of contents: the packages in a release, as SBOMs and lock files name them.

mod component;
mod cyclonedx;
mod document;
mod doubt;
mod entry;
mod fields;
mod stored;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{Ecosystem, Format, Rejection};

pub use self::component::{Component, OperatingSystem};
pub use self::document::{read, read_scan};
pub use self::doubt::{UncheckedReason, open_guesses};

/// Maximum size of a file with a list.
pub const SBOM_BYTES_MAX: usize = 32 << 20;
/// Maximum number of packages in a list.
pub const SBOM_PACKAGES_MAX: usize = 50_000;
/// Maximum number of distributions in a list. Each can add a line to every audit.
const SYSTEMS_MAX: usize = 16;
/// Maximum number of Rust programs that a list names.
const PROGRAMS_MAX: usize = 10;

/// A list of contents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sbom {
    /// Each with its licenses.
    components: BTreeMap<Component, BTreeSet<String>>,
    systems: BTreeSet<OperatingSystem>,
    /// Number of the entries whose names are missing, or could contain a password.
    nameless: u32,
    /// The crates that a `Cargo.lock` takes from directories or Git, except for patches. Public crates with their names can be unrelated.
    local_crates: BTreeSet<Component>,
    /// Paths of the Rust programs that no package explains. `None` unless a worker has looked for them.
    programs: Option<BTreeSet<String>>,
}

impl Sbom {
    pub fn of(components: impl Iterator<Item = Component>) -> Sbom {
        let mut sbom = Sbom::default();
        components.for_each(|component| sbom.add(component, []));
        sbom
    }

    /// Returns the components in order, also those without a version or an ecosystem of ours.
    pub fn components(&self) -> impl ExactSizeIterator<Item = &Component> + Clone {
        self.components.keys()
    }

    /// Returns the distributions that the list or one of its components names. Only merged lists have several.
    pub fn systems(&self) -> &BTreeSet<OperatingSystem> {
        &self.systems
    }

    /// Returns the number of all entries, checked or not.
    pub fn packages(&self) -> u32 {
        let named = self.components().filter(|it| !it.is_file()).count();
        u32::try_from(named).unwrap_or(u32::MAX).saturating_add(self.nameless)
    }

    pub fn nameless(&self) -> u32 {
        self.nameless
    }

    pub fn local_crates(&self) -> &BTreeSet<Component> {
        &self.local_crates
    }

    pub fn add_local_crate(&mut self, name: &str, version: &str) {
        let krate = Component::of(Format::Crate, name, version);
        self.local_crates.extend(krate.is_valid().then_some(krate));
    }

    pub fn programs(&self) -> Option<&BTreeSet<String>> {
        self.programs.as_ref()
    }

    /// Also call this if a search has found none.
    pub fn add_programs<'a>(&mut self, paths: impl IntoIterator<Item = &'a str>) {
        let printable = |path: &str| {
            let chars = path.chars().take(component::TEXT_BYTES_MAX);
            chars.map(|it| if it.is_ascii_graphic() { it } else { '_' }).collect::<String>()
        };
        let known = self.programs.get_or_insert_default();
        let space = PROGRAMS_MAX.saturating_sub(known.len());
        known.extend(paths.into_iter().take(space).map(printable));
    }

    /// Returns whether it has the contents of a `Cargo.lock`. The crates in a scan of an image can be those of other programs.
    pub fn explains_programs(&self) -> bool {
        let is_scan = self.programs.is_some() || !self.systems.is_empty();
        !self.local_crates.is_empty()
            || (!is_scan && self.components().any(|it| it.format() == Some(Format::Crate)))
    }

    /// Returns whether one of its files may lack indirect dependencies.
    pub fn is_partial(&self) -> bool {
        self.components().any(|it| it.doubt == Some(UncheckedReason::NoIndirectDependencies))
    }

    pub fn ecosystems(&self) -> BTreeSet<Ecosystem> {
        self.components().filter_map(Component::ecosystem).collect()
    }

    /// Only counts a component whose name is not safe to store.
    pub fn add(&mut self, component: Component, licenses: impl IntoIterator<Item = String>) {
        if !component.is_valid() {
            self.nameless = self.nameless.saturating_add(1);
            return;
        }

        self.systems.extend(component.system.clone());
        let known = self.components.entry(component).or_default();
        known.extend(licenses);
    }

    pub fn merge(&mut self, other: Sbom) {
        self.systems.extend(other.systems);
        self.local_crates.extend(other.local_crates);
        if let Some(paths) = &other.programs {
            self.add_programs(paths.iter().map(String::as_str));
        }
        self.nameless = self.nameless.saturating_add(other.nameless);
        for (component, licenses) in other.components {
            self.add(component, licenses);
        }
    }

    pub fn retain(&mut self, mut keeps: impl FnMut(&Component) -> bool) {
        self.components.retain(|component, _| keeps(component));
        self.local_crates.retain(keeps);
    }

    /// Rejects a list that is beyond a limit. [`read`] does this, too.
    pub fn check_limits(&self) -> Result<(), Rejection> {
        let entries = self.components.len() + self.local_crates.len();
        if entries.max(self.packages() as usize) > SBOM_PACKAGES_MAX {
            return Err(too_many(SBOM_PACKAGES_MAX, "packages"));
        }
        if self.systems.len() > SYSTEMS_MAX {
            return Err(too_many(SYSTEMS_MAX, "distributions"));
        }
        Ok(())
    }
}

/// The answer to a file of more than [`SBOM_BYTES_MAX`].
pub fn too_large() -> Rejection {
    let mib = SBOM_BYTES_MAX >> 20;
    Rejection::too_large(format!(
        "the SBOM is too large: maximum {mib} MiB. Leave out its files, as syft does with `--select-catalogers=-file`"
    ))
}

fn too_many(maximum: usize, things: &str) -> Rejection {
    Rejection::too_large(format!("the SBOM has too many {things}: maximum {maximum}"))
}

fn invalid(cause: impl std::fmt::Display) -> Rejection {
    Rejection::invalid(format!("invalid SBOM: {cause}"))
}
