//! Who uses which version of a package, in short: a sentence and a bar. The page with all dependents has the rest.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use cratekeeper_domain::words::{and_more, counted};
use cratekeeper_domain::{DependencyKind, Fit, Format, PackageId};
use maud::{Html, html};

use super::{DependentRow, dependents_address, onward};

/// Classes for the old lines that have a color of their own, from the newest one.
const OLD: [&str; 3] = ["old-1", "old-2", "old-3"];
/// Number of dependents that the card names.
const NAMED_MAX: usize = 3;

/// The packages that need one not only for development.
#[derive(Debug, Clone, Default)]
pub struct Usage {
    pub total: usize,
    /// The highest release of the package.
    pub newest: Option<String>,
    /// Newest first. Empty if there are too many dependents to compare.
    pub lines: Vec<UsedLine>,
    /// Number of those that must change their requirement to get the newest version.
    pub behind: usize,
    /// Number of those whose requirement names no versions, or was not read.
    pub unknown: usize,
    /// Some of them, those that are behind first.
    pub first: Vec<PackageId>,
}

/// Versions that dependents get, such as `1.x`.
#[derive(Debug, Clone)]
pub struct UsedLine {
    pub name: String,
    pub count: usize,
    /// False if these dependents are behind.
    pub is_newest: bool,
}

impl Usage {
    /// Sums up all dependents of a package.
    pub fn of(dependents: &[DependentRow], newest: Option<&str>) -> Usage {
        let mut rows: Vec<&DependentRow> = dependents.iter().collect();
        rows.retain(|row| row.kind != DependencyKind::Dev);
        rows.sort_by_key(|row| !row.fit.is_behind());
        let mut counts = BTreeMap::new();
        for row in &rows {
            let (is_old, name) = match (&row.fit, newest) {
                (Fit::Newest(_), Some(newest)) => (false, newest.to_owned()),
                (Fit::Later(_), _) => (false, "a later version".to_owned()),
                (Fit::Older(line), Some(newest)) if is_on(newest, line) => {
                    (true, format!("older {line}"))
                }
                (Fit::Older(line), _) => (true, line.clone()),
                _ => continue,
            };
            *counts.entry((is_old, Reverse(numbers(&name)), name)).or_default() += 1;
        }
        let lines = counts.into_iter().map(|((is_old, _, name), count)| UsedLine {
            name,
            count,
            is_newest: !is_old,
        });
        Usage {
            total: rows.len(),
            newest: newest.map(str::to_owned),
            lines: lines.collect(),
            behind: rows.iter().filter(|row| row.fit.is_behind()).count(),
            unknown: rows.iter().filter(|row| row.fit == Fit::Unknown).count(),
            first: rows.iter().take(NAMED_MAX).map(|it| it.id.clone()).collect(),
        }
    }

    /// For a package with too many dependents to read the requirements of all.
    pub fn not_compared(total: usize) -> Usage {
        Usage { total, unknown: total, ..Usage::default() }
    }

    fn is_compared(&self) -> bool {
        !self.first.is_empty()
    }

    /// Returns the card for the overview of a package.
    pub(crate) fn card(&self, id: &PackageId) -> Html {
        let (listed, link) = match self.behind {
            0 => (self.total, "See who uses it"),
            behind => (behind, "See whom to ask"),
        };
        let names: Vec<&str> = self.first.iter().take(listed).map(PackageId::name).collect();
        html! {
            @if self.total > 0 {
                section.card.used-by {
                    h2 { "Used by " (counted(self.total, noun(id.format()))) }
                    @if self.is_compared() {
                        (self.bar())
                        p { (self.verdict(id.format())) }
                        small { (and_more(names.join(", "), listed.saturating_sub(names.len()))) }
                    }
                    (onward(&dependents_address(id, listed < self.total), link))
                }
            }
        }
    }

    /// Says in a few words how many dependents are behind, if any are: `4 of 5 users on 1.x`.
    pub(crate) fn lag(&self) -> Option<String> {
        let newest = self.newest.as_ref().filter(|_| self.behind > 0)?;
        let users = counted(self.total, "user");
        let who =
            if self.behind == self.total { users } else { format!("{} of {users}", self.behind) };
        let mut old = self.lines.iter().filter(|line| !line.is_newest);
        Some(match old.find(|line| line.count == self.behind) {
            Some(only) => format!("{who} on {}", only.name),
            None => format!("{who} not on {newest}"),
        })
    }

    /// Says how many dependents get the newest version.
    pub(super) fn verdict(&self, format: Format) -> String {
        let all = counted(self.total, noun(format));
        if !self.is_compared() {
            return format!("With {all}, there are too many to sum up their versions.");
        }
        let Some(newest) = &self.newest else {
            return "All versions are yanked or removed, so new builds get none.".to_owned();
        };
        let count = match (self.behind, self.total - self.unknown) {
            (0, 0) => return "The registry cannot tell which versions are in use.".to_owned(),
            (0, known) => known,
            (behind, _) => behind,
        };
        let who = match (count == self.total, count) {
            (true, 1) => format!("The only {} that needs it", noun(format)),
            (true, _) if self.behind > 0 => format!("The {all} that need it"),
            (true, _) => format!("All {all}"),
            (false, _) => format!("{count} of {all}"),
        };
        // One version says nothing about others that would work.
        let names_one = format.facts().requires_one_version;
        let has_later = self.lines.iter().filter(|it| it.is_newest).any(|it| it.name != *newest);
        let (verb, end) = match (self.behind > 0, names_one, count == 1) {
            (true, false, _) => ("cannot use", " yet"),
            (true, true, true) => ("does not use", " yet"),
            (true, true, false) => ("do not use", " yet"),
            (false, _, true) if has_later => ("uses", " or a later one"),
            (false, _, false) if has_later => ("use", " or a later one"),
            (false, false, _) => ("can use", ""),
            (false, true, true) => ("uses", ""),
            (false, true, false) => ("use", ""),
        };
        format!("{who} {verb} version {newest}{end}.")
    }

    /// Draws how many dependents get which versions. The list below the bar says the same in words.
    pub(super) fn bar(&self) -> Html {
        let parts = self.parts();
        let mut before = 0;
        let percent = |count: usize| format!("{:.1}%", 100.0 * count as f64 / self.total as f64);
        let places = parts.iter().map(|(class, count, _)| {
            before += count;
            (class, percent(before - count), percent(*count))
        });
        html! {
            @if self.is_compared() {
                svg.shares aria-hidden="true" {
                    @for (class, x, width) in places { rect class=(class) x=(x) width=(width) height="100%" {} }
                }
                ul.legend { @for (class, count, text) in &parts { li class=(class) { strong { (count) } " " (text) } } }
            }
        }
    }

    /// Returns the class, the number of dependents and the text of each part of the bar.
    fn parts(&self) -> Vec<(&'static str, usize, String)> {
        let on = |class, line: &UsedLine| (class, line.count, format!("on {}", line.name));
        let (new, old): (Vec<_>, Vec<_>) = self.lines.iter().partition(|line| line.is_newest);
        let sum = |lines: &[&UsedLine]| lines.iter().map(|line| line.count).sum::<usize>();
        let (named, others) = old.split_at(old.len().min(OLD.len()));
        let mut parts: Vec<_> = new.iter().map(|line| on("newest", line)).collect();
        parts.extend(OLD.into_iter().zip(named).map(|(class, line)| on(class, line)));
        parts.extend([
            ("old-4", sum(others), "on even older versions".to_owned()),
            ("stuck", self.behind - sum(&old), "without a usable version".to_owned()),
            ("rest", self.unknown, "unknown".to_owned()),
        ]);
        parts.retain(|(_, count, _)| *count > 0);
        parts
    }
}

fn noun(format: Format) -> &'static str {
    match format {
        Format::Crate => "crate",
        _ => "package",
    }
}

/// Returns whether a version belongs to a line such as `1.x`.
fn is_on(version: &str, line: &str) -> bool {
    let beginning = line.strip_suffix('x');
    beginning.is_some_and(|beginning| version.starts_with(beginning))
}

/// Returns `[0, 4]` for `0.4.x`.
fn numbers(name: &str) -> Vec<u64> {
    let parts = name.split(|c: char| !c.is_ascii_digit());
    parts.filter_map(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::html_size::HtmlSize;

    /// Each word is the line of a dependent that is behind, or `new`, `later`, `none` or `?`.
    fn usage(fits: &str) -> Usage {
        let rows = fits.split_whitespace().map(|word| {
            let fit = match word {
                "new" => Fit::Newest("2.x".to_owned()),
                "later" => Fit::Later("3.x".to_owned()),
                "none" => Fit::Nothing,
                "?" => Fit::Unknown,
                line => Fit::Older(line.to_owned()),
            };
            DependentRow::example("forge", fit)
        });
        Usage::of(&rows.collect::<Vec<_>>(), Some("2.1.0"))
    }

    #[test]
    #[rustfmt::skip]
    fn the_verdict_claims_only_what_is_known() {
        for (fits, format, expected) in [
            ("1.x 1.x new", Format::Crate, "2 of 3 crates cannot use version 2.1.0 yet."),
            ("1.x none", Format::Npm, "The 2 packages that need it cannot use version 2.1.0 yet."),
            ("new new", Format::Pypi, "All 2 packages can use version 2.1.0."),
            ("new ?", Format::Gem, "1 of 2 packages can use version 2.1.0."),
            ("new later", Format::Npm, "All 2 packages use version 2.1.0 or a later one."),
            ("2.x new", Format::Go, "1 of 2 packages does not use version 2.1.0 yet."),
            ("new", Format::Maven, "The only package that needs it uses version 2.1.0."),
            ("? ?", Format::Maven, "The registry cannot tell which versions are in use."),
        ] {
            assert_eq!(usage(fits).verdict(format), expected);
        }
    }

    #[test]
    fn the_lag_names_a_line_only_if_all_are_on_it() {
        for (fits, expected) in [
            ("1.x 1.x new", Some("2 of 3 users on 1.x")),
            ("1.x 0.4.x new", Some("2 of 3 users not on 2.1.0")),
            ("2.x", Some("1 user on older 2.x")),
            ("new ?", None),
        ] {
            assert_eq!(usage(fits).lag().as_deref(), expected);
        }
    }

    #[test]
    fn the_bar_goes_from_new_to_old() {
        let parts = usage("0.9.x ? 0.10.x new none 2.x 0.1.x 0.2.x new").parts();
        let texts = parts.iter().map(|(_, count, text)| format!("{count} {text}"));
        assert_eq!(
            texts.collect::<Vec<_>>().join(", "),
            "2 on 2.1.0, 1 on older 2.x, 1 on 0.10.x, 1 on 0.9.x, 2 on even older versions, 1 without a usable version, 1 unknown"
        );
    }

    #[test]
    fn the_card_leads_to_those_that_are_behind() {
        let id = PackageId::parse("anvils").expect("an ID");
        let text = usage("1.x new new new").card(&id).into_string();
        for part in [
            "<h2>Used by 4 crates</h2>",
            r#"<rect class="old-1" x="75.0%" width="25.0%""#,
            "<small>forge</small>",
            r#"href="/crates/anvils/reverse_dependencies?show=behind">See whom to ask"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        let many = Usage::not_compared(120).card(&id).into_string();
        assert!(many.contains("Used by 120 crates") && !many.contains("svg"));
        assert!(usage("").card(&id).is_empty());
    }
}
