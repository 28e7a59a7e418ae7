//! The variable of Maven, and what wins over it.

use std::path::{Path, PathBuf};

use anyhow::Context;
use cratekeeper_formats::client_settings::Client;

use super::{FileSettings, Variables, parent, text_of};
use crate::environment::overlay::{link, link_missing};
use crate::environment::shell::Shell;
use crate::text_file::read_text_lossy;

impl Variables<'_> {
    /// Only Maven 3.9 and later have a variable for arguments.
    pub(super) fn maven(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        let copy = self.copy(needs, "maven/.m2")?;
        let real = self.locations.path(needs.file);
        if self.is_used(Client::Maven) {
            // Only a folder that exists gets a link, so a CI system would never find anything to cache. After an error, Maven uses ours.
            let _ = std::fs::create_dir_all(parent(&real).join("repository"));
        }
        link_missing(parent(&real), parent(&copy))?;

        let home = home_option(parent(parent(&copy)), self.shell)?;
        let options = self.locations.variable("MAVEN_OPTS").unwrap_or_default();
        self.set("MAVEN_OPTS", format!("{options} {home}").trim());
        self.note_bypasses_of_maven();
        Ok(())
    }

    fn note_bypasses_of_maven(&mut self) {
        let replaces = |line: &str| {
            let assignment = line.trim_start().trim_start_matches("export ");
            let value = assignment.strip_prefix("MAVEN_OPTS=");
            value.is_some_and(|it| !it.contains("MAVEN_OPTS"))
        };
        for file in [self.locations.home().join(".mavenrc"), PathBuf::from("/etc/mavenrc")] {
            if read_text_lossy(&file).is_ok_and(|text| text.lines().any(replaces)) {
                self.note_bypass("Maven", "MAVEN_OPTS", &file);
            }
        }

        let names_settings = |word: &str| word.starts_with("-s") || word.starts_with("--settings");
        for (file, text) in self.projects.files(&[".mvn/maven.config"]) {
            if text.split_whitespace().any(names_settings) {
                self.note_bypass("Maven", "--settings", &file);
            }
        }

        let forced = self.locations.variable("_JAVA_OPTIONS");
        if forced.is_some_and(|it| it.contains("-Duser.home=")) {
            let text = "Maven bypasses the registry, because of `-Duser.home` in `_JAVA_OPTIONS`.";
            self.notes.insert(text.to_owned());
        }
    }
}

/// Maven's shell script splits its options at spaces, so such a folder gets a link in another place. Its script for Windows accepts quotes.
fn home_option(folder: &Path, shell: Shell) -> anyhow::Result<String> {
    let option = format!("-Duser.home={}", text_of(folder)?);
    if !option.contains(char::is_whitespace) {
        return Ok(option);
    } else if cfg!(windows) && shell != Shell::Posix {
        return Ok(format!("\"{option}\""));
    }

    let linked = tempfile::Builder::new()
        .prefix("cratekeeper-maven-")
        .disable_cleanup(true)
        .make_in("/tmp", |path| link(folder, path));
    linked.map(|it| format!("-Duser.home={}", it.path().display())).with_context(|| {
        format!(
            "cannot pass {} to Maven, because it contains a space. Choose another folder in {}",
            folder.display(),
            if cfg!(windows) { "TMP" } else { "TMPDIR" }
        )
    })
}
