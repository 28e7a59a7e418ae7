//! Links and images of a readme. Relative ones lead to the files of the same version, or else to its repository.

use std::borrow::Cow;

use ammonia::Url;

use crate::VersionUrl;
use crate::addresses::encode;
use crate::readme::is_markdown;
use crate::repository_files::Location;

/// Every ID of a readme starts with this, so that it cannot be one of the page's own.
pub(super) const ID_PREFIX: &str = "readme-";
/// Host of the package while its links are resolved. No real host can have this name.
const PACKAGE: &str = "package.invalid";

pub(super) struct Links {
    /// `None` if the files of the package have no pages.
    version: Option<VersionUrl>,
    /// URL of the readme, as if the package were a website.
    readme: Option<Url>,
}

impl Links {
    pub(super) fn new(version: Option<&VersionUrl>, path: &str) -> Links {
        Links {
            version: version.cloned(),
            readme: Url::parse(&format!("https://{PACKAGE}/{}", encode(path))).ok(),
        }
    }

    /// Returns the new value of an attribute, or `None` to remove the attribute.
    pub(super) fn rewrite<'a>(
        &self,
        element: &str,
        attribute: &str,
        value: &'a str,
    ) -> Option<Cow<'a, str>> {
        match (element, attribute) {
            (_, "href") => self.link(value).map(Cow::Owned),
            (_, "src") => self.image(value).map(Cow::Owned),
            ("a", "name") => Some(with_prefix(value).into()),
            _ => Some(value.into()),
        }
    }

    /// Files open in the source code view. Headings of the readme are on this page.
    fn link(&self, target: &str) -> Option<String> {
        let readme = self.readme.as_ref()?;
        let url = readme.join(target).ok()?;
        if url.host_str() != Some(PACKAGE) {
            return Some(url.into());
        }

        let file = match self.locate(target).or_else(|| self.packed_copy(&url))? {
            Location::Package(file) => file,
            Location::Website(address) => return Some(address),
        };
        let fragment = url.fragment().unwrap_or_default();
        Some(match (file == path(readme), fragment) {
            (true, "") => "#".to_owned(),
            (true, id) => format!("#{}", with_prefix(id)),
            (false, "") => self.version.as_ref()?.join("code", &file),
            (false, id) => {
                // Pages show Markdown with the headings of its author, and other files with numbers of lines.
                let id = if is_markdown(url.path()) { with_prefix(id) } else { id.to_owned() };
                let page = self.version.as_ref()?.join("code", &file);
                format!("{page}#{id}")
            }
        })
    }

    /// Images of the package get a path, and others a URL with a scheme.
    fn image(&self, source: &str) -> Option<String> {
        let url = self.readme.as_ref()?.join(source).ok()?;
        if url.host_str() != Some(PACKAGE) {
            return Some(url.into());
        }

        let location = match self.locate(source) {
            Some(packed @ Location::Package(_)) => packed,
            // Pages can show only images of the package, so a copy there is better than the original.
            original => self.packed_copy(&url).or(original)?,
        };
        Some(match location {
            Location::Package(file) => self.version.as_ref()?.join("files", &file),
            Location::Website(address) => address,
        })
    }

    /// Resolves a relative link as the repository's website does.
    fn locate(&self, target: &str) -> Option<Location> {
        let files = self.version.as_ref()?.repository.as_ref()?;
        files.locate(path(self.readme.as_ref()?), target)
    }

    /// Returns the package's file at this URL, unless it is known to be missing.
    fn packed_copy(&self, url: &Url) -> Option<Location> {
        let files = self.version.as_ref().and_then(|it| it.repository.as_ref());
        let exists = files.is_none_or(|it| it.is_packed(path(url)));
        exists.then(|| Location::Package(path(url).to_owned()))
    }
}

fn path(url: &Url) -> &str {
    url.path().trim_matches('/')
}

/// Follows the same rule as the sanitizer does for IDs.
fn with_prefix(id: &str) -> String {
    match id.strip_prefix(ID_PREFIX) {
        Some(_) => id.to_owned(),
        None => format!("{ID_PREFIX}{id}"),
    }
}
