//! The file in which `cratekeeper login` keeps the URL of a registry, and the token for it.

use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context, anyhow, ensure};
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;
use url::Url;

use super::server_url;
use crate::text_file::read_text;

/// If this variable is set, no command reads or writes the file. Tests and shared runners need that.
const NO_LOGIN: &str = "CRATEKEEPER_NO_LOGIN";

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct StoredLogin {
    pub(crate) server: String,
    pub(crate) token: String,
    /// Absolute path of the CA certificates to trust for this registry.
    pub(crate) ca_file: Option<PathBuf>,
}

impl StoredLogin {
    /// Returns the path of the user's file. Only variables decide it, so a process with a cleared environment has none.
    pub(crate) fn file() -> anyhow::Result<PathBuf> {
        let is_allowed = env::var_os(NO_LOGIN).is_none_or(|value| value.is_empty());
        ensure!(is_allowed, "cannot use a stored login: {NO_LOGIN} is set");

        // With a relative path, the current project could choose the registry, or receive the token.
        let folder = |name| Some(PathBuf::from(env::var_os(name)?)).filter(|it| it.is_absolute());
        let settings = folder("XDG_CONFIG_HOME")
            .or_else(|| folder("APPDATA").filter(|_| cfg!(windows)))
            .or_else(|| Some(folder("HOME")?.join(".config")))
            .with_context(|| {
                let variable = if cfg!(windows) { "APPDATA" } else { "HOME" };
                format!("cannot find your home folder: {variable} is not an absolute path")
            })?;
        Ok(settings.join("cratekeeper").join("login.toml"))
    }

    /// Returns the user's login, or `None` if there is none.
    pub(crate) fn find() -> anyhow::Result<Option<StoredLogin>> {
        StoredLogin::file().map_or(Ok(None), |file| StoredLogin::read(&file))
    }

    fn read(file: &Path) -> anyhow::Result<Option<StoredLogin>> {
        // After `sudo -u`, HOME can still be the folder of another user.
        let absent = [ErrorKind::NotFound, ErrorKind::NotADirectory, ErrorKind::PermissionDenied];
        let login = match read_text(file) {
            Err(error) if absent.contains(&error.kind()) => return Ok(None),
            Err(error) => Err(error.to_string()),
            // The complete error would quote the line, which can contain the token.
            Ok(text) => toml::from_str(&text).map_err(|error| error.message().to_owned()),
        };
        login.map(Some).map_err(|cause| {
            let shown = file.display();
            anyhow!("cannot read {shown}: {cause}. Run `cratekeeper login URL` again")
        })
    }

    /// Replaces the file in one step, with one that only the user can read. It does not follow a link, which could lead into a repository.
    pub(crate) fn write(&self, file: &Path) -> anyhow::Result<()> {
        let text = toml::to_string(self).context("cannot store the path of --ca-file")?;
        let replace = || -> io::Result<()> {
            let folder = file.parent().unwrap_or(file);
            fs::create_dir_all(folder)?;
            let mut new = NamedTempFile::new_in(folder)?;
            new.write_all(text.as_bytes())?;
            new.as_file().sync_all()?;
            new.persist(file)?;
            Ok(())
        };
        replace().with_context(|| format!("cannot write {}", file.display()))
    }

    /// Returns whether this is the login for the registry at `server`. Scheme, host, port and path must be equal.
    pub(crate) fn is_for(&self, server: &Url) -> bool {
        let plain = |url: &Url| url.as_str().trim_end_matches('/').to_owned();
        server_url(&self.server).is_ok_and(|own| plain(&own) == plain(server))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login() -> StoredLogin {
        StoredLogin {
            server: "https://a.example/crates".to_owned(),
            token: "ck_secret".to_owned(),
            ca_file: None,
        }
    }

    #[test]
    fn a_login_is_only_for_its_url() {
        let is_for = |text| login().is_for(&server_url(text).expect("a URL"));
        assert!(is_for("https://A.example:443/crates/"));
        assert!(is_for("sparse+https://a.example/crates/index/"));
        for other in [
            "http://a.example/crates",
            "https://a.example:8443/crates",
            "https://a.example.org/crates",
            "https://a.example/crates2",
            "https://a.example",
        ] {
            assert!(!is_for(other), "{other}");
        }
    }

    #[test]
    fn an_error_about_the_file_never_shows_the_token() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let file = folder.path().join("new/login.toml");
        assert!(StoredLogin::read(&file).expect("no error").is_none());

        login().write(&file).expect("it is writable");
        let read = StoredLogin::read(&file).expect("it is valid");
        assert_eq!(read.expect("it exists").token, "ck_secret");

        fs::write(&file, "token = \"ck_secret").expect("it is writable");
        let error = StoredLogin::read(&file).err().expect("it is invalid");
        assert!(!format!("{error:#}").contains("ck_secret"), "{error:#}");
    }
}
