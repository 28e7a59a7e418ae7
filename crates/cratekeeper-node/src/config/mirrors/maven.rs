//! Finds the URL of Maven's repository `central` in its settings and its installation. Maven itself needs a plugin to print it, and downloads that first.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::{env, mem};

use anyhow::{Context, anyhow, ensure};
use cratekeeper_client::text_file::read_text_lossy;
use cratekeeper_formats::archive::zip;
use xmlparser::{ElementEnd, Token, Tokenizer};

use crate::config::presets::PRESETS;

/// The parent of all projects, in a library of Maven 3.
const SUPER_POM: &str = "org/apache/maven/model/pom-4.0.0.xml";
const LIBRARY_BYTES_MAX: u64 = 64 << 20;
const DEPTH_MAX: usize = 64;

/// `version` is the output of `mvn --version`. Without it, only a URL in the user's settings counts. Also returns the presets
/// whose repositories have the same mirror.
pub(super) fn central(
    version: anyhow::Result<Option<String>>,
) -> anyhow::Result<(String, Vec<String>)> {
    let installation = version.and_then(|printed| {
        let text = printed.context("Maven is not installed")?;
        let home = text.lines().find_map(|it| it.strip_prefix("Maven home: "));
        home.map(PathBuf::from).context("Maven names no home")
    });

    let of_user = env::home_dir().map(|home| home.join(".m2/settings.xml"));
    let global = installation.iter().map(|it| it.join("conf/settings.xml"));
    let mut settings = Vec::new();
    for file in of_user.into_iter().chain(global) {
        let document = match read_text_lossy(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            text => text.map_err(Into::into).and_then(|it| Element::parse(&it)),
        };
        settings.push(document.with_context(|| format!("{} is unreadable", file.display()))?);
    }

    let url = match configured(&settings, "central") {
        Some(url) => url.to_owned(),
        None => built_in(&installation?).context("Maven names no repository `central`")?,
    };
    let others = PRESETS.iter().filter(|it| it.format == "maven").map(|it| it.upstream);
    let covered = others.filter(|id| configured(&settings, id) == Some(url.as_str()));
    let complete = interpolated(&url, |name| env::var(name).ok());
    Ok((
        complete.context("Maven's URL has an unknown property")?,
        covered.map(str::to_owned).collect(),
    ))
}

/// As in Maven, a mirror of exactly this repository wins over patterns, and earlier settings over later ones.
fn configured<'a>(settings: &'a [Element], id: &str) -> Option<&'a str> {
    let all = |path| settings.iter().flat_map(move |file| file.all(path));
    let mirrors = || all("settings/mirrors/mirror").filter(|it| it.text("blocked") != "true");
    let mirror = mirrors()
        .find(|it| it.text("mirrorOf") == id)
        .or_else(|| mirrors().find(|it| includes(it.text("mirrorOf"), id)));

    let is_active = |profile: &&Element| {
        let mut active = all("settings/activeProfiles/activeProfile");
        profile.text("activation/activeByDefault") == "true"
            || active.any(|it| it.content.trim() == profile.text("id"))
    };
    let profiles = all("settings/profiles/profile").filter(is_active);
    let mut repositories = profiles.flat_map(|it| it.all("repositories/repository"));

    let chosen = mirror.or_else(|| repositories.find(|it| it.text("id") == id))?;
    Some(chosen.text("url"))
}

fn includes(mirror_of: &str, id: &str) -> bool {
    let patterns = || mirror_of.split(',').map(str::trim);
    patterns().any(|it| [id, "*", "external:*"].contains(&it))
        && patterns().all(|it| it.strip_prefix('!') != Some(id))
}

/// Maven 4 has the default in a property, and Maven 3 in its super POM.
fn built_in(installation: &Path) -> Option<String> {
    let properties = |file: &Path| {
        let text = read_text_lossy(file).ok()?;
        let mut pairs = text.lines().filter_map(|line| line.split_once('='));
        let (_, url) = pairs.find(|(key, _)| key.trim() == "maven.repo.central")?;
        Some(url.trim().to_owned())
    };
    let search = |folder: &str, part: &str, read: &dyn Fn(&Path) -> Option<String>| {
        let entries = fs::read_dir(installation.join(folder)).ok()?.flatten();
        let mut files = entries.filter(|it| it.file_name().to_string_lossy().contains(part));
        files.find_map(|file| read(&file.path()))
    };
    search("conf", ".properties", &properties)
        .or_else(|| search("lib", "model-builder", &in_super_pom))
}

fn in_super_pom(library: &Path) -> Option<String> {
    let archive = zip::open(File::open(library).ok()?, LIBRARY_BYTES_MAX).ok()?;
    let text = archive.read(archive.files.get(SUPER_POM)?, |it| io::read_to_string(it));
    let pom = Element::parse(&text.ok()?).ok()?;
    let repositories = pom.all("project/repositories/repository");
    Some(repositories.first()?.text("url").to_owned())
}

/// Replaces `${env.NAME}` and `${env.NAME:-DEFAULT}`. Returns `None` for other properties.
fn interpolated(text: &str, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let mut parts = text.split("${");
    let mut result = parts.next()?.to_owned();
    for part in parts {
        let (property, rest) = part.strip_prefix("env.")?.split_once('}')?;
        result += &match property.split_once(":-") {
            Some((name, default)) => variable(name).unwrap_or_else(|| default.to_owned()),
            None => variable(property)?,
        };
        result += rest;
    }
    Some(result)
}

#[derive(Default)]
struct Element {
    name: String,
    content: String,
    children: Vec<Element>,
}

impl Element {
    /// Returns the document, whose child is the root element. Errors contain no text, because settings have passwords.
    fn parse(text: &str) -> anyhow::Result<Element> {
        let (mut current, mut parents) = (Element::default(), Vec::new());
        for token in Tokenizer::from(text.trim_start()) {
            match token.map_err(|error| anyhow!("line {} is not valid XML", error.pos().row))? {
                Token::ElementStart { local, .. } => {
                    ensure!(parents.len() < DEPTH_MAX, "it is nested too deeply");
                    parents.push(mem::take(&mut current));
                    current.name = local.to_string();
                }
                Token::ElementEnd { end, .. } if end != ElementEnd::Open => {
                    let parent = parents.pop().context("it closes too many elements")?;
                    let child = mem::replace(&mut current, parent);
                    current.children.push(child);
                }
                Token::Text { text } | Token::Cdata { text, .. } => current.content += &text,
                _ => {}
            }
        }
        ensure!(parents.is_empty(), "it ends too early");
        Ok(current)
    }

    /// Returns the elements at a path such as `mirrors/mirror`.
    fn all(&self, path: &str) -> Vec<&Element> {
        path.split('/').fold(vec![self], |parents, name| {
            let children = parents.into_iter().flat_map(|it| &it.children);
            children.filter(|child| child.name == name).collect()
        })
    }

    fn text(&self, path: &str) -> &str {
        let first = self.all(path).into_iter().next();
        first.map_or("", |element| element.content.trim())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url_of(files: &[&str]) -> Option<String> {
        let parse = |it: &&str| Element::parse(&format!("<settings>{it}</settings>")).unwrap();
        configured(&Vec::from_iter(files.iter().map(parse)), "central").map(str::to_owned)
    }

    fn mirror(of: &str, url: &str) -> String {
        format!(
            "<mirrors><mirror><mirrorOf>{of}</mirrorOf><id/>\r\n<url> {url} </url></mirror></mirrors>"
        )
    }

    #[test]
    fn the_mirror_is_the_one_that_maven_would_choose() {
        let (all, exact) = (mirror("*, !own", "all"), mirror("central", "exact"));
        assert_eq!(url_of(&[&all, &mirror("external:*", "later")]).unwrap(), "all");
        assert_eq!(url_of(&[&all, &exact]).unwrap(), "exact");
        assert_eq!(url_of(&[&format!("<!-- {exact} -->")]), None);
        for other in ["*,!central", "external:http:*", "snapshots"] {
            assert_eq!(url_of(&[&mirror(other, "other")]), None);
        }
    }

    #[test]
    fn only_active_profiles_replace_central() {
        let profile = "<profiles><profile><id>work</id><repositories><repository><id>central</id><url>ours</url></repository></repositories></profile></profiles>";
        let active = "<activeProfiles><activeProfile>work</activeProfile></activeProfiles>";
        assert_eq!(url_of(&[profile]), None);
        assert_eq!(url_of(&[profile, active]).unwrap(), "ours");
        assert!(Element::parse("<settings><mirrors>").is_err());
    }

    #[test]
    fn variables_are_replaced() {
        let replaced = |text| interpolated(text, |name| (name == "HOST").then(|| "a".to_owned()));
        assert_eq!(replaced("//${env.HOST}/${env.PART:-b}/").unwrap(), "//a/b/");
        assert_eq!(replaced("${env.PART}"), None);
        assert_eq!(replaced("${company.url}"), None);
    }
}
