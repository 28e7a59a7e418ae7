//! The operations that audit releases and files, and those about dismissals.

use cratekeeper_base::now_ms;
use cratekeeper_domain::Timestamp;
use cratekeeper_tests::cyclonedx;
use serde_json::json;

use super::Calls;

pub(super) async fn audits(calls: &mut Calls) {
    for (version, status) in [("1.0.0", 200), ("none", 404)] {
        let path = format!("/api/v1/package/audit?id=image:platform/api&version={version}");
        calls.call("audit_release", &path, status, None).await;
    }
    for (list, status) in [(cyclonedx(&["pkg:generic/node@22"]), 200), (json!({}), 400)] {
        let path = "/api/v1/audit";
        calls.call("audit_file", path, status, Some(list)).await;
    }
    for (query, status) in [("?all=true", 200), ("?team=none", 404)] {
        let path = format!("/api/v1/audit/overview{query}");
        calls.call("get_audit_overview", &path, status, None).await;
    }

    let path = "/api/v1/audit/dismissals";
    for (until_ms, status) in [(now_ms() + 86_400_000, 200), (0, 400)] {
        let until = Timestamp(until_ms).to_string();
        let body = json!({"advisory": "unchecked", "packages": "image:*", "reason": "legacy", "until": until});
        calls.call("dismiss_advisory", path, status, Some(body)).await;
    }
    calls.call("list_dismissals", path, 200, None).await;
    calls.refused("list_dismissals", path).await;
    let named = format!("{path}?advisory=unchecked&packages=image:*");
    for status in [200, 404] {
        calls.call("end_dismissal", &named, status, None).await;
    }
}
