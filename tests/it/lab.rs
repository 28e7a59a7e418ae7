//! The disks and networks that the fault tests rely on.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::process::Command;
use std::thread;

use cratekeeper_tests::lab::{self, SmallDisk};
use cratekeeper_tests::{Scratch, wait_until};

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

#[test]
fn a_bridge_exists_until_its_thread_ends() {
    if !lab::is_available() {
        return;
    }
    let test = thread::spawn(|| {
        let bridge = lab::bridge().unwrap();
        let node = bridge.attach().address;
        drop(bridge);
        bridge_to(node).expect("requests would leave this machine")
    });

    let bridge = test.join().unwrap();
    assert!(!ip(&["link"]).contains(&format!(" {bridge}:")), "{bridge} is left");
}

/// Looks up the route, and sends nothing.
fn bridge_to(address: Ipv4Addr) -> Option<String> {
    let route = ip(&["route", "get", &address.to_string()]);
    route.split(' ').find(|word| word.starts_with("ck")).map(str::to_owned)
}

fn ip(arguments: &[&str]) -> String {
    let output = Command::new("ip").args(arguments).output().expect("ip is installed");
    assert!(output.status.success(), "ip {arguments:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}
