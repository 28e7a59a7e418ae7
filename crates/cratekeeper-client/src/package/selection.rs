//! Arguments that name versions of one package: `kit@1.0.0`, or `kit 1.0.0`.

use clap::Args;

use crate::release_name::split;
use crate::typed::UsageError;

#[derive(Debug, Args)]
pub(crate) struct OneVersion {
    /// A crate or another package, such as `acme-kit@1.4.0`, `npm:@acme/ui@2.0.0` or `image:platform/api@1.4`. For an image, name a tag or digest.
    #[arg(value_name = "PACKAGE[@VERSION]")]
    package: String,
    /// The version, if it does not follow an `@`.
    #[arg(value_name = "VERSION")]
    reference: Option<String>,
}

impl OneVersion {
    pub(super) fn package(&self) -> &str {
        without_version(&self.package)
    }

    pub(super) fn optional(&self) -> Result<Option<String>, UsageError> {
        let mut named = versions(&self.package, self.reference.as_slice())?;
        if let [one, other] = &named[..] {
            return Err(UsageError(format!("expected one version, but got `{one}` and `{other}`")));
        }
        Ok(named.pop())
    }

    pub(super) fn required(&self) -> Result<String, UsageError> {
        self.optional()?.ok_or_else(|| missing_version(&self.package))
    }
}

#[derive(Debug, Args)]
pub(crate) struct Versions {
    /// A crate or another package, such as `acme-kit@1.4.0`, `npm:@acme/ui@2.0.0` or `image:platform/api@1.4`. For an image, name a tag or digest.
    #[arg(value_name = "PACKAGE[@VERSION]")]
    package: String,
    /// Versions of the same package, as `package show` lists them. Required if none follows an `@`.
    #[arg(value_name = "VERSION")]
    references: Vec<String>,
}

impl Versions {
    pub(super) fn package(&self) -> &str {
        without_version(&self.package)
    }

    pub(super) fn required(&self) -> Result<Vec<String>, UsageError> {
        let named = versions(&self.package, &self.references)?;
        if named.is_empty() { Err(missing_version(&self.package)) } else { Ok(named) }
    }
}

fn without_version(argument: &str) -> &str {
    split(argument).map_or(argument, |(package, _)| package)
}

fn versions(first: &str, others: &[String]) -> Result<Vec<String>, UsageError> {
    let package = without_version(first);
    let attached = split(first).map(|(_, version)| Ok(version.to_owned()));
    let separate = others.iter().map(|argument| match split(argument) {
        None => Ok(argument.clone()),
        Some((name, version)) if name == package => Ok(version.to_owned()),
        Some(_) => Err(UsageError(format!(
            "`{argument}` is not a version of `{package}`. Run the command once for each package"
        ))),
    });
    attached.into_iter().chain(separate).collect()
}

fn missing_version(argument: &str) -> UsageError {
    let package = argument.trim_end_matches('@');
    UsageError(format!(
        "expected a version, as in `{package}@1.4.0`. To list them, run `cratekeeper package show {package}`"
    ))
}
