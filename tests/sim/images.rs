//! Container images in the simulation: who pushes them, and the check that nothing is lost.

mod named;
mod pull;
mod pusher;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_tests::ImageContent;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::sleep;

pub(crate) use named::Named;
pub(crate) use pull::pull_everywhere;

use crate::admin::Errand;
use crate::run::{history_now, sound};
use crate::stage::Stage;
use crate::traffic::Traffic;
use pusher::Pusher;

/// Each has one client, which therefore knows what must be in it. They share layers.
const IMAGES: [&str; 3] = ["base", "platform/api", "platform/web"];
const BLOBS: u8 = 6;
/// Time limit for the nodes to return all images, after everything has healed.
const PULL_WITHIN: Duration = Duration::from_secs(300);
const PULLED: &str = "times that all images were pulled";

/// What clients share about images.
#[derive(Default)]
pub(crate) struct Pushes {
    /// Allows everything that owners of images do.
    pub(crate) token: Mutex<String>,
    /// What each image must contain at the end. An image is missing if the result of its last change is unknown.
    expected: Mutex<BTreeMap<String, Named>>,
}

/// Everything that clients push. Manifests share blobs, and some of these are large enough for uploads in parts.
fn contents() -> Vec<ImageContent> {
    let blob = |number: u8| {
        let number = number % BLOBS;
        Bytes::from(vec![b'a' + number; 200 + 700 * usize::from(number)])
    };
    let single = |number: u8| ImageContent::with(vec![blob(number), blob(number / 2 + 1)]);
    let mut contents: Vec<ImageContent> = (0..8).map(single).collect();
    let indexes = [[0, 1], [1, 2]].map(|parts| parts.map(|part| contents[part].clone()));
    contents.extend(indexes.map(|parts| ImageContent::index(parts.into())));
    contents
}

/// The program that runs on the host of these clients.
pub(crate) async fn push(traffic: Arc<Traffic>, seed: u64) -> turmoil::Result {
    while !traffic.ready.load(Ordering::Relaxed) {
        sleep(Duration::from_millis(500)).await;
    }
    let pushers = IMAGES.map(|image| Pusher::new(traffic.clone(), seed, image).work());
    join_all(pushers).await;
    traffic.finished.fetch_add(1, Ordering::Relaxed);
    Ok(())
}

/// Checks that the history contains what clients know, and that each node returns all that it names.
pub(crate) fn judge(stage: &mut Stage) {
    let Some(named) = named_now(stage) else {
        return;
    };
    let expected = stage.traffic.images.as_ref();
    let expected = expected.map(|pushes| pushes.expected.lock().clone());
    for (image, expected) in expected.unwrap_or_default() {
        let found = named.get(&image).cloned().unwrap_or_default();
        if found != expected {
            stage.board.violation(format!(
                "images: `{image}` has {found:?}, and its client expects {expected:?}"
            ));
        }
    }
    pull(stage, named);
}

/// Checks that each node returns everything that images contain now.
pub(crate) fn judge_again(stage: &mut Stage) {
    if let Some(named) = named_now(stage) {
        pull(stage, named);
    }
}

fn named_now(stage: &Stage) -> Option<BTreeMap<String, Named>> {
    history_now(stage).map(|events| Named::in_history(&events))
}

fn pull(stage: &mut Stage, named: BTreeMap<String, Named>) {
    let errand = Errand::Pull(stage.running_names(), named);
    if !stage.run_errand(errand, PULLED, PULL_WITHIN) && sound(stage) {
        stage.board.violation(format!(
            "liveness: not all images were pulled {PULL_WITHIN:?} after everything healed"
        ));
    }
}
