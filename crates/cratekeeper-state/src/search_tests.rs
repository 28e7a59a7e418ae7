//! The rows of search match the history, whether they were updated with it or created later.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Actor, CanonicalName, Checksum, CrateEvent, CrateName, Dependency, DependencyKind, Event,
    Owner, OwnershipEvent, SearchOrder, SearchQuery, StreamId, Version, VersionFacts,
};
use proptest::prelude::*;

use super::database::Database;
use super::families::{Family, META_SEARCH, META_SEARCH_CATEGORIES, search_row};
use super::search::{count_dependents, dependents, find, is_prepared};
use super::search_rows::{SearchRow, catch_up, catch_up_by};
use super::search_texts::Texts;
use super::test_events::store_events;
use super::{StagedWrites, State};

const VERSIONS: [&str; 5] = ["0.9.0", "1.0.0-rc.1", "1.0.0", "1.10.0", "2.0.0-beta"];
const OWNERS: [&str; 5] = ["alice", "team:platform", "bob", "team:ops", "carol"];

fn open(directory: &tempfile::TempDir) -> Database {
    Database::open(directory.path()).expect("opens")
}

fn add(database: &Database, name: &str, event: impl Into<Event>) {
    add_at(database, name, event, 1);
}

fn add_at(database: &Database, name: &str, event: impl Into<Event>, time_ms: u64) {
    let name = CrateName::parse(name).expect("a name");
    let events = vec![(name.id().stream(), event.into())];
    store_events(database, events, Actor::default(), time_ms, 1);
}

fn owner(text: &str) -> Owner {
    Owner::parse(text).expect("an owner")
}

fn owner_added(name: &str) -> OwnershipEvent {
    let owner = owner(name);
    OwnershipEvent::OwnerAdded { owner }
}

fn version(text: &str) -> Version {
    Version::parse(text).expect("a version")
}

fn created(name: &str) -> CrateEvent {
    CrateEvent::CrateCreated { name: CrateName::parse(name).expect("a name") }
}

/// Each version of a crate has another description and needs another crate.
fn published(name: &str, text: &str, needs: &[(&str, DependencyKind)]) -> CrateEvent {
    let needs = needs.iter();
    let facts = VersionFacts {
        dependencies: needs.map(|(name, kind)| Dependency::new(name, "^1", *kind)).collect(),
        description: Some(format!("Made for {text}")),
        keywords: vec!["Anvils".to_owned(), text.to_owned()],
        categories: vec!["Physics::Gravity".to_owned()],
        ..VersionFacts::new(CrateName::parse(name).expect("a name"), version(text))
    };
    CrateEvent::VersionPublished {
        facts: Box::new(facts),
        checksum: Checksum([1; 32]),
        tarball_bytes: 1,
        published_at_ms: None,
    }
}

/// Deletes the rows, as if a release without them had written the database.
fn forget(database: &Database) {
    let mut staged = StagedWrites::new(database);
    for key in rows(database).into_keys() {
        staged.delete(Family::Meta, &key);
    }
    staged.write().expect("writes");
}

/// Writes the rows of crates with this prefix as release 0.2.0 does, which has stored all events after this one.
fn forget_categories(database: &Database, prefix: &str, after: u64) {
    let mut staged = StagedWrites::new(database);
    for (key, row) in rows(database) {
        if key.starts_with(&search_row(prefix)) {
            let row = SearchRow::decode(&row).expect("decodes");
            let row = SearchRow { categories: "", ..row };
            staged.put(Family::Meta, &key, row.encode());
        }
    }
    let after = after.to_be_bytes().to_vec();
    staged.put(Family::Meta, META_SEARCH_CATEGORIES, after);
    staged.write().expect("writes");
}

fn rows(database: &Database) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let staged = StagedWrites::new(database);
    staged.rows(Family::Meta, META_SEARCH).expect("reads")
}

fn names(database: &Database, query: &str) -> Vec<String> {
    names_in(database, &Texts::read(database).expect("reads"), query)
}

fn names_in(database: &Database, texts: &Texts, query: &str) -> Vec<String> {
    let found = find(database, texts, &SearchQuery::parse(query), 0, 10, None).expect("searches");
    assert_eq!(found.total, found.names.len(), "{query}");
    found.names
}

#[test]
fn a_search_shows_the_newest_version_that_can_be_used() {
    let directory = tempfile::tempdir().expect("a directory");
    let database = open(&directory);
    let shown = || {
        let rows = rows(&database);
        let row = SearchRow::decode(&rows[&search_row("foo_bar")]).expect("decodes");
        let shown = (row.version.to_owned(), row.description.to_owned());
        (!names(&database, "foo").is_empty()).then_some(shown)
    };
    let is = |text: &str| Some((text.to_owned(), format!("Made for {text}")));
    let steps = [
        (created("Foo-Bar"), None),
        (published("Foo-Bar", "1.0.0-rc.1", &[]), is("1.0.0-rc.1")),
        (published("Foo-Bar", "1.0.0", &[]), is("1.0.0")),
        (published("Foo-Bar", "0.9.0", &[]), is("1.0.0")),
        (published("Foo-Bar", "2.0.0-beta", &[]), is("1.0.0")),
        (published("Foo-Bar", "1.10.0", &[]), is("1.10.0")),
        (CrateEvent::VersionYanked { version: version("1.10.0") }, is("1.0.0")),
        (
            CrateEvent::VersionRemoved { version: version("1.0.0"), reason: "a test".to_owned() },
            is("0.9.0"),
        ),
        (CrateEvent::VersionUnyanked { version: version("1.10.0") }, is("1.10.0")),
    ];
    for (event, expected) in steps {
        let said = format!("{event:?}");
        add(&database, "Foo-Bar", event);
        assert_eq!(shown(), expected, "after {said}");
    }
}

#[test]
fn pages_do_not_overlap_and_a_typo_counts_only_if_nothing_matches() {
    let directory = tempfile::tempdir().expect("a directory");
    let database = open(&directory);
    for name in ["parsers", "Parser", "my-parser", "other"] {
        add(&database, name, created(name));
        add(&database, name, published(name, "1.0.0", &[]));
    }
    let all = ["Parser", "parsers", "my-parser"];
    assert_eq!(names(&database, "parser"), all);
    assert_eq!(names(&database, "praser"), ["Parser", "my-parser"]);
    // No crate has both words.
    let some = ["other", "Parser", "parsers", "my-parser"];
    assert_eq!(names(&database, "other parser"), some);
    assert_eq!(names(&database, "my-parsrre"), ["my-parser"]);
    assert_eq!(names(&database, "ANVIL").len(), 4);
    assert_eq!(names(&database, "").len(), 4);
    for (place, name) in all.iter().enumerate() {
        let (texts, query) = (Texts::read(&database), SearchQuery::parse("parser"));
        let texts = texts.expect("reads");
        let page = find(&database, &texts, &query, place, 1, None).expect("searches");
        assert_eq!((page.total, page.names), (3, vec![(*name).to_owned()]));
    }
}

#[test]
fn a_search_includes_every_reported_change() {
    let directory = tempfile::tempdir().expect("a directory");
    let state = State::open(directory.path(), 10, 1 << 20).expect("opens");
    let found = || {
        let live = state.live();
        let texts = state.search_texts.current(&live).expect("reads");
        names_in(&live, &texts, "")
    };
    let write = |name: &str, event| {
        add(&state.live(), name, event);
        let name = CanonicalName::parse(name).expect("a canonical name");
        let written = [StreamId::Crate(name)].into();
        state.wrote(&written).expect("reads");
    };
    let yanked = || CrateEvent::VersionYanked { version: version("1.0.0") };
    for name in ["first", "second"] {
        write(name, created(name));
        write(name, published(name, "1.0.0", &[]));
        assert!(found().contains(&name.to_owned()));
    }
    write("first", yanked());
    assert_eq!(found(), ["second"]);

    let (number, path) = state.generations.next_path().expect("a path");
    let installed = Database::open(&path).expect("opens");
    add(&installed, "third", created("third"));
    add(&installed, "third", published("third", "1.0.0", &[]));
    state.switch(number, installed).expect("switches");
    assert_eq!(found(), ["third"]);
    write("third", yanked());
    assert_eq!(found(), [""; 0]);
}

#[test]
fn the_most_used_crate_comes_first() {
    let directory = tempfile::tempdir().expect("a directory");
    let state = State::open(directory.path(), 10, 1 << 20).expect("opens");
    let found = || {
        let live = state.live();
        let texts = state.search_texts.current(&live).expect("reads");
        names_in(&live, &texts, "json")
    };
    let write = |name: &str, event| {
        add(&state.live(), name, event);
        let name = CanonicalName::parse(name).expect("a canonical name");
        let written = [StreamId::Crate(name)].into();
        state.wrote(&written).expect("reads");
    };
    for name in ["json_old", "the_json"] {
        write(name, created(name));
        write(name, published(name, "1.0.0", &[]));
    }
    assert_eq!(found(), ["json_old", "the_json"]);
    let needs = [("the-json", DependencyKind::Normal)];
    for name in ["first", "second"] {
        write(name, created(name));
        write(name, published(name, "1.0.0", &needs));
    }
    assert_eq!(found(), ["the_json", "json_old"]);
    for name in ["first", "second"] {
        write(name, published(name, "1.10.0", &[]));
    }
    assert_eq!(found(), ["json_old", "the_json"]);
    let for_tests = [("the-json", DependencyKind::Dev)];
    write("first", published("first", "1.11.0", &for_tests));
    assert_eq!(found(), ["the_json", "json_old"]);
}

#[test]
fn the_last_updated_crate_comes_first() {
    let directory = tempfile::tempdir().expect("a directory");
    let state = State::open(directory.path(), 10, 1 << 20).expect("opens");
    let mut query = SearchQuery::parse("");
    query.order = SearchOrder::Updated;
    let found = || {
        let live = state.live();
        let texts = state.search_texts.current(&live).expect("reads");
        let found = find(&live, &texts, &query, 0, 10, None);
        found.expect("searches").names
    };
    let publish = |name: &str, version, time_ms| {
        let event = published(name, version, &[]);
        add_at(&state.live(), name, event, time_ms);
        let name = CanonicalName::parse(name).expect("a canonical name");
        state.wrote(&[StreamId::Crate(name)].into()).expect("reads");
    };
    for (name, time_ms) in [("old", 10), ("new", 20)] {
        add(&state.live(), name, created(name));
        publish(name, "1.0.0", time_ms);
    }
    assert_eq!(found(), ["new", "old"]);
    publish("old", "1.10.0", 30);
    assert_eq!(found(), ["old", "new"]);
}

#[test]
fn every_filter_must_match() {
    let directory = tempfile::tempdir().expect("a directory");
    let database = open(&directory);
    let (normal, dev) = (DependencyKind::Normal, DependencyKind::Dev);
    for (name, owned_by, needs) in [
        ("hammer", "bob", &[("Anvil", normal)][..]),
        ("Anvil", "alice", &[]),
        ("tongs", "alice", &[("anvil", dev)]),
    ] {
        add(&database, name, created(name));
        add(&database, name, owner_added(owned_by));
        add(&database, name, published(name, "1.0.0", needs));
    }
    for name in ["bob", "team:smiths"] {
        add(&database, "tongs", owner_added(name));
    }
    for (query, expected) in [
        ("owner:alice", &["Anvil", "tongs"][..]),
        ("owner:alice owner:bob", &["tongs"]),
        ("owner:ali", &[]),
        ("owner:team:smiths", &["tongs"]),
        ("owner:smiths", &[]),
        ("owner:alice tongs", &["tongs"]),
        ("owner:alice tnogs", &["tongs"]),
        ("keyword:ANVILS", &["Anvil", "hammer", "tongs"]),
        ("keyword:anvil", &[]),
        // A crate that is only needed for development does not count.
        ("needs:Anvil", &["hammer"]),
        ("needs:anvil owner:alice", &[]),
        ("needs:nothing", &[]),
        // Categories are searched, but they are not keywords.
        ("gravity owner:bob", &["hammer", "tongs"]),
        ("keyword:physics::gravity", &[]),
    ] {
        assert_eq!(names(&database, query), expected, "{query}");
    }
    let owned = |query: &str| {
        let (texts, query) = (Texts::read(&database), SearchQuery::parse(query));
        let texts = texts.expect("reads");
        let found = find(&database, &texts, &query, 0, 10, None).expect("searches");
        let by_owner = found.by_owner.into_iter();
        let by_owner = by_owner.map(|(owner, count)| (owner.to_string(), count));
        by_owner.collect::<Vec<_>>()
    };
    assert_eq!(owned("@Alice"), [("alice".to_owned(), 2)]);
    assert_eq!(owned("smiths"), [("team:smiths".to_owned(), 1)]);
    assert_eq!([owned("ali"), owned("alice bob")], [vec![], vec![]]);
}

#[test]
fn categories_are_added_to_the_rows_of_older_releases() {
    let directories = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let [complete, upgraded] = directories.each_ref().map(open);
    for database in [&complete, &upgraded] {
        for name in ["first", "second"] {
            add(database, name, created(name));
            add(database, name, published(name, "1.0.0", &[]));
            add(database, name, published(name, "0.9.0", &[]));
        }
        if std::ptr::eq(database, &upgraded) {
            forget_categories(database, "", 0);
            assert!(is_prepared(database).expect("reads"));
        }
        add(database, "first", published("first", "1.10.0", &[]));
    }
    assert_eq!(names(&upgraded, "gravity"), ["first"]);
    while catch_up_by(&upgraded, 1).expect("catches up") {}
    assert_eq!(names(&upgraded, "gravity"), ["first", "second"]);
    assert_eq!(rows(&upgraded), rows(&complete));

    // The node went back to 0.2.0 for a while.
    let before = upgraded.head().expect("reads").sequence;
    let version = Version::parse("1.0.0").expect("a version");
    for database in [&complete, &upgraded] {
        let version = version.clone();
        add(database, "second", CrateEvent::VersionYanked { version });
    }
    forget_categories(&upgraded, "second", before);
    while catch_up_by(&upgraded, 1).expect("catches up") {}
    assert_eq!(rows(&upgraded), rows(&complete));
}

#[test]
fn only_the_newest_version_makes_a_crate_a_dependent() {
    let directory = tempfile::tempdir().expect("a directory");
    let database = open(&directory);
    let of = |name: &str| {
        let name = CanonicalName::parse(name).expect("a canonical name");
        let texts = Texts::read(&database).expect("reads");
        dependents(&database, &texts, &name, usize::MAX, None)
            .expect("reads")
            .into_iter()
            .map(|it| (format!("{} {}", it.name, it.version), it.only_dev))
            .collect::<Vec<_>>()
    };
    let shown = |names: &[(&str, bool)]| -> Vec<(String, bool)> {
        let names = names.iter();
        names.map(|(name, dev)| ((*name).to_owned(), *dev)).collect()
    };
    let (normal, dev) = (DependencyKind::Normal, DependencyKind::Dev);
    for name in ["App", "app-two"] {
        add(&database, name, created(name));
    }
    let needs = [("base-lib", dev), ("Base_Lib", normal), ("tests", dev)];
    add(&database, "App", published("App", "1.0.0", &needs));
    let needs = [("base-lib", dev)];
    add(&database, "app-two", published("app-two", "1.0.0", &needs));
    assert_eq!(of("base_lib"), shown(&[("App 1.0.0", false), ("app-two 1.0.0", true)]));
    let count = |name| {
        let name = CanonicalName::parse(name).expect("a canonical name");
        let texts = Texts::read(&database).expect("reads");
        count_dependents(&database, &texts, &name, None).expect("reads")
    };
    assert_eq!([count("base_lib"), count("tests"), count("base")], [1, 0, 0]);
    assert_eq!(of("tests"), shown(&[("App 1.0.0", true)]));
    assert_eq!(of("base"), []);

    add(&database, "App", published("App", "1.1.0", &[("tests", normal)]));
    assert_eq!(of("base_lib"), shown(&[("app-two 1.0.0", true)]));
    assert_eq!(of("tests"), shown(&[("App 1.1.0", false)]));
    let yanked = |text| CrateEvent::VersionYanked { version: version(text) };
    add(&database, "App", yanked("1.1.0"));
    assert_eq!(of("tests"), shown(&[("App 1.0.0", true)]));
    add(&database, "App", yanked("1.0.0"));
    assert_eq!(of("tests"), []);
}

#[test]
fn the_encoding_of_rows_never_changes() {
    let row = SearchRow {
        name: "Foo-Bar",
        version: "1.2.3",
        owners: "alice bob",
        keywords: "anvils",
        categories: "",
        description: "With\0everything",
    };
    let with_categories = SearchRow { categories: "physics games", ..row };
    for (row, frozen) in [
        (row, &b"Foo-Bar\x001.2.3\0alice bob\0anvils\0With\0everything"[..]),
        (with_categories, b"Foo-Bar\x001.2.3\0alice bob\0anvils \nphysics games\0With\0everything"),
    ] {
        assert_eq!(row.encode(), frozen);
        assert_eq!(SearchRow::decode(frozen).expect("decodes"), row);
    }
    assert_eq!(search_row("foo_bar"), b"search\0foo_bar");
}

/// Returns an event that is possible now, chosen by three numbers.
fn step(
    versions: &mut BTreeMap<(u8, usize), (bool, bool)>,
    (krate, number, what): (u8, usize, u8),
) -> Event {
    let text = VERSIONS[number];
    let needs = format!("needed-{number}");
    let name = OWNERS[number];
    match (versions.get_mut(&(krate, number)), what) {
        (_, 0) => owner_added(name).into(),
        (_, 1) => {
            let owner = owner(name);
            OwnershipEvent::OwnerRemoved { owner }.into()
        }
        (None, _) => {
            versions.insert((krate, number), (false, false));
            published("any", text, &[(&needs, DependencyKind::Normal)]).into()
        }
        (Some((yanked, removed @ false)), 2) => {
            (*yanked, *removed) = (*yanked, true);
            let (version, reason) = (version(text), "a test".to_owned());
            CrateEvent::VersionRemoved { version, reason }.into()
        }
        (Some((yanked @ false, false)), _) => {
            *yanked = true;
            let version = version(text);
            CrateEvent::VersionYanked { version }.into()
        }
        (Some((yanked @ true, false)), _) => {
            *yanked = false;
            let version = version(text);
            CrateEvent::VersionUnyanked { version }.into()
        }
        (Some((_, true)), _) => owner_added(name).into(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    /// A node ran an older release for some time, and events kept arriving while it caught up.
    #[test]
    fn search_rows_built_later_equal_those_built_live(
        steps in prop::collection::vec((0..2_u8, 0..VERSIONS.len(), 0..8_u8), 1..60),
        upgraded in 0..60_usize,
        paces in prop::collection::vec(1..2_000_usize, 8),
    ) {
        let directories = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let [followed, late] = directories.each_ref().map(open);
        let both = |name: &str, event: Event| {
            add(&followed, name, event.clone());
            add(&late, name, event);
        };
        let names = ["first", "second"];
        names.iter().for_each(|name| both(name, created(name).into()));
        let mut versions = BTreeMap::new();
        for (place, drawn) in steps.into_iter().enumerate() {
            if place == upgraded {
                forget(&late);
            }
            both(names[usize::from(drawn.0)], step(&mut versions, drawn));
            if place > upgraded + 5 {
                catch_up_by(&late, paces[place % paces.len()]).expect("catches up");
            }
        }
        while catch_up(&late).expect("catches up") {}
        prop_assert!(is_prepared(&late).expect("reads"));
        prop_assert_eq!(rows(&late), rows(&followed));
    }
}
