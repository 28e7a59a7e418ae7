//! What the metadata of a package says about it to people.

use cratekeeper_domain::decode_unless_binary;

use super::metadata::{header, headers};
use crate::about::{About, license, website};

/// Begins a classifier that names a license. Old packages have no other field with a short name.
const LICENSE_CLASSIFIER: &str = "License :: OSI Approved :: ";

/// Returns what is known from a file `METADATA` or `PKG-INFO`.
pub(super) fn about(metadata: &[u8]) -> About {
    let text = decode_unless_binary(metadata).unwrap_or_default();
    let all = |name: &'static str| headers(&text, name);
    // Each has a label, as in `Source Code, https://git.example.com/acme/kit`.
    let labeled = |labels: &[&str]| {
        let mut links = all("Project-URL").filter_map(|link| link.split_once(','));
        let link = links.find(|(label, _)| labels.contains(&&*simplified(label)));
        link.and_then(|(_, address)| website(address))
    };
    let one = |name| header(&text, name);
    let classified = || all("Classifier").find_map(|it| it.strip_prefix(LICENSE_CLASSIFIER));
    About {
        license: one("License-Expression")
            .or_else(|| one("License"))
            .and_then(|it| license(&it))
            .or_else(|| license(classified()?)),
        homepage: labeled(&["homepage"]).or_else(|| website(&one("Home-page")?)),
        repository: labeled(&["repository", "source", "sourcecode", "github", "gitlab"]),
        documentation: labeled(&["documentation", "docs"]),
    }
}

/// Returns a label as installers compare it: only its letters and digits, in lower case.
fn simplified(label: &str) -> String {
    let letters = label.chars().filter(|letter| letter.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_and_new_fields_are_found() {
        let new = "Name: kit\nLicense-Expression: MIT\nProject-URL: Homepage, https://kit.example.com\n\
                   Project-URL: Source Code, https://git.example.com/acme/kit\nProject-URL: Docs, https://docs.example.com\n";
        let found = about(new.as_bytes());
        assert_eq!(found.license.as_deref(), Some("MIT"));
        let repository = found.repository.as_deref();
        assert_eq!(repository, Some("https://git.example.com/acme/kit"));
        let documentation = found.documentation.as_deref();
        assert_eq!(documentation, Some("https://docs.example.com"));
        let old = "Name: kit\r\nHome-page: https://kit.example.com\r\nLicense: UNKNOWN\r\n\
                   Classifier: Topic :: Games\r\nClassifier: License :: OSI Approved :: MIT License\r\n\r\nLicense: no\r\n";
        let old = about(old.as_bytes());
        assert_eq!(old.license.as_deref(), Some("MIT License"));
        assert_eq!(old.homepage, found.homepage);
        let nothing = "Name: kit\nHome-page: UNKNOWN\n\nHome-page: https://kit.example.com\n";
        assert_eq!(about(nothing.as_bytes()), About::default());
    }
}
