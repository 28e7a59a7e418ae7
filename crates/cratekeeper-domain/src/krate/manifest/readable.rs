//! Reads each index line with cargo's own schema before a version is accepted, because cargo silently ignores lines that it cannot read.

use std::str::FromStr;

use cargo_platform::Platform;
use cargo_util_schemas::index::{IndexPackage, RegistryDependency};
use semver::VersionReq;

use crate::checksum::Checksum;
use crate::krate::index_line::render_index_line;
use crate::krate::version_facts::VersionFacts;
use crate::rejection::{Rejection, invalid, shown};

pub(super) fn check_index_line(
    facts: &VersionFacts,
    warnings: &mut Vec<String>,
) -> Result<(), Rejection> {
    let line = render_index_line(facts, &Checksum([0; 32]), false, 0);
    let package: IndexPackage<'_> = match serde_json::from_slice(&line) {
        Ok(package) => package,
        Err(error) => {
            return invalid(format!(
                "cargo could not read this version from the index: {}; correct Cargo.toml",
                shown(&error.to_string()),
            ));
        }
    };
    for dependency in &package.deps {
        if let Err(why) = readable(dependency) {
            return invalid(format!(
                "cargo could not read the dependency `{}` from the index: {}; correct Cargo.toml",
                shown(&dependency.name),
                shown(&why),
            ));
        }
    }
    if package.v.is_some_and(|v| v > 2) {
        warnings.push(
            "only a nightly cargo will see this version, because it has artifact dependencies"
                .to_owned(),
        );
    }
    Ok(())
}

/// Checks the parts that cargo parses only after the line as a whole.
fn readable(dependency: &RegistryDependency<'_>) -> Result<(), String> {
    VersionReq::parse(&dependency.req).map_err(|error| error.to_string())?;
    if let Some(target) = &dependency.target {
        Platform::from_str(target).map_err(|error| error.to_string())?;
    }
    if let Some(registry) = &dependency.registry {
        url::Url::parse(registry).map_err(|error| error.to_string())?;
    }
    match dependency.kind.as_deref() {
        Some("dev") if dependency.optional => Err("a dev-dependency cannot be optional".to_owned()),
        _ => Ok(()),
    }
}
