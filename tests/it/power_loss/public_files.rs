//! Power failures after a node has stored public files. It copies small ones into the store, and links large ones.

use cratekeeper_tests::{MavenUpstream, PoweredDisk, UpstreamFault, mirroring_maven, seed};
use fastrand::Rng;

use super::{Cuts, OnDisks};
use crate::public_maven::get;

const LIB: &str = "org.example:lib:1.0";

#[tokio::test(flavor = "multi_thread")]
async fn recorded_public_files_survive_a_power_cut() {
    if !PoweredDisk::is_available() {
        return;
    }
    let mut dice = Rng::with_seed(seed("power cuts with public files"));
    let upstream = MavenUpstream::start().await;
    upstream.publish(LIB, &[]);
    let jars = [("-small.jar", vec![1; 3_000]), ("-large.jar", vec![2; 3_000_000])];
    for (ending, bytes) in &jars {
        let file = MavenUpstream::path(LIB, ending);
        upstream.files.write_file(&file, bytes.clone());
    }
    let setup = mirroring_maven(1, &upstream);
    let mut on = OnDisks::start_with_tarballs(setup).await;
    let admin = on.cluster.admin();
    let download = async || {
        for (ending, bytes) in &jars {
            let answer = get(&admin, LIB, ending).await.expect_ok(ending);
            assert!(answer.body == *bytes, "{ending}");
        }
    };
    download().await;
    admin.recorded("public_file_used", jars.len()).await;

    let mut cuts = Cuts::default();
    on.cut_all(&mut dice, &mut cuts);
    upstream.files.fail(UpstreamFault::Down);
    on.start_all(&mut dice, &mut cuts).await;
    download().await;
}
