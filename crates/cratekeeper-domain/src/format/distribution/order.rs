//! The orders of versions in dpkg and apk, as keys that are compared number by number.

use super::Ecosystem;
use crate::limits::VERSION_CHARS_MAX;

/// The parts of an Alpine version, from the lowest to the highest that can follow an equal prefix.
const APK_PARTS: [&str; 17] = [
    "_alpha", "_beta", "_pre", "_rc", "end", "-r", "~", "count", "_cvs", "_svn", "_git", "_hg",
    "_p", "letter", ".0", ".", "number",
];

/// Returns `None` for an invalid version. A valid one has none of the characters that separate the parts of a stored range.
pub(crate) fn key(ecosystem: Ecosystem, text: &str) -> Option<Vec<i16>> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || ".+~-:_".contains(c);
    if text.len() > VERSION_CHARS_MAX || !text.chars().all(is_allowed) {
        return None;
    }
    match ecosystem {
        Ecosystem::Alpine => apk_key(text),
        _ => dpkg_key(text),
    }
}

/// Follows `deb-version(7)`: `[epoch:]upstream[-revision]`.
fn dpkg_key(text: &str) -> Option<Vec<i16>> {
    let (epoch, rest) = text.split_once(':').unwrap_or(("0", text));
    let (upstream, revision) = rest.rsplit_once('-').unwrap_or((rest, "0"));
    if epoch.parse::<u32>().is_err() || !upstream.starts_with(is_digit) || revision.is_empty() {
        return None;
    }

    // 0 ends a text and a part. Only a tilde sorts before that, and letters sort before other signs.
    let weight = |sign: u8| match sign {
        b'~' => -1,
        _ if sign.is_ascii_alphabetic() => i16::from(sign),
        _ => i16::from(sign) + 256,
    };
    let mut key = Vec::new();
    for mut part in [epoch, upstream, revision] {
        while !part.is_empty() {
            key.extend(take(&mut part, |c| !is_digit(c)).bytes().map(weight));
            key.push(0);
            key.extend(number(take(&mut part, is_digit)));
        }
        key.push(0);
    }
    Some(key)
}

/// Follows `apk-package(5)`: `number{.number}[letter]{_suffix[number]}[~hash][-rnumber]`.
fn apk_key(mut rest: &str) -> Option<Vec<i16>> {
    let (mut key, mut previous) = (Vec::new(), "");
    while !rest.is_empty() {
        let before = rest;
        let (part, value) = if rest.starts_with(is_digit) {
            let is_count = previous.starts_with('_');
            let digits = number(take(&mut rest, is_digit));
            (if is_count { "count" } else { "number" }, digits)
        } else if previous.is_empty() {
            return None;
        } else if let Some(after) = rest.strip_prefix("-r") {
            rest = after;
            ("-r", number(take(&mut rest, is_digit)))
        } else {
            rest = &rest[1..];
            match before.as_bytes()[0] {
                // With a leading zero, the digits are compared like those of a fraction.
                b'.' if rest.starts_with('0') => (".0", letters(take(&mut rest, is_digit))),
                b'.' => (".", number(take(&mut rest, is_digit))),
                b'~' => ("~", letters(take(&mut rest, |c| c.is_ascii_hexdigit()))),
                b'_' => {
                    let suffix = take(&mut rest, |c| c.is_ascii_lowercase());
                    (&before[..=suffix.len()], Vec::new())
                }
                b'a'..=b'z' if previous != "letter" => ("letter", letters(&before[..1])),
                _ => return None,
            }
        };
        key.push(apk_rank(part)?);
        key.extend(value);
        previous = part;
    }
    key.push(apk_rank("end")?);
    (!previous.is_empty()).then_some(key)
}

fn apk_rank(part: &str) -> Option<i16> {
    (0..).zip(APK_PARTS).find(|it| it.1 == part).map(|it| it.0)
}

/// Removes the leading characters that meet a condition, and returns them.
fn take<'a>(text: &mut &'a str, is_wanted: fn(char) -> bool) -> &'a str {
    let taken;
    (taken, *text) = text.split_at(text.find(|c| !is_wanted(c)).unwrap_or(text.len()));
    taken
}

fn is_digit(sign: char) -> bool {
    sign.is_ascii_digit()
}

/// The length comes first, so a number can have any size.
fn number(digits: &str) -> Vec<i16> {
    let significant = digits.trim_start_matches('0');
    let length = i16::try_from(significant.len()).unwrap_or(i16::MAX);
    [length].into_iter().chain(significant.bytes().map(i16::from)).chain([0]).collect()
}

fn letters(text: &str) -> Vec<i16> {
    text.bytes().chain([0]).map(i16::from).collect()
}
