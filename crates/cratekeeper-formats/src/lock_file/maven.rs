//! Reads the checksums that Gradle and Maven record. Only these name all files of a build, with its plugins and the parents of its POMs.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, Rejection};
use xmlparser::{Token, Tokenizer};

use super::LockFile;

const VERIFIES_SIGNATURES: &str = "<verify-signatures>true";

/// Reads `verification-metadata.xml`.
pub(super) fn gradle(text: &str) -> Result<LockFile, Rejection> {
    if !text.contains("<verification-metadata") {
        return invalid("expected the element `verification-metadata`");
    }
    let (mut component, mut element) = (BTreeMap::new(), "");
    let mut artifacts = BTreeMap::<[&str; 3], BTreeSet<String>>::new();
    for token in Tokenizer::from(text) {
        let problem = |error: xmlparser::Error| {
            Rejection::invalid(format!("line {} is not valid XML", error.pos().row))
        };
        match token.map_err(problem)? {
            Token::ElementStart { local, .. } => element = local.as_str(),
            Token::Attribute { local, value, .. } if element == "component" => {
                component.insert(local.as_str(), value.as_str());
            }
            Token::Attribute { local, value, .. }
                if element == "artifact" && local.as_str() == "name" =>
            {
                let part = |key: &str| component.get(key).copied().unwrap_or_default();
                let files = artifacts.entry(["group", "name", "version"].map(part));
                files.or_default().insert(value.as_str().to_owned());
            }
            _ => {}
        }
    }
    let (mut file, is_signed) = (LockFile::default(), text.contains(VERIFIES_SIGNATURES));
    for ([group, name, version], mut files) in artifacts {
        // Toolchains without a group come from Ivy repositories.
        if group.is_empty() {
            file.skip(name, version);
            continue;
        }
        // Gradle finds a `.module` through its POM, but does not record that POM.
        if files.contains(&format!("{name}-{version}.module")) {
            files.insert(format!("{name}-{version}.pom"));
        }
        if is_signed {
            files.extend(Vec::from_iter(files.iter().map(|it| format!("{it}.asc"))));
        }
        let id = format!("{group}:{name}");
        file.add(Format::Maven, &id, version, Vec::from_iter(files))?;
    }
    Ok(file)
}

/// Reads the summary file of Maven's trusted checksums, which has the form of `sha256sum`.
pub(super) fn checksums(text: &str) -> Result<LockFile, Rejection> {
    LockFile::of_lines(text, "a checksum and a path", |file, line| {
        let (_, path) = line.trim_start().split_once(' ')?;
        let mut parts = path.trim_start_matches([' ', '*']).rsplitn(4, '/');
        let (file_name, version) = (parts.next()?, parts.next()?);
        let (artifact, group) = (parts.next()?, parts.next()?);
        let name = format!("{}:{artifact}", group.replace('/', "."));
        let files = vec![file_name.to_owned()];
        file.add(Format::Maven, &name, version, files).ok()
    })
}
