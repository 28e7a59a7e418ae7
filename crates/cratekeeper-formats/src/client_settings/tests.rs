//! What each client gets, what no answer of a registry can do, and that the guides show the same settings.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use cratekeeper_api::{SetupNames, SetupUpstream};
use insta::assert_snapshot;

use super::*;

const URL: &str = "https://crates.example.com";

fn upstream(name: &str, format: Format, hosts: &[&str]) -> SetupUpstream {
    SetupUpstream {
        name: name.to_owned(),
        format: format.word().to_owned(),
        image_hosts: hosts.iter().copied().map(str::to_owned).collect(),
        ..SetupUpstream::default()
    }
}

/// A closed registry without upstreams.
fn own(namespaces: &[&str]) -> SetupNames {
    SetupNames {
        registry: "crates".to_owned(),
        needs_token: true,
        formats: Format::ALL.map(|it| it.word().to_owned()).into(),
        namespaces: namespaces.iter().copied().map(str::to_owned).collect(),
        login: Some("alice".to_owned()),
        ..SetupNames::default()
    }
}

fn mirroring(names: SetupNames) -> SetupNames {
    SetupNames {
        public_formats: names.formats.clone(),
        upstreams: vec![
            upstream(CRATES_IO, Format::Crate, &[]),
            upstream("hub", Format::Image, &["docker.io"]),
        ],
        ..names
    }
}

fn settings(client: Client, url: &str, names: &SetupNames) -> ClientSettings {
    let token = Token::parse("ck_secret").unwrap();
    client.settings(&Registry::new(url, names).unwrap(), Some(&token))
}

#[test]
fn rustup_gets_only_an_upstream_of_its_kind() {
    let variables = |kind: &str| {
        let mut names = own(&[]);
        names.upstreams.push(SetupUpstream {
            kind: Some(kind.to_owned()),
            ..upstream("rust", Format::File, &[])
        });
        rustup_variables(&Registry::new(URL, &names).unwrap(), None)
    };
    assert!(variables("apt").is_empty());
    assert_eq!(variables("rustup")[0].1, format!("{URL}/upstream/rust"));
}

fn files(needs: &ClientSettings) -> String {
    let files: BTreeSet<_> = needs.settings.iter().map(|it| it.file).collect();
    let texts: Vec<_> = files.iter().map(|it| by_hand(*it, &needs.settings)).collect();
    texts.join("\n")
}

#[test]
fn names_and_urls_cannot_inject_text() {
    for text in ["", "a\nb", "a\"", "a'", "$(a)", "${A}", "a b", "<a>", "a,b", "a=b"] {
        let changes: [fn(&mut SetupNames, String); 4] = [
            |names, text| names.registry = text,
            |names, text| names.login = Some(text),
            |names, text| names.upstreams[0].name = text,
            |names, text| names.upstreams[1].image_hosts.push(text),
        ];
        for change in changes {
            let mut names = mirroring(own(&[]));
            change(&mut names, text.to_owned());
            assert!(Registry::new(URL, &names).is_err(), "{names:?}");
        }

        let claims =
            [format!("npm:@{text}/*"), format!("go:example.com/{text}/*"), format!("maven:{text}")];
        let names = own(&claims.each_ref().map(String::as_str));
        for client in Client::ALL {
            let without = settings(client, URL, &own(&[])).settings;
            assert_eq!(settings(client, URL, &names).settings, without);
        }
    }

    for url in ["ftp://a", "https://me:secret@a", "https://a/?b", "https://a/$(b)", "https://a/'"] {
        let rejection = Registry::new(url, &own(&[])).unwrap_err();
        assert!(!rejection.sentence.contains("secret"));
    }
    assert!(Token::parse("a\nregistry=b").is_err());
}

#[test]
fn no_namespace_turns_off_the_checksums_of_all_modules() {
    let wide =
        ["*", "g*", "*.*", "*/*", "github.c*", "github.com/*", "github.com/a*", "golang.org/x/*"];
    for pattern in wide {
        let needs = settings(Client::Go, URL, &own(&[&format!("go:{pattern}")]));
        assert!(!files(&needs).contains("GONOSUMDB"), "{pattern}");
    }

    let names = own(&["go:github.com/acme/*", "go:github.com/acme", "go:go.example.com/*"]);
    assert_snapshot!(files(&settings(Client::Go, "https://example.com:8443", &names)), @"
    machine example.com:8443 login alice password ck_secret
    GOPROXY=https://example.com:8443/go
    GONOSUMDB=github.com/acme,go.example.com
    ");
}

#[test]
fn go_is_left_alone_if_it_could_not_send_its_token() {
    let needs = settings(Client::Go, "http://127.0.0.1:8080", &mirroring(own(&[])));
    assert!(needs.settings.is_empty() && needs.notes[0].contains("only over HTTPS"));
}

#[test]
fn a_format_without_an_upstream_gets_only_its_namespaces() {
    let names = own(&["npm:@acme/*", "npm:@babel/core", "maven:com.acme:*", "pypi:acme-*"]);
    let shown = |client| files(&settings(client, "http://localhost:8080/a/", &names));
    assert_snapshot!([Client::Npm, Client::Yarn, Client::Bun, Client::Pip].map(shown).join("\n"), @r#"
    @acme:registry=http://localhost:8080/a/npm/
    //localhost:8080/a/npm/:_authToken=ck_secret
    npmScopes:
      acme:
        npmRegistryServer: "http://localhost:8080/a/npm/"
    npmRegistries:
      "http://localhost:8080/a/npm":
        npmAlwaysAuth: true
        npmAuthToken: "ck_secret"
    unsafeHttpWhitelist: ["localhost"]
    [install.scopes.acme]
    url = "http://localhost:8080/a/npm/"
    token = "ck_secret"
    machine localhost login alice password ck_secret
    "#);
    assert!(shown(Client::Gradle).contains("includeModuleByRegex 'com[.]acme', '.*'"));
    for client in [Client::Cargo, Client::Maven, Client::Bundler] {
        assert!(!shown(client).to_lowercase().contains("mirror"), "{client:?}");
    }
}

#[test]
fn python_gets_a_netrc_for_a_shared_host_only_without_another_way() {
    let open = SetupNames { needs_token: false, ..own(&[]) };
    for (url, names, has_netrc) in [
        ("http://localhost", mirroring(own(&[])), false),
        ("https://example.com:8443", mirroring(own(&[])), false),
        ("http://[::1]:8080", open, false),
        ("https://example.com:8443", own(&[]), true),
        (URL, mirroring(own(&[])), true),
    ] {
        let needs = settings(Client::Pip, url, &names);
        assert_eq!(files(&needs).contains("machine"), has_netrc, "{url}");
        assert_eq!(needs.notes.concat().contains("to every port"), has_netrc, "{url}");
    }
}

#[test]
fn exactly_the_settings_with_the_token_are_marked() {
    for client in Client::ALL {
        for setting in settings(client, URL, &mirroring(own(&[]))).settings {
            let value = format!("{:?}", setting.value);
            let has_token = value.contains("ck_secret") || value.contains("YWxpY2U6Y2tfc2VjcmV0");
            assert_eq!(setting.has_token, has_token, "{setting:?}");
            assert!(client.files().contains(&setting.file), "{setting:?}");
        }
    }
}

/// Beginnings of lines in the guides that configure a client.
const SETTINGS_IN_GUIDES: [&str; 15] = [
    "index = sparse+https://crates.example.com/index",
    "index = sparse+https://crates.example.com/upstream/crates-io",
    "credential-provider",
    "[source.crates-io]",
    "registry=",
    "@acme:registry=",
    "npmRegistryServer",
    "npm config set",
    "pip config set",
    "index-url",
    "go env -w",
    "bundle config set --global",
    "<mirrorOf>",
    "settings.pluginManagement",
    "settings.dependencyResolutionManagement",
];

/// Removes what differs between equal settings: quotes, indentation, comments, and the address of the registry.
fn plain(line: &str) -> String {
    let code = line.split(" #").next().unwrap().trim().trim_end_matches(" &&");
    code.replace('"', "")
        .replace("$CRATEKEEPER_SERVER", URL)
        .replace("http://127.0.0.1:8080", URL)
        .replace("$GEM_HOST_API_KEY", "$TOKEN")
}

fn known_lines() -> BTreeSet<String> {
    let private = own(&["npm:@acme/*", "go:example.com/acme/*"]);
    let mut lines = BTreeSet::new();
    for names in [mirroring(private.clone()), private] {
        let registry = Registry::new(URL, &names).unwrap();
        for client in Client::ALL {
            let needs = client.settings(&registry, Some(&Token::variable("TOKEN")));
            lines.extend(files(&needs).lines().map(plain));
            let commands = needs.settings.iter().filter_map(Setting::command);
            lines.extend(commands.map(|it| plain(&it)));
        }
    }
    lines
}

#[test]
fn the_guides_show_these_settings() {
    let (known, mut compared) = (known_lines(), 0);
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
    let entries = |folder| fs::read_dir(folder).unwrap().map(|it| it.unwrap().path());
    let paths = entries(docs).filter(|it| it.is_dir()).flat_map(entries);
    for path in paths.filter(|it| it.extension().is_some_and(|it| it == "md")) {
        let guide = fs::read_to_string(&path).unwrap();
        let blocks = guide.split("```").skip(1).step_by(2);
        for line in blocks.flat_map(str::lines).map(plain) {
            if SETTINGS_IN_GUIDES.iter().any(|it| line.starts_with(it)) {
                assert!(
                    known.contains(&line),
                    "{}: `{line}` is not one of {known:#?}",
                    path.display()
                );
                compared += 1;
            }
        }
    }
    assert!(compared >= 10, "the guides show only {compared} settings");
}
