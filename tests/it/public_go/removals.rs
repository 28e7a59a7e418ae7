//! What counts as a removal for Go and Maven: a missing file or a takedown, but never a short list.

use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{
    Client, Cluster, GoUpstream, MavenUpstream, Reply, Scratch, Setup, mirroring_go, wait_until,
};
use reqwest::Method;

const KIT: &str = "example.net/kit";
const LISTS: [&str; 2] =
    ["/go/example.net/kit/@v/list", "/maven/org/example/kit/maven-metadata.xml"];
const COMMIT: &str = "v0.0.0-20200101000000-abcdef123456";

/// Requests a list as a client that has it, so that the node checks it every two seconds.
pub(super) async fn revalidate(client: &Client, path: &str) {
    let known = client.get(path).await.expect_ok(path);
    let headers = [("if-none-match", known.header("etag").expect("an ETag"))];
    let answer = client.try_send(Method::GET, path, None, &headers).await;
    assert!(answer.is_ok_and(|it| it.status < 400), "{path}");
}

/// Downloads version `1.MINOR` of the Go module and of the Maven artifact.
async fn statuses(client: &Client, minor: u32) -> [u16; 2] {
    let archive = format!("/go/{KIT}/@v/v1.{minor}.0.zip");
    let jar = format!("/maven/org/example/kit/1.{minor}/kit-1.{minor}.jar");
    [client.get(&archive).await.status, client.get(&jar).await.status]
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_missing_file_removes_a_version_of_go_or_maven() {
    short_lists_remove_nothing(Scratch::new(), |setup| setup).await;
}

pub(crate) async fn short_lists_remove_nothing(
    scratch: Scratch,
    adapt: impl FnOnce(Setup) -> Setup,
) {
    let (go, maven) = (GoUpstream::start().await, MavenUpstream::start().await);
    for minor in 0..4 {
        go.publish(KIT, &format!("v1.{minor}.0"), &[]);
        maven.publish(&format!("org.example:kit:1.{minor}"), &[]);
    }
    let setup = adapt(mirroring_go(1, &go).set("upstream.maven", maven.settings()));
    let cluster = setup.with_clocks().start_in(scratch).await;
    let admin = cluster.admin();
    let check_until = async |what: &str, status: u16| {
        wait_until(what, async || {
            let checks = go.files.count(|path| path.ends_with("/list"));
            cluster.jump(16 * MINUTE * i64::try_from(checks).expect("a small number"));
            tokio::join!(revalidate(&admin, LISTS[0]), revalidate(&admin, LISTS[1]));
            statuses(&admin, 1).await == [status; 2]
        })
        .await;
    };
    check_until("the lists are known", 200).await;
    for minor in [0, 2] {
        assert_eq!(statuses(&admin, minor).await, [200; 2]);
    }

    // The lists forget three versions. One is still there, one is gone, and the answers about the third say nothing.
    go.forget_list(KIT);
    maven.forget_all_but("org.example:kit:1.3");
    for (minor, text, status) in [(1, "not found", 404), (2, "not found: fetch timed out", 403)] {
        let info = format!("/{KIT}/@v/v1.{minor}.0.info");
        go.files.reply(&info, Reply::body(text).with_status(404));
        for ending in [".pom", ".jar"] {
            let path = MavenUpstream::path(&format!("org.example:kit:1.{minor}"), ending);
            maven.files.reply(&path, Reply::status(status));
        }
    }
    let jar = MavenUpstream::path("org.example:kit:1.1", ".jar");
    let page = Reply::body("Not found").header("content-type", "text/html");
    maven.files.reply(&jar, page);
    check_until("versions without files are refused", 403).await;
    for minor in [0, 2] {
        assert_eq!(statuses(&admin, minor).await, [200; 2], "a short list removes 1.{minor}");
    }

    go.files.recover();
    maven.files.recover();
    check_until("versions return without their lists", 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_takedown_removes_a_go_module_immediately() {
    takedowns_are_removals(async |setup: Setup| setup.start().await).await;
}

pub(crate) async fn takedowns_are_removals(start: impl AsyncFnOnce(Setup) -> Cluster) {
    let upstream = GoUpstream::start().await;
    let used = [
        (KIT, "v1.0.0"),
        ("example.net/pinned", COMMIT),
        ("example.net/hijacked", "v1.1.0"),
        ("example.net/hijacked", "v1.0.0"),
        ("example.net/regional", "v1.0.0"),
    ];
    for (module, version) in used {
        upstream.publish(module, version, &[]);
    }
    let mut cluster = start(mirroring_go(1, &upstream)).await;
    let admin = cluster.admin();
    let archives = used.map(|(module, version)| format!("/go/{module}/@v/{version}.zip"));
    let lists = [LISTS[0], "/go/example.net/hijacked/@v/list"];
    let alice = admin.publisher("alice").await;
    for path in archives.iter().map(String::as_str).chain(lists) {
        alice.get(path).await.expect_ok(path);
    }
    admin.recorded("public_file_used", used.len()).await;

    for module in [KIT, "example.net/pinned", "example.net/unknown"] {
        upstream.take_down(module, &["@v/list", "@latest", "@v/v1.0.0.info"]);
    }
    let files = &upstream.files;
    upstream.take_down("example.net/hijacked", &["@v/v1.1.0.info"]);
    files.write_document("/example.net/hijacked/@v/list", "v1.0.0\n");
    files.reply("/example.net/regional/@v/list", Reply::status(403));

    // After a start, all checks are due. The second one shows that the refusals need no upstream.
    let (malware, harmless) = archives.split_at(3);
    for _ in 0..2 {
        cluster.nodes[0].stop().await;
        cluster.nodes[0].start_and_wait().await;
        for path in malware {
            wait_until("a module that was taken down is refused", async || {
                for other in harmless {
                    admin.get(other).await.expect_ok(other);
                }
                admin.get(path).await.status == 403
            })
            .await;
            assert_quoted(&admin, path).await;
        }
        assert_quoted(&admin, "/go/example.net/pinned/@v/list").await;
        for (module, _) in used {
            files.reply(&format!("/{module}/@v/list"), Reply::status(403));
        }
    }

    for part in ["@v/list", "@latest", "@v/v1.0.0.zip"] {
        assert_quoted(&admin, &format!("/go/example.net/unknown/{part}")).await;
    }
    assert_eq!(admin.get(LISTS[0]).await.text(), "");
    let recall = cluster.cli("recall go/example.net/kit@v1.0.0").ok().await;
    assert!(recall.contains("alice") && recall.contains("removed"), "{recall}");
}

async fn assert_quoted(client: &Client, path: &str) {
    let refusal = client.get(path).await;
    let text = refusal.text();
    assert_eq!(refusal.status, 403, "{path}: {text}");
    assert!(text.contains("This module is malicious"), "{path}: {text}");
}
