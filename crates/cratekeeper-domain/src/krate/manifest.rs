//! Validates a tarball's own Cargo.toml. The index is built from it, and the JSON that cargo sends must have the same meaning.

pub(crate) mod agreement;
mod dependencies;
mod features;
pub(crate) mod json;
mod metadata;
mod readable;
mod registry;

use std::io::Read;

use cargo_util_schemas::manifest::{TomlManifest, TomlPackage};

use crate::krate::imported_version::ImportedVersion;
use crate::krate::tarball::{Bounds, Unportable, read_contents};
use crate::krate::version::Version;
use crate::krate::version_facts::{Dependency, VersionFacts};
use crate::name::CrateName;
use crate::rejection::{Rejection, invalid, shown};
use agreement::RequestedDependencies;
use json::{ImportJson, PublishJson};
pub use registry::{CRATES_IO, is_crates_io, is_same as is_same_index, mirror_at};

/// Rules that the operator can set. Fixed limits are in `limits.rs`.
#[derive(Debug, Clone)]
pub struct Rules {
    /// Index URLs of this registry, the canonical one first, as they appear in `registry-index`: `sparse+https://…/index/`.
    pub own_index_urls: Vec<String>,
    /// Index URLs of the configured upstreams, which are known to be other registries.
    pub upstream_index_urls: Vec<String>,
    /// Index URLs of other registries that dependencies may use, in addition to crates.io. `None` allows any.
    pub allowed_registries: Option<Vec<String>>,
    pub unpacked_bytes_max: u64,
    pub entries_max: u64,
    pub features_max: usize,
    pub dependencies_max: usize,
    pub require_description: bool,
    pub require_license: bool,
    pub allow_wildcard_requirements: bool,
    /// Canonical names that cannot be published, in addition to those reserved for the toolchain and Windows.
    pub reserved_names: Vec<String>,
}

/// Facts that a publish would record, and warnings that cargo should print.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidatedUpload {
    pub facts: VersionFacts,
    pub warnings: Vec<String>,
    /// Set if the version comes from another registry.
    pub imported: Option<ImportedVersion>,
}

/// Validates every entry of the tarball and its manifest, compares them with cargo's JSON, and checks that cargo can read the index line.
pub fn validate_upload(
    json: &[u8],
    tarball: impl Read,
    tarball_bytes: u64,
    rules: &Rules,
) -> Result<ValidatedUpload, Rejection> {
    let json = PublishJson::parse(json)?;
    validate(&json, None, tarball, tarball_bytes, rules)
}

/// Like [`validate_upload`], for a tarball without cargo's JSON. If its manifest contains `index_url`, this registry is meant.
pub fn validate_packed(
    name: &str,
    version: &str,
    index_url: &str,
    tarball: impl Read,
    tarball_bytes: u64,
    rules: &Rules,
) -> Result<ValidatedUpload, Rejection> {
    let json = PublishJson::naming(name, version);
    validate(&json, Some(index_url), tarball, tarball_bytes, rules)
}

/// `index_url` is set if the JSON contains only the name and the version.
fn validate(
    json: &PublishJson,
    index_url: Option<&str>,
    tarball: impl Read,
    tarball_bytes: u64,
    rules: &Rules,
) -> Result<ValidatedUpload, Rejection> {
    let imported = json.import.as_ref().map(ImportJson::read).transpose()?;
    let extended = json.import.as_ref().map(|import| import.extend(rules));
    let rules = extended.as_ref().unwrap_or(rules);
    let name = CrateName::parse(&json.name)?;
    let version = Version::parse(&json.vers)?;
    if imported.is_none() {
        name.refuse_reserved(&rules.reserved_names)?;
    }

    let bounds = Bounds::of(rules.unpacked_bytes_max, rules.entries_max, tarball_bytes);
    let contents = read_contents(tarball, &name, &version, bounds)?;
    let manifest = parse(&contents.manifest)?;
    let package = package_of(&manifest, &name, &version)?;

    let mut warnings = Vec::new();
    warn_of_unportable(&contents.unportable, package, &mut warnings);
    let mut declared = dependencies::declared(&manifest, rules, &mut warnings)?;
    let requested = RequestedDependencies::of(json, rules)?;
    let is_from_here = |dependency: &Dependency| match (index_url, &dependency.registry) {
        (Some(own), Some(url)) => registry::is_same(own, url),
        _ => requested.takes_from_here(dependency),
    };
    let dependencies = &mut declared.dependencies;
    registry::settle(dependencies, is_from_here, rules, &mut warnings)?;
    let features = features::declared(&manifest, rules)?;
    features::validate(&features, &declared.dependencies)?;
    let mut facts = metadata::read_package(package, name, version, rules, &mut warnings)?;
    facts.dependencies = declared.dependencies;
    facts.features = features;

    if imported.is_none() && index_url.is_none() {
        agreement::must_agree(&facts, &declared.unversioned, json, &requested)?;
    }
    readable::check_index_line(&facts, &mut warnings)?;
    Ok(ValidatedUpload { facts, warnings, imported })
}

/// Only these tables are checked. The rest of the manifest matters only to cargo, and newer versions of cargo accept more than the
/// schema knows.
const TABLES: [&str; 11] = [
    "package",
    "project",
    "features",
    "dependencies",
    "dev-dependencies",
    "dev_dependencies",
    "build-dependencies",
    "build_dependencies",
    "target",
    "patch",
    "replace",
];
const PACKAGE_KEYS: [&str; 14] = [
    "name",
    "version",
    "description",
    "homepage",
    "documentation",
    "repository",
    "license",
    "license-file",
    "keywords",
    "categories",
    "links",
    "rust-version",
    "readme",
    "workspace",
];

fn parse(text: &str) -> Result<TomlManifest, Rejection> {
    let read = toml::from_str(text).and_then(|mut tables: toml::Table| {
        tables.retain(|name, _| TABLES.contains(&name));
        for package in ["package", "project"] {
            if let Some(toml::Value::Table(package)) = tables.get_mut(package) {
                package.retain(|key, _| PACKAGE_KEYS.contains(&key));
            }
        }
        tables.try_into()
    });
    let manifest: TomlManifest = match read {
        Ok(manifest) => manifest,
        Err(error) => {
            return invalid(format!(
                "cannot read the tarball's Cargo.toml: {}",
                shown(error.message()),
            ));
        }
    };
    for (table, present) in
        [("patch", manifest.patch.is_some()), ("replace", manifest.replace.is_some())]
    {
        if present {
            return invalid(format!(
                "the tarball's Cargo.toml has a `[{table}]` table, which has no effect in a published crate; remove it, or build the tarball with `cargo package`, which removes it"
            ));
        }
    }
    Ok(manifest)
}

fn package_of<'a>(
    manifest: &'a TomlManifest,
    name: &CrateName,
    version: &Version,
) -> Result<&'a TomlPackage, Rejection> {
    let Some(package) = manifest.package() else {
        return invalid("the tarball's Cargo.toml has no `[package]` table");
    };
    let Some(named) = &package.name else {
        return invalid("the tarball's Cargo.toml has no `name` in `[package]`");
    };
    if named.as_ref() != name.as_str() {
        return invalid(format!(
            "the package is named `{}` in the tarball's Cargo.toml, but `{name}` in the request; the names must match",
            shown(named.as_ref()),
        ));
    }
    let inherited = |_| inheritance("version");
    let Some(versioned) = package.normalized_version().map_err(inherited)? else {
        return invalid("the tarball's Cargo.toml has no `version` in `[package]`");
    };
    if versioned != version.semver() {
        return invalid(format!(
            "the version is {} in the tarball's Cargo.toml, but {version} in the request; the versions must match",
            shown(&versioned.to_string()),
        ));
    }
    Ok(package)
}

/// Warns about files that some systems cannot unpack. They are accepted, because cargo packs them.
fn warn_of_unportable(unportable: &Unportable, package: &TomlPackage, warnings: &mut Vec<String>) {
    if let Some((one, other)) = &unportable.twins {
        // cargo adds the readme and the license file itself, with the spelling of the manifest.
        let readme = package.normalized_readme().ok().flatten();
        let license = package.normalized_license_file().ok().flatten();
        let mut advice = "rename one".to_owned();
        for (key, named) in [("readme", readme), ("license-file", license)] {
            let packed = match named {
                Some(named) if named == one => other,
                Some(named) if named == other => one,
                _ => continue,
            };
            advice = format!("write `{key} = \"{}\"` in Cargo.toml", shown(packed));
        }
        warnings.push(format!(
            "`{}` and `{}` are the same file on Windows and macOS; {advice}",
            shown(one),
            shown(other),
        ));
    }
    if let Some(path) = &unportable.not_on_windows {
        warnings.push(format!(
            "Windows cannot unpack `{}`; rename it if the crate should support Windows",
            shown(path),
        ));
    }
}

/// Rejects a value that is inherited from the workspace, because the workspace is not in the tarball.
fn inheritance(what: &str) -> Rejection {
    Rejection::invalid(format!(
        "the tarball's Cargo.toml inherits `{what}` from a workspace, which is not part of the tarball; build it with `cargo package`, which fills in the values"
    ))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::json;

    use super::*;
    use crate::render_index_line;
    use crate::test_registry::{archive, entry, gzip};

    pub(super) const OWN: &str = "sparse+https://crates.example.com/index/";

    pub(super) fn rules() -> Rules {
        Rules {
            own_index_urls: vec![OWN.to_owned()],
            upstream_index_urls: vec!["sparse+https://vendor.example.com/".to_owned()],
            allowed_registries: Some(vec!["sparse+https://partner.example.com/".to_owned()]),
            unpacked_bytes_max: 10_000_000,
            entries_max: 100,
            features_max: 10,
            dependencies_max: 10,
            require_description: false,
            require_license: false,
            allow_wildcard_requirements: false,
            reserved_names: Vec::new(),
        }
    }

    /// Validates a request with these additions to its JSON, and to the manifest after `[package]`, `name` and `version`.
    fn validate_with(
        rules: &Rules,
        toml: &str,
        json: serde_json::Value,
    ) -> Result<ValidatedUpload, Rejection> {
        let mut whole = json!({"name": "foo", "vers": "1.0.0"});
        for (key, value) in json.as_object().unwrap() {
            whole[key] = value.clone();
        }
        let manifest = format!("[package]\nname = \"foo\"\nversion = \"1.0.0\"\n{toml}");
        let file = entry(b'0', "foo-1.0.0/Cargo.toml", manifest.as_bytes());
        let tarball = gzip(&archive(&[file]));
        validate_upload(whole.to_string().as_bytes(), &tarball[..], tarball.len() as u64, rules)
    }

    fn refused(toml: &str, json: serde_json::Value) -> String {
        validate_with(&rules(), toml, json).unwrap_err().sentence
    }

    /// Returns two parts of the index line: the dependencies, and everything from the features on.
    fn line(toml: &str, json: serde_json::Value) -> String {
        let facts = validate_with(&rules(), toml, json).unwrap().facts;
        let bytes = render_index_line(&facts, &crate::Checksum([0; 32]), false, 0);
        let line = String::from_utf8(bytes).unwrap();
        let (deps, rest) = line.split_once(",\"cksum\":\"").unwrap();
        let (_, deps) = deps.split_once("\"deps\":").unwrap();
        format!("{deps}\n{}", &rest[66..])
    }

    fn warnings(toml: &str) -> String {
        let mut rules = rules();
        rules.allow_wildcard_requirements = true;
        let quiet = "description = \"d\"\nlicense = \"MIT\"\n";
        let toml =
            if toml.contains("license") { toml.to_owned() } else { format!("{quiet}{toml}") };
        validate_with(&rules, &toml, json!({})).unwrap().warnings.join("\n")
    }

    #[test]
    fn a_minimal_manifest_is_accepted() {
        assert_snapshot!(line("", json!({})), @r#"
        []
        "features":{},"yanked":false,"links":null,"pubtime":"1970-01-01T00:00:00Z"}
        "#);
        assert_snapshot!(validate_with(&rules(), "", json!({})).unwrap().warnings.join("\n"), @r"
        Cargo.toml has no `description`
        Cargo.toml has neither `license` nor `license-file`
        ");
    }

    #[test]
    fn another_url_of_this_registry_is_recognized_without_json() {
        let own = "sparse+http://localhost:8080/index/";
        let manifest = format!(
            "[package]\nname = \"foo\"\nversion = \"1.0.0\"\n[dependencies.bar]\nversion = \"1\"\nregistry-index = \"{own}\"\n"
        );
        let file = entry(b'0', "foo-1.0.0/Cargo.toml", manifest.as_bytes());
        let tarball = gzip(&archive(&[file]));
        let rules = Rules { allowed_registries: None, ..rules() };
        let registry = |index_url: &str| {
            let read = validate_packed("foo", "1.0.0", index_url, &tarball[..], 1_000, &rules);
            read.unwrap().facts.dependencies[0].registry.clone()
        };
        assert_eq!(registry("sparse+http://LOCALHOST:8080/index"), None);
        assert_eq!(registry("").as_deref(), Some(own));
    }

    #[test]
    fn names_and_versions_must_agree() {
        assert_snapshot!(refused("", json!({"vers": "1.0"})), @"invalid version `1.0`: unexpected end of input while parsing minor version number; expected a semantic version such as `1.2.3` or `1.2.3-rc.1`");
        assert_snapshot!(refused("", json!({"name": "std"})), @"the crate name `std` is reserved: the Rust toolchain contains a crate with that name; choose another name");
        assert_snapshot!(refused("", json!({"vers": "1.0.1"})), @"the tarball contains `foo-1.0.0/Cargo.toml`, which is not under `foo-1.0.1/`; build it with `cargo package`");
        let file = |text: &str| {
            let file = entry(b'0', "foo-1.0.0/Cargo.toml", text.as_bytes());
            let tarball = gzip(&archive(&[file]));
            let json = br#"{"name":"foo","vers":"1.0.0"}"#;
            validate_upload(json, &tarball[..], 1_000, &rules()).unwrap_err().sentence
        };
        assert_snapshot!(file("[package]\nname = \"Foo\"\nversion = \"1.0.0\""), @"the package is named `Foo` in the tarball's Cargo.toml, but `foo` in the request; the names must match");
        assert_snapshot!(file("[package]\nname = \"foo\"\nversion = \"1.0.0+x\""), @"the version is 1.0.0+x in the tarball's Cargo.toml, but 1.0.0 in the request; the versions must match");
        assert_snapshot!(file("[package]\nname = \"foo\""), @"the tarball's Cargo.toml has no `version` in `[package]`");
        assert_snapshot!(file("[package]\nname = \"foo\"\nversion.workspace = true"), @"the tarball's Cargo.toml inherits `version` from a workspace, which is not part of the tarball; build it with `cargo package`, which fills in the values");
        assert_snapshot!(file("[lib]"), @"the tarball's Cargo.toml has no `[package]` table");
        assert_snapshot!(file("[package\n"), @"cannot read the tarball's Cargo.toml: unclosed table, expected `]`");
        let json = validate_upload(b"{", &b""[..], 0, &rules()).unwrap_err();
        assert_snapshot!(json, @"cannot read the JSON of the request: EOF while parsing an object at line 1 column 1; publish with cargo");
    }

    #[test]
    fn an_imported_version_needs_only_its_manifest() {
        let old = "sparse+https://old.example.com/index/";
        let toml = format!(
            "[dependencies.bar]\nversion = \"1\"\nregistry-index = \"{old}\"\n[features]\nx = []\n"
        );
        let import = |published_at: &str| json!({"import": {"published_at": published_at, "index_urls": [old], "owners": ["team:platform"]}});
        let json = import("2020-01-01T00:00:00Z");
        let imported = validate_with(&rules(), &toml, json).unwrap();
        assert_eq!(imported.facts.dependencies[0].registry, None);
        let imported = imported.imported.unwrap();
        assert_eq!(imported.published_at_ms, 1_577_836_800_000);
        assert_eq!(imported.owners[0].to_string(), "team:platform");
        assert_snapshot!(refused(&toml, import("today")), @"invalid time `today` in `published_at`: expected RFC 3339, for example `2027-01-31T00:00:00Z`");
        let mut many = import("2020-01-01T00:00:00Z");
        many["import"]["index_urls"] = vec![old; 21].into();
        assert_snapshot!(refused(&toml, many), @"too many URLs in `index_urls`: 21, maximum 20; list only those of the other registry that the manifest contains");
    }

    #[test]
    fn patches_and_inheritance_are_refused() {
        assert_snapshot!(refused("[patch.crates-io]\nbar = { path = \"x\" }", json!({})), @"the tarball's Cargo.toml has a `[patch]` table, which has no effect in a published crate; remove it, or build the tarball with `cargo package`, which removes it");
        assert_snapshot!(refused("[replace]\n\"bar:1.0.0\" = { path = \"x\" }", json!({})), @"the tarball's Cargo.toml has a `[replace]` table, which has no effect in a published crate; remove it, or build the tarball with `cargo package`, which removes it");
        assert_snapshot!(refused("description.workspace = true", json!({})), @"the tarball's Cargo.toml inherits `description` from a workspace, which is not part of the tarball; build it with `cargo package`, which fills in the values");
        assert_snapshot!(refused("[dependencies]\nbar.workspace = true", json!({})), @"the tarball's Cargo.toml inherits `bar` from a workspace, which is not part of the tarball; build it with `cargo package`, which fills in the values");
    }

    #[test]
    fn dependencies_are_converted_to_the_format_of_the_index() {
        let toml = format!(
            "[dependencies]\nbar = \"1\"\n\
             [dependencies.json]\nversion = \"1.0\"\npackage = \"serde_json\"\nregistry-index = \"{OWN}\"\n\
             default-features = false\nfeatures = [\"std\"]\noptional = true\n\
             [dev-dependencies]\nlocal = {{ path = \"../local\" }}\n\
             [target.'cfg( any(windows,unix) )'.build-dependencies]\nbar = \">= 1.2\"\n"
        );
        let crates_io = "https://github.com/rust-lang/crates.io-index";
        let json = json!({"deps": [
            {"name": "bar", "version_req": "^1", "registry": crates_io, "kind": "normal"},
            {"name": "serde_json", "explicit_name_in_toml": "json", "version_req": "^1.0", "optional": true,
             "default_features": false, "features": ["std"], "kind": "normal"},
            {"name": "bar", "version_req": ">=1.2", "registry": crates_io, "kind": "build", "target": "cfg(any(windows, unix))"},
            {"name": "local", "version_req": "*", "kind": "dev"},
        ]});
        assert_snapshot!(line(&toml, json), @r#"
        [{"name":"bar","req":"^1","features":[],"optional":false,"default_features":true,"target":null,"kind":"normal","registry":"https://github.com/rust-lang/crates.io-index"},{"name":"bar","req":">=1.2","features":[],"optional":false,"default_features":true,"target":"cfg( any(windows,unix) )","kind":"build","registry":"https://github.com/rust-lang/crates.io-index"},{"name":"json","req":"^1.0","features":["std"],"optional":true,"default_features":false,"target":null,"kind":"normal","package":"serde_json"}]
        "features":{},"yanked":false,"links":null,"pubtime":"1970-01-01T00:00:00Z"}
        "#);
    }

    #[test]
    fn dependencies_must_be_usable() {
        let dependency = |text: &str| refused(&format!("[dependencies]\n{text}"), json!({}));
        assert_snapshot!(dependency("bar = \"*\""), @"the dependency `bar` accepts any version (`*`), so its next incompatible release would break the crate; require a version");
        assert_snapshot!(dependency("bar = \"one\""), @"the dependency `bar` has an invalid version requirement `one`: unexpected character 'o' while parsing major version number");
        assert_snapshot!(dependency("bar = { path = \"../bar\" }"), @"the dependency `bar` has no version, only a path or a Git repository, which users of the crate do not have; add `version`");
        assert_snapshot!(dependency("b\u{e4}r = \"1\""), @"cannot read the tarball's Cargo.toml: invalid unquoted key, expected letters, numbers, `-`, `_`");
        assert_snapshot!(dependency("_bar = { version = \"1\", registry = \"mine\" }"), @"the crate name `_bar` must start with an ASCII letter");
        let from =
            |url| dependency(&format!("bar = {{ version = \"1\", registry-index = \"{url}\" }}"));
        assert_snapshot!(from("not a URL"), @"the dependency `bar` has an invalid registry URL `not a URL`: relative URL without a base");
        assert_snapshot!(from("https://evil.example.com/index"), @"the dependency `bar` comes from the registry `https://evil.example.com/index`: only this registry, crates.io and registries on the allowlist are accepted; publish it here, or ask an administrator");
        assert_snapshot!(refused("[dev-dependencies]\nbar = { version = \"1\", optional = true }", json!({})), @"the dev-dependency `bar` is optional, which cargo does not allow; remove `optional`");
        let target = |text: &str| {
            refused(&format!("[target.'{text}'.dependencies]\nbar = \"1\""), json!({}))
        };
        assert_snapshot!(target("cfg(unix"), @"invalid target `cfg(unix` in Cargo.toml: failed to parse `cfg(unix` as a cfg expression: invalid target specifier: unexpected `(` character, …");
        assert_snapshot!(target(&format!("cfg({}unix{})", "not(".repeat(100), ")".repeat(100))), @"the target `cfg(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(not(…` in Cargo.toml is longer than 4096 bytes or nested deeper than 64; simplify it");
        let many: String = (0..11).map(|n| format!("bar{n} = \"1\"\n")).collect();
        assert_snapshot!(dependency(&many), @"Cargo.toml has too many dependencies: 11, maximum 10; split the crate, or ask an administrator to raise `registry.dependencies_max`");
    }

    #[test]
    fn features_must_enable_existing_features_or_dependencies() {
        let features = |text: &str| {
            let dependencies =
                "[dependencies]\nbar = { version = \"1\", optional = true }\nbaz = \"1\"\n";
            refused(&format!("{dependencies}[features]\n{text}"), json!({}))
        };
        assert_snapshot!(features("x = [\"nope\"]"), @"the feature `x` enables `nope`, but there is no feature or optional dependency with that name");
        assert_snapshot!(features("x = [\"baz\"]"), @"the feature `x` enables `baz`, but the dependency `baz` is not optional");
        assert_snapshot!(features("x = [\"dep:baz\"]"), @"the feature `x` enables `dep:baz`, but the dependency `baz` is not optional");
        assert_snapshot!(features("x = [\"dep:nope\"]"), @"the feature `x` enables `dep:nope`, but `nope` is not a dependency");
        assert_snapshot!(features("x = [\"dep:bar\", \"bar\"]"), @"the feature `x` enables `bar`, but the dependency `bar` has no feature of its own; write `dep:bar`");
        assert_snapshot!(features("x = [\"nope/y\"]"), @"the feature `x` enables `nope/y`, but `nope` is not a dependency");
        assert_snapshot!(features("x = [\"baz?/y\"]"), @"the feature `x` enables `baz?/y`, but the dependency `baz` is not optional, so `?` has no effect");
        assert_snapshot!(features("x = [\"dep:bar/y\"]"), @"the feature `x` enables `dep:bar/y`, but `dep:` and `/` cannot be combined");
        assert_snapshot!(features("x = [\"bar/y/z\"]"), @"the feature `x` enables `bar/y/z`, but the `/` must be followed by a single feature");
        assert_snapshot!(features("bar = []"), @"no feature enables the optional dependency `bar`; add `dep:bar` to one");
        assert_snapshot!(features("\"a/b\" = []"), @"cannot read the tarball's Cargo.toml: invalid character `/` in feature name: `a/b`, feature name is not allowed to contain slashes");
        let many: String = (0..11).map(|n| format!("f{n} = []\n")).collect();
        assert_snapshot!(features(&many), @"Cargo.toml has too many features: 11, maximum 10; ask an administrator to raise `registry.features_max`");
        let values = ["\"baz/x\""; 11].join(",");
        assert_snapshot!(features(&format!("x = [{values}]")), @"the feature `x` enables too many others: 11, maximum 10");
    }

    #[test]
    fn every_syntax_for_features_is_accepted() {
        let toml = "[dependencies]\nbar = { version = \"1\", optional = true, registry-index = \"sparse+https://crates.example.com/index/\" }\n\
                    [features]\ndefault = [\"x\"]\nx = [\"bar?/y\", \"dep:bar\"]\n";
        let features = json!({"default": ["x"], "x": ["dep:bar", "bar?/y"]});
        let deps = json!([{"name": "bar", "version_req": "^1", "optional": true}]);
        assert_snapshot!(line(toml, json!({"features": features, "deps": deps})), @r#"
        [{"name":"bar","req":"^1","features":[],"optional":true,"default_features":true,"target":null,"kind":"normal"}]
        "features":{"default":["x"],"x":["bar?/y","dep:bar"]},"yanked":false,"links":null,"pubtime":"1970-01-01T00:00:00Z","v":2}
        "#);
    }

    #[test]
    fn the_request_must_agree_with_the_tarball() {
        let toml =
            "rust-version = \"1.70\"\n[dependencies]\nbar = \"1\"\n[features]\nx = [\"bar/y\"]";
        let bar = |req: &str| {
            let registry = "https://github.com/rust-lang/crates.io-index";
            json!([{"name": "bar", "version_req": req, "registry": registry}])
        };
        let features = json!({"x": ["bar/y"]});
        assert_snapshot!(refused(toml, json!({"deps": bar("^2"), "features": features})), @"the dependencies in the request differ from those in the tarball's Cargo.toml: the tarball has `bar ^1`, normal, from crates.io, the request `bar ^2`, normal, from crates.io; publish with cargo");
        assert_snapshot!(refused(toml, json!({"features": features})), @"the dependencies in the request differ from those in the tarball's Cargo.toml: the tarball has `bar ^1`, normal, from crates.io, the request nothing else; publish with cargo");
        assert_snapshot!(refused(toml, json!({"deps": [{"name": "bar", "version_req": "^1"}]})), @"the dependencies in the request differ from those in the tarball's Cargo.toml: the tarball has `bar ^1`, normal, from crates.io, the request `bar ^1`, normal, from this registry; publish with cargo");
        assert_snapshot!(refused(toml, json!({"deps": bar("1"), "features": {"x": []}})), @"the feature `x` in the request differs from the one in the tarball's Cargo.toml; publish with cargo");
        assert_snapshot!(refused(toml, json!({"deps": bar("1"), "features": {"x": ["bar/y"], "z": []}})), @"the feature `z` in the request differs from the one in the tarball's Cargo.toml; publish with cargo");
        let agreed = json!({"deps": bar("1"), "features": features, "rust_version": "1.71"});
        assert_snapshot!(refused(toml, agreed), @"`rust-version` is `1.71` in the request and `1.70` in the tarball's Cargo.toml; publish with cargo");
        assert_snapshot!(refused("", json!({"links": "z"})), @"`links` is `z` in the request and `absent` in the tarball's Cargo.toml; publish with cargo");
        assert_snapshot!(refused("", json!({"deps": [{"name": "b", "version_req": "1", "kind": "odd"}]})), @"the dependency `b` in the request has the kind `odd`; use normal, build or dev");
    }

    #[test]
    fn only_web_addresses_become_links() {
        let links = "homepage = \"javascript:alert(1)\"\ndocumentation = \"wiki.example.com/x\"\nrepository = \"ssh://git@git.example.com/team/foo.git\"";
        assert_snapshot!(warnings(&format!("license = \"MIT\"\ndescription = \"d\"\n{links}")), @r"
        `homepage` in Cargo.toml is `javascript:alert(1)`, which is not an http or https URL, so the registry shows no link
        `documentation` in Cargo.toml is `wiki.example.com/x`, which is not an http or https URL, so the registry shows no link
        `repository` in Cargo.toml is `ssh://git@git.example.com/team/foo.git`, which is not an http or https URL, so the registry shows no link
        ");
        for repository in ["git@git.example.com:team/foo.git", "example.com"] {
            let validated =
                validate_with(&rules(), &format!("repository = \"{repository}\""), json!({}));
            assert_eq!(validated.unwrap().facts.repository, None);
        }
        let validated = validate_with(&rules(), "repository = \"https://example.com\"", json!({}));
        let shown = validated.unwrap().facts.repository;
        assert_eq!(shown.as_deref(), Some("https://example.com"));
        assert_snapshot!(refused("[features]\nx = { enables = [] }", json!({})), @"the feature `x` is a table, which only a nightly cargo can read; write it as a list");
        assert_snapshot!(refused("rust-version = \"newest\"", json!({})), @r#"cannot read the tarball's Cargo.toml: expected a version like "1.32""#);
    }

    #[test]
    fn unknown_tables_in_a_manifest_are_ignored() {
        for table in
            ["profile.debug", "lints.future", "hints", "badges.x", "lib", "workspace", "unheard-of"]
        {
            let toml = format!(
                "edition = {{ future = true }}\n[{table}]\ninherits = \"dev\"\nname = [1, {{ a = 2 }}]"
            );
            assert!(validate_with(&rules(), &toml, json!({})).is_ok(), "{table}");
        }
        for target in ["bin", "example", "test", "bench"] {
            let toml = format!("[[{target}]]\nname = 5\nfuture = true");
            assert!(validate_with(&rules(), &toml, json!({})).is_ok(), "{target}");
        }
    }

    #[test]
    fn an_old_cargo_may_omit_features_of_renamed_dependencies() {
        let toml = "[dependencies]\njson = { package = \"serde_json\", version = \"1\", optional = true }\nbar = { version = \"1\", optional = true }\n\
                    [features]\nx = [\"dep:json\", \"json?/std\", \"dep:bar\"]\ny = [\"json/std\"]";
        let crates_io = CRATES_IO;
        let deps = json!([
            {"name": "serde_json", "explicit_name_in_toml": "json", "version_req": "^1", "optional": true, "registry": crates_io},
            {"name": "bar", "version_req": "^1", "optional": true, "registry": crates_io},
        ]);
        let with = |features: serde_json::Value| json!({"deps": deps, "features": features});
        let line = line(toml, with(json!({"x": ["dep:bar"], "y": []})));
        assert!(
            line.contains(r#""x":["dep:json","json?/std","dep:bar"],"y":["json/std"]"#),
            "{line}"
        );
        assert_snapshot!(refused(toml, with(json!({"x": ["dep:json"], "y": []}))), @"the feature `x` in the request differs from the one in the tarball's Cargo.toml; publish with cargo");
        assert_snapshot!(refused(toml, with(json!({"x": ["dep:bar", "y"], "y": []}))), @"the feature `x` in the request differs from the one in the tarball's Cargo.toml; publish with cargo");
    }

    /// Validates a dependency on `bar` from `index`, where the request names the registry `requested`.
    fn from(
        index: &str,
        requested: Option<&str>,
        allowed: Option<Vec<String>>,
    ) -> Result<ValidatedUpload, Rejection> {
        let rules = Rules { allowed_registries: allowed, ..rules() };
        let toml = format!(
            "description = \"d\"\nlicense = \"MIT\"\n[dependencies]\nbar = {{ version = \"1\", registry-index = \"{index}\" }}"
        );
        validate_with(
            &rules,
            &toml,
            json!({"deps": [{"name": "bar", "version_req": "^1", "registry": requested}]}),
        )
    }

    #[test]
    fn all_addresses_of_a_registry_mean_the_same_registry() {
        let recorded = |validated: Result<ValidatedUpload, Rejection>| {
            let validated = validated.unwrap();
            (validated.facts.dependencies[0].registry.clone(), validated.warnings.join("\n"))
        };
        let quiet = (None, String::new());
        assert_eq!(
            recorded(from("sparse+https://Crates.Example.com:443/index", None, None)),
            quiet
        );

        let elsewhere = "sparse+http://localhost:8080/index/";
        for allowed in [None, Some(Vec::new())] {
            let (registry, warning) = recorded(from(elsewhere, None, allowed));
            assert_eq!(registry, None);
            assert!(warning.contains(elsewhere), "{warning}");
        }
        let (registry, warning) = recorded(from(elsewhere, Some(elsewhere), None));
        assert_eq!(registry.as_deref(), Some(elsewhere));
        assert!(warning.contains("registry.own_index_aliases"), "{warning}");
        assert_snapshot!(from(elsewhere, Some(elsewhere), Some(Vec::new())).unwrap_err(), @"the dependency `bar` comes from the registry `sparse+http://localhost:8080/index/`: only this registry, crates.io and registries on the allowlist are accepted; publish it here, or ask an administrator");
        let listed = recorded(from(elsewhere, Some(elsewhere), Some(vec![elsewhere.to_owned()])));
        assert_eq!(listed, (Some(elsewhere.to_owned()), String::new()));

        let upstream = "sparse+https://vendor.example.com/";
        assert_eq!(recorded(from(upstream, Some(upstream), None)).1, "");
        from(upstream, Some(upstream), Some(Vec::new())).unwrap_err();
    }

    #[test]
    fn no_dependency_names_a_mirror_whatever_its_host() {
        let refused = |url: &str| from(url, Some(url), None).unwrap_err().sentence;
        let mirror = "sparse+https://crates.example.com/upstream/crates-io/index/";
        assert_snapshot!(refused(mirror), @"the dependency `bar` names a mirror as its registry; name the mirrored registry instead, or remove `registry` if that is crates.io. cargo uses a mirror only through `replace-with` in its configuration");
        for url in [
            "sparse+http://localhost:24100/upstream/crates-io/index/",
            "sparse+http://cratekeeper.crates.svc/upstream/crates-io/index",
            "sparse+https://old.example.com:443/registry/upstream//acme/index//",
            "https://crates.example.com/upstream/crates-io/index",
        ] {
            assert_eq!(refused(url), refused(mirror), "{url}");
        }
        let other = "sparse+https://example.com/api/cargo/upstream/index/";
        assert!(from(other, Some(other), None).is_ok());
    }

    #[test]
    fn both_index_urls_of_crates_io_mean_the_same_registry() {
        let sparse = ["sparse+https://index", "crates.io/"].join(".");
        let git = format!("{}.git", CRATES_IO);
        for url in [sparse.as_str(), git.as_str(), CRATES_IO] {
            let validated = from(url, Some(url), Some(Vec::new())).unwrap();
            assert_eq!(validated.facts.dependencies[0].registry.as_deref(), Some(CRATES_IO));
            assert_eq!(validated.warnings, Vec::<String>::new());
        }
    }

    #[test]
    fn a_renamed_dependency_may_have_a_non_ascii_name() {
        let toml = "[dependencies]\n\"größe\" = { package = \"bar\", version = \"1\" }";
        let deps = json!([{"name": "bar", "explicit_name_in_toml": "größe", "version_req": "^1", "registry": CRATES_IO}]);
        assert!(line(toml, json!({"deps": deps})).contains("\"name\":\"größe\""));
        assert_snapshot!(refused("[dependencies]\n\"größe\" = \"1\"", json!({})), @"the crate name `größe` contains 'ö': use only ASCII letters, digits, `-` and `_`");
    }

    #[test]
    fn files_that_some_systems_cannot_unpack_cause_a_warning() {
        let with = |toml: &str, paths: [&str; 2]| {
            let manifest = format!(
                "[package]\nname = \"foo\"\nversion = \"1.0.0\"\nlicense = \"MIT\"\ndescription = \"d\"\n{toml}"
            );
            let file =
                |path: &str, text: &str| entry(b'0', &format!("foo-1.0.0/{path}"), text.as_bytes());
            let tarball = gzip(&archive(&[
                file("Cargo.toml", &manifest),
                file(paths[0], ""),
                file(paths[1], ""),
            ]));
            let json = br#"{"name":"foo","vers":"1.0.0"}"#;
            validate_upload(json, &tarball[..], 1_000, &rules()).unwrap().warnings.join("\n")
        };
        assert_snapshot!(with("readme = \"README.md\"", ["README.md", "readme.md"]), @r#"`README.md` and `readme.md` are the same file on Windows and macOS; write `readme = "readme.md"` in Cargo.toml"#);
        assert_snapshot!(with("license-file = \"LICENSE\"", ["License", "LICENSE"]), @r#"`License` and `LICENSE` are the same file on Windows and macOS; write `license-file = "License"` in Cargo.toml"#);
        assert_snapshot!(with("", ["src/a.rs", "src/A.rs"]), @"`src/a.rs` and `src/A.rs` are the same file on Windows and macOS; rename one");
        assert_snapshot!(with("", ["src/aux.rs", "b"]), @"Windows cannot unpack `src/aux.rs`; rename it if the crate should support Windows");
    }

    #[test]
    fn rules_of_crates_io_cause_only_warnings() {
        assert_snapshot!(warnings("license = \"My Own\"\nkeywords = [\"a b\"]\ncategories = [\"1\", \"2\", \"3\", \"4\", \"5\", \"6\"]"), @r"
        Cargo.toml has no `description`
        `license` in Cargo.toml is `My Own`, which is not an SPDX expression
        crates.io does not accept the keyword `a b` in Cargo.toml: expected at most 20 ASCII letters, digits, `_`, `-` and `+`
        Cargo.toml has 6 categories, but crates.io accepts at most 5
        ");
        assert_snapshot!(warnings("keywords = [\"1\", \"2\", \"3\", \"4\", \"5\", \"6\"]"), @"Cargo.toml has 6 keywords, but crates.io accepts at most 5");
        let long = "x".repeat(1_001);
        assert_snapshot!(warnings(&format!("license = \"MIT/Apache-2.0\"\ndescription = \"{long}\"")), @"`description` in Cargo.toml has more than 1000 characters");
    }

    #[test]
    fn operators_can_require_a_description_and_a_license() {
        let mut rules = rules();
        rules.require_description = true;
        assert_snapshot!(validate_with(&rules, "", json!({})).unwrap_err(), @"Cargo.toml has no `description`, which this registry requires; add one");
        rules.require_license = true;
        assert_snapshot!(validate_with(&rules, "description = \"d\"", json!({})).unwrap_err(), @"Cargo.toml has neither `license` nor `license-file`, which this registry requires; add one");
        rules.reserved_names = vec!["FOO".to_owned()];
        assert_snapshot!(validate_with(&rules, "", json!({})).unwrap_err(), @"the crate name `foo` is reserved: an administrator of this registry reserved it; choose another name");
        rules.allow_wildcard_requirements = false;
        let wildcard = "[dependencies]\nbar = \"*\"";
        let import = json!({"import": {"published_at": "2020-01-01T00:00:00Z"}});
        let imported = validate_with(&rules, wildcard, import);
        assert_eq!(imported.map(drop), Ok(()), "an old version cannot change");
    }
}
