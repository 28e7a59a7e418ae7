//! Programs that push and pull images. Each user has a home directory of its own, so credentials are not shared.

use std::fs;
use std::path::{Path, PathBuf};

use cratekeeper_tests::{Outcome, Scratch, require_tool};
use tokio::process::Command;

/// A program and the arguments of its commands. `HOST`, `IMAGE`, `DIRECTORY`, `USER` and `SECRET` are replaced.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) name: &'static str,
    login: &'static str,
    /// Pushes an index from the tag `all` of a directory with the layout of OCI.
    push: &'static str,
    /// Pulls an index to such a directory.
    pull: &'static str,
}

pub(crate) static PROGRAMS: [Program; 3] = [
    Program {
        name: "skopeo",
        login: "login --tls-verify=false --username USER --password SECRET HOST",
        push: "copy --insecure-policy --all --dest-tls-verify=false oci:DIRECTORY:all docker://IMAGE",
        pull: "copy --insecure-policy --all --src-tls-verify=false docker://IMAGE oci:DIRECTORY:all",
    },
    Program {
        name: "crane",
        login: "auth login HOST --username USER --password SECRET",
        push: "push DIRECTORY IMAGE --index",
        pull: "pull --format oci IMAGE DIRECTORY",
    },
    Program {
        name: "oras",
        login: "login --plain-http --username USER --password SECRET HOST",
        push: "cp --from-oci-layout DIRECTORY:all --to-plain-http IMAGE",
        pull: "cp --from-plain-http IMAGE --to-oci-layout DIRECTORY:all",
    },
];

/// A person or job that uses a program.
#[derive(Debug)]
pub(crate) struct User<'a> {
    program: &'a Program,
    path: PathBuf,
    home: PathBuf,
    /// `127.0.0.1:PORT`.
    host: &'a str,
}

impl Program {
    /// The path of the program. If Go was missing when the tools were installed, the test is skipped.
    pub(crate) fn path(&self) -> Option<PathBuf> {
        require_tool(self.name)
    }

    /// Begins to use the program without credentials.
    pub(crate) fn user<'a>(
        &'a self,
        path: &Path,
        scratch: &Scratch,
        who: &str,
        host: &'a str,
    ) -> User<'a> {
        let home = scratch.path().join(format!("{}-{who}", self.name));
        fs::create_dir_all(&home).expect("the test's directory is writable");
        User { program: self, path: path.to_owned(), home, host }
    }
}

impl User<'_> {
    pub(crate) async fn login(&self, user: &str, secret: &str) -> Outcome {
        let values = [("USER", user), ("SECRET", secret)];
        self.run(self.program.login, &values).await
    }

    /// Pushes the tag `all` of this directory.
    pub(crate) async fn push(&self, directory: &Path, image: &str) -> Outcome {
        self.copy(self.program.push, directory, image).await
    }

    /// Pulls an image to this directory.
    pub(crate) async fn pull(&self, image: &str, directory: &Path) -> Outcome {
        self.copy(self.program.pull, directory, image).await
    }

    async fn copy(&self, command: &str, directory: &Path, image: &str) -> Outcome {
        let (directory, image) = (directory.display(), format!("{}/{image}", self.host));
        let values = [("DIRECTORY", &*directory.to_string()), ("IMAGE", &image)];
        self.run(command, &values).await
    }

    /// Runs other commands of the program.
    pub(crate) async fn run(&self, command: &str, values: &[(&str, &str)]) -> Outcome {
        let arguments = command.split(' ').map(|argument| {
            let argument = argument.replace("HOST", self.host);
            values.iter().fold(argument, |argument, (name, value)| argument.replace(name, value))
        });
        let output = Command::new(&self.path)
            .args(arguments)
            .env("HOME", &self.home)
            .env("DOCKER_CONFIG", &self.home)
            .env("XDG_RUNTIME_DIR", &self.home)
            .env("REGISTRY_AUTH_FILE", self.home.join("auth.json"))
            .env("NO_PROXY", "127.0.0.1")
            .kill_on_drop(true)
            .output()
            .await;
        output.expect("the program starts").into()
    }
}

/// Panics unless the program succeeded.
pub(crate) fn succeeded(what: &str, outcome: &Outcome) {
    let Outcome { stdout, stderr, .. } = outcome;
    assert!(outcome.success, "{what}: {stdout}{stderr}");
}

/// Panics unless the program failed and printed these words.
pub(crate) fn failed(what: &str, outcome: &Outcome, words: &str) {
    let all = format!("{}{}", outcome.stdout, outcome.stderr);
    assert!(!outcome.success, "{what} succeeded: {all}");
    assert!(all.contains(words), "{what} does not print `{words}`: {all}");
}
