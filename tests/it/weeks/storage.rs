//! Retention deletes each unused build on the day that it has announced, and a quota stops one team.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use cratekeeper_tests::{Client, FORMATS, sample_id, say, wait_until};
use serde_json::Value;

use super::builds::{IMAGE, IMAGE_NAME, Nightly, nightlies, objects};
use super::company::Company;
use super::{BUCKET_LOSS, DELIVERY, DISASTER, MAJORITY_LOSS, QUOTA};

const RULES: &str = r#"rule = [
  { name = "nightlies", packages = ["npm:*", "pypi:*", "maven:*", "go:*", "gem:*", "file:*"], keep = 1, unused = "7d" },
  { name = "commits", packages = ["image:*"], tags = "git-*", keep = 1, unused = "7d" },
]"#;
/// After its last use, a build must be unused for 7 whole days.
const MARKED_AFTER_DAYS: u8 = 8;
const DELETED_AFTER_DAYS: u8 = MARKED_AFTER_DAYS + 8;
/// A restore or lost records count as a use of all builds that are left.
const GAPS: [u8; 3] = [BUCKET_LOSS, MAJORITY_LOSS, DISASTER];
const MODEL: &str = "file:acme/model";

#[derive(Debug, Clone, PartialEq)]
pub(super) enum State {
    Usable,
    /// With the date of the deletion.
    Marked(String),
    Removed,
}

pub(super) async fn set_up(company: &Company) {
    company.cli("team create labs").ok().await;
    company.cli("team add labs bob").ok().await;
    company.cli(&format!("namespace claim {MODEL}* --team labs")).ok().await;
    company.staff.bob.must_publish(MODEL, "1.0.0").await;
    for format in FORMATS {
        company.staff.alice.must_publish(&sample_id(format, "kit"), "1.0.0").await;
    }

    let file = company.cluster.scratch.path().join("rules.toml");
    fs::write(&file, RULES).expect("it is writable");
    company.cli("retention apply").arg(file).ok().await;
}

pub(super) async fn wait_for_retention(company: &Company) {
    let date = company.calendar.midnight(company.today).date();
    let (line, nodes) = (format!("finished the retention run of {date}"), &company.cluster.nodes);
    wait_until(&line, async || nodes.iter().any(|node| node.said().contains(&line))).await;
    company.cluster.wait_converged().await;
}

/// Returns what the manual promises today for the nightlies of a day.
pub(super) fn expected_state(company: &Company, day: u8) -> State {
    // A build is repeated on the next day.
    let mut used_on = day + 1;
    for gap in GAPS {
        if gap <= company.today && gap < used_on + DELETED_AFTER_DAYS {
            used_on = used_on.max(gap);
        }
    }

    let deleted_on = used_on + DELETED_AFTER_DAYS;
    if day == DELIVERY || company.today < used_on + MARKED_AFTER_DAYS {
        State::Usable
    } else if deleted_on <= company.today {
        State::Removed
    } else {
        State::Marked(company.calendar.midnight(deleted_on).date().to_string())
    }
}

pub(super) async fn only_unused_builds_are_deleted(company: &Company) {
    // A node that has just started must first read the records of downloads.
    for (number, node) in (1..).zip(company.cluster.admins()) {
        let mut reported = BTreeSet::new();
        wait_until(&format!("node-{number} lists the expected builds"), async || {
            let Err(difference) = compare_states(company, &node).await else {
                return true;
            };
            if reported.insert(difference.clone()) {
                say(&format!("node-{number}: {difference}"));
            }
            false
        })
        .await;
    }

    // Before the deletion, a request would count as a use.
    for &day in company.builds.keys() {
        if expected_state(company, day) == State::Removed {
            for Nightly { path, .. } in nightlies(day) {
                let text = company.staff.alice.get(&path).await.text();
                assert!(text.contains("was removed by the retention rule"), "{path}: {text}");
            }
        }
    }
}

async fn compare_states(company: &Company, node: &Client) -> Result<(), String> {
    let mut packages = BTreeMap::new();
    for Nightly { id, .. } in nightlies(company.today) {
        let states = listed_states(company, node, &id).await?;
        packages.insert(id, states);
    }

    for &day in company.builds.keys() {
        let expected = expected_state(company, day);
        for Nightly { id, version, .. } in nightlies(day) {
            let state = packages[&id].get(&version).cloned().unwrap_or(State::Removed);
            if state != expected {
                return Err(format!("{id} {version} is {state:?}, not {expected:?}"));
            }
        }
    }
    Ok(())
}

/// Returns the state of each version or tag that is not removed.
async fn listed_states(
    company: &Company,
    node: &Client,
    id: &str,
) -> Result<BTreeMap<String, State>, String> {
    let answer = node.get(&format!("/api/v1/package?id={id}&limit=1000&deletions=true")).await;
    if answer.status == 503 {
        return Err(answer.text());
    }
    let package = answer.expect_ok(id).json();
    let list = |name: &str| package[name].as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().expect("a text").to_owned();

    let mut names = Vec::new();
    let mut tags_by_digest = BTreeMap::new();
    if id == IMAGE {
        names.extend(node.image(IMAGE_NAME).tags(None).await);
        let builds = company.builds.iter();
        tags_by_digest.extend(builds.map(|(day, it)| (it.image.digest(), format!("git-{day}"))));
    } else {
        let usable = list("versions").into_iter().filter(|it| it["state"] == "usable");
        names.extend(usable.map(|it| text(&it["version"])));
    }

    let mut states = BTreeMap::from_iter(names.into_iter().map(|name| (name, State::Usable)));
    for deletion in list("deletions") {
        let release = text(&deletion["release"]);
        let name = tags_by_digest.remove(&release).unwrap_or(release);
        states.entry(name).and_modify(|it| *it = State::Marked(text(&deletion["delete_on"])));
    }
    Ok(states)
}

pub(super) async fn only_deleted_files_have_left_the_bucket(company: &Company) {
    wait_until("a file of the first build is deleted", async || {
        !company.builds[&1].objects.is_subset(&objects(company).await)
    })
    .await;

    let left = objects(company).await;
    for (&day, build) in &company.builds {
        let is_deleted = expected_state(company, day) == State::Removed;
        assert!(is_deleted || build.objects.is_subset(&left), "files of day {day} are lost");
    }
}

pub(super) async fn limit_the_labs(company: &Company) {
    company.cli("team quota labs 1B").ok().await;
}

pub(super) async fn the_quota_refuses_only_uploads(company: &Company) {
    for node in company.at_each_node(&company.staff.bob) {
        node.get("/files/acme/model/1.0.0/kit.bin").await.expect_status(200);
        // A team has some time to finish its releases.
        if QUOTA < company.today {
            let refusal = node.publish_version(MODEL, "2.0.0").await;
            refusal.expect_status(403);
            assert!(refusal.text().contains("team:labs uses"), "{}", refusal.text());
        }
    }
}
