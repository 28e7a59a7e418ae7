//! Nodes, version lists, pages and commands report the same versions, usage and verdicts.

use cratekeeper_tests::{prerelease, wait_until};
use serde_json::Value;

use super::builds::{IMAGE, KIT};
use super::company::Company;
use super::incidents::ADVISORY;
use super::storage::{State, expected_state};
use super::world::{DEPENDENCY, version_of};
use super::{BUCKET_LOSS, MALWARE};
use crate::audit::settled_audit;
use crate::recall::{listed, recall_with_all_nodes};

pub(super) async fn nodes_pages_and_commands_agree(company: &Company) {
    wait_until("the cluster is healthy", async || {
        company.cluster.admin().cluster().await["health"] == "healthy"
    })
    .await;

    agree_on_versions(company).await;
    agree_on_usage(company).await;
    agree_on_the_verdict(company, company.today, false).await;
    if MALWARE <= company.today {
        agree_on_the_verdict(company, MALWARE - 1, true).await;
        agree_on_the_recall(company, MALWARE - 1).await;
    }
}

async fn agree_on_versions(company: &Company) {
    let alice = &company.staff.alice;
    let mut page = String::new();
    for part in 1..=2 {
        page += &company.page(alice, &format!("/packages/{KIT}?tab=versions&page={part}")).await;
    }
    let shown = company.cli("package show").arg(KIT).ok().await;
    let mut lists = Vec::new();
    for node in company.at_each_node(alice) {
        lists.push(node.get("/npm/@acme%2fkit").await.expect_ok(KIT).json());
    }

    for &day in company.builds.keys() {
        let (version, state) = (prerelease("npm", day), expected_state(company, day));
        let is_removed = state == State::Removed;
        for list in &lists {
            assert_eq!(list["versions"][&version].is_null(), is_removed, "{version} in {list}");
        }

        let mut rows = page.split("<tr").skip(1).filter_map(|it| it.split("</tr>").next());
        let row = rows.find(|it| it.contains(&format!(">{version}</a>"))).expect(&page);
        assert_eq!(row.contains(">removed<"), is_removed, "{row}");

        let prefix = format!("{version} ");
        let lines = String::from_iter(shown.lines().filter(|it| it.starts_with(&prefix)));
        assert_eq!(lines.contains("usable"), !is_removed, "{version} in {shown}");
        if let State::Marked(date) = state {
            assert!(row.contains("will be deleted"), "{row}");
            assert!(lines.contains(&date), "{version} expires on {date}: {shown}");
        }
    }
}

async fn agree_on_usage(company: &Company) {
    // The first use of a public file is recorded in the background, and changes the total.
    wait_until("all nodes and the command report the same usage", async || {
        let printed = company.cli("usage --output json").run().await.stdout;
        let usage: Value = serde_json::from_str(&printed).unwrap_or_default();
        for node in company.cluster.admins() {
            let answer = node.get("/api/v1/usage").await.json();
            if answer["total"]["bytes"] != usage["total"]["bytes"] {
                return false;
            }
        }
        usage["total"]["bytes"].as_u64() > Some(0)
    })
    .await;
}

async fn agree_on_the_verdict(company: &Company, day: u8, has_malware: bool) {
    let (alice, version) = (&company.staff.alice, prerelease("npm", day));
    let summary = if has_malware { "1 is malware" } else { "no known vulnerabilities" };
    for node in company.at_each_node(alice) {
        let report = settled_audit(&node, KIT, &version).await;
        assert_eq!(report["summary"], format!("1 package; {summary}"), "{report}");
    }

    let gate = company.cli(&format!("audit {KIT}@{version} --fail-on high")).run().await;
    gate.says(&[summary]);
    assert_eq!(gate.success, !has_malware, "{gate:?}");

    let tab = format!("/packages/{KIT}?tab=vulnerabilities&version={version}");
    let page = company.page(alice, &tab).await;
    assert_eq!(page.contains(ADVISORY), has_malware, "{tab}: {page}");
}

/// One release has the malware in its SBOM. The image has none, so only Alice's downloads reveal it.
/// Once their records are lost with the bucket, the image must count as unknown, and never as clean.
async fn agree_on_the_recall(company: &Company, day: u8) {
    let malware = format!("npm/{DEPENDENCY}@{}", version_of(day));
    let (version, tag) = (prerelease("npm", day), format!("git-{day}"));
    let has_downloads = company.today < BUCKET_LOSS;
    let image = format!("{IMAGE} {tag} ");
    for node in company.cluster.admins() {
        let answer = recall_with_all_nodes(&node, &malware).await;
        let has = |list, start: &str| listed(&answer, list).iter().any(|it| it.starts_with(start));
        assert!(has("releases", &format!("{KIT} {version} listed")), "{answer}");
        if has_downloads {
            assert!(has("releases", &format!("{image}same_day")), "{answer}");
        } else {
            assert!(has("unknown", &image), "{answer}");
        }
    }

    let admin = company.cluster.admin();
    let page = company.page(&admin, &format!("/recall?version={malware}")).await;
    let mut parts = vec![ADVISORY, &version];
    if has_downloads {
        parts.extend(["alice", &tag]);
    }
    let printed = company.cli("recall --malware").ok().await;
    for (text, warning) in [(page, "may be incomplete"), (printed, "Warning: ")] {
        assert!(has_downloads || text.contains(warning), "{warning} in {text}");
        for part in &parts {
            assert!(text.contains(part), "{part} in {text}");
        }
    }
    wait_until("the overview shows the malware", async || {
        company.page(&admin, "/vulnerabilities").await.contains(ADVISORY)
    })
    .await;
}
