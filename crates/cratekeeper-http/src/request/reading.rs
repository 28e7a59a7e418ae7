//! Recognizes requests that change nothing. The leader never sees them, so the node that answers must be current, and must validate the token itself.

use http::{Method, Uri};

/// Audits of npm packages are sent with POST.
const AUDITS: &str = "/npm/-/npm/v1/security/";
/// So are questions about many versions, audits of files, and checks of lock files.
const QUESTIONS: [&str; 3] = ["/api/v1/recall/question", "/api/v1/audit", "/api/v1/log/proofs"];

pub(crate) fn only_reads(method: &Method, uri: &Uri) -> bool {
    method.is_safe() || uri.path().starts_with(AUDITS) || QUESTIONS.contains(&uri.path())
}
