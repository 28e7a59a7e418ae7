//! Recognizes Rust programs. Unless they were built with `cargo auditable`, syft finds none of their crates.

use std::io::{self, Read};
use std::path::{Component, Path};

use memchr::memmem;

/// The beginning of the standard library's paths in panic messages. Stripping a program does not remove them.
const MARKS: [&[u8]; 2] = [b"library/core/src/", b"library/std/src/"];
const ELF: &[u8] = b"\x7fELF";
const BLOCK_BYTES: u64 = 256 * 1024;
/// More than a mark, which can lie across two blocks.
const OVERLAP_BYTES: usize = 32;
/// What lies below these folders belongs to a package of npm or a gem. syft does not list their files.
const PACKAGE_FOLDERS: [&str; 2] = ["node_modules", "gems"];

/// Libraries do not count, because interpreters such as Ruby contain some Rust.
pub(super) fn can_be_program(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_library = name.contains(".so.")
        || [".so", ".node", ".o", ".ko", ".debug"].iter().any(|it| name.ends_with(it));
    let mut folders = path.iter().rev().skip(1);
    !is_library && !folders.any(|folder| PACKAGE_FOLDERS.iter().any(|it| folder == *it))
}

/// Reads as much of the file as necessary.
pub(super) fn has_rust_code(file: &mut impl Read) -> io::Result<bool> {
    let mut block = Vec::new();
    file.by_ref().take(ELF.len() as u64).read_to_end(&mut block)?;
    if block != ELF {
        return Ok(false);
    }
    while file.by_ref().take(BLOCK_BYTES).read_to_end(&mut block)? > 0 {
        if MARKS.iter().any(|mark| memmem::find(&block, mark).is_some()) {
            return Ok(true);
        }
        block.drain(..block.len().saturating_sub(OVERLAP_BYTES));
    }
    Ok(false)
}

/// Returns one spelling for the paths of a file. Python's packages name `../../../bin/uv`, and Debian's `/bin/ls` lies in `/usr`.
pub(super) fn usual_path(folder: &str, file: &str) -> String {
    let (path, mut names) = (Path::new(folder).join(file), Vec::new());
    for part in path.components() {
        match part {
            Component::Normal(name) => names.push(name.to_string_lossy()),
            Component::ParentDir => drop(names.pop()),
            _ => {}
        }
    }
    names.join("/").trim_start_matches("usr/").to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_counts_anywhere_in_a_program() {
        let is_rust = |path: &str, start: &[u8], padding: usize| {
            let content = [start, &vec![0; padding], MARKS[0]].concat();
            can_be_program(Path::new(path)) && has_rust_code(&mut &*content).unwrap()
        };
        assert!((0..40).all(|back| is_rust("bin/app", ELF, BLOCK_BYTES as usize - back)));
        assert!(!is_rust("bin/app", b"#!/bin/sh", 0));
        for path in ["lib/libruby.so.3.3", "app/node_modules/@biomejs/cli/biome"] {
            assert!(!is_rust(path, ELF, 0), "{path}");
        }
    }
}
