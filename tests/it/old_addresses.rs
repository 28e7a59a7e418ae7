//! The addresses that file packages had in another registry. `moving` uses them with real clients.

pub(crate) mod tokens;

use cratekeeper_tests::{
    Answer, Client, Cluster, MANAGED_FORMATS, NO_TOKEN, NpmPackage, NpmUpstream, PypiUpstream,
    Setup, Wheel, raw_exchange, serving_all_formats, upload_form, wait_until,
};
use reqwest::Method;

/// Format, beginning of the host name, and path of each address.
const ADDRESSES: [(&str, &str, &str); 9] = [
    ("npm", "nexus", "/repository/npm"),
    ("pypi", "nexus", "/repository/pypi"),
    ("maven", "nexus", "/repository/maven"),
    ("go", "nexus", "/repository/go"),
    ("gem", "nexus", "/repository/gems"),
    ("npm", "verdaccio", ""),
    ("npm", "git", "/api/packages/acme/npm"),
    ("npm", "jfrog", "/artifactory/api/npm/main"),
    ("pypi", "devpi", "/acme/prod"),
];

/// Gives the only node its old addresses, which contain its port.
pub(crate) fn add_addresses(cluster: &mut Cluster) {
    let address = |(format, host, path)| format!("{format}+{}{path}/", url(cluster, host));
    let addresses = ADDRESSES.map(address).to_vec();
    cluster.nodes[0].set("registry.old_addresses", addresses);
}

fn url(cluster: &Cluster, host: &str) -> String {
    let port = cluster.nodes[0].http.port();
    format!("http://{host}.example.test:{port}")
}

/// Returns a client whose paths are those of this registry, but lead to old addresses.
fn nexus(cluster: &Cluster, token: &str) -> Client {
    Client::new(&format!("{}/repository", url(cluster, "nexus")), token)
}

/// Returns the paths of a list and of a file.
fn paths(format: &str, name: &str) -> [String; 2] {
    let paths = match format {
        "npm" => ["/npm/@acme%2fX", "/npm/@acme/X/-/X-1.0.0.tgz"],
        "pypi" => ["/pypi/simple/acme-X/", "/pypi/packages/acme-X/1.0/acme_X-1.0-py3-none-any.whl"],
        "maven" => ["/maven/com/acme/X/maven-metadata.xml", "/maven/com/acme/X/1.0/X-1.0.pom"],
        "go" => ["/go/example.com/acme/X/@v/list", "/go/example.com/acme/X/@v/v1.0.0.zip"],
        _ => ["/gems/info/acme_X", "/gems/gems/acme_X-1.0.0.gem"],
    };
    paths.map(|path| path.replace('X', name))
}

async fn get(url: &str, headers: &[(&str, &str)]) -> Answer {
    let client = Client::new(url, NO_TOKEN);
    let answer = client.try_send(Method::GET, "", None, headers).await;
    answer.unwrap_or_else(|error| panic!("{url}: {error:?}"))
}

async fn assert_reads(client: &Client, name: &str, status: u16) {
    for path in MANAGED_FORMATS.iter().flat_map(|format| paths(format, name)) {
        client.get(&path).await.expect_status(status);
    }
}

/// Publishes a package in all formats, at their old addresses.
async fn publish_all(cluster: &Cluster, name: &str) {
    let client = nexus(cluster, &cluster.admin_token);
    for format in MANAGED_FORMATS {
        client.publish_sample(format, name).await.expect_success();
    }
}

async fn start(setup: Setup) -> Cluster {
    setup.start_with(add_addresses).await
}

#[tokio::test(flavor = "multi_thread")]
async fn old_addresses_serve_and_receive_all_formats() {
    // Clients have no token, or one of the old product. The module `tokens` tests the default.
    let cluster = start(serving_all_formats(1).public()).await;
    publish_all(&cluster, "kit").await;
    unknown_tokens_count_as_no_token(&cluster).await;
    documents_spell_tarballs_as_the_old_product(&cluster).await;
    versions_keep_their_capital_letters(&cluster).await;
    python_has_the_paths_of_all_products(&cluster).await;
    nothing_else_is_below_an_old_address(&cluster).await;

    let address = format!("{}/repository/go", url(&cluster, "nexus"));
    let series = format!(
        "cratekeeper_old_address_requests_total{{address=\"{address}\",token=\"ignored\"}}"
    );
    assert!(cluster.nodes[0].metric(&series).await > Some(0.0));
    wait_until("the log names the old address", async || {
        let log = cluster.nodes[0].said();
        let mut lines = log.lines();
        lines.any(|line| line.contains(&address) && line.contains("(old token)"))
    })
    .await;
}

async fn unknown_tokens_count_as_no_token(cluster: &Cluster) {
    assert_reads(&nexus(cluster, NO_TOKEN), "kit", 200).await;
    for token in ["Bearer NpmToken.1", "Bearer a.b.c", "Basic YTpi", "Digest a"] {
        assert_reads(&nexus(cluster, token), "kit", 200).await;
    }
    assert_reads(&nexus(cluster, "Bearer ck_mistyped"), "kit", 401).await;
    let at_new_address = cluster.admin().with_token("Bearer NpmToken.1");
    at_new_address.get("/npm/@acme/kit").await.expect_status(401);
}

/// pnpm refuses a lock file with another URL than the document.
async fn documents_spell_tarballs_as_the_old_product(cluster: &Cluster) {
    let at = |host, path| format!("{}{path}", url(cluster, host));
    let usual = "@acme/kit/-/kit-1.0.0.tgz";
    let mut etag = "\"5f3a-1b2\"".to_owned();
    for (registry, tarball) in [
        (format!("{}/npm", cluster.public_url), usual),
        (at("verdaccio", ""), usual),
        (at("nexus", "/repository/npm"), usual),
        (at("git", "/api/packages/acme/npm"), "%40acme%2Fkit/-/1.0.0/kit-1.0.0.tgz"),
        (at("jfrog", "/artifactory/api/npm/main"), "@acme/kit/-/@acme/kit-1.0.0.tgz"),
    ] {
        let expected = format!("{registry}/{tarball}");
        let known = [("if-none-match", etag.as_str())];
        let answer = get(&format!("{registry}/@acme%2fkit"), &known).await;
        assert_eq!(answer.status, 200, "{registry}");
        let mut varies = answer.headers.get_all("vary").iter();
        assert!(varies.any(|it| it == "host"));
        let listed = &answer.json()["versions"]["1.0.0"];
        assert_eq!(listed["dist"]["tarball"], expected);
        let version = get(&format!("{registry}/@acme/kit/latest"), &[]).await;
        assert_eq!(version.json()["dist"]["tarball"], expected);
        get(&expected, &[]).await.expect_ok(&expected);
        etag = answer.header("etag").expect("an ETag").to_owned();
    }
}

/// Gitea writes the name of a tarball in lower case.
async fn versions_keep_their_capital_letters(cluster: &Cluster) {
    let package = NpmPackage::new("@acme/next", "1.0.0-RC1");
    cluster.admin().publish(&package).await.expect_ok("publish");
    let registry = format!("{}/api/packages/acme/npm", url(cluster, "git"));
    let locked = format!("{registry}/%40acme%2Fnext/-/1.0.0-RC1/next-1.0.0-rc1.tgz");
    let version = get(&format!("{registry}/@acme/next/1.0.0-RC1"), &[]).await;
    assert_eq!(version.json()["dist"]["tarball"], locked);
    get(&locked, &[]).await.expect_ok(&locked);
}

async fn python_has_the_paths_of_all_products(cluster: &Cluster) {
    let index = format!("{}/acme/prod", url(cluster, "devpi"));
    let wheel = Wheel::new("acme-kit", "1.0");
    for path in ["+simple/acme-kit/", "simple/Acme_Kit", "acme-kit/"] {
        let link = first_link(&format!("{index}/{path}")).await;
        assert!(link.starts_with(&index), "{link}");
        assert_eq!(get(&link, &[]).await.body, wheel.bytes(), "{link}");
    }
    let hashed = format!("{index}/+f/0a1/b2c3/{}.metadata", wheel.file_name());
    assert_eq!(get(&hashed, &[]).await.text(), wheel.metadata());

    // It could also be version 2.post1 of `acme-kit`.
    let source = Wheel::new("acme-kit-2", "1").source_archive();
    let (name, admin) = ("acme-kit-2-1.tar.gz", cluster.admin());
    let fields = [(":action", "file_upload"), ("name", "acme-kit-2"), ("version", "1")];
    let form = upload_form(&fields, name, &source.bytes);
    admin.publish_python_form(form).await.expect_ok(name);
    let found = get(&format!("{index}/+f/0a1/b2c3/{name}"), &[]).await;
    assert_eq!(found.expect_ok(name).body, source.bytes);
}

/// Returns the URL of the first file in the list of a Python package.
async fn first_link(list: &str) -> String {
    let json = [("accept", "application/vnd.pypi.simple.v1+json")];
    let files = get(list, &json).await.expect_ok(list).json();
    let link = files["files"][0]["url"].as_str().expect("a link");
    let joined = reqwest::Url::parse(list).and_then(|base| base.join(link));
    joined.expect("a URL").to_string()
}

async fn nothing_else_is_below_an_old_address(cluster: &Cluster) {
    let node = cluster.nodes[0].http;
    let status = async |host: &str, path: &str, more: &str| {
        let (port, token) = (node.port(), &cluster.admin_token);
        let head = format!(
            "GET {path} HTTP/1.1\r\nhost: {host}.example.test:{port}\r\nauthorization: {token}\r\n{more}connection: close\r\n\r\n"
        );
        raw_exchange(node, head.as_bytes()).await.status()
    };
    for path in ["/", "/me", "/api/v1/accounts", "/index/config.json"] {
        assert_eq!(status("verdaccio", path, "").await, Some(404), "{path}");
    }
    for (_, host, path) in ADDRESSES {
        for up in ["..", "%2e%2e", ".%2E", "a%2f..", "%252e%252e", "..%5c", "..;"] {
            let target = format!("{path}/{up}/acme_kit-1.0-py3-none-any.whl");
            assert_eq!(status(host, &target, "").await, Some(404), "{target}");
        }
    }
    assert_eq!(status("nexus", "/api/v1/accounts", "").await, Some(200));
    let path = "/repository/npm/@acme/kit";
    let forwarded = format!("x-forwarded-host: nexus.example.test:{}\r\n", node.port());
    assert_eq!(status("nexus", path, "").await, Some(200));
    assert_eq!(status("other", path, &forwarded).await, Some(404));
}

#[tokio::test(flavor = "multi_thread")]
async fn old_addresses_lead_to_public_packages() {
    let (npm, pypi) = (NpmUpstream::start().await, PypiUpstream::start().await);
    let tarball = npm.add(&NpmPackage::new("docs", "1.0.0"));
    let source = Wheel::new("six-pack", "1.0").source_archive();
    pypi.add(&source);
    let setup = serving_all_formats(1)
        .set("upstream.npm", npm.settings())
        .set("upstream.pypi", pypi.settings());
    // Clients of the old addresses have no token of this registry.
    let cluster = start(setup.public()).await;

    let own = format!("{}/npm", cluster.public_url);
    for registry in [url(&cluster, "verdaccio"), own] {
        let document = get(&format!("{registry}/docs"), &[]).await.json();
        let expected = format!("{registry}/docs/-/docs-1.0.0.tgz");
        assert_eq!(document["versions"]["1.0.0"]["dist"]["tarball"], expected);
        assert_eq!(get(&expected, &[]).await.body, tarball);
    }
    let index = format!("{}/acme/prod", url(&cluster, "devpi"));
    let locked = format!("{index}/+f/0a1/b2c3/{}", source.name);
    assert_eq!(get(&locked, &[]).await.body, source.bytes);
    let link = first_link(&format!("{index}/six-pack/")).await;
    assert!(link.starts_with(&index), "{link}");
    assert_eq!(get(&link, &[]).await.body, source.bytes);

    for private in ["acme-plan-1.0.tar.gz", "acme-plan-1.0-final.zip"] {
        let answer = get(&format!("{index}/+f/0a1/b2c3/{private}"), &[]).await;
        assert_eq!(answer.status, 404, "{private}");
    }
    assert!(!pypi.has_seen("acme"));
}
