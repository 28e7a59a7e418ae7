//! The disks and networks that the fault tests rely on.

use std::fs::{self, File};
use std::process::Command;

use cratekeeper_tests::lab::{self, SmallDisk};
use cratekeeper_tests::{Scratch, wait_until};
use serde_json::Value;

/// Lists the routes of all tables, for IPv4 and IPv6.
const ROUTES: [&str; 6] = ["ip", "-json", "route", "show", "table", "all"];
/// The addresses of the loopback interface and the bridge, and IPv6's link-local and multicast ones.
const OWN_PREFIXES: [&str; 5] = ["127.", "198.18.0.", "::1", "fe80::", "ff00::"];

#[tokio::test]
async fn a_disk_stays_full_until_the_test_frees_it() {
    if !lab::is_available() {
        return;
    }
    let scratch = Scratch::new();
    let volume = scratch.path().join("volume");
    let disk = SmallDisk::mount(&volume, 64);
    let log = volume.join("log");
    let empty = disk.free_kilobytes();

    for kilobytes in [4096, 0] {
        let is_full = async || (kilobytes / 2..=kilobytes).contains(&disk.free_kilobytes());
        fs::write(&log, vec![7; 16 << 20]).unwrap();
        // The free space is imprecise while the kernel writes data back.
        File::open(&log).unwrap().sync_all().unwrap();

        disk.fill(kilobytes);
        assert!(is_full().await, "{} KiB are free", disk.free_kilobytes());

        fs::remove_file(&log).unwrap();
        wait_until("the disk is full again", is_full).await;

        disk.free();
        wait_until("the disk is empty", async || disk.free_kilobytes() == empty).await;
    }
}

/// Reads the routing tables, and sends nothing.
#[test]
fn a_test_with_a_bridge_has_no_route_to_the_outside() {
    let Some(bridge) = lab::bridge() else { return };
    let node = bridge.attach();

    let of_test = Command::new(ROUTES[0]).args(&ROUTES[1..]).output().expect("ip is installed");
    let tables = [String::from_utf8(of_test.stdout).unwrap(), node.run(&ROUTES).unwrap()];

    for table in tables {
        let routes: Vec<Value> = serde_json::from_str(&table).unwrap();
        let targets = Vec::from_iter(routes.iter().map(|route| route["dst"].as_str().unwrap()));
        assert!(targets.contains(&"198.18.0.0/24"), "{table}");
        for target in targets {
            assert!(OWN_PREFIXES.iter().any(|own| target.starts_with(own)), "{table}");
        }
    }
}
