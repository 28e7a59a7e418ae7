//! Numbers and lists as people read them, in messages, on pages and in the CLI.

use std::fmt::Display;

/// Returns `1 day` or `1,204 days`.
pub fn counted(count: impl TryInto<u64>, noun: &str) -> String {
    plural(count, noun, &format!("{noun}s"))
}

/// Like [`counted`], for words whose plural is irregular: `1 entry is` or `2 entries are`.
pub fn plural(count: impl TryInto<u64>, one: &str, several: &str) -> String {
    let count = count.try_into().unwrap_or(0);
    format!("{} {}", grouped(count), if count == 1 { one } else { several })
}

/// Formats a count like `1,204`.
pub fn grouped(count: impl TryInto<u64>) -> String {
    let mut text = count.try_into().unwrap_or(0).to_string();
    for place in (1..text.len()).rev().skip(2).step_by(3) {
        text.insert(place, ',');
    }
    text
}

/// Returns `a, b and 3 more`, or only `named` if there are no others.
pub fn and_more(named: impl Display, others: usize) -> String {
    match others {
        0 => named.to_string(),
        _ => format!("{named} and {others} more"),
    }
}

/// Names the first items, and counts the others: `a, b and 3 more`.
pub fn some_of(items: impl IntoIterator<Item: Display>, named_max: usize) -> String {
    let mut items = items.into_iter().fuse();
    let named: Vec<String> = items.by_ref().take(named_max).map(|it| it.to_string()).collect();
    and_more(named.join(", "), items.count())
}

/// Returns `a, b, c`.
pub fn listed(items: impl IntoIterator<Item: Display>) -> String {
    some_of(items, usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_numbers_have_commas() {
        let numbers = [0, 999, 1204, 12_040, 123_456, 1_234_567].map(grouped);
        assert_eq!(numbers, ["0", "999", "1,204", "12,040", "123,456", "1,234,567"]);
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!([0, 1, 1204].map(|it| counted(it, "day")), ["0 days", "1 day", "1,204 days"]);
    }

    #[test]
    fn a_long_list_ends_with_the_number_of_the_others() {
        assert_eq!(some_of(1..=5, 2), "1, 2 and 3 more");
        assert_eq!(some_of(1..=2, 2), "1, 2");
        assert_eq!(listed(1..=3), "1, 2, 3");
    }
}
