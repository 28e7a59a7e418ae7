//! Fuzzes gems, and the descriptions in them. The index must have one line for each version, whatever these contain.

use std::collections::BTreeMap;
use std::io::Write;

use cratekeeper_domain::{
    Checksum, Mark, Ownership, Package, PackageFile, PackageVersion, PublishedFile,
};
use cratekeeper_formats::gem;
use cratekeeper_formats::gem::public::names::Names;
use cratekeeper_formats::package::{PackageListing, ValidatedFile};
use cratekeeper_formats::public::AvailabilityMap;
use flate2::Compression;
use flate2::write::GzEncoder;

use super::{imports, must_be_a_sentence};

/// The bytes are a gem, the description of one, or a list of an upstream.
pub(super) fn gem(bytes: &[u8]) {
    public_lists(bytes);
    for gem in [bytes, &packed(bytes)] {
        let files = [("acme_kit-1.0.0-x86_64-linux.gem", gem)];
        imports::version("gem:acme_kit", "1.0.0-x86_64-linux", None, &files);
        gem::public::examine(gem, gem.len() as u64);
        match gem::read(gem, gem.len() as u64) {
            Ok(file) => must_fit_into_the_index(file),
            Err(refused) => must_be_a_sentence(&refused.sentence),
        }
    }
}

/// Whatever an upstream sends, clients get lists that mean the same, and paths that stay below the index.
fn public_lists(bytes: &[u8]) {
    if let Ok(mut inventory) = gem::public::read("kit", bytes) {
        let (read, free) = (inventory.clone(), AvailabilityMap::default());
        for version in &mut inventory.versions {
            version.is_listed = true;
            assert_eq!(version.files[0].path.matches('/').count(), 1);
        }
        let rendered = gem::public::render("kit", &inventory, &free);
        assert_eq!(gem::public::read("kit", &rendered).ok(), Some(read));
        gem::public::render_releases(&inventory, &free);
    }
    if let Ok(Some(names)) = Names::default().with(bytes, 0) {
        assert_eq!(names.with(bytes, 1).ok(), Some(None));
        let list = String::from_utf8(names.render(&[])).expect("it is text");
        assert!(list.lines().skip(2).all(|it| it.split(' ').count() == 3));
    }
}

fn must_fit_into_the_index(file: ValidatedFile) {
    gem::specification(&gem::PublishedGem {
        name: file.package.name(),
        version: &file.version,
        day: "2026-12-23",
        summary: &file.description,
        facts: &file.facts,
    })
    .expect("memory can be written");
    let candidates = gem::file_name::candidates(file.file_name.trim_end_matches(".gem"));
    let own = (file.package.name(), file.version.as_str());
    assert!(candidates.into_iter().any(|it| it == own), "{own:?}");
    let published = PublishedFile {
        file: PackageFile {
            name: file.file_name,
            checksum: Checksum::of(b""),
            bytes: 0,
            hashes: None,
            object: None,
        },
        published_at_ms: 0,
        published_by: None,
        sequence: 1,
        build: String::new(),
        imported: None,
    };
    let version = PackageVersion {
        files: BTreeMap::from([(published.file.name.clone(), published)]),
        mark: Mark::Usable,
        ..PackageVersion::default()
    };
    let package = Package {
        created_at_ms: 0,
        ownership: Ownership::default(),
        position: 1,
        versions: BTreeMap::from([(file.version.clone(), version)]),
        ..Package::default()
    };
    let listed = PackageListing {
        id: &file.package,
        package: &package,
        facts: &BTreeMap::from([(1, file.facts)]),
        url: "",
    };
    let info = String::from_utf8(gem::index::info(&listed)).expect("it is text");
    let lines: Vec<&str> = info.lines().collect();
    let [_, line] = lines[..] else {
        panic!("{} lines: {info}", lines.len());
    };
    let dated = line.strip_suffix(",created_at:1970-01-01T00:00:00Z");
    // As clients read it.
    let (version, rest) = dated.expect("a time").split_once(' ').expect("a version");
    assert_eq!(version, file.version);
    let (dependencies, requirements) = rest.split_once('|').expect("requirements");
    let parts = dependencies.split(',').chain(requirements.split(','));
    for part in parts.filter(|part| !part.is_empty()) {
        assert_eq!(part.matches(':').count(), 1, "{part}");
    }
    let line = String::from_utf8(gem::index::line(&listed)).expect("it is text");
    assert_eq!(line.trim_end().split(' ').count(), 3, "{line}");
}

pub(super) fn seeds() -> Vec<Vec<u8>> {
    let description = "--- !ruby/object:Gem::Specification\nname: acme_kit\nversion: !ruby/object:Gem::Version\n  version: 1.0.0\nplatform: x86_64-linux\ndependencies:\n- !ruby/object:Gem::Dependency\n  name: acme_dep\n  requirement: &1 !ruby/object:Gem::Requirement\n    requirements:\n    - - \"~>\"\n      - !ruby/object:Gem::Version\n        version: '1.0'\n  type: :runtime\n  version_requirements: *1\nrequired_ruby_version: !ruby/object:Gem::Requirement\n  requirements:\n  - - \">=\"\n    - !ruby/object:Gem::Version\n      version: '2.7'\nsummary: Tools\n";
    let info = "---\n1.0-java a:~> 1.0&>= 1.0.2|checksum:00,ruby:>= 2.7,created_at:2026-12-22T10:15:00Z\nkit 1.0 00\n";
    vec![packed(description.as_bytes()), description.into(), info.into()]
}

/// Returns a gem with this description.
fn packed(description: &[u8]) -> Vec<u8> {
    let files = tar(&[("lib/acme_kit.rb", b"module AcmeKit; end\n")]);
    tar(&[("metadata.gz", &gzip(description)), ("data.tar.gz", &gzip(&files))])
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(content).expect("written");
    packed.finish().expect("written")
}

fn tar(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_ustar();
        header.set_size(content.len() as u64);
        let added = archive.append_data(&mut header, path, *content);
        added.expect("written");
    }
    archive.into_inner().expect("written")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_seed_is_a_gem_and_the_other_its_description() {
        let [gem, description, _] = &seeds()[..] else {
            panic!("three seeds");
        };
        assert_eq!(*gem, packed(description));
        assert!(gem::read(&gem[..], gem.len() as u64).is_ok());
        super::gem(description);
    }
}
