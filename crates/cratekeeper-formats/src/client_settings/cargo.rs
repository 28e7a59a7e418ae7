//! Settings of cargo: the registry, and a source replacement for each mirror. Manifests and lock files keep naming the upstream.

use cratekeeper_domain::Format;

use super::SettingsFile::{CargoConfig, CargoCredentials};
use super::{ClientSettings, Registry, Token};

/// cargo's name for the public registry. A mirror with this name replaces it.
pub const CRATES_IO: &str = "crates-io";

pub(super) fn cargo(needs: &mut ClientSettings, registry: &Registry, token: Option<&Token>) {
    let own = format!("sparse+{}", registry.index_url(Format::Crate));
    add_registry(needs, registry.name(), &own, token);

    for upstream in registry.upstreams(Format::Crate) {
        let index = format!("sparse+{}/upstream/{}/index/", registry.url(), upstream.name);
        let name = match upstream.name.as_str() {
            CRATES_IO => registry.name().to_owned(),
            name if name == registry.name() => format!("{name}-upstream"),
            name => name.to_owned(),
        };
        let mirror = format!("{name}-mirror");

        if upstream.name == CRATES_IO {
            needs.set(CargoConfig, &["source", CRATES_IO, "replace-with"], &mirror);
            // cargo-deny and cargo-audit do not follow `replace-with` into `[registries]`.
            needs.set(CargoConfig, &["source", &mirror, "registry"], &index);
            add_registry(needs, &mirror, &index, token);
        } else if let Some(original) = &upstream.index {
            needs.set(CargoConfig, &["registries", &name, "index"], original);
            // cargo rejects two names for one source, and `cargo vendor` names it by its URL.
            needs.set(CargoConfig, &["source", original, "registry"], original);
            needs.set(CargoConfig, &["source", original, "replace-with"], &mirror);
            add_registry(needs, &mirror, &index, token);
        } else {
            // It mirrors crates.io under another name.
            add_registry(needs, &name, &index, token);
        }
    }
}

fn add_registry(needs: &mut ClientSettings, name: &str, index: &str, token: Option<&Token>) {
    let key = |last| ["registries", name, last];
    needs.set(CargoConfig, &key("index"), index);
    // With a provider of its own, the rest of the user's configuration stays as it is.
    needs.set(CargoConfig, &key("credential-provider"), "cargo:token");
    if let Some(token) = token {
        needs.set_secret(CargoCredentials, &key("token"), &token.text());
    }
}
