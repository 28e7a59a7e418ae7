//! The layers of the domain crate: no file uses anything from a layer above it.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_tests::workspace;

use super::{collect, read, without_comments};

const DOMAIN: &str = "crates/cratekeeper-domain/src";

/// The layers from top to bottom, each with its modules. A file is in the layer of the folder that contains it.
const LAYERS: [(&str, &str); 4] = [
    ("decisions", "decide command"),
    ("states", "state"),
    ("events", "event"),
    (
        "values",
        "audit retention size recall withdrawal page_address search mirror krate package image access name format checksum id_text feature_level timestamp text_file rejection limits words macros loopback",
    ),
];

/// Files that still use a module above them, each with that module. This list may only shrink.
const POINTING_UP: &[(&str, &str)] = &[];

#[test]
fn files_of_the_domain_use_nothing_from_a_layer_above() {
    let root = workspace().join(DOMAIN);
    let lib = without_comments(&read(&root.join("lib.rs")));
    let exported = modules_by_export(&lib);
    let mut files = Vec::new();
    collect(&root, &mut files);
    let mut found = BTreeSet::new();
    for file in files {
        let path = file.strip_prefix(&root).expect("it is below");
        let name = path.to_str().expect("a source has a name");
        if name == "lib.rs" || name.starts_with("test_registry") || name.ends_with("tests.rs") {
            continue;
        }
        let text = without_comments(&read(&file));
        let code = text.split("#[cfg(test)]\nmod tests {").next();
        let own = layer_of(first_word(name));
        for used in names_at_root(code.unwrap_or_default(), path.iter().count()) {
            let module = exported.get(used).copied().unwrap_or(used);
            if layer_of(module) < own {
                found.insert((name.to_owned(), module.to_owned()));
            }
        }
    }
    let listed: BTreeSet<(String, String)> =
        POINTING_UP.iter().map(|&(file, module)| (file.to_owned(), module.to_owned())).collect();
    let new: Vec<_> = found.difference(&listed).collect();
    assert!(
        new.is_empty(),
        "these files of {DOMAIN} use a module in a layer above them: {new:?}. Move the code up, or what it uses down."
    );
    let repaired: Vec<_> = listed.difference(&found).collect();
    assert!(
        repaired.is_empty(),
        "these no longer point up: {repaired:?}. Remove them from POINTING_UP."
    );
}

#[test]
fn every_way_to_name_the_root_is_found() {
    let code = "use crate::{\n    A, b::{c, D},\n    e::F as G,\n}; $crate::h::i(); use super::j; super::super::k::L";
    assert_eq!(names_at_root(code, 2), ["A", "b", "e", "h", "k"]);
    let exported = modules_by_export("mod a;\npub use a::b::{C, d};\npub use e::F as G;");
    assert_eq!(["C", "d", "G"].map(|name| exported[name]), ["a", "a", "e"]);
}

/// Returns the number of layers above a module.
fn layer_of(module: &str) -> usize {
    let contains = |modules: &str| modules.split_whitespace().any(|name| name == module);
    let layer = LAYERS.iter().position(|(_, modules)| contains(modules));
    layer.unwrap_or_else(|| {
        panic!(
            "`{module}` in {DOMAIN} has no layer. Move it into a folder that has one, or add it to LAYERS and to ARCHITECTURE.md: {LAYERS:?}"
        )
    })
}

/// Returns the module at the top of the crate for each name that `lib.rs` exports.
fn modules_by_export(lib: &str) -> BTreeMap<&str, &str> {
    let mut modules = BTreeMap::new();
    for statement in lib.split("pub use ").skip(1) {
        let (path, _) = statement.split_once(';').expect("a statement ends");
        for item in path.split(',') {
            if let Some(name) = item.rsplit(is_separator).find(|word| !word.is_empty()) {
                modules.insert(name, first_word(path));
            }
        }
    }
    modules
}

/// Returns the first part of each path that begins at the root of the crate. `depth` is 1 for a file next to `lib.rs`.
fn names_at_root(code: &str, depth: usize) -> Vec<&str> {
    let upward = "super::".repeat(depth);
    let paths = code.split("crate::").skip(1);
    paths.chain(code.split(&upward).skip(1)).flat_map(first_parts).collect()
}

/// Returns `a` for `a::b`, and `a` and `d` for `{a::{b, c}, d}`.
fn first_parts(path: &str) -> Vec<&str> {
    if !path.starts_with('{') {
        return vec![first_word(path)];
    }
    let (mut parts, mut open) = (Vec::new(), 0);
    for (at, letter) in path.char_indices() {
        match letter {
            '{' => open += 1,
            '}' if open == 1 => break,
            '}' => open -= 1,
            _ => {}
        }
        if open == 1 && matches!(letter, '{' | ',') {
            parts.push(first_word(path[at + 1..].trim_start()));
        }
    }
    parts.retain(|part| !part.is_empty());
    parts
}

fn first_word(text: &str) -> &str {
    text.split(is_separator).next().unwrap_or_default()
}

fn is_separator(letter: char) -> bool {
    !letter.is_alphanumeric() && letter != '_'
}
