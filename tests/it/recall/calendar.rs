//! Lets days pass in a company. Each begins at noon, so that no test sees a real midnight.

use std::fs;

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    BEFORE_FALLBACK, Cluster, Setup, gitlab_job, wait_until, wait_until_within,
};
use serde_json::json;
use time::{Date, Duration, OffsetDateTime};

use super::{Company, Services};

pub(crate) struct Calendar {
    /// Seconds from the real time to noon of the day 0.
    ahead: i64,
    first: Date,
}

impl Calendar {
    /// Starts a company on the day 0.
    pub(crate) async fn start(setup: Setup, services: Services) -> (Company, Calendar) {
        let now = OffsetDateTime::now_utc();
        let ahead = (12 * HOUR - now.unix_timestamp()).rem_euclid(DAY);
        let cluster = setup.with_clocks_ahead(ahead).start().await;
        let calendar = Calendar { ahead, first: (now + Duration::seconds(ahead)).date() };
        calendar.set(&cluster, &services, 0);
        (Company::with(cluster, services).await, calendar)
    }

    pub(crate) fn date(&self, day: i64) -> String {
        (self.first + Duration::days(day)).to_string()
    }

    /// Goes to a later day. Days in between get no record, as if all nodes had been down.
    pub(crate) async fn go_to(&self, company: &Company, day: i64) {
        self.set(&company.cluster, &company.services, day);

        // The time of the quorum follows the clocks a moment later.
        let gitlab = &company.services.gitlab;
        let token = gitlab.job_token(gitlab_job(gitlab, "shop/api"), &company.cluster.public_url);
        let body = json!({"jwt": token});
        for node in company.cluster.admins() {
            wait_until("OIDC tokens of the new day are valid", async || {
                node.post("/api/v1/trusts/explain", &body).await.status == 200
            })
            .await;
        }
    }

    /// Waits until each node has written to the record of a day. It then has also completed the day before.
    pub(crate) async fn wait_for_writes(&self, company: &Company, day: i64) {
        let place = (self.first + Duration::days(day)).to_julian_day() % 91;
        let name = format!("tarballs/downloaded-by/{place:02}");
        let record = company.cluster.scratch.path().join(name);

        wait_until("all nodes have written to the record", async || {
            let packed = fs::read(&record).unwrap_or_default();
            let bytes = zstd::decode_all(&packed[..]).unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            let header = text.lines().next().unwrap_or_default();
            let has_span = |word: &&str| word.contains('=') && !word.ends_with('=');
            header.split(' ').filter(has_span).count() == company.cluster.nodes.len()
        })
        .await;
    }

    fn set(&self, cluster: &Cluster, services: &Services, day: i64) {
        let seconds = self.ahead + day * DAY;
        cluster.jump(seconds);
        services.gitlab.shift_clock(seconds);
        services.github.shift_clock(seconds);
    }
}

/// Waits until no node can lose that a project has a mirrored version. Nodes write what they have noted when a day begins.
pub(crate) async fn wait_for_record(company: &Company, project: &str, version: &str) {
    let (upstream, rest) = version.split_once('/').expect("it has an upstream");
    let (name, number) = rest.split_once('@').expect("it has a version");
    let path = format!("/api/v1/upstreams/{upstream}/crates/{name}/{number}/users");
    for node in company.cluster.admins() {
        wait_until_within(&format!("{project} is recorded"), BEFORE_FALLBACK, async || {
            node.get(&path).await.text().contains(project)
        })
        .await;
    }
}
