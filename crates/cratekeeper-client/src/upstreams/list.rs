//! `cratekeeper upstream list`: one line for each upstream, and a warning for each problem.

use cratekeeper_api::{Upstream, UpstreamFailure, UpstreamList};
use cratekeeper_base::now_ms;
use cratekeeper_domain::{Timestamp, format_size};

use crate::print::{note, or_dash, table};

pub(super) fn list(list: UpstreamList) {
    let has_only_crates = list.upstreams.iter().all(|it| it.format.is_none());
    let address = if has_only_crates { "INDEX FOR CARGO" } else { "URL FOR CLIENTS" };
    // Scripts may read the first four columns.
    table(
        ["NAME", "LAST ANSWER", "FAILURES", address, "STORED", "ADVISORIES", "LAST FAILURE"],
        list.upstreams.iter().map(|upstream| {
            [
                upstream.name.clone(),
                last_answer(upstream),
                upstream.failures.to_string(),
                upstream.index.clone(),
                or_dash(upstream.stored_bytes.map(format_size)),
                advisories(upstream),
                or_dash(upstream.last_failure.as_ref().map(|it| &it.time)),
            ]
        }),
    );

    for upstream in &list.upstreams {
        let name = &upstream.name;
        if let Some(failure) = &upstream.last_failure {
            note(format!("warning: last failure of `{name}`: {}", described(failure)));
        }
        if let Some(failure) = advisory_failure(upstream) {
            note(format!(
                "warning: cannot read the advisories for `{name}`: {}",
                described(failure)
            ));
        }
        for path in &upstream.replaced_files {
            note(format!(
                "warning: `{name}` has replaced {path}, but clients still get the old file. If that path changes regularly, list it in `upstream.{name}.changing`, with every other path that changes, because all others become fixed. Otherwise, check it, and run `cratekeeper upstream accept {name}/{path}`"
            ));
        }
        warn_if_full(upstream);
    }
}

pub(super) fn warn_if_full(upstream: &Upstream) {
    let name = &upstream.name;
    if upstream.full {
        note(format!(
            "warning: the mirror `{name}` is full, so it delivers new files without storing them. Enlarge the volume, or raise `upstream.{name}.stored_bytes_max`"
        ));
    }
}

pub(super) fn last_answer(upstream: &Upstream) -> String {
    if upstream.offline { "offline".to_owned() } else { or_dash(upstream.last_contact.as_ref()) }
}

/// Returns the age of the advisories, or why they have none.
pub(super) fn advisories(upstream: &Upstream) -> String {
    let Some(status) = &upstream.advisories else {
        return "-".to_owned();
    };
    match status.read_at.map(Timestamp::ms) {
        Some(ms) if status.available => format!("{} old", age(now_ms().saturating_sub(ms))),
        _ if status.available => "available".to_owned(),
        _ if status.has_source => "not read yet".to_owned(),
        _ => "off".to_owned(),
    }
}

fn age(ms: u64) -> String {
    match ms / 60_000 {
        minutes @ 0..120 => format!("{minutes} min"),
        minutes @ 120..2880 => format!("{} h", minutes / 60),
        minutes => format!("{} days", minutes / 1440),
    }
}

pub(super) fn advisory_failure(upstream: &Upstream) -> Option<&UpstreamFailure> {
    upstream.advisories.as_ref()?.failure.as_ref()
}

/// Returns what has failed, why, and what to do.
pub(super) fn described(failure: &UpstreamFailure) -> String {
    let (reason, remedy) = (&failure.reason, &failure.remedy);
    match &failure.subject {
        Some(subject) => format!("{subject}: {reason}. {remedy}"),
        None => format!("{reason}. {remedy}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_age_has_one_unit() {
        let ages = [0, 119, 120, 2879, 2880].map(|minutes| age(minutes * 60_000));
        assert_eq!(ages, ["0 min", "119 min", "2 h", "47 h", "2 days"]);
    }
}
