//! Fuzzes the reader of SBOMs. What it accepts can be stored and written again, and is safe to print.

use cratekeeper_formats::sbom::{Sbom, read};

use super::must_be_a_sentence;

pub(super) fn file(bytes: &[u8]) {
    let list = match read(bytes) {
        Ok(list) => list,
        Err(refused) => return must_be_a_sentence(&refused.sentence),
    };
    for component in list.components() {
        let texts = [&component.kind, &component.name, &component.version];
        assert!(!texts.iter().any(|it| it.contains(char::is_control)));
    }

    let stored = list.clone().into_stored().expect("it can be encoded");
    assert_eq!(Sbom::from_stored(&stored).expect("it can be decoded"), list);
    let written = list.to_cyclonedx(None);
    serde_json::from_slice::<serde_json::Value>(&written).expect("it is JSON");
}

pub(super) fn seeds() -> Vec<Vec<u8>> {
    let seeds: [&[u8]; 3] = [
        include_bytes!("../../fuzz/corpus/sbom/seed-0"),
        include_bytes!("../../fuzz/corpus/sbom/seed-1"),
        include_bytes!("../../fuzz/corpus/sbom/seed-2"),
    ];
    seeds.map(Vec::from).into()
}
