//! The variables of npm, pnpm, Yarn and Bun.

use std::path::PathBuf;

use cratekeeper_formats::client_settings::{Client, Value};

use super::{FileSettings, Variables};
use crate::client::CallerToken;
use crate::probes::is_installed;
use crate::text_file::read_text_lossy;
use crate::user_settings::CREDENTIALS;

impl Variables<'_> {
    pub(super) fn npm(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        let names = ["NPM_CONFIG_USERCONFIG", "npm_config_userconfig"];
        self.name_copy(needs, "npm", &names)?;

        if let Some(url) = needs.text(&["registry"]) {
            for (file, text) in self.projects.files(&[".npmrc"]) {
                if has_foreign_secret(&text, url) && file != self.locations.path(needs.file) {
                    self.notes.insert(format!("pnpm and Yarn 1 may send the token in {} to this registry. Write `//HOST/:` before its key.", self.locations.shown(&file)));
                }
            }
            for name in ["NPM_CONFIG_REGISTRY", "npm_config_registry", "pnpm_config_registry"] {
                self.set(name, url);
            }
            // Yarn 1 prefers it, and later ones can fail if it exists.
            self.replace(&["YARN_REGISTRY"], url);

            let own = self.locations.home().join(".yarnrc");
            let of_user = read_text_lossy(&own).ok().map(|text| (own, text));
            for (file, text) in self.projects.files(&[".yarnrc"]).into_iter().chain(of_user) {
                let is_other = |line: &str| line.starts_with("registry") && !line.contains(url);
                if text.lines().any(is_other) {
                    self.note_bypass("Yarn 1", "registry", &file);
                }
            }
        }
        Ok(())
    }

    /// No variable names the user's file, and none can hold the settings of one scope or registry.
    pub(super) fn yarn(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        let Some(url) = needs.text(&["npmRegistryServer"]) else {
            self.note_scopes(Client::Yarn);
            return Ok(());
        };
        let own = self.locations.path(needs.file);
        let mut files = self.projects.files(&[".yarnrc.yml"]);
        files.extend(read_text_lossy(&own).ok().map(|text| (own, text)));

        let obstacle = self.why_yarn_gets_no_token(&files, url);
        if let Some(token) = needs.secret().filter(|_| obstacle.is_none()) {
            self.set("YARN_NPM_AUTH_TOKEN", token);
            self.set("YARN_NPM_ALWAYS_AUTH", "true");
        } else if let Some(place) = self.foreign_secret_of_yarn(&files, url) {
            self.notes.insert(format!("Yarn is not connected, because it would send the token in {place} to this registry. Move that token to `npmRegistries`."));
            return Ok(());
        } else if needs.secret().is_some() && (is_installed(Client::Yarn) || !files.is_empty()) {
            self.notes.extend(obstacle);
        }

        self.set("YARN_NPM_REGISTRY_SERVER", url);
        if let Some(Value::Items(hosts)) = needs.value(&["unsafeHttpWhitelist"]) {
            self.set_list("YARN_UNSAFE_HTTP_WHITELIST", hosts);
        }
        Ok(())
    }

    fn why_yarn_gets_no_token(&self, files: &[(PathBuf, String)], url: &str) -> Option<String> {
        // A person can later enter projects that this search has not seen.
        if !matches!(self.api.token_source(), CallerToken::Passed(_)) {
            return Some("Yarn gets no stored token, because it would send it to every registry. Run `cratekeeper setup --client yarn`.".to_owned());
        }
        if self.projects.is_partial() {
            return Some("Yarn gets no token, because there are too many folders to search for its other registries. Run `env` in the project's folder.".to_owned());
        }

        let (file, _) = files.iter().find(|(_, text)| names_other_registry(text, url))?;
        Some(format!(
            "Yarn gets no token, because it would also send it to the other registries in {}. Add the token to `npmRegistries` there.",
            self.locations.shown(file)
        ))
    }

    /// Returns the variable or file that has the token of Yarn's present registry.
    fn foreign_secret_of_yarn(&self, files: &[(PathBuf, String)], url: &str) -> Option<String> {
        if self.locations.variable("YARN_NPM_REGISTRY_SERVER") == Some(url) {
            return None;
        }
        let mut names = ["YARN_NPM_AUTH_TOKEN", "YARN_NPM_AUTH_IDENT"].into_iter();
        let variable = names.find(|name| self.locations.variable(name).is_some());
        let file = files.iter().find(|(_, text)| has_foreign_secret(text, url));
        variable.map(str::to_owned).or(file.map(|(path, _)| self.locations.shown(path)))
    }

    pub(super) fn bun(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        let Some(url) = needs.text(&["install", "registry", "url"]) else {
            self.note_scopes(Client::Bun);
            return Ok(());
        };
        self.set("BUN_CONFIG_REGISTRY", url);
        if let Some(token) = needs.secret() {
            self.set("BUN_CONFIG_TOKEN", token);
        }
        Ok(())
    }

    fn note_scopes(&mut self, client: Client) {
        if is_installed(client) {
            self.notes.insert(format!(
                "{} has no variables for private scopes. Name them in the project, or run `cratekeeper setup --yes`.",
                client.name()
            ));
        }
    }
}

/// Returns whether Yarn's file names a registry that our variable does not replace: that of a scope, for publishing, or for audits.
fn names_other_registry(text: &str, own: &str) -> bool {
    let keys = ["npmRegistryServer", "npmPublishRegistry", "npmAuditRegistry"];
    text.lines().any(|line| {
        let is_replaced = line.starts_with(keys[0]) || line.trim_start().starts_with('#');
        let is_own = line.contains(own.trim_end_matches('/'));
        keys.iter().any(|key| line.contains(key)) && !is_replaced && !is_own
    })
}

/// Returns whether a file has a secret that goes to whichever registry is the default, and was not meant for ours.
fn has_foreign_secret(text: &str, own: &str) -> bool {
    let is_default =
        |line: &&str| line.starts_with("npmRegistryServer") || line.starts_with("registry");
    let is_secret = |line: &str| CREDENTIALS.iter().any(|key| line.starts_with(key));
    let is_ours = text.lines().filter(is_default).any(|it| it.contains(own.trim_end_matches('/')));
    !is_ours && text.lines().any(is_secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yarn_gets_no_token_that_it_would_send_elsewhere() {
        let is_risky = |text| names_other_registry(text, "https://a.example/npm/");
        assert!(is_risky("npmScopes:\n  b:\n    npmRegistryServer: https://b.example\n"));
        assert!(is_risky("npmPublishRegistry: https://b.example\n"));
        assert!(!is_risky("npmRegistryServer: https://b.example\n"));
        assert!(!is_risky("npmPublishRegistry: https://a.example/npm\n"));
    }
}
