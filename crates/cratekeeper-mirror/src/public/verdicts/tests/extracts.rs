//! The extracts of a package have the same facts about each file in use as the whole package.

use cratekeeper_formats::public::ListedFile;

use super::super::extracts::{DocumentExtract, HistoryExtract};
use super::*;

const IDS: [&str; 5] = [
    "npm/npm:pad",
    "pypi/pypi:pad",
    "gems/gem:pad",
    "maven/maven:org.acme:pad",
    "go/go:example.org/pad",
];
const VERSIONS: [&str; 5] = ["1.0.0", "1.0.0-java", "1.1.0", "2.0.0-rc1", "2.0.0"];
const LICENSES: [&str; 3] = ["", "MIT", "GPL-3.0-only"];

/// The same seed gives the same numbers.
struct Dice(u64);

impl Dice {
    fn below(&mut self, end: u8) -> u8 {
        self.0 += 1;
        Checksum::of(&self.0.to_be_bytes()).0[0] % end
    }

    fn one_in(&mut self, cases: u8) -> bool {
        self.below(cases) == 0
    }

    fn age_ms(&mut self) -> u64 {
        u64::from(self.below(4)) * HOUR_MS
    }

    fn time_ms(&mut self) -> Option<u64> {
        (!self.one_in(8)).then(|| NOW_MS - self.age_ms())
    }
}

fn generate(id: &str, dice: &mut Dice) -> Package {
    let mut package = Package::new(&[]);
    package.verdicts.id = PublicId::parse_stored(id).expect("an ID");
    for version in VERSIONS {
        let mut files = Vec::new();
        for name in ["a", "b", "c"].map(|it| format!("{version}/{it}")) {
            if dice.one_in(2) {
                let license = LICENSES[usize::from(dice.below(3))];
                package.note_use(&name, version, license, dice.age_ms());
            }
            let file = ListedFile {
                name,
                published_ms: dice.time_ms(),
                is_gone: dice.one_in(6),
                has_attestation: dice.one_in(3),
                ..ListedFile::default()
            };
            files.extend((!dice.one_in(6)).then_some(file));
        }

        let listed = PublicVersion {
            version: version.to_owned(),
            published_ms: dice.time_ms(),
            has_install_scripts: dice.one_in(3),
            has_attestation: files.iter().any(|it| it.has_attestation),
            files,
            ..PublicVersion::default()
        };
        let (document, history) = (&mut package.versions, &mut package.verdicts.recorded);
        document.versions.extend((!dice.one_in(6)).then_some(listed));
        history.removed.extend(dice.one_in(4).then(|| version.to_owned()));
    }
    package
}

/// A verdict depends on nothing else, so it is then the same under every policy.
#[test]
fn extracts_have_all_facts_about_files_in_use() {
    let mut dice = Dice(85);
    for id in IDS.repeat(50) {
        let Package { verdicts, versions } = generate(id, &mut dice);
        let history = HistoryExtract::of(&verdicts);
        let document = DocumentExtract::of(&verdicts, &versions, false);
        for file in verdicts.recorded.files.values() {
            let whole = |listed| {
                format!("{:?}", verdicts.at(listed, 0).file_facts(&file.version, &file.name))
            };
            assert_eq!(format!("{:?}", history.facts(file)), whole(None));

            let is_probed = verdicts.id.format().facts().is_probed;
            let is_complete = !is_probed || versions.by_file(&file.name).is_some();
            let extracted = document.facts(&history, file).map(|it| format!("{it:?}"));
            assert_eq!(extracted, is_complete.then(|| whole(Some(&versions))));
        }
    }
}

#[test]
fn a_removal_outdates_the_extract_of_a_document() {
    let mut package = Package::new(&[("1.0.0", 500), ("2.0.0", 5)]);
    package.download("2.0.0");
    let document = DocumentExtract::of(&package.verdicts, &package.versions, false);
    let has_facts = |verdicts: &PublicVerdicts| {
        let file = &verdicts.recorded.files["pad-2.0.0.tgz"];
        document.facts(&HistoryExtract::of(verdicts), file).is_some()
    };
    assert!(has_facts(&package.verdicts));
    package.verdicts.recorded.removed.insert("1.0.0".to_owned());
    assert!(!has_facts(&package.verdicts));
}
