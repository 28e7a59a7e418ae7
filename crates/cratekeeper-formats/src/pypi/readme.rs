//! The readme of a package, which its metadata contains as the description.

use cratekeeper_domain::decode_unless_binary;

use super::metadata::header;

/// Begins each further line of a description in the header. Old versions of setuptools wrote only spaces.
const MARGINS: [&str; 2] = ["       |", "        "];

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Readme {
    pub text: String,
    /// Name of a file with this kind of text.
    pub file_name: &'static str,
}

impl Readme {
    /// Returns the readme in a file `METADATA` or `PKG-INFO`, if there is one.
    pub(super) fn parse(metadata: &[u8]) -> Option<Readme> {
        let all = decode_unless_binary(metadata)?;
        let mut lines = all.split_inclusive('\n');
        let header_bytes = |bytes, line: &str| bytes + line.len();
        // A line of spaces belongs to a description in the header.
        let fields = lines.by_ref().take_while(|line| *line != "\n");
        let fields = &all[..fields.fold(0, header_bytes)];
        // New versions write the description after the header.
        let mut text = lines.collect::<String>();
        if text.trim().is_empty() {
            text = in_header(fields);
        }
        if matches!(text.trim(), "" | "UNKNOWN") {
            return None;
        }
        let content_type = header(fields, "Description-Content-Type").unwrap_or_default();
        let kind = content_type.split(';').next().unwrap_or_default().trim();
        let file_name = match kind.to_ascii_lowercase().as_str() {
            "text/markdown" => "README.md",
            "text/x-rst" => "README.rst",
            // Old packages do not say what they contain.
            _ => "README",
        };
        Some(Readme { text, file_name })
    }
}

/// Returns the description with its lines.
fn in_header(fields: &str) -> String {
    let mut lines = fields.lines();
    let first = lines.find_map(|line| line.strip_prefix("Description:"));
    let more = lines.take_while(|line| line.starts_with([' ', '\t']));
    let more = more.map(|line| {
        let inner = MARGINS.iter().find_map(|margin| line.strip_prefix(margin));
        inner.unwrap_or_else(|| line.trim_start())
    });
    let lines = first.map(str::trim_start).into_iter().chain(more);
    lines.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(metadata: &str) -> Option<(String, &'static str)> {
        let readme = Readme::parse(metadata.as_bytes())?;
        Some((readme.text, readme.file_name))
    }

    #[test]
    fn readmes_are_found_where_old_and_new_tools_write_them() {
        let markdown = "Name: kit\nDescription-Content-Type: text/markdown; charset=UTF-8\n\n# Kit\n\nDescription: no\n";
        let text = "# Kit\n\nDescription: no\n".to_owned();
        assert_eq!(read(markdown), Some((text.clone(), "README.md")));
        let rst = markdown.replace("markdown; charset=UTF-8", "x-rst");
        assert_eq!(read(&rst), Some((text.clone(), "README.rst")));
        let windows = markdown.replace('\n', "\r\n");
        assert_eq!(read(&windows), Some((text, "README.md")));
        for old in [
            "Name: kit\nDescription: Kit\n        ===\n        \n          code\nPlatform: any\n",
            "Name: kit\nDescription: Kit\n       |===\n       |\n       |  code\n",
        ] {
            assert_eq!(read(old), Some(("Kit\n===\n\n  code".to_owned(), "README")));
        }
    }

    #[test]
    fn many_packages_have_no_readme() {
        for metadata in [
            "Name: kit\n",
            "Name: kit\n\n\n",
            "Name: kit\nDescription: UNKNOWN\n",
            "Name: kit\n\nUNKNOWN\n\n",
        ] {
            assert_eq!(read(metadata), None, "{metadata}");
        }
    }
}
