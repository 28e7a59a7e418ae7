//! Gets the token for a login: from a file, from a pipe, or from the person at the terminal.

use std::env;
use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use console::Term;
use cratekeeper_domain::decode_text;

use crate::client::token_in;
use crate::print::note;

/// Twice the size of the longest token that a registry accepts.
const INPUT_BYTES_MAX: u64 = 64 * 1024;

/// Returns the token. `page` is the URL at which people create one.
pub(super) fn read_token(
    file: Option<&Path>,
    page: &str,
    may_open: bool,
) -> anyhow::Result<String> {
    let (text, place) = match file {
        Some(file) => {
            let opened = File::open(file).map_err(anyhow::Error::from);
            (opened.and_then(read), file.display().to_string())
        }
        None if io::stdin().is_terminal() => (ask(page, may_open), "the terminal".to_owned()),
        None => (read(io::stdin()), "standard input".to_owned()),
    };

    let token = text.and_then(|text| {
        token_in(&text)?.with_context(|| format!("it is empty. Create one at {page}"))
    });
    token.with_context(|| format!("cannot read a token from {place}"))
}

fn read(source: impl Read) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    let count = source.take(INPUT_BYTES_MAX).read_to_end(&mut bytes)?;
    ensure!((count as u64) < INPUT_BYTES_MAX, "it is too long");
    Ok(decode_text(&bytes)?)
}

fn ask(page: &str, may_open: bool) -> anyhow::Result<String> {
    let mut outputs = [Term::stderr(), Term::stdout()].into_iter();
    let terminal = outputs.find(Term::is_term);
    let screen = terminal.context("all output is redirected. Use --token-file, or a pipe")?;

    note(format!("Create a token at {page}"));
    if may_open {
        open(page);
    }
    screen.write_str("Paste it here (it stays invisible): ")?;
    Ok(screen.read_secure_line()?)
}

/// Starts the browser, if this computer has a desktop.
fn open(page: &str) {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty());
    let program = match variable("BROWSER") {
        Some(chosen) => chosen,
        None if cfg!(windows) => "explorer".into(),
        None if cfg!(target_os = "macos") => "open".into(),
        None if variable("DISPLAY").or(variable("WAYLAND_DISPLAY")).is_some() => "xdg-open".into(),
        None => return,
    };

    let mut browser = Command::new(program);
    browser.arg(page).stdin(Stdio::null());
    browser.stdout(Stdio::null()).stderr(Stdio::null());
    // Otherwise, Ctrl-C at the prompt would close a browser that has just started.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut browser, 0);
    // The address is on the screen, so a failure needs no message.
    drop(browser.spawn());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endless_input_is_rejected() {
        let error = read(io::repeat(b'x')).expect_err("it never ends");
        assert_eq!(error.to_string(), "it is too long");
    }

    #[test]
    fn a_token_from_powershell_is_accepted() {
        let utf16 = b"\xff\xfec\0k\0\r\0\n\0";
        let text = read(&utf16[..]).expect("it is text");
        assert_eq!(token_in(&text).expect("a token").as_deref(), Some("ck"));
    }
}
