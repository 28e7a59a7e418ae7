//! The data that each release has written opens whole: its nodes, its backup and its bundle. See tests/frozen/README.md.

mod answers;
mod folder;
mod freezer;
pub(crate) mod opening;
mod script;
mod user_settings;

use std::collections::BTreeSet;
use std::fs;

use cratekeeper_tests::workspace;

use self::folder::FrozenData;

macro_rules! frozen_releases {
    ($($test:ident: $release:literal,)+) => {
        const RELEASES: &[&str] = &[$($release),+];
        $(
            #[tokio::test(flavor = "multi_thread")]
            async fn $test() {
                let folder = workspace().join("tests/frozen").join($release);
                opening::assert_opens_whole(&FrozenData::read(&folder)).await;
            }
        )+
    };
}

frozen_releases! {
    the_data_of_0_1_0_opens_whole: "0.1.0",
    the_data_of_60882bd_opens_whole: "60882bd",
    the_data_of_0_2_0_opens_whole: "0.2.0",
    the_data_of_0_3_0_opens_whole: "0.3.0",
    the_data_of_0_4_0_opens_whole: "0.4.0",
    the_data_of_0_5_0_opens_whole: "0.5.0",
    the_data_of_0_6_0_opens_whole: "0.6.0",
    the_data_of_0_7_0_opens_whole: "0.7.0",
}

#[test]
fn the_previous_release_is_frozen_and_all_frozen_data_has_a_test() {
    let entries = fs::read_dir(workspace().join("tests/frozen")).expect("the frozen data");
    let folders = entries.flatten().filter(|entry| entry.path().is_dir());
    let frozen: BTreeSet<String> = folders.map(|it| it.file_name().display().to_string()).collect();

    let (previous, _) = include_str!("../previous-release").split_once(' ').expect("a release");
    assert!(frozen.contains(previous), "run `scripts/release freeze` at the tag of {previous}");
    let tested = RELEASES.iter().map(ToString::to_string).collect();
    assert_eq!(frozen, tested, "each folder of tests/frozen needs a line in `frozen_releases!`");
}
