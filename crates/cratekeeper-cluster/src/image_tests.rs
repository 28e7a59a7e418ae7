//! Tests of decisions about images, each with a real node.

use std::time::Duration;

use cratekeeper_domain::{
    AccessCommand, Actor, ContentDigest, Event, ImageChange, ImageEvent, ImageManifest, ImageName,
    ManifestType, ObjectId, Pattern, RequestId, StreamId, Tag,
};
use cratekeeper_state::{StagedWrites, State, append};
use cratekeeper_wire::{Append, decode_append, encode_append};
use tokio::time::Instant;

use crate::access_tests::{execute, sign_in};
use crate::clock::now_ms;
use crate::cluster_tests::{Place, administrator};
use crate::{Cluster, Request};

const TIMEOUT: Duration = Duration::from_secs(30);
const BLOB: ContentDigest = ContentDigest::Sha256([1; 32]);

fn image(text: &str) -> ImageName {
    ImageName::parse(text).expect("a name")
}

fn new_object(number: u8) -> ObjectId {
    let mut id = [number; 16];
    id[..6].copy_from_slice(&now_ms().to_be_bytes()[2..]);
    ObjectId(id)
}

fn add_blob() -> ImageChange {
    ImageChange::AddBlob { digest: BLOB, bytes: 1, object: new_object(1) }
}

/// Pushes a manifest that names the blob.
fn push() -> ImageChange {
    let manifest = ImageManifest {
        digest: ContentDigest::Sha256([2; 32]),
        bytes: 1,
        object: new_object(2),
        media_type: ManifestType::OciManifest,
        artifact_type: None,
        subject: None,
        parts: [BLOB].into(),
        index_blobs: [].into(),
    };
    ImageChange::PushManifest {
        manifest: Box::new(manifest),
        tags: vec![Tag::parse("latest").expect("a tag")],
    }
}

async fn change(node: &Cluster, change: ImageChange) {
    let changed = execute(node, &administrator(), change.of(image("api"))).await;
    changed.expect("changed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_is_decided_again_if_a_part_was_removed() {
    let place = Place::for_nodes(1);
    let cluster = place.start(0).await;
    let node = &cluster.node;
    let deadline = Instant::now() + TIMEOUT;
    change(&cluster, add_blob()).await;
    let request = Request::new(administrator(), push().of(image("api")));
    let seen = node.load_input(&request).expect("reads");
    let events = seen.decide(node, &request).expect("the blob exists");
    change(&cluster, ImageChange::RemoveBlob { digest: BLOB }).await;
    let member = node.member().expect("it has joined");
    let proposed = member.propose(node.state(), &request, &seen, events, deadline).await;
    let stored = proposed.expect("the leader answers");
    assert!(stored.is_none(), "{stored:?}");

    let refused = cluster.execute(request.clone(), deadline).await;
    let refused = refused.expect_err("the image has no such blob").to_string();
    assert!(refused.contains("push it first"), "{refused}");

    change(&cluster, add_blob()).await;
    let pushed = cluster.execute(request.clone(), deadline).await;
    let pushed = pushed.expect("pushed");
    let is_push = |event: &Event| matches!(event, Event::Image(ImageEvent::ManifestPushed { .. }));
    assert!(pushed.events.iter().any(is_push), "{pushed:?}");
    // The answer was lost, and the tag was removed before the node retries.
    let tag = Tag::parse("latest").expect("a tag");
    change(&cluster, ImageChange::RemoveTag { tag: tag.clone() }).await;
    let retried = node.execute_here(&request, 0, deadline).await;
    assert_eq!(retried.expect("was pushed before"), pushed);
    let found = cluster.read().image_tag(&image("api"), &tag);
    assert_eq!(found.expect("reads"), None);
}

/// Stores an event behind the back of Raft, which would take much longer.
fn store(state: &State, event: ImageEvent) {
    let (stream, event) = event.in_stream(&image("api"));
    let encoded = encode_append(&Append {
        read: Vec::new(),
        events: vec![(stream.clone(), event)],
        time_ms: now_ms(),
        actor: Actor::default(),
        request: RequestId::default(),
        feature_level: 8,
    });
    let proposed = decode_append(encoded).expect("decodes");

    let _writing = state.writing.lock();
    let live = state.live();
    let (mut staged, mut head) = (StagedWrites::new(&live), live.head().expect("reads"));
    append(&mut staged, &mut head, proposed).expect("appends");
    staged.write().expect("writes");
    state.wrote(&[stream].into()).expect("reads");
}

/// Otherwise, the position check could not find what has changed between the two.
#[tokio::test(flavor = "multi_thread")]
async fn a_decision_reads_no_rows_that_are_older_than_the_position() {
    let place = Place::for_nodes(1);
    let cluster = place.start(0).await;
    let node = cluster.node.clone();
    let request = Request::new(administrator(), add_blob().of(image("api")));
    let writing = std::thread::spawn({
        let node = node.clone();
        move || {
            for bytes in 1..=5_000 {
                let (digest, object) = (BLOB, new_object(1));
                let event = ImageEvent::BlobAdded { digest, bytes, object };
                store(node.state(), event);
            }
        }
    });
    while !writing.is_finished() {
        let seen = node.load_input(&request).expect("reads");
        let mut positions = seen.reads.iter();
        let position = positions.find(|(stream, _)| matches!(stream, StreamId::Image(_)));
        let (_, position) = position.expect("the decision reads the stream");
        let blob = seen.view.image.blobs.get(&BLOB);
        let bytes = blob.map_or(0, |blob| blob.bytes);
        assert!(*position <= bytes, "{position} and {bytes}");
    }
    writing.join().expect("all events are stored");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_readers_of_an_image_can_mount_its_blobs() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let alice = sign_in(&node, "alice", 1, now_ms()).await;
    let bob = sign_in(&node, "bob", 2, now_ms()).await;
    let added = execute(&node, &alice, add_blob().of(image("secret/api"))).await;
    added.expect("added");
    let mount = |from: &str, to: &str| {
        let from = image(from);
        ImageChange::MountBlob { digest: BLOB, from }.of(image(to))
    };
    let mounted = execute(&node, &bob, mount("secret/api", "bob/first")).await;
    mounted.expect("everyone can see it");
    let limit = AccessCommand::LimitReading {
        crates: Pattern::parse("image:secret/*").expect("a pattern"),
        readers: Vec::new(),
    };
    let limited = execute(&node, &administrator(), limit).await;
    limited.expect("limited");

    let refusal = async |from: &str| {
        let refused = execute(&node, &bob, mount(from, "bob/second")).await;
        refused.expect_err("there is nothing to mount").to_string()
    };
    assert_eq!(refusal("secret/api").await, refusal("secret/other").await);
    let mounted = execute(&node, &alice, mount("secret/api", "alice/api")).await;
    mounted.expect("she owns it");
    let images = node.read().images_with_blob(&BLOB, 10).expect("reads");
    let expected = ["alice/api", "bob/first", "secret/api"].map(image);
    assert_eq!(images, expected);
}
