//! The metadata of a package: `METADATA` in wheels, and `PKG-INFO` in source archives. All versions of this format have the same header fields.

use cratekeeper_domain::limits::DESCRIPTION_CHARS_MAX;
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, NeededPackage, PackageId, PythonVersion, Rejection, decode_text};

use super::needs::requirement;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Metadata {
    pub(super) package: PackageId,
    pub(super) version: PythonVersion,
    /// One line; empty if there is none.
    pub(super) summary: String,
    /// Such as `>=3.9`; empty if every Python can use it.
    pub(super) requires_python: String,
    pub(super) requirements: Vec<NeededPackage>,
}

impl Metadata {
    /// `path` is that of the file with this text.
    pub(super) fn parse(path: &str, bytes: &[u8]) -> Result<Metadata, Rejection> {
        let text = decode_text(bytes)
            .map_err(|error| Rejection::invalid(format!("cannot read `{path}`: {error}")))?;
        let field = |name: &str| -> Result<String, Rejection> {
            match header(&text, name) {
                Some(value) => Ok(value),
                None => invalid(format!(
                    "`{path}` has no field `{name}`; build the package with `uv build` or `python -m build`"
                )),
            }
        };
        Ok(Metadata {
            package: PackageId::new(Format::Pypi, &field("Name")?)?,
            version: PythonVersion::parse(&field("Version")?)?,
            summary: optional(&text, "Summary"),
            requires_python: optional(&text, "Requires-Python"),
            requirements: headers(&text, "Requires-Dist").map(requirement).collect(),
        })
    }
}

/// Returns the beginning of a field, or nothing.
pub(super) fn optional(text: &str, name: &str) -> String {
    let value = header(text, name).unwrap_or_default();
    // Old versions of setuptools write this for an empty field.
    let is_known = value != "UNKNOWN";
    value.chars().filter(|_| is_known).take(DESCRIPTION_CHARS_MAX).collect()
}

/// Returns the values of all header fields with this name.
pub(super) fn headers<'a>(text: &'a str, name: &str) -> impl Iterator<Item = &'a str> + Clone {
    let lines = text.lines().take_while(|line| !line.is_empty());
    lines.filter_map(move |line| {
        let (field, value) = line.split_once(':')?;
        field.eq_ignore_ascii_case(name).then_some(value.trim())
    })
}

/// Returns the value of a header field on one line. The first field with this name counts, as for Python.
pub(super) fn header(text: &str, name: &str) -> Option<String> {
    // The description of the package can follow after an empty line.
    let mut lines = text.lines().take_while(|line| !line.is_empty());
    let first = lines.find_map(|line| {
        let (key, value) = line.split_once(':')?;
        key.trim_end().eq_ignore_ascii_case(name).then_some(value)
    })?;
    let more = lines.take_while(|line| line.starts_with([' ', '\t']));
    let words = [first].into_iter().chain(more);
    let words: Vec<&str> = words.flat_map(str::split_whitespace).collect();
    (!words.is_empty()).then(|| words.join(" "))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn read(text: &[u8]) -> String {
        match Metadata::parse("PKG-INFO", text) {
            Ok(Metadata { package, version, summary, requires_python, .. }) => {
                format!("{package} {version} [{summary}] [{requires_python}]")
            }
            Err(refused) => refused.to_string(),
        }
    }

    #[test]
    fn metadata_of_all_versions_and_encodings_is_read() {
        for (text, read_as) in [
            // Version 2.4, with a description that looks like a field.
            (
                &b"Metadata-Version: 2.4\nName: Acme.Kit\nVersion: 1.0.0-rc.1\nSummary: Tools\nLicense-File: LICENSE\nRequires-Python: >=3.9\n\nSummary: no\n"[..],
                "pypi:acme-kit 1.0.0rc1 [Tools] [>=3.9]",
            ),
            // distutils, on Windows.
            (
                b"Metadata-Version: 1.0\r\nName: kit\r\nVersion: 1.0\r\nSummary: UNKNOWN\r\nDescription: UNKNOWN\r\n",
                "pypi:kit 1.0 [] []",
            ),
            (
                b"name: kit\nVERSION : 1.0\nSummary: a\n  long\n\tline\nAuthor: x",
                "pypi:kit 1.0 [a long line] []",
            ),
            (
                "\u{feff}Name: kit\nVersion: 1.0\nSummary: München".as_bytes(),
                "pypi:kit 1.0 [München] []",
            ),
            (
                b"\xff\xfeN\0a\0m\0e\0:\0k\0\n\0V\0e\0r\0s\0i\0o\0n\0:\x001\0",
                "pypi:k 1 [] []",
            ),
        ] {
            assert_eq!(read(text), read_as);
        }
    }

    #[test]
    fn missing_and_invalid_fields_are_named() {
        assert_snapshot!(read(b"Name: kit\n\nVersion: 1.0"), @"`PKG-INFO` has no field `Version`; build the package with `uv build` or `python -m build`");
        assert_snapshot!(read(b"Name:\nVersion: 1.0"), @"`PKG-INFO` has no field `Name`; build the package with `uv build` or `python -m build`");
        assert_snapshot!(read(b"Name: kit\nVersion: one"), @"invalid version `one`: expected one such as `1.0`, `2.0rc1` or `1.0.post1`, as PEP 440 says");
        assert_snapshot!(read(b"Name: a kit\nVersion: 1.0"), @"invalid name `a kit` of a Python package: expected a name such as `acme-kit`");
        assert_snapshot!(read(b"PK\x03\x04\0\0\0"), @"cannot read `PKG-INFO`: it is not text. Save it as UTF-8");
        assert_snapshot!(read(b"Name: kit\nVersion: 1.0\nSummary: M\xfcnchen"), @"cannot read `PKG-INFO`: line 3 is not valid UTF-8. Save the file as UTF-8");
    }
}
