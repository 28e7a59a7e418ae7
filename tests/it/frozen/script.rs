//! Runs scripts of requests against a registry. tests/frozen/README.md describes their lines.

use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use cratekeeper_tests::{
    Answer, BEFORE_FALLBACK, Cli, Client, Cluster, ImageContent, docs_archive, small_index,
    wait_for, workspace,
};
use serde_json::Value;
use time::Duration;

use super::folder::Description;
use crate::storage::calendar::Calendar;

/// A running registry with its callers.
pub(super) struct Registry {
    pub(super) calendar: Calendar,
    pub(super) description: Description,
    /// What has gone wrong so far. One run reports all of it.
    pub(super) failures: Vec<String>,
}

pub(super) struct Line {
    pub(super) caller: String,
    /// The beginning of the expected status.
    status: String,
    verb: String,
    pub(super) target: String,
    rest: String,
}

impl Line {
    pub(super) fn accepts(&self, answer: &Answer) -> bool {
        let has_text =
            !["GET", "await"].contains(&&*self.verb) || answer.text().contains(&self.rest);
        answer.status.to_string().starts_with(&self.status) && has_text
    }

    pub(super) fn complaint(&self, answer: &Answer) -> String {
        let Line { caller, status, verb, target, rest } = self;
        let (received, text) = (answer.status, answer.text());
        format!("{caller} {status} {verb} {target} {rest}: {received} {text:.1500}")
    }
}

impl Registry {
    pub(super) fn cluster(&self) -> &Cluster {
        &self.calendar.cluster
    }

    pub(super) fn client(&self, caller: &str) -> Client {
        self.cluster().admin().with_token(self.description.tokens.get(caller).expect(caller))
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.cluster().scratch.path().join(name)
    }

    /// A command of the administrator, with the clock of the nodes.
    pub(super) fn cli(&self, arguments: &str) -> Cli {
        self.cluster().with_clock(self.cluster().cli(arguments))
    }

    pub(super) fn pass_minutes(&mut self, minutes: i64) {
        self.calendar.ahead += Duration::minutes(minutes);
        self.cluster().jump(self.calendar.ahead.whole_seconds());
    }

    /// Returns the lines of a script that apply to the level of the release.
    pub(super) fn lines(&self, script: &str) -> Vec<Line> {
        let text = fs::read_to_string(workspace().join("tests/frozen").join(script)).expect(script);
        let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let parse = |line: &str| {
            let is_limited = line.starts_with(|it: char| it.is_ascii_digit());
            let (levels, request) =
                line.split_once(' ').filter(|_| is_limited).unwrap_or(("1", line));
            let mut words = request.splitn(5, ' ').map(str::to_owned);
            let [caller, status, verb, target, rest] =
                std::array::from_fn(|_| words.next().unwrap_or_default());
            let (first, last) = levels.split_once('-').unwrap_or((levels, "1000"));
            let [first, last] = [first, last].map(|it| it.parse::<u32>().expect(line));
            let applies = (first..=last).contains(&self.description.level);
            applies.then_some(Line { caller, status, verb, target, rest })
        };
        lines.filter_map(parse).collect()
    }

    pub(super) fn expand(&self, text: &str) -> String {
        let variables = self.description.variables.iter();
        variables.fold(text.to_owned(), |text, (name, value)| {
            text.replace(&format!("{{{name}}}"), value)
        })
    }

    pub(super) async fn run(&mut self, script: &str) {
        for mut line in self.lines(script) {
            (line.target, line.rest) = (self.expand(&line.target), self.expand(&line.rest));
            let answer = self.run_line(&line).await;
            let refused = answer.filter(|answer| !line.accepts(answer));
            let place = format!("{script} on {} nodes", self.cluster().nodes.len());
            self.failures.extend(refused.map(|it| format!("{place}: {}", line.complaint(&it))));
        }
    }

    async fn run_line(&mut self, line: &Line) -> Option<Answer> {
        let (client, Line { target, rest, .. }) = (self.client(&line.caller), line);
        let number = || target.parse::<i64>().expect("a number");
        match &*line.verb {
            "publish" => return Some(client.publish_version(target, rest).await),
            "docs" => return Some(client.store_docs(target, docs_archive(&[])).await),
            "GET" => return Some(get(&client, target).await),
            "await" => return Some(await_answer(&client, line).await),
            "token" => self.issue_token(&line.caller, target, rest).await,
            "push" => {
                let digest = push_signed(&client, target, rest).await;
                self.description.variables.insert(rest.clone(), digest);
            }
            "days" => self.calendar.run_after(number()).await,
            "minutes" => self.pass_minutes(number()),
            "cli" => {
                let outcome = self.cli(format!("{target} {rest}").trim_end()).run().await;
                if !outcome.success {
                    self.failures.push(format!("{target} {rest}: {}", outcome.stderr));
                }
            }
            method => {
                let body = (!rest.is_empty()).then(|| rest.clone().into());
                let json = [("content-type", "application/json")];
                let headers = if rest.starts_with(['{', '"']) { &json[..] } else { &[] };
                let sent = client.try_send(method.parse().expect(method), target, body, headers);
                return Some(sent.await.expect(target));
            }
        }
        None
    }

    /// `target` is `LOGIN` or `CALLER=LOGIN`. The variable `{CALLER}` gets the token's ID.
    async fn issue_token(&mut self, issuer: &str, target: &str, request: &str) {
        let (caller, login) = target.split_once('=').unwrap_or((target, target));
        let request: Value = serde_json::from_str(request).expect(request);
        let path = format!("/api/v1/accounts/{login}/tokens");
        let answer = self.client(issuer).post(&path, &request).await;
        answer.expect_success();

        let text = |field: &str| answer.json()[field].as_str().expect(field).to_owned();
        self.description.variables.insert(caller.to_owned(), text("id"));
        self.description.tokens.insert(caller.to_owned(), text("token"));
    }
}

/// Asks again while the node is unavailable, as it is during an election.
pub(super) async fn get(client: &Client, path: &str) -> Answer {
    let began = Instant::now();
    let is_final = |it: &Answer| it.status != 503 || began.elapsed() > BEFORE_FALLBACK;
    wait_for(path, async || Some(client.get(path).await).filter(is_final)).await
}

/// Returns the expected answer, or the last one.
async fn await_answer(client: &Client, line: &Line) -> Answer {
    let began = Instant::now();
    wait_for(&line.target, async || {
        let answer = client.get(&line.target).await;
        (line.accepts(&answer) || began.elapsed() > BEFORE_FALLBACK).then_some(answer)
    })
    .await
}

/// Pushes an index and its signature, and returns its digest. The number at the end of the tag decides the content.
async fn push_signed(client: &Client, name: &str, tag: &str) -> String {
    let seed: u64 = tag.trim_start_matches(|it: char| !it.is_ascii_digit()).parse().expect(tag);
    let (image, index) = (client.image(name), small_index(seed * 10));
    let signature = ImageContent::about(&index, "application/vnd.cncf.notary.signature", b"signed");
    image.push(tag, &index).await;
    image.push(&signature.digest(), &signature).await;
    index.digest()
}
