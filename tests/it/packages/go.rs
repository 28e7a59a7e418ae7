//! Go modules, with the real `go` over TLS: hashes in `go.sum`, every way to send a token, and builds that need a yanked version.

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Authority, CertificateFiles, Client, ClientNetwork, Cluster, Leaf, PUBLISHER_SCOPES,
    PackageUser, Setup, figure, zip,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// `go` recognizes the repository by the end of its path.
const MODULE: &str = "example.com/acme/kit.git";

/// A registry that serves Go modules over TLS, and people who use `git`, `curl` and `go`.
struct Registry {
    cluster: Cluster,
    admin: Client,
    network: ClientNetwork,
    /// `127.0.0.1:PORT`.
    host: String,
    token: String,
}

impl Registry {
    /// Returns `None` if a program is not installed.
    async fn start() -> Option<Registry> {
        let authority = Authority::new("tests");
        let setup = Setup::nodes(1).set("packages.formats", vec!["go"]);
        let prepare = |cluster: &mut Cluster| {
            let files = CertificateFiles::in_directory(&cluster.scratch.path().join("tls"));
            files.issue(&Leaf::of("127.0.0.1"), &authority);
            files.trust(&[&authority]);
            cluster.nodes[0].secure(&files, &authority.pem);
        };
        let cluster = setup.start_with(prepare).await;
        let programs = ["go", "git", "curl"];
        let network = ClientNetwork::new(&cluster.scratch, &programs).await?;
        let admin = cluster.admin();
        admin.publisher("alice").await;
        let token = json!({"name": "modules", "scopes": PUBLISHER_SCOPES, "crates": ["go:*"]});
        let (_, token) = admin.create_token("alice", &token).await;
        Some(Registry {
            network: network.with(&cluster.public_url),
            host: cluster.public_url.replace("https://", ""),
            admin,
            cluster,
            token,
        })
    }

    /// Returns a user with a token in `.netrc`, in a folder with an empty module.
    async fn user(&self, name: &str) -> PackageUser {
        let user = self.user_without_token(name).await;
        let Registry { host, token, .. } = self;
        user.write(".netrc", format!("machine {host} login alice password {token}\n"));
        user
    }

    async fn user_without_token(&self, name: &str) -> PackageUser {
        let ca = self.cluster.scratch.path().join("tls/ca.crt");
        let ca = ca.display().to_string();
        let user = self.network.user(name);
        let user = user
            .with("SSL_CERT_FILE", &ca)
            .with("CURL_CA_BUNDLE", &ca)
            .with("GOTOOLCHAIN", "local")
            .with("GOFLAGS", "-modcacherw")
            .with("GONOSUMDB", "example.com")
            .with("GOPROXY", &format!("https://{}/go", self.host));
        user.ok("go mod init example.com/app").await;
        user
    }

    /// Returns the command that publishes a tag of the repository in the current folder.
    fn publish(&self, module: &str, version: &str, tag: &str) -> String {
        let (host, token) = (&self.host, &self.token);
        format!(
            "git archive --format zip {tag} | curl --fail-with-body -sSu 'alice:{token}' -T - 'https://{host}/go/{module}/@v/{version}.zip'"
        )
    }
}

/// A repository with everything that `go` omits from an archive.
const REPOSITORY: &str = r#"
git config --global user.name alice; git config --global user.email alice@example.com
git config --global url."$HOME/kit".insteadOf https://example.com/acme/kit
ln -s kit kit.git
git init -q kit; cd kit
printf 'module example.com/acme/kit.git\n\ngo 1.21\n' > go.mod
echo 'package kit' > kit.go; echo MIT > LICENSE; touch empty; echo x > 'größe 1.txt'
mkdir -p tools old folder vendor/example.com/x internal/vendor/y
printf 'module example.com/acme/kit.git/tools\n\ngo 1.24\n' > tools/go.mod
printf 'module example.com/acme/kit.git/old\n' > old/go.mod
echo 'package tools' > tools/tools.go; echo 'package old' > old/old.go; ln -s ../LICENSE old/LICENSE
echo '# x' > vendor/modules.txt; echo 'package x' > vendor/example.com/x/x.go
echo 'package vendor' > internal/vendor/v.go; echo 'package y' > internal/vendor/y/y.go
ln -s ../kit.go folder/link.go; ln -s tools linked; printf '#!/bin/sh\r\n' > run.sh; chmod +x run.sh
git add .; git commit -qm one; git tag v1.0.0; git tag tools/v0.1.0; git tag old/v1.0.0-rc.1
sed -i 's/1.21/1.24/' go.mod; git commit -qam two; git tag v1.1.0
"#;

#[tokio::test(flavor = "multi_thread")]
async fn go_sums_match_the_git_repository() {
    let Some(registry) = Registry::start().await else {
        return;
    };
    let alice = registry.user("alice").await;
    alice.ok(REPOSITORY).await;
    let (tools, old) = (format!("{MODULE}/tools"), format!("{MODULE}/old"));
    let published = [
        (MODULE, "v1.0.0", "v1.0.0"),
        (MODULE, "v1.1.0", "v1.1.0"),
        (&tools, "v0.1.0", "tools/v0.1.0"),
        (&old, "v1.0.0-rc.1", "old/v1.0.0-rc.1"),
        // Only a part of the repository.
        (&tools, "v0.1.1", "--add-file=LICENSE tools/v0.1.0:tools"),
    ];
    for (module, version, tag) in published {
        let publish = format!("cd kit; {}", registry.publish(module, version, tag));
        let said = alice.ok(&publish).await;
        assert_eq!(said.stdout, format!("published {module} {version}\n"));
        // A repeated publish succeeds.
        alice.ok(&publish).await;
    }
    let other = format!("cd kit; {}", registry.publish(MODULE, "v1.0.0", "v1.1.0"));
    let refusal = "v1.0.0.zip exists with different content";
    alice.refused(&other, &[refusal]).await;
    alice.ok("git -C kit tag tools/v0.1.1 tools/v0.1.0").await;

    let modules = published.map(|(module, version, _)| format!("{module}@{version}"));
    let modules = modules.join(" ");
    let mut sums = Vec::new();
    for (proxy, cache) in [("GOPROXY=direct", "a"), ("", "b")] {
        let download = format!("{proxy} GOMODCACHE=$HOME/{cache} go mod download -json {modules}");
        let said = alice.ok(&download).await;
        let found = serde_json::Deserializer::from_str(&said.stdout).into_iter::<Value>();
        let found = found.map(|module| {
            let module = module.expect("go writes JSON");
            ["Path", "Version", "Sum", "GoModSum"].map(|field| module[field].to_string())
        });
        sums.push(found.collect::<Vec<_>>());
    }
    assert_eq!(sums[0].len(), published.len());
    assert_eq!(sums[0], sums[1]);
    alice.ok("diff -r a/example.com b/example.com").await;
    figure("Go modules with the hash of their repository", published.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn go_sends_tokens_in_every_way_that_people_use() {
    let Some(registry) = Registry::start().await else {
        return;
    };
    let Registry { host, token, .. } = &registry;
    let alice = registry.user("alice").await;
    alice.ok("git init -q; echo .netrc > .git/info/exclude; git config user.name a; git config user.email a; echo 'module example.com/Acme/kit' > go.mod; echo 'package kit' > kit.go; git add .; git commit -qm one").await;
    alice.ok(&registry.publish("example.com/Acme/kit", "v1.0.0", "HEAD")).await;

    let get = "go get example.com/Acme/kit";
    let anyone = registry.user_without_token("public").await;
    anyone.refused(get, &["401", "Unauthorized"]).await;

    registry.user("netrc").await.ok(get).await;

    let script =
        format!("#!/bin/sh\nprintf 'https://{host}\\n\\nAuthorization: Bearer {token}\\n\\n'\n");
    let program = registry.user_without_token("program").await;
    let path = program.write("token", script).display().to_string();
    program.ok("chmod +x token").await;
    program.with("GOAUTH", &path).ok(get).await;

    let with_token = format!("https://alice:{token}@{host}/go");
    let url = registry.user_without_token("url").await.with("GOPROXY", &with_token);
    url.ok(get).await;

    // Modules that are not here come from the next proxy.
    url.write("next/example.com/public/@v/list", "v1.2.0\n");
    url.write("next/example.com/public/@v/v1.2.0.info", r#"{"Version":"v1.2.0"}"#);
    url.write("next/example.com/public/@v/v1.2.0.mod", "module example.com/public\n");
    let next = format!("{with_token},file://{}/next", url.home().display());
    let both = url.clone().with("GOPROXY", &next);
    let listed = both.ok("go list -m -versions example.com/public").await;
    assert_eq!(listed.stdout, "example.com/public v1.2.0\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn yanked_go_versions_are_only_for_builds_that_name_them() {
    let Some(registry) = Registry::start().await else {
        return;
    };
    let module = "example.com/acme/kit";
    let alice = registry.user("alice").await;
    alice.ok("git init -q; echo .netrc > .git/info/exclude; git config user.name a; git config user.email a; echo 'module example.com/acme/kit' > go.mod; echo 'package kit' > kit.go; git add .; git commit -qm one").await;
    for version in ["v1.0.0", "v1.1.0"] {
        alice.ok(&registry.publish(module, version, "HEAD")).await;
    }
    let locked = registry.user("locked").await;
    locked.write("app.go", "package app\n\nimport _ \"example.com/acme/kit\"\n");
    locked.ok("go get example.com/acme/kit; grep v1.1.0 go.sum").await;
    let ca = registry.cluster.scratch.path().join("tls/ca.crt");
    let ca = ca.display().to_string();
    let yank = "package yank go:example.com/acme/kit v1.1.0 --message leaks --ca-file";
    registry.cluster.cli(yank).arg(&ca).ok().await;

    locked.ok("rm -r go; go list -deps .; go mod verify").await;
    let newer = registry.user("newer").await;
    newer.ok("go get example.com/acme/kit; grep v1.0.0 go.sum").await;
    let listed = newer.ok("go list -m -versions example.com/acme/kit").await;
    assert_eq!(listed.stdout, "example.com/acme/kit v1.0.0\n");
    let known = registry.admin.get("/go/example.com/acme/kit/@v/v1.1.0.info");
    assert_eq!(known.await.json()["Version"], "v1.1.0");
    retractions_survive_a_yank(&registry, &alice).await;
    branches_and_commits_are_found(&registry, &alice).await;
}

/// The version that retracts another one is yanked, so `go` cannot read it.
async fn retractions_survive_a_yank(registry: &Registry, alice: &PackageUser) {
    let module = "example.com/acme/kit";
    alice.ok(&registry.publish(module, "v1.2.0", "HEAD")).await;
    alice
        .ok("printf '\nretract v1.2.0 // It deletes files.\n' >> go.mod; git commit -qam retract")
        .await;
    alice.ok(&registry.publish(module, "v1.2.1", "HEAD")).await;
    let latest = "go list -m -f '{{.Version}}' example.com/acme/kit@latest";
    let user = registry.user("careful").await;
    assert_eq!(user.ok(latest).await.stdout, "v1.2.1\n");
    let yank = "/api/v1/package/version?id=go:example.com/acme/kit&version=v1.2.1";
    let body = json!({"yanked": true}).to_string();
    registry.admin.send(Method::PATCH, yank, Some(body.into())).await.expect_ok("a yank");
    assert_eq!(user.ok(latest).await.stdout, "v1.0.0\n");
}

/// Without access to the Git repository.
async fn branches_and_commits_are_found(registry: &Registry, alice: &PackageUser) {
    let module = "example.com/acme/kit";
    alice.ok("echo '// New.' >> kit.go; git commit -qam new").await;
    let published = alice.ok(&registry.publish(module, "main", "HEAD")).await;
    let version = published.stdout.trim().rsplit(' ').next();
    let version = version.expect("the new version").to_owned();
    // The branch moves back, and then forward again.
    for (commit, expected) in [("HEAD~1", "v1.2.1"), ("HEAD", &version)] {
        let moved = alice.ok(&registry.publish(module, "main", commit)).await;
        assert_eq!(moved.stdout, format!("published {module} {expected}\n"));
    }
    alice.ok(&registry.publish(module, "17-fix", "HEAD~1")).await;
    let id = alice.ok("git rev-parse HEAD HEAD~1").await.stdout;
    let ids: Vec<&str> = id.lines().collect();
    assert!(version.starts_with("v1.2.2-0."), "{version}");
    assert!(version.ends_with(&ids[0][..12]), "{version}");
    let user = registry.user("curious").await;
    for (wanted, expected) in [
        ("main", &*version),
        (ids[0], &version),
        (&ids[0][..8], &version),
        (ids[1], "v1.2.1"),
        ("17-fix", "v1.2.1"),
    ] {
        let get = format!("go get {module}@{wanted}; go list -m -f '{{{{.Version}}}}' {module}");
        let found = user.ok(&get).await.stdout;
        assert_eq!(found.trim(), expected, "{wanted}");
    }
    let unknown = format!("go get {module}@other");
    user.refused(&unknown, &["other", "404"]).await;
    // People want to know about releases.
    let shown = "/api/v1/packages?q=format:go";
    let shown = registry.admin.get(shown).await.expect_ok(shown).json();
    assert_ne!(shown["packages"][0]["newest_version"], version);
    let feed = registry.admin.get("/feed.atom").await.text();
    assert!(feed.contains(" v1.2.1 published") && !feed.contains(&version));

    // After "not found", `go` would ask the next proxy for the branch.
    let path = format!("/api/v1/package/version?id=go:{module}&version={version}");
    let reason = json!({"reason": "a secret"}).to_string().into();
    registry.admin.send(Method::DELETE, &path, Some(reason)).await.expect_ok("a removal");
    let branch = format!("go get {module}@main");
    user.refused(&branch, &["removed by an administrator"]).await;

    let url = registry.cluster.public_url.clone();
    let mistaken = user.with("GOPROXY", &url);
    let advice = format!("write {url}/go");
    mistaken.refused("go get example.com/acme/kit@v1.0.0", &[&advice]).await;
}

/// Uploads that `go` could not use later, with the errors that curl shows.
#[tokio::test(flavor = "multi_thread")]
async fn invalid_go_modules_are_refused_on_one_node() {
    let setup = Setup::nodes(1).set("packages.formats", vec!["go"]);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let put = async |path: &str, body: &'static [u8]| {
        let path = format!("/go/{path}");
        let answer = admin.send(Method::PUT, &path, Some(body.into()));
        let answer = answer.await;
        (answer.status, answer.text())
    };
    for (path, status, words) in [
        ("example.com/kit/@v/v1.0.0.zip", 400, "or not what its name says"),
        ("example.com/kit/@v/v2.0.0.zip", 400, "ends with `/v2`"),
        ("example.com/kit/@v/1.0.zip", 400, "expected something like `v1.2.0`"),
        ("kit/@v/v1.0.0.zip", 400, "example.com/acme/kit"),
        ("example.com/kit/@v/v1.0.0.info", 405, ""),
    ] {
        let (found, text) = put(path, b"no archive").await;
        assert_eq!(found, status, "{path}: {text}");
        assert!(text.contains(words), "{path}: {text}");
    }
    // `go` tries the next proxy only after a 404.
    for path in ["kit/@v/list", "example.com/kit/@v/list", "sumdb/sum.example.org/supported"] {
        admin.get(&format!("/go/{path}")).await.expect_status(404);
    }
}

/// A module needs space for two archives: the one that arrives, and the one that is stored.
#[tokio::test(flavor = "multi_thread")]
async fn two_go_modules_never_wait_for_each_others_space() {
    let cluster = Setup::nodes(1)
        .set("packages.formats", vec!["go", "maven"])
        .set("packages.file_bytes_max", 1_i64 << 31)
        .start()
        .await;
    let admin = cluster.admin();
    // Others have almost all of the 2 GiB for uploads. An account gets at most as much as it leaves.
    let mut others = Vec::new();
    for place in 1..=7 {
        let mib = 2048 >> place;
        others.push(begin_upload(&cluster, &format!("user-{place}"), mib).await);
    }
    let noise = (0_u32..110_000).map(|it| Checksum::of(&it.to_le_bytes()).to_string());
    let noise: String = noise.collect();
    let publish = async |name: &str| {
        let module = format!("module example.com/{name}\n");
        let archive = zip(&[("go.mod", &module), ("noise.txt", &noise)]);
        assert_eq!(archive.len() >> 20, 3, "16 MiB are left for both");
        let path = format!("/go/example.com/{name}/@v/v1.0.0.zip");
        let published = admin.send(Method::PUT, &path, Some(archive.into())).await;
        (published.status, published.text())
    };
    let published = join_all([publish("one"), publish("two")]).await;
    drop(others);
    for (status, text) in published {
        assert_eq!(status, 201, "{text}");
    }
}

/// Begins an upload of this size, and returns when the node has space for it.
async fn begin_upload(cluster: &Cluster, login: &str, mib: u64) -> TcpStream {
    let admin = cluster.admin();
    admin.publisher(login).await;
    let token = json!({"name": "maven", "scopes": PUBLISHER_SCOPES, "crates": ["maven:*"]});
    let (_, token) = admin.create_token(login, &token).await;
    let host = cluster.public_url.trim_start_matches("http://");
    let mut stream = TcpStream::connect(host).await.expect("the node listens");
    let head = format!(
        "PUT /maven/com/acme/kit/1.0/kit-1.0.jar HTTP/1.1\r\nhost: {host}\r\nauthorization: {token}\r\ncontent-length: {}\r\nexpect: 100-continue\r\n\r\n",
        mib << 20
    );
    stream.write_all(head.as_bytes()).await.expect("sent");
    let mut answer = [0; 12];
    stream.read_exact(&mut answer).await.expect("an answer");
    assert_eq!(&answer, b"HTTP/1.1 100");
    stream
}
