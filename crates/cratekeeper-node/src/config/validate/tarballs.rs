//! Validates `[tarballs]`: where tarballs are stored.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use cratekeeper_store::S3Options;

use super::values::{invalid, missing, seconds};
use crate::config::file::{ConfigFile, Tarballs};
use crate::config::secret::secret;
use crate::config::settings::TarballSettings;

pub(super) fn settings(tarballs: &Tarballs) -> anyhow::Result<TarballSettings> {
    match tarballs.kind.as_str() {
        "disk" => {
            let directory = tarballs.directory.as_ref().ok_or_else(|| {
                let key = "tarballs.directory, or use tarballs.kind = \"s3\"";
                missing("blob storage", "a directory that all nodes share", key)
            })?;
            let directory = PathBuf::from(directory);
            Ok(TarballSettings::Disk(if directory.is_absolute() {
                directory
            } else {
                current_directory()?.join(directory)
            }))
        }
        "s3" => Ok(TarballSettings::S3(s3(tarballs)?)),
        other => Err(invalid("kind of blob storage", other, "\"s3\" or \"disk\"", "tarballs.kind")),
    }
}

fn current_directory() -> anyhow::Result<PathBuf> {
    std::env::current_dir().context("cannot find the current directory")
}

/// Returns a warning if the tarballs are in a relative directory. A node that starts elsewhere does not find them.
pub(crate) fn relative_store(config: &ConfigFile) -> Option<String> {
    let directory = config.tarballs.directory.as_ref()?;
    if config.tarballs.kind != "disk" || Path::new(directory).is_absolute() {
        return None;
    }
    let absolute = current_directory().ok()?.join(directory);
    Some(format!(
        "relative directory {directory:?}: the location of the tarballs depends on where you start the program. Set tarballs.directory to {absolute:?}"
    ))
}

fn s3(tarballs: &Tarballs) -> anyhow::Result<S3Options> {
    let bucket = tarballs.bucket.clone().ok_or_else(|| {
        let key = "tarballs.bucket, or use tarballs.kind = \"disk\" with a directory";
        missing("blob storage", "the name of a bucket", key)
    })?;
    let secret_access_key = secret(
        "tarballs.secret_access_key",
        tarballs.secret_access_key.as_ref(),
        tarballs.secret_access_key_file.as_deref(),
    )?;
    let credentials = match (&tarballs.access_key_id, secret_access_key) {
        (Some(id), Some(key)) => Some((id.clone(), key)),
        (None, None) => None,
        _ => bail!(
            "tarballs.access_key_id and tarballs.secret_access_key belong together. Set both, or neither to use the environment's credentials."
        ),
    };
    let redirect =
        tarballs.redirect_seconds.map(|redirect| seconds("tarballs.redirect_seconds", redirect));
    Ok(S3Options {
        bucket,
        prefix: tarballs.prefix.trim_matches('/').to_owned(),
        region: tarballs.region.clone(),
        endpoint: tarballs.endpoint.clone(),
        path_style: tarballs.path_style,
        credentials,
        checksums: tarballs.checksums,
        timeout: seconds("tarballs.timeout_seconds", tarballs.timeout_seconds)?,
        redirect: redirect.transpose()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Sources, load};

    #[test]
    fn a_relative_directory_of_tarballs_still_works() {
        let set = ["tarballs.kind=disk", "tarballs.directory=store"];
        let config = load(&Sources::of_assignments(set)).expect("known keys");
        let here = current_directory().expect("a directory").join("store");
        match settings(&config.tarballs).expect("it is valid") {
            TarballSettings::Disk(directory) => assert_eq!(directory, here),
            TarballSettings::S3(_) => panic!("tarballs are on the disk"),
        }
        let warning = relative_store(&config).expect("a warning");
        assert!(warning.ends_with(&format!("Set tarballs.directory to {here:?}")));
    }
}
