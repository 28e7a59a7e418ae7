//! Parses pages of the documentation: their blocks of commands, and the reasons why some blocks are not run.

use std::fs;
use std::process::Command;

use crate::binary::workspace;
use crate::previous::previous_commit;
use crate::skip::require;

/// What must be running while the commands of a page run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Nothing,
    /// `cratekeeper dev` with this many nodes.
    Nodes(usize),
    /// A [`crate::Company`].
    Company,
}

#[derive(Debug)]
pub struct Page {
    /// The path, relative to the root of the workspace.
    pub path: String,
    pub stage: Stage,
    /// The blocks that contain commands.
    pub blocks: Vec<Block>,
}

#[derive(Debug)]
pub struct Block {
    /// The line number of its first command, starting at 1.
    pub line: usize,
    pub commands: String,
    /// The reason why the block is not run; `None` if it is run.
    pub not_run: Option<String>,
    /// True for a block that readers do not see. It creates the situation that the page describes.
    pub prepares: bool,
}

/// Parses README.md and every page of the manual. Panics with a message if a page does not have the format that the tests need.
pub fn pages() -> Vec<Page> {
    let mut paths = workspace_files("docs");
    paths.push("README.md".to_owned());
    paths.retain(|path| is_in_manual(path));
    paths.sort();
    let read = |path: &str| fs::read_to_string(workspace().join(path)).expect("a page can be read");
    paths.iter().map(|path| parse(path, &read(path))).collect()
}

/// Like [`pages`], for those of the previous release. If the history is not available, skips the test and returns `None`.
pub fn released_pages() -> Option<Vec<Page>> {
    let commit = previous_commit();
    let listed = require(
        "git-history",
        git(&["ls-tree", "-r", "--name-only", &commit, "README.md", "docs/"]),
    )?;
    let paths = listed.lines().filter(|path| is_in_manual(path));
    let read = |path: &str| git(&["show", &format!("{commit}:{path}")]).expect("git has the page");
    Some(paths.map(|path| parse(path, &read(path))).collect())
}

/// Returns all files in a folder and its subfolders. All paths are relative to the workspace.
pub fn workspace_files(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(workspace().join(folder)).expect("the folder exists").flatten();
    let files = entries.flat_map(|entry| {
        let path = format!("{folder}/{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() { workspace_files(&path) } else { vec![path] }
    });
    files.collect()
}

fn is_in_manual(path: &str) -> bool {
    path.ends_with(".md") && !path.starts_with("docs/design/")
}

fn git(arguments: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    let output = command.current_dir(workspace()).args(arguments).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    output.status.success().then(|| text.into_owned())
}

fn parse(path: &str, text: &str) -> Page {
    let blocks = blocks(path, text);
    let first = text.lines().next().unwrap_or_default();
    let stage = match first {
        "<!-- stage: one node -->" => Stage::Nodes(1),
        "<!-- stage: three nodes -->" => Stage::Nodes(3),
        "<!-- stage: company -->" => Stage::Company,
        "<!-- stage: none -->" => Stage::Nothing,
        _ if blocks.is_empty() => Stage::Nothing,
        _ => panic!(
            "{path}: a page with commands begins with <!-- stage: none|one node|three nodes|company -->"
        ),
    };
    Page { path: path.to_owned(), stage, blocks }
}

fn blocks(path: &str, text: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut above = "";
    let mut lines = text.lines().enumerate();
    while let Some((at, line)) = lines.next() {
        if line == "<!-- prepare" {
            let inside = lines.by_ref().map(|(_, line)| line);
            let inside: Vec<&str> = inside.take_while(|line| *line != "-->").collect();
            blocks.push(Block {
                line: at + 2,
                commands: inside.join("\n"),
                not_run: None,
                prepares: true,
            });
        }
        if let Some(language) = line.trim_start().strip_prefix("```") {
            let inside: Vec<&str> = lines
                .by_ref()
                .map(|(_, line)| line)
                .take_while(|line| !line.trim_start().starts_with("```"))
                .collect();
            assert!(
                !["bash", "shell", "console", ""].contains(&language),
                "{path}:{}: commands are `sh`, and everything else has a language",
                at + 1
            );
            if language == "sh" {
                blocks.push(Block {
                    line: at + 2,
                    commands: inside.join("\n"),
                    not_run: directive(above, "not run").map(str::to_owned),
                    prepares: false,
                });
            } else if let Some(file) = directive(above, "append to") {
                let text = inside.join("\n");
                let commands =
                    format!("mkdir -p \"$(dirname {file})\"\ncat >> {file} <<'END'\n\n{text}\nEND");
                blocks.push(Block { line: at + 2, commands, not_run: None, prepares: true });
            }
        }
        above = line.trim_start();
    }
    blocks
}

/// Returns the value of a line `<!-- NAME: VALUE -->`.
fn directive<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.strip_prefix(&format!("<!-- {name}: "))?.strip_suffix(" -->")
}

impl Page {
    /// One script with all blocks that are run. It prints the position of each block and stops at the first command that fails.
    pub fn script(&self) -> String {
        let mut script = String::from("set -euo pipefail\n");
        for block in self.blocks.iter().filter(|block| block.not_run.is_none()) {
            script.push_str(&format!("echo '== {}:{}'\n", self.path, block.line));
            script.push_str(&block.commands);
            script.push('\n');
        }
        script
    }
}
