//! One key names the company's CA for all outgoing connections, but not for peers. Errors of TLS and proxies name the cause and the setting.

use std::fs;

use cratekeeper_tests::{
    Authority, CertificateFiles, Cli, Cluster, Leaf, Node, Reply, Scratch, ScriptedServer, Setup,
    free_port, wait_for, wait_until,
};

const KEY: &str = "node.ca_file";
const ADVICE: &str =
    "its certificate cannot be verified (add its CA certificate to `node.ca_file`)";
const PASSWORD: &str = "open-sesame";
const OLD_ADDRESS: &str = "npm+http://old.example.test/npm/";

/// A registry that stands for all servers of the company. Even its 404 proves that TLS has worked.
struct PrivateServer {
    cluster: Cluster,
    ca_file: String,
}

impl PrivateServer {
    async fn start() -> PrivateServer {
        let (scratch, authority) = (Scratch::new(), Authority::new("Acme"));
        let files = CertificateFiles::in_directory(&scratch.path().join("certificates"));
        let hosts = vec!["localhost".to_owned(), "127.0.0.1".to_owned()];
        files.issue(&Leaf { hosts, ..Leaf::of("localhost") }, &authority);

        // PowerShell saves files like this.
        let text = format!("\u{feff}# Acme\n{}", authority.pem).replace('\n', "\r\n");
        let saved = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        fs::write(&files.ca, saved).expect("the test's directory is writable");

        // It stands for services that need no token.
        let cluster = Setup::nodes(1)
            .public()
            .start_in_with(scratch, |cluster| cluster.nodes[0].secure(&files, &authority.pem))
            .await;
        PrivateServer { cluster, ca_file: files.ca.display().to_string() }
    }

    fn unknown_url(&self) -> String {
        format!("https://localhost:{}/api/v1/unknown", self.cluster.nodes[0].http.port())
    }
}

fn with_old_tokens(url: &str) -> Setup {
    Setup::nodes(1)
        .set("packages.formats", vec!["npm"])
        .set("registry.old_addresses", vec![OLD_ADDRESS])
        .set("old_tokens.check_url", url)
        .set("old_tokens.last_day", "2099-01-01")
}

fn check_online(node: &Node) -> Cli {
    node.write_config();
    Cli::new("config check --online --config").arg(node.config())
}

fn line_about<'a>(report: &'a str, key: &str) -> &'a str {
    let line = report.lines().rfind(|line| line.contains(&format!("{key}: ")));
    line.unwrap_or_else(|| panic!("nothing about {key} in: {report}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn one_key_is_enough_and_each_section_can_add_a_ca() {
    let server = PrivateServer::start().await;
    let url = server.unknown_url();
    let mut cluster = with_old_tokens(&url)
        .set("upstream.inner.index", server.cluster.index())
        .set("policy.advisories", url.as_str())
        .set("policy.osv", url.as_str())
        .set("sign_in.issuer", url.as_str())
        .set("sign_in.client_id", "registry")
        .set("issuer.ci.url", format!("{url}/ci"))
        .prepare(|_| {});
    let other = cluster.scratch.path().join("other.pem").display().to_string();
    fs::write(&other, Authority::new("Other").pem).unwrap();
    let node = &mut cluster.nodes[0];

    let untrusted = check_online(node).fails().await;
    for key in [
        "upstream.inner",
        "policy.advisories",
        "policy.osv",
        "sign_in",
        "issuer.ci",
        "old_tokens.check_url",
    ] {
        assert!(line_about(&untrusted, key).contains(ADVICE), "{key}: {untrusted}");
    }

    let (ours, other) = (server.ca_file.as_str(), other.as_str());
    for (of_node, of_sections) in [(ours, None), (ours, Some(other)), (other, Some(ours))] {
        node.set(KEY, of_node);
        if let Some(file) = of_sections {
            for section in ["upstream.inner", "policy", "sign_in", "issuer.ci", "old_tokens"] {
                node.set(&format!("{section}.ca_file"), file);
            }
        }

        let checked = check_online(node).run().await;
        let report = format!("{}{}", checked.stdout, checked.stderr);
        assert!(report.contains("upstream.inner: it answers"), "{report}");
        assert!(line_about(&report, "issuer.ci").contains("it returned"), "{report}");
        assert!(!report.contains("peer certificate"), "{report}");
    }
}

/// Restarts the node, and returns its warning about the first export.
async fn export_traces(cluster: &mut Cluster, protocol: &str) -> String {
    let node = &mut cluster.nodes[0];
    node.kill();
    node.env("OTEL_EXPORTER_OTLP_PROTOCOL", protocol);
    let earlier = node.said().lines().count();
    node.start_and_wait().await;

    cluster.admin().get("/api/v1/accounts").await.expect_ok("a request with a span");
    wait_for("a warning about traces", async || {
        let log = cluster.nodes[0].said();
        let mut lines = log.lines().skip(earlier);
        lines.find(|line| line.contains("traces cannot be exported")).map(str::to_owned)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn webhooks_and_traces_trust_the_ca_of_the_node() {
    let server = PrivateServer::start().await;
    let mut cluster = Setup::nodes(1).set("webhook.chat.url", server.unknown_url()).start().await;
    let node = &mut cluster.nodes[0];
    node.env("OTEL_EXPORTER_OTLP_ENDPOINT", &server.cluster.nodes[0].url());
    node.env("OTEL_BSP_SCHEDULE_DELAY", "100");
    node.env("NO_PROXY", "127.0.0.1");

    for is_trusted in [false, true] {
        if is_trusted {
            cluster.nodes[0].set(KEY, server.ca_file.as_str());
        }
        for protocol in ["grpc", "http/protobuf"] {
            let warning = export_traces(&mut cluster, protocol).await;
            assert_eq!(warning.contains(ADVICE), !is_trusted, "{protocol}: {warning}");
        }

        let answer = cluster.cli("webhook test chat").fails().await;
        let expected = if is_trusted { "the receiver returned 4" } else { ADVICE };
        assert!(answer.contains(expected), "{answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unreachable_services_suggest_a_proxy_once() {
    let closed = format!("https://127.0.0.1:{}", free_port());
    let cluster = Setup::nodes(1)
        .set("issuer.ci.url", closed.as_str())
        .set("upstream.own.index", format!("sparse+{closed}/"))
        .prepare(|_| {});

    let check = check_online(&cluster.nodes[0]).env("HTTPS_PROXY", "").env("ALL_PROXY", "");
    let report = check.run().await.stderr;
    assert_eq!(report.matches("may need to set HTTPS_PROXY").count(), 1, "{report}");
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_the_proxy_but_not_its_password() {
    let proxy = ScriptedServer::start(|target| {
        Some(match target {
            "hanging.test:443" => Reply::silence(),
            "refused.test:443" => Reply::status(403),
            _ => Reply::status(407),
        })
    })
    .await;
    let url = proxy.url().replace("://", &format!("://me:{PASSWORD}@"));
    let cluster = with_old_tokens("https://locked.test/")
        .set("issuer.ci.url", "https://hanging.test")
        .set("policy.advisories", "https://refused.test/all.tar.gz")
        .set("upstream.plain.index", "sparse+http://locked.test/")
        .set("upstream.own.index", "sparse+https://own.test/")
        .set("upstream.own.proxy", format!("http://me:{PASSWORD}@127.0.0.1:{}", free_port()))
        .prepare(|_| {});

    let check = check_online(&cluster.nodes[0]).env("NO_PROXY", "");
    let report = check.env("HTTPS_PROXY", &url).env("HTTP_PROXY", &url).fails().await;
    for (key, cause) in [
        ("old_tokens.check_url", "password (put them into the URL in HTTPS_PROXY)"),
        ("issuer.ci", "which did not respond in time (check HTTPS_PROXY"),
        ("policy.advisories", "check the user name and password in HTTPS_PROXY"),
        ("policy.advisories", "); to bypass the proxy, add `refused.test` to NO_PROXY"),
        ("upstream.plain", "password (put them into the URL in HTTP_PROXY)"),
        ("upstream.own", "which cannot be reached (check the upstream's `proxy`)"),
    ] {
        let line = line_about(&report, key);
        assert!(line.contains("the proxy 127.0.0.1:") && line.contains(cause), "{line}");
        assert!(line.starts_with("error: "), "{line}");
    }
    assert!(!line_about(&report, "old_tokens.check_url").contains("NO_PROXY"), "{report}");
    assert!(!report.contains(PASSWORD), "{report}");

    // Windows accounts contain a backslash, which a URL cannot.
    let check = Cli::new("config check --config").arg(cluster.nodes[0].config());
    let warnings = check.env("HTTPS_PROXY", url.replace("://", r"://CORP\")).run().await.stderr;
    assert!(warnings.contains("HTTPS_PROXY is ignored"), "{warnings}");
    assert!(!warnings.contains(PASSWORD), "{warnings}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ca_for_outgoing_connections_authenticates_no_peer() {
    let (peers, company) = (Authority::new("peers"), Authority::new("Acme"));
    let scratch = Scratch::new();
    let [member, stranger] = ["member", "stranger"]
        .map(|name| CertificateFiles::in_directory(&scratch.path().join(name)));
    let leaf = Leaf::of("127.0.0.1").cluster("tests");
    member.issue(&leaf, &peers);
    member.trust(&[&peers]);
    stranger.issue(&leaf, &company);
    stranger.trust(&[&peers, &company]);

    let mut cluster = Setup::nodes(1)
        .set(KEY, stranger.ca.display().to_string())
        .start_in_with(scratch, |cluster| cluster.nodes[0].secure_peers(&member))
        .await;
    let joining = cluster.add_node();
    joining.secure_peers(&stranger);
    joining.start();

    let refusal = "shows a certificate that is not signed by any CA in";
    wait_until(refusal, async || cluster.nodes[0].said().contains(refusal)).await;
    assert!(!cluster.nodes[1].ready().await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_config_commands_lead_to_the_one_key() {
    let scratch = Scratch::new();
    let pair = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
    fs::write(scratch.path().join("ca.cer"), pair.cert.der()).unwrap();
    fs::write(scratch.path().join("ca.key"), pair.signing_key.serialize_pem()).unwrap();
    let init = |file: &str| {
        let command = Cli::new("config init --public-url https://crates.example.com");
        command.current_dir(scratch.path()).env("CRATEKEEPER_NODE__CA_FILE", file)
    };

    let written = init("ca.cer").ok().await;
    assert!(written.contains("[node]\nca_file = \"/"), "{written}");
    let refused = init("ca.key").fails().await;
    assert!(refused.contains("contains no PEM certificate") && refused.contains(KEY), "{refused}");

    let guessed = Cli::new("config check --set tarballs.ca_file=ca.cer").fails().await;
    assert!(guessed.contains("Did you mean \"node.ca_file\"?"), "{guessed}");
}
