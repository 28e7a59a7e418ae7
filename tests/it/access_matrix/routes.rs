//! The table of routes: what each one requires, and what it returns to an allowed caller. Allowed requests do no harm.

use Body::{Json, NewCrate, NewVersion, None as No};
use Needs::{
    Admin, AllOfAlice, AnyToken, BeingAlice, FreeName, Having, Nothing, NothingOrToken, Owning,
    Publishing, Reading, ReadingOrEditing, ReadingOrPolicy, TokenAndReading,
};

use super::callers::{Caller, Standing};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Nothing,
    /// No token is required, but a token that is sent must be valid.
    NothingOrToken,
    /// Nothing if reading is public; otherwise the scope `read`.
    Reading,
    /// The same as `Reading`, but the scope `policy` is enough, too.
    ReadingOrEditing,
    /// The same as `Reading`, but a token is always required.
    TokenAndReading,
    /// The same as `TokenAndReading`, but the scopes `policy` and `admin` are enough, too.
    ReadingOrPolicy,
    /// A valid token, whatever its scopes.
    AnyToken,
    /// The caller must be alice or an administrator.
    BeingAlice,
    /// The same, but alice needs the scopes of her sessions, and no patterns.
    AllOfAlice,
    Admin,
    /// An account that may publish, whatever the scopes of its token.
    Publishing,
    /// This scope, and no patterns.
    Having(&'static str),
    /// This scope, matching patterns, and ownership of the crate `alices`.
    Owning(&'static str),
    /// This scope, and patterns that match a name that is not taken.
    FreeName(&'static str),
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Body {
    None,
    Json(&'static str),
    NewVersion,
    NewCrate,
}

pub(super) struct Row {
    pub(super) method: &'static str,
    pub(super) path: &'static str,
    pub(super) asked: &'static str,
    pub(super) needs: Needs,
    pub(super) body: Body,
    pub(super) allowed: &'static [u16],
}

impl Row {
    /// Returns the status of the refusal, or `None` if the caller is allowed.
    pub(super) fn refused(&self, caller: &Caller, closed: bool) -> Option<u16> {
        let forbidden_unless = |may: bool| (!may).then_some(403);
        let reading = closed.then_some("read");
        match (self.needs, caller.standing) {
            (Nothing, _) => None,
            (Reading | ReadingOrEditing, _) if !closed => None,
            (NothingOrToken, Standing::Anonymous) => None,
            (_, Standing::Anonymous | Standing::NotInForce) => Some(401),
            (_, Standing::Disabled) => Some(403),
            (NothingOrToken | AnyToken, Standing::InForce) => None,
            (Reading | TokenAndReading, Standing::InForce) => {
                reading.and_then(|scope| forbidden_unless(caller.has(scope)))
            }
            (ReadingOrEditing, Standing::InForce) => {
                forbidden_unless(caller.has("read") || caller.has("policy"))
            }
            (ReadingOrPolicy, Standing::InForce) => reading.and_then(|scope| {
                forbidden_unless([scope, "policy", "admin"].iter().any(|it| caller.has(it)))
            }),
            (BeingAlice, Standing::InForce) => {
                forbidden_unless(caller.login == "alice" || caller.has("admin"))
            }
            (AllOfAlice, Standing::InForce) => {
                let scopes = ["read", "publish-new", "publish-update", "yank", "change-owners"];
                let has_all = scopes.iter().all(|it| caller.has(it)) && !caller.elsewhere;
                forbidden_unless((caller.login == "alice" && has_all) || caller.has("admin"))
            }
            (Publishing, Standing::InForce) => forbidden_unless(caller.login != "rita"),
            (Admin, Standing::InForce) => forbidden_unless(caller.has("admin")),
            (Owning(scope), Standing::InForce) => {
                let owns = caller.login == "alice" || caller.has("admin");
                forbidden_unless(caller.has(scope) && !caller.elsewhere && owns)
            }
            (Having(scope) | FreeName(scope), Standing::InForce) => {
                forbidden_unless(caller.has(scope) && !caller.elsewhere)
            }
        }
    }
}

const fn row(
    method: &'static str,
    path: &'static str,
    asked: &'static str,
    needs: Needs,
    body: Body,
    allowed: &'static [u16],
) -> Row {
    Row { method, path, asked, needs, body, allowed }
}

const OWNERS: &str = "/api/v1/crates/{name}/owners";
const ALICES_OWNERS: &str = "/api/v1/crates/alices/owners";
const VERSION: &str = "/api/v1/crates/{name}/{version}";
const DOCS: &str = "/api/v1/crates/{name}/{version}/docs";
const ALICES_DOCS: &str = "/api/v1/crates/alices/1.0.0/docs";
const TOKENS: &str = "/api/v1/accounts/{login}/tokens";
const EXCHANGE: &str = "/api/v1/trusted_publishing/tokens";
const MEMBER: &str = "/api/v1/teams/{team}/members/{login}";
const NO_MEMBER: &str = "/api/v1/teams/none/members/alice";
const NAMESPACE: &str = "/api/v1/namespaces/{pattern}";
const DISMISSALS: &str = "/api/v1/audit/dismissals";
const NEW: &str = "/api/v1/crates/new";
const PACKAGE: &str = "/api/v1/package";
const PACKAGE_OWNERS: &str = "/api/v1/package/owners";
const PACKAGE_VERSION: &str = "/api/v1/package/version";
const MIRRORED_CHECKSUM: &str = "/api/v1/upstreams/{upstream}/crates/{name}/{version}/checksum";
const MIRRORED_TARBALL: &str = "/api/v1/upstreams/{upstream}/crates/{name}/{version}/tarball";

#[rustfmt::skip]
pub(super) static ROWS: [Row; 161] = [
    row("GET", "/", "/", Nothing, No, &[200]),
    row("GET", "/api/openapi.json", "/api/openapi.json", Nothing, No, &[200]),
    row("GET", "/me", "/me", NothingOrToken, No, &[200]),
    row("GET", "/feed.atom", "/feed.atom?package=alices", Reading, No, &[200]),
    row("GET", "/index/config.json", "/index/config.json", Reading, No, &[200]),
    row("GET", "/index/info/refs", "/index/info/refs", Nothing, No, &[200]),
    row("GET", "/index/{path}", "/index/al/ic/alices", Reading, No, &[200]),
    row("GET", "/at/{moment}/index/config.json", "/at/2020-01-01/index/config.json", Reading, No, &[200]),
    row("GET", "/at/{moment}/index/{path}", "/at/2020-01-01/index/an/vi/anvils", Reading, No, &[404]),
    row("GET", "/at/{moment}/upstream/{upstream}/index/config.json", "/at/2020-01-01/upstream/crates-io/index/config.json", Reading, No, &[200]),
    row("GET", "/at/{moment}/upstream/{upstream}/index/{path}", "/at/2020-01-01/upstream/crates-io/index/mi/rr/mirrored", Reading, No, &[200]),
    row("GET", "/upstream/{upstream}/index/config.json", "/upstream/crates-io/index/config.json", Reading, No, &[200]),
    row("GET", "/upstream/{upstream}/index/info/refs", "/upstream/crates-io/index/info/refs", Nothing, No, &[200]),
    row("GET", "/upstream/{upstream}/index/{path}", "/upstream/crates-io/index/mi/rr/mirrored", Reading, No, &[200]),
    row("GET", "/upstream/{upstream}/crates/{name}/{version}/download", "/upstream/crates-io/crates/mirrored/1.0.0/download", Reading, No, &[200]),
    row("GET", "/api/v1/refusals", "/api/v1/refusals", ReadingOrEditing, No, &[200]),
    row("GET", "/api/v1/setup", "/api/v1/setup", Reading, No, &[200]),
    row("GET", "/api/v1/upstreams", "/api/v1/upstreams", ReadingOrEditing, No, &[200]),
    row("GET", "/api/v1/upstreams/packages", "/api/v1/upstreams/packages", ReadingOrEditing, No, &[200]),
    row("GET", "/api/v1/upstreams/downloads", "/api/v1/upstreams/downloads", ReadingOrEditing, No, &[200]),
    row("GET", "/api/v1/upstreams/{upstream}/crates/{name}/{version}", "/api/v1/upstreams/crates-io/crates/mirrored/1.0.0", Reading, No, &[200]),
    row("GET", "/api/v1/upstreams/{upstream}/crates/{name}/{version}/users", "/api/v1/upstreams/crates-io/crates/mirrored/1.0.0/users", Having("policy"), No, &[200]),
    row("PUT", MIRRORED_CHECKSUM, "/api/v1/upstreams/crates-io/crates/mirrored/1.0.0/checksum", Admin, Json(r#"{"checksum":"x"}"#), &[400]),
    row("GET", MIRRORED_TARBALL, "/api/v1/upstreams/crates-io/crates/mirrored/1.0.0/tarball", Admin, No, &[200]),
    row("PUT", MIRRORED_TARBALL, "/api/v1/upstreams/crates-io/crates/mirrored/1.0.0/tarball", Admin, Json("{}"), &[400]),
    row("POST", "/api/v1/upstreams/events", "/api/v1/upstreams/events?history=other&after=1", Admin, No, &[409]),
    row("GET", "/api/v1/upstreams/{upstream}/bundle", "/api/v1/upstreams/npm/bundle", Admin, No, &[404]),
    row("POST", "/api/v1/upstreams/{upstream}/bundle", "/api/v1/upstreams/npm/bundle", Admin, No, &[404]),
    row("GET", "/api/v1/upstreams/{upstream}/bundle/package", "/api/v1/upstreams/npm/bundle/package", Admin, No, &[404]),
    row("POST", "/api/v1/upstreams/{upstream}/bundle/package", "/api/v1/upstreams/npm/bundle/package", Admin, No, &[404]),
    row("GET", "/api/v1/upstreams/{upstream}/bundle/document", "/api/v1/upstreams/npm/bundle/document", Admin, No, &[404]),
    row("PUT", "/api/v1/upstreams/{upstream}/bundle/document", "/api/v1/upstreams/npm/bundle/document", Admin, No, &[404]),
    row("GET", "/api/v1/upstreams/{upstream}/bundle/file", "/api/v1/upstreams/npm/bundle/file", Admin, No, &[404]),
    row("PUT", "/api/v1/upstreams/{upstream}/bundle/file", "/api/v1/upstreams/npm/bundle/file", Admin, No, &[404]),
    row("GET", "/api/v1/upstreams/{upstream}/bundle/record", "/api/v1/upstreams/npm/bundle/record", Admin, No, &[404]),
    row("PUT", "/api/v1/upstreams/{upstream}/bundle/record", "/api/v1/upstreams/npm/bundle/record", Admin, No, &[404]),
    row("GET", "/api/v1/advisories/{ecosystem}/bundle", "/api/v1/advisories/debian/bundle", Admin, No, &[404]),
    row("PUT", "/api/v1/advisories/{ecosystem}/bundle", "/api/v1/advisories/debian/bundle", Admin, No, &[400]),
    row("GET", "/api/v1/policy", "/api/v1/policy", Having("policy"), No, &[200]),
    row("PUT", "/api/v1/policy", "/api/v1/policy", Having("policy"), Json(r#"{"rule":[{"name":"without an effect"}]}"#), &[400]),
    row("POST", "/api/v1/policy/denials", "/api/v1/policy/denials", Having("policy"), Json(r#"{"versions":[],"undo":true}"#), &[200]),
    row("POST", "/api/v1/policy/replay", "/api/v1/policy/replay", Having("policy"), Json(r#"{"rule":[]}"#), &[200]),
    row("GET", "/api/v1/retention", "/api/v1/retention", Admin, No, &[200]),
    row("PUT", "/api/v1/retention", "/api/v1/retention", Admin, Json("{}"), &[400]),
    row("POST", "/api/v1/retention/dry-run", "/api/v1/retention/dry-run", Admin, Json("{}"), &[400]),
    row("GET", "/api/v1/recall", "/api/v1/recall?version=alices@9.9.9", ReadingOrPolicy, No, &[200]),
    row("POST", "/api/v1/recall/question", "/api/v1/recall/question", ReadingOrPolicy, Json(r#"{"versions":["alices@9.9.9"]}"#), &[200]),
    row("POST", "/api/v1/recall", "/api/v1/recall", Admin, Json(r#"{"id":"1c9d7a20b3e4f561","action":"undo","releases":[]}"#), &[200]),
    row("GET", "/api/v1/crates", "/api/v1/crates?q=alices", Reading, No, &[200]),
    row("GET", NEW, NEW, Reading, No, &[404]),
    row("GET", "/api/v1/crates/{name}", "/api/v1/crates/alices", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/versions", "/api/v1/crates/alices/versions", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/reverse_dependencies", "/api/v1/crates/alices/reverse_dependencies", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/downloads", "/api/v1/crates/alices/downloads", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/{version}/downloads", "/api/v1/crates/alices/1.0.0/downloads", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/history", "/api/v1/crates/alices/history", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/{version}/dependencies", "/api/v1/crates/alices/1.0.0/dependencies", Reading, No, &[200]),
    row("GET", VERSION, "/api/v1/crates/alices/1.0.0", Reading, No, &[200]),
    row("GET", "/api/v1/crates/{name}/{version}/download", "/api/v1/crates/alices/1.0.0/download", Reading, No, &[200]),
    row("POST", "/api/v1/log/proofs", "/api/v1/log/proofs", Reading, Json(r#"{"versions":[]}"#), &[200]),
    row("GET", OWNERS, ALICES_OWNERS, Reading, No, &[200]),
    row("PUT", NEW, NEW, Owning("publish-update"), NewVersion, &[200]),
    row("PUT", NEW, NEW, FreeName("publish-new"), NewCrate, &[200]),
    row("PUT", "/api/v1/publish", "/api/v1/publish", FreeName("publish-new"), NewCrate, &[200]),
    row("DELETE", "/api/v1/crates/{name}/{version}/yank", "/api/v1/crates/alices/1.0.0/yank", Owning("yank"), No, &[200]),
    row("PUT", "/api/v1/crates/{name}/{version}/unyank", "/api/v1/crates/alices/1.0.0/unyank", Owning("yank"), No, &[200]),
    // A closed registry cannot show documentation.
    row("PUT", DOCS, ALICES_DOCS, Owning("publish-update"), Json("no archive"), &[400, 409]),
    row("PUT", "/api/v1/crates/{name}/{version}/docs/failure", "/api/v1/crates/alices/1.0.0/docs/failure", Owning("publish-update"), Json(r#"{"log":"error"}"#), &[200]),
    row("DELETE", DOCS, ALICES_DOCS, Owning("publish-update"), No, &[200]),
    row("PUT", OWNERS, ALICES_OWNERS, Owning("change-owners"), Json(r#"{"users":["alice"]}"#), &[200]),
    row("DELETE", OWNERS, ALICES_OWNERS, Owning("change-owners"), Json(r#"{"users":["unknown"]}"#), &[400]),
    row("DELETE", OWNERS, ALICES_OWNERS, TokenAndReading, No, &[200]),
    row("DELETE", VERSION, "/api/v1/crates/alices/9.9.9", Admin, Json(r#"{"reason":"r"}"#), &[404]),
    // The calls about packages need the same for a crate as those above.
    row("GET", "/api/v1/packages", "/api/v1/packages?q=format:crate+alices", Reading, No, &[200]),
    row("GET", PACKAGE, "/api/v1/package?id=alices", Reading, No, &[200]),
    row("PATCH", PACKAGE, "/api/v1/package?id=alices", Owning("change-owners"), Json(r#"{"trustpub_only":false}"#), &[200]),
    row("GET", "/api/v1/package/history", "/api/v1/package/history?id=alices", Reading, No, &[200]),
    row("PUT", "/api/v1/package/sbom", "/api/v1/package/sbom?id=alices&version=1.0.0", Owning("publish-update"), Json("no list"), &[400]),
    row("GET", "/api/v1/package/sbom", "/api/v1/package/sbom?id=none&version=1.0.0", Reading, No, &[404]),
    row("GET", "/api/v1/package/prune-plan", "/api/v1/package/prune-plan?id=image:*", TokenAndReading, No, &[200]),
    row("GET", "/api/v1/package/last-downloads", "/api/v1/package/last-downloads?id=alices", TokenAndReading, No, &[200]),
    row("GET", "/api/v1/package/file", "/api/v1/package/file?id=npm:@acme/none&version=1.0.0&name=none", Admin, No, &[404]),
    row("GET", PACKAGE_OWNERS, "/api/v1/package/owners?id=alices", Reading, No, &[200]),
    row("PUT", PACKAGE_OWNERS, "/api/v1/package/owners?id=alices", Owning("change-owners"), Json(r#"{"users":["alice"]}"#), &[200]),
    row("DELETE", PACKAGE_OWNERS, "/api/v1/package/owners?id=alices", Owning("change-owners"), Json(r#"{"users":["unknown"]}"#), &[400]),
    row("PATCH", PACKAGE_VERSION, "/api/v1/package/version?id=alices&version=1.0.0", Owning("yank"), Json(r#"{"yanked":true}"#), &[200]),
    row("PATCH", PACKAGE_VERSION, "/api/v1/package/version?id=alices&version=1.0.0", Owning("yank"), Json(r#"{"yanked":false}"#), &[200]),
    row("DELETE", PACKAGE_VERSION, "/api/v1/package/version?id=alices&version=9.9.9", Admin, Json(r#"{"reason":"r"}"#), &[404]),
    // There is no such image. No token of these callers has patterns that name images, so only administrators can change them.
    row("GET", "/api/v1/packages", "/api/v1/packages", Reading, No, &[200]),
    row("GET", PACKAGE, "/api/v1/package?id=image:none", Reading, No, &[404]),
    row("PATCH", PACKAGE, "/api/v1/package?id=image:none", Admin, Json(r#"{"trustpub_only":false}"#), &[404]),
    row("GET", "/api/v1/package/history", "/api/v1/package/history?id=image:none", Reading, No, &[404]),
    row("GET", PACKAGE_OWNERS, "/api/v1/package/owners?id=image:none", Reading, No, &[404]),
    row("PUT", PACKAGE_OWNERS, "/api/v1/package/owners?id=image:none", Admin, Json(r#"{"users":["alice"]}"#), &[404]),
    row("DELETE", PACKAGE_OWNERS, "/api/v1/package/owners?id=image:none", Admin, Json(r#"{"users":["alice"]}"#), &[404]),
    row("PATCH", PACKAGE_VERSION, "/api/v1/package/version?id=npm:@none/x&version=1.0.0", Admin, Json(r#"{"yanked":true}"#), &[404]),
    row("DELETE", PACKAGE_VERSION, "/api/v1/package/version?id=npm:@none/x&version=1.0.0", Admin, Json(r#"{"reason":"r"}"#), &[404]),
    row("PUT", PACKAGE_VERSION, "/api/v1/package/version?id=npm:@none/x&version=1.0.0", Admin, No, &[400]),
    row("PUT", "/api/v1/package/keep", "/api/v1/package/keep?id=npm:@none/x&version=1.0.0", Admin, Json(r#"{"reason":"r"}"#), &[404]),
    row("DELETE", "/api/v1/package/keep", "/api/v1/package/keep?id=npm:@none/x&version=1.0.0", Admin, No, &[404]),
    row("POST", "/api/v1/package/restore", "/api/v1/package/restore?id=npm:@none/x&version=1.0.0", Admin, No, &[404]),
    row("GET", "/api/v1/package/import", "/api/v1/package/import?id=none", Admin, No, &[400]),
    row("GET", "/api/v1/accounts", "/api/v1/accounts", Admin, No, &[200]),
    row("POST", "/api/v1/accounts", "/api/v1/accounts", Admin, Json(r#"{"login":"","role":"reader"}"#), &[400]),
    row("GET", "/api/v1/accounts/{login}", "/api/v1/accounts/alice", Admin, No, &[200]),
    row("DELETE", "/api/v1/accounts/{login}", "/api/v1/accounts/ghost", Admin, No, &[404]),
    row("PUT", "/api/v1/accounts/{login}/enable", "/api/v1/accounts/ghost/enable", Admin, No, &[404]),
    row("GET", TOKENS, "/api/v1/accounts/alice/tokens", BeingAlice, No, &[200]),
    row("POST", TOKENS, "/api/v1/accounts/alice/tokens", BeingAlice, Json(r#"{"name":"t","scopes":[],"crates":["others-x"]}"#), &[400]),
    row("GET", "/api/v1/tokens/{id}", "/api/v1/tokens/{revoked}", BeingAlice, No, &[200]),
    row("DELETE", "/api/v1/tokens/{id}", "/api/v1/tokens/{revoked}", BeingAlice, No, &[200]),
    row("PUT", "/api/v1/accounts/{login}/role", "/api/v1/accounts/alice/role", Admin, Json(r#"{"role":"publisher"}"#), &[200]),
    row("PUT", "/api/v1/accounts/{login}/identity", "/api/v1/accounts/alice/identity", Admin, Json(r#"{"identity":"x"}"#), &[400]),
    row("DELETE", "/api/v1/accounts/{login}/sessions", "/api/v1/accounts/alice/sessions", AllOfAlice, No, &[200]),
    row("PATCH", "/api/v1/crates/{name}", "/api/v1/crates/alices", Owning("change-owners"), Json(r#"{"crate":{"trustpub_only":false}}"#), &[200]),
    row("GET", "/api/v1/teams", "/api/v1/teams", AnyToken, No, &[200]),
    row("PUT", "/api/v1/teams/{team}", "/api/v1/teams/none", Admin, Json(r#"{"groups":[""]}"#), &[400]),
    row("DELETE", "/api/v1/teams/{team}", "/api/v1/teams/none", Admin, No, &[404]),
    row("PUT", "/api/v1/teams/{team}/quota", "/api/v1/teams/none/quota", Admin, Json(r#"{"bytes":1}"#), &[404]),
    row("PUT", MEMBER, NO_MEMBER, Admin, No, &[404]),
    row("DELETE", MEMBER, NO_MEMBER, Admin, No, &[404]),
    row("GET", "/api/v1/usage", "/api/v1/usage", TokenAndReading, No, &[200]),
    row("GET", "/api/v1/trusts", "/api/v1/trusts", AnyToken, No, &[200]),
    row("POST", "/api/v1/trusts", "/api/v1/trusts", AnyToken, Json(r#"{"login":"x","issuer":"none","claims":{}}"#), &[400]),
    row("DELETE", "/api/v1/trusts/{trust}", "/api/v1/trusts/0123456789abcdef", Admin, No, &[404]),
    // The identity token in the body is the permission.
    row("POST", "/api/v1/trusts/explain", "/api/v1/trusts/explain", Nothing, Json(r#"{"jwt":"x"}"#), &[401]),
    row("POST", EXCHANGE, EXCHANGE, Nothing, Json(r#"{"jwt":"x"}"#), &[401]),
    // Revokes only tokens that come from the exchange.
    row("DELETE", EXCHANGE, EXCHANGE, Nothing, No, &[204, 400]),
    row("GET", "/api/v1/limits", "/api/v1/limits", Admin, No, &[200]),
    row("PUT", "/api/v1/limits/{pattern}", "/api/v1/limits/none", Admin, Json(r#"{"readers":[""]}"#), &[400]),
    row("DELETE", "/api/v1/limits/{pattern}", "/api/v1/limits/none", Admin, No, &[200]),
    row("GET", "/api/v1/namespaces", "/api/v1/namespaces", Publishing, No, &[200]),
    row("POST", "/api/v1/namespaces", "/api/v1/namespaces", Admin, Json(r#"{"dry_run":1}"#), &[400]),
    row("PUT", NAMESPACE, "/api/v1/namespaces/none", Admin, Json(r#"{"owner":""}"#), &[400]),
    row("DELETE", NAMESPACE, "/api/v1/namespaces/none", Admin, No, &[200]),
    row("GET", "/api/v1/package/audit", "/api/v1/package/audit?id=alices&version=1.0.0", Reading, No, &[200]),
    row("GET", "/api/v1/audit/overview", "/api/v1/audit/overview", TokenAndReading, No, &[200]),
    row("POST", "/api/v1/audit", "/api/v1/audit?id=alices", TokenAndReading, Json(r#"{"bomFormat":"CycloneDX","specVersion":"1.6","components":[]}"#), &[200]),
    row("GET", DISMISSALS, DISMISSALS, TokenAndReading, No, &[200]),
    row("POST", DISMISSALS, DISMISSALS, Owning("yank"), Json(r#"{"advisory":"CVE-2020-1","packages":"alices","reason":"r","until":"2020-01-01T00:00:00Z"}"#), &[400]),
    row("DELETE", DISMISSALS, "/api/v1/audit/dismissals?advisory=CVE-2020-1&packages=alices", Having("yank"), No, &[404]),
    row("GET", "/api/v1/problems", "/api/v1/problems", Admin, No, &[200]),
    row("GET", "/api/v1/events", "/api/v1/events?after=0", Admin, No, &[200]),
    row("GET", "/api/v1/backup", "/api/v1/backup", Admin, No, &[200]),
    row("GET", "/api/v1/backup/records", "/api/v1/backup/records?after=0", Admin, No, &[200]),
    row("GET", "/api/v1/backup/metadata", "/api/v1/backup/metadata", Admin, No, &[200]),
    row("GET", "/api/v1/backup/metadata/file", "/api/v1/backup/metadata/file?name=none", Admin, No, &[404]),
    row("GET", "/api/v1/backup/tarballs", "/api/v1/backup/tarballs", Admin, No, &[200]),
    row("GET", "/api/v1/backup/packages/{id}", "/api/v1/backup/packages/none", Admin, No, &[400]),
    row("GET", "/api/v1/sbom/queue", "/api/v1/sbom/queue", Having("sbom"), No, &[200]),
    row("PUT", "/api/v1/sbom/worker", "/api/v1/sbom/worker", Having("sbom"), No, &[200]),
    row("PUT", "/api/v1/sbom/result", "/api/v1/sbom/result", Having("sbom"), No, &[400]),
    row("PUT", "/api/v1/sbom/failure", "/api/v1/sbom/failure", Having("sbom"), No, &[400]),
    row("GET", "/api/v1/webhooks", "/api/v1/webhooks", Admin, No, &[200]),
    row("POST", "/api/v1/webhooks/{webhook}/test", "/api/v1/webhooks/none/test", Admin, No, &[404]),
    row("POST", "/api/v1/webhooks/{webhook}/resend", "/api/v1/webhooks/none/resend", Admin, Json(r#"{"after":0}"#), &[404]),
    row("GET", "/api/v1/cluster", "/api/v1/cluster", Admin, No, &[200]),
    row("POST", "/api/v1/cluster/leader", "/api/v1/cluster/leader", Admin, Json(r#"{"node":999}"#), &[409]),
    row("POST", "/api/v1/cluster/members", "/api/v1/cluster/members", Admin, Json("{}"), &[400]),
    row("DELETE", "/api/v1/cluster/members/{node}", "/api/v1/cluster/members/none", Admin, No, &[400]),
    row("POST", "/api/v1/cluster/snapshot", "/api/v1/cluster/snapshot", Admin, No, &[200, 409]),
];
