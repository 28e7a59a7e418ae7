//! Layers that are sent to S3 in parts, while single calls fail, hang, or lose their answers.

use std::net::Ipv4Addr;
use std::time::Instant;

use bytes::Bytes;
use cratekeeper_tests::lab::{FaultyStore, Mishap, PartsCall, StoreFault};
use cratekeeper_tests::{S3Server, Scratch, digest_of, figure, prove_time, serving_images};

/// Slightly more than one part.
const LAYER_BYTES: usize = (16 << 20) + 1000;

const MISHAPS: [(PartsCall, Mishap); 10] = [
    (PartsCall::Begin, Mishap::Fails),
    (PartsCall::Begin, Mishap::Hangs),
    (PartsCall::Begin, Mishap::LosesAnswer),
    (PartsCall::Part, Mishap::Fails),
    (PartsCall::Part, Mishap::Hangs),
    (PartsCall::Part, Mishap::LosesAnswer),
    (PartsCall::Complete, Mishap::Fails),
    (PartsCall::Complete, Mishap::Hangs),
    (PartsCall::Complete, Mishap::LosesAnswer),
    (PartsCall::Complete, Mishap::FailsLate),
];

#[tokio::test(flavor = "multi_thread")]
async fn lost_answers_of_s3_lose_no_layer() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let faulty = FaultyStore::in_front_of(&s3.endpoint(), Ipv4Addr::LOCALHOST).await;
    let store = s3.store_at(faulty.endpoint());
    let setup = serving_images(1)
        // The proxy reads a whole layer before it answers.
        .set("tarballs.timeout_seconds", 5)
        .store(store);
    let cluster = setup.start_in(scratch).await;
    let image = cluster.admin().image("platform/api");
    let mut layer = vec![0; LAYER_BYTES];
    let mut repeated = 0;
    for (call, mishap) in MISHAPS {
        if mishap == Mishap::Hangs && prove_time().is_none() {
            // That takes seconds. The tests of the store do the same with a simulated clock.
            continue;
        }
        fastrand::fill(&mut layer[..1000]);
        let bytes = Bytes::copy_from_slice(&layer);
        let path = format!("blobs/{}", digest_of(&bytes));
        let begun = Instant::now();
        faulty.fails(StoreFault::Next(call, mishap));
        let pushed = image.push_blob(&bytes).await;
        assert_eq!(faulty.harmed(), 1, "{call:?} {mishap:?}");
        if let Err(failure) = pushed {
            // The registry must not report a blob without its content. Then clients try again.
            assert!(failure.contains(" 503 "), "{call:?} {mishap:?}: {failure}");
            assert_eq!(image.head(&path).await.status, 404, "{call:?} {mishap:?}");
            repeated += 1;
            image.push_blob(&bytes).await.expect("the next attempt");
        }
        let blob = image.get(&path).await.expect_ok("the layer");
        assert!(blob.body == bytes, "{call:?} {mishap:?}: other bytes");
        figure(&format!("push while {call:?} {mishap:?}"), format!("{:?}", begun.elapsed()));
    }
    figure("pushes to a failing S3 that clients had to repeat", repeated);
}
