//! The text of a search, its parts, and its address.

use cratekeeper_domain::{Format, SearchOrder, searched_name};

use crate::addresses::encode_value;
use crate::{ListedPackage, PackageList};

/// Values of the parameter `sort`. All but `least-used` are those of crates.io.
pub(super) const ORDERS: [(SearchOrder, &str, &str); 5] = [
    (SearchOrder::Relevance, "relevance", "Best match"),
    (SearchOrder::Use, "downloads", "Most used"),
    (SearchOrder::LeastUse, "least-used", "Least used"),
    (SearchOrder::Updated, "recent-updates", "Last update"),
    (SearchOrder::Name, "alphabetical", "Name"),
];
/// Filters that can be removed with a click. Those for formats have a row of their own.
const REMOVABLE: [&str; 3] = ["owner:", "keyword:", "needs:"];
/// Maximum size of a query in an address. Many links repeat it.
const QUERY_BYTES_MAX: usize = 192;
/// Packages of several formats can have the same name. Only the first ones get a card.
const EXACT_MAX: usize = 2;

/// Returns the address of a search, to which the number of a page can be added.
pub fn search_address(query: &str, order: SearchOrder) -> String {
    let sort = ORDERS.iter().find(|(other, ..)| *other == order);
    let sort = sort.filter(|_| order != SearchOrder::default());
    let sort = sort.map_or_else(String::new, |(_, value, _)| format!("&sort={value}"));
    format!("/search?q={}{sort}&page=", encode_value(query))
}

pub(crate) fn first_page(query: &str, order: SearchOrder) -> String {
    search_address(query.trim(), order) + "1"
}

/// Returns the part of a text that is searched. Someone may have pasted a whole error message.
pub fn limit_query(text: &str) -> &str {
    let mut bytes = 0;
    let end = text.char_indices().find(|(start, letter)| {
        bytes += encode_value(&text[*start..start + letter.len_utf8()]).len();
        bytes > QUERY_BYTES_MAX
    });
    end.map_or(text, |(end, _)| &text[..end])
}

/// Splits a query into the format that it asks for, as in `format:npm`, and the rest.
pub fn split_format(query: &str) -> (Option<Format>, String) {
    let (mut wanted, mut rest) = (None, Vec::new());
    for word in query.split_whitespace() {
        let lower = word.to_ascii_lowercase();
        let name = lower.strip_prefix("format:");
        let named = |format: &Format| Some(format.word()) == name;
        match Format::ALL.into_iter().find(named) {
            Some(format) => wanted = Some(format),
            None => rest.push(word),
        }
    }
    (wanted, rest.join(" "))
}

/// Splits a query into the filters that can be removed with a click, and the rest.
pub(super) fn split_filters(query: &str) -> (Vec<&str>, String) {
    let is_filter = |part: &&str| REMOVABLE.iter().any(|filter| part.starts_with(filter));
    let (filters, rest): (Vec<&str>, Vec<&str>) = query.split_whitespace().partition(is_filter);
    (filters, rest.join(" "))
}

impl PackageList {
    /// Returns the results that get a card with a command, because the query is their name.
    pub fn exact_matches(&mut self, query: &str) -> &mut [ListedPackage] {
        let count = self.count_exact(query);
        &mut self.packages[..count]
    }

    pub(super) fn count_exact(&self, query: &str) -> usize {
        let (_, words) = split_filters(&split_format(query).1);
        let first = self.packages.iter().take(EXACT_MAX);
        first.take_while(|it| it.is_called(&words)).count()
    }
}

impl ListedPackage {
    /// True if these words are its name or its ID, in any spelling.
    pub fn is_called(&self, words: &str) -> bool {
        let is_id = self.own().is_some_and(|id| id.as_str() == words);
        is_id || searched_name(&self.name) == searched_name(words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_can_name_the_format() {
        assert_eq!(split_format(" a  b "), (None, "a b".to_owned()));
        let npm = (Some(Format::Npm), "a b".to_owned());
        assert_eq!(split_format("a format:NPM b"), npm);
        assert_eq!(split_format("format:x"), (None, "format:x".to_owned()));
    }

    #[test]
    fn a_long_query_is_cut_between_letters() {
        assert_eq!(limit_query("größe"), "größe");
        assert_eq!(limit_query(&"ü".repeat(1000)), "ü".repeat(32));
    }
}
