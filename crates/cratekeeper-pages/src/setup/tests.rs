//! The commands of all clients in different registries, and what pages say about tokens.

use cratekeeper_domain::{Login, PackageId};
use insta::assert_snapshot;

use super::clients::images::CHART;
use super::*;
use crate::html_size::HtmlSize;
use crate::samples::login;

fn closed(login: &Login) -> Frame<'_> {
    Frame { members_only: true, ..Frame::example_for(login, false) }
}

fn fitting(name: Option<&str>, publishes: bool) -> Option<FittingToken> {
    let name = name.map(str::to_owned);
    Some(FittingToken { name, publishes })
}

/// A publisher with a token for all formats, each of which has a package.
fn all_formats() -> Setup {
    let client = |format: Format| {
        let id = PackageId::parse(format.example()).expect("an ID");
        ClientSetup {
            token: fitting(None, true),
            example: Some((id.name().to_owned(), "1.0.0".to_owned())),
            prefix: Some("@acme/".to_owned()),
            first_name: Some("@acme/hello-alice".to_owned()),
            ..ClientSetup::new(format)
        }
    };
    Setup {
        clients: Format::ALL.map(client).into(),
        next_token: Some(TokenId::from_random([1; 8])),
        ..Setup::default()
    }
}

/// Returns all texts to copy.
fn texts(markup: Html) -> Vec<String> {
    let html = markup.into_string();
    let blocks = html.split("<pre tabindex=\"0\"><code>").skip(1);
    let escapes = [("&quot;", "\""), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")];
    let plain = |block: &str| {
        let text = block.split("</code>").next().unwrap().to_owned();
        escapes.iter().fold(text, |it, (from, to)| it.replace(from, to))
    };
    blocks.map(plain).collect()
}

fn card(setup: &Setup, frame: &Frame<'_>, id: &str, version: &str) -> Html {
    let wanted =
        Install::Package { id: &PackageId::parse(id).expect("an ID"), version, elements: &[] };
    setup.install(frame, &wanted)
}

fn commands(frame: &Frame<'_>, id: &str, version: &str) -> String {
    let mut by_hand = texts(card(&all_formats(), frame, id, version));
    by_hand.retain(|text| !text.ends_with("cratekeeper setup"));
    by_hand.join("\n")
}

#[test]
fn the_page_shows_commands_first_and_replaces_a_mirrored_crates_io() {
    let alice = login("alice");
    let shown = |public_formats| {
        let frame = Frame { public_formats, ..closed(&alice) };
        let page = SetupPage { setup: &Setup::default(), new_token: None };
        texts(Html::from_already_escaped(page.render(&frame)))[..4].join("\n")
    };
    assert!(!shown(&[]).contains("replace-with"));
    assert_snapshot!(shown(&[Format::Crate]), @r#"
    cratekeeper login https://crates.example.com &&
    cratekeeper setup
    export CRATEKEEPER_SERVER=https://crates.example.com
    eval "$(cratekeeper env)"
    [registries.acme-crates]
    index = "sparse+https://crates.example.com/index/"
    credential-provider = "cargo:token"

    [source.crates-io]
    replace-with = "acme-crates-mirror"

    [source.acme-crates-mirror]
    registry = "sparse+https://crates.example.com/upstream/crates-io/index/"

    [registries.acme-crates-mirror]
    index = "sparse+https://crates.example.com/upstream/crates-io/index/"
    credential-provider = "cargo:token"
    cargo login --registry acme-crates &&
    cargo login --registry acme-crates-mirror
    "#);
}

#[test]
fn npm_never_asks_the_public_registry_for_a_private_name() {
    let alice = login("alice");
    assert_snapshot!(commands(&closed(&alice), "npm:@acme/ui", "1.0.0"), @"
    npm login --auth-type legacy --registry https://crates.example.com/npm/ --scope @acme
    npm install @acme/ui@1.0.0 --@acme:registry=https://crates.example.com/npm/
    ");
    assert_snapshot!(commands(&Frame::EXAMPLE, "npm:@acme/ui", "1.0.0"), @"
    npm config set @acme:registry https://crates.example.com/npm/
    npm install @acme/ui@1.0.0 --@acme:registry=https://crates.example.com/npm/
    ");
    assert_snapshot!(
        commands(&Frame::EXAMPLE, "npm:acme-ui", "1.0.0"),
        @"npm install --allow-remote=root https://crates.example.com/npm/acme-ui/-/acme-ui-1.0.0.tgz"
    );
    let mirroring = Frame { public_formats: &[Format::Npm], ..closed(&alice) };
    assert_snapshot!(commands(&mirroring, "npm:acme-ui", "1.0.0"), @"
    npm config set registry https://crates.example.com/npm/
    npm login --auth-type legacy --registry https://crates.example.com/npm/
    npm install acme-ui@1.0.0 --registry https://crates.example.com/npm/
    ");
}

#[test]
fn python_needs_one_index_if_the_registry_has_public_packages() {
    let mirroring = Frame { public_formats: &[Format::Pypi], ..Frame::EXAMPLE };
    assert_snapshot!(commands(&mirroring, "pypi:acme-kit", "1.0"), @r#"
    pip config set global.index-url https://crates.example.com/pypi/simple/
    index-url = "https://crates.example.com/pypi/simple/"
    pip install --index-url https://crates.example.com/pypi/simple/ acme-kit==1.0
    uv add --default-index https://crates.example.com/pypi/simple/ acme-kit==1.0
    "#);
}

#[test]
fn commands_that_need_the_token_ask_for_it() {
    let alice = login("alice");
    for frame in [closed(&alice), Frame::EXAMPLE] {
        let all = texts(all_formats().chooser(&frame, "Set up"));
        let with_token: Vec<_> = all.iter().filter(|it| it.contains("$TOKEN")).collect();
        assert!(with_token.len() >= 4, "{all:?}");
        for text in with_token {
            assert!(text.starts_with("printf 'Token: ' && read -rs TOKEN"), "{text}");
        }
    }
}

#[test]
fn go_keeps_the_paths_that_were_private_before() {
    assert_snapshot!(commands(&Frame::EXAMPLE, "go:example.com/acme/kit", "v1.0.0"), @r#"
    go env -w GOPROXY="https://crates.example.com/go,$(go env GOPROXY)" &&
    go env -w GONOSUMDB="example.com/acme,$(go env GONOSUMDB)"
    go get example.com/acme/kit@v1.0.0
    "#);
}

#[test]
fn versions_stay_one_word_for_the_shell() {
    let python = commands(&Frame::EXAMPLE, "pypi:acme-kit", "1!2.0");
    assert!(python.contains("simple/ 'acme-kit==1!2.0'\n"), "{python}");
    assert_eq!(word("a'; b"), r"'a'\''; b'");
    let gem = commands(&Frame::EXAMPLE, "gem:acme_kit", "1.0.0-x86_64-linux");
    assert!(gem.contains("--version 1.0.0 --source"), "{gem}");
}

#[test]
fn the_name_of_a_plain_file_stays_one_word() {
    let command = |name: &str| {
        let wanted = Install::Package {
            id: &PackageId::parse("file:firmware/pump").expect("an ID"),
            version: "1~a",
            elements: &[("file", name.to_owned())],
        };
        texts(all_formats().install(&Frame::EXAMPLE, &wanted)).concat()
    };
    assert_snapshot!(command("a.bin"), @"curl --fail -L -O 'https://crates.example.com/files/firmware/pump/1~a/a.bin'");
    assert_snapshot!(command("-$(a) [ä]"), @"curl --fail -L -o './-$(a) [ä]' 'https://crates.example.com/files/firmware/pump/1~a/-%24%28a%29%20%5B%C3%A4%5D'");
}

#[test]
fn clients_get_what_they_need_for_plain_http() {
    let alice = login("alice");
    let frame = Frame { public_url: "http://registry.internal:8080", ..closed(&alice) };
    let html = all_formats().chooser(&frame, "Set up").into_string();
    for part in [
        "--trusted-host registry.internal:8080",
        "machine registry.internal login alice",
        "<code>insecure-registries</code>",
        "allowInsecureProtocol = true",
        "Go cannot read from this registry",
    ] {
        assert!(html.contains(part), "{part} in {html}");
    }
    assert!(!html.contains("GOPROXY"));
}

#[test]
fn maven_gets_everything_from_here_if_it_can() {
    let frame = Frame { public_formats: &[Format::Maven], ..Frame::EXAMPLE };
    let wanted = Install::Package {
        id: &PackageId::parse("maven:com.acme:kit").expect("an ID"),
        version: "1.0",
        elements: &[("classifier", "linux".to_owned())],
    };
    let all = texts(all_formats().install(&frame, &wanted)).join("\n");
    assert!(all.starts_with("cratekeeper login https://crates.example.com &&\ncratekeeper setup"));
    assert!(all.contains("<mirrorOf>*</mirrorOf>") && !all.contains("<repository>"));
    assert!(all.contains("<version>1.0</version>\n  <classifier>linux</classifier>\n"));
    let snapshot = commands(&frame, "maven:com.acme:kit", "1.0-SNAPSHOT");
    assert!(snapshot.contains("<url>https://crates.example.com/maven/</url>\n</repository>"));
}

#[test]
fn only_maven_snapshots_need_more_than_the_setup_command() {
    let frame = Frame { public_formats: &[Format::Maven, Format::Npm], ..Frame::EXAMPLE };
    for (id, is_enough) in [("maven:com.acme:kit", false), ("npm:@acme/kit", true)] {
        let all = texts(card(&all_formats(), &frame, id, "1.0.0-SNAPSHOT"));
        assert_eq!(all[0].ends_with("cratekeeper setup"), is_enough, "{all:?}");
    }
}

#[test]
fn each_kind_of_artifact_has_its_client() {
    let pull = |tag, artifact_type| {
        let wanted =
            Install::Image { name: "platform/api", tag, digest: Some("sha256:5e"), artifact_type };
        texts(all_formats().install(&Frame::EXAMPLE, &wanted)).join("\n")
    };
    assert_snapshot!(pull("1.4.0", None), @"
    docker pull crates.example.com/platform/api:1.4.0
    crates.example.com/platform/api@sha256:5e
    ");
    assert_snapshot!(pull("1.4.0_2", Some(CHART)), @"helm pull oci://crates.example.com/platform/api --version 1.4.0+2");
    assert_snapshot!(pull("1", Some("text/plain")), @"oras pull crates.example.com/platform/api:1");
}

#[test]
fn the_first_step_is_folded_only_after_it_was_taken() {
    let alice = login("alice");
    let setup = Setup {
        sources: ["npm:@acme/", "go:example.com/acme"].map(str::to_owned).into(),
        ..all_formats()
    };
    let is_open = |id| {
        let html = card(&setup, &closed(&alice), id, "1.0.0").into_string();
        assert!(html.contains("once on each computer"), "{html}");
        html.contains("<details open>")
    };
    assert!(!is_open("npm:@acme/icons") && !is_open("go:example.com/acme/kit/v2"));
    assert!(is_open("go:example.com/other/kit"));
    assert!(is_open("npm:@other/ui") && is_open("pypi:acme-kit"));
    let above = |format| setup.above_list(&closed(&alice), format).into_string();
    assert!(!above(Format::Npm).contains("npm login"));
    assert!(above(Format::Crate).contains("cargo login"));
}

#[test]
fn only_those_without_a_fitting_token_are_sent_for_one() {
    let alice = login("alice");
    let said = |token, tokens_from| {
        let client = ClientSetup { token, ..ClientSetup::new(Format::Npm) };
        let setup = Setup { tokens_from, ..all_formats() };
        setup.about_token(&closed(&alice), &client, true).into_string()
    };
    let named = said(fitting(Some("<laptop>"), true), TokenSource::Button);
    assert!(named.contains("Your token “&lt;laptop&gt;” works here, too."));
    assert!(said(None, TokenSource::Button).contains(">Create a token</button>"));
    let weak = said(fitting(None, false), TokenSource::Invitation);
    assert!(weak.contains("can install, but not publish npm packages"));
    assert!(weak.contains("Ask an administrator") && !weak.contains("<button"));
    assert!(said(None, TokenSource::Provider).contains("/login?to=/setup%3Fformat%3Dnpm"));
}

#[test]
fn the_page_that_login_opens_offers_a_token_first() {
    let first_card = |setup: &Setup, frame: &Frame<'_>| {
        let html = SetupPage { setup, new_token: None }.render(frame);
        assert!(html.contains("To get the program"));
        html.split_once("cratekeeper login").expect("the command").0.to_owned()
    };

    let signed_in = first_card(&all_formats(), &closed(&login("alice")));
    assert!(signed_in.contains("Create a token for this computer</button>"));
    assert!(first_card(&Setup::default(), &Frame::EXAMPLE).contains("/login/token?next=/setup\""));
}

#[test]
fn the_chooser_leaves_space_for_the_rest_of_the_start_page() {
    let alice = login("alice");
    let size = all_formats().chooser(&closed(&alice), "Set up").bytes();
    assert!(size < 2_000 * Format::ALL.len(), "{size}");
}
