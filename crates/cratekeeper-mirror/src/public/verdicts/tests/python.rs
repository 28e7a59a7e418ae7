//! Tests of the verdicts on the package `pypi/pad`, whose versions have several files.

use cratekeeper_domain::PythonRange;
use cratekeeper_formats::public::ListedFile;

use super::*;

impl Package {
    /// Each version has the wheel `VERSION-any`.
    fn python(ages: &[(&str, u64)]) -> Package {
        let mut package = Package::new(ages);
        package.verdicts.id = PublicId::parse_stored("pypi/pypi:pad").expect("an ID");
        for (place, (_, hours)) in ages.iter().enumerate() {
            package.versions.versions[place].license = None;
            package.add_file(place, "any", hours * HOUR_MS);
        }
        package
    }

    fn add_file(&mut self, place: usize, tag: &str, age_ms: u64) -> &mut ListedFile {
        let version = &mut self.versions.versions[place];
        let mut file = ListedFile::new(&format!("{}-{tag}", version.version), "");
        file.published_ms = Some(NOW_MS - age_ms);
        version.files.push(file);
        version.files.last_mut().expect("the new file")
    }

    fn use_file(&mut self, name: &str, license: &str, age_ms: u64) {
        let version = name.split('-').next().expect("a version");
        self.note_use(name, version, license, age_ms);
    }

    /// Returns the files that no one can download, and checks that the list agrees.
    fn refused_files(&self) -> Vec<&str> {
        let judge = self.verdicts.at(Some(&self.versions), NOW_MS);
        let (standings, _) = self.verdicts.standings(&self.versions, NOW_MS);
        let refused = self.versions.files().filter(|(listed, file)| {
            let refusal = judge.refusal(&judge.file_named(&listed.version, &file.name));
            let is_refused = refusal.is_some_and(|it| it.of_download().is_some());
            let standing = standings.of_file(&listed.version, &file.name);
            assert_eq!(is_refused, matches!(standing, Availability::Restricted(_)));
            is_refused
        });
        refused.map(|(_, file)| file.name.as_str()).collect()
    }
}

#[test]
fn a_late_file_has_its_own_age_even_if_its_version_is_in_use() {
    let mut package = Package::python(&[("1.0", 900)]);
    package.add_file(0, "mac", 800 * HOUR_MS);
    package.add_file(0, "new", 2 * HOUR_MS);
    package.use_file("1.0-any", "", HOUR_MS);
    assert_eq!(package.refused_files(), ["1.0-new"]);
    assert_eq!(package.standing("1.0", 0), (Availability::Free, Some(22)));
    package.add_rule("avoid", Effect::Hide, &[named("pypi:pad")]);
    assert_eq!(package.refused_files(), ["1.0-new"]);
    package.use_file("1.0-new", "", 0);
    assert!(package.refused_files().is_empty());
}

#[test]
fn files_of_the_first_hour_share_the_verdict_of_their_version() {
    let mut package = Package::python(&[("1.0", 24), ("1.1", 5)]);
    package.add_file(0, "mac", 23 * HOUR_MS);
    package.add_file(1, "mac", 4 * HOUR_MS);
    package.add_file(1, "new", 3 * HOUR_MS);
    assert_eq!(package.standing("1.0", 0).0, Availability::Free);
    assert_eq!(package.refused_files(), ["1.1-any", "1.1-mac", "1.1-new"]);
    package.use_file("1.1-any", "", 0);
    assert_eq!(package.refused_files(), ["1.1-new"]);
}

#[test]
fn a_late_file_is_no_part_of_a_security_fix() {
    let mut package = Package::python(&[("1.0", 50), ("1.1", 5)]);
    package.add_file(1, "new", HOUR_MS);
    package.advise("A-1", Some(Severity::High), "!1.1.0");
    assert_eq!(package.refused_files(), ["1.1-new"]);
    package.allow("1.1.0", "a day old");
    assert!(package.refused_files().is_empty());
}

#[test]
fn another_build_of_a_security_fix_has_its_own_age() {
    let mut package = Package::python(&[("1.1", 5), ("1.1+a", 1)]);
    package.advise("A-1", Some(Severity::High), "!1.1");
    assert_eq!(package.refused_files(), ["1.1+a-any"]);
}

#[test]
fn another_id_of_malware_allows_only_named_versions() {
    let mut package = Package::python(&[("1.0", 50), ("1.1", 50)]);
    package.advise("MAL-1", None, "*");
    let all = package.add_rule("all", Effect::Allow, &[named("pypi:pad")]);
    all.overrides = vec!["CVE-MAL-1".to_owned()];
    assert_eq!(package.refused(), ["1.0", "1.1"]);
    package.allow("1.0", "CVE-MAL-1");
    assert_eq!(package.refused(), ["1.1"]);
}

#[test]
fn a_file_after_the_first_use_is_late_even_if_the_others_are_lost() {
    let mut package = Package::python(&[("1.0", 2)]);
    package.use_file("1.0-deleted", "", 900 * HOUR_MS);
    assert_eq!(package.refused_files(), ["1.0-any"]);
}

#[test]
fn a_single_file_can_lack_its_attestation_or_be_deleted() {
    let mut package = Package::python(&[("1.0", 900), ("1.1", 800)]);
    package.add_rule("a", Effect::Hide, &[Condition::ProvenanceDropped]);
    package.add_file(0, "attested", 700 * HOUR_MS).has_attestation = true;
    package.versions.versions[0].has_attestation = true;
    package.add_file(0, "plain", 600 * HOUR_MS);
    package.add_file(1, "gone", 800 * HOUR_MS).is_gone = true;
    package.use_file("1.0-any", "", 0);
    assert_eq!(package.refused_files(), ["1.0-plain", "1.1-gone"]);
}

#[test]
fn ranges_and_exceptions_follow_the_order_of_python() {
    let refused = |condition: Condition| {
        let mut package =
            Package::python(&["1.9", "1.10rc1", "1.10", "1.10.post1", "1!0.1"].map(|it| (it, 50)));
        package.add_rule("a", Effect::Deny, &[named("pypi:PAD"), condition]);
        package.refused().join(" ")
    };
    let range = |text| Condition::PythonVersion(PythonRange::parse(text).expect("a range"));
    assert_eq!(refused(range(">=1.10")), "1.10 1.10.post1 1!0.1");
    assert_eq!(refused(range("==1.10.*")), "1.10rc1 1.10 1.10.post1");
    assert_eq!(refused(Condition::ExactVersion("1.10.0".to_owned())), "1.10");
    let general = Requirement::parse(">=1.10.0").expect("a requirement");
    assert_eq!(refused(Condition::Version(general)), "1.10 1.10.post1");
}

#[test]
fn a_license_is_unknown_until_a_download_and_then_must_be_allowed() {
    let mut package = Package::python(&[("1.0", 50), ("1.1", 50)]);
    let needs_license =
        |it: &Package| it.verdicts.at(Some(&it.versions), NOW_MS).needs_license("1.0");
    package.add_rule("all formats", Effect::Deny, &[only("ISC")]);
    assert!(!needs_license(&package));
    package.add_rule("python", Effect::Deny, &[named("pypi:*"), only("MIT")]);
    assert!(needs_license(&package) && package.refused().is_empty());
    package.use_file("1.0-any", "MIT", 0);
    package.use_file("1.1-any", "", 0);
    assert_eq!(package.refused(), ["1.1"]);
}
