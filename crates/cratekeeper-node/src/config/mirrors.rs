//! `--mirror`: turns a list of words into upstreams and sources of advisories. They are only defaults, which the user's own keys override.

mod cargo;
mod clients;
mod file_hosts;
mod maven;
mod source;

use clap::Args;
use clap::builder::PossibleValuesParser;
use futures::future::join_all;
use toml::{Table, Value};

use self::clients::Client;
pub(crate) use self::source::LastSources;
use super::file::{ConfigFile, Policy, Upstream};
use super::presets::{PRESETS, Preset, add_advisories, expanded};

#[derive(Debug, Args)]
pub(crate) struct MirrorArguments {
    /// Mirror public registries, and read advisories about malware: `all`, or a list such as `npm,pypi,images`. The URLs for crates, npm, pypi,
    /// maven, go and gems come from the clients on this machine. `crates` means crates-io, and `images` means hub, ghcr, quay and k8s.
    /// `google` and `gradle` are Maven repositories.
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = words())]
    mirror: Vec<String>,
}

fn words() -> PossibleValuesParser {
    let groups = ["all", "crates", "images"].into_iter();
    let upstreams = Client::ALL.map(Client::upstream);
    let presets = presets_without_client().map(|preset| preset.upstream);
    PossibleValuesParser::new(groups.chain(upstreams).chain(presets))
}

fn presets_without_client() -> impl Iterator<Item = &'static Preset> {
    PRESETS.iter().filter(|preset| !Client::ALL.map(Client::upstream).contains(&preset.upstream))
}

/// What a command knows about the registry that gets the mirrors.
pub(crate) struct MirrorContext<'a> {
    /// Contains only the keys that the user has set.
    pub(crate) explicit: &'a ConfigFile,
    pub(crate) public_url: &'a str,
    /// Further URLs at which clients may know this registry.
    pub(crate) other_urls: Vec<String>,
    pub(crate) last: &'a LastSources,
    /// Returns the sentence that says how to set the URL of this upstream.
    pub(crate) remedy: fn(&str) -> String,
}

#[derive(Default)]
pub(crate) struct MirrorPlan {
    /// The sections `upstream` and `policy`.
    pub(crate) keys: Table,
    /// What is mirrored from where, and what is not.
    pub(crate) lines: Vec<String>,
    /// The presets whose packages the Maven upstream already has.
    covered: Vec<String>,
}

/// Upstreams by name, before the user's keys are applied.
type Sections = Vec<(&'static str, Upstream)>;

impl MirrorArguments {
    /// Asks the clients on this machine. If one has no usable answer, only its upstream is missing.
    pub(crate) async fn plan(&self, context: &MirrorContext<'_>) -> MirrorPlan {
        if self.mirror.is_empty() {
            return MirrorPlan::default();
        }
        let is_wanted = |client: &Client| {
            let name = client.upstream();
            let group = if *client == Client::Cargo { "crates" } else { name };
            self.has_any(&["all", group, name]) && !context.replaces(name, &client.section())
        };
        let clients = Vec::from_iter(Client::ALL.into_iter().filter(is_wanted));
        let found = join_all(clients.iter().map(|it| source::find(*it, context))).await;

        let (mut sections, mut lines, mut covered) = (Sections::new(), Vec::new(), Vec::new());
        for (client, (choice, line)) in clients.into_iter().zip(found) {
            if let Some(source) = choice {
                sections.push((client.upstream(), source.section(client)));
                covered.extend(source.covers);
            }
            lines.push(line);
        }
        lines.extend(self.add_presets(context, &covered, &mut sections));

        let keys = keys(&sections, context.explicit);
        MirrorPlan { keys, lines, covered }
    }

    fn has_any(&self, words: &[&str]) -> bool {
        self.mirror.iter().any(|it| words.contains(&it.as_str()))
    }

    /// Returns the line that names them.
    fn add_presets(
        &self,
        context: &MirrorContext<'_>,
        covered: &[String],
        sections: &mut Sections,
    ) -> Option<String> {
        let has_maven = formats(sections, context.explicit).any(|it| it == "maven");
        let mut named = Vec::new();
        for preset in presets_without_client() {
            let (name, all_keys) = (preset.upstream, expanded(&preset.section()));
            let is_covered = covered.iter().any(|it| it == name)
                && !context.explicit.upstream.contains_key(name);
            let groups: &[&str] = match preset.format {
                "image" => &["all", "images"],
                // Alone, these repositories would make `setup` connect builds to a registry that lacks most artifacts.
                "maven" if !has_maven || is_covered => &[],
                _ => &["all"],
            };
            let is_wanted = self.has_any(groups) || self.has_any(&[name]);
            if !is_wanted || context.replaces(name, &all_keys) {
                continue;
            }

            if context.explicit_keys(name).index.is_some() {
                // A cache of the registry has the same names, but not the same hosts.
                let hosts = Vec::new();
                sections.push((name, Upstream { hosts, ..all_keys }));
            } else {
                sections.push((name, preset.section()));
                named.push(format!("{name}={}", preset.name));
            }
        }
        (!named.is_empty()).then(|| format!("Mirrors from presets: {}", named.join(", ")))
    }
}

impl MirrorContext<'_> {
    fn explicit_keys(&self, upstream: &str) -> Upstream {
        let keys = self.explicit.upstream.get(upstream);
        keys.cloned().unwrap_or_default()
    }

    /// Returns whether an upstream of the user has the same packages under another name, or a preset under this one.
    fn replaces(&self, name: &str, ours: &Upstream) -> bool {
        let mut others = self.explicit.upstream.iter();
        others.any(|(other, keys)| match keys.index {
            None => false,
            Some(_) if other == name => Preset::of(keys).is_some(),
            Some(_) => overlap(ours, &expanded(keys)),
        })
    }
}

fn overlap(ours: &Upstream, theirs: &Upstream) -> bool {
    let share = |ours: &[String], theirs: &[String]| ours.iter().any(|it| theirs.contains(it));
    if ours.format != theirs.format {
        return false;
    }
    let host_of = |keys: &Upstream| Some(url::Url::parse(keys.index.as_ref()?).ok()?.origin());
    match ours.format.as_str() {
        "crate" => ours.index == theirs.index,
        "image" => {
            share(&ours.image_hosts, &theirs.image_hosts) || host_of(ours) == host_of(theirs)
        }
        _ if ours.packages.is_empty() => theirs.packages.is_empty(),
        _ => share(&ours.packages, &theirs.packages),
    }
}

/// Returns the formats of all upstreams, including the user's.
fn formats<'a>(sections: &'a Sections, explicit: &'a ConfigFile) -> impl Iterator<Item = String> {
    let is_other = move |(name, _): &(&String, &Upstream)| sections.iter().all(|it| it.0 != *name);
    let others = explicit.upstream.iter().filter(is_other).map(|it| it.1);
    let all = sections.iter().map(|it| &it.1).chain(others);
    all.map(|keys| expanded(keys).format)
}

/// Leaves out defaults, and sources of advisories that no upstream needs.
fn keys(sections: &Sections, explicit: &ConfigFile) -> Table {
    let table = |keys: &Upstream| Table::try_from(keys).expect("a section is plain data");
    let defaults = table(&Upstream::default());
    let mut upstreams = Table::new();
    for (name, section) in sections {
        let mut keys = table(section);
        keys.retain(|key, value| defaults.get(key) != Some(&*value));
        upstreams.insert((*name).to_owned(), keys.into());
    }

    let mut sources = Policy::default();
    for format in formats(sections, explicit) {
        add_advisories(&mut sources, &format);
    }
    let policy = Table::try_from(sources).expect("a section is plain data");

    let both = [("upstream", upstreams), ("policy", policy)].into_iter();
    both.filter(|(_, keys)| !keys.is_empty())
        .map(|(name, keys)| (name.to_owned(), Value::from(keys)))
        .collect()
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    /// No list in these tests needs a client.
    async fn planned(list: &str, explicit: &str) -> String {
        let mirror = list.split(',').map(str::to_owned).collect();
        let context = MirrorContext {
            explicit: &toml::from_str(explicit).expect("known keys"),
            public_url: "https://registry.example.com",
            other_urls: Vec::new(),
            last: &LastSources::default(),
            remedy: str::to_owned,
        };
        let plan = MirrorArguments { mirror }.plan(&context).await;
        let text = format!("{}\n{}", plan.lines.join("\n"), plan.keys);
        text.replace("\n\n", "\n")
    }

    #[tokio::test]
    async fn only_sources_of_advisories_that_are_needed_are_turned_on() {
        let explicit =
            "upstream.crates-io.index = 'crates.io'\nupstream.gems.index = 'rubygems.org'";
        assert_snapshot!(planned("crates,gems", explicit).await.trim(), @r#"
        [policy]
        advisories = "https://codeload.github.com/rustsec/advisory-db/tar.gz/refs/heads/main"
        osv = "https://osv-vulnerabilities.storage.googleapis.com/"
        "#);
        let images = planned("images", "upstream.hub.contact = 'me'").await;
        assert!(images.contains("hub=docker.io, ghcr=ghcr.io, quay=quay.io, k8s="));
        assert!(!images.contains("policy"), "{images}");
    }

    #[tokio::test]
    async fn explicit_upstreams_win() {
        let explicit = r#"[upstream]
            public = { index = "crates.io" }
            js = { format = "npm", index = "https://npm.example.net" }
            github = { format = "image", index = "https://ghcr.io" }
            quay = { index = "registry.k8s.io" }
            hub = { index = "https://cache.example.net" }"#;
        let plan = planned("crates,npm,images", explicit).await;
        let (_, upstreams) = plan.split_once("[upstream.").expect("one upstream");
        assert!(upstreams.starts_with("hub]\nformat = \"image\"\nimage_hosts = [\"docker.io\"]"));
        assert!(!upstreams.contains("[upstream."), "{plan}");
    }
}
