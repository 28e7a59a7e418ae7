//! Creates an authority and node certificates in a directory.

use std::fs::{self, Permissions};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use cratekeeper_base::PemFile;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, SanType,
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use time::{Duration, OffsetDateTime};

/// Clocks of other machines may be behind this one's.
const CLOCK_DIFFERENCE_MAX: Duration = Duration::minutes(5);
const AUTHORITY: &str = "ca";
const AUTHORITY_DAYS: u16 = 3650;
const PRIVATE_MODE: u32 = 0o600;
const PUBLIC_MODE: u32 = 0o644;

#[derive(Debug, Args)]
pub(crate) struct NewArguments {
    /// Directory of the authority (`ca.pem`, `ca-key.pem`) and the certificates. Copy `ca.pem` and its own two files to each node,
    /// but never `ca-key.pem`.
    #[arg(long, value_name = "DIRECTORY")]
    dir: PathBuf,
    /// DNS name or IP address for the certificate; may be repeated. The first label may be `*`.
    #[arg(long, required = true, value_name = "HOST")]
    host: Vec<String>,
    /// Issue it for the peer port of this cluster's nodes. Default: for the public port.
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
    /// Name of the certificate's files. Default: the first host.
    #[arg(long)]
    name: Option<String>,
    /// Number of days for which the certificate is valid.
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u16).range(1..))]
    days: u16,
    /// Number of days for which a new authority is valid.
    #[arg(long, default_value_t = AUTHORITY_DAYS, value_parser = clap::value_parser!(u16).range(1..))]
    ca_days: u16,
    /// Replace an existing certificate. Running nodes reload it within seconds.
    #[arg(long)]
    replace: bool,
}

/// The port for which a certificate is issued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Public,
    Peer,
    /// The certificate names no cluster, because the configured ID may not be the stored one, and its authority signs nothing else.
    LocalPeer,
}

/// Issues the peer certificate of a node on this machine, which replaces an earlier one.
pub(crate) fn issue_for_local_peer(
    dir: PathBuf,
    name: &str,
    host: String,
) -> anyhow::Result<Files> {
    let arguments = NewArguments {
        dir,
        host: vec![host],
        cluster: None,
        name: Some(name.to_owned()),
        days: AUTHORITY_DAYS,
        ca_days: AUTHORITY_DAYS,
        replace: true,
    };
    Ok(issue_for(&arguments, Purpose::LocalPeer)?.0)
}

/// Issues one certificate for all nodes of a cluster. A new authority gets the same lifetime.
pub(crate) fn issue_for_cluster(
    dir: &Path,
    cluster: &str,
    hosts: &[String],
    days: u16,
) -> anyhow::Result<Files> {
    ensure!(!hosts.is_empty(), "a certificate needs a host");
    let arguments = NewArguments {
        dir: dir.to_owned(),
        host: hosts.to_vec(),
        cluster: Some(cluster.to_owned()),
        name: None,
        days,
        ca_days: days,
        replace: false,
    };
    Ok(issue_for(&arguments, Purpose::Peer)?.0)
}

/// Returns the files of the new certificate, and whether its authority is new, too.
pub(crate) fn issue(arguments: &NewArguments) -> anyhow::Result<(Files, bool)> {
    issue_for(arguments, if arguments.cluster.is_some() { Purpose::Peer } else { Purpose::Public })
}

fn issue_for(arguments: &NewArguments, purpose: Purpose) -> anyhow::Result<(Files, bool)> {
    let files = Files::of(arguments, purpose)?;
    if !arguments.replace && files.certificate.exists() {
        bail!(
            "`{}` already exists. Replace it with --replace, or choose another name with --name",
            files.certificate.display()
        );
    }
    let params = params(arguments, purpose)?;
    fs::create_dir_all(&arguments.dir)
        .with_context(|| format!("cannot create `{}`", arguments.dir.display()))?;
    let (authority, made) = authority(&files, arguments.ca_days)?;
    let key = KeyPair::generate().context("cannot generate a key")?;
    let certificate = params.signed_by(&key, &authority).context("cannot sign the certificate")?;
    // Write the key first. A node that reads in between finds a pair that does not match, and reads again.
    write(&files.key, &key.serialize_pem(), PRIVATE_MODE)?;
    write(&files.certificate, &certificate.pem(), PUBLIC_MODE)?;

    Ok((files, made))
}

/// Paths of the files. They are absolute, because the configuration requires that.
#[derive(Debug)]
pub(crate) struct Files {
    pub(crate) authority: PathBuf,
    pub(crate) authority_key: PathBuf,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    purpose: Purpose,
}

impl Files {
    fn of(arguments: &NewArguments, purpose: Purpose) -> anyhow::Result<Files> {
        let directory = std::path::absolute(&arguments.dir).with_context(|| {
            format!("cannot resolve the directory `{}`", arguments.dir.display())
        })?;
        let name = match &arguments.name {
            Some(name) => name.clone(),
            None => arguments.host[0].replace('*', "any").replace(':', "-"),
        };
        ensure!(
            !name.is_empty() && !name.contains(['/', '\0']) && name != AUTHORITY,
            "invalid name {name:?}: expected a file name without directory and ending, other than {AUTHORITY:?}. Correct --name."
        );
        let pem = |name: &str| directory.join(format!("{name}.pem"));
        Ok(Files {
            authority: pem(AUTHORITY),
            authority_key: pem(&format!("{AUTHORITY}-key")),
            certificate: pem(&name),
            key: pem(&format!("{name}-key")),
            purpose,
        })
    }

    /// Returns the lines to paste into `cratekeeper.toml`.
    pub(crate) fn configuration(&self) -> String {
        let line = |key: &str, path: &Path| {
            let path = toml::Value::from(path.display().to_string());
            format!("{key} = {path}")
        };
        let mut lines = vec![
            if self.purpose == Purpose::Public { "[http]" } else { "[peer]" }.to_owned(),
            line("tls_certificate", &self.certificate),
            line("tls_key", &self.key),
        ];
        if self.purpose != Purpose::Public {
            lines.push(line("tls_ca", &self.authority));
        }
        if self.purpose == Purpose::LocalPeer {
            lines.push("require_cluster_in_certificate = false".to_owned());
        }
        lines.join("\n")
    }
}

fn params(arguments: &NewArguments, purpose: Purpose) -> anyhow::Result<CertificateParams> {
    for host in &arguments.host {
        let bare = host.strip_prefix("*.").unwrap_or(host);
        let letters =
            bare.chars().all(|letter| letter.is_ascii_alphanumeric() || "-._".contains(letter));
        ensure!(
            bare.parse::<std::net::IpAddr>().is_ok() || (letters && !bare.is_empty()),
            "invalid host {host:?}: expected a DNS name or an IP address, without port. Correct --host."
        );
    }
    let mut params = CertificateParams::new(arguments.host.clone()).context("invalid --host")?;
    params.distinguished_name = called(&arguments.host[0]);
    valid(&mut params, arguments.days);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.use_authority_key_identifier_extension = true;
    if let Some(cluster) = &arguments.cluster {
        let cluster = crate::config::cluster_id("--cluster", cluster)?;
        let uri = format!("cratekeeper://{cluster}");
        let uri = uri.try_into().context("--cluster")?;
        params.subject_alt_names.push(SanType::URI(uri));
    }
    if purpose != Purpose::Public {
        // Each node also connects to the others as a client.
        let calls = ExtendedKeyUsagePurpose::ClientAuth;
        params.extended_key_usages.push(calls);
    }
    Ok(params)
}

/// Returns the authority in the directory, or creates one. The flag is true if it is new.
fn authority(files: &Files, days: u16) -> anyhow::Result<(Issuer<'static, KeyPair>, bool)> {
    match (files.authority.exists(), files.authority_key.exists()) {
        (true, true) => {
            let issuer = read_authority(files).with_context(|| {
                let (one, two) = (files.authority.display(), files.authority_key.display());
                format!("cannot read the authority `{one}` and its key `{two}`")
            })?;
            Ok((issuer, false))
        }
        (false, false) => make_authority(files, days).map(|issuer| (issuer, true)),
        (here, _) => {
            let (there, missing) = if here {
                (&files.authority, &files.authority_key)
            } else {
                (&files.authority_key, &files.authority)
            };
            bail!(
                "`{}` exists, but `{}` does not. An authority needs both: restore the missing file, or use another directory",
                there.display(),
                missing.display()
            )
        }
    }
}

fn read_authority(files: &Files) -> anyhow::Result<Issuer<'static, KeyPair>> {
    let parse = |path: &Path| {
        let read = || anyhow::Ok(PemFile::parse(&fs::read(path)?)?);
        read().with_context(|| format!("cannot use `{}`", path.display()))
    };
    let keys: Vec<PrivateKeyDer> = parse(&files.authority_key)?.objects();
    let key = KeyPair::try_from(keys.first().context("found no unencrypted private key")?)?;

    // During a rotation, the file has two authorities.
    let public_key = key.public_key_raw();
    let bundle: Vec<CertificateDer> = parse(&files.authority)?.objects();
    let own = bundle.iter().find(|it| it.windows(public_key.len()).any(|part| part == public_key));
    Ok(Issuer::from_ca_cert_der(own.context("found no certificate that belongs to the key")?, key)?)
}

fn make_authority(files: &Files, days: u16) -> anyhow::Result<Issuer<'static, KeyPair>> {
    let mut params = CertificateParams::default();
    // A bundle may contain two authorities of one cluster, so each needs a different name.
    let number = uuid::Uuid::new_v4().simple().to_string();
    params.distinguished_name = called(&format!("Cratekeeper authority {}", &number[..8]));
    valid(&mut params, days);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let key = KeyPair::generate().context("cannot generate a key")?;
    let certificate = params.self_signed(&key).context("cannot sign the authority")?;
    write(&files.authority_key, &key.serialize_pem(), PRIVATE_MODE)?;
    write(&files.authority, &certificate.pem(), PUBLIC_MODE)?;
    Ok(Issuer::new(params, key))
}

fn called(name: &str) -> DistinguishedName {
    let mut subject = DistinguishedName::new();
    subject.push(DnType::CommonName, name);
    subject
}

fn valid(params: &mut CertificateParams, days: u16) {
    let now = OffsetDateTime::now_utc();
    params.not_before = now - CLOCK_DIFFERENCE_MAX;
    params.not_after = now + Duration::days(i64::from(days));
}

/// Writes the file atomically. Its permissions are never wider than `mode`.
fn write(path: &Path, pem: &str, mode: u32) -> anyhow::Result<()> {
    let named = || format!("cannot write `{}`", path.display());
    let directory = path.parent().unwrap_or(Path::new("."));
    let mut file = tempfile::NamedTempFile::new_in(directory).with_context(named)?;
    file.write_all(pem.as_bytes()).with_context(named)?;
    let permissions = Permissions::from_mode(mode);
    file.as_file().set_permissions(permissions).with_context(named)?;
    file.as_file().sync_all().with_context(named)?;
    file.persist(path).with_context(named)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use cratekeeper_cluster::{PeerTls, check_peer_certificate};

    use super::*;

    fn arguments(dir: &Path, hosts: &[&str], cluster: Option<&str>) -> NewArguments {
        NewArguments {
            dir: dir.to_owned(),
            host: hosts.iter().map(|host| (*host).to_owned()).collect(),
            cluster: cluster.map(str::to_owned),
            name: None,
            days: 30,
            ca_days: 60,
            replace: false,
        }
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn issued_certificates_name_the_node_and_the_cluster() {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        for host in ["node-1.example.org", "127.0.0.2"] {
            issue(&arguments(dir, &[host], Some("c1"))).unwrap();
            let tls = PeerTls {
                certificate: dir.join(format!("{host}.pem")),
                key: dir.join(format!("{host}-key.pem")),
                ca: dir.join("ca.pem"),
                require_cluster: true,
            };
            let address = format!("{host}:8081");
            let (facts, problems) =
                check_peer_certificate(&tls, &address, Some("c1".to_owned())).unwrap();
            assert_eq!(problems, Vec::<String>::new());
            assert_eq!(
                (facts.hosts.as_slice(), facts.clusters.as_slice()),
                (&[host.to_owned()][..], &["c1".to_owned()][..])
            );
            assert_eq!((mode(&tls.certificate), mode(&tls.key)), (PUBLIC_MODE, PRIVATE_MODE));
        }
        assert_eq!(mode(&dir.join("ca-key.pem")), PRIVATE_MODE);
    }

    #[test]
    fn an_authority_that_windows_has_saved_is_read() {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        issue(&arguments(dir, &["a"], None)).unwrap();
        for file in [dir.join("ca.pem"), dir.join("ca-key.pem")] {
            let text =
                format!("\u{feff}{}", fs::read_to_string(&file).unwrap().replace('\n', "\r\n"));
            fs::write(file, Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)))
                .unwrap();
        }
        issue(&arguments(dir, &["b"], None)).unwrap();

        fs::copy(dir.join("ca.pem"), dir.join("ca-key.pem")).unwrap();
        let error = format!("{:#}", issue(&arguments(dir, &["c"], None)).unwrap_err());
        assert!(error.ends_with("found no unencrypted private key"), "{error}");
    }

    #[test]
    fn only_the_authority_of_the_key_issues_certificates() {
        let (ours, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let [own_pem, other_pem] = [&ours, &other].map(|dir| {
            issue(&arguments(dir.path(), &["a"], None)).unwrap();
            fs::read_to_string(dir.path().join("ca.pem")).unwrap()
        });
        let (dir, ca) = (ours.path(), ours.path().join("ca.pem"));

        fs::write(&ca, &other_pem).unwrap();
        let error = format!("{:#}", issue(&arguments(dir, &["b"], None)).unwrap_err());
        assert!(error.ends_with("found no certificate that belongs to the key"), "{error}");

        fs::write(&ca, other_pem + &own_pem).unwrap();
        issue(&arguments(dir, &["b"], Some("c1"))).unwrap();
        let (certificate, key) = (dir.join("b.pem"), dir.join("b-key.pem"));
        let tls = PeerTls { certificate, key, ca, require_cluster: false };
        assert_eq!(check_peer_certificate(&tls, "b:8081", None).unwrap().1, Vec::<String>::new());
    }

    #[test]
    fn invalid_certificate_arguments_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        issue(&arguments(dir, &["a"], None)).unwrap();
        let refused = |arguments: &NewArguments| {
            let error = format!("{:#}", issue(arguments).unwrap_err());
            error.replace(&dir.display().to_string(), "D")
        };
        let replaced = NewArguments { replace: true, ..arguments(dir, &["a"], None) };
        issue(&replaced).unwrap();
        let mut refusals = vec![
            refused(&arguments(dir, &["a"], None)),
            refused(&arguments(dir, &["b:8081"], None)),
            refused(&arguments(dir, &["b"], Some("No Id"))),
            refused(&arguments(dir, &["ca"], None)),
        ];
        fs::remove_file(dir.join("ca-key.pem")).unwrap();
        refusals.push(refused(&arguments(dir, &["b"], None)));
        insta::assert_snapshot!(refusals.join("\n"), @r#"
        `D/a.pem` already exists. Replace it with --replace, or choose another name with --name
        invalid host "b:8081": expected a DNS name or an IP address, without port. Correct --host.
        invalid cluster ID "No Id": expected 1 to 64 of `a-z 0-9 - _ .`. Correct --cluster.
        invalid name "ca": expected a file name without directory and ending, other than "ca". Correct --name.
        `D/ca.pem` exists, but `D/ca-key.pem` does not. An authority needs both: restore the missing file, or use another directory
        "#);
    }
}
