//! Settings and variables with which a client would ignore ours. Each is either changed or named.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::Context;
use cratekeeper_formats::client_settings::{ClientSettings, Setting, SettingsFile, Value};
use cratekeeper_formats::settings_editor::Editor;
use serde_json::Value as Json;

use super::{Locations, maven, read};
use crate::client::is_same_url;
use crate::passwords::without_passwords;

/// Keys of npm, Yarn and Bun that name no host. Their secret goes to whichever registry is next to them.
pub(crate) const CREDENTIALS: [&str; 7] =
    ["_auth", "_authToken", "_password", "npmAuthIdent", "npmAuthToken", "token", "password"];

/// Returns the settings for a file, with those that its present content makes necessary.
pub(crate) fn complete(
    locations: &Locations,
    file: SettingsFile,
    editor: &Editor,
    settings: &[Setting],
) -> anyhow::Result<ClientSettings> {
    let own = settings.iter().filter(|setting| setting.file == file);
    let mut needs = ClientSettings { settings: own.cloned().collect(), notes: Vec::new() };
    if file == SettingsFile::MavenSettings {
        maven::adapt(&mut needs, editor);
    }

    let mut more = Vec::new();
    for setting in &mut needs.settings {
        let key: Vec<&str> = setting.key.iter().map(String::as_str).collect();
        match (file, key.as_slice(), &mut setting.value) {
            (SettingsFile::GoEnv, [name], value) => {
                if let (Value::Items(items), None) = (value, go_value(editor, name)) {
                    let implied = go_default(locations, editor, name)?;
                    items.extend(implied.split_terminator(',').map(str::to_owned));
                }
                if *name == "GOPROXY" {
                    needs.notes.extend(direct_modules(locations, editor));
                }
            }
            (SettingsFile::Npmrc, ["registry"], Value::Text(url))
            | (SettingsFile::YarnrcYml, [.., "npmRegistryServer"], Value::Text(url)) => {
                more.extend(old_credentials(editor, &key, url));
                if key.len() == 1 {
                    needs.notes.extend(other_scopes(file, editor, url));
                }
            }
            (SettingsFile::Bunfig, [.., table, "url"], Value::Text(url)) => {
                more.extend(old_credentials(editor, &key, url));
                if *table == "registry" {
                    needs.notes.extend(other_scopes(file, editor, url));
                }
            }
            (SettingsFile::BundleConfig, [name], _) if name.starts_with("BUNDLE_MIRROR__") => {
                // The mirror of all sources wins over that of one.
                more.push((vec!["BUNDLE_MIRROR__ALL".to_owned()], Value::Absent));
            }
            (SettingsFile::PipConf, ["global", "index-url"], _) => more.extend(pip_indexes(editor)),
            (SettingsFile::DockerConfig, ["auths", host, _], _) => {
                more.extend(without_helper(editor, host));
            }
            _ => {}
        }
    }

    more.retain(|(key, _)| needs.settings.iter().all(|setting| setting.key != *key));
    needs.settings.extend(more.into_iter().map(|(key, value)| Setting {
        file,
        key,
        value,
        has_token: false,
    }));
    Ok(needs)
}

type Addition = (Vec<String>, Value);

fn addition(section: &str, name: &str, value: Value) -> Addition {
    (vec![section.to_owned(), name.to_owned()], value)
}

pub(super) fn members<'a>(
    editor: &'a Editor,
    key: &[&str],
) -> impl Iterator<Item = (&'a String, &'a Json)> + use<'a> {
    editor.get(key).and_then(Json::as_object).into_iter().flatten()
}

/// Returns the removal of the secrets for the registry that this URL replaces. pnpm, Yarn and Bun would send them to the new one.
fn old_credentials(editor: &Editor, key: &[&str], url: &str) -> Vec<Addition> {
    if is_url(editor.get(key), url) {
        return Vec::new();
    }
    let removal = |name: &str| {
        let parts = key[..key.len() - 1].iter().copied().chain([name]);
        (parts.map(str::to_owned).collect(), Value::Absent)
    };
    CREDENTIALS.map(removal).into()
}

/// Names the scopes that have a registry of their own. They stay, because ours may not have their packages.
fn other_scopes(file: SettingsFile, editor: &Editor, url: &str) -> Vec<String> {
    let (section, member): (&[&str], &str) = match file {
        SettingsFile::YarnrcYml => (&["npmScopes"], "npmRegistryServer"),
        SettingsFile::Bunfig => (&["install", "scopes"], "url"),
        _ => (&[], ""),
    };
    members(editor, section)
        .filter(|(name, _)| file != SettingsFile::Npmrc || name.ends_with(":registry"))
        .filter(|(_, value)| !is_url(value.get(member).or(Some(*value)), url))
        .map(|(name, _)| {
            format!(
                "`{}` in {} bypasses the registry. Remove it if the registry has the packages of that scope.",
                name.escape_debug(),
                file.usual_path()
            )
        })
        .collect()
}

pub(crate) fn is_url(value: Option<&Json>, url: &str) -> bool {
    let text = value.and_then(Json::as_str);
    text.is_some_and(|it| is_same_url(it, url))
}

/// Each command of pip can have a section, which wins over `[global]`.
fn pip_indexes(editor: &Editor) -> Vec<Addition> {
    let sections = members(editor, &[]).filter(|(section, _)| *section != "global");
    let indexes = sections.flat_map(|(section, _)| {
        ["index-url", "extra-index-url"].map(|name| addition(section, name, Value::Absent))
    });
    indexes.collect()
}

/// Docker ignores `auths` if it has a credential helper. An empty name turns that off for one host.
fn without_helper(editor: &Editor, host: &str) -> Option<Addition> {
    let own = editor.get(&["credHelpers", host]);
    let helper = own.or(editor.get(&["credsStore"]));
    helper.map(|_| addition("credHelpers", host, Value::Text(String::new())))
}

fn go_value<'a>(editor: &'a Editor, name: &str) -> Option<&'a str> {
    editor.get(&[name])?.as_str().filter(|it| !it.is_empty())
}

fn go_setting<'a>(locations: &'a Locations, editor: &'a Editor, name: &str) -> Option<&'a str> {
    locations.variable(name).or(go_value(editor, name))
}

/// Returns what Go uses for a list that its file does not have. The list that we write replaces that, so it must contain it.
fn go_default(locations: &Locations, editor: &Editor, name: &str) -> anyhow::Result<String> {
    if name != "GOPROXY" {
        let private = go_setting(locations, editor, "GOPRIVATE");
        return Ok(private.unwrap_or_default().to_owned());
    }

    // Go writes statistics to the home folder, and a project can make it download another Go.
    let empty = tempfile::tempdir()?;
    let output = Command::new("go")
        .args(["env", name])
        .envs(["HOME", "XDG_CONFIG_HOME", "APPDATA"].map(|it| (it, empty.path())))
        .env("GOTOOLCHAIN", "local")
        .env_remove(name)
        .current_dir(empty.path())
        .stdin(Stdio::null())
        .output();
    let printed = output.ok().filter(|output| output.status.success());
    let text = printed.and_then(|output| String::from_utf8(output.stdout).ok());
    let proxies = text.context("`go env GOPROXY` failed, so the present proxies are unknown")?;
    Ok(proxies.trim().to_owned())
}

/// These paths can be in private Git repositories that the registry does not have, so they stay.
fn direct_modules(locations: &Locations, editor: &Editor) -> Option<String> {
    let with_value = |name| Some((name, go_setting(locations, editor, name)?));
    let (name, paths) = ["GONOPROXY", "GOPRIVATE"].into_iter().find_map(with_value)?;
    (paths != "none").then(|| {
        format!(
            "Go bypasses the registry for `{}`, because of `{name}`. If the registry has these modules, run `go env -w GONOPROXY=none`.",
            without_passwords(paths).escape_debug()
        )
    })
}

/// Returns notes about variables and other files that win over this setting.
pub(crate) fn outside_of_files(locations: &Locations, setting: &Setting) -> Vec<String> {
    let name = setting.key.last().map_or("", String::as_str);
    let (variables, files): (&[&str], &[(&str, &str)]) = match (setting.file, name) {
        (SettingsFile::Npmrc, "registry") => (
            &["NPM_CONFIG_REGISTRY", "npm_config_registry", "YARN_REGISTRY"],
            &[
                (".yarnrc", "registry"),
                (".config/pnpm/rc", "registry"),
                (".config/pnpm/auth.ini", "registry"),
                ("Library/Preferences/pnpm/rc", "registry"),
                ("Library/Preferences/pnpm/auth.ini", "registry"),
                ("AppData/Local/pnpm/config/rc", "registry"),
                ("AppData/Local/pnpm/config/auth.ini", "registry"),
            ],
        ),
        (SettingsFile::YarnrcYml, "npmRegistryServer") => (&["YARN_NPM_REGISTRY_SERVER"], &[]),
        (SettingsFile::PipConf, "index-url") => (
            &["PIP_INDEX_URL", "PIP_EXTRA_INDEX_URL"],
            &[
                (".pip/pip.conf", "extra-index-url"),
                ("/etc/pip.conf", "extra-index-url"),
                ("/Library/Application Support/pip/pip.conf", "extra-index-url"),
                ("pip/pip.ini", "extra-index-url"),
                ("C:/ProgramData/pip/pip.ini", "extra-index-url"),
            ],
        ),
        (SettingsFile::UvToml, "index-url") => {
            (&["UV_DEFAULT_INDEX", "UV_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL"], &[])
        }
        (SettingsFile::GoEnv, "GOPROXY") => (&["GOPROXY"], &[]),
        (SettingsFile::GoEnv, "GONOSUMDB") => (&["GONOSUMDB"], &[]),
        (SettingsFile::MavenSettings | SettingsFile::GradleInit, _) => {
            return Vec::from_iter(other_home_of_java(locations, setting.file));
        }
        (SettingsFile::PodmanRegistries, _) => {
            return Vec::from_iter(podman_machine(locations, &locations.path(setting.file)));
        }
        _ => (&[], &[]),
    };

    let mut set = Vec::from_iter(variables.iter().filter(|it| locations.variable(it).is_some()));
    set.dedup_by(|one, other| cfg!(windows) && one.eq_ignore_ascii_case(other));
    let mut notes: Vec<String> = set
        .iter()
        .map(|it| {
            format!(
                "The variable `{it}` wins over these settings. Remove it from your shell's profile."
            )
        })
        .collect();
    for (file, key) in files {
        let path = locations.home().join(file);
        let text = read(&path).ok().flatten().unwrap_or_default();
        if text.lines().any(|line| line.trim_start().starts_with(key)) {
            let shown = locations.shown(&path);
            notes.push(format!("`{key}` in {shown} bypasses the registry. Remove it."));
        }
    }
    notes
}

/// Outside of Linux, Podman pulls in a virtual machine, which has its own `registries.conf`.
pub(crate) fn podman_machine(locations: &Locations, file: &Path) -> Option<String> {
    (!locations.is_linux()).then(|| {
        format!(
            "Podman bypasses the registry until its machine has a copy of {} in /etc/containers/registries.conf.d. Use `podman machine ssh`.",
            locations.shown(file)
        )
    })
}

/// Whoever sets HOME expects no change outside of it, so the file is written there, although Java will not find it.
fn other_home_of_java(locations: &Locations, file: SettingsFile) -> Option<String> {
    let accounts = std::fs::read_to_string("/etc/passwd").ok()?;
    let is_home = |line: &str| line.split(':').nth(5).map(Path::new) == Some(locations.home());
    // Accounts of macOS and of directory services are not in this file.
    let user = format!("{}:", locations.variable("USER")?);
    let own = accounts.lines().find(|line| line.starts_with(&user))?;
    (locations.of_java(file).is_none() && !is_home(own)).then(|| {
        "Java ignores HOME, so it does not find this file. Add `-Duser.home=$HOME` to `MAVEN_OPTS` and `GRADLE_OPTS`.".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use cratekeeper_formats::settings_editor::Syntax;

    use super::*;

    fn apply(file: SettingsFile, text: &str, key: &[&str], value: Value) -> (String, Vec<String>) {
        let setting = Setting {
            file,
            key: key.iter().map(|part| (*part).to_owned()).collect(),
            value,
            has_token: false,
        };
        let mut editor = Editor::new(Syntax::of(file), text, Vec::new()).unwrap();
        let needs = complete(&Locations::with("linux", &[]), file, &editor, &[setting]).unwrap();
        for needed in &needs.settings {
            editor.apply(needed).unwrap();
        }
        (editor.text().to_owned(), needs.notes)
    }

    #[test]
    fn private_go_paths_stay_private_and_are_named() {
        let (file, old) = (SettingsFile::GoEnv, "GOPRIVATE=git.example/*\n");
        let ours = Value::Items(vec!["acme.example".to_owned()]);
        let (text, _) = apply(file, old, &["GONOSUMDB"], ours);
        assert_eq!(text, format!("{old}GONOSUMDB=acme.example,git.example/*\n"));

        let (_, notes) = apply(file, old, &["GOPROXY"], Value::Text("u".to_owned()));
        assert!(notes[0].contains("`git.example/*`, because of `GOPRIVATE`"));
    }

    #[test]
    fn secrets_for_the_old_registry_are_disabled_and_other_scopes_are_named() {
        let ours = || Value::Text("u".to_owned());
        let old = "_auth=a\n@acme:registry=o\n";
        let (text, notes) = apply(SettingsFile::Npmrc, old, &["registry"], ours());
        assert!(text.contains("setup: _auth=a\n"), "{text}");
        assert!(notes[0].starts_with("`@acme:registry`"));

        let scoped = "npmScopes:\n  acme:\n    npmAuthToken: a\n";
        let key = ["npmScopes", "acme", "npmRegistryServer"];
        let (yaml, _) = apply(SettingsFile::YarnrcYml, scoped, &key, ours());
        assert!(yaml.contains("setup:     npmAuthToken: a\n"), "{yaml}");
    }

    #[test]
    fn the_machine_of_podman_is_named_outside_of_linux() {
        let (file, value) = (SettingsFile::PodmanRegistries, Value::Text(String::new()));
        let setting = Setting { file, key: Vec::new(), value, has_token: false };
        let notes = |system| outside_of_files(&Locations::with(system, &[]), &setting).len();
        assert_eq!(["linux", "macos", "windows"].map(notes), [0, 1, 1]);
    }

    #[test]
    fn no_section_of_pip_keeps_another_index() {
        let (old, ours) = ("[download]\nINDEX_URL: b\n", Value::Text("a".to_owned()));
        let (text, _) = apply(SettingsFile::PipConf, old, &["global", "index-url"], ours);
        assert_eq!(
            text,
            "[download]\n# disabled by cratekeeper setup: INDEX_URL: b\n\n[global]\nindex-url = a\n"
        );
    }
}
