//! The table of results. A run prints it as the performance page shows it, so one parser reads both the page and saved output.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, ensure};
use time::OffsetDateTime;

use super::node::{LOG_FORMAT, LOG_LEVEL};
use super::report::Row;
use super::summary::{self, Summary};

const PAGE: &str = "docs/reference/performance.md";
const CHART: &str = "docs/images/performance.svg";
/// Precedes the machine of all parts that name none.
const MACHINE: &str = "Measured on ";
const HEAD: &str = "| what | Cratekeeper | baseline | min / median / max | goal | met |\n|---|---|---|---|---|---|\n";

/// The results of parts, by their name and size, such as `company --quick`.
pub(crate) struct Table(BTreeMap<String, Section>);

struct Section {
    conditions: Conditions,
    rows: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Conditions {
    /// With the day of the measurement.
    build: String,
    /// With the log level.
    machine: String,
}

impl Table {
    pub(crate) fn of_part(name: String, conditions: &Conditions, rows: &[Row]) -> Table {
        let section =
            Section { conditions: conditions.clone(), rows: rows.iter().map(Row::line).collect() };
        Table([(name, section)].into())
    }

    /// Ignores all other text, such as progress. The last run of a part counts.
    pub(crate) fn parse(text: &str) -> Table {
        let mut machine = "";
        let sections = text.split("\n| **`").filter_map(|section| {
            let own_machine = machine;
            machine = section
                .lines()
                .rev()
                .find_map(|it| it.strip_prefix(MACHINE)?.strip_suffix('.'))
                .unwrap_or(machine);

            let mut lines = section.lines();
            let (name, rest) = lines.next()?.split_once("`**: ")?;
            let build = rest.trim_end_matches([' ', '|']);
            let (build, machine) = build.split_once("; ").unwrap_or((build, own_machine));
            let conditions = Conditions { build: build.to_owned(), machine: machine.to_owned() };
            let rows = lines.take_while(|line| line.starts_with('|')).map(str::to_owned).collect();
            Some((name.to_owned(), Section { conditions, rows }))
        });
        Table(sections.collect())
    }

    #[expect(clippy::print_stdout, reason = "the table is what the program is for")]
    pub(crate) fn print(&self) {
        println!("{}", self.text());
    }

    /// Replaces the rows of its parts on the performance page, and updates the summary, its chart and the README from that page.
    pub(crate) fn write(self, repository: &Path) -> anyhow::Result<()> {
        ensure!(!self.0.is_empty(), "cannot write the results: the output has no finished part");
        let has_machines = self.0.values().all(|it| !it.conditions.machine.is_empty());
        ensure!(has_machines, "cannot write the results: the output lacks the line `{MACHINE}…`");
        let page = repository.join(PAGE);
        let mut all = Table::parse(&std::fs::read_to_string(&page).context(PAGE)?);
        all.0.extend(self.0);

        let summary = all.summary();
        replace_block(&page, "figures", &all.text())?;
        replace_block(&page, "summary", &summary.table())?;
        replace_block(&repository.join("README.md"), "summary", &summary.table())?;
        std::fs::write(repository.join(CHART), summary.chart()).context(CHART)
    }

    fn text(&self) -> String {
        // Those about cargo come first.
        let mut sections = Vec::from_iter(&self.0);
        sections.sort_by_key(|(name, _)| rank_of(name).unwrap_or(usize::MAX));
        let usual = sections.first().map_or("", |(_, section)| &section.conditions.machine);

        let mut text = format!("{MACHINE}{usual}.\n\n{HEAD}");
        for (name, Section { conditions: Conditions { build, machine }, rows }) in sections {
            let other = if machine == usual { String::new() } else { format!("; {machine}") };
            text += &format!("| **`{name}`**: {build}{other} | | | | | |\n{}\n", rows.join("\n"));
        }
        text
    }

    /// A full run is preferred, because its name sorts first.
    fn summary(&self) -> Summary<'_> {
        let first_of = |rank| self.0.iter().find(|(name, _)| rank_of(name) == Some(rank));
        let sections = (0..summary::PARTS.len()).filter_map(first_of);
        Summary::new(sections.flat_map(|(_, section)| &section.rows).map(String::as_str))
    }
}

/// Returns the place of a section among those of the summary.
fn rank_of(name: &str) -> Option<usize> {
    summary::PARTS.iter().position(|part| name.split(' ').next() == Some(part))
}

/// Describes the build, the log, this machine and the day.
pub(crate) fn conditions(build: &str) -> anyhow::Result<Conditions> {
    let cpus = std::fs::read_to_string("/proc/cpuinfo")?;
    let field = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = field.map_or(std::env::consts::ARCH, |(_, name)| name);
    let (cores, day) = (std::thread::available_parallelism()?, OffsetDateTime::now_utc().date());
    let machine = format!("{cores} cores of {model}, with log level {LOG_LEVEL} ({LOG_FORMAT})");
    Ok(Conditions { build: format!("{build}, {day}"), machine })
}

fn replace_block(document: &Path, name: &str, content: &str) -> anyhow::Result<()> {
    let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->"));
    let text = std::fs::read_to_string(document)?;
    let lacks =
        |line: &str| format!("cannot write {}: it lacks the line {line}", document.display());
    let (before, rest) = text.split_once(&begin).with_context(|| lacks(&begin))?;
    let (_, after) = rest.split_once(&end).with_context(|| lacks(&end))?;
    Ok(std::fs::write(document, format!("{before}{begin}{content}{end}{after}"))?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Demand;
    use crate::writes::CHANGES;

    /// Returns what a run prints, including its progress.
    fn output(part: &str, machine: &str, what: &str, rate: f64) -> String {
        let row = Row::paired(what, "/s", "other", &[(rate, 1.0)], Demand::Nothing);
        let conditions = Conditions { build: "commit 1".to_owned(), machine: machine.to_owned() };
        format!("{}\n{}\n", row.line(), Table::of_part(part.to_owned(), &conditions, &[row]).text())
    }

    #[test]
    fn saved_output_replaces_only_the_rows_of_its_parts() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        for file in [PAGE, CHART, "README.md"].map(|it| root.join(it)) {
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            let blocks = "<!-- summary -->\n<!-- end of summary -->\n<!-- figures -->\n<!-- end of figures -->";
            std::fs::write(file, blocks).unwrap();
        }

        let changes = |machine, rate| output("changes --quick", machine, CHANGES, rate);
        let first = [
            output("audit", "old", "audits", 0.1),
            output("index", "old", "reads", 2.0),
            changes("old", 3.0),
        ];
        Table::parse(&first.concat()).write(root).unwrap();
        Table::parse(&[changes("old", 4.0), changes("new", 5.0)].concat()).write(root).unwrap();
        assert!(Table::parse("an error").write(root).is_err());

        let read = |file| std::fs::read_to_string(root.join(file)).unwrap();
        let figures = format!(
            "Measured on old.\n\n{HEAD}\
             | **`index`**: commit 1 | | | | | |\n\
             | reads | 2.00 /s | other: 1.00 /s | **2.00** × | – | – |\n\
             | **`changes --quick`**: commit 1; new | | | | | |\n\
             | {CHANGES} | 5.00 /s | other: 1.00 /s | **5.00** × | – | – |\n\
             | **`audit`**: commit 1 | | | | | |\n"
        );
        assert!(read(PAGE).contains(&figures), "{}", read(PAGE));

        let summary = format!(
            "|---|\n| {CHANGES} | other | **5.00** |\n\
             | reads | other | **2.00** |\n<!-- end of summary -->"
        );
        assert!(read("README.md").contains(&summary) && read(PAGE).contains(&summary));
        assert!(read(CHART).contains(">reads (other)<") && read(CHART).contains(">5.00 ×<"));
    }
}
