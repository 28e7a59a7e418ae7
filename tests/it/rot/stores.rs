//! Corruption outside the nodes' data: in tarballs on a shared disk and in S3, and in backups.

use std::fs;
use std::time::Instant;

use cratekeeper_tests::{Cluster, Package, Scratch, Setup, prove_time, seed};
use fastrand::Rng;
use sha2::{Digest, Sha256};

use super::Tally;
use super::damage::{files_below, inflict};
use crate::object_store_away::s3_store;
use crate::popular_crates::AS_CLI;

/// Too large for an S3 server to store together with its metadata.
const SOURCE_BYTES: usize = 24 * 1024;

/// Returns packages that do not compress, so that every byte of a tarball matters.
fn packages(count: usize, dice: &mut Rng) -> Vec<Package> {
    let package = |number: usize| {
        let text: String = (0..SOURCE_BYTES).map(|_| dice.alphanumeric()).collect();
        Package::new(&format!("rotten-{number}"), "1.0.0").source(&format!("// {text}\n"))
    };
    (0..count).map(package).collect()
}

fn checksum(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

async fn publish_all(cluster: &Cluster, packages: &[Package]) {
    for package in packages {
        cluster.admin().publish(package).await.expect_ok("a publish");
    }
}

/// Returns true if the tarball was delivered intact. A success with other bytes, or a "not found", fails the test.
async fn delivered(cluster: &Cluster, package: &Package) -> bool {
    let path = format!("/api/v1/crates/{}/{}/download", package.name, package.version);
    let client = cluster.admin();
    // An intact copy in memory would hide the corruption.
    let Ok(answer) = client.try_send(reqwest::Method::GET, &path, None, AS_CLI).await else {
        return false;
    };
    if answer.status == 200 {
        let right = checksum(&package.tarball());
        assert_eq!(checksum(&answer.body), right, "{}: wrong bytes", package.name);
        return true;
    }
    assert!(answer.status >= 500, "{}: {}", package.name, answer.status);
    false
}

#[tokio::test(flavor = "multi_thread")]
async fn a_corrupt_tarball_on_disk_is_never_delivered() {
    let mut dice = Rng::with_seed(seed("rot of tarballs on disk"));
    let cluster = Setup::nodes(1).start().await;
    let packages = packages(16, &mut dice);
    publish_all(&cluster, &packages).await;
    let mut tally = Tally::default();
    let share = prove_time().map(|time| time / 3);
    let began = Instant::now();
    while tally.flips < packages.len() || share.is_some_and(|share| began.elapsed() < share) {
        let package = &packages[tally.flips % packages.len()];
        let name = checksum(&package.tarball());
        let file = cluster.stored_tarball(&name).expect("it was published");
        let done = inflict(&file, &mut dice);
        tally.flips += 1;
        assert!(!delivered(&cluster, package).await, "{done}, and not noticed");
        tally.detected += 1;
        cluster.admin().publish(package).await.expect_ok("a repetition");
        assert!(delivered(&cluster, package).await, "{done}, and not mended");
    }
    tally.figures("rot of tarballs on disk");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_corrupt_tarball_in_s3_is_never_delivered() {
    let mut dice = Rng::with_seed(seed("rot of tarballs in S3"));
    let scratch = Scratch::new();
    let (s3, store) = s3_store(&scratch).await;
    // Copies on the node would hide the corruption.
    let setup = Setup::nodes(1).set("cache.bytes_max", 0);
    let cluster = setup.store(store).start_in(scratch).await;
    let packages = packages(8, &mut dice);
    publish_all(&cluster, &packages).await;
    let blocks = files_below(&s3.data());
    let mut tally = Tally::default();
    // Many blocks are small records, so chance alone could miss all tarballs.
    let largest = blocks.iter().max_by_key(|it| fs::metadata(it).map_or(0, |it| it.len()));
    for block in dice.choose_multiple(&blocks, 8).into_iter().chain(largest) {
        // The server may have removed a temporary file since.
        let Ok(whole) = fs::read(block) else { continue };
        inflict(block, &mut dice);
        tally.flips += 1;
        let mut missed = 0;
        for package in &packages {
            missed += usize::from(!delivered(&cluster, package).await);
        }
        if missed == 0 {
            tally.harmless += 1;
        } else {
            tally.detected += 1;
        }
        fs::write(block, whole).expect("a block of the S3 server");
    }
    assert!(tally.detected > 0, "no damage reached a tarball");
    tally.figures("rot of tarballs in S3");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_corrupt_backup_never_passes_verification() {
    let mut dice = Rng::with_seed(seed("rot of backups"));
    let cluster = Setup::nodes(1).start().await;
    publish_all(&cluster, &packages(12, &mut dice)).await;
    let place = cluster.scratch.path().join("backup");
    cluster.cli("backup create --to").arg(&place).ok().await;
    let mut files = files_below(&place);
    // These files are not part of what is restored. They only tell the next backup who has the location, and where its check begins.
    files.retain(|file| !file.ends_with("reserved-until") && !file.ends_with("checked-until"));
    let mut tally = Tally::default();
    for number in 0..16 {
        // The manifest is small, so a random choice would rarely hit it.
        let file = if number % 2 == 0 {
            place.join("manifest.json")
        } else {
            files[dice.usize(..files.len())].clone()
        };
        let whole = fs::read(&file).expect("a file of the backup");
        let done = inflict(&file, &mut dice);
        tally.flips += 1;
        let verified = cluster.cli("backup verify").arg(&place).run().await;
        assert!(!verified.success, "{done}, and believed: {}", verified.stdout);
        assert!(!verified.stderr.contains("panicked"), "{}", verified.stderr);
        tally.detected += 1;
        fs::write(&file, whole).expect("a file of the backup");
    }
    cluster.cli("backup verify").arg(&place).ok().await;
    tally.figures("rot of backups");
}
