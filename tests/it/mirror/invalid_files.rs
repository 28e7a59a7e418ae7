//! Index files in the style of other registries, and answers that are no index files.

use cratekeeper_tests::{
    Client, Package, Reply, Upstream, gzip, mirrored_index_path, mirroring_crates, wait_until,
};

use super::get_again;

const CHECKSUM: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

#[tokio::test(flavor = "multi_thread")]
async fn index_lines_keep_the_upstream_bytes() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let file = [
        r#"{ "name" : "Odd-Lines", "vers" : "1.0.0", "cksum" : "CHECKSUM", "yanked" : false } "#,
        r#"{"name":"Odd-Lines","vers":"0.9.0","deps":[],"cksum":"CHECKSUM","yanked":true}"#,
        r#"{"cksum":"CHECKSUM","vers":"2.0.0+a","name":"Odd-Lines","new":{"yanked":[true]}}"#,
        "",
    ];
    let file = file.join("\n").replace("CHECKSUM", CHECKSUM);
    upstream.write_file("odd-lines", &file);
    let mirrored = cluster.admin().get(&mirrored_index_path("odd-lines")).await;
    assert_eq!(mirrored.text(), file);
}

/// What an upstream can return instead of an index file.
const INVALID: [&str; 6] = ["page", "half", "foreign", "long-line", "bomb", "endless"];

fn invalid_reply(kind: &str, name: &str) -> Reply {
    let line = format!(r#"{{"name":"{name}","vers":"9.0.0","cksum":"{CHECKSUM}"}}"#);
    match kind {
        "page" => Reply::body("<!doctype html><title>Log in</title>"),
        "half" => Reply::body(format!("{line}\n{}", &line[..40])),
        "foreign" => Reply::body(format!("{line}\n{}", line.replace(name, "another-crate"))),
        "long-line" => Reply::body(format!("{line}{}", " ".repeat(2 << 20))),
        "bomb" => Reply::body(gzip(&vec![b' '; 40 << 20])).header("content-encoding", "gzip"),
        _ => Reply::endless(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_upstream_answers_never_change_the_index() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let client = cluster.admin();
    for kind in INVALID {
        let name = format!("recorded-{kind}");
        upstream.add(&Package::new(&name, "1.0.0"));
        client.get(&mirrored_index_path(&name)).await.expect_ok(&name);
    }
    for kind in INVALID {
        let name = format!("unknown-{kind}");
        upstream.reply_with_file(&name, invalid_reply(kind, &name));
        let answer = client.get(&mirrored_index_path(&name)).await;
        assert_eq!(answer.status, 502, "{name}: {}", answer.text());
        assert_eq!(answer.header("x-cache"), Some("upstream-unusable"));
        let expected =
            format!("cannot get {name} from crates-io: the upstream's answer cannot be used.");
        assert!(answer.detail().starts_with(&expected), "{}", answer.text());
    }
    for kind in INVALID {
        let name = format!("recorded-{kind}");
        upstream.reply_with_file(&name, invalid_reply(kind, &name));
        stays(&client, &upstream, &name).await;
    }
}

/// The mirror asks for the file again, and keeps the old one.
async fn stays(client: &Client, upstream: &Upstream, name: &str) {
    let known = client.get(&mirrored_index_path(name)).await.expect_ok(name);
    let requests = upstream.file_requests(name);
    let what = format!("the upstream is asked for {name}");
    wait_until(&what, async || {
        let answer = get_again(client, &known, name).await;
        assert_eq!(answer.status, 304, "{name}: {}", answer.text());
        upstream.file_requests(name) > requests
    })
    .await;
    let file = client.get(&mirrored_index_path(name)).await.expect_ok(name);
    assert_eq!(file.text(), known.text());
}
