//! Validates `[backup]`, and the backup from which a new cluster starts.

use std::path::Path;
use std::time::Duration;

use anyhow::{bail, ensure};
use cratekeeper_backup::{BackupSettings, PlaceSettings, Until, place};
use cratekeeper_domain::Checksum;
use cratekeeper_store::{S3Options, SAVED_EVENTS, SettingSource};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::values::{incorrect, invalid};
use super::{node, tarballs};
use crate::config::file::ConfigFile;
use crate::config::secret::secret;
use crate::config::settings::{RestoreSettings, TarballSettings};

const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(366 * 24 * 60 * 60);

/// What the commands for backups use of a node's configuration. Other settings may be wrong on the machine where they run, such as the name of
/// the node.
pub(crate) struct Stores {
    pub(crate) tarballs: TarballSettings,
    /// Whether backups contain the packages.
    pub(crate) copies_packages: bool,
    /// Connection to S3, for backups.
    access: S3Options,
}

impl Stores {
    /// Returns the connection to S3 for the backup at this location.
    pub(crate) fn access_to(&self, location: &str) -> S3Options {
        saved_events_access(location, &self.tarballs).unwrap_or_else(|| self.access.clone())
    }
}

/// Returns the connection of the blob storage, if the location has its saved events. `[backup]` may describe another server or account.
fn saved_events_access(location: &str, tarballs: &TarballSettings) -> Option<S3Options> {
    let TarballSettings::S3(options) = tarballs else {
        return None;
    };
    let path = Path::new(location.strip_prefix("s3://")?);
    let events =
        Path::new(&options.bucket).join(options.prefix.trim_matches('/')).join(SAVED_EVENTS);
    path.starts_with(events).then(|| S3Options::clone(options))
}

pub(crate) fn stores(config: &ConfigFile) -> anyhow::Result<Stores> {
    let tarballs = tarballs::settings(config)?;
    let access = access(config, &tarballs)?;
    Ok(Stores { tarballs, copies_packages: copies_packages(config), access })
}

pub(super) fn copies_packages(config: &ConfigFile) -> bool {
    config.backup.packages && (config.backup.bucket_packages || config.tarballs.kind != "s3")
}

pub(super) fn settings(
    config: &ConfigFile,
    tarballs: &TarballSettings,
) -> anyhow::Result<Option<BackupSettings>> {
    let every = every(&config.backup.every)?;
    let Some(to) = &config.backup.to else {
        return Ok(None);
    };
    let to = at("backup.to", to, access(config, tarballs)?)?;
    if to.is_below_unless_slow(Path::new(&config.node.data_dir)) {
        let expected = "a location outside node.data_dir, so that the backups survive its loss";
        bail!(invalid("backup location", to.describe(), expected, "backup.to"));
    }

    Ok(Some(BackupSettings {
        to,
        every,
        packages: copies_packages(config),
        // A node with less free space than its reserve is not ready.
        reserve_bytes: config.node.disk_reserve_bytes.saturating_mul(2),
    }))
}

pub(super) fn restore(
    config: &ConfigFile,
    tarballs: &TarballSettings,
) -> anyhow::Result<Option<RestoreSettings>> {
    let (from, until) = (&config.cluster.restore_from, &config.cluster.restore_until);
    let Some(from) = from else {
        ensure!(
            until.is_none(),
            "cluster.restore_until has no effect without a backup. Set cluster.restore_from, too."
        );
        return Ok(None);
    };
    let access = saved_events_access(from, tarballs).unwrap_or(access(config, tarballs)?);
    Ok(Some(RestoreSettings {
        from: at("cluster.restore_from", from, access)?,
        until: until.as_deref().map_or(Ok(Until::End), parse_until)?,
        replaces: config.cluster.restore_replaces.clone(),
    }))
}

/// Parses a backup location.
fn at(key: &str, text: &str, access: S3Options) -> anyhow::Result<PlaceSettings> {
    let place = place(text, access).map_err(|error| incorrect(key, error))?;
    if let PlaceSettings::Directory(directory) = &place {
        let expected = "an absolute path, or \"s3://bucket/prefix\"";
        ensure!(directory.is_absolute(), invalid("backup location", text, expected, key));
    }
    Ok(place)
}

fn access(config: &ConfigFile, tarballs: &TarballSettings) -> anyhow::Result<S3Options> {
    let backup = &config.backup;
    let like = match tarballs {
        TarballSettings::S3(options) => S3Options::clone(options),
        TarballSettings::Disk(_) => S3Options::default(),
    };
    let key = secret(
        "backup.secret_access_key",
        backup.secret_access_key.as_ref(),
        backup.secret_access_key_file.as_deref(),
    )?;
    let (credentials, credentials_source) = match (&backup.access_key_id, key) {
        (Some(id), Some(key)) => (Some((id.clone(), key)), SettingSource::Backup),
        (None, None) => (like.credentials, like.credentials_source),
        _ => bail!(
            "backup.access_key_id and backup.secret_access_key belong together. Set both, or neither to use those of tarballs."
        ),
    };
    Ok(S3Options {
        endpoint: backup.endpoint.clone().or(like.endpoint),
        region: backup.region.clone().or(like.region),
        path_style: backup.path_style.unwrap_or(like.path_style),
        credentials,
        ca_certificates: node::ca_certificates(&config.node)?,
        encryption: tarballs::encryption(
            SettingSource::Backup,
            backup.encryption.as_deref(),
            backup.kms_key_id.as_deref(),
            like.encryption.as_ref(),
        )?,
        checksums: config.tarballs.checksums,
        source: SettingSource::Backup,
        credentials_source,
        ..S3Options::default()
    })
}

fn every(text: &str) -> anyhow::Result<Duration> {
    let wrong = || {
        let expected = "a number and a unit from 1s to 366d, such as \"1h\"";
        invalid("interval", text, expected, "backup.every")
    };
    let seconds = match text.chars().last() {
        Some('s') => 1,
        Some('m') => 60,
        Some('h') => 60 * 60,
        Some('d') => 24 * 60 * 60,
        _ => bail!(wrong()),
    };
    let number: u64 = text[..text.len() - 1].parse().map_err(|_| wrong())?;
    let every = Duration::from_secs(number.saturating_mul(seconds));
    ensure!((INTERVAL_MIN..=INTERVAL_MAX).contains(&every), wrong());
    Ok(every)
}

fn parse_until(text: &str) -> anyhow::Result<Until> {
    if let Ok(Checksum(chain)) = Checksum::parse(text) {
        return Ok(Until::Chain(chain));
    }
    if let Ok(sequence) = text.parse() {
        return Ok(Until::Sequence(sequence));
    }
    let time = OffsetDateTime::parse(text, &Rfc3339);
    time.map(Until::Time).map_err(|_| {
        let expected =
            "the sequence or chain hash of an event, or a time such as \"2027-01-31T00:00:00Z\"";
        invalid("end", text, expected, "cluster.restore_until")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Sources, load};

    #[test]
    fn the_backup_interval_is_a_number_with_a_unit() {
        let read = |text| match every(text) {
            Ok(every) => format!("{} s", every.as_secs()),
            Err(error) => error.to_string(),
        };
        let all = ["90s", "1m", "6h", "2d", "0s", "400d", "1", "h", ""];
        insta::assert_snapshot!(all.map(read).join("\n"), @r#"
        90 s
        60 s
        21600 s
        172800 s
        invalid interval "0s": expected a number and a unit from 1s to 366d, such as "1h". Correct backup.every.
        invalid interval "400d": expected a number and a unit from 1s to 366d, such as "1h". Correct backup.every.
        invalid interval "1": expected a number and a unit from 1s to 366d, such as "1h". Correct backup.every.
        invalid interval "h": expected a number and a unit from 1s to 366d, such as "1h". Correct backup.every.
        invalid interval "": expected a number and a unit from 1s to 366d, such as "1h". Correct backup.every.
        "#);
    }

    #[test]
    fn commands_for_backups_use_only_the_settings_of_stores() {
        let set = [
            "cluster.start=ordinal",
            "node.name=laptop",
            "tarballs.kind=disk",
            "tarballs.directory=/srv/tarballs",
            "backup.region=elsewhere",
        ];
        let stores = stores(&load(&Sources::of_assignments(set)).expect("it has known keys only"));
        let access = stores.expect("the stores are valid").access;
        assert_eq!(access.region.as_deref(), Some("elsewhere"));
    }

    #[test]
    fn a_restore_ends_at_an_event_or_a_time() {
        assert_eq!(parse_until("17").expect("a sequence"), Until::Sequence(17));
        let time = parse_until("2027-01-31T00:00:00Z").expect("a time");
        assert!(matches!(time, Until::Time(_)));
        assert_eq!(parse_until(&"11".repeat(32)).expect("a hash"), Until::Chain([0x11; 32]));
        assert!(parse_until("yesterday").is_err());
    }
}
