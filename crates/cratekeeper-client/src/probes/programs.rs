//! Finds the program of a client on `PATH`.

use std::env;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_formats::client_settings::Client;

use super::run::{Folder, Invocation};

const VERSION_TIMEOUT: Duration = Duration::from_secs(60);

/// On Windows, many clients are scripts such as `npm.cmd`. The file without an extension next to them is for other shells.
const EXTENSIONS: &[&str] = if cfg!(windows) { &["exe", "cmd", "bat"] } else { &[""] };

pub(super) fn find(client: Client) -> Option<PathBuf> {
    let names: &[&str] = match client {
        Client::Cargo => &["cargo"],
        Client::Npm => &["npm"],
        Client::Pnpm => &["pnpm"],
        Client::Yarn1 | Client::Yarn => &["yarn", "yarnpkg"],
        Client::Bun => &["bun"],
        Client::Pip => &["pip", "pip3"],
        Client::Uv => &["uv"],
        Client::Maven => &["mvn"],
        Client::Gradle => &["gradle"],
        Client::Go => &["go"],
        Client::Bundler => &["bundle"],
        Client::Docker => &["docker"],
        Client::Podman => &["podman"],
    };
    names.iter().find_map(|name| find_program(name))
}

pub(crate) fn find_program(name: &str) -> Option<PathBuf> {
    let folders: Vec<PathBuf> = env::split_paths(&env::var_os("PATH")?).collect();
    find_in(&folders, name)
}

/// Skips relative folders, because they belong to the current project.
fn find_in(folders: &[PathBuf], name: &str) -> Option<PathBuf> {
    let absolute = folders.iter().filter(|folder| folder.is_absolute());
    absolute
        .flat_map(|folder| {
            let file = folder.join(name);
            EXTENSIONS.iter().map(move |it| file.with_extension(it))
        })
        .find(|file| is_program(file))
}

fn is_program(file: &Path) -> bool {
    #[cfg(unix)]
    if rustix::fs::access(file, rustix::fs::Access::EXEC_OK).is_err() {
        return false;
    }
    file.is_file()
}

/// Returns which Yarn this program starts outside of a project. `None` if it starts none, as with Corepack before its first download.
pub(super) async fn yarn_at(program: &Path) -> Option<Client> {
    let (folder, invocation) = (Folder::create().ok()?, Invocation::new("--version"));
    let output = folder.run(program, &invocation, VERSION_TIMEOUT).await;
    yarn_in(&output.ok()?.text)
}

fn yarn_in(output: &str) -> Option<Client> {
    let major = |line: &str| line.split_once('.')?.0.parse::<u32>().ok();
    match output.lines().find_map(major)? {
        0 | 1 => Some(Client::Yarn1),
        _ => Some(Client::Yarn),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_of_yarn_may_follow_warnings() {
        let warning = "warning package.json: No license field\n1.22.22\n";
        assert_eq!(yarn_in(warning), Some(Client::Yarn1));
        assert_eq!(yarn_in("4.18.1\r\n"), Some(Client::Yarn));
        assert_eq!(yarn_in("Network access disabled.\nNode.js v20.1.0"), None);
    }

    #[test]
    fn a_folder_is_not_a_program() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("go")).unwrap();
        assert_eq!(find_in(&[folder.path().to_owned()], "go"), None);
    }
}
