//! `cratekeeper upstream users`: who has a mirrored version.

use cratekeeper_api::{self as api, RecordGap, UpstreamList, VersionUsers};

use super::MirroredVersion;
use crate::Output;
use crate::client::{Api, parse};
use crate::print::{self, note, or_dash, table};

/// Maximum number of gaps that are explained. JSON has all of them.
const GAPS_MAX: usize = 10;

pub(super) async fn users(
    wanted: &MirroredVersion,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    if is_public_package(wanted, api).await {
        let path = [&wanted.path()[..], &["users"]].concat();
        let answer = api.get(&path).await?;
        print::answer_as(output, &answer, projects_and_people)?;
        // After a typing mistake, an empty list would look like good news.
        if parse::<VersionUsers>(&answer)?.users.is_empty()
            && let Err(error) = wanted.get(api).await
        {
            note(format!("warning: {error}"));
        }
        Ok(())
    } else {
        print::answer_as(output, &wanted.get(api).await?, first_uses)
    }
}

/// If the list cannot be read, the request for a crate fails too, and reports why.
async fn is_public_package(wanted: &MirroredVersion, api: &Api) -> bool {
    let Ok(list) = api.get(&["upstreams"]).json::<UpstreamList>().await else {
        return false;
    };
    let mut upstreams = list.upstreams.into_iter();
    let found = upstreams.find(|upstream| upstream.name == wanted.upstream);
    found.is_some_and(|it| it.format.is_some_and(|format| format != "crate"))
}

fn first_uses(recorded: api::MirroredVersion) {
    let first_uses = recorded.first_uses.into_iter();
    table(
        ["LOGIN", "SINCE"],
        first_uses.map(|first| [or_dash(first.login), first.time.to_string()]),
    );
}

fn projects_and_people(answer: VersionUsers) {
    let rows = answer.users.into_iter().map(|user| {
        let evidence = if user.downloaded { "download" } else { "audit" };
        let name = or_dash(user.name);
        [
            name,
            user.kind,
            user.first_day.to_string(),
            user.last_day.to_string(),
            evidence.to_owned(),
        ]
    });
    table(["NAME", "KIND", "FIRST", "LAST", "KNOWN FROM"], rows);
    note(match answer.recorded_since {
        Some(time) => format!(
            "Downloads before {time} are not known. Those through other nodes appear after a minute."
        ),
        None => "No record can be read, so only the last downloads through this node are known."
            .to_owned(),
    });
    for gap in answer.gaps.iter().rev().take(GAPS_MAX) {
        note(format!("warning: the record of {} {}", gap.day, lack(gap)));
    }
    if answer.gaps.len() > GAPS_MAX {
        note("warning: earlier records are incomplete, too; `--output json` lists them");
    }
}

fn lack(gap: &RecordGap) -> String {
    match (gap.lacks.as_str(), gap.node) {
        ("record", _) => "is missing or cannot be read".to_owned(),
        ("audits", _) => "lacks some audits".to_owned(),
        ("node", Some(node)) => format!("lacks downloads through node {node}"),
        ("part_of_node", Some(node)) => {
            format!("lacks node {node} for a part of the day; it may have been down")
        }
        _ => "lacks some downloads".to_owned(),
    }
}
