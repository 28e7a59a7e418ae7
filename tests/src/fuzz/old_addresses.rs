//! Fuzzes the paths below old addresses.

#[expect(unreachable_pub, reason = "the file belongs to another crate")]
#[path = "../../../crates/cratekeeper-services/src/addresses/old_addresses/paths.rs"]
mod paths;

use cratekeeper_domain::Format;
use http::uri::PathAndQuery;
use percent_encoding::percent_decode_str;

/// No path leads out of its format.
pub(super) fn path(bytes: &[u8]) {
    let Ok(sent) = PathAndQuery::try_from(&*[b"/", bytes].concat()) else {
        return;
    };
    for format in Format::ALL {
        let translate = |is_post| paths::here(format, &sent.path()[1..], is_post);
        for here in [false, true].into_iter().filter_map(translate) {
            let root = format!("{}/", format.facts().root);
            assert!(format!("{here}/").starts_with(&root), "{here}");
            assert!(!here.contains(['?', '#']), "{here}");
            let decoded = percent_decode_str(&here).decode_utf8_lossy();
            assert!(decoded.split('/').all(|it| it != ".."), "{here}");
        }
    }
}
