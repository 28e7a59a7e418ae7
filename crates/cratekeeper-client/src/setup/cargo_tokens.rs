//! The tokens of our credential provider, by index URL. They are copies, because cargo must keep working after a login to another registry.

use anyhow::Context;
use cratekeeper_formats::client_settings::SettingsFile::CargoCredentials;
use cratekeeper_formats::client_settings::{Setting, Value};

use super::Record;
use crate::client::{CargoFiles, StoredLogin, TOKENS};
use crate::user_settings::Locations;

/// cargo's name for this program as a credential provider.
pub(super) const ALIAS: &str = "cratekeeper";
/// The argument with which this program prints a token, for `cargo:token-from-stdout`.
pub(crate) const PRINT_FLAG: &str = "--cargo-token";

pub(crate) fn token_setting(index: &str, token: Option<&str>) -> Setting {
    Setting {
        file: CargoCredentials,
        key: vec![TOKENS.to_owned(), index.to_owned()],
        value: token.map_or(Value::Absent, |it| Value::Text(it.to_owned())),
        has_token: true,
    }
}

/// Gives cargo the token of a login. Returns false if `setup` has not connected cargo to its registry.
pub(crate) fn renew(login: &StoredLogin) -> anyhow::Result<bool> {
    replace(&login.server, Some(&login.token), |_| true)
}

/// Removes cargo's copies of the token of a login.
pub(crate) fn forget(login: &StoredLogin) -> anyhow::Result<()> {
    replace(&login.server, None, |stored| stored == Some(&login.token)).map(drop)
}

fn replace(
    server: &str,
    token: Option<&str>,
    is_outdated: impl Fn(Option<&String>) -> bool,
) -> anyhow::Result<bool> {
    let Ok(locations) = Locations::here() else { return Ok(false) };
    let files = CargoFiles::read(None, Some(&locations.cargo_home()));
    let mut indexes = files.indexes_of_provider(ALIAS);
    indexes.retain(|index| is_index_of(server, index));
    indexes.retain(|index| is_outdated(files.bound_token(index).as_ref().map(|it| &it.token)));
    if indexes.is_empty() {
        return Ok(false);
    }

    let path = locations.path(CargoCredentials);
    let settings = Vec::from_iter(indexes.iter().map(|index| token_setting(index, token)));
    let amended = Record::read(&locations)?.amend_tokens(server, &path, &settings);
    amended.with_context(|| format!("cannot change {}", locations.shown(&path)))?;
    Ok(true)
}

/// Another registry can be below the path of this one, so a prefix is not enough.
fn is_index_of(server: &str, index: &str) -> bool {
    let path = index.strip_prefix(&format!("sparse+{server}/")).unwrap_or_default();
    match Vec::from_iter(path.split_terminator('/'))[..] {
        ["index"] => true,
        ["upstream", name, "index"] => cratekeeper_domain::UpstreamName::parse(name).is_ok(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_only_for_its_index_and_its_mirrors() {
        for (rest, is_ours) in [
            ("/index/", true),
            ("/upstream/crates-io/index/", true),
            ("/staging/index/", false),
            ("/upstream/../index/", false),
            (":8443/index/", false),
            (".org/index/", false),
        ] {
            let index = format!("sparse+https://a.example{rest}");
            assert_eq!(is_index_of("https://a.example", &index), is_ours, "{index}");
        }
    }
}
