//! The command line as scripts and people use it: exit codes, a private certificate authority, and what it prints about itself.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Output, Stdio};
use std::time::Duration;

use cratekeeper_tests::{Cli, Scratch, Setup, free_port};

async fn run(arguments: &[&str]) -> Output {
    run_with(&[], arguments).await
}

async fn run_with(variables: &[(&str, &str)], arguments: &[&str]) -> Output {
    Cli::new(arguments)
        .into_command()
        .envs(variables.iter().copied())
        .output()
        .await
        .expect("the binary starts")
}

fn said(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stdout);
    format!("{text}{}", String::from_utf8_lossy(&output.stderr))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreachable_registry_has_its_own_exit_code() {
    let cluster = Setup::nodes(1).start().await;
    let server = ["--server", cluster.public_url.as_str()];
    let away = format!("http://127.0.0.1:{}", free_port());
    let index = format!("sparse+{}/index/", cluster.public_url);
    let tls = cluster.public_url.replace("http://", "https://");
    for (arguments, code, sentence) in [
        (&["account", "list", server[0], server[1]][..], 1, "this needs a token"),
        (&["account", "list", "--server", &index, "--token-file", ""], 1, "this needs a token"),
        (&["account", "list", "--server", &away], 3, "cannot reach the registry"),
        (&["account", "list", "--server", &tls], 3, "does not speak TLS"),
        (&["account", "list", "--server", "nonsense"], 1, "invalid registry URL"),
        (&["account", "lists"], 2, "account"),
        (&["account", "list", "--token-file", "/nowhere/token"], 1, "/nowhere/token"),
        (&["account", "list", "--ca-file", "/nowhere/ca.pem"], 1, "/nowhere/ca.pem"),
    ] {
        let output = run(arguments).await;
        let said = said(&output);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {said}");
        assert!(said.contains(sentence), "{arguments:?}: {said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_use_the_token_of_cargo_and_name_what_is_missing() {
    // One case is a read with an invalid token.
    let cluster = Setup::nodes(1).public().start().await;
    let index = format!("sparse+{}/index/", cluster.public_url);
    let list = ["account", "list", "--server", &cluster.public_url];
    let of_cargo = |token| {
        [
            ("CARGO_REGISTRIES_CRATES_INDEX", index.as_str()),
            ("CARGO_REGISTRIES_CRATES_TOKEN", token),
        ]
    };
    let listed = run_with(&of_cargo(&cluster.admin_token), &list).await;
    assert!(listed.status.success(), "{}", said(&listed));
    let wrong = run_with(&of_cargo("ck_x"), &list).await;
    let hint = "the token that cargo has for the registry `crates`";
    assert!(said(&wrong).contains(hint), "{}", said(&wrong));
    // Everyone can read this registry, so cargo does not notice such a token either.
    let search = ["package", "list", "--server", &cluster.public_url];
    let found = run_with(&of_cargo("ck_x"), &search).await;
    assert!(found.status.success(), "{}", said(&found));
    // In cargo's files, the name is that of this registry. The variables give it to another one.
    let home = cluster.scratch.path().display().to_string();
    let config = format!("[registries.crates]\nindex = \"{index}\"\n");
    fs::write(format!("{home}/config.toml"), config).expect("the test's directory is writable");
    let elsewhere = [
        ("CARGO_HOME", home.as_str()),
        ("CARGO_REGISTRIES_CRATES_INDEX", "sparse+https://other.example.com/"),
        ("CARGO_REGISTRIES_CRATES_TOKEN", &cluster.admin_token),
    ];
    let without = said(&run_with(&elsewhere, &list).await);
    let hint = format!("cargo's files contain no token for {index}");
    assert!(without.contains(&hint), "{without}");

    let empty = cluster.scratch.path().join("empty");
    fs::write(&empty, "\n").expect("the test's directory is writable");
    let empty = empty.display().to_string();
    let refused = run(&[&list[..], &["--token-file", &empty]].concat()).await;
    let hint = format!("the token file {empty} is empty");
    assert!(said(&refused).contains(&hint), "{}", said(&refused));
    let server = ["--server", cluster.public_url.as_str()];
    let explained = run(&[&["trust", "explain"][..], &server].concat()).await;
    let hint = "standard input contains no OIDC token";
    assert!(said(&explained).contains(hint), "{}", said(&explained));

    // Nothing listens there, so no request leaves this machine.
    let proxy = format!("127.0.0.1:{}", free_port());
    let url = format!("http://user:secret@{proxy}");
    let variables = [
        ("HTTPS_PROXY", url.as_str()),
        ("https_proxy", url.as_str()),
        ("NO_PROXY", ""),
        ("no_proxy", ""),
    ];
    let behind = ["account", "list", "--server", "https://crates.example.com"];
    let away = said(&run_with(&variables, &behind).await);
    let hint = format!("through the proxy {proxy}");
    assert!(away.contains(&hint) && !away.contains("secret"), "{away}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_custom_certificate_authority_can_be_trusted() {
    let mut cluster = Setup::nodes(1).start().await;
    let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let place = cluster.scratch.path().to_owned();
    let file = |name: &str, text: String| {
        let file = place.join(name);
        fs::write(&file, text).expect("the test's directory is writable");
        file.display().to_string()
    };
    let certificate = file("certificate.pem", pair.cert.pem());
    let key = file("key.pem", pair.signing_key.serialize_pem());
    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.set("http.tls_certificate", certificate.clone());
    node.set("http.tls_key", key);
    node.start_and_wait().await;

    let server = format!("https://localhost:{}", node.http.port());
    let token = place.join("admin-token").display().to_string();
    let asked = ["account", "list", "--server", &server, "--token-file", &token];
    let output = run(&asked).await;
    assert_eq!(output.status.code(), Some(3), "{}", said(&output));
    assert!(said(&output).contains("--ca-file"), "{}", said(&output));
    let trusting = [&asked[..], &["--ca-file", &certificate]].concat();
    let output = run(&trusting).await;
    assert!(output.status.success(), "{}", said(&output));
    assert!(said(&output).contains("admin"), "{}", said(&output));
    // The system's authorities stay valid, for a registry with a public certificate.
    let other = rcgen::generate_simple_self_signed(["other".to_owned()]).expect("a certificate");
    let other = file("other.pem", other.cert.pem());
    let system = [("SSL_CERT_FILE", certificate.as_str())];
    let output = run_with(&system, &[&asked[..], &["--ca-file", &other]].concat()).await;
    assert!(output.status.success(), "{}", said(&output));
    // The registry to import from can have another authority than this one.
    let source = format!("sparse+{server}/index/");
    let import = ["import", &source, "--check", "--server", &server];
    let output = run(&import).await;
    let hint = "the old registry does not answer, because its certificate cannot be verified (pass its CA certificate with --ca-file";
    assert!(said(&output).contains(hint), "{}", said(&output));
    for (from, to, hint) in [
        ("https:", "http:", "use https://"),
        ("localhost", "127.0.0.1", "use localhost in the URL"),
    ] {
        let other = server.replace(from, to);
        let there = trusting.iter().map(|it| if *it == server { &other } else { *it });
        let output = run(&there.collect::<Vec<_>>()).await;
        assert!(said(&output).contains(hint), "{}", said(&output));
    }

    // `openssl req -x509` creates a certificate like this one. cargo accepts it.
    let mut authority = rcgen::CertificateParams::new(["localhost".to_owned()]).expect("a name");
    authority.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let authority = authority.self_signed(&pair.signing_key);
    node.stop().await;
    file("certificate.pem", authority.expect("a certificate").pem());
    let config = node.config().display().to_string();
    let checked = run(&["config", "check", "--config", &config]).await;
    let warning = "is that of a certificate authority, and";
    assert!(said(&checked).contains(warning), "{}", said(&checked));
    node.start_and_wait().await;
    let output = run(&trusting).await;
    let hint = "is that of a certificate authority";
    assert!(said(&output).contains(hint), "{}", said(&output));
}

#[tokio::test(flavor = "multi_thread")]
async fn man_pages_and_completions_are_generated() {
    let scratch = Scratch::new();
    let pages = scratch.path().join("man");
    let output = run(&["man", "--to", &pages.display().to_string()]).await;
    assert!(output.status.success(), "{}", said(&output));
    for page in ["cratekeeper.1", "cratekeeper-serve.1", "cratekeeper-token-create.1"] {
        let text = fs::read_to_string(pages.join(page)).unwrap_or_default();
        assert!(text.contains(".TH"), "{page}: {text}");
    }
    assert!(said(&run(&["man"]).await).contains(".TH cratekeeper 1"));
    assert!(said(&run(&["completions", "bash"]).await).contains("complete -F"));

    let file = scratch.path().join("cratekeeper.toml");
    let written = String::from_utf8(run(&["config", "init"]).await.stdout).expect("text");
    let check = |file: &Path| file.display().to_string();
    fs::write(&file, &written).expect("the test's directory is writable");
    let output = run(&["config", "check", "--config", &check(&file)]).await;
    assert!(said(&output).contains("Set http.public_url."), "{}", said(&output));

    let filled = written
        .replace("#public_url = \"\"", "public_url = \"https://crates.example.org\"")
        .replace("#id = \"\"", "id = \"example\"")
        .replace("#bucket = \"\"", "bucket = \"crates\"");
    fs::write(&file, filled).expect("the test's directory is writable");
    let output = run(&["config", "check", "--config", &check(&file)]).await;
    assert!(output.status.success(), "{}", said(&output));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_without_its_output_has_failed() {
    let cluster = Setup::nodes(1).start().await;
    let token = cluster.scratch.path().join("admin-token");
    let run = |arguments: &[&str], output: Stdio| {
        Cli::new(arguments)
            .into_command()
            .args(["--server", &cluster.public_url, "--token-file"])
            .arg(&token)
            .stdout(output)
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary starts")
    };
    let create = ["token", "create", "admin", "--name", "lost"];
    for (command, advice) in [
        (&create[..], "Revoke it with `cratekeeper token revoke "),
        (&["policy", "show"], "the output is incomplete"),
        (&["openapi"], "the output is incomplete"),
    ] {
        let full = fs::File::create("/dev/full").expect("Linux has it");
        let output = run(command, full.into()).wait_with_output().await;
        let output = output.expect("it ends");
        assert_eq!(output.status.code(), Some(1), "{command:?}");
        assert!(said(&output).contains(advice), "{}", said(&output));
    }
    // A reader of the beginning does not need the rest.
    let (reader, writer) = std::io::pipe().expect("a pipe");
    let follow = ["events", "tail", "--after", "0", "--follow"];
    let mut following = run(&follow, writer.into());
    let first = BufReader::new(reader).lines().next();
    first.expect("an event").expect("a line");
    let ended = tokio::time::timeout(Duration::from_secs(30), following.wait()).await;
    let ended = ended.expect("it ends with its reader").expect("a status");
    assert!(ended.success(), "{ended}");
}

/// A script that ignores the error of `policy show` leaves an empty file behind.
#[tokio::test(flavor = "multi_thread")]
async fn an_empty_policy_file_removes_no_rules() {
    let cluster = Setup::nodes(1).start().await;
    let before = cluster.cli("policy show").ok().await;
    let file = cluster.scratch.path().join("policy.toml");
    fs::write(&file, "").expect("the test's directory is writable");
    let apply = ["policy", "apply", &file.display().to_string()];
    let refused = cluster.cli(&apply).fails().await;
    assert!(refused.contains("write `rule = []`"), "{refused}");
    let after = cluster.cli("policy show").ok().await;
    assert_eq!(after, before);
}
