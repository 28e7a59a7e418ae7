//! Parses query strings: leniently for cargo, strictly for administrators.

use cratekeeper_domain::Rejection;
use url::form_urlencoded;
use utoipa::IntoParams;

use crate::limits::{LIST_ITEMS_DEFAULT, LIST_ITEMS_MAX};

#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used")]
pub(crate) struct ListQuery {
    /// Maximum number of items, up to 1000. Default: 100.
    #[param(minimum = 1)]
    limit: Option<u64>,
}

/// Returns the last value of `key`, decoded.
pub fn parameter(query: Option<&str>, key: &str) -> Option<String> {
    parameters(query, key).last()
}

/// Returns whether the last value of `key` is `true`.
pub fn flag(query: Option<&str>, key: &str) -> bool {
    parameter(query, key).is_some_and(|it| it == "true")
}

/// Returns all values of `key`, decoded.
pub fn parameters(query: Option<&str>, key: &str) -> impl Iterator<Item = String> {
    form_urlencoded::parse(query.unwrap_or_default().as_bytes())
        .filter(move |(name, _)| name == key)
        .map(|(_, value)| value.into_owned())
}

/// Returns the maximum number of list items from `limit`, between 1 and `LIST_ITEMS_MAX`.
pub(crate) fn limit(query: Option<&str>) -> Result<usize, Rejection> {
    match number(query, "limit")? {
        None => Ok(LIST_ITEMS_DEFAULT),
        Some(limit) => {
            Ok(usize::try_from(limit).unwrap_or(LIST_ITEMS_MAX).clamp(1, LIST_ITEMS_MAX))
        }
    }
}

/// Returns the number for `key`, if it is set.
pub fn number(query: Option<&str>, key: &str) -> Result<Option<u64>, Rejection> {
    parameter(query, key)
        .map(|text| {
            text.parse().map_err(|_| {
                Rejection::invalid(format!(
                    "invalid `{key}` parameter `{text}`: expected a whole number"
                ))
            })
        })
        .transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_decoded_and_the_last_one_counts() {
        let query = Some("q=a&q=be%20ta%2Bx&per_page=");
        assert_eq!(parameter(query, "q").as_deref(), Some("be ta+x"));
        assert_eq!(parameter(query, "per_page").as_deref(), Some(""));
        assert_eq!(parameter(query, "page"), None);
        assert_eq!(parameter(None, "q"), None);
    }

    #[test]
    fn only_true_sets_a_flag() {
        assert!(flag(Some("all=true"), "all"));
        assert!(!flag(Some("all=1"), "all"));
        assert!(!flag(None, "all"));
    }

    #[test]
    fn list_limits_are_bounded_and_must_be_numbers() {
        assert_eq!(limit(None), Ok(LIST_ITEMS_DEFAULT));
        assert_eq!(limit(Some("limit=0")), Ok(1));
        assert_eq!(limit(Some("limit=99999999")), Ok(LIST_ITEMS_MAX));
        assert!(limit(Some("limit=all")).is_err());
    }
}
