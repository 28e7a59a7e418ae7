//! A public source of gems, for tests, and ten gems of different kinds for it.

use std::collections::BTreeMap;
use std::ops::Deref;

use cratekeeper_domain::Checksum;
use cratekeeper_formats::gem::index::checksum;
use cratekeeper_formats::gem::{PublishedGem, specification};
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::json;
use toml::Table;

use crate::client::{Publishable, Upload};
use crate::file_upstream::FileUpstream;
use crate::tar_bytes::gzip;

const LONG_AGO: &str = "2020-01-01T00:00:00Z";
/// It needs no compiler.
const EXTENSION: &str = "File.write('Makefile', \"all:\\ninstall:\\nclean:\\n\")\n";

/// One version of a gem. Requiring it prints its file's name without the ending.
#[derive(Debug, Clone)]
pub struct Gem {
    pub name: String,
    /// Contains the platform, as in `1.0-java`.
    pub version: String,
    /// Names with requirements such as `~> 1.0`.
    pub dependencies: Vec<(String, String)>,
    pub ruby: String,
    pub license: String,
    pub has_extension: bool,
    /// It has the name of the gem.
    pub has_executable: bool,
    pub created_at: String,
    /// Further lines of its code.
    pub source: String,
}

impl Gem {
    pub fn new(name: &str, version: &str) -> Gem {
        Gem {
            name: name.to_owned(),
            version: version.to_owned(),
            dependencies: Vec::new(),
            ruby: ">= 0".to_owned(),
            license: "MIT".to_owned(),
            has_extension: false,
            has_executable: false,
            created_at: LONG_AGO.to_owned(),
            source: String::new(),
        }
    }

    #[must_use]
    pub fn needs(mut self, name: &str, versions: &str) -> Gem {
        self.dependencies.push((name.into(), versions.into()));
        self
    }

    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut Gem)) -> Gem {
        change(&mut self);
        self
    }

    pub fn stem(&self) -> String {
        format!("{}-{}", self.name, self.version)
    }

    /// The path of its file below the URL of a source.
    pub fn path(&self) -> String {
        format!("/gems/{}.gem", self.stem())
    }

    pub fn bytes(&self) -> Vec<u8> {
        let code = format!("puts '{}'\n{}", self.stem(), self.source);
        let mut files = vec![(format!("lib/{}.rb", self.name), code.clone().into_bytes())];
        if self.has_executable {
            files.push((format!("bin/{}", self.name), code.into_bytes()));
        }
        if self.has_extension {
            files.push(("ext/extconf.rb".to_owned(), EXTENSION.into()));
        }
        let paths: Vec<&str> = files.iter().map(|(path, _)| path.as_str()).collect();
        let description = gzip(self.description(&paths).as_bytes());
        archive(&[
            ("metadata.gz".to_owned(), description),
            ("data.tar.gz".to_owned(), gzip(&archive(&files))),
        ])
    }

    fn description(&self, files: &[&str]) -> String {
        let (name, license) = (&self.name, &self.license);
        let split = self.version.split_once('-');
        let (number, platform) = split.unwrap_or((&self.version, "ruby"));
        let dependency = |(name, versions): &(String, String)| {
            let versions = requirement(versions);
            format!(
                "!ruby/object:Gem::Dependency {{name: {name}, requirement: {versions}, type: !ruby/symbol runtime}}"
            )
        };
        let dependencies: Vec<String> = self.dependencies.iter().map(dependency).collect();
        let executables = if self.has_executable { name.as_str() } else { "" };
        let extensions = files.iter().find(|it| it.starts_with("ext/"));
        format!(
            "--- !ruby/object:Gem::Specification\nname: {name}\nversion: {}\nplatform: {platform}\nauthors: [Others]\nsummary: Public\n\
             date: 2020-01-01 00:00:00.000000000 Z\nlicenses: [{license}]\nfiles: [{}]\nrequire_paths: [lib]\nbindir: bin\n\
             executables: [{executables}]\nextensions: [{}]\ndependencies: [{}]\nrequired_ruby_version: {}\n\
             required_rubygems_version: {}\nrubygems_version: 3.3.15\nspecification_version: 4\n",
            version(number),
            files.join(", "),
            extensions.unwrap_or(&""),
            dependencies.join(", "),
            requirement(&self.ruby),
            requirement(">= 0"),
        )
    }

    fn line(&self) -> String {
        let needed = self.dependencies.iter();
        let needed: Vec<String> = needed.map(|(name, it)| format!("{name}:{it}")).collect();
        let (needed, hash) = (needed.join(","), Checksum::of(&self.bytes()));
        let (version, ruby, time) = (&self.version, &self.ruby, &self.created_at);
        format!("{version} {needed}|checksum:{hash},ruby:{ruby},created_at:{time}\n")
    }

    fn gemspec(&self) -> Vec<u8> {
        let needed = self.dependencies.iter();
        let needed: BTreeMap<_, _> = needed.map(|(name, it)| (name, [it])).collect();
        let facts = json!({"dependencies": needed, "ruby": [self.ruby], "rubygems": []});
        let described = specification(&PublishedGem {
            name: &self.name,
            version: &self.version,
            day: "2020-01-01",
            summary: "Public",
            facts: facts.to_string().as_bytes(),
        });
        described.expect("memory can be written")
    }
}

impl Publishable for Gem {
    fn upload(&self) -> Upload {
        Upload::new(Method::POST, "/gems/api/v1/gems", self.bytes())
    }
}

fn version(number: &str) -> String {
    format!("!ruby/object:Gem::Version {{version: '{number}'}}")
}

fn requirement(text: &str) -> String {
    let (operator, number) = text.split_once(' ').expect("an operator and a version");
    let number = version(number);
    format!("!ruby/object:Gem::Requirement {{requirements: [['{operator}', {number}]]}}")
}

fn archive(files: &[(String, Vec<u8>)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_ustar();
        header.set_size(content.len() as u64);
        header.set_mode(0o755);
        let added = archive.append_data(&mut header, path, &content[..]);
        added.expect("memory can be written");
    }
    archive.into_inner().expect("memory can be written")
}

/// Serves the compact index. Faults and requests are those of its [`FileUpstream`].
#[derive(Debug)]
pub struct GemUpstream {
    pub files: FileUpstream,
    /// By name, in the order of their publication.
    gems: Mutex<BTreeMap<String, Vec<Gem>>>,
}

impl Deref for GemUpstream {
    type Target = FileUpstream;

    fn deref(&self) -> &FileUpstream {
        &self.files
    }
}

impl GemUpstream {
    /// Starts with the well-known package for which the check of an upstream asks.
    pub async fn like_public() -> GemUpstream {
        let upstream = GemUpstream::start().await;
        upstream.add(&Gem::new("rake", "1.0"));
        upstream
    }

    pub async fn start() -> GemUpstream {
        let upstream = GemUpstream { files: FileUpstream::start().await, gems: Mutex::default() };
        upstream.write_document("/", "A source of gems.\n");
        upstream.rewrite_versions(LONG_AGO);
        upstream
    }

    /// The settings of a mirror of this source, for `upstream.NAME`.
    pub fn settings(&self) -> Table {
        self.files.settings("gem")
    }

    pub fn add(&self, gem: &Gem) {
        self.write_file(&gem.path(), gem.bytes());
        let gemspec = format!("/quick/Marshal.4.8/{}.gemspec.rz", gem.stem());
        self.write_file(&gemspec, gem.gemspec());
        self.change(&gem.name, &gem.version, |all| all.push(gem.clone()));
    }

    pub fn yank(&self, gem: &Gem) {
        self.remove(&gem.path());
        let keep_others = |all: &mut Vec<Gem>| all.retain(|it| it.version != gem.version);
        self.change(&gem.name, &format!("-{}", gem.version), keep_others);
    }

    /// Writes the list of all gems again, with one line for each, as public sources do once a month.
    pub fn rewrite_versions(&self, created_at: &str) {
        let mut list = format!("created_at: {created_at}\n---\n");
        for (name, all) in self.gems.lock().iter().filter(|(_, all)| !all.is_empty()) {
            let versions: Vec<&str> = all.iter().map(|it| it.version.as_str()).collect();
            let hash = checksum(info(all).as_bytes());
            list += &format!("{name} {} {hash}\n", versions.join(","));
        }
        self.write_document("/versions", list);
    }

    /// Adds ten gems. Returns the lines of a `Gemfile` that needs all of them.
    pub fn add_samples(&self) -> &'static str {
        let yanked = Gem::new("left_pad", "1.2");
        let platform = format!("1.0-{}-linux", std::env::consts::ARCH);
        let frame = Gem::new("frame", "2.0").needs("left_pad", "~> 1.0");
        for gem in [
            frame.needs("RedCloth", ">= 4"),
            Gem::new("left_pad", "1.1"),
            yanked.clone(),
            Gem::new("left_pad", "2.0"),
            Gem::new("RedCloth", "4.3.2"),
            Gem::new("native", "1.0"),
            Gem::new("native", "1.0-java"),
            Gem::new("native", &platform),
            Gem::new("preview", "1.0"),
            Gem::new("preview", "2.0.0.rc1"),
            Gem::new("http", "2"),
            Gem::new("http-2", "1.0").needs("http", ">= 0"),
            Gem::new("fast.json", "3.0").with(|it| it.has_extension = true),
            Gem::new("tool", "1.0").with(|it| it.has_executable = true),
            Gem::new("modern", "1.0"),
            Gem::new("modern", "2.0").with(|it| it.ruby = ">= 99".to_owned()),
        ] {
            self.add(&gem);
        }
        self.yank(&yanked);
        "gem 'frame'\ngem 'native'\ngem 'preview', '>= 2.0.0.a'\ngem 'http-2'\ngem 'fast.json'\ngem 'tool'\ngem 'modern'\n"
    }

    /// Writes the `info` of a gem, and appends a line about the changed version to the list of all gems.
    fn change(&self, name: &str, version: &str, change: impl FnOnce(&mut Vec<Gem>)) {
        let mut gems = self.gems.lock();
        let all = gems.entry(name.to_owned()).or_default();
        change(all);
        let text = info(all);
        let line = format!("{name} {version} {}\n", checksum(text.as_bytes()));
        self.write_document(&format!("/info/{name}"), text);
        let known = self.read("/versions").expect("the list exists");
        self.write_document("/versions", [&known[..], line.as_bytes()].concat());
    }
}

fn info(versions: &[Gem]) -> String {
    let lines: String = versions.iter().map(Gem::line).collect();
    format!("---\n{lines}")
}
