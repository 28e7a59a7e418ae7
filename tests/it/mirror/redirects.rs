//! Redirects of an upstream: they lead only to hosts that the operator has named, and its token stays with the first host.

use std::fs;

use cratekeeper_tests::{Package, Reply, Setup, Upstream, mirrored_crate_path};

#[tokio::test(flavor = "multi_thread")]
async fn redirects_reach_only_named_hosts_and_no_token() {
    let upstream = Upstream::start().await;
    let [named, other] = [Upstream::start().await, Upstream::start().await];
    let cluster = Setup::nodes(1)
        .start_with(|cluster| {
            let token_file = cluster.scratch.path().join("upstream-token");
            fs::write(&token_file, "upstream-secret\n").expect("the directory is writable");
            let mut mirror = upstream.settings();
            let token_file = token_file.display().to_string();
            mirror.insert("token_file".to_owned(), token_file.into());
            mirror.insert("hosts".to_owned(), vec![named.url()].into());
            cluster.nodes[0].set("upstream.crates-io", mirror);
        })
        .await;
    let client = cluster.admin();

    let package = Package::new("moved-crate", "1.0.0");
    let tarball = upstream.add(&package);
    named.add(&package);
    let path = "/crates/moved-crate/1.0.0/download";
    upstream.reply(path, Reply::redirect(&format!("{}{path}", named.url())));
    let moved = client.get(&mirrored_crate_path("moved-crate", "1.0.0")).await;
    assert_eq!(moved.expect_ok("a redirect to a named host").body, tarball);

    // The second URL only looks like one of the upstream, because it has the upstream's address as the user name and password.
    let disguised = other.url().replacen("http://", &format!("{}@", upstream.url()), 1);
    for (name, url) in [("lured-crate", other.url()), ("disguised-crate", disguised)] {
        upstream.add(&Package::new(name, "1.0.0"));
        upstream.reply(&format!("/crates/{name}/"), Reply::redirect(&url));
        let refused = client.get(&mirrored_crate_path(name, "1.0.0")).await;
        refused.expect_status(502);
        assert_eq!(refused.header("x-cache"), Some("upstream-unusable"));
    }
    assert!(other.requests().is_empty(), "{:?}", other.requests());
    let reason = format!("the upstream uses {}, which is not allowed", other.url());
    assert!(cluster.nodes[0].said().contains(&reason));

    assert_eq!(tokens(&named), [None]);
    let tokens = tokens(&upstream);
    let own = Some("upstream-secret".to_owned());
    assert!(tokens.iter().all(|token| *token == own), "{tokens:?}");
}

/// The tokens in all requests that the upstream has received.
fn tokens(upstream: &Upstream) -> Vec<Option<String>> {
    let requests = upstream.requests().into_iter();
    let tokens = requests.map(|request| {
        let token = request.headers.get("authorization")?;
        token.to_str().ok().map(str::to_owned)
    });
    tokens.collect()
}
