//! Settings as texts for people: lines to add to a file, or commands. No value needs escaping, because `Registry` and `Token` allow no quotes.

use super::{Setting, SettingsFile, Value, ruby};

/// Returns the lines that a file needs for those of the settings that belong in it, without a line break at the end.
pub fn by_hand(file: SettingsFile, settings: &[Setting]) -> String {
    let wanted: Vec<&Setting> =
        settings.iter().filter(|it| it.file == file && it.value != Value::Absent).collect();
    let lines = |line: fn(String, String) -> String| -> String {
        let pairs = wanted.iter().map(|it| (it.key.concat(), it.value.plain()));
        pairs.map(|(key, value)| line(key, value) + "\n").collect()
    };

    let text = match file {
        SettingsFile::CargoConfig
        | SettingsFile::CargoCredentials
        | SettingsFile::Bunfig
        | SettingsFile::UvToml => sections(&wanted, Value::quoted),
        SettingsFile::PipConf => sections(&wanted, Value::plain),
        SettingsFile::Npmrc | SettingsFile::GoEnv => lines(|key, value| format!("{key}={value}")),
        SettingsFile::Netrc => lines(|key, value| format!("machine {key} {value}")),
        SettingsFile::BundleConfig => lines(|key, value| format!("{key}: \"{value}\"")),
        SettingsFile::CargoAuthorities
        | SettingsFile::GradleInit
        | SettingsFile::PodmanRegistries => lines(|_, value| value),
        SettingsFile::YarnrcYml => yaml(&wanted),
        SettingsFile::MavenSettings => xml(&wanted),
        SettingsFile::DockerConfig | SettingsFile::PodmanAuth => {
            wanted.into_iter().map(json).collect()
        }
    };
    text.trim().to_owned()
}

impl Setting {
    /// Returns the client's own command for this setting, if it has one. Those of npm and pip delete the comments in their files.
    pub fn command(&self) -> Option<String> {
        let (key, value) = (self.key.join("."), self.value.plain());
        let command = match (self.file, &self.value) {
            (_, Value::Absent) => return None,
            (SettingsFile::Npmrc, _) => format!("npm config set {key} {value}"),
            (SettingsFile::PipConf, _) => format!("pip config set {key} {value}"),
            (SettingsFile::GoEnv, Value::Items(_)) => {
                format!("go env -w {key}=\"{value},$(go env {key})\"")
            }
            (SettingsFile::GoEnv, _) => format!("go env -w {key}={value}"),
            (SettingsFile::BundleConfig, _) => {
                let name = ruby::name_of(&key);
                format!("bundle config set --global {name} \"{value}\"")
            }
            _ => return None,
        };
        Some(command)
    }
}

impl Value {
    fn plain(&self) -> String {
        match self {
            Value::Text(text) => text.clone(),
            Value::True => true.to_string(),
            Value::Items(items) => items.join(","),
            Value::Absent => String::new(),
        }
    }

    fn quoted(&self) -> String {
        match self {
            Value::Text(text) => format!("\"{text}\""),
            Value::Items(items) => format!("[\"{}\"]", items.join("\", \"")),
            Value::True | Value::Absent => self.plain(),
        }
    }
}

/// Writes TOML or INI. The settings of a section follow each other.
fn sections(settings: &[&Setting], write: fn(&Value) -> String) -> String {
    let (mut text, mut open): (String, &[String]) = (String::new(), &[]);
    for setting in settings {
        let Some((name, section)) = setting.key.split_last() else {
            continue;
        };
        if section != open {
            let parts: Vec<String> = section.iter().map(|it| key(it)).collect();
            text += &format!("\n[{}]\n", parts.join("."));
            open = section;
        }
        text += &format!("{name} = {}\n", write(&setting.value));
    }
    text
}

fn yaml(settings: &[&Setting]) -> String {
    let (mut text, mut previous): (String, &[String]) = (String::new(), &[]);
    for setting in settings {
        let pairs = setting.key.iter().zip(previous);
        let shared = pairs.take_while(|(new, old)| new == old).count();
        for (depth, part) in setting.key.iter().enumerate().skip(shared) {
            text += &format!("\n{}{}:", "  ".repeat(depth), key(part));
        }
        text += &format!(" {}", setting.value.quoted());
        previous = &setting.key;
    }
    text
}

fn xml(settings: &[&Setting]) -> String {
    let list = |setting: &&Setting| {
        let name = setting.key.first().map_or("", String::as_str);
        let element = setting.value.plain().replace('\n', "\n  ");
        format!("  <{name}>{element}</{name}>\n")
    };
    let lists: String = settings.iter().map(list).collect();
    format!("<settings>\n{lists}</settings>")
}

fn json(setting: &Setting) -> String {
    let keys = setting.key.iter().rev();
    keys.fold(setting.value.quoted(), |inner, key| format!("{{ \"{key}\": {inner} }}"))
}

/// Quotes a key of TOML or YAML, unless it is a plain word.
fn key(part: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
    if part.chars().all(is_plain) {
        return part.to_owned();
    }
    format!("\"{part}\"")
}
