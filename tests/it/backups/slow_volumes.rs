//! A volume that is slow to resolve paths neither prevents a start nor changes what a backup contains.

use std::os::unix::fs::symlink;

use cratekeeper_tests::{Cli, Setup, path_text};
use serde_json::Value;

use super::publish;
use crate::leaving::build_library;

/// A library to preload, with which following the links in a path is slow or hangs, depending on its last name.
const SLOW_LINKS: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
static void delay(const char *path) {
    if (!strcmp(basename(path), "slow")) sleep(2);
    if (!strcmp(basename(path), "hung")) sleep(600);
}
ssize_t readlink(const char *path, char *to, size_t size) { delay(path); return readlinkat(AT_FDCWD, path, to, size); }
char *realpath(const char *path, char *to) {
    char *(*real)(const char *, char *) = dlsym(RTLD_NEXT, "realpath");
    delay(path);
    return real(path, to);
}
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_hung_share_for_backups_does_not_prevent_a_start() {
    let mut cluster = Setup::nodes(1).start().await;
    let library = build_library(&cluster.scratch, SLOW_LINKS).await;
    let (node, share) = (&mut cluster.nodes[0], cluster.scratch.path().join("hung"));
    node.kill();

    // Only the link shows that the backups are outside the data directory.
    let link = node.directory.join("hung");
    std::fs::create_dir(&share).unwrap();
    symlink(&share, &link).unwrap();
    node.set("backup.to", path_text(&link));
    node.env("LD_PRELOAD", path_text(&library));
    node.start_and_wait().await;

    publish(&cluster.admin(), "anvils", 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_backup_of_a_slow_volume_contains_the_packages_on_it() {
    let mut cluster = Setup::nodes(1).set("backup.packages", false).prepare(|_| {});
    let store = cluster.nodes[0].directory.join("slow");
    cluster.nodes[0].set("tarballs.directory", path_text(&store));
    cluster.nodes[0].start_and_wait().await;
    publish(&cluster.admin(), "anvils", 1).await;
    cluster.nodes[0].stop().await;

    let (node, library) = (&cluster.nodes[0], build_library(&cluster.scratch, SLOW_LINKS).await);
    let create = Cli::new("backup create --output json --to")
        .arg(cluster.scratch.path().join("backup"))
        .args(["--data-dir", path_text(&node.directory), "--config", path_text(node.config())]);
    let created = create.env("LD_PRELOAD", &library).ok().await;
    assert_eq!(serde_json::from_str::<Value>(&created).unwrap()["packages"]["copied"], 1);
}
