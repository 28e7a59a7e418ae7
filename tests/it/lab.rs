//! The disks and networks that the fault tests rely on.

use std::fs;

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
    let empty = disk.free_kilobytes();

    for kilobytes in [4096, 0] {
        fs::write(volume.join("log"), vec![7; 16 << 20]).unwrap();
        disk.fill(kilobytes);
        assert!((kilobytes / 2..=kilobytes).contains(&disk.free_kilobytes()));

        fs::remove_file(volume.join("log")).unwrap();
        wait_until("the disk is full again", async || disk.free_kilobytes() <= kilobytes).await;

        disk.free();
        wait_until("the disk is empty", async || disk.free_kilobytes() == empty).await;
    }
}
