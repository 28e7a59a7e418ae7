//! What a developer does with the CLI and cargo. It needs only the standard library, so `rustc` alone builds it for each system.
//!
//! Usage: `laptop PROGRAM URL TOKEN_FILE NEW_FOLDER`. The registry must be empty, mirror crates.io, and have the name `crates`.
//! `PATH` must have cargo, and on Windows `pwsh`.

mod user;

use std::fs;
use std::path::Path;

use user::{User, read, save_with_crlf};

const OWN_SETTINGS: &str = "# My own\n[term]\ncolor = \"never\"\n";
const DEPENDENCIES: &str = "hex = \"=0.4.3\"\nkit = { version = \"1\", registry = \"crates\" }\n";
const VULNERABLE: &str = "\n[[package]]\nname = \"smallvec\"\nversion = \"1.6.0\"\nsource = \"registry+https://github.com/rust-lang/crates.io-index\"\n";

fn main() {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [program, url, token_file, folder] = &arguments[..] else {
        panic!("usage: laptop PROGRAM URL TOKEN_FILE NEW_FOLDER");
    };
    let user = User::create(Path::new(folder), Path::new(program));
    let token = read(Path::new(token_file)).trim().to_owned();
    let config = user.home.join(".cargo/config.toml");
    save_with_crlf(&config, OWN_SETTINGS);
    let original = read(&config);

    log_in(&user, url, &token);
    set_up(&user, &config);
    ask_the_provider(&user, url, &token);
    let app = publish_and_build(&user);
    verify(&user, &app);
    audit(&user, &app);

    user.cli(&["setup", "--undo"]).says("Restored ~");
    assert_eq!(read(&config), original);
    assert!(!user.home.join(".cargo/credentials.toml").exists());

    build_after_env(&user, &app);
    user.cli(&["logout"]).says("Logged out");
    assert!(!user.login_file().exists());
}

fn log_in(user: &User, url: &str, token: &str) {
    // As `>` writes it in Windows PowerShell.
    let (file, text) = (user.home.join("my token.txt"), format!("\u{feff}{token}\r\n"));
    let bytes = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    fs::write(&file, bytes).expect("the folder is writable");

    user.cli(&["login", url, "--token-file"]).arg(&file).says("Logged in");
    assert!(read(&user.login_file()).contains(token));
}

fn set_up(user: &User, config: &Path) {
    let arguments = ["setup", "--yes", "--client", "cargo"];
    let project = user.package("project", "1.0.0", "");
    let mut inside = user.cli(&arguments).within(&project);
    inside.command.env("CARGO_HOME", project.join("cargo home"));
    inside.fails_with("it is in this project");

    let output = user.cli(&arguments).says("cargo    connected");
    let shown = Path::new("~").join(".cargo").join("config.toml");
    assert!(output.contains(&shown.display().to_string()), "{output}");
    let text = read(config);
    assert_eq!(text.matches("\r\n").count(), text.lines().count(), "{text:?}");
    user.cli(&arguments).says("Nothing to change");
}

fn ask_the_provider(user: &User, url: &str, token: &str) {
    let request = |url: &str| {
        format!(r#"{{"v":1,"kind":"get","registry":{{"index-url":"sparse+{url}/index/"}}}}"#)
    };
    let file = user.home.join("requests");
    save_with_crlf(&file, &format!("{}\n{}\n", request(url), request("https://other.example")));

    let mut provider = user.cli(&["--cargo-plugin"]);
    provider.command.stdin(fs::File::open(file).expect("it exists"));
    let output = provider.says(token);
    let [hello, _, other] = Vec::from_iter(output.lines())[..] else { panic!("{output}") };
    assert_eq!([hello, other], [r#"{"v":[1]}"#, r#"{"Err":{"kind":"not-found"}}"#]);
}

/// Returns the folder of a program that depends on a private and a mirrored crate.
fn publish_and_build(user: &User) -> std::path::PathBuf {
    let kit = user.package("kit", "1.0.0", "");
    user.cargo(&["publish", "--registry", "crates"]).within(&kit).says("Published kit v1.0.0");
    user.package("kit", "1.0.1", "");
    user.cli(&["publish", "--registry", "crates"]).within(&kit).says("1.0.1");

    let app = user.package("app", "1.0.0", DEPENDENCIES);
    user.cargo(&["check"]).within(&app).says("Checking kit v1.0.1");
    app
}

fn verify(user: &User, app: &Path) {
    // Git checks files out like this on Windows.
    let convert = |file: &Path| save_with_crlf(file, &read(file));
    let lock_file = app.join("Cargo.lock");
    convert(&lock_file);
    user.cli(&["verify", "--save"]).arg(&lock_file).says("exactly as published");
    convert(&app.join("Cargo.checkpoint"));
    user.cli(&["verify"]).within(app).says("exactly as published");

    let (text, forged) = (read(&lock_file), app.join("forged.lock"));
    let (before, checksum) = text.rsplit_once("checksum = \"").expect("kit has a checksum");
    save_with_crlf(&forged, &format!("{before}checksum = \"{}{}", "0".repeat(64), &checksum[64..]));
    user.cli(&["verify"]).arg(&forged).fails_with("its checksum in the lock file is");
}

fn audit(user: &User, app: &Path) {
    let (lock_file, older) = (app.join("Cargo.lock"), app.join("older copy").join("Cargo.lock"));
    user.cli(&["audit", "--fail-on", "low"]).arg(&lock_file).says("Cargo.lock");

    save_with_crlf(&older, &(read(&lock_file) + VULNERABLE));
    let output = user.cli(&["audit", "--fail-on", "low"]).arg(&older).fails_with("at low or above");
    assert!(output.contains("smallvec"), "{output}");
}

fn build_after_env(user: &User, app: &Path) {
    fs::remove_dir_all(user.home.join(".cargo/registry")).expect("cargo has a cache");
    let connect = |options: &str| {
        if cfg!(windows) {
            format!("cratekeeper env --shell powershell {options} | Out-String | Invoke-Expression")
        } else {
            format!("eval \"$(cratekeeper env {options})\"")
        }
    };
    let build = format!("{}\ncargo check --locked\n", connect(""));
    user.script(&build).within(app).says("Downloaded kit v1.0.1");

    for (options, cause) in [("--token-file missing", "missing"), ("--wrong", "--wrong")] {
        let script = format!("{}\necho went-on\n", connect(options));
        let output = user.script(&script).within(app).fails_with(cause);
        assert!(!output.contains("went-on"), "{output}");
    }
}
