//! Opens the location of a backup, with the S3 connection from the command line and the configuration.

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use cratekeeper_backup::place;
use cratekeeper_store::{RecordStore, S3Options, SettingSource};

use super::Global;
use crate::config::{
    InvalidConfiguration, Sources, Stores, TarballSettings, encryption, load, stores,
};

/// Connection to S3, for a backup at `s3://bucket/prefix`. Default: the settings for backups and tarballs in the configuration, otherwise the
/// environment of the S3 client.
#[derive(Debug, Args)]
pub(super) struct S3Arguments {
    /// URL of an S3-compatible store.
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// Region of the bucket.
    #[arg(long)]
    region: Option<String>,
    /// Put the bucket in the path instead of the host name.
    #[arg(long)]
    path_style: bool,
    /// Request this server-side encryption with each write: `AES256`, `aws:kms`, `aws:kms:dsse` or `none`.
    #[arg(long, value_name = "ALGORITHM")]
    encryption: Option<String>,
    /// Encrypt with the KMS key that has this ID or ARN.
    #[arg(long, value_name = "KEY")]
    kms_key_id: Option<String>,
    /// Send no checksum headers, for stores that reject them.
    #[arg(long)]
    no_checksums: bool,
}

pub(super) fn read_stores(
    config: Option<PathBuf>,
    global: &Global,
) -> anyhow::Result<Option<Stores>> {
    if config.is_none() {
        return Ok(None);
    }
    let config = load(&Sources::new(config, Vec::new())).context(InvalidConfiguration)?;
    let mut stores = stores(&config).context(InvalidConfiguration)?;
    trust_ca_file(&mut stores.tarballs, global)?;
    Ok(Some(stores))
}

/// Applies `--ca-file` to the blob storage.
pub(super) fn trust_ca_file(tarballs: &mut TarballSettings, global: &Global) -> anyhow::Result<()> {
    if let TarballSettings::S3(options) = tarballs {
        options.ca_certificates = options.ca_certificates.with_file(global.ca_file())?;
    }
    Ok(())
}

/// Options of the command override the configuration in `stores`.
pub(super) async fn open_place(
    text: &str,
    s3: S3Arguments,
    stores: Option<&Stores>,
    ca_file: Option<&Path>,
) -> anyhow::Result<RecordStore> {
    let ca_file = ca_file.filter(|_| text.starts_with("s3://"));
    let access = stores.map_or_else(S3Options::default, |stores| stores.access_to(text));
    let access = S3Options {
        endpoint: s3.endpoint.or(access.endpoint),
        region: s3.region.or(access.region),
        path_style: s3.path_style || access.path_style,
        ca_certificates: access.ca_certificates.with_file(ca_file)?,
        encryption: encryption(
            SettingSource::CommandLine,
            s3.encryption.as_deref(),
            s3.kms_key_id.as_deref(),
            access.encryption.as_ref(),
        )?,
        checksums: access.checksums && !s3.no_checksums,
        source: SettingSource::CommandLine,
        ..access
    };
    place(text, access)?.open().await
}
