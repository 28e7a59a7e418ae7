//! The only spelling of the path of an upstream's file.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, percent_encode};

use crate::limits::UPSTREAM_PATH_CHARS_MAX;
use crate::rejection::{Rejection, invalid, shown};

/// The bytes that a part of a canonical path contains only as `%XX`.
pub const ENCODED_IN_PATHS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'.').remove(b'_').remove(b'-').remove(b'+').remove(b'~');

/// Decodes a path once, removes its empty parts and `.`, and writes all bytes except letters, digits and `. _ - + ~ /` as `%XX`. The result
/// is its own canonical path. Rejects what could lead out of the upstream's directory, queries, and patterns.
pub fn canonical_path(path: &str) -> Result<String, Rejection> {
    let refuse =
        |expected: &str| invalid(format!("invalid path `{}`: expected {expected}", shown(path)));
    if path.contains(['?', '*']) {
        return refuse("no query and no `*`");
    }

    let decode = |bytes: &[u8]| Vec::from_iter(percent_decode(bytes));
    let mut parts = Vec::new();
    for part in path.split('/').map(|it| decode(it.as_bytes())) {
        // Some servers decode twice.
        if leads_out(&part) || leads_out(&decode(&part)) {
            return refuse("no `..`, backslash, control character or encoded slash");
        }
        if !matches!(&*part, b"" | b".") {
            parts.push(percent_encode(&part, ENCODED_IN_PATHS).to_string());
        }
    }

    let canonical = parts.join("/");
    if !(1..=UPSTREAM_PATH_CHARS_MAX).contains(&canonical.len()) {
        return refuse(&format!("1 to {UPSTREAM_PATH_CHARS_MAX} characters"));
    }
    Ok(canonical)
}

/// Returns the last part of a path, which is the name of its file.
pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Like [`canonical_path`], but also accepts the beginning of a path, followed by `*`.
pub(crate) fn canonical_pattern(pattern: &str) -> Result<String, Rejection> {
    let Some(prefix) = pattern.strip_suffix('*') else {
        return canonical_path(pattern);
    };
    // The letter keeps a slash or a dot at the end.
    let mut canonical = canonical_path(&format!("{prefix}x"))?;
    canonical.pop();
    Ok(canonical + "*")
}

fn leads_out(part: &[u8]) -> bool {
    let is_refused = |byte: &u8| byte.is_ascii_control() || b"/\\".contains(byte);
    part == b".." || part.iter().any(is_refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_spellings_of_a_path_are_one() {
        for (typed, canonical) in [
            ("pool/a/b_1:2+c~d.deb", "pool/a/b_1%3A2+c~d.deb"),
            ("pool/a/b_1%3a2%2bc%7ed.deb", "pool/a/b_1%3A2+c~d.deb"),
            ("/./InRelease", "InRelease"),
            ("a//%2e/b/", "a/b"),
            ("ä b#%3f%2a", "%C3%A4%20b%23%3F%2A"),
            ("100%", "100%25"),
            ("a%253ab", "a%253ab"),
            ("..;/a", "..%3B/a"),
        ] {
            assert_eq!(canonical_path(typed).unwrap(), canonical);
            assert_eq!(canonical_path(canonical).unwrap(), canonical);
        }
    }

    #[test]
    fn no_path_leads_out_of_its_upstream() {
        let refused =
            r"/ . .. a/../b %2e%2E .%2e/a %252e%252e a%2fb a%252Fb a\b a%5cb a%00 a%0a a?b a/*";
        for path in refused.split(' ') {
            assert!(canonical_path(path).is_err(), "{path}");
        }
        assert!(canonical_path(&"a".repeat(UPSTREAM_PATH_CHARS_MAX)).is_ok());
        assert!(canonical_path(&":".repeat(UPSTREAM_PATH_CHARS_MAX / 3 + 1)).is_err());
    }
}
