//! A build script. It checks what the worker allows and forbids, and fails if that is wrong. The test adds some constants.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::{env, fs, path::Path};

fn main() {
    let folder = |name: &str| Path::new(&env::var(name).expect(name)).to_owned();
    let source = env::temp_dir().join("one.c");
    fs::write(&source, "int one(void) { return 1; }\n").expect("a temporary file");
    let object = folder("OUT_DIR").join("one.o");
    let compiled = Command::new("cc")
        .arg("-c")
        .arg(source)
        .arg("-o")
        .arg(&object)
        .status();
    assert!(compiled.expect("a C compiler").success() && object.is_file());
    fs::write(folder("HOME").join("settings"), "").expect("a file in HOME");
    fs::write("/dev/null", "nothing").expect("/dev/null");
    fs::read("/proc/self/status").expect("a file about this process");
    // It does not end by itself. With the output of this script, cargo would wait for it.
    let mut background = Command::new("setsid");
    background
        .args(["sleep", "infinity"])
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    background.spawn().expect("a process in the background");

    assert!(
        env::vars()
            .all(|(name, value)| !name.starts_with("CRATEKEEPER") && !value.starts_with("ck_"))
    );
    let denied = |done: std::io::Result<()>, what: &str| {
        let error = done.expect_err(what).kind();
        assert_eq!(error, ErrorKind::PermissionDenied, "{what}");
    };
    denied(fs::read(TOKEN).map(drop), "the token was read");
    let variables = format!("/proc/{WORKER}/environ");
    denied(
        fs::read(variables).map(drop),
        "the variables of the worker were read",
    );
    let home = Path::new(CARGO_HOME);
    denied(
        fs::read_dir(home.join("registry")).map(drop),
        "sources of others were read",
    );
    denied(
        fs::write(home.join("registry/new"), ""),
        "sources of others were changed",
    );
    denied(
        fs::write(home.join("cratekeeper-docs/failures"), ""),
        "the list of the worker was changed",
    );
    if IS_NEW_KERNEL {
        denied(
            TcpStream::connect(LISTENER).map(drop),
            "a connection was opened",
        );
        // Signal 0 only checks whether a signal is allowed.
        let signal = Command::new("sh")
            .arg("-c")
            .arg(format!("kill -0 {WORKER}"))
            .status();
        assert!(
            !signal.expect("a shell").success(),
            "the worker accepts signals"
        );
    }
}
