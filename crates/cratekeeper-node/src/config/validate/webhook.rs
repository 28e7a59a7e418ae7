//! Validates `[webhook.NAME]`: who gets events about packages.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, ensure};
use cratekeeper_base::CaSetting;
use cratekeeper_client::{connection_hints, http_client_trusting};
use cratekeeper_domain::{Owner, Pattern};
use cratekeeper_services::webhooks::{EventType, MessageFormat, Receiver, Secret, Webhook};
use url::Url;

use super::node::ca_certificates_with;
use super::values::{incorrect, invalid, missing};
use crate::config::file::{self, ConfigFile};
use crate::config::secret::secret;

/// Each needs a task and a record on the leader.
const WEBHOOKS_MAX: usize = 20;

/// Reads the files with URLs, secrets and certificates. Sends no requests.
pub(super) fn webhooks(config: &ConfigFile) -> anyhow::Result<BTreeMap<String, Arc<Webhook>>> {
    let count = config.webhook.len();
    let expected = format!("up to {WEBHOOKS_MAX}");
    ensure!(
        count <= WEBHOOKS_MAX,
        invalid("number of webhooks", count, &expected, "[webhook.NAME]")
    );
    let webhooks = config.webhook.iter().map(|(name, keys)| {
        let allowed = |letter: char| matches!(letter, 'a'..='z' | '0'..='9' | '-');
        let is_name = !name.starts_with('-') && name.chars().all(allowed);
        let expected = "up to 64 of a-z, 0-9 and \"-\", starting with a letter or digit";
        ensure!(
            is_name && (1..=64).contains(&name.len()),
            invalid("webhook name", name, expected, &format!("[webhook.{name}]"))
        );
        Ok((name.clone(), Arc::new(webhook(name, keys, &config.node)?)))
    });
    webhooks.collect()
}

fn webhook(name: &str, keys: &file::Webhook, node: &file::Node) -> anyhow::Result<Webhook> {
    let key = |key: &str| format!("webhook.{name}.{key}");
    let mut formats = MessageFormat::ALL.into_iter();
    let format = formats.find(|format| format.as_str() == keys.format);
    let format = format.ok_or_else(|| {
        let expected = "\"standard\", \"slack\" or \"teams\"";
        invalid("webhook format", &keys.format, expected, &key("format"))
    })?;
    let events = keys.events.iter().map(|event| {
        let known = EventType::ALL.map(EventType::as_str);
        let found = EventType::ALL.into_iter().find(|it| it.as_str() == event);
        let expected = known.join(", ");
        found.ok_or_else(|| invalid("type of events", event, &expected, &key("events")))
    });
    let packages = keys
        .packages
        .iter()
        .map(|pattern| Pattern::parse(pattern).map_err(|error| incorrect(&key("packages"), error)));
    let owners = keys
        .owners
        .iter()
        .map(|owner| Owner::typed(owner).map_err(|error| incorrect(&key("owners"), error)));
    let url = url(&key("url"), keys)?;
    let trusted = ca_certificates_with(node, keys.ca_file.as_deref(), &key("ca_file"))?;
    let client = http_client_trusting(&url, &trusted).with_context(|| key("ca_file"))?;
    let hints = connection_hints(&url, CaSetting::Node);
    Ok(Webhook {
        name: name.to_owned(),
        format,
        events: events.collect::<anyhow::Result<_>>()?,
        packages: packages.collect::<anyhow::Result<_>>()?,
        owners: owners.collect::<anyhow::Result<_>>()?,
        receiver: Receiver::new(client, hints, url, secrets(&key("secret"), keys)?),
    })
}

/// Errors do not contain the URL, because it can be a secret.
fn url(key: &str, keys: &file::Webhook) -> anyhow::Result<Url> {
    let expected = "an http or https URL, such as \"https://ci.example.com/hooks/crates\"";
    let url = secret(key, keys.url.as_ref(), keys.url_file.as_deref())?;
    let url = url.ok_or_else(|| missing("URL of the webhook", expected, key))?;
    let url = Url::parse(&url).ok();
    let url = url.filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
    url.ok_or_else(|| incorrect(key, format!("invalid URL of the webhook: expected {expected}")))
}

/// Returns the secrets for signatures, the newest one first.
fn secrets(key: &str, keys: &file::Webhook) -> anyhow::Result<Vec<Secret>> {
    let Some(text) = secret(key, None, keys.secret_file.as_deref())? else {
        return Ok(Vec::new());
    };
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let secrets: Option<Vec<Secret>> = lines.map(Secret::parse).collect();
    let secrets = secrets.filter(|secrets| (1..=2).contains(&secrets.len()));
    secrets.ok_or_else(|| {
        let expected = "`whsec_` and 24 to 64 random bytes in base64, on one or two lines";
        let problem = format!("invalid secret of the webhook: expected {expected}");
        incorrect(&format!("{key}_file"), problem)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(toml: &str) -> String {
        let config = toml::from_str(toml).expect("known keys");
        match webhooks(&config) {
            Ok(webhooks) => webhooks.into_keys().collect(),
            Err(error) => format!("{error:#}"),
        }
    }

    #[test]
    fn errors_about_webhooks_name_the_key_but_not_the_url() {
        let with =
            |key: &str| checked(&format!("[webhook.ci]\nurl = \"https://ci.example\"\n{key}"));
        assert_eq!(with("events = [\"version.yanked\"]\npackages = \"a-*,npm:*\""), "ci");
        let directory = tempfile::tempdir().expect("a temporary directory");
        let file = directory.path().join("secret");
        std::fs::write(&file, "SESAME").expect("a temporary file");
        let short = with(&format!("secret_file = {:?}", file.display().to_string()));
        let refusals = [
            checked("[webhook.c_i]\nurl = \"https://ci.example\""),
            checked("[webhook.ci]"),
            checked("[webhook.ci]\nurl = \"ci.example/SESAME\""),
            with("format = \"discord\""),
            with("events = [\"published\"]"),
            with("packages = [\"*-sys\"]"),
            with("owners = [\"team:\"]"),
            short,
        ];
        insta::assert_snapshot!(refusals.join("\n"), @r#"
        invalid webhook name "c_i": expected up to 64 of a-z, 0-9 and "-", starting with a letter or digit. Correct [webhook.c_i].
        missing URL of the webhook: expected an http or https URL, such as "https://ci.example.com/hooks/crates". Set webhook.ci.url.
        invalid URL of the webhook: expected an http or https URL, such as "https://ci.example.com/hooks/crates". Correct webhook.ci.url.
        invalid webhook format "discord": expected "standard", "slack" or "teams". Correct webhook.ci.format.
        invalid type of events "published": expected version.published, version.yanked, version.unyanked, version.deprecated, version.removed, version.expiring, version.restored, version.refused, docs.stored, owner.added, owner.removed, retention.completed, quota.warning, vulnerability.found. Correct webhook.ci.events.
        invalid crate pattern `*-sys`: expected a crate name, or the start of one followed by `*`. Correct webhook.ci.packages.
        invalid account or team `team:`: expected a login such as `alice`, or a team of this registry such as `team:platform`. Correct webhook.ci.owners.
        invalid secret of the webhook: expected `whsec_` and 24 to 64 random bytes in base64, on one or two lines. Correct webhook.ci.secret_file.
        "#);
    }
}
