//! Measures the pure parts of a publish and of an index read, on one processor, without disk or network.

use std::hint::black_box;

use cratekeeper_bench::package::tarball;
use cratekeeper_bench::synthetic::{Synthetic, published};
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, Rules, index_path, name_at_index_path, render_index_line,
    validate_upload,
};
use cratekeeper_wire::{chain_hash, decode_event, encode_event, leaf_hash};
use criterion::{Criterion, Throughput, criterion_group, criterion_main};

fn index(criterion: &mut Criterion) {
    let path = index_path(&Synthetic::name(17));
    criterion.bench_function("name of an index path", |bencher| {
        bencher.iter(|| name_at_index_path(black_box(&path)));
    });
    let facts = published(17, 3).expect("a synthetic version");
    let checksum = Checksum([7; 32]);
    criterion.bench_function("render an index line", |bencher| {
        bencher.iter(|| render_index_line(black_box(&facts), &checksum, false, 1_600_000_000_000));
    });
}

fn events(criterion: &mut Criterion) {
    let event = Event::from(CrateEvent::VersionPublished {
        facts: Box::new(published(17, 3).expect("a synthetic version")),
        checksum: Checksum([7; 32]),
        tarball_bytes: 10_240,
        published_at_ms: None,
    });
    let encoded = encode_event(&event);
    criterion.bench_function("encode a publication", |bencher| {
        bencher.iter(|| encode_event(black_box(&event)));
    });
    criterion.bench_function("decode a publication", |bencher| {
        bencher.iter(|| decode_event(encoded.kind, encoded.schema, black_box(&encoded.payload)));
    });
    criterion.bench_function("extend the chain", |bencher| {
        bencher.iter(|| chain_hash([1; 32], leaf_hash(black_box(&encoded.payload))));
    });
}

fn judging(criterion: &mut Criterion) {
    let rules = Rules {
        own_index_urls: vec!["sparse+https://crates.example.org/index/".to_owned()],
        upstream_index_urls: Vec::new(),
        allowed_registries: None,
        unpacked_bytes_max: 512 << 20,
        entries_max: 100_000,
        features_max: 5_000,
        dependencies_max: 1_000,
        require_description: false,
        require_license: false,
        allow_wildcard_requirements: true,
        reserved_names: Vec::new(),
    };
    let json = br#"{"name":"judged","vers":"1.0.0","deps":[],"features":{},"authors":[],"description":"A library","license":"MIT","keywords":[],"categories":[],"badges":{}}"#;
    let mut group = criterion.benchmark_group("judge a tarball");
    for noise in [1 << 10, 10 << 10, 1 << 20] {
        let tarball = tarball("judged", "1.0.0", noise).expect("a tarball");
        let bytes = tarball.len() as u64;
        group.throughput(Throughput::Bytes(bytes));
        group.bench_function(format!("{} KiB", noise >> 10), |bencher| {
            bencher.iter(|| validate_upload(json, black_box(tarball.as_slice()), bytes, &rules));
        });
    }
    group.finish();
}

criterion_group!(rules, index, events, judging);
criterion_main!(rules);
