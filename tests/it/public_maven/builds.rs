//! Real Maven gets its plugins, public artifacts and those of the company from one URL.

use cratekeeper_tests::{
    ClientNetwork, Cluster, MavenUpstream, PackageUser, UpstreamFault, mirroring_maven, wait_until,
};
use time::OffsetDateTime;

use super::{deploy, listed};

const YOUNG: &str = "org.example:lib:1.2";
/// The JARs that the app needs, directly or not.
const EXPECTED: &str = "Base-2.0.jar\nkit-1.0.jar\nlib-1.1.jar\n";

#[tokio::test(flavor = "multi_thread")]
async fn maven_builds_through_three_nodes_and_without_the_upstream() {
    // The first goal needs the list of a group, and the newest version of its plugin.
    let goals = "help:evaluate -Dexpression=project.version compile";
    builds("mvn", goals).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deployments_of_maven_4_work_next_to_a_mirror() {
    let Some(cluster) = builds("mvn4", "deploy").await else {
        return;
    };
    let versions = listed(&cluster.admin(), "com/acme/app", "version").await;
    assert_eq!(versions, ["1.0-SNAPSHOT"]);
}

async fn builds(program: &str, goals: &str) -> Option<Cluster> {
    let upstream = MavenUpstream::start().await;
    add_artifacts(&upstream);
    let setup = mirroring_maven(3, &upstream);
    let mut cluster = setup.balanced().quick_elections().start().await;
    let isolated = ClientNetwork::new(&cluster.scratch, &[program, "javac"]).await?;
    let network = isolated.with(&cluster.public_url);
    let admin = cluster.admin();
    deploy(&admin, "com.acme:kit:1.0", &["org.example:Base:2.0"]).await;
    let [alice, bob] = ["alice", "bob"].map(|name| user(&network, &cluster, name));
    let command = format!(
        "{program} --batch-mode --quiet --strict-checksums {goals} -DaltDeploymentRepository=acme::{}/maven/",
        cluster.public_url
    );
    let build = async |user: &PackageUser| {
        user.ok(&command).await;
        let jars =
            "cd .m2/repository; find com/acme/kit org/example -name '*.jar' -printf '%f\\n' | sort";
        assert_eq!(user.ok(jars).await.stdout, EXPECTED);
    };

    let leader = cluster.leader().await;
    let killing = async {
        let has_begun = async || upstream.files.has_seen(".jar");
        wait_until("Maven needs a JAR", has_begun).await;
        cluster.nodes[leader].kill();
    };
    tokio::join!(build(&alice), killing);
    write_project(&alice, YOUNG);
    // This release of Maven 4 prints only the status.
    let refusal = if program == "mvn" { "a day old" } else { "403" };
    alice.refused(&command, &[refusal]).await;

    // The killed node may not have recorded what it had fetched.
    let list = "cd .m2/repository; find * -name '*.jar' -o -name '*.pom' | grep -v com/acme";
    let files = alice.ok(list).await.stdout;
    for file in files.lines() {
        admin.get(&format!("/maven/{file}")).await.expect_ok(file);
    }
    admin.recorded("public_file_used", files.lines().count()).await;
    cluster.wait_converged().await;
    upstream.files.fail(UpstreamFault::Down);
    build(&bob).await;
    assert!(!upstream.files.has_seen("acme"));
    for request in upstream.files.requests() {
        let token = request.headers.get("authorization");
        assert_eq!(token, None, "the upstream sees the token of a client");
    }
    Some(cluster)
}

fn add_artifacts(upstream: &MavenUpstream) {
    upstream.add_plugins();
    upstream.publish("com.acme:kit:1.99", &[]);
    for artifact in ["Base:2.0", "lib:1.0", "lib:1.1"] {
        upstream.publish(&format!("org.example:{artifact}"), &[]);
    }
    upstream.publish_at(YOUNG, &[], OffsetDateTime::now_utc());
}

/// Adds someone with an empty local repository.
fn user(network: &ClientNetwork, cluster: &Cluster, name: &str) -> PackageUser {
    let user = network.user(name);
    let settings = format!(
        "<settings><servers><server><id>acme</id><username>{name}</username><password>{}</password></server></servers>\
        <mirrors><mirror><id>acme</id><mirrorOf>*</mirrorOf><url>{}/maven/</url></mirror></mirrors></settings>",
        cluster.admin_token, cluster.public_url
    );
    user.write(".m2/settings.xml", settings);
    write_project(&user, "org.example:lib:[1.0,2.0)");
    // Java finds the home directory without the environment. Short builds are faster without the optimizing compiler.
    let home = user.home().display().to_string();
    let options = format!("-Duser.home={home} -XX:TieredStopAtLevel=1");
    user.with("JAVA_TOOL_OPTIONS", &options)
}

fn write_project(user: &PackageUser, library: &str) {
    let dependencies = ["com.acme:kit:[1.0,2.0)", library];
    let pom = MavenUpstream::pom("com.acme:app:1.0-SNAPSHOT", &dependencies);
    user.write("pom.xml", pom);
}
