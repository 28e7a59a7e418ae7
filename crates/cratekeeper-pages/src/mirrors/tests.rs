//! What the page Mirrors shows, and to whom.

use cratekeeper_api::{AdvisoryStatus, Refusal, RefusedClient, Upstream, UpstreamFailure};
use cratekeeper_domain::{Format, Pattern, Policy, Rule, Timestamp};

use super::*;
use crate::{DownloadsLayer, samples};

const NOW_MS: u64 = Frame::EXAMPLE.now_ms;
const MINUTE_MS: u64 = 60_000;

fn minutes_ago(minutes: u64) -> Timestamp {
    Timestamp(NOW_MS - minutes * MINUTE_MS).whole_seconds()
}

fn upstream() -> UpstreamRow {
    let status = Upstream {
        name: "npm".to_owned(),
        last_contact: Some(minutes_ago(2)),
        advisories: Some(AdvisoryStatus {
            setting: "policy.osv".to_owned(),
            has_source: true,
            available: true,
            read_at: Some(minutes_ago(5)),
            failure: None,
        }),
        stored_bytes: Some(2_500_000),
        stored_bytes_limit: Some(1 << 40),
        ..Upstream::default()
    };
    UpstreamRow { format: Format::Npm, status }
}

fn refusal(remedy: RefusalRemedy) -> RefusalRow {
    let name = Some("gitlab:shop/api".to_owned());
    let refusal = Refusal {
        page: "/upstream/npm/is-odd?version=3.0.1".to_owned(),
        name: "is-odd".to_owned(),
        version: "3.0.1".to_owned(),
        rule: "<b>young".to_owned(),
        clients: vec![RefusedClient { kind: "project".to_owned(), name, count: 2 }],
        more_clients: 1,
        last_at: minutes_ago(1),
        count: 3,
        ..Refusal::default()
    };
    RefusalRow { format: Format::Npm, refusal, remedy }
}

fn command() -> RefusalRemedy {
    RefusalRemedy::Command("cratekeeper policy allow npm/is-odd@3.0.1".to_owned())
}

fn rules() -> Rules {
    let rule = Rule {
        reason: Some("SEC-77".to_owned()),
        until_ms: Some(NOW_MS + 120 * MINUTE_MS),
        ..Policy::default().rules.remove("a day old").unwrap()
    };
    let row = RuleRow {
        title: rule.name.clone(),
        rule,
        overridden: Vec::new(),
        author: RuleAuthor::Account(Some(samples::login("hana")), NOW_MS),
    };
    Rules {
        rows: vec![row],
        total: 1,
        unlisted: 0,
        private_names: vec![Pattern::parse("secret-*").unwrap()],
    }
}

fn page(refusals: Vec<RefusalRow>) -> MirrorsPage {
    let layer =
        DownloadsLayer { name: "From the cache".to_owned(), is_rest: false, days: vec![200, 1000] };
    let chart = DownloadsChart { today_ms: NOW_MS, layers: vec![layer] };
    let overview = MirrorsOverview {
        refusals: Refusals { total: refusals.len(), rows: refusals, ..Refusals::default() },
        cached: CachedPackages::example(),
        downloads: Some(MirrorUse { chart, downloads: 1200, cached_percent: Some(93) }),
        rules: rules(),
    };
    MirrorsPage {
        upstreams: vec![upstream()],
        chosen: None,
        sees_details: true,
        tab: MirrorsTab::Overview(Box::new(overview)),
    }
}

fn assert_shows(page: &MirrorsPage, parts: &[&str]) -> String {
    let html = page.render(&Frame::EXAMPLE);
    let mut rest = html.as_str();
    for part in parts {
        let found = rest.split_once(part);
        rest = found.unwrap_or_else(|| panic!("{part} in {rest}")).1;
    }
    html
}

#[test]
fn the_overview_answers_five_questions_and_begins_with_refusals() {
    #[rustfmt::skip]
    let parts = [
        "is-odd 3.0.1", "Rule “&lt;b&gt;young” · 3 requests · gitlab:shop/api and others", "1 minute ago", "policy allow npm/is-odd@3.0.1",
        "1,204 packages, 2.4 MiB", "name=\"name\"", "12 KiB", "today", "All 1,204 packages",
        "93%", "<svg role=\"img\"",
        "5 minutes ago", "Works", "2 minutes ago",
        "versions less than 1 day old", "holds back", "hana", "SEC-77", "in 2 hours", "secret-*",
    ];
    let html = assert_shows(&page(vec![refusal(command())]), &parts);
    assert!(!html.contains("Needs attention"));
}

#[test]
fn readers_see_no_people_reasons_or_private_names() {
    let page = MirrorsPage { sees_details: false, ..page(vec![refusal(command())]) };
    let html = assert_shows(&page, &["is-odd 3.0.1", "Ask for an exception", "a day old"]);
    for hidden in ["shop/api", "hana", "SEC-77", "secret-"] {
        assert!(!html.contains(hidden), "{hidden} in {html}");
    }
}

#[test]
fn only_the_first_command_is_open_and_malware_has_none() {
    let remedies = [RefusalRemedy::Malware, RefusalRemedy::AllowedNow, command(), command()];
    let page = page(remedies.map(refusal).to_vec());
    let html = assert_shows(&page, &[">malware<", ">allowed now<", "\" open>"]);
    assert_eq!(html.matches("policy allow").count(), 2);
    assert_eq!(html.matches("\" open>").count(), 1);
}

#[test]
fn a_failure_needs_attention_until_it_is_old_and_answers_have_followed() {
    for (failed, answered, needs_attention) in [(10, 2, true), (90, 2, false), (90, 100, true)] {
        let mut failing = upstream();
        failing.status.last_contact = Some(minutes_ago(answered));
        failing.status.last_failure = Some(UpstreamFailure {
            time: minutes_ago(failed),
            subject: Some("<six>".to_owned()),
            reason: "its files are on another host: a cause".to_owned(),
            remedy: "Add it to `hosts`.".to_owned(),
        });
        let mut page = page(Vec::new());
        page.upstreams = vec![failing.clone()];
        let all = assert_shows(&page, &["No download was refused"]);
        assert_eq!(all.contains("Needs attention"), needs_attention);
        assert!(!all.contains("a cause"), "{all}");

        page.chosen = Some(failing);
        let parts =
            ["&lt;six&gt;", "another host: a cause", "<code>hosts</code>", "2.4 MiB of 1 TiB"];
        assert_shows(&page, &parts);
    }
}

#[test]
fn idle_upstreams_share_one_line() {
    let mut idle = upstream();
    (idle.status.last_contact, idle.status.stored_bytes) = (None, None);
    let page = MirrorsPage { upstreams: vec![idle.clone(), idle, upstream()], ..page(Vec::new()) };
    assert_shows(&page, &["Works", "No request yet: <a", "</a>, <a"]);
}

#[test]
fn a_search_stays_text_and_keeps_its_order() {
    let cached = CachedPackages {
        rows: Vec::new(),
        search: "\"><a&b".to_owned(),
        is_by_size: true,
        ..CachedPackages::example()
    };
    let page =
        MirrorsPage { tab: MirrorsTab::Cached(cached, Neighbors::default()), ..page(Vec::new()) };
    let parts =
        ["name=\"sort\" value=\"size\"", "a%26b&amp;sort=used", "No cached package matches"];
    assert!(!assert_shows(&page, &parts).contains("<a&b"));
}
