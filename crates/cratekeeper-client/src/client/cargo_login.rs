//! Finds the token with which cargo calls a registry. After `cargo login`, people expect that other commands know it, too.

use sha2::{Digest, Sha256};

use super::cargo_files::{CargoFiles, REGISTRIES, in_variables, is_alike, is_same_url};

/// The table in cargo's `credentials.toml` that has the tokens of our credential provider.
pub(crate) const TOKENS: &str = "cratekeeper-tokens";

/// A token of cargo, and the name that its registry has in cargo's configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CargoToken {
    pub(crate) registry: String,
    pub(crate) token: String,
    /// True if the user has set it, and not `env`.
    pub(crate) is_from_variable: bool,
}

impl CargoFiles {
    /// Returns the token for the registry with this index. `None` if cargo does not know the registry, keeps the token in the key ring of the system, or
    /// if the token could be that of another registry.
    pub(crate) fn token(&self, index: &str) -> Option<CargoToken> {
        let stored = || self.bound_token(index).or_else(|| self.named_token(index));
        self.passed_token(index).or_else(stored)
    }

    /// Returns the token that our credential provider gives to cargo. A variable for a name with two URLs comes last.
    pub(crate) fn token_for_provider(&self, index: &str) -> Option<CargoToken> {
        let certain = self.passed_token(index).or_else(|| self.bound_token(index));
        certain.or_else(|| self.token_in_variable(self.name_of(index)?))
    }

    /// Returns the token in a variable, unless it could be that of another registry with the same name.
    pub(crate) fn passed_token(&self, index: &str) -> Option<CargoToken> {
        let name = self.name_of(index)?;
        let found = self.token_in_variable(name.clone())?;

        // A shell profile can still export the token of the product that had this name before `setup`.
        let is_left_over = !has_our_form(&found.token) && self.bound_token(index).is_some();
        let is_certain = self.variable(&name, "INDEX").is_some()
            || !is_left_over && self.namesakes(REGISTRIES, &name, index).is_empty();
        is_certain.then_some(found)
    }

    fn token_in_variable(&self, registry: String) -> Option<CargoToken> {
        let is_from_variable = !self.is_from_env(&registry);
        CargoToken::new(&registry, self.variable(&registry, "TOKEN")?, is_from_variable)
    }

    /// Returns the token that our credential provider has stored.
    pub(crate) fn bound_token(&self, index: &str) -> Option<CargoToken> {
        let mut all = self.credentials[TOKENS].as_object()?.iter();
        let (_, token) = all.find(|(url, _)| is_same_url(url, index))?;
        CargoToken::new(index, token.as_str()?, false)
    }

    /// cargo keeps tokens by name, and a project or a variable can give that name to another registry.
    fn named_token(&self, index: &str) -> Option<CargoToken> {
        let name =
            self.name_of(index).filter(|it| self.namesakes(REGISTRIES, it, index).is_empty())?;
        let files = [&self.credentials].into_iter().chain(self.configs.iter().map(|it| &it.1));
        let registries = files.filter_map(|file| file[REGISTRIES].as_object()).flatten();
        let mut own = registries.filter(|(other, _)| is_alike(other, &name));
        CargoToken::new(&name, own.find_map(|(_, it)| it["token"].as_str())?, false)
    }

    /// Returns the indexes for which `credentials.toml` names this provider, or has a token of ours.
    pub(crate) fn indexes_of_provider(&self, alias: &str) -> Vec<&str> {
        let mut named = self.definitions(REGISTRIES);
        named.retain(|it| self.credentials[REGISTRIES][&it.name]["credential-provider"] == alias);
        let bound = self.credentials[TOKENS].as_object().into_iter().flatten();
        named.iter().map(|it| it.url).chain(bound.map(|(url, _)| url.as_str())).collect()
    }

    /// Returns whether `env` has set the variables of a registry, so that a later command may replace them.
    pub(crate) fn is_from_env(&self, registry: &str) -> bool {
        let (name, value) = env_marker(registry, self.variable(registry, "TOKEN"));
        self.variables.get(&name) == Some(&value)
    }
}

impl CargoToken {
    fn new(registry: &str, text: &str, is_from_variable: bool) -> Option<CargoToken> {
        let (registry, token) = (registry.to_owned(), text.trim().to_owned());
        (!token.is_empty()).then_some(CargoToken { registry, token, is_from_variable })
    }
}

/// Returns whether a text looks like a token of Cratekeeper, or like the OIDC token of a job.
fn has_our_form(token: &str) -> bool {
    token.starts_with("ck_") || token.starts_with("ey") && token.split('.').count() == 3
}

/// Returns the variable with which `env` marks its token. It no longer matches once the job sets another one.
pub(crate) fn env_marker(registry: &str, token: Option<&str>) -> (String, String) {
    let digest = Sha256::digest(token.unwrap_or_default());
    (format!("CRATEKEEPER_ENV_{}", in_variables(registry)), hex::encode(&digest[..4]))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::cargo_variable;
    use super::*;

    const INDEX: &str = "sparse+https://crates.example.com/index/";
    const OTHER: &str = "sparse+https://other.example.com/";

    fn config(name: &str, index: &str) -> CargoFiles {
        CargoFiles::from_content(index.as_ref(), json!({"registries": {name: {"index": index}}}))
    }

    fn set(files: &mut CargoFiles, key: &str, value: &str) {
        files.variables.insert(cargo_variable("my-crates", key), value.to_owned());
    }

    fn tokens(files: &CargoFiles) -> [String; 2] {
        [INDEX, OTHER].map(|index| files.token(index).map(|it| it.token).unwrap_or_default())
    }

    #[test]
    fn a_token_is_only_for_the_registry_for_which_cargo_has_it() {
        let credentials = json!({"registries": {"my-crates": {"token": "mine"}}});
        let mut files = CargoFiles { credentials, ..config("my-crates", INDEX) };
        assert_eq!(tokens(&files), ["mine", ""]);
        assert!(files.token(INDEX.trim_end_matches('/')).is_some());

        // Another file gives its name to another registry.
        for name in ["my_crates", "my-crates"] {
            assert_eq!(tokens(&files.clone().followed_by(config(name, OTHER))), ["", ""]);
        }

        // Variables do the same, first without a token.
        set(&mut files, "INDEX", OTHER);
        assert_eq!(tokens(&files), ["", ""]);
        set(&mut files, "TOKEN", "theirs\n");
        assert_eq!(tokens(&files), ["", "theirs"]);
    }

    #[test]
    fn a_lone_variable_wins_unless_its_name_has_two_urls() {
        let credentials = json!({TOKENS: {INDEX: "stored"}});
        let mut files = CargoFiles { credentials, ..config("my-crates", INDEX) };
        set(&mut files, "TOKEN", "Bearer eyJ.of.another");
        assert_eq!(tokens(&files), ["stored", ""]);
        set(&mut files, "TOKEN", "ck_passed");
        assert_eq!(tokens(&files), ["ck_passed", ""]);
        assert_eq!(tokens(&files.followed_by(config("my-crates", OTHER))), ["stored", ""]);
    }

    #[test]
    fn a_token_that_the_job_sets_after_env_is_its_own() {
        let mut files = CargoFiles::default();
        files.variables.extend([env_marker("my-crates", Some("first"))]);
        for (token, is_from_env) in [("first", true), ("second", false)] {
            set(&mut files, "TOKEN", token);
            assert_eq!(files.is_from_env("my-crates"), is_from_env);
        }
    }
}
