//! Times recalls, and compares each answer with what the generator knows.

use std::collections::BTreeSet;
use std::time::Instant;

use anyhow::{Context, ensure};
use http::Method;
use serde_json::{Value, json};

use super::{MEMORY, MIB};
use crate::Effort;
use crate::client::Connection;
use crate::node::Node;
use crate::report::{Demand, Row};
use cratekeeper_bench::synthetic::company::{
    Affected, Company, Dependency, FRESH, POPULAR, RECENT,
};
use cratekeeper_bench::synthetic::token;

const MANY_VERSIONS: usize = 1_000;

pub(super) async fn measure(
    effort: &Effort,
    company: &Company,
    node: &Node,
) -> anyhow::Result<Vec<Row>> {
    let all = company.size.packages;
    let many = Vec::from_iter((1..all).step_by((all / MANY_VERSIONS).max(1)));
    let of_many = format!("{} versions", many.len());
    let cases = [
        ("a version of today", vec![FRESH]),
        ("a version of last week", vec![RECENT]),
        ("a version that was popular for 90 days", vec![POPULAR]),
        (&of_many, many),
    ];

    let (mut rows, process) = (Vec::new(), node.process()?);
    for (what, packages) in cases {
        let affected = company.affected_by_newest(&packages);
        ensure!(!affected.clients.is_empty(), "no one has {what}");

        let mut client = Connection::open(node.http, token().as_str()).await?;
        let (mut times, mut errors) = (Vec::new(), 0);
        let before = process.reset_peak_memory()?;
        for _ in 0..effort.rounds {
            let (seconds, answer) = ask(&mut client, &packages).await?;
            times.push(seconds);
            errors = count_errors(&answer, &affected)?.max(errors);
        }
        let more = (process.memory()?.1 - before) / MIB;

        let (clients, releases) = (affected.clients.len(), affected.releases.len());
        let time = format!("recall of {what}: {clients} projects and people, {releases} releases");
        let wrong = "names, releases and days that are missing or wrong in it";
        rows.extend([
            Row::alone(time, " s", &times, Demand::Nothing),
            Row::alone(wrong, "", &[errors as f64], Demand::AtMost(0.0)),
            Row::alone("more memory during all its rounds", " MiB", &[more], MEMORY),
        ]);
    }
    Ok(rows)
}

/// Asks about the newest versions of packages. Returns the seconds until the answer has arrived.
async fn ask(client: &mut Connection, packages: &[usize]) -> anyhow::Result<(f64, Value)> {
    let newest = packages.iter().copied().map(Dependency::newest);
    let versions = Vec::from_iter(newest.map(|it| format!("npm/{}@{}", it.name(), it.version())));
    let question = json!({"versions": versions}).to_string();

    let began = Instant::now();
    let body = (client.ok(Method::POST, "/api/v1/recall/question", question.into())).await?;
    let seconds = began.elapsed().as_secs_f64();
    Ok((seconds, serde_json::from_slice(&body)?))
}

/// An answer lists only the newest releases, and counts the others.
fn count_errors(answer: &Value, affected: &Affected) -> anyhow::Result<usize> {
    let list = |field: &str| answer[field].as_array().context("an answer has lists");
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let clients = BTreeSet::from_iter(list("projects")?.iter().chain(list("people")?).map(text));
    let wrong_clients = clients.symmetric_difference(&affected.clients).count();

    let name = |release: &Value| format!("{}@{}", text(&release["id"]), text(&release["version"]));
    let releases = BTreeSet::from_iter(list("releases")?.iter().map(name));
    let wrong_releases = releases.difference(&affected.releases).count();
    let unlisted = answer["more_releases"].as_u64().context("an answer counts")?;
    let total = releases.len() + usize::try_from(unlisted)?;

    let miscounted = total.abs_diff(affected.releases.len());
    Ok(wrong_clients + wrong_releases + miscounted + list("missing_days")?.len())
}
