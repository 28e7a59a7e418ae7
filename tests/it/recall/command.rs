//! What `cratekeeper recall` prints, which lists it reads, and that its suggestions work as they are printed.

use std::fs;

use cratekeeper_tests::{Cli, Cluster, NpmPackage, Outcome, cratekeeper, small_image};
use serde_json::Value;

use super::withdrawal::{recall_at, run, succeeds};
use super::{Company, Services};

const DEBUG: &str = "npm/debug@4.4.2";

/// `gitlab:shop/api` has the bad version and two releases, and `gitlab:shop/batch` has a release without any known download.
async fn company() -> Company {
    let services = Services::start().await;
    let company = Company::with(services.setup(1).start().await, services).await;
    let (api, batch) = (company.job("gitlab:shop/api"), company.job("gitlab:shop/batch"));
    company.download(&api, &company.public("debug", "4.4.2")).await;
    api.image("shop/api").push("1.0", &small_image(1)).await;
    for (job, name) in [(&api, "@acme/client"), (&batch, "@acme/batch")] {
        job.publish(&NpmPackage::new(name, "1.0.0")).await.expect_ok(name);
    }
    let pods = company.job("gitlab:shop/deploy").image("shop/api");
    pods.assert_has("1.0", &small_image(1)).await;
    company
}

async fn fails(cluster: &Cluster, arguments: &str) -> String {
    let outcome = run(recall_at(cluster, 0, arguments)).await;
    assert!(!outcome.success, "{arguments}: {}", outcome.stdout);
    outcome.stderr
}

/// Lets a shell run the command at the end of a text.
async fn follow(cluster: &Cluster, text: &str) -> String {
    let (_, arguments) = text.rsplit_once(": cratekeeper ").expect("a command");
    assert_eq!(arguments.lines().count(), 1, "{text}");
    let mut shell = Cli::of("sh").into_command();
    shell.args(["-c", &format!("\"$0\" {arguments}")]).arg(cratekeeper());
    shell.current_dir(cluster.scratch.path());
    let Outcome { success, stdout, stderr, .. } = run(shell).await;
    assert!(success, "{arguments}: {stdout}{stderr}");
    stdout
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing in:\n{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_output_ends_with_a_command_that_works() {
    let company = company().await;
    let cluster = &company.cluster;
    let list = cluster.scratch.path().join("it's $HOME.txt");
    fs::write(&list, DEBUG).expect("a list");
    let answer = cluster.cli("recall --file").arg(&list).ok().await;
    assert_has(
        &answer,
        &[
            "  projects  gitlab:shop/api\n",
            "image:shop/api 1.0 ",
            "cratekeeper policy deny npm/debug@4.4.2 --reason ",
            "gitlab:shop/deploy has pulled image:shop/api 1.0 ",
            "Not known: 1 release may also contain it. `--unknown` lists them.",
        ],
    );
    assert!(!answer.contains("@acme/batch"), "{answer}");
    assert_has(&succeeds(cluster, &format!("{DEBUG} --unknown")).await, &["npm:@acme/batch 1.0.0"]);

    let yanked = follow(cluster, &answer).await;
    assert_has(
        &yanked,
        &[
            "yanked     npm:@acme/client 1.0.0\n",
            "1 release: 1 yanked.",
            "lock file names it still get it",
        ],
    );
    let image = cluster.admin().image("shop/api");
    image.assert_has("1.0", &small_image(1)).await;

    let block = format!("{DEBUG} --block --yank --include-unknown --reason SEC-77");
    assert_has(
        &fails(cluster, &block).await,
        &["gitlab:shop/deploy has pulled", "Nothing was changed; add `--yes`"],
    );
    let blocked = succeeds(cluster, &format!("{block} --yes")).await;
    assert_has(
        &blocked,
        &["client 1.0.0 (earlier in this recall)", "yanked     npm:@acme/batch 1.0.0\n"],
    );
    image.get("manifests/1.0").await.expect_status(403);

    // The first command also undoes what the second one has added.
    assert_has(&follow(cluster, &yanked).await, &["3 releases: 3 restored."]);
    image.assert_has("1.0", &small_image(1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_are_read_as_people_save_them() {
    let company = company().await;
    let cluster = &company.cluster;
    let save =
        |bytes: &[u8]| fs::write(cluster.scratch.path().join("list"), bytes).expect("a list");
    let table = "\u{feff}Package\tVersion\r\ndebug\t4.4.2\r\n".encode_utf16();
    let utf_16: Vec<u8> = table.flat_map(u16::to_le_bytes).collect();
    for bytes in [&utf_16[..], "\u{feff}# SEC-77\r\ndebug@4.4.2\r\n".as_bytes()] {
        save(bytes);
        let printed = succeeds(cluster, "--file list --json").await;
        let answer: Value = serde_json::from_str(&printed).expect("only JSON");
        assert_eq!(answer["version"], DEBUG);
    }
    save(b"pkg:pypi/debug@4.4.2\n");
    let foreign = fails(cluster, "--file list --upstream npm").await;
    assert_has(&foreign, &["names no version", "no upstream has `pypi`: 1 package (debug)"]);
    save(b"debug@4.4.2\n\nchalk >= 5\x1b[2J\n");
    let refusal = fails(cluster, "--file list --yank --reason SEC-77").await;
    assert!(refusal.contains("line 3") && !refusal.contains('\x1b'), "{refusal}");
    assert_has(&fails(cluster, "--undo list").await, &["invalid line 1 of list"]);
    let unwritable = format!("{DEBUG} --yank --reason SEC-77 --list absent/list");
    assert_has(&fails(cluster, &unwritable).await, &["nothing was changed"]);
    let only = format!("{DEBUG} --yank --block --yes --reason SEC-77 --only image:shop/api");
    assert_has(&fails(cluster, &format!("{only}@2.0")).await, &["names no release"]);
    assert_has(&succeeds(cluster, &format!("{only}@1.0")).await, &["1 release: 1 blocked."]);
    assert!(!succeeds(cluster, DEBUG).await.contains("(yanked)"));
    assert_has(&succeeds(cluster, "npm/debgu@4.4.2").await, &["Not known: ", "Warning: "]);
}
