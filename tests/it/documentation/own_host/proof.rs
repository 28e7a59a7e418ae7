//! The proof in the cookie for documentation, which readers of events cannot compute.

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{Scratch, Setup, Visitor, wait_until};

use super::{COOKIE, Site};

#[tokio::test(flavor = "multi_thread")]
async fn hashes_from_events_open_no_documentation() {
    let setup = Setup::nodes(1).spares(1);
    let mut site = Site::start(setup, Scratch::new(), "docs").await;
    let (alice, bob) = site.publish_two().await;
    let replica = &mut site.cluster.nodes[1];
    replica.set("node.role", "reader");
    replica.start_and_wait().await;

    let (reader, page) = (site.reader(&bob).await, site.page("anvils"));
    let hash = Checksum::of(bob.token().as_bytes()).to_string();
    assert!(reader.cookie(COOKIE).unwrap().starts_with(&format!("{hash}.")));
    reader.get(&page).await.expect_ok("documentation");

    // The restart of the only voter also replaces the key. The replica adopts it when it issues a cookie.
    let leader = &mut site.cluster.nodes[0];
    leader.kill();
    leader.start_and_wait().await;
    wait_until("the old cookie ends", async || {
        site.reader(&alice).await;
        reader.get(&page).await.status == 302
    })
    .await;
    let back = pass_admission(&reader, &page).await;
    assert!(page.ends_with(reader.get(&back).await.target()));
    reader.get(&page).await.expect_ok("documentation with a new proof");

    let other = site.reader(&alice).await.cookie(COOKIE).unwrap();
    let (_, other_proof) = other.split_once('.').unwrap();
    for suffix in [String::new(), ".".to_owned(), format!(".{hash}"), format!(".{other_proof}")] {
        site.get_with(&format!("{COOKIE}={hash}{suffix}"), &page).await.expect_status(401);
    }

    // A browser that drops the cookie is admitted only once more.
    let again = pass_admission(&reader.with_token(bob.token()), &back).await;
    reader.with_token(bob.token()).get(&again).await.expect_status(403);
    let searched = format!("{page}?search=signed-in&signed-in");
    reader.with_token(bob.token()).get(&searched).await.expect_status(302);
}

#[tokio::test(flavor = "multi_thread")]
async fn documentation_cookies_outlast_their_leader() {
    let site = Site::start(Setup::nodes(2), Scratch::new(), "docs").await;
    let (alice, bob) = site.publish_two().await;
    let (earlier, page) = (site.reader(&bob).await, site.page("anvils"));
    earlier.get(&page).await.expect_ok("documentation on a follower");

    site.cluster.transfer_leader(1).await;
    for reader in [earlier, site.reader(&alice).await] {
        reader.get(&page).await.expect_ok("documentation on the new leader");
    }
}

/// Follows the redirect from `page` to the registry, and returns the address to which that leads back.
async fn pass_admission(reader: &Visitor, page: &str) -> String {
    let refused = reader.get(page).await;
    let admitted = reader.get(refused.target()).await.expect_ok("the admission");
    let back = admitted.header("refresh").and_then(|refresh| refresh.strip_prefix("0;url="));
    back.expect("the way back").to_owned()
}
