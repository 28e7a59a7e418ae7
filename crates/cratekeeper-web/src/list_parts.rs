//! Shows long lists in parts. Each part has a number, which is in the address.

use std::ops::Range;

use cratekeeper_http::limits::PAGE_ROWS_MAX;
use cratekeeper_http::request::query::parameter;
use cratekeeper_pages::Neighbors;
use http::Uri;

const PAGE_BYTES_MAX: usize = 30_000;
/// Maximum size of the rows of a table. The whole page should stay below 30 KB.
const ROWS_BYTES_MAX: usize = 19_000;
/// About how many links above and below a table repeat the address of its page.
const OTHER_LINKS: usize = 24;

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

/// Returns the part that the parameter `page` selects, of rows whose size varies. The addresses of the neighbors keep the other parameters.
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
        matches!(key, Some("tab" | "version" | "show" | "before" | "filter"))
    };
    let kept = uri.query().unwrap_or_default().split('&').filter(is_kept);
    let query: Vec<&str> = kept.chain(["page="]).collect();
    let address = format!("{}?{}", uri.path(), query.join("&"));
    let neighbors = Neighbors::numbered(&address, number, starts.len());
    (all.split_off(starts[number - 1]), neighbors)
}

/// Returns the page with up to `rows` rows of a list: fewer if it would be too large, but at least one.
pub(super) fn page_that_fits(mut rows: usize, mut render: impl FnMut(usize) -> String) -> String {
    loop {
        let page = render(rows);
        if page.len() <= PAGE_BYTES_MAX || rows <= 1 {
            return page;
        }
        rows = rows * 2 / 3;
    }
}

/// Returns how many rows precede the part that `uri` selects.
pub(super) fn skipped_rows(uri: &Uri) -> usize {
    parameter(uri.query(), "skip").and_then(|it| it.parse().ok()).unwrap_or(0)
}

/// Links the rows in `shown` to the first part and to the next one. `address` ends with `?` or `&`.
pub(super) fn first_and_next(address: &str, shown: Range<usize>, total: usize) -> Neighbors {
    Neighbors {
        before: (shown.start > 0).then(|| format!("{address}skip=0")),
        after: (shown.end < total).then(|| format!("{address}skip={}", shown.end)),
        position: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_that_do_not_fit_begin_the_next_part() {
        let skipped = |address| skipped_rows(&Uri::from_static(address));
        assert_eq!(["/a", "/a?skip=x", "/a?skip=7"].map(skipped), [0, 0, 7]);
        let bytes = |row| page_that_fits(9, |rows| "x".repeat(rows * row)).len();
        assert_eq!([10, 5_000, 40_000].map(bytes), [90, 30_000, 40_000]);
        let next = |shown| first_and_next("/a?", shown, 9).after;
        assert_eq!([next(0..6), next(6..9)], [Some("/a?skip=6".to_owned()), None]);
    }

    #[test]
    fn large_rows_make_parts_shorter() {
        let part = |address: &'static str| {
            let rows = vec![9_000, 9_001, 30_000, 1, 2];
            let (rows, neighbors) = part_that_fits(rows, &Uri::from_static(address), |it| *it);
            (rows, neighbors.after)
        };
        let next = "/a?tab=b&show=behind&page=3".to_owned();
        assert_eq!(part("/a").0, [9_000, 9_001]);
        assert_eq!(part("/a?tab=b&page=2&show=behind&c=d"), (vec![30_000], Some(next)));
        assert_eq!(part("/a?page=99"), (vec![1, 2], None));
    }

    #[test]
    fn the_parts_of_a_list_are_linked() {
        let part = |number: &str, rows: usize| {
            let (rows, neighbors) =
                part_at((0..rows).collect(), "/crates/a/versions?page=", number, 50);
            let ends = rows.first().copied().zip(rows.last().copied());
            (ends, neighbors.before, neighbors.after)
        };
        let link = |page| Some(format!("/crates/a/versions?page={page}"));
        assert_eq!(part("", 0), (None, None, None));
        assert_eq!(part("", 50), (Some((0, 49)), None, None));
        assert_eq!(part("2", 150), (Some((50, 99)), link(1), link(3)));
        assert_eq!(part("99", 51), (Some((50, 50)), link(1), None));
        assert_eq!(part("x", 51), (Some((0, 49)), None, link(2)));
    }
}
