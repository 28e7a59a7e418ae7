//! Tests of the records, with several nodes that share a directory.

use std::fs;
use std::ops::ControlFlow;
use std::time::Duration;

use cratekeeper_domain::{Format, Login, UpstreamName};
use tempfile::TempDir;
use time::macros::datetime;

use super::scan::UnwrittenRecord;
use super::space::Space;
use super::*;
use crate::known::Nodes;

const NOON: OffsetDateTime = datetime!(2026-11-21 12:00 UTC);
const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(60 * 60);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

fn npm(name: &str) -> PublicId {
    PublicId::new(UpstreamName::parse("npm").unwrap(), Format::Npm, name).unwrap()
}

fn person(login: &str) -> Downloader {
    Downloader::person(&Login::parse(login).unwrap())
}

struct Store(TempDir);

impl Store {
    fn new() -> Store {
        Store(tempfile::tempdir().unwrap())
    }

    /// Starts one of so many nodes.
    fn node(&self, own: u64, count: u64, start: OffsetDateTime) -> DownloadedBy {
        self.node_with(own, count, Batch::new(start))
    }

    fn node_with(&self, own: u64, count: u64, batch: Batch) -> DownloadedBy {
        let mut node = DownloadedBy::with(RecordStore::directory(self.0.path().to_owned()), batch);
        let all = (1..=count).collect();
        node.writer.get_mut().nodes = Some(Nodes { own, all, ..Nodes::default() });
        node
    }

    fn path(&self, time: OffsetDateTime) -> std::path::PathBuf {
        self.0.path().join(name_of(time.date(), None))
    }

    fn path_of(&self, name: &str, time: OffsetDateTime) -> std::path::PathBuf {
        let part = Part::of(&npm(name).to_string());
        self.0.path().join(name_of(time.date(), Some(part)))
    }

    /// Stores the record of a day as release 0.4.0 wrote it.
    fn write_without_parts(&self, time: OffsetDateTime, text: &str) {
        fs::write(self.path(time), pack(text.as_bytes()).unwrap()).unwrap();
    }

    fn text(&self, time: OffsetDateTime) -> String {
        unpacked(&fs::read(self.path(time)).unwrap())
    }

    fn text_of(&self, name: &str, time: OffsetDateTime) -> String {
        unpacked(&fs::read(self.path_of(name, time)).unwrap())
    }
}

fn unpacked(record: &[u8]) -> String {
    String::from_utf8(zstd::decode_all(record).unwrap()).unwrap()
}

impl DownloadedBy {
    fn download(&self, name: &str, by: &Downloader, time: OffsetDateTime) {
        let text = subject(npm(name), "1.0.0");
        self.add(&text, by, Evidence::Download, || time.date());
    }

    fn audit(&self, name: &str, by: &Downloader, time: OffsetDateTime) {
        let text = subject(npm(name), "1.0.0");
        self.add(&text, by, Evidence::Audit, || time.date());
    }

    async fn write_at(&self, now: OffsetDateTime) {
        self.share_at(|| now).await.unwrap();
    }

    async fn users_of(&self, name: &str, now: OffsetDateTime) -> Users {
        self.users_at(now, subject(npm(name), "1.0.0")).await.0
    }

    /// Returns what the records lack since they began.
    async fn lacks(&self, now: OffsetDateTime) -> Vec<(Date, DownloadLogGap)> {
        let (_, coverage) = self.users_at(now, subject(npm("react"), "1.0.0")).await;
        let (since, gaps) = (coverage.since.unwrap(), coverage.gaps.into_iter());
        gaps.filter(|(day, _)| *day >= since.date()).collect()
    }

    async fn missing_day(&self, days: u32, now: OffsetDateTime) -> Option<Date> {
        let id = npm("react");
        let downloaded = self.downloaded_at(now, id.upstream(), days).await;
        downloaded.missing_day()
    }
}

#[tokio::test]
async fn a_record_without_parts_is_read() {
    let store = Store::new();
    store.write_without_parts(
        NOON,
        "2026-11-21 1=43200-43260\n\
         npm/axios 1.0.0 gitlab:shop/web?\n\
         npm/react 1.0.0 alice gitlab:shop/api gitlab:shop/web?\n\
         npm/react-dom 1.0.0 -\n",
    );
    let (now, id) = (NOON + MINUTE, npm("react"));
    let node = store.node(1, 1, now);
    let downloaded = node.downloaded_at(now, id.upstream(), 0).await;
    assert!(downloaded.contains(&id, "1.0.0") && !downloaded.contains(&id, "1.0.1"));
    assert!(!downloaded.contains(&npm("axios"), "1.0.0"), "an audit");
}

#[tokio::test]
async fn a_day_keeps_its_lines_when_it_gets_parts() {
    let (store, api) = (Store::new(), Downloader::project("gitlab", "shop/api"));
    store.write_without_parts(NOON, "2026-11-21 1=43200-43260\nnpm/react 1.0.0 alice\n");

    let new = store.node(2, 2, NOON);
    new.download("react", &api, NOON);
    new.write_at(NOON + MINUTE).await;
    new.download("react", &Downloader::unrecorded_person(), NOON);
    new.audit("react", &person("bob"), NOON);
    new.write_at(NOON + 2 * MINUTE).await;

    insta::assert_snapshot!(store.text(NOON), @r"
    2026-11-21 1=43200-43260 2=43200-43320 07:2 sources:2
    npm/react 1.0.0 alice
    ");
    insta::assert_snapshot!(store.text_of("react", NOON), @r"
    2026-11-21 2=43260-43320 07:2
    = gitlab:shop/api -person bob
    npm/react 1.0.0 0 1 1?
    ");
    let users = new.users_of("react", NOON + 2 * MINUTE).await;
    let names = Vec::from_iter(users.keys().map(Downloader::as_str));
    assert_eq!(names, ["-", "alice", "bob", "gitlab:shop/api"]);
}

#[tokio::test]
async fn all_nodes_add_to_the_same_parts() {
    let store = Store::new();
    let nodes = [1, 2, 3].map(|own| store.node(own, 3, NOON));
    let mut expected: BTreeMap<String, BTreeSet<Downloader>> = BTreeMap::new();
    let mut random = fastrand::Rng::with_seed(82);
    for minute in 1..=3 {
        for _ in 0..600 {
            let name = format!("package-{}", random.u8(..40));
            let project = Downloader::project("gitlab", &format!("shop/{}", random.u8(..)));
            nodes[random.usize(..3)].download(&name, &project, NOON);
            expected.entry(name).or_default().insert(project);
        }
        let writes = nodes.iter().map(|node| node.write_at(NOON + minute * MINUTE));
        futures::future::join_all(writes).await;
    }

    for (name, projects) in expected {
        let (users, coverage) = (nodes[0].users_at(NOON, subject(npm(&name), "1.0.0"))).await;
        assert_eq!(BTreeSet::from_iter(users.into_keys()), projects);
        assert!(coverage.gaps.iter().all(|(day, _)| *day < NOON.date()));
    }
}

#[tokio::test]
async fn a_lost_part_or_write_makes_its_day_incomplete() {
    for has_older_copy in [false, true] {
        let store = Store::new();
        let (node, path) = (store.node(1, 1, NOON), store.path_of("react", NOON));
        node.download("react", &person("alice"), NOON);
        node.write_at(NOON + MINUTE).await;
        let older = fs::read(&path).unwrap();
        node.download("react", &person("bob"), NOON);
        node.write_at(NOON + 2 * MINUTE).await;
        assert_eq!(node.lacks(NOON + 2 * MINUTE).await, []);

        fs::remove_file(&path).unwrap();
        if has_older_copy {
            fs::write(&path, older).unwrap();
        }
        for minute in 3..=4 {
            let lacks = node.lacks(NOON + minute * MINUTE).await;
            assert_eq!(lacks, [(NOON.date(), DownloadLogGap::Downloads)]);
            node.download("react", &person("carol"), NOON);
            node.write_at(NOON + minute * MINUTE).await;
        }
    }
}

#[tokio::test]
async fn a_restart_shows_a_gap_only_after_a_crash_and_then_immediately() {
    for (stopped, has_crashed) in [(HOUR, false), (DAY, false), (MINUTE, true)] {
        let (store, now) = (Store::new(), NOON + stopped);
        store.node(1, 1, NOON - HOUR).write_at(NOON).await;
        let restarted = store.node(1, 1, if has_crashed { now } else { NOON });

        let records = restarted.unwritten_records(now).unwrap();
        let of_node = |bytes| UnwrittenRecord { node: Some(1), bytes };
        let scope = Scope { first: NOON.date(), parts: [Part::Sources].into() };
        let (unwritten, mut coverage) = (records.into_iter().map(of_node), Coverage::default());
        let skip: scan::Visit<()> = |(), _, _| ControlFlow::Break(());
        let scanning =
            restarted.scan_at(now, scope, unwritten.collect(), &mut coverage, ((), skip));
        scanning.await.unwrap();
        let gap = has_crashed.then_some((NOON.date(), DownloadLogGap::PartOfNode(1)));
        assert_eq!(coverage.gaps, BTreeSet::from_iter(gap));
    }
}

#[tokio::test]
async fn a_stop_keeps_what_the_store_has_not_accepted() {
    let (store, now) = (Store::new(), OffsetDateTime::now_utc());
    let node = store.node(1, 1, now - MINUTE);
    fs::create_dir(store.path_of("react", now)).unwrap();
    node.download("react", &person("alice"), now);
    assert!(node.share_at(|| now).await.is_err());
    node.download("react", &person("bob"), now);

    let content = node.pause_file().unwrap();
    assert!((0..content.len()).all(|end| pause::batch_in(&content[..end], now).is_none()));
    fs::remove_dir(store.path_of("react", now)).unwrap();
    let restarted = store.node_with(1, 1, pause::batch_in(&content, now).unwrap());
    restarted.write_at(now).await;
    assert!(store.text_of("react", now).ends_with("= alice bob\nnpm/react 1.0.0 0 1\n"));
    assert_eq!(restarted.lacks(now).await, []);
}

#[test]
fn nodes_take_turns_once_a_minute() {
    let (node, second) = (Store::new().node(1, 3, NOON), Duration::from_secs(1));
    for (began, offset, next) in [(0, 0, 60), (1, 0, 60), (21, 20, 80), (0, 40, 100), (30, 0, 120)]
    {
        let is_due = |at: &u32| node.is_due(NOON + began * second, NOON + *at * second, offset);
        assert_eq!((began..200).find(is_due), Some(next));
    }
    assert!(node.is_due(NOON, NOON - HOUR, 0), "the clock was set back");
}

#[tokio::test]
async fn a_download_counts_for_the_day_on_which_it_happened() {
    let (store, alice) = (Store::new(), person("alice"));
    let late = datetime!(2026-11-21 23:59:30 UTC);
    let node = store.node(1, 1, late);
    node.download("react", &alice, late);
    let before = node.users_of("react", late + MINUTE).await;
    node.write_at(late + MINUTE).await;
    assert_eq!(store.text(late + MINUTE), "2026-11-22 1=0-30\n");
    assert_eq!(node.users_of("react", late + MINUTE).await, before);
    assert_eq!(before[&alice].last, late.date());

    node.audit("react", &alice, late + MINUTE);
    let expected =
        Usage { first: late.date(), last: (late + MINUTE).date(), evidence: Evidence::Download };
    let users = node.users_of("react", late + MINUTE).await;
    assert_eq!(users[&alice], expected);
}

#[tokio::test]
async fn nothing_is_lost_while_the_store_fails() {
    let (store, alice) = (Store::new(), person("alice"));
    let node = store.node(1, 1, NOON);
    fs::create_dir(store.path(NOON)).unwrap();
    for (name, time) in [("react", NOON + HOUR), ("axios", NOON + DAY)] {
        node.download(name, &alice, time);
        assert!(node.share_at(|| time).await.is_err());
        assert_eq!(node.users_of(name, time).await.len(), 1);
    }
    assert_eq!(node.missing_day(0, NOON + HOUR).await, Some(NOON.date()));
    fs::remove_dir(store.path(NOON)).unwrap();
    node.write_at(NOON + DAY).await;
    assert!(store.text(NOON).starts_with("2026-11-21 1=43200-86400 "));
    assert!(store.text(NOON + DAY).starts_with("2026-11-22 1=0-43200 "));
    for (name, time) in [("react", NOON), ("axios", NOON + DAY)] {
        let lines = format!(":1\n= alice\nnpm/{name} 1.0.0 0\n");
        assert!(store.text_of(name, time).ends_with(&lines));
    }
}

#[tokio::test]
async fn answers_name_missing_days_and_nodes() {
    let store = Store::new();
    let day = |number: u32| NOON + number * DAY;
    let [first, second] = [1, 2].map(|own| store.node(own, 2, NOON));
    for number in 0..=1 {
        first.write_at(day(number)).await;
        second.write_at(day(number)).await;
    }
    assert_eq!(first.lacks(day(1)).await, []);
    assert_eq!(first.missing_day(1, day(1)).await, None);
    let before = (NOON - DAY).date();
    assert_eq!(first.missing_day(2, day(1)).await, Some(before));

    // The second node has stopped writing.
    first.write_at(day(1) + HOUR).await;
    let lacks = first.lacks(day(1) + HOUR).await;
    assert_eq!(lacks, [(day(1).date(), DownloadLogGap::Node(2))]);
    first.write_at(day(2)).await;
    let restarted = store.node(2, 2, day(3));
    for number in 3..=5 {
        first.write_at(day(number)).await;
        restarted.write_at(day(number)).await;
    }
    assert_eq!(first.missing_day(2, day(5)).await, None);
    assert_eq!(first.missing_day(3, day(5)).await, Some(day(2).date()));
    fs::remove_file(store.path(day(4))).unwrap();
    assert_eq!(first.missing_day(1, day(5)).await, Some(day(4).date()));
    let expected = [
        (day(1).date(), DownloadLogGap::PartOfNode(2)),
        (day(2).date(), DownloadLogGap::Node(2)),
        (day(3).date(), DownloadLogGap::PartOfNode(2)),
        (day(4).date(), DownloadLogGap::Record),
    ];
    assert_eq!(first.lacks(day(5)).await, expected);
}

#[tokio::test]
async fn a_short_gap_counts_also_near_midnight() {
    for start in [NOON, datetime!(2026-11-21 23:57 UTC)] {
        let store = Store::new();
        store.node(1, 1, start).write_at(start + MINUTE).await;
        let restarted = store.node(1, 1, start + 4 * MINUTE);
        restarted.write_at(start + HOUR).await;
        let lacks = restarted.lacks(start + HOUR).await;
        assert_eq!(lacks[0], (start.date(), DownloadLogGap::PartOfNode(1)));
    }
}

#[tokio::test]
async fn a_lost_or_corrupt_record_makes_its_day_incomplete() {
    for is_lost in [true, false] {
        let store = Store::new();
        let node = store.node(1, 1, NOON);
        node.download("react", &person("alice"), NOON);
        node.write_at(NOON).await;
        let bytes = fs::read(store.path(NOON)).unwrap();
        fs::remove_file(store.path(NOON)).unwrap();
        if !is_lost {
            fs::write(store.path(NOON), &bytes[..bytes.len() - 6]).unwrap();
        }
        assert_eq!(node.missing_day(0, NOON).await, Some(NOON.date()));
        node.write_at(NOON + MINUTE).await;
        let lacks = node.lacks(NOON + MINUTE).await;
        assert_eq!(lacks, [(NOON.date(), DownloadLogGap::Downloads)]);
    }
}

#[tokio::test]
async fn records_are_used_again_after_90_days() {
    let store = Store::new();
    let node = store.node(1, 1, NOON);
    node.download("react", &person("alice"), NOON);
    let last = NOON + RECORDED_DAYS * DAY;
    node.write_at(last).await;
    assert_eq!(node.users_of("react", last).await.len(), 1);
    node.write_at(last + DAY).await;
    assert!(node.users_of("react", last + DAY).await.is_empty());
    assert_eq!(store.text(NOON), "2027-02-20 1=0-43200\n");
    assert_eq!(store.text_of("react", NOON), "2027-02-20\n= \n");
}

#[tokio::test]
async fn no_client_can_forge_a_line_or_a_name() {
    let store = Store::new();
    let node = store.node(1, 1, NOON);
    let project = Downloader::project("gitlab", "a bob\nnpm/axios 1.0.0 bob%ä?");
    node.download("react", &project, NOON);
    let long = "1".repeat(65);
    for version in ["1.0.0 bob", "1.0.0\nnpm/a 1 bob", "", "latest", &long] {
        node.note_audit(&npm("react"), version, &person("mallory"));
    }
    node.note_audit(&npm("react"), "1.0.0", &Downloader::unnamed());
    assert_eq!(Vec::from_iter(node.unwritten.lock().open.days.keys()), [&NOON.date()]);
    node.write_at(NOON).await;
    let text = store.text_of("react", NOON);
    let (_header, lines) = text.split_once('\n').unwrap();
    insta::assert_snapshot!(lines, @r"
    = gitlab:a%20bob%0Anpm/axios%201.0.0%20bob%25%C3%A4%3F
    npm/react 1.0.0 0
    ");
    let endless = Downloader::project("gitlab", &"x".repeat(100_000));
    assert!(endless.as_str().len() < 250);
}

#[tokio::test]
async fn audits_of_one_client_displace_nothing_else() {
    let store = Store::new();
    let (node, mallory) = (store.node(1, 1, NOON), person("mallory"));
    // The versions of one package share a part.
    let add = |version: String, by: &Downloader, evidence: Evidence| {
        node.add(&subject(npm("react"), &version), by, evidence, || NOON.date());
    };
    let mut sizes = Vec::new();
    for round in 1..=2_u32 {
        for number in 0..8000 {
            add(format!("{round}-{number:0150}"), &mallory, Evidence::Audit);
        }
        add(format!("z{round}"), &person("alice"), Evidence::Audit);
        add(format!("z{round}"), &mallory, Evidence::Download);
        node.write_at(NOON + round * MINUTE).await;
        let text = store.text_of("react", NOON);
        assert!(text.contains("\n= mallory alice\n"));
        assert!(text.ends_with(&format!("npm/react z{round} 0 1?\n")));
        sizes.push(text.len());
    }
    assert!(sizes[1] < sizes[0] + 300, "{sizes:?}");
    let now = NOON + 2 * MINUTE;
    assert_eq!(node.lacks(now).await, [(NOON.date(), DownloadLogGap::Audits)]);
    assert_eq!(node.missing_day(0, now).await, None);
}

#[test]
fn a_full_batch_or_record_says_what_it_lacks() {
    let within = |bytes_max: usize, audit_bytes_max: usize| {
        let mut table = Table::default();
        table.space = Space::new(bytes_max, audit_bytes_max);
        table
    };
    let filled = |mut table: Table, evidence: Evidence| {
        for login in ["alice", "bob", "carol"] {
            table.add("npm/react 1.0.0", login, evidence);
        }
        table
    };
    let merged = |mut record: Table, batch: Table| {
        record.add_all(&batch);
        let text = record.text(Header::new(NOON.date(), false), Form::Numbers);
        String::from_utf8(text.unwrap()).unwrap()
    };

    let incomplete = "2026-11-21 incomplete\n= alice bob\nnpm/react 1.0.0 0 1\n";
    let full_batch = filled(within(200, 0), Evidence::Download);
    assert!(full_batch.space.used_ratio() >= 1.0);
    assert_eq!(merged(Table::default(), full_batch), incomplete);
    let downloads = filled(Table::default(), Evidence::Download);
    assert_eq!(merged(within(200, 0), downloads), incomplete);
    let audits = filled(Table::default(), Evidence::Audit);
    assert_eq!(
        merged(within(1000, 23), audits),
        "2026-11-21 audits-incomplete\n= alice\nnpm/react 1.0.0 0?\n"
    );
}
