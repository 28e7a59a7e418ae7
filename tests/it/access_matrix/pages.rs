//! The same for web pages: who may open which page and send which form. Here, the token is in the cookie of a sign-in.

use std::collections::BTreeSet;
use std::fs;

use Needs::{Admin, Managing, Nothing, Owning, Reading, SignIn, SignInAndReading, Start};
use cratekeeper_tests::{Answer, ImageContent, NO_TOKEN, Visitor, files_below, workspace};
use reqwest::Method;

use super::Matrix;
use super::callers::{Caller, Standing};
use super::routes::ROWS;

#[derive(Debug, Clone, Copy)]
enum Needs {
    Nothing,
    /// Visitors who are signed out see only how to sign in. Others must be allowed to read.
    Start,
    /// Nothing if reading is public; otherwise the scope `read`.
    Reading,
    SignIn,
    /// Both `SignIn` and `Reading`.
    SignInAndReading,
    Admin,
    /// Ownership of the crate `alices`, or the scope `admin`.
    Managing,
    /// The same, with this scope and matching patterns.
    Owning(&'static str),
}

type Form = &'static [(&'static str, &'static str)];

struct Page {
    route: &'static str,
    path: &'static str,
    needs: Needs,
    /// `None` for a page that is only opened.
    form: Option<Form>,
    /// Status for visitors who are allowed.
    status: u16,
}

const fn open(route: &'static str, path: &'static str, needs: Needs, status: u16) -> Page {
    Page { route, path, needs, form: None, status }
}

const fn send(
    route: &'static str,
    path: &'static str,
    needs: Needs,
    form: Form,
    status: u16,
) -> Page {
    Page { route, path, needs, form: Some(form), status }
}

/// The forms do no harm: they are incomplete, or ask for what is already so.
#[rustfmt::skip]
const PAGES: &[Page] = &[
    open("/", "/", Start, 200),
    open("/me", "/me", Nothing, 200),
    open("/feed.atom", "/feed.atom?package=alices", Reading, 200),
    open("/assets/{file}", "/assets/pages-0.css", Nothing, 200),
    open("/login", "/login", Nothing, 200),
    open("/login/token", "/login/token", Nothing, 200),
    send("/login/token", "/login/token", Nothing, &[("token", "ck_")], 401),
    // This registry has no sign-in provider.
    open("/login/done", "/login/done", Nothing, 404),
    open("/login/as", "/login/as", Nothing, 303),
    send("/login/as", "/login/as", Nothing, &[("login", "eve")], 404),
    // Documentation has no host name of its own here.
    open("/login/docs", "/login/docs", Nothing, 404),
    open("/logout", "/logout", Nothing, 303),
    send("/logout", "/logout", Nothing, &[], 303),
    open("/me/tokens", "/me/tokens", Nothing, 303),
    send("/me/tokens", "/me/tokens", SignIn, &[("name", "t")], 400),
    open("/me/tokens/revoke", "/me/tokens/revoke", Nothing, 303),
    send("/me/tokens/revoke", "/me/tokens/revoke", SignIn, &[("id", "")], 400),
    open("/me/sessions", "/me/sessions", Nothing, 303),
    send("/me/sessions", "/me/sessions", SignIn, &[("session", "0123456789abcdef")], 303),
    open("/me/problems", "/me/problems", SignInAndReading, 200),
    open("/setup", "/setup?format=npm", Nothing, 200),
    send("/setup", "/setup", SignIn, &[("id", "")], 400),
    open("/invitation", "/invitation", Nothing, 200),
    send("/invitation", "/invitation", Nothing, &[("invitation", "ck_")], 400),
    open("/recall", "/recall", SignInAndReading, 200),
    open("/recall", "/recall?version=crates-io/mirrored@1.0.0", SignInAndReading, 200),
    open("/recall", "/recall?version=crates-io/mirrored@1.0.0&confirm=yank", Admin, 200),
    send("/recall", "/recall?version=crates-io/mirrored@1.0.0", Admin, &[("change", "yank")], 400),
    open("/search", "/search?q=alices", Reading, 200),
    open("/storage", "/storage", SignInAndReading, 200),
    open("/storage", "/storage?team=smiths&format=npm", SignInAndReading, 200),
    open("/storage", "/storage?team=none", SignInAndReading, 404),
    open("/vulnerabilities", "/vulnerabilities?team=smiths", SignInAndReading, 200),
    open("/vulnerabilities", "/vulnerabilities?team=nonesuch", SignInAndReading, 404),
    open("/users/{login}", "/users/alice", Reading, 200),
    open("/teams", "/teams", SignInAndReading, 200),
    send("/teams", "/teams", Admin, &[("name", "smiths")], 409),
    open("/teams/{name}", "/teams/smiths", Reading, 200),
    send("/teams/{name}", "/teams/smiths", Admin, &[("change", "groups")], 303),
    send("/teams/{name}", "/teams/smiths", Admin, &[("change", "quota"), ("size", "much")], 400),
    open("/mirrors", "/mirrors", Reading, 200),
    open("/mirrors/{upstream}", "/mirrors/crates-io?tab=rules", Reading, 200),
    open("/mirrors/{upstream}", "/mirrors/none", Reading, 404),
    open("/policy", "/policy", Reading, 303),
    open("/upstream", "/upstream", Reading, 303),
    open("/upstream/{upstream}", "/upstream/crates-io", Reading, 303),
    open("/upstream/{upstream}/{name}", "/upstream/crates-io/mirrored", Reading, 200),
    open("/upstream/{upstream}/@{scope}/{name}", "/upstream/crates-io/@types/node", Reading, 404),
    open("/upstream/{upstream}/{name}/{*rest}", "/upstream/crates-io/library/nginx", Reading, 404),
    open("/upstream/{upstream}/{name}/diff", "/upstream/crates-io/mirrored/diff", Reading, 303),
    open("/upstream/{upstream}/{name}/diff/{*versions}", "/upstream/crates-io/mirrored/diff/1.0.0...1.0.0", Reading, 200),
    open("/packages/{*id}", "/packages/image:platform/api", Reading, 200),
    open("/packages/{*id}", "/packages/image:platform/api?tab=history", Reading, 200),
    open("/packages/{*id}", "/packages/image:platform/api?tab=badge", Reading, 200),
    send("/packages/{*id}", "/packages/image:platform/api?tab=storage", Admin, &[("change", "remove"), ("digest", "none")], 400),
    open("/packages/{*id}", "/packages/image:platform/api?tab=storage", Reading, 200),
    send("/packages/{*id}", "/packages/image:platform/api?tab=storage", SignInAndReading, &[("change", "none")], 400),
    open("/packages/{*id}", "/packages/image:platform/api?tab=vulnerabilities", Reading, 200),
    send("/packages/{*id}", "/packages/image:platform/api?tab=vulnerabilities", SignInAndReading, &[("change", "none")], 400),
    // An administrator owns it.
    send("/packages/{*id}", "/packages/image:platform/api?tab=storage", Admin, &[("change", "stop-keeping"), ("release", "1.0.0")], 303),
    send("/packages/{*id}", "/packages/image:platform/api", Admin, &[("remove", "none")], 404),
    open("/packages/{*id}", "/packages/image:platform/api?tab=settings", Admin, 200),
    send("/packages/{*id}", "/packages/image:platform/api?tab=settings", Admin, &[("change", "add-owner"), ("owner", "admin")], 303),
    open("/admin/cluster", "/admin/cluster", Admin, 200),
    open("/admin/problems", "/admin/problems", Admin, 200),
    open("/admin/history", "/admin/history", Admin, 200),
    open("/admin/history.jsonl", "/admin/history.jsonl", Admin, 200),
    open("/admin/accounts", "/admin/accounts", Admin, 200),
    send("/admin/accounts", "/admin/accounts", Admin, &[("login", "")], 400),
    open("/admin/accounts/{login}", "/admin/accounts/alice", Admin, 200),
    send("/admin/accounts/{login}", "/admin/accounts/alice", Admin, &[("change", "enable")], 303),
    open("/admin/teams", "/admin/teams", Admin, 200),
    send("/admin/teams", "/admin/teams", Admin, &[("name", "smiths")], 409),
    open("/admin/trusts", "/admin/trusts", Admin, 200),
    send("/admin/trusts", "/admin/trusts", Admin, &[("change", "distrust")], 400),
    open("/admin/limits", "/admin/limits", Admin, 200),
    send("/admin/limits", "/admin/limits", Admin, &[("change", "open"), ("crates", "none")], 303),
    open("/admin/webhooks", "/admin/webhooks", Admin, 200),
    send("/admin/webhooks", "/admin/webhooks", Admin, &[("change", "webhook"), ("test", "none")], 404),
    open("/crates/{name}", "/crates/alices", Reading, 200),
    open("/crates/{name}/{version}", "/crates/alices/1.0.0", Reading, 200),
    send("/crates/{name}/{version}", "/crates/alices/7.0.0", Admin, &[("remove", "7.0.0")], 404),
    open("/crates/{name}/versions", "/crates/alices/versions", Reading, 200),
    send("/crates/{name}/versions", "/crates/alices/versions", Owning("yank"), &[("unyank", "1.0.0")], 303),
    open("/crates/{name}/{version}/docs", "/crates/alices/1.0.0/docs", Reading, 200),
    open("/crates/{name}/dependencies", "/crates/alices/dependencies", Reading, 200),
    open("/crates/{name}/{version}/dependencies", "/crates/alices/1.0.0/dependencies", Reading, 200),
    open("/crates/{name}/{version}/code", "/crates/alices/1.0.0/code", Reading, 200),
    open("/crates/{name}/{version}/code/{*path}", "/crates/alices/1.0.0/code/src/lib.rs", Reading, 200),
    open("/crates/{name}/{version}/files/{*path}", "/crates/alices/1.0.0/files/src/lib.rs", Reading, 200),
    open("/crates/{name}/{version}/download", "/crates/alices/1.0.0/download", Reading, 200),
    open("/crates/{name}/vulnerabilities", "/crates/alices/vulnerabilities", Reading, 200),
    open("/crates/{name}/{version}/vulnerabilities", "/crates/alices/1.0.0/vulnerabilities", Reading, 200),
    open("/crates/{name}/{version}/vulnerabilities", "/crates/alices/1.0.0/vulnerabilities?as=cyclonedx", Reading, 200),
    send("/crates/{name}/{version}/vulnerabilities", "/crates/alices/1.0.0/vulnerabilities", SignInAndReading, &[("change", "none")], 400),
    open("/crates/{name}/diff", "/crates/alices/diff", Reading, 303),
    open("/crates/{name}/diff/{*versions}", "/crates/alices/diff/1.0.0...1.0.0", Reading, 200),
    open("/crates/{name}/reverse_dependencies", "/crates/alices/reverse_dependencies", Reading, 200),
    open("/crates/{name}/reverse_dependencies.csv", "/crates/alices/reverse_dependencies.csv", Reading, 200),
    open("/crates/{name}/downloads", "/crates/alices/downloads", Reading, 200),
    open("/crates/{name}/downloads.csv", "/crates/alices/downloads.csv", Reading, 200),
    open("/crates/{name}/badge.svg", "/crates/alices/badge.svg", Reading, 200),
    open("/crates/{name}/history", "/crates/alices/history", Reading, 200),
    // It has no documentation.
    open("/docs/{name}", "/docs/alices", Nothing, 404),
    open("/docs/{name}/{version}", "/docs/alices/1.0.0", Nothing, 404),
    open("/docs/{name}/{version}/{*path}", "/docs/alices/1.0.0/alices/index.html", Nothing, 404),
    open("/crates/{name}/settings", "/crates/alices/settings", Managing, 200),
    send("/crates/{name}/settings", "/crates/alices/settings", Owning("change-owners"), &[("change", "add-owner"), ("owner", "alice")], 303),
];

/// All pages about the crate `alices`: path, and form unless the page is only opened.
pub(crate) fn pages_about_alices() -> Vec<(&'static str, Option<Form>)> {
    let pages = PAGES.iter().filter(|page| page.path.contains("alices"));
    pages.map(|page| (page.path, page.form)).collect()
}

impl Page {
    fn method(&self) -> Method {
        match self.form {
            None => Method::GET,
            Some(_) => Method::POST,
        }
    }

    async fn ask(&self, visitor: &Visitor) -> Answer {
        match self.form {
            None => visitor.get(self.path).await,
            Some(form) => visitor.submit(self.path, form).await,
        }
    }

    /// Returns the status of the refusal, or `None` if the caller is allowed. A token that is not in force counts as none.
    fn refused(&self, caller: &Caller, closed: bool) -> Option<u16> {
        let signed_in = caller.standing == Standing::InForce;
        let reads = !closed || caller.has("read");
        let manages = reads && (caller.login == "alice" || caller.has("admin"));
        let may = match self.needs {
            Nothing => true,
            Start => reads || !signed_in,
            Reading => reads,
            SignIn => signed_in,
            SignInAndReading => signed_in && reads,
            Admin => caller.has("admin"),
            Managing => manages,
            Owning(scope) => manages && caller.has(scope) && !caller.elsewhere,
        };
        (!may).then_some(if signed_in { 403 } else { 401 })
    }
}

impl Matrix {
    pub(super) async fn pages(&mut self) {
        let visitor = Visitor::new(&self.cluster.public_url);
        let admin = visitor.with_token(&self.cluster.admin_token);
        admin.submit("/admin/teams", &[("name", "smiths")]).await.expect_status(303);
        let content = ImageContent::random(&mut fastrand::Rng::with_seed(1), 1, 100);
        self.admin.image("platform/api").push("1.0.0", &content).await;
        let before = self.admin.sequence().await;
        for page in PAGES {
            for caller in self.callers.clone() {
                let answer = page.ask(&visitor.with_token(&caller.token)).await;
                let refused = page.refused(&caller, self.closed);
                self.judge_page(page, &caller.name, &answer, refused.unwrap_or(page.status));
            }
        }
        self.cookies_and_tokens_stay_separate().await;
        self.other_sites_cannot_submit_forms(&visitor).await;
        self.signed_out_visitors_cannot_learn_what_exists(&visitor).await;
        if self.has_changed(before).await {
            self.wrong.push("a page has changed something".to_owned());
        }
    }

    /// Checks the status. Errors must be pages, too.
    fn judge_page(&mut self, page: &Page, by: &str, answer: &Answer, status: u16) {
        self.tried += 1;
        self.judge_caching(&format!("{} by {by}", page.path), page.path, answer);
        let content_type = answer.header("content-type").unwrap_or_default();
        let is_readable = status < 400 || content_type.starts_with("text/html");
        if answer.status != status || !is_readable {
            let (method, path, got) = (page.method(), page.path, answer.status);
            self.wrong.push(format!(
                "{method} {path} by {by}: wanted {status}, got {got} {content_type} {:.300}",
                answer.text()
            ));
        }
    }

    /// The API ignores cookies, and pages ignore the `Authorization` header, even if the token is an administrator's.
    async fn cookies_and_tokens_stay_separate(&mut self) {
        let anonymous = |caller: &&Caller| caller.standing == Standing::Anonymous;
        let anonymous = self.callers.iter().find(anonymous).cloned();
        let anonymous = anonymous.expect("it is among the callers");
        let cookie = format!("cratekeeper-session={}", self.cluster.admin_token);
        for row in &ROWS {
            let Some(status) = row.refused(&anonymous, self.closed) else {
                continue;
            };
            let method = Method::from_bytes(row.method.as_bytes()).expect("a method");
            let (path, body) = (row.asked.replace("{revoked}", &self.revoked), self.body(row));
            let client = self.admin.with_token(NO_TOKEN);
            let headers = [("cookie", cookie.as_str())];
            let answer = client.try_send(method, &path, body, &headers).await;
            let got = answer.expect("an answer").status;
            self.tried += 1;
            if got != status {
                self.wrong.push(format!("{path} with a cookie: wanted {status}, got {got}"));
            }
        }
        let origin = self.cluster.public_url.clone();
        for page in PAGES {
            if let Some(status) = page.refused(&anonymous, self.closed) {
                let headers = [("accept", "text/html"), ("origin", origin.as_str())];
                let sent = self.admin.try_send(page.method(), page.path, None, &headers);
                let answer = sent.await.expect("an answer");
                self.judge_page(page, "a token in a header", &answer, status);
            }
        }
    }

    async fn other_sites_cannot_submit_forms(&mut self, visitor: &Visitor) {
        let admin = visitor.with_token(&self.cluster.admin_token);
        let other_port = format!("http://{}", self.cluster.nodes[0].ops);
        for page in PAGES {
            for origin in [None, Some("null"), Some(other_port.as_str())] {
                if let Some(form) = page.form {
                    let answer = admin.submit_from(origin, page.path, form).await;
                    self.judge_page(page, origin.unwrap_or("an unknown site"), &answer, 403);
                }
            }
        }
    }

    async fn signed_out_visitors_cannot_learn_what_exists(&mut self, visitor: &Visitor) {
        for page in PAGES {
            if !self.closed || page.form.is_some() || !page.path.contains("alices") {
                continue;
            }
            let missing = page.path.replace("alices", "nonesuch");
            let answers = [visitor.get(page.path).await, visitor.get(&missing).await];
            let [there, missing] = answers.map(|answer| (answer.status, answer.text()));
            self.tried += 1;
            if (there.0, there.1.replace("alices", "nonesuch")) != missing {
                self.wrong.push(format!("{} shows that it exists", page.path));
            }
        }
    }
}

#[test]
fn every_page_has_a_row_in_the_access_matrix() {
    let mut files = BTreeSet::new();
    files_below(&workspace().join("crates/cratekeeper-web/src"), &mut files);
    // These are also in the document of the API.
    let mut routes = BTreeSet::from(["GET /", "GET /me", "GET /feed.atom"].map(str::to_owned));
    for file in files {
        let text = fs::read_to_string(file).expect("a source is text");
        for route in text.split(".route(").skip(1) {
            let path = route.split('"').nth(1).expect("a route has a path");
            // Up to the end of the function that lists the routes.
            let handlers = route.split("\n}").next().unwrap_or_default();
            for (handler, method) in [("get(", "GET"), ("post(", "POST")] {
                if handlers.contains(handler) {
                    routes.insert(format!("{method} {path}"));
                }
            }
        }
    }
    // The sign-in provider calls it, not a visitor.
    routes.remove("POST /login/ended");
    let rows = PAGES.iter().map(|page| format!("{} {}", page.method(), page.route));
    assert_eq!(rows.collect::<BTreeSet<_>>(), routes);
}
