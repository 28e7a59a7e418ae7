//! Commands for cargo. They name the registry, because cargo would otherwise ask the public one.

use cratekeeper_api::{SetupNames, SetupUpstream};
use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::{
    CRATES_IO, Client, ClientSettings, SettingsFile, by_hand,
};

use super::{CREATE, PASTED_TOKEN, PUBLISH, Registry};
use crate::package_list::beginning;
use crate::setup::step::{Step, word};

const ADD: &str = "Add to your project";
/// Maximum number of programs that a caption names.
const PROGRAMS_MAX: usize = 3;

/// Also replaces crates.io if that is mirrored, because builds would otherwise bypass all rules.
pub(in crate::setup) fn connect(registry: &Registry<'_>) -> Step {
    let is_mirrored = registry.frame.serves_public(Format::Crate);
    configure(registry, settings(registry, is_mirrored.then_some(CRATES_IO), None))
}

pub(in crate::setup) fn connect_mirror(
    registry: &Registry<'_>,
    upstream: &str,
    index: Option<&str>,
) -> Step {
    let own = settings(registry, None, None).settings;
    let mut needs = settings(registry, Some(upstream), index);
    needs.settings.retain(|it| !own.contains(it));
    configure(registry, needs)
}

fn settings(
    registry: &Registry<'_>,
    upstream: Option<&str>,
    index: Option<&str>,
) -> ClientSettings {
    let mirror = upstream.map(|name| SetupUpstream {
        name: name.to_owned(),
        format: Format::Crate.word().to_owned(),
        index: index.map(str::to_owned),
        ..SetupUpstream::default()
    });
    let names = SetupNames { upstreams: Vec::from_iter(mirror), ..registry.names(Format::Crate) };
    let token = registry.is_closed.then_some(&PASTED_TOKEN);
    let mut needs = registry.settings_for(Client::Cargo, &names, token);
    if upstream == Some(CRATES_IO) {
        needs.notes.push("All public crates then come from here.".to_owned());
    }
    needs
}

fn configure(registry: &Registry<'_>, needs: ClientSettings) -> Step {
    let text = by_hand(SettingsFile::CargoConfig, &needs.settings);
    let with_token = needs.settings.iter().filter(|it| it.has_token);
    let names: Vec<&str> = with_token.filter_map(|it| Some(it.key.get(1)?.as_str())).collect();
    Step::new("Add to ~/.cargo/config.toml", text)
        .when(registry.is_closed, |step| log_in(step, &names))
        .notes(needs.notes)
        .when(registry.frame.public_url.starts_with("https:"), |step| {
            step.note("With a private CA, set `cainfo` under `[http]` to its certificate file.")
        })
        .note("On Windows, `~` is `%USERPROFILE%`. You need cargo 1.74 or newer.")
}

fn log_in(step: Step, names: &[&str]) -> Step {
    let command = |name| format!("cargo login --registry {name}");
    let commands: Vec<String> = names.iter().map(command).collect();
    step.and("Log in, and paste your token", commands.join(" &&\n"))
}

pub(super) fn add(registry: &Registry<'_>, name: &str) -> Step {
    let own = registry.frame.registry;
    Step::new(ADD, format!("cargo add --registry {own} {name}"))
}

/// With `exact`, the commands name the version. Otherwise, cargo takes the newest one.
pub(in crate::setup) fn install(
    registry: &Registry<'_>,
    (name, version): (&str, &str),
    exact: bool,
    library: bool,
    programs: &[String],
) -> Step {
    let own = registry.frame.registry;
    let (wanted, requirement) = if exact {
        (format!("{name}@={version}"), format!("={version}"))
    } else {
        (name.to_owned(), version.to_owned())
    };
    let line = format!("{name} = {{ version = \"{requirement}\", registry = \"{own}\" }}");
    let named = programs.get(..PROGRAMS_MAX).unwrap_or(programs).join(", ");
    let install = format!("cargo install --locked --registry {own} {wanted}");
    let is_program = !programs.is_empty();
    Step::default()
        .when(library || !is_program, |_| {
            add(registry, &wanted).or("Or edit Cargo.toml", "Below [dependencies]", line)
        })
        .when(is_program, |it| it.and(&format!("Install {}", beginning(&named)), install))
}

pub(in crate::setup) fn add_mirrored(upstream: &str, name: &str, version: Option<&str>) -> Step {
    let option = match upstream {
        CRATES_IO => String::new(),
        other => format!("--registry {other} "),
    };
    let wanted = version.map_or_else(|| name.to_owned(), |it| format!("{name}@={it}"));
    Step::new(ADD, format!("cargo add {option}{}", word(&wanted)))
}

pub(super) fn publish(registry: &Registry<'_>, first_name: Option<&str>) -> Step {
    let own = registry.frame.registry;
    let mut step = Step::default().when(!registry.is_closed, |it| log_in(it, &[own]));
    if let Some(name) = first_name {
        let create = format!("cargo new --lib --vcs none {name}\ncd {name}");
        step = step.and(CREATE, create);
    }
    step.and(PUBLISH, format!("cargo publish --registry {own}"))
}
