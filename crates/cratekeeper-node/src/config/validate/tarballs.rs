//! Validates `[tarballs]`: where tarballs are stored.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use cratekeeper_store::{Encryption, S3Options, SettingSource};

use super::node;
use super::values::{invalid, missing, seconds};
use crate::config::file::ConfigFile;
use crate::config::secret::secret;
use crate::config::settings::TarballSettings;

pub(super) fn settings(config: &ConfigFile) -> anyhow::Result<TarballSettings> {
    let tarballs = &config.tarballs;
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
        "s3" => Ok(TarballSettings::S3(Box::new(s3(config)?))),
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

fn s3(config: &ConfigFile) -> anyhow::Result<S3Options> {
    let tarballs = &config.tarballs;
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
        ca_certificates: node::ca_certificates(&config.node)?,
        encryption: encryption(
            SettingSource::Tarballs,
            tarballs.encryption.as_deref(),
            tarballs.kms_key_id.as_deref(),
            None,
        )?,
        checksums: tarballs.checksums,
        timeout: seconds("tarballs.timeout_seconds", tarballs.timeout_seconds)?,
        redirect: redirect.transpose()?,
        source: SettingSource::Tarballs,
        credentials_source: SettingSource::Tarballs,
    })
}

/// Validates the two settings for encryption. Each one that is missing has the inherited value.
pub(crate) fn encryption(
    source: SettingSource,
    algorithm: Option<&str>,
    kms_key_id: Option<&str>,
    inherited: Option<&Encryption>,
) -> anyhow::Result<Option<Encryption>> {
    let (algorithm_setting, key_setting) = (source.name("encryption"), source.name("kms_key_id"));
    let chosen = algorithm.or(inherited.map(|it| it.algorithm.as_str())).unwrap_or("none");

    let named_key = match chosen {
        "aws:kms" | "aws:kms:dsse" => kms_key_id.or_else(|| inherited?.kms_key_id.as_deref()),
        "AES256" | "none" => {
            ensure!(
                kms_key_id.is_none_or(str::is_empty),
                "{key_setting} has no effect without KMS. Set {algorithm_setting} to \"aws:kms\"."
            );
            None
        }
        other => {
            let expected = "\"AES256\", \"aws:kms\", \"aws:kms:dsse\" or \"none\"";
            return Err(invalid("encryption", other, expected, &algorithm_setting));
        }
    };

    let key = named_key.unwrap_or_default().trim();
    let fits_a_header = key.bytes().all(|byte| byte.is_ascii_graphic());
    ensure!(fits_a_header, invalid("KMS key", key, "an ID or an ARN", &key_setting));
    Ok((chosen != "none").then(|| Encryption {
        algorithm: chosen.to_owned(),
        kms_key_id: (!key.is_empty()).then(|| key.to_owned()),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Sources, load};

    #[test]
    fn backups_inherit_each_setting_for_encryption() {
        let kms = Encryption { algorithm: "aws:kms".to_owned(), kms_key_id: Some("a".to_owned()) };
        for (algorithm, key, expected) in [
            (None, None, "aws:kms Some(\"a\")"),
            (None, Some("b\n"), "aws:kms Some(\"b\")"),
            (Some("AES256"), None, "AES256 None"),
            (Some("none"), None, "no header"),
            (Some("AES256"), Some("b"), "backup.kms_key_id has no effect"),
            (Some("kms"), None, "Correct backup.encryption."),
            (None, Some("b\nc"), "Correct backup.kms_key_id."),
        ] {
            let result = match encryption(SettingSource::Backup, algorithm, key, Some(&kms)) {
                Ok(Some(chosen)) => format!("{} {:?}", chosen.algorithm, chosen.kms_key_id),
                Ok(None) => "no header".to_owned(),
                Err(error) => error.to_string(),
            };
            assert!(result.contains(expected), "{result}");
        }
    }

    #[test]
    fn a_relative_directory_of_tarballs_still_works() {
        let set = ["tarballs.kind=disk", "tarballs.directory=store"];
        let config = load(&Sources::of_assignments(set)).expect("known keys");
        let here = current_directory().expect("a directory").join("store");
        match settings(&config).expect("it is valid") {
            TarballSettings::Disk(directory) => assert_eq!(directory, here),
            TarballSettings::S3(_) => panic!("tarballs are on the disk"),
        }
        let warning = relative_store(&config).expect("a warning");
        assert!(warning.ends_with(&format!("Set tarballs.directory to {here:?}")));
    }
}
