//! What the receiver of webhooks must get, in spite of its outage, new leaders, the lost bucket and restores.

use cratekeeper_tests::wait_until;
use serde_json::Value;

use super::builds::{CRATE, KIT, nightlies};
use super::company::Company;
use super::incidents::ADVISORY;
use super::world::version_of;

pub(super) const SECRET: &str = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

pub(super) async fn restart_the_receiver(company: &mut Company) {
    company.world.receiver.restart().await;
    company.cli("webhook resend ci").ok().await;
}

pub(super) async fn every_build_was_announced(company: &Company) {
    let mut expected = Vec::new();
    for &day in company.builds.keys() {
        expected.push((CRATE.to_owned(), version_of(day)));
        expected.extend(nightlies(day).into_iter().map(|it| (it.id, it.version)));
    }

    let mut announced = messages(company, "version.published");
    for (id, version) in expected {
        let is_meant = |data: &Value| data["name"] == id && data["version"] == version;
        if !announced.iter().any(is_meant) {
            wait_for_message(company, "version.published", &format!("{id} {version}"), is_meant)
                .await;
            announced = messages(company, "version.published");
        }
        let count = announced.iter().filter(|&data| is_meant(data)).count();
        assert_eq!(count, 1, "messages with different IDs announce {id} {version}");
    }
}

pub(super) async fn every_incident_was_announced(company: &Company) {
    wait_for_message(company, "quota.warning", "the labs", |data| data["level"] == "full").await;
    wait_for_message(company, "retention.completed", "deletions", |data| {
        data["expired"].as_u64() > Some(0)
    })
    .await;
    wait_for_message(company, "vulnerability.found", "the malware", |data| {
        data["packages"][0]["name"] == KIT && data["advisory"].to_string().contains(ADVISORY)
    })
    .await;

    for version in company.refusals.keys().copied().map(version_of) {
        for upstream in ["npm", "crates-io"] {
            wait_for_message(
                company,
                "version.refused",
                &format!("{upstream} {version}"),
                |data| {
                    let mut refused = data["refused"].as_array().into_iter().flatten();
                    refused.any(|it| it["upstream"] == upstream && it["version"] == version)
                },
            )
            .await;
        }
    }

    for message in company.world.receiver.messages() {
        assert!(message.is_signed_with(SECRET), "{message:?}");
    }
}

/// Returns the data of all messages of a type, once for each ID.
fn messages(company: &Company, kind: &str) -> Vec<Value> {
    let accepted = company.world.receiver.accepted().into_iter();
    accepted.filter(|it| it["type"] == kind).map(|mut it| it["data"].take()).collect()
}

pub(super) async fn wait_for_message(
    company: &Company,
    kind: &str,
    subject: &str,
    is_meant: impl Fn(&Value) -> bool,
) {
    let what = format!("the webhook {kind} arrives for {subject}");
    wait_until(&what, async || messages(company, kind).iter().any(&is_meant)).await;
}
