//! A sign-in with a provider that others wrote, through its form.

use std::fs;

use cratekeeper_tests::{ExampleProvider, Setup, Visitor, lab};

use super::{assert_signed_in, wait_for_login};

#[tokio::test(flavor = "multi_thread")]
async fn people_sign_in_with_the_provider_of_others() {
    let Some(bridge) = lab::bridge() else {
        return;
    };
    let [client, secret] = ExampleProvider::CLIENT;
    let setup = Setup::nodes(1)
        .in_networks(bridge)
        .set("sign_in.issuer", ExampleProvider::ISSUER)
        .set("sign_in.client_id", client);
    let starting = setup.start_with(|cluster| {
        let file = cluster.scratch.path().join("client-secret");
        fs::write(&file, secret).expect("the test's directory is writable");
        let file = file.display().to_string();
        cluster.nodes[0].set("sign_in.client_secret_file", file);
    });
    let cluster = starting.await;
    let Some(provider) = ExampleProvider::start(&cluster).await else {
        return;
    };

    let device = Visitor::new(&cluster.public_url);
    let begun = device.get("/login?to=/me").await;
    let asked = device.get(&provider.reachable(begun.target())).await;
    let form = device.get(&provider.reachable(asked.target())).await;
    let form = form.expect_ok("the form of the provider").text();
    let (_, id) = form.split_once("name=\"id\" value=\"").expect("the form has an ID");
    let (id, _) = id.split_once('"').expect("the ID ends");
    let [username, password] = ExampleProvider::PERSON;
    let fields = [("id", id), ("username", username), ("password", password)];
    let sent = provider.reachable("/login/username");
    let sent = device.submit(&sent, &fields).await;
    let approved = device.get(&provider.reachable(sent.target())).await;
    assert_signed_in(&device.get(approved.target()).await);
    wait_for_login(&cluster, &device, Some("test-user")).await;
}
