//! Chooses the rows about cargo with which the performance page begins, and that the README shows.

use super::{chart, index, kellnr, private, writes};

/// The parts about index files, small crates and changes.
pub(crate) const PARTS: [&str; 4] = ["private", "index", "kellnr", "changes"];
const HEADLINES: [&str; 7] = [
    private::INDEX,
    index::UNCHANGED,
    private::DOWNLOADS,
    private::DOWNLOADS_WITH_TLS,
    kellnr::DOWNLOADS,
    kellnr::PUBLISHES,
    writes::CHANGES,
];

pub(crate) struct Summary<'a>(Vec<Headline<'a>>);

#[derive(Clone, Copy, PartialEq)]
struct Headline<'a> {
    what: &'a str,
    /// Only its name. The medians of the two rates can be from different rounds, so they would not add up to the ratio.
    baseline: &'a str,
    ratio: f64,
}

impl<'a> Headline<'a> {
    fn parse(row: &'a str) -> Option<Headline<'a>> {
        let mut cells = row.split('|').skip(1).map(str::trim);
        let (what, baseline) = (cells.next()?, cells.nth(1)?.split(':').next()?);
        let ratio = cells.next()?.split("**").nth(1)?.replace(',', "").parse().ok()?;
        Some(Headline { what, baseline, ratio })
    }
}

impl<'a> Summary<'a> {
    /// Takes the first row with each headline, and always the one with the worst ratio.
    pub(crate) fn new(rows: impl Iterator<Item = &'a str>) -> Summary<'a> {
        let all = Vec::from_iter(rows.filter_map(Headline::parse));
        let find = |what: &&str| all.iter().find(|it| it.what == *what).copied();
        let mut chosen = Vec::from_iter(HEADLINES.iter().filter_map(find));

        let worst = all.iter().min_by(|one, other| one.ratio.total_cmp(&other.ratio));
        chosen.extend(worst.filter(|it| !chosen.contains(it)));
        Summary(chosen)
    }

    pub(crate) fn table(&self) -> String {
        let mut text = "| what | baseline | ratio |\n|---|---|---|\n".to_owned();
        for Headline { what, baseline, ratio } in &self.0 {
            text += &format!("| {what} | {baseline} | **{ratio:.2}** |\n");
        }
        text
    }

    pub(crate) fn chart(&self) -> String {
        let bar = |it: &Headline| (format!("{} ({})", it.what, it.baseline), it.ratio);
        chart::draw(&Vec::from_iter(self.0.iter().map(bar)))
    }
}
