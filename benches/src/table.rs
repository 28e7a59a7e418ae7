//! The table of results. A run prints it as the performance page shows it, so one parser reads both the page and saved output.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, ensure};
use time::OffsetDateTime;

use super::node::{LOG_FORMAT, LOG_LEVEL};
use super::report::Row;
use super::{private, writes};

const PAGE: &str = "docs/reference/performance.md";
const BEGIN: &str = "<!-- figures -->\n";
const END: &str = "<!-- end of figures -->";
const HEAD: &str = "| what | Cratekeeper | baseline | min / median / max | goal | met |\n|---|---|---|---|---|---|\n";
/// The rows that the README shows.
const HEADLINES: [&str; 3] = [private::INDEX_WITH_TLS, private::DOWNLOADS, writes::CHANGES];

/// The results of parts, by their name and size, such as `company --quick`.
pub(crate) struct Table(BTreeMap<String, Section>);

struct Section {
    conditions: String,
    rows: Vec<String>,
}

impl Table {
    pub(crate) fn of_part(name: String, conditions: &str, rows: &[Row]) -> Table {
        let section = Section {
            conditions: conditions.to_owned(),
            rows: rows.iter().map(Row::line).collect(),
        };
        Table([(name, section)].into())
    }

    /// Ignores all other text, such as progress. The last run of a part counts.
    pub(crate) fn parse(text: &str) -> Table {
        let sections = text.split("\n| **`").skip(1).filter_map(|section| {
            let mut lines = section.lines();
            let (name, rest) = lines.next()?.split_once("`**: ")?;
            let conditions = rest.trim_end_matches([' ', '|']).to_owned();
            let rows = lines.take_while(|line| line.starts_with('|')).map(str::to_owned).collect();
            Some((name.to_owned(), Section { conditions, rows }))
        });
        Table(sections.collect())
    }

    #[expect(clippy::print_stdout, reason = "the table is what the program is for")]
    pub(crate) fn print(&self) {
        println!("{}", self.text());
    }

    /// Replaces the rows of its parts on the performance page, and updates the README from that page.
    pub(crate) fn write(self, repository: &Path) -> anyhow::Result<()> {
        ensure!(!self.0.is_empty(), "cannot write the results: the output has no finished part");
        let page = repository.join(PAGE);
        let mut all = Table::parse(&std::fs::read_to_string(&page).context(PAGE)?);
        all.0.extend(self.0);

        replace_figures(&page, &all.text())?;
        match all.headlines() {
            Some(text) => replace_figures(&repository.join("README.md"), &text),
            None => Ok(()),
        }
    }

    fn text(&self) -> String {
        let mut text = HEAD.to_owned();
        for (name, Section { conditions, rows }) in &self.0 {
            text += &format!("| **`{name}`**: {conditions} | | | | | |\n{}\n", rows.join("\n"));
        }
        text
    }

    /// Returns `None` if none was measured. A full run is preferred, because its name sorts first.
    fn headlines(&self) -> Option<String> {
        let mut text = "| what | Cratekeeper | baseline |\n|---|---|---|\n".to_owned();
        let mut notes = BTreeSet::new();
        for prefix in HEADLINES.map(|what| format!("| {what} |")) {
            let found = self.0.iter().find_map(|(name, section)| {
                let row = section.rows.iter().find(|row| row.starts_with(&prefix))?;
                Some((name, &section.conditions, row))
            });
            let Some((name, conditions, row)) = found else { continue };

            text.extend(row.split_inclusive('|').take(4).chain(["\n"]));
            let size = name.split_once(' ').map(|(_, flag)| format!("`{flag}`, "));
            notes.insert(format!("\nMeasured with {}{conditions}.\n", size.unwrap_or_default()));
        }
        (!notes.is_empty()).then(|| text + String::from_iter(notes).as_str())
    }
}

/// Describes the build, the log, this machine and the day.
pub(crate) fn conditions(build: &str) -> anyhow::Result<String> {
    let cpus = std::fs::read_to_string("/proc/cpuinfo")?;
    let field = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = field.map_or(std::env::consts::ARCH, |(_, name)| name);
    let (cores, day) = (std::thread::available_parallelism()?, OffsetDateTime::now_utc().date());
    Ok(format!("{build}, log level {LOG_LEVEL} ({LOG_FORMAT}), {cores} cores of {model}, {day}"))
}

fn replace_figures(document: &Path, figures: &str) -> anyhow::Result<()> {
    let text = std::fs::read_to_string(document)?;
    let lacks =
        |line: &str| format!("cannot write {}: it lacks the line {line}", document.display());
    let (before, rest) = text.split_once(BEGIN).with_context(|| lacks(BEGIN))?;
    let (_, after) = rest.split_once(END).with_context(|| lacks(END))?;
    Ok(std::fs::write(document, format!("{before}{BEGIN}{figures}{END}{after}"))?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Demand;

    /// Returns what a run prints, including its progress.
    fn output(part: &str, what: &str, rate: f64) -> String {
        let row = Row::paired(what, "/s", "other", &[(rate, 1.0)], Demand::Nothing);
        let progress = row.line();
        format!("{progress}\n{}\n", Table::of_part(part.to_owned(), "commit 1", &[row]).text())
    }

    #[test]
    fn saved_output_replaces_only_the_rows_of_its_parts() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        std::fs::create_dir_all(root.join("docs/reference")).unwrap();
        for file in [PAGE, "README.md"] {
            std::fs::write(root.join(file), format!("above\n{BEGIN}old\n{END}\nbelow")).unwrap();
        }

        let changes = |rate| output("changes --quick", writes::CHANGES, rate);
        let first = [output("index", "reads", 2.0), changes(3.0)].concat();
        Table::parse(&first).write(root).unwrap();
        Table::parse(&[changes(4.0), changes(5.0)].concat()).write(root).unwrap();
        assert!(Table::parse("an error").write(root).is_err());

        let read = |file| std::fs::read_to_string(root.join(file)).unwrap();
        let cells = format!("| {} | 5.00 /s | other: 1.00 /s |", writes::CHANGES);
        let page = format!(
            "above\n{BEGIN}{HEAD}\
             | **`changes --quick`**: commit 1 | | | | | |\n\
             {cells} 5.00 / **5.00** / 5.00 × | – | – |\n\
             | **`index`**: commit 1 | | | | | |\n\
             | reads | 2.00 /s | other: 1.00 /s | 2.00 / **2.00** / 2.00 × | – | – |\n\
             {END}\nbelow"
        );
        assert_eq!(read(PAGE), page);
        let ending = format!("{cells}\n\nMeasured with `--quick`, commit 1.\n{END}\nbelow");
        assert!(read("README.md").ends_with(&ending));
    }
}
