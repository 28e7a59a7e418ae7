//! The name of a release on the command line, such as `image:shop/api@1.4`.

use std::fmt;
use std::str::FromStr;

use cratekeeper_domain::PackageId;

/// A package, and its version, tag or digest.
#[derive(Debug, Clone)]
pub(crate) struct ReleaseName {
    pub(crate) package: PackageId,
    pub(crate) version: String,
}

impl ReleaseName {
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        let id = self.package.to_string();
        vec![("id", id), ("version", self.version.clone())]
    }
}

impl FromStr for ReleaseName {
    type Err = String;

    fn from_str(text: &str) -> Result<ReleaseName, String> {
        // The `@` of an npm scope comes before a slash.
        let parts = text.trim().rsplit_once('@');
        let (id, version) = parts
            .filter(|(_, version)| !version.is_empty() && !version.contains('/'))
            .ok_or("expected a package, `@` and a version, tag or digest, such as `image:shop/api@1.4` or `npm:@acme/app@1.4.0`")?;
        Ok(ReleaseName {
            package: PackageId::parse(id).map_err(|error| error.to_string())?,
            version: version.to_owned(),
        })
    }
}

impl fmt::Display for ReleaseName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.package, self.version)
    }
}
