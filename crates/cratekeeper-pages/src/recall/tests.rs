//! What the pages of a recall say, and what they never say.

use cratekeeper_domain::PackageId;

use super::*;
use crate::samples::login;
use crate::{Frame, Neighbors};

fn row(id: &str, version: &str) -> RecalledRow {
    let release = Release {
        id: PackageId::parse(id).expect("an ID"),
        version: version.to_owned(),
        tag: None,
    };
    let mut row = RecalledRow::new(release);
    row.found.why = "<ci> downloaded it".to_owned();
    row
}

fn render(answer: &RecallAnswer, admin: bool) -> String {
    let login = &login("alice");
    let page = RecallPage {
        typed: "npm/debug@4.4.2",
        address: "/recall?version=npm/debug@4.4.2",
        answer,
        sees_all: admin,
        only: None,
        shown: 0..2,
        neighbors: Neighbors::default(),
    };
    page.render(&Frame::example_for(login, admin))
}

#[test]
fn an_empty_answer_is_not_good_news() {
    let text = render(&RecallAnswer::default(), true);
    for part in ["notice answer warn", "<h2>Not known</h2>", "does not prove"] {
        assert!(text.contains(part), "{part} in {text}");
    }
    assert!(!text.contains("good") && !text.contains("confirm="), "{text}");
}

#[test]
fn a_pending_search_for_malware_is_not_good_news() {
    for is_complete in [false, true] {
        let page = RecallStartPage { is_complete, ..RecallStartPage::default() };
        assert_eq!(page.render(&Frame::EXAMPLE).contains("malware may be missing"), !is_complete);
    }
}

#[test]
fn only_administrators_get_the_remedies_that_change_something() {
    let answer = RecallAnswer {
        releases: vec![row("anvils", "1.0.0"); 3],
        unknown: vec![row("image:shop/api", "sha256:0123456789abcdef")],
        ..RecallAnswer::default()
    };
    let text = render(&answer, true);
    for part in [
        "confirm=yank",
        "confirm=block",
        "show=releases\">Show all 3",
        "&lt;ci&gt;",
        "<b>1 release</b>",
    ] {
        assert!(text.contains(part), "{part} in {text}");
    }
    assert!(!text.contains("confirm=unblock"));
    let of_owner = render(&answer, false);
    assert!(!of_owner.contains("confirm=") && of_owner.contains("by your projects"));
}

#[test]
fn a_release_survives_its_form() {
    let release =
        Release { tag: Some("1.0".to_owned()), ..row("image:shop/api", "sha256:01").release };
    assert_eq!(Release::parse(&release.value()), Some(release));
    assert_eq!(Release::parse("anvils"), None);
}

#[test]
fn too_many_versions_lead_to_all_malware() {
    let address = |count| address_of("pypi/ctx", std::iter::repeat_n("1!2+a", count));
    assert_eq!(address(2), "/recall?version=pypi/ctx@1%212%2Ba+pypi/ctx@1%212%2Ba");
    assert_eq!(address(100), RECALL_OF_MALWARE);
}
