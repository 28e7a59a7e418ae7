//! Authors choose the scripts in their documentation, and can upload anything.

use cratekeeper_tests::{Browser, Client, Package, Setup, Tar, docs_archive, gzip};
use reqwest::Method;
use serde_json::{Value, json};

const PAGE: &str =
    "<!doctype html><title>page</title><script>document.title = 'a script ran'</script>";
const IMAGE: &str = "<svg xmlns=\"http://www.w3.org/2000/svg\"><title>image</title>\
                     <script>document.documentElement.setAttribute('class', 'ran')</script></svg>";

/// What a script tries in the name of the visitor. Returns what it got, or `refused`.
const ATTEMPTS: &str = "
    const results = {};
    const attempt = async (name, action) => {
        try { results[name] = String(await action()); } catch { results[name] = 'refused'; }
    };
    return (async () => {
        await attempt('cookies', () => document.cookie.length);
        await attempt('storage', () => localStorage.length);
        await attempt('pages', async () => (await (await fetch('/me')).text()).includes('Sign out'));
        await attempt('frames', () => new Promise((resolve, reject) => {
            const frame = document.createElementNS('http://www.w3.org/1999/xhtml', 'iframe');
            frame.onload = () => frame.contentDocument?.body?.innerText ? resolve(true) : reject();
            frame.src = '/crates/anvils';
            document.documentElement.append(frame);
            setTimeout(reject, 2000);
        }));
        return results;
    })();";

/// Sends a form that signs the visitor out.
const FORM: &str = "
    const form = document.createElementNS('http://www.w3.org/1999/xhtml', 'form');
    form.action = '/logout';
    form.method = 'post';
    document.documentElement.append(form);
    form.submit();";

#[tokio::test(flavor = "multi_thread")]
async fn scripts_in_documentation_cannot_act_for_visitors() {
    // Only a public registry shows documentation next to its pages. `own_host` tests the other kind.
    let cluster = Setup::nodes(1).public().start().await;
    let mallory = cluster.admin().publisher("mallory").await;
    mallory.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    let files = [("anvils/attack.html", PAGE), ("anvils/attack.svg", IMAGE)];
    mallory.store_docs("anvils/1.0.0", docs_archive(&files)).await.expect_ok("the documentation");
    every_response_is_isolated(&mallory).await;

    let browser = Browser::start(&cluster.scratch).await;
    let cookie = json!({
        "url": cluster.public_url,
        "name": "cratekeeper-session",
        "value": cluster.admin_token,
        "httpOnly": true,
    });
    browser.devtools("Network.setCookie", cookie).await;
    // On a page of the registry, a script could do all of this. So the attempts work.
    browser.open(&format!("{}/me", cluster.public_url)).await;
    browser.wait_text("Sign out").await;
    let possible = browser.run(ATTEMPTS).await;
    assert_eq!(possible["pages"], "true", "{possible}");
    assert_ne!(possible["storage"], "refused", "{possible}");

    for (page, shown) in [
        ("attack.html", "return document.title === 'a script ran'"),
        ("attack.svg", "return document.documentElement.getAttribute('class') === 'ran'"),
        ("missing.html", "return document.title.startsWith('404')"),
    ] {
        let address = format!("{}/docs/anvils/1.0.0/anvils/{page}", cluster.public_url);
        browser.open(&address).await;
        assert_eq!(browser.run(shown).await, true, "{page}");
        let results = browser.run(ATTEMPTS).await;
        let results = results.as_object().expect("results");
        assert_eq!(results.len(), 4);
        assert!(results.values().all(|it| it == "refused"), "{page}: {results:?}");
        browser.run(FORM).await;
    }
    browser.open(&format!("{}/me", cluster.public_url)).await;
    browser.wait_text("Sign out").await;
    browser.run(FORM).await;
    browser.wait_text("Sign in").await;
}

/// Every response below `/docs/` tells the browser to isolate it, whatever it contains.
pub(crate) async fn every_response_is_isolated(client: &Client) {
    let get = Method::GET;
    for (method, path) in [
        (&get, "/docs/anvils"),
        (&get, "/docs/anvils/1.0.0/anvils"),
        (&get, "/docs/anvils/1.0.0/anvils/attack.html"),
        (&get, "/docs/anvils/1.0.0/anvils/attack.svg"),
        (&get, "/docs/anvils/1.0.0/anvils/missing.svg"),
        (&get, "/docs/anvils/1.0.0/%ff"),
        (&get, "/docs/missing"),
        (&Method::POST, "/docs/anvils/1.0.0/anvils/attack.html"),
    ] {
        for accept in ["text/html", "*/*"] {
            let headers = [("accept", accept)];
            let answer = client.try_send(method.clone(), path, None, &headers).await;
            let answer = answer.expect("an answer");
            let policy = answer.header("content-security-policy").unwrap_or_default();
            let is_isolated = policy.starts_with("sandbox allow-scripts allow-popups")
                && !policy.contains("allow-same-origin")
                && !policy.contains("allow-forms")
                && policy.contains("default-src 'none'");
            assert!(is_isolated, "{method} {path} is not isolated: {} {policy}", answer.status);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hostile_documentation_is_refused() {
    let cluster = Setup::nodes(1).with_docs_host().start().await;
    let alice = cluster.admin().publisher("alice").await;
    alice.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    let before = cluster.admin().sequence().await;
    let page = || Tar::new().file("anvils/index.html", b"");
    let large = page().entry_claiming(b'0', b"anvils/zeros.html", "", b"", 2_000_000_000);
    let zeros = gzip(&vec![0; 100_000_000]).repeat(11);
    #[rustfmt::skip]
    let hostile = [
        ("a path outside", page().file("../a", b"").tarball(), 400, "can point outside"),
        ("an absolute path", page().file("/a", b"").tarball(), 400, "can point outside"),
        ("a link", page().entry(b'2', b"a", "/etc/passwd", b"").tarball(), 400, "contains the link `a`"),
        ("a hard link", page().entry(b'1', b"a", "b", b"").tarball(), 400, "contains the link `a`"),
        ("a device", page().entry(b'3', b"a", "", b"").tarball(), 400, "neither a file nor a link"),
        ("a duplicate", page().file("anvils/index.html", b"").tarball(), 400, "twice"),
        ("no first page", Tar::new().file("a", b"").tarball(), 400, "has no page `anvils/index.html`"),
        ("another format", b"PK\x03\x04".to_vec(), 400, "not a gzip-compressed archive"),
        ("nothing", Vec::new(), 400, "not a gzip-compressed archive"),
        ("a corrupt archive", page().tarball()[..60].to_vec(), 400, "corrupt"),
        ("a bomb", [gzip(&large.unfinished()), zeros].concat(), 413, "unpacks to more than 1073741824 bytes"),
    ];
    for (name, archive, status, reason) in hostile {
        let refused = alice.store_docs("anvils/1.0.0", archive).await;
        assert_eq!(refused.status, status, "{name}: {}", refused.text());
        assert!(refused.detail().contains(reason), "{name}: {}", refused.detail());
    }
    let others = cluster.admin().publisher("bob").await;
    others.store_docs("anvils/1.0.0", docs_archive(&[])).await.expect_status(403);
    alice.store_docs("anvils/9.0.0", docs_archive(&[])).await.expect_status(404);
    let events = cluster.admin().get(&format!("/api/v1/events?after={before}")).await.json();
    let events = events["events"].as_array().expect("a list").iter();
    let stored: Vec<&Value> = events.filter(|event| event["type"] == "docs_stored").collect();
    assert!(stored.is_empty(), "{stored:?}");
    let stored = alice.store_docs("anvils/1.0.0", docs_archive(&[])).await;
    stored.expect_ok("correct documentation afterwards");
}
