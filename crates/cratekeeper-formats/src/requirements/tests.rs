//! What versions of each format need, from their files to the versions that clients choose.

use std::collections::BTreeSet;
use std::io::Cursor;

use cratekeeper_domain::{
    Checksum, Format, Mark, Package, PackageFile, PackageId, PackageVersion, PublishedFile,
};
use serde_json::{Value, json};

use super::*;
use crate::archive::test_archives::tar_gz;

struct Registry {
    format: Format,
    packages: Vec<(PackageId, Package, Extract)>,
}

impl Registry {
    fn new(format: Format) -> Registry {
        Registry { format, packages: Vec::new() }
    }

    fn package(&mut self, name: &str) -> &mut (PackageId, Package, Extract) {
        let id = PackageId::new(self.format, name).unwrap();
        if !self.packages.iter().any(|it| it.0 == id) {
            let empty = (id.clone(), Package::default(), Extract::default());
            self.packages.push(empty);
        }
        self.packages.iter_mut().find(|it| it.0 == id).unwrap()
    }

    fn version(&mut self, name: &str, version: &str) -> &mut PackageVersion {
        self.package(name).1.versions.get_mut(version).unwrap()
    }

    /// Publishes `NAME VERSION`.
    fn publish(&mut self, release: &str, facts: &Value, files: &[(&str, &[u8])]) {
        let (format, (name, version)) = (self.format, release.split_once(' ').unwrap());
        let mut known = PackageVersion::default();
        for (name, content) in files {
            let file = PackageFile {
                name: (*name).to_owned(),
                checksum: Checksum::of(content),
                bytes: content.len() as u64,
                hashes: None,
                object: None,
            };
            let published = PublishedFile {
                file,
                published_at_ms: 0,
                published_by: None,
                sequence: 1,
                build: String::new(),
                imported: None,
            };
            known.files.insert((*name).to_owned(), published);
        }

        let json = facts.to_string();
        let (mut statements, wanted) =
            Statements::begin(format, version, &known, &[json.as_bytes()]);
        for file in wanted {
            let (_, content) = files.iter().find(|(name, _)| *name == file.name).unwrap();
            statements.read(format, file, &mut Cursor::new(content));
        }
        let (_, package, extract) = self.package(name);
        package.versions.insert(version.to_owned(), known.clone());
        assert_eq!(extract.missing(package).len(), 1);
        assert!(!extract.covers(&Outline::new(package)));
        let mut builder = ExtractBuilder::continuing(extract, package);
        builder.add(version, &known, statements);
        *extract = Extract::decode(&builder.finish().encode().unwrap()).unwrap();
        assert!(extract.covers(&Outline::new(package)));
    }

    /// Publishes versions that need nothing.
    fn offer(&mut self, name: &str, versions: &str) {
        for version in versions.split(' ') {
            let facts = json!({"install": {}, "more": {}});
            self.publish(&format!("{name} {version}"), &facts, &[]);
        }
    }

    fn pom(&mut self, release: &str, content: &str) {
        let pom = format!("<project>{content}</project>");
        self.publish(release, &Value::Null, &[("a.pom", pom.as_bytes())]);
    }

    fn chosen(&mut self, name: &str, requirement: &str) -> String {
        let (id, package, extract) = self.package(name);
        let outline = Outline::new(package);
        let chosen = Offer::new(id, &outline, extract).choose(requirement);
        chosen.map_or("all".to_owned(), |versions| {
            Vec::from_iter(BTreeSet::from_iter(versions)).join(" ")
        })
    }

    /// Each case is `REQUIREMENT -> VERSIONS`.
    fn check(&mut self, name: &str, cases: &[&str]) {
        for case in cases {
            let (requirement, expected) = case.split_once(" -> ").unwrap();
            assert_eq!(self.chosen(name, requirement), expected, "{requirement}");
        }
    }

    /// Returns the direct requirements of `NAME VERSION`.
    fn needs(&self, release: &str) -> String {
        let mut library = Library::new(self.packages.iter().map(|it| it.0.clone()).collect());
        for (index, (_, _, extract)) in (0..).zip(&self.packages) {
            let copy = Extract::decode(&extract.encode().unwrap()).unwrap();
            library.insert(index, copy);
        }
        let (name, version) = release.split_once(' ').unwrap();
        let package = library.find(name).unwrap();
        let needs = library.needs(package, version, &mut 100_000).unwrap();
        let shown = needs.packages.iter().map(|need| {
            let requirement = need.requirement.as_deref().unwrap_or("?");
            format!("{} {requirement}", library.id(need.package).name())
        });
        let doubt = needs.doubt.iter().map(|doubt| format!("({doubt})"));
        Vec::from_iter(BTreeSet::from_iter(shown).into_iter().chain(doubt)).join(", ")
    }
}

/// Returns an element with the coordinates `GROUP:ARTIFACT:VERSION`.
fn element(name: &str, coordinates: &str) -> String {
    let names = ["groupId", "artifactId", "version", "scope"].iter();
    let parts = names.zip(coordinates.split(':'));
    let children = parts.map(|(name, text)| format!("<{name}>{text}</{name}>"));
    format!("<{name}>{}</{name}>", String::from_iter(children))
}

fn dependencies(coordinates: &[&str]) -> String {
    let all = coordinates.iter().map(|it| element("dependency", it));
    format!("<dependencies>{}</dependencies>", String::from_iter(all))
}

fn managed(coordinates: &[&str]) -> String {
    let all = dependencies(coordinates);
    format!("<dependencyManagement>{all}</dependencyManagement>")
}

#[test]
#[rustfmt::skip]
fn npm_also_keeps_latest_and_what_is_not_deprecated() {
    let mut registry = Registry::new(Format::Npm);
    registry.offer("kit", "1.0.0 1.1.0 1.2.0 1.3.0 1.4.0 1.5.0 2.0.0-rc.1 2.0.0-rc.2 3.0.0");
    registry.package("kit").1.set_tag("latest", Some("1.1.0"));
    registry.package("kit").1.set_tag("next", Some("2.0.0-rc.1"));
    registry.version("kit", "1.4.0").message = "do not use it".to_owned();
    registry.version("kit", "1.5.0").mark = Mark::Yanked;
    registry.check("kit", &[
        "^1.0.0 -> 1.1.0 1.3.0 1.4.0", "~1.2 -> 1.2.0", "1.0.0 -> 1.0.0", "1.5.0 -> 1.5.0", "~1.5 -> 1.5.0", "next -> 2.0.0-rc.1",
        "^2.0.0-rc.1 -> 2.0.0-rc.2", "~1.0 || ^3 -> 1.0.0 3.0.0", "^4 -> ", "beta -> all", "workspace:* -> all", "? -> all",
    ]);
}

#[test]
fn npm_versions_need_aliases_peers_overrides_and_their_shrinkwrap() {
    let mut registry = Registry::new(Format::Npm);
    for name in ["@acme/a", "b", "c", "d", "e", "f", "@acme/g", "jest"] {
        registry.offer(name, "1.0.0");
    }
    let install = json!({
        "dependencies": {"alias": "npm:@acme/a@^1", "odd": 7, "url": "https://example.com/npm/@acme/g/-/g-1.0.0.tgz"},
        "optionalDependencies": {"b": "2"},
        "peerDependencies": {"c": "3"},
        "devDependencies": {"jest": "1"},
        "_hasShrinkwrap": true,
    });
    let more = json!({"overrides": {"d@1": {".": "4", "e": "5", "b": "$b"}}});
    let lock = br#"{"lockfileVersion": 3, "packages": {"node_modules/f": {"version": "0.6.0"}}}"#;
    let tarball = tar_gz(&[("package/npm-shrinkwrap.json", lock)]);
    let facts = json!({"install": install, "more": more});
    registry.publish("app 1.0.0", &facts, &[("app-1.0.0.tgz", &tarball)]);
    let expected = "@acme/a ^1, @acme/g ?, b 2, c 3, d 4, e 5, f 0.6.0";
    assert_eq!(registry.needs("app 1.0.0"), expected);
}

#[test]
fn a_folder_is_no_version_of_an_npm_package() {
    let mut registry = Registry::new(Format::Npm);
    registry.offer("a", "1.0.0");
    registry.offer("b", "1.0.0");
    let install = json!({"dependencies": {"a": "workspace:*", "b": "file:../b"}});
    registry.publish("app 1.0.0", &json!({"install": install, "more": {}}), &[]);
    assert_eq!(registry.needs("app 1.0.0"), "");
}

#[test]
#[rustfmt::skip]
fn python_keeps_the_best_match_for_each_interpreter_and_below_each_gap() {
    let mut registry = Registry::new(Format::Pypi);
    registry.offer("kit", "1.0 1.1 1.2 1.2+cpu 1.3 1.4rc1 2.0");
    registry.publish("kit 3.0", &json!({"requires_python": ">=3.12"}), &[]);
    registry.version("kit", "1.0").mark = Mark::Yanked;
    registry.check("kit", &[
        " -> 2.0 3.0", "<2 -> 1.3 1.4rc1", "==1.2.0 -> 1.2 1.2+cpu", "==1.0 -> 1.0", "<1.2 -> 1.1", "<3,!=1.3 -> 1.2 1.2+cpu 2.0",
        "@ https://example.com/kit.whl -> all",
    ]);
}

#[test]
fn python_versions_need_what_any_of_their_files_names() {
    let mut registry = Registry::new(Format::Pypi);
    for name in ["acme-a", "b", "c", "d"] {
        registry.offer(name, "1.0");
    }
    let filler = "Requires-Dist: other\n".repeat(2_000);
    let linux =
        format!("{filler}Requires-Dist: Acme_A[fast]\n (>=1) ; extra == 'web'\n\nRequires-Dist: d");
    let source = tar_gz(&[
        ("app-1/pyproject.toml", b"build-system.requires = ['c<3']"),
        ("app-1/app.egg-info/requires.txt", b"[web]\nd==4\n"),
    ]);
    let files: [(&str, &[u8]); 5] = [
        ("app-1-cp311-abi3-linux.whl", b"1"),
        ("app-1-cp311-abi3-linux.whl.metadata", linux.as_bytes()),
        ("app-1-cp311-abi3-win32.whl", b"2"),
        ("app-1-cp311-abi3-win32.whl.metadata", b"Requires-Dist: b~=2.0"),
        ("app-1.tar.gz", &source),
    ];
    registry.publish("app 1", &json!({}), &files);
    assert_eq!(registry.needs("app 1"), "acme-a >=1, b ~=2.0, c <3, d ==4");
}

#[test]
fn gems_keep_the_best_match_for_each_platform() {
    let mut registry = Registry::new(Format::Gem);
    registry.offer("kit", "1.0 1.0-java 1.1 1.1-java 1.2 2.0");
    let facts = json!({"dependencies": {"kit": ["~> 1.0", "!= 1.0"]}, "ruby": [], "rubygems": []});
    registry.publish("app 1", &facts, &[]);
    assert_eq!(registry.needs("app 1"), "kit ~> 1.0, != 1.0");
    registry.check("kit", &["~> 1.0 -> 1.1-java 1.2", "= 1 -> 1.0 1.0-java"]);
}

#[test]
fn go_needs_each_version_that_it_names() {
    let mut registry = Registry::new(Format::Go);
    let commit = "v0.0.0-20261222101500-abcdef123456";
    for name in ["x.test/a", "x.test/b", "x.test/c"] {
        registry.offer(name, &format!("{commit} v1.0.0 v1.1.0"));
    }
    let go_mod = format!(
        "module x.test/app\nrequire(\n\t\"x.test/a\" {commit} // indirect\n)\nrequire x.test/b v1.0.0\nreplace x.test/z v1.0.0 => x.test/c v1.1.0
        exclude x.test/b v1.1.0\nreplace x.test/y => ../y\n"
    );
    let files = [("v1.0.0.mod", go_mod.as_bytes())];
    registry.publish("x.test/app v1.0.0", &Value::Null, &files);
    let expected = format!("x.test/a {commit}, x.test/b v1.0.0, x.test/c v1.1.0");
    assert_eq!(registry.needs("x.test/app v1.0.0"), expected);
    assert_eq!(registry.chosen("x.test/a", commit), commit);
    registry.check("x.test/a", &["v1.0.0 -> v1.0.0", "main -> all"]);
}

#[test]
#[rustfmt::skip]
fn maven_keeps_the_named_version_or_the_best_of_a_range() {
    let mut registry = Registry::new(Format::Maven);
    registry.offer("g:kit", "1.0 1.1 1.2-SNAPSHOT 2.0 2.1");
    registry.check("g:kit", &[
        "1.0 -> 1.0", "1.2-20261222.101500-3 -> 1.2-SNAPSHOT", "[1,2) -> 1.1 1.2-SNAPSHOT", "(,1.0],[2,) -> 1.0 2.1", "2.+ -> 2.1",
        "[2] -> 2.0", "3 -> ", "1+ -> all", "RELEASE -> all", "]1,2[ -> all", "[1 -> all",
        "[1.2-20261222.101500-3] -> 1.2-SNAPSHOT", "[1,1.1-20261222.101500-3] -> 1.1",
        "[1.2-20261222.101500-3, 1.2-20261222.101500-3] -> 1.2-SNAPSHOT",
    ]);

    registry.offer("g:spellings", "1.2.20261222.101500-3 2.0 2.0.0");
    registry.version("g:spellings", "2.0").mark = Mark::Yanked;
    registry.check("g:spellings", &["[1.2-20261222.101500-3] -> 1.2.20261222.101500-3", "[2.0] -> 2.0 2.0.0"]);
}

#[test]
fn a_pom_needs_what_it_inherits_with_its_own_properties() {
    let mut registry = Registry::new(Format::Maven);
    for name in ["a", "b", "c", "d", "e", "f"] {
        registry.offer(&format!("g:{name}"), "1");
    }
    registry.pom("g:bom 1", &managed(&["${project.groupId}:d:4"]));
    let properties = "<properties><a>1</a><b>1</b><empty/></properties>";
    let inherited = managed(&["g:b:${b}", "g:c:${project.version}", "g:bom:1:import"]);
    registry.pom("g:parent 1-SNAPSHOT", &format!("{properties}{inherited}"));
    let content = [
        &*element("parent", "g:parent:1-20261222.101500-3"),
        "<properties><b>2</b></properties>",
        "<profiles><profile><properties><a>3</a></properties></profile></profiles>",
        &*dependencies(&["g:a:${a}${empty}", "g:b", "g:d", "g:e", "g:f:${unknown}"]),
    ];
    registry.pom("g:app 7", &content.concat());

    let of_child = "g:a 1, g:a 3, g:b 1, g:b 2, g:c 7, g:e ?, g:f ?, g:parent 1-20261222.101500-3";
    assert_eq!(registry.needs("g:app 7"), of_child);
    let of_parent = "g:b 1, g:bom 1, g:c 1-SNAPSHOT";
    assert_eq!(registry.needs("g:parent 1-SNAPSHOT"), of_parent);
}

#[test]
fn maven_needs_plugins_extensions_relocations_and_what_gradle_names() {
    let mut registry = Registry::new(Format::Maven);
    for name in ["g:a", "g:b", "g:c", "g:d", "g:e_2", "new:app"] {
        registry.offer(name, "1");
    }
    let pom = format!(
        "<project><build><plugins><plugin><groupId>g</groupId><artifactId>a</artifactId><version>1</version>{}</plugin></plugins>
        <extensions>{}</extensions></build><distributionManagement>{}</distributionManagement>{}</project>",
        dependencies(&["g:b:2"]),
        element("extension", "g:c:3"),
        element("relocation", "new"),
        dependencies(&["g:e_${scala}:1"]),
    );
    let needed =
        json!({"group": "g", "module": "d", "version": {"strictly": "[4,5)", "prefers": "4"}});
    let module = json!({"variants": [{"dependencies": [needed]}]}).to_string();
    let files = [("a.pom", pom.as_bytes()), ("a.module", module.as_bytes())];
    registry.publish("g:app 7", &Value::Null, &files);
    let expected = "g:a 1, g:b 2, g:c 3, g:d 4, g:d [4,5), g:e_2 ?, new:app 7";
    assert_eq!(registry.needs("g:app 7"), expected);
}

#[test]
fn exclusions_and_inherited_plugins_are_not_unclear() {
    let mut registry = Registry::new(Format::Maven);
    registry.offer("g:excluded", "1");
    registry.offer("g:tool", "1");
    let build = |it: &str| format!("<build><plugins>{}</plugins></build>", element("plugin", it));
    registry.pom("g:parent 1", &build("g:tool:1"));
    let excluding = format!(
        "<dependencies><dependency><exclusions>{}</exclusions></dependency></dependencies>",
        element("exclusion", "g:excluded"),
    );
    let content = [element("parent", "g:parent:1"), build("g:tool"), excluding];
    registry.pom("g:app 7", &content.concat());
    assert_eq!(registry.needs("g:app 7"), "g:parent 1");
    assert_eq!(registry.needs("g:parent 1"), "g:tool 1");
}

#[test]
fn a_file_that_cannot_be_parsed_keeps_only_what_it_may_mean() {
    let mut registry = Registry::new(Format::Maven);
    for name in ["g:mentioned", "g:earlier", "g:unrelated"] {
        registry.offer(name, "1");
    }
    registry.pom("g:app 1", &dependencies(&["g:earlier:1"]));
    registry.pom("g:app 2", "<artifactId>mentioned</artifactId><");
    let expected = "g:earlier ?, g:mentioned ?, (`a.pom` cannot be parsed)";
    assert_eq!(registry.needs("g:app 2"), expected);
}

#[test]
fn endless_properties_and_parents_end() {
    let mut registry = Registry::new(Format::Maven);
    registry.offer("g:kit", "1");
    let endless = "<properties><a>${a}${a}</a></properties>";
    let (parent, needed) = (element("parent", "g:app:1"), dependencies(&["g:kit:${a}"]));
    registry.pom("g:app 1", &format!("{parent}{endless}{needed}"));
    assert_eq!(registry.needs("g:app 1"), "g:app 1, g:kit ?");

    registry.pom("g:deep 1", &"<a>".repeat(100_000));
    assert_eq!(registry.needs("g:deep 1"), "(`a.pom` cannot be parsed)");
    assert!(Extract::decode(b"corrupt").is_none());
}
