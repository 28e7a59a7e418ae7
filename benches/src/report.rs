//! The rows of the results: both sides, the ratios of the rounds, and whether they meet the goal.

const RATIO: &str = " ×";

/// The requirement for the median.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Demand {
    AtLeast(f64),
    AtMost(f64),
    /// Report the value without a requirement.
    Nothing,
}

impl Demand {
    fn holds(self, value: f64) -> Option<bool> {
        match self {
            Demand::AtLeast(least) => Some(value >= least),
            Demand::AtMost(most) => Some(value <= most),
            Demand::Nothing => None,
        }
    }

    fn text(self, unit: &str) -> String {
        match self {
            Demand::AtLeast(least) => format!("≥ {}{unit}", number(least)),
            Demand::AtMost(most) => format!("≤ {}{unit}", number(most)),
            Demand::Nothing => "–".to_owned(),
        }
    }
}

/// One row of the table.
#[derive(Debug)]
pub(crate) struct Row {
    what: String,
    ours: String,
    baseline: String,
    /// Minimum, median and maximum.
    spread: [f64; 3],
    /// A single measurement has no spread.
    is_single: bool,
    unit: &'static str,
    demand: Demand,
}

impl Row {
    /// Creates a row from pairs of measurements, one pair per round. The two sides were measured one after the other.
    pub(crate) fn paired(
        what: impl Into<String>,
        unit: &str,
        baseline: &str,
        rounds: &[(f64, f64)],
        demand: Demand,
    ) -> Row {
        let (ours, theirs): (Vec<f64>, Vec<f64>) = rounds.iter().copied().unzip();
        let ratios = Vec::from_iter(rounds.iter().map(|(ours, theirs)| ours / theirs));
        let row = Row {
            what: what.into(),
            ours: format!("{} {unit}", number(spread(&ours)[1])),
            baseline: format!("{baseline}: {} {unit}", number(spread(&theirs)[1])),
            spread: spread(&ratios),
            is_single: rounds.len() == 1,
            unit: RATIO,
            demand,
        };
        row.tell()
    }

    /// Like [`Row::paired`], for two times that differ less than the rounds do. The row also says how exact their ratio is.
    pub(crate) fn close(what: &str, baseline: &str, rounds: &[(f64, f64)], demand: Demand) -> Row {
        let ratios = rounds.iter().map(|(ours, theirs)| ours / theirs).collect();
        let ([low, high], count) = (median_interval(ratios), rounds.len());
        let text = format!("{what} ({count} rounds, 95 % interval {low:.3} to {high:.3})");
        Row::paired(text, "s", baseline, rounds, demand)
    }

    /// Creates a row for a value without a baseline.
    pub(crate) fn alone(
        what: impl Into<String>,
        unit: &'static str,
        values: &[f64],
        demand: Demand,
    ) -> Row {
        let spread = spread(values);
        let row = Row {
            what: what.into(),
            ours: format!("{}{unit}", number(spread[1])),
            baseline: "–".to_owned(),
            spread,
            is_single: values.len() == 1,
            unit,
            demand,
        };
        row.tell()
    }

    /// Prints the row immediately, because the table is printed only at the end of its part.
    fn tell(self) -> Row {
        progress(&self.line());
        self
    }

    pub(crate) fn line(&self) -> String {
        let [least, median, most] = self.spread.map(number);
        let spread = match (self.is_single, self.unit) {
            (true, RATIO) => format!("**{median}**{RATIO}"),
            (true, _) => "–".to_owned(),
            (false, unit) => format!("{least} / **{median}** / {most}{unit}"),
        };
        let holds = match self.demand.holds(self.spread[1]) {
            Some(true) => "yes",
            Some(false) => "**no**",
            None => "–",
        };
        let Row { what, ours, baseline, .. } = self;
        format!(
            "| {what} | {ours} | {baseline} | {spread} | {} | {holds} |",
            self.demand.text(self.unit)
        )
    }
}

#[expect(clippy::print_stderr, reason = "who waits for a benchmark wants to see how far it is")]
pub(crate) fn progress(line: &str) {
    eprintln!("{line}");
}

/// Minimum, median and maximum.
fn spread(values: &[f64]) -> [f64; 3] {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let last = sorted.len().saturating_sub(1);
    let at = |place: usize| sorted.get(place).copied().unwrap_or(f64::NAN);
    [at(0), at(last / 2).midpoint(at(sorted.len() / 2)), at(last)]
}

/// Returns the 95 % confidence interval of the median. The number of values below the median is binomial, so it rarely differs from one half by
/// more than the square root of all.
fn median_interval(mut values: Vec<f64>) -> [f64; 2] {
    values.sort_by(f64::total_cmp);
    let outside = (values.len() / 2).saturating_sub(values.len().isqrt() + 1);
    let ends = [values.get(outside), values.iter().nth_back(outside)];
    ends.map(|end| end.copied().unwrap_or(f64::NAN))
}

/// Formats a number with three significant digits, and with separators between thousands.
fn number(value: f64) -> String {
    if value >= 1000.0 {
        let digits = format!("{value:.0}");
        let mut text = String::new();
        for (place, digit) in digits.chars().enumerate() {
            if place > 0 && (digits.len() - place).is_multiple_of(3) {
                text.push(',');
            }
            text.push(digit);
        }
        return text;
    }
    match value {
        100.0.. => format!("{value:.0}"),
        10.0.. => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_rounded_for_reading() {
        let texts = [1_234_567.0, 1000.4, 999.6, 12.34, 1.005].map(number);
        assert_eq!(texts, ["1,234,567", "1,000", "1000", "12.3", "1.00"]);
    }

    #[test]
    fn the_median_of_an_even_count_is_between_the_middle_values() {
        let texts = spread(&[8.0, 1.0, 3.0, 2.0]).map(number);
        assert_eq!(texts, ["1.00", "2.50", "8.00"]);
    }

    #[test]
    fn the_interval_of_a_median_has_the_ranks_of_the_sign_test() {
        let ranks = |count: u32| median_interval((1..=count).rev().map(f64::from).collect());
        assert_eq!(ranks(20).map(number), ["6.00", "15.0"]);
        assert_eq!(ranks(100).map(number), ["40.0", "61.0"]);
    }

    #[test]
    fn good_rounds_do_not_excuse_a_bad_median() {
        let rounds = Vec::from_iter((1..=20).map(|ours| (f64::from(ours), 1.0)));
        let line = |most| Row::close("pull", "nginx", &rounds, Demand::AtMost(most)).line();
        assert!(line(10.5).ends_with("| yes |"));
        assert!(line(10.4).ends_with("| **no** |"));
    }

    #[test]
    fn a_single_value_is_printed_once() {
        let row = Row::alone("memory", " MiB", &[77.2], Demand::AtMost(150.0));
        assert_eq!(row.line(), "| memory | 77.2 MiB | – | – | ≤ 150 MiB | yes |");
    }

    #[test]
    fn the_median_ratio_decides_whether_a_demand_is_met() {
        let rounds = [(2.0, 1.0), (1.0, 1.0), (4.0, 1.0)];
        let row = Row::paired("reads", "a second", "nginx", &rounds, Demand::AtLeast(1.5));
        assert_eq!(
            row.line(),
            "| reads | 2.00 a second | nginx: 1.00 a second | 1.00 / **2.00** / 4.00 × | ≥ 1.50 × | yes |"
        );
    }
}
