//! The page of an image, and how people find it.

use cratekeeper_tests::{
    Image, ImageContent, Visitor, avoid_midnight, serving_images, small_image,
};

const PAGE: &str = "/packages/image:platform/api";

#[tokio::test(flavor = "multi_thread")]
async fn the_page_of_an_image_shows_its_tags_on_one_node() {
    avoid_midnight().await;
    let cluster = serving_images(1).start().await;
    let admin = cluster.admin();
    let (image, content) = (admin.image("platform/api"), small_image(1));
    let visitor = cluster.reading_visitor().await;
    let open = async |path: &str| visitor.get(path).await.expect_ok(path).text();
    let empty = open("/search").await;
    assert!(!empty.contains("Images <"), "{empty}");

    image.push("latest", &content).await;
    let signature = ImageContent::about(&content, "application/vnd.example.signature", b"signed");
    image.push(&signature.digest(), &signature).await;
    for number in 0..50 {
        let tag = format!("git-{number}");
        image.push_manifest(&tag, &content).await.expect_status(201);
    }
    image.assert_has("latest", &content).await;
    let host = cluster.public_url.trim_start_matches("http://");
    let overview = open(PAGE).await;
    for part in [
        &*format!("docker pull {host}/platform/api:git-49<"),
        &format!("{host}/platform/api@{}", content.digest()),
        "<dt>Platform</dt><dd><code>linux/amd64</code></dd>",
    ] {
        assert!(overview.contains(part), "{part} in {overview}");
    }
    let first = open(&format!("{PAGE}?tab=versions")).await;
    for part in [
        "?tag=git-0\"",
        "<td>1 signature</td>",
        "<td data-column=\"Pulled\">today</td>",
        "?tab=versions&amp;before=git-0\"",
    ] {
        assert!(first.contains(part), "{part} in {first}");
    }
    assert_contents(&open(&format!("{PAGE}?tab=contents&tag=latest")).await, &content);
    let second = open(&format!("{PAGE}?before=git-0")).await;
    for (page, has_latest) in [(&first, false), (&second, true)] {
        assert_eq!(page.contains("?tag=latest\""), has_latest, "{page}");
    }
    let chosen = open(&format!("{PAGE}?tag=latest")).await;
    assert!(chosen.contains("/platform/api:latest<"), "{chosen}");
    visitor.get(&format!("{PAGE}?tag=2.0.0")).await.expect_status(404);
    let moves = open(&format!("{PAGE}?tab=history&tag=latest")).await;
    assert_eq!(moves.matches("<li>").count(), 1, "{moves}");

    // Only an image matches, so it needs no other click.
    let link = format!("href=\"{PAGE}\"");
    for query in ["", "platform/api", "owner:admin", "format:image"] {
        let found = open(&format!("/search?q={query}")).await;
        assert!(found.contains(&link), "{query}: {found}");
    }
    let crates = open("/search?q=format:crate").await;
    assert!(!crates.contains(&link) && crates.contains("There are no crates yet"));

    let manifest = format!("manifests/{}", content.digest());
    image.delete(&manifest).await.expect_status(202);
    assert!(open(PAGE).await.contains("This image has no tags."));
    let crate_page = visitor.get("/packages/anvils").await;
    assert_eq!(crate_page.header("location"), Some("/crates/anvils"));
}

fn assert_contents(page: &str, content: &ImageContent) {
    let digest = content.digest();
    for part in [
        &*format!("/platform/api@{digest}<"),
        "<dt>Platform</dt><dd><code>linux/amd64</code></dd>",
        "<th class=\"path\" scope=\"row\">number</th>",
        ">Signature</a>",
    ] {
        assert!(page.contains(part), "{part} in {page}");
    }
}

/// Someone has pushed another image with the same tag, so that the first one has none.
async fn clean_up(image: &Image, alice: &Visitor, bob: &Visitor) {
    let (old, new) = (small_image(1), small_image(2));
    image.push("latest", &new).await;
    let page = format!("{PAGE}?tab=storage");
    let shown = alice.get(&page).await.expect_ok(&page).text();
    let tags = shown.split("name=\"digest\" value=\"").skip(1);
    let digests: Vec<&str> = tags.filter_map(|it| it.split('"').next()).collect();
    assert_eq!(digests, [old.digest(), new.digest()], "{shown}");
    let digest = old.digest();
    let form_on = |page: &str| {
        let seen = page.split("name=\"seen\" value=\"").nth(1);
        let seen = seen.and_then(|it| it.split('"').next()).expect("a time");
        [("change", "remove".to_owned()), ("digest", digest.clone()), ("seen", seen.to_owned())]
    };
    let form = form_on(&shown);
    let form = form.each_ref().map(|(name, value)| (*name, value.as_str()));
    bob.submit(&page, &form).await.expect_status(403);
    alice.submit(&page, &[("change", "remove")]).await.expect_status(400);
    // A tag that the page did not show can be a release.
    image.push("stable", &old).await;
    alice.submit(&page, &form).await.expect_status(409);
    image.assert_has("stable", &old).await;
    let form = form_on(&alice.get(&page).await.expect_ok(&page).text());
    let form = form.each_ref().map(|(name, value)| (*name, value.as_str()));
    alice.submit(&page, &form).await.expect_status(303);
    for gone in [&old, &small_image(5)] {
        let path = format!("manifests/{}", gone.digest());
        image.get(&path).await.expect_status(404);
    }
    assert_eq!(image.tags(None).await, ["latest"]);
}

/// Bob does not own the image.
async fn remove_a_tag_and_undo_it(image: &Image, alice: &Visitor, bob: &Visitor) {
    let has_tag = async || {
        let page = alice.get(PAGE).await.expect_ok(PAGE).text();
        page.contains("name=\"remove\" value=\"latest\"")
    };
    assert!(has_tag().await);
    let remove = [("remove", "latest")];
    bob.submit(PAGE, &remove).await.expect_status(403);
    for (form, exists) in [(&remove, false), (&[("restore", "latest")], true)] {
        alice.submit(PAGE, form).await.expect_status(303);
        assert_eq!(has_tag().await, exists, "{form:?}");
    }
    alice.submit(PAGE, &[("restore", "latest")]).await.expect_status(404);

    // `skopeo delete` removes the manifest of a tag, with all its tags.
    let content = small_image(1);
    let manifest = format!("manifests/{}", content.digest());
    image.delete(&manifest).await.expect_status(202);
    image.get(&manifest).await.expect_status(404);
    let history = format!("{PAGE}?tab=history");
    for (visitor, may_restore) in [(alice, true), (bob, false)] {
        let shown = visitor.get(&history).await.expect_ok(&history).text();
        let button = "name=\"restore\" value=\"latest\"";
        assert_eq!(shown.contains(button), may_restore, "{shown}");
    }
    alice.submit(&history, &[("restore", "latest")]).await.expect_status(303);
    image.assert_has("latest", &content).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_manage_an_image_on_its_page() {
    let issuer = toml::toml! { url = "https://gitlab.example.com" };
    let setup = serving_images(1).set("issuer.gitlab", issuer);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    for login in ["alice", "bob"] {
        admin.publisher(login).await;
    }
    let alice = admin.token_for("alice", &["image:*"]).await;
    let bob = admin.token_for("bob", &["image:*"]).await;
    let image = alice.image("platform/api");
    image.push("latest", &small_image(1)).await;
    // Programs such as cosign set a newer tag, which is not one for people.
    let signature = format!("{}.sig", small_image(1).digest().replace(':', "-"));
    image.push(&signature, &small_image(5)).await;
    let visitor = cluster.reading_visitor().await;
    for path in [&format!("{PAGE}?tab=badge"), "/search?q=platform/api"] {
        let shown = visitor.get(path).await.expect_ok(path).text();
        assert!(shown.contains("latest") && !shown.contains(".sig"), "{shown}");
    }
    let [alice, bob] = [&alice, &bob].map(|client| visitor.with_token(client.token()));
    remove_a_tag_and_undo_it(&image, &alice, &bob).await;
    clean_up(&image, &alice, &bob).await;
    let settings = format!("{PAGE}?tab=settings");
    bob.get(&settings).await.expect_status(403);
    assert!(!bob.get(PAGE).await.text().contains("?tab=settings"));

    let change = async |by: &Visitor, form: &[(&str, &str)]| {
        let answer = by.submit(&settings, form).await;
        assert_eq!(answer.status, 303, "{form:?}: {}", answer.text());
        answer.header("location").map(str::to_owned)
    };
    let unknown = [("change", "add-owner"), ("owner", "carol")];
    let refused = alice.submit(&settings, &unknown).await;
    let text = refused.text();
    assert_eq!(refused.status, 404, "{text}");
    assert!(text.contains(r#"name="owner" value="carol""#), "{text}");
    let there = change(&alice, &[("change", "add-owner"), ("owner", "bob")]).await;
    assert_eq!(there.as_deref(), Some(&*settings));
    let pipeline = [
        ("change", "trust"),
        ("issuer", "https://gitlab.example.com"),
        ("repository", "acme/api"),
        ("file", ".gitlab-ci.yml"),
    ];
    change(&bob, &pipeline).await;
    change(&bob, &[("change", "require-pipelines"), ("on", "true")]).await;
    let text = bob.get(&settings).await.text();
    for part in ["acme/api", "gitlab.acme.api", "Only pipelines can publish this image"] {
        assert!(text.contains(part), "{part} in {text}");
    }
    assert!(visitor.with_token(admin.token()).get(&settings).await.text().contains("Allow tokens"));
    let allow = [("change", "require-pipelines"), ("on", "false")];
    change(&visitor.with_token(admin.token()), &allow).await;
    assert!(bob.get(&settings).await.text().contains("Allow only pipelines"));
    // Without ownership, the settings are closed.
    let there = change(&bob, &[("change", "remove-owner"), ("owner", "bob")]).await;
    assert_eq!(there.as_deref(), Some(PAGE));
    let owners = "/api/v1/package/owners?id=image:platform/api";
    let owners = admin.get(owners).await.expect_ok("the owners").json();
    let logins = owners["users"].as_array().expect("a list").iter();
    let logins: Vec<_> = logins.filter_map(|owner| owner["login"].as_str()).collect();
    assert_eq!(logins, ["alice", "gitlab.acme.api"]);
}
