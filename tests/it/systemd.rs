//! The systemd unit. Systemd understands every line, the sandbox is strict, and the example configuration is valid.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use cratekeeper_tests::{
    Authority, CertificateFiles, Leaf, Scratch, cratekeeper, figure, require_root, workspace,
};

use crate::compose::anonymous_read_status;

/// The threshold in tenths: 15 stands for 1.5 out of 10. Systemd calls anything up to 2 "OK".
const EXPOSURE_MAX: &str = "15";
const DROP_IN: &str = "cratekeeper.service.d/10-credentials.conf";

#[test]
fn systemd_accepts_the_unit_and_its_sandbox_is_tight() {
    let scratch = Scratch::new();
    let unit = scratch.path().join("cratekeeper.service");
    let text = text("deploy/systemd/cratekeeper.service");
    let binary = cratekeeper().display().to_string();
    let here = text.replace("ExecStart=/usr/bin/cratekeeper", &format!("ExecStart={binary}"));
    assert_ne!(here, text, "the unit starts /usr/bin/cratekeeper");
    fs::write(&unit, here).expect("the test's directory is writable");

    // The command also succeeds with unknown keys, but prints a warning.
    let said = analyze(&["verify", "--man=no"], &unit);
    assert_eq!(said, "", "systemd-analyze verify has nothing to say");
    let arguments = ["security", "--offline=true", "--no-pager", "--threshold", EXPOSURE_MAX];
    let said = analyze(&arguments, &unit);
    let exposure = said.split("cratekeeper.service: ").nth(1);
    let exposure = exposure.and_then(|rest| rest.split_whitespace().next());
    figure("systemd unit: exposure (0 to 10)", exposure.expect("an overall exposure level"));
}

#[test]
fn older_systemds_get_the_same_credentials_from_a_drop_in() {
    let scratch = Scratch::new();
    let unit = scratch.path().join("cratekeeper.service");
    let binary = cratekeeper().display().to_string();
    let service =
        text("deploy/systemd/cratekeeper.service").replace("/usr/bin/cratekeeper", &binary);
    fs::write(&unit, service).expect("the test's directory is writable");
    let secrets = scratch.path().join("credentials");
    fs::create_dir(&secrets).expect("the test's directory is writable");
    let generate = |version| generated_drop_in(scratch.path(), version, &secrets);
    assert_eq!(generate("251 (251.4-1)"), None);
    let without_secrets = "[Service]\nLoadCredential=\n";
    assert_eq!(generate("250 (250.3)").as_deref(), Some(without_secrets));

    for name in ["s3-key", "a\nUser=root"] {
        fs::write(secrets.join(name), "a secret").expect("the test's directory is writable");
    }
    // Systemd gives this name to the file of the directory `secret`.
    let file = secrets.join("s3-key");
    let wanted = format!("{without_secrets}LoadCredential=secret_s3-key:{}\n", file.display());
    assert_eq!(generate("249 (249.11-0ubuntu3)").as_ref(), Some(&wanted));
    assert_eq!(analyze(&["verify", "--man=no"], &unit), "");
    let drop_in = scratch.path().join(DROP_IN);
    fs::write(drop_in, format!("{wanted}NoSuchKey=1\n")).expect("the file is writable");
    let wrong = analyze(&["verify", "--man=no"], &unit);
    assert!(wrong.contains("NoSuchKey"), "the drop-in is not read: {wrong}");
}

/// Runs the generator as this version of systemd would. Returns the drop-in in `units`, if there is one.
fn generated_drop_in(units: &Path, version: &str, secrets: &Path) -> Option<String> {
    let generator = text("deploy/systemd/cratekeeper.generator")
        .replace("/etc/cratekeeper/credentials", &secrets.display().to_string());
    let script = format!("systemctl() {{ echo 'systemd {version}'; echo +PAM; }}\n{generator}");
    ok(Command::new("sh").args(["-c", &script, "generator"]).arg(units));
    fs::read_to_string(units.join(DROP_IN)).ok()
}

#[test]
fn the_unit_allows_draining_and_never_retries_invalid_settings() {
    let unit = text("deploy/systemd/cratekeeper.service");
    let value = |key: &str| -> String {
        let mut lines = unit.lines().filter_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        lines.next().unwrap_or_else(|| panic!("no {key}")).to_owned()
    };
    let stop: u64 = value("TimeoutStopSec").parse().expect("plain seconds");
    // The default times: 20 s until the other nodes have a quorum, 5 s for balancers to notice, and 25 s for a publish.
    assert!(stop >= 20 + 5 + 25, "{stop} s is too short to drain");
    assert_eq!(value("Restart"), "on-failure");
    assert_eq!(value("RestartPreventExitStatus"), "2 65 78");
    assert_eq!(value("StateDirectory"), "cratekeeper", "the default of node.data_dir");
    // If the modes differ, systemd warns at every start.
    let created = format!("d /etc/cratekeeper {} ", value("ConfigurationDirectoryMode"));
    assert!(text("deploy/systemd/cratekeeper.tmpfiles.conf").contains(&created));
}

#[test]
fn the_user_and_directories_of_the_unit_are_created() {
    let scratch = Scratch::new();
    let root = format!("--root={}", scratch.path().display());
    fs::create_dir_all(scratch.path().join("etc")).expect("it is writable");
    let file = |name: &str| workspace().join("deploy/systemd").join(name);
    ok(Command::new("systemd-sysusers").arg(&root).arg(file("cratekeeper.sysusers.conf")));
    let users = fs::read_to_string(scratch.path().join("etc/passwd"));
    let users = users.expect("systemd-sysusers made it");
    assert!(users.contains("cratekeeper:x:"), "{users}");
    // Only root can set owners.
    if require_root() {
        let file = file("cratekeeper.tmpfiles.conf");
        ok(Command::new("systemd-tmpfiles").args(["--create", &root]).arg(file));
        let place = scratch.path().join("etc/cratekeeper");
        assert!(place.join("credentials").is_dir(), "systemd-tmpfiles made it");
        // Many administrators use this umask. The service must be able to read their files.
        let write = "umask 027; echo '[http]' > cratekeeper.toml; echo key > tls/http.key";
        ok(Command::new("sh").args(["-c", write]).current_dir(&place));
        let group = |file: &Path| fs::metadata(file).expect("it exists").gid();
        for file in ["cratekeeper.toml", "tls/http.key"] {
            assert_eq!(group(&place.join(file)), group(&place), "{file}");
        }
        assert_ne!(group(&place), 0, "the service has a group of its own");
    }
}

#[test]
fn the_example_configuration_is_valid_with_all_its_options() {
    let scratch = Scratch::new();
    let example = text("deploy/systemd/cratekeeper.toml");
    check(&scratch, &example);

    let uncommented = example
        .lines()
        .map(|line| line.strip_prefix('#').unwrap_or(line))
        .filter(|line| line.starts_with('[') || line.contains(" = "))
        // Skip ordinary comments, a token file that needs a special format, and the other kind of store.
        .filter(|line| !line.starts_with(' ') && !line.starts_with("admin_token_file"))
        .filter(|line| !line.starts_with("kind = \"disk\""))
        .fold(String::new(), |text, line| text + line + "\n");
    for shown in ["secret_access_key_file", "http.crt", "endpoint"] {
        assert!(uncommented.contains(shown), "{shown}: {uncommented}");
    }
    check(&scratch, &uncommented);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_example_configuration_refuses_anonymous_reads() {
    let example = text("deploy/systemd/cratekeeper.toml");
    assert_eq!(anonymous_read_status(&example, &BTreeMap::new()).await, 401);
}

/// Checks a configuration. Creates the certificates and secrets that it names, below the test's directory.
fn check(scratch: &Scratch, configuration: &str) {
    let place = |below: &str| scratch.path().join(below);
    let authority = Authority::new("example");
    for (name, host) in [("http", "crates.example.org"), ("peer", "crates-1.example.org")] {
        let files = CertificateFiles {
            certificate: place("tls").join(format!("{name}.crt")),
            key: place("tls").join(format!("{name}.key")),
            ca: place("tls").join(format!("{name}-ca.crt")),
        };
        fs::create_dir_all(place("tls")).expect("the test's directory is writable");
        files.issue(&Leaf::of(host).cluster("crates.example.org"), &authority);
        files.trust(&[&authority]);
    }
    fs::create_dir_all(place("credentials")).expect("the test's directory is writable");
    let secret = place("credentials").join("secret_s3-secret-access-key");
    fs::write(secret, "a secret").expect("the test's directory is writable");
    let moved = [
        ("/etc/cratekeeper/tls", place("tls")),
        ("/run/credentials/cratekeeper.service", place("credentials")),
    ];
    let here = moved.iter().fold(configuration.to_owned(), |text, (from, to)| {
        text.replace(from, &to.display().to_string())
    });
    let file = place("cratekeeper.toml");
    fs::write(&file, here).expect("the test's directory is writable");
    let mut check = Command::new(cratekeeper());
    check.args(["config", "check", "--config"]).arg(&file);
    ok(check.env_clear());
}

#[test]
fn an_invalid_configuration_has_its_own_exit_code() {
    let serve = |set: &str| {
        let mut serve = Command::new(cratekeeper());
        serve.args(["serve", "--set", set]).env_clear().output().expect("it starts")
    };
    for set in ["http.public_url=nowhere", "http.lissten=x"] {
        let output = serve(set);
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(78), "{said}");
        assert!(said.contains("invalid configuration: "), "{said}");
    }
}

fn text(path: &str) -> String {
    fs::read_to_string(workspace().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn analyze(arguments: &[&str], unit: &Path) -> String {
    let mut command = Command::new("systemd-analyze");
    command.args(arguments).arg(unit).env("LANG", "C.UTF-8");
    ok(&mut command)
}

/// Runs a command that must succeed. Returns all its output.
fn ok(command: &mut Command) -> String {
    let output = command.output();
    let output = output.unwrap_or_else(|error| panic!("{command:?}: {error}; run scripts/setup"));
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said).trim().to_owned();
    assert!(output.status.success(), "{command:?}: {said}");
    said
}
