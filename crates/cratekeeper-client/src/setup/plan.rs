//! Finds and shows what `setup` would change. A client gets all of its settings or none, because a token next to the URL of another registry
//! would be sent there.

use std::collections::BTreeSet;

use anyhow::ensure;
use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::{
    CRATES_IO, Client, ClientSettings, Registry, Setting, SettingsFile, Token, Value, by_hand,
};
use cratekeeper_formats::settings_editor::Syntax;
use serde_json::Value as Json;

use super::ask;
use super::cargo::{self, Obstacle};
use super::draft::{Difference, Draft, ensure_outside_of_project, ensure_writable};
use super::record::Record;
use crate::passwords::without_passwords;
use crate::print::line;
use crate::user_settings::{
    CREDENTIALS, Connection, Locations, cause, complete, git_repository, mirror_problems,
    outside_of_files, resolve,
};

/// Maximum number of characters that are shown of a value.
const VALUE_LENGTH_MAX: usize = 300;

pub(super) struct Plan<'a> {
    locations: &'a Locations,
    record: &'a Record,
    registry: &'a Registry,
    connection: &'a Connection,
    is_confirmed: bool,
    /// In the order of writing: the URLs of a client come before its tokens.
    drafts: Vec<Draft>,
    /// Conflicts in which the user has kept their setting. Clients that share a file do not ask again.
    declined: Vec<String>,
    connected: Vec<Client>,
    skipped: Vec<Client>,
}

/// The changes for one client.
#[derive(Default)]
struct Proposal {
    drafts: Vec<Draft>,
    lines: Vec<String>,
    conflicts: Vec<String>,
    needs: ClientSettings,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        locations: &'a Locations,
        record: &'a Record,
        connection: &'a Connection,
        is_confirmed: bool,
    ) -> Self {
        Plan {
            locations,
            record,
            registry: &connection.registry,
            connection,
            is_confirmed,
            drafts: Vec::new(),
            declined: Vec::new(),
            connected: Vec::new(),
            skipped: Vec::new(),
        }
    }

    pub(super) fn changed(&self) -> impl Iterator<Item = &Draft> {
        self.drafts.iter().filter(|draft| draft.is_changed)
    }

    pub(super) fn connected(&self) -> &[Client] {
        &self.connected
    }

    /// Returns the clients whose mirror cannot serve, or with a file that cannot be changed.
    pub(super) fn skipped(&self) -> &[Client] {
        &self.skipped
    }

    /// Shows the changes for a client, and asks about its conflicts.
    pub(super) fn add(&mut self, client: Client) -> anyhow::Result<()> {
        line(format!("\n{}", client.name()));
        for problem in mirror_problems(self.registry, client) {
            line(format!("  {problem}"));
        }
        if self.lacks_mirror(client) {
            line(format!("  {} stays as it is, because its builds would fail.", client.name()));
            self.skipped.push(client);
            return Ok(());
        }

        let mut proposal = Proposal {
            drafts: self.drafts.clone(),
            needs: self.needs(client),
            ..Proposal::default()
        };
        for file in client.files() {
            if let Err(error) = self.propose(&mut proposal, client, *file) {
                if error.is::<Obstacle>() {
                    line(format!("  {error}\n  {} stays as it is.", client.name()));
                } else {
                    let shown = self.locations.shown(&self.locations.path(*file));
                    line(format!("  Cannot change {shown}: {error:#}."));
                    self.show_by_hand(client);
                }
                self.skipped.push(client);
                return Ok(());
            }
        }

        let Proposal { drafts, lines, conflicts, mut needs } = proposal;
        let is_served = self.registry.serves(client.format());
        if !is_served {
            needs.note("The registry does not serve its packages.");
        } else if !self.registry.serves_public(client.format()) {
            needs.note(if client.format() == Format::Crate {
                "Crates from crates.io bypass the registry, which has no mirror named `crates-io`."
            } else {
                "Its public packages bypass the registry, which has no mirror for them."
            });
        }
        if !conflicts.is_empty() && !self.registry.serves_public(client.format()) {
            needs.note("Warning: without the lines with `-`, it may ask a public registry for private packages.");
        }
        if lines.is_empty() && !needs.settings.is_empty() {
            line("  Needs no further changes.");
        }
        let mut seen = BTreeSet::new();
        for text in lines.iter().chain(needs.notes.iter().filter(|note| seen.insert(*note))) {
            line(format!("  {text}"));
        }

        if self.may_replace(client, conflicts)? {
            self.drafts = drafts;
            self.connected.extend(is_served.then_some(client));
        }
        Ok(())
    }

    /// Returns whether the settings would send a client's public packages to mirrors of which none can serve. Docker only gets a token.
    fn lacks_mirror(&self, client: Client) -> bool {
        let all = self.registry.upstreams(client.format());
        let main = Vec::from_iter(all.filter(|it| client != Client::Cargo || it.name == CRATES_IO));
        client != Client::Docker && !main.is_empty() && main.iter().all(|it| it.problem.is_some())
    }

    fn needs(&self, client: Client) -> ClientSettings {
        // There, pip and uv have no safe place for a token that lasts.
        let is_exposed = client.format() == Format::Pypi && self.registry.shares_host();
        client.settings(
            self.registry,
            self.connection.token.as_ref().filter(|_| self.registry.needs_token() || !is_exposed),
        )
    }

    /// Warns about the places to which the token would go.
    pub(super) fn warn(&self, is_admin: bool) {
        let with_token = Vec::from_iter(self.changed().filter(|draft| draft.has_token));
        let paths = with_token.iter().map(|draft| draft.path.as_path());
        let record = (!with_token.is_empty()).then(|| self.record.path());
        for path in paths.chain(record) {
            if let Some(repository) = git_repository(path) {
                line(format!(
                    "\nWarning: {} gets your token, and is in the git repository {}. Do not commit it.",
                    self.locations.shown(path),
                    repository.display()
                ));
            }
        }
        if is_admin && !with_token.is_empty() {
            line(
                "\nWarning: this is an administrator's token, and the install script of any package can read these files. Unless this is a trial, run `cratekeeper login` to create a token without the scope `admin`, and then `cratekeeper setup` again.",
            );
        }
    }

    fn propose(
        &self,
        proposal: &mut Proposal,
        client: Client,
        file: SettingsFile,
    ) -> anyhow::Result<()> {
        let path = self.locations.path(file);
        let real = resolve(&path);
        let needs = &mut proposal.needs;
        // pip or uv may still need its entry in `.netrc`.
        let is_left_out = |file| {
            let other = resolve(&self.locations.path(file));
            self.record.has(&other) && proposal.drafts.iter().all(|draft| draft.path != other)
        };
        let is_shared = file == SettingsFile::Netrc
            && [SettingsFile::PipConf, SettingsFile::UvToml].into_iter().any(is_left_out);
        let may_be_outdated = self.record.has(&real) && !is_shared;
        if !may_be_outdated && needs.settings.iter().all(|setting| setting.file != file) {
            return Ok(());
        }

        ensure!(path.is_absolute(), "a variable names it without an absolute path");
        let known = proposal.drafts.iter().position(|draft| draft.path == real);
        let index = known.unwrap_or(proposal.drafts.len());
        if known.is_none() {
            proposal.drafts.push(self.record.draft(real, Syntax::of(file))?);
        }
        let draft = &mut proposal.drafts[index];

        if file == SettingsFile::CargoConfig {
            *needs = cargo::settings(self.locations, self.connection, draft.editor.content())?;
        }
        let mut own = complete(self.locations, file, &draft.editor, &needs.settings)?;
        needs.notes.extend(own.notes);

        // Other clients that share the file keep what the last run gave them.
        let others = Client::ALL.into_iter().filter(|other| *other != client);
        let theirs = others.flat_map(|other| self.needs(other).settings);
        own.settings
            .extend(theirs.filter(|it| it.file == file && draft.earlier_keys.contains(&it.key)));

        for setting in &own.settings {
            draft.has_token |= setting.has_token && setting.value != Value::Absent;
            needs.notes.extend(outside_of_files(self.locations, setting));
            draft.editor.apply(setting).map_err(cause)?;
        }

        let mut lines = Vec::new();
        for difference in draft.take_differences() {
            let described = describe(&difference, &own.settings);
            proposal.conflicts.extend(difference.is_conflict.then(|| described.concat()));
            lines.extend(described.iter().map(|text| format!("  {text}")));
        }
        if lines.is_empty() {
            return Ok(());
        }

        ensure_writable(&draft.path)?;
        if draft.has_token {
            ensure_outside_of_project(&path, self.locations)?;
        }
        let state = if draft.stored.is_some() { "" } else { " (new)" };
        proposal.lines.push(self.locations.shown(&path) + state);
        proposal.lines.extend(lines);
        Ok(())
    }

    /// Without a terminal, the plan shows what `--yes` would do.
    fn may_replace(&mut self, client: Client, conflicts: Vec<String>) -> anyhow::Result<bool> {
        if conflicts.is_empty() || self.is_confirmed {
            return Ok(true);
        }
        let name = client.name();
        let question = format!("  The lines with `-` conflict. Replace them, to connect {name}?");
        let was_declined = conflicts.iter().any(|it| self.declined.contains(it));
        if !was_declined && ask(&question)? != Some(false) {
            return Ok(true);
        }
        line(format!("  {name} stays as it is."));
        self.declined.extend(conflicts);
        Ok(false)
    }

    fn show_by_hand(&self, client: Client) {
        let placeholder =
            self.connection.token.as_ref().map(|_| Token::variable("CRATEKEEPER_TOKEN"));
        let settings = client.settings(self.registry, placeholder.as_ref()).settings;
        for file in BTreeSet::from_iter(settings.iter().map(|setting| &setting.file)) {
            let shown = self.locations.shown(&self.locations.path(*file));
            line(format!("  Add to {shown} by hand:"));
            for text in by_hand(*file, &settings).lines() {
                line(format!("    {text}").trim_end());
            }
        }
    }
}

/// Returns lines as in a diff.
fn describe(difference: &Difference, settings: &[Setting]) -> Vec<String> {
    let key = difference.key.join(".");
    let name = match without_passwords(&key) {
        _ if key.is_empty() => "the entire file".to_owned(),
        visible => format!("{} =", visible.escape_debug()),
    };

    let setting = settings.iter().rfind(|it| it.key == difference.key);
    let is_credential = difference.key.iter().any(|it| CREDENTIALS.contains(&it.as_str()));
    let value = |value: &Json, secret: &str| match setting {
        _ if value.as_str().is_some_and(is_web_address) => printable(value),
        Some(setting) if setting.has_token => secret.to_owned(),
        _ if key.is_empty() => String::new(),
        Some(_) if !is_credential => printable(value),
        // What an earlier run has written can be a token.
        _ => "(hidden)".to_owned(),
    };
    let old = difference.old.iter().map(|it| ('-', value(it, "(with another token)")));
    let new = difference.new.iter().map(|it| ('+', value(it, "(with your token)")));
    old.chain(new)
        .map(|(sign, text)| format!("{sign} {name} {text}").trim_end().to_owned())
        .collect()
}

fn is_web_address(text: &str) -> bool {
    matches!(text.trim_start_matches("sparse+").split_once("://"), Some(("http" | "https", _)))
}

/// Returns a value in one line, without what could be the user's password for another registry.
fn printable(value: &Json) -> String {
    let text = match value.as_str() {
        Some(text) if !text.is_empty() => Vec::from_iter(text.split_whitespace()).join(" "),
        _ => value.to_string(),
    };
    let visible = without_passwords(&text);
    let lower = visible.to_lowercase();
    let secrets = ["password", "secret", "token=", "token\"", "token>"];
    if secrets.iter().any(|word| lower.contains(word)) {
        return "(hidden)".to_owned();
    }
    let letters = visible.chars().filter(|letter| !letter.is_control());
    letters.take(VALUE_LENGTH_MAX).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn old_values_are_shown_without_passwords() {
        for (value, shown) in [
            (json!("https://me:SESAME@a/\nhttps://b/"), "https://(hidden)@a/ https://b/"),
            (json!([{"url": "https://SESAME@a/"}]), r#"[{"url":"https://(hidden)@a/"}]"#),
            (json!("https://a/?token=SESAME"), "(hidden)"),
            (json!("<mirror>\n<password>SESAME</password>"), "(hidden)"),
            (json!("cargo:token"), "cargo:token"),
        ] {
            assert_eq!(printable(&value), shown);
        }
    }
}
