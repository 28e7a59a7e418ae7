//! Shows long lists in parts. Each part has a number, which is in the address.

use cratekeeper_pages::Neighbors;
use http::Uri;

use crate::http::limits::PAGE_ROWS_MAX;
use crate::http::request::query::parameter;

/// Maximum size of the rows of a table. The whole page should stay below 30 KB.
const ROWS_BYTES_MAX: usize = 19_000;
/// About how many links above and below a table repeat the address of its page.
const OTHER_LINKS: usize = 24;

/// Returns the part of a list that the parameter `page` selects, and the addresses of its neighbors.
pub(super) fn part_of<T>(all: Vec<T>, uri: &Uri) -> (Vec<T>, Neighbors) {
    let address = format!("{}?page=", uri.path());
    let number = parameter(uri.query(), "page").unwrap_or_default();
    part_at(all, &address, &number, PAGE_ROWS_MAX)
}

/// Returns a part with at most `rows_max` rows. `address` is that of every part without its number.
pub(super) fn part_at<T>(
    mut all: Vec<T>,
    address: &str,
    number: &str,
    rows_max: usize,
) -> (Vec<T>, Neighbors) {
    let last = all.len().div_ceil(rows_max).max(1);
    let number = number.parse::<usize>().unwrap_or(1).clamp(1, last);
    let mut part = all.split_off((number - 1) * rows_max);
    part.truncate(rows_max);
    (part, Neighbors::numbered(address, number, last))
}

/// Like [`part_of`], for rows whose size varies. The addresses of the neighbors keep the other parameters.
pub(super) fn part_that_fits<T>(
    mut all: Vec<T>,
    uri: &Uri,
    bytes_of: impl Fn(&T) -> usize,
) -> (Vec<T>, Neighbors) {
    let space = ROWS_BYTES_MAX - (OTHER_LINKS * uri.path().len()).min(ROWS_BYTES_MAX / 2);
    let (mut starts, mut bytes) = (vec![0], 0);
    for (place, row) in all.iter().enumerate() {
        let more = bytes_of(row).max(space / PAGE_ROWS_MAX);
        if bytes > 0 && bytes + more > space {
            starts.push(place);
            bytes = 0;
        }
        bytes += more;
    }
    let asked = parameter(uri.query(), "page").and_then(|it| it.parse().ok());
    let number = asked.unwrap_or(1_usize).clamp(1, starts.len());
    all.truncate(starts.get(number).copied().unwrap_or(usize::MAX));
    let is_kept = |pair: &&str| {
        let key = pair.split('=').next();
        matches!(key, Some("tab" | "version" | "show" | "before"))
    };
    let kept = uri.query().unwrap_or_default().split('&').filter(is_kept);
    let query: Vec<&str> = kept.chain(["page="]).collect();
    let address = format!("{}?{}", uri.path(), query.join("&"));
    let neighbors = Neighbors::numbered(&address, number, starts.len());
    (all.split_off(starts[number - 1]), neighbors)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_rows_make_parts_shorter() {
        let part = |address: &'static str| {
            let rows = vec![9_000, 9_001, 30_000, 1, 2];
            let (rows, neighbors) = part_that_fits(rows, &Uri::from_static(address), |it| *it);
            (rows, neighbors.after)
        };
        let next = "/a?tab=b&show=behind&page=3".to_owned();
        assert_eq!(part("/a").0, [9_000, 9_001]);
        assert_eq!(
            part("/a?tab=b&page=2&show=behind&c=d"),
            (vec![30_000], Some(next))
        );
        assert_eq!(part("/a?page=99"), (vec![1, 2], None));
    }

    #[test]
    fn the_parts_of_a_list_are_linked() {
        let part = |address: &'static str, rows: usize| {
            let (rows, neighbors) = part_of((0..rows).collect(), &Uri::from_static(address));
            let ends = rows.first().copied().zip(rows.last().copied());
            (ends, neighbors.before, neighbors.after)
        };
        let link = |page| Some(format!("/crates/a/versions?page={page}"));
        assert_eq!(part("/crates/a/versions", 0), (None, None, None));
        assert_eq!(part("/crates/a/versions", 50), (Some((0, 49)), None, None));
        assert_eq!(
            part("/crates/a/versions?page=2", 150),
            (Some((50, 99)), link(1), link(3))
        );
        assert_eq!(
            part("/crates/a/versions?page=99", 51),
            (Some((50, 50)), link(1), None)
        );
        assert_eq!(
            part("/crates/a/versions?page=x", 51),
            (Some((0, 49)), None, link(2))
        );
    }
}
