//! Headers whose values are only known at run time.

use http::header::IntoHeaderName;
use http::{HeaderMap, HeaderValue};

/// Sets a header, unless HTTP does not allow the value.
pub fn set_header(headers: &mut HeaderMap, name: impl IntoHeaderName, value: &str) {
    // Warnings contain rule names, and `from_str` accepts only ASCII.
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        headers.insert(name, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_can_contain_non_ascii_text_but_no_line_break() {
        let mut headers = HeaderMap::new();
        set_header(&mut headers, "warning", "Prüfung");
        set_header(&mut headers, "warning", "a\r\nb");
        assert_eq!(headers["warning"], "Prüfung");
    }
}
