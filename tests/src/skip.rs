//! What happens to a test on a machine that lacks something. `scripts/list-skipped` reads the lines that these functions print.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use crate::binary::installed_tool;
use crate::scratch::say;

/// The variable that names what this machine may lack, separated by commas or spaces.
const ABSENT: &str = "CRATEKEEPER_ABSENT";

/// Reports that the test cannot run without `missing`, such as `npm` or `root`. It fails unless `CRATEKEEPER_ABSENT` has that name.
fn skip(missing: &str) {
    let absent = std::env::var(ABSENT).unwrap_or_default();
    let advice = match missing {
        "root" | "loop-devices" => "Run it as root in a virtual machine",
        "git-history" => "Use a Git clone, and run `git fetch --unshallow`",
        "windows" | "wine" => "Run scripts/setup --windows",
        "qemu-aarch64" | "aarch64-linux-gnu-g++" => "Run scripts/setup --arm",
        "go" | "rustup" => "Install it",
        _ => "Run scripts/setup, which needs Go and micromamba",
    };

    assert!(
        absent.split([',', ' ']).any(|name| name == missing),
        "cannot run this test without `{missing}`. {advice}. To skip such tests, add `{missing}` to {ABSENT}"
    );
    say(&format!("skipped without: {missing}"));
}

/// Reports that the test omits one of several clients. This is only for those that `scripts/setup --test` does not install.
pub fn omit_client(name: &str) {
    say(&format!("omitted client: {name}"));
}

/// Skips the test if `found` is `None`.
pub fn require<T>(name: &str, found: Option<T>) -> Option<T> {
    if found.is_none() {
        skip(name);
    }
    found
}

/// Returns the path of a program, or skips the test.
pub fn require_tool(name: &str) -> Option<PathBuf> {
    require(name, installed_tool(name))
}

/// Returns whether these programs are installed. Otherwise, skips the test.
pub fn require_tools(names: &[&str]) -> bool {
    names.iter().all(|name| require_tool(name).is_some())
}

/// Returns whether the test runs as root. Otherwise, skips the test.
pub fn require_root() -> bool {
    require("root", is_root().then_some(())).is_some()
}

pub fn is_root() -> bool {
    std::fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}
