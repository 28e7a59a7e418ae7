//! Hands variables to a shell, or to the later steps of a job on GitHub.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::OpenOptions;
use std::io::Write;

use anyhow::{Context, anyhow, ensure};
use clap::ValueEnum;

use crate::client::Unreachable;
use crate::print::line;
use crate::terminal::is_powershell;

/// Values by name. An answer of a registry can only choose a word within the names of cargo's variables.
pub(super) type Values = BTreeMap<String, String>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Shell {
    /// Print commands for `eval` in sh, bash, zsh and the like.
    Posix,
    /// Print commands for `| Out-String | Invoke-Expression` in PowerShell. This is the default on Windows, except in Git Bash.
    #[value(alias = "pwsh")]
    Powershell,
    /// Set them for all later steps of a job on GitHub Actions, and mask the token.
    Github,
}

impl Shell {
    /// PowerShell would print a command for another shell in its error, and with it the token.
    pub(super) fn usual() -> Shell {
        if is_powershell() { Shell::Powershell } else { Shell::Posix }
    }

    /// Works for invalid arguments, too.
    pub(super) fn chosen_in(arguments: impl Iterator<Item = OsString>) -> Shell {
        let line = Vec::from_iter(arguments).join(OsStr::new(" "));
        let text = line.to_string_lossy();
        let name = text.split([' ', '=']).skip_while(|word| *word != "--shell").nth(1);
        name.and_then(|name| Shell::from_str(name, true).ok()).unwrap_or_else(Shell::usual)
    }

    /// Returns all that a failed call prints. Evaluating nothing succeeds, and without `set -e`, a script also continues after `false`. So this
    /// ends the script, but not the shell of a person.
    pub(super) fn failing_command(self) -> &'static str {
        match self {
            // A script that ignores errors continues after `throw`.
            Shell::Powershell => "throw 'cratekeeper env has failed'; exit 1",
            Shell::Posix | Shell::Github => "case $- in *i*) false ;; *) exit 1 ;; esac",
        }
    }

    /// Prints nothing unless all values are valid.
    pub(super) fn export(self, values: &Values, token: Option<&str>) -> anyhow::Result<()> {
        match self {
            // PowerShell cannot parse the first line. So it runs nothing, and quotes no token in an error.
            Shell::Posix if cfg!(windows) => {
                line(format!("case x in *) ;; esac;\n{}", commands(values)))
            }
            Shell::Posix => line(commands(values)),
            Shell::Powershell => line(powershell_commands(values)),
            Shell::Github => {
                let file = std::env::var_os("GITHUB_ENV").context(
                    "cannot use `--shell github` outside of GitHub Actions: GITHUB_ENV is not set",
                )?;
                let text = assignments(values)?;
                let opened = OpenOptions::new().append(true).open(file);
                opened
                    .and_then(|mut file| file.write_all(text.as_bytes()))
                    .context("cannot write to the file in GITHUB_ENV")?;
                // GitHub reads the file only after this step, so the mask is in time.
                if let Some(token) = token {
                    line(format!("::add-mask::{token}"));
                }
            }
        }
        Ok(())
    }
}

/// The semicolons keep the commands apart if `eval` lacks its quotes.
fn commands(values: &Values) -> String {
    let lines = values
        .iter()
        .map(|(name, value)| format!("export {name}='{}';", value.replace('\'', r"'\''")));
    Vec::from_iter(lines).join("\n")
}

/// Prints only ASCII, because PowerShell decodes the output of a program with the code page of its console.
fn powershell_commands(values: &Values) -> String {
    let escaped = |unit: u16| match u8::try_from(unit) {
        Ok(byte @ b' '..=b'~') if !b"\"$`".contains(&byte) => char::from(byte).to_string(),
        _ => format!("$([char]{unit})"),
    };
    let lines = values.iter().map(|(name, value)| {
        format!("$env:{name} = \"{}\";", String::from_iter(value.encode_utf16().map(escaped)))
    });
    Vec::from_iter(lines).join("\n")
}

fn assignments(values: &Values) -> anyhow::Result<String> {
    let lines = values.iter().map(|(name, value)| {
        ensure!(
            !value.contains(['\n', '\r']),
            "cannot set {name}: its value contains a line break"
        );
        Ok(format!("{name}={value}\n"))
    });
    lines.collect()
}

/// GitHub obeys lines of a log that begin with `::`, or contain `##[`. No error may have one.
pub(super) fn without_workflow_commands(error: anyhow::Error) -> anyhow::Error {
    let text = format!("{error:#}");
    let harmless = text.replace(char::is_control, " ").replace("##[", "## [");
    // The type of this error chooses the exit code, and it quotes no answer.
    if error.is::<Unreachable>() {
        return error;
    }
    anyhow!(harmless)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_never_becomes_a_command_or_another_variable() {
        let values = Values::from([("A".to_owned(), "it's $(id)\nB=1".to_owned())]);
        assert_eq!(commands(&values), "export A='it'\\''s $(id)\nB=1';");
        assert!(assignments(&values).is_err());
    }

    #[test]
    fn powershell_gets_only_ascii_and_expands_nothing() {
        let values = Values::from([("A".to_owned(), "C:\\ü's $a`\"”\n".to_owned())]);
        assert_eq!(
            powershell_commands(&values),
            r#"$env:A = "C:\$([char]252)'s $([char]36)a$([char]96)$([char]34)$([char]8221)$([char]10)";"#
        );
    }

    #[test]
    fn the_shell_is_found_in_invalid_arguments() {
        for (arguments, shell) in [
            ("env --wrong --shell PowerShell", Shell::Powershell),
            ("env --shell=pwsh", Shell::Powershell),
            ("env --token-file powershell --shell", Shell::Posix),
        ] {
            assert_eq!(Shell::chosen_in(arguments.split(' ').map(OsString::from)), shell);
        }
    }

    #[test]
    fn an_error_contains_no_command_for_github() {
        let error = anyhow!("no\n::set-env name=A::b ##[add-path]c").context("failed");
        assert_eq!(
            format!("{:#}", without_workflow_commands(error)),
            "failed: no ::set-env name=A::b ## [add-path]c"
        );
    }
}
