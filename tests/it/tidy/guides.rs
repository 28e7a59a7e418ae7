//! Guides describe a product with one mode of operation.

use cratekeeper_tests::{workspace, workspace_files};

use super::read;

const MAY_NAME_LEVELS: [&str; 4] =
    ["docs/operate/upgrade.md", "docs/changelog-archive.md", "docs/design/", "docs/reference/"];

#[test]
fn only_the_upgrade_guide_mentions_feature_levels() {
    let mut guides = ["docs", "deploy"].map(workspace_files).concat();
    guides.retain(|path| path.ends_with(".md"));
    guides.retain(|path| !MAY_NAME_LEVELS.iter().any(|allowed| path.starts_with(allowed)));
    assert!(guides.len() > 30, "only {} guides were found", guides.len());

    let mentions_levels = |path: &String| {
        let text = read(&workspace().join(path)).to_lowercase();
        text.replace(['-', '_', '\n'], " ").contains("feature level")
    };
    guides.retain(mentions_levels);
    assert!(guides.is_empty(), "these guides mention feature levels: {guides:?}");
}
