//! If a list lacks versions, because the upstream forgets them or a rule hides them, the real `go` gets what it gets without the mirror.

use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{GoUpstream, mirroring_go, wait_until};

use super::Office;
use super::removals::revalidate;

const KIT: &str = "example.net/kit";
const PAD: &str = "example.net/pad";

#[tokio::test(flavor = "multi_thread")]
async fn go_chooses_the_same_directly_and_through_the_mirror() {
    let upstream = GoUpstream::start().await;
    for (module, version) in [(KIT, "v0.9.0"), (KIT, "v1.0.0"), (PAD, "v1.0.0")] {
        upstream.publish(module, version, &[]);
    }
    let cluster = mirroring_go(1, &upstream).with_clocks().start().await;
    let Some(mut office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    office.network = office.network.with(&upstream.files.url());
    let (admin, list) = (cluster.admin(), format!("/go/{PAD}/@v/list"));
    admin.get(&list).await.expect_ok(&list);
    let assert_both = async |name: &str, query: &str, chosen: &str| {
        let direct = office.user(&format!("{name}-direct"), &[]);
        for user in [direct.with("GOPROXY", &upstream.files.url()), office.user(name, &[])] {
            let go_mod = user.ok(&format!("cd app; go get {query} && cat go.mod")).await.stdout;
            assert!(go_mod.contains(chosen), "{go_mod}");
        }
    };

    upstream.publish_with(KIT, "v1.0.1", &[], "retract [v1.0.0, v1.0.1]\n");
    assert_both("alice", KIT, "kit v0.9.0").await;
    let latest = admin.get(&format!("/go/{KIT}/@latest")).await;
    assert_eq!(latest.json()["Version"], "v0.9.0");
    for (file, status) in [("v1.0.1.mod", 403), ("v1.0.0.zip", 200)] {
        let answer = admin.get(&format!("/go/{KIT}/@v/{file}")).await;
        assert_eq!(answer.status, status, "{file}");
    }

    upstream.forget_list(PAD);
    let checks = || upstream.files.count(|path| list.ends_with(path));
    for minutes in [0, 16] {
        cluster.jump(minutes * MINUTE);
        let before = checks();
        wait_until("the list is checked", async || {
            revalidate(&admin, &list).await;
            checks() > before
        })
        .await;
    }
    assert_both("bob", &format!("{PAD}@v1.0.0"), "pad v1.0.0").await;
}
