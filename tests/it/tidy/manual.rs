//! The manual is complete, its links work, and its guides come to the point.

use std::fs;
use std::path::Path;
use std::process::Command;

use cratekeeper_tests::{cratekeeper, figure, pages, workspace, workspace_files};

use super::read;

/// The first section of each leads to a successful install.
const FORMAT_GUIDES: [&str; 7] = [
    "cargo/configure",
    "formats/go",
    "formats/images",
    "formats/maven",
    "formats/npm",
    "formats/python",
    "formats/ruby",
];
const WORDS_BEFORE_INSTALL_MAX: usize = 400;

const COMMANDS_INTRODUCTION: &str = "# CLI reference

The help of every command. A test generates this page: `BLESS=1 scripts/test --quick the_reference_of_commands`.
The options under `cratekeeper` apply to its subcommands, and are not repeated.
";

#[test]
fn the_reference_of_commands_is_their_help() {
    let mut page = COMMANDS_INTRODUCTION.to_owned();
    describe(&[], &mut page);

    let file = workspace().join("docs/reference/commands.md");
    if std::env::var_os("BLESS").is_some() {
        fs::write(&file, &page).expect("docs/ is writable");
    }
    assert!(page.contains("### cratekeeper policy deny\n"), "{page}");
    assert!(
        read(&file) == page,
        "docs/reference/commands.md differs from the help; run this test with BLESS=1"
    );
}

/// Adds the help of a command and of its subcommands.
fn describe(command: &[&str], page: &mut String) {
    let mut program = Command::new(cratekeeper());
    let output = program.args(command).arg("--help").env_clear().output();
    let help = String::from_utf8(output.expect("it starts").stdout).expect("a text");

    let level = "#".repeat(command.len().clamp(1, 2) + 1);
    let title = [&["cratekeeper"], command].concat().join(" ");
    let text = match command {
        [] => help.clone(),
        _ => without_global_options(&help),
    };
    page.push_str(&format!("\n{level} {title}\n\n```text\n{}\n```\n", text.trim_end()));

    for name in subcommands(&help) {
        describe(&[command, &[name]].concat(), page);
    }
}

/// Returns each line with the last line at or above it that is not indented.
fn with_headings(help: &str) -> impl Iterator<Item = (&str, &str)> {
    help.lines().scan("", |heading, line| {
        if !line.is_empty() && !line.starts_with(' ') {
            *heading = line;
        }
        Some((*heading, line))
    })
}

fn subcommands(help: &str) -> Vec<&str> {
    let lists = with_headings(help).filter(|(heading, _)| heading.ends_with(':'));
    let entries = lists.filter_map(|(_, line)| line.strip_prefix("  ")?.split_once("  "));
    let is_name = |name: &&str| {
        let is_plain = |letter: char| letter.is_ascii_lowercase() || letter == '-';
        name.starts_with(char::is_alphabetic) && name.chars().all(is_plain) && *name != "help"
    };
    let others = help.lines().filter_map(|line| line.strip_prefix("Other commands: "));
    let names = entries.map(|(name, _)| name).chain(others.flat_map(|line| line.split(", ")));
    names.filter(is_name).collect()
}

fn without_global_options(help: &str) -> String {
    let (mut text, mut is_global) = (String::new(), false);
    for (heading, line) in with_headings(help).filter(|(heading, _)| *heading != "Registry:") {
        let entry = line.trim_start();
        let is_option = entry.starts_with('-') && !entry.starts_with("- ");
        if is_option || line == heading {
            let global = ["--output ", "-h, --help", "-V, --version"];
            is_global = global.iter().any(|option| entry.starts_with(option));
        }
        if !is_global {
            text.push_str(line.trim_end());
            text.push('\n');
        }
    }
    text.trim_end().trim_end_matches("Options:").to_owned()
}

#[test]
fn the_index_lists_every_page() {
    let index = read(&workspace().join("docs/README.md"));
    for page in pages() {
        let name = page.path.trim_start_matches("docs/");
        let is_listed = name == "README.md" || index.contains(&format!("]({name})"));
        assert!(is_listed, "add {name} to docs/README.md");
    }
}

#[test]
fn every_guide_reaches_an_install_within_400_words() {
    for guide in FORMAT_GUIDES {
        let page = read(&workspace().join(format!("docs/{guide}.md")));
        let parts: Vec<&str> = page.splitn(3, "\n## ").collect();
        assert!(
            parts[1].starts_with("Install ") || parts[1].starts_with("Pull "),
            "{guide}.md must begin with how to install"
        );

        let visible = without_comments(&parts[..2].join(" "));
        let words = visible.split_whitespace().count();
        figure(&format!("words before the first install, {guide}"), words);
        assert!(words <= WORDS_BEFORE_INSTALL_MAX, "{guide}.md: {words}");
    }
}

fn without_comments(page: &str) -> String {
    let pieces = page.split("<!--");
    let visible = pieces.map(|piece| piece.split_once("-->").map_or(piece, |(_, after)| after));
    visible.collect()
}

#[test]
fn every_link_in_the_manual_leads_somewhere() {
    let mut files = ["docs", "deploy"].map(workspace_files).concat();
    files.retain(|file| file.ends_with(".md"));
    let others = "README ARCHITECTURE CONTRIBUTING CHANGELOG SECURITY tests/README benches/README";
    files.extend(others.split(' ').map(|name| format!("{name}.md")));

    let mut broken = Vec::new();
    for path in &files {
        let file = &workspace().join(path);
        let text = prose(file).join("\n");
        let links = (text.split("](").skip(1)).filter_map(|rest| Some(rest.split_once(')')?.0));
        for link in links.filter(|link| !link.contains(':') && !leads_somewhere(file, link)) {
            broken.push(format!("{path}: {link}"));
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn every_page_that_code_scripts_and_charts_name_exists() {
    let files = ["crates", "deploy", "scripts", "benches"].map(workspace_files).concat();
    let root = workspace().join("README.md");

    let mut named = 0;
    // Unit tests name the files of sample packages.
    for file in files.iter().filter(|file| !file.ends_with("tests.rs")) {
        let Ok(text) = fs::read_to_string(workspace().join(file)) else { continue };
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for link in named_pages(code) {
            assert!(leads_somewhere(&root, link), "{file}: {link} does not exist");
            named += 1;
        }
    }
    assert!(named > 10, "only {named} paths were found");
}

/// Returns the paths in a text that look like `docs/….md`, with their anchors.
fn named_pages(text: &str) -> impl Iterator<Item = &str> {
    let is_end = |letter: char| !letter.is_alphanumeric() && !"/-_.#".contains(letter);
    let starts = text.match_indices("docs/");
    let paths = starts.filter_map(move |(at, _)| text[at..].split(is_end).next());
    paths.map(|path| path.trim_end_matches('.')).filter(|path| path.contains(".md"))
}

fn leads_somewhere(from: &Path, link: &str) -> bool {
    let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = match path {
        "" => from.to_owned(),
        _ => from.with_file_name(path),
    };
    if anchor.is_empty() || !target.is_file() {
        return target.exists();
    }

    let mut headings = prose(&target).into_iter().filter(|it| it.starts_with('#'));
    headings.any(|heading| anchor_of(&heading) == anchor)
}

/// The anchor that GitHub gives a heading.
fn anchor_of(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase();
    let is_kept = |letter: &char| letter.is_alphanumeric() || "-_".contains(*letter);
    title.replace(' ', "-").chars().filter(is_kept).collect()
}

/// Returns the lines of a page that are not in a block of code.
fn prose(file: &Path) -> Vec<String> {
    let (page, mut is_code) = (read(file), false);
    let lines = page.lines().filter(|line| {
        is_code ^= line.trim_start().starts_with("```");
        !is_code
    });
    lines.map(str::to_owned).collect()
}
