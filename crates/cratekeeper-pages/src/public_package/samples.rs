//! Data for the tests of these pages.

use cratekeeper_domain::{PolicyVerdict, UpstreamCrateId};

use super::{MirroredAnswer, MirroredHead, MirroredId, MirroredRow};
use crate::Frame;

pub(super) fn head() -> MirroredHead {
    let krate = UpstreamCrateId::parse("crates-io/serde").expect("a crate");
    MirroredHead::new(MirroredId::Crate(krate), "Serde".to_owned(), 12)
}

pub(super) fn row(version: &str, verdict: PolicyVerdict) -> MirroredRow {
    MirroredRow {
        version: version.to_owned(),
        published_ms: None,
        license: Some("MIT".to_owned()),
        verdict,
        is_malware: false,
        is_vulnerable: false,
        is_yanked: false,
        in_use: false,
        accounts: 0,
        previous: None,
    }
}

pub(super) fn answer() -> MirroredAnswer {
    MirroredAnswer { instead: Some("1.0.0".to_owned()), ..MirroredAnswer::default() }
}

pub(super) fn denied(rule: &str) -> PolicyVerdict {
    PolicyVerdict::Denied { rule: rule.to_owned(), until_ms: None }
}

pub(super) fn held_back() -> PolicyVerdict {
    PolicyVerdict::Hidden {
        rule: "a day old".to_owned(),
        until_ms: Some(Frame::EXAMPLE.now_ms + 7_200_000),
    }
}
