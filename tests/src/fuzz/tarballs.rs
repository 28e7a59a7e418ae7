//! Fuzzes tarballs. An accepted tarball must mean the same to cargo and to an independent reader, and must not contain paths that
//! leave its directory.

use arbitrary::{Arbitrary, Unstructured};
use cratekeeper_domain::{Rules, ValidatedUpload, validate_upload};

use super::archive_plan::{Plan, gzip, plain_archive};
use super::must_be_a_sentence;
use super::tar_readers::{Listed, as_another, as_cargo};

pub(super) const JSON: &[u8] = br#"{"name":"foo","vers":"1.0.0"}"#;
pub(super) const HEAD: &str = "[package]\nname = \"foo\"\nversion = \"1.0.0\"\n";
const ENTRIES_MAX: u64 = 64;

pub(super) fn rules() -> Rules {
    Rules {
        own_index_urls: vec!["sparse+https://crates.example.com/index/".to_owned()],
        upstream_index_urls: Vec::new(),
        allowed_registries: None,
        unpacked_bytes_max: 1 << 20,
        entries_max: ENTRIES_MAX,
        features_max: 100,
        dependencies_max: 100,
        require_description: false,
        require_license: false,
        allow_wildcard_requirements: true,
        reserved_names: Vec::new(),
    }
}

/// The bytes are a `.crate`.
pub(super) fn raw(bytes: &[u8]) {
    check(bytes);
}

/// The bytes are a tar archive.
pub(super) fn uncompressed(bytes: &[u8]) {
    check(&gzip(bytes));
}

/// The bytes are random choices from which an archive is generated.
pub(super) fn built(bytes: &[u8]) {
    if let Ok(plan) = Plan::arbitrary(&mut Unstructured::new(bytes)) {
        check(&plan.tarball());
    }
}

fn validate(tarball: &[u8]) -> Result<ValidatedUpload, cratekeeper_domain::Rejection> {
    validate_upload(JSON, tarball, tarball.len() as u64, &rules())
}

/// Checks the tarball. Returns true if it is accepted. Panics if other implementations read it differently from ours, or from each
/// other.
pub(super) fn check(tarball: &[u8]) -> bool {
    let accepted = match validate(tarball) {
        Ok(accepted) => accepted,
        Err(refused) => {
            must_be_a_sentence(&refused.sentence);
            return false;
        }
    };
    let cargo = as_cargo(tarball).expect("cargo reads what is accepted");
    let other = as_another(tarball).expect("others read what is accepted");
    assert_eq!(cargo, other, "two readers find different entries");
    assert!(cargo.len() as u64 <= ENTRIES_MAX, "{}", cargo.len());
    for entry in &cargo {
        must_stay_inside(entry);
    }
    let manifests: Vec<&Listed> = cargo
        .iter()
        .filter(|entry| entry.path.eq_ignore_ascii_case(b"foo-1.0.0/Cargo.toml"))
        .collect();
    let [manifest] = manifests.as_slice() else {
        panic!("{} manifests", manifests.len());
    };
    assert_eq!(manifest.path, b"foo-1.0.0/Cargo.toml");
    // The other readers must see the same manifest. An archive that contains only this manifest must give the same facts.
    let alone = plain_archive(&[("foo-1.0.0/Cargo.toml", &manifest.content)]);
    let alone = validate(&gzip(&alone)).expect("the manifest alone is accepted too");
    assert_eq!(accepted.facts, alone.facts, "another manifest was judged");
    true
}

fn must_stay_inside(entry: &Listed) {
    let path = std::str::from_utf8(&entry.path).expect("paths are UTF-8");
    let path = if entry.directory { path.strip_suffix('/').unwrap_or(path) } else { path };
    let below = path.strip_prefix("foo-1.0.0");
    let below = below.unwrap_or_else(|| panic!("{path:?} is elsewhere"));
    let mut components = below.split('/');
    assert_eq!(components.next(), Some(""), "{path:?} is outside the root");
    for component in components {
        let is_on_drive = |part: &str| {
            part.starts_with(|c: char| c.is_ascii_alphabetic()) && part.get(1..2) == Some(":")
        };
        let is_harmless = |part: &str| !matches!(part, "." | "..") && !is_on_drive(part);
        assert!(
            !component.is_empty()
                && !component.starts_with('\\')
                && !component.contains('\0')
                && component.split('\\').all(is_harmless),
            "{path:?} can lead out"
        );
    }
    assert!(!entry.directory || entry.content.is_empty());
}

pub(super) fn raw_seeds() -> Vec<Vec<u8>> {
    uncompressed_seeds().iter().map(|tar| gzip(tar)).collect()
}

pub(super) fn uncompressed_seeds() -> Vec<Vec<u8>> {
    let manifest = ("foo-1.0.0/Cargo.toml", HEAD.as_bytes());
    let source = ("foo-1.0.0/src/lib.rs", &b"//! A source.\n"[..]);
    let mut long = Plan::long_name("foo-1.0.0/src/lib.rs");
    long.extend_from_slice(&plain_archive(&[source, manifest]));
    vec![
        plain_archive(&[manifest]),
        plain_archive(&[manifest, source]),
        plain_archive(&[source, ("foo-1.0.0/README.md", &[b'x'; 600]), manifest]),
        long,
    ]
}

pub(super) fn built_seeds() -> Vec<Vec<u8>> {
    (0..12_u8)
        .map(|seed| {
            (0..240_u8).map(|at| at.wrapping_mul(37).wrapping_add(seed.wrapping_mul(91))).collect()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;
    use crate::tar_bytes::Tar;

    /// Shortest time to validate 3,000 files with this directory.
    fn time_for(directory: &str) -> Duration {
        let mut tar = Tar::new().file("foo-1.0.0/Cargo.toml", HEAD.as_bytes());
        for number in 0..3_000 {
            tar = tar.long_named(&format!("foo-1.0.0/{directory}{number}"), b"");
        }
        let tarball = tar.tarball();
        let rules = Rules { unpacked_bytes_max: 1 << 30, entries_max: 1 << 20, ..rules() };
        let times = (0..3).map(|_| {
            let began = Instant::now();
            let valid = validate_upload(JSON, &tarball[..], tarball.len() as u64, &rules);
            valid.expect("a valid archive");
            began.elapsed()
        });
        times.min().expect("three times")
    }

    #[test]
    fn deep_paths_take_no_longer_than_flat_ones() {
        let [deep, flat] = [time_for(&"a/".repeat(490)), time_for(&"a".repeat(980))];
        assert!(deep < 3 * flat, "{deep:?} instead of {flat:?}");
    }

    #[test]
    fn valid_archives_are_accepted_and_compared() {
        for seed in raw_seeds() {
            assert!(check(&seed), "{:?}", validate(&seed));
        }
    }

    #[test]
    fn generated_archives_include_valid_and_invalid_ones() {
        let mut state = 1_u64;
        let mut accepted = 0;
        for _ in 0..2_000 {
            let mut byte = || {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                (state >> 56) as u8
            };
            let choices: Vec<u8> = (0..60).map(|_| byte()).collect();
            let plan = Plan::arbitrary(&mut Unstructured::new(&choices));
            accepted += usize::from(plan.is_ok_and(|plan| check(&plan.tarball())));
        }
        assert!((20..1_980).contains(&accepted), "{accepted} of 2,000 are accepted");
    }
}
