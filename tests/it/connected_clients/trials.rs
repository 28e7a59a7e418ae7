//! A second `setup` leaves no outdated setting, and `--undo` returns to the registry before it.

use cratekeeper_tests::{
    ClientNetwork, Cluster, MavenUpstream, NpmUpstream, Package, PackageUser, PypiUpstream,
    Upstream, previous_release,
};

use super::{ENV, SETUP, UNDO, closed, user_of, write_crate};

const CLIENTS: &str = "cargo,npm,yarn1,yarn,bun,pip,uv,maven,gradle";
const LOGIN: &str = "echo $CRATEKEEPER_TOKEN | $PROGRAM login";
/// Prints the mode and the content of all settings.
const SETTINGS: &str = "for file in $(find . -type f ! -path './.local/*' ! -path './app/*' ! -path './.cargo/registry/*' ! -name '.*-cache*' | sort); do stat -c '%n %a' $file; cat $file; done";

async fn settings(user: &PackageUser) -> String {
    user.ok(SETTINGS).await.stdout
}

/// A company's registry with mirrors, and a trial without them.
struct Registries {
    company: Cluster,
    trial: Cluster,
    network: ClientNetwork,
    _upstreams: (Upstream, NpmUpstream, PypiUpstream, MavenUpstream),
}

impl Registries {
    async fn start() -> Option<Registries> {
        let (crates, npm, python, maven) = tokio::join!(
            Upstream::start(),
            NpmUpstream::like_public(),
            PypiUpstream::like_public(),
            MavenUpstream::like_public()
        );
        crates.add(&Package::new("pad", "1.0.0"));
        let plain = || closed().set("packages.formats", vec!["npm", "pypi", "maven"]);
        let mirroring = plain()
            .set("upstream.crates-io", crates.settings())
            .set("upstream.npm", npm.settings())
            .set("upstream.pypi", python.settings())
            .set("upstream.maven", maven.settings());
        let (company, trial) = tokio::join!(mirroring.start(), plain().start());
        trial.admin().publish(&Package::new("kit", "1.0.0")).await.expect_ok("a crate");

        let empty = ClientNetwork::new(&company.scratch, &["cargo"]).await?;
        let network = empty.with(&company.public_url).with(&trial.public_url);
        Some(Registries { company, trial, network, _upstreams: (crates, npm, python, maven) })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trial_leaves_the_connection_to_the_company_as_it_was() {
    let Some(Registries { mut company, trial, network, _upstreams }) = Registries::start().await
    else {
        return;
    };

    try_and_return(&network, [&company, &trial], "new", "$PROGRAM").await;
    if let Some(released) = previous_release() {
        let program = released.display().to_string();
        try_and_return(&network, [&company, &trial], "released", &program).await;
    }

    let job = user_of(&network, "job", &company);
    write_crate(&job, "app", "kit = { version = '1', registry = 'crates' }");
    let switch =
        format!("CRATEKEEPER_SERVER={} CRATEKEEPER_TOKEN={}", trial.public_url, trial.admin_token);
    job.ok(&format!("{ENV}; {switch}; {ENV}; cd app; cargo fetch")).await;

    let user = user_of(&network, "again", &company);
    user.ok(&format!("{SETUP} {CLIENTS}")).await;
    user.ok(&format!("{SETUP} npm")).await.says(&["Nothing to change"]);
    company.nodes[0].stop().await;
    for name in ["crates-io", "npm", "pypi", "maven"] {
        company.nodes[0].unset(&format!("upstream.{name}"));
    }
    company.nodes[0].start_and_wait().await;
    user.ok(&format!("{SETUP} {CLIENTS}")).await;
    assert_uses_no_mirror(&user).await;
}

async fn assert_uses_no_mirror(user: &PackageUser) {
    let all = settings(user).await;
    for part in [
        "[source",
        "\nregistry=",
        "\nnpmRegistryServer",
        "[install.registry]",
        "index-url",
        "mirrorOf",
        "beforeSettings",
    ] {
        assert!(!all.contains(part), "{part} in {all}");
    }
}

/// `program` connects to the company.
async fn try_and_return(
    network: &ClientNetwork,
    [company, trial]: [&Cluster; 2],
    name: &str,
    program: &str,
) {
    let [at_work, on_trial] = [company, trial].map(|cluster| user_of(network, name, cluster));
    let unconnected = settings(&at_work).await;
    at_work.ok(&format!("PROGRAM={program}; {LOGIN}; {SETUP} {CLIENTS}")).await;
    let connected = settings(&at_work).await;

    // A trial that has changed nothing is undone, too.
    on_trial.refused(&format!("{LOGIN}; $PROGRAM setup --client cargo"), &["--yes"]).await;
    on_trial.ok(UNDO).await;
    assert_eq!(settings(&at_work).await, connected);

    let plan = on_trial.ok(&format!("{LOGIN}; {SETUP} {CLIENTS}")).await;
    plan.says(&["takes the place of"]);
    assert!(!plan.stdout.contains("ck_"), "{}", plan.stdout);
    assert_uses_no_mirror(&on_trial).await;
    on_trial.ok(&format!("{SETUP} {CLIENTS}")).await.says(&["Nothing to change"]);
    write_crate(&on_trial, "app", "kit = { version = '1', registry = 'crates' }");
    on_trial.ok("cd app; cargo fetch").await;

    on_trial.ok(UNDO).await.says(&[&trial.public_url, "Lock files"]);
    assert_eq!(settings(&at_work).await, connected);

    // After edits, the keys return one by one.
    on_trial.ok(&format!("{SETUP} cargo; echo | tee -a .cargo/*.toml; {UNDO}")).await;
    write_crate(&at_work, "app", "pad = '1'");
    at_work.ok(&format!("cd app; rm Cargo.lock; cargo fetch; $PROGRAM logout; {UNDO}")).await;
    assert_eq!(settings(&at_work).await, unconnected);
}
