//! `cratekeeper config …`, and the function with which every command that runs a node reads its configuration.

use std::path::Path;

use anyhow::{Context, anyhow, bail};
use clap::{Args, Subcommand};
use cratekeeper_backup::{Archive, PlaceSettings};
use cratekeeper_base::{Proxies, proxy_warning, with_causes};
use cratekeeper_cluster::certificates::CertificateFacts;
use cratekeeper_cluster::check_peer_certificate;
use cratekeeper_domain::Format;
use cratekeeper_http::request::cookies::is_secure as sign_in_is_secure;
use cratekeeper_services::app::ReadAccess;
use serde::Serialize;
use time::OffsetDateTime;

use super::{ConfigurationArguments, Output, print};
use crate::config::{
    ConfigFile, InvalidConfiguration, LastSources, MirrorArguments, MirrorContext, Settings,
    Sources, StartSettings, TarballSettings, commented, environment, for_one_machine,
    ignored_settings, json, load, path_warning, relative_store, toml_text, validate,
    with_ca_from_environment,
};
use crate::serve::open_store;

#[derive(Debug, Subcommand)]
pub(super) enum ConfigCommand {
    /// Check a configuration and its certificates, and report all problems found.
    Check(CheckArguments),
    /// Print a new configuration file: every key with its default and description, commented out.
    #[command(mut_arg("mirror", |mirror| mirror.requires("public_url")))]
    Init {
        /// Print the configuration of a registry on one machine instead, ready to use. Clients reach it at this URL. For a private
        /// CA, set CRATEKEEPER_NODE__CA_FILE.
        #[arg(long, value_name = "URL")]
        public_url: Option<String>,
        #[command(flatten)]
        mirrors: MirrorArguments,
    },
    /// Print the result of file, environment and defaults, without secrets.
    Show(ConfigurationArguments),
}

#[derive(Debug, Args)]
pub(super) struct CheckArguments {
    #[command(flatten)]
    configuration: ConfigurationArguments,
    /// Also test the buckets, upstreams, the sign-in provider, issuers and the old registry, and read the advisories. In buckets, this overwrites
    /// small objects in `nodes/self-test/`. Without this option, no requests are sent.
    #[arg(long)]
    online: bool,
}

pub(super) async fn run(command: ConfigCommand, output: Output) -> anyhow::Result<()> {
    match command {
        ConfigCommand::Init { public_url, mirrors } => match public_url {
            Some(url) => init(&url, &mirrors).await?,
            None => print::line(commented().trim_end()),
        },
        ConfigCommand::Check(arguments) => check(arguments, output).await?,
        ConfigCommand::Show(arguments) => {
            let config = load(&Sources::new(arguments.config, arguments.set))?;
            match output {
                Output::Text => print::line(toml_text(&config)?.trim_end()),
                Output::Json => print::json(&json(&config)?),
            }
        }
    }
    Ok(())
}

async fn init(public_url: &str, mirrors: &MirrorArguments) -> anyhow::Result<()> {
    let context = MirrorContext {
        explicit: &with_ca_from_environment()?,
        public_url,
        other_urls: Vec::new(),
        last: &LastSources::default(),
        remedy: |name| {
            match name {
            "crates-io" => "To mirror it, add [upstream.crates-io] with index = \"sparse+URL\" or \"crates.io\"".to_owned(),
            _ => format!(
                "To mirror it, add [upstream.{name}] with format = \"{}\" and index = \"URL\"",
                if name == "gems" { "gem" } else { name }
            ),
        }
        },
    };
    let plan = mirrors.plan(&context).await;
    let text = for_one_machine(public_url, &plan.keys, context.explicit)?;

    plan.lines.iter().for_each(print::note);
    print::line(text.trim_end());
    Ok(())
}

/// Result of a check.
#[derive(Default, Serialize)]
struct Report {
    valid: bool,
    details: Vec<String>,
    warnings: Vec<String>,
    problems: Vec<String>,
}

impl Report {
    /// Records whether a service answers.
    fn add(&mut self, key: &str, checked: Result<(), String>) {
        match checked {
            Ok(()) => self.details.push(format!("{key}: it answers")),
            Err(fault) => self.problems.push(format!("{key}: {fault}")),
        }
    }
}

async fn check(arguments: CheckArguments, output: Output) -> anyhow::Result<()> {
    let (config, settings) = read(arguments.configuration)?;
    let mut report = Report { warnings: warnings(&config, &settings), ..Report::default() };
    certificates(&settings, &mut report)?;
    if arguments.online {
        // Backups inherit the bucket's settings, so they would repeat its problem.
        if let Err(error) = Box::pin(bucket(&settings, &mut report)).await {
            report.problems.push(format!("tarballs: {error:#}"));
        } else if let Err(error) = Box::pin(backup_bucket(&settings, &mut report)).await {
            report.problems.push(format!("backup.to: {error:#}"));
        }
        upstreams(&settings, &mut report).await;
        advisories(&settings, &mut report).await;
        osv(&settings, &mut report).await;
        identities(&settings, &mut report).await;
        report.warnings.extend(missing_proxy_warning(&report.problems));
    }
    report.valid = report.problems.is_empty();
    if output == Output::Json {
        print::json(&serde_json::to_value(&report)?);
    } else {
        report.details.iter().for_each(print::line);
        for warning in &report.warnings {
            print::note(format!("warning: {warning}"));
        }
    }
    if !report.valid {
        bail!("{}", report.problems.join("\nerror: "));
    }
    if output == Output::Text {
        print::line("the configuration is valid");
    }
    Ok(())
}

/// Suggests a proxy if none is set, and a service that is usually on the internet cannot be reached.
fn missing_proxy_warning(problems: &[String]) -> Option<String> {
    let keys = ["upstream.", "policy.", "issuer.", "sign_in"];
    let causes = [
        "dns error",
        "lookup address",
        "connect error",
        "Connection refused",
        "unreachable",
        "No route",
        "timed out",
        "deadline has elapsed",
        " within ",
    ];
    let is_unreached = problems.iter().any(|problem| {
        keys.iter().any(|key| problem.starts_with(key))
            && causes.iter().any(|cause| problem.contains(cause))
            && !problem.contains("requests go through")
    });

    let has_proxy = Proxies::from_env().intercepts("https://index.crates.io/");
    let warning = "no proxy is used. In a company network, you may need to set HTTPS_PROXY";
    (is_unreached && !has_proxy).then(|| warning.to_owned())
}

/// Returns the warnings that a node also logs when it starts.
pub(super) fn start_warnings(config: &ConfigFile, settings: &Settings) -> Vec<String> {
    let mut warnings = ignored_settings(environment());
    warnings.extend(relative_store(config));
    warnings.extend(proxy_warning());
    warnings.extend(path_warning(&settings.http.public_url));
    warnings
}

fn warnings(config: &ConfigFile, settings: &Settings) -> Vec<String> {
    let mut warnings = start_warnings(config, settings);
    if !sign_in_is_secure(&settings.http.public_url) {
        warnings.push("http.public_url is not HTTPS. Others on the network can read the tokens with which people sign in".to_owned());
    }
    for (name, webhook) in &settings.webhooks {
        if !sign_in_is_secure(webhook.receiver.url().as_str()) {
            warnings.push(format!("the URL of webhook.{name} is not HTTPS. Others on the network can read it, and all events"));
        }
    }
    warnings.extend(old_tokens_warning(settings));
    if settings.backup.as_ref().is_some_and(|backup| backup.packages)
        && settings.storage_layout().is_backup_in_store()
    {
        warnings.push("backup.to is in the registry's own blob storage, so packages and their copies would be lost together. Use another bucket or disk".to_owned());
    }
    let is_mirrored = |format| settings.upstreams.values().any(|it| it.format() == format);
    let packages = &settings.http.packages;
    for (format, fallback) in
        [(Format::Pypi, &packages.pypi_fallback), (Format::Maven, &packages.maven_fallback)]
    {
        if fallback.is_some() && is_mirrored(format) {
            let word = format.word();
            warnings.push(format!("packages.{word}_fallback has no effect, because an upstream has the format \"{word}\". Remove the key"));
        }
    }
    warnings
}

fn certificates(settings: &Settings, report: &mut Report) -> anyhow::Result<()> {
    if let Some(files) = &settings.listen.tls {
        let facts = files.pair()?.facts;
        let details = describe("http.tls_certificate", &files.certificate, &facts);
        report.details.push(details);
        let validity_problem = facts.validity_problem(OffsetDateTime::now_utc());
        report.problems.extend(validity_problem.map(|problem| {
            let file = files.certificate.display();
            format!("the certificate `{file}` {problem}")
        }));
        if facts.is_authority {
            report.warnings.push(format!(
                "the certificate `{}` is that of a certificate authority, and `cratekeeper` and other clients refuse it from a server. `openssl req -x509` creates such certificates. Issue one for the server, for example with `cratekeeper certs new`",
                files.certificate.display()
            ));
        }
    }
    if let Some(tls) = &settings.peer_tls {
        let cluster = match &settings.start {
            StartSettings::Found { cluster, .. } => Some(cluster.clone()),
            StartSettings::Join { cluster, .. } => cluster.clone(),
        };
        let (facts, wrong) = check_peer_certificate(tls, &settings.peer_address, cluster)
            .map_err(|why| anyhow!(why))?;
        let details = describe("peer.tls_certificate", &tls.certificate, &facts);
        report.details.push(details);
        report.problems.extend(wrong);
    }
    Ok(())
}

/// Runs the self-test without claiming the bucket. Skips a directory, because opening it would create it.
async fn bucket(settings: &Settings, report: &mut Report) -> anyhow::Result<()> {
    let TarballSettings::S3(options) = &settings.tarballs else {
        return Ok(());
    };
    let failure = || format!("cannot use the bucket `{}`", options.bucket);

    let store = open_store(&settings.tarballs).await.with_context(failure)?;
    if store.claimed_by().await.with_context(failure)?.is_none() {
        report.warnings.push("no cluster uses this bucket yet. If yours already runs, check tarballs.bucket and tarballs.prefix".to_owned());
    }
    store.check_operations().await.map_err(anyhow::Error::msg).with_context(failure)?;
    report.details.push("tarballs: the bucket passes the self-test".to_owned());
    Ok(())
}

/// Reads the manifest, which may be missing, and writes an object that is not part of a backup.
async fn backup_bucket(settings: &Settings, report: &mut Report) -> anyhow::Result<()> {
    let Some(place @ PlaceSettings::S3(_)) = settings.backup.as_ref().map(|it| &it.to) else {
        return Ok(());
    };

    let record_store = place.open().await?;
    Archive::find(&record_store).await?;
    record_store.check_writes().await.map_err(anyhow::Error::msg)?;
    report.details.push("backup.to: reads and writes work".to_owned());
    Ok(())
}

/// Reads the `config.json` of each upstream.
async fn upstreams(settings: &Settings, report: &mut Report) {
    for (name, upstream) in &settings.upstreams {
        if upstream.is_offline() {
            continue;
        }
        let checked = upstream.check().await;
        let checked = checked.map_err(|fault| with_causes(&fault));
        report.add(&format!("upstream.{name}"), checked);
    }
}

fn old_tokens_warning(settings: &Settings) -> Option<String> {
    let tokens = settings.old_tokens.as_ref()?;
    let warning = if tokens.have_ended() {
        "old_tokens.last_day is over, so old tokens cannot read. You can remove [old_tokens]"
    } else if settings.http.read_access == ReadAccess::Public {
        "[old_tokens] has no effect, because reading needs no token"
    } else if !sign_in_is_secure(tokens.registry.url.as_str()) {
        "old_tokens.check_url is not HTTPS. Others on the network can read the old tokens"
    } else {
        return None;
    };
    Some(warning.to_owned())
}

async fn advisories(settings: &Settings, report: &mut Report) {
    let Some(advisories) = &settings.advisories else {
        return;
    };
    match advisories.read().await {
        Ok(list) => {
            let details = format!("policy.advisories: {} advisories", list.len());
            report.details.push(details);
        }
        Err(fault) => {
            let problem = format!("policy.advisories: {}", with_causes(&fault));
            report.problems.push(problem);
        }
    }
}

async fn osv(settings: &Settings, report: &mut Report) {
    for source in &settings.osv {
        let checked = source.check().await;
        report.add("policy.osv", checked.map_err(|fault| with_causes(&fault)));
    }

    if settings.upstreams.values().any(|it| it.format() == Format::Crate)
        && settings.osv.iter().all(|it| it.ecosystem() != Format::Crate.into())
        && let Some(Ok(source)) =
            settings.osv.first().map(|it| it.for_ecosystem(Format::Crate.into()))
        && let Err(fault) = source.check().await
    {
        let cause = with_causes(&fault);
        report.warnings.push(format!("policy.osv: crates are not completely checked: {cause}"));
    }
}

/// Checks the old registry, the sign-in provider and the issuers.
async fn identities(settings: &Settings, report: &mut Report) {
    if let Some(tokens) = settings.old_tokens.as_ref().filter(|it| !it.have_ended()) {
        let checked = Box::pin(tokens.registry.must_refuse_strangers()).await;
        report.add("old_tokens.check_url", checked);
    }
    if let Some(sign_in) = &settings.sign_in {
        let checked = sign_in.provider.check().await;
        report.add("sign_in", checked.map_err(|fault| fault.to_string()));
    }
    for (name, issuer) in &settings.issuers {
        let checked = issuer.check().await;
        let checked = checked.map_err(|fault| fault.to_string());
        report.add(&format!("issuer.{name}"), checked);
    }
}

fn describe(key: &str, file: &Path, facts: &CertificateFacts) -> String {
    let clusters = match facts.clusters.as_slice() {
        [] => String::new(),
        _ => format!(", cluster {}", facts.clusters_in_words()),
    };
    format!(
        "{key}: `{}` is for {}{clusters}, and expires on {}",
        file.display(),
        facts.hosts_in_words(),
        facts.expires()
    )
}

pub(super) fn read(arguments: ConfigurationArguments) -> anyhow::Result<(ConfigFile, Settings)> {
    let config =
        load(&Sources::new(arguments.config, arguments.set)).context(InvalidConfiguration)?;
    let settings = validate(&config).context(InvalidConfiguration)?;
    Ok((config, settings))
}
