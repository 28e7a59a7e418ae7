//! Clients that others wrote push and pull images, with tokens and with identity tokens.

use std::path::Path;

use cratekeeper_tests::{
    Cluster, IdentityProvider, Image, digest_of, figure, gitlab_job, serving_images, small_index,
};
use futures::future::join_all;
use serde_json::json;

use super::programs::{PROGRAMS, Program, failed, succeeded};

#[tokio::test(flavor = "multi_thread")]
async fn every_client_gets_back_what_it_pushed() {
    let gitlab = IdentityProvider::start().await;
    let setup = serving_images(1).set("issuer.gitlab", gitlab.issuer_settings());
    // The clients first pull without a token. After the restart, they need one.
    let mut cluster = setup.public().start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["image:platform/*"]).await;
    let pipeline = json!({"login": "gitlab.acme.api", "issuer": "gitlab",
        "scopes": ["read", "publish-new", "publish-update"], "crates": ["image:jobs/*"],
        "claims": {"project_path": "acme/api"}});
    admin.trust(pipeline).await;
    let job = gitlab.job_token(gitlab_job(&gitlab, "acme/api"), &cluster.public_url);

    let secrets = [alice.token(), &job];
    let used = PROGRAMS.iter().map(|program| use_it(&cluster, program, secrets));
    let used = join_all(used).await;
    let names: Vec<&str> = used.into_iter().flatten().collect();
    figure("clients that push and pull images", names.join(" "));

    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.unset("registry.read_access");
    node.start_and_wait().await;
    let closed = PROGRAMS.iter().map(|program| read_closed(&cluster, program, alice.token()));
    join_all(closed).await;
}

/// Some tools still push Docker's own types of manifests, and others attach files, such as signatures.
#[tokio::test(flavor = "multi_thread")]
async fn manifests_of_docker_and_files_about_images_can_be_pushed() {
    let setup = serving_images(1).set("images.missing_platforms", true);
    let cluster = setup.start().await;
    let (admin, scratch) = (cluster.admin(), &cluster.scratch);
    push_one_platform(&admin.image("platform/partial")).await;
    let own = scratch.path().join("own");
    small_index(1).write_layout(&own, "all");
    let own = own.display().to_string();
    let values = [("DIRECTORY", &*own), ("SECRET", &*cluster.admin_token)];
    let [skopeo, _, oras] = &PROGRAMS;
    for (program, commands) in [
        (
            skopeo,
            [
                "copy --insecure-policy --all --format v2s2 --dest-tls-verify=false --dest-creds admin:SECRET oci:DIRECTORY:all docker://HOST/platform/api:1.0.0",
                "copy --insecure-policy --all --src-tls-verify=false --src-creds admin:SECRET docker://HOST/platform/api:1.0.0 oci:DIRECTORY-back:all",
            ],
        ),
        (
            oras,
            [
                "attach --plain-http --username admin --password SECRET --disable-path-validation --artifact-type application/vnd.example.notes HOST/platform/api:1.0.0 DIRECTORY/oci-layout",
                "discover --plain-http --username admin --password SECRET HOST/platform/api:1.0.0",
            ],
        ),
    ] {
        let Some(path) = program.path() else { continue };
        let user = program.user(&path, scratch, "admin", cluster.host());
        for command in commands {
            succeeded(command, &user.run(command, &values).await);
        }
    }
    let pushed = admin.image("platform/api").get("manifests/1.0.0").await;
    let docker = "application/vnd.docker.distribution.manifest.list.v2+json";
    assert_eq!(pushed.header("content-type"), Some(docker));
    let about = format!("referrers/{}", digest_of(&pushed.body));
    let about = admin.image("platform/api").get(&about).await.json();
    if oras.path().is_some() {
        let kind = &about["manifests"][0]["artifactType"];
        assert_eq!(kind, "application/vnd.example.notes", "{about}");
    }
}

/// Someone copies only one platform of a public image, whose digest must not change.
async fn push_one_platform(image: &Image) {
    let index = small_index(1);
    let [copied, missing] = [0, 1].map(|place| index.parts[place].digest());
    image.push_manifest("1.0.0", &index).await.expect_status(404);
    image.push(&copied, &index.parts[0]).await;
    image.push_manifest("1.0.0", &index).await.expect_status(201);
    let path = |digest: &str| format!("manifests/{digest}");
    image.get(&path(&missing)).await.expect_status(404);
    // The index still protects what it has.
    image.delete(&path(&copied)).await.expect_status(400);
    // So it does with a platform that arrives later.
    image.push(&missing, &index.parts[1]).await;
    image.delete(&path(&missing)).await.expect_status(400);
    image.assert_has("1.0.0", &index).await;
    for digest in [&index.digest(), &copied, &missing] {
        image.delete(&path(digest)).await.expect_status(202);
    }
}

/// Returns the name of the program, if it is installed.
async fn use_it(
    cluster: &Cluster,
    program: &'static Program,
    [token, job]: [&str; 2],
) -> Option<&'static str> {
    let (name, scratch) = (program.name, &cluster.scratch);
    let (path, host) = (program.path()?, cluster.host());
    let content = small_index(u64::try_from(name.len()).expect("a short name"));
    let own = scratch.path().join(format!("{name}-own"));
    content.write_layout(&own, "all");
    let anyone = program.user(&path, scratch, "anyone", host);

    for (who, secret, group) in [("alice", token, "platform"), ("job", job, "jobs")] {
        let image = format!("{group}/{name}:1.0.0");
        let user = program.user(&path, scratch, who, host);
        succeeded("a login", &user.login(who, secret).await);
        let pushed = user.push(&own, &image).await;
        succeeded(&format!("{name} pushes {image}"), &pushed);
        for (reader, reading) in [(&user, who), (&anyone, "anyone")] {
            let pulled = scratch.path().join(format!("{name}-{group}-{reading}"));
            let outcome = reader.pull(&image, &pulled).await;
            succeeded(&format!("{name} pulls {image} as {reading}"), &outcome);
            content.assert_in_layout(&pulled);
        }
        let other = user.push(&own, "others/api:1.0.0").await;
        failed(&format!("{name} pushes elsewhere"), &other, "others/api");
    }

    let refused = anyone.push(&own, "platform/anyone:1.0.0").await;
    failed(&format!("{name} pushes as anyone"), &refused, "token");
    let stranger = program.user(&path, scratch, "stranger", host);
    // Some programs check the password now, and others when they need it.
    stranger.login("alice", "ck_wrong").await;
    let refused = stranger.push(&own, "platform/stranger:1.0.0").await;
    failed(&format!("{name} pushes as a stranger"), &refused, "token");
    Some(name)
}

/// Pulls with a token, while no one can read without one.
async fn read_closed(cluster: &Cluster, program: &'static Program, token: &str) {
    let (name, scratch) = (program.name, &cluster.scratch);
    let Some(path) = program.path() else { return };
    let image = format!("platform/{name}:1.0.0");
    let pull = async |who: &str, secret: Option<&str>| {
        let user = program.user(&path, scratch, who, cluster.host());
        if let Some(secret) = secret {
            succeeded("a login", &user.login("alice", secret).await);
        }
        let to = scratch.path().join(format!("{name}-closed-{who}"));
        (user.pull(&image, &to).await, to)
    };
    let (pulled, to) = pull("reader", Some(token)).await;
    succeeded(&format!("{name} pulls with a token"), &pulled);
    assert!(Path::new(&to).join("index.json").exists());
    let (refused, _) = pull("no-one", None).await;
    failed(&format!("{name} pulls without a token"), &refused, "token");
}
