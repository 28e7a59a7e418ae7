//! `env` and `setup` lead rustup to the mirror, and give it no token that outlasts a job.

use cratekeeper_tests::{ClientNetwork, FileServer, cratekeeper};

use crate::recall::{Company, Services};

const PRINT: &str = r#"eval "$($PROGRAM env)"; echo "$RUSTUP_DIST_SERVER $RUSTUP_UPDATE_ROOT""#;
const SETUP: &str = "$PROGRAM setup --client cargo --yes --no-check";

#[tokio::test(flavor = "multi_thread")]
async fn only_the_token_of_a_job_goes_into_the_url_for_rustup() {
    let (services, upstream) = (Services::start().await, FileServer::start().await);
    let setup = (services.setup(1))
        .set("packages.formats", vec!["npm", "file"])
        .set("upstream.debian", upstream.settings(Some("apt")))
        .set("upstream.rust", upstream.settings(Some("rustup")));
    let company = Company::with(setup.start().await, services).await;
    let (cluster, url) = (&company.cluster, &company.cluster.public_url);
    let Some(empty) = ClientNetwork::new(&cluster.scratch, &[]).await else {
        return;
    };
    let network = empty.with(url);
    let user = |name: &str, token: &str| {
        let user = network.user(name);
        let home = user.home().display().to_string();
        user.with("PROGRAM", &cratekeeper().display().to_string())
            .with("CRATEKEEPER_SERVER", url)
            .with("CRATEKEEPER_TOKEN", token)
            .with("TMPDIR", &home)
    };

    let token = company.job("gitlab:shop/api").token().to_owned();
    let server = url.replace("://", &format!("://job:{token}@")) + "/upstream/rust";
    let of_job = user("job", &token).ok(PRINT).await;
    assert_eq!(of_job.stdout, format!("{server} {server}/rustup\n"));

    let person = user("person", &cluster.admin_token);
    let of_person = person.ok(PRINT).await;
    assert_eq!(of_person.stdout.trim(), "");
    of_person.says(&["rustup is not connected"]);

    let printed = person.ok(SETUP).await.stdout;
    let line = format!("export RUSTUP_DIST_SERVER='{url}/upstream/rust'");
    assert!(printed.contains(&line), "{printed}");
    assert!(!printed.contains(&cluster.admin_token));
}
