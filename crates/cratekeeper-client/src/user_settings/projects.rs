//! The settings files of the projects that a job is likely to build: above the current folder, and below it.

use std::fs;
use std::path::{Path, PathBuf};

use cratekeeper_formats::client_settings::Client;

use crate::client::CargoFiles;
use crate::text_file::read_text_lossy;

/// Maximum number of folders that are searched downward. The nearest come first.
const FOLDERS_MAX: usize = 5000;
const OUTPUT_FOLDERS: [&str; 3] = ["node_modules", "target", "vendor"];

pub(crate) struct Projects {
    folders: Vec<PathBuf>,
}

impl Projects {
    pub(crate) fn around(here: &Path) -> Projects {
        let (mut folders, mut searched) = (vec![here.to_owned()], 0);
        while let Some(folder) = folders.get(searched) {
            let entries = fs::read_dir(folder).into_iter().flatten().flatten();
            let below = entries.filter(can_be_project).map(|entry| entry.path());
            folders.extend(below.take(FOLDERS_MAX - folders.len()));
            searched += 1;
        }

        folders.extend(here.ancestors().skip(1).map(Path::to_owned));
        Projects { folders }
    }

    /// Returns whether there may be more folders than were searched.
    pub(crate) fn is_partial(&self) -> bool {
        self.folders.len() >= FOLDERS_MAX
    }

    /// Returns the files with these names, with their texts.
    pub(crate) fn files(&self, names: &[&str]) -> Vec<(PathBuf, String)> {
        let folders = self.folders.iter();
        let files = folders.flat_map(|folder| names.iter().map(|name| folder.join(name)));
        let with_text = |file: PathBuf| read_text_lossy(&file).ok().map(|text| (file, text));
        files.filter_map(with_text).collect()
    }

    /// Returns each configuration file of cargo, without those above it.
    pub(crate) fn cargo_configs(&self) -> Vec<(PathBuf, CargoFiles)> {
        let parse = |(file, text): (PathBuf, String)| {
            let content = CargoFiles::from_content(&file, toml::from_str(&text).ok()?);
            Some((file, content))
        };
        self.files(&[".cargo/config", ".cargo/config.toml"]).into_iter().filter_map(parse).collect()
    }

    /// Returns the clients that these projects can need. If that is unclear, it returns all.
    pub(crate) fn clients(&self) -> Vec<Client> {
        let has = |name: &&str| self.folders.iter().any(|folder| folder.join(name).is_file());
        let found =
            Vec::from_iter(Client::ALL.into_iter().filter(|it| project_files(*it).iter().any(has)));
        if found.is_empty() || self.is_partial() { Client::ALL.to_vec() } else { found }
    }
}

fn project_files(client: Client) -> &'static [&'static str] {
    match client {
        Client::Cargo => &["Cargo.toml"],
        Client::Npm | Client::Pnpm | Client::Yarn1 | Client::Yarn | Client::Bun => {
            &["package.json"]
        }
        Client::Pip | Client::Uv => &["pyproject.toml", "requirements.txt", "setup.py", "Pipfile"],
        Client::Maven => &["pom.xml"],
        Client::Gradle => &["build.gradle", "build.gradle.kts", "gradlew"],
        Client::Go => &["go.mod"],
        Client::Bundler => &["Gemfile"],
        Client::Docker | Client::Podman => {
            &["Dockerfile", "Containerfile", "compose.yaml", "docker-compose.yml"]
        }
    }
}

fn can_be_project(entry: &fs::DirEntry) -> bool {
    let name = entry.file_name();
    let is_hidden = name.as_encoded_bytes().starts_with(b".");
    let is_output = OUTPUT_FOLDERS.iter().any(|it| name == *it);
    !is_hidden && !is_output && entry.file_type().is_ok_and(|it| it.is_dir())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn projects_are_above_and_below_but_not_in_dependencies() {
        let root = tempfile::tempdir().unwrap();
        for place in ["", "job/apps/web", "job/node_modules/a", "other"] {
            let folder = root.path().join(place);
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join("sample.yml"), place).unwrap();
        }

        let found = Projects::around(&root.path().join("job")).files(&["sample.yml"]);
        let places = Vec::from_iter(found.into_iter().map(|(_, text)| text));
        assert_eq!(places, ["job/apps/web", ""]);
    }
}
