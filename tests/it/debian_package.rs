//! The Debian package and the archive, on a clean Debian with systemd.

use std::fs;
use std::path::Path;
use std::process::Command;

use cratekeeper_tests::{Cargo, Debian, Scratch, cratekeeper, previous_release, workspace};

const CONFIGURATION: &str = "/etc/cratekeeper/cratekeeper.toml";
const URL: &str = "http://localhost:8080";
const ADMIN: &str = "cratekeeper --token-file /var/lib/cratekeeper/admin-token";

#[tokio::test(flavor = "multi_thread")]
async fn installing_upgrading_and_removing_the_package_keeps_all_data() {
    if !Debian::is_available() {
        return;
    }
    let Some(previous) = previous_release() else {
        return;
    };
    let scratch = Scratch::new();
    let debian = Debian::start(&scratch).await;
    package(&debian, "previous", previous);
    let checksums = package(&debian, "current", &cratekeeper());
    let again = package(&debian, "again", &cratekeeper());
    assert_eq!(checksums, again, "the same program gives the same files");

    let said = debian.ok("dpkg --install /previous/*.deb");
    assert!(said.contains("systemctl enable --now cratekeeper"), "{said}");
    assert_stopped(&debian);
    fs::write(debian.root().join(&CONFIGURATION[1..]), configuration(previous))
        .expect("it is installed");
    debian.ok("systemctl enable --now cratekeeper");
    debian.ok(&format!("{ADMIN} account create ada --role publisher"));

    upgrade(&debian);
    let token = debian.ok("cat /var/lib/cratekeeper/admin-token");
    let cargo = Cargo::new(&scratch, "admin", &format!("sparse+{URL}/index/"), token.trim());
    let library = cargo.library("packaged", "1.0.0", "");
    run_cargo(&debian, &cargo, &library, &["publish", "--no-verify", "--allow-dirty"]).await;

    assert_has_manual(&debian, "dpkg --contents /current/*.deb");
    assert_has_manual(&debian, "tar --list --file /current/*.tar.gz");
    let said = debian.ok("dpkg --remove cratekeeper");
    assert!(!said.contains("rror"), "{said}");
    assert_stopped(&debian);
    assert_eq!(debian.ok(&format!("cat {CONFIGURATION}")), configuration(previous));
    debian.ok("dpkg --install /current/*.deb");
    assert_stopped(&debian);
    debian.ok("systemctl enable --now cratekeeper");
    assert_runs(&debian);

    let said = debian.ok("dpkg --purge cratekeeper");
    assert!(said.contains("data is still in /var/lib/cratekeeper"), "{said}");
    debian.ok("test ! -e /etc/cratekeeper");
    assert_stopped(&debian);
    continue_with_the_archive(&debian);
    let user = cargo.library("user", "1.0.0", r#"packaged = { version = "1", registry = "mine" }"#);
    cargo.forget();
    run_cargo(&debian, &cargo, &user, &["fetch"]).await;
    debian.stop().await;
}

async fn run_cargo(debian: &Debian, cargo: &Cargo, project: &Path, arguments: &[&str]) {
    let mut command = debian.client("cargo");
    cargo.isolate(&mut command);
    let output =
        command.args(arguments).current_dir(project).output().await.expect("nsenter starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Packages a program in the directory `/PLACE` of the machine. Returns the checksums.
fn package(debian: &Debian, place: &str, binary: &Path) -> String {
    let output = Command::new(workspace().join("scripts/package"))
        .arg("--binary")
        .arg(binary)
        .arg("--to")
        .arg(debian.root().join(place))
        // Compressing a build with debug assertions takes minutes.
        .env("DPKG_DEB_COMPRESSOR_TYPE", "none")
        .output()
        .expect("scripts/package starts");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    debian.ok(&format!("cd /{place} && sha256sum --check SHA256SUMS"));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The configuration that this program writes for one machine, as in `docs/install/linux.md`.
fn configuration(program: &Path) -> String {
    let arguments = ["config", "init", "--public-url"];
    let printed =
        Command::new(program).args(arguments).arg(URL).output().expect("the binary starts");
    assert!(printed.status.success(), "{printed:?}");
    String::from_utf8_lossy(&printed.stdout).into_owned()
}

/// Installs a new release while a node runs. At first, the configuration is invalid.
fn upgrade(debian: &Debian) {
    let process = "systemctl show --property MainPID --value cratekeeper";
    let before = debian.ok(process);
    // Only the previous release accepts this limit, so its program must continue.
    debian.ok(&format!("sed --in-place '/^.cluster.$/a feature_level_max = 23' {CONFIGURATION}"));
    let said = debian.run("dpkg --install /current/*.deb");
    let said = said.expect_err("the new release rejects the configuration");
    assert!(said.contains("still runs the previous release"), "{said}");
    assert_eq!(debian.ok(process), before, "{said}");
    debian.ok(&format!("sed --in-place '/^feature_level_max = 23$/d' {CONFIGURATION}"));

    debian.ok(&format!("echo 'unknown = 1' >> {CONFIGURATION}"));
    let said = debian.run("dpkg --install /current/*.deb");
    let said = said.expect_err("the node does not start, so the upgrade fails");
    assert!(said.contains("dpkg --configure cratekeeper"), "{said}");
    debian.ok(&format!("sed --in-place '$d' {CONFIGURATION}"));
    debian.ok("dpkg --configure cratekeeper");
    assert_runs(debian);

    let before = debian.ok(process);
    debian.ok("dpkg --install /current/*.deb");
    assert_ne!(debian.ok(process), before, "an upgrade restarts the node");
    assert_runs(debian);
    let said = debian.ok("journalctl --unit cratekeeper --output cat");
    assert!(!said.contains("code=killed"), "a node drains and stops: {said}");
}

fn assert_has_manual(debian: &Debian, list_files: &str) {
    let files = debian.ok(list_files);
    for page in [
        "docs/README.md",
        "docs/operate/nodes.md",
        "deploy/runbooks/cratekeeper-down.md",
        "LICENSE-THIRD-PARTY",
        "cratekeeper.cdx.json",
    ] {
        assert!(files.contains(&format!("usr/share/doc/cratekeeper/{page}")), "{page}: {files}");
    }
}

fn continue_with_the_archive(debian: &Debian) {
    let modes = "stat --format '%a %U %n' / /usr /usr/bin /usr/lib /usr/share";
    let before = debian.ok(modes);
    debian.ok("tar --extract --file /current/*.tar.gz --directory /");
    assert_eq!(debian.ok(modes), before, "directories that exist stay");
    debian.ok("systemd-sysusers cratekeeper.conf && systemd-tmpfiles --create cratekeeper.conf");
    fs::write(debian.root().join(&CONFIGURATION[1..]), configuration(&cratekeeper()))
        .expect("it is installed");
    debian.ok("systemctl daemon-reload && systemctl enable --now cratekeeper");
    assert_runs(debian);
}

/// The node runs the installed program in its sandbox, and has its data.
fn assert_runs(debian: &Debian) {
    debian.ok("cratekeeper healthcheck");
    let process = "/proc/$(systemctl show --property MainPID --value cratekeeper)";
    let program = debian.ok(&format!("readlink {process}/exe"));
    assert_eq!(program.trim(), "/usr/bin/cratekeeper");
    let status = debian.ok(&format!("cat {process}/status"));
    for line in ["NoNewPrivs:\t1", "Seccomp:\t2", "CapEff:\t0000000000000000"] {
        assert!(status.contains(line), "{line}: {status}");
    }
    let accounts = debian.ok(&format!("{ADMIN} account list"));
    assert!(accounts.contains("ada"), "{accounts}");
}

fn assert_stopped(debian: &Debian) {
    for question in ["is-active", "is-enabled"] {
        let said = debian.run(&format!("systemctl {question} cratekeeper"));
        assert!(said.is_err(), "{question}: {said:?}");
    }
}
