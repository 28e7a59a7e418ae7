//! Connects cargo to the registry and its mirrors, under the names that cargo already has for them. `setup` writes the result to files, `env`
//! exports it, and `publish` and `docs` pass it to the cargo that they start.

mod access;

use std::path::{Path, PathBuf};

use anyhow::Context;
use cratekeeper_base::CaCertificates;
use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::{
    CRATES_IO, Client, ClientSettings, Registry, Setting, Value,
};

pub(crate) use self::access::CargoAccess;
use crate::client::{
    CargoFiles, Definition, REGISTRIES, SOURCES, cargo_variable, is_alike, is_same_url,
};
use crate::text_file::read_text_lossy;

pub(crate) const PROVIDER: &str = "credential-provider";
/// cargo's provider for tokens in its variables and files.
pub(crate) const PLAIN_PROVIDER: &str = "cargo:token";
pub(crate) const CA_KEY: [&str; 2] = ["http", "cainfo"];
pub(crate) const CA_VARIABLE: &str = "CARGO_HTTP_CAINFO";

pub(crate) struct CargoConnection {
    /// The keys of cargo's `config.toml`. They contain no token.
    pub(crate) needs: ClientSettings,
}

/// A table of `[registries]` or `[source]` in our settings.
pub(crate) struct NamedUrl {
    pub(crate) table: &'static str,
    pub(crate) name: String,
    pub(crate) url: String,
    /// True for the registry and its mirrors. An upstream never gets our token.
    pub(crate) gets_token: bool,
}

impl CargoConnection {
    /// Each URL gets its name from the first of these configurations that has one, because cargo rejects a second name.
    pub(crate) fn new(registry: &Registry, known: &[&CargoFiles]) -> CargoConnection {
        let mut connection = CargoConnection { needs: Client::Cargo.settings(registry, None) };
        for ours in connection.urls() {
            let found = known.iter().find_map(|files| connection.find_name(&ours, files));
            let Some(theirs) = found.filter(|it| *it != ours.name) else { continue };

            connection.rename(&ours, &theirs);
            let NamedUrl { table, name, url, .. } = ours;
            connection.needs.note(format!(
                "cargo already knows {url} as `{theirs}` in `[{table}]`, so projects must use that name instead of `{name}`."
            ));
        }
        connection
    }

    pub(crate) fn urls(&self) -> Vec<NamedUrl> {
        let settings = &self.needs.settings;
        let named = |setting: &Setting| {
            let (table, name) = match setting.parts()[..] {
                [REGISTRIES, name, "index"] => (REGISTRIES, name.to_owned()),
                [SOURCES, name, "registry"] => (SOURCES, name.to_owned()),
                _ => return None,
            };
            let gets_token = settings.iter().any(|it| it.key == [table, &name, PROVIDER]);
            Some(NamedUrl { table, name, url: setting.text()?.to_owned(), gets_token })
        };
        settings.iter().filter_map(named).collect()
    }

    pub(crate) fn registries(&self) -> Vec<NamedUrl> {
        self.urls().into_iter().filter(|it| it.table == REGISTRIES).collect()
    }

    fn find_name(&self, ours: &NamedUrl, files: &CargoFiles) -> Option<String> {
        let is_usual = |it: &Definition<'_>| {
            it.name == ours.name || it.file.is_none() && is_alike(&it.name, &ours.name)
        };
        let mut same = files.definitions(ours.table);
        same.retain(|it| is_same_url(it.url, &ours.url));
        same.retain(|it| is_usual(it) || self.can_adopt(it, ours, files));

        let first = same.first()?;
        let usual = same.iter().find(|it| it.file == first.file && is_usual(it));
        Some(usual.map_or(&first.name, |_| &ours.name).clone())
    }

    fn can_adopt(&self, theirs: &Definition<'_>, ours: &NamedUrl, files: &CargoFiles) -> bool {
        let (table, name) = (ours.table, &theirs.name);
        let signs = if table == SOURCES { "-_.:/+" } else { "-_" };
        let is_word = name.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it));
        // A mirror may still have the name of its upstream, which that now gets back.
        let mut taken =
            self.needs.settings.iter().filter(|it| it.key[0] == table && it.key[1] != ours.name);
        let is_free = name != CRATES_IO && !taken.any(|it| is_alike(&it.key[1], name));
        let is_certain =
            theirs.file.is_none() || files.namesakes(table, name, theirs.url).is_empty();
        is_word && is_free && is_certain
    }

    fn rename(&mut self, old: &NamedUrl, new: &str) {
        for setting in &mut self.needs.settings {
            if setting.key[..2] == [old.table, &old.name] {
                new.clone_into(&mut setting.key[1]);
            }
            let target = if setting.key[1] == CRATES_IO { SOURCES } else { REGISTRIES };
            let is_replacement = setting.key[2] == "replace-with" && old.table == target;
            if is_replacement && setting.text() == Some(&old.name) {
                setting.value = Value::Text(new.to_owned());
            }
        }
    }

    /// Names what no longer works as before once sources are replaced.
    pub(crate) fn explain_mirrors(&mut self, registry: &Registry) {
        if registry.serves_public(Format::Crate) {
            self.needs.note("For crates.io, `cargo publish` and `cargo search` then need `--registry crates-io`.");
        }
        for upstream in self.registries().iter().filter(|it| !it.gets_token) {
            self.needs.note(format!("`cargo deny` does not follow the mirror of `{}`, so it cannot see which of its crates are yanked. Lock files that name that mirror need one build without `--locked`.", upstream.name));
        }
    }
}

impl NamedUrl {
    /// The index is a variable like the token, so that no project can give its name to another URL.
    pub(crate) fn variables(&self, token: Option<&str>) -> Vec<(String, String)> {
        let mut values = vec![("INDEX", self.url.as_str())];
        if let Some(token) = token {
            values.extend([("TOKEN", token), ("CREDENTIAL_PROVIDER", PLAIN_PROVIDER)]);
        }
        let named =
            |(key, value): (&str, &str)| (cargo_variable(&self.name, key), value.to_owned());
        values.into_iter().map(named).collect()
    }

    /// Returns the places that have another name for this URL.
    pub(crate) fn second_names<'a>(&self, files: &'a CargoFiles) -> Vec<Definition<'a>> {
        let mut all = files.definitions(self.table);
        all.retain(|it| is_same_url(it.url, &self.url) && it.name != self.name);
        all
    }
}

/// Returns the CA certificates that cargo has, and those of the registry, because cargo accepts only one file. `None` if it lacks none, or if its
/// own are not in a known file, as on Windows.
pub(crate) fn read_authorities(
    ca_file: Option<&Path>,
    files: &CargoFiles,
) -> anyhow::Result<Option<String>> {
    let configured = files.text(&CA_KEY).map(PathBuf::from);
    let is_known =
        configured.as_ref().map_or(!cfg!(windows), |it| it.is_absolute() && it.is_file());
    let Some(own_file) = ca_file.filter(|_| is_known) else {
        return Ok(None);
    };
    let own = CaCertificates::read(own_file)?.pem();

    // The probe does not know the file of macOS.
    let of_macos = cfg!(target_os = "macos").then(|| PathBuf::from("/etc/ssl/cert.pem"));
    let file = configured.or_else(|| openssl_probe::probe().cert_file).or(of_macos);
    let present = file.as_deref().map(read_pem).transpose()?.unwrap_or_default();
    Ok((!present.contains(own.trim_end())).then(|| format!("{present}\n{own}")))
}

fn read_pem(file: &Path) -> anyhow::Result<String> {
    read_text_lossy(file).with_context(|| format!("cannot read {}", file.display()))
}
