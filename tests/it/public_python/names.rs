//! Each Python name has one owner in all its spellings, and its list has two forms.

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{Client, Cluster, PypiUpstream, PythonFile, Wheel, mirroring_python};

use super::files::{get_with, path};
use super::use_file;

#[tokio::test(flavor = "multi_thread")]
async fn no_python_list_mixes_two_owners() {
    let upstream = PypiUpstream::start().await;
    let setup = mirroring_python(1, &upstream);
    let cluster = setup.start().await;
    cluster.admin().publisher("mallory").await;
    let mallory = cluster.admin().token_for("mallory", &["pypi:*"]).await;
    private_names_stay_here(&cluster, &upstream, &mallory).await;
    only_a_claim_takes_a_public_name(&cluster, &upstream, &mallory).await;
}

async fn private_names_stay_here(cluster: &Cluster, upstream: &PypiUpstream, stranger: &Client) {
    let admin = cluster.admin();
    for name in ["acme-secret", "secret-tool"] {
        let own = Wheel::new(name, "1.0");
        admin.publish(&own).await.expect_ok(name);
    }
    cluster.cli("limit pypi:secret-tool --to admin").ok().await;
    for name in ["acme-secret", "acme-secret-plan", "secret-tool"] {
        let higher = PythonFile::from(&Wheel::new(name, "99.0"));
        upstream.add(&higher);
        for client in [&admin, stranger] {
            for address in [path(&higher), path(&higher) + ".metadata"] {
                client.get(&address).await.expect_status(404);
            }
        }
    }
    for name in ["acme-secret", "Acme_Secret", "ACME.-secret", "Secret.Tool"] {
        assert_eq!(Python.versions(&Python.list(&admin, name).await), ["1.0"], "{name}");
    }
    Python.get(&admin, "Acme_Secret.Plan").await.expect_status(404);
    let hidden = Python.get(stranger, "Secret_Tool").await;
    let unknown = Python.get(stranger, "nowhere").await;
    hidden.expect_status(404);
    assert_eq!(hidden.text(), unknown.text().replace("nowhere", "secret-tool"));
    for name in ["..%2Fsecret", "secret%00", "-secret"] {
        let status = Python.get(&admin, name).await.status;
        assert!([400, 404].contains(&status), "{name}: {status}");
    }
    assert!(!upstream.has_seen("secret"), "{:?}", upstream.requests());
}

async fn only_a_claim_takes_a_public_name(
    cluster: &Cluster,
    upstream: &PypiUpstream,
    mallory: &Client,
) {
    let (admin, public) = (cluster.admin(), PythonFile::from(&Wheel::new("left-pad", "2.0")));
    upstream.add(&public);
    upstream.add(&Wheel::new("shop-kit", "2.0"));
    mallory.get(&path(&public)).await.expect_ok("a wheel");
    use_file(cluster, &public).await;
    cluster.cli("team create shop").ok().await;
    cluster.cli("team add shop mallory").ok().await;
    for name in ["left-pad", "Left.Pad", "shop-kit", "shop"] {
        let refused = mallory.publish(&Wheel::new(name, "99.0")).await;
        assert_eq!(refused.status, 403, "{name}: {}", refused.text());
    }
    for name in ["left-pad", "Left_Pad", "shop-kit"] {
        assert_eq!(Python.versions(&Python.list(mallory, name).await), ["2.0"], "{name}");
    }
    let all = admin.get("/pypi/simple/").await.expect_ok("all names").text();
    assert!(all.contains("acme-secret") && !all.contains("left-pad"), "{all}");

    let fork = Wheel::new("left_pad", "1.0");
    let unclaimed = admin.publish(&fork).await;
    assert_eq!(unclaimed.status, 403, "builds use this name");
    assert!(unclaimed.text().contains("namespace claim"));
    let claim = ["namespace", "claim", "pypi:Left_Pad", "--dry-run"];
    let displaced = cluster.cli(&claim).ok().await;
    let warning = "builds would no longer get pypi/left-pad: downloaded by admin, mallory";
    assert!(displaced.contains(warning), "{displaced}");

    let cached = Python.get(&admin, "left-pad").await;
    cluster.cli(&claim[..3]).ok().await;
    admin.publish(&fork).await.expect_ok("a fork");
    let revalidated = Python.get_again(&admin, &cached, "left-pad").await;
    assert_eq!(Python.versions(&revalidated.expect_ok("ours").json()), ["1.0"]);
    admin.get(&path(&public)).await.expect_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn public_python_lists_have_two_forms() {
    let upstream = PypiUpstream::start().await;
    upstream.add(&Wheel::new("tool", "1.0"));
    let cluster = mirroring_python(1, &upstream).start().await;
    let client = cluster.admin();

    let json = Python.get(&client, "tool").await;
    Python.get_again(&client, &json, "tool").await.expect_status(304);
    let known = [("if-none-match", json.header("etag").expect("an ETag"))];
    let html = get_with(&client, &Python.path("tool"), &known).await;
    assert_eq!(html.header("content-type"), Some("text/html; charset=utf-8"));
    assert!(html.text().contains("href=\"../../files/tool/tool-1.0-"));
    for answer in [&json, &html] {
        let mut varying = answer.headers.get_all("vary").iter();
        assert!(varying.any(|it| it.as_bytes().starts_with(b"accept,")), "{:?}", answer.headers);
    }
    for address in ["/pypi/simple/tool", "/pypi/tool/"] {
        let page = client.get(address).await.expect_ok(address).text();
        assert!(page.contains("href=\"/pypi/files/tool/"), "{page}");
    }
}
