//! Commands for cargo. They name the registry, because cargo would otherwise ask the public one.

use super::{CREATE, PUBLISH, Registry};
use crate::package_list::beginning;
use crate::setup::index_url;
use crate::setup::step::{Step, word};

/// cargo's name for the public registry. A mirror with this name replaces it.
const PUBLIC: &str = "crates-io";
const ADD: &str = "Add to your project";
/// Maximum number of programs that a caption names.
const PROGRAMS_MAX: usize = 3;

pub(in crate::setup) fn connect(registry: &Registry<'_>) -> Step {
    let name = registry.frame.registry;
    configure(registry, name, section(name, &index_url(registry.frame)))
}

pub(in crate::setup) fn connect_mirror(registry: &Registry<'_>, upstream: &str) -> Step {
    let index = format!("sparse+{}/upstream/{upstream}/index/", registry.url);
    if upstream != PUBLIC {
        return configure(registry, upstream, section(upstream, &index));
    }
    let name = format!("{}-mirror", registry.frame.registry);
    let mirror = section(&name, &index);
    let text = format!("[source.{PUBLIC}]\nreplace-with = \"{name}\"\n\n{mirror}");
    configure(registry, &name, text).note("All public crates then come from here.")
}

/// With a provider of its own for the token, the rest of the user's configuration stays as it is.
fn section(name: &str, index: &str) -> String {
    format!("[registries.{name}]\nindex = \"{index}\"\ncredential-provider = \"cargo:token\"")
}

fn configure(registry: &Registry<'_>, name: &str, text: String) -> Step {
    Step::new("Add to ~/.cargo/config.toml", text)
        .when(registry.is_closed, |step| log_in(step, name))
        .note("On Windows, `~` is `%USERPROFILE%`. You need cargo 1.74 or newer.")
}

fn log_in(step: Step, name: &str) -> Step {
    let command = format!("cargo login --registry {name}");
    step.and("Log in, and paste your token", command)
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
    let install = format!("cargo install --registry {own} {wanted}");
    let is_program = !programs.is_empty();
    Step::default()
        .when(library || !is_program, |_| {
            add(registry, &wanted).or("Or edit Cargo.toml", "Below [dependencies]", line)
        })
        .when(is_program, |it| {
            it.and(&format!("Install {}", beginning(&named)), install)
        })
}

pub(in crate::setup) fn add_mirrored(upstream: &str, name: &str, version: Option<&str>) -> Step {
    let option = match upstream {
        PUBLIC => String::new(),
        other => format!("--registry {other} "),
    };
    let wanted = version.map_or_else(|| name.to_owned(), |it| format!("{name}@={it}"));
    Step::new(ADD, format!("cargo add {option}{}", word(&wanted)))
}

pub(super) fn publish(registry: &Registry<'_>, first_name: Option<&str>) -> Step {
    let own = registry.frame.registry;
    let mut step = Step::default().when(!registry.is_closed, |it| log_in(it, own));
    if let Some(name) = first_name {
        let create = format!("cargo new --lib --vcs none {name}\ncd {name}");
        step = step.and(CREATE, create);
    }
    step.and(PUBLISH, format!("cargo publish --registry {own}"))
}
