//! The probe of each client: a tiny project that needs the reserved package. It names the registry only where real projects must do so.
//! No version can match, so a client that asks another registry runs no stranger's code. Caches go into the folder of the probe.

use std::path::Path;

use cratekeeper_api::PROBE_NAME;
use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::{Client, Registry, Token};

use super::run::Invocation;
use crate::client::CargoFiles;

/// Returns `None` if the settings of the client cannot lead to this registry.
pub(super) fn of(client: Client, registry: &Registry, folder: &Path) -> Option<Invocation> {
    let needs = client.settings(registry, Some(&Token::variable("TOKEN")));
    // Python projects can name an index that needs no settings.
    if needs.settings.is_empty() && client.format() != Format::Pypi {
        return None;
    }

    let cache = folder.join("cache");
    Some(match client {
        Client::Cargo => cargo(registry, folder).variable("CARGO_TARGET_DIR", cache),
        Client::Npm => javascript(
            "install --no-audit --fetch-retries=0 --no-update-notifier --cache=cache",
            registry,
        )?
        .variable("NODE_DISABLE_COMPILE_CACHE", "1"),
        Client::Pnpm => javascript(
            "install --config.fetch-retries=0 --config.update-notifier=false --config.store-dir=store --config.cache-dir=cache",
            registry,
        )?
        .file("pnpm-workspace.yaml", "packages: []\n"),
        Client::Yarn1 => javascript("install --non-interactive --cache-folder cache", registry)?
            .variable("YARN_DISABLE_SELF_UPDATE_CHECK", "true"),
        Client::Yarn => yarn(registry)?.variable("YARN_GLOBAL_FOLDER", cache),
        Client::Bun => javascript("install", registry)?.variable("BUN_INSTALL_CACHE_DIR", cache),
        Client::Pip => python(
            "install -vv --no-cache-dir --retries=0 --no-input --disable-pip-version-check --target=target -r",
            registry,
        )
        .variable("PIP_REQUIRE_VIRTUALENV", "false")
        .variable("PIP_USER", "false"),
        Client::Uv => python("pip compile --no-cache --no-python-downloads", registry)
            .variable("UV_HTTP_RETRIES", "0"),
        Client::Maven => maven(registry)?,
        Client::Gradle => gradle(registry)?,
        Client::Go => Invocation::new(&format!("list -mod=mod -m {PROBE_NAME}.invalid@v0.0.0"))
            .file("go.mod", "module probe\n")
            .variable("GOWORK", "off")
            .variable("GOCACHE", folder.join("builds"))
            .variable("GOMODCACHE", cache),
        Client::Bundler => bundler(registry)
            .variable("BUNDLE_GEMFILE", folder.join("Gemfile"))
            .variable("BUNDLE_USER_CACHE", cache),
        Client::Docker | Client::Podman => {
            Invocation::new(&format!("pull {}/{PROBE_NAME}", registry.address()))
        }
    })
}

fn cargo(registry: &Registry, folder: &Path) -> Invocation {
    let source = if registry.serves_public(Format::Crate) {
        String::new()
    } else {
        let index = format!("sparse+{}", registry.index_url(Format::Crate));
        let known = CargoFiles::at(folder).name_of(&index);
        format!(", registry = '{}'", known.as_deref().unwrap_or(registry.name()))
    };
    let manifest = format!(
        "package = {{ name = 'probe', version = '0.0.0', edition = '2021' }}\n\
         lib = {{ path = 'lib.rs' }}\n\
         workspace = {{}}\n\
         dependencies.{PROBE_NAME} = {{ version = '<0.0.0-0'{source} }}\n"
    );
    Invocation::new("generate-lockfile")
        .file("Cargo.toml", manifest)
        .variable("CARGO_NET_RETRY", "0")
}

fn javascript(arguments: &str, registry: &Registry) -> Option<Invocation> {
    let name = if registry.serves_public(Format::Npm) {
        PROBE_NAME.to_owned()
    } else {
        let mut namespaces = registry.namespaces(Format::Npm);
        let scope = namespaces.find_map(|it| it.strip_suffix("/*"))?;
        format!("{scope}/{PROBE_NAME}")
    };
    let manifest = serde_json::json!({ "private": true, "dependencies": { name: "<0.0.0-0" } });
    Some(Invocation::new(arguments).file("package.json", manifest.to_string()))
}

/// Yarn ignores the variables of the fence, but has a setting with the same effect.
fn yarn(registry: &Registry) -> Option<Invocation> {
    let settings = format!(
        "enableTelemetry: false\nhttpRetry: 0\nenableNetwork: false\nnetworkSettings: {{ '{}': {{ enableNetwork: true }} }}\n",
        registry.host()
    );
    let project = javascript("install", registry)?.file("yarn.lock", "");
    Some(project.file(".yarnrc.yml", settings))
}

/// uv sends no request for an empty range. Public indexes accept no version with a `+`.
fn python(arguments: &str, registry: &Registry) -> Invocation {
    let mut line = format!("{arguments} requirements.txt --only-binary=:all:");
    if !registry.serves_public(Format::Pypi) {
        line += &format!(" --index-url={}", registry.index_url(Format::Pypi));
        if registry.is_insecure() {
            line += &format!(" --trusted-host={}", registry.address());
        }
    }
    Invocation::new(&line).file("requirements.txt", format!("{PROBE_NAME}==0+probe\n"))
}

/// Maven gets a parent without any plugin. Only with `--errors` does it print why a connection has failed.
fn maven(registry: &Registry) -> Option<Invocation> {
    let repositories = match (registry.serves_public(Format::Maven), registry.is_insecure()) {
        (true, _) => String::new(),
        (false, true) => return None,
        // Otherwise, Maven would ask the public repository next.
        (false, false) => format!(
            "<repositories><repository><id>central</id><url>{}</url><releases><enabled>false</enabled></releases></repository></repositories>",
            registry.index_url(Format::Maven)
        ),
    };
    let pom = format!(
        "<project><modelVersion>4.0.0</modelVersion><artifactId>probe</artifactId><parent>\
         <groupId>invalid</groupId><artifactId>{PROBE_NAME}</artifactId><version>0</version><relativePath/>\
         </parent>{repositories}</project>"
    );
    let arguments = "--batch-mode --quiet --errors -Dmaven.repo.local=cache validate";
    Some(Invocation::new(arguments).file("pom.xml", pom))
}

/// Without an upstream, Gradle asks the registry only for its namespaces. One can be a single artifact, so the version has the reserved name.
fn gradle(registry: &Registry) -> Option<Invocation> {
    let mut artifact = if registry.serves_public(Format::Maven) {
        "invalid".to_owned()
    } else {
        let namespace = registry.namespaces(Format::Maven).next()?;
        namespace.replace('*', "probe")
    };
    if !artifact.contains(':') {
        artifact += ":probe";
    }

    let build = format!(
        "repositories.mavenCentral()\n\
         configurations.detachedConfiguration(dependencies.create('{artifact}:{PROBE_NAME}')).resolve()\n"
    );
    let invocation = Invocation::new("--no-daemon --quiet --console=plain help");
    Some(
        invocation
            // The name of the folder is not valid for a project.
            .file("settings.gradle", "rootProject.name = 'probe'\n")
            .file("build.gradle", build),
    )
}

/// Only with `--verbose` does Bundler print the answer to its first request.
fn bundler(registry: &Registry) -> Invocation {
    let format = Client::Bundler.format();
    let source = if registry.serves_public(format) {
        "https://rubygems.org".to_owned()
    } else {
        registry.index_url(format)
    };
    let gemfile = format!("source '{source}'\ngem '{PROBE_NAME}', '< 0.a'\n");
    Invocation::new("lock --verbose")
        .file("Gemfile", gemfile)
        .variable("BUNDLE_USER_AGENT", PROBE_NAME)
        .variable("BUNDLE_RETRY", "0")
        .variable("BUNDLE_FROZEN", "false")
}
