//! The registry knows which projects and people have which versions, and its pages say whether a public version can be used.

use std::fs;
use std::time::Duration;

use cratekeeper_tests::{
    BEFORE_FALLBACK, Client, Cluster, IdentityProvider, NO_TOKEN, NpmPackage, NpmUpstream,
    OsvDatabase, Package, Upstream, Visitor, ago, gitlab_job, mirroring_npm, npm_tarball_path,
    small_image, wait_until_within,
};
use serde_json::{Value, json};

const AUDIT: &str = "/npm/-/npm/v1/security/advisories/bulk";

/// Returns jobs of these projects. All of them act as the same account.
async fn jobs<const N: usize>(
    cluster: &Cluster,
    gitlab: &IdentityProvider,
    projects: [&str; N],
) -> [Client; N] {
    let admin = cluster.admin();
    let builds = json!({"login": "builds", "issuer": "gitlab", "scopes": ["read"], "claims": {"namespace_path": "shop"}});
    admin.trust(builds).await;
    cluster.wait_converged().await;
    let token = |project| gitlab.job_token(gitlab_job(gitlab, project), &cluster.public_url);
    projects.map(|project| admin.with_token(&token(project)))
}

/// Returns the lines of all records that name a version, each with the sorted names of those who have it.
pub(crate) fn stored_lines(cluster: &Cluster) -> Vec<String> {
    let records = cluster.scratch.path().join("tarballs/downloaded-by");
    let mut lines = Vec::new();
    for entry in fs::read_dir(records).expect("there are records").flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if !name.starts_with(char::is_numeric) || name.ends_with("-sources") {
            continue;
        }

        let bytes = fs::read(entry.path()).expect("it can be read");
        let text = zstd::decode_all(&bytes[..]).expect("it is compressed");
        let all = String::from_utf8_lossy(&text);
        let mut rest = all.lines().skip(1).peekable();
        match rest.next_if(|line| line.starts_with('=')) {
            Some(names) => lines.extend(rest.map(|line| with_names(line, names))),
            None => lines.extend(rest.map(str::to_owned)),
        }
    }
    lines.sort();
    lines
}

/// A part of a record lists its names once. Its lines have the distances between places in that list.
fn with_names(line: &str, list: &str) -> String {
    let names: Vec<&str> = list.split(' ').skip(1).collect();
    let mut words: Vec<String> = line.split(' ').map(str::to_owned).collect();
    let mut place = 0;
    for word in &mut words[2..] {
        let distance = word.trim_end_matches('?');
        place += distance.parse::<usize>().expect("a number");
        *word = word.replacen(distance, names[place], 1);
    }
    words[2..].sort();
    words.join(" ")
}

/// Waits until a node has written a record, which it does after its start.
async fn wait_for_record(admin: &Client) {
    wait_until_within("the first record", BEFORE_FALLBACK, async || {
        !users(admin, "any", "1.0.0").await["recorded_since"].is_null()
    })
    .await;
}

async fn users(admin: &Client, name: &str, version: &str) -> Value {
    let path = format!("/api/v1/upstreams/npm/crates/{name}/{version}/users");
    admin.get(&path).await.expect_ok(&path).json()
}

/// Returns the rows of `upstream users`, without their days.
async fn listed_users(cluster: &Cluster, version: &str) -> Vec<String> {
    let table = cluster.cli("upstream users").arg(version).ok().await;
    let rows = table.lines().skip(1).map(|row| {
        let cells: Vec<&str> = row.split_whitespace().collect();
        [cells[0], cells[1], cells[4]].join(" ")
    });
    rows.collect()
}

async fn only_administrators_see_projects(cluster: &Cluster, others: [&Client; 2]) {
    let address = "/upstream/npm/@types/node?tab=users&version=1.0.0";
    let stranger = cluster.reading_visitor().await;
    let admin = stranger.with_token(&cluster.admin_token);
    let page = admin.get(address).await.expect_ok(address).text();
    for row in [
        "gitlab:shop/api <small>project</small></th><td>1.0.0 </td>",
        "gitlab:shop/web <small>project</small></th><td>1.0.0  <small>named in an audit",
        "Clients without a name",
    ] {
        assert!(page.contains(row), "{row} in {page}");
    }
    for other in others {
        let visitor = stranger.with_token(other.token());
        let page = visitor.get(address).await.text();
        assert!(!page.contains("gitlab:shop"), "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_count_for_their_projects_through_all_nodes() {
    let (upstream, gitlab) = (NpmUpstream::start().await, IdentityProvider::start().await);
    let [used, audited] = ["1.0.0", "2.0.0"].map(|it| NpmPackage::new("@types/node", it));
    upstream.add(&used);
    upstream.add(&audited);
    let osv = OsvDatabase::start().await;
    let setup = mirroring_npm(3, &upstream)
        .set("policy.osv", osv.url())
        .set("issuer.gitlab", gitlab.issuer_settings());
    // Downloads without a token count, too.
    let mut cluster = setup.public().start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["npm:*"]).await;
    let [api, web] = jobs(&cluster, &gitlab, ["shop/api", "shop/web"]).await;
    wait_for_record(&admin).await;

    for token in [api.token(), NO_TOKEN] {
        let last = cluster.nodes[2].client(token);
        last.get(&npm_tarball_path(&used)).await.expect_ok("a file");
    }
    alice.get(&npm_tarball_path(&used)).await.expect_ok("a file");
    let lock_file = json!({"@types/node": ["1.0.0", "2.0.0"]});
    for job in [&api, &web] {
        job.post(AUDIT, &lock_file).await.expect_ok("an audit");
    }
    cluster.nodes[2].stop().await;

    let expected = [
        "- unnamed download",
        "alice person download",
        "gitlab:shop/api project download",
        "gitlab:shop/web project audit",
    ];
    let listed = listed_users(&cluster, "npm/@types/node@1.0.0").await;
    assert_eq!(listed, expected);
    let only_audited = users(&admin, "@types%2Fnode", "2.0.0").await;
    let downloaded = [0, 1].map(|place| &only_audited["users"][place]["downloaded"]);
    assert_eq!(downloaded, [false, false]);
    let path = "/api/v1/upstreams/npm/crates/@types%2Fnode/1.0.0/users";
    alice.get(path).await.expect_status(403);
    only_administrators_see_projects(&cluster, [&alice, &api]).await;

    admin.recorded("public_file_used", 1).await;
    let dry_run = async |name| {
        let claim = ["namespace", "claim", name, "--dry-run"];
        cluster.cli(&claim).ok().await
    };
    let warning = "builds would no longer get npm/@types/node: downloaded by gitlab:shop/api, alice, clients without a name\n";
    for name in ["npm:@types", "npm:@types/ours"] {
        let displacing = dry_run(name).await;
        assert!(displacing.ends_with(warning), "{displacing}");
    }
    assert!(!dry_run("npm:@other").await.contains("no longer"));
}

#[tokio::test(flavor = "multi_thread")]
async fn downloads_of_all_kinds_are_recorded_but_people_only_if_allowed() {
    let (npm, crates) = (NpmUpstream::start().await, Upstream::start().await);
    let (gitlab, osv) = (IdentityProvider::start().await, OsvDatabase::start().await);
    let (public, own) =
        (NpmPackage::new("left-pad", "1.0.0"), NpmPackage::new("@acme/ui", "1.0.0"));
    npm.add(&public);
    crates.add(&Package::new("mirrored", "1.0.0"));
    let setup = mirroring_npm(1, &npm)
        .set("policy.osv", osv.url())
        .set("upstream.crates-io", crates.settings())
        .set("issuer.gitlab", gitlab.issuer_settings())
        .set("packages.formats", vec!["npm", "image"])
        .set("registry.record_people", false);
    let mut cluster = setup.start().await;
    let (admin, image) = (cluster.admin(), small_image(1));
    admin.publish(&own).await.expect_ok("a package");
    let krate = Package::new("anvils", "1.0.0");
    admin.publish(&krate).await.expect_ok("a crate");
    admin.image("shop/api").push("1.0", &image).await;
    let [job] = jobs(&cluster, &gitlab, ["shop/api"]).await;
    wait_for_record(&admin).await;

    for client in [&admin, &job] {
        for path in [
            &npm_tarball_path(&public),
            &npm_tarball_path(&own),
            "/api/v1/crates/anvils/1.0.0/download",
            "/upstream/crates-io/crates/mirrored/1.0.0/download",
            "/v2/shop/api/manifests/1.0",
        ] {
            client.get(path).await.expect_ok(path);
        }
        let lock_file = json!({"@acme/ui": ["0.9.0"], "left-pad": ["1.0.0"]});
        client.post(AUDIT, &lock_file).await.expect_ok("an audit");
    }
    let missing = npm_tarball_path(&NpmPackage::new("@acme/ui", "9.0.0"));
    job.get(&missing).await.expect_status(404);
    let mut uses = admin.recorded("version_used", 2).await;
    uses.extend(admin.recorded("public_file_used", 1).await);
    let logins = uses.iter().filter_map(|it| it["actor"]["login"].as_str());
    assert_eq!(logins.collect::<Vec<_>>(), ["builds"]);
    cluster.nodes[0].stop().await;

    let expected = [
        "anvils 1.0.0 -person gitlab:shop/api",
        "crates-io/mirrored 1.0.0 -person gitlab:shop/api",
        &format!("image:shop/api {} -person gitlab:shop/api", image.digest()),
        "npm/left-pad 1.0.0 -person gitlab:shop/api",
        "npm:@acme/ui 0.9.0 gitlab:shop/api?",
        "npm:@acme/ui 1.0.0 -person gitlab:shop/api",
    ];
    assert_eq!(stored_lines(&cluster), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_of_a_public_package_says_whether_builds_can_use_it() {
    let upstream = NpmUpstream::start().await;
    let old = NpmPackage::new("@types/diff", "1.0.0");
    upstream.add(&old);
    let young = NpmPackage::new("@types/diff", "2.0.0");
    upstream.add_published(&young, &ago(Duration::from_secs(60)));
    upstream.add(&NpmPackage::new("index", "1.0.0"));
    let cluster = mirroring_npm(1, &upstream).start().await;
    let visitor = cluster.reading_visitor().await;
    let admin = visitor.with_token(&cluster.admin_token);
    let shows = async |visitor: &Visitor, path: &str, parts: &[&str]| {
        let page = visitor.get(path).await.expect_ok(path).text();
        for part in parts {
            assert!(page.contains(part), "{path}: {part} in {page}");
        }
        page
    };
    let refused = [
        "Builds cannot use version 2.0.0 yet.",
        "“a day old”",
        ">version 1.0.0</a> instead.",
        "cratekeeper policy allow npm/@types/diff@2.0.0",
    ];
    let unused = shows(&visitor, "/upstream/npm/@types/diff", &refused).await;
    assert!(!unused.contains(">in use</a>"));
    shows(&visitor, "/upstream/npm/@types%2Fdiff", &refused).await;
    shows(&visitor, "/upstream/npm/index", &["Builds can use"]).await;
    let unknown = ["There is no version “&lt;3”"];
    shows(&visitor, "/upstream/npm/index?version=%3C3", &unknown).await;
    cluster.use_version(&old).await;
    let usable = ["Builds can use version 1.0.0.", ">in use</a>"];
    shows(&admin, "/upstream/npm/@types/diff?version=1.0.0", &usable).await;

    let own = NpmPackage::new("secret-kit", "1.0.0");
    cluster.admin().publish(&own).await.expect_ok("a package without a namespace");
    for name in ["@acme/secret", "secret-kit", "SECRET-kit", "nowhere"] {
        let page = visitor.get(&format!("/upstream/npm/{name}")).await;
        assert_eq!(page.status, 404, "{name}");
    }
    assert!(!upstream.has_seen("secret"));
    shows(&admin, "/admin/problems", &["<code>npm:secret-kit</code>"]).await;
    cluster.cli("namespace claim npm:secret-*").ok().await;
    let claimed = shows(&admin, "/admin/problems", &[]).await;
    assert!(!claimed.contains("<code>npm:secret-kit"));
}
