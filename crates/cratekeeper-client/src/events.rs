//! `cratekeeper events …`: shows the history, and new events as they arrive.

use std::time::Duration;

use clap::{Args, Subcommand};
use cratekeeper_api::{AnyEvent, AnyEventList};
use cratekeeper_domain::StreamId;
use serde_json::Value;

use super::print::{line, note, or_dash};
use super::{Output, cluster};
use crate::client::{Api, NO_TIMEOUT, TryAgain, parse};
use crate::terminal::{lost_output, reader_has_exited};

/// Number of events that `tail` shows by default.
const EVENTS_SHOWN_DEFAULT: usize = 20;
/// Number of the newest events among which it looks for them.
const EVENTS_SEARCHED_MAX: u64 = 2000;
const EVENTS_PER_PAGE: usize = 500;
const RECONNECT_DELAY: Duration = Duration::from_secs(1);
/// Types of the events with which the registry only maintains its copies and its advisories.
const BOOKKEEPING: [&str; 4] =
    ["index_read", "license_read", "advisories_read", "public_file_stored"];

#[derive(Debug, Subcommand)]
pub(super) enum EventsCommand {
    /// Show events in order, one per line.
    #[command(visible_alias = "list")]
    Tail(TailArguments),
}

#[derive(Debug, Args)]
pub(super) struct TailArguments {
    /// Start after this sequence number; 0 shows everything. Default: the last 20 events.
    #[arg(long, value_name = "SEQUENCE")]
    after: Option<u64>,
    /// Keep printing new events as they arrive.
    #[arg(long, short)]
    follow: bool,
    /// Also show the bookkeeping of mirrors, and the stream and type of every event. JSON always has all events.
    #[arg(long)]
    all: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Style {
    Json,
    /// All events, with their streams and types.
    Full,
    /// What people and their builds have done.
    Brief,
}

pub(super) async fn run(command: EventsCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    let EventsCommand::Tail(TailArguments { after, follow, all }) = command;
    let style = match output {
        Output::Json => Style::Json,
        Output::Text if all => Style::Full,
        Output::Text => Style::Brief,
    };
    let mut after = match after {
        Some(after) => after,
        None => before_last_events(api, style).await?,
    };

    show_until_now(api, style, &mut after).await?;
    if follow && lost_output().is_none() {
        // As in `| grep -m1 version_published`. The next event may be hours away.
        tokio::select! {
            followed = follow_from(api, style, after) => followed?,
            () = reader_has_exited() => {}
        }
    }
    Ok(())
}

/// Returns the sequence after which the last events begin that this style shows.
async fn before_last_events(api: &Api, style: Style) -> anyhow::Result<u64> {
    let last = cluster::status(api).await?.sequence;
    if style != Style::Brief {
        return Ok(last.saturating_sub(EVENTS_SHOWN_DEFAULT as u64));
    }

    let (mut after, mut shown) = (last.saturating_sub(EVENTS_SEARCHED_MAX), Vec::new());
    while after < last {
        let before = after;
        for json in &page_after(api, after).await?.events {
            let event: AnyEvent = parse(json)?;
            after = after.max(event.sequence);
            shown.extend((!is_bookkeeping(&event)).then_some(event.sequence));
        }
        if after == before {
            break;
        }
    }

    let first = shown.get(shown.len().saturating_sub(EVENTS_SHOWN_DEFAULT));
    if first.is_none() {
        note("the newest events are only bookkeeping; `--all` shows them");
    }
    Ok(first.map_or(after, |sequence| sequence.saturating_sub(1)))
}

async fn page_after(api: &Api, after: u64) -> anyhow::Result<AnyEventList> {
    api.get(&["events"]).query("after", after).query("limit", EVENTS_PER_PAGE).json().await
}

async fn show_until_now(api: &Api, style: Style, after: &mut u64) -> anyhow::Result<()> {
    loop {
        let before = *after;
        for event in &page_after(api, before).await?.events {
            show(style, event, after)?;
        }
        if *after == before || lost_output().is_some() {
            return Ok(());
        }
    }
}

/// Follows the events until the process is stopped, or cannot write them. After a broken connection, for example because a node
/// stopped, it continues after the last event seen.
async fn follow_from(api: &Api, style: Style, mut after: u64) -> anyhow::Result<()> {
    loop {
        match follow_once(api, style, &mut after).await {
            Ok(()) if lost_output().is_some() => return Ok(()),
            Ok(()) => {}
            // If the registry rejected the request, a retry does not help.
            Err(error) if error.is::<reqwest::Error>() || error.is::<TryAgain>() => {
                note(format!("lost the connection, reconnecting after event {after}: {error:#}"));
            }
            Err(error) => return Err(error),
        }
        tokio::time::sleep(RECONNECT_DELAY).await;
    }
}

async fn follow_once(api: &Api, style: Style, after: &mut u64) -> anyhow::Result<()> {
    let mut stream = api
        .get(&["events"])
        .query("after", *after)
        .header("accept", "text/event-stream")
        .timeout(NO_TIMEOUT)
        .send()
        .await?;
    let mut lines = Lines::default();
    while let Some(chunk) = stream.chunk().await? {
        for event in lines.events(&chunk) {
            show(style, &event, after)?;
        }
        if lost_output().is_some() {
            break;
        }
    }
    Ok(())
}

/// Prints an event unless it was already shown, and records its sequence.
fn show(style: Style, json: &Value, after: &mut u64) -> anyhow::Result<()> {
    let event: AnyEvent = parse(json)?;
    if event.sequence <= *after {
        return Ok(());
    }

    *after = event.sequence;
    match style {
        Style::Json => line(json.to_string()),
        Style::Brief if is_bookkeeping(&event) => {}
        Style::Brief | Style::Full => line(text(&event, style)),
    }
    Ok(())
}

fn is_bookkeeping(event: &AnyEvent) -> bool {
    BOOKKEEPING.contains(&event.kind.as_str())
}

/// Formats an event: sequence, time, actor, and what has happened.
fn text(event: &AnyEvent, style: Style) -> String {
    let brief = in_words(event).filter(|_| style == Style::Brief);
    let what = brief.unwrap_or_else(|| in_fields(event));
    let actor = or_dash(event.actor.login.as_ref());
    format!("{}  {}  {actor}  {what}", event.sequence, event.time)
}

/// Describes an event about mirrors, whose streams and types mean nothing to users. `None` for all others.
fn in_words(event: &AnyEvent) -> Option<String> {
    let field = |pointer: &str| event.content.pointer(pointer).and_then(Value::as_str);
    let stream = StreamId::parse(&event.stream).ok()?;
    match (event.kind.as_str(), stream) {
        ("version_used", StreamId::Use(krate, _)) => {
            Some(format!("downloaded {krate} {}", field("/version")?))
        }
        ("public_file_used", StreamId::Public(id)) => {
            let download = format!("downloaded {id} {}", field("/file/version")?);
            if id.format().facts().has_one_file_per_version {
                return Some(download);
            }
            Some(format!("{download} ({})", field("/file/name")?))
        }
        ("rule_set", _) => {
            let reason = field("/rule/reason").map(|reason| format!(": {reason}"));
            let name = field("/rule/name")?;
            Some(format!("set the rule `{name}`{}", reason.unwrap_or_default()))
        }
        ("rule_removed", _) => Some(format!("removed the rule `{}`", field("/name")?)),
        _ => None,
    }
}

/// Returns stream, type, and the parts of the content that fit on a line.
fn in_fields(event: &AnyEvent) -> String {
    let mut words = vec![event.stream.clone(), event.kind.clone()];
    for (field, value) in event.content.as_object().into_iter().flatten() {
        if !value.is_object() && !value.is_null() {
            words.push(format!("{field}={}", plain(value)));
        }
    }
    words.join("  ")
}

/// Formats text without quotes, and a list with commas.
fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) if values.is_empty() => "-".to_owned(),
        Value::Array(values) => values.iter().map(plain).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

/// Extracts the JSON objects in the `data:` lines of an event stream.
#[derive(Default)]
struct Lines {
    rest: Vec<u8>,
}

impl Lines {
    fn events(&mut self, chunk: &[u8]) -> Vec<Value> {
        self.rest.extend_from_slice(chunk);
        let mut events = Vec::new();
        while let Some(end) = self.rest.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.rest.drain(..=end).collect();
            let event =
                line.strip_prefix(b"data:").and_then(|json| serde_json::from_slice(json).ok());
            events.extend(event.filter(Value::is_object));
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn event(stream: &str, kind: &str, content: &Value) -> AnyEvent {
        let event = json!({"sequence": 7, "time": "noon", "stream": stream, "type": kind, "content": content});
        parse(&event).unwrap()
    }

    #[test]
    fn a_download_names_its_package_and_version() {
        let file = |name, version| json!({"file": {"name": name, "version": version}});
        #[rustfmt::skip]
        let cases = [
            ("public:npm/npm:is-odd", "public_file_used", file("is-odd-3.0.1.tgz", "3.0.1"), "downloaded npm/is-odd 3.0.1"),
            ("public:central/maven:a.b:c", "public_file_used", file("c-1.pom", "1"), "downloaded central/a.b:c 1 (c-1.pom)"),
            ("use:crates-io/serde/alice", "version_used", json!({"version": "1.0.0"}), "downloaded crates-io/serde 1.0.0"),
            ("policy", "rule_set", json!({"rule": {"name": "old", "reason": "SEC-7"}}), "set the rule `old`: SEC-7"),
            ("later:stream", "later_type", json!({"size": 1}), "later:stream  later_type  size=1"),
        ];
        for (stream, kind, content, words) in cases {
            let event = event(stream, kind, &content);
            assert_eq!(text(&event, Style::Brief), format!("7  noon  -  {words}"));
            assert!(text(&event, Style::Full).contains(&format!("{stream}  {kind}")));
            assert!(!is_bookkeeping(&event));
        }
    }

    #[test]
    fn events_can_arrive_in_pieces_of_any_size() {
        let stream = b"id: 1\ndata: {\"sequence\":1}\n\n: ping\n\ndata: {\"sequence\":2}\n\n";
        for cut in 0..stream.len() {
            let mut lines = Lines::default();
            let mut events = lines.events(&stream[..cut]);
            events.extend(lines.events(&stream[cut..]));
            let sequences: Vec<_> = events.iter().map(|event| event["sequence"].as_u64()).collect();
            assert_eq!(sequences, [Some(1), Some(2)], "cut at {cut}");
        }
    }
}
